#include "wire/arp_nd.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/probe_mark.h"
#include "wire/checksum.h"

#define ETH_HEADER 14u
#define ETH_MINIMUM 60u /* without the checksum */
#define VLAN_HEADER 4u
#define VLAN_TAGS_MAX 2
#define ETHERTYPE_ARP 0x0806u
#define ETHERTYPE_IPV6 0x86ddu
#define ETHERTYPE_8021Q 0x8100u
#define ETHERTYPE_8021AD 0x88a8u

#define ARP_SIZE 28u /* of IPv4 over Ethernet */
#define ARP_MARK_SIZE 4u
#define ARP_REQUEST 1u
#define ARP_REPLY 2u

#define IPV6_HEADER 40u
#define IPV6_NEXT_ICMP 58u
#define ND_HEADER 24u /* type, code, checksum, flags or reserved, target */
#define ND_SOLICITATION 135u
#define ND_ADVERTISEMENT 136u
#define ND_OPTION_SOURCE 1u
#define ND_OPTION_TARGET 2u
#define ND_OPTION_PAYLOAD 253u /* RFC 4727 reserves this type for experiments. */
#define ND_OPTION_HEADER 2u
#define ND_OPTION_UNIT 8u
#define ND_ROUTER 0x80u
#define ND_SOLICITED 0x40u
#define ND_OVERRIDE 0x20u
#define ND_HOP_LIMIT 255u

static const uint8_t all_nodes[16] = {0xff, 0x02, [15] = 0x01};
static const uint8_t solicited_node[13] = {0xff, 0x02, [11] = 0x01, [12] = 0xff};
static const uint8_t unspecified[16];

static unsigned get16(const uint8_t *at)
{
    return (unsigned)at[0] << 8 | at[1];
}

static uint32_t get32(const uint8_t *at)
{
    return (uint32_t)get16(at) << 16 | get16(at + 2);
}

static void put16(uint8_t *at, unsigned value)
{
    at[0] = (uint8_t)(value >> 8);
    at[1] = (uint8_t)value;
}

static struct addr address_of(uint8_t family, const uint8_t *bytes)
{
    struct addr address = {0};
    size_t size = family == 4 ? 4 : 16;
    if (memcmp(bytes, unspecified, size) != 0) {
        address.family = family;
        memcpy(address.bytes, bytes, size);
    }
    return address;
}

static int parse_arp(const uint8_t *arp, size_t size, struct arp_nd *message)
{
    if (size < 8) {
        return -EBADMSG;
    }
    unsigned operation = get16(arp + 6);
    if (get16(arp) != 1 || get16(arp + 2) != 0x0800 || arp[4] != ARP_ND_MAC_SIZE || arp[5] != 4 ||
        (operation != ARP_REQUEST && operation != ARP_REPLY)) {
        return ARP_ND_OTHER;
    }
    if (size < ARP_SIZE) {
        return -EBADMSG;
    }
    message->kind = operation == ARP_REQUEST ? ARP_ND_ARP_REQUEST : ARP_ND_ARP_REPLY;
    memcpy(message->mac, arp + 8, ARP_ND_MAC_SIZE);
    message->sender = address_of(4, arp + 14);
    message->target = address_of(4, arp + 24);
    if (operation == ARP_REQUEST && size >= ARP_SIZE + ARP_MARK_SIZE) {
        uint32_t mark = get32(arp + ARP_SIZE);
        message->is_marked = mark == PROBE_MARK_PADDING || mark == PROBE_MARK_PADDING_OF_LAST_RESORT;
    }
    if (message->is_marked) {
        message->payload = arp + ARP_SIZE + ARP_MARK_SIZE;
        message->payload_size = size - ARP_SIZE - ARP_MARK_SIZE;
    }
    return 0;
}

