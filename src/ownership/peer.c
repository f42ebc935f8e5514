/* What this node knows of the others: who speaks, who hears, and whether an earlier owner has let go. */

#include "ownership/core_private.h"

bool core_silent(const struct core *core, int node, time_ns now)
{
    const struct hearing *h = &core->hearing[node];
    time_ns from = MAX(h->heard, h->since);
    return node != core->slot && now > from && now - from > pace_suspect(core, node);
}

bool core_hears_majority(const struct core *core, time_ns now)
{
    int heard = 0;
    for (int i = 0; i < core->nodes_end; i++) {
        heard += in_set(core->table->voters, i) && (i == core->slot || !core_silent(core, i, now));
    }
    return heard > 0 && heard >= majority_of(core->table->voters);
}

bool core_deaf(const struct core *core, int node)
{
    uint64_t hears = core->table->voters & ~core->hearing[node].last.missing;
    return __builtin_popcountll(hears) < majority_of(core->table->voters);
}

time_ns core_unserved_at(const struct core *core, int node)
{
    return core->hearing[node].unserved ? core->hearing[node].unserved + core_interval(core) : NEVER;
}

time_ns core_given_up_at(const struct core *core, int node)
{
    time_ns returned = core->hearing[node].returned, at = core_unserved_at(core, node);
    if (!returned || at == NEVER) {
        return NEVER;
    }
    returned += core_interval(core) / 4;
    return MAX(returned, at);
}

time_ns core_runout(const struct core *core, int node)
{
    const struct node *fenced = &core->table->nodes[node];
    time_ns at[VOTERS_MAX + 1];
    int n = 0;
    for (int v = 0; v < core->nodes_end && n < VOTERS_MAX; v++) {
        const struct runout *r = &core->runout[node][v];
        if (in_set(core->table->voters, v) && r->fence && (r->fence == fenced->fence || !RULE(L2_APPLIED))) {
            int i = n++;
            for (; i > 0 && at[i - 1] > r->at; i--) {
                at[i] = at[i - 1];
            }
            at[i] = RULE(L2_PROMISE) ? r->at : 0;
        }
    }
    int need = RULE(L2_MAJORITY) ? majority_of(core->table->voters) : 1;
    return need > 0 && n >= need && !slew_unfit(core) ? at[need - 1] + slew_wait(core) : NEVER;
}

bool core_settled_move(const struct core *core, int vip, time_ns now)
{
    const struct vip *v = &core->table->vips[vip];
    if (v->prev == SLOT_NONE || v->prev == v->owner) {
        return true;
    }
    const struct node *prev = &core->table->nodes[v->prev];
    const struct hearing *h = &core->hearing[v->prev];
    if (h->id == prev->id && h->released >= v->moved) {
        return true;
    }
    if (prev->status == NODE_CLEARED) {
        return true;
    }
    return prev->status == NODE_FENCED && core_runout(core, v->prev) <= now;
}
