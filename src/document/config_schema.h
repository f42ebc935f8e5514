#ifndef VIPD_DAEMON_CONFIG_SCHEMA_H
#define VIPD_DAEMON_CONFIG_SCHEMA_H

/* The keys of the node's file as a table of data, and the parsers that it names. Private to config*.c and its tests. */

#include <strings.h>

#include "document/config.h"
#include "document/document.h"
#include "table/attribute/attribute.h"
#include "wire/value.h"

struct config_key;

struct config_reader
{
    const struct document *document; /* NULL: what a request gives is read (config_given()) */
    char *error; /* CONFIG_ERROR_SIZE */
    const struct config_key *key; /* whose value is parsed */
};

static inline bool config_is_request(const struct config_reader *reader)
{
    return reader->document == NULL;
}

/* The map that a request gives for the object `name`, as a document has it, in the arena: truth values and numbers are texts, those of keys
 * that end in "_ms" with that unit. 0, or the refusal of what no document can have. */
NODISCARD int config_given(struct config_reader *reader, struct value_arena *arena, const char *name, const struct value *map,
    const struct document_node **ret);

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

#define CONFIG_KEYS_N 19
extern const struct config_key CONFIG_KEYS[CONFIG_KEYS_N]; /* fields of struct config */

/* Parse every value of `map` by its key's line in keys[n]; ret_values[i] = the value of keys[i], NULL where it is not
 * given; ret_values may be NULL. Refused: unknown keys, missing required ones, wrong kinds, and what the parsers refuse. */
NODISCARD int config_read_map(struct config_reader *reader, const struct document_node *map,
    const struct config_key keys[], int n, void *base, const struct document_node *ret_values[]);

/* Refuses a document that is no map. */
NODISCARD int config_check_root(struct config_reader *reader, const char *example);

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
NODISCARD int config_read_time(struct config_reader *reader, const struct document_node *value, uint32_t *ret_ms);

/* Refuse a word that is none of words[n], with a near one where there is one; returns -EINVAL. */
int config_refuse_word(struct config_reader *reader, const struct document_node *at, const char *what,
    const char *const words[], int n);

/* Copies the text of a validated value, with its NUL, into `field`, which must be large enough. */
void config_copy_text(const struct document_node *value, char *field);

/* Parsers; the comment names the type of *field. */
int config_parse_name(struct config_reader *reader, const struct document_node *value, void *field); /* char[NAME_SIZE] */
int config_parse_endpoint(struct config_reader *reader, const struct document_node *value, void *field); /* struct endpoint */
int config_parse_path(struct config_reader *reader, const struct document_node *value, void *field); /* char[PATH_MAX] */
int config_parse_control(struct config_reader *reader, const struct document_node *value, void *field); /* char[CONFIG_CONTROL_SIZE] */
int config_parse_bool(struct config_reader *reader, const struct document_node *value, void *field); /* bool */
int config_parse_interfaces(struct config_reader *reader, const struct document_node *value, void *field); /* struct config, whole */
int config_parse_peers(struct config_reader *reader, const struct document_node *value, void *field); /* struct config, whole */
int config_parse_key_file(struct config_reader *reader, const struct document_node *value, void *field); /* struct config, whole */
int config_parse_fence(struct config_reader *reader, const struct document_node *value, void *field); /* enum config_fence */
int config_parse_log(struct config_reader *reader, const struct document_node *value, void *field); /* enum log_level */
int config_parse_password(struct config_reader *reader, const struct document_node *value, void *field); /* char[CONFIG_PASSWORD_SIZE], of the file that is named */
int config_parse_bgp(struct config_reader *reader, const struct document_node *value, void *field); /* struct config_bgp */
int config_parse_join(struct config_reader *reader, const struct document_node *value, void *field); /* struct config, whole */
int config_parse_notify(struct config_reader *reader, const struct document_node *value, void *field); /* struct config_notify */

/* The same, or `auto` with its bounds; then `timing` stays. */
int config_parse_chosen_timing(struct config_reader *reader, const struct document_node *value, struct timing *timing, struct timing_range *range);

#endif
