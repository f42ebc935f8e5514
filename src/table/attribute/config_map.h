#ifndef VIPD_TABLE_ATTRIBUTE_CONFIG_MAP_H
#define VIPD_TABLE_ATTRIBUTE_CONFIG_MAP_H

/* Reads a map of a file or a request by a table of its keys, and reports errors at their position. */

#include <strings.h>

#include "base/document_tree.h"
#include "table/attribute/attribute.h"

/* The items of a list; a value alone is one, too. */
static inline const struct document_node *config_get_first_item(const struct document_node *list)
{
    return list->kind == DOCUMENT_SCALAR ? list : list->first;
}

static inline const struct document_node *config_get_next_item(const struct document_node *list, const struct document_node *item)
{
    return item == list ? NULL : item->next;
}

#define FOR_LISTED(item, list) for (const struct document_node *item = config_get_first_item(list); item != NULL; item = config_get_next_item(list, item))

struct config_key;

struct config_reader
{
    const struct document *document; /* NULL: what a request gives is read (config_given()) */
    char *error; /* DOCUMENT_ERROR_SIZE */
    const struct config_key *key; /* whose value is parsed */
    void (*collect_error)(struct config_reader *reader); /* Unless this is NULL, it takes each error, and reading goes on. */
};

static inline bool config_is_request(const struct config_reader *reader)
{
    return reader->document == NULL;
}

/* Judges `value` and writes what it says to `field`, a member of the struct that the table describes. 0, or a negative
 * errno with reader->error written. */
typedef int config_parser(struct config_reader *reader, const struct document_node *value, void *field);

#define CONFIG_SCALAR (1u << DOCUMENT_SCALAR)
#define CONFIG_LIST (1u << DOCUMENT_LIST)
#define CONFIG_MAP (1u << DOCUMENT_MAP)
#define CONFIG_NONE (1u << 8) /* besides: `none`, or no value at all, means what leaving the key out does */
#define CONFIG_AS_GIVEN (1u << 9) /* a request's value is the parser's, whatever it is: it takes the place of what there was */

struct config_key
{
    const char *name;
    unsigned kinds; /* set of CONFIG_* */
    bool required;
    config_parser *parse;
    size_t offset;       /* of the field that parse writes */
    const char *expects; /* completes "expected ..."; NULL: attribute_describe_valid_values() does */
    const char *help;    /* one sentence: what it is for */
    const struct attribute *attribute; /* of the cluster's document: the row that parse reads; else NULL */
};

/* Whether a key is that one: a request has '_' for '-', and "_ms" behind a time's. */
bool config_key_is(const char *name, const char *key);

/* Parse every value of `map` by its key's line in keys[n]; ret_values[i] = the value of keys[i], NULL where it is not
 * given; ret_values may be NULL. Refused: unknown keys, missing required ones, wrong kinds, and what the parsers refuse. */
[[nodiscard]] int config_read_map(struct config_reader *reader, const struct document_node *map,
    const struct config_key keys[], int n, void *base, const struct document_node *ret_values[]);

/* Returns `err`, unless the reader collects errors. It then passes on the message, if there is a new one, and returns 0. */
int config_defer_error(struct config_reader *reader, int err);

/* Refuses a document that is no map. */
[[nodiscard]] int config_check_root(struct config_reader *reader, const char *example);

/* "file:line:column: message" for the place of `at`, in a request "key: message"; returns -EINVAL. */
int config_refuse(struct config_reader *reader, const struct document_node *at, const char *format, ...) PRINTF(3, 4);

/* Whether a value is `key:` with nothing behind it, or null, in one of YAML's spellings. */
bool config_is_nothing(const struct document_node *value);
/* The same, `none` or "", also as the only item of a list: for keys that may be left out. */
bool config_is_none(const struct document_node *value);
/* Returns whether a value is an empty string, also as the only item of a list. A template leaves that for an unset variable. */
bool config_is_blank(const struct document_node *value);
/* Refuses 010, which is 8 for some YAML libraries and 10 for others; 0 for another scalar. */
int config_refuse_octal(struct config_reader *reader, const struct document_node *value);

/* "a value", "a list", "a map", "nothing": what stands there, for messages. */
const char *config_found(const struct document_node *value);

/* A duration in any notation with a unit, like 200ms, 1.5 min or 1h30m; what is longer than any is UINT32_MAX. */
[[nodiscard]] int config_read_time(struct config_reader *reader, const struct document_node *value, uint32_t *ret_ms);

/* Refuse a word that is none of words[n], with a near one where there is one; returns -EINVAL. */
int config_refuse_word(struct config_reader *reader, const struct document_node *at, const char *what,
    const char *const words[], int n);

int config_parse_bool(struct config_reader *reader, const struct document_node *value, void *field); /* bool */

/* Parses a profile, a map of durations, or `auto` with its bounds. With `auto`, `timing` stays. */
int config_parse_chosen_timing(struct config_reader *reader, const struct document_node *value, struct timing *timing, struct timing_range *range);

#endif