/* Finds the link-layer option of the wanted type; options of other types are ignored, as RFC 4861 4.6 asks. */
static int parse_options(const uint8_t *options, size_t size, unsigned wanted, struct arp_nd *message, bool *ret_found)
{
    bool found = false;
    while (size > 0) {
        if (size < 2) {
            return -EBADMSG;
        }
        if (options[1] == 0) {
            return -EBADMSG;
        }
        if ((size_t)options[1] * ND_OPTION_UNIT > size) {
            return -EBADMSG;
        }
        if (options[0] == wanted && options[1] == 1 && !found) {
            memcpy(message->mac, options + 2, ARP_ND_MAC_SIZE);
            found = true;
        }
        if (options[0] == ND_OPTION_PAYLOAD) {
            message->payload = options + ND_OPTION_HEADER;
            message->payload_size = (size_t)options[1] * ND_OPTION_UNIT - ND_OPTION_HEADER;
        }
        size -= (size_t)options[1] * ND_OPTION_UNIT;
        options += (size_t)options[1] * ND_OPTION_UNIT;
    }
    *ret_found = found;
    return 0;
}

static int parse_nd_body(const uint8_t *ip, const uint8_t *nd, size_t size, struct arp_nd *message)
{
    if (size < ND_HEADER) {
        return -EBADMSG;
    }
    const uint8_t *source = ip + 8, *destination = ip + 24, *target = nd + 8;
    if (ip[7] != ND_HOP_LIMIT || nd[1] != 0 || target[0] == 0xff) {
        return -EBADMSG;
    }
    if (checksum_with_addresses(source, destination, IPV6_NEXT_ICMP, nd, size) != 0) {
        return -EBADMSG;
    }
    bool solicitation = nd[0] == ND_SOLICITATION;
    message->kind = solicitation ? ARP_ND_SOLICITATION : ARP_ND_ADVERTISEMENT;
    message->sender = address_of(6, source);
    message->target = address_of(6, target);
    memcpy(message->mac, message->from, ARP_ND_MAC_SIZE);
    bool option = false;
    int err = parse_options(nd + ND_HEADER, size - ND_HEADER, solicitation ? ND_OPTION_SOURCE : ND_OPTION_TARGET,
                            message, &option);
    if (err < 0) {
        return err;
    }
    if (solicitation) {
        bool duplicate_detection = message->sender.family == 0;
        bool to_group = memcmp(destination, solicited_node, sizeof(solicited_node)) == 0;
        uint32_t mark = get32(ip) & PROBE_MARK_LABEL_MASK;
        message->is_marked = mark == PROBE_MARK_LABEL || mark == PROBE_MARK_LABEL_OF_LAST_RESORT;
        return duplicate_detection && (option || !to_group) ? -EBADMSG : 0;
    }
    message->router = (nd[4] & ND_ROUTER) != 0;
    message->solicited = (nd[4] & ND_SOLICITED) != 0;
    message->override = (nd[4] & ND_OVERRIDE) != 0;
    return destination[0] == 0xff && message->solicited ? -EBADMSG : 0;
}

static int parse_ipv6(const uint8_t *ip, size_t size, struct arp_nd *message)
{
    if (size < IPV6_HEADER) {
        return -EBADMSG;
    }
    if (ip[0] >> 4 != 6 || ip[6] != IPV6_NEXT_ICMP) {
        return ARP_ND_OTHER;
    }
    size_t payload = get16(ip + 4);
    if (payload > size - IPV6_HEADER) {
        return -EBADMSG;
    }
    if (payload == 0) {
        return -EBADMSG;
    }
    const uint8_t *nd = ip + IPV6_HEADER;
    if (nd[0] != ND_SOLICITATION && nd[0] != ND_ADVERTISEMENT) {
        return ARP_ND_OTHER;
    }
    return parse_nd_body(ip, nd, payload, message);
}

int arp_nd_parse(const uint8_t *frame, size_t size, struct arp_nd *ret)
{
    if (size < ETH_HEADER) {
        return -EBADMSG;
    }
    struct arp_nd message = {0};
    memcpy(message.to, frame, ARP_ND_MAC_SIZE);
    memcpy(message.from, frame + 6, ARP_ND_MAC_SIZE);
    size_t at = ETH_HEADER;
    unsigned type = get16(frame + 12);
    for (int tags = 0; type == ETHERTYPE_8021Q || type == ETHERTYPE_8021AD; tags++) {
        if (tags == VLAN_TAGS_MAX) {
            return ARP_ND_OTHER;
        }
        if (size - at < VLAN_HEADER) {
            return -EBADMSG;
        }
        message.vlan = (uint16_t)(get16(frame + at) & 0x0fff);
        type = get16(frame + at + 2);
        at += VLAN_HEADER;
    }
    int err = ARP_ND_OTHER;
    if (type == ETHERTYPE_ARP) {
        err = parse_arp(frame + at, size - at, &message);
    } else if (type == ETHERTYPE_IPV6) {
        err = parse_ipv6(frame + at, size - at, &message);
    }
    if (err == 0) {
        *ret = message;
    }
    return err;
}

