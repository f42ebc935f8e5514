/*
 * This file defines the predefined timings (sets of heartbeat, lease and election durations), and validates,
 * compares and combines timings.
 */

#include "table/timing.h"

#include <stdio.h>

#include "base/buffer.h"
#include "table/attribute/attribute.h"
#include "table/vip/stateless.h"

#define STEP_FAST 2
#define STEP_DEFAULT 4
#define STEP_WAN 6

/* The heartbeat timeout of a short lease. Within it, a lost heartbeat is repeated five times. */
#define SHORT_TIMEOUT_MS 50u
/* A promise grows by this fraction more than its timeout, because a lease loses 2 % for clock drift. */
#define DRIFT_DIVISOR 32u

/*
 * A lease lasts promise_ms * 0.99 / 1.01 - margin_ms. That is about 120 ms with the profile "fast", 500 ms
 * with "default" and 2.9 s with "wan".
 */
static const struct timing STEPS[TIMING_STEPS_N] = {
    {.interval_ms = 5, .suspect_ms = 20, .promise_ms = 32, .margin_ms = 1, .election_ms = 40},
    {.interval_ms = 10, .suspect_ms = 40, .promise_ms = 63, .margin_ms = 2, .election_ms = 75},
    {.interval_ms = 20, .suspect_ms = 80, .promise_ms = 125, .margin_ms = 3, .election_ms = 150},
    {.interval_ms = 50, .suspect_ms = 200, .promise_ms = 260, .margin_ms = 4, .election_ms = 300},
    {.interval_ms = 100, .suspect_ms = 400, .promise_ms = 515, .margin_ms = 5, .election_ms = 600},
    {.interval_ms = 200, .suspect_ms = 800, .promise_ms = 1050, .margin_ms = 10, .election_ms = 1200},
    {.interval_ms = 500, .suspect_ms = 2000, .promise_ms = 3000, .margin_ms = 20, .election_ms = 3000},
};
static const char *const STEP_NAMES[TIMING_STEPS_N] = {"5ms",     "10ms",  "fast", "50ms",
                                                       "default", "200ms", "wan"};
static const struct timing *const PROFILE_TIMINGS[TIMING_PROFILES_N] = {
    &STEPS[STEP_FAST], &STEPS[STEP_DEFAULT], &STEPS[STEP_WAN]};
const char *const TIMING_PROFILES[TIMING_PROFILES_N] = {"fast", "default", "wan"};

const struct timing *timing_get_step(int step)
{
    return &STEPS[step];
}

int timing_find_step_for_interval(uint32_t interval_ms)
{
    int step = 0;
    while (step < TIMING_STEPS_N - 1 && STEPS[step].interval_ms < interval_ms) {
        step++;
    }
    return step;
}

uint32_t timing_parse_step_name(const char *name)
{
    for (int i = 0; i < TIMING_STEPS_N; i++) {
        if (streq(name, STEP_NAMES[i]) || streq(name, FORMAT_TEMP("%ums", STEPS[i].interval_ms))) {
            return STEPS[i].interval_ms;
        }
    }
    return 0;
}

const char *timing_get_step_name(uint32_t interval_ms)
{
    return STEP_NAMES[timing_find_step_for_interval(interval_ms)];
}

bool timing_is_auto(const struct settings *settings)
{
    return settings->range.slowest_ms != 0;
}

struct timing_range timing_range_default(void)
{
    return (struct timing_range){STEPS[STEP_FAST].interval_ms, STEPS[STEP_WAN].interval_ms};
}

static bool is_predefined_heartbeat_interval(uint32_t interval_ms)
{
    return STEPS[timing_find_step_for_interval(interval_ms)].interval_ms == interval_ms;
}

bool timing_range_is_valid(const struct timing_range *range, char ret_why[TIMING_ERROR_SIZE])
{
    ret_why[0] = '\0';
    if (range->fastest_ms == 0 && range->slowest_ms == 0) {
        return true;
    }
    if (!is_predefined_heartbeat_interval(range->fastest_ms) ||
        !is_predefined_heartbeat_interval(range->slowest_ms)) {
        snprintf(ret_why, TIMING_ERROR_SIZE, "fastest and slowest are expected to be " TIMING_STEP_NAMES);
        return false;
    }
    if (range->fastest_ms > range->slowest_ms) {
        snprintf(ret_why, TIMING_ERROR_SIZE,
                 "fastest is %s, slowest is %s: expected the fastest to be no slower than the slowest",
                 timing_get_step_name(range->fastest_ms), timing_get_step_name(range->slowest_ms));
        return false;
    }
    return true;
}

uint32_t timing_get_max_tolerated_delay_ms(const struct timing *timing)
{
    /*
     * A node is suspected after suspect_ms without a heartbeat. Even without any delay, heartbeats are
     * interval_ms apart, so only the rest is left for delays.
     */
    return timing->suspect_ms - timing->interval_ms;
}

