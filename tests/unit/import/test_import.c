/* Tests the importer with the examples in tests/import. An example file consists of sections, each of which
 * begins with one of these lines:
 *
 *     --- NAME, --- NODE=NAME   an input file that is passed to the importer
 *     --- &NAME                 a file that the input files may include
 *     --- stateless             an empty section that stands for the option --stateless
 *     --- only-checks           an empty section that stands for the option --only-checks
 *     --- allow                 on each line, an item of the option --allow
 *     --- notes                 the expected notes, each as "file:line: keyword: severity"
 *     --- document              the expected document, without comments other than rows for the user to
 *                               complete
 *     --- programs              the expected generated files; this section is optional
 *     --- phrases               on each line, a phrase that some note must contain, or "!" and a phrase that
 *                               no note may contain; this section is optional
 *
 * Every import from keepalived advises --stateless, so only `phrases` tests that note.
 *
 * Each document must also be accepted by vipd's own reader. If a section differs, the actual output is
 * printed in full, so that it can be reviewed and copied. With the environment variable ONLY set, only the
 * examples whose file name contains its value are run. */

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "document/cluster_document.h"
#include "import/import.h"
#include "import/text.h"
#include "table/format.h"
#include "empty_table.h"

#define EXAMPLES_DIR "tests/import"
#define SECTIONS_MAX 24
#define TEXT_SIZE 262144
#define SECTION_MARK "--- "
#define SECTION_NAME_SIZE 128
#define EXAMPLE_PATH_SIZE 512

static struct table table;
static struct cluster_document wanted;
static unsigned n_differing_sections; /* sections that differed; the test prints them all before it fails */

struct example_section
{
    char name[SECTION_NAME_SIZE];
    const char *text;
    size_t len;
};

struct example
{
    char name[EXAMPLE_PATH_SIZE];
    char text[TEXT_SIZE];
    struct example_section sections[SECTIONS_MAX];
    int n;
};

static struct example current_example;

/* ------------------------------------------------------------------ the cluster that validates the documents
 */

/* Bootstraps a cluster that has every node name of the examples. Each node has the interfaces eth0 and eth1.
 */
static int set_up_cluster_table(void **state)
{
    static const char *const NAMES[] = {"a", "b", "c", "main", "backup", "lb1", "lb2"};
    static struct found_node nodes[countof(NAMES)];
    struct command command = {.type = COMMAND_FOUND};
    struct outcome outcome;
    int n = countof(NAMES);

    make_table_empty(&table);
    for (int i = 0; i < n; i++) {
        nodes[i] = (struct found_node){.id = (uint64_t)i + 1, .role = i < 3 ? ROLE_VOTER : ROLE_SPARE};
        strcpy(nodes[i].name, NAMES[i]);
        assert_int_equal(endpoint_parse("172.16.0.1:7400", &nodes[i].at), 0);
        nodes[i].at.addr.bytes[3] = (uint8_t)(i + 1);
    }
    strcpy(command.found.cluster, "prod");
    command.found.cluster_id = 7;
    command.found.timing = (struct timing){100, 400, 515, 5, 600};
    command.found.settings = table_settings_default();
    command.found.n_nodes = (uint8_t)n;
    command.found.nodes = nodes;
    table_apply(&table, 1, &command, &outcome);
    assert_int_equal(outcome.code, OUTCOME_DONE);
    for (int i = 0; i < n; i++) {
        for (int link = 0; link < 2; link++) {
            struct link *at = &table.nodes[i].links[link];

            strcpy(at->name, link == 0 ? "eth0" : "eth1");
            at->up = true;
            at->n_prefixes = 2;
            assert_int_equal(
                prefix_parse(link == 0 ? "10.255.0.1/8" : "192.168.255.1/16", &at->prefixes[0], NULL), 0);
            assert_int_equal(
                prefix_parse(link == 0 ? "fd00::ffff/64" : "fd01::ffff/64", &at->prefixes[1], NULL), 0);
        }
        table.nodes[i].n_links = 2;
    }
    table.format = FORMAT_LAST;
    return 0;
}

