#ifndef VIPD_CORE_PLAN_PRIVATE_H
#define VIPD_CORE_PLAN_PRIVATE_H

/* Shared by the files of the planner.
 *
 * A *unit* is what is placed as one: a VIP of its own, or the VIPs of a group. It goes by its leading slot, the lowest
 * of its members; ->next leads to the others. What the scratch memory is used for:
 *
 *     target  where each VIP shall be; UNDECIDED until its unit is put somewhere
 *     next    the next member of the unit, or END
 *     order   the next VIP in the list of its node, while loads are evened out, or END
 *     aux     flags below, and for a leading slot the size of the unit
 *     able    leading slots: nodes that can own every member; while loads are evened out, of VIPs of their own without those
 *             that they prefer less
 *     barred  leading slots: nodes that have a VIP which says that it must be apart from this unit
 *     load    VIPs that each node has in the wanted placement, as far as it is decided
 *
 * Most VIPs are well where they are, and no rule is about them. These are placed when the units are formed. The steps look only at the
 * others, which are `in_question`. */

#include "placement/plan.h"

#define UNDECIDED (-2)
#define END UINT16_MAX

enum
{
    PLAN_ACTIVE = 1 << 0,  /* enabled: takes part */
    PLAN_UNIT = 1 << 1,    /* leads a unit */
    PLAN_FIXED = 1 << 2,   /* this VIP's last move is not settled: it stays (L3) */
    PLAN_SPECIAL = 1 << 3, /* unit: a group, or in an apart-from rule */
    PLAN_KEPT = 1 << 4,    /* unit: not to be moved for the sake of an even spread */
    PLAN_BY_PIN = 1 << 5,  /* unit: put where it is pinned */
    PLAN_CROWDED = 1 << 6, /* unit: an apart-from rule drives it away from its owner */
    PLAN_EVENED = 1 << 7,  /* unit: moved for the sake of an even spread */
    PLAN_HOME_SHIFT = 8,   /* plan_spread.c, of VIPs that it may send elsewhere: slot + 1 of where it belongs, or 0 */
    PLAN_HOME_MASK = 0x7f, /* ... 7 bits */
    PLAN_EARLY = 1 << 15,  /* unit: leaves a server that has stopped listening, or a failing port */
    PLAN_SIZE_SHIFT = 16,
};

struct plan
{
    const struct plan_input *input;
    const struct table *table;
    struct plan_scratch *scratch;
    uint64_t base; /* nodes that can own VIPs at all: admitted, staying, no witness */
    uint64_t open; /* ... and may be given some now */
    uint64_t barred;         /* nodes that report a fault with EFFECT_BARS_HOLDING */
    uint64_t cannot_forward; /* nodes whose kernel refuses the program of services */
    uint64_t poor_gateways;  /* nodes whose contact with their gateways is doubtful or lost */
    uint64_t has_service[VIPS_MAX / 64]; /* set of VIP slots; filled only if `cannot_forward` is not empty */
    uint64_t lowering; /* checks with a weight that fail on some node */
    uint64_t stopped_checks; /* checks that some open node reports for a server that has stopped listening */
    bool has_failing_ports;
    uint64_t with_failing_port[VIPS_MAX / 64]; /* set of VIP slots: a port fails on some node */
    uint64_t cost[NODES_MAX]; /* of one VIP more beside none, by node: the less, the greater its capacity */
    unsigned tries; /* of plan_room.c in this plan */
    uint64_t in_question[VIPS_MAX / 64]; /* set of VIP slots, for plan_next() */
    int leader[GROUPS_MAX]; /* leading slot of the group, SLOT_NONE when it has no active VIP or cannot be together */
};

static inline bool plan_in(uint64_t set, int slot)
{
    return slot >= 0 && has_bit(set, slot);
}

/* The first VIP from `slot` on that is in question, or END. */
static inline int plan_next(const struct plan *plan, int slot)
{
    int end = plan->table->vips_end;

    while (slot < end && plan->in_question[slot / 64] >> slot % 64 == 0) {
        slot = (slot / 64 + 1) * 64;
    }
    slot += slot < end ? __builtin_ctzll(plan->in_question[slot / 64] >> slot % 64) : 0;
    return slot < end ? slot : END;
}

