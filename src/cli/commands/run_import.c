/* `vipctl import` converts configurations of keepalived and other programs to a cluster document. It contacts
 * no daemon and changes no cluster. */

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/utf8.h"
#include "cli/cli.h"
#include "import/import.h"

#define IMPORT_PATH_SIZE 4096
#define IMPORT_NODE_NAME_SIZE 64
#define IMPORT_NETWORK_SIZE 128

/* Reads a file, or standard input for "-". It reads up to one byte more than IMPORT_FILE_MAX, so that the
 * importer detects a file that is too large. Returns 0 or a negative errno. The caller frees *ret_bytes. */
static int read_import_file(const char *path, char **ret_bytes, size_t *ret_size)
{
    char *bytes = malloc(IMPORT_FILE_MAX + 1);

    if (bytes == NULL) {
        return -ENOMEM;
    }
    ssize_t n = read_whole(path, bytes, IMPORT_FILE_MAX + 1);
    if (n < 0) {
        free(bytes);
        return (int)n;
    }
    *ret_bytes = bytes;
    *ret_size = (size_t)n;
    return 0;
}

/* Reads the file of an include directive. Only regular files are accepted, because a pipe or a device could
 * block. */
static int read_included_file(void *user, const char *path, char **ret_bytes, size_t *ret_size)
{
    struct stat status;

    if (stat(path, &status) < 0) {
        return -errno;
    }
    if (S_ISDIR(status.st_mode)) {
        return -EISDIR;
    }
    if (!S_ISREG(status.st_mode)) {
        return -EINVAL;
    }
    return read_import_file(path, ret_bytes, ret_size);
}

static int expand_include_pattern(void *user, const char *pattern, char ***ret_paths, size_t *ret_n)
{
    glob_t matches;
    int err = glob(pattern, GLOB_BRACE | GLOB_NOMAGIC, NULL, &matches);

    *ret_paths = NULL;
    *ret_n = 0;
    if (err == GLOB_NOMATCH) {
        return 0;
    }
    if (err != 0) {
        return err == GLOB_NOSPACE ? -ENOMEM : -EACCES;
    }
    char **paths = calloc(matches.gl_pathc + 1, sizeof *paths);
    if (paths == NULL) {
        globfree(&matches);
        return -ENOMEM;
    }
    size_t n = 0;
    for (size_t i = 0; i < matches.gl_pathc; i++) {
        struct stat status;

        /* With GLOB_NOMAGIC, glob() returns a pattern without wildcards even if that file does not exist. */
        if (stat(matches.gl_pathv[i], &status) != 0 || S_ISDIR(status.st_mode)) {
            continue;
        }
        paths[n] = strdup(matches.gl_pathv[i]);
        if (paths[n] != NULL) {
            n++;
        }
    }
    globfree(&matches);
    *ret_paths = paths;
    *ret_n = n;
    return 0;
}

/* Prints why an input file cannot be read; `err` is a negative errno. Returns the exit code. */
static int report_unreadable_input(struct cli *cli, const char *path, int err)
{
    if (err != -ENOENT) {
        return complain(cli, ERROR_FILE_ERROR, NULL, "cannot read %s: %s", path, file_error(-err));
    }
    const char *hint = streq(path, "/etc/keepalived/keepalived.conf")
                           ? "copy it from a host that runs keepalived"
                           : "keepalived usually keeps its configuration in /etc/keepalived/keepalived.conf";
    return complain(cli, ERROR_NOT_FOUND, hint, "cannot read %s: %s", path, file_error(-err));
}

/*
 * Reads the file that a command-line argument "FILE" or "NODE=FILE" names, and passes it to the importer. If
 * a file exists whose name is the whole argument, the argument is not split at "=". `node` must outlive the
 * import. Returns 0 or an exit code.
 */
static int import_file_argument(struct cli *cli, struct import *import, const char *argument,
                                char node[IMPORT_NODE_NAME_SIZE])
{
    const char *equals = strchr(argument, '=');
    const char *slash = strchr(argument, '/');
    const char *path = argument;
    bool names_node = equals != NULL && equals > argument && (slash == NULL || slash > equals) &&
                      access(argument, F_OK) != 0;
    char *bytes = NULL;
    size_t size = 0;

    if (names_node) {
        if ((size_t)(equals - argument) >= IMPORT_NODE_NAME_SIZE) {
            return complain(cli, ERROR_INVALID_ARGUMENT, "a node name can be at most 63 bytes long",
                            "\"%s\" is not a valid node name", argument);
        }
        snprintf(node, IMPORT_NODE_NAME_SIZE, "%.*s", (int)(equals - argument), argument);
        path = equals + 1;
    }
    int err = read_import_file(path, &bytes, &size);
    if (err < 0) {
        return report_unreadable_input(cli, path, err);
    }
    import_add_file(import, names_node ? node : NULL, streq(path, "-") ? "stdin" : path, bytes, size);
    free(bytes);
    return 0;
}

