/* Announces the VIPs that another node holds too, or has held. See second_holders.h. */

#include "ownership/holder/second_holders.h"

#include "ownership/holder/holder_private.h"
#include "ownership/holder/hook_repeat.h"
#include "ownership/holder/stateless/stateless_reports.h"

#define ACTIONS_PER_STEP_MAX 64
constexpr time_ns LATENESS_MAX_NS = 60 * MS; /* A successor does not wait for a second slow heartbeat. */
#define ABSENCE_MAX_NS (5000 * MS)           /* No connections are kept across a longer absence. */

void second_holders_record_suspicion(struct core *core, time_ns now)
{
    core->second_holders.suspected_at = now;
}

void second_holders_announce_vip(struct core *core, unsigned vip)
{
    bit_put(core->second_holders.due, vip, true);
    core->second_holders.has_due = true;
}

void second_holders_record_end(struct core *core, unsigned vip, time_ns now)
{
    second_holders_announce_vip(core, vip);
    hook_repeat_record_vip(core, vip, now);
}

/* Returns whether other nodes may have taken this node's VIPs early, because it hears none of them. */
static bool may_have_been_replaced(const struct core *core, time_ns now, struct actions *actions)
{
    time_ns heard = 0;
    time_ns interval = 0;

    if (!in_set(core->link.early_owners, core->slot)) {
        return false;
    }
    FOR_BITS(voter, core->table->voters & core->link.servers) {
        if (voter != core->slot && core->table->nodes[voter].status == NODE_ADMITTED) {
            heard = MAX(heard, core->voted ? core->hearing[voter].heard : core->replies.replied_at[voter]);
            interval = MAX(interval, pace_get_interval_of_node(core, core->voted ? voter : core->slot));
        }
    }
    time_ns overdue_at = heard + MIN(link_reports_get_patience(interval), interval + LATENESS_MAX_NS);
    core_deadline(actions, now < overdue_at ? overdue_at : NEVER);
    return heard != 0 && now >= overdue_at && now < heard + ABSENCE_MAX_NS;
}

/* Has the VIPs announced that have moved after the log index, or that this node holds by the link's decision.
 */
static void announce_vips_taken_after(struct core *core, uint64_t index)
{
    FOR_VIP_BITS(vip, core, core->agent.present[w] & ~core->agent.silent[w]) {
        if (core->table->vips[vip].moved > index || bit_get(core->link.granted, vip)) {
            second_holders_announce_vip(core, vip);
        }
    }
}

void second_holders_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat,
                                     time_ns now)
{
    const struct heartbeat *last = &core->hearing[node].last;
    bool was_silent = now > core->second_holders.heard_at[node] + pace_get_suspect_timeout(core, node);

    core->second_holders.heard_at[node] = now;
    if (was_silent && heartbeat->run == last->run) {
        announce_vips_taken_after(core, last->applied);
    }
}

/* A fenced node is admitted only after it has let go of its VIPs, so no answer of its own follows these
 * announcements. The admission also reaches the holders that receive no heartbeats. */
static void find_admitted_nodes(struct core *core)
{
    const struct table *table = core->table;

    if (core->second_holders.applied == table->applied) {
        return;
    }
    FOR_FIRST(node, table->nodes, core->nodes_end) {
        bool is_back = node->used && node->fence != node->added && node->gen > core->second_holders.applied;

        if (is_back && node->id != core->self) {
            announce_vips_taken_after(core, node->fence - 1);
        }
    }
    core->second_holders.applied = table->applied;
}

static void announce_due_vips(struct core *core, time_ns now, struct actions *actions)
{
    FOR_VIP_BITS(vip, core, core->second_holders.due[w]) {
        if (actions->n >= ACTIONS_PER_STEP_MAX) {
            core_deadline(actions, now + MS);
            return;
        }
        bit_put(core->second_holders.due, vip, false);
        bool is_complete = bit_get(core->agent.present, vip) && !bit_get(core->agent.late, vip);
        if (is_complete && core_may_hold(core, (int)vip, now)) {
            core_act(actions, ACT_ANNOUNCE, 0)->vip = (uint16_t)vip;
        }
    }
    core->second_holders.has_due = false;
}

void second_holders_step(struct core *core, time_ns now, struct actions *actions)
{
    if (core->slot == SLOT_NONE || core->agent.awaits_fence) {
        return;
    }
    if (may_have_been_replaced(core, now, actions)) {
        second_holders_record_suspicion(core, now);
    }
    hook_repeat_step(core, now, actions);
    find_admitted_nodes(core);
    if (core->second_holders.has_due) {
        announce_due_vips(core, now, actions);
    }
}

time_ns core_get_second_holder_time(const struct core *core)
{
    return core->second_holders.suspected_at;
}

uint64_t second_holders_list_recipients(const struct core *core)
{
    bool has_news = core->link.holdings != 0 || core->beat.told.link_holdings != 0;

    return has_news ? core->link.nodes : 0;
}
