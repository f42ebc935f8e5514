#ifndef VIPD_WIRE_INVITATION_H
#define VIPD_WIRE_INVITATION_H

/* Encodes and decodes invitation tokens.
 *
 * An invitation allows a host that does not have the cluster key to request membership, and nothing else,
 * until it expires. Its secret is derived from the cluster key and the expiry time, so every member can
 * compute the secret and none stores it (io/peers/tls.h).
 *
 * The token that people copy is "vipd1:" and the base64url (RFC 4648, section 5) of these fields. Integers
 * are big-endian.
 *
 *     u64       expiry time, in Unix seconds
 *     u64       id of the cluster key
 *     32 bytes  secret
 *     u8        number of members, n
 *     n times   u8 address family (4 or 6), address, u16 port
 *     string    cluster name, with its NUL
 *     u64       id of the member that issued the invitation
 *     n times   16 bytes fingerprint
 *     bytes     the issuer's signature
 *     u32       FNV-1a checksum of all preceding bytes
 */

#include "base/addr.h"
#include "table/limits.h"

#define INVITATION_PREFIX "vipd1:"
#define INVITATION_SECRET_SIZE 32
#define INVITATION_TTL_MAX_MS 86400000u /* longest validity of an invitation */
#define INVITATION_MEMBERS_MAX 3
#define INVITATION_FINGERPRINT_SIZE 16 /* bytes in the fingerprint of a member's public key */
#define INVITATION_TEXT_MAX 448        /* buffer size for a token, including the NUL */

struct invitation
{
    char cluster[NAME_SIZE];
    uint64_t until_s; /* expiry time, in Unix seconds */
    uint64_t key;     /* id of the cluster key from which the secret is derived */
    uint8_t secret[INVITATION_SECRET_SIZE];
    unsigned n;                                      /* number of members, 1 to INVITATION_MEMBERS_MAX */
    struct endpoint members[INVITATION_MEMBERS_MAX]; /* members that the joining host contacts */
    /* A contacted member must authenticate with the key that matches its fingerprint, which is the first
     * bytes of the x coordinate of its elliptic curve public key. */
    uint8_t prints[INVITATION_MEMBERS_MAX][INVITATION_FINGERPRINT_SIZE];
    uint64_t by; /* id of the member that issued the invitation */
    /* The issuer's signature prevents a host that has only the cluster key from creating invitations. */
    uint8_t proof[PROOF_MAX];
    uint8_t proof_len; /* length of the signature */
};

/* Encodes an invitation as a token. Returns `ret`. */
const char *invitation_format(const struct invitation *invitation, char ret[INVITATION_TEXT_MAX]);

/* Decodes `text`, which must be exactly one token. Returns 0, -EINVAL if the text is not an invitation of
 * this version, or -EBADMSG if the token is truncated or corrupt. *ret is unchanged on failure. */
[[nodiscard]] int invitation_parse(const char *text, struct invitation *ret);

/* Finds and decodes the first valid token in pasted text. The token may be surrounded by other words, and be
 * interrupted by quotes, line breaks or the quotation marks of a mail. Returns 0, or an error of
 * invitation_parse(). */
[[nodiscard]] int invitation_find_in_text(const char *text, struct invitation *ret);

#endif
