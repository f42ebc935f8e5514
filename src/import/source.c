/* Prepares the input files: decodes their text, detects their kind from their content, and guesses the node
 * that each belongs to. */

#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/file_text.h"
#include "base/utf8.h"
#include "import/import_private.h"

#define BLANKS " \t"
#define KEYWORD_SIZE 32 /* enough for each keyword by which the kind of a file is detected */

/* ------------------------------------------------------------------ decoding */

const char *source_sanitize_path(struct import *import, const char *path)
{
    char *text = IMPORT_COPY(import, path, strlen(path));

    utf8_replace_controls(text, '?');
    return text;
}

/* Returns the length of the terminal's colour sequence, such as ESC [32m, with which `text` begins, or 0. */
static size_t measure_colour_sequence(const char *text)
{
    if (!string_has_prefix(text, "\033[")) {
        return 0;
    }
    size_t len = 2 + strspn(text + 2, "0123456789;");
    return text[len] == 'm' ? len + 1 : 0;
}

/* Converts line endings to "\n" and other control characters, except tabs, to blanks, and removes colours, in
 * place. Bytes that are not UTF-8 become '?' and cause only a warning, because they are nearly always in
 * comments. */
static void normalize_file_content(struct import *import, const char *path, char *text)
{
    char *out = text;
    int line = 1;
    int first_invalid_line = 0;

    while (*text != '\0') {
        uint32_t code;
        size_t width = utf8_decode_char(text, &code);

        if (measure_colour_sequence(text) > 0) {
            width = measure_colour_sequence(text);
        } else if (code == '\r' || code == '\n') {
            if (code == '\r' && text[1] == '\n') {
                width++;
            }
            *out++ = '\n';
            line++;
        } else if (code == UTF8_INVALID) {
            if (first_invalid_line == 0) {
                first_invalid_line = line;
            }
            *out++ = '?';
        } else if (utf8_is_control(code) && code != '\t') {
            *out++ = ' ';
        } else {
            memmove(out, text, width);
            out += width;
        }
        text += width;
    }
    *out = '\0';
    if (first_invalid_line != 0) {
        import_add_note(import, IMPORT_WARNING, (struct place){path, first_invalid_line}, "",
                        "this file is not valid UTF-8, so non-ASCII characters are read as question marks");
    }
}

const char *source_decode_text(struct import *import, const char *path, const void *bytes, size_t size,
                               size_t *ret_size)
{
    struct file_text decoded = {0};

    int err = file_text_decode(bytes, size, &decoded);
    /* The conversion from UTF-16 can make the content longer. */
    if (size > IMPORT_FILE_MAX || decoded.size > IMPORT_FILE_MAX) {
        import_add_note(import, IMPORT_ERROR, (struct place){path, 0}, "",
                        "this file is larger than %u bytes", IMPORT_FILE_MAX);
        file_text_clear(&decoded);
        return NULL;
    }
    if (err != 0) {
        import_add_note(import, IMPORT_ERROR, (struct place){path, 0}, "", "this file cannot be read: %s",
                        file_error(-err));
        return NULL;
    }
    char *text = IMPORT_COPY(import, decoded.bytes, decoded.size);
    file_text_clear(&decoded);
    normalize_file_content(import, path, text);
    *ret_size = strlen(text);
    return text;
}

/* ------------------------------------------------------------------ kinds of file */

/* Returns whether any line of `text` begins with one of the space-separated `keywords`. */
static bool any_line_begins_with(const char *text, const char *keywords)
{
    for (const char *line = text; *line != '\0'; line = string_skip_past(line, '\n')) {
        const char *start = line + strspn(line, BLANKS);
        size_t len = strcspn(start, BLANKS "\n{");
        char word[KEYWORD_SIZE] = "";

        if (len == 0) {
            continue;
        }
        if (len >= sizeof word) {
            continue;
        }
        memcpy(word, start, len);
        if (word_list_contains(keywords, word)) {
            return true;
        }
    }
    return false;
}

