/* ICMP echoes through a raw socket; see echo.h.
 *
 * A socket filter passes only the replies to this socket's requests and the retried requests of other nodes,
 * because a host may receive much other ICMP. If neighbour resolution fails, the kernel queues an error on
 * the socket about three seconds later. The caller detects lost replies by its own timeout. */

#include "io/net/echo.h"

#include <errno.h>
#include <string.h>

#include <netinet/icmp6.h>
#include <netinet/ip6.h>
#include <netinet/ip_icmp.h>

#include "wire/checksum.h"

#define RETRY_MARKER 0x76697064u /* "vipd" in ASCII */
#define LOOPBACK_IFINDEX 1       /* The index of "lo" is the same in every network namespace. */
#define RECEIVE_BUFFER_BYTES 128
#define CONTROL_BUFFER_BYTES 512
#define IPV4_HEADER_WORDS_MASK 0x0f
#define IPV4_HEADER_WORD_BYTES 4

constexpr uint32_t IPV6_VERSION_WORD = 0x60000000;

/*
 * A packet is sent up to twice, because sendmsg() may fail with the pending error of an earlier packet
 * instead of sending this one.
 */
#define SEND_ATTEMPTS 2

/* An ICMP echo request or reply, in network byte order. */
struct echo_packet
{
    uint8_t type;
    uint8_t code;
    uint16_t checksum;
    uint16_t id;
    uint16_t sequence;
    uint64_t token;
    uint32_t retry_marker; /* Only a retried request has this field, with the value RETRY_MARKER. */
} __attribute__((packed));

#define PLAIN_PACKET_BYTES offsetof(struct echo_packet, retry_marker)

/* An IP_PKTINFO or IPV6_PKTINFO control message. */
struct pktinfo_message
{
    struct cmsghdr header;
    union
    {
        struct in_pktinfo ipv4;
        struct in6_pktinfo ipv6;
    };
};

/* The socket constants and ICMP types that differ between IPv4 and IPv6. */
struct family_constants
{
    int protocol;
    int level;
    int recverr_option;
    int pktinfo_option;
    int pktinfo_type;
    int hdrincl_option;
    uint8_t request_type;
    uint8_t reply_type;
};

static const struct family_constants *get_family_constants(const struct echo *echo)
{
    static const struct family_constants IPV4 = {
        .protocol = IPPROTO_ICMP,
        .level = SOL_IP,
        .recverr_option = IP_RECVERR,
        .pktinfo_option = IP_PKTINFO,
        .pktinfo_type = IP_PKTINFO,
        .hdrincl_option = IP_HDRINCL,
        .request_type = ICMP_ECHO,
        .reply_type = ICMP_ECHOREPLY,
    };
    static const struct family_constants IPV6 = {
        .protocol = IPPROTO_ICMPV6,
        .level = SOL_IPV6,
        .recverr_option = IPV6_RECVERR,
        .pktinfo_option = IPV6_RECVPKTINFO,
        .pktinfo_type = IPV6_PKTINFO,
        .hdrincl_option = IPV6_HDRINCL,
        .request_type = ICMP6_ECHO_REQUEST,
        .reply_type = ICMP6_ECHO_REPLY,
    };

    return echo->family == 4 ? &IPV4 : &IPV6;
}

/* ---------------------------------------------------------------- opening the socket */

static int attach_icmp_filter(const struct echo *echo, int fd)
{
    const struct family_constants *constants = get_family_constants(echo);
    struct sock_filter filter[] = {
        /* Register X gets the offset of the ICMP header. Only a raw IPv4 socket receives the IP header. */
        BPF_STMT(echo->family == 4 ? BPF_LDX | BPF_B | BPF_MSH : BPF_LDX | BPF_IMM, 0),
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, offsetof(struct echo_packet, type)),
        /* An echo reply passes the filter if it has this socket's identifier. */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, constants->reply_type, 0, 2),
        BPF_STMT(BPF_LD | BPF_H | BPF_IND, offsetof(struct echo_packet, id)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, echo->id, 3, 4),
        /* An echo request passes the filter only if it carries RETRY_MARKER and echo->answers is set. */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, constants->request_type, echo->answers ? 0 : 3, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_IND, offsetof(struct echo_packet, retry_marker)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RETRY_MARKER, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };

    return socket_filter(fd, filter, countof(filter));
}

int echo_open(struct echo *echo)
{
    const struct family_constants *constants = get_family_constants(echo);
    AUTO_CLOSE int fd = socket_open(socket_family(echo->family), SOCK_RAW, constants->protocol);

    echo->fd = -1;
    if (fd < 0) {
        return fd;
    }
    int err = attach_icmp_filter(echo, fd);
    if (err < 0) {
        return err;
    }
    err = socket_set(fd, constants->level, constants->recverr_option, 1);
    if (err < 0) {
        return err;
    }
    err = socket_set(fd, constants->level, constants->pktinfo_option, 1);
    if (err < 0) {
        return err;
    }
    echo->fd = fd_take_ownership(&fd);
    return echo->fd;
}

