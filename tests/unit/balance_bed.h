#ifndef VIPD_TESTS_BALANCE_BED_H
#define VIPD_TESTS_BALANCE_BED_H

/* A link with hosts, each a nameless network namespace: a client, nodes, backends. Servers answer with who they are, and whom they see.
 * A socket belongs to the namespace in which it was made, so one thread has them all. */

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
#define PATIENCE_MS 5000
#define SILENCE_MS 150 /* how long nothing has to come */

struct bed_server
{
    int host, tcp, udp;
    uint16_t port;
};

static int bed_switch = -1, bed_hosts[HOSTS_MAX];
static struct bed_server bed_servers[SERVERS_MAX];
static unsigned bed_n_servers;

/* Host i: 10.9.0.(i + 1)/24 and fd09::(i + 1)/64 on eth0, with MAC 02:00:00:00:00:0(i + 1). */
static inline int bed_make(int n)
{
    bed_n_servers = 0;
    char ports[2048] = "";
    size_t used = 0;
    for (int i = 0; i < n; i++) {
        bed_hosts[i] = bed_new_namespace();
        used += (size_t)snprintf(ports + used, sizeof ports - used,
                                 "link add port%d type veth peer name eth0 address 02:00:00:00:00:0%d netns /proc/%d/fd/%d\n"
                                 "link set port%d master br0 up\n", i, i + 1, getpid(), bed_hosts[i], i);
    }
    bed_switch = bed_new_namespace();
    int r = bed_run("ip -batch - <<END\nlink add br0 type bridge forward_delay 0 mcast_snooping 0\nlink set br0 up\n%sEND\n", ports);
    for (int i = 0; r == 0 && i < n; i++) {
        bed_enter(bed_hosts[i]);
        r = bed_run("ip -batch - <<END\nlink set lo up\naddr add 10.9.0.%d/24 dev eth0\naddr add fd09::%d/64 dev eth0 nodad\n"
                    "link set eth0 up\nEND\n", i + 1, i + 1);
    }
    return r ? -1 : 0;
}

static inline void bed_clear(int n)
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

static inline struct sockaddr_in6 bed_address(const char *text, uint16_t port)
{
    struct sockaddr_in6 address = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    char mapped[64];
    (void)snprintf(mapped, sizeof mapped, "%s%s", strchr(text, ':') ? "" : "::ffff:", text);
    if (inet_pton(AF_INET6, mapped, &address.sin6_addr) != 1) {
        abort();
    }
    return address;
}

static inline int bed_socket(int host, int type, const char *from, uint16_t port)
{
    static const int on = 1, off = 0;
    struct sockaddr_in6 address = bed_address(from, port);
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

static inline void bed_serve(int host, uint16_t port)
{
    struct bed_server *server = &bed_servers[bed_n_servers++];
    *server = (struct bed_server){.host = host, .port = port, .tcp = bed_socket(host, SOCK_STREAM, "::", port),
                                  .udp = bed_socket(host, SOCK_DGRAM, "::", port)};
    if (listen(server->tcp, 64) != 0) {
        abort();
    }
}

struct bed_peer
{
    int fd;   /* the server's end; of UDP, its socket */
    int host; /* whose; -1: nobody was reached */
    char sees[INET6_ADDRSTRLEN + 8]; /* ADDRESS PORT of the client */
    struct sockaddr_in6 client;
};

static inline void bed_name(struct bed_peer *peer)
{
    char text[INET6_ADDRSTRLEN];
    (void)inet_ntop(AF_INET6, &peer->client.sin6_addr, text, sizeof text);
    (void)snprintf(peer->sees, sizeof peer->sees, "%s %u", strncmp(text, "::ffff:", 7) ? text : text + 7, ntohs(peer->client.sin6_port));
}

static inline bool bed_readable(int fd, int ms)
{
    struct pollfd one = {.fd = fd, .events = POLLIN};
    return poll(&one, 1, ms) > 0;
}

/* Who accepts the next connection, or gets the next datagram. */
static inline struct bed_peer bed_reached(bool udp, int ms)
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
        peer.fd = udp ? all[i].fd : accept4(all[i].fd, (struct sockaddr *)&peer.client, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (udp && recvfrom(all[i].fd, &byte, 1, 0, (struct sockaddr *)&peer.client, &len) < 0) {
            abort();
        }
        break;
    }
    bed_name(&peer);
    return peer;
}

/* A connection from `host` to the address; the client's socket, connecting. */
static inline int bed_connect(int host, const char *from, uint16_t from_port, const char *to, uint16_t port)
{
    struct sockaddr_in6 address = bed_address(to, port);
    int fd = bed_socket(host, SOCK_STREAM, from, from_port);
    if (connect(fd, (const struct sockaddr *)&address, sizeof address) != 0 && errno != EINPROGRESS) {
        (void)close(fd);
        return -errno;
    }
    return fd;
}

/* Bytes go from one end to the other. */
static inline bool bed_passes(int from, int to)
{
    static unsigned char last;
    unsigned char byte = ++last, got = (unsigned char)~byte;
    if (send(from, &byte, 1, MSG_NOSIGNAL) != 1 || !bed_readable(to, PATIENCE_MS)) {
        return false;
    }
    return recv(to, &got, 1, 0) == 1 && got == byte;
}

#endif
