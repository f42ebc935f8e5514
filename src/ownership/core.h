#ifndef VIPD_CORE_CORE_H
#define VIPD_CORE_CORE_H

/* The deciding part of a node: leases, fences, moves, admissions, placement. One function,
 *
 *     core_step(core, event, actions)
 *
 * with the time in the event and an ordered, bounded list of actions as its result. No clock, no I/O, no malloc, no
 * globals, no logging (it emits ACT_LOG). The replicated table is changed only by table_apply(), which the daemon runs
 * as the log commits and then reports with EV_APPLIED; core reads it.
 *
 * core.c passes each event to the folders, which docs/dev/architecture.md describes.
 *
 * Duties of the caller: execute the actions of a step completely and in order before the next step; results of
 * ACT_ADDR_ADD and ACT_ADDR_DEL are reported as EV_KERNEL before anything else is stepped (N3: one actuator, one thing
 * at a time), and those that there was no time for are forgotten: the core asks again; ACT_LEASE before any action behind it; when actions->more is set, step EV_CONTINUE soon. */

#include <stdint.h>

#include "base/histogram.h"
#include "ownership/action.h"
#include "ownership/event.h"
#include "ownership/holder/damping.h"
#include "ownership/message.h"
#include "table/command.h"
#include "table/limits.h"
#include "table/table.h"

struct core;

/* Bytes that the caller allocates for a core, from calloc(): most of them are never used. */
size_t core_size(void);

/* Returns the planner's working memory, and its size in *ret_size. Between two steps the caller may discard its contents. */
void *core_get_scratch(struct core *core, size_t *ret_size);

/* `core` is all zeros, `self` this node's id, `run` random and nonzero. `table` outlives the core or is replaced. The kernel
 * holds no VIP that EV_KERNEL has not reported. */
void core_init(struct core *core, uint64_t self, uint64_t run, const struct table *table, time_ns now);

/* Tells the core that the caller lets probes with `can_wait` wait for the ARP budget, on all nodes. */
void core_enable_probe_pace(struct core *core);

/* A restored table in the place of the one before; EV_APPLIED comes next. */
void core_replace_table(struct core *core, const struct table *table);

/* Gives a core that has not caught up the table of its whole log, which may have uncommitted entries. The core
 * then only serves stateless VIPs by the link's decision. It sends and accepts no heartbeats until
 * core_replace_table() gives it the live table again. `earlier` has the addresses that an earlier process has left
 * behind its packet fence. EV_APPLIED comes next. */
void core_use_stored_table(struct core *core, const struct table *table, const struct addr *earlier, uint32_t n_earlier, time_ns now);
bool core_has_stored_table(const struct core *core);

/* What this node says of itself (ACT_REPORT), as last told by EV_LINKS. */
const struct report *core_report(const struct core *core);

void core_step(struct core *core, const struct event *event, struct actions *actions);

/* ------------------------------------------------------------------ what is (for status, list and show; read only) */

enum vip_state
{
    VIP_HELD = 0,
    VIP_MOVING,
    VIP_UNHELD,
    VIP_DISABLED,
    VIP_UNKNOWN, /* this node has no majority, and another one may hold it */
    VIP_ATTACHING, /* it is moving, and its provider has yet to send it to its node */
};
#define VIP_STATES_N (VIP_ATTACHING + 1)

static inline bool vip_state_moves(enum vip_state state)
{
    return state == VIP_MOVING || state == VIP_ATTACHING;
}

enum node_state
{
    NODE_STATE_UP = 0,
    NODE_STATE_DRAINING,
    NODE_STATE_DRAINED,
    NODE_STATE_FENCED,
    NODE_STATE_DOWN,
};

/* The state of a VIP as this node sees it (complete on the leader; on others as far as it hears). `ret_why` gets one
 * sentence when the state is not held. */
enum vip_state core_vip_state(const struct core *core, int vip, time_ns now, char ret_why[192]);

