/*
 * Tracks since when each node has been able to hold each VIP, by the leader's clock
 * (docs/design/placement.md). That time and a count of failures are the node's "fitness" for the VIP.
 *
 * plan_could_hold() covers every reason why a node cannot hold a VIP: missing heartbeats, a drain, a failing
 * health check, an interface that is down, a lost subnet, or a kernel that rejects the address. When a node
 * becomes able to hold the VIP again, its time starts anew, and a node that fails repeatedly gets a
 * hold-down. Only the leader has this state: the next leader knows only which nodes are usable.
 */

#include <string.h>

#include "ownership/leader/leader_private.h"

#define SINCE_MS_MASK ((1ull << 48) - 1) /* the 48 bits of fitness.since_ms */

/* Discards the recorded times and failure counts for all VIPs when this node becomes the leader. */
void fitness_reset_all(struct core *core)
{
    memset(core->lead.fit.known, 0, sizeof core->lead.fit.known);
    core->lead.fit.seen = 0;
    core->lead.fit.unsteady = 0;
}

/* Returns whether an administrator has removed, drained or stopped the node, which does not count as a
 * failure. */
static bool is_taken_out_of_service(const struct node *node)
{
    return !node->used || node->draining || node->leaving;
}

static void reset_vip_fitness(struct core *core, int vip)
{
    FOR_FIRST(fit, core->lead.fit.of[vip], core->nodes_end) {
        /* Entries that are zero already are not written, so that their pages take no memory. */
        if (fit->since_ms || fit->falls) {
            *fit = (struct fitness){0};
        }
    }
}

/*
 * Records that `node` has become unable to hold the VIP. A node that fails repeatedly is added to
 * `unsteady`, the set of nodes that have had a hold-down.
 */
static void count_node_failure_for_vip(struct core *core, int vip, int node, time_ns now)
{
    struct fitness *fit = &core->lead.fit.of[vip][node];

    if (is_taken_out_of_service(&core->table->nodes[node])) {
        return;
    }
    fit->falls = backoff_count_failure(plan_hold_down(core->table), fit->falls, now / MS - fit->since_ms);
    if (fit->falls > core->table->settings.hold_after ||
        plan_get_return_delay_ms(core->table, fit->falls) > 0) {
        core->lead.fit.unsteady |= 1ull << node;
    }
}

/* Compares the set of nodes that could hold the VIP now with the previous set, and records the changes. */
static void update_vip_fitness(struct core *core, int vip, uint64_t could, time_ns now)
{
    uint64_t before = core->lead.fit.could[vip];
    FOR_BITS(node, before & ~could) {
        count_node_failure_for_vip(core, vip, node, now);
    }
    FOR_BITS(node, could & ~before) {
        core->lead.fit.of[vip][node].since_ms = now / MS & SINCE_MS_MASK;
    }
}

/*
 * Updates which nodes could hold each VIP, and since when, if the table or the set of usable nodes has
 * changed. Runs on the leader.
 */
void fitness_update_all(struct core *core, const struct plan_input *input, time_ns now)
{
    uint64_t tracked_vips[BIT_WORDS];
    if (core->lead.fit.seen == core->table->changed && core->lead.fit.usable == input->usable) {
        return;
    }
    core->lead.fit.seen = core->table->changed;
    core->lead.fit.usable = input->usable;
    plan_could_hold(input, &core->lead.scratch, tracked_vips);
    for (int i = 0; i < core->table->vips_end; i++) {
        uint64_t could = core->lead.scratch.able[i];
        if (!bit_get(tracked_vips, (unsigned)i)) {
            bit_put(core->lead.fit.known, (unsigned)i, false);
            continue;
        }
        if (!bit_get(core->lead.fit.known, (unsigned)i)) {
            bit_put(core->lead.fit.known, (unsigned)i, true);
            reset_vip_fitness(core, i);
        } else {
            update_vip_fitness(core, i, could, now);
        }
        core->lead.fit.could[i] = could;
    }
}

/* Fills in the members of the planner's input that tell since when each node has been usable, and able to
 * hold each VIP. */
void core_fill_plan_fitness(const struct core *core, time_ns now, struct plan_input *ret)
{
    memset(ret->steady_ms, 0, sizeof ret->steady_ms);
    for (int i = 0; i < core->nodes_end; i++) {
        time_ns since = core->lead.usable_since[i];
        uint64_t ms = in_set(core->lead.usable, i) && now > since ? (now - since) / MS : 0;
        ret->steady_ms[i] = ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
    }
    ret->fitness = core->lead.fit.of;
    ret->now_ms = now / MS;
    ret->unsteady = core->lead.fit.unsteady;
    ret->stopped = core_is_leader(core) ? core->lead.stopped : NULL;
}