bool arp_nd_claim(const struct arp_nd *message, struct addr *ret)
{
    const struct addr *claimed = message->kind == ARP_ND_ADVERTISEMENT ? &message->target : &message->sender;
    if (claimed->family == 0 || message->is_marked) {
        return false;
    }
    *ret = *claimed;
    return true;
}

bool arp_nd_probes(const struct arp_nd *message, struct addr *ret)
{
    bool asks = message->kind == ARP_ND_ARP_REQUEST || message->kind == ARP_ND_SOLICITATION;
    bool is_ordinary = message->sender.family != 0 && !message->is_marked;
    if (!asks || is_ordinary || message->target.family == 0) {
        return false;
    }
    *ret = message->target;
    return true;
}

bool arp_nd_is_reply(const struct arp_nd *message)
{
    if (message->kind == ARP_ND_ARP_REPLY) {
        /* A gratuitous reply has the announced address in both places. */
        return !addr_equal(&message->target, &message->sender);
    }
    return message->kind == ARP_ND_ADVERTISEMENT && message->solicited;
}

bool arp_nd_is_ordinary_reply(const struct arp_nd *message)
{
    return arp_nd_is_reply(message) && message->target.family != 0;
}

size_t arp_nd_build_arp(uint8_t ret[ARP_ND_FRAME_MAX], const uint8_t mac[ARP_ND_MAC_SIZE], const struct addr *addr,
                        bool reply)
{
    if (addr->family != 4) {
        abort();
    }
    memset(ret, 0, ETH_MINIMUM);
    memset(ret, 0xff, ARP_ND_MAC_SIZE);
    memcpy(ret + 6, mac, ARP_ND_MAC_SIZE);
    put16(ret + 12, ETHERTYPE_ARP);
    uint8_t *arp = ret + ETH_HEADER;
    put16(arp, 1);
    put16(arp + 2, 0x0800);
    arp[4] = ARP_ND_MAC_SIZE;
    arp[5] = 4;
    put16(arp + 6, reply ? ARP_REPLY : ARP_REQUEST);
    memcpy(arp + 8, mac, ARP_ND_MAC_SIZE);
    memcpy(arp + 14, addr->bytes, 4);
    if (reply) {
        /* RFC 5944 4.6: the target hardware address of the reply form is the new binding too. */
        memcpy(arp + 18, mac, ARP_ND_MAC_SIZE);
    }
    memcpy(arp + 24, addr->bytes, 4);
    return ETH_MINIMUM;
}

/* Of a solicitation or an advertisement, with this host's hardware address as an option if it has a source. */
static size_t build_nd(uint8_t ret[ARP_ND_FRAME_MAX], const uint8_t mac[ARP_ND_MAC_SIZE], const struct addr *from, const uint8_t group[16], uint8_t type, uint8_t flags,
                       const struct addr *target)
{
    const struct addr plain_from = addr_without_zone(from);
    const struct addr plain_target = addr_without_zone(target);
    const size_t nd_size = from->family == 6 ? ND_HEADER + ND_OPTION_UNIT : ND_HEADER;
    uint8_t *ip = ret + ETH_HEADER, *nd = ip + IPV6_HEADER;

    memset(ret, 0, ARP_ND_FRAME_MAX);
    put16(ret, 0x3333); /* RFC 2464, 7 */
    memcpy(ret + 2, group + 12, 4);
    memcpy(ret + 6, mac, ARP_ND_MAC_SIZE);
    put16(ret + 12, ETHERTYPE_IPV6);
    ip[0] = 0x60;
    put16(ip + 4, (unsigned)nd_size);
    ip[6] = IPV6_NEXT_ICMP;
    ip[7] = ND_HOP_LIMIT;
    memcpy(ip + 24, group, 16);
    nd[0] = type;
    nd[4] = flags;
    memcpy(nd + 8, plain_target.bytes, 16);
    if (from->family == 6) {
        memcpy(ip + 8, plain_from.bytes, 16);
        nd[ND_HEADER] = type == ND_SOLICITATION ? ND_OPTION_SOURCE : ND_OPTION_TARGET;
        nd[ND_HEADER + 1] = 1;
        memcpy(nd + ND_HEADER + 2, mac, ARP_ND_MAC_SIZE);
    }
    put16(nd + 2, checksum_with_addresses(ip + 8, ip + 24, IPV6_NEXT_ICMP, nd, nd_size));
    return ETH_HEADER + IPV6_HEADER + nd_size;
}

