/* The leader keeps one record of each VIP's outage, from when its clients stop being served until they are
 * served again. See docs/design/serving.md. */

#include "ownership/holder/conflict_watch.h"
#include "ownership/leader/outage_private.h"
#include "table/serving.h"

/*
 * The leader scans all VIPs for outages at this interval, which grows by SCAN_INTERVAL_PER_VIP_NS for each
 * VIP.
 */
#define SCAN_INTERVAL_NS (250 * MS)
#define SCAN_INTERVAL_PER_VIP_NS 20000u
/* A scan may wait this long for a heartbeat, so that it needs no wake-up of its own. */
#define SCAN_SLACK_NS (60 * MS)
/* After the return of a quorum, the VIPs are held again, or found in another branch, within this time. */
#define SETTLING_NS (5000 * MS)
/* An arbiter's takeover follows the owner's last heartbeat within this time. An older one may be outdated. */
#define TAKEOVER_MAX_NS (5000 * MS)
/* If the scans pause for this long, the leader has had no majority. */
#define SCAN_PAUSE_NS (2000 * MS)
/* A leader's lease may end this long before it misses the heartbeats of its majority. */
#define MAJORITY_LAG_NS (500 * MS)

static bool has_current_record(const struct core *core)
{
    return core_is_leader(core) && core->outage_record.term == core->lead.term;
}

int64_t core_get_unheld_since_ms(const struct core *core, int vip)
{
    return has_current_record(core) ? core->outage_record.vips[vip].unheld_ms : 0;
}

bool core_was_vip_answering(const struct core *core, int vip)
{
    return has_current_record(core) && bit_get(core->outage_record.had, (unsigned)vip) &&
           core->outage_record.vips[vip].unheld_ms == 0;
}

struct outage_state core_get_outage_state(const struct core *core, int vip)
{
    const struct vip_outage *outage = &core->outage_record.vips[vip];

    if (!has_current_record(core)) {
        return (struct outage_state){.is_uncertain = true};
    }
    if (outage->start_ms == 0) {
        return (struct outage_state){.served_ms = core->outage_record.served_ms[vip]};
    }
    /* The nodes have paged for a lost quorum themselves, so the units that start afterwards get a new grace.
     */
    int64_t grace_start_ms = outage->lacked_quorum ? outage->held_ms : outage->start_ms + outage->lag_ms;
    return (struct outage_state){
        .start_ms = outage->start_ms,
        .has_outlasted_grace = grace_start_ms != 0 && core->wall_ms - grace_start_ms >= MOVE_GRACE_MS,
        .is_uncertain =
            outage->began_without_quorum && core->last_now < core->outage_record.tracked_since + SETTLING_NS,
    };
}

bool core_is_served_by_other_branch(const struct core *core, int vip)
{
    const struct conflict conflict = core_get_vip_obstacles(core, vip).conflict;

    return conflict.is_rival && conflict_watch_find_member(core, conflict.mac) != SLOT_NONE;
}

bool core_answers_on_previous_owner(const struct core *core, int slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];

    if (!early_or_planned_move_was_last(vip) || core_previous_owner_has_released(core, slot, now)) {
        return false;
    }
    const struct heartbeat *last = &core->hearing[vip->prev].last;
    bool is_silent = vip->prev != core->slot && core_silent(core, vip->prev, now);
    if (is_silent || !last->hands_over || last->lease_ms == 0) {
        return false;
    }
    const struct link *link = table_link_for(core->table, vip->prev, vip);
    return link != NULL && link->up;
}

/* Returns the nodes that run a before-release hook. Other VIPs of its group wait for it too. */
static uint64_t find_nodes_that_run_hooks(const struct core *core, time_ns now)
{
    uint64_t nodes = 0;

    if (core->lead.any_unsettled == 0) {
        return 0;
    }
    FOR_VIPS(slot, vip, core->table) {
        const struct hook *hook = table_hook(core->table, vip, HOOK_BEFORE_RELEASE);

        if (hook != NULL && core_answers_on_previous_owner(core, slot, now)) {
            nodes |= 1ull << vip->prev;
        }
    }
    return nodes;
}

/* Returns how long ago the clients have lost a VIP whose fault has only just appeared. A check may have
 * failed on its owner, or on the node that it has just left. */
static int64_t estimate_lag_ms(const struct core *core, int slot)
{
    const struct vip *vip = &core->table->vips[slot];
    int64_t since_move_ms = core->wall_ms - vip->moved_ms;

    if (vip->reason == REASON_HEALTH && vip->prev != SLOT_NONE && since_move_ms < OUTAGE_GROUPING_MS) {
        return serving_get_lag_on_node(core->table, vip, vip->prev).failure_ms;
    }
    int64_t check_lag_ms = serving_get_lag_of_fault(core->table, slot).failure_ms;
    int64_t probe_lag_ms = vip->silence != 0 ? reach_estimate_lag_ms(core, slot, core->last_now) : 0;

    return MIN(MAX(check_lag_ms, probe_lag_ms), since_move_ms);
}

static void begin_outage(struct core *core, int slot, int64_t noticed_ms)
{
    struct vip_outage *outage = &core->outage_record.vips[slot];

    if (outage->start_ms != 0) {
        return;
    }
    int64_t start_ms = MAX(core->wall_ms - estimate_lag_ms(core, slot), core->outage_record.served_ms[slot]);
    outage->start_ms = MIN(start_ms, noticed_ms);
    outage->lag_ms = (uint32_t)(noticed_ms - outage->start_ms);
}

