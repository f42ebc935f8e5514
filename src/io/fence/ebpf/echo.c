/* Writes echo requests, and reads the map that records their replies. See echo.h. */

#include "io/fence/ebpf/echo.h"

#include <endian.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/udp.h>
#include <string.h>

#include "io/fence/ebpf/private.h"

void fence_accept_echoes(struct fence *fence, uint64_t token, uint32_t ifindex)
{
    __atomic_store_n(&fence->echoes[FENCE_ECHO_IFINDEX], ifindex, __ATOMIC_RELEASE);
    __atomic_store_n(&fence->echoes[FENCE_ECHO_TOKEN], token, __ATOMIC_RELEASE);
}

uint64_t fence_take_echo_replies(struct fence *fence, uint64_t owners)
{
    uint64_t replied = 0;

    FOR_BITS(owner, owners) {
        if (__atomic_exchange_n(&fence->echoes[owner], 0, __ATOMIC_ACQ_REL) != 0) {
            replied |= UINT64_C(1) << owner;
        }
    }
    return replied;
}

size_t fence_write_echo_request(uint8_t family, int owner, uint64_t owner_token, uint64_t own_token,
                                uint8_t ret[FENCE_ECHO_PACKET_BYTES])
{
    const struct fence_echo_half halves[] = {
        {.tag = htobe64(FENCE_ECHO_REQUEST), .token = htobe64(owner_token)},
        {.tag = htobe64((uint64_t)owner), .token = htobe64(own_token)},
    };
    size_t ip_header_size = family == 4 ? sizeof(struct ip) : sizeof(struct ip6_hdr);

    memset(ret, 0, FENCE_ECHO_PACKET_BYTES);
    memcpy(ret, halves, sizeof halves);
    return FENCE_ECHO_PACKET_BYTES - ip_header_size - sizeof(struct udphdr);
}
