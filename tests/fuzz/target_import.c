/* Fuzzes `vipctl import` (import/import.h). The input is two configuration files, separated by a NUL;
 * every include reads the second one. The resulting document must be YAML that the daemon's parser
 * accepts. */

#include <errno.h>
#include <string.h>

#include "document/document.h"
#include "fuzz.h"
#include "import/import.h"

struct included
{
    const uint8_t *bytes;
    size_t size;
};

static int read_included_file(void *user, const char *path, char **ret_bytes, size_t *ret_size)
{
    const struct included *included = user;

    if (strstr(path, "denied") != NULL) {
        return -EACCES;
    }
    *ret_bytes = malloc(included->size + 1);
    FUZZ_CHECK(*ret_bytes != NULL);
    memcpy(*ret_bytes, included->bytes, included->size);
    *ret_size = included->size;
    return 0;
}

static int match_include_pattern(void *user, const char *pattern, char ***ret_paths, size_t *ret_n)
{
    *ret_n = 0;
    *ret_paths = calloc(1, sizeof **ret_paths);
    FUZZ_CHECK(*ret_paths != NULL);
    if (strstr(pattern, "none") == NULL) {
        (*ret_paths)[0] = strdup(pattern);
        *ret_n = 1;
    }
    return 0;
}

static void check_import_notes(const struct import *import, bool done)
{
    size_t n;
    const struct import_note *notes = import_get_notes(import, &n);
    bool failed = false;

    for (size_t i = 0; i < n; i++) {
        FUZZ_CHECK(notes[i].file != NULL && notes[i].line >= 0 && notes[i].keyword != NULL &&
                   notes[i].text[0] != '\0');
        failed = failed || notes[i].weight == IMPORT_ERROR;
    }
    FUZZ_CHECK(failed == !done);
}

static void check_document_parses(const char *text)
{
    char error[DOCUMENT_ERROR_SIZE];
    struct document *document;
    int err = document_parse("made", text, strlen(text), &document, error);

    if (err == -EFBIG) {
        return;
    }
    if (err != 0) {
        fprintf(stderr, "%s\n%s\n", error, text);
    }
    FUZZ_CHECK(err == 0);
    document_free(document);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *nul = size > 0 ? memchr(data, '\0', size) : NULL;
    size_t first = nul != NULL ? (size_t)(nul - data) : size;
    struct included other = {data + first, 0};
    if (nul != NULL) {
        other = (struct included){nul + 1, size - first - 1};
    }
    struct import_access access = {&other, read_included_file, match_include_pattern};
    struct import *import = import_new(&access, "prod");

    if (size % 2 == 0) {
        import_prefer_stateless(import);
    }
    import_add_file(import, "a", "a.conf", data, first);
    if (nul != NULL) {
        import_add_file(import, NULL, "b.conf", other.bytes, other.size);
    }
    bool done = import_convert_sources(import);
    check_import_notes(import, done);
    if (done) {
        check_document_parses(import_get_document(import));
    }
    import_free(import);
    return 0;
}
