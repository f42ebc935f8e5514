/* What the leader knows of the others: which moves are settled, who does not hold what it could, who can be given a VIP. */

#include <string.h>

#include "ownership/holder/release.h"
#include "ownership/holder/probe_pace.h"
#include "ownership/holder/rival.h"
#include "ownership/holder/roll_call.h"
#include "ownership/leader/leader_private.h"
#include "ownership/lease/released.h"
#include "table/vip/stateless.h"

/* L1: how long a node that is well otherwise may take to learn of an entry. What Raft's connection loses it sends again after 200 ms at the
 * earliest, and then after 400, however short `suspect` is; a disk takes its time. Who is to release a VIP holds it meanwhile: there
 * is time until a connection that brings nothing is given up (io/peers/stream.c). What is to be taken nobody has. */
#define RELEASES_LATE (1000 * MS)
#define TAKES_LATE (700 * MS)
/* And how long one that waits for its kernel. Others hold the kernel's lock of the network configuration for seconds where many containers come
 * and go. By a fence the node would lose all of its VIPs. */
#define WAITS_LATE (5000 * MS)

/* Who hears nobody will not learn of it: it has no lease. */
static bool is_learning(const struct core *core, int node, uint64_t index)
{
    const struct hearing *h = &core->hearing[node];
    return h->applied < index && h->last.lease_ms > 0;
}

/* Returns whether the node has reported a reason for its lag, and the time limit of that reason has not passed. */
static bool is_excused(const struct core *core, int node, const struct lag *lag, time_ns now)
{
    const struct hearing *hearing = &core->hearing[node];

    if (hearing->last.waits && now < lag->told + WAITS_LATE) {
        return true;
    }
    if (now < hearing->restart_until && now < lag->told + WAITS_LATE) {
        return true;
    }
    /* A node that is admitted with VIPs has no lease until it has applied its admission. */
    bool is_behind = hearing->applied < lag->index || hearing->last.gen != core->table->nodes[node].gen;
    return is_behind && disk_excuses(core, node, lag->told, now);
}

/* `late`: how long it may take to learn of it. Who has learned by now did so at any moment since the leader looked last: its time begins here. */
static void follow(const struct core *core, int node, struct lag *lag, uint64_t index, bool got_on, time_ns late, time_ns now)
{
    if (got_on || index != lag->index) {
        lag->index = index;
        lag->n_held = core->hearing[node].last.n_held;
        lag->told = now;
    }
    bool learning = is_learning(core, node, index);
    bool excused = is_excused(core, node, lag, now);
    if (lag->told == now || excused || lag->excused || ((learning || lag->learning) && now < lag->told + late)) {
        lag->since = now;
    }
    lag->excused = excused;
    lag->learning = learning;
}

void overview_unsettled(struct core *core, time_ns now, struct actions *actions)
{
    uint64_t least[NODES_MAX];
    time_ns preparation[NODES_MAX] = {0};
    memset(least, 0xff, sizeof least);
    memset(core->lead.unsettled, 0, sizeof core->lead.unsettled);
    uint64_t before = core->lead.any_unsettled;
    core->lead.any_unsettled = 0;
    FOR_USED_VIPS(i, v, core->table) {
        if (v->prev == SLOT_NONE || core_previous_owner_has_released(core, i, now)) {
            continue;
        }
        bit_put(core->lead.unsettled, (unsigned)i, RULE(L3));
        core->lead.any_unsettled++;
        if (core->hearing[v->prev].last.hands_over) {
            time_ns longest = release_get_longest_preparation(core->table, v);
            preparation[v->prev] = MAX(preparation[v->prev], longest);
        }
        if (v->moved < least[v->prev]) {
            least[v->prev] = v->moved;
        }
    }
    if (core->lead.any_unsettled != before) {
        core->due.plan = core->due.plan || !core->lead.n_planned;
    }
    for (int i = 0; i < core->nodes_end; i++) {
        struct lag *lag = &core->lead.unreleased[i];
        follow(core, i, lag, least[i], core->hearing[i].last.n_held < lag->n_held, RELEASES_LATE, now);
        /* The node's wait began when it applied the move, which its own disk may have delayed. */
        if (core->hearing[i].last.hands_over && now < lag->told + HANDOVER_EXCUSE_MAX + preparation[i]) {
            lag->since = now;
            lag->excused = true;
        }
        if (least[i] != NEVER && core->table->nodes[i].status == NODE_ADMITTED) {
            core_deadline(actions, lag->since + pace_get_release_timeout(core, i, now) + 1);
        }
    }
}

