#ifndef VIPD_TABLE_ATTRIBUTE_TYPE_H
#define VIPD_TABLE_ATTRIBUTE_TYPE_H

/* A type knows how to parse, format, compare and validate the values of attributes. Documents, requests and
 * the options of vipctl all use the same functions. Throughout this header, `object` is the struct that the
 * row's offset refers to. */

#include "table/attribute/reader.h"
#include "table/attribute/writer.h"
#include "table/managed.h"

struct apply;

/* The form in which a request gives a value. See enum vipd_attribute_kind in vipd/client.h. */
enum attribute_form
{
    FORM_WORD = 0,
    FORM_BOOL,
    FORM_TEXT,
    FORM_NAMES,
    FORM_WEIGHTS,
    FORM_HOOKS,
    FORM_FAILBACK,
    FORM_NUMBER,
    FORM_TIME,
    FORM_STRINGS,
};
#define ATTRIBUTE_FORMS_N 10
ASSERT_ENUM_COUNT(attribute_form, ATTRIBUTE_FORMS_N);

struct attribute_type
{
    unsigned kinds; /* the CONFIG_* flags for the kinds of value that `parse` accepts */
    enum attribute_form form;

    /* The end of the error "expected ...". If it is NULL, the row's `expected` or `describe` provides it. */
    const char *expects;
    const char *(*describe)(const struct attribute *row, char ret[ATTRIBUTE_EXPECTED_SIZE]);

    /* Every type has these two functions. `parse` finds its row in reader->key->attribute. */
    config_parser *parse;
    void (*format)(struct attribute_writer *writer, const struct attribute *row, const void *object);

    /* These three may be NULL if the value is one number or one string at the row's offset. Only the settings
     * of VIPs are copied. */
    bool (*is_omitted)(const struct attribute *row, const void *object);
    bool (*equal)(const struct attribute *row, const void *a, const void *b);
    void (*copy)(const struct attribute *row, void *to, const void *from);

    /* Validates an attribute of a VIP when its log entry is applied. Returns false after setting the outcome.
     * It is NULL if every value is valid, or if check_vip.c validates the value against other VIPs. */
    bool (*validate)(const struct apply *apply, const struct attribute *row, const void *object);

    /*
     * attribute_parse_items() calls `clear`, which may be NULL, and then `add_item` for each string.
     * `add_item` returns NULL, the row's `expected`, or a phrase such as "is given twice" that follows the
     * rejected text. It may point *ret_invalid to the comma-separated part of `text` that it rejects.
     */
    void (*clear)(const struct attribute *row, void *object);
    const char *(*add_item)(const struct attribute *row, void *object, const char *text,
                            const char **ret_invalid);
    const char *secret_name; /* If it is not NULL, errors show this instead of the rejected item. */
};

/* scalar_types.c defines these types. */
extern const struct attribute_type ATTRIBUTE_BOOL;
extern const struct attribute_type ATTRIBUTE_NEGATED_BOOL; /* a bool that is true by default */
extern const struct attribute_type ATTRIBUTE_WORD;         /* an index into the row's `words` */
extern const struct attribute_type ATTRIBUTE_NUMBER;       /* an unsigned integer from `min` to `max` */
extern const struct attribute_type ATTRIBUTE_TIME;         /* milliseconds from `min` to `max` */
extern const struct attribute_type ATTRIBUTE_NAME;         /* a VIP's name in a char[NAME_SIZE] */
extern const struct attribute_type ATTRIBUTE_GROUP;        /* a group's name in a char[NAME_SIZE] */
extern const struct attribute_type ATTRIBUTE_MANAGER;      /* a program's name in a char[NAME_SIZE] */

/* Makes the row of the attribute `managed-by` (table/managed.h). The arguments locate its field. */
#define MANAGED_BY_ROW(set_bit, ...)                                                                         \
    {                                                                                                        \
        "managed-by", (set_bit), &ATTRIBUTE_MANAGER, __VA_ARGS__,                                            \
            .since = MANAGED_FORMAT, .value = "WORD",                                                        \
            .help = "the program that owns it; export, diff, apply and rollback then leave it alone; "       \
                    "\"none\" makes it part of the configuration"                                            \
    }

/* placement_types.c defines these types. */
extern const struct attribute_type ATTRIBUTE_FAILBACK;         /* a delay, encoded by own_failback() */
extern const struct attribute_type ATTRIBUTE_CLUSTER_FAILBACK; /* `failback_ms` of struct settings */
extern const struct attribute_type ATTRIBUTE_NODES;            /* a uint64_t bitmap of nodes */
extern const struct attribute_type ATTRIBUTE_CHECKS;           /* a uint64_t bitmap of health checks */
extern const struct attribute_type ATTRIBUTE_PREFERS;          /* a list of struct prefer */
extern const struct attribute_type ATTRIBUTE_APART;            /* a list of the slots of VIPs */
extern const struct attribute_type ATTRIBUTE_PINNED;           /* an int8_t with a node's slot */

