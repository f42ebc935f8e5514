#ifndef VIPD_DAEMON_FENCE_BACKEND_H
#define VIPD_DAEMON_FENCE_BACKEND_H

/* The interface of the three kinds of packet fence: ebpf.c, nftables.c and none.c. packet_fence.c chooses one
 * at the start. Only the event loop may call the functions, and only from this directory. */

#include "base/addr.h"
#include "daemon/context.h"
#include "io/fence/ebpf/fence.h"

/* The first member of each backend's state. */
struct fence_backend
{
    const struct fence_ops *ops;
};

/* The callbacks by which a backend reports to the higher modules. */
struct fence_listener
{
    /* This process's fence has replaced that of an earlier process. */
    void (*attached)(void *ud);
    /* The set of interfaces on which the fence is in force has changed since then. */
    void (*coverage_changed)(void *ud);
    /* packet_fence_check_earlier() has found an interface without a packet fence. */
    void (*earlier_fence_incomplete)(void *ud);
    void *ud;
};

struct fence_ops
{
    const char *name; /* the value of the key `fence` in `vipctl status` */

    /* packet_fence.h describes these functions. */
    bool (*has_earlier)(const struct fence_backend *backend);
    void (*check_earlier)(struct fence_backend *backend);
    void (*attach)(struct fence_backend *backend);
    bool (*covers_interface)(const struct fence_backend *backend, const char *dev);
    const char *(*get_last_error)(const struct fence_backend *backend);
    void (*set_lease)(struct fence_backend *backend, time_ns end);
    void (*seal)(struct fence_backend *backend);
    void (*close)(struct fence_backend *backend, bool has_addresses_left);

    /* These functions write the VIPs, like those of io/fence/ebpf/fence.h. They return 0, or a negative errno
     * that fence_error() describes and that must end the daemon. */
    int (*replace_vips)(struct fence_backend *backend, const struct addr *vips, size_t n);
    int (*set_here)(struct fence_backend *backend, const struct addr *vips, size_t n, enum fence_here here);
    int (*set_vip_links)(struct fence_backend *backend, const struct addr *vips,
                         const struct fence_vip_links *links, size_t n);
    int (*replace_port_rules)(struct fence_backend *backend, const struct port_rules *rules);

    /* This function writes the VIPs that are not filtered once the daemon is gone, and returns like those
     * above. It is NULL without a fence. */
    int (*replace_expiring_vips)(struct fence_backend *backend, const struct fence_expiring_vips *vips);

    /* packet_fence.h describes this function. It is NULL without a fence. */
    void (*set_address_lifetime)(struct fence_backend *backend, uint64_t lifetime_ms);

    /* These functions copy the host's addresses and interfaces into the fence. They are NULL if the fence
     * needs no such copy. */
    int (*set_kernel_state)(struct fence_backend *backend, const struct addr *vips, size_t n,
                            enum fence_kernel state);
    int (*set_link)(struct fence_backend *backend, uint32_t ifindex, const struct fence_link *link);
    int (*delete_link)(struct fence_backend *backend, uint32_t ifindex);

    /* Returns whether a misdirected packet was dropped since the last call. `ret_digest` gets the result of
     * fence_digest_address() for its VIP, or 0 if the fence does not know that. It is NULL without a fence.
     */
    bool (*poll_drops)(struct fence_backend *backend, uint64_t *ret_digest);
};

#endif
