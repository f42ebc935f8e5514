/*
 * This file packs the string attributes of all VIPs into one buffer, with one record for each VIP that has
 * any.
 *
 * A record begins with the VIP's slot, which is its index in the VIP table. Each string follows as one tag
 * byte (its row in VIP_ATTRIBUTES plus 1), its characters and a NUL. A zero tag ends the record. New records
 * are appended. Replaced records stay in the buffer until they take more space than the live ones, and then
 * the buffer is compacted.
 */

#include "table/vip/vip_texts.h"

#include <string.h>

#define FIRST_RECORD_OFFSET 1u /* Offset 0 is reserved to mean that a VIP has no record. */
/* Replaced records of up to this total size never cause a compaction. */
#define TOLERATED_GARBAGE_BYTES 4096u

static_assert(VIP_ATTRIBUTES_MAX < 256, "a row's tag fits into a byte");

/* Returns the size in bytes of the record that begins at `offset`. */
static uint32_t get_strings_record_size(const struct text_store *store, uint32_t offset)
{
    uint32_t end = offset + VIP_TEXTS_HEAD;

    while (store->bytes[end] != '\0') {
        end += (uint32_t)strlen(&store->bytes[end]) + 1;
    }
    return end + 1 - offset;
}

static int get_vip_slot_of_strings_record(const struct text_store *store, uint32_t offset)
{
    uint16_t slot;

    memcpy(&slot, &store->bytes[offset], sizeof slot);
    return slot;
}

/* Moves the live records to the start of the buffer, and discards the replaced ones. */
static void compact_string_buffer(struct text_store *store)
{
    uint32_t to = FIRST_RECORD_OFFSET;
    uint32_t offset = FIRST_RECORD_OFFSET;

    while (offset < store->end) {
        int slot = get_vip_slot_of_strings_record(store, offset);
        uint32_t size = get_strings_record_size(store, offset);
        if (store->at[slot] == offset) {
            memmove(&store->bytes[to], &store->bytes[offset], size);
            store->at[slot] = to;
            to += size;
        }
        offset += size;
    }
    store->end = to;
    store->replaced = 0;
}

/* Returns the string that a VIP has for a row of VIP_ATTRIBUTES, or "" if it has none. */
static const char *find_vip_string(const struct text_store *store, int slot, int row)
{
    uint32_t offset = store->at[slot];

    if (offset == 0) {
        return "";
    }
    for (offset += VIP_TEXTS_HEAD; store->bytes[offset] != '\0';
         offset += (uint32_t)strlen(&store->bytes[offset]) + 1) {
        if (store->bytes[offset] == row + 1) {
            return &store->bytes[offset + 1];
        }
    }
    return "";
}

const char *table_get_vip_string(const struct table *table, const struct vip *vip, uint32_t bit)
{
    if (vip < table->vips || vip >= table->vips + VIPS_MAX) {
        return "";
    }
    int slot = (int)(vip - table->vips);
    /* This shortcut matters, because most VIPs have no record and the planner queries every VIP. */
    if (table->texts.at[slot] == 0) {
        return "";
    }
    return find_vip_string(&table->texts, slot, (int)(attribute_find_by_bit(bit) - VIP_ATTRIBUTES));
}

bool table_has_vip_strings(const struct table *table)
{
    return table->texts.end > FIRST_RECORD_OFFSET + table->texts.replaced;
}

struct vip_texts table_get_vip_strings(const struct table *table, int slot)
{
    struct vip_texts ret = {.route = ""};

    if (table->texts.at[slot] == 0) {
        return ret;
    }
    for (int row = 0; row < VIP_ATTRIBUTES_N; row++) {
        if (attribute_is_vip_string(&VIP_ATTRIBUTES[row])) {
            const char *text = find_vip_string(&table->texts, slot, row);

            memcpy((char *)&ret + VIP_ATTRIBUTES[row].offset, text, strlen(text));
        }
    }
    return ret;
}

/*
 * Builds a VIP's new record. The attributes in the bitmap `set` come from `texts`, and the others keep their
 * current strings. Returns the record's size, or 0 if all strings are empty and the VIP needs no record.
 */
static uint32_t build_vip_strings_record(const struct text_store *store, int slot,
                                         const struct vip_texts *texts, uint32_t set,
                                         char ret[VIP_TEXTS_RECORD])
{
    const uint16_t header = (uint16_t)slot;
    uint32_t size = VIP_TEXTS_HEAD;

    memcpy(ret, &header, sizeof header);
    for (int row = 0; row < VIP_ATTRIBUTES_N; row++) {
        const struct attribute *attribute = &VIP_ATTRIBUTES[row];
        const char *text = NULL;

        if (!attribute_is_vip_string(attribute)) {
            continue;
        }
        if ((set & attribute->bit) != 0) {
            text = (const char *)texts + attribute->offset;
        } else {
            text = find_vip_string(store, slot, row);
        }
        if (text[0] == '\0') {
            continue;
        }
        uint32_t text_size = (uint32_t)strlen(text) + 1;
        ret[size] = (char)(row + 1);
        memcpy(&ret[size + 1], text, text_size);
        size += 1 + text_size;
    }
    if (size == VIP_TEXTS_HEAD) {
        return 0;
    }
    ret[size] = '\0';
    return size + 1;
}

bool table_set_vip_strings(struct table *table, int slot, const struct vip_texts *texts, uint32_t set)
{
    struct text_store *store = &table->texts;
    char record[VIP_TEXTS_RECORD];
    uint32_t size = build_vip_strings_record(store, slot, texts, set, record);
    uint32_t old_offset = store->at[slot];
    uint32_t old_size = 0;

    if (old_offset != 0) {
        old_size = get_strings_record_size(store, old_offset);
    }
    if (size == old_size && memcmp(record, &store->bytes[old_offset], size) == 0) {
        return false;
    }
    if (store->end == 0) {
        store->end = FIRST_RECORD_OFFSET;
    }
    store->at[slot] = 0;
    store->replaced += old_size;
    if (store->replaced > TOLERATED_GARBAGE_BYTES + store->end / 2 ||
        size > sizeof store->bytes - store->end) {
        compact_string_buffer(store);
    }
    if (size > 0) {
        memcpy(&store->bytes[store->end], record, size);
        store->at[slot] = store->end;
        store->end += size;
    }
    return true;
}

void table_copy_vip_strings(struct table *to, const struct table *from)
{
    if (from->texts.end == 0 && to->texts.end == 0) {
        /*
         * Neither table has strings. Skipping the copy leaves the pages of `to` untouched, so they take no
         * physical memory.
         */
        return;
    }
    to->texts.end = from->texts.end;
    to->texts.replaced = from->texts.replaced;
    memcpy(to->texts.at, from->texts.at, sizeof to->texts.at);
    memcpy(to->texts.bytes, from->texts.bytes, from->texts.end);
}
