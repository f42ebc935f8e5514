/* Connects to kube-proxy's health port. See proxy_port.h. */

#include "kubernetes/control/proxy_port.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/time.h>

#include "base/heap.h"

#define HEALTH_PORT 10256
#define TIMEOUT_US 100000

bool proxy_port_is_open(void)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(HEALTH_PORT), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct timeval timeout = {.tv_usec = TIMEOUT_US};
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) != 0) {
        return false;
    }
    return connect(fd, (const struct sockaddr *)&address, sizeof address) == 0;
}
