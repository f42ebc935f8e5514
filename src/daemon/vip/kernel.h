#ifndef VIPD_DAEMON_KERNEL_H
#define VIPD_DAEMON_KERNEL_H

/* The parts of the daemon that keep this host's kernel as the core and the table want it. */

#include "daemon/daemon.h"

/* ------------------------------------------------------------------ kernel.c */

int kernel_open(struct daemon *d);
daemon_fn kernel_close;
void kernel_requester_free(void *d, uint64_t ms); /* io/net/requester.h: a request that took so long has ended; those that were refused meanwhile are repeated */
daemon_fn kernel_release;            /* the node ends: closes the fence and removes all VIPs, before it returns */
daemon_fn kernel_table_changed;
daemon_fn kernel_caught_up; /* the table is known: this run's fence replaces that of the run before */
void kernel_lease(struct daemon *d, time_ns end); /* ACT_LEASE */
/* Of the address at which the node listens: whether the host has it; whether it does not use it, as another host has it. */
bool kernel_has_own_address(const struct daemon *d);
bool kernel_lost_own_address(const struct daemon *d);
/* The name of an interface that has the address, until the loop turns; "": none has. */
const char *kernel_dev_of(const struct daemon *d, const struct addr *addr);

/* ------------------------------------------------------------------ links.c: what this node reports of its interfaces */

/* Interfaces, or what the fence covers of them, have changed: reports to the core those that can carry VIPs. */
daemon_fn links_changed;
/* Somebody in its subnets answers this node there, or nobody. */
void links_heard(struct daemon *d, const char *dev, bool answered, bool alone);
/* Whether VIPs need other interfaces besides their own than before: after the command or, with NULL, in another table. */
bool links_tracked_differ(const struct daemon *d, const struct command *command);

/* As this node has last reported it; NULL: it has not. */
static inline const struct link *own_link(const struct daemon *d, const char *name)
{
    return link_named(d->report.links, d->report.n_links, name);
}

/* ------------------------------------------------------------------ addresses.c */

NODISCARD int addresses_open(struct daemon *d);
/* Of fewer VIPs each address lives shorter: the next round of renewals comes in time for that, or at once. */
void addresses_renew_in_time(struct daemon *d, bool at_once);
/* Makes sure that the address of a held VIP is on the right interface in the right form, and is announced there.
 * Returns which correction was made, or NETLINK_FORM_CORRECT if none was needed or possible. */
enum netlink_form addresses_place(struct daemon *d, int slot);
/* ACT_ADDR_ADD and ACT_ADDR_DEL: carries out the first ones of the list together; returns how many. */
unsigned addresses_change(struct daemon *d, const struct action *list, unsigned n);
void addresses_announce(struct daemon *d, uint16_t vip);
/* All on the interface, also with a virtual MAC address: it came up. */
void addresses_announce_on(struct daemon *d, const char *link);

/* ------------------------------------------------------------------ adopt.c */

NODISCARD int adopt_open(struct daemon *d);
daemon_fn adopt_links_changed; /* before it has caught up */
bool adopt_has(const struct daemon *d, const struct addr *addr);
void adopt_take(struct daemon *d, struct event *event); /* into the first EV_DISK that has caught up, as it is stepped */
daemon_fn adopt_forget;                    /* after that step, and at the end */

/* ------------------------------------------------------------------ guard.c
 * Which addresses the kernel fence has (docs/safety.md, N5). With `fence: addresses` there is no fence, and these only update struct daemon. */

/* Loads it. An earlier run's programs stay in force until attachment_begin(). -errno, told in the log, or another of fence_open(). */
NODISCARD int guard_open(struct daemon *d);
/* The addresses that an earlier run left are removed, or taken over. If this run has no fence, removes that of the earlier run, which would block
 * this run's VIPs. */
