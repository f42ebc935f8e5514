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

/* A heartbeat dates the end of a lease with an error of up to this time. */
#define LAPSE_ERROR_MAX_NS (2000 * MS)
/* An arbiter's takeover is an ordinary failover, and follows the end of a promise within this time. */
#define ARBITER_DELAY_MAX_NS (4000 * MS)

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

/* The link's decision ends with the return of the lease, which may be before this node becomes the leader. */
static void note_vips_served_by_link(struct core *core)
{
    FOR_VIPS(slot, vip, core->table) {
        bool is_served = core_get_link_holder(core, &vip->address.addr) != SLOT_NONE;

        bit_put(core->outage.served_by_link, (unsigned)slot, is_served);
    }
}

/* Records that this node's lease has begun or ended. The outage of its VIPs starts when the lease ended in
 * the kernel, which may be long ago if the process was stopped. */
void outage_record_lease_change(struct core *core, bool running, time_ns now)
{
    time_ns end = core->agent.gate != 0 && core->agent.gate < now ? core->agent.gate : now;

    if (running && core->outage.lost != 0) {
        note_vips_served_by_link(core);
    }
    core->outage.lost = running ? 0 : end;
    if (!running) {
        core->outage.lapsed = end;
    } else if (core->outage.first_leased == 0) {
        core->outage.first_leased = now;
    }
    if (!running && core->outage.alone_ms == 0) {
        core->outage.alone_ms = core->wall_ms - (int64_t)((now - end) / MS);
        core->outage.unaffected = 0;
        for (int node = 0; node < NODES_MAX; node++) {
            core->outage.last_heard[node] = core->hearing[node].heard;
        }
    } else if (running && core->lead.leader != 0 && core->lead.leader != core->self) {
        /* Another node leads, so the cluster had a majority without this node. */
        core->outage.alone_ms = 0;
    }
    if (running) {
        return;
    }
    FOR_VIP_BITS(vip, core, (core->agent.present[w] & ~core->agent.silent[w]) | core->agent.interim[w]) {
        if (core->table->vips[vip].owner == core->slot && core->outage.since[vip] == 0) {
            core->outage.since[vip] = end;
        }
    }
}

static bool is_link_up_in(const struct report *report, const char *name)
{
    FOR_FIRST(link, report->links, report->n_links) {
        if (streq(link->name, name)) {
            return link->up;
        }
    }
    return false;
}

static bool has_any_link_gone_down(const struct report *before, const struct report *after)
{
    FOR_FIRST(link, before->links, before->n_links) {
        if (link->up && !is_link_up_in(after, link->name)) {
            return true;
        }
    }
    return false;
}

/* A lease outlasts the loss of a cable, but the clients of the node's VIPs are not served meanwhile.
 * `report` is about to replace this node's present one. */
void outage_record_links(struct core *core, const struct report *report, time_ns now)
{
    if (core->slot == SLOT_NONE || !has_any_link_gone_down(&core->agent.report, report)) {
        return;
    }
    FOR_VIPS(slot, vip, core->table) {
        const struct link *link =
            vip->owner == core->slot ? table_link_for(core->table, core->slot, vip) : NULL;

        if (link != NULL && is_link_up_in(&core->agent.report, link->name) &&
            !is_link_up_in(report, link->name)) {
            core->outage.link_lost = now;
            return;
        }
    }
}

struct lease_history outage_get_lease_history(const struct core *core, time_ns now)
{
    struct lease_history history = {0};

