/* Announces the stateless VIPs that another node holds too, or has held. See second_holders.h. */

#include "ownership/holder/second_holders.h"

#include "ownership/holder/holder_private.h"
#include "ownership/holder/link_decision.h"
#include "ownership/holder/silent_owner.h"

#define ACTIONS_PER_STEP_MAX 64

static uint64_t collect_other_holdings(const struct core *core, time_ns now)
{
    uint64_t holdings = 0;

    FOR_MEMBERS_OF(node, member, core) {
        if (node != core->slot && core->hearing[node].last.link_holdings != 0) {
            holdings |= link_decision_get_holdings(core, node, now);
        }
    }
    return holdings;
}

static void find_due_announcements(struct core *core, time_ns now)
{
    uint64_t holdings = collect_other_holdings(core, now);
    uint64_t taken = holdings & ~core->second_holders.holdings;
    uint64_t released = core->second_holders.holdings & ~holdings;

    core->second_holders.holdings = holdings;
    if (taken == 0 && released == 0) {
        return;
    }
    core->second_holders.has_due = true;
    core->second_holders.suspected_at = now;
    /* A bit of the holdings stands for the same bit of every word. */
    for (unsigned word = 0; word < core->words; word++) {
        uint64_t held = core->link.governed[word] & core->agent.present[word];

        core->second_holders.due[word] |= held & (released | (taken & ~core->link.granted[word]));
    }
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
    if (core->link.n_governed == 0 || core->agent.awaits_fence) {
        return;
    }
    if (silent_owner_may_be_this_node(core, now)) {
        core->second_holders.suspected_at = now;
    }
    find_due_announcements(core, now);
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