/* Returns whether a line begins with a variable, a condition or a repetition of keepalived. */
static bool has_keepalived_directive(const char *text)
{
    for (const char *line = text; *line != '\0'; line = string_skip_past(line, '\n')) {
        const char *start = line + strspn(line, BLANKS);

        if (string_has_prefix(start, "~SEQ") || string_has_prefix(start, "~LST")) {
            return true;
        }
        if ((start[0] == '$' || start[0] == '@') && start[1] != '\0' &&
            strchr(BLANKS "\n(", start[1]) == NULL) {
            return true;
        }
    }
    return false;
}

/*
 * Detects CTDB's files, in which most lines begin with an IP address. If one of these addresses has a prefix
 * length, the file is CTDB's `public_addresses`; otherwise it is CTDB's list of nodes.
 */
static enum source_kind detect_ctdb_file_kind(const char *text)
{
    unsigned n_addresses = 0;
    unsigned n_other_lines = 0;
    bool any_has_length = false;

    for (const char *line = text; *line != '\0'; line = string_skip_past(line, '\n')) {
        const char *start = line + strspn(line, BLANKS);
        size_t len = strcspn(start, BLANKS "\n");
        char word[PREFIX_TEXT_MAX] = "";
        struct prefix prefix;
        bool has_length = false;

        if (len == 0 || start[0] == '#') {
            continue;
        }
        if (len >= sizeof word) {
            n_other_lines++;
            continue;
        }
        memcpy(word, start, len);
        if (prefix_parse(word, &prefix, &has_length) != 0) {
            n_other_lines++;
            continue;
        }
        n_addresses++;
        if (has_length) {
            any_has_length = true;
        }
    }
    if (n_addresses <= n_other_lines) {
        return SOURCE_UNKNOWN;
    }
    return any_has_length ? SOURCE_CTDB_ADDRESSES : SOURCE_CTDB_NODES;
}

static enum source_kind detect_file_kind(const char *text)
{
    if (text[strspn(text, BLANKS "\n")] == '<') {
        /* The XML may be a whole CIB or only one section of it. */
        bool is_cib = strstr(text, "<cib") != NULL || strstr(text, "<primitive") != NULL;

        return is_cib ? SOURCE_CIB : SOURCE_UNKNOWN;
    }
    if (any_line_begins_with(text, "Resources:") ||
        (strstr(text, "Resource:") != NULL && strstr(text, "(class=") != NULL)) {
        return SOURCE_PCS;
    }
    if (any_line_begins_with(text, "primitive")) {
        return SOURCE_CRM;
    }
    if (any_line_begins_with(text, "global_defs vrrp_instance vrrp_sync_group vrrp_script vrrp_track_process "
                                   "virtual_server virtual_server_group static_ipaddress include includer "
                                   "includem includew includeb includea") ||
        has_keepalived_directive(text)) {
        return SOURCE_KEEPALIVED;
    }
    /* Every manifest of kube-vip sets at least one of these variables. */
    if (strstr(text, "vip_interface") != NULL || strstr(text, "vip_arp") != NULL ||
        strstr(text, "cp_enable") != NULL) {
        return SOURCE_KUBE_VIP;
    }
    if (any_line_begins_with(text, "vips:")) {
        return SOURCE_DOCUMENT;
    }
    return detect_ctdb_file_kind(text);
}

bool import_recognizes_config(const char *text)
{
    switch (detect_file_kind(text)) {
    case SOURCE_KEEPALIVED:
    case SOURCE_CTDB_NODES:
    case SOURCE_CTDB_ADDRESSES:
    case SOURCE_PCS:
    case SOURCE_CRM:
    case SOURCE_KUBE_VIP:
        return true;
    case SOURCE_CIB:
        return strstr(text, "<cib") != NULL;
    case SOURCE_DOCUMENT:
    case SOURCE_UNKNOWN:
        break;
    }
    return false;
}

