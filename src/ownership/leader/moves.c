/* Moves: when the leader asks the planner, and how a plan gets into the log (L3); deleted VIPs that nobody has any more. */

#include <string.h>

#include "ownership/holder/stateless/stateless_attendance.h"
#include "ownership/holder/stateless/stateless_reports.h"
#include "ownership/leader/leader_private.h"
#include "ownership/leader/move_pace.h"
#include "table/vip/stateless.h"

uint32_t moves_urgent(struct core *core, uint32_t n, time_ns now)
{
    uint32_t kept = 0;
    if (now >= core->lead.calm_at || core->table->rebalance) { /* somebody asked for it */
        return n;
    }
    FOR_FIRST(move, core->lead.moves, n) {
        if (move->reason != REASON_REBALANCE) {
            core->lead.moves[kept++] = *move;
        }
    }
    core->lead.uneven = core->lead.uneven || kept < n;
    return kept;
}

/* Checks begin at the same time on all nodes, and their first results come one after the other; whether anybody answers a node is known after a
 * second, whatever the timing. */
static time_ns first_results(const struct core *core)
{
    return core_promise(core) > 500 * MS ? 2 * core_promise(core) : 1000 * MS;
}

/* Returns whether the VIP's owner holds it, as far as is known. A silent owner counts until it is fenced: a leader that lacks
 * its vote could commit a move only after its return, when the move is needless. */
static bool is_held_by_owner(const struct core *core, unsigned slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];

    if (vip->owner == SLOT_NONE) {
        return false;
    }
    if (vip->owner == core->slot) {
        return link_has_quorum_lease(core, now) && bit_get(core->agent.present, slot);
    }
    const struct heartbeat *report = &core->hearing[vip->owner].last;
    if (core->table->nodes[vip->owner].status != NODE_ADMITTED || report->lease_ms == 0) {
        return false;
    }
    return core_holds(report->held, &report->lacks, (int)slot, vip->moved);
}

/* A node that was cut off alone has served nobody. So an owner that holds such a VIP counts as serving it too,
 * and the planner leaves the VIP there. */
static void add_holding_owners(const struct core *core, time_ns now, struct link_holdings *holdings)
{
    uint64_t of_all_nodes[STATELESS_HOLDINGS_WORDS] = {0};

    FOR_BITS(node, holdings->nodes) {
        for (unsigned word = 0; word < STATELESS_HOLDINGS_WORDS; word++) {
            of_all_nodes[word] |= holdings->of[node][word];
        }
    }
    FOR_VIP_BITS(slot, core, core->link.governed[w] & of_all_nodes[w % STATELESS_HOLDINGS_WORDS]) {
        int owner = (int)core->table->vips[slot].owner;

        if (is_held_by_owner(core, slot, now)) {
            holdings->nodes |= UINT64_C(1) << owner;
            holdings->of[owner][stateless_get_holdings_word(slot)] |= stateless_get_holdings_bit(slot);
        }
    }
}

void moves_collect_link_holdings(struct core *core, time_ns now)
{
    uint64_t nodes = link_reports_find_link_holders(core, now);

    if (nodes == 0 && core->lead.link_holdings.nodes == 0) {
        return;
    }
    struct link_holdings holdings = {.nodes = nodes};
    FOR_BITS(node, nodes) {
        for (unsigned word = 0; word < core->words; word++) {
            holdings.of[node][word % STATELESS_HOLDINGS_WORDS] |= link_reports_get_holdings(core, node, word, now);
        }
    }
    add_holding_owners(core, now, &holdings);
    if (memcmp(&holdings, &core->lead.link_holdings, sizeof holdings) != 0) {
        core->lead.link_holdings = holdings;
        core->due.plan = true;
    }
}

/* Whether there is reason to plan anew. */
static bool update_plan_due(struct core *core, const struct plan_input *input, time_ns now, struct actions *actions)
{
    if (input->usable != core->lead.usable) {
        for (int i = 0; i < core->nodes_end; i++) {
            core->lead.usable_since[i] = in_set(input->usable & ~core->lead.usable, i) ? now : core->lead.usable_since[i];
        }
        core->lead.usable = input->usable;
        core->due.plan = true;
    }
    /* The end of a maintenance allows evening out again, but does not count as a change of the table. */
    if (input->rebalance && !core->lead.rebalances) {
        core->due.plan = true;
    }
    core->lead.rebalances = input->rebalance;
    if (doubt_collect_from_nodes(core, now)) {
        core->due.plan = true;
    }
    homes_step(core, now);
    time_ns ripe = core->lead.ripe_at ? core->lead.ripe_at : NEVER; /* failback: a preferred node will have been usable for long enough */
    time_ns calm = core->lead.uneven ? core->lead.calm_at : NEVER;
    time_ns by = core->lead.awaited_by ? core->lead.awaited_by : NEVER;
    core->due.plan = core->due.plan || now >= ripe || now >= calm || now >= by;
    if (!core->due.plan) {
        core_deadline(actions, MIN(ripe, calm));
        core_deadline(actions, by);
    }
    return core->due.plan;
}

