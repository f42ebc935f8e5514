/* Detects crash loops of units; see crash_loop.h. */

#include "units/crash_loop.h"

static void record_end_of_run(struct crash_loop *loop, const struct systemd_unit_status *status,
                              bool is_stable)
{
    if (status->awaits_restart || is_stable) {
        loop->ends_successfully = false;
        loop->is_periodic = false;
    } else if (status->awaits_next_run) {
        loop->ends_successfully = true;
        loop->is_periodic = !loop->has_long_run;
    }
}

bool crash_loop_record_status(struct crash_loop *loop, const struct systemd_unit_status *status,
                              uint64_t now_ms)
{
    bool is_new_run = !loop->has_sample || status->n_restarts != loop->last_restarts;

    if (is_new_run || status->activity != SYSTEMD_ACTIVE) {
        loop->active_since_ms = now_ms;
    }
    if (is_new_run || !status->awaits_restart) {
        loop->paused_since_ms = now_ms;
    }
    /* systemd resets its count when someone starts the unit by hand. */
    bool is_new_count = !loop->has_sample || status->n_restarts < loop->last_restarts;
    bool is_stable = now_ms - loop->active_since_ms >= CRASH_LOOP_STABLE_MS;
    loop->has_long_run = is_stable || (loop->has_long_run && !is_new_run);
    record_end_of_run(loop, status, is_stable);
    if (is_new_count || is_stable || loop->ends_successfully) {
        loop->stable_restarts = status->n_restarts;
    }
    loop->has_sample = true;
    loop->last_restarts = status->n_restarts;
    if (status->n_restarts - loop->stable_restarts >= CRASH_LOOP_RESTARTS ||
        now_ms - loop->paused_since_ms >= CRASH_LOOP_PAUSE_MAX_MS) {
        loop->has_failed = true;
    }
    return loop->has_failed;
}

bool crash_loop_is_periodic(const struct crash_loop *loop)
{
    return loop->is_periodic;
}
