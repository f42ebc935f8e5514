/* The leader keeps one record of each VIP's outage, from when its clients stop being served until they are
 * served again. See docs/design/serving.md.
 *
 * Nothing can be committed without a majority, so the first leader after such a time records it. That leader
 * was a member before, or its log would be too old for it to be elected. So it knows since when it has had no
 * majority. If it was restarted meanwhile, it takes that time from a timestamp on its disk. */

#include "ownership/holder/conflict_watch.h"
#include "ownership/leader/leader_private.h"
#include "table/format.h"
#include "table/serving.h"
#include "table/stateless.h"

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
/* While an event waits to be committed, it takes no outage whose start or end differs by more. */
#define SAME_START_MS 5000
#define SAME_END_MS 2000
/* The event for a lost holder includes a fault before and after that loss, unless the fault lasts longer. */
#define ADJACENT_FAULT_MAX_MS 60000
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

static int64_t convert_to_unix_ms(const struct core *core, time_ns time, time_ns now)
{
    return core->wall_ms - (int64_t)((now - MIN(time, now)) / MS);
}

static void begin_outage_by(struct vip_outage *outage, int64_t start_ms)
{
    outage->start_ms = outage->start_ms == 0 ? start_ms : MIN(outage->start_ms, start_ms);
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
    return core_get_link_holder(core, &core->table->vips[slot].address.addr) != SLOT_NONE ||
           core_is_served_by_absent_owner(core, slot);
}

/* Returns the Unix time since which some node has served the VIP by the link's decision, or 0 if no node has
 * reported that for the time after `after_ms`. */
static int64_t find_link_service_start(const struct core *core, int slot, int64_t after_ms, time_ns now)
{
    int64_t first_ms = 0;

    if (!core->table->vips[slot].settings.stateless) {
        return 0;
    }
    FOR_NODES(node, core->table) {
        const struct hearing *hearing = &core->hearing[node];
        uint64_t vips = hearing->last.link_service.vips;
        int64_t since_ms = convert_to_unix_ms(core, hearing->heard, now) -
                           hearing->last.link_service.since_s * INT64_C(1000);

        if (node == core->slot) {
            vips = core->outage.link_vips;
            since_ms = convert_to_unix_ms(core, core->outage.link_since, now);
        }
        bool is_of_this_outage = since_ms >= after_ms - (int64_t)(core_promise(core) / MS);
        if (stateless_is_in_holdings(vips, (unsigned)slot) && is_of_this_outage) {
            first_ms = first_ms == 0 ? since_ms : MIN(first_ms, since_ms);
        }
    }
    return first_ms;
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

/* A VIP that has an owner is assumed to have been held until this node lost its majority, or until that
 * owner's last heartbeat if it has been restarted since. */
static void note_outage_without_majority(struct core *core, int slot, int64_t alone_ms, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];
    struct vip_outage *outage = &core->outage_record.vips[slot];

    outage->lacked_quorum = true;
    if (outage->unheld_ms != 0) {
        return;
    }
    outage->unheld_ms = vip->owner == SLOT_NONE && vip->moved_ms < alone_ms ? vip->moved_ms : alone_ms;
    outage->began_without_quorum = outage->start_ms == 0 && outage->unheld_ms == alone_ms;
    bool was_down = alone_ms < convert_to_unix_ms(core, core->started, now);
    outage->is_presumed = outage->start_ms == 0 && (was_down || vip->owner != core->slot);
    begin_outage_by(outage, outage->unheld_ms);
    if (vip->owner == SLOT_NONE) {
        return;
    }
    int64_t earliest_ms = alone_ms - (int64_t)(core_promise(core) / MS);
    if (vip->owner == core->slot) {
        int64_t unplugged_ms = convert_to_unix_ms(core, core->outage.link_lost, now);

        if (core->outage.link_lost != 0 && unplugged_ms >= earliest_ms) {
            begin_outage_by(outage, unplugged_ms);
        }
        return;
    }
    time_ns heard = core->outage.last_heard[vip->owner];
    if (heard != 0) {
        begin_outage_by(outage, MAX(convert_to_unix_ms(core, heard, now), earliest_ms));
    }
}

