/* Repeats an owner's relaxed heartbeats to its first successors. See link_repeats.h. */

#include "ownership/holder/stateless/link_repeats.h"

#include "ownership/holder/holder_private.h"
#include "ownership/holder/stateless/stateless_reports.h"
#include "ownership/holder/stateless/stateless_rule.h"
#include "ownership/holder/stateless/stateless_scope.h"

void link_repeats_record_change(struct core *core, time_ns now)
{
    core->link_repeats.are_successors_known = false;
    pace_postpone_relaxing(core, now);
}

/* Returns the best of these nodes for the VIP, as a set. It is empty if none of them may hold the VIP. */
static uint64_t find_best_node(const struct core *core, unsigned vip, uint64_t nodes)
{
    struct link_rank best_rank = {0};
    uint64_t best = 0;

    FOR_BITS(node, nodes) {
        const struct link_rank rank = {.fitness = link_reports_get_fitness(core, node, vip),
                                       .order = link_scope_get_order(core, vip, node)};

        if (!core->table->nodes[node].leaving &&
            last_resort_allows_node(core->table, &core->table->vips[vip], node) &&
            (best == 0 || link_rule_is_better(&rank, &best_rank))) {
            best = UINT64_C(1) << node;
            best_rank = rank;
        }
    }
    return best;
}

/* The fitness of a voter that is not heard is unknown, so it may be first too. */
static uint64_t find_first_successors(const struct core *core)
{
    uint64_t voters = core->table->voters & core->link.servers & ~(UINT64_C(1) << core->slot);
    uint64_t successors = voters & ~core->link_reports.heard;

    FOR_VIP_BITS(vip, core, core->link.early[w]) {
        if (core->table->vips[vip].owner == core->slot && successors != voters) {
            successors |= find_best_node(core, vip, voters & core->link_reports.heard);
        }
    }
    return successors;
}

uint64_t link_repeats_begin(struct core *core, bool is_relaxed, time_ns now)
{
    if (!is_relaxed || !in_set(core->link.early_owners, core->slot)) {
        core->link_repeats.next_at = 0;
        return 0;
    }
    if (!core->link_repeats.are_successors_known) {
        core->link_repeats.successors = find_first_successors(core);
        core->link_repeats.are_successors_known = true;
    }
    core->link_repeats.next_at = now + pace_get_brisk_interval(core);
    return core->link_repeats.successors;
}

void link_repeats_step(struct core *core, time_ns now, struct actions *actions)
{
    time_ns interval = pace_get_brisk_interval(core);

    /* After a change, the next heartbeat is due instead. */
    if (core->link_repeats.next_at == 0 || !core->link_repeats.are_successors_known) {
        return;
    }
    if (now >= core->link_repeats.next_at) {
        FOR_BITS(node, core->link_repeats.successors) {
            struct action *action = core_act(actions, ACT_HEARTBEAT, core->table->nodes[node].id);

            action->heartbeat = core->beat.told;
            action->heartbeat.stateless.is_relaxed = false;
        }
        core->link_repeats.next_at = now + interval - (now - core->link_repeats.next_at) % interval;
    }
    core_deadline(actions, core->link_repeats.next_at);
}
