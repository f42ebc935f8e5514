/*
 * Measures outages: how long VIPs were without a holder.
 *
 * The node that takes over a VIP measures the outage. If the previous owner was fenced, the outage starts at
 * that owner's last heartbeat, and otherwise at its release of the VIP. If this node lost its own lease, the
 * outage starts at the end of that lease. The node does not measure an outage that began before the daemon
 * started, or the time for which a VIP was disabled. A node that does not vote receives no heartbeats from
 * other owners, so it assumes that the previous owner did hold the VIP.
 *
 * The leader also records long outages in the history. Nothing can be committed without a majority, so the
 * first leader after the outage records it. That leader was a member before the outage, or its log would be
 * too old for it to be elected. So it knows since when it has had no majority. If it was restarted
 * meanwhile, it takes that time from a timestamp on its disk.
 */

#include "ownership/core_private.h"

#include "table/history.h"

/*
 * A special value for the start time of an outage: the VIP has moved, and the outage will start when the
 * previous owner releases it.
 */
#define RELEASE_PENDING NEVER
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
#define OUTAGE_FORMAT 3 /* the first format that has COMMAND_OUTAGE */

/* Records when the outage of a fenced node's VIPs began: at its last heartbeat or, if this node is the
 * fenced one, at the end of its lease. */
static void record_outage_start_of_fenced_node(struct core *core, int node, time_ns now)
{
    time_ns heard = node == core->slot ? core->outage.lost : core->hearing[node].heard;
    time_ns silence = node == core->slot ? 0 : core_suspect(core);

    core->outage.silent[node] = heard != 0 && heard < now ? heard : now - silence;
}

/*
 * Returns whether `node` held the VIP after the last move that this node has seen. Returns false if `node`
 * is this node, because outage_end_on_hold() has already ended the outage if this node held the VIP.
 */
static bool node_held_vip(const struct core *core, int node, int vip)
{
    const struct heartbeat *last = &core->hearing[node].last;

    return node != core->slot && (!in_set(core->table->voters, core->slot) ||
                                  core_holds(last->held, &last->lacks, vip, core->outage.moved[vip]));
}

/* Updates the start time of the outage of a VIP that was added or moved. */
static void update_outage_start_on_vip_move(struct core *core, const struct history_event *event,
                                            const struct history *entry, time_ns now)
{
    int vip = table_vip_by_name(core->table, event->subject);

    if (vip == SLOT_NONE) {
        return;
    }
    time_ns *since = &core->outage.since[vip];
    if (entry->kind == HISTORY_VIP_ADD || entry->reason == REASON_DISABLED) {
        *since = 0;
    } else if (event->from != SLOT_NONE && (*since == 0 || node_held_vip(core, event->from, vip))) {
        time_ns silent = core->outage.silent[event->from];
        if (silent != 0) {
            *since = silent;
        } else if (event->to == SLOT_NONE) {
            *since = now;
        } else {
            *since = RELEASE_PENDING;
        }
    }
    core->outage.moved[vip] = entry->index;
}

/* Reads the new events of the history, to find the moves and the fencing of nodes with which outages
 * begin. */
void outage_table_changed(struct core *core, time_ns now)
{
    const struct table *table = core->table;
    struct history_event event;
    struct history_iterator walk;

    if (!core->caught_up || core->outage.seen > history_get_next_event_number(table)) {
        /*
         * Existing events are skipped if they are older than this process, or if a snapshot has replaced the
         * table with an older one.
         */
        core->outage.seen = history_get_next_event_number(table);
    }
    history_seek_event(&walk, table, core->outage.seen);
    while (core->outage.seen < history_get_next_event_number(table) &&
           history_read_next_event(&walk, &event)) {
        const struct history *entry = &table->history[event.entry % HISTORY_MAX];
        if (entry->kind == HISTORY_MOVE || entry->kind == HISTORY_VIP_ADD) {
            update_outage_start_on_vip_move(core, &event, entry, now);
        } else if (entry->kind == HISTORY_FENCE && event.to != SLOT_NONE) {
            record_outage_start_of_fenced_node(core, event.to, now);
        } else if (entry->kind == HISTORY_ADMIT && event.to != SLOT_NONE) {
            core->outage.silent[event.to] = 0;
        }
    }
    core->outage.seen = history_get_next_event_number(table);
}

