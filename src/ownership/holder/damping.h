#ifndef VIPD_OWNERSHIP_HOLDER_DAMPING_H
#define VIPD_OWNERSHIP_HOLDER_DAMPING_H

/* One health check on one node, from results to a verdict: `fall` failures in a row make it fail, `rise` passes in a row
 * make it pass, and one that fails again and again has to pass for longer each time. */

#include <stdint.h>

#include "table/role_rule.h"

#define DAMPING_WINDOW_MS 60000 /* without a failure or a hold-down, after which it is no flapping */
#define DAMPING_FREE 2          /* times that it may fail in a row without a hold-down */
#define DAMPING_HOLD_MS 5000    /* the first hold-down; each further one is twice as long ... */
#define DAMPING_DOUBLINGS_MAX 4 /* ... at most 80 s */

enum damping_verdict
{
    DAMPING_UNKNOWN = 0, /* too few results yet: not a pass */
    DAMPING_PASSES,
    DAMPING_FAILS,
};

/* Zero-initialised: nothing is known. */
struct damping
{
    enum damping_verdict verdict;
    uint8_t row;      /* results in a row that speak against the verdict; it stops at 255 */
    bool last;        /* ... and what they were */
    bool has_recovered; /* Only the hold-down keeps the verdict at `fails`. */
    uint16_t n_fails; /* verdicts `fails` in a row */
    int64_t failed_ms; /* the last of them */
    enum role_answer failure; /* what a role check says while its verdict is `fails` */
    uint8_t n_down;           /* its runs in a row that have said `down`, up to 255 */
};

/* Takes in one result at now_ms (any clock that does not go back); whether the verdict changed. fall, rise: 1..255. */
bool damping_result(struct damping *damping, bool passed, uint8_t fall, uint8_t rise, int64_t now_ms);

/* Takes in one run of a role check, and returns whether the verdict has changed. A server that says `replica` is
 * believed at once, and only until its next run. The answer `down` needs `fall` runs in a row, and any doubt is `unknown`. */
bool damping_add_role_answer(struct damping *damping, enum role_answer answer, uint8_t fall, uint8_t rise, int64_t now_ms);

/* Returns whether the verdict of a role check is `fails`, with this answer. */
bool damping_fails_with(const struct damping *damping, enum role_answer answer);

/* When it may pass again, on the same clock; 0 = it is not held down. */
int64_t damping_hold_ms(const struct damping *damping);

#endif
