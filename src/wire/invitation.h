#ifndef VIPD_WIRE_INVITATION_H
#define VIPD_WIRE_INVITATION_H

/* With an invitation, a host that does not have the cluster's key may ask a member to add it, and nothing else, until a certain time. Its secret
 * is derived from the key and that time, so every member can calculate it, and none stores it (io/peers/tls.h). The token that people copy
 * ("vipd1:...") is the base64url (RFC 4648, 5) of
 *
 *     u64 until (Unix s) | u64 id of the key | 32 bytes secret | u8 n | n members: u8 4 or 6, address, u16 port |
 *     the cluster's name | 0, u64 id of the member that made it, 16 bytes for each member, its proof | u32 FNV-1a of all that
 *
 * numbers big endian; the member and its proof are there since format 2 (table/format.h), the bytes for each member since format 4: they are
 * there where more follows than the longest proof. */

#include "base/addr.h"
#include "table/limits.h"

#define INVITATION_PREFIX "vipd1:"
#define INVITATION_SECRET_SIZE 32
#define INVITATION_TTL_MAX_MS 86400000u /* for which one is good */
#define INVITATION_MEMBERS_MAX 3
#define INVITATION_PRINT_SIZE 16
#define INVITATION_TEXT_MAX 448 /* with its NUL */

struct invitation
{
    char cluster[NAME_SIZE];
    uint64_t until_s; /* Unix time at which it ends */
    uint64_t key;     /* the id of the cluster's key that it was made of */
    uint8_t secret[INVITATION_SECRET_SIZE];
    unsigned n; /* 1..INVITATION_MEMBERS_MAX */
    struct endpoint members[INVITATION_MEMBERS_MAX]; /* whom to ask */
    bool proves; /* the members are known by their prints: only who has the credential can answer as one */
    uint8_t prints[INVITATION_MEMBERS_MAX][INVITATION_PRINT_SIZE]; /* of the first coordinate of its public key */
    uint64_t by;              /* id of the member that made it, 0 = it does not say */
    uint8_t proof[PROOF_MAX]; /* ... and that member's signature: who has only the cluster's key makes none */
    uint8_t proof_len;        /* 0 where `by` is */
};

/* Writes the word; returns ret. */
const char *invitation_format(const struct invitation *invitation, char ret[INVITATION_TEXT_MAX]);

/* Of the whole text. -EINVAL: it is no invitation, or one of another version; -EBADMSG: it is incomplete or was changed.
 * *ret is untouched on failure. */
NODISCARD int invitation_parse(const char *text, struct invitation *ret);

/* The first one in a text that people pasted: with quotes, breaks or marks of a mail in it, and other words around. As invitation_parse(). */
NODISCARD int invitation_find(const char *text, struct invitation *ret);

#endif