/* Starts the outage of a VIP that this node is to hold, now that its previous owner has released it. */
void outage_start_on_release(struct core *core, int vip, time_ns now)
{
    if (core->outage.since[vip] == RELEASE_PENDING) {
        core->outage.since[vip] = now;
    }
}

/* Ends the outage of a VIP that this node now holds, and adds its length to the histogram. */
void outage_end_on_hold(struct core *core, int vip, time_ns now)
{
    time_ns since = core->outage.since[vip];

    if (since != 0) {
        histogram_add_sample(&core->outage.lasted, since < now ? (now - since) / 1000 : 0);
    }
    core->outage.since[vip] = 0;
}

/* Records that this node's lease has begun or ended. The outage of its VIPs starts when the lease ended in
 * the kernel, which may be long ago if the process was stopped. */
void outage_record_lease_change(struct core *core, bool running, time_ns now)
{
    time_ns end = core->agent.gate != 0 && core->agent.gate < now ? core->agent.gate : now;

    core->outage.lost = running ? 0 : end;
    if (!running && core->outage.alone_ms == 0) {
        core->outage.alone_ms = core->wall_ms - (int64_t)((now - end) / MS);
    } else if (running && core->lead.leader != 0 && core->lead.leader != core->self) {
        /* Another node leads, so the cluster had a majority without this node. */
        core->outage.alone_ms = 0;
    }
    if (running) {
        return;
    }
    FOR_VIP_BITS(vip, core, core->agent.present[w] & ~core->agent.silent[w]) {
        if (core->table->vips[vip].owner == core->slot && core->outage.since[vip] == 0) {
            core->outage.since[vip] = end;
        }
    }
}

const struct histogram *core_get_outage_histogram(const struct core *core)
{
    return &core->outage.lasted;
}

uint64_t core_get_ms_without_lease(const struct core *core, time_ns now)
{
    return core->outage.lost != 0 && core->outage.lost < now ? (now - core->outage.lost) / MS : 0;
}

/* Sets the Unix time at which this node last had a majority before the daemon started, or 0 if that is
 * unknown. */
void core_set_last_majority_time(struct core *core, int64_t alive_ms)
{
    core->outage.alone_ms = alive_ms;
}

/* Forgets since when this node has had no majority, because another node leads and will record any outage. */
void outage_defer_to_other_leader(struct core *core)
{
    core->outage.alone_ms = 0;
}

