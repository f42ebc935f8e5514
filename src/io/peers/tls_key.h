#ifndef VIPD_IO_TLS_KEY_H
#define VIPD_IO_TLS_KEY_H

/* What follows from a cluster's key: the names and secrets by which TLS knows it, and those of invitations. */

#include "io/peers/tls.h"

#define TLS_KEY_HALF 8                       /* bytes of an identity: for the key, then for key and cluster */
#define TLS_IDENTITY_SIZE (2 * TLS_KEY_HALF)
#define TLS_INVITED_SIZE (1 + 8 + TLS_KEY_HALF) /* of an invitation: a letter, its end, the key's id */
#define TLS_SECRET_SIZE 48                   /* as long as the suite's hash */

struct tls_key
{
    uint64_t id;
    uint8_t identity[TLS_INVITED_SIZE]; /* in the clear */
    size_t identity_len;
    uint8_t secret[TLS_SECRET_SIZE];    /* for this cluster */
    uint8_t inviting[TLS_KEY_SIZE];     /* what its invitations are made of; none of an invitation */
};

/* Whether OpenSSL can, as this host configures it. The rest relies on it. */
bool tls_key_derives(void);

void tls_key_derive(const uint8_t key[TLS_KEY_SIZE], const char *cluster, struct tls_key *ret);

/* An invitation, as the key of a handshake. */
void tls_key_of_invitation(const struct invitation *invitation, struct tls_key *ret);
/* Whether an identity of TLS_INVITED_SIZE bytes is of an invitation that was made of this key; then also that invitation's end
 * (Unix s, not 0) and its key. */
bool tls_key_invited(const struct tls_key *key, const char *cluster, const uint8_t *identity, uint64_t *ret_until_s,
                     struct tls_key *ret);

#endif
