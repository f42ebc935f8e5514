#ifndef VIPD_KUBERNETES_READ_SPLITTER_H
#define VIPD_KUBERNETES_READ_SPLITTER_H

/*
 * Cuts a response of the API server into JSON objects while it arrives, so that only one object is in memory
 * at a time. The response is a sequence of objects, such as the events of a watch, or one page of a list.
 *
 * Some parts of an object are left empty: always its managedFields, which nothing reads, and any large array
 * or map with which it would exceed the limits. In the second case, the object is "abridged".
 */

#include "kubernetes/read/json.h"

/* etcd stores at most 1.5 MiB for an object. The number of values bounds the memory of the parsed object. */
#define SPLITTER_OBJECT_BYTES_MAX (4u << 20)
#define SPLITTER_OBJECT_VALUES_MAX 131072u
/* A response in which one object takes more bytes, with all its parts, is invalid. */
#define SPLITTER_INPUT_BYTES_MAX (16u << 20)

/* Receives an object, which is valid during the call. Returns NULL, or why the object is rejected. */
typedef const char *splitter_object_fn(void *ud, json_t *object, bool is_abridged);

struct splitter_text
{
    char *bytes;
    size_t len;
    size_t size;
    size_t n_values;
    size_t n_input_bytes; /* It also counts those that are left out. */
    bool is_abridged;
};

/* An array or a map whose size the object's author chooses. Parts are not nested. */
struct splitter_part
{
    size_t depth; /* of its content, or 0 outside a part */
    size_t start; /* the length of the text up to its opening bracket, including that */
    size_t n_values_at_start;
    bool is_left_out;
};

/* The caller zeroes the struct, and sets its first three members. */
struct splitter
{
    splitter_object_fn *on_object; /* receives the outermost objects */
    splitter_object_fn *on_item;   /* if set, receives their "items", which on_object then sees as empty */
    void *ud;

    struct splitter_text outer;
    struct splitter_text item;
    struct splitter_part part;
    size_t depth;
    bool is_in_items;
    bool is_in_string;
    bool is_escaped;
};

/* Reads further bytes. Returns NULL, or why the response is invalid. The splitter is useless after that. */
const char *splitter_add(struct splitter *splitter, const char *bytes, size_t len);

/* Returns whether the bytes so far end between two outermost objects. */
bool splitter_is_between_objects(const struct splitter *splitter);

/* Frees the splitter's memory, and zeroes it. */
void splitter_clear(struct splitter *splitter);

#endif
