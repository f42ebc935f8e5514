#include "wire/fields.h"

#define ALIGNMENT _Alignof(max_align_t)

uint32_t fields_n(const struct field *fields, uint32_t format)
{
    uint32_t n = 0;

    for (const struct field *field = fields; field->type != FIELD_END; field++) {
        if (field->since > format) {
            continue;
        }
        if (field->type == FIELD_PREFIX || field->type == FIELD_ENDPOINT) {
            n += 2;
        } else if (field->type == FIELD_PART) {
            n += fields_n(field->fields, format);
        } else if (field->type == FIELD_ARRAY) {
            n += (uint32_t)field->max * fields_n(field->fields, format);
        } else {
            n++;
        }
    }
    return n;
}

static uint64_t get_list_limit(const struct field *field, uint32_t format)
{
    return format < field->max_since ? field->earlier_max : field->max;
}

/* ------------------------------------------------------------------ writing */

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

static int64_t load_int(const void *at, size_t size)
{
    const uint64_t sign = 1ull << (8 * size - 1);
    return (int64_t)((field_load(at, size) ^ sign) - sign);
}

static void pack_items(struct packer *packer, const struct field *field, const char *items, uint64_t n)
{
    for (uint64_t i = 0; i < n; i++) {
        pack_fields(packer, field->fields, items + i * field->size);
    }
}

static void pack_counted(struct packer *packer, const struct field *field, const void *from, const char *at)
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
    pack_array(packer, n * fields_n(field->fields, packer->format));
    pack_items(packer, field, items, n);
}

void pack_fields(struct packer *packer, const struct field *fields, const void *from)
{
    for (const struct field *field = fields; field->type != FIELD_END; field++) {
        const char *at = (const char *)from + field->offset;

        if (field->since > packer->format) {
            continue;
        }
        switch (field->type) {
        case FIELD_UINT:
            pack_uint(packer, field_load(at, field->size));
            break;
        case FIELD_INT:
            pack_int(packer, load_int(at, field->size));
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
            pack_items(packer, field, at, field->max);
            break;
        case FIELD_BYTES:
        case FIELD_LIST:
        case FIELD_POINTER:
            pack_counted(packer, field, from, at);
            break;
        case FIELD_END:
            break;
        }
    }
}

void pack_struct(struct packer *packer, const struct field *fields, const void *from)
{
    pack_array(packer, fields_n(fields, packer->format));
    pack_fields(packer, fields, from);
}

/* ------------------------------------------------------------------ reading */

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

/* Zeroed memory for n items; NULL: there is too little. */
static void *take_memory(struct scratch *scratch, size_t n, size_t size)
{
    size_t start = scratch->only_check ? 0 : (scratch->used + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    size_t bytes = scratch->only_check ? size : n * size;

    if (start > scratch->size || bytes > scratch->size - start) {
        scratch->full = true;
        return NULL;
    }
    if (bytes > 0) {
        memset((char *)scratch->bytes + start, 0, bytes);
    }
    scratch->used = start + bytes;
    return (char *)scratch->bytes + start;
}

static void unpack_items(struct unpacker *unpacker, const struct field *field, char *items, uint64_t n, size_t step)
{
    for (uint64_t i = 0; i < n && !unpacker->failed; i++) {
        unpack_fields(unpacker, field->fields, items + i * step);
    }
}

static void unpack_byte_array(struct unpacker *unpacker, const struct field *field, void *from, char *at)
{
    uint32_t len;
    const void *bytes = unpack_bytes(unpacker, field->max, &len);

    if (bytes != NULL) {
        memcpy(at, bytes, len);
    }
    field_store((char *)from + field->n_offset, field->n_size, len);
}

static void unpack_list(struct unpacker *unpacker, const struct field *field, void *from, char *at)
{
    uint32_t values = fields_n(field->fields, unpacker->format);
    uint32_t all = unpack_array(unpacker, 0, (uint32_t)get_list_limit(field, unpacker->format) * values);
    uint32_t n = values > 0 ? all / values : 0;
    char *items = at;
    size_t step = field->size;

    if (field->type == FIELD_POINTER) {
        items = take_memory(unpacker->scratch, n, field->size);
        step = unpacker->scratch->only_check ? 0 : step;
        memcpy(at, &items, sizeof items);
    }
    unpacker->failed |= n * values != all || items == NULL;
    field_store((char *)from + field->n_offset, field->n_size, n);
    unpack_items(unpacker, field, items, n, step);
}

void unpack_fields(struct unpacker *unpacker, const struct field *fields, void *ret)
{
    for (const struct field *field = fields; field->type != FIELD_END; field++) {
        char *at = (char *)ret + field->offset;

        if (field->since > unpacker->format) {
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
            unpack_items(unpacker, field, at, field->max, field->size);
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
    uint32_t n = fields_n(fields, unpacker->format);

    (void)unpack_array(unpacker, n, n);
    unpack_fields(unpacker, fields, ret);
}
