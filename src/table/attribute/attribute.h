#ifndef VIPD_TABLE_ATTRIBUTE_H
#define VIPD_TABLE_ATTRIBUTE_H

/* This header describes the attributes that users can configure. Each kind of object has a table, with one
 * row for each attribute. The rows drive applying, comparing, serialisation, JSON, the cluster document,
 * requests, history, and the options, completion and help of vipctl.
 *
 * To add an attribute of a health check, add a row to CHECK_ROWS (table/vip.h).
 *
 * To add an attribute of a VIP, add a field to struct vip_settings, or to struct vip_texts for a string that
 * few VIPs have. Then append a row to VIP_ATTRIBUTES, with the next free bit and the format that introduces
 * it. The default value of the field must be zero.
 *
 * A new type of value must be handled in check_vip.c (validation), wire/table_fields.c,
 * document/cluster_attribute.c, document/cluster_value.c, api/request/attribute.c and client/attribute.c. */

#include "table/command.h"

/* The type of an attribute's value. The order of the groups below matters, because
 * attribute_is_vip_setting() and attribute_is_vip_string() compare these values. */
enum attribute_type
{
    /* The fields of the following types are in struct vip_settings, if the attribute belongs to a VIP. */
    ATTRIBUTE_BOOL = 0,     /* a bool */
    ATTRIBUTE_NEGATED_BOOL, /* a bool that is stored negated, because the attribute is true by default */
    ATTRIBUTE_WORD,         /* a bool that users write as one of two keywords */
    ATTRIBUTE_FAILBACK,     /* a uint32_t failback delay, encoded by own_failback() */
    ATTRIBUTE_DEV,          /* an interface name in a char[DEV_SIZE] */
    ATTRIBUTE_VMAC,         /* a uint16_t that selects a virtual MAC address (table/vmac.h) */
    ATTRIBUTE_PINNED,       /* an int8_t with a node's index in the node table */
    ATTRIBUTE_NODES,        /* a uint64_t bitmap of nodes */
    ATTRIBUTE_CHECKS,       /* a uint64_t bitmap of health checks */
    ATTRIBUTE_PREFERS,      /* a list of preferred nodes, in `prefers` and `n_prefers` */
    ATTRIBUTE_APART,        /* a list of VIPs that must be on other nodes, in `apart` and `n_apart` */
    ATTRIBUTE_PROGRAM,      /* a program name in a char[HOOK_PROGRAM_SIZE] */

    /* The fields of the following types are in struct vip_texts. */
    ATTRIBUTE_LINKS,       /* a list of tracked interfaces in a char[TRACK_SIZE] */
    ATTRIBUTE_ROUTES,      /* a list of routes in a char[ROUTES_SIZE] */
    ATTRIBUTE_RULES,       /* a list of policy routing rules in a char[RULES_SIZE] */
    ATTRIBUTE_COMMUNITIES, /* a list of BGP communities in a char[COMMUNITIES_SIZE] */
    ATTRIBUTE_UNITS,       /* a list of systemd units in a char[UNITS_SIZE] */

    /* The fields of the following types are in struct vip_spec. */
    ATTRIBUTE_ADDRESS,
    ATTRIBUTE_NAME,
    ATTRIBUTE_GROUP,
    ATTRIBUTE_HOOKS,

    /* The following types are used only by objects other than VIPs. */
    ATTRIBUTE_NUMBER, /* an unsigned integer from `min` to `max` */
    ATTRIBUTE_TIME,   /* a uint32_t duration in milliseconds, from `min` to `max` */
    /* The `target` of a struct check_spec. The row's index in CHECK_ATTRIBUTES is the check's `kind`. */
    ATTRIBUTE_TARGET,
    ATTRIBUTE_CLUSTER_FAILBACK, /* the cluster-wide `failback_ms` of struct settings */
    ATTRIBUTE_TIMING,           /* the fields `timing` and `range` of struct settings */
    /*
     * A section is a nested map in the document. Its keys are the next `max` rows of the table, whose names
     * may begin with the section's name and a dot. The map may be empty if `or_zero` is set.
     */
    ATTRIBUTE_SECTION,

