#ifndef VIPD_TABLE_ATTRIBUTE_H
#define VIPD_TABLE_ATTRIBUTE_H

/* This header describes the attributes that users can configure. Each kind of object has a table, with one
 * row for each attribute. The rows drive applying, comparing, serialisation, JSON, the cluster document,
 * requests, history, and the options, completion and help of vipctl.
 *
 * To add an attribute of a health check, add a row to CHECK_ROWS (table/check_spec.h).
 *
 * To add an attribute of a VIP, add a field to struct vip_settings, or to struct vip_texts for a string that
 * few VIPs have. Then append a row to VIP_ATTRIBUTES, with the next free bit and the format that introduces
 * it. The default value of the field must be zero.
 *
 * A new type of value is a struct attribute_type (type.h). */

#include "table/command.h"

#define ATTRIBUTE_WORDS_MAX 4

struct attribute_type;

/* The struct that contains an attribute's field. */
enum attribute_part
{
    ATTRIBUTE_IN_OBJECT = 0, /* the object's own struct, which for a VIP is struct vip_spec */
    ATTRIBUTE_IN_VIP_SETTINGS,
    ATTRIBUTE_IN_VIP_TEXTS,
};

struct attribute
{
    const char *name; /* the key in documents; JSON and history replace '-' by '_' */
    uint32_t bit;     /* the attribute's bit of enum vip_set, or 0 if the object is not a VIP */
    const struct attribute_type *type;
    size_t offset;  /* the field's offset in its struct; see attribute_get_struct_offset() */
    size_t size;    /* the field's size in bytes if it is a single value, and otherwise 0 */
    uint32_t since; /* the data format that introduced the attribute, or 0 for format 1 */
    enum attribute_part part;
    const char *words[ATTRIBUTE_WORDS_MAX]; /* the keyword for each value of an ATTRIBUTE_WORD */
    /*
     * Services and notifications have a more lenient syntax than other objects. Keywords ignore case, numbers
     * may be in quotes, and a document may give `none`. A request gives a list with the text of each option,
     * and may give seconds without a unit. Default values are not written to documents.
     */
    bool is_lenient;
    bool is_always_exported; /* A document names the attribute even if it is empty. */
    /* If this is not 0, the default depends on the check's member `role`, which has this offset. The
     * attribute of a role check is never omitted. */
    size_t role_offset;

    const char *option; /* the name of vipctl's option, or NULL if it equals `name` */
    char letter;        /* vipctl's short option, or 0 if there is none */
    const char *value;  /* the option's argument in help; "" for a flag, NULL if there is no option */
    const char *help;   /* the help text for both the option and the document */

    size_t n_offset;         /* the offset of the uint8_t that holds the length of a list */
    uint32_t min, max;       /* the inclusive range of a number or duration */
    uint32_t standard;       /* the default value of a number or duration */
    uint32_t standard_since; /* the data format that introduced that value, if it is newer than `since` */
    bool or_zero;            /* The value 0 is allowed even though it is below `min`. */
    bool odd;                /* Only odd numbers are allowed. */
    const char *expected;    /* the end of the error "expected ...", or NULL to derive it from the type */
};

extern const struct attribute VIP_ATTRIBUTES[];
extern const int VIP_ATTRIBUTES_N;

/* The attributes of a health check: one row for each kind for nodes, the rows of CHECK_ROWS, and
 * `managed-by`. */
extern const struct attribute CHECK_ATTRIBUTES[];
extern const int CHECK_ATTRIBUTES_N;

/* Declares the pointer `row`, and moves it over the rows that follow those of the kinds. */
#define FOR_CHECK_OPTIONS(row)                                                                               \
    FOR_FIRST(row, CHECK_ATTRIBUTES + NODE_CHECK_KINDS_N, CHECK_ATTRIBUTES_N - NODE_CHECK_KINDS_N)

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

/* This table describes the fields of struct receiver. The table for services is in
 * table/service/service_text.h. */
extern const struct attribute RECEIVER_ATTRIBUTES[RECEIVER_KEYS_N];

/*
 * The capacity is the only attribute of a node in documents. The object that this row describes is a plain
 * uint16_t, not a struct.
 */
extern const struct attribute NODE_CAPACITY;

/* No table of attributes has more rows than ATTRIBUTES_MAX. */
#define ATTRIBUTES_MAX VIP_ATTRIBUTES_MAX

#define ATTRIBUTE_KEY_SIZE 24
#define ATTRIBUTE_EXPECTED_SIZE 96

/* Returns whether a VIP's attribute is stored in struct vip_settings or struct vip_texts. */
static inline bool attribute_is_vip_setting(const struct attribute *attribute)
{
    return attribute->part != ATTRIBUTE_IN_OBJECT;
}

/* Returns whether a VIP's attribute is stored in struct vip_texts. */
static inline bool attribute_is_vip_string(const struct attribute *attribute)
{
    return attribute->part == ATTRIBUTE_IN_VIP_TEXTS;
}

/* Returns the offset within struct vip_spec of the nested struct that contains the attribute's field.
 * Returns 0 for a direct member of struct vip_spec, and for the attributes of other objects. */
static inline size_t attribute_get_struct_offset(const struct attribute *attribute)
{
    if (!attribute_is_vip_setting(attribute)) {
        return 0;
    }
    if (attribute_is_vip_string(attribute)) {
        return offsetof(struct vip_spec, texts);
    }
    return offsetof(struct vip_spec, settings);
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

/* Describes the valid values for the error "expected ...", such as "a time from 100ms to 1h". Returns `ret`
 * or a static string. */
const char *attribute_describe_valid_values(const struct attribute *attribute,
                                            char ret[ATTRIBUTE_EXPECTED_SIZE]);

#endif