/* Returns whether the previous owner releases other VIPs ahead of this one, and has room in its report for more that are slow. */
static bool may_be_overtaken(const struct core *core, int vip)
{
    const struct release_set *partial = released_get_partial(core, core->table->vips[vip].prev);
    return partial->n_exceptions <= RELEASE_EXCEPTIONS_MAX / 2 && released_has_exception(partial, (unsigned)vip);
}

/* The owner of such a VIP may be waiting for the next portion, which would give the VIP to that holder. */
static bool is_held_by_link(const struct core *core, unsigned vip)
{
    const struct link_holdings *holdings = &core->lead.link_holdings;

    if (!bit_get(core->link.governed, vip)) {
        return false;
    }
    FOR_BITS(node, holdings->nodes) {
        if (stateless_is_in_holdings(holdings->of[node][stateless_get_holdings_word(vip)], vip)) {
            return true;
        }
    }
    return false;
}

bool overview_moving(const struct core *core, bool patient)
{
    uint32_t taking = 0;
    FOR_USED_VIPS(i, v, core->table) {
        if (v->prev == SLOT_NONE) {
            continue;
        }
        if (bit_get(core->lead.unsettled, (unsigned)i)) {
            if (core->table->nodes[v->prev].status == NODE_ADMITTED && !may_be_overtaken(core, i)) {
                return true;
            }
        } else if (v->owner != SLOT_NONE && core->table->nodes[v->owner].status == NODE_ADMITTED) {
            const struct heartbeat *last = &core->hearing[v->owner].last;
            taking += !core_holds(last->held, &last->lacks, i, v->moved) && !is_held_by_link(core, (unsigned)i);
        }
    }
    return patient && taking > core->lead.portion;
}

/* L1: the first move that gave `node` a VIP which it does not hold though it could; 0: none. *ret_more: by how much it may take longer
 * than `suspect`, because it asks for it first, or runs hooks before it takes what it lacks. */
static uint64_t lacks_since(const struct core *core, int node, time_ns *ret_more)
{
    time_ns hooks = 0, probes = 0;
    const struct heartbeat *last = &core->hearing[node].last;
    uint64_t least = NEVER;
    int which = SLOT_NONE;
    if ((last->held >= core->table->changed && !last->lacks.n) || !core->hearing[node].heard) {
        return 0;
    }
    FOR_USED_VIPS(i, v, core->table) {
        if (v->owner != node || core_holds(last->held, &last->lacks, i, v->moved)) {
            continue;
        }
        const struct hook *hook = table_hook(core->table, v, HOOK_BEFORE_TAKE);
        hooks = hook && hook->timeout_ms * MS > hooks ? hook->timeout_ms * MS : hooks;
        bool asks = (v->fresh && !vip_skips_probe(v)) || vip_is_attached(v) || obstacles_exist(&v->obstacles);
        time_ns probe = asks ? core_probe_ms(&core->table->timing, v) * MS : 0;
        probes = MAX(probe, probes);
        /* Of one entry's VIPs the one that is still being released counts. */
        if (v->moved < least || (v->moved == least && bit_get(core->lead.unsettled, (unsigned)i))) {
            const struct link *link = table_link_for(core->table, node, v);
            if (link && link->up) {
                least = v->moved;
                which = i;
            }
        }
    }
    if (which == SLOT_NONE || bit_get(core->lead.unsettled, (unsigned)which)) {
        return 0;
    }
    time_ns rival_probe = last->is_returning ? rival_get_probe_ms(&core->table->timing) * MS : 0;
    *ret_more = hooks + MAX(probes, hooks != 0 ? 2 * rival_probe : rival_probe) + /* A returning node probes again after a slow hook. */
                (last->awaits_members ? ROLL_CALL_NS : 0);
    if ((probes != 0 || rival_probe != 0) && probe_pace_applies(core)) {
        *ret_more += PROBE_PACE_WAIT_NS;
    }
    return least;
}

