#ifndef VIPD_IO_CREDENTIAL_H
#define VIPD_IO_CREDENTIAL_H

/* A node's credential: an ECDSA key pair (P-256, SHA-256) with which the node proves its identity. The public
 * key is in the replicated table (struct node), and the private key is only in the node's data directory. See
 * docs/design/identities.md. The code is in tls_key.c. */

#include "base/base.h"
#include "table/limits.h"

#define CREDENTIAL_PRIVATE_MAX 256 /* maximum size in bytes of a stored private key (DER) */

struct credential;

/* Generates a private key in the form in which it is stored. Returns 0, or -EIO if OpenSSL fails. */
[[nodiscard]] int credential_generate_key(uint8_t ret[CREDENTIAL_PRIVATE_MAX], size_t *ret_len);

/* Loads a stored private key. Returns 0, -ENOMEM, or -EBADMSG if the bytes are not a key. The caller frees
 * *ret with credential_close(). */
[[nodiscard]] int credential_open(struct credential **ret, const uint8_t *der, size_t len);

/* Frees a credential, which may be NULL. */
void credential_close(struct credential *credential);

/* Returns the public key: CREDENTIAL_SIZE bytes that are never all zero. The credential owns the memory. */
const uint8_t *credential_get_public_key(const struct credential *credential);

/* Signs `data` with the private key. The signature has *ret_len bytes. Returns 0, or -EIO if OpenSSL fails.
 */
[[nodiscard]] int credential_sign(const struct credential *credential, const void *data, size_t len,
                                  uint8_t ret[PROOF_MAX], size_t *ret_len);

/* Returns whether `proof` is a valid signature of `data` for the public key `public`. */
bool credential_verify_signature(const uint8_t public[CREDENTIAL_SIZE], const void *data, size_t len,
                                 const uint8_t *proof, size_t proof_len);

#endif