#define FOR_PLANNED(slot, plan) for (int slot = plan_next(plan, 0); (slot) != END; (slot) = plan_next(plan, (slot) + 1))
#define FOR_UNIT(vip, plan, unit) for (int vip = (unit); (vip) != END; (vip) = (plan)->scratch->next[vip])

static inline uint32_t plan_size(const struct plan *plan, int unit)
{
    return plan->scratch->aux[unit] >> PLAN_SIZE_SHIFT;
}

/* plan_able.c */
uint64_t plan_staying(const struct plan_input *input); /* nodes that can own VIPs at all */
/* Returns whether the node is left out only because it is drained, which does not apply to this VIP (table/managed.h). */
bool plan_is_exempt_from_drain(const struct plan *plan, int vip, int node);
void plan_able(struct plan *plan); /* fills able[] of every active VIP */
/* Whether the unit may go there though nothing forces it to: the node could have held it for `wait_ms` without a break, and for its hold-down.
 * Notes when that will be so. */
bool plan_is_ripe(const struct plan *plan, int unit, int node, uint32_t wait_ms);
/* Returns whether the VIP has a service that the node cannot forward, and another node that can is able to hold it. */
bool plan_cannot_serve(const struct plan *plan, int vip, int node);
/* Returns whether the node's interface for the VIP keeps going down, and a better node is able to hold the VIP. */
bool plan_avoids_flapping_link(const struct plan *plan, int vip, int node);
/* Returns whether the VIP avoids the node because of its gateways. */
bool plan_avoids_lost_gateway(const struct plan *plan, int vip, int node);
/* The VIP names its interface, and that is better on other nodes. */
bool plan_outside(const struct plan *plan, int vip, int node);
/* CONDITION_NONE, or that nobody in its subnet answers the node, while others are answered. */
enum condition_kind plan_heard(const struct plan *plan, int vip, int node);

/* Returns whether the unit's owner is silent or fenced but still serves all of it, and nothing else asks for a move. */
bool plan_stays_with_absent_owner(const struct plan *plan, int unit);

/* Returns the usable nodes that serve the stateless VIP by the link's decision. */
uint64_t plan_find_link_holders(const struct plan *plan, int vip);

/* plan_health.c */
uint64_t plan_lowering(const struct table *table);           /* fills plan->lowering */
int32_t plan_lowered(const struct plan *plan, int unit, int node); /* what failing checks take from the preference */
bool plan_check_fails(const struct table *table, uint64_t checks, int node); /* one of them that is required */
bool plan_fails(const struct plan *plan, int unit, int node); /* a check that some member requires fails there, or its kernel refused one */
bool plan_released(const struct plan *plan, int vip);        /* its owner's failing check says that it is to be released */
/* Removes from able[unit] the nodes that doubt a check which fails on its owner, if nothing else drives it away. */
void plan_exclude_doubting_nodes(struct plan *plan, int unit);
/* Returns whether the unit has VIPs that are new or on a drained node, and no client would notice if they were placed a moment later. */
bool plan_can_wait(const struct plan *plan, int unit);
/* Whether a node would be better than this one (or SLOT_NONE) of which it is only not known yet whether the unit can be there. */
bool plan_awaits(const struct plan *plan, int unit, int node);
enum condition_kind plan_checked(const struct plan *plan, int vip, int node); /* CONDITION_NONE, or what its checks say */

/* plan_early.c */
void plan_collect_stopped_servers(struct plan *plan); /* fills plan->stopped_checks */
/* Returns the open nodes on which a server of the VIP has stopped listening. */
uint64_t plan_find_stopped_nodes(const struct plan *plan, int slot);
/* Removes those nodes from able[] of each unit that has a better place. */
void plan_exclude_stopped_nodes(struct plan *plan);
/* Returns the cause of the move of a unit with PLAN_EARLY. */
struct stored_cause plan_get_early_cause(const struct plan *plan, int unit);
/* Bars each unit from the present owners of the VIPs that it must be apart from, until plan_bar_all(). */
void plan_bar_from_present_owners(struct plan *plan);

