/* The files that the user names: their text, what kind they are, which is told by their content, and whose they are. */

#include "base/utf16.h"
#include "base/utf8.h"
#include "import/import_private.h"

#define BLANKS " \t"

/* ------------------------------------------------------------------ text */

char *import_utf16(const char *bytes, size_t size, size_t *ret_size)
{
    return utf16_is(bytes, size) ? utf16_to_utf8(bytes, size, ret_size) : NULL;
}

const char *source_path(struct import *import, const char *path)
{
    char *text = IMPORT_COPY(import, path, strlen(path));

    utf8_clean(text, '?');
    return text;
}

/* Plain line ends; control characters become blanks, and bytes of another encoding, which stand in comments nearly always, question marks. */
static size_t clean(struct import *import, const char *path, char *text)
{
    char *to = text;
    int line = 1, foreign = 0;

    for (size_t width; *text != '\0'; text += width) {
        uint32_t code;

        width = utf8_take(text, &code);
        line += code == '\n';
        if (code == '\r') {
            width += text[1] == '\n';
            *to++ = '\n';
            line++;
        } else if (utf8_is_control(code) && code != '\n' && code != '\t') {
            foreign = foreign == 0 && code == UTF8_INVALID ? line : foreign;
            *to++ = code == UTF8_INVALID ? '?' : ' ';
        } else {
            memmove(to, text, width);
            to += width;
        }
    }
    *to = '\0';
    if (foreign != 0) {
        note(import, IMPORT_WARNING, (struct place){path, foreign}, "", "this is no UTF-8: other characters than ASCII are taken for question marks");
    }
    return (size_t)(to - text);
}

const char *source_text(struct import *import, const char *path, const void *bytes, size_t size, size_t *ret_size)
{
    static const char MARK[] = "\xef\xbb\xbf";
    char *wide = size <= IMPORT_FILE_MAX ? import_utf16(bytes, size, &size) : NULL;
    char *text = IMPORT_COPY(import, wide != NULL ? wide : bytes, size);
    bool is_text = size <= IMPORT_FILE_MAX && memchr(text, '\0', size) == NULL;

    free(wide);
    if (!is_text) {
        note(import, IMPORT_ERROR, (struct place){path, 0}, "", "this is no text file, or it is larger than %u bytes", IMPORT_FILE_MAX);
        return NULL;
    }
    text += strncmp(text, MARK, 3) == 0 ? 3 : 0;
    clean(import, path, text);
    *ret_size = strlen(text);
    return text;
}

/* ------------------------------------------------------------------ kinds */

/* Whether a line begins with one of those words. */
static bool has_line(const char *text, const char *words)
{
    for (; *text != '\0'; text += strcspn(text, "\n"), text += *text == '\n') {
        const char *at = text + strspn(text, BLANKS);
        char word[32] = "";
        size_t len = strcspn(at, BLANKS "\n{");

        memcpy(word, at, len < sizeof word ? len : 0);
        if (word[0] != '\0' && text_lists(words, word)) {
            return true;
        }
    }
    return false;
}

/* Lines that are an address, with a length and an interface or without. */
static enum source_kind ctdb_kind(const char *text)
{
    unsigned addresses = 0, others = 0;
    bool has_length = false;

    for (; *text != '\0'; text += strcspn(text, "\n"), text += *text == '\n') {
        const char *at = text + strspn(text, BLANKS);
        size_t len = strcspn(at, BLANKS "\n");
        char word[PREFIX_TEXT_MAX] = "";
        struct prefix prefix;
        bool is_long = false;

        memcpy(word, at, len < sizeof word ? len : 0);
        if (len > 0 && at[0] != '#') {
            bool is_address = prefix_parse(word, &prefix, &is_long) == 0;

            addresses += is_address;
            others += !is_address;
            has_length |= is_address && is_long;
        }
    }
    return addresses <= others ? SOURCE_UNKNOWN : has_length ? SOURCE_CTDB_ADDRESSES : SOURCE_CTDB_NODES;
}

