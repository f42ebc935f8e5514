#ifndef VIPD_UNITS_CRASH_LOOP_H
#define VIPD_UNITS_CRASH_LOOP_H

/*
 * Detects a unit that systemd keeps restarting without success. systemd itself gives up only after 5 starts
 * in 10 s, which a unit with a long RestartSec= never reaches. A run that ends successfully is no crash, so a
 * unit may do its work at intervals.
 */

#include "units/systemd.h"

#define CRASH_LOOP_RESTARTS 3      /* So many automatic restarts are a failure. */
#define CRASH_LOOP_STABLE_MS 30000 /* Restarts are forgotten when the unit has been active for this time. */
#define CRASH_LOOP_PAUSE_MAX_MS 15000 /* A longer wait for an automatic restart is a failure. */

/* The state of one unit since its start. It begins zeroed. */
struct crash_loop
{
    bool has_sample;
    bool has_failed;
    bool ends_successfully;   /* This is about the last end that was seen. A short pause may be missed. */
    bool has_long_run;        /* The latest run has been active for CRASH_LOOP_STABLE_MS. */
    bool is_periodic;         /* The last end that was seen was the success of a shorter run. */
    uint32_t stable_restarts; /* systemd's count of restarts when the unit was started, or last stable */
    uint32_t last_restarts;
    uint64_t active_since_ms;
    uint64_t paused_since_ms;
};

/* Records a unit's status. Returns whether the unit has failed, which then stays so. */
bool crash_loop_record_status(struct crash_loop *loop, const struct systemd_unit_status *status,
                              uint64_t now_ms);

/* Returns whether the unit works at intervals. It then counts as active between its runs too, because these
 * may be too short for the trial of a move. */
bool crash_loop_is_periodic(const struct crash_loop *loop);

#endif
