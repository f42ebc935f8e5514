#ifndef VIPD_BASE_SECRET_H
#define VIPD_BASE_SECRET_H

/* Redacts secrets in strings that are shown to users or logged. */

#include <stddef.h>

#define SECRET_HIDDEN "***"
#define SECRET_INVITATION "vipd1:" /* the prefix of every invitation token */

/* Copies `text` into the `size` bytes at `ret`, with its secrets redacted. An invitation keeps only its
 * prefix, and a URL keeps only its scheme, host and port. A URL without a user name stays as it is if it has
 * no path, or Alertmanager's well-known path. Returns `ret`. */
const char *secret_redact(const char *text, char *ret, size_t size);

#endif