    /* The following types are parsed and formatted by table/service_text.h and table/receiver.h. */
    ATTRIBUTE_SERVICE_VIPS,
    ATTRIBUTE_SERVICE_WORD,
    ATTRIBUTE_SERVICE_TIME,
    ATTRIBUTE_SERVICE_NUMBER,
    ATTRIBUTE_SERVICE_PROBE, /* an attribute that selects the kind of the backends' health check */
    ATTRIBUTE_SERVICE_LIST,
    ATTRIBUTE_SERVICE_BACKENDS,
    ATTRIBUTE_RECEIVER,
    ATTRIBUTE_RECEIVER_LIST,
};

struct attribute
{
    const char *name; /* the key in documents; JSON and history replace '-' by '_' */
    uint32_t bit;     /* the attribute's bit of enum vip_set, or 0 if the object is not a VIP */
    enum attribute_type type;
    size_t offset;        /* the field's offset in its struct; see attribute_get_struct_offset() */
    size_t size;          /* the field's size in bytes if it is a single value, and otherwise 0 */
    uint32_t since;       /* the data format that introduced the attribute, or 0 for format 1 */
    const char *words[2]; /* the keywords for false and true, for ATTRIBUTE_WORD */

    const char *option; /* the name of vipctl's option, or NULL if it equals `name` */
    char letter;        /* vipctl's short option, or 0 if there is none */
    const char *value;  /* the option's argument as shown in help, or NULL if vipctl has no such option */
    const char *help;   /* the help text for both the option and the document */

    size_t n_offset;      /* the offset of the uint8_t that holds the length of a list */
    uint32_t min, max;    /* the inclusive range of a number or duration */
    uint32_t standard;    /* the default value of a number or duration */
    bool or_zero;         /* The value 0 is allowed even though it is below `min`. */
    bool odd;             /* Only odd numbers are allowed. */
    const char *expected; /* the end of the error "expected ...", or NULL to derive it from the type */
};

extern const struct attribute VIP_ATTRIBUTES[];
extern const int VIP_ATTRIBUTES_N;

/* The attributes of a health check: first one row for each enum check_kind, then the rows of CHECK_ROWS. */
extern const struct attribute CHECK_ATTRIBUTES[];
extern const int CHECK_ATTRIBUTES_N;

extern const struct attribute GROUP_ATTRIBUTES[];
extern const int GROUP_ATTRIBUTES_N;

/* This table describes the fields of struct settings. */
extern const struct attribute SETTING_ATTRIBUTES[];
extern const int SETTING_ATTRIBUTES_N;

/* These constants are the indexes of the rows in TIMING_ATTRIBUTES. */
enum
{
    TIMING_INTERVAL,
    TIMING_SUSPECT,
    TIMING_PROMISE,
    TIMING_MARGIN,
    TIMING_ELECTION,
    TIMING_ATTRIBUTES_N
};

/* This table describes the fields of struct timing. */
extern const struct attribute TIMING_ATTRIBUTES[TIMING_ATTRIBUTES_N];

#define VOTING_ATTRIBUTES_N 2

/* This table describes the fields of struct voting. */
extern const struct attribute VOTING_ATTRIBUTES[VOTING_ATTRIBUTES_N];

/* This table describes the fields of struct receiver. The table for services is in table/service_text.h. */
extern const struct attribute RECEIVER_ATTRIBUTES[RECEIVER_KEYS_N];

/*
 * The capacity is the only attribute of a node in documents. The object that this row describes is a plain
 * uint16_t, not a struct.
 */
extern const struct attribute NODE_CAPACITY;

/* No table of attributes has more rows than ATTRIBUTES_MAX. */
#define ATTRIBUTES_MAX VIP_ATTRIBUTES_MAX

#define ATTRIBUTE_KEY_SIZE 24
#define ATTRIBUTE_TIME_SIZE 16
#define ATTRIBUTE_EXPECTED_SIZE 96

/* Returns whether a VIP's attribute is stored in struct vip_settings or struct vip_texts. */
static inline bool attribute_is_vip_setting(const struct attribute *attribute)
{
    return attribute->type < ATTRIBUTE_ADDRESS;
}

