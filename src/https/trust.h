#ifndef VIPD_HTTPS_TRUST_H
#define VIPD_HTTPS_TRUST_H

/* Keeps one TLS context for each file of trusted certificates, because loading a file costs far more than a
 * handshake. A file is loaded again when it has changed. */

#include <openssl/ssl.h>

#include "io/check/https_message.h"

/* Returns the context for the request, which is valid until the next call, or NULL and *ret_error. */
SSL_CTX *trust_get_context(const struct https_request *request, struct check_result *ret_error);

/* Returns whether the certificate was issued for `name`, which is a host name or an IP address. */
bool trust_matches_name(X509 *certificate, const char *name);

/* Returns the text of OpenSSL's first queued error or, if there is none, that of errno. */
const char *trust_describe_error(void);

#endif
