/* Encodes the objects of every kind by one row for each kind. See objects.h. */

#include "wire/objects.h"

#include <string.h>

#include "wire/snapshot_parts.h"
#include "wire/table_fields.h"

#define VALUES_PER_ITEM 4 /* the kind, the slot, whether the object is deleted, and its definition */

struct object_encoding
{
    const struct field *spec;   /* the field table of the kind's member of union object_spec */
    const struct field *stored; /* the field table of the object's struct in the table */

    /* The following members describe the peculiarities of released formats. */
    bool has_inner_slot; /* The slot is the first value of the object's array, instead of preceding it. */
    size_t index_offset; /* the offset in struct table of a log index that precedes the objects, or 0 */
};

/* clang-format off */
static const struct object_encoding ENCODINGS[OBJECT_KINDS_N] = {
    [OBJECT_CHECK] = {.spec = CHECK_FIELDS, .stored = SNAPSHOT_CHECK, .has_inner_slot = true, .index_offset = offsetof(struct table, checks_index)},
    [OBJECT_SERVICE] = {.spec = SERVICE_FIELDS, .stored = SERVICE_FIELDS, .index_offset = offsetof(struct table, services_index)},
    [OBJECT_NOTIFICATION] = {.spec = RECEIVER_FIELDS, .stored = RECEIVER_FIELDS},
    [OBJECT_GROUP] = {.stored = GROUP_FIELDS, .has_inner_slot = true},
};
/* clang-format on */

/* ------------------------------------------------------------------ snapshots */

static uint32_t count_values(const struct object_encoding *encoding, uint32_t n_objects)
{
    return (encoding->index_offset != 0 ? 1 : 0) + (encoding->has_inner_slot ? n_objects : 2 * n_objects);
}

static void pack_stored_object(struct packer *packer, const struct object_encoding *encoding, int slot,
                               const void *object)
{
    if (!encoding->has_inner_slot) {
        pack_uint(packer, (uint64_t)slot);
        pack_struct(packer, encoding->stored, object);
        return;
    }
    pack_array(packer, 1 + fields_count_values(encoding->stored, packer->format));
    pack_uint(packer, (uint64_t)slot);
    pack_fields(packer, encoding->stored, object);
}

void pack_stored_objects(struct packer *packer, const struct table *table, enum object_kind kind)
{
    const struct object_encoding *encoding = &ENCODINGS[kind];
    int end = object_get_slots_end(table, kind);
    uint32_t n_objects = 0;

    for (int slot = 0; slot < end; slot++) {
        n_objects += object_exists(table, kind, slot);
    }
    pack_array(packer, count_values(encoding, n_objects));
    if (encoding->index_offset != 0) {
        pack_uint(packer, field_load((const char *)table + encoding->index_offset, sizeof(uint64_t)));
    }
    for (int slot = 0; slot < end; slot++) {
        if (object_exists(table, kind, slot)) {
            pack_stored_object(packer, encoding, slot, object_get_name(table, kind, slot));
        }
    }
}

/* Reads one object, and returns its slot. The slots must ascend from `first_slot`, so none occurs twice. */
static int unpack_stored_object(struct unpacker *unpacker, struct table *ret, enum object_kind kind,
                                int first_slot)
{
    const struct object_encoding *encoding = &ENCODINGS[kind];

    if (encoding->has_inner_slot) {
        uint32_t n_values = 1 + fields_count_values(encoding->stored, unpacker->format);

        (void)unpack_array(unpacker, n_values, n_values); /* Any other length fails the unpacker. */
    }
    int slot = (int)unpack_uint(unpacker, (uint64_t)object_get_type(kind)->n_slots - 1);
    char *object = object_claim_slot(ret, kind, slot);
    if (encoding->has_inner_slot) {
        unpack_fields(unpacker, encoding->stored, object);
    } else {
        unpack_struct(unpacker, encoding->stored, object);
    }
    if (slot < first_slot || object[0] == '\0') {
        unpacker->failed = true;
    }
    return slot;
}

void unpack_stored_objects(struct unpacker *unpacker, struct table *ret, enum object_kind kind)
{
    const struct object_encoding *encoding = &ENCODINGS[kind];
    uint32_t n_values = unpack_array(unpacker, count_values(encoding, 0),
                                     count_values(encoding, (uint32_t)object_get_type(kind)->n_slots));
    int slot = -1;

    if (encoding->index_offset != 0) {
        field_store((char *)ret + encoding->index_offset, sizeof(uint64_t),
                    unpack_uint(unpacker, UINT64_MAX));
    }
    for (uint32_t n = 0; count_values(encoding, n) != n_values && !unpacker->failed; n++) {
        if (count_values(encoding, n + 1) > n_values) {
            unpacker->failed = true;
            return;
        }
        slot = unpack_stored_object(unpacker, ret, kind, slot + 1);
    }
}

/* ------------------------------------------------------------------ the items of a COMMAND_APPLY */

/* A document may delete all objects of a kind, and add as many. Checks have at most one item for a slot. */
static uint32_t get_items_limit(enum object_kind kind, uint32_t format)
{
    const struct object_type *type = object_get_type(kind);

    if (type->since > format) {
        return 0;
    }
    return (uint32_t)(kind == OBJECT_CHECK ? type->n_slots : 2 * type->n_slots);
}

void pack_object_items(struct packer *packer, const void *from)
{
    const struct apply_command *apply = from;
    size_t n_items = 0;

    FOR_PLAIN_KINDS(kind)
    {
        if (!packer_allows(packer, apply->objects[kind].n, get_items_limit(kind, packer->format))) {
            return;
        }
        n_items += apply->objects[kind].n;
    }
    pack_array(packer, n_items * VALUES_PER_ITEM);
    FOR_PLAIN_KINDS(kind)
    {
        FOR_FIRST(item, apply->objects[kind].items, apply->objects[kind].n) {
            pack_uint(packer, kind);
            pack_uint(packer, item->slot);
            pack_bool(packer, item->gone);
            pack_struct(packer, ENCODINGS[kind].spec, &item->spec);
        }
    }
}

void unpack_object_items(struct unpacker *unpacker, void *ret)
{
    struct apply_command *apply = ret;
    uint32_t n_values = unpack_array(unpacker, 0, OBJECT_ITEMS_MAX * VALUES_PER_ITEM);
    uint32_t n_items = n_values / VALUES_PER_ITEM;
    struct object_item *items = fields_allocate_items(unpacker->scratch, n_items, sizeof *items);
    enum object_kind previous_kind = 0;

    if (items == NULL || n_values % VALUES_PER_ITEM != 0) {
        unpacker->failed = true;
        return;
    }
    FOR_ALL(list, apply->objects) {
        list->items = items;
    }
    for (uint32_t i = 0; i < n_items && !unpacker->failed; i++) {
        struct object_item *item = unpacker->scratch->only_check ? items : &items[i];
        enum object_kind kind = (enum object_kind)unpack_uint(unpacker, OBJECT_PLAIN_KINDS_N - 1);
        struct object_list *list = &apply->objects[kind];

        /* The kinds must ascend, so that the items of each kind are adjacent. */
        if (kind < previous_kind || list->n == get_items_limit(kind, unpacker->format)) {
            unpacker->failed = true;
            return;
        }
        if (list->n == 0) {
            list->items = item;
        }
        list->n++;
        previous_kind = kind;
        item->slot = (uint8_t)unpack_uint(unpacker, kind == OBJECT_CHECK ? CHECKS_MAX - 1 : 0);
        item->gone = unpack_bool(unpacker);
        unpack_struct(unpacker, ENCODINGS[kind].spec, &item->spec);
    }
}
