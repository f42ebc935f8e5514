#ifndef VIPD_TABLE_ATTRIBUTE_WRITER_H
#define VIPD_TABLE_ATTRIBUTE_WRITER_H

/* The types of attributes format their values as scalars, lists and maps. One implementation of this
 * interface turns those into YAML (document/cluster_value.c), and one into a reply
 * (api/request/attribute.c). */

#include "table/table.h"

#define ATTRIBUTE_DEPTH_MAX 4 /* No object has more levels of nested lists and maps. */

struct attribute_writer
{
    const struct table *table;
    bool is_reply; /* The output is a reply, in which a few values have another form than in a document. */
    bool is_file;  /* The output is a whole document, not a line of a diff. */
    bool hides_secrets;
    const struct settings *defaults; /* Unless this is NULL, settings with these values are left out. */

    /* A string gets quotes if YAML needs them, and a keyword never does. */
    void (*put_string)(struct attribute_writer *writer, const char *text);
    void (*put_keyword)(struct attribute_writer *writer, const char *text);
    void (*put_bool)(struct attribute_writer *writer, bool value);
    void (*put_number)(struct attribute_writer *writer, uint64_t number);

    /* These write a list of names. The slots may belong to a document that has not been applied yet. */
    void (*put_vips)(struct attribute_writer *writer, const uint16_t slots[], size_t n);
    void (*put_checks)(struct attribute_writer *writer, uint64_t slots);

    /* In a map, put_key() precedes each value. The key must stay valid until that value has begun. */
    void (*begin_list)(struct attribute_writer *writer);
    void (*begin_map)(struct attribute_writer *writer);
    void (*put_key)(struct attribute_writer *writer, const char *key);
    void (*end)(struct attribute_writer *writer);
};

#endif
