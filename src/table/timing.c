#include "base/buffer.h"
#include "table/timing.h"

#include "table/attribute.h"

/* lease = promise * 0.99 / 1.01 - margin: about 120 ms, 500 ms and 2.9 s with the profiles. */
static const struct timing STEPS[TIMING_STEPS_N] = {
    {.interval_ms = 5, .suspect_ms = 20, .promise_ms = 32, .margin_ms = 1, .election_ms = 40},
    {.interval_ms = 10, .suspect_ms = 40, .promise_ms = 63, .margin_ms = 2, .election_ms = 75},
    {.interval_ms = 20, .suspect_ms = 80, .promise_ms = 125, .margin_ms = 3, .election_ms = 150},
    {.interval_ms = 50, .suspect_ms = 200, .promise_ms = 260, .margin_ms = 4, .election_ms = 300},
    {.interval_ms = 100, .suspect_ms = 400, .promise_ms = 515, .margin_ms = 5, .election_ms = 600},
    {.interval_ms = 200, .suspect_ms = 800, .promise_ms = 1050, .margin_ms = 10, .election_ms = 1200},
    {.interval_ms = 500, .suspect_ms = 2000, .promise_ms = 3000, .margin_ms = 20, .election_ms = 3000},
};
static const char *const STEP_NAMES[TIMING_STEPS_N] = {"5ms", "10ms", "fast", "50ms", "default", "200ms", "wan"};
#define STEP_FAST 2
#define STEP_WAN 6
static const struct timing *const TIMINGS[TIMING_PROFILES_N] = {&STEPS[STEP_FAST], &STEPS[4], &STEPS[STEP_WAN]};
const char *const TIMING_PROFILES[TIMING_PROFILES_N] = {"fast", "default", "wan"};

const struct timing *timing_step(int step)
{
    return &STEPS[step];
}

int timing_step_of(uint32_t interval_ms)
{
    int step = 0;
    while (step < TIMING_STEPS_N - 1 && STEPS[step].interval_ms < interval_ms) {
        step++;
    }
    return step;
}

uint32_t timing_step_named(const char *name)
{
    for (int i = 0; i < TIMING_STEPS_N; i++) {
        if (streq(name, STEP_NAMES[i]) || streq(name, PHRASE("%ums", STEPS[i].interval_ms))) {
            return STEPS[i].interval_ms;
        }
    }
    return 0;
}

const char *timing_step_name(uint32_t interval_ms)
{
    return STEP_NAMES[timing_step_of(interval_ms)];
}

bool timing_is_auto(const struct settings *settings)
{
    return settings->range.slowest_ms != 0;
}

struct timing_range timing_range_default(void)
{
    return (struct timing_range){STEPS[STEP_FAST].interval_ms, STEPS[STEP_WAN].interval_ms};
}

bool timing_range_is_possible(const struct timing_range *range, char ret_why[192])
{
    bool steps = STEPS[timing_step_of(range->fastest_ms)].interval_ms == range->fastest_ms &&
                 STEPS[timing_step_of(range->slowest_ms)].interval_ms == range->slowest_ms;

    ret_why[0] = '\0';
    if (range->fastest_ms == 0 && range->slowest_ms == 0) {
        return true;
    }
    if (!steps) {
        snprintf(ret_why, 192, "fastest and slowest are expected to be " TIMING_STEP_NAMES);
    } else if (range->fastest_ms > range->slowest_ms) {
        snprintf(ret_why, 192, "fastest is %s, slowest is %s: expected the fastest to be no slower than the slowest",
                 timing_step_name(range->fastest_ms), timing_step_name(range->slowest_ms));
    }
    return ret_why[0] == '\0';
}

/* A node is missed after `suspect`, of which one interval passes anyway. */
uint32_t timing_limit_ms(const struct timing *timing)
{
    return timing->suspect_ms - timing->interval_ms;
}

uint32_t timing_bears_ms(const struct timing *timing)
{
    return timing_limit_ms(timing) / 2;
}

