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

/* Opens a raw ICMP socket with its filter and options. Returns the descriptor or -errno. */
static int open_icmp_socket(const struct echo *echo)
{
    const struct family_constants *constants = get_family_constants(echo);
    AUTO_CLOSE int fd = socket_open(socket_family(echo->family), SOCK_RAW, constants->protocol);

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
    return fd_take_ownership(&fd);
}

int echo_open(struct echo *echo)
{
    echo->fd = open_icmp_socket(echo);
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

static int send_parts(const struct echo *echo, struct sockaddr_storage *to, const struct echo_source *source,
                      struct iovec *parts, size_t n_parts)
{
    struct pktinfo_message info;

    fill_pktinfo(echo, source, &info);
    const struct msghdr header = {
        .msg_name = to,
        .msg_namelen = sizeof *to,
        .msg_iov = parts,
        .msg_iovlen = n_parts,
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

static size_t get_packet_size(const struct echo_packet *packet)
{
    return packet->retry_marker != 0 ? sizeof *packet : PLAIN_PACKET_BYTES;
}

static int send_icmp_packet(const struct echo *echo, struct sockaddr_storage *to,
                            const struct echo_source *source, struct echo_packet packet)
{
    size_t size = get_packet_size(&packet);

    packet.checksum = 0;
    if (echo->family == 4) { /* The kernel computes the checksum of ICMPv6 itself. */
        packet.checksum = htons(checksum_compute((const uint8_t *)&packet, size));
    }
    return send_parts(echo, to, source, &(struct iovec){.iov_base = &packet, .iov_len = size}, 1);
}

union ip_header
{
    struct iphdr ipv4;
    struct ip6_hdr ipv6;
};

/* Builds the packet's IP header and sets its checksum. Returns the size of the header. */
static size_t build_ip_header(const struct addr *from, const struct addr *to, struct echo_packet *packet,
                              union ip_header *ret)
{
    const uint8_t *bytes = (const uint8_t *)packet;
    size_t size = get_packet_size(packet);

    if (to->family == 4) {
        /* The kernel fills in the length, the identification and the header's checksum. */
        ret->ipv4 = (struct iphdr){.version = IPVERSION,
                                   .ihl = sizeof ret->ipv4 / IPV4_HEADER_WORD_BYTES,
                                   .ttl = IPDEFTTL,
                                   .protocol = IPPROTO_ICMP};
        memcpy(&ret->ipv4.saddr, from->bytes, sizeof ret->ipv4.saddr);
        memcpy(&ret->ipv4.daddr, to->bytes, sizeof ret->ipv4.daddr);
        packet->checksum = htons(checksum_compute(bytes, size));
        return sizeof ret->ipv4;
    }
    ret->ipv6 = (struct ip6_hdr){.ip6_flow = htonl(IPV6_VERSION_WORD),
                                 .ip6_plen = htons((uint16_t)size),
                                 .ip6_nxt = IPPROTO_ICMPV6,
                                 .ip6_hlim = IPDEFTTL};
    memcpy(&ret->ipv6.ip6_src, from->bytes, sizeof ret->ipv6.ip6_src);
    memcpy(&ret->ipv6.ip6_dst, to->bytes, sizeof ret->ipv6.ip6_dst);
    packet->checksum = htons(checksum_with_addresses(from->bytes, to->bytes, IPPROTO_ICMPV6, bytes, size));
    return sizeof ret->ipv6;
}

/* Sends a request to source->via. If a packet brings its own IP header, Linux takes the address that
 * sendmsg() gets for the next hop. */
static int send_via_neighbour(const struct echo *echo, const struct addr *to,
                              const struct echo_source *source, struct echo_packet packet)
{
    const struct family_constants *constants = get_family_constants(echo);
    struct sockaddr_storage next_hop;
    struct addr own;
    union ip_header header;

    int err = sockaddr_find_source(to, source->ifindex, &own);
    if (err < 0) {
        return err;
    }
    (void)sockaddr_from_endpoint(&(struct endpoint){.addr = source->via}, &next_hop);
    size_t header_size = build_ip_header(&own, to, &packet, &header);
    struct iovec parts[] = {{.iov_base = &header, .iov_len = header_size},
                            {.iov_base = &packet, .iov_len = get_packet_size(&packet)}};

    err = socket_set(echo->fd, constants->level, constants->hdrincl_option, 1);
    if (err < 0) {
        return err;
    }
    err = send_parts(echo, &next_hop, source, parts, countof(parts));
    /* An option that could be set can be cleared too. */
    (void)!socket_set(echo->fd, constants->level, constants->hdrincl_option, 0);
    return err;
}

int echo_send(const struct echo *echo, const struct addr *to, const struct echo_source *source,
              const struct echo_tag *tag)
{
    static const struct echo_source ANY_SOURCE = {0};
    const struct echo_packet packet = {
        .type = get_family_constants(echo)->request_type,
        .id = htons(echo->id),
        .sequence = htons(tag->number),
        .token = tag->token,
        .retry_marker = htonl(tag->repeated ? RETRY_MARKER : 0),
    };
    struct sockaddr_storage destination;

    if (echo->fd < 0) {
        return echo->fd;
    }
    if (source != nullptr && source->via.family != 0) {
        return send_via_neighbour(echo, to, source, packet);
    }
    (void)sockaddr_from_endpoint(&(struct endpoint){.addr = *to}, &destination);
    return send_icmp_packet(echo, &destination, source != NULL ? source : &ANY_SOURCE, packet);
}

/* ---------------------------------------------------------------- receiving packets */

/* An echo packet from the socket's receive queue or error queue. */
struct received_echo
{
    struct echo_packet packet;
    size_t size;                       /* bytes of the packet without its IP header */
    struct sockaddr_storage peer_name; /* the sender, or the destination of a request that failed */
    struct endpoint peer;              /* the parsed form of `peer_name` */
    struct echo_source local;          /* the local address and interface at which the packet arrived */
};

enum read_result
{
    READ_PACKET,
    READ_UNUSABLE, /* The packet was malformed, or recvmsg() reported the error of an earlier packet. */
    READ_QUEUE_EMPTY,
};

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

/* Reads one packet from the receive queue, or from the error queue if `flags` is MSG_ERRQUEUE. */
static enum read_result read_icmp_packet(const struct echo *echo, int flags, struct received_echo *received)
{
    alignas(struct pktinfo_message) char control[CONTROL_BUFFER_BYTES];
    uint8_t bytes[RECEIVE_BUFFER_BYTES] = {0};
    struct iovec vector = {.iov_base = bytes, .iov_len = sizeof bytes};
    struct msghdr header = {
        .msg_name = &received->peer_name,
        .msg_namelen = sizeof received->peer_name,
        .msg_iov = &vector,
        .msg_iovlen = 1,
        .msg_control = control,
        .msg_controllen = sizeof control,
    };
    ssize_t n_bytes = recvmsg(echo->fd, &header, MSG_DONTWAIT | flags);

    if (n_bytes < 0) {
        return errno == EAGAIN ? READ_QUEUE_EMPTY : READ_UNUSABLE;
    }
    size_t ip_header_bytes = 0;
    if (echo->family == 4 && flags != MSG_ERRQUEUE) {
        ip_header_bytes = (size_t)(bytes[0] & IPV4_HEADER_WORDS_MASK) * IPV4_HEADER_WORD_BYTES;
    }
    if ((size_t)n_bytes < ip_header_bytes + PLAIN_PACKET_BYTES) {
        return READ_UNUSABLE;
    }
    if (!sockaddr_to_endpoint(&received->peer_name, &received->peer)) {
        return READ_UNUSABLE;
    }
    memcpy(&received->packet, bytes + ip_header_bytes, sizeof received->packet);
    received->size = (size_t)n_bytes - ip_header_bytes;
    received->local = parse_pktinfo(echo, &header);
    return READ_PACKET;
}

/* Replies to the retried request of another node. Returns whether the local firewall dropped the reply. */
static bool send_reply_and_detect_firewall_drop(const struct echo *echo, struct received_echo *request)
{
    if (!echo->answers || request->local.ifindex == LOOPBACK_IFINDEX) {
        return false;
    }
    if (request->size != sizeof request->packet) {
        return false;
    }
    /* The source of the reply is the destination of the request, as in the kernel's own reply. */
    const struct echo_source source = {.from = request->local.from};
    struct echo_packet reply = request->packet;
    reply.type = get_family_constants(echo)->reply_type;
    return send_icmp_packet(echo, &request->peer_name, &source, reply) == -EPERM;
}

static void handle_icmp_packet(const struct echo *echo, struct received_echo *received, bool is_error,
                               echo_cb *cb, void *ud)
{
    const struct echo_packet *packet = &received->packet;
    const struct echo_tag tag = {.number = ntohs(packet->sequence), .token = packet->token};
    bool is_request = packet->type == ICMP_ECHO || packet->type == ICMP6_ECHO_REQUEST;

    if (is_request && !is_error) {
        if (send_reply_and_detect_firewall_drop(echo, received)) {
            cb(ud, &received->local.from, &tag, ECHO_REPLY_BLOCKED);
        }
        return;
    }
    if (packet->id != htons(echo->id)) {
        return;
    }
    enum echo_outcome outcome = ECHO_REPLIED;
    if (is_error) {
        outcome = ECHO_UNREACHABLE;
    } else if (received->local.ifindex == LOOPBACK_IFINDEX) {
        outcome = ECHO_REPLIED_LOCALLY;
    }
    cb(ud, &received->peer.addr, &tag, outcome);
}

/* Handles up to `max` packets of the receive queue, or of the error queue if `flags` is MSG_ERRQUEUE. */
static void drain_socket_queue(const struct echo *echo, int flags, unsigned max, echo_cb *cb, void *ud)
{
    for (unsigned i = 0; i < max; i++) {
        struct received_echo received;

        if (echo->fd < 0) {
            return;
        }
        switch (read_icmp_packet(echo, flags, &received)) {
        case READ_PACKET:
            handle_icmp_packet(echo, &received, flags == MSG_ERRQUEUE, cb, ud);
            break;
        case READ_UNUSABLE:
            break;
        case READ_QUEUE_EMPTY:
            return;
        }
    }
}

void echo_receive(const struct echo *echo, unsigned max, echo_cb *cb, void *ud)
{
    drain_socket_queue(echo, MSG_ERRQUEUE, max, cb, ud);
    drain_socket_queue(echo, 0, max, cb, ud);
}
