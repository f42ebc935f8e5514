#ifndef VIPD_TABLE_TIMING_H
#define VIPD_TABLE_TIMING_H

/* The cluster's timing: profiles by name, and what changing it means for the table. */

#include "table/table.h"

#define TIMING_INTERVAL_MIN_MS 5u
#define TIMING_INTERVAL_MAX_MS 60000u
#define TIMING_MAX_MS 600000u /* ten minutes: beyond it a lease is no lease */
#define TIMING_RESTART_MS 2000u /* how long a daemon that has announced its restart may be away */

#define TIMING_PROFILES_N 3
extern const char *const TIMING_PROFILES[TIMING_PROFILES_N];
const struct timing *timing_profile(const char *name); /* NULL: there is none */

/* What the leader chooses from where the timing is `auto`: the profiles, and steps between and below them, the fastest first. */
#define TIMING_STEPS_N 7
const struct timing *timing_step(int step);
int timing_step_of(uint32_t interval_ms); /* the first that is no faster; the slowest where there is none */
/* The interval of a step by its name, "fast" or "50ms"; 0 = there is none of that name. */
uint32_t timing_step_named(const char *name);
#define TIMING_STEP_NAMES "5ms, 10ms, fast, 50ms, default, 200ms or wan"
const char *timing_step_name(uint32_t interval_ms);

bool timing_is_auto(const struct settings *settings);
/* What it means where no bounds are given: fast to wan. */
struct timing_range timing_range_default(void);
/* Both 0, or intervals of two steps, the faster one first. */
bool timing_range_is_possible(const struct timing_range *range, char ret_why[192]);
/* For how long a node, or its messages, may be late so that nobody takes it for dead; and that with as much to spare. */
uint32_t timing_limit_ms(const struct timing *timing);
uint32_t timing_bears_ms(const struct timing *timing);

#define TIMING_TEXT_SIZE NAME_SIZE
/* A profile's name, or "interval 50ms, suspect 200ms, promise 300ms". */
void timing_text(const struct timing *timing, char ret[TIMING_TEXT_SIZE]);

/* Whether it can be a cluster's timing; if not, the cause and the remedy. */
bool timing_is_possible(const struct timing *timing, char ret_why[192]);

bool timing_equal(const struct timing *a, const struct timing *b);
/* The shorter interval of both, and the longer of each other time: with that nobody is too early who goes by either. */
struct timing timing_lenient(const struct timing *a, const struct timing *b);
/* The table's timing; while it changes, what nodes can go by that expect any of those since. */
struct timing timing_in_transit(const struct table *table);

#endif
