#include "base/addr.h"
#include "base/big_endian.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

/* ::ffff:0:0/96, RFC 4291 section 2.5.5.2 */
static const uint8_t MAPPED[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

#define MAPPED_BITS 96

/* A decimal number without sign, blanks or leading zeros, 0..max, that is the whole of text. */
static int parse_number(const char *text, unsigned max, unsigned *ret)
{
    unsigned value = 0;

    if (text[0] == '\0' || (text[0] == '0' && text[1] != '\0')) {
        return -EINVAL;
    }
    for (const char *c = text; *c != '\0'; c++) {
        if (*c < '0' || *c > '9') {
            return -EINVAL;
        }
        value = value * 10 + (unsigned)(*c - '0');
        if (value > max) {
            return -EINVAL;
        }
    }
    *ret = value;
    return 0;
}

/* The length that a netmask says: 24 of 255.255.255.0, which ip(8) takes, too. */
static int parse_mask(const char *text, unsigned *ret)
{
    uint8_t bytes[4];

    if (inet_pton(AF_INET, text, bytes) != 1) {
        return -EINVAL;
    }
    uint32_t mask = (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 | bytes[3];
    if (mask == 0 || (~mask & (~mask + 1)) != 0) {
        return -EINVAL;
    }
    *ret = (unsigned)__builtin_popcount(mask);
    return 0;
}

/* *ret_mapped: the text was an IPv4-mapped IPv6 address, so that a prefix length counts from its 96th bit. */
static int parse_address(const char *text, struct addr *ret, bool *ret_mapped)
{
    struct addr addr = {0};
    uint8_t bytes[16];

    *ret_mapped = false;
    if (inet_pton(AF_INET, text, addr.bytes) == 1) {
        addr.family = 4;
    } else if (inet_pton(AF_INET6, text, bytes) != 1) {
        return -EINVAL;
    } else if (memcmp(bytes, MAPPED, sizeof(MAPPED)) == 0) {
        addr.family = 4;
        memcpy(addr.bytes, bytes + sizeof(MAPPED), 4);
        *ret_mapped = true;
    } else {
        addr.family = 6;
        memcpy(addr.bytes, bytes, sizeof(bytes));
    }
    if (addr_zone(&addr) != 0) {
        return -EINVAL; /* RFC 4291, 2.5.6: these bits of a link-local address are zero. */
    }
    *ret = addr;
    return 0;
}

int addr_parse(const char *text, struct addr *ret)
{
    bool mapped;

    return parse_address(text, ret, &mapped);
}

int prefix_parse(const char *text, struct prefix *ret, bool *ret_explicit)
{
    char part[PREFIX_TEXT_MAX];
    struct addr addr;
    bool mapped;
    unsigned len = 0;
    size_t size = strlen(text);
    char *slash;

    if (size >= sizeof(part)) {
        return -EINVAL;
    }
    memcpy(part, text, size + 1);
    slash = strchr(part, '/');
    if (slash != NULL) {
        *slash = '\0';
    }
    if (parse_address(part, &addr, &mapped) != 0) {
        return -EINVAL;
    }
    if (slash == NULL) {
        len = addr_bits(&addr);
    } else if (addr.family == 4 && !mapped && parse_mask(slash + 1, &len) == 0) {
        /* it has its length */
    } else if (parse_number(slash + 1, mapped ? 128 : addr_bits(&addr), &len) != 0) {
        return -EINVAL;
    } else if (mapped) {
        if (len < MAPPED_BITS) {
            return -EINVAL;
        }
        len -= MAPPED_BITS;
    }
    ret->addr = addr;
    ret->len = (uint8_t)len;
    if (ret_explicit != NULL) {
        *ret_explicit = slash != NULL;
    }
    return 0;
}

int endpoint_parse(const char *text, struct endpoint *ret)
{
    char part[ENDPOINT_TEXT_MAX];
    struct addr addr;
    unsigned port;
    size_t size = strlen(text);
    bool bracketed = text[0] == '[';
    char *host = bracketed ? part + 1 : part;
    char *colon;

    if (size >= sizeof(part)) {
        return -EINVAL;
    }
    memcpy(part, text, size + 1);
    colon = strrchr(part, ':');
    if (colon == NULL || (bracketed && colon[-1] != ']')) {
        return -EINVAL;
    }
    if (parse_number(colon + 1, UINT16_MAX, &port) != 0 || port == 0) {
        return -EINVAL;
    }
    colon[bracketed ? -1 : 0] = '\0';
    /* Without brackets the last group of an IPv6 address would pass for a port. */
    if ((strchr(host, ':') != NULL) != bracketed || addr_parse(host, &addr) != 0) {
        return -EINVAL;
    }
    memset(ret, 0, sizeof(*ret)); /* the padding too: endpoints are compared with memcmp */
    ret->addr = addr;
    ret->port = (uint16_t)port;
    return 0;
}

#define PORT_DIGITS 4 /* that a last group has which is taken for a port: the groups of people's addresses are shorter, or have letters */

const char *endpoint_meant(const char *text, char ret[ENDPOINT_TEXT_MAX])
{
    char host[ENDPOINT_TEXT_MAX];
    struct endpoint endpoint = {0};
    const char *colon = strrchr(text, ':');
    unsigned port;

    if (colon == NULL || strchr(text, ':') == colon || strlen(text) >= sizeof(host) || strlen(colon + 1) < PORT_DIGITS ||
        parse_number(colon + 1, UINT16_MAX, &port) != 0 || port == 0) {
        return NULL;
    }
    memcpy(host, text, (size_t)(colon - text));
    host[colon - text] = '\0';
    if (addr_parse(host, &endpoint.addr) != 0 || endpoint.addr.family != 6) {
        return NULL;
    }
    endpoint.port = (uint16_t)port;
    return endpoint_format(&endpoint, ret);
}

const char *addr_format(const struct addr *addr, char buf[ADDR_TEXT_MAX])
{
    const struct addr plain = addr_without_zone(addr);

    if (addr->family == 4 || addr->family == 6) {
        inet_ntop(addr->family == 4 ? AF_INET : AF_INET6, plain.bytes, buf, ADDR_TEXT_MAX); /* The buffer fits any address. */
    } else {
        snprintf(buf, ADDR_TEXT_MAX, "none");
    }
    return buf;
}

const char *prefix_format(const struct prefix *prefix, char buf[PREFIX_TEXT_MAX])
{
    char text[ADDR_TEXT_MAX];

    addr_format(&prefix->addr, text);
    if (prefix->addr.family == 0) {
        snprintf(buf, PREFIX_TEXT_MAX, "%s", text);
    } else {
        snprintf(buf, PREFIX_TEXT_MAX, "%s/%u", text, prefix->len);
    }
    return buf;
}

const char *endpoint_format(const struct endpoint *endpoint, char buf[ENDPOINT_TEXT_MAX])
{
    char text[ADDR_TEXT_MAX];

    addr_format(&endpoint->addr, text);
    if (endpoint->addr.family == 6) {
        snprintf(buf, ENDPOINT_TEXT_MAX, "[%s]:%u", text, endpoint->port);
    } else if (endpoint->addr.family == 4) {
        snprintf(buf, ENDPOINT_TEXT_MAX, "%s:%u", text, endpoint->port);
    } else {
        snprintf(buf, ENDPOINT_TEXT_MAX, "%s", text);
    }
    return buf;
}

int addr_compare(const struct addr *a, const struct addr *b)
{
    if (a->family != b->family) {
        return a->family < b->family ? -1 : 1;
    }
    return memcmp(a->bytes, b->bytes, sizeof(a->bytes));
}

bool addr_equal(const struct addr *a, const struct addr *b)
{
    return a->family == b->family && memcmp(a->bytes, b->bytes, sizeof(a->bytes)) == 0; /* The compiler inlines a test for equality. */
}

bool prefix_contains(const struct prefix *prefix, const struct addr *addr)
{
    const struct addr *network = &prefix->addr;
    size_t whole = prefix->len / 8;
    unsigned rest = prefix->len % 8;

    if (network->family == 0 || network->family != addr->family || prefix->len > addr_bits(network)) {
        return false;
    }
    if (memcmp(network->bytes, addr->bytes, whole) != 0) {
        return false;
    }
    return rest == 0 || ((network->bytes[whole] ^ addr->bytes[whole]) >> (8 - rest)) == 0;
}

#define ZONE_OFFSET 4
#define ZONE_BYTES 4

static const uint8_t LINK_LOCAL_PREFIX[ZONE_OFFSET + ZONE_BYTES] = {0xfe, 0x80};
static const uint8_t ZONED_PREFIX[ZONE_OFFSET] = {0xfe, 0xbf}; /* fence.bpf.c builds the same form. */

bool addr_needs_zone(const struct addr *addr)
{
    return addr->family == 6 && memcmp(addr->bytes, LINK_LOCAL_PREFIX, sizeof LINK_LOCAL_PREFIX) == 0;
}

uint32_t addr_zone(const struct addr *addr)
{
    if (addr->family != 6 || memcmp(addr->bytes, ZONED_PREFIX, sizeof ZONED_PREFIX) != 0) {
        return 0;
    }
    return (uint32_t)big_endian_get(addr->bytes + ZONE_OFFSET, ZONE_BYTES);
}

struct addr addr_with_zone(const struct addr *addr, uint32_t zone)
{
    struct addr result = *addr;

    if (!addr_needs_zone(addr) && addr_zone(addr) == 0) {
        return result;
    }
    memcpy(result.bytes, LINK_LOCAL_PREFIX, sizeof LINK_LOCAL_PREFIX);
    if (zone != 0) {
        memcpy(result.bytes, ZONED_PREFIX, sizeof ZONED_PREFIX);
        big_endian_put(result.bytes + ZONE_OFFSET, zone, ZONE_BYTES);
    }
    return result;
}

struct addr addr_without_zone(const struct addr *addr)
{
    return addr_with_zone(addr, 0);
}

static bool is_unicast_ipv4(const uint8_t bytes[4])
{
    static const uint8_t broadcast[4] = {255, 255, 255, 255};

    /* 0.0.0.0/8 is "this network", RFC 1122 section 3.2.1.3: never another host's address. */
    return bytes[0] != 0 && bytes[0] != 127 && (bytes[0] & 0xf0) != 0xe0 && memcmp(bytes, broadcast, 4) != 0;
}

static bool is_unicast_ipv6(const uint8_t bytes[16])
{
    static const uint8_t zero[15] = {0};
    bool unspecified_or_loopback = memcmp(bytes, zero, sizeof(zero)) == 0 && bytes[15] <= 1;
    bool multicast = bytes[0] == 0xff;
    bool link_local = bytes[0] == 0xfe && (bytes[1] & 0xc0) == 0x80;
    bool mapped = memcmp(bytes, MAPPED, sizeof(MAPPED)) == 0; /* not normalised, so not from addr_parse */

    return !unspecified_or_loopback && !multicast && !link_local && !mapped;
}

bool addr_is_unicast(const struct addr *addr)
{
    if (addr->family == 4) {
        return is_unicast_ipv4(addr->bytes);
    }
    return addr->family == 6 && is_unicast_ipv6(addr->bytes);
}

/* The bits behind the length: whether all are zero, and whether all are one. */
static void host_bits(const struct prefix *prefix, bool *ret_zero, bool *ret_one)
{
    *ret_zero = *ret_one = true;
    for (unsigned bit = prefix->len; bit < addr_bits(&prefix->addr); bit++) {
        bool on = prefix->addr.bytes[bit / 8] >> (7 - bit % 8) & 1;
        if (on) {
            *ret_zero = false;
        } else {
            *ret_one = false;
        }
    }
}

bool prefix_is_host(const struct prefix *prefix)
{
    bool zero, one;

    if (!addr_is_unicast(&prefix->addr) || prefix->len == 0) {
        return false;
    }
    if (prefix->len + 2 > addr_bits(&prefix->addr)) {
        return true;
    }
    host_bits(prefix, &zero, &one);
    return !zero && (prefix->addr.family == 6 || !one);
}