const struct timing *timing_profile(const char *name)
{
    for (int i = 0; i < TIMING_PROFILES_N; i++) {
        if (streq(TIMING_PROFILES[i], name)) {
            return TIMINGS[i];
        }
    }
    return NULL;
}

void timing_text(const struct timing *timing, char ret[TIMING_TEXT_SIZE])
{
    for (int i = 0; i < TIMING_PROFILES_N; i++) {
        if (timing_equal(timing, TIMINGS[i])) {
            snprintf(ret, TIMING_TEXT_SIZE, "%s", TIMING_PROFILES[i]);
            return;
        }
    }
    snprintf(ret, TIMING_TEXT_SIZE, "interval %ums, suspect %ums, promise %ums", timing->interval_ms, timing->suspect_ms,
             timing->promise_ms);
}

static uint32_t longer(uint32_t a, uint32_t b)
{
    return MAX(a, b);
}

bool timing_is_possible(const struct timing *t, char ret_why[192])
{
    uint32_t longest = longer(longer(t->suspect_ms, t->promise_ms), t->election_ms);

    if (t->interval_ms < TIMING_INTERVAL_MIN_MS || t->interval_ms > TIMING_INTERVAL_MAX_MS) {
        snprintf(ret_why, 192, "interval is %ums: expected %ums to %ums", t->interval_ms, TIMING_INTERVAL_MIN_MS, TIMING_INTERVAL_MAX_MS);
    } else if (longest > TIMING_MAX_MS) {
        snprintf(ret_why, 192, "%ums is too long: expected at most 10 minutes", longest);
    } else if (t->suspect_ms < 2 * t->interval_ms) {
        snprintf(ret_why, 192, "suspect is %ums: expected at least 2 intervals (%ums), so that one lost heartbeat fences nobody",
                 t->suspect_ms, 2 * t->interval_ms);
    } else if (t->promise_ms < t->suspect_ms + t->interval_ms) {
        snprintf(ret_why, 192, "promise is %ums: expected at least suspect + interval (%ums)", t->promise_ms, t->suspect_ms + t->interval_ms);
    } else if (t->margin_ms < 1 || t->margin_ms > (t->promise_ms - 1) / 2) {
        snprintf(ret_why, 192, "margin is %ums: expected at least 1ms and less than half of promise (%ums)", t->margin_ms, t->promise_ms);
    } else if (t->election_ms <= t->suspect_ms) {
        snprintf(ret_why, 192, "election is %ums: expected more than suspect (%ums)", t->election_ms, t->suspect_ms);
    } else {
        ret_why[0] = '\0';
    }
    return ret_why[0] == '\0';
}

bool timing_equal(const struct timing *a, const struct timing *b)
{
    return a->interval_ms == b->interval_ms && a->suspect_ms == b->suspect_ms && a->promise_ms == b->promise_ms &&
           a->margin_ms == b->margin_ms && a->election_ms == b->election_ms;
}

struct timing timing_lenient(const struct timing *a, const struct timing *b)
{
    return (struct timing){
        .interval_ms = MIN(a->interval_ms, b->interval_ms),
        .suspect_ms = longer(a->suspect_ms, b->suspect_ms),
        .promise_ms = longer(a->promise_ms, b->promise_ms),
        .margin_ms = longer(a->margin_ms, b->margin_ms),
        .election_ms = longer(a->election_ms, b->election_ms),
    };
}

struct timing timing_in_transit(const struct table *table)
{
    return table->timing_change.open ? table->timing_change.lenient : table->timing;
}

bool settings_equal(const struct settings *a, const struct settings *b)
{
    bool same = a->range.fastest_ms == b->range.fastest_ms && a->range.slowest_ms == b->range.slowest_ms &&
                (timing_is_auto(a) || timing_equal(&a->timing, &b->timing));

    FOR_FIRST(setting_attribute, SETTING_ATTRIBUTES, SETTING_ATTRIBUTES_N) {
        same &= attribute_number(setting_attribute, a) == attribute_number(setting_attribute, b);
    }
    return same;
}