static void assert_cluster_accepts_document(const char *name, const char *yaml)
{
    static char error[CONFIG_ERROR_SIZE];
    struct document *document;
    struct cluster_reader reader = {.config.error = error, .table = &table, .into = &wanted};
    int err = document_parse("document", yaml, strlen(yaml), &document, error);

    if (err == 0) {
        reader.config.document = document;
        err = cluster_read(&reader);
        if (err == 0) {
            err = cluster_judge(&reader);
        }
        document_free(document);
    }
    if (err != 0) {
        fail_msg("%s: vipd refuses the document: %s\n%s", name, error, yaml);
    }
}

/* ------------------------------------------------------------------ example files */

static const struct example_section *find_example_section(const struct example *example, const char *name)
{
    for (int i = 0; i < example->n; i++) {
        if (strcmp(example->sections[i].name, name) == 0) {
            return &example->sections[i];
        }
    }
    return NULL;
}

/* This import_access callback reads an included file from the example's section "&PATH". */
static int read_included_section(void *user, const char *path, char **ret_bytes, size_t *ret_size)
{
    char name[EXAMPLE_PATH_SIZE];

    snprintf(name, sizeof name, "&%s", path);
    const struct example_section *found = find_example_section(user, name);
    if (found == NULL) {
        return -ENOENT;
    }
    *ret_bytes = malloc(found->len + 1);
    memcpy(*ret_bytes, found->text, found->len);
    *ret_size = found->len;
    return 0;
}

/* This import_access callback matches a glob pattern against the example's sections "&PATH". */
static int match_included_sections(void *user, const char *pattern, char ***ret_paths, size_t *ret_n)
{
    const struct example *example = user;

    *ret_paths = calloc(SECTIONS_MAX, sizeof **ret_paths);
    *ret_n = 0;
    for (int i = 0; i < example->n; i++) {
        if (example->sections[i].name[0] == '&' &&
            fnmatch(pattern, example->sections[i].name + 1, FNM_PATHNAME) == 0) {
            (*ret_paths)[(*ret_n)++] = strdup(example->sections[i].name + 1);
        }
    }
    return 0;
}

static void load_example_file(const char *file, struct example *ret)
{
    snprintf(ret->name, sizeof ret->name, "%s/%s", EXAMPLES_DIR, file);
    FILE *from = fopen(ret->name, "re");
    assert_non_null(from);
    size_t len = fread(ret->text, 1, sizeof ret->text - 1, from);
    fclose(from);
    ret->text[len] = '\0';
    ret->n = 0;
    for (const char *line = ret->text; *line != '\0'; line = string_skip_past(line, '\n')) {
        if (!string_has_prefix(line, SECTION_MARK)) {
            continue;
        }
        assert_true(ret->n < SECTIONS_MAX);
        struct example_section *at = &ret->sections[ret->n++];
        const char *name = line + strlen(SECTION_MARK);
        snprintf(at->name, sizeof at->name, "%.*s", (int)strcspn(name, "\n"), name);
        at->text = string_skip_past(line, '\n');
        const char *next = strstr(at->text - 1, "\n" SECTION_MARK);
        at->len = next != NULL ? (size_t)(next + 1 - at->text) : strlen(at->text);
    }
}

/* ------------------------------------------------------------------ comparing the importer's output */

static const char *strip_document_comments(const char *text, char *out)
{
    char *end = out;

    for (const char *line = text; *line != '\0'; line = string_skip_past(line, '\n')) {
        size_t len = strcspn(line, "\n");
        const char *comment = strstr(line, "  # ");
        /* A commented-out row is kept, because it is there for the user to complete. */
        bool is_row = strncmp(line, "#  ", 3) == 0 && line[3] != ' ';

        if (len == 0 || (line[0] == '#' && !is_row)) {
            continue;
        }
        if (comment != NULL && comment < line + len) {
            len = (size_t)(comment - line);
        }
        memcpy(end, line, len);
        end[len] = '\n';
        end += len + 1;
    }
    *end = '\0';
    return out;
}

