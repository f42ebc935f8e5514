#ifndef VIPD_DAEMON_REACH_PROBES_H
#define VIPD_DAEMON_REACH_PROBES_H

/* Sends probes to VIPs and to other nodes' own addresses, and matches replies and timeouts to them.
 *
 * A probe is an ICMP echo request, whose reply also tests the return path. Where a
 * firewall may drop ICMP, it is an attempt to connect to the cluster's TCP port. */

#include "daemon/context.h"
#include "daemon/reach/round.h"

#define ECHO_PROBES_MAX 512 /* the most echo probes that can be outstanding */
#define NODES_PROBED_PER_LINK 3

/* The destination of a probe: a VIP, or a node's own address. */
struct probe_target
{
    struct addr addr;
    struct addr via;     /* An echo request goes to this neighbour's MAC address, unless the family is 0. */
    int16_t vip;         /* SLOT_NONE if `addr` is the node's own address */
    uint64_t move_index; /* log index of the VIP's last move when the probe was sent */
    int8_t node;         /* the VIP's owner, or the node that has `addr` */
    int16_t link;        /* this node's interface in the subnet of `addr` */
    int16_t
        owner_link; /* if a silent VIP's owner is probed: the owner's interface for the VIP, or SLOT_NONE */
    uint32_t sent_tick;
    bool is_premature; /* When the probe was sent, the owner was known not to hold the VIP. */
};

struct reach_probes;

struct reach_probes_ops
{
    /* The echo has been answered. `is_local` says that this host has the address, and has replied itself. */
    void (*echo_answered)(void *ud, const struct probe_target *target, bool is_local);
    /* The kernel or a router has found no host with the address. This may come after the timeout. */
    void (*echo_unreachable)(void *ud, const struct probe_target *target);
    void (*echo_timed_out)(void *ud, const struct probe_target *target);
    /* A TCP probe has ended. `is_answered` is also true if the connection was refused. */
    void (*tcp_finished)(void *ud, const struct probe_target *target, bool is_answered);
    /* A router has replied to an echo of reach/self_check.c. */
    void (*router_replied)(void *ud, const struct addr *router, const struct echo_tag *tag);
    /* This host's firewall has dropped the reply from `own` to another node's probe. */
    void (*own_reply_dropped)(void *ud, const struct addr *own);
};

struct reach_probes *reach_probes_new(const struct context *context, const struct reach_round *round,
                                      const struct reach_probes_ops *ops, void *ud);
void reach_probes_free(struct reach_probes *probes);

/* Closes the sockets of outstanding TCP probes. */
void reach_probes_close(struct reach_probes *probes);

/*
 * Sends an ICMP echo request. With `is_repeated`, the request also asks the vipd at the destination to test
 * whether its host's firewall drops the reply (io/net/echo.h). Returns whether the request was sent.
 */
bool reach_probes_send_echo(struct reach_probes *probes, const struct probe_target *target, bool is_repeated);

/* Starts a TCP probe. Returns false if too many are outstanding, or if there is no route. */
bool reach_probes_start_tcp(struct reach_probes *probes, const struct probe_target *target);

/* Sends echoes to the next few nodes that have an address in the subnet of `vip`, which is on `link`. */
void reach_probes_send_to_nodes(struct reach_probes *probes, int link, const struct addr *vip);

/* Finds the next node in turn that has an address in the subnet of `vip`. Returns false if there is none. */
bool reach_probes_pick_node_address(struct reach_probes *probes, const struct addr *vip, struct addr *ret);

/* Reads the replies that have arrived, and ends the probes that have timed out. */
void reach_probes_poll(struct reach_probes *probes);

#endif
