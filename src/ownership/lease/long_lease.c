#include "ownership/lease/long_lease.h"

#include "ownership/lease/lease_private.h"

/* A long promise lasts 7/4 of the lease, so the lease ends first even if one clock is a quarter too slow and
 * the other a quarter too fast (SLEW_MAX_PPM). */
static time_ns get_long_promise_length(const struct long_lease *state)
{
    return RULE(L8_LENGTH) ? state->lease_ms * MS * 7 / 4 : state->lease_ms * MS / 4;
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

void long_lease_update(struct core *core, time_ns now)
{
    const struct long_lease *state = &core->table->long_lease;

    if (core->caught_up && !core->long_lease.has_assumed_promises) {
        core->long_lease.has_assumed_promises = true;
        assume_long_promises_from_before_restart(core);
    }
    if (state->phase == LONG_LEASE_GRANTED) {
        return;
    }
    FOR_MEMBERS_OF(node, member, core) {
        if (core->long_lease.promised[node] <= now) {
            continue;
        }
        if (state->phase == LONG_LEASE_NONE || core->hearing[node].applied >= state->index ||
            !RULE(L8_APPLIED)) {
            shorten_long_promise(core, node, now);
        }
    }
}
