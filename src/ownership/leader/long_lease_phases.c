/* The leader grants and withdraws long leases. See lease/long_lease.h. */

#include "ownership/leader/leader_private.h"

/* Long leases are granted only after voters have been missing for a while, so that a short absence does not
 * delay a later failover. That wait is a quarter of a long lease, up to this limit. */
#define GRANT_DELAY_MAX_NS (10000 * MS)
#define VOTERS_MIN 3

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
    return core->table->format >= LONG_LEASE_FORMAT && core->table->settings.retired.long_lease_ms != 0 &&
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
    time_ns delay = MIN(GRANT_DELAY_MAX_NS, core->table->settings.retired.long_lease_ms * MS / 4);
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
        return !are_long_leases_needed(core) || state->lease_ms != core->table->settings.retired.long_lease_ms;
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
