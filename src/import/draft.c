/* Adds nodes, VIPs, checks and generated programs to the draft, and makes valid, unique names for them. */

#include <limits.h>
#include <string.h>

#include "base/buffer.h"
#include "import/import_private.h"

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define NAME_PUNCTUATION ".-_" /* characters that a name may contain but not begin with */

/* A name is shortened by this many characters to make space for a suffix such as "-2". */
#define NAME_SUFFIX_LEN 8
#define PROGRAM_SUFFIX_LEN 6

/* The scope of an address in draft.vip_positions is its zone, which is a number. */
#define VIP_NAME_SCOPE "name"

static bool is_valid_name(const char *text)
{
    size_t len = strlen(text);

    if (len == 0) {
        return false;
    }
    if (len > NAME_MAX_LEN) {
        return false;
    }
    return strspn(text, NAME_CHARS) == len && strchr(NAME_PUNCTUATION, text[0]) == NULL;
}

const char *draft_sanitize_name(struct import *import, const char *text)
{
    if (is_valid_name(text)) {
        return text;
    }
    size_t len = strlen(text);
    char *name = arena_alloc(&import->arena, len + 2);
    size_t n = 0;

    for (size_t i = 0; i < len && n < NAME_MAX_LEN; i++) {
        if (n == 0 && strchr(NAME_PUNCTUATION, text[i]) != NULL) {
            continue;
        }
        if (strchr(NAME_CHARS, text[i]) != NULL) {
            name[n++] = text[i];
        } else if (n > 0 && name[n - 1] != '-') {
            name[n++] = '-';
        }
    }
    while (n > 0 && name[n - 1] == '-') {
        n--;
    }
    name[n] = '\0';
    return n > 0 ? name : "x";
}

static_assert(offsetof(struct draft_group, name) == 0 && offsetof(struct draft_check, name) == 0 &&
                  offsetof(struct draft_service, name) == 0,
              "is_name_in_use() reads the name from the start of a row");

static bool is_name_in_use(const char *name, const void *rows, size_t n, size_t size)
{
    for (size_t i = 0; i < n; i++) {
        const char *const *row_name = (const char *const *)((const char *)rows + i * size);

        if (streq(*row_name, name)) {
            return true;
        }
    }
    return false;
}

const char *draft_make_unique_name(struct import *import, const char *text, const void *rows, size_t n,
                                   size_t size)
{
    const char *base_name = draft_sanitize_name(import, text);
    const char *name = base_name;

    for (int number = 2; is_name_in_use(name, rows, n, size); number++) {
        name = IMPORT_PRINT(import, "%.*s-%d", NAME_MAX_LEN - NAME_SUFFIX_LEN, base_name, number);
    }
    return name;
}

/* Returns the first `len` bytes of a name, followed by the next unused suffix of "-2", "-3" and so on. */
static const char *append_next_suffix(struct import *import, const char *scope, const char *name, int len)
{
    const char *stem = IMPORT_PRINT(import, "%.*s", len, name);
    size_t last = name_index_find(&import->name_suffixes, scope, stem);
    size_t number = last != NAME_INDEX_NONE ? last + 1 : 2;

    name_index_set(&import->arena, &import->name_suffixes, scope, stem, number);
    return IMPORT_PRINT(import, "%s-%zu", stem, number);
}

const char *draft_make_vip_name(struct import *import, const char *text)
{
    const char *base_name = draft_sanitize_name(import, text);
    const char *name = base_name;

    while (draft_find_vip_by_name(&import->draft, name) != NULL) {
        name = append_next_suffix(import, "vips", base_name, NAME_MAX_LEN - NAME_SUFFIX_LEN);
    }
    return name;
}

static int find_node_index(const struct draft *draft, const char *name)
{
    for (int i = 0; i < draft->n_nodes; i++) {
        if (streq(draft->nodes[i].name, name)) {
            return i;
        }
    }
    return DRAFT_NO_NODE;
}

bool draft_has_node(const struct draft *draft, const char *name)
{
    return find_node_index(draft, name) != DRAFT_NO_NODE;
}

int draft_find_or_add_node(struct import *import, const char *name, bool has_explicit_name, struct place at)
{
    struct draft *draft = &import->draft;
    int node = find_node_index(draft, name);

    if (node != DRAFT_NO_NODE) {
        return node;
    }
    if (draft->n_nodes == NODES_MAX) {
        import_add_note(import, IMPORT_ERROR, at, "", "too many nodes: a cluster can have at most %d",
                        NODES_MAX);
        return DRAFT_NO_NODE;
    }
    node = draft->n_nodes;
    draft->nodes[node] = (struct draft_node){.name = name, .has_explicit_name = has_explicit_name, .at = at};
    draft->n_nodes++;
    return node;
}

struct draft_vip *draft_add_vip(struct import *import, const struct draft_vip *vip)
{
    struct draft *draft = &import->draft;

    if (draft->n_vips == VIPS_MAX) {
        import_add_note(import, IMPORT_ERROR, vip->at, "",
                        "too many addresses: a cluster can have at most %d VIPs", VIPS_MAX);
        return NULL;
    }
    name_index_add(&import->arena, &draft->vip_positions, VIP_NAME_SCOPE, vip->name, draft->n_vips);
    name_index_add(&import->arena, &draft->vip_positions,
                   IMPORT_PRINT(import, "%u", addr_zone(&vip->address.addr)), ADDR_TEXT(&vip->address.addr),
                   draft->n_vips);
    APPEND(import, draft->vips, draft->n_vips, *vip);
    return &draft->vips[draft->n_vips - 1];
}

