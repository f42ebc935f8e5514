#ifndef VIPD_DOCUMENT_DEFLATED_H
#define VIPD_DOCUMENT_DEFLATED_H

/* Documents of earlier revisions take a tenth of their room: a zero, their length (4 bytes, big endian), and zlib's bytes. A text never begins
 * with a zero, so what was kept before this is told apart. */

#include "base/base.h"

/* Into `size` bytes. -ENOBUFS: it does not fit; -ENOMEM. */
NODISCARD int deflated_write(const char *text, size_t len, void *ret, size_t size, uint32_t *ret_len);
/* How long the text is. */
size_t deflated_len(const void *bytes, size_t size);
/* The text, which the caller frees. -EBADMSG; -EFBIG: longer than `max`; -ENOMEM. */
NODISCARD int deflated_read(const void *bytes, size_t size, size_t max, char **ret, size_t *ret_len);

#endif
