/* One raw socket a family, with a filter for the answers to this process, and for repeated echoes of others: a host may be asked much else.
 *
 * Failure modes: a neighbour that is not found is told by the kernel as an error of the socket, some three seconds later; an answer that was
 * lost is no matter of this file. */

#include "io/net/echo.h"

#include <errno.h>
#include <linux/filter.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <netinet/ip_icmp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "io/net/sockaddr.h"
#include "wire/checksum.h"

#define HEADER 8
#define PACKET (HEADER + 8) /* and the token */
#define REPEATED_PACKET (PACKET + 4)
#define REPEATED 0x76697064u /* behind the token */
#define LOOPBACK 1          /* its index in every network namespace */

struct echo
{
    int fd4, fd6; /* -1: not to be had */
    uint16_t id;  /* network order */
};

/* ---------------------------------------------------------------- beginning and end */

/* Of IPv4 the filter sees the IP header, of IPv6 it does not. */
static int only_own(int fd, int family, uint16_t id)
{
    struct sock_filter four[] = {
        BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0),
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ICMP_ECHOREPLY, 0, 2),
        BPF_STMT(BPF_LD | BPF_H | BPF_IND, 4),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ntohs(id), 3, 4),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ICMP_ECHO, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_IND, PACKET),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, REPEATED, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    struct sock_filter six[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ICMP6_ECHO_REPLY, 0, 2),
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 4),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ntohs(id), 3, 4),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ICMP6_ECHO_REQUEST, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, PACKET),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, REPEATED, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    struct sock_fprog program = {.len = sizeof four / sizeof four[0], .filter = four};

    if (family == AF_INET6) {
        program = (struct sock_fprog){.len = sizeof six / sizeof six[0], .filter = six};
    }
    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program);
}

static int open_socket(int family, uint16_t id)
{
    bool four = family == AF_INET;
    int on = 1, fd = socket(family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, four ? IPPROTO_ICMP : (int)IPPROTO_ICMPV6);

    if (fd < 0) {
        return -errno;
    }
    if (only_own(fd, family, id) < 0 || setsockopt(fd, four ? SOL_IP : SOL_IPV6, four ? IP_RECVERR : IPV6_RECVERR, &on, sizeof on) < 0 ||
        setsockopt(fd, four ? SOL_IP : SOL_IPV6, four ? IP_PKTINFO : IPV6_RECVPKTINFO, &on, sizeof on) < 0) {
        int r = -errno;
        close(fd);
        return r;
    }
    return fd;
}

int echo_open(struct echo **ret)
{
    struct echo *echo = calloc(1, sizeof *echo);

    if (echo == NULL) {
        return -ENOMEM;
    }
    echo->id = (uint16_t)getpid(); /* as ping does; the token tells what is whose */
    echo->fd4 = open_socket(AF_INET, echo->id);
    echo->fd6 = open_socket(AF_INET6, echo->id);
    if (echo->fd4 < 0 && echo->fd6 < 0) {
        int r = echo->fd4;
        free(echo);
        return r;
    }
    *ret = echo;
    return 0;
}

void echo_close(struct echo *echo)
{
    if (echo != NULL) {
        if (echo->fd4 >= 0) {
            close(echo->fd4);
        }
        if (echo->fd6 >= 0) {
            close(echo->fd6);
        }
        free(echo);
    }
}

/* ---------------------------------------------------------------- out */

void echo_seal(uint8_t *packet, size_t n)
{
    uint16_t sum = packet[0] < ICMP6_ECHO_REQUEST ? checksum_of(packet, n) : 0; /* IPv6: the kernel's work */

    packet[2] = (uint8_t)(sum >> 8);
    packet[3] = (uint8_t)sum;
}

static int send_packet(int fd, struct sockaddr_storage *to, socklen_t len, const struct echo_way *way, uint8_t *packet, size_t n)
{
    bool four = to->ss_family == AF_INET;
    struct in_pktinfo info4 = {.ipi_ifindex = (int)way->ifindex};
    struct in6_pktinfo info6 = {.ipi6_ifindex = way->ifindex};
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof info6)] = { 0 };
    struct iovec vector = {.iov_base = packet, .iov_len = n};
    struct msghdr header = {.msg_name = to,
                            .msg_namelen = len,
                            .msg_iov = &vector,
                            .msg_iovlen = 1,
                            .msg_control = control,
                            .msg_controllen = four ? CMSG_SPACE(sizeof info4) : CMSG_SPACE(sizeof info6)};
    struct cmsghdr *c = CMSG_FIRSTHDR(&header);

    memcpy(&info4.ipi_spec_dst, way->from.bytes, sizeof info4.ipi_spec_dst);
    memcpy(&info6.ipi6_addr, way->from.bytes, sizeof info6.ipi6_addr);
    *c = (struct cmsghdr){.cmsg_level = four ? SOL_IP : SOL_IPV6,
                          .cmsg_type = four ? IP_PKTINFO : IPV6_PKTINFO,
                          .cmsg_len = four ? CMSG_LEN(sizeof info4) : CMSG_LEN(sizeof info6)};
    memcpy(CMSG_DATA(c), four ? (void *)&info4 : (void *)&info6, four ? sizeof info4 : sizeof info6);
    packet[2] = packet[3] = 0;
    echo_seal(packet, n);
    for (int i = 0; i < 2; i++) { /* an earlier packet's error comes first, once */
        if (sendmsg(fd, &header, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0) {
            return 0;
        }
    }
    return -errno;
}

