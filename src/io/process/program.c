/* Resolves the path of a program one component at a time, and verifies the owner and the mode of each. */

#include "io/process/program.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"

#define SYMLINKS_MAX 40 /* the kernel's limit for one path, see path_resolution(7) */
#define ANY_EXECUTE_BIT (S_IXUSR | S_IXGRP | S_IXOTH)

/* The caller's buffer for the error message. */
struct rejection_message
{
    char *text;
    size_t size;
};

/* The state of resolving a path. */
struct path_walk
{
    char path[PATH_MAX]; /* The symbolic links in the path are replaced by their targets during the walk. */
    size_t verified_len; /* the length of the prefix of `path` that is verified and has no symbolic link */
    int n_symlinks;
    struct stat root;
    struct stat directory; /* the directory that contains the next component */
    struct stat component; /* the component that was examined last */
};

/* Writes "PATH REASON" as the error message. Returns `err`, which is -errno. */
static int reject_with_reason(const struct rejection_message *message, int err, const char *path,
                              const char *reason)
{
    snprintf(message->text, message->size, "%.150s %s", path, reason);
    return err;
}

/* Writes the path and the errno's description as the error message. Returns `err`, which is -errno. */
static int reject_with_errno(const struct rejection_message *message, int err, const char *path)
{
    snprintf(message->text, message->size, "%.150s: %s", path, strerror(-err));
    return err;
}

static bool is_owned_by_other_user(const struct stat *file)
{
    return file->st_uid != 0 && file->st_uid != geteuid();
}

static bool is_writable_by_others(const struct stat *file)
{
    return (file->st_mode & (S_IWGRP | S_IWOTH)) != 0;
}

/* Verifies the owner and the mode of one file, directory or symbolic link within `directory`, and stores its
 * status in *ret. Returns 0 or -errno. */
static int verify_owner_and_mode(const char *path, const struct stat *directory, struct stat *ret,
                                 const struct rejection_message *message)
{
    if (lstat(path, ret) < 0) {
        return reject_with_errno(message, -errno, path);
    }
    bool is_symlink = S_ISLNK(ret->st_mode);

    /*
     * A symbolic link of another user is accepted if others cannot write to its directory, because its owner
     * then cannot replace it.
     */
    if (is_owned_by_other_user(ret) && (!is_symlink || is_writable_by_others(directory))) {
        return reject_with_reason(message, -EPERM, path, "is not owned by root");
    }
    /* A sticky directory may be writable, because users can replace only their own entries in it. */
    bool is_sticky_directory = S_ISDIR(ret->st_mode) && (ret->st_mode & S_ISVTX) != 0;
    if (!is_symlink && !is_sticky_directory && is_writable_by_others(ret)) {
        return reject_with_reason(message, -EPERM, path, "is writable by users other than root");
    }
    return 0;
}

/* Verifies the path component that ends at the offset `end` of walk->path. Returns 0 or -errno. */
static int verify_path_component(struct path_walk *walk, size_t end, const char *original_path,
                                 const struct rejection_message *message)
{
    const char separator = walk->path[end];

    walk->path[end] = '\0';
    int err = verify_owner_and_mode(walk->path, &walk->directory, &walk->component, message);
    if (err == -ENOENT && separator != '\0') {
        snprintf(message->text, message->size, "%.150s is missing: there is no directory %.150s",
                 original_path, walk->path);
    }
    walk->path[end] = separator;
    return err;
}

/* Replaces the symbolic link that ends at the offset `end` of walk->path by its target. Returns 0
 * or -errno. */
static int expand_symlink(struct path_walk *walk, size_t end)
{
    char target[PATH_MAX];
    char rest[PATH_MAX];

    walk->n_symlinks++;
    if (walk->n_symlinks > SYMLINKS_MAX) {
        return -ELOOP;
    }
    TEXT_COPY(rest, walk->path + end);
    walk->path[end] = '\0';
    ssize_t target_len = readlink(walk->path, target, sizeof target);
    if (target_len < 0) {
        return -errno;
    }
    if (target_len == 0) {
        return -ENOENT;
    }
    if (target[0] == '/') {
        walk->verified_len = 0;
    }
    if (walk->verified_len == 0) {
        walk->directory = walk->root;
    }
    size_t capacity = sizeof walk->path - walk->verified_len;
    int len = snprintf(walk->path + walk->verified_len, capacity, "/%.*s%s", (int)target_len, target, rest);
    if ((size_t)len >= capacity) {
        return -ENAMETOOLONG;
    }
    return 0;
}

/* Verifies every component of the path, and stores the status of the last in *ret. Returns 0 or -errno. */
static int verify_path(const char *path, struct stat *ret, char *ret_why, size_t size)
{
    const struct rejection_message message = {.text = ret_why, .size = size};
    struct path_walk walk = {.verified_len = 0};
    int err = verify_owner_and_mode("/", &walk.root, &walk.root, &message);

    if (err < 0) {
        return err;
    }
    bool fits = TEXT_COPY(walk.path, path);
    if (path[0] != '/' || !fits) {
        return reject_with_reason(&message, -EINVAL, path, "is not an absolute path");
    }
    walk.directory = walk.root;
    walk.component = walk.root;
    while (walk.path[walk.verified_len] != '\0') {
        size_t start = walk.verified_len + strspn(walk.path + walk.verified_len, "/");
        size_t end = start + strcspn(walk.path + start, "/");

        err = verify_path_component(&walk, end, path, &message);
        if (err < 0) {
            return err;
        }
        if (!S_ISLNK(walk.component.st_mode)) {
            walk.verified_len = end;
            walk.directory = walk.component;
            continue;
        }
        err = expand_symlink(&walk, end);
        if (err < 0) {
            return reject_with_errno(&message, err, path);
        }
    }
    *ret = walk.component;
    return 0;
}

bool program_is_missing(const char *path)
{
    struct stat file;

    return lstat(path, &file) < 0 && errno == ENOENT;
}

int program_verify_settings(const char *path, char *ret_why, size_t size)
{
    struct stat file;

    return verify_path(path, &file, ret_why, size);
}

int program_verify_trusted(const char *path, char *ret_why, size_t size)
{
    const struct rejection_message message = {.text = ret_why, .size = size};
    struct stat file = {0};
    int err = verify_path(path, &file, ret_why, size);

    if (err < 0) {
        return err;
    }
    if (!S_ISREG(file.st_mode) || (file.st_mode & ANY_EXECUTE_BIT) == 0) {
        return reject_with_reason(&message, -EACCES, path, "is not an executable file: run chmod +x");
    }
    return 0;
}

void program_find_helper(const char *name, char ret_path[PATH_MAX])
{
    char own_path[PATH_MAX];
    ssize_t len = readlink("/proc/self/exe", own_path, sizeof own_path);
    const char *slash = len > 0 ? memrchr(own_path, '/', (size_t)len) : NULL;
    int folder_len = slash ? (int)(slash - own_path) : 0;

    text_format(ret_path, PATH_MAX, "%.*s/%s", folder_len, own_path, name);
    if (access(ret_path, X_OK) < 0) {
        text_format(ret_path, PATH_MAX, "%.*s/../libexec/vipd/%s", folder_len, own_path, name);
    }
}

bool program_find_included(const char *path, enum program_purpose purpose, char ret_path[PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    const struct included_program *program = slash ? included_program_find(purpose, slash + 1) : nullptr;

    if (program == nullptr || !program_is_missing(path)) {
        return false;
    }
    program_find_helper(program->file, ret_path);
    return access(ret_path, X_OK) == 0;
}
