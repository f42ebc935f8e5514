#ifndef VIPD_DOCUMENT_DEFLATED_H
#define VIPD_DOCUMENT_DEFLATED_H

/* Compresses the documents of earlier revisions, which the table keeps, to about a tenth of their size.
 *
 * The compressed form is a zero byte, the length of the text (4 bytes, big endian), and a zlib stream. The
 * table may also hold uncompressed documents. These are easy to recognize, because text never begins with a
 * zero. */

#include "base/base.h"

/* Compresses `len` bytes of text into the buffer `ret` of `size` bytes, and stores the compressed size in
 * *ret_len. Returns 0, -ENOBUFS if the result does not fit, or -ENOMEM. */
[[nodiscard]] int deflated_compress_text(const char *text, size_t len, void *ret, size_t size,
                                         uint32_t *ret_len);

/* Returns the length of the text in a stored document, which may be compressed or not. */
size_t deflated_get_text_len(const void *bytes, size_t size);

/* Extracts the text of a stored document, which may be compressed or not. Returns 0, -EBADMSG if the data is
 * corrupt, -EFBIG if the text is longer than `max`, or -ENOMEM. The caller frees the NUL-terminated *ret. */
[[nodiscard]] int deflated_extract_text(const void *bytes, size_t size, size_t max, char **ret,
                                        size_t *ret_len);

#endif
