/* Conversion between struct invitation and its token. invitation.h describes the format. */

#include "wire/invitation.h"

#include <errno.h>
#include <string.h>

#include "base/base64.h"
#include "base/big_endian.h"
#include "base/fnv.h"

#define PREFIX_LEN (sizeof INVITATION_PREFIX - 1)
#define HEADER_SIZE (8 + 8 + INVITATION_SECRET_SIZE + 1) /* expiry, key id, secret and number of members */
#define MEMBER_SIZE_MIN (1 + 4 + 2)                      /* family, IPv4 address and port */
#define MEMBER_SIZE_MAX (1 + 16 + 2)                     /* family, IPv6 address and port */
#define ISSUER_SIZE (1 + 8) /* the NUL after the cluster name, and the issuer's id */
#define CHECKSUM_SIZE 4
#define ENCODED_SIZE_MAX                                                                                     \
    (HEADER_SIZE + INVITATION_MEMBERS_MAX * MEMBER_SIZE_MAX + NAME_MAX_LEN + ISSUER_SIZE +                   \
     INVITATION_MEMBERS_MAX * INVITATION_FINGERPRINT_SIZE + PROOF_MAX + CHECKSUM_SIZE)
static_assert(PREFIX_LEN + BASE64_ENCODED_SIZE(ENCODED_SIZE_MAX) <= INVITATION_TEXT_MAX,
              "the longest invitation fits");

/* Encodes a member's address and port at `at`. Returns the position after them. */
static uint8_t *encode_member_endpoint(uint8_t *at, const struct endpoint *member)
{
    size_t address_size = member->addr.family == 4 ? 4 : 16;

    at = big_endian_put(at, member->addr.family, 1);
    memcpy(at, member->addr.bytes, address_size);
    at += address_size;
    return big_endian_put(at, member->port, 2);
}

/* Encodes the issuer's id, the members' fingerprints and the signature. Returns the position after them. */
static uint8_t *encode_issuer_section(uint8_t *at, const struct invitation *invitation)
{
    at = big_endian_put(at, 0, 1);
    at = big_endian_put(at, invitation->by, 8);
    for (unsigned i = 0; i < invitation->n; i++) {
        memcpy(at, invitation->prints[i], INVITATION_FINGERPRINT_SIZE);
        at += INVITATION_FINGERPRINT_SIZE;
    }
    memcpy(at, invitation->proof, invitation->proof_len);
    return at + invitation->proof_len;
}

const char *invitation_format(const struct invitation *invitation, char ret[INVITATION_TEXT_MAX])
{
    uint8_t bytes[ENCODED_SIZE_MAX];
    uint8_t *at = bytes;
    size_t name_len = strnlen(invitation->cluster, NAME_MAX_LEN);

    at = big_endian_put(at, invitation->until_s, 8);
    at = big_endian_put(at, invitation->key, 8);
    memcpy(at, invitation->secret, INVITATION_SECRET_SIZE);
    at += INVITATION_SECRET_SIZE;
    at = big_endian_put(at, invitation->n, 1);
    for (unsigned i = 0; i < invitation->n && i < INVITATION_MEMBERS_MAX; i++) {
        at = encode_member_endpoint(at, &invitation->members[i]);
    }
    memcpy(at, invitation->cluster, name_len);
    at += name_len;
    at = encode_issuer_section(at, invitation);
    at = big_endian_put(at, fnv32_hash(bytes, (size_t)(at - bytes)), CHECKSUM_SIZE);

    memcpy(ret, INVITATION_PREFIX, PREFIX_LEN);
    base64_url_encode(bytes, (size_t)(at - bytes), ret + PREFIX_LEN);
    return ret;
}

/* Decodes a member's address and port at *at, and advances *at. Returns false if they are truncated or
 * invalid. */
static bool decode_member_endpoint(const uint8_t **at, const uint8_t *end, struct endpoint *ret)
{
    if (end - *at < MEMBER_SIZE_MIN) {
        return false;
    }
    ret->addr.family = (uint8_t)big_endian_consume(at, 1);
    if (ret->addr.family != 4 && ret->addr.family != 6) {
        return false;
    }

    size_t address_size = ret->addr.family == 4 ? 4 : 16;
    if ((size_t)(end - *at) < address_size + 2) {
        return false;
    }
    memcpy(ret->addr.bytes, *at, address_size);
    *at += address_size;
    ret->port = (uint16_t)big_endian_consume(at, 2);
    return ret->port != 0;
}

