/* The leader's part in changes that affect every lease: it begins and ends a change of the timing
 * (lease/pace.c), lengthens leases for a restart (lease/restart.c), and confirms an epoch (lease/epoch.c). */

#include "ownership/leader/leader_private.h"

/*
 * After all members have applied a change of the timing, the change stays open for this many times the
 * longest promise. A voter goes on making the longer promises for one such period, and the last of them
 * expires after a second period. These two periods are doubled, because one clock may be a quarter too slow
 * and another a quarter too fast (SLEW_MAX_PPM).
 */
#define CHANGE_OPEN_PROMISES 4
/* A voter observes a lower ceiling at once, so there is only one such period. */
#define CHANGE_OPEN_CEILINGS 2

bool pace_propose_base_timing(struct core *core, struct actions *actions)
{
    const struct table *table = core->table;

    if (!timing_is_auto(&table->settings) || timing_equal(timing_get_base(table), &table->timing)) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_TUNE);
    command->tune.index = table->timing_change.index;
    command->tune.timing = *timing_get_base(table);
    leader_propose(core, actions);
    return true;
}

/* Proposes the end of a change of the timing, once every member has applied it and all longer promises
 * have expired (rule L7). Runs on the leader. Returns whether it proposed a command. */
bool pace_propose_end_of_change(struct core *core, time_ns now, struct actions *actions)
{
    const struct timing_change *change = &core->table->timing_change;
    if (!change->open || (core_get_nodes_on_old_timing(core) && RULE(L7))) {
        return false;
    }
    if (core->lead.timing_learned != change->index) {
        core->lead.timing_learned = change->index;
        core->lead.timing_learned_at = now;
    }
    uint32_t wait_ms =
        MAX(CHANGE_OPEN_PROMISES * change->lenient.promise_ms, CHANGE_OPEN_CEILINGS * change->ceiling_ms);
    time_ns at = core->lead.timing_learned_at + (RULE(L7) ? wait_ms * MS : 0);
    if (now < at) {
        core_deadline(actions, at);
        return false;
    }
    leader_command(core, COMMAND_TIMING_DONE)->timing_done.index = change->index;
    leader_propose(core, actions);
    return true;
}

bool restart_propose_longer_lease(struct core *core, time_ns now, struct actions *actions)
{
    if (restart_fits_ceiling(core)) {
        return false;
    }
    FOR_MEMBERS_OF(node, member, core) {
        if (!restart_is_announced(core, node) || core->lead.extended_run[node] == core_node_run(core, node)) {
            continue;
        }
        /* A leader that restarts transfers its leadership first, and its successor proposes the longer
         * lease. */
        bool hands_over = node == core->slot && majority_of(core->table->voters) > 1;
        if (hands_over || core_silent(core, node, now) || !restart_needs_longer_lease(core, node, now)) {
            continue;
        }
        core->lead.extended_run[node] = core_node_run(core, node);
        leader_command(core, COMMAND_RESTART)->restart.promise_ms = TIMING_RESTART_MS;
        leader_propose(core, actions);
        return true;
    }
    return false;
}

void epoch_propose_confirmation(struct core *core, struct actions *actions)
{
    const struct epoch *epoch = &core->table->epoch;

    FOR_MEMBERS_OF(node, member, core) {
        const struct heartbeat *last = &core->hearing[node].last;
        bool has_entered = last->applied >= epoch->index && last->lease_ms == 0 && last->n_held == 0;
        if ((node == core->slot || in_set(epoch->awaited, node)) && !has_entered && RULE(T1)) {
            return;
        }
    }
    leader_command(core, COMMAND_PAIR)->pair =
        (struct pair_command){.action = PAIR_CONFIRM_EPOCH, .epoch = epoch->number};
    leader_propose(core, actions);
}
