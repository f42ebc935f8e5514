#ifndef VIPD_TESTS_BALANCE_BED_H
#define VIPD_TESTS_BALANCE_BED_H

/* A test network: several hosts on one bridge, each an anonymous network namespace, with servers that record
 * which host a client has reached and from which address. A socket stays in the namespace in which it was
 * created, so one thread can use all hosts. */

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/addr.h"
#include "fence_bed.h"

#define HOSTS_MAX 8
#define SERVERS_MAX 16
#define WAIT_TIMEOUT_MS 5000 /* time to wait for something that must arrive */
#define SILENCE_MS 150       /* time to wait for something that must not arrive */

struct bed_server
{
    int host, tcp, udp;
    uint16_t port;
};

static int bed_switch = -1;
static int bed_hosts[HOSTS_MAX];
static struct bed_server bed_servers[SERVERS_MAX];
static unsigned bed_n_servers;

/* Creates `n` hosts. Host i has 10.9.0.(i + 1)/24 and fd09::(i + 1)/64 on eth0, and the MAC address
 * 02:00:00:00:00:0(i + 1). Returns 0 or -1. */
static inline int bed_create_hosts(int n)
{
    bed_n_servers = 0;
    char ports[2048] = "";
    size_t used = 0;
    for (int i = 0; i < n; i++) {
        bed_hosts[i] = bed_new_namespace();
        used += (size_t)snprintf(
            ports + used, sizeof ports - used,
            "link add port%d type veth peer name eth0 address 02:00:00:00:00:0%d netns /proc/%d/fd/%d\n"
            "link set port%d master br0 up\n",
            i, i + 1, getpid(), bed_hosts[i], i);
    }
    bed_switch = bed_new_namespace();
    int err = bed_run("ip -batch - <<END\nlink add br0 type bridge forward_delay 0 mcast_snooping 0\nlink "
                      "set br0 up\n%sEND\n",
                      ports);
    for (int i = 0; err == 0 && i < n; i++) {
        bed_enter(bed_hosts[i]);
        err = bed_run("ip -batch - <<END\nlink set lo up\naddr add 10.9.0.%d/24 dev eth0\naddr add "
                      "fd09::%d/64 dev eth0 nodad\n"
                      "link set eth0 up\nEND\n",
                      i + 1, i + 1);
    }
    return err ? -1 : 0;
}

static inline void bed_destroy_hosts(int n)
{
    for (unsigned i = 0; i < bed_n_servers; i++) {
        (void)close(bed_servers[i].tcp);
        (void)close(bed_servers[i].udp);
    }
    for (int i = 0; i < n; i++) {
        (void)close(bed_hosts[i]);
    }
    (void)close(bed_switch);
}

static inline struct sockaddr_in6 bed_make_sockaddr(const char *text, uint16_t port)
{
    struct sockaddr_in6 address = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    char mapped[64];
    (void)snprintf(mapped, sizeof mapped, "%s%s", strchr(text, ':') ? "" : "::ffff:", text);
    if (inet_pton(AF_INET6, mapped, &address.sin6_addr) != 1) {
        abort();
    }
    return address;
}

static inline int bed_open_socket(int host, int type, const char *from, uint16_t port)
{
    static const int on = 1;
    static const int off = 0;
    struct sockaddr_in6 address = bed_make_sockaddr(from, port);
    bed_enter(bed_hosts[host]);
    int fd = socket(AF_INET6, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof address) != 0) {
        perror("bind");
        abort();
    }
    return fd;
}

static inline void bed_start_server(int host, uint16_t port)
{
    struct bed_server *server = &bed_servers[bed_n_servers];
    bed_n_servers++;
    *server = (struct bed_server){.host = host,
                                  .port = port,
                                  .tcp = bed_open_socket(host, SOCK_STREAM, "::", port),
                                  .udp = bed_open_socket(host, SOCK_DGRAM, "::", port)};
    if (listen(server->tcp, 64) != 0) {
        abort();
    }
}

struct bed_peer
{
    int fd;                          /* the server's end of a connection, or its UDP socket */
    int host;                        /* the host that was reached, or -1 */
    char sees[INET6_ADDRSTRLEN + 8]; /* "ADDRESS PORT" of the client, as the server sees it */
    struct sockaddr_in6 client;
};

static inline void bed_format_client_address(struct bed_peer *peer)
{
    char text[INET6_ADDRSTRLEN];
    (void)inet_ntop(AF_INET6, &peer->client.sin6_addr, text, sizeof text);
    (void)snprintf(peer->sees, sizeof peer->sees, "%s %u", strncmp(text, "::ffff:", 7) ? text : text + 7,
                   ntohs(peer->client.sin6_port));
}

static inline bool bed_wait_readable(int fd, int ms)
{
    struct pollfd one = {.fd = fd, .events = POLLIN};
    return poll(&one, 1, ms) > 0;
}

/*
 * Waits up to `ms` for a server to accept a connection or, with `udp`, to receive a datagram. Returns the
 * server's socket and host, and the client's address as that server sees it.
 */
static inline struct bed_peer bed_wait_until_server_receives_client(bool udp, int ms)
{
    struct pollfd all[SERVERS_MAX];
    struct bed_peer peer = {.fd = -1, .host = -1};
    socklen_t len = sizeof peer.client;
    for (unsigned i = 0; i < bed_n_servers; i++) {
        all[i] = (struct pollfd){.fd = udp ? bed_servers[i].udp : bed_servers[i].tcp, .events = POLLIN};
    }
    if (poll(all, bed_n_servers, ms) <= 0) {
        return peer;
    }
    for (unsigned i = 0; i < bed_n_servers; i++) {
        if (!(all[i].revents & POLLIN)) {
            continue;
        }
        char byte;
        peer.host = bed_servers[i].host;
        if (udp) {
            peer.fd = all[i].fd;
            if (recvfrom(all[i].fd, &byte, 1, 0, (struct sockaddr *)&peer.client, &len) < 0) {
                abort();
            }
        } else {
            peer.fd = accept4(all[i].fd, (struct sockaddr *)&peer.client, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
        }
        break;
    }
    bed_format_client_address(&peer);
    return peer;
}

/* Starts a TCP connection from `host`. Returns the client's socket, which is still connecting, or a negative
 * errno. */
static inline int bed_start_connection(int host, const char *from, uint16_t from_port, const char *to,
                                       uint16_t port)
{
    struct sockaddr_in6 address = bed_make_sockaddr(to, port);
    int fd = bed_open_socket(host, SOCK_STREAM, from, from_port);
    if (connect(fd, (const struct sockaddr *)&address, sizeof address) != 0 && errno != EINPROGRESS) {
        (void)close(fd);
        return -errno;
    }
    return fd;
}

/* Sends one byte on the socket `from`, and returns whether it arrives at the socket `to`. */
static inline bool bed_transfer_byte(int from, int to)
{
    static unsigned char last;
    last++;
    unsigned char byte = last;
    unsigned char got = (unsigned char)~byte;
    if (send(from, &byte, 1, MSG_NOSIGNAL) != 1 || !bed_wait_readable(to, WAIT_TIMEOUT_MS)) {
        return false;
    }
    return recv(to, &got, 1, 0) == 1 && got == byte;
}

#endif
