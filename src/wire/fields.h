#ifndef VIPD_WIRE_FIELDS_H
#define VIPD_WIRE_FIELDS_H

/* How a struct becomes MessagePack, and back: a row for each of its members, in the order in which they are written. Writing and reading use the
 * same rows. A new member of a stored struct is a new row at the end, with the format that it comes with:
 *
 *     static FIELDS(PREFER,
 *         NODE(prefer, node),
 *         UINT(prefer, weight),
 *         UINT(prefer, delay_ms, .since = 3));
 *
 * Reading checks every value against the range in its row. Members of a later format than the one that is read keep their value. */

#include "table/limits.h"
#include "wire/pack.h"

enum field_type
{
    FIELD_END = 0, /* behind the last row */
    FIELD_UINT,
    FIELD_INT,
    FIELD_BOOL,
    FIELD_TEXT,
    FIELD_PREFIX,   /* struct prefix: two values */
    FIELD_ENDPOINT, /* struct endpoint: two values */
    FIELD_BYTES,    /* an array of bytes, and the member with their number */
    FIELD_OTHER,    /* one value, by functions of its own */
    FIELD_STRUCT,   /* a struct, as an array: one value */
    FIELD_PART,     /* a struct whose values stand between those of the outer one */
    FIELD_ARRAY,    /* `max` items, likewise */
    FIELD_LIST,     /* up to `max` items, and the member with their number: one array with the values of all items */
    FIELD_POINTER,  /* the same where the struct has only a pointer to the items */
};

struct field
{
    enum field_type type;
    uint32_t since;  /* the format that it came with; 0 = the first one */
    size_t offset;   /* of the member */
    size_t size;     /* of the member, or of one of its items */
    size_t n_offset; /* of the member with the number of items or bytes */
    size_t n_size;
    int64_t min;                /* FIELD_INT */
    uint64_t max;               /* of the value, or of the number of items or bytes */
    uint32_t max_since;         /* A list whose limit was raised has `max` from this format on. */
    uint32_t earlier_max;       /* It has this limit in the formats before. */
    const struct field *fields; /* of the struct or item */
    void (*pack)(struct packer *packer, const void *from);
    void (*unpack)(struct unpacker *unpacker, void *ret);
};

/* Defines rows, and the end behind them. */
#define FIELDS(name, ...) const struct field name[] = {__VA_ARGS__, {0}}

#define MEMBER(tag, member) .offset = offsetof(struct tag, member), .size = sizeof((struct tag *)0)->member
#define ITEMS(tag, member) .offset = offsetof(struct tag, member), .size = sizeof((struct tag *)0)->member[0]
#define COUNTED(tag, n) .n_offset = offsetof(struct tag, n), .n_size = sizeof((struct tag *)0)->n

/* The rows. The first argument is the struct's tag; behind the last one `.since` may follow. */
#define UINT_UPTO(tag, member, last, ...) {FIELD_UINT, MEMBER(tag, member), .max = (last), __VA_ARGS__}
#define UINT(tag, member, ...) UINT_UPTO(tag, member, UINT64_MAX >> (64 - 8 * sizeof((struct tag *)0)->member), __VA_ARGS__)
#define INT_FROM(tag, member, first, last, ...) {FIELD_INT, MEMBER(tag, member), .min = (first), .max = (last), __VA_ARGS__}
#define INT64(tag, member, ...) INT_FROM(tag, member, INT64_MIN, INT64_MAX, __VA_ARGS__)
#define BOOL(tag, member, ...) {FIELD_BOOL, MEMBER(tag, member), __VA_ARGS__}
#define TEXT(tag, member, ...) {FIELD_TEXT, MEMBER(tag, member), __VA_ARGS__}
#define PREFIX(tag, member) {FIELD_PREFIX, MEMBER(tag, member)}
#define ENDPOINT(tag, member) {FIELD_ENDPOINT, MEMBER(tag, member)}
#define BYTES(tag, member, n, ...) {FIELD_BYTES, ITEMS(tag, member), COUNTED(tag, n), .max = sizeof((struct tag *)0)->member, __VA_ARGS__}
#define OTHER(tag, member, name, ...) {FIELD_OTHER, MEMBER(tag, member), .pack = pack_##name, .unpack = unpack_##name, __VA_ARGS__}
#define STRUCT(tag, member, rows, ...) {FIELD_STRUCT, MEMBER(tag, member), .fields = (rows), __VA_ARGS__}
#define PART(tag, member, rows, ...) {FIELD_PART, MEMBER(tag, member), .fields = (rows), __VA_ARGS__}
#define ARRAY(tag, member, number, rows) {FIELD_ARRAY, ITEMS(tag, member), .max = (number), .fields = (rows)}
#define LIST(tag, member, n, most, rows, ...) {FIELD_LIST, ITEMS(tag, member), COUNTED(tag, n), .max = (most), .fields = (rows), __VA_ARGS__}
#define POINTER(tag, member, n, most, rows, ...) {FIELD_POINTER, ITEMS(tag, member), COUNTED(tag, n), .max = (most), .fields = (rows), __VA_ARGS__}

/* A struct that is there or not, as the bool `has` says: a list with one item or none. */
#define OPTIONAL(tag, member, has, rows) {FIELD_LIST, MEMBER(tag, member), COUNTED(tag, has), .max = 1, .fields = (rows)}

/* A row with the links of a node ends with this, because format 6 raised their limit. */
#define LINKS_LIMIT_RAISED .max_since = 6, .earlier_max = LINKS_MAX_FORMAT_5

/* Slots of the table. */
#define VIP(tag, member) UINT_UPTO(tag, member, VIPS_MAX - 1)
#define NODE(tag, member) INT_FROM(tag, member, 0, NODES_MAX - 1)
#define NODE_OR_NONE(tag, member) INT_FROM(tag, member, SLOT_NONE, NODES_MAX - 1)

/* Rows of the whole struct or item, not of a member: a number in a list of numbers, all members in an array of their own. */
#define ITEM_UINT(type_name, last) {FIELD_UINT, .size = sizeof(type_name), .max = (last)}
#define ITEM_INT64 {FIELD_INT, .size = sizeof(int64_t), .min = INT64_MIN, .max = INT64_MAX}
#define ITEM_STRUCT(rows) {FIELD_STRUCT, .fields = (rows)}
#define ITEM_PART(rows) {FIELD_PART, .fields = (rows)}
#define ITEM_OTHER(name, ...) {FIELD_OTHER, .pack = pack_##name, .unpack = unpack_##name, __VA_ARGS__}

/* Memory for the items of FIELD_POINTER, which the caller gives. */
struct scratch
{
    void *bytes; /* aligned for any type */
    size_t size, used;
    bool only_check; /* nobody wants the items: each is read into the same place, and `size` is that of the largest one */
    bool full;       /* it was too small */
};

/* A number of 1, 2, 4 or 8 bytes. */
uint64_t field_load(const void *at, size_t size);
void field_store(void *at, size_t size, uint64_t value);

/* How many values the members are in a format. */
uint32_t fields_n(const struct field *fields, uint32_t format);
/* The members as so many values; a number of items beyond its limit fails the packer. */
void pack_fields(struct packer *packer, const struct field *fields, const void *from);
void unpack_fields(struct unpacker *unpacker, const struct field *fields, void *ret);
/* The same as one array. */
void pack_struct(struct packer *packer, const struct field *fields, const void *from);
void unpack_struct(struct unpacker *unpacker, const struct field *fields, void *ret);

#endif
