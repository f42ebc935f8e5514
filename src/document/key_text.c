/* The parser of cluster key files. It accepts what common editors and shells write, also on Windows. */

#include "document/key_text.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/file.h"
#include "base/file_text.h"

#define DIGITS_PER_KEY ((size_t)2 * CONFIG_KEY_SIZE)

/* Returns the value of a hexadecimal digit, or -1 if `c` is not one. */
static int parse_hex_digit(char c)
{
    if (c >= '0' && c <= '9') {
        return c - '0';
    }
    if (c >= 'a' && c <= 'f') {
        return c - 'a' + 10;
    }
    if (c >= 'A' && c <= 'F') {
        return c - 'A' + 10;
    }
    return -1;
}

/* Appends the keys on one line, which has no surrounding white space, to `keys`. Returns 0, or -EINVAL with a
 * message in `ret_why`. */
static int parse_key_line(const char *line, size_t len, unsigned line_number, struct config_keys *keys,
                          char ret_why[KEY_TEXT_ERROR_SIZE])
{
    for (size_t i = 0; i < len; i++) {
        if (parse_hex_digit(line[i]) < 0) {
            snprintf(ret_why, KEY_TEXT_ERROR_SIZE, "character %zu of line %u is not a hexadecimal digit",
                     i + 1, line_number);
            return -EINVAL;
        }
    }
    if (len % DIGITS_PER_KEY != 0) {
        snprintf(ret_why, KEY_TEXT_ERROR_SIZE, "line %u has %zu hexadecimal digits", line_number, len);
        return -EINVAL;
    }
    for (const char *digits = line; digits < line + len; digits += DIGITS_PER_KEY) {
        if (keys->n == CONFIG_KEYS_MAX) {
            snprintf(ret_why, KEY_TEXT_ERROR_SIZE, "it contains more than %d keys", CONFIG_KEYS_MAX);
            return -EINVAL;
        }
        for (size_t i = 0; i < CONFIG_KEY_SIZE; i++) {
            keys->key[keys->n][i] =
                (uint8_t)(parse_hex_digit(digits[2 * i]) * 16 + parse_hex_digit(digits[2 * i + 1]));
        }
        keys->n++;
    }
    return 0;
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

/* Parses the lines of a UTF-8 key file into `keys`. Returns 0, or -EINVAL with a message in `ret_why`. */
static int parse_key_lines(const char *text, size_t len, struct config_keys *keys,
                           char ret_why[KEY_TEXT_ERROR_SIZE])
{
    const char *at = text;
    const char *end = text + len;

    for (unsigned line_number = 1; at < end; line_number++) {
        const char *newline = memchr(at, '\n', (size_t)(end - at));
        const char *line_end = newline != NULL ? newline : end;

        while (at < line_end && is_blank(*at)) {
            at++;
        }
        while (line_end > at && is_blank(line_end[-1])) {
            line_end--;
        }
        if (at < line_end && *at != '#') {
            int err = parse_key_line(at, (size_t)(line_end - at), line_number, keys, ret_why);
            if (err < 0) {
                return err;
            }
        }
        at = newline != NULL ? newline + 1 : end;
    }
    if (keys->n == 0) {
        snprintf(ret_why, KEY_TEXT_ERROR_SIZE, "it is empty");
        return -EINVAL;
    }
    return 0;
}

int key_text_parse(const char *text, size_t len, struct config_keys *ret, char ret_why[KEY_TEXT_ERROR_SIZE])
{
    struct config_keys keys = {0};
    struct file_text decoded;

    if (len > KEY_TEXT_MAX) {
        snprintf(ret_why, KEY_TEXT_ERROR_SIZE, "it is longer than %d bytes", KEY_TEXT_MAX);
        return -EINVAL;
    }
    int err = file_text_decode(text, len, &decoded);
    if (err != 0) {
        snprintf(ret_why, KEY_TEXT_ERROR_SIZE, "%s", file_error(-err));
        return -EINVAL;
    }
    err = parse_key_lines(decoded.bytes, decoded.size, &keys, ret_why);
    file_text_clear(&decoded);
    if (err == 0) {
        *ret = keys;
    }
    explicit_bzero(&keys, sizeof keys);
    return err;
}
