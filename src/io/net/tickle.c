/* Sends tickle ACKs through raw sockets, so that they follow the host's routes and rules; see tickle.h. */

#include "io/net/tickle.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <unistd.h>

#include "io/net/sockaddr.h"
#include "wire/checksum.h"

/* Segments count against the send buffer while they wait for ARP, which a client that is gone never answers.
 */
#define SEND_BUFFER_BYTES (16 << 20)
#define WINDOW_BYTES 1024
#define HALF_NUMBER_SPACE (UINT32_C(1) << 31)

/* The control message that sets a packet's source address and interface. */
union source_message
{
    struct cmsghdr header;
    uint8_t bytes[CMSG_SPACE(sizeof(struct in6_pktinfo))];
};

int tickle_open_socket(uint8_t family)
{
    int fd = socket_open(socket_family(family), SOCK_RAW, IPPROTO_TCP);

    if (fd < 0) {
        return fd;
    }
    socket_room(fd, SO_SNDBUF, SEND_BUFFER_BYTES);
    socket_room(fd, SO_RCVBUF, 0); /* The socket is never read, so it needs no receive buffer. */
    if (family == 6) {
        /* The VIP may have only its interim route so far. If this fails, all other VIPs still work. */
        (void)!socket_set(fd, IPPROTO_IPV6, IPV6_FREEBIND, 1);
    }
    return fd;
}

int tickle_open_transparent_socket(uint8_t family)
{
    int fd = tickle_open_socket(family);

    if (fd < 0 || family == 6) {
        return fd; /* IPV6_FREEBIND is enough. */
    }
    int err = socket_set(fd, IPPROTO_IP, IP_TRANSPARENT, 1);
    if (err < 0) {
        close(fd);
        return err;
    }
    return fd;
}

static void fill_pktinfo_control_message(const struct addr *source, unsigned ifindex,
                                         union source_message *ret)
{
    memset(ret, 0, sizeof *ret);
    if (source->family == 4) {
        struct in_pktinfo info = {.ipi_ifindex = (int)ifindex};
        memcpy(&info.ipi_spec_dst, source->bytes, sizeof info.ipi_spec_dst);
        ret->header.cmsg_level = IPPROTO_IP;
        ret->header.cmsg_type = IP_PKTINFO;
        ret->header.cmsg_len = CMSG_LEN(sizeof info);
        memcpy(ret->bytes + CMSG_LEN(0), &info, sizeof info);
        return;
    }
    struct in6_pktinfo info = {.ipi6_ifindex = ifindex};
    memcpy(&info.ipi6_addr, source->bytes, sizeof info.ipi6_addr);
    ret->header.cmsg_level = IPPROTO_IPV6;
    ret->header.cmsg_type = IPV6_PKTINFO;
    ret->header.cmsg_len = CMSG_LEN(sizeof info);
    memcpy(ret->bytes + CMSG_LEN(0), &info, sizeof info);
}

/* Adds the ports, the length and the checksum to `segment`, and sends it. */
static int send_segment(int fd, const struct connection *connection, unsigned ifindex, struct tcphdr segment)
{
    const struct addr source = addr_without_zone(&connection->local.addr);
    const struct endpoint target = {.addr = connection->remote.addr}; /* A raw socket takes no port. */
    struct sockaddr_storage to;
    union source_message control;

    segment.source = htons(connection->local.port);
    segment.dest = htons(connection->remote.port);
    segment.doff = sizeof segment / 4;
    segment.check = htons(checksum_with_addresses(source.bytes, target.addr.bytes, IPPROTO_TCP,
                                                  (const uint8_t *)&segment, sizeof segment));
    fill_pktinfo_control_message(&source, ifindex, &control);
    struct iovec vector = {.iov_base = &segment, .iov_len = sizeof segment};
    const struct msghdr message = {
        .msg_name = &to,
        .msg_namelen = sockaddr_from_endpoint(&target, &to),
        .msg_iov = &vector,
        .msg_iovlen = 1,
        .msg_control = &control,
        .msg_controllen = control.header.cmsg_len,
    };
    if (sendmsg(fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0) {
        return -errno;
    }
    return 0;
}

int tickle_send(int fd, const struct connection *connection, unsigned ifindex, unsigned variant)
{
    const struct tcphdr segment = {
        .seq = htonl(variant % 2 * HALF_NUMBER_SPACE),
        .ack_seq = htonl(variant / 2 * HALF_NUMBER_SPACE),
        .ack = 1,
        .window = htons(WINDOW_BYTES),
    };

    return send_segment(fd, connection, ifindex, segment);
}

int tickle_send_reset(int fd, const struct connection *connection, uint32_t sequence)
{
    return send_segment(fd, connection, 0, (struct tcphdr){.seq = htonl(sequence), .rst = 1});
}

int tickle_send_syn_ack(int fd, const struct connection *connection)
{
    return send_segment(fd, connection, 0,
                        (struct tcphdr){.syn = 1, .ack = 1, .window = htons(WINDOW_BYTES)});
}

int tickle_send_syn_to_server(int fd, const struct connection *connection)
{
    const struct connection reversed = {.local = connection->remote, .remote = connection->local};

    return send_segment(fd, &reversed, 0, (struct tcphdr){.syn = 1, .window = htons(WINDOW_BYTES)});
}
