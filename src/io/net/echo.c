/* A raw socket, with a filter for the answers to it, and for repeated echoes of others: a host may be asked much else.
 *
 * Failure modes: a neighbour that is not found is told by the kernel as an error of the socket, some three seconds later; an answer that was
 * lost is no matter of this file. */

#include "io/net/echo.h"

#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>

#include "wire/checksum.h"

#define REPEATED 0x76697064u
#define LOOPBACK 1 /* its index in every network namespace */

struct packet /* in the network's order */
{
    uint8_t type, code;
    uint16_t checksum, id, number;
    uint64_t token;
    uint32_t repeated; /* REPEATED, or it ends before this */
} __attribute__((packed));

#define PLAIN_SIZE offsetof(struct packet, repeated)

/* The one control message that goes with a packet, of either family. */
struct packet_info
{
    struct cmsghdr header;
    union
    {
        struct in_pktinfo four;
        struct in6_pktinfo six;
    };
};

int echo_open(struct echo *echo)
{
    bool four = echo->family == 4;
    struct sock_filter filter[] = {
        BPF_STMT(four ? BPF_LDX | BPF_B | BPF_MSH : BPF_LDX | BPF_IMM, 0), /* of IPv4 it sees the IP header */
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, four ? ICMP_ECHOREPLY : ICMP6_ECHO_REPLY, 0, 2),
        BPF_STMT(BPF_LD | BPF_H | BPF_IND, offsetof(struct packet, id)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, echo->id, 3, 4),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, four ? ICMP_ECHO : ICMP6_ECHO_REQUEST, echo->answers ? 0 : 3, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_IND, PLAIN_SIZE),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, REPEATED, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    AUTO_CLOSE int fd = socket_open(socket_family(echo->family), SOCK_RAW, four ? IPPROTO_ICMP : (int)IPPROTO_ICMPV6);
    int err = fd < 0 ? fd : socket_filter(fd, filter, LENGTH(filter)), level = four ? SOL_IP : SOL_IPV6;

    err = err ? err : socket_set(fd, level, four ? IP_RECVERR : IPV6_RECVERR, 1);
    err = err ? err : socket_set(fd, level, four ? IP_PKTINFO : IPV6_RECVPKTINFO, 1);
    return echo->fd = err ? err : fd_take(&fd);
}

/* ---------------------------------------------------------------- out */

