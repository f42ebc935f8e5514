#include "ownership/lease/long_lease.h"

#include <string.h>

#include "ownership/core_private.h"

/* Long leases are granted only after voters have been missing for a while, so that a short absence does not
 * delay a later failover. That wait is a quarter of a long lease, up to this limit. */
#define GRANT_DELAY_MAX_NS (10000 * MS)
#define VOTERS_MIN 3

/* Returns how long a voter is bound by its promise to support a long lease. The promise lasts 7/4 of the
 * lease, so the lease ends first even if one clock is a quarter too slow and the other a quarter too fast
 * (SLEW_MAX_PPM). Nodes therefore need not remember clock slews for the length of a long lease. */
static time_ns get_long_promise_length(const struct long_lease *state)
{
    time_ns lease = state->lease_ms * MS;

    return RULE(L8_LENGTH) ? lease * 7 / 4 : lease / 2;
}

static bool are_long_leases_granted(const struct core *core)
{
    return core->table->long_lease.phase == LONG_LEASE_GRANTED;
}

/* ----------------------------------------------------------- On a voter: promising to support long leases */

uint64_t long_lease_promise(struct core *core, int node, time_ns now)
{
    const struct long_lease *state = &core->table->long_lease;

    if (!are_long_leases_granted(core) || !in_set(core->table->voters & core->owners, node)) {
        return 0;
    }
    core->long_lease.promised[node] =
        MAX(core->long_lease.promised[node], now + get_long_promise_length(state));
    return state->granted_index;
}

time_ns long_lease_get_promise_end(const struct core *core, int node)
{
    return MAX(core->voter.promised[node], core->long_lease.promised[node]);
}

/* After a restart, assumes that this voter has promised a long lease to every other node, if the log entry
 * that granted long leases was already on its disk. The previous process may have made such promises (rule
 * V2). */
static void assume_long_promises_from_before_restart(struct core *core)
{
    const struct long_lease *state = &core->table->long_lease;

    if (state->phase == LONG_LEASE_NONE || state->granted_index > core->start_index || !RULE(L8_RESTART)) {
        return;
    }
    FOR_MEMBERS_OF(node, member, core) {
        if (node != core->slot) {
            core->long_lease.promised[node] = core->started + get_long_promise_length(state);
        }
    }
}

/* Cuts short this voter's promise of a long lease to `node`, which has applied the withdrawal of long leases.
 * That node's kernel may still have a lease of the usual length, so the promise ends one usual promise time
 * from now. */
static void shorten_long_promise(struct core *core, int node, time_ns now)
{
    time_ns end = now + pace_get_longest_promise(core);
    struct runout *own_report = core->slot != SLOT_NONE ? &core->runout[node][core->slot] : NULL;

    if (core->long_lease.promised[node] <= end) {
        return;
    }
    core->long_lease.promised[node] = end;
    if (own_report != NULL && own_report->fence != 0) {
        own_report->at = MIN(own_report->at, long_lease_get_promise_end(core, node));
        core->settle_dirty = true;
    }
}

/* ---------------------------------------- On a VIP's owner: deriving the long lease from the voters' acks */

void long_lease_record_ack(struct core *core, int voter, const struct answer *answer, time_ns sent)
{
    if (are_long_leases_granted(core) && answer->long_lease_index == core->table->long_lease.granted_index) {
        core->long_lease.acked[voter] = sent;
    }
}

time_ns long_lease_get_end(const struct core *core, int voter)
{
    time_ns sent = core->long_lease.acked[voter];

    return sent != 0 ? sent + core->table->long_lease.lease_ms * MS : 0;
}

uint32_t core_get_long_lease_ms(const struct core *core, time_ns now)
{
    time_ns ends[NODES_MAX] = {0};

    if (!core_is_leased(core, now) || !are_long_leases_granted(core)) {
        return 0;
    }
    FOR_BITS(voter, core->table->voters) {
        ends[voter] = voter == core->slot ? NEVER : long_lease_get_end(core, voter);
    }
    time_ns end = lease_get_time_of_majority(core, ends);
    return end != NEVER && end > now ? (uint32_t)((end - now) / MS) : 0;
}

