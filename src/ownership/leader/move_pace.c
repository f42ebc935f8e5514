/* Spaces planned moves by the rate of the announcements. See move_pace.h. */

#include "ownership/leader/move_pace.h"

#include "ownership/actions.h"

/* A plan that would take longer goes in ordinary batches, so that a drain ends within its usual timeouts. */
#define PLAN_MAX_S 10
#define ENTRIES_PER_S_MAX 5

static bool can_move_wait(const struct table *table, const struct move *move)
{
    int owner = (int)table->vips[move->vip].owner;

    if (owner == SLOT_NONE || move->to == SLOT_NONE || !reason_is_planned(move->reason)) {
        return false;
    }
    return !table->nodes[owner].leaving; /* A daemon that is stopping does not wait for its VIPs. */
}

bool move_pace_applies_to_plan(const struct core *core)
{
    uint32_t rate = core->table->settings.announce_rate;

    if (rate == 0 || core->lead.n_planned > rate * PLAN_MAX_S) {
        return false;
    }
    FOR_FIRST(move, core->lead.planned, core->lead.n_planned) {
        if (!can_move_wait(core->table, move)) {
            return false;
        }
    }
    return true;
}

uint32_t move_pace_get_portion(const struct core *core, time_ns now, struct actions *actions)
{
    if (now < core->lead.announced_at) {
        core_deadline(actions, core->lead.announced_at);
        return 0;
    }
    /* A high rate would need more log entries than a disk can write. */
    return MAX(core->table->settings.announce_rate / ENTRIES_PER_S_MAX, 1u);
}

void move_pace_record_moves(struct core *core, uint32_t n_moves, time_ns now)
{
    core->lead.announced_at = now + n_moves * (1000 * MS) / core->table->settings.announce_rate;
}
