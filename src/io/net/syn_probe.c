/* Sends a SYN, and finds out who has answered it. See syn_probe.h. */

#include "io/net/syn_probe.h"

#include <errno.h>

int syn_probe_start(const struct endpoint *to, unsigned ifindex)
{
    const struct linger reset_on_close = {.l_onoff = 1}; /* A reset leaves no TIME_WAIT state behind. */
    bool is_ipv6 = to->addr.family == 6;
    struct sockaddr_storage name;
    socklen_t len = sockaddr_from_endpoint(to, &name);
    AUTO_CLOSE int fd = socket_open(name.ss_family, SOCK_STREAM, 0);

    if (fd < 0) {
        return fd;
    }
    int err = socket_set(fd, is_ipv6 ? SOL_IPV6 : SOL_IP, is_ipv6 ? IPV6_RECVERR : IP_RECVERR, 1);
    if (err < 0) {
        return err;
    }
    err = socket_set(fd, SOL_SOCKET, SO_BINDTOIFINDEX, (int)ifindex);
    if (err < 0) {
        return err;
    }
    if (setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset_on_close, sizeof reset_on_close) < 0) {
        return -errno;
    }
    if (connect(fd, (struct sockaddr *)&name, len) < 0 && errno != EINPROGRESS) {
        return -errno;
    }
    return fd_take_ownership(&fd);
}

bool syn_probe_is_answered(int fd, const struct addr *to)
{
    int err = socket_await(fd, 0);
    char quoted_packet;

    if (err != 0 && err != -ECONNREFUSED) {
        return false;
    }
    /* An ICMP error is a refusal too, but comes from a firewall, which may be this host's. */
    if (recv(fd, &quoted_packet, sizeof quoted_packet, MSG_ERRQUEUE | MSG_DONTWAIT) >= 0) {
        return false;
    }
    return !sockaddr_is_local(to);
}