daemon_fn guard_earlier_gone;
/* Whether an earlier run's fence is on every interface on which one can stand. */
NODISCARD bool guard_earlier_everywhere(void);
/* Removes the fence, unless there are addresses of VIPs that could not be removed. */
daemon_fn guard_close;
/* Somebody removed a filter from some interface: it may have been the fence, which is put back. */
void guard_filter_gone(void *d);
/* Gives the fence the VIPs that the table has now; returns whether one of them is new. An error ends the daemon. */
bool guard_table_changed(struct daemon *d);
/* Tells the fence from which VIPs this host may send: those that the table gives to this node, while their interfaces in d->report are up. To be
 * called before anything is announced. */
daemon_fn guard_update_here;
/* Writes the set of addresses into the fence: the table's VIPs, and those in d->kept that are still in the kernel. */
daemon_fn guard_write_set;
/* Updates the fence after the interface of a link-local VIP has appeared, disappeared or been replaced. */
void guard_follow_interfaces(struct daemon *d);
/* Before this kernel is given the address of a VIP; when it has come or gone, by whomever. */
void guard_address_comes(struct daemon *d, int slot);
void guard_address_changed(struct daemon *d, const struct addr *addr);
/* The address is on no interface any more. */
void guard_address_gone(struct daemon *d, const struct addr *addr);

/* ------------------------------------------------------------------ attachment.c
 * The kernel fence's place at the interfaces: on every one, not only on those that carry VIPs, for a Linux host answers for
 * its addresses on all of them. Without a fence all of this does nothing. */

/* Before the process gives up its privileges: the programs of an earlier run that the service manager has kept. */
void attachment_inherit(void);
daemon_fn attachment_open, attachment_close;
/* Puts it everywhere before it returns: the first time, when the table's VIPs are known to it. */
daemon_fn attachment_begin;
/* The same, beside the loop, on all interfaces, as there are new programs to put there. */
daemon_fn attachment_anew;
/* Puts it where it is not yet, beside the loop, and sees to it that it still is on what carries VIPs; `look`: and on a few others.
 * Calls links_changed() when that makes a difference to what can carry VIPs. */
void attachment_round(struct daemon *d, bool look);
/* Whether a round is under way. */
bool attachment_is_busy(const struct daemon *d);
/* Whether it is in force on the interface, as far as the last round went; true without a fence. */
bool attachment_covers(const struct daemon *d, const char *dev);
/* Whether the programs of services are on the interfaces, likewise. */
bool attachment_serves(const struct daemon *d);

/* ------------------------------------------------------------------ brought.c
 * The one pass over what VIPs bring to the kernel: the address on its interface; a virtual MAC address; the route of their subnet, where the host has
 * none; `vip set --route`, --rule and --source; the route for BGP; and rules like those of the host's own addresses. */

NODISCARD int brought_open(struct daemon *d);     /* takes over the subnets' routes that an earlier run left */
void brought_close(struct daemon *d, bool leave); /* takes all away, unless the next run comes at once */
/* The VIP, which the kernel has just got, gets what it lacks. */
void brought_need(struct daemon *d, int vip);
/* One pass over all VIPs: adds what is new, and removes what none wants any more. */
daemon_fn brought_follow;
/* Likewise, and what was there before is checked and put right, also the addresses. Not while actions of the core are carried out. */
daemon_fn brought_repair;
daemon_fn brought_soon; /* the same in a moment, when the core and the fence know of what has changed */
/* Corrects all addresses as brought_repair() does, but adds only the next few routes and rules again. For the periodic check. */
void brought_repair_some(struct daemon *d);
/* Schedules the correction of all addresses for the next iteration of the loop. */
void brought_repair_next(struct daemon *d);
/* A rule of the host for an own address that VIPs beside it cannot follow, as it asks for more than the address; NULL: there is none. */
const char *brought_lack(const struct daemon *d);

/* ------------------------------------------------------------------ host.c: the host's own routes and settings */

