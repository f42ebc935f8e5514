#ifndef VIPD_BASE_ADDR_H
#define VIPD_BASE_ADDR_H

/* IP addresses, prefixes and endpoints as plain values: compared with memcmp, printed in one canonical form. */

#include "base/base.h"

#define ADDR_TEXT_MAX 46     /* "ffff:...:255.255.255.255" and the NUL */
#define PREFIX_TEXT_MAX 50   /* address, '/', "128", NUL */
#define ENDPOINT_TEXT_MAX 54 /* "[" address "]:65535" NUL */

/* family is 4, 6 or 0 (no address); an IPv4 address fills bytes[0..3], the rest is zero. IPv4-mapped IPv6 addresses
 * are normalised to IPv4 when parsed. */
struct addr
{
    uint8_t family;
    uint8_t bytes[16];
};

struct prefix
{
    struct addr addr; /* as written, host bits kept */
    uint8_t len;      /* 0..32 or 0..128 */
};

struct endpoint
{
    struct addr addr;
    uint16_t port;
};

/* Each parses the whole of text; 0, or -EINVAL with *ret untouched. prefix_parse takes "ADDR/LEN" or "ADDR" (then a
 * host prefix: 32 or 128, and *ret_explicit, if not NULL, is false). endpoint_parse takes "A.B.C.D:PORT" or
 * "[v6]:PORT", port 1..65535. */
[[nodiscard]] int addr_parse(const char *text, struct addr *ret);
[[nodiscard]] int prefix_parse(const char *text, struct prefix *ret, bool *ret_explicit);
[[nodiscard]] int endpoint_parse(const char *text, struct endpoint *ret);

/* What was meant by an IPv6 address and a port without brackets, "2001:db8::1:7400": ret is "[2001:db8::1]:7400". NULL: the last group may
 * as well belong to the address, or it is something else. */
const char *endpoint_meant(const char *text, char ret[ENDPOINT_TEXT_MAX]);

/* Each writes canonical text (RFC 5952 for IPv6) and returns buf. family 0 prints "none". */
const char *addr_format(const struct addr *addr, char buf[ADDR_TEXT_MAX]);
const char *prefix_format(const struct prefix *prefix, char buf[PREFIX_TEXT_MAX]);
const char *endpoint_format(const struct endpoint *endpoint, char buf[ENDPOINT_TEXT_MAX]);

/* The same as a text that lives as long as the caller's block. */
#define ADDR_TEXT(addr) addr_format(addr, (char[ADDR_TEXT_MAX]){0})
#define PREFIX_TEXT(prefix) prefix_format(prefix, (char[PREFIX_TEXT_MAX]){0})
#define ENDPOINT_TEXT(endpoint) endpoint_format(endpoint, (char[ENDPOINT_TEXT_MAX]){0})

bool addr_equal(const struct addr *a, const struct addr *b);
int addr_compare(const struct addr *a, const struct addr *b); /* family first, then bytes: a total order */

/* Whether addr lies within the network of prefix (same family, equal in its first len bits). */
bool prefix_contains(const struct prefix *prefix, const struct addr *addr);

/* Whether one host can be given the address: neither unspecified, loopback, multicast, limited broadcast nor IPv6
 * link-local (which would need a zone). */
bool addr_is_unicast(const struct addr *addr);

/* Whether the address, with that length, is one that a host of its network can be given: addr_is_unicast(), and neither the first
 * nor the last address of an IPv4 network (RFC 919; RFC 3021 for /31), nor the first one of an IPv6 network, which is every
 * router's (RFC 4291 2.6.1; RFC 6164 for /127). A length of 0 is no network. */
bool prefix_is_host(const struct prefix *prefix);

/* Whether it is of IPv6 and in fe80::/10. */
static inline bool addr_is_link_local(const struct addr *addr)
{
    return addr->family == 6 && addr->bytes[0] == 0xfe && (addr->bytes[1] & 0xc0) == 0x80;
}

/* A link-local address means something only together with an interface, its zone (RFC 4007). An address in fe80::/64
 * can carry a zone number in its unused bits, as febf:0:ZONE:ZONE::/64, so that it differs from the same address on
 * another interface wherever addresses are compared or hashed. addr_format() prints it without the zone, and
 * addr_parse() never returns one. A packet or a request to the kernel needs addr_without_zone(). */

/* Returns whether the address is in fe80::/64. */
bool addr_needs_zone(const struct addr *addr);
/* Returns the address's zone, or 0 if it has none. */
uint32_t addr_zone(const struct addr *addr);
/* Returns a link-local address in another zone, or without one for zone 0. Returns any other address unchanged. */
struct addr addr_with_zone(const struct addr *addr, uint32_t zone);
struct addr addr_without_zone(const struct addr *addr);

static inline bool endpoint_equal(const struct endpoint *a, const struct endpoint *b)
{
    return a->port == b->port && addr_equal(&a->addr, &b->addr);
}

/* 4 or 16. */
static inline size_t addr_size(const struct addr *addr)
{
    return addr->family == 6 ? 16 : 4;
}

/* 32 or 128. */
static inline uint8_t addr_bits(const struct addr *addr)
{
    return addr->family == 4 ? 32 : 128;
}

/* Without the bits of a host. */
static inline struct prefix prefix_network(struct prefix prefix)
{
    for (unsigned bit = prefix.len; bit < addr_bits(&prefix.addr); bit++) {
        prefix.addr.bytes[bit / 8] &= (uint8_t)~(0x80u >> bit % 8);
    }
    return prefix;
}

/* Whether it has room for other addresses than its own. */
static inline bool prefix_is_subnet(const struct prefix *prefix)
{
    return prefix->len < addr_bits(&prefix->addr);
}

#endif
