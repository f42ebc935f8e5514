/* Encodes and decodes structs as MessagePack, driven by the field tables of fields.h. */

#include "wire/fields.h"

#include <string.h>

#define ALIGNMENT _Alignof(max_align_t)

static bool is_in_format(const struct field *field, uint32_t format)
{
    return field->since <= format && (field->until == 0 || format <= field->until);
}

uint32_t fields_count_values(const struct field *fields, uint32_t format)
{
    uint32_t n = 0;

    for (const struct field *field = fields; field->type != FIELD_END; field++) {
        if (!is_in_format(field, format)) {
            continue;
        }
        switch (field->type) {
        case FIELD_PREFIX:
        case FIELD_ENDPOINT:
            n += 2;
            break;
        case FIELD_PART:
            n += fields_count_values(field->fields, format);
            break;
        case FIELD_ARRAY:
            n += (uint32_t)field->max * fields_count_values(field->fields, format);
            break;
        case FIELD_UINT:
        case FIELD_INT:
        case FIELD_BOOL:
        case FIELD_TEXT:
        case FIELD_BYTES:
        case FIELD_OTHER:
        case FIELD_STRUCT:
        case FIELD_LIST:
        case FIELD_POINTER:
            n++;
            break;
        case FIELD_END:
            break;
        }
    }
    return n;
}

static uint64_t get_list_limit(const struct field *field, uint32_t format)
{
    return format < field->max_since ? field->earlier_max : field->max;
}

uint64_t field_load(const void *at, size_t size)
{
    switch (size) {
    case 1:
        return *(const uint8_t *)at;
    case 2:
        return *(const uint16_t *)at;
    case 4:
        return *(const uint32_t *)at;
    default:
        return *(const uint64_t *)at;
    }
}

static int64_t load_signed_integer(const void *at, size_t size)
{
    const uint64_t sign = 1ull << (8 * size - 1);
    return (int64_t)((field_load(at, size) ^ sign) - sign);
}

static void pack_list_items(struct packer *packer, const struct field *field, const char *items, uint64_t n)
{
    for (uint64_t i = 0; i < n; i++) {
        pack_fields(packer, field->fields, items + i * field->size);
    }
}

/*
 * Encodes the byte array or list that is stored at `at`. Its length is in another member of the struct
 * `from`.
 */
static void pack_variable_length_field(struct packer *packer, const struct field *field, const void *from,
                                       const char *at)
{
    uint64_t n = field_load((const char *)from + field->n_offset, field->n_size);
    const char *items = at;

    if (!packer_allows(packer, n, get_list_limit(field, packer->format))) {
        return;
    }
    if (field->type == FIELD_BYTES) {
        pack_bytes(packer, at, n);
        return;
    }
    if (field->type == FIELD_POINTER) {
        memcpy(&items, at, sizeof items);
    }
    pack_array(packer, n * fields_count_values(field->fields, packer->format));
    pack_list_items(packer, field, items, n);
}

void pack_fields(struct packer *packer, const struct field *fields, const void *from)
{
    for (const struct field *field = fields; field->type != FIELD_END; field++) {
        const char *at = (const char *)from + field->offset;

        if (!is_in_format(field, packer->format)) {
            continue;
        }
        switch (field->type) {
        case FIELD_UINT:
            pack_uint(packer, field_load(at, field->size));
            break;
        case FIELD_INT:
            pack_int(packer, load_signed_integer(at, field->size));
            break;
        case FIELD_BOOL:
            pack_bool(packer, *(const bool *)at);
            break;
        case FIELD_TEXT:
            pack_text(packer, at);
            break;
        case FIELD_PREFIX:
            pack_prefix(packer, (const struct prefix *)at);
            break;
        case FIELD_ENDPOINT:
            pack_endpoint(packer, (const struct endpoint *)at);
            break;
        case FIELD_OTHER:
            field->pack(packer, at);
            break;
        case FIELD_STRUCT:
            pack_struct(packer, field->fields, at);
            break;
        case FIELD_PART:
            pack_fields(packer, field->fields, at);
            break;
        case FIELD_ARRAY:
            pack_list_items(packer, field, at, field->max);
            break;
        case FIELD_BYTES:
        case FIELD_LIST:
        case FIELD_POINTER:
            pack_variable_length_field(packer, field, from, at);
            break;
        case FIELD_END:
            break;
        }
    }
}

void pack_struct(struct packer *packer, const struct field *fields, const void *from)
{
    pack_array(packer, fields_count_values(fields, packer->format));
    pack_fields(packer, fields, from);
}

