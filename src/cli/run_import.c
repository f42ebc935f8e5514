/* vipctl import: configurations of keepalived and others as a document. It asks no daemon and changes no cluster. */

#include <fcntl.h>
#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/utf8.h"
#include "cli/cli.h"
#include "import/import.h"

#define PATH_SIZE 4096

/* ------------------------------------------------------------------------------------------------------- its files */

/* All of a file, or of standard input, up to one byte more than an import takes. */
static int read_all(const char *path, char **ret_bytes, size_t *ret_size)
{
    char *bytes = malloc(IMPORT_FILE_MAX + 1);
    ssize_t n = bytes == NULL ? -ENOMEM : read_whole(path, bytes, IMPORT_FILE_MAX + 1);

    if (n < 0) {
        free(bytes);
        return (int)n;
    }
    *ret_bytes = bytes;
    *ret_size = (size_t)n;
    return 0;
}

/* Regular files only: a pipe or a device that an include names would be waited for. */
static int read_included(void *user, const char *path, char **ret_bytes, size_t *ret_size)
{
    struct stat status;

    if (stat(path, &status) < 0) {
        return -errno;
    }
    return S_ISREG(status.st_mode) ? read_all(path, ret_bytes, ret_size) : S_ISDIR(status.st_mode) ? -EISDIR : -EINVAL;
}

static int match_included(void *user, const char *pattern, char ***ret_paths, size_t *ret_n)
{
    glob_t found;
    int r = glob(pattern, GLOB_BRACE | GLOB_NOMAGIC, NULL, &found);
    size_t n = 0;

    *ret_paths = NULL;
    *ret_n = 0;
    if (r != 0) {
        return r == GLOB_NOMATCH ? 0 : r == GLOB_NOSPACE ? -ENOMEM : -EACCES;
    }
    char **paths = calloc(found.gl_pathc + 1, sizeof *paths);
    for (size_t i = 0; paths != NULL && i < found.gl_pathc; i++) {
        struct stat status;

        if (stat(found.gl_pathv[i], &status) == 0 && !S_ISDIR(status.st_mode)) { /* GLOB_NOMAGIC returns what is not there */
            paths[n] = strdup(found.gl_pathv[i]);
            n += paths[n] != NULL;
        }
    }
    globfree(&found);
    *ret_paths = paths;
    *ret_n = n;
    return paths != NULL ? 0 : -ENOMEM;
}

/* "FILE" or "NODE=FILE"; a file of that whole name comes first. 0, or an exit code after the complaint. */
static int add_file(struct cli *cli, struct import *import, const char *word, char node[64])
{
    const char *equals = strchr(word, '='), *slash = strchr(word, '/'), *path = word;
    bool is_named = equals != NULL && equals > word && (slash == NULL || slash > equals) && access(word, F_OK) != 0;
    char *bytes = NULL;
    size_t size = 0;

    if (is_named) {
        if ((size_t)(equals - word) >= 64) {
            return complain(cli, VIPD_USAGE, "a node's name has at most 63 bytes", "\"%s\" is no name of a node", word);
        }
        snprintf(node, 64, "%.*s", (int)(equals - word), word);
        path = equals + 1;
    }
    int r = read_all(path, &bytes, &size);
    if (r < 0) {
        const char *usual = "/etc/keepalived/keepalived.conf";
        const char *hint = streq(path, usual) ? "copy it from a host that runs keepalived" : "as a rule, keepalived has it in /etc/keepalived/keepalived.conf";
        return complain(cli, r == -ENOENT ? VIPD_NOT_FOUND : VIPD_FAILED, r == -ENOENT ? hint : NULL, "cannot read %s: %s", path, file_error(-r));
    }
    import_file(import, is_named ? node : NULL, streq(path, "-") ? "stdin" : path, bytes, size);
    free(bytes);
    return 0;
}

/* ------------------------------------------------------------------------------------------------------ what it says */

static const char *const WEIGHTS[] = {
    [IMPORT_NOTE] = "note", [IMPORT_LOST] = "not brought over", [IMPORT_WARNING] = "warning", [IMPORT_ERROR] = "error"};

static void tell_notes(const struct import *import)
{
    size_t n;
    const struct import_note *notes = import_notes(import, &n);

    FOR_FIRST(note, notes, n) {
        char word[128], text[2048], file[PATH_SIZE];

        fprintf(stderr, "%s:", utf8_reveal(note->file, file, sizeof file));
        if (note->line > 0) {
            fprintf(stderr, "%d:", note->line);
        }
        if (note->keyword[0] != '\0') {
            fprintf(stderr, " %s:", utf8_reveal(note->keyword, word, sizeof word));
        }
        fprintf(stderr, " %s: %s\n", WEIGHTS[note->weight], utf8_reveal(note->text, text, sizeof text));
    }
}

