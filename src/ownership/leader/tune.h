#ifndef VIPD_CORE_TUNE_H
#define VIPD_CORE_TUNE_H

/*
 * Implements `timing: auto`, which chooses one of several predefined sets of heartbeat interval and
 * timeouts, called timings or steps (docs/design/auto-timing.md). A calm period is a time in which the next
 * faster step would have tolerated every delay.
 */

#include "table/table.h"

/* Each timing step is used for at least this time before a faster one is tried. It is also the required calm
 * period as long as no timing has proved too fast. */
#define TUNE_STEP_MIN_MS 3000u
/* After a timing has proved too fast for the first time, a faster one needs this long without delays. */
#define TUNE_CALM_MS 60000u
/* The required time without delays doubles whenever another timing proves too fast, up to this limit. */
#define TUNE_CALM_MAX_MS 3600000u
/*
 * If a timing has been in use for this multiple of the required calm period before a delay exceeds it, the
 * required calm period is reset to TUNE_CALM_MS instead of being doubled.
 */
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

/*
 * Chooses the timing step. After an excessive delay it goes at once to a step that is slow enough; it speeds
 * up only one step at a time. Returns true with the new timing and its reason in the outputs, or false if
 * the timing stays.
 */
bool tune_choose_timing(const struct tune_input *input, struct timing *ret_timing, struct tuned *ret_tuned);

#endif
