#ifndef VIPD_TABLE_ATTRIBUTE_H
#define VIPD_TABLE_ATTRIBUTE_H

/* What a user can say of an object: one row an attribute, one table a kind of object. Applying, comparing, bytes, JSON, the cluster's document,
 * requests, options of vipctl, their completion and help, and history go through these rows.
 *
 * A new attribute of a health check is a row of CHECK_ROWS (table/vip.h).
 * A new attribute of a VIP is a field of struct vip_settings (a text that few VIPs have: of struct vip_texts) and a row at the end of
 * VIP_ATTRIBUTES, with the next bit and the format that it comes with; zero is its default.
 * A new type of value has its functions beside those of the others: check_vip.c (what it may be), wire/table_fields.c,
 * document/cluster_attribute.c and document/cluster_value.c, api/request/attribute.c, client/attribute.c. */

#include "table/command.h"

enum attribute_type
{
    ATTRIBUTE_BOOL = 0, /* bool */
    ATTRIBUTE_NOT,      /* bool, the opposite of what the user says: what is true by default */
    ATTRIBUTE_WORD,     /* bool, said as one of two words */
    ATTRIBUTE_FAILBACK, /* uint32_t: own_failback() */
    ATTRIBUTE_DEV,      /* char[DEV_SIZE] */
    ATTRIBUTE_VMAC,     /* uint16_t: table/vmac.h */
    ATTRIBUTE_PINNED,   /* int8_t */
    ATTRIBUTE_NODES,    /* uint64_t */
    ATTRIBUTE_CHECKS,   /* uint64_t */
    ATTRIBUTE_PREFERS,  /* n_prefers, prefers */
    ATTRIBUTE_APART,    /* n_apart, apart */
    ATTRIBUTE_PROGRAM,  /* char[HOOK_PROGRAM_SIZE] */
    /* These have their field in struct vip_texts. */
    ATTRIBUTE_LINKS,  /* char[TRACK_SIZE] */
    ATTRIBUTE_ROUTES, /* char[ROUTES_SIZE] */
    ATTRIBUTE_RULES,  /* char[RULES_SIZE] */
    /* These have theirs in struct vip_spec. */
    ATTRIBUTE_ADDRESS,
    ATTRIBUTE_NAME,
    ATTRIBUTE_GROUP,
    ATTRIBUTE_HOOKS,
    /* Of other objects than VIPs */
    ATTRIBUTE_NUMBER, /* unsigned, from min to max */
    ATTRIBUTE_TIME,   /* uint32_t, milliseconds, from min to max */
    ATTRIBUTE_TARGET, /* of struct check_spec: `kind`, which is the row's place, and `target` */
    ATTRIBUTE_FAILBACK_OF_ALL, /* uint32_t: as struct settings has it */
    ATTRIBUTE_TIMING,          /* of struct settings: `timing` and `range` */
    ATTRIBUTE_SECTION, /* the `max` rows behind it are the keys of a map; some names repeat its own, with a dot; or_zero: it may be empty */
    /* Of services and notifications: table/service_text.h and table/receiver.h read and write them as texts. */
    ATTRIBUTE_SERVICE_VIPS,
    ATTRIBUTE_SERVICE_WORD,
    ATTRIBUTE_SERVICE_TIME,
    ATTRIBUTE_SERVICE_NUMBER,
    ATTRIBUTE_SERVICE_PROBE, /* makes the check one of that kind */
    ATTRIBUTE_SERVICE_LIST,
    ATTRIBUTE_SERVICE_BACKENDS,
    ATTRIBUTE_RECEIVER,
    ATTRIBUTE_RECEIVER_LIST,
};

struct attribute
{
    const char *name; /* in the document, and as an option; in JSON and history with '_' for '-' */
    uint32_t bit;     /* enum vip_set */
    enum attribute_type type;
    size_t offset;   /* in struct vip_settings or vip_texts, or in the struct of another object */
    size_t size;     /* of the field, where it is one value; else 0 */
    uint32_t since;  /* the format that it came with; 0 = the first one */
    const char *words[2]; /* ATTRIBUTE_WORD: what false and true are called */
    /* The option of vipctl: its name where it is another one, its letter or 0, what its value looks like (NULL: there is no such
     * option), and its help, which is the document's, too. */
    const char *option;
    char letter;
    const char *value;
    const char *help;
    size_t n_offset;             /* of the uint8_t with how many there are */
    uint32_t min, max, standard; /* of numbers and times; `standard` is the value of what is not given */
    bool or_zero, odd;           /* 0 is permitted as well; only odd ones are */
    const char *expected;        /* completes "expected ...", where the type does not say it */
};