void long_lease_update(struct core *core, time_ns now)
{
    const struct long_lease *state = &core->table->long_lease;

    if (state->index == 0) {
        return;
    }
    if (core->long_lease.index != state->index) {
        core->long_lease.index = state->index;
        if (RULE(L8_WITHDRAW)) {
            memset(core->long_lease.acked, 0, sizeof core->long_lease.acked);
        }
    }
    if (core->caught_up && !core->long_lease.has_assumed_promises) {
        core->long_lease.has_assumed_promises = true;
        assume_long_promises_from_before_restart(core);
    }
    if (are_long_leases_granted(core)) {
        return;
    }
    FOR_MEMBERS_OF(node, member, core) {
        if (state->phase == LONG_LEASE_NONE || core->hearing[node].applied >= state->index ||
            !RULE(L8_APPLIED)) {
            shorten_long_promise(core, node, now);
        }
    }
}

/* ---------------------------------------------------- On the leader: granting and withdrawing long leases */

/* Returns whether the loss of one more voter would end the majority, in a cluster of at least VOTERS_MIN
 * voters. A voter counts as lost if it is fenced and its lease has ended (NODE_CLEARED). */
static bool has_no_voter_to_spare(const struct core *core)
{
    int n_present = 0;

    FOR_BITS(voter, core->table->voters) {
        if (core->table->nodes[voter].status != NODE_CLEARED) {
            n_present++;
        }
    }
    return __builtin_popcountll(core->table->voters) >= VOTERS_MIN &&
           n_present <= majority_of(core->table->voters);
}

static bool are_long_leases_needed(const struct core *core)
{
    return core->table->format >= LONG_LEASE_FORMAT && core->table->settings.long_lease_ms != 0 &&
           has_no_voter_to_spare(core);
}

static bool is_long_lease_grant_due(struct core *core, time_ns now, struct actions *actions)
{
    if (!are_long_leases_needed(core)) {
        core->lead.no_spare_voter_since = 0;
        return false;
    }
    if (core->lead.no_spare_voter_since == 0) {
        core->lead.no_spare_voter_since = now;
    }
    time_ns delay = MIN(GRANT_DELAY_MAX_NS, core->table->settings.long_lease_ms * MS / 4);
    if (now < core->lead.no_spare_voter_since + delay) {
        core_deadline(actions, core->lead.no_spare_voter_since + delay);
        return false;
    }
    return true;
}

/* Returns whether all members have applied the withdrawal of long leases. A node in the state NODE_CLEARED is
 * ignored: it has no lease, and gets none before it has applied the withdrawal. */
static bool have_all_applied_long_lease_withdrawal(const struct core *core)
{
    FOR_MEMBERS_OF(node, member, core) {
        if (member->status != NODE_CLEARED && core->hearing[node].applied < core->table->long_lease.index) {
            return false;
        }
    }
    return true;
}

static bool is_next_long_lease_phase_due(struct core *core, time_ns now, struct actions *actions)
{
    const struct long_lease *state = &core->table->long_lease;

    switch (state->phase) {
    case LONG_LEASE_NONE:
        return is_long_lease_grant_due(core, now, actions);
    case LONG_LEASE_GRANTED:
        return !are_long_leases_needed(core) || state->lease_ms != core->table->settings.long_lease_ms;
    case LONG_LEASE_WITHDRAWN:
        core->lead.no_spare_voter_since = 0;
        return have_all_applied_long_lease_withdrawal(core);
    }
    return false;
}

bool long_lease_propose_next_phase(struct core *core, time_ns now, struct actions *actions)
{
    if (!is_next_long_lease_phase_due(core, now, actions)) {
        return false;
    }
    leader_command(core, COMMAND_LONG_LEASE)->long_lease.index = core->table->long_lease.index;
    leader_propose(core, actions);
    return true;
}
