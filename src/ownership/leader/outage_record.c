/* The leader records long outages in the history. Nothing can be committed without a majority, so the
 * first leader after the outage records it. That leader was a member before the outage, or its log would
 * be too old for it to be elected. So it knows since when it has had no majority. If it was restarted
 * meanwhile, it takes that time from a timestamp on its disk. */

#include "ownership/leader/leader_private.h"
#include "table/format.h"

/*
 * The leader scans all VIPs for outages at this interval, which grows by SCAN_INTERVAL_PER_VIP_NS for each
 * VIP.
 */
#define SCAN_INTERVAL_NS (250 * MS)
#define SCAN_INTERVAL_PER_VIP_NS 20000u
/* A scan may wait this long for a heartbeat, so that it needs no wake-up of its own. */
#define SCAN_SLACK_NS (60 * MS)
/* An outage shorter than this is not recorded in the history. */
#define RECORDED_OUTAGE_MIN_MS 1000
/* VIPs that are held again within this time of each other are recorded as one outage. */
#define OUTAGE_GROUPING_MS 1000

int64_t core_get_unheld_since_ms(const struct core *core, int vip)
{
    return core_is_leader(core) && core->outage_record.term == core->lead.term
               ? core->outage_record.missing[vip]
               : 0;
}

bool core_was_vip_answering(const struct core *core, int vip)
{
    if (!core_is_leader(core) || core->outage_record.term != core->lead.term) {
        return false;
    }
    return bit_get(core->outage_record.had, (unsigned)vip) && core->outage_record.missing[vip] == 0;
}

static bool is_enabled_vip(const struct vip *v)
{
    return vip_is_there(v) && v->settings.enabled;
}

/* Returns whether the table shows that the VIP had a holder before this node became the leader. */
static bool vip_had_holder(const struct vip *v)
{
    if (!is_enabled_vip(v)) {
        return false;
    }
    if (v->owner == SLOT_NONE) {
        return v->reason == REASON_CRASH || v->reason == REASON_HEALTH;
    }
    return !v->fresh || !obstacles_exist(&v->obstacles);
}

static bool has_link_holder(const struct core *core, int slot)
{
    return core_get_link_holder(core, &core->table->vips[slot].address.addr) != SLOT_NONE;
}

/* Returns whether the VIP has outlasted the loss of the majority. Nothing is known of the time before the
 * daemon's start. */
static bool was_served_without_majority(const struct core *core, int slot)
{
    if (in_set(core->outage.unaffected, core->table->vips[slot].owner)) {
        return true;
    }
    if (core->outage.lost != 0) {
        return has_link_holder(core, slot);
    }
    return bit_get(core->outage.served_by_link, (unsigned)slot);
}

/* Starts to track outages when this node becomes the leader, or regains its majority. A VIP that has an
 * owner is assumed to have been held until this node lost its majority. */
static void start_tracking_outages(struct core *core)
{
    int64_t alone_ms = core->outage.alone_ms;
    bool is_new_term = core->outage_record.term != core->lead.term;
    bool lacked_majority = alone_ms != 0 && core->wall_ms - alone_ms >= RECORDED_OUTAGE_MIN_MS;

    core->outage_record.term = core->lead.term;
    outage_forget_lost_majority(core);
    core->outage_record.no_majority = lacked_majority || (!is_new_term && core->outage_record.no_majority);
    for (int i = 0; i < core->table->vips_end; i++) {
        const struct vip *v = &core->table->vips[i];
        if (is_new_term) {
            core->outage_record.missing[i] = 0;
            bit_put(core->outage_record.had, (unsigned)i, vip_had_holder(v));
        }
        if (lacked_majority && bit_get(core->outage_record.had, (unsigned)i) &&
            core->outage_record.missing[i] == 0 && !was_served_without_majority(core, i)) {
            core->outage_record.missing[i] =
                v->owner == SLOT_NONE && v->moved_ms < alone_ms ? v->moved_ms : alone_ms;
        }
    }
    if (is_new_term) {
        core->outage_record.n_back = 0;
    }
}