/* Returns whether a VIP's attribute is stored in struct vip_texts. */
static inline bool attribute_is_vip_string(const struct attribute *attribute)
{
    return attribute->type >= ATTRIBUTE_LINKS && attribute_is_vip_setting(attribute);
}

/* Returns the offset within struct vip_spec of the nested struct that contains the attribute's field.
 * Returns 0 for a direct member of struct vip_spec, and for the attributes of other objects. */
static inline size_t attribute_get_struct_offset(const struct attribute *attribute)
{
    if (attribute->bit == 0 || !attribute_is_vip_setting(attribute)) {
        return 0;
    }
    if (attribute_is_vip_string(attribute)) {
        return offsetof(struct vip_spec, texts);
    }
    return offsetof(struct vip_spec, settings);
}

/* Returns the row after `attribute`. If `attribute` is a section, the rows inside it are skipped. */
static inline const struct attribute *attribute_next_sibling(const struct attribute *attribute)
{
    if (attribute->type == ATTRIBUTE_SECTION) {
        return attribute + 1 + attribute->max;
    }
    return attribute + 1;
}

/* Returns the row of VIP_ATTRIBUTES for a bit of enum vip_set, or NULL if there is none. */
const struct attribute *attribute_find_by_bit(uint32_t bit);

/* Returns the attribute's name without its section, such as "count" for "announce.count". */
const char *attribute_get_short_name(const struct attribute *attribute);

/* Writes the attribute's key for JSON and history: its name without the section, with '_' for '-', and with
 * the suffix "_ms" for a duration. Returns `ret`. */
const char *attribute_format_json_key(const struct attribute *attribute, char ret[ATTRIBUTE_KEY_SIZE]);

/* Returns the bits (enum vip_set) of all VIP attributes that exist in a version of the cluster's format. */
uint32_t attribute_get_bits_in_format(uint32_t format);

/* Returns the settings of a VIP for which the user has given only an address. */
struct vip_settings vip_settings_default(void);

/* Copies the settings that are selected by `set`, a bitmap of enum vip_set. */
void vip_settings_assign(struct vip_settings *to, const struct vip_settings *from, uint32_t set);

/* Returns the bits (enum vip_set) of the settings that differ. Lists in another order count as different. */
uint32_t vip_settings_find_differences(const struct vip_settings *a, const struct vip_settings *b);

/* Returns the bits (enum vip_set) of the string attributes that differ between `a` and `b`. */
uint32_t vip_texts_find_differences(const struct vip_texts *a, const struct vip_texts *b);

/* Returns the bits (enum vip_set) of the settings and strings that do not have their default value. */
uint32_t vip_find_non_default_attributes(const struct vip_settings *settings, const struct vip_texts *texts);

/* Returns the value of a string attribute, or NULL if the attribute is not a string. `object` points to the
 * struct that contains the attribute's field. */
const char *attribute_get_string(const struct attribute *attribute, const void *object);

/* Returns the value of a numeric or boolean attribute in `object`, or 0 for an attribute of another type. */
uint64_t attribute_get_number(const struct attribute *attribute, const void *object);

/* Stores a number in the attribute's field of `object`. Does nothing if the row's `size` is 0. */
void attribute_set_number(const struct attribute *attribute, void *object, uint64_t number);

/* Formats a duration with a suitable unit, such as "100ms", "60s" or "1h". Returns `ret`. */
const char *attribute_format_duration(uint32_t ms, char ret[ATTRIBUTE_TIME_SIZE]);

/* Describes the valid values for the error "expected ...", such as "a time from 100ms to 1h". Returns `ret`
 * or a static string. */
const char *attribute_describe_valid_values(const struct attribute *attribute,
                                            char ret[ATTRIBUTE_EXPECTED_SIZE]);

/* Returns a boolean attribute as the user wrote it, undoing the negation of ATTRIBUTE_NEGATED_BOOL. For
 * ATTRIBUTE_WORD, true means the second keyword. */
static inline bool attribute_get_bool(const struct attribute *attribute, const void *object)
{
    bool stored = *(const bool *)((const char *)object + attribute->offset);

    return attribute->type == ATTRIBUTE_NEGATED_BOOL ? !stored : stored;
}

#endif
