#ifndef VIPD_DAEMON_CONNECTIONS_KEEPER_PRIVATE_H
#define VIPD_DAEMON_CONNECTIONS_KEEPER_PRIVATE_H

/* The state and the functions that the files of the keeper share. Other modules use keeper.h. */

#include "daemon/connections/keep_rules.h"
#include "daemon/connections/keeper.h"
#include "daemon/connections/kept_entries.h"
#include "daemon/connections/nat_exemptions.h"
#include "daemon/connections/withheld_resets.h"
#include "daemon/timer.h"
#include "io/fence/ebpf/kept.h"
#include "table/vip/keeping.h"

enum keeper_state
{
    STATE_IDLE,
    STATE_HOLDING,   /* The host has the address, or the table gives the VIP to this node. */
    STATE_KEEPING,   /* The VIP has left, and its connections stay. */
    STATE_RESETTING, /* The connections are being reset, for which the route is still needed. */
};

enum route_state
{
    ROUTE_ABSENT,
    ROUTE_UNCERTAIN, /* The kernel has not answered the last request in time. */
    ROUTE_PRESENT,
};

struct kept_vip
{
    struct addr addr; /* The slot may be reused before this state has become idle. */
    enum keeper_state state;
    enum route_state route;
    int bypass_ifindex; /* the interface of the bypass route that the kernel may have, or 0 */
    bool may_have_sockets;
    bool has_logged;
    bool has_timed_out; /* The running update has ended the VIP's connections for a drain. */
    bool is_in_fence;
    struct fence_kept_vip in_fence;
    uint64_t since_ms;        /* when the state began */
    uint64_t grace_end_ms;    /* 0 outside a grace */
    uint64_t unable_since_ms; /* since when no packets of kept connections can arrive, or 0 */
    int forwarder;            /* the owner from which a forwarded segment has arrived, or SLOT_NONE */
    unsigned n_silent_rounds; /* the rounds of probes since any segment has arrived */
};

struct keeper
{
    const struct context *context;
    struct keeper_deps deps;
    struct kept_entries *entries;
    struct nat_exemptions *exemptions;
    struct withheld_resets *withheld_resets;
    struct timer timer;
    struct timer probe_timer;
    uint32_t probed_index; /* the entry of the socket table at which the last round of probes has ended */
    bool has_started;
    bool has_stateless_vips;
    bool has_had_lease;
    bool was_absent_too_long; /* The holders have reset this node's clients. */
    bool holds_any;
    bool keeps_any;
    bool has_timeouts;   /* Some VIP has `has_timed_out`. */
    bool awaits_removal; /* The host still has the address of another node's VIP. */
    uint64_t definitions_index;
    uint64_t table_changed;
    uint64_t paused_until_ms;
    uint64_t draining_since_ms; /* 0 unless the node is drained or shutting down */
    uint64_t lost_nodes;        /* the nodes that have been absent for longer than the grace */
    uint64_t absent_since_ms[NODES_MAX];
    uint64_t returned_ms[NODES_MAX]; /* when each node's last absence ended */
    int n_route_requests;            /* in the running update */
    struct kept_count count;
    uint64_t surveyed_change; /* the table's `changed` as of the next three members */
    struct keeping_survey survey;
    uint64_t is_owned[VIPS_MAX / 64];
    uint64_t lost_routes_until_ms;
    uint64_t history_length;         /* the history's next event number as of the next member */
    uint64_t nodes_with_lost_routes; /* see keeping_find_nodes_with_lost_routes() */
    time_ns second_holder_time;      /* core_get_second_holder_time() at the last grace that it has caused */
    int vips_end;
    struct kept_vip vips[VIPS_MAX];
};

/* ---------------------------------------------------------------- keeper_update.c */

/* Schedules an update of all VIPs. */
void keeper_schedule_update(struct keeper *keeper);

/* Records when a condition began, and returns for how long it has been true. */
uint64_t keeper_measure_duration_ms(uint64_t *since_ms, bool is_true, uint64_t now_ms);

/* ---------------------------------------------------------------- keeper_states.c */

/* Finds out which routes this node may lose with a group, and whether it has just lost some. */
void keeper_survey_table(struct keeper *keeper);

/* Returns whether the table keeps this node from keeping any connection of the VIP, as last surveyed. */
bool keeper_has_limit(const struct keeper *keeper, int slot);

/* Makes the VIP's grace last for at least that time from now. */
void keeper_extend_grace(struct keeper *keeper, int slot, uint64_t duration_ms);

/* Does what the VIP's state requires now. Returns whether the state has changed. */
bool keeper_advance_vip(struct keeper *keeper, int slot, uint64_t now_ms);

/* ---------------------------------------------------------------- keeper_probes.c */

/* Has the clients of a kept VIP probed, until its owner has forwarded one of their segments. */
void keeper_schedule_probes(struct keeper *keeper, int slot);

/* ---------------------------------------------------------------- keeper_routes.c */

/* Adds, changes or deletes the VIP's entry in the packet fence, as its state requires. */
void keeper_update_fence_entry(struct keeper *keeper, int slot);

/* Adds the VIP's local route with its bypass, or deletes the local route. Returns 0, REQUESTER_LATE,
 * REQUESTER_BUSY or another negative errno. */
int keeper_request_route(struct keeper *keeper, struct kept_vip *kept, bool is_wanted);

/* These functions remove the VIP's local route and its bypass route, if it has them. */
void keeper_remove_route(struct keeper *keeper, struct kept_vip *kept);
void keeper_remove_bypass(struct keeper *keeper, struct kept_vip *kept);

#endif