/* Adds a VIP that is held again to the outage that the leader will record in the history. */
static void add_recovered_vip_to_outage_record(struct core *core, int vip)
{
    if (core->outage_record.n_back == 0 || core->outage_record.missing[vip] < core->outage_record.from_ms) {
        core->outage_record.from_ms = core->outage_record.missing[vip];
    }
    core->outage_record.until_ms = core->wall_ms;
    core->outage_record.back[core->outage_record.n_back] = (uint16_t)vip;
    core->outage_record.n_back++;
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

/* Notes since when each VIP has had no holder, and collects the VIPs that are held again after a long
 * outage. */
static void scan_vips_for_outages(struct core *core, time_ns now)
{
    /*
     * While the cluster has a majority, an outage is recorded only if it lasts clearly longer than a voter's
     * promise to support a lease. An ordinary failover takes no longer than that promise, and the history
     * already shows it as moves.
     */
    int64_t recorded_min_ms = core->outage_record.no_majority
                                  ? RECORDED_OUTAGE_MIN_MS
                                  : (int64_t)(core_promise(core) / MS) + RECORDED_OUTAGE_MIN_MS;
    uint64_t hook_nodes = find_nodes_that_run_hooks(core, now);

    for (int i = 0; i < core->table->vips_end; i++) {
        const struct vip *v = &core->table->vips[i];
        int64_t *missing = &core->outage_record.missing[i];
        bool waits_for_hook = in_set(hook_nodes, v->prev) && core_answers_on_previous_owner(core, i, now);
        if (!is_enabled_vip(v)) {
            *missing = 0;
            bit_put(core->outage_record.had, (unsigned)i, false);
        } else if (!state_held(core, i, now) && !waits_for_hook && !has_link_holder(core, i)) {
            if (*missing == 0 && bit_get(core->outage_record.had, (unsigned)i)) {
                *missing = core->wall_ms;
            }
        } else {
            if (*missing != 0 && core->wall_ms - *missing >= recorded_min_ms &&
                core->outage_record.n_back < VIPS_MAX) {
                add_recovered_vip_to_outage_record(core, i);
            }
            *missing = 0;
            bit_put(core->outage_record.had, (unsigned)i, true);
        }
    }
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

/* Proposes a history entry for a long outage once it is over. Runs on the leader. Returns whether it
 * proposed a command. */
bool outage_propose_history_entry(struct core *core, time_ns now, struct actions *actions)
{
    if (core->outage_record.term != core->lead.term || core->outage.alone_ms != 0) {
        start_tracking_outages(core);
    }
    if (core->outage_record.n_back > 0 && is_outage_record_committed(core)) {
        core->outage_record.n_back = 0;
        core->outage_record.no_majority = false;
    }
    if (now < core->outage_record.look_at) {
        core_deadline_with_slack(actions, core->outage_record.look_at, SCAN_SLACK_NS);
        return false;
    }
    core->outage_record.look_at =
        now + SCAN_INTERVAL_NS + (time_ns)core->table->vips_end * SCAN_INTERVAL_PER_VIP_NS;
    scan_vips_for_outages(core, now);
    core_deadline_with_slack(actions, core->outage_record.look_at, SCAN_SLACK_NS);
    if (serving_watch_scan_vips(core, now, actions)) {
        return true;
    }
    if (core->outage_record.n_back == 0 ||
        core->wall_ms - core->outage_record.until_ms < OUTAGE_GROUPING_MS ||
        core->table->format < OUTAGE_FORMAT) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_OUTAGE);
    command->outage.from_ms = core->outage_record.from_ms;
    command->outage.until_ms = core->outage_record.until_ms;
    command->outage.no_majority = core->outage_record.no_majority;
    command->outage.n_vips = core->outage_record.n_back;
    command->outage.vips = core->outage_record.back;
    leader_propose(core, actions);
    return true;
}
