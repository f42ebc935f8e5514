/* A VIP's texts are a record: its slot, then for each text the place of its row, the text and its NUL, then a 0. Records follow one another.
 * One that is replaced stays until there is more of these than of others; then the rest moves together. */

#include "table/vip_texts.h"

#define FIRST 1u      /* offset of the first record: 0 says that there is none */
#define SPARE 4096u   /* bytes of replaced records that are worth no moving */

_Static_assert(VIP_ATTRIBUTES_MAX < 256, "a row's place is a byte");

/* The bytes of the record at `at`. */
static uint32_t length(const struct text_store *store, uint32_t at)
{
    uint32_t end = at + VIP_TEXTS_HEAD;

    while (store->bytes[end] != '\0') {
        end += (uint32_t)strlen(&store->bytes[end]) + 1;
    }
    return end + 1 - at;
}

static int slot_of(const struct text_store *store, uint32_t at)
{
    uint16_t slot;

    memcpy(&slot, &store->bytes[at], sizeof slot);
    return slot;
}

static void compact(struct text_store *store)
{
    uint32_t to = FIRST;

    for (uint32_t at = FIRST, n = 0; at < store->end; at += n) {
        int slot = slot_of(store, at);

        n = length(store, at);
        if (store->at[slot] == at) {
            memmove(&store->bytes[to], &store->bytes[at], n);
            store->at[slot] = to;
            to += n;
        }
    }
    store->end = to;
    store->replaced = 0;
}

static const char *text_at(const struct text_store *store, int slot, int row)
{
    uint32_t at = store->at[slot];

    if (at == 0) {
        return "";
    }
    for (at += VIP_TEXTS_HEAD; store->bytes[at] != '\0'; at += (uint32_t)strlen(&store->bytes[at]) + 1) {
        if (store->bytes[at] == row + 1) {
            return &store->bytes[at + 1];
        }
    }
    return "";
}

const char *table_vip_text(const struct table *table, const struct vip *vip, uint32_t bit)
{
    bool ours = vip >= table->vips && vip < table->vips + VIPS_MAX;

    if (!ours || table->texts.at[vip - table->vips] == 0) { /* most have none, and each plan asks for all */
        return "";
    }
    return text_at(&table->texts, (int)(vip - table->vips), (int)(attribute_by_bit(bit) - VIP_ATTRIBUTES));
}

struct vip_texts table_vip_texts(const struct table *table, int slot)
{
    struct vip_texts ret = {.route = ""};

    for (int row = 0; table->texts.at[slot] != 0 && row < VIP_ATTRIBUTES_N; row++) {
        if (attribute_is_text(&VIP_ATTRIBUTES[row])) {
            const char *text = text_at(&table->texts, slot, row);

            memcpy((char *)&ret + VIP_ATTRIBUTES[row].offset, text, strlen(text));
        }
    }
    return ret;
}

bool table_set_vip_texts(struct table *table, int slot, const struct vip_texts *texts, uint32_t set)
{
    struct text_store *store = &table->texts;
    char record[VIP_TEXTS_RECORD];
    const uint16_t of = (uint16_t)slot;
    uint32_t n = VIP_TEXTS_HEAD, was = store->at[slot], n_was = was != 0 ? length(store, was) : 0;

    memcpy(record, &of, sizeof of);
    for (int row = 0; row < VIP_ATTRIBUTES_N; row++) {
        const struct attribute *attribute = &VIP_ATTRIBUTES[row];
        if (!attribute_is_text(attribute)) {
            continue;
        }
        const char *text = (set & attribute->bit) != 0 ? (const char *)texts + attribute->offset : text_at(store, slot, row);
        if (text[0] != '\0') {
            record[n++] = (char)(row + 1);
            memcpy(&record[n], text, strlen(text) + 1);
            n += (uint32_t)strlen(text) + 1;
        }
    }
    record[n++] = '\0';
    if (n == VIP_TEXTS_HEAD + 1) {
        n = 0; /* a VIP without any has no record */
    }
    if (n == n_was && memcmp(record, &store->bytes[was], n) == 0) {
        return false;
    }
    store->end = store->end != 0 ? store->end : FIRST;
    store->at[slot] = 0;
    store->replaced += n_was;
    if (store->replaced > SPARE + store->end / 2 || n > sizeof store->bytes - store->end) {
        compact(store);
    }
    if (n > 0) {
        memcpy(&store->bytes[store->end], record, n);
        store->at[slot] = store->end;
        store->end += n;
    }
    return true;
}

void table_copy_texts(struct table *to, const struct table *from)
{
    if (from->texts.end == 0 && to->texts.end == 0) {
        return; /* neither is touched */
    }
    to->texts.end = from->texts.end;
    to->texts.replaced = from->texts.replaced;
    memcpy(to->texts.at, from->texts.at, sizeof to->texts.at);
    memcpy(to->texts.bytes, from->texts.bytes, from->texts.end);
}
