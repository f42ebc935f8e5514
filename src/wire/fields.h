#ifndef VIPD_WIRE_FIELDS_H
#define VIPD_WIRE_FIELDS_H

/* Describes how a struct is encoded as MessagePack. A field table has one row for each member of the
 * struct, in the order of the encoding, and serves both writing and reading. To add a member to a stored
 * struct, append a row with the format that introduces it:
 *
 *     static FIELDS(PREFER,
 *         NODE(prefer, node),
 *         UINT(prefer, weight),
 *         UINT(prefer, delay_ms, .since = 3));
 *
 * Reading checks every value against the range in its row. Members that are newer than the format being
 * read are left unchanged. */

#include "table/limits.h"
#include "wire/pack.h"

enum field_type
{
    FIELD_END = 0, /* the terminator of a field table */
    FIELD_UINT,
    FIELD_INT,
    FIELD_BOOL,
    FIELD_TEXT,
    FIELD_PREFIX,   /* a struct prefix, encoded as two values */
    FIELD_ENDPOINT, /* a struct endpoint, encoded as two values */
    FIELD_BYTES,    /* a byte array whose length is in another member */
    FIELD_OTHER,    /* one value with its own pack and unpack functions */
    FIELD_STRUCT,   /* a nested struct, encoded as one array */
    FIELD_PART,     /* a nested struct whose values are inlined into the outer array */
    FIELD_ARRAY,    /* exactly `max` items whose values are inlined into the outer array */
    FIELD_LIST,     /* up to `max` items, counted by another member and encoded as one flat array */
    FIELD_POINTER,  /* like FIELD_LIST, but the member is a pointer to the items */
};

/* One row of a field table: how one member of a struct is encoded. */
struct field
{
    enum field_type type;
    uint32_t since;  /* the format version that introduced the member; 0 for the first version */
    uint32_t until;  /* the last format version that has the member; 0 if the newest one has it */
    size_t offset;   /* the offset of the member in its struct */
    size_t size;     /* the size of the member, or of one item of a list */
    size_t n_offset; /* the offset of the member that counts the items or bytes */
    size_t n_size;
    int64_t min;                /* the smallest value of a FIELD_INT */
    uint64_t max;               /* the largest value, or the largest number of items or bytes */
    uint32_t max_since;         /* the format version from which `max` applies, if the limit was raised */
    uint32_t earlier_max;       /* the limit of the list in formats before max_since */
    const struct field *fields; /* the field table of a nested struct or of an item */
    void (*pack)(struct packer *packer, const void *from);
    void (*unpack)(struct unpacker *unpacker, void *ret);
};

/* Defines a field table with the given rows and its terminator. */
#define FIELDS(name, ...) const struct field name[] = {__VA_ARGS__, {0}}

#define MEMBER(tag, member) .offset = offsetof(struct tag, member), .size = sizeof((struct tag *)0)->member
#define ITEMS(tag, member) .offset = offsetof(struct tag, member), .size = sizeof((struct tag *)0)->member[0]
#define COUNTED(tag, n) .n_offset = offsetof(struct tag, n), .n_size = sizeof((struct tag *)0)->n

/* clang-format off */
/* Each of these macros makes one row of a field table. `tag` is the tag of the struct. Where a macro takes
 * further arguments, `.since = FORMAT` may follow. */
#define UINT_UPTO(tag, member, last, ...) {FIELD_UINT, MEMBER(tag, member), .max = (last), __VA_ARGS__}
#define UINT(tag, member, ...) \
    UINT_UPTO(tag, member, UINT64_MAX >> (64 - 8 * sizeof((struct tag *)0)->member), __VA_ARGS__)
#define INT_FROM(tag, member, first, last, ...) \
    {FIELD_INT, MEMBER(tag, member), .min = (first), .max = (last), __VA_ARGS__}
#define INT64(tag, member, ...) INT_FROM(tag, member, INT64_MIN, INT64_MAX, __VA_ARGS__)
#define BOOL(tag, member, ...) {FIELD_BOOL, MEMBER(tag, member), __VA_ARGS__}
#define TEXT(tag, member, ...) {FIELD_TEXT, MEMBER(tag, member), __VA_ARGS__}
#define PREFIX(tag, member) {FIELD_PREFIX, MEMBER(tag, member)}
#define ENDPOINT(tag, member) {FIELD_ENDPOINT, MEMBER(tag, member)}
#define BYTES(tag, member, n, ...) \
    {FIELD_BYTES, ITEMS(tag, member), COUNTED(tag, n), .max = sizeof((struct tag *)0)->member, __VA_ARGS__}
