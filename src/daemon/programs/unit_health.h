#ifndef VIPD_DAEMON_PROGRAMS_UNIT_HEALTH_H
#define VIPD_DAEMON_PROGRAMS_UNIT_HEALTH_H

/* Derives the health of a VIP's active systemd units from the runs of its owner checks
 * (docs/design/units.md). The functions are pure. */

#include "table/check_spec.h"

/* An application has this long to pass a check for the first time, or `fall` intervals if that is longer. */
#define UNIT_HEALTH_START_MS 10000u

enum unit_verdict
{
    UNIT_VERDICT_STARTING,     /* A check has not passed yet. */
    UNIT_VERDICT_HEALTHY,      /* All checks pass, or there are none. */
    UNIT_VERDICT_NEVER_PASSED, /* A check has not passed in time. It may still do so. */
    UNIT_VERDICT_BROKEN,       /* A check has failed after passing, or is overdue. This verdict is final. */
};

/* To begin, the caller sets the first four members, and zeroes the others. Sets have a bit for each slot. */
struct unit_health
{
    uint64_t checks;
    uint64_t changed; /* the log index of the newest definition among these checks */
    uint64_t since_ms;
    uint32_t n_failed_starts; /* the number of starts in a row after which a check was overdue */
    bool is_overdue;          /* A check has not passed for so long that the units need a restart. */
    uint64_t passed;          /* the checks that have had `rise` successful runs in a row */
    uint64_t failed;
    uint64_t unready;            /* the checks that have not passed yet, and whose latest run has failed */
    uint8_t streaks[CHECKS_MAX]; /* consecutive successes until the check has passed, and then failures */
};

/* Records a run of one of health->checks. Returns whether this run has made the check fail. */
bool unit_health_record_run(struct unit_health *health, int check, const struct check_spec *spec,
                            bool has_succeeded, uint64_t now_ms);

enum unit_verdict unit_health_get_verdict(const struct unit_health *health);

#endif