int64_t core_get_unheld_since_ms(const struct core *core, int vip)
{
    return core_is_leader(core) && core->outage.term == core->lead.term ? core->outage.missing[vip] : 0;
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

/* Starts to track outages when this node becomes the leader, or regains its majority. A VIP that has an
 * owner is assumed to have been held until this node lost its majority. */
static void start_tracking_outages(struct core *core)
{
    int64_t alone_ms = core->outage.alone_ms;
    bool is_new_term = core->outage.term != core->lead.term;
    bool lacked_majority = alone_ms != 0 && core->wall_ms - alone_ms >= RECORDED_OUTAGE_MIN_MS;

    core->outage.term = core->lead.term;
    core->outage.alone_ms = 0;
    core->outage.no_majority = lacked_majority || (!is_new_term && core->outage.no_majority);
    for (int i = 0; i < core->table->vips_end; i++) {
        const struct vip *v = &core->table->vips[i];
        if (is_new_term) {
            core->outage.missing[i] = 0;
            bit_put(core->outage.had, (unsigned)i, vip_had_holder(v));
        }
        if (lacked_majority && bit_get(core->outage.had, (unsigned)i) && core->outage.missing[i] == 0) {
            core->outage.missing[i] =
                v->owner == SLOT_NONE && v->moved_ms < alone_ms ? v->moved_ms : alone_ms;
        }
    }
    if (is_new_term) {
        core->outage.n_back = 0;
    }
}

/* Adds a VIP that is held again to the outage that the leader will record in the history. */
static void add_recovered_vip_to_outage_record(struct core *core, int vip)
{
    if (core->outage.n_back == 0 || core->outage.missing[vip] < core->outage.from_ms) {
        core->outage.from_ms = core->outage.missing[vip];
    }
    core->outage.until_ms = core->wall_ms;
    core->outage.back[core->outage.n_back] = (uint16_t)vip;
    core->outage.n_back++;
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
    int64_t recorded_min_ms = core->outage.no_majority
                                  ? RECORDED_OUTAGE_MIN_MS
                                  : (int64_t)(core_promise(core) / MS) + RECORDED_OUTAGE_MIN_MS;

    for (int i = 0; i < core->table->vips_end; i++) {
        const struct vip *v = &core->table->vips[i];
        int64_t *missing = &core->outage.missing[i];
        if (!is_enabled_vip(v)) {
            *missing = 0;
            bit_put(core->outage.had, (unsigned)i, false);
        } else if (!state_held(core, i, now)) {
            if (*missing == 0 && bit_get(core->outage.had, (unsigned)i)) {
                *missing = core->wall_ms;
            }
        } else {
            if (*missing != 0 && core->wall_ms - *missing >= recorded_min_ms &&
                core->outage.n_back < VIPS_MAX) {
                add_recovered_vip_to_outage_record(core, i);
            }
            *missing = 0;
            bit_put(core->outage.had, (unsigned)i, true);
        }
    }
}

/*
 * Returns whether the pending outage record has been committed. Its command sets `held_ms` in each of its
 * VIPs, so it is enough to check the first of these VIPs that still exists.
 */
static bool is_outage_record_committed(const struct core *core)
{
    for (uint32_t i = 0; i < core->outage.n_back; i++) {
        const struct vip *v = &core->table->vips[core->outage.back[i]];
        if (vip_is_there(v)) {
            return v->held_ms >= core->outage.until_ms;
        }
    }
    return true;
}

/* Proposes a history entry for a long outage once it is over. Runs on the leader. Returns whether it
 * proposed a command. */
bool outage_propose_history_entry(struct core *core, time_ns now, struct actions *actions)
{
    if (core->outage.term != core->lead.term || core->outage.alone_ms != 0) {
        start_tracking_outages(core);
    }
    if (core->outage.n_back > 0 && is_outage_record_committed(core)) {
        core->outage.n_back = 0;
        core->outage.no_majority = false;
    }
    if (now < core->outage.look_at) {
        core_deadline_with_slack(actions, core->outage.look_at, SCAN_SLACK_NS);
        return false;
    }
    core->outage.look_at = now + SCAN_INTERVAL_NS + (time_ns)core->table->vips_end * SCAN_INTERVAL_PER_VIP_NS;
    scan_vips_for_outages(core, now);
    core_deadline_with_slack(actions, core->outage.look_at, SCAN_SLACK_NS);
    if (serving_watch_scan_vips(core, now, actions)) {
        return true;
    }
    if (core->outage.n_back == 0 || core->wall_ms - core->outage.until_ms < OUTAGE_GROUPING_MS ||
        core->table->format < OUTAGE_FORMAT) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_OUTAGE);
    command->outage.from_ms = core->outage.from_ms;
    command->outage.until_ms = core->outage.until_ms;
    command->outage.no_majority = core->outage.no_majority;
    command->outage.n_vips = core->outage.n_back;
    command->outage.vips = core->outage.back;
    leader_propose(core, actions);
    return true;
}
