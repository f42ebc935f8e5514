/* Since when each node could have held each VIP (docs/design/placement.md), by the leader's own clock.
 *
 * Whatever makes a node unfit for a VIP, and fit again, is seen in the one answer of plan_could_hold(): a daemon that is not heard, a drain, a check,
 * an interface, a lost subnet, a kernel that refuses the address. So its time begins anew, and who fails again and again is held down. Nothing of it
 * outlives a leadership: the next leader knows only who is usable. */

#include "ownership/core_private.h"

void fitness_begin(struct core *core)
{
    memset(core->lead.fit.known, 0, sizeof core->lead.fit.known);
    core->lead.fit.seen = core->lead.fit.unsteady = 0;
}

/* What people take from a node is no failure of it. */
static bool is_withdrawn(const struct node *node)
{
    return !node->used || node->draining || node->leaving;
}

/* Of this VIP nothing is known yet. */
static void forget(struct core *core, int vip)
{
    FOR_FIRST(fit, core->lead.fit.of[vip], core->nodes_end) {
        if (fit->since_ms || fit->falls) { /* what is never written takes no memory */
            *fit = (struct fitness){0};
        }
    }
}

static void fall(struct core *core, int vip, int node, time_ns now)
{
    struct fitness *fit = &core->lead.fit.of[vip][node];

    if (!is_withdrawn(&core->table->nodes[node])) {
        fit->falls = backoff_count(plan_hold_down(core->table), fit->falls, now / MS - fit->since_ms);
        core->lead.fit.unsteady |= (uint64_t)(fit->falls > core->table->settings.hold_after) << node;
    }
}

static void look_at(struct core *core, int vip, uint64_t could, time_ns now)
{
    uint64_t before = core->lead.fit.could[vip];
    FOR_BITS(node, before & ~could) {
        fall(core, vip, node, now);
    }
    FOR_BITS(node, could & ~before) {
        core->lead.fit.of[vip][node].since_ms = now / MS & ((1ull << 48) - 1);
    }
}

void fitness_step(struct core *core, const struct plan_input *input, time_ns now)
{
    uint64_t matters[BIT_WORDS];
    if (core->lead.fit.seen == core->table->changed && core->lead.fit.usable == input->usable) {
        return;
    }
    core->lead.fit.seen = core->table->changed;
    core->lead.fit.usable = input->usable;
    plan_could_hold(input, &core->lead.scratch, matters);
    for (int i = 0; i < core->table->vips_end; i++) {
        uint64_t could = core->lead.scratch.able[i];
        if (!bit_get(matters, (unsigned)i)) {
            bit_put(core->lead.fit.known, (unsigned)i, false);
            continue;
        }
        if (!bit_get(core->lead.fit.known, (unsigned)i)) {
            bit_put(core->lead.fit.known, (unsigned)i, true);
            forget(core, i);
        } else {
            look_at(core, i, could, now);
        }
        core->lead.fit.could[i] = could;
    }
}

void core_fitness(const struct core *core, time_ns now, struct plan_input *ret)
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
}
