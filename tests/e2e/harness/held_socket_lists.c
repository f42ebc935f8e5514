/* This library imitates a host so overloaded that the daemon's workers get no processor time to list or reset
 * TCP sockets. It is loaded with LD_PRELOAD, and acts while the file $HELD_SOCKET_LISTS exists. */

#include <linux/netlink.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

constexpr unsigned POLL_INTERVAL_US = 5000;

int socket(int domain, int type, int protocol)
{
    const char *path = getenv("HELD_SOCKET_LISTS");
    bool is_held = path != nullptr && domain == AF_NETLINK && protocol == NETLINK_SOCK_DIAG;

    while (is_held && gettid() != getpid() && access(path, F_OK) == 0) {
        usleep(POLL_INTERVAL_US);
    }
    return (int)syscall(SYS_socket, domain, type, protocol);
}
