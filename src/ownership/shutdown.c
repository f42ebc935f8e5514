/* Decides when a daemon that is shutting down may exit: after the table has recorded its stop, and it has
 * given away its VIPs, its leadership and, if necessary, its vote. */

#include "ownership/core_private.h"
#include "ownership/holder/release.h"
#include "ownership/standing/departure.h"

#define SHUTDOWN_MAX (12000 * MS) /* for giving VIPs away; the unit's TimeoutStopSec leaves room for hooks and the rest after it */

void shutdown_step(struct core *core, time_ns now, struct actions *actions)
{
    if (!core->shutdown.has_begun || core->shutdown.exited) {
        return;
    }
    bool waits_for_disk = core->release.awaits_next_owner || disk_any_voter_writes(core, now);
    bool is_preparing = core_prepares_release(core);
    if (is_preparing) {
        core->shutdown.since = now; /* Hooks and units have limits of their own. */
    }
    if (core->agent.n_present < core->shutdown.n_leaving || waits_for_disk || is_preparing) { /* it is getting on */
        time_ns by = now + 4 * (core_promise(core) + delay_get_reply_wait(core)), last = core->shutdown.since + SHUTDOWN_MAX;
        core->shutdown.n_leaving = core->agent.n_present;
        core->shutdown.by = MIN(by, last);
    }
    bool owns = false;
    FOR_USED_VIPS(vip, v, core->table) {
        owns |= core->slot != SLOT_NONE && v->owner == core->slot;
    }
    bool led = core->lead.role == RAFT_ROLE_LEADER;
    bool quorum = core_is_leased(core, now);
    if ((owns || led || core->agent.n_present > 0 || is_preparing) && quorum && now < core->shutdown.by) {
        core->shutdown.idle_since = now;
        core_deadline(actions, core->shutdown.by);
        return;
    }
    time_ns vote_deadline = core->shutdown.since + SHUTDOWN_MAX;
    if (quorum && now < vote_deadline && departure_is_pending(core, core->slot, now)) {
        core->shutdown.idle_since = now;
        core_deadline(actions, vote_deadline);
        return;
    }
    /* The daemon resets the kept connections after `drain-timeout`, or after a few seconds without a lease. */
    bool may_serve = quorum || core->kept.n_connections > 0;
    if (may_serve && core->slot != SLOT_NONE && !owns && core_may_keep_connections(core, core->slot, now) &&
        now < vote_deadline + core->table->settings.drain_timeout_ms * MS) {
        core->shutdown.idle_since = now;
        core_deadline(actions, now + core_interval(core));
        return;
    }
    /* If the table lacked the stop, the leader would report it as a failure. */
    time_ns record_deadline = MIN(core->shutdown.by, vote_deadline);
    if (quorum && now < record_deadline && !departure_is_own_stop_recorded(core)) {
        core_deadline(actions, record_deadline);
        return;
    }
    /* `released` is told twice, so that one lost datagram costs the new owner nothing */
    if (quorum && now < core->shutdown.idle_since + core_interval(core) * 3 / 2) {
        core_deadline(actions, core->shutdown.idle_since + core_interval(core) * 3 / 2);
        return;
    }
    core->shutdown.exited = true;
    core_act(actions, ACT_EXIT, 0);
}