/* Returns the VIP's owner, or the node from which it has just failed over. The table forgets that node when
 * its lease has expired, so it is then taken to be one whose state has changed since. */
static int find_last_holder(const struct core *core, const struct vip *vip)
{
    if (vip->reason != REASON_CRASH || core->wall_ms - vip->moved_ms >= OUTAGE_GROUPING_MS) {
        return vip->owner;
    }
    if (vip->prev != SLOT_NONE) {
        return vip->prev;
    }
    FOR_EACH_NODE(slot, node, core->table) {
        if (node->status == NODE_CLEARED && node->since_ms > core->wall_ms - OUTAGE_GROUPING_MS) {
            return slot;
        }
    }
    return SLOT_NONE;
}

/* A stateless VIP does not wait for the end of a long lease. */
static void note_outage_under_long_lease(struct core *core, int slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];
    int holder = find_last_holder(core, vip);

    if (holder == SLOT_NONE || holder == core->slot || vip->settings.stateless) {
        return;
    }
    time_ns since = outage_find_interruption(core, holder, now);
    if (since != 0) {
        note_outage_without_majority(core, slot, MAX(convert_to_unix_ms(core, since, now), vip->held_ms),
                                     now);
    }
}

/* Returns the Unix time since which the table shows that no node can have held the VIP, or 0. It shows no
 * node that holds a stateless VIP by the link's decision. */
static int64_t find_unheld_since_ms(const struct core *core, const struct vip *vip)
{
    if (!vip_had_holder(vip) || vip->settings.stateless) {
        return 0;
    }
    if (vip->owner == SLOT_NONE) {
        return vip->moved_ms;
    }
    const struct node *owner = &core->table->nodes[vip->owner];
    if (owner->status != NODE_CLEARED) {
        return 0;
    }
    /* The lease of a node that has crashed ends one promise after its last heartbeat. */
    int64_t lease_ms = owner->leaving ? 0 : (int64_t)(core_promise(core) / MS);
    return MAX(owner->since_ms - lease_ms, vip->held_ms);
}

void outage_give_up_records(struct core *core)
{
    core->outage_record.term = 0;
    core->outage_record.has_inherited = false;
}

void outage_inherit_records(struct core *core)
{
    if (core->outage_record.has_inherited) {
        return;
    }
    core->outage_record.has_inherited = true;
    for (int slot = 0; slot < core->table->vips_end; slot++) {
        const struct vip *vip = &core->table->vips[slot];
        struct vip_outage *outage = &core->outage_record.vips[slot];

        *outage = (struct vip_outage){.start_ms = vip->unserved_since_ms,
                                      .unheld_ms = MIN(find_unheld_since_ms(core, vip), core->wall_ms),
                                      .down_ms = core->wall_ms};
        if (outage->unheld_ms != 0) {
            begin_outage_by(outage, outage->unheld_ms);
        }
    }
}

/* Starts to track outages when this node becomes the leader, or regains its majority. */
static void start_tracking_outages(struct core *core, time_ns now)
{
    int64_t alone_ms = core->outage.alone_ms;
    bool is_new_leader = core->outage_record.term == 0;
    bool lacked_majority = alone_ms != 0 && core->wall_ms - alone_ms >= RECORDED_OUTAGE_MIN_MS;

    core->outage_record.term = core->lead.term;
    core->outage_record.tracked_since = now;
    outage_forget_lost_majority(core);
    for (int i = 0; i < core->table->vips_end; i++) {
        const struct vip *v = &core->table->vips[i];
        if (is_new_leader) {
            core->outage_record.served_ms[i] = 0;
            core->outage_record.ended[i].until_ms = 0;
            bit_put(core->outage_record.had, (unsigned)i, vip_had_holder(v));
        }
        core->outage_record.vips[i].began_without_quorum = false; /* That was an earlier loss. */
        if (!bit_get(core->outage_record.had, (unsigned)i)) {
            continue;
        }
        note_outage_under_long_lease(core, i, now);
        if (!lacked_majority) {
            continue;
        }
        if (!was_served_without_majority(core, i) || find_link_service_start(core, i, alone_ms, now) != 0) {
            note_outage_without_majority(core, i, alone_ms, now);
        }
    }
    if (is_new_leader) {
        core->outage_record.n_back = 0;
    }
}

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
    return is_within(ended->from_ms - core->outage_record.from_ms, SAME_START_MS) &&
           is_within(ended->until_ms - core->outage_record.until_ms, SAME_END_MS);
}