/* ---------------------------------------------------------------- sending packets */

static void fill_pktinfo(const struct echo *echo, const struct echo_source *source,
                         struct pktinfo_message *info)
{
    const struct family_constants *constants = get_family_constants(echo);

    memset(info, 0, sizeof *info);
    info->header.cmsg_level = constants->level;
    info->header.cmsg_type = constants->pktinfo_type;
    if (echo->family == 4) {
        info->header.cmsg_len = CMSG_LEN(sizeof info->ipv4);
        info->ipv4.ipi_ifindex = (int)source->ifindex;
        memcpy(&info->ipv4.ipi_spec_dst, source->from.bytes, sizeof info->ipv4.ipi_spec_dst);
    } else {
        info->header.cmsg_len = CMSG_LEN(sizeof info->ipv6);
        info->ipv6.ipi6_ifindex = source->ifindex;
        memcpy(&info->ipv6.ipi6_addr, source->from.bytes, sizeof info->ipv6.ipi6_addr);
    }
}

static size_t get_packet_size(const struct echo_packet *packet)
{
    return packet->retry_marker != 0 ? sizeof *packet : PLAIN_PACKET_BYTES;
}

union ip_header
{
    struct iphdr ipv4;
    struct ip6_hdr ipv6;
};

/* Builds the packet's IP header, and its checksum for IPv6. Returns the size of the header. */
static size_t build_ip_header(const struct addr *from, const struct addr *to, struct echo_packet *packet,
                              union ip_header *ret)
{
    size_t size = get_packet_size(packet);

    if (to->family == 4) {
        /* The kernel fills in the length, the identification and the header's checksum. */
        ret->ipv4 = (struct iphdr){.version = IPVERSION,
                                   .ihl = sizeof ret->ipv4 / IPV4_HEADER_WORD_BYTES,
                                   .ttl = IPDEFTTL,
                                   .protocol = IPPROTO_ICMP};
        memcpy(&ret->ipv4.saddr, from->bytes, sizeof ret->ipv4.saddr);
        memcpy(&ret->ipv4.daddr, to->bytes, sizeof ret->ipv4.daddr);
        return sizeof ret->ipv4;
    }
    ret->ipv6 = (struct ip6_hdr){.ip6_flow = htonl(IPV6_VERSION_WORD),
                                 .ip6_plen = htons((uint16_t)size),
                                 .ip6_nxt = IPPROTO_ICMPV6,
                                 .ip6_hlim = IPDEFTTL};
    memcpy(&ret->ipv6.ip6_src, from->bytes, sizeof ret->ipv6.ip6_src);
    memcpy(&ret->ipv6.ip6_dst, to->bytes, sizeof ret->ipv6.ip6_dst);
    packet->checksum =
        htons(checksum_with_addresses(from->bytes, to->bytes, IPPROTO_ICMPV6, (const uint8_t *)packet, size));
    return sizeof ret->ipv6;
}

/* If a packet brings its own IP header, Linux takes the address that sendmsg() gets for the next hop. */
static int send_packet(const struct echo *echo, const struct addr *to, const struct echo_source *source,
                       struct echo_packet packet)
{
    const struct family_constants *constants = get_family_constants(echo);
    bool has_via = source->via.family != 0;
    union ip_header ip;
    struct iovec parts[] = {{.iov_base = &ip}, {.iov_base = &packet, .iov_len = get_packet_size(&packet)}};
    struct sockaddr_storage next_hop;
    struct pktinfo_message info;
    struct addr own = source->from;

    packet.checksum = 0;
    if (echo->family == 4) { /* The kernel computes the checksum of ICMPv6 if it builds the header. */
        packet.checksum = htons(checksum_compute((const uint8_t *)&packet, get_packet_size(&packet)));
    }
    if (has_via) {
        int err = own.family == 0 ? sockaddr_find_source(to, source->ifindex, &own) : 0;
        if (err < 0) {
            return err;
        }
        parts[0].iov_len = build_ip_header(&own, to, &packet, &ip);
    }
    int err = socket_set(echo->fd, constants->level, constants->hdrincl_option, has_via);
    if (err < 0) {
        return err;
    }
    fill_pktinfo(echo, source, &info);
    const struct msghdr header = {
        .msg_name = &next_hop,
        .msg_namelen =
            sockaddr_from_endpoint(&(struct endpoint){.addr = has_via ? source->via : *to}, &next_hop),
        .msg_iov = parts,
        .msg_iovlen = countof(parts),
        .msg_control = &info,
        .msg_controllen = info.header.cmsg_len,
    };
    for (int i = 0; i < SEND_ATTEMPTS; i++) {
        if (sendmsg(echo->fd, &header, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0) {
            return 0;
        }
    }
    return -errno;
}

int echo_send(const struct echo *echo, const struct addr *to, const struct echo_source *source,
              const struct echo_tag *tag)
{
    const struct echo_packet packet = {
        .type = get_family_constants(echo)->request_type,
        .id = htons(echo->id),
        .sequence = htons(tag->number),
        .token = tag->token,
        .retry_marker = htonl(tag->repeated ? RETRY_MARKER : 0),
    };

    return send_packet(echo, to, source, packet);
}

/* ---------------------------------------------------------------- receiving packets */

/* Returns the destination address and the incoming interface of a received packet. */
static struct echo_source parse_pktinfo(const struct echo *echo, struct msghdr *header)
{
    struct echo_source local = {.from.family = echo->family};

