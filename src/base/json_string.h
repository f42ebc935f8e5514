#ifndef VIPD_BASE_JSON_STRING_H
#define VIPD_BASE_JSON_STRING_H

/* Writes strings as JSON (RFC 8259). */

#include <stddef.h>

/* Receives the next `len` bytes of output from json_write_string(). */
typedef void json_write_fn(void *user_data, const char *bytes, size_t len);

/* Passes `text` to `write_bytes` as a JSON string, including its quotes. Every character for which
 * utf8_is_control() is true is escaped, so the output is safe for a terminal. A byte that is not valid UTF-8
 * becomes U+FFFD. */
void json_write_string(const char *text, json_write_fn *write_bytes, void *user_data);

#endif