void draft_add_node_to_vip(struct import *import, struct draft_vip *vip, const struct draft_vip *other)
{
    vip->nodes |= other->nodes;
    if (other->address.len != vip->address.len) {
        import_add_note(import, IMPORT_WARNING, other->at, vip->name,
                        "a VIP must have the same prefix length on all nodes, so the import uses /%u from %s",
                        vip->address.len, vip->at.file);
    }
    if (vip->dev != NULL && (other->dev == NULL || !streq(vip->dev, other->dev))) {
        vip->dev = NULL;
        import_add_note(import, IMPORT_NOTE, other->at, vip->name,
                        "the nodes use different interfaces for this address, so the VIP has no `dev`. Each "
                        "node uses the interface whose subnet contains the address");
    }
}

struct draft_vip *draft_find_vip(const struct draft *draft, const struct addr *addr)
{
    size_t position =
        name_index_find(&draft->vip_positions, FORMAT_TEMP("%u", addr_zone(addr)), ADDR_TEXT(addr));

    return position != NAME_INDEX_NONE ? &draft->vips[position] : NULL;
}

struct draft_vip *draft_find_vip_by_name(const struct draft *draft, const char *name)
{
    size_t position = name_index_find(&draft->vip_positions, VIP_NAME_SCOPE, name);

    return position != NAME_INDEX_NONE ? &draft->vips[position] : NULL;
}

bool draft_is_default_broadcast(const struct prefix *address, const char *text)
{
    struct prefix broadcast;
    struct addr last = address->addr;

    if (streq(text, "255.255.255.255")) {
        return true;
    }
    if (prefix_parse(text, &broadcast, NULL) != 0 || broadcast.addr.family != last.family) {
        return false;
    }
    for (size_t bit = address->len; bit < addr_size(&last) * CHAR_BIT; bit++) {
        last.bytes[bit / CHAR_BIT] |= (uint8_t)(0x80 >> (bit % CHAR_BIT));
    }
    return memcmp(broadcast.addr.bytes, last.bytes, addr_size(&last)) == 0;
}

void draft_add_peer(struct import *import, const struct addr *addr)
{
    if (name_index_add(&import->arena, &import->seen, "peer", ADDR_TEXT(addr), 0)) {
        APPEND(import, import->draft.peers, import->draft.n_peers, *addr);
    }
}

const char *draft_add_check(struct import *import, const struct draft_check *check)
{
    struct draft *draft = &import->draft;

    if (draft->n_checks == CHECKS_MAX) {
        import_add_note(import, IMPORT_LOST, check->at, check->name, "a cluster can have at most %d checks",
                        CHECKS_MAX);
        return NULL;
    }
    APPEND(import, draft->checks, draft->n_checks, *check);
    return check->name;
}

void draft_add_output_file(struct import *import, const char *path, bool is_program, const char *text)
{
    struct import_output_file file = {.path = path, .is_program = is_program, .text = text};

    name_index_add(&import->arena, &import->product_positions, "", path, import->n_products);
    APPEND(import, import->products, import->n_products, file);
}

static const struct import_output_file *find_output_file(const struct import *import, const char *path)
{
    size_t position = name_index_find(&import->product_positions, "", path);

    return position != NAME_INDEX_NONE ? &import->products[position] : NULL;
}

/* Returns whether a script uses syntax of bash that Debian's sh lacks. With sh, most of this syntax makes the
 * script succeed whatever it tests, as in `[[ -f x ]] && exit 1 || exit 0` or `pgrep x &>/dev/null`. */
static bool script_needs_bash(const char *text)
{
    static const char *const BASH_SYNTAX[] = {"[[ ", "((",        "&>",        "|&",     "<(",
                                              "<<<", "/dev/tcp/", "/dev/udp/", "source "};

    FOR_ALL(syntax, BASH_SYNTAX) {
        if (strstr(text, *syntax) != NULL) {
            return true;
        }
    }
    return false;
}

const char *draft_add_program(struct import *import, const char *folder, const char *name, const char *text)
{
    static const char SH_SHEBANG[] = "#!/bin/sh\n";
    const char *base_name = draft_sanitize_name(import, name);
    const char *file_name = IMPORT_PRINT(import, "%.*s", HOOK_PROGRAM_MAX_LEN, base_name);

    if (string_has_prefix(text, SH_SHEBANG) && script_needs_bash(text)) {
        text = IMPORT_PRINT(import, "#!/bin/bash\n%s", text + strlen(SH_SHEBANG));
    }
    for (;;) {
        const char *path = IMPORT_PRINT(import, "%s/%s", folder, file_name);
        const struct import_output_file *existing = find_output_file(import, path);

        if (existing == NULL) {
            draft_add_output_file(import, path, true, text);
            return file_name;
        }
        if (streq(existing->text, text)) {
            return file_name;
        }
        file_name = append_next_suffix(import, folder, base_name, HOOK_PROGRAM_MAX_LEN - PROGRAM_SUFFIX_LEN);
    }
}
