/* Finds this process's TCP sockets among its descriptors; see own_sockets.h. */

#include "io/net/own_sockets.h"

#include <dirent.h>
#include <netinet/in.h>
#include <stdlib.h>

#include "io/net/sockaddr.h"

static bool is_tcp_socket(int fd)
{
    int protocol;
    socklen_t size = sizeof protocol;

    return getsockopt(fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &size) == 0 && protocol == IPPROTO_TCP;
}

/* Another thread may close or reuse a descriptor meanwhile, which is harmless because it is only queried. */
void own_sockets_read_ports(struct own_ports *ret)
{
    DIR *descriptors = opendir("/proc/self/fd");

    *ret = (struct own_ports){0};
    if (descriptors == NULL) {
        return;
    }
    for (const struct dirent *entry = readdir(descriptors); entry != NULL; entry = readdir(descriptors)) {
        char *end;
        int fd = (int)strtol(entry->d_name, &end, 10);
        struct endpoint local;

        if (*end == '\0' && is_tcp_socket(fd) && sockaddr_own(fd, &local) == 0) {
            bitset_assign(ret->is_used, local.port, true);
        }
    }
    closedir(descriptors);
}
