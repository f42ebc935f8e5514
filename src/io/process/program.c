#include "io/process/program.h"

#include <sys/stat.h>
#include <unistd.h>

static int refuse(char *ret_why, size_t size, int err, const char *path, const char *why)
{
    snprintf(ret_why, size, "%.150s %s", path, why);
    return err;
}

static int fail(char *ret_why, size_t size, int err, const char *path)
{
    snprintf(ret_why, size, "%.150s: %s", path, strerror(err));
    return -err;
}

#define LINKS_MAX 40 /* path_resolution(7) */

static bool is_others(const struct stat *at)
{
    return at->st_uid != 0 && at->st_uid != geteuid();
}

static bool may_others_write(const struct stat *at)
{
    return (at->st_mode & (S_IWGRP | S_IWOTH)) != 0;
}

/* One file, directory or link on the way, in `dir`. In a sticky directory others cannot replace what is not theirs. */
static int look(const char *path, const struct stat *dir, struct stat *ret, char *ret_why, size_t size)
{
    if (lstat(path, ret) < 0) {
        return fail(ret_why, size, errno, path);
    }
    bool is_link = S_ISLNK(ret->st_mode), is_sticky = S_ISDIR(ret->st_mode) && (ret->st_mode & S_ISVTX) != 0;
    if (is_others(ret) && (!is_link || may_others_write(dir))) {
        return refuse(ret_why, size, -EPERM, path, "does not belong to root");
    }
    if (!is_link && !is_sticky && may_others_write(ret)) {
        return refuse(ret_why, size, -EPERM, path, "can be written by others than root");
    }
    return 0;
}

/* Puts what the link way[0..end] names in its place. Its directory is way[0..*at]. */
static int follow(char way[PATH_MAX], size_t *at, size_t end)
{
    char target[PATH_MAX], rest[PATH_MAX];
    TEXT_COPY(rest, way + end);
    way[end] = '\0';
    ssize_t n = readlink(way, target, sizeof target);
    if (n <= 0) {
        return n < 0 ? -errno : -ENOENT;
    }
    *at = target[0] == '/' ? 0 : *at;
    size_t room = PATH_MAX - *at;
    return (size_t)snprintf(way + *at, room, "/%.*s%s", (int)n, target, rest) < room ? 0 : -ENAMETOOLONG;
}

int program_trusted(const char *path, char *ret_why, size_t size)
{
    char way[PATH_MAX];
    size_t at = 0; /* way[0..at] has been looked at, and has no link */
    struct stat root = {0}, dir, here;
    int err = look("/", &root, &root, ret_why, size);
    if (err < 0) {
        return err;
    }
    if (path[0] != '/' || !TEXT_COPY(way, path)) {
        return refuse(ret_why, size, -EINVAL, path, "is not an absolute path");
    }
    dir = here = root;
    for (int links = 0; way[at] != '\0';) {
        size_t end = at + strspn(way + at, "/");
        end += strcspn(way + end, "/");
        char after = way[end];
        way[end] = '\0';
        err = look(way, &dir, &here, ret_why, size);
        if (err == -ENOENT && after != '\0') {
            snprintf(ret_why, size, "%.150s is missing: there is no directory %.150s", path, way);
        }
        way[end] = after;
        if (err < 0) {
            return err;
        }
        if (!S_ISLNK(here.st_mode)) {
            at = end;
            dir = here;
            continue;
        }
        err = ++links > LINKS_MAX ? -ELOOP : follow(way, &at, end);
        if (err < 0) {
            return fail(ret_why, size, -err, path);
        }
        dir = at == 0 ? root : dir;
    }
    if (!S_ISREG(here.st_mode) || (here.st_mode & 0111) == 0) {
        return refuse(ret_why, size, -EACCES, path, "is not a program: chmod +x");
    }
    return 0;
}
