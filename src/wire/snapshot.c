/* The whole table as bytes, and back: one array with a value for each part. Each part is written and read by functions that stand together. */

#include "wire/snapshot.h"

#include <errno.h>
#include <string.h>

#include "table/stored/defaults.h"
#include "table/format.h"
#include "table/history.h"
#include "table/valid.h"
#include "table/vip/vip_texts.h"
#include "wire/objects.h"
#include "wire/snapshot_parts.h"
#include "wire/table_fields.h"

#define PARTS 10 /* of the first format, without the plain objects */

static uint32_t parts_n(uint32_t format)
{
    uint32_t n = PARTS + (format >= SESSIONS_FORMAT ? 1u : 0u) + (VIPD_PRETEND_FORMAT && format == FORMAT_LAST ? 1u : 0u);

    FOR_PLAIN_KINDS(kind) {
        n += object_get_type(kind)->since <= format;
    }
    return n;
}

/* ------------------------------------------------------------------ arrays of the table, of which only the slots in use are written */

/* A struct behind its slot, both in one array. */
static void pack_slot(struct packer *packer, int slot, const struct field *fields, const void *from)
{
    pack_array(packer, 1 + fields_count_values(fields, packer->format));
    pack_uint(packer, (uint64_t)slot);
    pack_fields(packer, fields, from);
}

/* The slot that such an array begins with: below `end`. */
static uint32_t unpack_slot(struct unpacker *unpacker, const struct field *fields, uint32_t end)
{
    uint32_t values = 1 + fields_count_values(fields, unpacker->format);

    (void)unpack_array(unpacker, values, values);
    return (uint32_t)unpack_uint(unpacker, end - 1);
}

static void pack_nodes(struct packer *packer, const struct table *table)
{
    size_t n = 0;

    FOR_FIRST(node, table->nodes, NODES_MAX) {
        n += node->used;
    }
    pack_array(packer, n);
    for (int slot = 0; slot < NODES_MAX; slot++) {
        if (table->nodes[slot].used) {
            pack_slot(packer, slot, SNAPSHOT_NODE, &table->nodes[slot]);
        }
    }
}

static void unpack_nodes(struct unpacker *unpacker, struct table *ret)
{
    uint32_t n = unpack_array(unpacker, 0, NODES_MAX);

    for (uint32_t i = 0; i < n && !unpacker->failed; i++) {
        struct node *node = &ret->nodes[unpack_slot(unpacker, SNAPSHOT_NODE, NODES_MAX)];

        unpacker->failed |= node->used;
        node->used = true;
        unpack_fields(unpacker, SNAPSHOT_NODE, node);
        unpacker->failed |= node->id == 0 || node->name[0] == '\0';
    }
}

static FIELDS(DEPARTED, TEXT(node, name));

/* The names of deleted nodes, where no other one is in their slots yet. */
static void pack_departed(struct packer *packer, const struct table *table)
{
    size_t n = 0;

    for (int slot = 0; slot < NODES_MAX; slot++) {
        n += !table->nodes[slot].used && table->nodes[slot].name[0] != '\0';
    }
    pack_array(packer, n);
    for (int slot = 0; slot < NODES_MAX; slot++) {
        if (!table->nodes[slot].used && table->nodes[slot].name[0] != '\0') {
            pack_slot(packer, slot, DEPARTED, &table->nodes[slot]);
        }
    }
}

static void unpack_departed(struct unpacker *unpacker, struct table *ret)
{
    uint32_t n = unpack_array(unpacker, 0, NODES_MAX);

    for (uint32_t i = 0; i < n && !unpacker->failed; i++) {
        struct node *node = &ret->nodes[unpack_slot(unpacker, DEPARTED, NODES_MAX)];

        unpacker->failed |= node->name[0] != '\0';
        unpack_fields(unpacker, DEPARTED, node);
        unpacker->failed |= node->name[0] == '\0';
    }
}

/* Notifications and all later kinds of object end the snapshot, each from its first format on. */
static void pack_last_kinds(struct packer *packer, const struct table *table)
{
    for (enum object_kind kind = OBJECT_NOTIFICATION; kind < OBJECT_PLAIN_KINDS_N; kind++) {
        if (object_get_type(kind)->since <= table->format) {
            pack_stored_objects(packer, table, kind);
        }
    }
}

static void unpack_last_kinds(struct unpacker *unpacker, struct table *ret)
{
    for (enum object_kind kind = OBJECT_NOTIFICATION; kind < OBJECT_PLAIN_KINDS_N; kind++) {
        if (object_get_type(kind)->since <= ret->format) {
            unpack_stored_objects(unpacker, ret, kind);
        }
    }
}

/* ------------------------------------------------------------------ VIPs */

/* With the slot and the hooks. */
static uint32_t vip_values(uint32_t format)
{
    return 2 + fields_count_values(SNAPSHOT_VIP, format) + fields_count_values(SNAPSHOT_VIP_STATE, format) + count_later_attributes(format);
}

