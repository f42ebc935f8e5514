/* Tracks this node's servers that have stopped listening. See stopped_servers.h. */

#include "ownership/holder/stopped_servers.h"

#include "ownership/holder/holder_private.h"

/* A short lease ends in every stall of a daemon, which must not end the watch for refused clients. */
#define RECENT_NS (1000 * MS)

void stopped_servers_forget_check(struct core *core, int check)
{
    struct stopped_servers *stopped = &core->health.stopped;

    if (!has_bit(stopped->checks, check)) {
        return;
    }
    stopped->checks &= ~(1ull << check);
    if (stopped->checks == 0) {
        stopped->index = 0;
    }
    core->due.heartbeat = true;
}

void stopped_servers_record_run(struct core *core, const struct event *event)
{
    if (event->health.passed) {
        stopped_servers_forget_check(core, event->health.check);
        return;
    }
    if (event->health.is_extra) {
        core->health.stopped.checks |= 1ull << event->health.check;
        core->health.stopped.index = core->table->applied;
        core->due.heartbeat = true;
    }
}

static bool is_recent(time_ns then, time_ns now)
{
    return then >= now || (then != 0 && now - then < RECENT_NS);
}

static bool is_heard(const struct core *core, int node, time_ns now)
{
    return !core_silent(core, node, now) || is_recent(core->hearing[node].heard, now);
}

uint64_t core_get_running_peers(const struct core *core, time_ns now)
{
    uint64_t peers = 0;

    if (!core->caught_up || !is_recent(core->lease.supported_until, now)) {
        return 0;
    }
    FOR_NODES(node, core->table) {
        /* A node that does not vote receives no heartbeats, and relies on the table. */
        if (node != core->slot && (!core->voted || is_heard(core, node, now))) {
            peers |= 1ull << node;
        }
    }
    return peers;
}

uint64_t core_get_unsteady_checks(const struct core *core, int node, const struct vip *vip)
{
    const struct heartbeat *report = &core->hearing[node].last;

    if (!core->voted) {
        return 0;
    }
    return early_move_has_left(vip, node) ? report->stopped.checks : report->stopped.checks | report->doubted;
}
