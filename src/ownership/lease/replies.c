/* Notes which voters this node cannot reach, so that its heartbeats can report them. */

#include "ownership/lease/lease_private.h"

/*
 * Returns the voters whose replies to this node's heartbeats are overdue. A node that does not vote receives
 * no heartbeats, so only these replies show it that a voter is alive.
 */
static uint64_t find_voters_without_reply(const struct core *core, time_ns now)
{
    time_ns timeout =
        2 * core_suspect(core) + pace_get_extra_time(core, core->slot) + REST_INTERVALS * core_interval(core);
    uint64_t voters = 0;

    FOR_BITS(voter, core->table->voters) {
        time_ns last_reply = MAX(core->replies.replied_at[voter], core->hearing[voter].since);
        if (now > last_reply + timeout) {
            voters |= 1ull << voter;
        }
    }
    return voters;
}

/* Updates the set of voters that this node's next heartbeat reports as unreachable. `unconnected` is the
 * set of nodes with which this node has no TCP connection. */
void replies_update(struct core *core, uint64_t unconnected, time_ns now)
{
    if (core->replies.voters != core->table->voters) {
        FOR_BITS(voter, core->table->voters) {
            /*
             * The set of voters has changed. All timeouts start anew, because a new voter has not been sent
             * a heartbeat yet.
             */
            core->replies.replied_at[voter] = now;
        }
        core->replies.voters = core->table->voters;
        core->delays.measured_from = now;
    }
    core->replies.unreachable = unconnected & core->table->voters;
    if (!core->voted) {
        core->replies.unreachable |= find_voters_without_reply(core, now);
    }
}