static int send_packet(const struct echo *echo, struct sockaddr_storage *to, const struct echo_source *source, struct packet packet)
{
    bool four = echo->family == 4;
    struct packet_info info = {.header = {.cmsg_level = four ? SOL_IP : SOL_IPV6,
                                          .cmsg_type = four ? IP_PKTINFO : IPV6_PKTINFO,
                                          .cmsg_len = CMSG_LEN(four ? sizeof info.four : sizeof info.six)}};
    struct iovec vector = {.iov_base = &packet, .iov_len = packet.repeated ? sizeof packet : PLAIN_SIZE};
    const struct msghdr header = {
        .msg_name = to, .msg_namelen = sizeof *to, .msg_iov = &vector, .msg_iovlen = 1, .msg_control = &info, .msg_controllen = info.header.cmsg_len};

    memcpy(four ? (void *)&info.four.ipi_spec_dst : (void *)&info.six.ipi6_addr, source->from.bytes, four ? 4 : 16);
    *(four ? (unsigned *)&info.four.ipi_ifindex : &info.six.ipi6_ifindex) = source->ifindex;
    packet.checksum = 0;
    packet.checksum = four ? htons(checksum_of((const uint8_t *)&packet, vector.iov_len)) : 0; /* IPv6: the kernel's work */
    for (int i = 0; i < 2; i++) { /* an earlier packet's error comes first, once */
        if (sendmsg(echo->fd, &header, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0) {
            return 0;
        }
    }
    return -errno;
}

int echo_send(const struct echo *echo, const struct addr *to, const struct echo_source *source, const struct echo_tag *tag)
{
    const struct packet packet = {.type = echo->family == 4 ? ICMP_ECHO : ICMP6_ECHO_REQUEST,
                                  .id = htons(echo->id),
                                  .number = htons(tag->number),
                                  .token = tag->token,
                                  .repeated = tag->repeated ? htonl(REPEATED) : 0};
    struct sockaddr_storage name;

    (void)sockaddr_from(&(struct endpoint){.addr = *to}, &name);
    return echo->fd < 0 ? echo->fd : send_packet(echo, &name, source ? source : &(struct echo_source){0}, packet);
}

/* ---------------------------------------------------------------- in */

/* The address to which it came, and the interface. */
static struct echo_source arrival(const struct echo *echo, struct msghdr *header)
{
    struct echo_source source = {.from.family = echo->family};

    for (struct cmsghdr *c = CMSG_FIRSTHDR(header); c; c = CMSG_NXTHDR(header, c)) {
        const struct packet_info *info = (const void *)c;
        if (c->cmsg_type == (echo->family == 4 ? IP_PKTINFO : IPV6_PKTINFO)) {
            memcpy(source.from.bytes, echo->family == 4 ? (const void *)&info->four.ipi_addr : (const void *)&info->six.ipi6_addr, addr_size(&source.from));
            source.ifindex = echo->family == 4 ? (unsigned)info->four.ipi_ifindex : info->six.ipi6_ifindex;
        }
    }
    return source;
}

/* An answer or, with MSG_ERRQUEUE, what was sent in vain. False: there is none. */
static bool receive(const struct echo *echo, int flags, echo_cb *cb, void *ud)
{
    _Alignas(struct packet_info) char control[512];
    uint8_t bytes[128] = {0};
    struct sockaddr_storage name;
    struct iovec vector = {.iov_base = bytes, .iov_len = sizeof bytes};
    struct msghdr header = {
        .msg_name = &name, .msg_namelen = sizeof name, .msg_iov = &vector, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof control};
    struct endpoint from;
    struct packet packet;
    ssize_t n = recvmsg(echo->fd, &header, MSG_DONTWAIT | flags), skip = echo->family == 4 && !flags ? (bytes[0] & 15) * 4 : 0;

    if (n < skip + (ssize_t)PLAIN_SIZE || !sockaddr_to(&name, &from)) {
        return n >= 0 || errno != EAGAIN; /* an earlier packet's error is told once */
    }
    memcpy(&packet, bytes + skip, sizeof packet);
    const struct echo_source came = arrival(echo, &header);
    const struct echo_tag tag = {.number = ntohs(packet.number), .token = packet.token};
    if (flags || (packet.type != ICMP_ECHO && packet.type != ICMP6_ECHO_REQUEST)) {
        if (packet.id == htons(echo->id)) {
            cb(ud, &from.addr, &tag, flags ? ECHO_UNREACHABLE : came.ifindex == LOOPBACK ? ECHO_HERE : ECHO_ANSWERED);
        }
    } else if (echo->answers && came.ifindex != LOOPBACK && n == skip + (ssize_t)sizeof packet) {
        packet.type = echo->family == 4 ? ICMP_ECHOREPLY : ICMP6_ECHO_REPLY;
        if (send_packet(echo, &name, &(struct echo_source){.from = came.from}, packet) == -EPERM) { /* from that address of this host, as the kernel answers */
            cb(ud, &came.from, &tag, ECHO_MUTE);
        }
    }
    return true;
}

void echo_receive(const struct echo *echo, unsigned max, echo_cb *cb, void *ud)
{
    for (unsigned i = 0; i < max && echo->fd >= 0 && receive(echo, MSG_ERRQUEUE, cb, ud); i++) {
    }
    for (unsigned i = 0; i < max && echo->fd >= 0 && receive(echo, 0, cb, ud); i++) {
    }
}