/* Returns the message that explains why a file cannot be imported, or NULL if it can be. */
static const char *explain_unimportable_file(const struct import_source *source)
{
    const char *reason = NULL;

    if (source->bytes[strspn(source->bytes, BLANKS "\n")] == '\0') {
        return "the file is empty";
    }
    switch (source->kind) {
    case SOURCE_DOCUMENT:
        return "this file is already a vipd document, so it needs no import. Run `vipctl diff -f FILE` to "
               "see what it would change, and `vipctl apply -f FILE` to apply it";
    case SOURCE_UNKNOWN:
        reason = "the format of this file is not recognized. The import reads keepalived.conf, CTDB's nodes "
                 "and public_addresses files, Pacemaker's configuration (`cibadmin --query`, `pcs config`, "
                 "`crm configure show`), and kube-vip's manifest";
        break;
    case SOURCE_KEEPALIVED:
    case SOURCE_CTDB_NODES:
    case SOURCE_CTDB_ADDRESSES:
    case SOURCE_CIB:
    case SOURCE_PCS:
    case SOURCE_CRM:
    case SOURCE_KUBE_VIP:
        break;
    }
    if (strstr(source->bytes, "metallb.io/") != NULL) {
        return "MetalLB's configuration cannot be imported: MetalLB assigns addresses to Kubernetes Services "
               "dynamically, and a document lists fixed addresses. vipd's Helm chart replaces MetalLB: see "
               "docs/recipes/kubernetes-services.md";
    }
    return reason;
}

bool source_detect_kind(struct import *import, struct import_source *source)
{
    source->kind = detect_file_kind(source->bytes);

    const char *reason = explain_unimportable_file(source);
    if (reason != NULL) {
        import_add_note(import, IMPORT_ERROR, (struct place){source->path, 1}, "", "%s", reason);
        return false;
    }
    return true;
}

/* ------------------------------------------------------------------ node names */

/* Returns whether a name cannot identify a node: it is empty, a router_id from a widely copied example, or a
 * usual part of a configuration file's path. */
static bool is_generic_node_name(const char *name)
{
    return name[0] == '\0' ||
           word_list_contains("LVS_DEVEL LVS_MAIN LVS_MASTER LVS_BACKUP keepalived conf cfg txt "
                              "etc localhost ctdb public_addresses",
                              name);
}

/* Returns the name of the folder that directly contains `path`, or "" if `path` names no folder. */
static const char *get_parent_folder_name(struct import *import, const char *path)
{
    const char *end = strrchr(path, '/');

    if (end == NULL) {
        return "";
    }
    const char *start = end;
    while (start > path && start[-1] != '/') {
        start--;
    }
    return IMPORT_COPY(import, start, (size_t)(end - start));
}

const char *source_guess_node_name(struct import *import, const char *configured_name, const char *path)
{
    struct text candidates = {.arena = &import->arena};

    /*
     * The candidate names are collected in one string, one on each line. The paths /tmp/lb1.conf,
     * keepalived.conf.lb1 and lb1/keepalived.conf all lead to the name "lb1".
     */
    text_append_format(&candidates, "%s\n", configured_name);
    for (const char *part = path_skip_directory(path); *part != '\0'; part = string_skip_past(part, '.')) {
        text_append_format(&candidates, "%.*s\n", (int)strcspn(part, "."), part);
    }
    text_append_format(&candidates, "%s\n", get_parent_folder_name(import, path));

    for (const char *line = text_get_string(&candidates); *line != '\0';
         line = string_skip_past(line, '\n')) {
        const char *candidate = IMPORT_COPY(import, line, strcspn(line, "\n"));
        const char *name = draft_sanitize_name(import, candidate);

        if (!is_generic_node_name(candidate) && !draft_has_node(&import->draft, name)) {
            return name;
        }
    }
    return IMPORT_PRINT(import, "node-%d", import->draft.n_nodes + 1);
}

void source_report_guessed_names(struct import *import)
{
    if (import->draft.n_nodes <= 1) {
        return;
    }
    FOR_FIRST(node, import->draft.nodes, import->draft.n_nodes) {
        if (!node->has_explicit_name) {
            import_add_note(
                import, IMPORT_NOTE, node->at, "",
                "the import assumes that this file belongs to node %s. To choose another node, use NODE=%s",
                node->name, node->at.file);
        }
    }
}
