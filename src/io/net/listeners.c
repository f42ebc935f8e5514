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
#define WORD_DIGITS 8
#define HEXADECIMAL 16

struct search
{
    uint8_t protocol;
    uint8_t family;
    uint16_t port;
    const struct addr *addr; /* Unless this is NULL, only the sockets that receive at this address count. */
    int n_found;
};

/* `bound` is the socket's address, which takes only the first word with AF_INET. */
static void count_socket(struct search *search, const uint32_t bound[4])
{
    struct in6_addr addr6;

    memcpy(&addr6, bound, sizeof addr6);
    bool is_mapped = search->family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&addr6);
    struct addr addr = {.family = search->family == AF_INET || is_mapped ? 4 : 6};
    const struct addr wildcard = addr;

    memcpy(addr.bytes, is_mapped ? &bound[3] : bound, addr_size(&addr));
    if (search->addr == NULL || addr_equal(&addr, &wildcard) || addr_equal(&addr, search->addr)) {
        search->n_found++;
    }
}

/* Reads a file whose lines begin like "  12: 00000000:0EC8 ...". An address is a row of 32-bit words. */
static void count_sockets_in_file(struct search *search, const char *path)
{
    FILE *file = fopen(path, "re");
    char line[SOCKET_LINE_SIZE];

    if (!file) {
        return; /* The kernel lacks the address family. */
    }
    while (fgets(line, sizeof line, file)) {
        const char *after_number = strchr(line, ':');
        const char *port = after_number ? strchr(after_number + 1, ':') : NULL;
        uint32_t bound[4] = {0};

        if (!port || strtoul(port + 1, NULL, HEXADECIMAL) != search->port) {
            continue;
        }
        const char *digits = after_number + strlen(": ");
        for (size_t i = 0; i < LENGTH(bound) && port - digits >= WORD_DIGITS; i++, digits += WORD_DIGITS) {
            char word[WORD_DIGITS + 1] = "";

            memcpy(word, digits, WORD_DIGITS);
            bound[i] = (uint32_t)strtoul(word, NULL, HEXADECIMAL);
        }
        count_socket(search, bound);
    }
    (void)fclose(file); /* An error is harmless, as the file was only read. */
}

static bool count_socket_in_message(void *ud, const struct nlmsghdr *message)
{
    struct inet_diag_msg socket;

    if (nlparse_socket(message, &socket)) {
        count_socket(ud, socket.id.idiag_src);
    }
    return true;
}

/* Returns the number of sockets, or a negative errno. */
static int count_sockets(struct search search)
{
    bool is_udp = search.protocol == IPPROTO_UDP;
    const struct inet_diag_req_v2 header = {.sdiag_family = search.family,
                                            .sdiag_protocol = search.protocol,
                                            .idiag_states = is_udp ? ALL_STATES : 1u << TCP_LISTEN,
                                            .id.idiag_sport = htons(search.port)};
    AUTO_NLMSG struct nl_msg *request =
        nlsock_new_message(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &header, sizeof header);

    int err = nlsock_send_query(NETLINK_SOCK_DIAG, request, count_socket_in_message, &search);
    if (err < 0 && !is_udp) {
        return err;
    }
    if (err < 0) {
        /* A kernel without the module udp_diag has only this list, which takes quadratic time to read. */
        count_sockets_in_file(&search, search.family == AF_INET ? "/proc/net/udp" : "/proc/net/udp6");
    }
    return search.n_found;
}

int listeners_count(uint8_t protocol, uint8_t family, uint16_t port)
{
    int n = count_sockets((struct search){.protocol = protocol, .family = family, .port = port});

    return MAX(n, 0);
}

bool listeners_may_exist_at(uint8_t protocol, const struct endpoint *at)
{
    struct search search = {.protocol = protocol, .family = AF_INET6, .port = at->port, .addr = &at->addr};

    if (count_sockets(search) != 0) {
        return true;
    }
    search.family = AF_INET;
    return at->addr.family == 4 && count_sockets(search) != 0;
}
