/* Announces the VIPs that another node holds too, or has held. See second_holders.h. */

#include "ownership/holder/second_holders.h"

#include "ownership/holder/early_failover.h"
#include "ownership/holder/holder_private.h"
#include "ownership/holder/hook_repeat.h"
#include "ownership/holder/link_reports.h"

#define ACTIONS_PER_STEP_MAX 64
#define SWEEP_INTERVAL_NS (5000 * MS) /* between two claims that have all VIPs announced */

/* Returns those of the VIPs in one word of slots that this node keeps against their other holder. */
static uint64_t find_won_vips(const struct core *core, unsigned word, uint64_t contested, time_ns now)
{
    uint64_t won = contested & ~core->link.granted[word];

    FOR_BITS(bit, contested & core->link.granted[word]) {
        unsigned vip = word * 64 + (unsigned)bit;
        int holder = link_reports_find_holder(core, vip, now);

        if (holder != SLOT_NONE && !link_reports_does_node_win(core, holder, vip, now)) {
            won |= UINT64_C(1) << bit;
        }
    }
    return won;
}

static void find_due_announcements(struct core *core, time_ns now)
{
    uint64_t holders = link_reports_find_link_holders(core, now) & ~(UINT64_C(1) << core->slot);

    if (holders == 0 && core->second_holders.holders == 0) {
        return;
    }
    core->second_holders.holders = holders;
    for (unsigned word = 0; word < core->words; word++) {
        uint64_t before = core->second_holders.holdings[word];
        uint64_t held = core->link.governed[word] & core->agent.present[word];
        uint64_t holdings = 0;

        FOR_BITS(node, holders) {
            holdings |= link_reports_get_holdings(core, node, word, now);
        }
        core->second_holders.holdings[word] = holdings;
        if ((held & (holdings ^ before)) == 0) {
            continue;
        }
        core->second_holders.due[word] |= held & before & ~holdings;
        hook_repeat_record_vips(core, word, held & before & ~holdings, now);
        core->second_holders.due[word] |= find_won_vips(core, word, held & holdings & ~before, now);
        core->second_holders.has_due = true;
        core->second_holders.suspected_at = now;
    }
}

void second_holders_record_claim(struct core *core, int member, time_ns now)
{
    time_ns swept_at = core->second_holders.swept_at;

    if (in_set(core->second_holders.holders, member)) {
        return;
    }
    for (unsigned word = 0; word < core->words; word++) {
        hook_repeat_record_vips(core, word, core->link.governed[word] & core->agent.present[word], now);
    }
    if (swept_at != 0 && now < swept_at + SWEEP_INTERVAL_NS) {
        return;
    }
    core->second_holders.swept_at = now;
    core->second_holders.has_due = true;
    for (unsigned word = 0; word < core->words; word++) {
        core->second_holders.due[word] |= core->link.governed[word] & core->agent.present[word];
    }
}

/* Has the VIPs announced that have moved after the log index, or that this node holds by the link's decision.
 */
static void announce_vips_taken_after(struct core *core, uint64_t index)
{
    FOR_VIP_BITS(vip, core, core->agent.present[w] & ~core->agent.silent[w]) {
        if (core->table->vips[vip].moved > index || bit_get(core->link.granted, vip)) {
            bit_put(core->second_holders.due, vip, true);
            core->second_holders.has_due = true;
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
    if (core->link.n_governed > 0) {
        if (early_failover_may_have_replaced_this_node(core, now)) {
            core->second_holders.suspected_at = now;
        }
        find_due_announcements(core, now);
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

    return has_news ? core->link.nodes | core->second_holders.holders : 0;
}
