/* Copies included files into BIRD's directory; see bird_include.h. */

#include "io/bgp/bird_include.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/heap.h"

#define FILES_MAX 256
#define BLANKS " \t"
#define KEYWORD "include"
#define UNSAFE_IN_NAME "\"*?[\\\n "

/* The files that have been found so far. The name of a file's copy contains its index. */
struct included_files
{
    const char *directory;
    unsigned n;
    char *paths[FILES_MAX];
};

static const char *format_numbered_name(unsigned index, const char *path, char ret[BIRD_INCLUDE_NAME_SIZE])
{
    const char *name = strrchr(path, '/') + 1;

    return text_format(ret, BIRD_INCLUDE_NAME_SIZE, "copy-%u@%.*s", index, (int)strcspn(name, UNSAFE_IN_NAME),
                       name);
}

const char *bird_include_format_copy_name(const char *path, char ret[BIRD_INCLUDE_NAME_SIZE])
{
    return format_numbered_name(0, path, ret);
}

const char *bird_include_skip_path_prefix(const char *error)
{
    const char *slash = memrchr(error, '/', strcspn(error, " "));
    const char *name = slash != NULL ? slash + 1 : error;
    const char *at_sign = memchr(name, '@', strcspn(name, " "));

    return at_sign != NULL ? at_sign + 1 : name;
}

bool bird_include_parse_line(const char *line, char ret_pattern[PATH_MAX], const char **ret_rest)
{
    const char *at = line + strspn(line, BLANKS);

    if (strncasecmp(at, KEYWORD, strlen(KEYWORD)) != 0) {
        return false;
    }
    at += strlen(KEYWORD);
    at += strspn(at, BLANKS);
    if (*at != '"') {
        return false;
    }
    const char *pattern = at + 1;
    size_t len = strcspn(pattern, "\"");
    if (pattern[len] != '"') {
        return false;
    }
    if (len >= PATH_MAX) {
        return false;
    }
    at = pattern + len + 1;
    at += strspn(at, BLANKS);
    if (*at != ';') {
        return false;
    }
    text_format(ret_pattern, PATH_MAX, "%.*s", (int)len, pattern);
    *ret_rest = at + 1;
    return true;
}

/* Adds a file to the list unless it is there already. Returns its index, or -errno. */
static int find_or_add_file(struct included_files *files, const char *path)
{
    unsigned index = 0;

    for (; index < files->n; index++) {
        if (streq(files->paths[index], path)) {
            return (int)index;
        }
    }
    if (index == FILES_MAX) {
        return -EMFILE;
    }
    files->paths[index] = strdup(path);
    if (files->paths[index] == NULL) {
        return -ENOMEM;
    }
    files->n++;
    return (int)index;
}

/* Writes an include statement for each file that matches. A relative pattern starts beside `parent`. */
static void write_include_statements(struct included_files *files, const char *parent, const char *pattern,
                                     FILE *copy)
{
    int base_len = pattern[0] == '/' ? 0 : (int)(strrchr(parent, '/') + 1 - parent);
    const char *separator = "";
    glob_t matches = {0};

    /* After an error there are no matches. GLOB_NOMAGIC returns a missing file, for BIRD to report. */
    (void)glob(FORMAT_TEMP("%.*s%s", base_len, parent, pattern), GLOB_NOESCAPE | GLOB_NOMAGIC | GLOB_MARK,
               NULL, &matches);
    for (size_t i = 0; i < matches.gl_pathc; i++) {
        const char *path = matches.gl_pathv[i];
        char name[BIRD_INCLUDE_NAME_SIZE];

        if (path[strlen(path) - 1] == '/') {
            continue; /* BIRD skips directories too. */
        }
        int index = find_or_add_file(files, path);
        if (index >= 0) {
            path = format_numbered_name((unsigned)index, path, name);
        }
        fprintf(copy, "%sinclude \"%s\";", separator, path);
        separator = "\n";
    }
    globfree(&matches);
}

/* Returns NULL for a file in BIRD's own directory, because BIRD could make that file name a secret. */
static FILE *open_original(const char *path, const char *directory)
{
    size_t len = strlen(directory);
    struct stat file;

    if (strncmp(path, directory, len) == 0 && path[len] == '/') {
        return NULL;
    }
    if (stat(path, &file) < 0 || !S_ISREG(file.st_mode)) {
        return NULL;
    }
    return fopen(path, "re");
}

/* Returns whether the copy is complete. */
static bool write_copy(struct included_files *files, const char *path, FILE *copy)
{
    AUTO_FREE char *line = NULL;
    size_t capacity = 0;
    FILE *original = open_original(path, files->directory);

    if (original == NULL) {
        return fprintf(copy, "include \"%s\";\n", path) > 0;
    }
    while (getline(&line, &capacity, original) > 0) {
        char pattern[PATH_MAX];
        const char *rest = line;

        if (bird_include_parse_line(line, pattern, &rest)) {
            write_include_statements(files, path, pattern, copy);
        }
        fputs(rest, copy);
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the analyzer does not see the cleanup attribute. */
    bool is_complete = feof(original) && !ferror(copy);
    fclose(original);
    return is_complete;
}

/* Replaces the copy of one file atomically. Returns 0 or -errno. */
static int replace_copy(struct included_files *files, unsigned index)
{
    const char *new_path = FORMAT_TEMP("%s/copy.new", files->directory);
    char name[BIRD_INCLUDE_NAME_SIZE];

    (void)unlink(new_path); /* If something stays there, open() fails. */
    AUTO_CLOSE int fd = open(new_path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return -errno;
    }
    FILE *copy = fdopen(fd, "w");
    if (copy == NULL) {
        return -errno;
    }
    (void)fd_take_ownership(&fd); /* fclose() closes the descriptor. */
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the analyzer does not see the cleanup attribute. */
    bool is_complete = write_copy(files, files->paths[index], copy);
    if (fclose(copy) != 0) {
        return -errno;
    }
    if (!is_complete) {
        return -EIO;
    }
    format_numbered_name(index, files->paths[index], name);
    if (rename(new_path, FORMAT_TEMP("%s/%s", files->directory, name)) < 0) {
        return -errno;
    }
    return 0;
}

int bird_include_copy(const char *path, const char *directory)
{
    struct included_files files = {.directory = directory};

    int err = find_or_add_file(&files, path);
    for (unsigned i = 0; i < files.n && err == 0; i++) {
        err = replace_copy(&files, i);
    }
    for (unsigned i = 0; i < files.n; i++) {
        free(files.paths[i]);
    }
    return err;
}
