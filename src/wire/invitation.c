#include "base/fnv.h"
#include "wire/invitation.h"

#include "base/big_endian.h"

#define FIXED (8 + 8 + INVITATION_SECRET_SIZE + 1)
#define MEMBER_MAX (1 + 16 + 2)
#define SUM_SIZE 4
#define BY_SIZE (1 + 8)
#define BYTES_MAX (FIXED + INVITATION_MEMBERS_MAX * MEMBER_MAX + NAME_MAX_LEN + BY_SIZE + INVITATION_MEMBERS_MAX * INVITATION_PRINT_SIZE + PROOF_MAX + SUM_SIZE)
_Static_assert(sizeof INVITATION_PREFIX + (BYTES_MAX * 4 + 2) / 3 <= INVITATION_TEXT_MAX, "the longest invitation fits");

static const char DIGITS[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

const char *invitation_format(const struct invitation *invitation, char ret[INVITATION_TEXT_MAX])
{
    uint8_t bytes[BYTES_MAX + 2], *at = bytes;
    size_t name = strnlen(invitation->cluster, NAME_MAX_LEN);
    char *text = ret + sizeof INVITATION_PREFIX - 1;

    at = big_endian_put(at, invitation->until_s, 8);
    at = big_endian_put(at, invitation->key, 8);
    memcpy(at, invitation->secret, INVITATION_SECRET_SIZE);
    at += INVITATION_SECRET_SIZE;
    at = big_endian_put(at, invitation->n, 1);
    for (unsigned i = 0; i < invitation->n && i < INVITATION_MEMBERS_MAX; i++) {
        const struct endpoint *member = &invitation->members[i];
        size_t size = member->addr.family == 4 ? 4 : 16;
        at = big_endian_put(at, member->addr.family, 1);
        memcpy(at, member->addr.bytes, size);
        at += size;
        at = big_endian_put(at, member->port, 2);
    }
    memcpy(at, invitation->cluster, name);
    at += name;
    if (invitation->proof_len > 0) {
        at = big_endian_put(at, 0, 1);
        at = big_endian_put(at, invitation->by, 8);
        for (unsigned i = 0; invitation->proves && i < invitation->n; i++, at += INVITATION_PRINT_SIZE) {
            memcpy(at, invitation->prints[i], INVITATION_PRINT_SIZE);
        }
        memcpy(at, invitation->proof, invitation->proof_len);
        at += invitation->proof_len;
    }
    at = big_endian_put(at, fnv32_hash(bytes, (size_t)(at - bytes)), SUM_SIZE);
    size_t len = (size_t)(at - bytes);
    at[0] = at[1] = 0;
    memcpy(ret, INVITATION_PREFIX, sizeof INVITATION_PREFIX);
    for (size_t i = 0; i < len; i += 3) {
        uint32_t three = (uint32_t)bytes[i] << 16 | (uint32_t)bytes[i + 1] << 8 | bytes[i + 2];
        for (unsigned k = 0; k < 4 && i + k <= len; k++) {
            *text++ = DIGITS[three >> (18 - 6 * k) & 63];
        }
    }
    *text = '\0';
    return ret;
}

/* The bytes that the digits stand for; 0: there is something else among them, or they are none that format() writes. */
static size_t decode(const char *text, uint8_t ret[BYTES_MAX])
{
    uint32_t bits = 0;
    unsigned n_bits = 0;
    size_t len = 0;

    for (; *text != '\0'; text++) {
        const char *digit = strchr(DIGITS, *text);
        if (digit == NULL) {
            return 0;
        }
        bits = bits << 6 | (uint32_t)(digit - DIGITS);
        n_bits += 6;
        if (n_bits >= 8) {
            if (len == BYTES_MAX) {
                return 0;
            }
            n_bits -= 8;
            ret[len++] = (uint8_t)(bits >> n_bits);
        }
    }
    return n_bits == 6 || (bits & ((1u << n_bits) - 1)) != 0 ? 0 : len;
}

static bool read_member(const uint8_t **at, const uint8_t *end, struct endpoint *ret)
{
    if (end - *at < 1 + 4 + 2) {
        return false;
    }
    ret->addr.family = (uint8_t)big_endian_take(at, 1);
    size_t size = ret->addr.family == 4 ? 4 : 16;
    if ((ret->addr.family != 4 && ret->addr.family != 6) || (size_t)(end - *at) < size + 2) {
        return false;
    }
    memcpy(ret->addr.bytes, *at, size);
    *at += size;
    ret->port = (uint16_t)big_endian_take(at, 2);
    return ret->port != 0;
}

/* Behind the cluster's name: nothing, or who made it. */
static bool read_maker(const uint8_t *at, const uint8_t *end, struct invitation *ret)
{
    if (at == end) {
        return true;
    }
    ret->proves = end - at > BY_SIZE + PROOF_MAX;
    size_t prints = ret->proves ? ret->n * INVITATION_PRINT_SIZE : 0;
    if (end - at <= BY_SIZE || (size_t)(end - at) > BY_SIZE + prints + PROOF_MAX) {
        return false;
    }
    at++;
    ret->by = big_endian_take(&at, 8);
    memcpy(ret->prints, at, prints);
    at += prints;
    ret->proof_len = (uint8_t)(end - at);
    memcpy(ret->proof, at, ret->proof_len);
    return ret->by != 0;
}

int invitation_parse(const char *text, struct invitation *ret)
{
    uint8_t bytes[BYTES_MAX];
    const uint8_t *at = bytes;
    struct invitation invitation = {0};

    if (strncmp(text, INVITATION_PREFIX, sizeof INVITATION_PREFIX - 1) != 0) {
        return -EINVAL;
    }
    size_t len = decode(text + sizeof INVITATION_PREFIX - 1, bytes);
    if (len <= FIXED + SUM_SIZE) {
        return -EBADMSG;
    }
    const uint8_t *end = bytes + len - SUM_SIZE, *told = end;
    if (big_endian_take(&told, SUM_SIZE) != fnv32_hash(bytes, len - SUM_SIZE)) {
        return -EBADMSG;
    }
    invitation.until_s = big_endian_take(&at, 8);
    invitation.key = big_endian_take(&at, 8);
    memcpy(invitation.secret, at, INVITATION_SECRET_SIZE);
    at += INVITATION_SECRET_SIZE;
    invitation.n = (unsigned)big_endian_take(&at, 1);
    if (invitation.n < 1 || invitation.n > INVITATION_MEMBERS_MAX) {
        return -EBADMSG;
    }
    FOR_FIRST(member, invitation.members, invitation.n) {
        if (!read_member(&at, end, member)) {
            return -EBADMSG;
        }
    }
    size_t name = strnlen((const char *)at, (size_t)(end - at));
    if (name < 1 || name > NAME_MAX_LEN || !read_maker(at + name, end, &invitation)) {
        return -EBADMSG;
    }
    memcpy(invitation.cluster, at, name);
    *ret = invitation;
    return 0;
}

/* Whatever is no digit is left out; the sum tells when the word is whole. */
static int gather(const char *text, struct invitation *ret)
{
    char word[INVITATION_TEXT_MAX] = INVITATION_PREFIX;
    size_t len = sizeof INVITATION_PREFIX - 1;
    int rv = -EBADMSG;

    while (rv && *text != '\0') {
        size_t n = strspn(text, DIGITS);
        if (n >= sizeof word - len) {
            break;
        }
        memcpy(word + len, text, n);
        len += n;
        word[len] = '\0';
        rv = invitation_parse(word, ret);
        text += n + strcspn(text + n, DIGITS);
    }
    explicit_bzero(word, sizeof word);
    return rv;
}

int invitation_find(const char *text, struct invitation *ret)
{
    int rv = -EINVAL;

    while (rv && (text = strstr(text, INVITATION_PREFIX)) != NULL) {
        text += sizeof INVITATION_PREFIX - 1;
        rv = gather(text, ret);
    }
    return rv;
}
