#ifndef VIPD_IO_TLS_KEY_H
#define VIPD_IO_TLS_KEY_H

/* Derives the identities and secrets of TLS pre-shared keys from a cluster's key or from an invitation. */

#include "io/peers/tls.h"

/*
 * A PSK identity has two parts of this size. The first is derived from the cluster's key alone, and the
 * second from the key and the cluster's name.
 */
#define TLS_KEY_HALF 8
#define TLS_IDENTITY_SIZE (2 * TLS_KEY_HALF)
/* The PSK identity of an invitation consists of a letter, the expiry time and the id of the cluster's key. */
#define TLS_INVITED_SIZE (1 + 8 + TLS_KEY_HALF)
#define TLS_SECRET_SIZE 48 /* the size of the cipher suite's hash, SHA-384 */

struct tls_key
{
    uint64_t id;
    uint8_t identity[TLS_INVITED_SIZE]; /* the PSK identity, which is sent unencrypted */
    size_t identity_len;
    uint8_t secret[TLS_SECRET_SIZE]; /* the PSK, which also depends on the cluster's name */
    /*
     * The key from which invitations are derived. It is zero if this struct was itself derived from an
     * invitation.
     */
    uint8_t inviting[TLS_KEY_SIZE];
};

/* Returns whether OpenSSL, as this host configures it, provides HKDF with SHA-384. The other functions abort
 * if it does not. */
bool tls_key_is_hkdf_available(void);

/* Derives the pre-shared key for connections between the nodes of a cluster. */
void tls_key_derive(const uint8_t key[TLS_KEY_SIZE], const char *cluster, struct tls_key *ret);

/* Derives the pre-shared key with which a joining host presents its invitation. */
void tls_key_derive_from_invitation(const struct invitation *invitation, struct tls_key *ret);
/* Returns whether `identity`, which has TLS_INVITED_SIZE bytes, names an invitation made from `key`. If so,
 * `ret` receives the invitation's pre-shared key, and `ret_until_s` its expiry as Unix time, which is never
 * 0. */
bool tls_key_match_invitation(const struct tls_key *key, const char *cluster, const uint8_t *identity,
                              uint64_t *ret_until_s, struct tls_key *ret);

#endif
