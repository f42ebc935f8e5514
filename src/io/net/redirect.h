#ifndef VIPD_IO_NET_REDIRECT_H
#define VIPD_IO_NET_REDIRECT_H

/* Lists and removes the next hops that the kernel has learnt from ICMP redirects. The functions block until
 * the kernel has replied, so only a worker may call them. */

#include "base/addr.h"

#define REDIRECTS_MAX 256

struct redirect
{
    struct addr destination;
    struct addr gateway;
    int ifindex;
    uint32_t table;
    bool may_be_path_mtu; /* The entry may only record a path MTU, which IPv6 does not tell apart. */
};

struct redirect_list
{
    unsigned n;
    struct redirect items[REDIRECTS_MAX];
};

/* Stores the kernel's redirects in `list`, as many as fit. Returns 0 or -errno. */
[[nodiscard]] int redirect_read_all(struct redirect_list *list);

/* Removes the redirects in `list`. IPv4 cannot remove a single one, so the kernel
 * forgets all its IPv4 redirects and path MTUs, as after `ip route flush cache`. Returns 0 or -errno. */
[[nodiscard]] int redirect_delete_from_kernel(const struct redirect_list *list);

#endif