/*
 * Returns the name for the severity of one of the importer's messages ("notes"), as it appears in JSON or on
 * standard error.
 */
static const char *get_note_severity_name(enum import_severity weight, bool for_json)
{
    switch (weight) {
    case IMPORT_NOTE:
        return "note";
    case IMPORT_LOST:
        return for_json ? "lost" : "not converted";
    case IMPORT_WARNING:
        return "warning";
    case IMPORT_ERROR:
        return "error";
    }
    abort();
}

static void print_import_notes(const struct import *import)
{
    size_t n_notes;
    const struct import_note *notes = import_get_notes(import, &n_notes);

    FOR_FIRST(note, notes, n_notes) {
        char keyword[128];
        char text[2048];
        char file[IMPORT_PATH_SIZE];

        fprintf(stderr, "%s:", utf8_escape_misleading(note->file, file, sizeof file));
        if (note->line > 0) {
            fprintf(stderr, "%d:", note->line);
        }
        if (note->keyword[0] != '\0') {
            fprintf(stderr, " %s:", utf8_escape_misleading(note->keyword, keyword, sizeof keyword));
        }
        fprintf(stderr, " %s: %s\n", get_note_severity_name(note->weight, false),
                utf8_escape_misleading(note->text, text, sizeof text));
    }
}

/*
 * Returns the importer's message that explains why the import failed. That is its first error or, if there
 * is no error, its last message. Returns NULL if there are no messages.
 */
static const struct import_note *find_failure_note(const struct import_note *notes, size_t n_notes)
{
    FOR_FIRST(note, notes, n_notes) {
        if (note->weight == IMPORT_ERROR) {
            return note;
        }
    }
    return n_notes > 0 ? &notes[n_notes - 1] : NULL;
}

static void print_import_as_json(struct cli *cli, const struct import *import, bool succeeded)
{
    size_t n_notes;
    size_t n_files;
    const struct import_note *notes = import_get_notes(import, &n_notes);
    const struct import_output_file *files = import_get_output_files(import, &n_files);

    print_open(cli, NULL, '{');
    print_text(cli, "document", succeeded ? import_get_document(import) : NULL);

    print_open(cli, "notes", '[');
    FOR_FIRST(note, notes, n_notes) {
        print_open(cli, NULL, '{');
        print_text(cli, "kind", get_note_severity_name(note->weight, true));
        print_text(cli, "file", note->file);
        print_uint(cli, "line", (uint64_t)note->line);
        print_text(cli, "keyword", note->keyword);
        print_text(cli, "text", note->text);
        print_close(cli);
    }
    print_close(cli);

    print_open(cli, "files", '[');
    if (succeeded) {
        FOR_FIRST(file, files, n_files) {
            print_open(cli, NULL, '{');
            print_text(cli, "path", file->path);
            print_bool(cli, "program", file->is_program);
            print_text(cli, "text", file->text);
            print_close(cli);
        }
    }
    print_close(cli);

    const struct import_note *failure = find_failure_note(notes, n_notes);
    if (!succeeded && failure != NULL) {
        /* Every vipctl command reports a failure with the keys "error", "cause" and "code". */
        print_text(cli, "error", FORMAT_TEMP("%s:%d: %s", failure->file, failure->line, failure->text));
        print_text(cli, "cause", error_cause_get_word(ERROR_INVALID_DOCUMENT));
        print_uint(cli, "code", VIPD_USAGE);
    }
    print_close(cli);
}

static int create_directory_if_missing(struct cli *cli, const char *path)
{
    if (mkdir(path, 0755) != 0 && errno != EEXIST) {
        return complain(cli, ERROR_FILE_ERROR, NULL, "%s: %s", path, strerror(errno));
    }
    return 0;
}

/* Writes one generated file below `directory`, and creates its subdirectory if necessary. Returns 0 or an
 * exit code. */