/* Returns the obstacles between the VIP and its owner. The owner knows of them a moment before the table. */
struct obstacles core_get_vip_obstacles(const struct core *core, int vip);
enum node_state core_node_state(const struct core *core, int node, time_ns now);
/* Returns whether another node's heartbeats arrive, and say that it has given up its lease because it receives none from a majority. */
bool core_node_only_sends(const struct core *core, int node, time_ns now);
/* Whether the VIP is reached where it is now, by the word of the nodes that ask it (reach.c). */
enum reached
{
    REACHED_UNKNOWN = 0, /* nobody could ask yet, or silence proves nothing */
    REACHED_YES,
    REACHED_NO,
};
enum reached core_get_vip_reachability(const struct core *core, int vip, enum reach *ret_why);
/* The nodes that have got no answer of a VIP twice, though others get one: so may some of its clients. 0: none, or nobody gets one. */
uint64_t core_get_failing_probers(const struct core *core, int vip);
/* The nodes that ask the VIP, at most REACH_ASKERS: each has an interface that is up in its subnet, and none has the VIP. Every node that has
 * the same table names the same ones. */
#define REACH_ASKERS 3
uint64_t reach_select_probers(const struct table *table, int vip);
/* What is known beside it when a VIP is silent to this node. */
struct silence
{
    bool others;    /* other nodes than the VIP's answer by the same interface */
    bool own;       /* the VIP's node does, by its own address on the interface where the VIP is */
    bool answered;  /* the VIP's node has answered such questions before, and no host says that it has the address */
    bool unfound;   /* the kernel found nobody who has the address */
    bool other_mac; /* ... or one with another node's, or a stranger's, hardware address */
};
enum reach reach_classify_timeout(const struct silence *silence);
/* What the nodes say that can ask a VIP now, as sets of them, and its owner. */
struct reach_words
{
    uint64_t askers, answered, failed, filtered;
    uint64_t far; /* of those that get answers: who could answer clients beyond the subnet itself */
    uint64_t compared; /* of those that failed: whom the owner answers by its own address */
    enum reach own;
};
/* Whether the VIP is to leave its owner (rule R1 in docs/reference/safety.md): no client of its subnet can reach it there, by the word of several nodes,
 * or of all that can ask, and by the owner's own, or its answers by its own address. `able`: nodes that might have it. */
bool reach_vip_must_move(const struct reach_words *words, uint64_t able);
/* By which of its interfaces, as the table has them, the node asks for the address; SLOT_NONE: it is in none of their subnets. */
int reach_find_probe_interface(const struct table *table, int node, const struct addr *addr);

/* What is left of the node's lease by its last heartbeat; 0 = none or not heard. */
uint32_t core_node_lease_ms(const struct core *core, int node, time_ns now);

/* For how long the node's disk has not answered, by its last heartbeat, where that is longer than it should be; else 0. */
uint32_t core_disk_late_ms(const struct core *core, int node, time_ns now);
/* Returns the running voters whose disks are dead, if the other running voters are no majority. Returns 0 otherwise. */
uint64_t core_find_blocking_disks(const struct core *core, time_ns now);

/* The state of a node's disk. */
struct core_disk
{
    uint32_t sync_ms; /* the shortest of its last three syncs */
    uint16_t error;   /* the errno of its last test write, or 0 */
};
/* Sets the state of this node's disk, which the next heartbeat reports. */
void core_set_disk(struct core *core, struct core_disk disk);
/* Returns the state of the node's disk by its last heartbeat, or zeros if the node is silent. */
struct core_disk core_get_disk(const struct core *core, int node, time_ns now);

/* Sets the number of this node's kept connections, which the next heartbeat reports. */
void core_set_kept_count(struct core *core, struct kept_count count);
/* Returns the number of the node's kept connections by its last heartbeat, or 0 if the node is silent. */
uint32_t core_count_kept_connections(const struct core *core, int node, time_ns now);
/* Returns how many of them the node has reset in its current drain, because drain-timeout had passed. */
uint32_t core_count_timed_out_connections(const struct core *core, int node, time_ns now);
/* Returns whether the node has kept connections, or may turn out to have some. A drain waits for them. */
bool core_may_keep_connections(const struct core *core, int node, time_ns now);

/* Has the next heartbeats report that this daemon is about to be restarted. */
void core_announce_restart(struct core *core, time_ns now);
/* Withdraws that announcement. */
void core_cancel_restart(struct core *core);
/* Returns whether the leader and a majority have acknowledged the announcement, or no ack is to be expected. */
bool core_restart_is_known(const struct core *core, time_ns now);
/* Returns whether all nodes that need one have the longer lease for this node's restart, or none is to be expected. */
bool core_restart_has_longer_lease(const struct core *core, time_ns now);

