/* Recognises redundant routers. See vrrp.h, and RFC 9568 for the format of advertisements. */

#include "wire/vrrp.h"

#include <string.h>

#include "base/big_endian.h"

#define ETHERNET_SIZE 14
#define ETHERTYPE_OFFSET 12
#define ETHERTYPE_IPV4 0x0800
#define ETHERTYPE_IPV6 0x86dd
#define IPV4_MIN_SIZE 20
#define IPV4_PROTOCOL_OFFSET 9
#define IPV6_SIZE 40
#define IPV6_PROTOCOL_OFFSET 6
#define PROTOCOL_VRRP 112
#define VRRP_HEADER_SIZE 8
#define VRRP_COUNT_OFFSET 3
#define VRRP_TYPE_ADVERTISEMENT 1

static const struct
{
    uint64_t first;
    uint64_t last;
    const char *protocol;
} VIRTUAL_MACS[] = {
    {0x00005e000100, 0x00005e0001ff, "VRRP or CARP"},
    {0x00005e000200, 0x00005e0002ff, "VRRP"}, /* for IPv6 */
    {0x00000c07ac00, 0x00000c07acff, "HSRP"},
    {0x00000c9ff000, 0x00000c9fffff, "HSRP"}, /* version 2 */
    {0x000573a00000, 0x000573a00fff, "HSRP"}, /* for IPv6 */
    {0x0007b4000000, 0x0007b4ffffff, "GLBP"},
};

/* Returns the offset of the VRRP header in a frame of the IP version `family`, or 0 for any other frame. */
static size_t find_vrrp_header(const uint8_t *frame, size_t size, uint8_t family)
{
    if (size < ETHERNET_SIZE + IPV4_MIN_SIZE) {
        return 0;
    }
    uint64_t ethertype = big_endian_get(frame + ETHERTYPE_OFFSET, 2);
    const uint8_t *ip = frame + ETHERNET_SIZE;

    if (family == 6 && ethertype == ETHERTYPE_IPV6 && ip[IPV6_PROTOCOL_OFFSET] == PROTOCOL_VRRP) {
        return ETHERNET_SIZE + IPV6_SIZE;
    }
    if (family != 4 || ethertype != ETHERTYPE_IPV4 || ip[IPV4_PROTOCOL_OFFSET] != PROTOCOL_VRRP) {
        return 0;
    }
    size_t ip_size = (size_t)(ip[0] & 0x0f) * 4;
    return ip_size >= IPV4_MIN_SIZE ? ETHERNET_SIZE + ip_size : 0;
}

bool vrrp_advertises_address(const uint8_t *frame, size_t size, const struct addr *address)
{
    size_t offset = find_vrrp_header(frame, size, address->family);

    if (offset == 0) {
        return false;
    }
    if (size < offset + VRRP_HEADER_SIZE) {
        return false;
    }
    if ((frame[offset] & 0x0f) != VRRP_TYPE_ADVERTISEMENT) {
        return false;
    }
    const uint8_t *list = frame + offset + VRRP_HEADER_SIZE;
    size_t address_size = addr_size(address);
    size_t n_present = (size - offset - VRRP_HEADER_SIZE) / address_size;
    size_t n_addresses = MIN(n_present, (size_t)frame[offset + VRRP_COUNT_OFFSET]);

    for (size_t i = 0; i < n_addresses; i++) {
        if (memcmp(list + i * address_size, address->bytes, address_size) == 0) {
            return true;
        }
    }
    return false;
}

const char *vrrp_find_protocol_of_mac(const uint8_t mac[6])
{
    uint64_t number = big_endian_get(mac, 6);

    FOR_ALL(range, VIRTUAL_MACS) {
        if (number >= range->first && number <= range->last) {
            return range->protocol;
        }
    }
    return NULL;
}