static void plan(struct core *core, struct plan_input *input, time_ns now, struct actions *actions)
{
    input->homes = core_homes(core);
    input->doubts = core->lead.doubts;
    input->patient = !core->lead.awaited_by || now < core->lead.awaited_by;
    core->due.plan = core->lead.uneven = false;
    uint32_t n = plan_moves(input, &core->lead.scratch, core->lead.moves, VIPS_MAX);
    if (!core->lead.scratch.awaits) {
        core->lead.awaited_by = 0;
    } else if (!core->lead.awaited_by) {
        core->lead.awaited_by = now + first_results(core);
    }
    core_deadline(actions, core->lead.awaited_by ? core->lead.awaited_by : NEVER);
    uint32_t ripe_ms = core->lead.scratch.ripe_ms;
    core->lead.ripe_at = ripe_ms == UINT32_MAX ? 0 : now + ripe_ms * MS;
    n = dry_run_defer_moves(core, n);
    core->lead.n_planned = moves_urgent(core, n, now);
    core->lead.portion = MAX(core->lead.n_planned / PORTIONS_MAX, PORTION_MIN);
    for (uint32_t i = 0; i < core->lead.n_planned; i++) {
        core->lead.planned[i] = core->lead.moves[i];
    }
    core_deadline(actions, core->lead.ripe_at ? core->lead.ripe_at : NEVER);
    core_deadline(actions, core->lead.uneven ? core->lead.calm_at : NEVER);
}

/* Evening out once was asked for, and nothing is left to be moved for it. */
static bool end_rebalance(struct core *core, struct actions *actions)
{
    if (!core->table->rebalance || core->lead.n_planned || core->lead.any_unsettled || core->lead.awaited_by ||
        core->dry_run_requests.defers_moves || maintenance_is_open(&core->table->maintenance)) {
        return false;
    }
    leader_command(core, COMMAND_REBALANCE)->rebalance.done = core->table->rebalance;
    leader_propose(core, actions);
    return true;
}

/* After a start of the whole cluster, nodes that were stopped are still said to leave until they have reported themselves anew. What they had stays
 * there, if that does not take long. */
static bool is_returning(const struct core *core, time_ns now, struct actions *actions)
{
    time_ns until = core->lead.led_since + core_suspect(core);
    bool returning = false;
    if (now >= until) {
        return false;
    }
    for (int i = 0; i < core->nodes_end; i++) {
        const struct node *n = &core->table->nodes[i];
        returning |= n->used && n->status == NODE_ADMITTED && n->leaving && n->leaving_run != core->hearing[i].last.run;
    }
    core_deadline(actions, returning ? until : NEVER);
    return returning;
}

/* What nodes hold leaves them in portions: the next one when the old owners have let go of the last, and the new ones have taken what
 * came before that. So each VIP is gone for as long as a portion takes, and no node needs a lease to release one (L1). What nobody has
 * does not wait for that. */
bool moves_step(struct core *core, time_ns now, struct actions *actions)
{
    struct plan_input input;
    if (is_returning(core, now, actions)) {
        return false;
    }
    overview_plan_input(core, now, &input);
    if (health_collect_stopped_servers(core)) {
        core->lead.fit.seen = 0; /* The fitness depends on these reports too. */
        core->due.plan = true;
    }
    fitness_update_all(core, &input, now);
    bool anew = update_plan_due(core, &input, now, actions);
    if (!anew && !core->lead.n_planned) {
        return false;
    }
    bool moving = core->lead.planned_by && overview_moving(core, now < core->lead.planned_by);
    core_deadline(actions, moving && core->lead.planned_by > now ? core->lead.planned_by : NEVER);
    if (moving && !anew) {
        return false;
    }
    if (anew) {
        plan(core, &input, now, actions);
        if (end_rebalance(core, actions)) {
            return true;
        }
    }
    uint32_t left = core->lead.n_planned;
    bool is_paced = move_pace_applies_to_plan(core);
    uint32_t portion = is_paced ? move_pace_get_portion(core, now, actions) : core->lead.portion;
    uint32_t n = plan_portion(core->table, &core->lead.scratch, core->lead.planned, &left, moving ? 0 : portion, core->lead.moves);
    if (left == 0) {
        core->lead.planned_by = 0;
    } else if (!moving) {
        core->lead.planned_by = now + core_lease(core);
    }
    if (!n) {
        return false;
    }
    if (is_paced) {
        move_pace_record_moves(core, n, now);
    }
    homes_moves(core, n);
    struct command *command = leader_command(core, COMMAND_MOVE);
    command->move.moves = core->lead.moves;
    command->move.n_moves = n;
    for (uint32_t i = 0; i < n && i < 8; i++) {
        core_log(actions, LOG_MOVE, core->lead.moves[i].to, core->lead.moves[i].vip,
                 (uint64_t)core->lead.moves[i].reason);
    }
    core->lead.n_planned = 0;
    leader_propose(core, actions);
    core->lead.n_planned = left;
    return true;
}

bool moves_purge(struct core *core, struct actions *actions)
{
    uint32_t n = 0;
    FOR_USED_VIPS(i, v, core->table) {
        if (v->deleted && v->owner == SLOT_NONE && !bit_get(core->lead.unsettled, (unsigned)i)) {
            core->lead.moves[n++] = (struct move){.vip = (uint16_t)i, .to = SLOT_NONE, .moved = v->moved};
        }
    }
    if (!n) {
        return false;
    }
    slots_forget_deleted_vips(core);
    struct command *command = leader_command(core, COMMAND_VIP_PURGE);
    command->vip_del.vips = core->lead.moves;
    command->vip_del.n_vips = n;
    leader_propose(core, actions);
    return true;
}

bool core_change_pending(const struct core *core, int vip, uint64_t index)
{
    int owner = core->table->vips[vip].owner;
    bool planned = false;
    for (uint32_t i = 0; i < core->lead.n_planned && !planned; i++) {
        planned = core->lead.planned[i].vip == vip;
    }
    return planned || core->dry_run_requests.defers_moves || core->due.plan || !leader_ready(core) || (owner != SLOT_NONE && core->hearing[owner].applied < index);
}