    /* Only in a pair does a lease outlast the quorum, until the other node takes over. */
    if (!core->pair.has_two_voters || core->outage.first_leased == 0) {
        return history;
    }
    history.leased_s = (uint32_t)((now - core->outage.first_leased) / MS / 1000);
    time_ns lapsed = MAX(core->outage.lapsed, core->outage.link_lost);
    if (lapsed > core->outage.first_leased) {
        history.lapsed_s = (uint32_t)((now - lapsed) / MS / 1000) + 1;
    }
    return history;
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

/* Sets the Unix time at which this node last had a majority before the daemon started, or 0 if that is
 * unknown. */
void core_set_last_majority_time(struct core *core, int64_t alive_ms)
{
    core->outage.alone_ms = alive_ms;
}

/* After a quick restart, the VIPs work until the previous process's lease ends. No outage begins sooner. */
void outage_record_adoption(struct core *core, time_ns now)
{
    if (core->outage.alone_ms == 0 || core->agent.adopt_by <= core->started) {
        return;
    }
    int64_t started_ms = core->wall_ms - (int64_t)((now - core->started) / MS);
    int64_t lease_end_ms = core->outage.alone_ms + (int64_t)((core->agent.adopt_by - core->started) / MS);
    if (started_ms < lease_end_ms) {
        core->outage.alone_ms = lease_end_ms;
    }
}

static bool is_silent_in_pair(const struct core *core, int node, time_ns now)
{
    time_ns silence_min = core_promise(core) + ARBITER_DELAY_MAX_NS;

    return in_set(core->outage.pair_leased, node) && now >= core->hearing[node].heard + silence_min;
}

time_ns outage_find_interruption(const struct core *core, int node, time_ns now)
{
    if (is_silent_in_pair(core, node, now)) {
        return core->hearing[node].heard;
    }
    return core->outage.interrupted[node];
}

void outage_forget_interruptions(struct core *core)
{
    memset(core->outage.interrupted, 0, sizeof core->outage.interrupted);
}

/* A pair's lease outlasts a daemon that hangs or is cut off, but neither a reboot nor the loss of a cable. It
 * outlasts a restart only if the new process has adopted the addresses. */
static bool reports_interruption(const struct hearing *before, const struct heartbeat *heartbeat, time_ns now)
{
    time_ns lapse_age = (time_ns)heartbeat->lease_history.lapsed_s * 1000 * MS;
    bool has_lost_addresses = heartbeat->run != before->last.run && heartbeat->n_held == 0;

    if (heartbeat->boot_id != before->last.boot_id || has_lost_addresses) {
        return true;
    }
    return lapse_age != 0 && lapse_age <= now - before->heard + LAPSE_ERROR_MAX_NS;
}

/* A pair's node keeps its lease without a quorum, so `alone_ms` does not date the other nodes' outages.
 */
static void record_interruption(struct core *core, int node, const struct heartbeat *heartbeat, time_ns now)
{
    const struct hearing *hearing = &core->hearing[node];

    if (is_silent_in_pair(core, node, now) && reports_interruption(hearing, heartbeat, now)) {
        core->outage.interrupted[node] = hearing->heard;
    } else if (core->lead.leader != 0 && core->lead.leader != core->self) {
        core->outage.interrupted[node] = 0;
    }
    /* A takeover discards the heartbeats themselves. */
    bit_put(&core->outage.pair_leased, (unsigned)node, heartbeat->lease_history.leased_s != 0);
}

/* Looks at a heartbeat before it is acked. If the other voter of a pair has a lease before this process has
 * acked anything, it has kept its VIPs while this node was away. */
void outage_record_heartbeat(struct core *core, const struct event *event)
{
    int node = table_node_by_id(core->table, event->heartbeat->from);

    if (node == SLOT_NONE) {
        return;
    }
    record_interruption(core, node, event->heartbeat, event->now);
    bool has_kept_lease =
        event->has_two_voters && event->heartbeat->lease_ms != 0 && core->hearing[node].heard == 0;
    if (core->outage.alone_ms != 0 && has_kept_lease) {
        core->outage.unaffected |= 1ull << node;
    }
}

/* Forgets since when this node has had no majority, because a leader will record any outage. */
void outage_forget_lost_majority(struct core *core)
{
    core->outage.alone_ms = 0;
}