/* network_types.c defines these types. Each list is stored as one comma-separated string. */
extern const struct attribute_type ATTRIBUTE_ADDRESS;       /* a struct prefix */
extern const struct attribute_type ATTRIBUTE_DEV;           /* an interface name in a char[DEV_SIZE] */
extern const struct attribute_type ATTRIBUTE_VMAC;          /* a uint16_t, as in table/vip/vmac.h */
extern const struct attribute_type ATTRIBUTE_LINKS;         /* a list of tracked interfaces */
extern const struct attribute_type ATTRIBUTE_ROUTES;        /* a list of routes */
extern const struct attribute_type ATTRIBUTE_RULES;         /* a list of policy routing rules */
extern const struct attribute_type ATTRIBUTE_COMMUNITIES;   /* a list of BGP communities */
extern const struct attribute_type ATTRIBUTE_OPEN_PORTS;    /* a list of ports with their protocols */
extern const struct attribute_type ATTRIBUTE_IGNORED_PORTS; /* the same, or "all" or "none" */

/* program_types.c defines these types. */
extern const struct attribute_type ATTRIBUTE_PROGRAM;   /* a file name without a path */
extern const struct attribute_type ATTRIBUTE_ARBITER;   /* the same, or `auto` */
extern const struct attribute_type ATTRIBUTE_HOOKS;     /* a struct hook[HOOK_POINTS_N] */
extern const struct attribute_type ATTRIBUTE_UNITS;     /* a comma-separated list of systemd units */
extern const struct attribute_type ATTRIBUTE_TARGET;    /* `kind` and `target` of struct check_spec */
extern const struct attribute_type ATTRIBUTE_HTTP_HOST; /* a Host header in a check_text */
extern const struct attribute_type ATTRIBUTE_HTTP_TEXT; /* any line of text in a check_text */

/*
 * map_types.c defines these types. A section is a nested map. Its keys are the next `max` rows of the table,
 * whose names may begin with the section's name and a dot. The map may be empty if `or_zero` is set.
 */
extern const struct attribute_type ATTRIBUTE_SECTION;
extern const struct attribute_type ATTRIBUTE_TIMING; /* `timing` and `range` of struct settings */

/* ------------------------------------------------------------------ for the users of attributes */

/* Returns the row after `attribute`. If `attribute` is a section, the rows inside it are skipped. */
static inline const struct attribute *attribute_next_sibling(const struct attribute *attribute)
{
    if (attribute->type == &ATTRIBUTE_SECTION) {
        return attribute + 1 + attribute->max;
    }
    return attribute + 1;
}

/* Converts rows to keys for config_read_map(), without the rows inside sections. Returns their number. */
int cluster_keys(const struct attribute rows[], int n, struct config_key ret[]);

/* Parses a whole number within the row's range. Returns 0 or a negative errno. */
[[nodiscard]] int cluster_read_number(struct config_reader *reader, const struct document_node *value,
                                      const struct attribute *row, uint32_t *ret);

/* Compares two struct prefer by their node, for qsort(). */
int cluster_compare_prefers(const void *a, const void *b);

#define CLUSTER_SETTING_SIZE 32

/* Formats the cluster's failback setting as "never", "auto" or "after 10m". Returns `ret`. */
const char *cluster_failback(uint32_t failback_ms, char ret[CLUSTER_SETTING_SIZE]);

/* Calls the type's `add_item`, which must exist, and returns its result. */
const char *attribute_add_item(const struct attribute *row, void *object, const char *text);

/* Returns whether an exported document leaves the attribute out, which is mostly so for default values. */
bool attribute_is_omitted(const struct attribute *row, const void *object);

/* Returns whether the attribute has the same value in two objects. The order of a list matters. */
bool attribute_is_equal(const struct attribute *row, const void *a, const void *b);

/* Returns whether a setting, or every setting of a section, has the same value in both structs. */
bool attribute_is_setting_equal(const struct attribute *row, const struct settings *a,
                                const struct settings *b);

/* Copies an attribute from one struct vip_settings to another. */
void attribute_copy(const struct attribute *row, void *to, const void *from);

/* Writes a map of the attributes that are not omitted. For a VIP, `object` is the whole struct vip_spec. */
void attribute_format_map(struct attribute_writer *writer, const struct attribute rows[], int n,
                          const void *object);

/* ------------------------------------------------------------------ for the implementations of types */

/* Returns the address of the attribute's field. */
static inline const void *attribute_get_field(const struct attribute *row, const void *object)
{
    return (const char *)object + row->offset;
}

/* Returns the address of the field of the attribute that is being parsed. */
static inline char *attribute_get_parsed_field(const struct config_reader *reader, void *object)
{
    return (char *)object + reader->key->attribute->offset;
}

/* Returns the length of a list whose row has an `n_offset`. */
static inline uint8_t attribute_count_items(const struct attribute *row, const void *object)
{
    return ((const uint8_t *)object)[row->n_offset];
}

/* Replaces the attribute's value by a string or a list of strings, using `clear` and `add_item`. */
int attribute_parse_items(struct config_reader *reader, const struct document_node *value, void *object);

/* Passes `text` to `add_item`, and reports an error at the node `at`. Returns 0 or a negative errno. */
int attribute_parse_item(struct config_reader *reader, const struct document_node *at, const char *text,
                         void *object);

/* Writes a string field. */
void attribute_format_string(struct attribute_writer *writer, const struct attribute *row,
                             const void *object);

/* Writes a comma-separated string field as a list. */
void attribute_format_comma_list(struct attribute_writer *writer, const struct attribute *row,
                                 const void *object);

#endif