static void pack_vips(struct packer *packer, const struct table *table)
{
    uint32_t values = vip_values(packer->format);

    pack_array(packer, (size_t)table->n_vips);
    FOR_USED_VIPS(slot, vip, table) {
        const struct vip_texts texts = table_get_vip_strings(table, slot);

        pack_array(packer, values);
        pack_uint(packer, (uint64_t)slot);
        pack_fields(packer, SNAPSHOT_VIP, vip);
        pack_hooks(packer, table_vip_hooks(table, slot));
        pack_fields(packer, SNAPSHOT_VIP_STATE, vip);
        pack_later_attributes(packer, &vip->settings, &texts);
    }
}

static void unpack_vips(struct unpacker *unpacker, struct table *ret)
{
    uint32_t n = unpack_array(unpacker, 0, VIPS_MAX), values = vip_values(unpacker->format);

    for (uint32_t i = 0; i < n && !unpacker->failed; i++) {
        struct hook hooks[HOOK_POINTS_N];
        struct vip_texts texts = {.route = ""};

        (void)unpack_array(unpacker, values, values);
        int slot = (int)unpack_uint(unpacker, VIPS_MAX - 1);
        struct vip *vip = &ret->vips[slot];
        unpacker->failed |= vip->used;
        unpack_fields(unpacker, SNAPSHOT_VIP, vip);
        unpack_hooks(unpacker, hooks);
        table_set_vip_hooks(ret, slot, hooks);
        unpack_fields(unpacker, SNAPSHOT_VIP_STATE, vip);
        unpack_later_attributes(unpacker, &vip->settings, &texts);
        (void)table_set_vip_strings(ret, slot, &texts, UINT32_MAX);
        vip->used = true;
    }
}

/* ------------------------------------------------------------------ rings: how many entries were ever written, and those that are left */

static uint32_t history_head(uint32_t format)
{
    return format >= COMPACT_HISTORY_FORMAT ? 4 : 1;
}

static uint32_t history_values(uint32_t format)
{
    return fields_count_values(SNAPSHOT_HISTORY, format) + 1 + fields_count_values(SNAPSHOT_HISTORY_NAMES, format);
}

static void pack_history(struct packer *packer, const struct table *table)
{
    size_t n = count_ring_entries(table->n_history, HISTORY_MAX);
    uint32_t values = history_values(packer->format);

    pack_array(packer, history_head(packer->format) + n);
    pack_uint(packer, table->n_history);
    if (packer->format >= COMPACT_HISTORY_FORMAT) {
        pack_uint(packer, table->n_events);
        pack_uint(packer, table->n_history_names);
        pack_bytes(packer, table->history_names, count_ring_entries(table->n_history_names, HISTORY_NAMES_BYTES));
    }
    for (size_t i = 0; i < n; i++) {
        pack_array(packer, values);
        pack_fields(packer, SNAPSHOT_HISTORY, &table->history[i]);
        pack_text(packer, table_history_was(table, i));
        pack_fields(packer, SNAPSHOT_HISTORY_NAMES, &table->history[i]);
    }
}

static void unpack_history_names(struct unpacker *unpacker, struct table *ret)
{
    uint32_t len = 0;

    ret->n_events = unpack_uint(unpacker, UINT64_MAX);
    ret->n_history_names = unpack_uint(unpacker, UINT64_MAX);
    const void *names = unpack_bytes(unpacker, HISTORY_NAMES_BYTES, &len);
    if (len != count_ring_entries(ret->n_history_names, HISTORY_NAMES_BYTES)) {
        unpacker->failed = true;
        return;
    }
    if (!unpacker->failed && len > 0) {
        memcpy(ret->history_names, names, len);
    }
}

static void unpack_history(struct unpacker *unpacker, struct table *ret)
{
    uint32_t head = history_head(unpacker->format), n = unpack_array(unpacker, head, head + HISTORY_MAX);
    uint32_t values = history_values(unpacker->format);

    ret->n_history = ret->n_events = unpack_uint(unpacker, UINT64_MAX);
    if (unpacker->failed) {
        return;
    }
    if (count_ring_entries(ret->n_history, HISTORY_MAX) != n - head) {
        unpacker->failed = true;
        return;
    }
    if (unpacker->format >= COMPACT_HISTORY_FORMAT) {
        unpack_history_names(unpacker, ret);
    }
    for (uint32_t i = 0; i < n - head && !unpacker->failed; i++) {
        struct history *entry = &ret->history[i];
        char was[NAME_SIZE];

        (void)unpack_array(unpacker, values, values);
        unpack_fields(unpacker, SNAPSHOT_HISTORY, entry);
        unpack_text(unpacker, was, sizeof was);
        if (history_has_was(entry)) {
            memcpy(ret->history_was[i], was, sizeof was);
        } else if (was[0] != '\0') {
            unpacker->failed = true;
        }
        unpack_fields(unpacker, SNAPSHOT_HISTORY_NAMES, entry);
    }
    if (unpacker->failed) {
        return;
    }
    if (!history_validate_and_renumber(ret)) {
        unpacker->failed = true;
    }
}