/* Notes that the history is to get a VIP's outage until `until_ms`. */
static void queue_outage_for_history(struct core *core, int slot, int64_t until_ms)
{
    const struct vip *vip = &core->table->vips[slot];
    struct vip_outage *outage = &core->outage_record.vips[slot];
    int64_t from_ms = outage->lost_ms;

    if (outage->lost_ms - outage->start_ms <= ADJACENT_FAULT_MAX_MS) {
        from_ms = MIN(from_ms, MAX(outage->start_ms, vip->held_ms));
    }
    outage->lost_ms = 0;
    core->outage_record.ended[slot] = (struct ended_outage){
        .from_ms = from_ms, .until_ms = until_ms, .lacked_quorum = outage->lacked_quorum};
}

/* Moves a VIP's ended outage to the event that the leader will propose, if it fits there. */
static void add_ended_outage_to_event(struct core *core, int slot)
{
    const struct ended_outage ended = core->outage_record.ended[slot];

    if (ended.until_ms == 0 || core->outage_record.n_back == VIPS_MAX || !fits_pending_event(core, &ended)) {
        return;
    }
    core->outage_record.ended[slot].until_ms = 0;
    if (core->outage_record.n_back == 0) {
        core->outage_record.from_ms = ended.from_ms;
        core->outage_record.until_ms = ended.until_ms;
        core->outage_record.no_majority = false;
        core->outage_record.is_urgent = false;
    }
    core->outage_record.from_ms = MIN(core->outage_record.from_ms, ended.from_ms);
    core->outage_record.until_ms = MAX(core->outage_record.until_ms, ended.until_ms);
    core->outage_record.no_majority |= ended.lacked_quorum;
    core->outage_record.is_urgent |= core->table->vips[slot].unserved_since_ms != 0;
    core->outage_record.back[core->outage_record.n_back] = (uint16_t)slot;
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

/* Under a long lease, an owner may have served for some or all of the time in which this node was down or
 * cut off. Only a current heartbeat shows that. */
static void correct_presumed_outage(struct core *core, int slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];
    struct vip_outage *outage = &core->outage_record.vips[slot];

    if (!outage->is_presumed || vip->owner == SLOT_NONE || vip->moved_ms > outage->unheld_ms ||
        core_silent(core, vip->owner, now)) {
        return;
    }
    const struct hearing *owner = &core->hearing[vip->owner];
    const struct lease_history *history = &owner->last.lease_history;
    int64_t heard_ms = convert_to_unix_ms(core, owner->heard, now);
    if (history->leased_s == 0 || heard_ms - (history->leased_s + 1) * INT64_C(1000) > outage->unheld_ms) {
        return;
    }
    int64_t lapsed_ms = heard_ms - history->lapsed_s * INT64_C(1000);
    if (history->lapsed_s != 0 && lapsed_ms >= outage->unheld_ms - OUTAGE_GROUPING_MS) {
        *outage = (struct vip_outage){.start_ms = lapsed_ms,
                                      .unheld_ms = lapsed_ms,
                                      .lacked_quorum = true,
                                      .began_without_quorum = true};
    } else {
        *outage = (struct vip_outage){0};
    }
}