static int write_node_file(struct cli *cli, const struct import_output_file *file, const char *directory)
{
    const char *slash = strchr(file->path, '/');
    char path[IMPORT_PATH_SIZE];
    int err = 0;

    if (slash != NULL) {
        TEXT_PRINT(path, "%s/%.*s", directory, (int)(slash - file->path), file->path);
        err = create_directory_if_missing(cli, path);
    }
    /*
     * A path that is too long is reported as a usage error, even if mkdir() has already failed because of
     * it.
     */
    if (TEXT_PRINT(path, "%s/%s", directory, file->path) >= (int)sizeof path) {
        return complain(cli, ERROR_INVALID_ARGUMENT, NULL, "%s is too long for a path", directory);
    }
    if (err != 0) {
        return err;
    }
    return write_new_file(cli, path, file->text, file->is_program ? 0755 : 0644, NULL);
}

/* Writes the files that the import has generated for the nodes (option --nodes). Returns 0 or an exit code.
 */
static int write_node_files(struct cli *cli, const struct import *import, const char *directory)
{
    size_t n_files;
    const struct import_output_file *files = import_get_output_files(import, &n_files);
    int err = create_directory_if_missing(cli, directory);

    if (err != 0) {
        return err;
    }
    FOR_FIRST(file, files, n_files) {
        err = write_node_file(cli, file, directory);
        if (err != 0) {
            return err;
        }
    }
    if (n_files > 0) {
        fprintf(stderr, "%s: %zu file%s for the nodes\n", directory, n_files, plural(n_files));
    }
    return 0;
}

/* Passes the items of every option --allow to the importer. Returns 0 or an exit code. */
static int read_allowed_clients(struct cli *cli, struct import *import)
{
    FOR_FIRST(given, cli->given, cli->n_given) {
        const char *list = given->value;
        char item[IMPORT_NETWORK_SIZE];

        if (!streq(given->option->name, "allow")) {
            continue;
        }
        while (arguments_item(&list, item, sizeof item)) {
            if (!import_allow_clients(import, item)) {
                return complain(cli, ERROR_INVALID_ARGUMENT,
                                "give at most 16 networks, like 10.0.0.0/8, or only the word all",
                                "--allow cannot take \"%s\"", item);
            }
        }
    }
    return 0;
}

/* Imports the files of all arguments and prints the result. `nodes` has space for one node name per argument.
 * Returns the exit code. */
static int import_and_print_document(struct cli *cli, struct import *import,
                                     char (*nodes)[IMPORT_NODE_NAME_SIZE])
{
    const char *directory = arguments_option(cli, "nodes");
    int err = read_allowed_clients(cli, import);

    if (err != 0) {
        return err;
    }
    if (has_option(cli, "no-probe")) {
        import_disable_probes(import);
    }
    if (has_option(cli, "only-checks")) {
        import_write_only_checks(import);
    }
    if (has_option(cli, "stateless")) {
        import_prefer_stateless(import);
    }
    for (int i = 0; i < cli->n_args; i++) {
        err = import_file_argument(cli, import, cli->args[i], nodes[i]);
        if (err != 0) {
            return err;
        }
    }
    bool succeeded = import_convert_sources(import);
    fflush(cli->out);
    print_import_notes(import);
    if (!succeeded) {
        if (is_json(cli)) {
            print_import_as_json(cli, import, false);
        }
        return VIPD_USAGE;
    }

    if (directory != NULL && cli->options.dry_run) {
        fprintf(stderr, "%s: nothing was written (--dry-run)\n", directory);
    } else if (directory != NULL) {
        err = write_node_files(cli, import, directory);
        if (err != 0) {
            return err;
        }
    }
    if (is_json(cli)) {
        print_import_as_json(cli, import, true);
    } else {
        fputs(import_get_document(import), cli->out);
    }
    return 0;
}

/*
 * Returns the cluster name to write into the nodes' configuration files, or NULL if --nodes was not given
 * and no such files are generated.
 */
static const char *get_cluster_name_for_node_files(struct cli *cli)
{
    const char *cluster = arguments_option(cli, "cluster");

    if (!has_option(cli, "nodes")) {
        return NULL;
    }
    return cluster != NULL ? cluster : "prod";
}

int run_import(struct cli *cli)
{
    static const struct import_access FILE_ACCESS = {NULL, read_included_file, expand_include_pattern};
    char(*nodes)[IMPORT_NODE_NAME_SIZE] = calloc((size_t)cli->n_args, sizeof *nodes);

    if (nodes == NULL) {
        return complain(cli, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    }
    struct import *import = import_new(&FILE_ACCESS, get_cluster_name_for_node_files(cli));
    int err = import_and_print_document(cli, import, nodes);
    free(nodes);
    import_free(import);
    return err;
}
