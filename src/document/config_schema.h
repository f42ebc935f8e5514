#ifndef VIPD_DAEMON_CONFIG_SCHEMA_H
#define VIPD_DAEMON_CONFIG_SCHEMA_H

/* The keys of the node's file as a table of data, and the parsers that it names. Private to config*.c and its tests. */

#include <strings.h>

#include "document/config.h"
#include "document/document.h"
#include "table/attribute/config_map.h"
#include "wire/value.h"

/* The map that a request gives for the object `name`, as a document has it, in the arena: truth values and numbers are texts, those of keys
 * that end in "_ms" with that unit. 0, or the refusal of what no document can have. */
[[nodiscard]] int config_given(struct config_reader *reader, struct value_arena *arena, const char *name, const struct value *map,
    const struct document_node **ret);

static_assert(CONFIG_ERROR_SIZE == DOCUMENT_ERROR_SIZE, "a reader's message fits");

#define CONFIG_KEYS_N 19
extern const struct config_key CONFIG_KEYS[CONFIG_KEYS_N]; /* fields of struct config */

/* Copies the text of a validated value, with its NUL, into `field`, which must be large enough. */
void config_copy_text(const struct document_node *value, char *field);

/* Parsers; the comment names the type of *field. */
int config_parse_name(struct config_reader *reader, const struct document_node *value, void *field); /* char[NAME_SIZE] */
int config_parse_endpoint(struct config_reader *reader, const struct document_node *value, void *field); /* struct endpoint */
int config_parse_path(struct config_reader *reader, const struct document_node *value, void *field); /* char[PATH_MAX] */
int config_parse_control(struct config_reader *reader, const struct document_node *value, void *field); /* char[CONFIG_CONTROL_SIZE] */
int config_parse_interfaces(struct config_reader *reader, const struct document_node *value, void *field); /* struct config, whole */
int config_parse_peers(struct config_reader *reader, const struct document_node *value, void *field); /* struct config, whole */
int config_parse_key_file(struct config_reader *reader, const struct document_node *value, void *field); /* struct config, whole */
int config_parse_fence(struct config_reader *reader, const struct document_node *value, void *field); /* enum config_fence */
int config_parse_log(struct config_reader *reader, const struct document_node *value, void *field); /* enum log_level */
int config_parse_password(struct config_reader *reader, const struct document_node *value, void *field); /* char[CONFIG_PASSWORD_SIZE], of the file that is named */
int config_parse_bgp(struct config_reader *reader, const struct document_node *value, void *field); /* struct config_bgp */
int config_parse_join(struct config_reader *reader, const struct document_node *value, void *field); /* struct config, whole */
int config_parse_notify(struct config_reader *reader, const struct document_node *value, void *field); /* struct config_notify */

#endif