/* The longest delay of the last minute that any node tells of, and whose it is; cause DELAY_NONE: there was none. */
void core_get_longest_delay(const struct core *core, time_ns now, struct delay *ret);
/* Returns the delay because of which the node requests a longer lease. Its cause is DELAY_NONE if there is none. */
struct delay core_get_limiting_delay(const struct core *core, int node);
/* Returns whether the node's daemon has not yet run long enough to request a short lease. */
bool core_is_starting(const struct core *core, int node);
/* Returns the promise that voters usually make to the node, which is the time that its failover takes. */
uint32_t core_get_promise_ms(const struct core *core, int node);

/* The own clock as it counts now: the worst of the last few seconds at most. */
struct core_clock
{
    uint32_t slow_ppm, fast_ppm;
    bool unfit;        /* more than a lease can bear: the node holds nothing, promises nothing and does not lead */
    uint32_t lease_ms; /* how long a lease is */
    uint32_t full_ms;  /* ... and without the slew */
    uint32_t wait_ms;  /* by how much promises last longer */
};
void core_clock(const struct core *core, struct core_clock *ret);

/* The clock of any node, by its own word in its last heartbeat; of one that is not heard nothing is known: zero. */
struct core_slew
{
    uint32_t slow_ppm, fast_ppm;
    bool unfit;
};
void core_node_slew(const struct core *core, int node, time_ns now, struct core_slew *ret);

bool core_is_leader(const struct core *core);     /* by Raft, and its barrier is applied (L6) */
uint64_t core_leader(const struct core *core);    /* node id whom this node takes for the leader, 0 = unknown */
/* Whom others name, while this node knows of none: their datagrams come through, the leader's connection does not. 0 = nobody. */
uint64_t core_leader_of_others(const struct core *core, time_ns now);
bool core_has_quorum(const struct core *core, time_ns now); /* this node's lease is running, or it leads with one */
/* core_is_leader, and likely still the only one: it hears a majority, and its lease is running (as far as it may have one).
 * After it was stopped what it has heard is old, whatever time it was read; the lease knows. */
bool core_speaks(const struct core *core, time_ns now);
/* Makes a core that only serves views treat the set `nodes` as silent. */
void core_assume_silent(struct core *core, uint64_t nodes);
bool core_caught_up(const struct core *core);
/* Returns whether this node's kernel has the address of any VIP. */
bool core_has_any_address(const struct core *core);
/* Whether this node's kernel has connections of services: also of one that was deleted a moment before its VIP. */
void core_forwards(struct core *core, bool forwards);
/* Returns the time since the last heartbeat of another node, or 0 if that is unknown. */
uint64_t core_get_silence_ms(const struct core *core, int node, time_ns now);
/* Returns whether the heartbeats of all owners arrive, and show a lease and no starting units. */
bool core_are_owners_steady(const struct core *core, time_ns now);
/* Returns the present time between two of this node's heartbeats, or 0 while the table is empty. */
uint32_t core_get_interval_ms(const struct core *core);
/* Returns how long an ordinary failover may take, from the last heartbeat. */
uint32_t core_get_failover_ms(const struct core *core);
/* Estimates for how long an unreachable VIP has been so. Only the leader knows that, and others get 0. */
int64_t core_estimate_unreachable_ms(const struct core *core, int vip, time_ns now);
/* Returns whether the VIP's owner is returning, and has found that a member serves the VIP in another branch. */
bool core_is_served_by_other_branch(const struct core *core, int vip);
/* Returns whether the VIP is not known to have answered any probe, although its owner's own address does. */
bool core_has_vip_never_answered(const struct core *core, int vip);
/* Returns whether a planned move waits for the previous owner, on which the VIP still answers. */
bool core_answers_on_previous_owner(const struct core *core, int slot, time_ns now);
/* For how long this node has had no lease, ms; 0: it has one, or never had any. */
uint64_t core_get_ms_without_lease(const struct core *core, time_ns now);
/* How long the stages of an event of the history took, as this node measured it; CORE_STAGE_UNKNOWN: it did not, or not yet. */
#define CORE_STAGE_UNKNOWN UINT32_MAX
struct core_stages
{
    uint32_t first_ms; /* a move: until the old owner had certainly let go; a fence: since the node was last heard;
                        * a clear or admission: since the fence */
    uint32_t held_ms;  /* a move: until the new owner held it */
};
void core_stages(const struct core *core, uint64_t number, struct core_stages *ret);

