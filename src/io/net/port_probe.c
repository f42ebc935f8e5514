/* Sends a SYN or a DNS query, and finds out who has answered it. See port_probe.h. */

#include "io/net/port_probe.h"

#include <errno.h>

#include <linux/errqueue.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>

constexpr size_t CONTROL_BUFFER_BYTES = 256;
constexpr int HOP_LIMIT = 200; /* No client uses this value, so the packet fence can tell a probe by it. */

/* This follows the id. It asks for the address of "localhost", for which a server needs no other (RFC 6761).
 */
static const char DNS_QUERY[] = "\0\0\0\1\0\0\0\0\0\0\11localhost\0\0\1\0\1";

static int send_syn(int fd, const struct sockaddr_storage *to, socklen_t len)
{
    const struct linger reset_on_close = {.l_onoff = 1};

    if (setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset_on_close, sizeof reset_on_close) < 0) {
        return -errno;
    }
    /* The kernel then delays the handshake's last segment, so the server never accepts the connection. */
    int err = socket_set(fd, IPPROTO_TCP, TCP_QUICKACK, 0);
    if (err < 0) {
        return err;
    }
    if (connect(fd, (const struct sockaddr *)to, len) < 0 && errno != EINPROGRESS) {
        return -errno;
    }
    return 0;
}

/* The socket stays unconnected, so that it also receives a reply from another address. */
static int send_query(int fd, struct sockaddr_storage *to, socklen_t len, uint16_t id)
{
    struct iovec parts[] = {{.iov_base = &id, .iov_len = sizeof id},
                            {.iov_base = (char *)DNS_QUERY, .iov_len = sizeof DNS_QUERY - 1}};
    const struct msghdr header = {
        .msg_name = to, .msg_namelen = len, .msg_iov = parts, .msg_iovlen = countof(parts)};

    return sendmsg(fd, &header, 0) < 0 ? -errno : 0;
}

int port_probe_send(const struct port_probe *probe)
{
    bool is_ipv6 = probe->to.addr.family == 6;
    struct sockaddr_storage to;
    socklen_t len = sockaddr_from_endpoint(&probe->to, &to);
    /* A link-local source cannot be bound before the interface is. The kernel chooses it anyway. */
    const struct addr from = addr_is_link_local(&probe->from) ? (struct addr){.family = 6} : probe->from;
    AUTO_CLOSE int fd = sockaddr_bound(&(struct endpoint){.addr = from}, probe->type);

    if (fd < 0) {
        return fd;
    }
    int err = socket_set(fd, is_ipv6 ? SOL_IPV6 : SOL_IP, is_ipv6 ? IPV6_RECVERR : IP_RECVERR, 1);
    if (err < 0) {
        return err;
    }
    err = socket_set(fd, is_ipv6 ? SOL_IPV6 : SOL_IP, is_ipv6 ? IPV6_UNICAST_HOPS : IP_TTL, HOP_LIMIT);
    if (err < 0) {
        return err;
    }
    err = socket_set(fd, SOL_SOCKET, SO_BINDTOIFINDEX, (int)probe->ifindex);
    if (err < 0) {
        return err;
    }
    err = probe->type == SOCK_STREAM ? send_syn(fd, &to, len) : send_query(fd, &to, len, probe->query_id);
    if (err < 0) {
        return err;
    }
    return fd_take_ownership(&fd);
}

/* Returns what a queued ICMP error means, or PROBE_SILENT if there is none. */
static enum probe_result read_icmp_error(const struct port_probe *probe, int fd)
{
    alignas(struct cmsghdr) char control[CONTROL_BUFFER_BYTES] = {};
    struct msghdr header = {.msg_control = control, .msg_controllen = sizeof control};
    struct sockaddr_storage name = {};
    struct endpoint sender;

    if (recvmsg(fd, &header, MSG_ERRQUEUE) < 0 || header.msg_controllen == 0) {
        return PROBE_SILENT;
    }
    const struct sock_extended_err *error = (const void *)CMSG_DATA((struct cmsghdr *)control);
    memcpy(&name, SO_EE_OFFENDER(error), sizeof(struct sockaddr_in6));
    if (!sockaddr_to_endpoint(&name, &sender) || sockaddr_is_local(&sender.addr)) {
        return PROBE_NOT_SENT;
    }
    return probe->type == SOCK_DGRAM && error->ee_errno == ECONNREFUSED ? PROBE_REFUSED : PROBE_REJECTED;
}

static enum probe_result read_handshake(int fd)
{
    int err = socket_await(fd, 0);

    if (err == -ECONNREFUSED || err == -ECONNRESET) {
        return PROBE_REFUSED;
    }
    if (err == -ETIMEDOUT) {
        return PROBE_SILENT;
    }
    return err == 0 ? PROBE_ANSWERED : PROBE_NOT_SENT;
}

static enum probe_result read_reply(const struct port_probe *probe, int fd)
{
    struct sockaddr_storage name;
    struct endpoint sender;

    ssize_t n_bytes = recvfrom(fd, nullptr, 0, 0, (struct sockaddr *)&name, &(socklen_t){sizeof name});
    if (n_bytes < 0 || !sockaddr_to_endpoint(&name, &sender)) {
        return PROBE_SILENT;
    }
    return endpoint_equal(&sender, &probe->to) ? PROBE_ANSWERED : PROBE_ANSWERED_ELSEWHERE;
}

enum probe_result port_probe_read(const struct port_probe *probe, int fd)
{
    enum probe_result answer = probe->type == SOCK_STREAM ? read_handshake(fd) : read_reply(probe, fd);
    enum probe_result error = read_icmp_error(probe, fd);

    /* Only the error queue tells "port unreachable" from a reset. */
    return error != PROBE_SILENT ? error : answer;
}

bool port_probe_is_queued(int fd)
{
    uint32_t memory[SK_MEMINFO_VARS] = {};

    /* After an error, the probe counts as sent. */
    (void)getsockopt(fd, SOL_SOCKET, SO_MEMINFO, memory, &(socklen_t){sizeof memory});
    return memory[SK_MEMINFO_WMEM_ALLOC] > 0;
}
