#include "io/net/sockaddr.h"

#include <errno.h>

#include <netinet/tcp.h>
#include <poll.h>

/* Bytes of TCP, so that a packet has at most 1280: what every link that carries IPv6 can take (RFC 8200, 5). Larger ones would be lost
 * without a word where an interface's MTU is more than its path bears: heartbeats pass, and no large entry of the log ever does. */
#define SEGMENT_MAX 1220

int socket_open(int domain, int type, int protocol)
{
    int fd = socket(domain, type | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);
    return fd < 0 ? -errno : fd;
}

int socket_set(int fd, int level, int option, int value)
{
    return setsockopt(fd, level, option, &value, sizeof value) < 0 ? -errno : 0;
}

int socket_filter(int fd, struct sock_filter *steps, size_t n)
{
    const struct sock_fprog program = {.len = (unsigned short)n, .filter = steps};
    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) < 0 ? -errno : 0;
}

void socket_room(int fd, int option, int bytes)
{
    if (socket_set(fd, SOL_SOCKET, option == SO_RCVBUF ? SO_RCVBUFFORCE : SO_SNDBUFFORCE, bytes)) {
        (void)!socket_set(fd, SOL_SOCKET, option, bytes);
    }
}

int socket_to(const struct addr *from, const struct endpoint *to, int type)
{
    struct sockaddr_storage name;
    socklen_t len = sockaddr_from_endpoint(to, &name);
    AUTO_CLOSE int fd = -1;

    if (from) {
        fd = sockaddr_bound(&(struct endpoint){.addr = *from}, type);
    } else {
        fd = socket_open(name.ss_family, type, 0);
    }
    if (fd < 0) {
        return fd;
    }
    if (connect(fd, (struct sockaddr *)&name, len) < 0 && errno != EINPROGRESS) {
        return -errno;
    }
    return fd_take_ownership(&fd);
}

int socket_await(int fd, int ms)
{
    struct pollfd ready = {.fd = fd, .events = POLLOUT};
    int error = ETIMEDOUT;

    if (fd < 0) {
        return fd;
    }
    if (poll(&ready, 1, ms) == 1) {
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error}); /* it cannot fail */
    }
    return -error;
}

int sockaddr_find_source(const struct addr *to, unsigned ifindex, struct addr *ret)
{
    struct sockaddr_storage name;
    socklen_t len = sockaddr_from_endpoint(&(struct endpoint){.addr = *to, .port = DISCARD_PORT}, &name);
    AUTO_CLOSE int fd = socket_open(name.ss_family, SOCK_DGRAM, 0);
    struct endpoint own;

    if (fd < 0) {
        return fd;
    }
    int err = ifindex != 0 ? socket_set(fd, SOL_SOCKET, SO_BINDTOIFINDEX, (int)ifindex) : 0;
    if (err < 0) {
        return err;
    }
    if (connect(fd, (struct sockaddr *)&name, len) < 0) {
        return -errno;
    }
    err = sockaddr_own(fd, &own);
    if (err == 0) {
        *ret = own.addr;
    }
    return err;
}

bool sockaddr_is_local(const struct addr *addr)
{
    struct addr from;

    if (sockaddr_find_source(addr, 0, &from) < 0) {
        return false;
    }
    /* all of 127.0.0.0/8 is local, and 127.0.0.1 speaks for it */
    return addr_equal(&from, addr) || (from.family == 4 && from.bytes[0] == 127);
}

int sockaddr_bound(const struct endpoint *at, int type)
{
    struct sockaddr_storage name;
    socklen_t len = sockaddr_from_endpoint(at, &name);
    bool six = at->addr.family == 6, stream = type == SOCK_STREAM;
    const struct
    {
        bool is_set;
        int level, option, value;
    } options[] = {
        {stream, SOL_SOCKET, SO_REUSEADDR, 1}, /* for datagrams it would let a second process take the port over */
        {stream, IPPROTO_TCP, TCP_MAXSEG, SEGMENT_MAX},
        {six, IPPROTO_IPV6, IPV6_V6ONLY, 1},
        /* Where others are to reach this node: the host may get that address later, by DHCP or at the end of duplicate address detection. */
        {at->port != 0, six ? IPPROTO_IPV6 : IPPROTO_IP, six ? IPV6_FREEBIND : IP_FREEBIND, 1},
        /* A connection's own port is chosen when it is known where to: else every port in use by any of them is taken. */
        {stream && at->port == 0, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1},
    };
    AUTO_CLOSE int fd = socket_open(name.ss_family, type, 0);

    if (fd < 0) {
        return fd;
    }
    FOR_ALL(option, options) {
        if (!option->is_set) {
            continue;
        }
        int err = socket_set(fd, option->level, option->option, option->value);
        if (err < 0) {
            return err;
        }
    }
    if (bind(fd, (const struct sockaddr *)&name, len) < 0) {
        return -errno;
    }
    return fd_take_ownership(&fd);
}

int sockaddr_own(int fd, struct endpoint *ret)
{
    struct sockaddr_storage address = {0};
    socklen_t len = sizeof address;

    if (getsockname(fd, (struct sockaddr *)&address, &len) < 0) {
        return -errno;
    }
    if (!sockaddr_to_endpoint(&address, ret)) {
        return -EAFNOSUPPORT;
    }
    return 0;
}