static const char *format_notes_summary(const struct import *import, char *out, size_t size)
{
    static const char *const SEVERITY_NAMES[] = {"note", "lost", "warning", "error"};
    static_assert(countof(SEVERITY_NAMES) == IMPORT_ERROR + 1, "each severity has a name");
    size_t n;
    size_t len = 0;
    const struct import_note *notes = import_get_notes(import, &n);

    out[0] = '\0';
    for (size_t i = 0; i < n; i++) {
        if (strstr(notes[i].text, "import with --stateless") != NULL) {
            continue;
        }
        len += (size_t)snprintf(out + len, size - len, "%s:%d: %s%s%s\n", notes[i].file, notes[i].line,
                                notes[i].keyword, notes[i].keyword[0] != '\0' ? ": " : "",
                                SEVERITY_NAMES[notes[i].weight]);
        assert_true(len < size);
    }
    return out;
}

static const char *format_generated_files(const struct import *import, char *out, size_t size)
{
    size_t n;
    size_t len = 0;
    const struct import_output_file *products = import_get_output_files(import, &n);

    out[0] = '\0';
    for (size_t i = 0; i < n; i++) {
        len += (size_t)snprintf(out + len, size - len, "%s:\n%s", products[i].path, products[i].text);
        assert_true(len < size);
    }
    return out;
}

static void compare_with_expected_section(const struct example *example, const char *what, const char *actual)
{
    const struct example_section *expected = find_example_section(example, what);
    size_t len = expected != NULL ? expected->len : 0;

    if (strlen(actual) != len || (len > 0 && memcmp(actual, expected->text, len) != 0)) {
        /* The output goes directly to stderr, because cmocka's messages are truncated. */
        fprintf(stderr, "--- %s\n%s", what, actual);
        fprintf(stderr, "%s expects another one: %s\n", example->name, what);
        n_differing_sections++;
    }
}

static bool some_note_contains(const struct import *import, const char *phrase, size_t len)
{
    size_t n;
    const struct import_note *notes = import_get_notes(import, &n);

    for (size_t i = 0; i < n; i++) {
        if (memmem(notes[i].text, strlen(notes[i].text), phrase, len) != NULL) {
            return true;
        }
    }
    return false;
}

static void compare_with_expected_phrases(const struct example *example, const struct import *import)
{
    const struct example_section *phrases = find_example_section(example, "phrases");

    if (phrases == NULL) {
        return;
    }
    for (const char *line = phrases->text; line < phrases->text + phrases->len;
         line = string_skip_past(line, '\n')) {
        bool is_wanted = line[0] != '!';
        const char *phrase = is_wanted ? line : line + 1;
        size_t len = strcspn(phrase, "\n");

        if (some_note_contains(import, phrase, len) != is_wanted) {
            fprintf(stderr, "%s: %s note contains: %.*s\n", example->name, is_wanted ? "no" : "a", (int)len,
                    phrase);
            n_differing_sections++;
        }
    }
}

static void allow_clients_of_example(const struct example *example, struct import *import)
{
    const struct example_section *allow = find_example_section(example, "allow");

    if (allow == NULL) {
        return;
    }
    for (const char *line = allow->text; line < allow->text + allow->len;
         line = string_skip_past(line, '\n')) {
        assert_true(import_allow_clients(import, FORMAT_TEMP("%.*s", (int)strcspn(line, "\n"), line)));
    }
}

/* Loads an example into `current_example`. Returns an import to which its input files have been added. */
static struct import *import_example_file(const char *file)
{
    struct import_access access = {&current_example, read_included_section, match_included_sections};

