/* Detects crash loops of units; see crash_loop.h. */

#include "units/crash_loop.h"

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
    if (is_new_count || now_ms - loop->active_since_ms >= CRASH_LOOP_STABLE_MS) {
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