/* This node's interface that carries the VIP, by its latest EV_LINKS; NULL = none. */
const struct link *core_link_for(const struct core *core, int vip);
/* Whether this node has a lease: it may hold VIPs, and forward for those of others that every node announces. */
bool core_is_leased(const struct core *core, time_ns now);
/* Whether this node may hold the VIP now (N2), or keep it until its next owner is ready; asked again before each announcement and renewal. */
bool core_may_hold(const struct core *core, int vip, time_ns now);
/* Returns whether this node holds the stateless VIP, or is about to, by the link's decision instead of a lease. */
bool core_holds_by_link(const struct core *core, int vip);
bool core_holds_any_by_link(const struct core *core);
/* Returns whether the announcer may send its periodic probe for other hosts that have the VIP. */
bool core_may_probe_held_vip(const struct core *core, int vip, time_ns now);
/* Returns whether this node's probes of the stateless VIP must say that it cannot serve the VIP or its group. */
bool core_probes_as_last_resort(const struct core *core, int vip);
/* Returns whether the kernel goes on answering for the stateless VIP if this daemon hangs, because no other node could take over. */
bool core_outlasts_hang(const struct core *core, int vip);
/* Returns whether this node leads, and knows that the stateless VIP's owner serves it although that owner is silent or fenced. */
bool core_is_served_by_absent_owner(const struct core *core, int vip);
/* Returns the member that serves the VIP with this address while the cluster gives it no holder, or SLOT_NONE. */
int core_get_link_holder(const struct core *core, const struct addr *addr);
/* Returns the fitter member that serves the VIP in place of its leased owner, or SLOT_NONE. */
int core_get_stand_in(const struct core *core, const struct addr *addr, time_ns now);
/* Returns for how long the member that holds a VIP by the link's decision is known to have served the VIP. */
uint64_t core_get_link_holder_ms(const struct core *core, const struct addr *addr, time_ns now);
/* Returns how long the early failover of all stateless VIPs of `node` would take, or 0 if some would wait for its lease. */
uint32_t core_get_early_failover_ms(const struct core *core, int node);
/* Returns when another node was last suspected of holding this node's stateless VIPs too, or 0. */
time_ns core_get_second_holder_time(const struct core *core);
/* Returns whether the claims of other hosts for the VIP matter, even if this node neither owns nor has it. */
bool core_watches_link(const struct core *core, int vip);
/* Whether it leaves this node as planned, and its address still answers here: nobody takes it before that is gone. */
bool core_still_has(const struct core *core, int vip, time_ns now);

/* Whether this node is to run the check: it can hold VIPs, and the check is about the node or about a VIP that it may own. */
bool core_runs_check(const struct core *core, int check);
/* What this node makes of it, damped. */
enum damping_verdict core_own_check(const struct core *core, int check);
/* Returns the checks that work again on this node, and fail only because of their hold-down. Role checks are left out. */
uint64_t core_get_recovered_checks(const struct core *core);
/* Returns whether the current heartbeats of another node say that the check passes there. */
bool core_check_passes_elsewhere(const struct core *core, int check, time_ns now);

/* Whether the VIP counts as taken by this node: after-take was asked for, and after-release was not yet. */
bool core_took(const struct core *core, int vip);
/* Returns whether a VIP that leaves this node waits for its before-release hook, or for its units to stop. */
bool core_prepares_release(const struct core *core);
/* Returns whether the VIP's units should run on this node now. */
bool core_may_run_units(const struct core *core, int vip, time_ns now);
/* Returns whether the table says that a unit of the VIP does not run on its owner. */
bool core_units_fail(const struct core *core, int slot);
/* Returns whether the VIP has units, and its owner is still starting them. */
bool core_units_are_starting(const struct core *core, int slot);
/* Returns whether the VIP's units are starting, and the latest run of an owner check has failed. */
bool core_starting_units_fail_check(const struct core *core, int slot);
/* Returns the end of this node's lease, or 0 if it has none. */
time_ns core_get_lease_end(const struct core *core, time_ns now);
/* The before-take program that this node waits for before it takes the VIP; NULL: none. */
const char *core_waits_for_hook(const struct core *core, int vip, time_ns now);

