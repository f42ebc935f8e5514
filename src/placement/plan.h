#ifndef VIPD_CORE_PLAN_H
#define VIPD_CORE_PLAN_H

/* Placement: which node should own each VIP. Pure; runs on the leader, and its result is a logged command with a
 * reason, so nodes of different versions cannot diverge. plan.c has the ladder of steps above the code. */

#include <stdint.h>

#include "base/backoff.h"
#include "table/command.h"
#include "table/condition.h"
#include "table/vip/early_move.h"
#include "table/limits.h"
#include "table/vip/stateless.h"
#include "table/table.h"

/* Since when a node could have held a VIP without a break, by the leader's clock, and how often in a row it could not. */
struct fitness
{
    uint64_t since_ms : 48; /* 0: it could all the time that the node was usable */
    uint64_t falls : 16;
};

struct plan_input
{
    const struct table *table;
    uint64_t usable;   /* slots that VIPs may newly be placed on: heard, with a lease */
    uint64_t excluded; /* slots to be treated as gone (about to be fenced; or `plan --fail`) */
    uint64_t drained;  /* slots to be treated as draining, in addition to the table (`plan --drain`) */
    uint32_t steady_ms[NODES_MAX]; /* for how long each has been usable without a break */
    const struct fitness (*fitness)[NODES_MAX]; /* by VIP slot, as of now_ms; NULL: nothing else has made any of them unfit */
    uint64_t now_ms;
    uint64_t unsteady; /* nodes that are held down for some VIP, or were */
    const uint64_t *doubts; /* by node: the set of passing checks that have failed there a moment ago; NULL = none */
    const struct stopped_servers *stopped; /* by node; NULL = none */
    const int8_t *homes; /* by VIP slot: the node that it was on before the whole cluster was started and shall go back to, or
                          * SLOT_NONE; NULL = none has one */
    const struct link_holdings *link_holdings; /* the stateless VIPs that nodes serve without a quorum (table/vip/stateless.h); NULL = none */
    const uint64_t *served_in_absence; /* bit set over the stateless VIPs that a silent or fenced owner still serves; NULL = none */
    bool rebalance; /* VIPs that are well where they are may be moved for the sake of even loads */
    bool patient; /* A VIP that is new or on a drained node may wait for a better node whose first results are still missing. */
    const uint64_t *unsettled; /* bit set over VIP slots whose last move is not settled and that may not be moved now
                                * (L3); NULL = none */
};

/* Whose word the failback of a VIP is. */
enum plan_failback
{
    PLAN_FAILBACK_CLUSTER = 0,
    PLAN_FAILBACK_GROUP,
    PLAN_FAILBACK_VIP, /* or that of a VIP that it moves together with */
};

/* Working memory, so that nothing is allocated. */
struct plan_scratch
{
    uint32_t load[NODES_MAX];
    int8_t target[VIPS_MAX];
    uint16_t order[VIPS_MAX];
    uint32_t aux[VIPS_MAX];
    uint16_t next[VIPS_MAX];
    uint64_t able[VIPS_MAX];
    uint64_t barred[VIPS_MAX];
    uint32_t ripe_ms; /* result: after it a plan may draw a VIP back that this one did not; UINT32_MAX = never */
    bool awaits; /* result: some VIP waits, see `patient` */
    uint32_t failback_ms; /* result of plan_explain(), like the setting, and whose word it is */
    enum plan_failback failback_of;
};

/* Whether the table wants the loads evened out: by its setting, or as that was asked for. Not during a maintenance, which brings back what
 * it takes away. */
bool plan_rebalances(const struct table *table);

/* The moves that lead from the table to the wanted placement, in slot order of the VIPs; at most `max`, those that end an
 * outage first. A VIP stays where it is unless a rule says otherwise; a VIP whose owner cannot own it and that has no
 * candidate keeps its owner when that owner is merely unable and is moved to nobody when disabled. Returns how many.
 * The reason of each: crash (owner excluded or fenced), drain (owner draining or leaving), health (owner's link is down
 * or gone, a check that it requires fails there, or its kernel refuses the address), new (had no owner), prefer, return
 * (to where it was before the cluster was started), rebalance, manual (pinned elsewhere), disabled. */