const struct timing *timing_find_profile(const char *name)
{
    for (int i = 0; i < TIMING_PROFILES_N; i++) {
        if (streq(TIMING_PROFILES[i], name)) {
            return PROFILE_TIMINGS[i];
        }
    }
    return NULL;
}

void timing_format(const struct timing *timing, char ret[TIMING_TEXT_SIZE])
{
    for (int i = 0; i < TIMING_PROFILES_N; i++) {
        if (timing_equal(timing, PROFILE_TIMINGS[i])) {
            snprintf(ret, TIMING_TEXT_SIZE, "%s", TIMING_PROFILES[i]);
            return;
        }
    }
    snprintf(ret, TIMING_TEXT_SIZE, "interval %ums, suspect %ums, promise %ums", timing->interval_ms,
             timing->suspect_ms, timing->promise_ms);
}

bool timing_is_valid(const struct timing *timing, char ret_why[TIMING_ERROR_SIZE])
{
    uint32_t longest_ms = MAX(timing->suspect_ms, timing->promise_ms);

    longest_ms = MAX(longest_ms, timing->election_ms);
    if (timing->interval_ms < TIMING_INTERVAL_MIN_MS || timing->interval_ms > TIMING_INTERVAL_MAX_MS) {
        snprintf(ret_why, TIMING_ERROR_SIZE, "interval is %ums: expected %ums to %ums", timing->interval_ms,
                 TIMING_INTERVAL_MIN_MS, TIMING_INTERVAL_MAX_MS);
    } else if (longest_ms > TIMING_MAX_MS) {
        snprintf(ret_why, TIMING_ERROR_SIZE, "%ums is too long: expected at most 10 minutes", longest_ms);
    } else if (timing->suspect_ms < 2 * timing->interval_ms) {
        snprintf(ret_why, TIMING_ERROR_SIZE,
                 "suspect is %ums: expected at least 2 intervals (%ums), so that one lost heartbeat does not "
                 "cause a failover",
                 timing->suspect_ms, 2 * timing->interval_ms);
    } else if (timing->promise_ms < timing->suspect_ms + timing->interval_ms) {
        snprintf(ret_why, TIMING_ERROR_SIZE, "promise is %ums: expected at least suspect + interval (%ums)",
                 timing->promise_ms, timing->suspect_ms + timing->interval_ms);
    } else if (timing->margin_ms < 1 || timing->margin_ms > (timing->promise_ms - 1) / 2) {
        snprintf(ret_why, TIMING_ERROR_SIZE,
                 "margin is %ums: expected at least 1ms and less than half of promise (%ums)",
                 timing->margin_ms, timing->promise_ms);
    } else if (timing->election_ms <= timing->suspect_ms) {
        snprintf(ret_why, TIMING_ERROR_SIZE, "election is %ums: expected more than suspect (%ums)",
                 timing->election_ms, timing->suspect_ms);
    } else {
        ret_why[0] = '\0';
    }
    return ret_why[0] == '\0';
}

bool timing_equal(const struct timing *a, const struct timing *b)
{
    return a->interval_ms == b->interval_ms && a->suspect_ms == b->suspect_ms &&
           a->promise_ms == b->promise_ms && a->margin_ms == b->margin_ms && a->election_ms == b->election_ms;
}

struct timing timing_merge_conservatively(const struct timing *a, const struct timing *b)
{
    return (struct timing){
        .interval_ms = MIN(a->interval_ms, b->interval_ms),
        .suspect_ms = MAX(a->suspect_ms, b->suspect_ms),
        .promise_ms = MAX(a->promise_ms, b->promise_ms),
        .margin_ms = MAX(a->margin_ms, b->margin_ms),
        .election_ms = MAX(a->election_ms, b->election_ms),
    };
}

struct timing timing_get_effective(const struct table *table)
{
    return table->timing_change.open ? table->timing_change.lenient : table->timing;
}

bool settings_equal(const struct settings *a, const struct settings *b)
{
    if (a->range.fastest_ms != b->range.fastest_ms || a->range.slowest_ms != b->range.slowest_ms) {
        return false;
    }
    /* With `timing: auto`, the current timing follows from the bounds, so that timing is not compared. */
    if (!timing_is_auto(a) && !timing_equal(&a->timing, &b->timing)) {
        return false;
    }
    FOR_FIRST(attribute, SETTING_ATTRIBUTES, SETTING_ATTRIBUTES_N) {
        if (attribute_get_number(attribute, a) != attribute_get_number(attribute, b)) {
            return false;
        }
    }
    if (!retired_values_equal(&a->retired, &b->retired)) {
        return false;
    }
    return streq(a->arbiter, b->arbiter) && streq(a->bgp_communities, b->bgp_communities);
}

/* ---------------------------------------------------------------- A lease for each node */

bool timing_is_per_node(const struct table *table)
{
    return timing_is_auto(&table->settings) && table->format >= LEASE_REQUEST_FORMAT;
}

