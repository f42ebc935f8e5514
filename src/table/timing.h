#ifndef VIPD_TABLE_TIMING_H
#define VIPD_TABLE_TIMING_H

/*
 * A timing (struct timing) is the set of durations for heartbeats, failure detection, leases and elections.
 * This module has the predefined timings, and validates and combines timings. See docs/design/leases.md and
 * docs/design/auto-timing.md.
 */

#include "table/format.h"
#include "table/table.h"

#define TIMING_INTERVAL_MIN_MS 5u
#define TIMING_INTERVAL_MAX_MS 60000u
#define TIMING_MAX_MS 600000u /* A lease of more than ten minutes would be useless for failover. */
/* A daemon that has announced its restart may send no heartbeats for at least this long. */
#define TIMING_RESTART_MS 2000u

/* A daemon measures its delays for this long before it requests a short lease. */
#define TIMING_START_MS 10000u
/* A node for which a needless move is costly requests this heartbeat timeout. Its lease lasts half a second.
 */
#define TIMING_PATIENT_TIMEOUT_MS 460u
/* While no VIP's failover waits for a lease, all nodes have this heartbeat interval and this timeout. */
constexpr uint32_t TIMING_SLOW_INTERVAL_MS = 200;
constexpr uint32_t TIMING_SLOW_TIMEOUT_MS = 4 * TIMING_SLOW_INTERVAL_MS;

#define TIMING_TEXT_SIZE NAME_SIZE
#define TIMING_ERROR_SIZE 192

/* A profile is a predefined timing that users can select by name: "fast", "default" or "wan". */
#define TIMING_PROFILES_N 3
extern const char *const TIMING_PROFILES[TIMING_PROFILES_N];

/* Returns the timing of the profile with this name, or NULL if there is no such profile. */
const struct timing *timing_find_profile(const char *name);

/* The bounds of `timing: auto` are two of TIMING_STEPS_N predefined timings, called steps. They are
 * numbered from the fastest to the slowest, and include the profiles. */
#define TIMING_STEPS_N 7
#define TIMING_STEP_NAMES "5ms, 10ms, fast, 50ms, default, 200ms or wan"

/* Returns the predefined timing with the number `step`, which must be below TIMING_STEPS_N. */
const struct timing *timing_get_step(int step);

/* Returns the number of the fastest predefined timing whose heartbeat interval is at least `interval_ms`, or
 * that of the slowest if there is none. */
int timing_find_step_for_interval(uint32_t interval_ms);

/* Returns the heartbeat interval of the predefined timing with a name like "fast" or "50ms", or 0 if the name
 * is unknown. */
uint32_t timing_parse_step_name(const char *name);

/* Returns the name of the predefined timing that timing_find_step_for_interval() finds for a heartbeat
 * interval. */
const char *timing_get_step_name(uint32_t interval_ms);

/* Returns whether the setting is `timing: auto`. */
bool timing_is_auto(const struct settings *settings);

/* Returns the default bounds of `timing: auto`, which are the profiles "fast" and "wan". */
struct timing_range timing_range_default(void);

/* Validates the bounds of `timing: auto`. Either both are 0, or they are the intervals of two predefined
 * timings, the faster one first. Returns false, with a message in `ret_why`, if they are invalid. */
bool timing_range_is_valid(const struct timing_range *range, char ret_why[TIMING_ERROR_SIZE]);

/* Returns how long a node or its heartbeats can be delayed before the node is considered dead. */
uint32_t timing_get_max_tolerated_delay_ms(const struct timing *timing);

/* Returns whether voters grant the heartbeat timeout that each node requests. */
bool timing_is_per_node(const struct table *table);

/* Returns the timing that a cluster with `timing: auto` should have in its table. */
const struct timing *timing_get_base(const struct table *table);

/* Returns the longest promise that a node can request, or 0 if nodes make no requests. */
uint32_t timing_get_ceiling_ms(const struct table *table);

/* Returns how long the other nodes wait for a daemon that has announced its restart, and the length of the
 * promises that bridge it. */
uint32_t timing_get_restart_ms(const struct table *table);

/* Returns the longest promise by which any voter may still be bound (rule V2). */
uint32_t timing_get_longest_promise_ms(const struct table *table);

/* Returns the shortest heartbeat timeout that a node can request. */
uint32_t timing_get_shortest_timeout_ms(const struct table *table);

/* Returns whether `min-lease: patient` gives the node half a second because of exclusive VIPs. The call may
 * scan all VIPs. */
bool timing_needs_patient_lease(const struct table *table, int node);

/* Returns whether the settings let all nodes have a lease of half a second, and send heartbeats less often.
 */
bool timing_allows_relaxed_heartbeats(const struct table *table);

/* Returns whether the data format and the ceiling allow TIMING_SLOW_TIMEOUT_MS. */
bool timing_allows_slow_lease(const struct table *table);

/* Returns the heartbeat timeout that is granted for a request. A request of 0 stands for none. */
uint32_t timing_grant_timeout_ms(const struct table *table, uint32_t requested_ms);

/* Returns the promise that goes with a granted heartbeat timeout. */
uint32_t timing_get_promise_for_timeout_ms(const struct table *table, uint32_t timeout_ms);

/* Returns whether the longest lease of `timing: auto` outlasts a delay. */
bool timing_can_bridge(const struct table *table, uint32_t delay_ms);

/* Returns whether a delay is a pause, which ends the shortest lease or nearly does. */
bool timing_is_pause(const struct table *table, uint32_t delay_ms);

/* Returns Raft's election timeout. */
uint32_t timing_get_raft_election_ms(const struct table *table);

/* Formats a timing as the name of its profile, or else like "interval 50ms, suspect 200ms, promise 300ms". */
void timing_format(const struct timing *timing, char ret[TIMING_TEXT_SIZE]);

/* Validates a timing. Returns false if it is invalid; `ret_why` then names the cause and the remedy. */
bool timing_is_valid(const struct timing *timing, char ret_why[TIMING_ERROR_SIZE]);

/* Returns whether two timings have the same value in every field. */
bool timing_equal(const struct timing *a, const struct timing *b);

/*
 * Returns a timing that has the shorter of the two heartbeat intervals, and the longer value of every other
 * duration. A node that uses the result does not time out too early, whichever of the two timings its peers
 * use.
 */
struct timing timing_merge_conservatively(const struct timing *a, const struct timing *b);

/*
 * Returns the timing that nodes must use now. Normally this is the timing in the table's settings. While the
 * cluster changes its timing, it is the timing_merge_conservatively() combination of all timings that may
 * still be in use.
 */
struct timing timing_get_effective(const struct table *table);

#endif