struct host
{
    struct host_routes
    {
        struct route_list on_link;
        struct host_rules rules;
        struct gateways gateways[2]; /* of its first default route, of IPv4 and IPv6 */
    } routes, next; /* `next` is the worker's */
    bool is_read;
    struct timer kernel_errors_timer; /* kernel_errors.c */
    char passed_over[LINKS_MAX][DEV_SIZE]; /* interfaces whose routes the kernel was told to pass over */
    struct /* the source of a host that has only link-local addresses of IPv6 */
    {
        uv_poll_t poll;
        struct timer timer;
        struct nl_sock *monitor;
        bool listens, wanted;
        int result, told; /* of link_local_set(); not 0: there may be copies */
    } source;
};

NODISCARD int host_open(struct daemon *d);
void host_close(struct daemon *d, bool leave); /* after its jobs are forgotten. leave: the copies of routes stay for the next run */
/* Looks whether its routes and rules have changed: beside the loop, now and then. */
daemon_fn host_look;
/* The VIPs or the host's addresses have changed, which may change its source of IPv6. */
daemon_fn host_look_at_source;
/* Its interfaces have changed. */
void host_links_changed(struct daemon *d, const struct link *links, int n);

/* What its settings say about answers of a VIP that it holds. Nothing is sent. */

/* Whether the way back from the VIP to that host leads anywhere. */
bool host_has_route(const struct addr *vip, const struct addr *to);
/* An address beyond every subnet: one for documentation (RFC 5737, RFC 3849), which the default route counts for. */
const struct addr *host_far_from(const struct addr *addr);
/* Whether answers to that neighbour leave by an interface that is not in the VIP's subnet, as where a network of containers or a tunnel has the same
 * addresses; not where that is so for this one neighbour alone. */
bool host_route_strays(const struct daemon *d, const struct node *self, const struct addr *vip, const struct addr *to);
/* Whether the kernel answers who asks for the hardware address of a VIP (arp_ignore). is_beside: the host has an address of
 * its own in the VIP's subnet. */
bool host_answers_arp(const struct daemon *d, const char *dev, const struct addr *vip, bool is_beside);
/* Whether the kernel takes what comes for the VIP by that interface (rp_filter). if_unknown: the answer while the kernel has none. */
bool host_accepts_packet(const struct daemon *d, const char *dev, const struct addr *from, const struct addr *vip, bool if_unknown);

/* ------------------------------------------------------------------ bgp.c: the routers of this node, for routed VIPs (docs/design/routed-vips.md) */

NODISCARD int bgp_open(struct daemon *d);
daemon_fn bgp_close;
daemon_fn bgp_table_changed; /* the cluster may have another AS number, and routes other metrics */
/* What this node says of its neighbors, and which of the interfaces in the report may carry routed VIPs. */
void bgp_fill(const struct daemon *d, struct report *report);

/* ------------------------------------------------------------------ foreign.c */

NODISCARD int foreign_open(struct daemon *d);
/* There are other VIPs. Whether the links have to be looked at again (links_changed()). */
bool foreign_table_changed(struct daemon *d);
void foreign_probe(struct daemon *d, const struct action *action);
/* For struct announce_ops. */
int foreign_users(void *d, uint16_t vip, uint32_t *at, struct announce_user ret[ANNOUNCE_USERS_MAX]);
void foreign_doubt(void *d, uint16_t vip);

/* ------------------------------------------------------------------ reach.c: asks VIPs of other nodes as a client does */

daemon_fn reach_open, reach_close;
daemon_fn reach_ride; /* in the turn of a heartbeat */
void reach_claimed(struct daemon *d, int vip, const uint8_t mac[MAC_SIZE]); /* another host says that it has the VIP's address */
/* A packet told the hardware address of an address that is no VIP. */
void reach_heard_of(struct daemon *d, const struct addr *addr, const uint8_t mac[MAC_SIZE]);
/* Whether it is a node of this cluster that has that hardware address, or the VIP's virtual one. */
bool reach_is_member(const struct daemon *d, int vip, const uint8_t mac[MAC_SIZE]);

#endif