int echo_send(struct echo *echo, const struct addr *to, const struct echo_way *way, const struct echo_tag *tag)
{
    bool four = to->family == 4;
    int fd = four ? echo->fd4 : echo->fd6;
    const uint32_t repeated = htonl(REPEATED);
    uint8_t packet[REPEATED_PACKET] = {four ? ICMP_ECHO : ICMP6_ECHO_REQUEST};
    struct endpoint at = {.addr = *to};
    struct sockaddr_storage name;
    socklen_t len = sockaddr_from(&at, &name);

    if (fd < 0) {
        return fd;
    }
    memcpy(packet + 4, &echo->id, 2);
    packet[6] = (uint8_t)(tag->number >> 8);
    packet[7] = (uint8_t)tag->number;
    memcpy(packet + HEADER, &tag->token, sizeof tag->token);
    memcpy(packet + PACKET, &repeated, sizeof repeated);
    return send_packet(fd, &name, len, way != NULL ? way : &(struct echo_way){ 0 }, packet, tag->repeated ? REPEATED_PACKET : PACKET);
}

/* ---------------------------------------------------------------- in */

struct received
{
    struct msghdr header;
    struct sockaddr_storage name;
    struct iovec vector;
    _Alignas(struct cmsghdr) char control[512];
    uint8_t packet[128];
};

static ssize_t receive(int fd, int flags, struct received *ret)
{
    ret->vector = (struct iovec){.iov_base = ret->packet, .iov_len = sizeof ret->packet};
    ret->header = (struct msghdr){.msg_name = &ret->name,
                                  .msg_namelen = sizeof ret->name,
                                  .msg_iov = &ret->vector,
                                  .msg_iovlen = 1,
                                  .msg_control = ret->control,
                                  .msg_controllen = sizeof ret->control};
    ssize_t n = recvmsg(fd, &ret->header, MSG_DONTWAIT | flags);
    if (n < 0 && errno != EAGAIN && errno != EINTR && flags == 0) {
        n = recvmsg(fd, &ret->header, MSG_DONTWAIT); /* that was an earlier packet's error, told once */
    }
    return n;
}

/* The address to which it came, and the interface. */
static int arrival(struct received *received, struct addr *ret)
{
    *ret = (struct addr){ 0 };
    for (struct cmsghdr *c = CMSG_FIRSTHDR(&received->header); c != NULL; c = CMSG_NXTHDR(&received->header, c)) {
        if (c->cmsg_level == SOL_IP && c->cmsg_type == IP_PKTINFO) {
            struct in_pktinfo info;
            memcpy(&info, CMSG_DATA(c), sizeof info);
            ret->family = 4;
            memcpy(ret->bytes, &info.ipi_addr, sizeof info.ipi_addr);
            return info.ipi_ifindex;
        }
        if (c->cmsg_level == SOL_IPV6 && c->cmsg_type == IPV6_PKTINFO) {
            struct in6_pktinfo info;
            memcpy(&info, CMSG_DATA(c), sizeof info);
            ret->family = 6;
            memcpy(ret->bytes, &info.ipi6_addr, sizeof info.ipi6_addr);
            return (int)info.ipi6_ifindex;
        }
    }
    return 0;
}

/* From that address of this host, as the kernel answers. */
static int answer(int fd, struct received *received, const struct addr *from, uint8_t *packet, size_t n)
{
    packet[0] = from->family == 4 ? ICMP_ECHOREPLY : ICMP6_ECHO_REPLY;
    return send_packet(fd, &received->name, received->header.msg_namelen, &(struct echo_way){.from = *from}, packet, n);
}

/* `packet` begins with the ICMP header; of an error it is what was sent. */
static bool read_tag(const struct echo *echo, const uint8_t *packet, size_t n, struct echo_tag *ret)
{
    if (n < PACKET || memcmp(packet + 4, &echo->id, 2) != 0) {
        return false;
    }
    ret->number = (uint16_t)(packet[6] << 8 | packet[7]);
    memcpy(&ret->token, packet + HEADER, sizeof ret->token);
    return true;
}

typedef void received_cb(void *ud, const struct addr *from, const struct echo_tag *tag, enum echo_outcome outcome);

static void receive_all(const struct echo *echo, int fd, int flags, unsigned max, received_cb *cb, void *ud)
{
    for (unsigned i = 0; i < max; i++) {
        struct received received;
        struct endpoint from;
        struct addr to;
        struct echo_tag tag = { 0 };
        ssize_t n = receive(fd, flags, &received);
        if (n < 0) {
            return;
        }
        size_t skip = fd == echo->fd4 && flags == 0 && n > 0 ? (received.packet[0] & 15u) * 4u : 0;
        uint8_t *packet = received.packet + skip;
        if ((size_t)n <= skip || !sockaddr_to(&received.name, &from)) {
            continue;
        }
        bool is_here = arrival(&received, &to) == LOOPBACK;
        if (flags == 0 && (packet[0] == ICMP_ECHO || packet[0] == ICMP6_ECHO_REQUEST)) {
            if (!is_here && (size_t)n - skip == REPEATED_PACKET && answer(fd, &received, &to, packet, REPEATED_PACKET) == -EPERM) {
                cb(ud, &to, &tag, ECHO_MUTE);
            }
        } else if (read_tag(echo, packet, (size_t)n - skip, &tag)) {
            cb(ud, &from.addr, &tag, flags != 0 ? ECHO_UNREACHABLE : is_here ? ECHO_HERE : ECHO_ANSWERED);
        }
    }
}

void echo_receive(struct echo *echo, unsigned max, received_cb *cb, void *ud)
{
    const int fds[] = {echo->fd4, echo->fd6};

    for (int i = 0; i < 2; i++) {
        if (fds[i] >= 0) {
            receive_all(echo, fds[i], MSG_ERRQUEUE, max, cb, ud);
            receive_all(echo, fds[i], 0, max, cb, ud);
        }
    }
}
