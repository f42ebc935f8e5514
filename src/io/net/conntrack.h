#ifndef VIPD_IO_NET_CONNTRACK_H
#define VIPD_IO_NET_CONNTRACK_H

/* Lists and deletes entries of netfilter's conntrack table. The event loop must not call these functions. */

#include "io/net/nlparse.h"

/*
 * Returns whether the table has no entries, or does not exist. A dump should then be skipped, because the
 * request would load kernel modules, or walk an empty table with thousands of buckets.
 */
bool conntrack_is_empty(void);

/* Returns whether the entry with these tuples is to be deleted. */
typedef bool conntrack_filter(void *ud, const struct parsed_tuple *original,
                              const struct parsed_tuple *reply);

/* Deletes the UDP entries of the address family (4 or 6) that `filter` selects. Returns 0 or -errno. */
[[nodiscard]] int conntrack_delete_udp_flows(uint8_t family, conntrack_filter *filter, void *ud);

/* Does the same for the TCP entries of both families. */
[[nodiscard]] int conntrack_delete_tcp_connections(conntrack_filter *filter, void *ud);

struct conntrack_connection
{
    struct parsed_tuple original;
    struct parsed_tuple reply;
    bool is_handshake;
};

typedef void conntrack_visitor(void *ud, const struct conntrack_connection *connection);

/* Calls `visit` for each TCP entry that is opening, open or closing. Returns 0 or -errno. */
[[nodiscard]] int conntrack_for_each_open_connection(conntrack_visitor *visit, void *ud);

struct conntrack_destination
{
    struct endpoint at;
    uint8_t protocol;
    bool is_translated;
};

/* Sets `is_translated` in each destination for which an entry shows DNAT. Returns 0 or -errno. */
[[nodiscard]] int conntrack_find_translated_destinations(struct conntrack_destination *destinations,
                                                         size_t n);

/* One TCP or UDP connection with source NAT, such as Docker's MASQUERADE rule applies. */
struct masquerade
{
    struct endpoint client; /* the client's address and port before NAT */
    struct endpoint seen;   /* the client's address and port after NAT, as other hosts see them */
    struct endpoint server;
    bool udp;
};

typedef void masquerade_cb(void *ud, const struct masquerade *connection);

/* Calls `cb` for each connection to `server` that has source NAT. Returns 0 or -errno. */
[[nodiscard]] int conntrack_for_each_masquerade(const struct addr *server, masquerade_cb *cb, void *ud);

#endif
