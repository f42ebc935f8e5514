/* Turns the outages that have ended into events of the history. VIPs whose outages had the same times share
 * one event. */

#include <string.h>

#include "ownership/leader/outage_private.h"
#include "table/serving.h"

/* While an event waits to be committed, it takes no outage whose start or end differs by more. */
#define SAME_START_MS 5000
#define SAME_END_MS 2000

static bool is_within(int64_t distance_ms, int64_t max_ms)
{
    return distance_ms >= -max_ms && distance_ms <= max_ms;
}

/* One event has one start and one end for all its VIPs. */
static bool fits_pending_event(const struct core *core, const struct ended_outage *ended)
{
    if (core->outage_record.n_back == 0) {
        return true;
    }
    return (ended->lost_ms == 0) == core->outage_record.was_held &&
           is_within(ended->period.from_ms - core->outage_record.from_ms, SAME_START_MS) &&
           is_within(ended->period.until_ms - core->outage_record.until_ms, SAME_END_MS);
}

/* Returns the start of the event for a VIP that has lost its holder at `lost_ms`. */
static int64_t find_event_start_ms(const struct core *core, int slot, int64_t lost_ms)
{
    const struct vip_outage *outage = &core->outage_record.vips[slot];

    if (!outage->is_reported && lost_ms - outage->start_ms > ADJACENT_FAULT_MAX_MS) {
        return lost_ms;
    }
    return MIN(lost_ms, MAX(outage->start_ms, core->table->vips[slot].held_ms));
}

int64_t outage_events_find_unheld_since_ms(const struct core *core, int slot)
{
    const struct vip_outage *outage = &core->outage_record.vips[slot];
    const struct ended_outages *ended = &core->outage_record.ended[slot];

    if (ended->n > 0 && ended->items[0].lost_ms != 0) {
        return ended->items[0].period.from_ms;
    }
    if (outage->lost_ms != 0) {
        return find_event_start_ms(core, slot, outage->lost_ms);
    }
    if (outage->unheld_ms == 0 || core->wall_ms - outage->unheld_ms < RECORDED_OUTAGE_MIN_MS) {
        return 0;
    }
    return find_event_start_ms(core, slot, outage->unheld_ms);
}

void outage_events_append(struct core *core, int slot, struct ended_outage ended)
{
    struct ended_outages *queue = &core->outage_record.ended[slot];

    queue->n = MIN(queue->n + 1, LENGTH(queue->items)); /* In a full queue, it replaces the last one. */
    queue->items[queue->n - 1] = ended;
}

void outage_events_queue(struct core *core, int slot, int64_t until_ms)
{
    struct vip_outage *outage = &core->outage_record.vips[slot];
    bool was_held = outage->lost_ms == 0;
    int64_t from_ms = find_event_start_ms(core, slot, was_held ? until_ms : outage->lost_ms);

    if (!was_held || until_ms - from_ms >= SERVING_GRACE_MS) {
        outage_events_append(core, slot,
                             (struct ended_outage){.period = {from_ms, until_ms},
                                                   .lacked_quorum = outage->lacked_quorum,
                                                   .lost_ms = outage->lost_ms});
    }
    outage->lost_ms = 0;
    outage->is_reported = false;
}

/* Moves a VIP's oldest ended outage to the event that the leader will propose, if it fits there. */
static void add_ended_outage_to_event(struct core *core, int slot)
{
    struct ended_outages *queue = &core->outage_record.ended[slot];
    const struct ended_outage ended = queue->items[0];

    if (queue->n == 0 || core->outage_record.n_back == VIPS_MAX || !fits_pending_event(core, &ended)) {
        return;
    }
    queue->n--;
    memmove(&queue->items[0], &queue->items[1], queue->n * sizeof queue->items[0]);
    if (core->outage_record.n_back == 0) {
        core->outage_record.from_ms = ended.period.from_ms;
        core->outage_record.until_ms = ended.period.until_ms;
        core->outage_record.no_majority = false;
        core->outage_record.was_held = ended.lost_ms == 0;
        core->outage_record.is_urgent = false;
    }
    core->outage_record.from_ms = MIN(core->outage_record.from_ms, ended.period.from_ms);
    core->outage_record.until_ms = MAX(core->outage_record.until_ms, ended.period.until_ms);
    core->outage_record.no_majority |= ended.lacked_quorum;
    core->outage_record.is_urgent |= core->table->vips[slot].unserved_since_ms != 0;
    core->outage_record.back[core->outage_record.n_back] = (uint16_t)slot;
    core->outage_record.n_back++;
}

/*
 * Returns whether the pending outage record has been committed. Its command sets `held_ms` in each of its
 * VIPs, so it is enough to check the first of these VIPs that still exists.
 */
static bool is_outage_record_committed(const struct core *core)
{
    for (uint32_t i = 0; i < core->outage_record.n_back; i++) {
        const struct vip *v = &core->table->vips[core->outage_record.back[i]];
        if (vip_is_there(v)) {
            return v->held_ms >= core->outage_record.until_ms;
        }
    }
    return true;
}

void outage_events_collect(struct core *core, time_ns now)
{
    if (outage_awaits_reports(core, now)) {
        return;
    }
    for (int slot = 0; slot < core->table->vips_end; slot++) {
        add_ended_outage_to_event(core, slot);
    }
}

void outage_events_forget_committed(struct core *core)
{
    if (core->outage_record.n_back > 0 && is_outage_record_committed(core)) {
        core->outage_record.n_back = 0;
    }
}

static bool has_event_stateless_vip(const struct core *core)
{
    FOR_FIRST(slot, core->outage_record.back, core->outage_record.n_back) {
        if (core->table->vips[*slot].settings.stateless) {
            return true;
        }
    }
    return false;
}

/* Returns whether a node that has not returned with the quorum could have held one of the event's VIPs. */
static bool may_absent_node_have_served(const struct core *core)
{
    if (!core->outage_record.no_majority || core->outage_record.was_held) {
        return false;
    }
    if (!has_event_stateless_vip(core)) {
        return false;
    }
    FOR_EACH_NODE(slot, node, core->table) {
        bool is_absent = slot != core->slot && core->hearing[slot].heard < core->outage_record.tracked_since;

        if (is_absent && node->gen != 0 && !node->witness) {
            return true;
        }
    }
    return false;
}

bool outage_events_propose(struct core *core, struct actions *actions)
{
    if (core->outage_record.n_back == 0) {
        return false;
    }
    if (!core->outage_record.is_urgent && core->wall_ms - core->outage_record.until_ms < OUTAGE_GROUPING_MS) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_OUTAGE);
    command->outage.from_ms = core->outage_record.from_ms;
    command->outage.until_ms = core->outage_record.until_ms;
    command->outage.no_majority = core->outage_record.no_majority;
    command->outage.was_held = core->outage_record.was_held;
    command->outage.lacks_report = may_absent_node_have_served(core);
    command->outage.n_vips = core->outage_record.n_back;
    command->outage.vips = core->outage_record.back;
    leader_propose(core, actions);
    return true;
}
