#ifndef VIPD_IO_CONNECTIONS_H
#define VIPD_IO_CONNECTIONS_H

/* Resets the TCP connections of local addresses: sockets whose own end is there are aborted by the kernel (sock_diag's
 * SOCK_DESTROY), which sends a RST to the other end and tells the program ECONNABORTED. Sockets that listen stay. */

#include "base/addr.h"

#define CONNECTIONS_MAX 65536 /* sockets that are reset at a time; who meets more says so */

struct connections_result
{
    uint32_t reset;
    uint32_t failed; /* the kernel refused these */
    uint32_t left;   /* beyond CONNECTIONS_MAX */
    int err;         /* 0, or -errno: the sockets could not even be listed */
};

/* 0; -EOPNOTSUPP: this kernel cannot (CONFIG_INET_DIAG_DESTROY), -EPERM: this process may not (CAP_NET_ADMIN), or another -errno. */
[[nodiscard]] int connections_can_reset(void);

/* The two ends of a TCP connection of this host. */
struct connection
{
    struct endpoint local;
    struct endpoint remote;
};

struct connection_list
{
    struct connection *items;
    uint32_t n_items;
    uint32_t n_omitted; /* the connections beyond CONNECTIONS_MAX */
};

/* Resets the connections of the `n` addresses, and sorts `addrs`. `n` must be at least 1. It lists these connections in `ret_connections`, unless that
 * is nullptr, and the caller frees the items. It takes 10 us for each connection, so the event loop must not call this function. */
void connections_reset(struct addr *addrs, uint32_t n, struct connections_result *ret, struct connection_list *ret_connections);

/* Appends the connections of `more` to `list`, up to CONNECTIONS_MAX in all, and empties `more`. Returns 0 or -ENOMEM. */
[[nodiscard]] int connections_append(struct connection_list *list, struct connection_list *more);

/* Lists the established connections whose local address is one of the `n` addresses, and sorts `addrs`. `n` must be at least 1. Returns 0 or a
 * negative errno. The caller frees ret->items. The kernel walks its whole table of sockets, so the event loop must not call this function. */
[[nodiscard]] int connections_list_established(struct addr *addrs, uint32_t n, struct connection_list *ret);

/* Works like connections_list_established(), but also lists the connections that are opening or closing. */
[[nodiscard]] int connections_list_open(struct addr *addrs, uint32_t n, struct connection_list *ret);

/* Works like connections_list_open(), but omits the connections whose handshake is under way. */
[[nodiscard]] int connections_list_synchronized(struct addr *addrs, uint32_t n, struct connection_list *ret);

/* Orders two connections, for qsort() and bsearch(). */
int connections_compare(const void *left, const void *right);

/* Works like connections_reset(), but leaves the connections in the sorted list `spared` alone. */
void connections_reset_except(struct addr *addrs, uint32_t n, const struct connection_list *spared, struct connections_result *ret);

/* Works like connections_reset(), but resets only the connections in the sorted list `only`. */
void connections_reset_only(struct addr *addrs, uint32_t n, const struct connection_list *only, struct connections_result *ret);

typedef void connections_visitor(void *ud, const struct connection *connection, bool is_connecting);

/* Calls `visit` for each connection of the host that is opening, open or closing. `is_connecting` means that this host has sent a SYN, and
 * waits for the reply. Returns 0 or a negative errno. The event loop must not call this function. */
[[nodiscard]] int connections_for_each_open(connections_visitor *visit, void *ud);

/* Works like connections_for_each_open(), but visits the listening sockets, which have no remote end. */
[[nodiscard]] int connections_for_each_listener(connections_visitor *visit, void *ud);

struct ephemeral_ports
{
    uint16_t first;
    uint16_t last;
};

/* Returns the range from which the kernel chooses the ports of outgoing connections, or its default if that cannot be read. */
struct ephemeral_ports connections_read_ephemeral_ports(void);

/* The kernel's counters of TCP connections. While they stay the same, no connection of this network namespace has begun or ended. */
struct connection_counters
{
    uint64_t active_opens;
    uint64_t passive_opens;
    uint64_t established;
};

/* Reads the counters. Returns 0 or a negative errno. */
[[nodiscard]] int connections_read_counters(struct connection_counters *ret);

#endif
