/*
 * Measures outages: how long VIPs were without a holder.
 *
 * The node that takes over a VIP measures the outage. If the previous owner was fenced, the outage starts at
 * that owner's last heartbeat, and otherwise at its release of the VIP. If this node lost its own lease, the
 * outage starts at the end of that lease. The node does not measure an outage that began before the daemon
 * started, or the time for which a VIP was disabled. A node that does not vote receives no heartbeats from
 * other owners, so it assumes that the previous owner did hold the VIP.
 */

#include "ownership/holder/holder_private.h"

#include <string.h>

#include "table/history.h"

/*
 * A special value for the start time of an outage: the VIP has moved, and the outage will start when the
 * previous owner releases it.
 */
#define RELEASE_PENDING NEVER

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
    if (running) {
        return;
    }
    FOR_VIP_BITS(vip, core, (core->agent.present[w] & ~core->agent.silent[w]) | core->agent.interim[w]) {
        if (core->table->vips[vip].owner == core->slot && core->outage.since[vip] == 0) {
            core->outage.since[vip] = end;
        }
    }
}

bool core_has_any_address(const struct core *core)
{
    return core->agent.n_present > 0;
}

const struct histogram *core_get_outage_histogram(const struct core *core)
{
    return &core->outage.lasted;
}

uint64_t core_get_ms_without_lease(const struct core *core, time_ns now)
{
    return core->outage.lost != 0 && core->outage.lost < now ? (now - core->outage.lost) / MS : 0;
}