    load_example_file(file, &current_example);
    struct import *import = import_new(&access, NULL);
    if (find_example_section(&current_example, "stateless") != NULL) {
        import_prefer_stateless(import);
    }
    if (find_example_section(&current_example, "only-checks") != NULL) {
        import_write_only_checks(import);
    }
    allow_clients_of_example(&current_example, import);
    for (int i = 0; i < current_example.n; i++) {
        char *name = current_example.sections[i].name;
        char *equals = strchr(name, '=');
        const char *node = NULL;
        const char *path = name;

        if (name[0] == '&' ||
            word_list_contains("notes document programs phrases stateless only-checks allow", name)) {
            continue;
        }
        if (equals != NULL) {
            *equals = '\0';
            node = name;
            path = equals + 1;
        }
        import_add_file(import, node, path, current_example.sections[i].text,
                        current_example.sections[i].len);
    }
    return import;
}

static void run_example_file(const char *file)
{
    static char text[TEXT_SIZE];
    struct import *import = import_example_file(file);
    bool done = import_convert_sources(import);

    compare_with_expected_section(&current_example, "notes", format_notes_summary(import, text, sizeof text));
    compare_with_expected_phrases(&current_example, import);
    if (done) {
        assert_cluster_accepts_document(file, import_get_document(import));
        compare_with_expected_section(&current_example, "document",
                                      strip_document_comments(import_get_document(import), text));
    } else {
        compare_with_expected_section(&current_example, "document", "");
    }
    if (find_example_section(&current_example, "programs") != NULL) {
        compare_with_expected_section(&current_example, "programs",
                                      format_generated_files(import, text, sizeof text));
    }
    import_free(import);
}

static int is_example_file(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');

    return dot != NULL && strcmp(dot, ".txt") == 0;
}

static void test_examples_produce_expected_output(void **state)
{
    struct dirent **entries;
    int n = scandir(EXAMPLES_DIR, &entries, is_example_file, alphasort);
    const char *only = getenv("ONLY");

    assert_true(n > 0);
    for (int i = 0; i < n; i++) {
        if (only == NULL || strstr(entries[i]->d_name, only) != NULL) {
            run_example_file(entries[i]->d_name);
        }
        free(entries[i]);
    }
    free(entries);
    assert_int_equal(n_differing_sections, 0);
}

/* ------------------------------------------------------------------ inputs that an example file cannot
 * contain */

#define MINIMAL_CONFIG                                                                                       \
    "vrrp_instance VI_1 {\n    interface eth0\n    virtual_router_id 51\n    virtual_ipaddress {\n        "  \
    "10.0.0.50/24\n    }\n}\n"

static struct import *start_import_of_bytes(const void *bytes, size_t size)
{
    static struct example none;
    struct import_access access = {&none, read_included_section, match_included_sections};
    struct import *import = import_new(&access, NULL);

    import_add_file(import, NULL, "a.conf", bytes, size);
    return import;
}

/* Asserts that the input, which is MINIMAL_CONFIG in some encoding, is imported correctly with `n_notes`
 * notes. */
static void assert_imports_as_minimal_config(const char *bytes, size_t size, size_t n_notes)
{
    static char text[4096];
    struct import *import = start_import_of_bytes(bytes, size);
    size_t n;

    assert_true(import_convert_sources(import));
    assert_string_equal(strip_document_comments(import_get_document(import), text),
                        "vips:\n  VI_1: {address: 10.0.0.50/24, dev: eth0}\n");
    import_get_notes(import, &n);
    assert_int_equal(n, n_notes + 1); /* One more note advises --stateless. */
    import_free(import);
}

static void test_a_manifest_with_many_tag_directives_is_refused(void **state)
{
    static char text[64 * 1024];
    struct buffer manifest = buffer_from_array(text, sizeof text);
    size_t n_notes;

    for (int i = 0; i < 2000; i++) {
        buffer_print(&manifest, "%%TAG !t%d! tag:x\n", i);
    }
    buffer_append(
        &manifest,
        "---\napiVersion: v1\nkind: Pod\nspec:\n  containers:\n  - image: ghcr.io/kube-vip/kube-vip\n"
        "    env:\n    - name: vip_interface\n      value: eth0\n");
    struct import *import = start_import_of_bytes(text, manifest.used);
    assert_false(import_convert_sources(import));
    assert_non_null(strstr(import_get_notes(import, &n_notes)->text, "%TAG"));
    import_free(import);
}

