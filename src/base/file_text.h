#ifndef VIPD_BASE_FILE_TEXT_H
#define VIPD_BASE_FILE_TEXT_H

/* Reads text files in the encodings that editors use: UTF-8 with or without a byte-order mark, and UTF-16
 * with one, as PowerShell and editors on Windows write it. */

#include "base/base.h"

/* A file's text in UTF-8, without a byte-order mark. It contains no NUL, and need not end with one. */
struct file_text
{
    const char *bytes; /* points into the file's content, or into `converted` */
    size_t size;
    char *converted; /* NULL unless the file is UTF-16 */
};

/* Decodes a file's content, which must outlast *ret. Invalid UTF-8 is left for the caller's parser to report.
 *
 * Returns 0, and then the caller calls file_text_clear(). Otherwise it returns a negative errno for
 * file_error(): -EILSEQ if the content is invalid UTF-16 or has a NUL, as UTF-16 without its mark does,
 * -ELIBACC if the C library lacks its converter, or -ENOMEM. */
[[nodiscard]] int file_text_decode(const void *content, size_t size, struct file_text *ret);

/* Wipes and frees the converted text, which may be a secret. A zeroed struct may be cleared too. */
void file_text_clear(struct file_text *text);

/* Reads and decodes a text file of at most `max_size` bytes. Unless `ret_unchanged` is NULL, it is set to
 * true if the file needed no conversion.
 *
 * Returns a NUL-terminated string that the caller frees. On failure it returns NULL and sets *ret_error to
 * -EFBIG, or to the error of file_read() or file_text_decode(). */
char *file_read_as_utf8(const char *path, size_t max_size, bool *ret_unchanged, int *ret_error);

#endif
