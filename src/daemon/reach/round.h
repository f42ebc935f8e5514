#ifndef VIPD_DAEMON_REACH_ROUND_H
#define VIPD_DAEMON_REACH_ROUND_H

/* What the parts of the prober share: the count of ticks, the means to send, the VIPs' turns, and the results
 * that wait for the end of the tick. */

#include "daemon/own_report.h"
#include "daemon/reach/probe_engine.h"
#include "daemon/vip/conflict.h"

constexpr unsigned REACH_TICK_MS = 200;
constexpr uint32_t REACH_INTERVAL_TICKS = 15; /* between two probes of a VIP that replies */
constexpr uint32_t REACH_RETRY_TICKS = 5;     /* between two probes of one that does not */
constexpr unsigned REACH_TIMEOUT_MS = 900;    /* A probe ends before its retry is due. */
constexpr uint32_t REACH_SETTLE_TICKS = 3;    /* The new owner of a VIP gets this long to add the address. */
constexpr unsigned REACH_MISSES_MIN = 2;      /* So many probes in a row must fail before that is reported. */
constexpr unsigned REACH_RESULTS_MAX = 1024;

/* A VIP gets its next turn when that is due, and its class has room. */
struct vip_turn
{
    uint32_t due_tick;
    enum probe_class class;
};

struct reach_round
{
    const struct context *context;
    struct probe_engine *engine;
    struct conflict_detector *conflict;
    struct own_report *own_report;
    uint32_t tick; /* The first one is 1, so 0 can stand for "never". */
    int self;      /* this node's slot, as of the last tick */
    struct vip_turn turns[VIPS_MAX];
    unsigned n_results;
    struct asked_vip results[REACH_RESULTS_MAX];
};

static inline bool reach_is_recent(const struct reach_round *round, uint32_t tick, uint32_t max_age_ticks)
{
    return tick != 0 && round->tick - tick <= max_age_ticks;
}

static inline void reach_schedule_turn(struct reach_round *round, int vip, enum probe_class class,
                                       uint32_t delay_ticks)
{
    round->turns[vip] = (struct vip_turn){.due_tick = round->tick + delay_ticks, .class = class};
}

static inline const struct node *reach_get_own_node(const struct reach_round *round)
{
    return &round->context->table->nodes[round->self];
}

/* Returns the tag for a probe that concerns the VIP on its present owner. */
static inline uint64_t reach_make_tag(const struct reach_round *round, int vip)
{
    return round->context->table->vips[vip].moved * VIPS_MAX + (unsigned)vip;
}

/* Returns the VIP of that tag, or SLOT_NONE if it has moved since. */
int reach_find_tagged_vip(const struct reach_round *round, uint64_t tag);

/* Returns whether the interface is an Ethernet that has ARP and neighbour discovery. */
bool reach_has_arp(const struct reach_round *round, const struct link *link);

/* Adds a result about a VIP to those that the next heartbeats carry to the leader. */
void reach_add_result(struct reach_round *round, int vip, enum reach result);

#endif
