#ifndef VIPD_BASE_SECRET_H
#define VIPD_BASE_SECRET_H

/* Redacts secrets in strings that are shown to users or logged. */

#include <stddef.h>

#define SECRET_HIDDEN "***"
#define SECRET_INVITATION "vipd1:" /* the prefix of every invitation token */

/*
 * Copies `text` into the `size` bytes at `ret`, with its secrets redacted. An invitation keeps only its
 * prefix, and a URL keeps only its scheme, host and port. A URL is left unchanged if it has no user name and
 * its path is either empty or Alertmanager's well-known API path. Returns `ret`.
 */
const char *secret_redact(const char *text, char *ret, size_t size);

#endif
