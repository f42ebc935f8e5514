#ifndef VIPD_YAML_STREAM_KEY_PATH_H
#define VIPD_YAML_STREAM_KEY_PATH_H

/* Looks up a key in nested YAML maps, without building a tree. */

#include <stdbool.h>
#include <stddef.h>

/* Returns whether `text` has the nested keys in `path`, which ends with NULL. Aliases are not followed, and a
 * key after a syntax error is not found. */
bool yaml_has_key_path(const char *text, size_t size, const char *const path[]);

#endif
