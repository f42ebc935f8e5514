#ifndef VIPD_CORE_TUNE_H
#define VIPD_CORE_TUNE_H

/* `timing: auto`: which timing is in force (docs/design/auto-timing.md). */

#include "table/table.h"

#define TUNE_FIRST_MS 3000u       /* on each step; and without a delay that speaks against the next, as long as none was too fast ... */
#define TUNE_CALM_MS 60000u       /* ... then this ... */
#define TUNE_CALM_MAX_MS 3600000u /* ... and twice as long each time that another was, up to this */
#define TUNE_STOOD 100u           /* so many times the calm: a timing that stood for so long was not too fast */

struct tune_input
{
    struct timing_range range;
    struct timing timing;  /* in force ... */
    struct tuned tuned;    /* ... for this reason ... */
    uint64_t stood_ms;     /* ... since then, as far as this leader knows */
    bool slowed;           /* ... in place of a faster one */
    struct delay delay;    /* the longest that any node tells of now */
    uint64_t calm_ms;      /* for so long none spoke against the next faster timing */
};

/* Whether another timing is to be in force, and which. Slower at once, as far as the delay asks for it; faster one step at a time. */
bool tune_decide(const struct tune_input *input, struct timing *ret_timing, struct tuned *ret_tuned);

#endif
