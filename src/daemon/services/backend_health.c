#include "daemon/services/backend_health.h"

#include "base/buffer.h"

#define SILENT_RUNS_MIN 10
#define SILENT_RUNS_PER_OTHER_PORT 25

/* The jitter spans a whole interval, so that the order of two checks does not depend on their last order. */
#define JITTER_PERCENT 50

uint32_t backend_health_add_jitter(uint32_t interval_ms, uint64_t random)
{
    uint64_t percent = 100 - JITTER_PERCENT + random % (2 * JITTER_PERCENT + 1);

    return (uint32_t)(interval_ms * percent / 100);
}

bool backend_health_was_refused(const struct backend_health *health)
{
    return health->has_last_run_failed ||
           (health->damping.verdict == DAMPING_FAILS && health->n_silent_runs < SILENT_RUNS_MIN);
}

/* Returns how many consecutive passes a failed backend needs. */
static uint8_t count_required_passes(const struct check_spec *check, const struct backend_result *result)
{
    unsigned n_passes = 1;

    if (result->passes_by_silence) {
        n_passes =
            MIN(SILENT_RUNS_MIN + result->n_other_refused_ports * SILENT_RUNS_PER_OTHER_PORT, UINT8_MAX);
    }
    return (uint8_t)MAX(check->rise, n_passes);
}

static void update_health_state_reason(struct backend_health *health, const struct backend_result *result)
{
    bool is_recovering = result->outcome == CHECK_PASSED && health->damping.verdict == DAMPING_FAILS;

    if (!is_recovering) {
        TEXT_COPY(health->why, result->detail);
    } else if (damping_hold_ms(&health->damping) > result->now_ms) {
        TEXT_COPY(health->why,
                  "the check passes again, but the backend is in hold-down after repeated failures");
    } else if (!result->passes_by_silence) { /* For a UDP port, the last refusal is more informative. */
        TEXT_COPY(health->why, "the check passes again, but needs more consecutive passes");
    }
}

bool backend_health_add_result(struct backend_health *health, const struct check_spec *check,
                               const struct backend_result *result)
{
    struct damping *damping = &health->damping;
    bool is_silence = result->passes_by_silence && result->outcome == CHECK_PASSED;
    bool is_about_to_fail = damping->row > 0 && !damping->last && damping->verdict != DAMPING_FAILS;
    uint8_t rise = count_required_passes(check, result);

    if (result->outcome == CHECK_NOT_RUN) {
        if (damping->verdict != DAMPING_FAILS) { /* The reason of a failure is more informative. */
            text_format(health->why, sizeof health->why, "not run: %s", result->detail);
        }
        return false;
    }
    health->counters.runs++;
    if (result->outcome != CHECK_PASSED) {
        health->counters.failures++;
    }
    health->n_silent_runs = is_silence ? (uint8_t)MIN(health->n_silent_runs + 1, UINT8_MAX) : 0;
    if (is_silence && is_about_to_fail && health->n_silent_runs < rise) {
        return false; /* A few runs without a reply do not interrupt a streak of refused runs. */
    }
    if (damping->verdict == DAMPING_UNKNOWN) {
        rise = 1; /* One pass is enough for a new backend, so that it is used soon. */
    }
    health->has_last_run_failed = result->outcome != CHECK_PASSED;
    if (result->is_refuted && health->has_last_run_failed && damping->verdict == DAMPING_PASSES) {
        health->n_refuted_runs = (uint8_t)MIN(health->n_refuted_runs + 1, UINT8_MAX);
        text_format(health->why, sizeof health->why, "the changed check has never passed: %s",
                    result->detail);
        return false;
    }
    health->n_refuted_runs = 0;
    bool has_changed;
    if (check->role) {
        uint8_t fall = result->outcome == CHECK_DENIED ? 1 : check->fall;

        has_changed = damping_add_role_answer(damping, check_get_role_answer(result->outcome), fall, rise,
                                              result->now_ms);
    } else {
        if (result->is_last_resort) {
            damping->n_fails = 0; /* A hold-down has no better backend to send the clients to. */
        }
        has_changed =
            damping_result(damping, result->outcome == CHECK_PASSED, check->fall, rise, result->now_ms);
    }
    update_health_state_reason(health, result);
    if (has_changed) {
        health->counters.changes++;
    }
    return has_changed;
}