static void test_other_encodings_and_line_endings_are_accepted(void **state)
{
    char text[2048];
    size_t n = 0;

    assert_imports_as_minimal_config(MINIMAL_CONFIG, strlen(MINIMAL_CONFIG), 0);
    assert_imports_as_minimal_config("\xef\xbb\xbf" MINIMAL_CONFIG, strlen(MINIMAL_CONFIG) + 3, 0);

    /* An editor on Windows may write CRLF and tabs. */
    for (const char *c = MINIMAL_CONFIG; *c != '\0'; c++) {
        if (*c == '\n') {
            text[n++] = '\r';
        }
        text[n++] = *c == ' ' ? '\t' : *c;
    }
    assert_imports_as_minimal_config(text, n, 0);

    /* UTF-16 is accepted in both byte orders. */
    for (int is_big_endian = 0; is_big_endian < 2; is_big_endian++) {
        memcpy(text, is_big_endian ? "\xfe\xff" : "\xff\xfe", 2);
        for (n = 0; MINIMAL_CONFIG[n] != '\0'; n++) {
            text[2 + 2 * n + (size_t)is_big_endian] = MINIMAL_CONFIG[n];
            text[3 + 2 * n - (size_t)is_big_endian] = '\0';
        }
        assert_imports_as_minimal_config(text, 2 + 2 * n, 0);
    }

    /* A comment in Latin-1 causes only a warning. */
    n = (size_t)snprintf(text, sizeof text, "# f\xfcr alle\n%s", MINIMAL_CONFIG);
    assert_imports_as_minimal_config(text, n, 1);
}

static void assert_import_fails_at_line(const char *bytes, size_t size, int line)
{
    struct import *import = start_import_of_bytes(bytes, size);
    size_t n;

    assert_false(import_convert_sources(import));
    const struct import_note *notes = import_get_notes(import, &n);
    assert_true(n >= 1);
    assert_int_equal(notes[0].weight, IMPORT_ERROR);
    assert_int_equal(notes[0].line, line);
    import_free(import);
}

static void test_empty_binary_and_oversized_files_are_rejected(void **state)
{
    static char large[IMPORT_FILE_MAX + 1];

    assert_import_fails_at_line("", 0, 1);
    assert_import_fails_at_line("# nothing\n\n", 11, 1);
    assert_import_fails_at_line("<!DOCTYPE html>\n<html><body>404</body></html>\n", 46, 1);
    assert_import_fails_at_line("\x7f"
                                "ELF\n\2\0\0",
                                8, 0);
    memset(large, '#', sizeof large);
    assert_import_fails_at_line(large, sizeof large, 0);
}

/*
 * VIPS_MAX addresses are imported without a note to the user. With one address more, the import fails with
 * one note.
 */
static void test_import_fails_only_above_vip_limit(void **state)
{
    static char text[TEXT_SIZE * 2];
    size_t n;

    if (getenv("ONLY") != NULL) {
        skip(); /* This test takes longer than all the examples together. */
    }
    for (int n_extra = 0; n_extra < 2; n_extra++) {
        int len =
            snprintf(text, sizeof text,
                     "vrrp_instance V {\n interface eth0\n virtual_router_id 51\n virtual_ipaddress {\n");

        for (int i = 0; i < VIPS_MAX + n_extra; i++) {
            len += snprintf(text + len, sizeof text - (size_t)len, "10.1.%d.%d\n", 1 + i / 250, 1 + i % 250);
        }
        len += snprintf(text + len, sizeof text - (size_t)len, "}\n}\n");
        struct import *import = start_import_of_bytes(text, (size_t)len);
        assert_int_equal(import_convert_sources(import), !n_extra);
        import_get_notes(import, &n);
        assert_int_equal(n, 1); /* the error, or else the advice to use --stateless */
        import_free(import);
    }
}

