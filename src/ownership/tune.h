#ifndef VIPD_CORE_TUNE_H
#define VIPD_CORE_TUNE_H

/* The decision of `timing: auto`: which of the predefined timings, called steps, the cluster uses
 * (docs/design/auto-timing.md). A calm period is a time without any delay that the next faster step would
 * not tolerate. */

#include "table/table.h"

/* Each timing step is used for at least this time before a faster one is tried. It is also the required calm
 * period as long as no timing has proved too fast. */
#define TUNE_STEP_MIN_MS 3000u
/* After a timing has proved too fast for the first time, a faster one needs this long without delays. */
#define TUNE_CALM_MS 60000u
/* The required time without delays doubles whenever another timing proves too fast, up to this limit. */
#define TUNE_CALM_MAX_MS 3600000u
/* A timing that has lasted for this multiple of the required calm period does not count as too fast. */
#define TUNE_PROVEN_FACTOR 100u

struct tune_input
{
    struct timing_range range; /* the fastest and the slowest timing that the settings allow */
    struct timing timing;      /* the current timing */
    struct tuned tuned;        /* the reason for the current timing */
    uint64_t timing_age_ms;    /* the age of the current timing, as far as this leader knows */
    bool slowed;               /* whether the current timing has replaced a faster one */
    struct delay delay;        /* the longest delay that any node reports now */
    uint64_t calm_ms;          /* time since the last delay that the next faster timing would not tolerate */
};

/* Chooses the timing. It slows down at once, as far as the delay requires, and speeds up one step at a time.
 * Returns true with the new timing and its reason in the outputs, or false if the timing stays. */
bool tune_choose_timing(const struct tune_input *input, struct timing *ret_timing, struct tuned *ret_tuned);

#endif
