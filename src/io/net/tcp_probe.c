#include "io/net/tcp_probe.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "io/net/sockaddr.h"

int tcp_probe_begin(const struct endpoint *to)
{
    const struct linger at_once = {.l_onoff = 1}; /* a connection that was accepted is reset, and forgotten on both sides */
    struct sockaddr_storage name;
    socklen_t len = sockaddr_from(to, &name);
    int fd = socket(name.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0) {
        return -errno;
    }
    if (setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once) < 0 ||
        (connect(fd, (const struct sockaddr *)&name, len) < 0 && errno != EINPROGRESS)) {
        int r = -errno;
        close(fd);
        return r;
    }
    return fd;
}

enum tcp_probe tcp_probe_look(int fd)
{
    struct pollfd ready = {.fd = fd, .events = POLLOUT};
    int error = 0;
    socklen_t len = sizeof error;

    if (poll(&ready, 1, 0) != 1) {
        return TCP_PROBE_WAITS;
    }
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) < 0) {
        return TCP_PROBE_FAILED;
    }
    return error == 0 || error == ECONNREFUSED || error == ECONNRESET ? TCP_PROBE_ANSWERED : TCP_PROBE_FAILED;
}

void tcp_probe_end(int fd)
{
    close(fd);
}