/* The outage of a stateless VIP has ended when a node began to serve it without a quorum. It is no event if
 * that took no longer than an ordinary failover. */
static void end_outage_by_link_service(struct core *core, int slot, time_ns now)
{
    struct vip_outage *outage = &core->outage_record.vips[slot];

    if (!outage->lacked_quorum || outage->unheld_ms == 0) {
        return;
    }
    int64_t served_ms = find_link_service_start(core, slot, outage->unheld_ms, now);
    if (served_ms == 0) {
        return;
    }
    if (served_ms - outage->unheld_ms >= (int64_t)(core_promise(core) / MS) + RECORDED_OUTAGE_MIN_MS) {
        outage->lost_ms = outage->unheld_ms;
        queue_outage_for_history(core, slot, served_ms);
    }
    *outage = (struct vip_outage){0};
    core->outage_record.served_ms[slot] = served_ms;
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
    int holder = find_last_holder(core, &core->table->vips[slot]);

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
    if (core->outage_record.vips[slot].lost_ms != 0 && vip_is_there(&core->table->vips[slot])) {
        queue_outage_for_history(core, slot, until_ms);
    }
    if (core->outage_record.vips[slot].start_ms != 0) {
        core->outage_record.served_ms[slot] = until_ms;
    }
    core->outage_record.vips[slot] = (struct vip_outage){0};
}

static void update_outage_of_held_vip(struct core *core, int slot, time_ns now)
{
    struct vip_outage *outage = &core->outage_record.vips[slot];

    if (outage->unheld_ms != 0) {
        note_return_of_holder(core, outage);
    }
    /* The table knows nothing about a node that holds a VIP by the link's decision. */
    int64_t down_ms = has_link_holder(core, slot) ? 0 : serving_watch_find_downtime_start(core, slot, now);
    if (down_ms == 0) {
        /* The evidence of a recovery comes some time after it. */
        end_outage(core, slot, MIN(MAX(outage->down_ms, core->table->vips[slot].moved_ms), core->wall_ms));
        return;
    }
    if (outage->start_ms == 0) {
        outage->down_ms = down_ms;
    }
    begin_outage(core, slot, down_ms);
    outage->down_ms = MAX(outage->down_ms, serving_watch_find_last_downtime(core, slot, now));
    if (outage->lost_ms != 0 && core->wall_ms - outage->held_ms > ADJACENT_FAULT_MAX_MS) {
        queue_outage_for_history(core, slot, outage->held_ms);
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
        correct_presumed_outage(core, i, now);
        end_outage_by_link_service(core, i, now);
        if (state_held(core, i, now) || waits_for_hook || has_link_holder(core, i)) {
            update_outage_of_held_vip(core, i, now);
            bit_put(core->outage_record.had, (unsigned)i, true);
        } else if (core->outage_record.vips[i].unheld_ms == 0 &&
                   bit_get(core->outage_record.had, (unsigned)i)) {
            note_loss_of_holder(core, i, now);
        }
    }
    for (int i = 0; i < core->table->vips_end; i++) {
        add_ended_outage_to_event(core, i);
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
    bool has_paused = now >= core->outage_record.look_at + SCAN_PAUSE_NS;
    bool may_be_losing_majority = core->outage.lost != 0 && now < core->outage.lost + MAJORITY_LAG_NS;
    bool has_regained_majority = core->outage.alone_ms != 0 && !may_be_losing_majority;

    if (core->outage_record.term != core->lead.term || has_regained_majority || has_paused) {
        start_tracking_outages(core, now);
    }
    if (core->outage_record.n_back > 0 && is_outage_record_committed(core)) {
        core->outage_record.n_back = 0;
    }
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
    if (core->outage_record.n_back == 0 || core->table->format < OUTAGE_FORMAT) {
        return false;
    }
    if (!core->outage_record.is_urgent && core->wall_ms - core->outage_record.until_ms < OUTAGE_GROUPING_MS) {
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
