/* Health checks: which of them this node runs, what it makes of their results, and how the cluster learns of it.
 *
 * Happy path: the daemon runs what core_runs_check() says and brings each result (EV_HEALTH); damping makes a verdict of
 * them; a changed verdict goes out with the next heartbeat, at once; the leader finds that the table says otherwise and
 * proposes it; the planner, which reads nothing but the table, moves what required the check. Failure modes: a heartbeat
 * is lost (every later one says the same); a definition changes (its verdict is forgotten where it runs something else
 * now, and heartbeats about other definitions than the table's are not counted); the leader dies (the next one hears the same heartbeats); the daemon
 * restarts (the node passes no check until it has run it again, and the leader keeps its recorded failures until then). */

#include <string.h>

#include "ownership/holder/holder_private.h"
#include "ownership/holder/stopped_servers.h"

bool core_runs_check(const struct core *core, int check)
{
    return has_bit(core->health.running, check);
}

enum damping_verdict core_own_check(const struct core *core, int check)
{
    return core->health.checks[check].verdict;
}

uint64_t core_get_recovered_checks(const struct core *core)
{
    uint64_t recovered = 0;

    FOR_BITS(check, core->health.failing & ~core->table->roles) {
        recovered |= (uint64_t)core->health.checks[check].has_recovered << check;
    }
    return recovered;
}

static void forget(struct core *core, int check)
{
    memset(&core->health.checks[check], 0, sizeof core->health.checks[check]);
    core->health.passing &= ~(1ull << check);
    core->health.failing &= ~(1ull << check);
    core->health.replicas &= ~(1ull << check);
    core->health.unknown &= ~(1ull << check);
    core->health.fresh_passes[check] = 0;
}

void health_table_changed(struct core *core)
{
    core->health.running = table_get_checks_of_node(core->table, core->slot);
    for (int i = 0; i < CHECKS_MAX; i++) {
        const struct check *check = &core->table->checks[i];
        uint64_t changed = core_runs_check(core, i) ? check->changed : 0;

        if (core->health.changed[i] == changed) {
            continue;
        }
        if (changed == 0 || core->health.changed[i] == 0 || !check_spec_runs_same(&core->health.specs[i], &check->spec)) {
            forget(core, i);
        }
        core->health.changed[i] = changed;
        core->health.specs[i] = check->spec;
        stopped_servers_forget_check(core, i);
        core->doubt.until[i] = 0;
    }
}

uint64_t health_get_unconfirmed_checks(const struct core *core)
{
    uint64_t return_index = maintenance_get_return_index(&core->table->maintenance, core->slot);
    uint64_t unconfirmed = 0;

    if (return_index == 0) {
        return 0;
    }
    if (core->health.return_index != return_index) {
        return core->health.running; /* No run has been counted in this wait. */
    }
    FOR_BITS(check, core->health.running) {
        if (core->health.fresh_passes[check] < core->table->checks[check].spec.rise) {
            unconfirmed |= 1ull << check;
        }
    }
    return unconfirmed;
}

/* Counts a run as evidence for the maintenance that waits for this node, if the run began during that wait. */
static void count_fresh_run(struct core *core, const struct event *event)
{
    uint8_t *passes = &core->health.fresh_passes[event->health.check];
    uint64_t return_index = maintenance_get_return_index(&core->table->maintenance, core->slot);

    if (return_index == 0 || event->health.return_index != return_index) {
        return;
    }
    if (core->health.return_index != return_index) {
        core->health.return_index = return_index;
        memset(core->health.fresh_passes, 0, sizeof core->health.fresh_passes);
    }
    if (!event->health.passed) {
        *passes = 0;
    } else if (*passes < UINT8_MAX) {
        (*passes)++;
    }
    core->due.heartbeat = true;
}

/* Records a run of a role check. Returns whether the verdict has changed. */
static bool record_role_answer(struct core *core, const struct event *event)
{
    unsigned check = event->health.check;
    struct damping *damping = &core->health.checks[check];
    enum role_answer answer = event->health.passed ? ROLE_ANSWER_PRIMARY : event->health.answer;
    const struct check_spec *spec = &core->table->checks[check].spec;
    uint8_t fall = event->health.is_denied ? 1 : spec->fall; /* A server that denies having the role is believed at once. */
    bool has_changed = damping_add_role_answer(damping, answer, fall, spec->rise, (int64_t)(event->now / MS));
    uint64_t others = ~(1ull << check);
    uint64_t replicas = (core->health.replicas & others) | (uint64_t)damping_fails_with(damping, ROLE_ANSWER_REPLICA) << check;
    uint64_t unknown = (core->health.unknown & others) | (uint64_t)damping_fails_with(damping, ROLE_ANSWER_UNKNOWN) << check;

    core->due.heartbeat |= replicas != core->health.replicas || unknown != core->health.unknown;
    core->health.replicas = replicas;
    core->health.unknown = unknown;
    return has_changed;
}

void health_result(struct core *core, const struct event *event, struct actions *actions)
{
    unsigned i = event->health.check;

    if (i >= CHECKS_MAX || !core_runs_check(core, (int)i) || core->health.changed[i] != event->health.changed) {
        return; /* of a definition that is no more */
    }
    stopped_servers_record_run(core, event);
    if (event->health.is_extra) {
        return;
    }
    count_fresh_run(core, event);
    const struct check_spec *spec = &core->table->checks[i].spec;
    struct damping *damping = &core->health.checks[i];
    const struct damping before = *damping;
    bool has_changed;
    if (spec->role) {
        has_changed = record_role_answer(core, event);
    } else {
        has_changed = damping_result(damping, event->health.passed, spec->fall, spec->rise, (int64_t)(event->now / MS));
    }
    doubt_record_run(core, (int)i, &before, event->now);
    core->due.heartbeat |= damping->has_recovered != before.has_recovered;
    if (!has_changed) {
        return;
    }
    bool passes = damping->verdict == DAMPING_PASSES;
    core->health.passing = (core->health.passing & ~(1ull << i)) | (uint64_t)passes << i;
    core->health.failing = (core->health.failing & ~(1ull << i)) | (uint64_t)!passes << i;
    core->due.heartbeat = true;
    core_log(actions, passes ? LOG_CHECK_PASSES : LOG_CHECK_FAILS, core->slot, SLOT_NONE, i);
}