/* Returns whether this node, as the VIP's owner, waits for the answer to a probe. */
bool core_probing(const struct core *core, int vip);
/* Returns whether another host's probe for the VIP concerns this node. */
bool core_heeds_probes(const struct core *core, int vip);
/* While the timing changes: the members that are not known to have applied it (complete on the leader). */
uint64_t core_get_nodes_on_old_timing(const struct core *core);
/* How long a probe takes: PROBES_N intervals of the timing, at least 60 and at most 210 ms. */
uint32_t core_probe_ms(const struct timing *timing, const struct vip *vip);

/* Whether a client's `--wait` for entry `index` is over: every VIP moved at or after... up to now is held, or cannot be.
 * vip SLOT_NONE: all VIPs; node >= 0: that the node holds nothing (drain). */
bool core_settled(const struct core *core, int vip, int node, time_ns now);
/* On the leader: whether the change at `index` may yet have an effect on the VIP. It is not planned yet, what was planned is not applied, or the
 * VIP's owner has not applied it. */
bool core_change_pending(const struct core *core, int vip, uint64_t index);
/* Returns whether the node's kernel has errors, or has lost errors, that the table does not show yet. The result is also true
 * while that kernel has not answered a request for a route or rule, which may still fail. A node sets this flag no later than it
 * reports that it holds a VIP or has applied a change. */
bool core_has_unreported_errors(const struct core *core, int node);

struct plan_scratch;
/* Whether a maintenance of the node would be unsafe now: it is not up, no majority of the voters or no node for a VIP would be
 * left. Scratch, and VIPS_MAX moves, to work in. */
bool core_maintenance_unsafe(const struct core *core, int node, time_ns now, struct plan_scratch *scratch, struct move *moves,
                             char ret_why[192]);
/* Of how many of the n nodes of a maintenance the planner may be asked in one go; of the others before their turn. */
int core_maintenance_planned(const struct core *core, int n);

/* Returns why the node under maintenance is not healthy yet, and writes a message into `ret_why`. Returns CONDITION_NONE, without a
 * message, if the node is healthy or the maintenance is not waiting for a node to return. */
enum condition_kind core_maintenance_waits(const struct core *core, time_ns now, char ret_why[192]);
uint64_t core_node_run(const struct core *core, int node); /* of vipd there, as last heard; 0 = never */

/* Sets the number that identifies this boot of this node's host. */
void core_set_boot_id(struct core *core, uint64_t boot_id);
/* Returns the boot id that the node has last sent, or 0 if it is unknown. */
uint64_t core_get_node_boot_id(const struct core *core, int node);

/* Whether the leader takes the last move of the VIP for settled (N2). */
bool core_vip_settled(const struct core *core, int vip, time_ns now);
/* Since when nodes could have held each VIP, as far as this leader knows. */
struct plan_input;
void core_fill_plan_fitness(const struct core *core, time_ns now, struct plan_input *ret);
/* Which run of the node was heard last, and the end of its log on disk by then; false: none. */
bool core_heard_log(const struct core *core, uint64_t id, uint64_t *ret_run, uint64_t *ret_term, uint64_t *ret_index);
/* For how long the leader will not admit the node yet, because it came and went too often (L4's hold-down); 0 = it is not held down. */
uint32_t core_hold_down_ms(const struct core *core, int node, time_ns now);
/* Whether the leader waits in vain for the node to hold what it could (L1): it is given nothing more. */
bool core_stuck(const struct core *core, int node, time_ns now);
/* Where VIPs were before the whole cluster was started, by slot, as far as they are to go back; NULL: none (ownership/leader/homes.c). */
const int8_t *core_homes(const struct core *core);
/* Returns the nodes that own at least one VIP. */
uint64_t core_owners(const struct core *core);
/* Nodes that the leader may place VIPs on now: heard within `suspect`, with a lease. */
uint64_t core_usable(const struct core *core, time_ns now);

#endif
