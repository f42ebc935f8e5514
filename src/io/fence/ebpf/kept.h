#ifndef VIPD_IO_FENCE_EBPF_KEPT_H
#define VIPD_IO_FENCE_EBPF_KEPT_H

/* Tells the packet fence about kept connections (docs/design/kept-connections.md). Only one thread may call
 * these functions. */

#include "io/fence/ebpf/fence.h"
#include "io/net/connections.h"

struct fence_kept_vip
{
    uint64_t grace_end_ns; /* Until this time of CLOCK_BOOTTIME, unknown connections get no reset. */
    bool has_route;        /* This host has a local route to the VIP instead of its address. */
    bool is_managed;       /* Its manager may give the address to another program. */
    unsigned ifindex;      /* the interface of its bypass route */
    struct addr own;       /* the address that replaces the VIP in this host's ARP requests */
};

/* Where the holder of a VIP sends the packets of a kept connection. */
struct fence_kept_path
{
    uint32_t ifindex;
    uint8_t keeper_mac[6];
    uint8_t own_mac[6];
};

/* Adds or replaces the entry of a VIP. Returns 0 or -errno. */
[[nodiscard]] int fence_set_kept_vip(struct fence *fence, const struct addr *vip,
                                     const struct fence_kept_vip *state);

/* Deletes the entry of a VIP, if there is one. */
void fence_delete_kept_vip(struct fence *fence, const struct addr *vip);

/* Returns whether a frame of a connection that this host keeps for the VIP has arrived since the last call,
 * and stores the source address of the last one. */
[[nodiscard]] bool fence_take_kept_sender(struct fence *fence, const struct addr *vip, uint8_t ret_mac[6]);

/* Adds or replaces the entry of a connection. Without a `path`, this host serves the connection. Returns 0 or
 * -errno. */
[[nodiscard]] int fence_set_kept_connection(struct fence *fence, const struct connection *connection,
                                            const struct fence_kept_path *path, uint64_t tag);

/* Deletes the entry of a connection, unless it has been replaced by one with another tag. */
void fence_delete_kept_connection(struct fence *fence, const struct connection *connection, uint64_t tag);

/* Returns whether this host serves or forwards the connection as a kept one. */
bool fence_has_kept_connection(const struct fence *fence, const struct connection *connection);

/* A reset that the fence has dropped during a grace. */
struct fence_withheld_reset
{
    struct connection connection;
    uint32_t sequence;
};

/* Finds the withheld reset that follows the one of `previous`, or the first one if that is NULL. Returns
 * whether there is one. */
[[nodiscard]] bool fence_find_withheld_reset(const struct fence *fence, const struct connection *previous,
                                             struct fence_withheld_reset *ret);

void fence_delete_withheld_reset(struct fence *fence, const struct connection *connection);

#endif
