/*
 * Fragments the packets that exceed the MTU of their outgoing interface, where the kernel would do that too.
 *
 * The eBPF program passes such a packet to the packet socket before it has translated anything. The fragments
 * return to the ingress of the interface on which the packet had arrived. So they pass the packet fence and
 * the load balancer like any other packet, and are forwarded only if this node may still do that.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/balance/private.h"

#include <arpa/inet.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <netinet/ip6.h>
#include <sys/random.h>
#include <sys/socket.h>

#include "base/big_endian.h"
#include "wire/ip_fragment.h"

struct fragment_sender
{
    int fd;
    uint8_t ethernet[ETH_HLEN];
};

int balance_open_oversized_packets(const struct balance *balance)
{
    const struct sockaddr_ll lo = {
        .sll_family = AF_PACKET, .sll_protocol = htons(OVERSIZED_ETHERTYPE), .sll_ifindex = LO_IFINDEX};
    const int on = 1;

    if (setsockopt(balance->inject_fd, SOL_PACKET, PACKET_AUXDATA, &on, sizeof on) != 0 ||
        bind(balance->inject_fd, (const struct sockaddr *)&lo, sizeof lo) != 0) {
        return -errno;
    }
    return balance->inject_fd;
}

static void send_fragment(void *ud, const uint8_t *header, size_t header_len, const uint8_t *data,
                          size_t data_len)
{
    struct fragment_sender *sender = ud;
    struct sockaddr_ll lo = {.sll_family = AF_PACKET, .sll_ifindex = LO_IFINDEX};
    struct iovec parts[] = {
        {sender->ethernet, ETH_HLEN}, {(void *)header, header_len}, {(void *)data, data_len}};
    const struct msghdr message = {
        .msg_name = &lo, .msg_namelen = sizeof lo, .msg_iov = parts, .msg_iovlen = countof(parts)};

    (void)!sendmsg(sender->fd, &message, 0); /* A failure is like a lost packet. */
}

static bool has_partial_checksum(struct msghdr *message)
{
    const struct cmsghdr *control = CMSG_FIRSTHDR(message);
    struct tpacket_auxdata auxdata;

    if (!control || control->cmsg_level != SOL_PACKET || control->cmsg_type != PACKET_AUXDATA) {
        return false;
    }
    memcpy(&auxdata, CMSG_DATA(control), sizeof auxdata);
    return auxdata.tp_status & TP_STATUS_CSUMNOTREADY;
}

/* Returns false if no packet was waiting. */
static bool fragment_next_packet(int fd)
{
    static uint8_t packet[sizeof(struct ip6_hdr) + UINT16_MAX]; /* Only the event loop calls this function. */
    alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(struct tpacket_auxdata))];
    struct fragment_sender sender = {.fd = fd};
    struct iovec parts[] = {{sender.ethernet, ETH_HLEN}, {packet, sizeof packet}};
    struct msghdr message = {.msg_iov = parts,
                             .msg_iovlen = countof(parts),
                             .msg_control = control,
                             .msg_controllen = sizeof control};

    ssize_t len = recvmsg(fd, &message, 0);
    if (len < ETH_HLEN) {
        return len >= 0;
    }
    struct ip_fragmentation how = {.mtu = big_endian_get(sender.ethernet + ETH_ALEN, 2),
                                   .has_partial_checksum = has_partial_checksum(&message),
                                   .each = send_fragment,
                                   .ud = &sender};
    const bool is_ipv6 = packet[0] >> 4 == 6;
    if (is_ipv6 && getrandom(&how.ipv6_id, sizeof how.ipv6_id, 0) != sizeof how.ipv6_id) {
        abort();
    }
    big_endian_put(sender.ethernet + ETH_ALEN, FRAGMENT_MAC_PREFIX, 2);
    big_endian_put(sender.ethernet + 2 * ETH_ALEN, is_ipv6 ? ETHERTYPE_IPV6 : ETHERTYPE_IP, 2);
    (void)ip_fragment_split(packet, (size_t)len - ETH_HLEN, &how); /* A malformed packet is dropped. */
    return true;
}

void balance_fragment_oversized_packets(const struct balance *balance, uint32_t within_us)
{
    const uint64_t deadline_ns = clock_ns(CLOCK_MONOTONIC) + within_us * 1000ull;
    bool has_more = true;

    while (has_more && clock_ns(CLOCK_MONOTONIC) < deadline_ns) {
        has_more = fragment_next_packet(balance->inject_fd);
    }
}