static void write_json(struct cli *cli, const struct import *import, bool is_done)
{
    static const char *const WORDS[] = {[IMPORT_NOTE] = "note", [IMPORT_LOST] = "lost", [IMPORT_WARNING] = "warning", [IMPORT_ERROR] = "error"};
    size_t n;
    const struct import_note *notes = import_notes(import, &n), *error = NULL;

    print_open(cli, NULL, '{');
    print_text(cli, "document", is_done ? import_document(import) : NULL);
    print_open(cli, "notes", '[');
    for (size_t i = 0; i < n; i++) {
        error = error == NULL || error->weight != IMPORT_ERROR ? &notes[i] : error;
        print_open(cli, NULL, '{');
        print_text(cli, "kind", WORDS[notes[i].weight]);
        print_text(cli, "file", notes[i].file);
        print_uint(cli, "line", (uint64_t)notes[i].line);
        print_text(cli, "keyword", notes[i].keyword);
        print_text(cli, "text", notes[i].text);
        print_close(cli);
    }
    print_close(cli);
    const struct import_product *products = import_products(import, &n);
    print_open(cli, "files", '[');
    for (size_t i = 0; i < n && is_done; i++) {
        print_open(cli, NULL, '{');
        print_text(cli, "path", products[i].path);
        print_bool(cli, "program", products[i].is_program);
        print_text(cli, "text", products[i].text);
        print_close(cli);
    }
    print_close(cli);
    if (!is_done && error != NULL) { /* as every command tells why it failed */
        print_text(cli, "error", PHRASE("%s:%d: %s", error->file, error->line, error->text));
        print_uint(cli, "code", VIPD_USAGE);
    }
    print_close(cli);
}

/* ------------------------------------------------------------------------------------------------------- node files */

/* Makes the directory, unless it is there. */
static int make_directory(struct cli *cli, const char *path)
{
    return mkdir(path, 0755) == 0 || errno == EEXIST ? 0 : complain(cli, VIPD_FAILED, NULL, "%s: %s", path, strerror(errno));
}

static int write_products(struct cli *cli, const struct import *import, const char *directory)
{
    size_t n;
    const struct import_product *products = import_products(import, &n);
    int r = make_directory(cli, directory);

    for (size_t i = 0; i < n && r == 0; i++) {
        char path[PATH_SIZE];
        const char *slash = strchr(products[i].path, '/');

        if (slash != NULL) {
            TEXT_PRINT(path, "%s/%.*s", directory, (int)(slash - products[i].path), products[i].path);
            r = make_directory(cli, path);
        }
        if (TEXT_PRINT(path, "%s/%s", directory, products[i].path) >= (int)sizeof path) {
            return complain(cli, VIPD_USAGE, NULL, "%s is too long for a path", directory);
        }
        r = r != 0 ? r : write_new(cli, path, products[i].text, products[i].is_program ? 0755 : 0644, NULL);
    }
    if (r == 0 && n > 0) {
        fprintf(stderr, "%s: %zu file%s for the nodes\n", directory, n, plural(n));
    }
    return r;
}

/* ------------------------------------------------------------------------------------------------------------ import */

int run_import(struct cli *cli)
{
    static const struct import_access ACCESS = {NULL, read_included, match_included};
    const char *directory = arguments_option(cli, "nodes"), *cluster = arguments_option(cli, "cluster");
    struct import *import = import_new(&ACCESS, directory == NULL ? NULL : cluster != NULL ? cluster : "prod");
    char(*nodes)[64] = calloc((size_t)cli->n_args, sizeof *nodes);
    int r = nodes == NULL ? complain(cli, VIPD_FAILED, NULL, "no memory") : 0;

    if (has_option(cli, "no-probe")) {
        import_no_probe(import);
    }
    for (int i = 0; i < cli->n_args && r == 0; i++) {
        r = add_file(cli, import, cli->args[i], nodes[i]);
    }
    if (r == 0) {
        bool is_done = import_finish(import);

        fflush(cli->out);
        tell_notes(import);
        r = is_done ? 0 : VIPD_USAGE;
        if (is_done && directory != NULL) {
            r = write_products(cli, import, directory);
        }
        if (is_json(cli) && (r == 0 || !is_done)) {
            write_json(cli, import, is_done);
        } else if (r == 0) {
            fputs(import_document(import), cli->out);
        }
    }
    free(nodes);
    import_free(import);
    return r;
}
