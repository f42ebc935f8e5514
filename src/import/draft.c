/* Names, nodes and programs of a draft. */

#include "import/import_private.h"

#define NAME_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

const char *draft_name(struct import *import, const char *text)
{
    size_t len = strlen(text);

    if (len > 0 && len <= NAME_MAX_LEN && strspn(text, NAME_BYTES) == len && strchr(".-_", text[0]) == NULL) {
        return text;
    }
    char *name = arena_take(&import->arena, len + 2);
    size_t n = 0;
    for (size_t i = 0; i < len && n < NAME_MAX_LEN; i++) {
        bool fits = strchr(NAME_BYTES, text[i]) != NULL && (n > 0 || strchr(".-_", text[i]) == NULL);

        if (fits) {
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

const char *draft_unlike(struct import *import, const char *text, const void *rows, size_t n, size_t size)
{
    const char *name = draft_name(import, text), *other = name;

    for (int number = 2;; number++) {
        size_t i = 0;

        while (i < n && !streq(*(const char *const *)((const char *)rows + i * size), other)) { /* the name comes first */
            i++;
        }
        if (i == n) {
            return other;
        }
        other = IMPORT_PRINT(import, "%.*s-%d", NAME_MAX_LEN - 8, name, number);
    }
}

int draft_node(struct import *import, const char *name, bool is_named, struct place at)
{
    struct draft *draft = &import->draft;

    for (int i = 0; i < draft->n_nodes; i++) {
        if (streq(draft->nodes[i].name, name)) {
            return i;
        }
    }
    if (draft->n_nodes == NODES_MAX) {
        note(import, IMPORT_ERROR, at, "", "more than %d nodes: a cluster has no room for them", NODES_MAX);
        return DRAFT_NO_NODE;
    }
    draft->nodes[draft->n_nodes] = (struct draft_node){.name = name, .is_named = is_named, .at = at};
    return draft->n_nodes++;
}

struct draft_vip *draft_add_vip(struct import *import, const struct draft_vip *vip)
{
    struct draft *draft = &import->draft;

    if (draft->n_vips == VIPS_MAX) {
        note(import, IMPORT_ERROR, vip->at, "", "more than %d addresses: a cluster has no room for them", VIPS_MAX);
        return NULL;
    }
    APPEND(import, draft->vips, draft->n_vips, *vip);
    return &draft->vips[draft->n_vips - 1];
}

struct draft_vip *draft_vip_of(const struct draft *draft, const struct addr *addr)
{
    FOR_FIRST(vip, draft->vips, draft->n_vips) {
        if (addr_equal(&vip->address.addr, addr)) {
            return vip;
        }
    }
    return NULL;
}

const char *draft_add_check(struct import *import, const struct draft_check *check)
{
    struct draft *draft = &import->draft;

    if (draft->n_checks == CHECKS_MAX) {
        note(import, IMPORT_LOST, check->at, check->name, "a cluster has at most %d checks", CHECKS_MAX);
        return NULL;
    }
    APPEND(import, draft->checks, draft->n_checks, *check);
    return check->name;
}

void draft_product(struct import *import, const char *path, bool is_program, const char *text)
{
    APPEND(import, import->products, import->n_products, (struct import_product){.path = path, .is_program = is_program, .text = text});
}

/* Debian's sh does not know these, and most of them make it pass whatever the command says: `[[ -f x ]] && exit 1 || exit 0`, `pgrep x &>/dev/null`. */
static bool needs_bash(const char *text)
{
    static const char *const SIGNS[] = {"[[ ", "((", "&>", "|&", "<(", "<<<", "/dev/tcp/", "/dev/udp/", "source "};
    bool needs = false;

    FOR_ALL(sign, SIGNS) {
        needs |= strstr(text, *sign) != NULL;
    }
    return needs;
}

const char *draft_program(struct import *import, const char *folder, const char *name, const char *text)
{
    static const char SH[] = "#!/bin/sh\n";
    const char *plain = draft_name(import, name);

    if (strncmp(text, SH, strlen(SH)) == 0 && needs_bash(text)) {
        text = IMPORT_PRINT(import, "#!/bin/bash\n%s", text + strlen(SH));
    }

    for (int i = 1;; i++) {
        const char *own = i == 1 ? IMPORT_PRINT(import, "%.*s", HOOK_PROGRAM_MAX_LEN, plain)
                                 : IMPORT_PRINT(import, "%.*s-%d", HOOK_PROGRAM_MAX_LEN - 6, plain, i);
        const char *path = IMPORT_PRINT(import, "%s/%s", folder, own);
        const struct import_product *same = NULL;

        for (size_t j = 0; j < import->n_products && same == NULL; j++) {
            same = streq(import->products[j].path, path) ? &import->products[j] : NULL;
        }
        if (same == NULL) {
            draft_product(import, path, true, text);
        }
        if (same == NULL || streq(same->text, text)) {
            return own;
        }
    }
}