static void pack_ring(struct packer *packer, uint64_t written, size_t size, const struct field *fields, const void *entries, size_t entry_size)
{
    size_t n = count_ring_entries(written, size);

    pack_array(packer, 1 + n);
    pack_uint(packer, written);
    for (size_t i = 0; i < n; i++) {
        pack_struct(packer, fields, (const char *)entries + i * entry_size);
    }
}

static uint64_t unpack_ring(struct unpacker *unpacker, size_t size, const struct field *fields, void *ret_entries, size_t entry_size)
{
    uint32_t n = unpack_array(unpacker, 1, 1 + (uint32_t)size);
    uint64_t written = unpack_uint(unpacker, UINT64_MAX);

    if (count_ring_entries(written, size) != n - 1) {
        unpacker->failed = true;
    }
    for (uint32_t i = 0; !unpacker->failed && i < n - 1; i++) {
        unpack_struct(unpacker, fields, (char *)ret_entries + i * entry_size);
    }
    return written;
}

/* ------------------------------------------------------------------ the whole */

int snapshot_encode(const struct table *table, void *buf, size_t size, size_t *ret_len)
{
    struct packer packer;

    if (table->format < FORMAT_FIRST || table->format > FORMAT_LAST) {
        return -EPROTONOSUPPORT;
    }
    packer_init(&packer, buf, size);
    packer.format = table->format;
    pack_array(&packer, parts_n(table->format));
    pack_uint(&packer, table->format);
    pack_struct(&packer, SNAPSHOT_HEAD, table);
    pack_nodes(&packer, table);
    pack_departed(&packer, table);
    pack_stored_objects(&packer, table, OBJECT_GROUP);
    pack_stored_objects(&packer, table, OBJECT_CHECK);
    pack_vips(&packer, table);
    pack_history(&packer, table);
    pack_ring(&packer, table->n_dedup, DEDUP_MAX, SNAPSHOT_DEDUP, table->dedup, sizeof table->dedup[0]);
    pack_ring(&packer, table->n_kept, KEPT_MAX, SNAPSHOT_KEPT, table->kept, sizeof table->kept[0]);
    pack_struct(&packer, SNAPSHOT_MAINTENANCE, &table->maintenance);
    if (table->format >= SESSIONS_FORMAT) {
        pack_stored_objects(&packer, table, OBJECT_SERVICE);
        snapshot_pack_sessions(&packer, &table->sessions);
    }
    pack_last_kinds(&packer, table);
#if VIPD_PRETEND_FORMAT
    if (table->format == FORMAT_LAST) {
        pack_text(&packer, table->mark);
    }
#endif
    return packer_done(&packer, ret_len);
}

/* 0, with unpacker->failed or not, or -EPROTONOSUPPORT. */
static int unpack_table(struct unpacker *unpacker, struct table *ret)
{
    uint32_t n = unpack_array(unpacker, 1, UINT32_MAX);
    uint64_t format = unpack_uint(unpacker, UINT64_MAX);

    if (unpacker->failed) {
        return 0;
    }
    if (format < FORMAT_FIRST || format > FORMAT_LAST) {
        return -EPROTONOSUPPORT;
    }
    ret->format = unpacker->format = (uint32_t)format;
    unpacker->failed = n != parts_n(ret->format);
    unpack_struct(unpacker, SNAPSHOT_HEAD, ret);
    ret->settings.timing = ret->timing;
    defaults_fill_missing(&ret->settings, unpacker->format);
    unpack_nodes(unpacker, ret);
    unpack_departed(unpacker, ret);
    unpack_stored_objects(unpacker, ret, OBJECT_GROUP);
    unpack_stored_objects(unpacker, ret, OBJECT_CHECK);
    unpack_vips(unpacker, ret);
    unpack_history(unpacker, ret);
    ret->n_dedup = unpack_ring(unpacker, DEDUP_MAX, SNAPSHOT_DEDUP, ret->dedup, sizeof ret->dedup[0]);
    ret->n_kept = unpack_ring(unpacker, KEPT_MAX, SNAPSHOT_KEPT, ret->kept, sizeof ret->kept[0]);
    unpack_struct(unpacker, SNAPSHOT_MAINTENANCE, &ret->maintenance);
    if (ret->format >= SESSIONS_FORMAT) {
        unpack_stored_objects(unpacker, ret, OBJECT_SERVICE);
        snapshot_unpack_sessions(unpacker, &ret->sessions);
    }
    unpack_last_kinds(unpacker, ret);
#if VIPD_PRETEND_FORMAT
    if (ret->format == FORMAT_LAST) {
        unpack_text(unpacker, ret->mark, sizeof ret->mark);
    }
#endif
    return 0;
}

int snapshot_decode(const void *bytes, size_t len, struct table *ret)
{
    struct unpacker unpacker;
    char why[192];

    unpacker_init(&unpacker, bytes, len);
    int err = unpack_table(&unpacker, ret);
    if (err != 0) {
        return err;
    }
    err = unpacker_done(&unpacker);
    if (err != 0) {
        return err;
    }
    table_index(ret);
    if (!snapshot_references_are_valid(ret)) {
        return -EBADMSG;
    }
    if (!table_validate(ret, why)) {
        return -EBADMSG;
    }
    return 0;
}