    for (struct cmsghdr *control = CMSG_FIRSTHDR(header); control != NULL;
         control = CMSG_NXTHDR(header, control)) {
        const struct pktinfo_message *info = (const struct pktinfo_message *)control;
        if (control->cmsg_type != get_family_constants(echo)->pktinfo_type) {
            continue;
        }
        if (echo->family == 4) {
            memcpy(local.from.bytes, &info->ipv4.ipi_addr, sizeof info->ipv4.ipi_addr);
            local.ifindex = (unsigned)info->ipv4.ipi_ifindex;
        } else {
            memcpy(local.from.bytes, &info->ipv6.ipi6_addr, sizeof info->ipv6.ipi6_addr);
            local.ifindex = info->ipv6.ipi6_ifindex;
        }
    }
    return local;
}

/* Replies to the retried request of another node from the address that it has asked, as the kernel does.
 * Returns whether the local firewall has dropped the reply. */
static bool is_reply_dropped(const struct echo *echo, struct echo_packet packet, const struct addr *peer,
                             struct echo_source local)
{
    if (local.ifindex == LOOPBACK_IFINDEX) {
        return false;
    }
    if (!addr_needs_zone(peer)) {
        local.ifindex = 0; /* The routes choose the interface. */
    }
    packet.type = get_family_constants(echo)->reply_type;
    return send_packet(echo, peer, &local, packet) == -EPERM;
}

/* Handles one packet of the receive queue or of the error queue. Returns false if that queue is empty. */
static bool receive_packet(const struct echo *echo, bool is_error, echo_cb *cb, void *ud)
{
    alignas(struct pktinfo_message) char control[CONTROL_BUFFER_BYTES];
    uint8_t bytes[RECEIVE_BUFFER_BYTES] = {};
    struct sockaddr_storage name; /* the sender, or the destination of a request that has failed */
    struct msghdr header = {
        .msg_name = &name,
        .msg_namelen = sizeof name,
        .msg_iov = &(struct iovec){.iov_base = bytes, .iov_len = sizeof bytes},
        .msg_iovlen = 1,
        .msg_control = control,
        .msg_controllen = sizeof control,
    };
    struct endpoint peer;
    struct echo_packet packet;

    ssize_t n_bytes = recvmsg(echo->fd, &header, is_error ? MSG_DONTWAIT | MSG_ERRQUEUE : MSG_DONTWAIT);
    if (n_bytes < 0) {
        return errno != EAGAIN; /* Any other error is that of an earlier packet. */
    }
    size_t ip_bytes = 0;
    if (echo->family == 4 && !is_error) {
        ip_bytes = (size_t)(bytes[0] & IPV4_HEADER_WORDS_MASK) * IPV4_HEADER_WORD_BYTES;
    }
    if ((size_t)n_bytes < ip_bytes + PLAIN_PACKET_BYTES || !sockaddr_to_endpoint(&name, &peer)) {
        return true;
    }
    memcpy(&packet, bytes + ip_bytes, sizeof packet);
    const struct echo_tag tag = {.number = ntohs(packet.sequence), .token = packet.token};
    const struct echo_source local = parse_pktinfo(echo, &header);

    if (!is_error && packet.type == get_family_constants(echo)->request_type) {
        bool is_retry = echo->answers && (size_t)n_bytes == ip_bytes + sizeof packet;
        if (is_retry && is_reply_dropped(echo, packet, &peer.addr, local)) {
            cb(ud, &local.from, &tag, ECHO_REPLY_BLOCKED);
        }
    } else if (packet.id == htons(echo->id)) {
        enum echo_outcome reply = local.ifindex == LOOPBACK_IFINDEX ? ECHO_REPLIED_LOCALLY : ECHO_REPLIED;
        cb(ud, &peer.addr, &tag, is_error ? ECHO_UNREACHABLE : reply);
    }
    return true;
}

/* The callback may close the socket. */
static void drain_queue(const struct echo *echo, bool is_error, unsigned max, echo_cb *cb, void *ud)
{
    for (unsigned i = 0; i < max && echo->fd >= 0; i++) {
        if (!receive_packet(echo, is_error, cb, ud)) {
            return;
        }
    }
}

void echo_receive(const struct echo *echo, unsigned max, echo_cb *cb, void *ud)
{
    drain_queue(echo, true, max, cb, ud);
    drain_queue(echo, false, max, cb, ud);
}
