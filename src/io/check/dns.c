/* Builds the query of a DNS health check, and parses the reply. */

#include "io/check/dns.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "base/big_endian.h"

#define HEADER_SIZE 12
#define ID_SIZE 2
#define FLAGS_OFFSET 2
#define QUESTION_COUNT_OFFSET 4

#define FLAG_RESPONSE 0x8000
#define OPCODE_MASK 0x7800
#define FLAG_RECURSION_DESIRED 0x0100
#define RCODE_MASK 0x000f

#define RCODE_NOERROR 0
#define RCODE_NXDOMAIN 3
#define TYPE_A 1
#define CLASS_IN 1

static const char *const RCODE_NAMES[] = {"NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED"};

void dns_build_query(const char *name, size_t name_len, uint16_t id, struct dns_query *ret)
{
    assert(name_len > 0 && name_len < DNS_MESSAGE_SIZE / 2);
    *ret = (struct dns_query){.len = HEADER_SIZE};
    big_endian_put(ret->bytes, id, ID_SIZE);
    big_endian_put(ret->bytes + FLAGS_OFFSET, FLAG_RECURSION_DESIRED, 2);
    big_endian_put(ret->bytes + QUESTION_COUNT_OFFSET, 1, 2);

    const char *end = name + name_len;
    while (name < end && *name != '.') {
        const char *dot = memchr(name, '.', (size_t)(end - name));
        size_t label_len = (size_t)((dot ? dot : end) - name);

        ret->bytes[ret->len] = (uint8_t)label_len;
        memcpy(ret->bytes + ret->len + 1, name, label_len);
        ret->len += 1 + label_len;
        name = dot ? dot + 1 : end;
    }
    ret->len++; /* The root's label is empty. */
    big_endian_put(ret->bytes + ret->len, TYPE_A, 2);
    big_endian_put(ret->bytes + ret->len + 2, CLASS_IN, 2);
    ret->len += 4;
}

/* A server may change the case of the name. The other bytes of a question are no letters. */
static bool repeats_question(const struct dns_query *query, const uint8_t *bytes, size_t len)
{
    if (len < query->len) {
        return false;
    }
    for (size_t i = HEADER_SIZE; i < query->len; i++) {
        if (tolower(bytes[i]) != tolower(query->bytes[i])) {
            return false;
        }
    }
    return true;
}

bool dns_parse_reply(const struct dns_query *query, const uint8_t *bytes, size_t len,
                     struct check_result *ret)
{
    if (len < HEADER_SIZE) {
        return false;
    }
    uint64_t flags = big_endian_get(bytes + FLAGS_OFFSET, 2);
    if (memcmp(bytes, query->bytes, ID_SIZE) != 0 ||
        (flags & (FLAG_RESPONSE | OPCODE_MASK)) != FLAG_RESPONSE) {
        return false;
    }
    unsigned rcode = flags & RCODE_MASK;
    bool has_passed = rcode == RCODE_NOERROR || rcode == RCODE_NXDOMAIN;
    /* Some servers leave the question out of a refusal. */
    if (has_passed && !repeats_question(query, bytes, len)) {
        return false;
    }
    if (rcode < countof(RCODE_NAMES)) {
        *ret = check_make_result(has_passed ? CHECK_PASSED : CHECK_DENIED, "the server replied %s",
                                 RCODE_NAMES[rcode]);
    } else {
        *ret = check_make_result(CHECK_DENIED, "the server replied with the error code %u", rcode);
    }
    return true;
}