/* ------------------------------------------------------------------ generated files of the nodes */

#define MAIL_SETTINGS "global_defs {\n notification_email {\n  ops@example.com\n }\n smtp_server mail\\x\n}\n"
#define SCRIPT_RUN_AS_ROOT "vrrp_script chk {\n script /usr/local/bin/check\n user root\n}\n"
#define INSTANCE                                                                                             \
    "vrrp_instance VI_1 {\n interface eth0\n virtual_router_id 51\n smtp_alert\n virtual_ipaddress {\n  "    \
    "10.0.0.50/24\n }\n track_script {\n  chk\n }\n}\n"

static void assert_node_file_contains(const struct import *import, const char *expected)
{
    size_t n;
    const struct import_output_file *products = import_get_output_files(import, &n);

    for (size_t i = 0; i < n; i++) {
        if (strcmp(products[i].path, "a.yaml") == 0) {
            assert_non_null(strstr(products[i].text, expected));
            return;
        }
    }
    fail();
}

static void assert_note_contains(const struct import *import, const char *keyword, const char *expected)
{
    size_t n;
    const struct import_note *notes = import_get_notes(import, &n);
    bool found = false;

    for (size_t i = 0; i < n; i++) {
        if (streq(notes[i].keyword, keyword) && strstr(notes[i].text, expected) != NULL) {
            found = true;
        }
    }
    assert_true(found);
}

static void test_mail_relay_and_script_user_are_imported(void **state)
{
    static const char CONFIG[] = MAIL_SETTINGS SCRIPT_RUN_AS_ROOT INSTANCE;
    struct import_access access = {NULL, read_included_section, match_included_sections};
    struct import *import = import_new(&access, "prod");

    import_add_file(import, "a", "a.conf", CONFIG, sizeof CONFIG - 1);
    assert_true(import_convert_sources(import));
    assert_node_file_contains(import, "notify: {relay: \"smtp://mail\\\\x:25\"}\n");
    /*
     * The systemd unit runs the program as root, so the importer's note must warn about the owner of the
     * program's file.
     */
    assert_note_contains(import, "user", "must be owned by root");
    import_free(import);
}

/* ------------------------------------------------------------------ the text of notes */

static void assert_example_has_note(const char *file, const char *keyword, const char *expected)
{
    struct import *import = import_example_file(file);

    assert_true(import_convert_sources(import));
    assert_note_contains(import, keyword, expected);
    import_free(import);
}

static void test_import_notes_explain_changed_behaviour(void **state)
{
    assert_example_has_note("tracked-by-some.txt", "", "needs a witness or an arbiter");
    assert_example_has_note("routes-many.txt", "virtual_routes", "bytes together");
    assert_example_has_note("server-schedulers.txt", "lb_kind", "fails while the servers have the VIP");
    assert_example_has_note("script-commands.txt", "interval", "every 10000 ms instead of 2000 ms");
    assert_example_has_note("kube-vip-bgp-sessions.txt", "bgp_peers", "neighbors: [10.1.0.1, \"fd00::1\"]");
    assert_example_has_note("kube-vip-bgp-sessions.txt", "bgp_peers", "fd00::1 has the nodes' own AS number");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_examples_produce_expected_output),
        cmocka_unit_test(test_other_encodings_and_line_endings_are_accepted),
        cmocka_unit_test(test_a_manifest_with_many_tag_directives_is_refused),
        cmocka_unit_test(test_empty_binary_and_oversized_files_are_rejected),
        cmocka_unit_test(test_import_fails_only_above_vip_limit),
        cmocka_unit_test(test_mail_relay_and_script_user_are_imported),
        cmocka_unit_test(test_import_notes_explain_changed_behaviour),
    };

    return cmocka_run_group_tests(tests, set_up_cluster_table, NULL);
}
