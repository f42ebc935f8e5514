#include "ownership/lease/long_lease.h"

#include <string.h>

#include "ownership/lease/lease_private.h"

/* Returns how long a voter is bound by its promise to support a long lease. The promise lasts 7/4 of the
 * lease, so the lease ends first even if one clock is a quarter too slow and the other a quarter too fast
 * (SLEW_MAX_PPM). Nodes therefore need not remember clock slews for the length of a long lease. */
static time_ns get_long_promise_length(const struct long_lease *state)
{
    return RULE(L8_LENGTH) ? long_lease_get_promise_ms(state) * MS : state->lease_ms * MS / 2;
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
        core->due.settling = true;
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
