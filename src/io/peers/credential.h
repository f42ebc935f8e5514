#ifndef VIPD_IO_CREDENTIAL_H
#define VIPD_IO_CREDENTIAL_H

/* A node's own credential: an ECDSA key pair (P-256, SHA-256), by which it proves that it is itself. The public half is in the table
 * (struct node), the private one in the data directory alone. docs/design/identities.md. The code is in tls_key.c. */

#include "base/base.h"
#include "table/limits.h"

#define CREDENTIAL_PRIVATE_MAX 256 /* bytes of a private key as it is kept */

struct credential;

/* A new one, as it is to be kept. -EIO: the library failed. */
NODISCARD int credential_make(uint8_t ret[CREDENTIAL_PRIVATE_MAX], size_t *ret_len);
/* -EBADMSG: that is none. */
NODISCARD int credential_open(struct credential **ret, const uint8_t *kept, size_t len);
void credential_close(struct credential *credential); /* NULL is fine */

/* CREDENTIAL_SIZE bytes, never all zero. */
const uint8_t *credential_public(const struct credential *credential);

/* Signs; *ret_len bytes, at most PROOF_MAX. -EIO. */
NODISCARD int credential_sign(const struct credential *credential, const void *data, size_t len, uint8_t ret[PROOF_MAX],
                              size_t *ret_len);
/* Whether who has the private half of `public` has signed that. */
bool credential_signed(const uint8_t public[CREDENTIAL_SIZE], const void *data, size_t len, const uint8_t *proof, size_t proof_len);

#endif