size_t arp_nd_build_na(uint8_t ret[ARP_ND_FRAME_MAX], const uint8_t mac[ARP_ND_MAC_SIZE], const struct addr *addr, bool router)
{
    if (addr->family != 6) {
        abort();
    }
    return build_nd(ret, mac, addr, all_nodes, ND_ADVERTISEMENT, router ? ND_OVERRIDE | ND_ROUTER : ND_OVERRIDE, addr);
}

size_t arp_nd_build_question(uint8_t ret[ARP_ND_FRAME_MAX], const uint8_t mac[ARP_ND_MAC_SIZE], const struct addr *from, const struct addr *of)
{
    if (of->family == 6) {
        uint8_t group[16];
        memcpy(group, of->bytes, sizeof group); /* it is made of the last 24 bits */
        memcpy(group, solicited_node, sizeof solicited_node);
        return build_nd(ret, mac, from, group, ND_SOLICITATION, 0, of);
    }
    size_t size = arp_nd_build_arp(ret, mac, of, false);
    memcpy(ret + ETH_HEADER + 14, from->family == 4 ? from->bytes : unspecified, 4); /* whoever hears a probe must not learn anything from it */
    return size;
}

void arp_nd_mark_probe(uint8_t frame[ARP_ND_FRAME_MAX], bool is_last_resort)
{
    if (get16(frame + 12) != ETHERTYPE_ARP) {
        put16(frame + ETH_HEADER + 2, is_last_resort ? PROBE_MARK_LABEL_OF_LAST_RESORT : PROBE_MARK_LABEL);
        return;
    }
    uint32_t mark = is_last_resort ? PROBE_MARK_PADDING_OF_LAST_RESORT : PROBE_MARK_PADDING;
    put16(frame + ETH_HEADER + ARP_SIZE, mark >> 16);
    put16(frame + ETH_HEADER + ARP_SIZE + 2, mark & UINT16_MAX);
}

size_t arp_nd_attach_payload(uint8_t frame[ARP_ND_LONG_FRAME_MAX], size_t frame_size, const uint8_t *payload, size_t size)
{
    assert(size <= ARP_ND_PAYLOAD_MAX);
    if (get16(frame + 12) == ETHERTYPE_ARP) {
        size_t offset = ETH_HEADER + ARP_SIZE + ARP_MARK_SIZE;
        memcpy(frame + offset, payload, size);
        return MAX(frame_size, offset + size);
    }
    uint8_t *ip = frame + ETH_HEADER;
    uint8_t *nd = ip + IPV6_HEADER;
    uint8_t *option = frame + frame_size;
    size_t n_units = (ND_OPTION_HEADER + size + ND_OPTION_UNIT - 1) / ND_OPTION_UNIT;
    size_t nd_size = (size_t)(option - nd) + n_units * ND_OPTION_UNIT;

    memset(option, 0, n_units * ND_OPTION_UNIT);
    option[0] = ND_OPTION_PAYLOAD;
    option[1] = (uint8_t)n_units;
    memcpy(option + ND_OPTION_HEADER, payload, size);
    /* Only the holder has joined the target's group. RFC 4861 requires that group if there is no sender. */
    if (memcmp(ip + 8, unspecified, sizeof unspecified) != 0) {
        memcpy(frame + 2, all_nodes + 12, 4);
        memcpy(ip + 24, all_nodes, sizeof all_nodes);
    }
    put16(ip + 4, (unsigned)nd_size);
    put16(nd + 2, 0);
    put16(nd + 2, checksum_with_addresses(ip + 8, ip + 24, IPV6_NEXT_ICMP, nd, nd_size));
    return ETH_HEADER + IPV6_HEADER + nd_size;
}