const struct timing *timing_get_base(const struct table *table)
{
    const struct timing_range *range = &table->settings.range;
    uint32_t interval_ms = range->fastest_ms;

    if (!timing_is_per_node(table)) {
        /* No node could request a longer lease, so the cluster keeps its step as far as the bounds allow. */
        interval_ms = MAX(interval_ms, MIN(table->timing.interval_ms, range->slowest_ms));
    }
    return &STEPS[timing_find_step_for_interval(interval_ms)];
}

static uint32_t get_slowest_promise_ms(const struct table *table)
{
    return STEPS[timing_find_step_for_interval(table->settings.range.slowest_ms)].promise_ms;
}

uint32_t timing_get_ceiling_ms(const struct table *table)
{
    return timing_is_per_node(table) ? get_slowest_promise_ms(table) : 0;
}

uint32_t timing_get_restart_ms(const struct table *table)
{
    return MAX(timing_get_ceiling_ms(table), TIMING_RESTART_MS);
}

uint32_t timing_get_longest_promise_ms(const struct table *table)
{
    uint32_t ceiling_ms = MAX(timing_get_ceiling_ms(table), table->timing_change.ceiling_ms);

    return MAX(timing_get_effective(table).promise_ms, ceiling_ms);
}

uint32_t timing_get_shortest_timeout_ms(const struct table *table)
{
    bool has_short_leases = timing_is_per_node(table) && table->settings.min_lease != MIN_LEASE_TIMING &&
                            timing_equal(&table->timing, &STEPS[STEP_FAST]);

    return has_short_leases ? SHORT_TIMEOUT_MS : table->timing.suspect_ms;
}

bool timing_needs_patient_lease(const struct table *table, int node)
{
    bool is_owner = false;
    bool has_exclusive_vips = false;

    if (table->settings.min_lease != MIN_LEASE_PATIENT) {
        return false;
    }
    FOR_VIPS(slot, vip, table) {
        bool is_exclusive = vip->settings.enabled && !stateless_applies_to_vip(table, vip);

        if (is_exclusive && vip->owner == node) {
            return true;
        }
        is_owner |= vip->owner == node;
        has_exclusive_vips |= is_exclusive;
    }
    /* A node without VIPs may get one at any moment. In a pair, each lease depends on the other node. */
    return has_exclusive_vips && (!is_owner || __builtin_popcountll(table->voters) < 3);
}

bool timing_allows_relaxed_heartbeats(const struct table *table)
{
    if (!timing_is_auto(&table->settings) || table->settings.min_lease != MIN_LEASE_PATIENT ||
        !timing_equal(&table->timing, &STEPS[STEP_FAST])) {
        return false;
    }
    return !table->timing_change.open && get_slowest_promise_ms(table) >= STEPS[STEP_DEFAULT].promise_ms;
}

/* Returns the timeout whose promise is that of `timing.slowest`. */
static uint32_t get_longest_timeout_ms(const struct table *table)
{
    const struct timing *base = &table->timing;
    uint32_t room_ms = MAX(get_slowest_promise_ms(table), base->promise_ms) - base->promise_ms;

    return base->suspect_ms + room_ms * DRIFT_DIVISOR / (DRIFT_DIVISOR + 1);
}

bool timing_allows_slow_lease(const struct table *table)
{
    return table->format >= WATCH_FORMAT && get_longest_timeout_ms(table) >= TIMING_SLOW_TIMEOUT_MS;
}

uint32_t timing_grant_timeout_ms(const struct table *table, uint32_t requested_ms)
{
    if (requested_ms == 0 || !timing_is_per_node(table)) {
        return table->timing.suspect_ms;
    }
    if (requested_ms <= table->timing.suspect_ms) {
        return MAX(requested_ms, timing_get_shortest_timeout_ms(table));
    }
    return MIN(requested_ms, get_longest_timeout_ms(table));
}

uint32_t timing_get_promise_for_timeout_ms(const struct table *table, uint32_t timeout_ms)
{
    const struct timing *base = &table->timing;

    if (timeout_ms < base->suspect_ms) {
        /* Voters ack such a node at once, so its lease needs no time for an ack that waits (voter.c). */
        return timeout_ms + base->interval_ms / 2;
    }
    uint32_t extra_ms = timeout_ms - base->suspect_ms;
    return base->promise_ms + extra_ms + extra_ms / DRIFT_DIVISOR;
}

bool timing_can_bridge(const struct table *table, uint32_t delay_ms)
{
    return delay_ms <= get_longest_timeout_ms(table) - table->timing.interval_ms;
}

bool timing_is_pause(const struct table *table, uint32_t delay_ms)
{
    return delay_ms > timing_get_shortest_timeout_ms(table) * 9 / 10 - table->timing.interval_ms;
}

uint32_t timing_get_raft_election_ms(const struct table *table)
{
    uint32_t election_ms = timing_get_effective(table).election_ms;

    /* An election must succeed on any network for which nodes can request their leases. */
    uint32_t least_ms = MIN(timing_get_ceiling_ms(table), STEPS[STEP_DEFAULT].election_ms);
    return MAX(election_ms, least_ms);
}
