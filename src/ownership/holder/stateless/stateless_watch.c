/* Chooses the owners that this node watches, and keeps what the watches show. See stateless_watch.h. */

#include "ownership/holder/stateless/stateless_watch.h"

#include "ownership/holder/holder_private.h"
#include "ownership/holder/stateless/echo_schedule.h"
#include "ownership/holder/stateless/stateless_reports.h"
#include "ownership/holder/stateless/stateless_rule.h"
#include "ownership/holder/stateless/stateless_scope.h"
#include "table/format.h"

/* A choice ranks all nodes for all VIPs. It can wait, because heartbeats are brisk after a change. */
constexpr time_ns CHOICE_DELAY_NS = 500 * MS;

void link_watch_record_change(struct core *core, time_ns now)
{
    if (core->watch.choose_at == 0) {
        core->watch.choose_at = now + CHOICE_DELAY_NS;
    }
    pace_postpone_relaxing(core, now);
}

/* Returns the best of these nodes for the VIP, or SLOT_NONE if none of them may hold it. */
static int find_best_node(const struct core *core, unsigned vip, uint64_t nodes)
{
    struct link_rank best_rank = {0};
    int best = SLOT_NONE;

    FOR_BITS(node, nodes) {
        const struct link_rank rank = {.fitness = link_reports_get_fitness(core, node, vip),
                                       .order = link_scope_get_order(core, vip, node)};

        if (last_resort_allows_node(core->table, &core->table->vips[vip], node) &&
            (best == SLOT_NONE || link_rule_is_better(&rank, &best_rank))) {
            best = node;
            best_rank = rank;
        }
    }
    return best;
}

/* Of the first successors of an owner's VIPs, the one in the lowest slot watches. Waking costs more than
 * sending, and so few nodes have to wake. */
static uint64_t choose_owners(const struct core *core)
{
    uint64_t self = UINT64_C(1) << core->slot;
    uint64_t candidates = core->link.early_successors & (core->link_reports.heard | self);
    uint64_t owners = 0;
    uint64_t left_to_others = 0;

    FOR_VIP_BITS(vip, core, core->link.early[w]) {
        uint64_t owner = UINT64_C(1) << core->table->vips[vip].owner;
        int best = (owner & left_to_others) == 0 ? find_best_node(core, vip, candidates & ~owner) : SLOT_NONE;

        if (best == core->slot) {
            owners |= owner;
        } else if (best != SLOT_NONE && best < core->slot) {
            left_to_others |= owner;
        }
    }
    return owners & ~left_to_others;
}

static bool may_watch(const struct core *core)
{
    return core->pace.may_relax && core->table->format >= WATCH_FORMAT && core->voted &&
           core->request.has_exact_fence && !core->has_stored_table;
}

void link_watch_step(struct core *core, time_ns now, struct actions *actions)
{
    uint64_t owners = core->watch.owners;

    if (core->watch.choose_at != 0 && now >= core->watch.choose_at) {
        core->watch.choose_at = 0;
        owners = may_watch(core) ? choose_owners(core) : 0;
    }
    owners &= core->link.early_owners;
    if (owners != core->watch.owners) {
        core->watch.owners = owners;
        core->watch.replying &= owners;
        core_act(actions, ACT_WATCH, 0)->number = owners;
    }
}

static void date_last_replies(struct core *core, uint64_t newly_lost)
{
    FOR_BITS(node, newly_lost & core->link.early_owners) {
        core->watch.replied_at[node] = core->last_now - (2 * ECHO_INTERVAL_NS + ECHO_RETRY_NS);
    }
}

void link_watch_record_replying(struct core *core, uint64_t replying)
{
    uint64_t lost = (core->watch.lost | core->watch.replying) & ~replying;

    date_last_replies(core, lost & ~core->watch.lost);
    core->watch.replying = replying & core->watch.owners;
    core->due.heartbeat |= lost != core->watch.lost;
    core->watch.lost = lost;
    core->link.has_news = true;
}

/* Only a change of a watcher's report counts, because the owner's next heartbeat may overtake the report. */
void link_watch_record_heartbeat(struct core *core, int node, const struct heartbeat *beat)
{
    uint64_t before = core->hearing[node].last.stateless.lost_owners;
    uint64_t after = beat->stateless.lost_owners;
    uint64_t sender = UINT64_C(1) << node;

    date_last_replies(core, after & ~before);
    core->watch.lost_by_others |= after & ~before;
    core->watch.lost_by_others &= ~((before & ~after) | sender);
    core->watch.lost &= ~sender;
}

bool link_watch_has_lost_node(const struct core *core, int node)
{
    return in_set(core->watch.lost | core->watch.lost_by_others, node);
}

/* A node of a pair renews its lease alone, so its fence also replies for ever behind a closed firewall. */
bool link_watch_vouches_for_node(const struct core *core, int node, time_ns now)
{
    return in_set(core->watch.replying, node) && !core_silent(core, node, now);
}