/* An owner that has crashed has served nobody since its last heartbeat. */
static void note_loss_of_holder(struct core *core, int slot, time_ns now)
{
    struct vip_outage *outage = &core->outage_record.vips[slot];
    int holder = outage_find_last_holder(core, &core->table->vips[slot]);

    outage->unheld_ms = core->wall_ms;
    begin_outage(core, slot, core->wall_ms);
    if (holder != SLOT_NONE && holder != core->slot && core_silent(core, holder, now)) {
        time_ns longest =
            core->hearing[holder].heard != 0 ? MAX(core_promise(core), TAKEOVER_MAX_NS) : core_promise(core);
        time_ns earliest = now - MIN(now, longest);

        begin_outage_by(outage, convert_to_unix_ms(core, MAX(core->hearing[holder].heard, earliest), now));
    }
}

/* With a majority, the history gets a lost holder only if that lasts clearly longer than a voter's promise.
 * An ordinary failover takes no longer than that promise, and the history already shows it as moves. */
static void note_return_of_holder(const struct core *core, struct vip_outage *outage)
{
    int64_t recorded_min_ms = RECORDED_OUTAGE_MIN_MS;

    if (!outage->lacked_quorum) {
        recorded_min_ms += (int64_t)(core_promise(core) / MS);
    }
    if (outage->lost_ms == 0 && core->wall_ms - outage->unheld_ms >= recorded_min_ms) {
        outage->lost_ms = outage->unheld_ms;
    }
    outage->unheld_ms = 0;
    outage->held_ms = core->wall_ms;
    outage->down_ms = core->wall_ms;
    outage->is_presumed = false;
}

static void end_outage(struct core *core, int slot, int64_t until_ms)
{
    struct vip_outage *outage = &core->outage_record.vips[slot];

    if ((outage->lost_ms != 0 || outage->is_reported) && vip_is_there(&core->table->vips[slot])) {
        outage_events_queue(core, slot, until_ms);
    }
    if (outage->start_ms != 0) {
        core->outage_record.served_ms[slot] = until_ms;
    }
    *outage = (struct vip_outage){0};
}

static void update_outage_of_held_vip(struct core *core, int slot, time_ns now)
{
    struct vip_outage *outage = &core->outage_record.vips[slot];

    if (outage->unheld_ms != 0) {
        note_return_of_holder(core, outage);
    }
    /* The table knows nothing about a node that holds a VIP by the link's decision. */
    int64_t down_ms = has_link_holder(core, slot) ? 0 : serving_watch_find_downtime_start(core, slot, now);
    if (down_ms == 0 && core->wall_ms < outage->awaited_until_ms) {
        return;
    }
    if (down_ms == 0) {
        /* The evidence of a recovery comes some time after it. */
        end_outage(core, slot, MIN(MAX(outage->down_ms, core->table->vips[slot].moved_ms), core->wall_ms));
        return;
    }
    outage->awaited_until_ms = 0;
    if (outage->start_ms == 0) {
        outage->down_ms = down_ms;
    }
    begin_outage(core, slot, down_ms);
    outage->down_ms = MAX(outage->down_ms, serving_watch_find_last_downtime(core, slot, now));
    if (outage->lost_ms != 0 && core->wall_ms - outage->held_ms > ADJACENT_FAULT_MAX_MS) {
        outage_events_queue(core, slot, outage->held_ms);
        outage->lacked_quorum = false;
    }
}

static void scan_vips_for_outages(struct core *core, time_ns now)
{
    uint64_t hook_nodes = find_nodes_that_run_hooks(core, now);

    for (int i = 0; i < core->table->vips_end; i++) {
        const struct vip *v = &core->table->vips[i];
        bool waits_for_hook = in_set(hook_nodes, v->prev) && core_answers_on_previous_owner(core, i, now);

        if (!is_enabled_vip(v)) {
            end_outage(core, i, core->wall_ms);
            bit_put(core->outage_record.had, (unsigned)i, false);
            continue;
        }
        if (core_is_served_by_other_branch(core, i)) {
            core->outage_record.vips[i] = (struct vip_outage){0}; /* That branch has the record. */
            continue;
        }
        outage_correct_presumption(core, i, now);
        if (state_held(core, i, now) || waits_for_hook || has_link_holder(core, i)) {
            update_outage_of_held_vip(core, i, now);
            bit_put(core->outage_record.had, (unsigned)i, true);
        } else if (core->outage_record.vips[i].unheld_ms == 0 &&
                   bit_get(core->outage_record.had, (unsigned)i)) {
            note_loss_of_holder(core, i, now);
        }
    }
    outage_apply_reports(core, now);
    outage_events_collect(core, now);
}

/* Proposes a history entry for a long outage once it is over. Runs on the leader. Returns whether it
 * proposed a command. */
bool outage_propose_history_entry(struct core *core, time_ns now, struct actions *actions)
{
    bool has_paused = now >= core->outage_record.look_at + SCAN_PAUSE_NS;
    bool may_be_losing_majority = core->outage.lost != 0 && now < core->outage.lost + MAJORITY_LAG_NS;
    bool has_regained_majority = core->outage.alone_ms != 0 && !may_be_losing_majority;

    if (core->outage_record.term != core->lead.term || has_regained_majority || has_paused) {
        outage_start_tracking(core, now);
    }
    outage_events_forget_committed(core);
    if (now < core->outage_record.look_at) {
        core_deadline_with_slack(actions, core->outage_record.look_at, SCAN_SLACK_NS);
        return false;
    }
    core->outage_record.look_at =
        now + SCAN_INTERVAL_NS + (time_ns)core->table->vips_end * SCAN_INTERVAL_PER_VIP_NS;
    serving_watch_find_faults(core, now);
    scan_vips_for_outages(core, now);
    outage_forget_interruptions(core);
    core_deadline_with_slack(actions, core->outage_record.look_at, SCAN_SLACK_NS);
    if (serving_watch_propose_change(core, now, actions)) {
        return true;
    }
    return outage_events_propose(core, actions);
}