/* How long a node may be getting nowhere with what it could hold. */
time_ns overview_patience(const struct core *core, int node)
{
    return core_suspect(core) + pace_get_extra_time(core, node) + core->lead.lacking[node].more;
}

void overview_lacking(struct core *core, time_ns now, struct actions *actions)
{
    for (int i = 0; i < core->nodes_end; i++) {
        struct lag *lag = &core->lead.lacking[i];
        bool counts = core->table->nodes[i].used && core->table->nodes[i].status == NODE_ADMITTED;
        bool may_take = i != core->slot || !core->roll_call.is_waiting;
        uint64_t lacks = 0;
        if (counts && may_take) {
            lacks = lacks_since(core, i, &lag->more);
        }
        if (!lacks || admission_has_grace_for_units(core, i, now)) {
            lag->since = 0;
            continue;
        }
        follow(core, i, lag, lacks, !lag->since || core->hearing[i].last.n_held > lag->n_held, TAKES_LATE, now);
        core_deadline(actions, lag->since + overview_patience(core, i) + 1);
        core_deadline(actions, core_get_give_up_deadline(core, i) > now ? core_get_give_up_deadline(core, i) : NEVER);
    }
}

bool core_stuck(const struct core *core, int node, time_ns now)
{
    return core->lead.lacking[node].since && now - core->lead.lacking[node].since > overview_patience(core, node);
}

uint64_t core_usable(const struct core *core, time_ns now)
{
    uint64_t usable = 0, late = 0;
    FOR_MEMBERS_OF(i, n, core) {
        const struct hearing *h = &core->hearing[i];
        if (n->status != NODE_ADMITTED || core_silent(core, i, now)) {
            continue;
        }
        bool has_own_lease = core->agent.running && !core->agent.awaits_fence;
        bool lease = i == core->slot ? has_own_lease : h->heard && h->last.lease_ms > 0 && h->last.gen == n->gen;
        if (lease && !core_stuck(core, i, now)) {
            usable |= 1ull << i;
            bool is_impaired = standing_get_impairments(core, i, now).as_holder != CONDITION_NONE;
            if (is_impaired || disk_late(core, i, now) || now < h->restart_until) {
                late |= 1ull << i;
            }
        }
    }
    return usable & ~late ? usable & ~late : usable; /* where all disks are slow it must do with them */
}

void overview_plan_input(const struct core *core, time_ns now, struct plan_input *ret)
{
    *ret = (struct plan_input){
        .table = core->table,
        .usable = core_usable(core, now),
        .unsettled = core->lead.unsettled,
        .rebalance = plan_rebalances(core->table),
    };
    core_fill_plan_fitness(core, now, ret);
    ret->homes = core_homes(core);
    ret->link_holdings = &core->lead.link_holdings;
    ret->served_in_absence = core->lead.absent_owners != 0 ? core->lead.served_in_absence : NULL;
}

/* Returns the nodes that are usable, or will be in a moment: a node has its lease with the first heartbeat after its admission, and a slow
 * write ends. */
static uint64_t usable_soon(const struct core *core, time_ns now)
{
    uint64_t soon = 0;
    FOR_MEMBERS_OF(i, n, core) {
        if (n->status == NODE_ADMITTED && !core_stuck(core, i, now) && standing_get_impairments(core, i, now).as_holder == CONDITION_NONE) {
            soon |= 1ull << i;
        }
    }
    return soon;
}

int overview_left_nowhere(const struct core *core, int node, time_ns now, struct plan_scratch *scratch, struct move *moves)
{
    struct plan_input input;
    overview_plan_input(core, now, &input);
    input.unsettled = NULL;
    input.usable = usable_soon(core, now);
    input.drained = 1ull << node;
    uint32_t n = plan_moves(&input, scratch, moves, VIPS_MAX);
    uint64_t stranded[BIT_WORDS];
    (void)plan_stranded(&input, moves, n, stranded);
    for (int i = 0; i < core->table->vips_end; i++) {
        if (bit_get(stranded, (unsigned)i) && core->table->vips[i].owner == node) {
            return i;
        }
    }
    return SLOT_NONE;
}