/* plan_ports.c */
/* Why a failing port makes a unit leave its owner. */
enum port_departure
{
    DEPARTURE_NONE,
    DEPARTURE_FOR_CLIENTS, /* Clients try the port, and a move would keep the connections. */
    DEPARTURE_UNDOES_MOVE, /* The port has failed since a planned move. */
};
void plan_collect_failing_ports(struct plan *plan); /* fills plan->has_failing_ports and plan->with_failing_port */
/* Returns those of the nodes on which the fewest ports of the unit fail. */
uint64_t plan_select_readiest(const struct plan *plan, int unit, uint64_t nodes);
/* Returns those of the nodes on which no more of them fail than on the node `other`. */
uint64_t plan_select_as_ready(const struct plan *plan, int unit, uint64_t nodes, int other);
/* Returns the nodes that fail a port of the unit which its owner does not fail. */
uint64_t plan_find_harmful_nodes(const struct plan *plan, int unit);
enum port_departure plan_find_port_departure(const struct plan *plan, int unit);
/* Takes units away from failing ports, and keeps planned moves from them. */
void plan_follow_ports(struct plan *plan);

/* plan.c */
void plan_decide(const struct plan_input *input, struct plan_scratch *scratch, struct plan *ret); /* places every VIP */
bool plan_has_returned(const struct plan *plan, int unit); /* it moves because it was there before the cluster was started */

/* plan_best.c */
uint64_t plan_candidates(const struct plan *plan, int unit); /* nodes that it may be given to now */
int plan_best(const struct plan *plan, int unit, uint64_t nodes); /* steps 5 to 7; SLOT_NONE of no nodes */

/* plan_provider.c */
/* Returns whether the node, which may be SLOT_NONE, could hold the unit if drains did not count. */
bool plan_can_fall_back_to(const struct plan *plan, int unit, int node);
/* Returns the node to which the unit must return, or on which it must stay, after a move has failed; or SLOT_NONE. */
int plan_find_fallback_node(const struct plan *plan, int unit);

/* plan_last_resort.c: gives each stateless VIP that no fit node can hold to the best of the other nodes. */
void plan_place_on_last_resorts(struct plan *plan);

/* plan_room.c: puts a unit that finds no place where those that are in the way can make room for it; false: nowhere. */
bool plan_make_room(struct plan *plan, int unit);

/* plan_unit.c */
void plan_units(struct plan *plan);                         /* forms the units */
int plan_leader(const struct plan *plan, int vip);          /* leading slot of the VIP's unit */
int plan_home(const struct plan *plan, int unit); /* where it stays if nothing asks it to move, or SLOT_NONE */
int plan_pin(const struct plan *plan, int unit);            /* node that it is pinned to, or SLOT_NONE */
int plan_was_on(const struct plan *plan, int vip); /* where it was before the whole cluster was started, or a maintenance took it away; or SLOT_NONE */
int32_t plan_weight(const struct plan *plan, int unit, int node); /* of the preference for the node; 0 = none */
/* Whether it may be moved though it is well where it is: only to even out the loads, and not where its failback is never. */
bool plan_may_even(const struct plan *plan, int unit);
/* How long a preferred node has to be well before the unit is drawn to it, and whose word that is. */
uint32_t plan_failback_ms(const struct plan *plan, int unit, enum plan_failback *ret_of);
uint64_t plan_forbidden(const struct plan *plan, int unit); /* nodes that an apart-from rule rules out */
void plan_bar(struct plan *plan, int vip);                  /* tells those that the VIP must be apart from */
void plan_bar_all(struct plan *plan);                       /* the same anew for all that are placed */
void plan_put(struct plan *plan, int unit, int node);       /* places it; or, already placed, moves it */

/* What one VIP more costs on a node that has `load`, and what one less saves: the derivative of load * load / capacity. */
static inline int64_t plan_more(const struct plan *plan, int node, uint32_t load)
{
    return (2 * (int64_t)load + 1) * (int64_t)plan->cost[node];
}

static inline int64_t plan_less(const struct plan *plan, int node, uint32_t load)
{
    return (2 * (int64_t)load - 1) * (int64_t)plan->cost[node];
}

/* plan_spread.c: evens out the loads of the open nodes. */
void plan_spread(struct plan *plan);

/* plan_explain.c: returns the first condition that keeps the VIP from the node in step 2, or CONDITION_NONE. */
enum condition_kind plan_find_condition(const struct plan *plan, int slot, int node);

/* plan_cause.c: sets the cause of each move with REASON_HEALTH. */
void plan_add_causes(const struct plan *plan, struct move *moves, uint32_t n);

#endif
