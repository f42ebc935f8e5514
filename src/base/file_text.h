#ifndef VIPD_BASE_FILE_TEXT_H
#define VIPD_BASE_FILE_TEXT_H

/* Reads text files in the encodings that editors use: UTF-8 with or without a byte-order mark, and UTF-16. */

#include <stdbool.h>
#include <stddef.h>

/* Reads a text file of at most `max_size` bytes and converts it to UTF-8 without a byte-order mark. Unless
 * `ret_unchanged` is NULL, it is set to true if the file needed no conversion.
 *
 * Returns a NUL-terminated string that the caller frees. On failure it returns NULL and sets *ret_error to
 * -EFBIG, -ENOMEM or the error of file_read(). */
char *file_read_as_utf8(const char *path, size_t max_size, bool *ret_unchanged, int *ret_error);

#endif
