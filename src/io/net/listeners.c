/* Counts the sockets that wait at a port; see listeners.h. */

#include "io/net/listeners.h"

#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

#define SOCKET_LINE_SIZE 256
#define ALL_STATES UINT32_MAX

/* Counts the sockets with the port in a file whose lines begin like "  12: 00000000:0EC8 ...". */
static int count_sockets_in_file(const char *path, uint16_t wanted_port)
{
    FILE *file = fopen(path, "re");
    char line[SOCKET_LINE_SIZE];
    int n = 0;

    if (!file) {
        return 0; /* The kernel lacks the address family. */
    }
    while (fgets(line, sizeof line, file)) {
        const char *after_number = strchr(line, ':');
        const char *port = after_number ? strchr(after_number + 1, ':') : NULL;
        if (port && strtoul(port + 1, NULL, 16) == wanted_port) {
            n++;
        }
    }
    (void)fclose(file); /* An error is harmless, as the file was only read. */
    return n;
}

static bool count_socket(void *ud, const struct nlmsghdr *message)
{
    int *n_sockets = ud;
    struct inet_diag_msg socket;

    if (nlparse_socket(message, &socket)) {
        (*n_sockets)++;
    }
    return true;
}

int listeners_count(uint8_t protocol, uint8_t family, uint16_t port)
{
    bool is_udp = protocol == IPPROTO_UDP;
    const struct inet_diag_req_v2 header = {.sdiag_family = family,
                                            .sdiag_protocol = protocol,
                                            .idiag_states = is_udp ? ALL_STATES : 1u << TCP_LISTEN,
                                            .id.idiag_sport = htons(port)};
    AUTO_NLMSG struct nl_msg *request =
        nlsock_new_message(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &header, sizeof header);
    int n_sockets = 0;

    if (nlsock_send_query(NETLINK_SOCK_DIAG, request, count_socket, &n_sockets) < 0 && is_udp) {
        /* A kernel without the module udp_diag has only this list, which takes quadratic time to read. */
        return count_sockets_in_file(family == AF_INET ? "/proc/net/udp" : "/proc/net/udp6", port);
    }
    return n_sockets;
}