extern const struct attribute VIP_ATTRIBUTES[];
extern const int VIP_ATTRIBUTES_N;
/* What it looks at, by enum check_kind, then CHECK_ROWS. */
extern const struct attribute CHECK_ATTRIBUTES[];
extern const int CHECK_ATTRIBUTES_N;
extern const struct attribute GROUP_ATTRIBUTES[];
extern const int GROUP_ATTRIBUTES_N;
extern const struct attribute SETTING_ATTRIBUTES[]; /* of struct settings */
extern const int SETTING_ATTRIBUTES_N;
enum { TIMING_INTERVAL, TIMING_SUSPECT, TIMING_PROMISE, TIMING_MARGIN, TIMING_ELECTION, TIMING_ATTRIBUTES_N };
extern const struct attribute TIMING_ATTRIBUTES[TIMING_ATTRIBUTES_N]; /* of struct timing */
#define VOTING_ATTRIBUTES_N 2
extern const struct attribute VOTING_ATTRIBUTES[VOTING_ATTRIBUTES_N]; /* of struct voting */
extern const struct attribute RECEIVER_ATTRIBUTES[RECEIVER_KEYS_N]; /* of struct receiver; those of services are in table/service_text.h */
extern const struct attribute NODE_CAPACITY; /* the only one of a node in documents: a uint16_t alone */
#define ATTRIBUTES_MAX VIP_ATTRIBUTES_MAX /* rows of one table */

static inline bool attribute_is_setting(const struct attribute *attribute)
{
    return attribute->type < ATTRIBUTE_ADDRESS;
}

static inline bool attribute_is_text(const struct attribute *attribute)
{
    return attribute->type >= ATTRIBUTE_LINKS && attribute_is_setting(attribute);
}

/* Where in struct vip_spec the struct is that the row's offset counts from; 0 for other objects' rows, which count from theirs. */
static inline size_t attribute_base(const struct attribute *attribute)
{
    return attribute->bit == 0 || !attribute_is_setting(attribute) ? 0
           : attribute_is_text(attribute)                          ? offsetof(struct vip_spec, texts)
                                                                   : offsetof(struct vip_spec, settings);
}

/* The next row that is not of this one's section. */
static inline const struct attribute *attribute_next(const struct attribute *attribute)
{
    return attribute + 1 + (attribute->type == ATTRIBUTE_SECTION ? attribute->max : 0);
}

/* The row of a bit of enum vip_set; NULL: there is none. */
const struct attribute *attribute_by_bit(uint32_t bit);
/* Its name without its section. */
const char *attribute_short(const struct attribute *attribute);
/* The same for JSON and history: with '_' for '-', and "_ms" behind a time's; returns ret. */
#define ATTRIBUTE_KEY_SIZE 24
const char *attribute_key(const struct attribute *attribute, char ret[ATTRIBUTE_KEY_SIZE]);
/* The bits that a VIP can have in the format. */
uint32_t attributes_of_format(uint32_t format);

/* What a VIP is of which nothing is said but its address. */
struct vip_settings vip_settings_default(void);
/* Sets the attributes named in `set`. */
void vip_settings_assign(struct vip_settings *to, const struct vip_settings *from, uint32_t set);
/* Those in which they differ. The order of lists counts. */
uint32_t vip_settings_differ(const struct vip_settings *a, const struct vip_settings *b);
uint32_t vip_texts_differ(const struct vip_texts *a, const struct vip_texts *b);
/* Those settings and texts that are not the default. */
uint32_t vip_given(const struct vip_settings *settings, const struct vip_texts *texts);

/* The value in the struct that the attribute is of: of one that is a text, or NULL; of one that is a number or a truth value. */
const char *attribute_text(const struct attribute *attribute, const void *of);
uint64_t attribute_number(const struct attribute *attribute, const void *of);
void attribute_put(const struct attribute *attribute, void *of, uint64_t number);

/* "100ms", "60s", "1h" */
#define ATTRIBUTE_TIME_SIZE 16
const char *attribute_time(uint32_t ms, char ret[ATTRIBUTE_TIME_SIZE]);
/* What completes "expected ...": "a time from 100ms to 1h". */
#define ATTRIBUTE_EXPECTED_SIZE 96
const char *attribute_expected(const struct attribute *attribute, char ret[ATTRIBUTE_EXPECTED_SIZE]);

/* What the user says of an attribute of type BOOL, NOT or WORD, the latter as whether it is the second word. */
static inline bool attribute_says(const struct attribute *attribute, const void *of)
{
    return *(const bool *)((const char *)of + attribute->offset) != (attribute->type == ATTRIBUTE_NOT);
}

#endif