static enum source_kind kind_of(const char *text)
{
    if (text[strspn(text, BLANKS "\n")] == '<') { /* a whole CIB, or one section of it */
        return strstr(text, "<cib") != NULL || strstr(text, "<primitive") != NULL ? SOURCE_CIB : SOURCE_UNKNOWN;
    }
    if (has_line(text, "Resources: Resource: primitive")) {
        return SOURCE_PACEMAKER_TEXT;
    }
    if (has_line(text, "global_defs vrrp_instance vrrp_sync_group vrrp_script vrrp_track_process virtual_server virtual_server_group static_ipaddress include")) {
        return SOURCE_KEEPALIVED;
    }
    if (strstr(text, "vip_interface") != NULL || strstr(text, "vip_arp") != NULL || strstr(text, "cp_enable") != NULL) { /* every manifest has one of them */
        return SOURCE_KUBE_VIP;
    }
    return has_line(text, "vips:") ? SOURCE_DOCUMENT : ctdb_kind(text);
}

bool import_reads(const char *text)
{
    enum source_kind kind = kind_of(text);

    return kind == SOURCE_CIB ? strstr(text, "<cib") != NULL : kind != SOURCE_DOCUMENT && kind != SOURCE_UNKNOWN;
}

bool source_kind(struct import *import, struct source *source)
{
    const char *what = NULL;

    source->kind = kind_of(source->bytes);
    if (source->bytes[strspn(source->bytes, BLANKS "\n")] == '\0') {
        what = "the file is empty";
    } else if (source->kind == SOURCE_DOCUMENT) {
        what = "this is a document of vipd, which needs no import: `vipctl diff -f FILE` shows what it would change, `vipctl apply -f FILE` changes it";
    } else if (source->kind == SOURCE_PACEMAKER_TEXT) {
        what = "this is what `pcs config` or `crm configure show` writes. Import what `cibadmin --query` writes: `cibadmin --query > cib.xml`, then `vipctl import cib.xml`";
    } else if (strstr(source->bytes, "metallb.io/") != NULL) {
        what = "this is MetalLB's: it gives addresses to Kubernetes' Services while they come and go, and vipd holds addresses that its document names. Let MetalLB go on, with other addresses";
    } else if (source->kind == SOURCE_UNKNOWN) {
        what = "this is no configuration that is known here: neither keepalived.conf, nor CTDB's nodes or public_addresses, nor Pacemaker's CIB (`cibadmin --query`), nor kube-vip's manifest";
    }
    if (what != NULL) {
        note(import, IMPORT_ERROR, (struct place){source->path, 1}, "", "%s", what);
    }
    return what == NULL;
}

/* ------------------------------------------------------------------ nodes */

/* Names that stand in many files, as they came with an example, and those of the files themselves. */
static bool is_usual(const char *name)
{
    return name[0] == '\0' || text_lists("LVS_DEVEL LVS_MAIN LVS_MASTER LVS_BACKUP keepalived conf cfg txt etc localhost ctdb public_addresses", name);
}

bool source_name_is_taken(const struct import *import, const char *name)
{
    bool taken = false;

    FOR_FIRST(node, import->draft.nodes, import->draft.n_nodes) {
        taken |= streq(node->name, name);
    }
    return taken;
}

/* "lb1" of /tmp/lb1.conf, keepalived.conf.lb1 or lb1/keepalived.conf: the parts of the file's name, then its folder. */
const char *source_name(struct import *import, const char *said, const char *path)
{
    const char *slash = strrchr(path, '/'), *file = slash != NULL ? slash + 1 : path, *folder = slash;
    struct text names = {.arena = &import->arena};

    while (folder != NULL && folder > path && folder[-1] != '/') {
        folder--;
    }
    text_print(&names, "%s\n%s\n", said, file);
    for (char *dot = strchr(names.bytes + strlen(said) + 1, '.'); dot != NULL; dot = strchr(dot, '.')) {
        *dot = '\n';
    }
    text_print(&names, "%.*s\n", folder != NULL ? (int)(slash - folder) : 0, folder != NULL ? folder : "");
    for (const char *at = names.bytes; *at != '\0'; at += strcspn(at, "\n") + 1) {
        const char *part = IMPORT_COPY(import, at, strcspn(at, "\n")), *name = draft_name(import, part);

        if (!is_usual(part) && !source_name_is_taken(import, name)) {
            return name;
        }
    }
    return IMPORT_PRINT(import, "node-%d", import->draft.n_nodes + 1);
}

void source_names_tell(struct import *import)
{
    for (int i = 0; i < import->draft.n_nodes && import->draft.n_nodes > 1; i++) {
        const struct draft_node *node = &import->draft.nodes[i];

        if (!node->is_named) {
            note(import, IMPORT_NOTE, node->at, "", "is taken for the file of node %s; NODE=%s names another one", node->name, node->at.file);
        }
    }
}