void field_store(void *at, size_t size, uint64_t value)
{
    switch (size) {
    case 1:
        *(uint8_t *)at = (uint8_t)value;
        break;
    case 2:
        *(uint16_t *)at = (uint16_t)value;
        break;
    case 4:
        *(uint32_t *)at = (uint32_t)value;
        break;
    default:
        *(uint64_t *)at = value;
        break;
    }
}

void *fields_allocate_items(struct scratch *scratch, size_t n, size_t size)
{
    size_t start = scratch->only_check ? 0 : (scratch->used + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    size_t bytes = scratch->only_check ? size : n * size;

    if (start > scratch->size) {
        scratch->full = true;
        return NULL;
    }
    if (bytes > scratch->size - start) {
        scratch->full = true;
        return NULL;
    }
    if (bytes > 0) {
        memset((char *)scratch->bytes + start, 0, bytes);
    }
    scratch->used = start + bytes;
    return (char *)scratch->bytes + start;
}

static void unpack_list_items(struct unpacker *unpacker, const struct field *field, char *items, uint64_t n,
                              size_t stride)
{
    for (uint64_t i = 0; i < n && !unpacker->failed; i++) {
        unpack_fields(unpacker, field->fields, items + i * stride);
    }
}

static void unpack_byte_array(struct unpacker *unpacker, const struct field *field, void *parent, char *at)
{
    uint32_t len;
    const void *bytes = unpack_bytes(unpacker, field->max, &len);

    if (bytes != NULL) {
        memcpy(at, bytes, len);
    }
    field_store((char *)parent + field->n_offset, field->n_size, len);
}

/* Reads a list into the member at `at`, and stores the number of its items in the struct `parent`. */
static void unpack_list(struct unpacker *unpacker, const struct field *field, void *parent, char *at)
{
    uint32_t values_per_item = fields_count_values(field->fields, unpacker->format);
    uint32_t n_values =
        unpack_array(unpacker, 0, (uint32_t)get_list_limit(field, unpacker->format) * values_per_item);
    uint32_t n_items = values_per_item > 0 ? n_values / values_per_item : 0;
    char *items = at;
    size_t stride = field->size;

    if (field->type == FIELD_POINTER) {
        items = fields_allocate_items(unpacker->scratch, n_items, field->size);
        if (items == NULL) {
            unpacker->failed = true;
        }
        if (unpacker->scratch->only_check) {
            stride = 0;
        }
        memcpy(at, &items, sizeof items);
    }
    if (n_items * values_per_item != n_values) {
        unpacker->failed = true;
    }
    field_store((char *)parent + field->n_offset, field->n_size, n_items);
    unpack_list_items(unpacker, field, items, n_items, stride);
}

void unpack_fields(struct unpacker *unpacker, const struct field *fields, void *ret)
{
    for (const struct field *field = fields; field->type != FIELD_END; field++) {
        char *at = (char *)ret + field->offset;

        if (!is_in_format(field, unpacker->format)) {
            continue;
        }
        switch (field->type) {
        case FIELD_UINT:
            field_store(at, field->size, unpack_uint(unpacker, field->max));
            break;
        case FIELD_INT:
            field_store(at, field->size, (uint64_t)unpack_int(unpacker, field->min, (int64_t)field->max));
            break;
        case FIELD_BOOL:
            *(bool *)at = unpack_bool(unpacker);
            break;
        case FIELD_TEXT:
            unpack_text(unpacker, at, field->size);
            break;
        case FIELD_PREFIX:
            *(struct prefix *)at = unpack_prefix(unpacker);
            break;
        case FIELD_ENDPOINT:
            *(struct endpoint *)at = unpack_endpoint(unpacker);
            break;
        case FIELD_OTHER:
            field->unpack(unpacker, at);
            break;
        case FIELD_STRUCT:
            unpack_struct(unpacker, field->fields, at);
            break;
        case FIELD_PART:
            unpack_fields(unpacker, field->fields, at);
            break;
        case FIELD_ARRAY:
            unpack_list_items(unpacker, field, at, field->max, field->size);
            break;
        case FIELD_BYTES:
            unpack_byte_array(unpacker, field, ret, at);
            break;
        case FIELD_LIST:
        case FIELD_POINTER:
            unpack_list(unpacker, field, ret, at);
            break;
        case FIELD_END:
            break;
        }
    }
}

void unpack_struct(struct unpacker *unpacker, const struct field *fields, void *ret)
{
    uint32_t n = fields_count_values(fields, unpacker->format);

    (void)unpack_array(unpacker, n, n); /* Any other length puts the unpacker in its error state. */
    unpack_fields(unpacker, fields, ret);
}
