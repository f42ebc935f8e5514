#ifndef VIPD_BASE_JSON_STRING_H
#define VIPD_BASE_JSON_STRING_H

/* Writes strings as JSON (RFC 8259). */

#include <stddef.h>

/*
 * Selects the escape sequence for a newline. Both forms are valid JSON, and released versions of vipd print
 * both.
 */
enum json_newline
{
    JSON_NEWLINE_SHORT,   /* a backslash and 'n' */
    JSON_NEWLINE_NUMERIC, /* a backslash and "u000a", like any other control character */
};

/* Receives the next `len` bytes of output from json_write_string(). */
typedef void json_write_fn(void *user_data, const char *bytes, size_t len);

/* Passes `text` to `write_bytes` as a JSON string, including its quotes. Every character for which
 * utf8_is_control() is true is escaped, so the output is safe for a terminal. A byte that is not valid UTF-8
 * becomes U+FFFD. */
void json_write_string(const char *text, enum json_newline newline, json_write_fn *write_bytes,
                       void *user_data);

#endif