uint32_t plan_moves(const struct plan_input *input, struct plan_scratch *scratch, struct move *ret_moves, uint32_t max);

/* Takes out of n planned moves those to be made first, in one entry: of all VIPs that no admitted node owns, and of `most` others
 * or, as what belongs together moves together, a few more. Returns how many; *n is how many are left. */
uint32_t plan_portion(const struct table *table, struct plan_scratch *scratch, struct move *moves, uint32_t *n,
                      uint32_t most, struct move *ret_now);

/* Removes from `n` planned moves those that wait for a dry run of an attach program on their target, and those that must not
 * precede them. Returns how many are left. Sets each VIP's `scratch->target` to the node that needs a dry run of it, or to SLOT_NONE. */
uint32_t plan_defer_moves_for_dry_runs(const struct table *table, struct plan_scratch *scratch, struct move *moves, uint32_t n);

/* The VIPs that clients reach no more once `moves` (plan_moves() of this input) are made: enabled ones whose owner is excluded, drained by the
 * input, or none, and that no move gives to another where they would be reached and their services forwarded. As a set of slots; returns how many. */
uint32_t plan_stranded(const struct plan_input *input, const struct move *moves, uint32_t n, uint64_t ret[VIPS_MAX / 64]);

/* A port that fails on the target of a move, and not on the node that the VIP leaves. */
struct port_harm
{
    const struct learnt_port *port; /* nullptr if there is none */
    int node;
};

/* Returns whether any port fails on any node. Otherwise no move can harm one. */
bool plan_has_failing_ports(const struct table *table);
/* Returns the harm that a move would do to a VIP which is served now. */
struct port_harm plan_find_port_harm(const struct table *table, const struct move *move);

/* Which nodes could hold each VIP now, by whatever decides it: fills scratch->able[] of the VIPs for which it matters since when, and marks
 * them in `ret`. */
void plan_could_hold(const struct plan_input *input, struct plan_scratch *scratch, uint64_t ret[VIPS_MAX / 64]);

/* Nobody answers the node by that interface, though other nodes are answered in its subnet: it gets no VIPs there. */
bool plan_link_is_dead(const struct table *table, int node, const struct link *link);

/* Of a node that was fenced, or could not hold a VIP: as the cluster's settings say. */
struct backoff plan_hold_down(const struct table *table);
/* Returns how long a node that has become unable to hold a VIP `n_falls` times in a row must be able to, before the VIP returns. */
uint32_t plan_get_return_delay_ms(const struct table *table, uint32_t n_falls);

/* Whether VIPs may be placed on the node at all: CONDITION_NONE, or at which step it is left out for every VIP. */
enum condition_kind plan_on_node(const struct plan_input *input, int node);

struct plan_candidate
{
    int8_t node;
    enum condition_kind step; /* the step at which it was left out, or CONDITION_NONE */
    uint32_t load;       /* VIPs it owns in the wanted placement */
    int32_t weight;      /* of its preference, 0 = none; less what failing checks take from it */
};

/* The ladder for one VIP, by the function that decides: fills one candidate per used node, in slot order; returns how
 * many. */
int plan_explain(const struct plan_input *input, struct plan_scratch *scratch, int vip,
                 struct plan_candidate ret[NODES_MAX]);

/* Why the VIP could not go to the node if it was asked for by hand, or CONDITION_NONE. *ret_vip: the VIP that cannot be there, itself or one that
 * moves with it. */
enum condition_kind plan_barred(const struct plan_input *input, struct plan_scratch *scratch, int vip, int node, int *ret_vip);

/* The same of many, by one plan: the first of the items whose VIP could not go to the node that it is to be pinned to, or NULL. */
const struct vip_item *plan_first_barred(const struct plan_input *input, struct plan_scratch *scratch, const struct vip_item *items, uint32_t n);

#endif
