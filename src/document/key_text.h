#ifndef VIPD_DOCUMENT_KEY_TEXT_H
#define VIPD_DOCUMENT_KEY_TEXT_H

/* Parses the contents of a cluster key file: one or two keys of 64 hexadecimal digits each. */

#include "document/config.h"

#define KEY_TEXT_MAX 1024       /* maximum size of a key file in bytes; ample for two keys and comments */
#define KEY_TEXT_ERROR_SIZE 160 /* buffer size for an error message of key_text_parse() */

/* Parses the `len` bytes of a key file into *ret. The file may be UTF-8 or, with a byte-order mark, UTF-16.
 * Carriage returns, spaces around a key, empty lines and comment lines (#) are ignored. Two keys may also
 * follow each other on one line.
 *
 * Returns 0, or -EINVAL with a message in `ret_why` that reveals nothing of a key. The function wipes its own
 * copies of the keys; the caller wipes `text`. */
[[nodiscard]] int key_text_parse(const char *text, size_t len, struct config_keys *ret,
                                 char ret_why[KEY_TEXT_ERROR_SIZE]);

#endif