/* Decodes the fields after the cluster name: the issuer's id, the members' fingerprints and the
 * signature. Returns false if they are invalid. */
static bool decode_issuer_section(const uint8_t *at, const uint8_t *end, struct invitation *ret)
{
    size_t size = (size_t)(end - at);
    size_t fingerprints_size = ret->n * INVITATION_FINGERPRINT_SIZE;

    if (size <= ISSUER_SIZE + fingerprints_size) {
        return false;
    }
    if (size > ISSUER_SIZE + fingerprints_size + PROOF_MAX) {
        return false;
    }
    at++; /* Skip the NUL that ends the cluster name. */
    ret->by = big_endian_consume(&at, 8);
    memcpy(ret->prints, at, fingerprints_size);
    at += fingerprints_size;
    ret->proof_len = (uint8_t)(end - at);
    memcpy(ret->proof, at, ret->proof_len);
    return ret->by != 0;
}

int invitation_parse(const char *text, struct invitation *ret)
{
    uint8_t bytes[ENCODED_SIZE_MAX];
    size_t len;
    struct invitation invitation = {0};

    if (strncmp(text, INVITATION_PREFIX, PREFIX_LEN) != 0) {
        return -EINVAL;
    }
    if (base64_url_decode(text + PREFIX_LEN, bytes, sizeof bytes, &len) < 0) {
        return -EBADMSG;
    }
    if (len <= HEADER_SIZE + CHECKSUM_SIZE) {
        return -EBADMSG;
    }

    const uint8_t *at = bytes;
    const uint8_t *end = bytes + len - CHECKSUM_SIZE;

    if (big_endian_get(end, CHECKSUM_SIZE) != fnv32_hash(bytes, len - CHECKSUM_SIZE)) {
        return -EBADMSG;
    }
    invitation.until_s = big_endian_consume(&at, 8);
    invitation.key = big_endian_consume(&at, 8);
    memcpy(invitation.secret, at, INVITATION_SECRET_SIZE);
    at += INVITATION_SECRET_SIZE;
    invitation.n = (unsigned)big_endian_consume(&at, 1);
    if (invitation.n < 1 || invitation.n > INVITATION_MEMBERS_MAX) {
        return -EBADMSG;
    }
    FOR_FIRST(member, invitation.members, invitation.n) {
        if (!decode_member_endpoint(&at, end, member)) {
            return -EBADMSG;
        }
    }

    size_t name_len = strnlen((const char *)at, (size_t)(end - at));
    if (name_len < 1 || name_len > NAME_MAX_LEN) {
        return -EBADMSG;
    }
    memcpy(invitation.cluster, at, name_len);
    if (!decode_issuer_section(at + name_len, end, &invitation)) {
        return -EBADMSG;
    }
    *ret = invitation;
    return 0;
}

/*
 * Reassembles a token that is interrupted by other characters, such as line breaks or quotes. `text` starts
 * after the token's prefix. Runs of base64url digits are joined until the checksum shows that the token is
 * complete. Returns 0 or -EBADMSG.
 */
static int parse_fragmented_token(const char *text, struct invitation *ret)
{
    char token[INVITATION_TEXT_MAX] = INVITATION_PREFIX;
    size_t len = PREFIX_LEN;
    int err = -EBADMSG;

    while (*text != '\0') {
        size_t n_digits = strspn(text, BASE64_URL_ALPHABET);
        if (n_digits >= sizeof token - len) {
            break;
        }
        memcpy(token + len, text, n_digits);
        len += n_digits;
        token[len] = '\0';
        err = invitation_parse(token, ret);
        if (err == 0) {
            break;
        }
        text += n_digits;
        text += strcspn(text, BASE64_URL_ALPHABET);
    }
    explicit_bzero(token, sizeof token);
    return err;
}

int invitation_find_in_text(const char *text, struct invitation *ret)
{
    int err = -EINVAL;
    const char *prefix = strstr(text, INVITATION_PREFIX);

    while (prefix != NULL) {
        err = parse_fragmented_token(prefix + PREFIX_LEN, ret);
        if (err == 0) {
            return 0;
        }
        prefix = strstr(prefix + PREFIX_LEN, INVITATION_PREFIX);
    }
    return err;
}
