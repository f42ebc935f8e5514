/* CTDB's files: `nodes`, an address a line, and `public_addresses`, "ADDRESS/LENGTH [INTERFACE[,INTERFACE]]" a line. Each node has a
 * file of public addresses of its own, usually all the same; CTDB spreads them, as vipd does with VIPs that prefer no node. */

#include "import/import_private.h"

#define BLANKS " \t"

struct line
{
    struct place at;
    const char *first, *second; /* words; "" */
};

/* The next line that says something; *text moves behind it. */
static bool next_line(struct import *import, const char **text, struct line *ret)
{
    while (**text != '\0') {
        const char *at = *text + strspn(*text, BLANKS);
        size_t len = strcspn(at, BLANKS "\n");

        ret->at.line++;
        ret->first = IMPORT_COPY(import, at, len);
        at += len + strspn(at + len, BLANKS);
        ret->second = IMPORT_COPY(import, at, strcspn(at, BLANKS "\n"));
        *text = at + strcspn(at, "\n");
        *text += **text == '\n';
        if (len > 0 && ret->first[0] != '#') {
            return true;
        }
    }
    return false;
}

static void read_nodes(struct import *import, const struct source *source)
{
    struct line line = {.at = {source->path, 0}};
    struct addr addr;

    for (const char *text = source->bytes; next_line(import, &text, &line);) {
        if (addr_parse(line.first, &addr) != 0) {
            note(import, IMPORT_WARNING, line.at, line.first, "this is no address of a node");
            continue;
        }
        APPEND(import, import->draft.peers, import->draft.n_peers, addr);
    }
}

static void read_address(struct import *import, const struct line *line, int node)
{
    struct draft *draft = &import->draft;
    struct prefix prefix;
    bool has_length;
    uint64_t nodes = node >= 0 ? 1ull << node : 0;

    if (prefix_parse(line->first, &prefix, &has_length) < 0 || !prefix_is_host(&prefix)) {
        note(import, IMPORT_WARNING, line->at, line->first, "this is no address that a host can have");
        return;
    }
    if (!has_length) {
        note(import, IMPORT_WARNING, line->at, line->first, "without the length of its subnet, with which CTDB does not start: /%u is taken", prefix.len);
    }
    struct draft_vip *known = draft_vip_of(draft, &prefix.addr);
    if (known != NULL) {
        if ((known->nodes & nodes) != 0 || nodes == 0) {
            note(import, IMPORT_WARNING, line->at, line->first, "this address is there twice: the first one counts");
        }
        known->nodes |= nodes;
        return;
    }
    if (strchr(line->second, ',') != NULL) {
        note(import, IMPORT_NOTE, line->at, line->second, "several interfaces: the document names none, and each node takes the one whose subnet contains the address");
    }
    draft_add_vip(import, &(struct draft_vip){.name = NEW_NAME(import, vips, IMPORT_PRINT(import, "ip-%s", ADDR_TEXT(&prefix.addr))), .address = prefix,
                           .dev = line->second[0] != '\0' && strpbrk(line->second, ",:/") == NULL && strlen(line->second) < DEV_SIZE ? line->second : NULL,
                           .group = -1, .nodes = nodes, .wish.failback_ms = DRAFT_FAILBACK_UNSAID, .at = line->at});
}

void ctdb_read(struct import *import)
{
    size_t n_files = 0;

    for (size_t i = 0; i < import->n_sources; i++) {
        n_files += import->sources[i].kind == SOURCE_CTDB_ADDRESSES;
    }
    for (size_t i = 0; i < import->n_sources && !import->failed; i++) {
        const struct source *source = &import->sources[i];
        struct line line = {.at = {source->path, 0}};

        if (source->kind == SOURCE_CTDB_NODES) {
            read_nodes(import, source);
        }
        if (source->kind != SOURCE_CTDB_ADDRESSES) {
            continue;
        }
        import->draft.origin = "CTDB";
        const char *name = source->node != NULL || n_files == 1 ? source->node : source_name(import, "", source->path); /* one file is that of all nodes */
        int node = name != NULL ? draft_node(import, name, source->node != NULL, line.at) : DRAFT_NO_NODE;
        for (const char *text = source->bytes; next_line(import, &text, &line) && !import->failed;) {
            read_address(import, &line, node);
        }
    }
    if (n_files > 1) {
        source_names_tell(import);
    }
}
