/* Counts the runs of a VIP's owner checks; see unit_health.h. */

#include "daemon/programs/unit_health.h"

#include <assert.h>

#include "base/backoff.h"
#include "base/base.h"

/* A simple service is active before it listens, so a run that fails this early means nothing. */
#define EARLY_RUN_MS 500

/* Units that have not passed in time keep running this much longer. Only a restart reads a repaired
 * configuration, and the time grows so that a slow application can finish its start. */
static const struct backoff RESTART = {.first_ms = 30000, .max_delay_ms = 3600000};

static void record_run_during_start(struct unit_health *health, int check, const struct check_spec *spec,
                                    bool has_succeeded, uint64_t now_ms)
{
    uint64_t bit = UINT64_C(1) << check;

    if (!has_succeeded) {
        uint64_t due_ms = health->since_ms + MAX(UNIT_HEALTH_START_MS, spec->fall * spec->every_ms);

        health->streaks[check] = 0;
        if (now_ms >= health->since_ms + EARLY_RUN_MS) {
            health->unready |= bit;
        }
        if (now_ms >= due_ms) {
            health->failed |= bit;
        }
        if (now_ms >= due_ms + backoff_delay_ms(RESTART, health->n_failed_starts + 1)) {
            health->is_overdue = true;
        }
        return;
    }
    health->unready &= ~bit;
    health->streaks[check]++;
    if (health->streaks[check] >= spec->rise) {
        health->streaks[check] = 0;
        health->passed |= bit;
        health->failed &= ~bit;
    }
}

bool unit_health_record_run(struct unit_health *health, int check, const struct check_spec *spec,
                            bool has_succeeded, uint64_t now_ms)
{
    bool had_failed = has_bit(health->failed, check);

    assert(has_bit(health->checks, check));
    if (!has_bit(health->passed, check)) {
        record_run_during_start(health, check, spec, has_succeeded, now_ms);
    } else if (has_succeeded) {
        health->streaks[check] = 0;
    } else if (health->streaks[check] + 1 < spec->fall) {
        health->streaks[check]++;
    } else {
        health->failed |= UINT64_C(1) << check;
    }
    return !had_failed && has_bit(health->failed, check);
}

enum unit_verdict unit_health_get_verdict(const struct unit_health *health)
{
    if ((health->failed & health->passed) != 0 || health->is_overdue) {
        return UNIT_VERDICT_BROKEN;
    }
    if (health->failed != 0) {
        return UNIT_VERDICT_NEVER_PASSED;
    }
    return health->passed == health->checks ? UNIT_VERDICT_HEALTHY : UNIT_VERDICT_STARTING;
}
