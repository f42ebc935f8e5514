/* A node doubts a passing check that may be about to fail, or has only just recovered. If the check fails on
 * a VIP's owner, the cause is then probably common to both nodes, and a move would help nobody. Heartbeats
 * carry the doubts to the leader's planner. See docs/design/serving.md. */

#include "ownership/holder/holder_private.h"

/* Updates the doubt about a check after a run. `before` is the check's state without that run. */
void doubt_record_run(struct core *core, int check, const struct damping *before, time_ns now)
{
    const struct check_spec *spec = &core->table->checks[check].spec;
    const struct damping *after = &core->health.checks[check];

    if (after->last != before->last) {
        core->due.heartbeat = true;
    }
    if (!after->last || after->verdict != DAMPING_PASSES) {
        return;
    }
    /* The owner's runs may lag by one interval. So it may have failed once more, and needs `rise` passes. */
    bool has_nearly_failed = !before->last && before->row > 0 && before->row + 1 >= spec->fall;
    if (before->verdict == DAMPING_FAILS) {
        core->doubt.until[check] = now + ((time_ns)spec->every_ms + spec->timeout_ms) * MS;
    } else if (has_nearly_failed && now >= core->doubt.until[check]) {
        core->doubt.until[check] = now + ((time_ns)spec->rise * spec->every_ms + spec->timeout_ms) * MS;
    }
}

/* Returns the set of checks that this node doubts. A role fails on all nodes but one, so it is never doubted.
 */
uint64_t doubt_get_own_checks(const struct core *core, time_ns now)
{
    uint64_t doubted = 0;

    FOR_BITS(check, core->health.passing & ~core->table->roles) {
        if (!core->health.checks[check].last || now < core->doubt.until[check]) {
            doubted |= 1ull << check;
        }
    }
    return doubted;
}
