/* What a node does when it learns of a takeover that competes with its own history. See pair.h. */

#include "ownership/holder/holder_private.h"
#include "ownership/lease/epoch.h"
#include "ownership/pair/pair.h"

#define SPLIT_BRAIN_ANNOUNCE_NS (1000 * MS)

/* Announces this node's VIPs again during a split brain, because clients may have learnt the other node's MAC
 * address for them. */
static void announce_vips_again(struct core *core, time_ns now)
{
    if (now < core->pair.announce_at) {
        return;
    }
    core->pair.announce_at = now + SPLIT_BRAIN_ANNOUNCE_NS;
    agent_announce_all_again(core);
}

bool pair_handle_split_brain(struct core *core, const struct heartbeat *heartbeat, time_ns now,
                             struct actions *actions)
{
    uint64_t number = pair_get_own_takeover_number(core);

    if (number == 0 || heartbeat->takeover_number != number) {
        return false;
    }
    uint32_t epoch = core->table->epoch.number;
    bool is_winner = epoch != heartbeat->epoch ? epoch > heartbeat->epoch : core->self < heartbeat->from;
    if (heartbeat->epoch > epoch) {
        core->pair.winning_epoch = MAX(core->pair.winning_epoch, heartbeat->epoch);
    }
    if (core->pair.split_brain_number != number) {
        core->pair.split_brain_number = number;
        core->due.heartbeat = true;
        core_log(actions, LOG_SPLIT_BRAIN, table_node_by_id(core->table, heartbeat->from), SLOT_NONE, 0);
        /* The loser releases its VIPs at once, and sends a few
         * more heartbeats to inform the winner. */
        if (!is_winner) {
            core->pair.yield_at = now + core_suspect(core);
        }
    }
    if (is_winner) {
        announce_vips_again(core, now);
    }
    return true;
}

void pair_handle_epoch_event(struct core *core, const struct event *event)
{
    if (!event->epoch.must_yield) {
        epoch_record_begun_alone(core, event->epoch.number);
        return;
    }
    core->pair.winning_epoch = MAX(core->pair.winning_epoch, event->epoch.number);
    if (core->pair.yield_at == 0) {
        /* The heartbeats of this time let the winner record a split brain. */
        core->pair.yield_at = event->now + core_suspect(core);
        core->due.heartbeat = true;
    }
}