#define OTHER(tag, member, name, ...) \
    {FIELD_OTHER, MEMBER(tag, member), .pack = pack_##name, .unpack = unpack_##name, __VA_ARGS__}
#define STRUCT(tag, member, rows, ...) {FIELD_STRUCT, MEMBER(tag, member), .fields = (rows), __VA_ARGS__}
#define PART(tag, member, rows, ...) {FIELD_PART, MEMBER(tag, member), .fields = (rows), __VA_ARGS__}
#define ARRAY(tag, member, number, rows) {FIELD_ARRAY, ITEMS(tag, member), .max = (number), .fields = (rows)}
#define LIST(tag, member, n, max_items, rows, ...) \
    {FIELD_LIST, ITEMS(tag, member), COUNTED(tag, n), .max = (max_items), .fields = (rows), __VA_ARGS__}
#define POINTER(tag, member, n, max_items, rows, ...) \
    {FIELD_POINTER, ITEMS(tag, member), COUNTED(tag, n), .max = (max_items), .fields = (rows), __VA_ARGS__}

/* Makes a row for a nested struct that is present only if the bool member `has` is set. It is encoded as a
 * list with one item or none. */
#define OPTIONAL(tag, member, has, rows) \
    {FIELD_LIST, MEMBER(tag, member), COUNTED(tag, has), .max = 1, .fields = (rows)}

/*
 * Format version 6 raised the limit on the number of a node's interfaces. The row for such a list takes this
 * macro as its last argument, so that earlier formats keep the old limit.
 */
#define LINKS_LIMIT_RAISED .max_since = 6, .earlier_max = LINKS_MAX_FORMAT_5

/* These macros make rows for members that hold the index of a VIP or a node in the replicated table. */
#define VIP(tag, member) UINT_UPTO(tag, member, VIPS_MAX - 1)
#define NODE(tag, member) INT_FROM(tag, member, 0, NODES_MAX - 1)
#define NODE_OR_NONE(tag, member) INT_FROM(tag, member, SLOT_NONE, NODES_MAX - 1)

/* These macros make rows that describe a whole struct or list item instead of one member, such as a number
 * in a list of numbers. */
#define ITEM_UINT(type_name, last) {FIELD_UINT, .size = sizeof(type_name), .max = (last)}
#define ITEM_INT64 {FIELD_INT, .size = sizeof(int64_t), .min = INT64_MIN, .max = INT64_MAX}
#define ITEM_STRUCT(rows) {FIELD_STRUCT, .fields = (rows)}
#define ITEM_PART(rows) {FIELD_PART, .fields = (rows)}
#define ITEM_OTHER(name, ...) {FIELD_OTHER, .pack = pack_##name, .unpack = unpack_##name, __VA_ARGS__}
/* clang-format on */

/* Memory that the caller provides for the items of FIELD_POINTER lists while they are decoded. */
struct scratch
{
    void *bytes; /* the start of the memory, aligned for any type */
    size_t size;
    size_t used;
    /* If only_check is set, the items are validated but not kept. Each one is decoded into the same place,
     * so `size` need only fit the largest item. */
    bool only_check;
    bool full; /* whether decoding failed because the memory was too small */
};

/* Returns zeroed scratch memory for `n` items of `size` bytes, or NULL if too little is left. With
 * scratch->only_check, the memory is for one item only. */
void *fields_allocate_items(struct scratch *scratch, size_t n, size_t size);

/* Returns the unsigned integer at `at`, whose size is 1, 2, 4 or 8 bytes. */
uint64_t field_load(const void *at, size_t size);

/* Stores `value` in the unsigned integer at `at`, whose size is 1, 2, 4 or 8 bytes. */
void field_store(void *at, size_t size, uint64_t value);

/* Returns the number of MessagePack values that a field table produces in the given format version. */
uint32_t fields_count_values(const struct field *fields, uint32_t format);

/* Writes the members of the struct `from` as fields_count_values() values, without an array header. The
 * packer fails if a list exceeds its limit. */
void pack_fields(struct packer *packer, const struct field *fields, const void *from);

/*
 * Decodes the output of pack_fields() into the struct `ret`. An invalid value puts the unpacker in its error
 * state.
 */
void unpack_fields(struct unpacker *unpacker, const struct field *fields, void *ret);

/* Writes the members of the struct `from` as one array. */
void pack_struct(struct packer *packer, const struct field *fields, const void *from);

/*
 * Decodes the output of pack_struct() into the struct `ret`. An invalid array puts the unpacker in its error
 * state.
 */
void unpack_struct(struct unpacker *unpacker, const struct field *fields, void *ret);

#endif
