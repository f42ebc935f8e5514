#ifndef VIPD_IO_NET_WATCH_FILTER_H
#define VIPD_IO_NET_WATCH_FILTER_H

/* Builds the socket filters that decide which frames of ARP, neighbour discovery and VRRP wake the daemon
 * (docs/design/link-watcher.md, "The socket filter"). */

#include "base/addr.h"

/* The kernel has little room for a filter (net.core.optmem_max). */
constexpr unsigned WATCH_RANGES_MAX = 64;
constexpr unsigned WATCH_GROUPS_N = 32;
constexpr uint8_t WATCH_PROTOCOL_VRRP = 112; /* CARP has the same number. */
constexpr uint32_t WATCH_IPV4_PROTOCOL_OFFSET = 23;
constexpr uint32_t WATCH_IPV6_PROTOCOL_OFFSET = 20;

/* The watched addresses of one family, by their last 32 bits. */
struct watch_ranges
{
    uint32_t n;
    struct watch_range
    {
        uint32_t first;
        uint32_t last;
    } list[WATCH_RANGES_MAX];
};

struct watch_filter
{
    struct watch_ranges ipv4;
    struct watch_ranges ipv6;
    uint32_t gateway; /* Solicitations for an address with these last 32 bits always pass. */
};

/* Returns a filter that treats every address as watched. */
struct watch_filter watch_filter_match_all(void);

/* Describes the filter for these addresses. Returns 0 or -ENOMEM. */
[[nodiscard]] int watch_filter_match(const struct addr *addrs, size_t n, const struct addr *gateway,
                                     struct watch_filter *ret);

/* Returns the group, below WATCH_GROUPS_N, of the requests that `sender` makes for `target`. */
unsigned watch_filter_get_group(const struct addr *sender, const struct addr *target);

/* Gives the filter to a packet socket of that Ethernet protocol. It drops the clients' requests of the groups
 * whose bits are set in `muted_groups`. Returns 0 or a negative errno. */
[[nodiscard]] int watch_filter_attach(const struct watch_filter *filter, int fd, uint16_t protocol,
                                      uint32_t muted_groups);

#endif
