/* The timing of the node's file: profiles, durations, and the rules that keep a lease shorter than a promise. */

#include <string.h>

#include "table/attribute/type.h"
#include "table/timing.h"

#define INTERVAL_MIN_MS 5 /* ranges: struct timing in table/table.h */
#define INTERVAL_MAX_MS 60000

/* The rules between the durations. Each is told at the value that breaks it, or at the map where that is the profile's.
 */
static int check_timing(struct config_reader *reader, const struct document_node *map,
    const struct document_node *values[TIMING_ATTRIBUTES_N], const struct timing *timing)
{
    const struct timing *t = timing;
    const struct document_node *at[TIMING_ATTRIBUTES_N];

    for (int i = 0; i < TIMING_ATTRIBUTES_N; i++) {
        at[i] = values[i] != NULL ? values[i] : map;
    }
    if (t->interval_ms < INTERVAL_MIN_MS || t->interval_ms > INTERVAL_MAX_MS) {
        return config_refuse(reader, at[TIMING_INTERVAL], "interval is %ums: expected %ums to %ums", t->interval_ms,
            INTERVAL_MIN_MS, INTERVAL_MAX_MS);
    }
    if (t->suspect_ms < 2 * t->interval_ms) {
        return config_refuse(reader, at[TIMING_SUSPECT],
            "suspect is %ums: expected at least 2 intervals (%ums), so that one lost heartbeat does not cause a failover",
            t->suspect_ms, 2 * t->interval_ms);
    }
    if (t->promise_ms < t->suspect_ms + t->interval_ms) {
        return config_refuse(reader, at[TIMING_PROMISE],
            "promise is %ums: expected at least suspect + interval (%ums), so that a lease does not expire before the heartbeat timeout",
            t->promise_ms, t->suspect_ms + t->interval_ms);
    }
    if (t->margin_ms < 1 || t->margin_ms > (t->promise_ms - 1) / 2) {
        return config_refuse(reader, at[TIMING_MARGIN], "margin is %ums: expected at least 1ms and less than half of promise "
            "(%ums)", t->margin_ms, t->promise_ms);
    }
    if (t->election_ms <= t->suspect_ms) {
        return config_refuse(reader, at[TIMING_ELECTION],
            "election is %ums: expected more than suspect (%ums)", t->election_ms,
            t->suspect_ms);
    }
    return 0;
}

/* uint32_t, the interval of a step */
static int parse_bound(struct config_reader *reader, const struct document_node *value, void *field)
{
    uint32_t interval_ms = timing_parse_step_name(value->text);

    if (interval_ms == 0) {
        return config_refuse(reader, value, "\"%.40s\" is not a step of the automatic timing: expected " TIMING_STEP_NAMES, value->text);
    }
    *(uint32_t *)field = interval_ms;
    return 0;
}

/* const char *, of a map whose other keys change it */
static int parse_profile(struct config_reader *reader, const struct document_node *value, void *field)
{
    static const char *const words[TIMING_PROFILES_N + 1] = {"fast", "default", "wan", "auto"};

    if (timing_find_profile(value->text) == NULL && !streq(value->text, "auto")) {
        return config_refuse_word(reader, value, "a timing profile", words, TIMING_PROFILES_N + 1);
    }
    *(const char **)field = value->text;
    return 0;
}

static const struct document_node *find(const struct document_node *map, const char *key)
{
    const struct document_node *value = map->kind == DOCUMENT_MAP ? map->first : NULL;

    while (value != NULL && !config_key_is(key, value->key->text)) {
        value = value->next;
    }
    return value;
}

struct wanted
{
    struct timing times; /* first: its rows count from here */
    const char *profile; /* "": none is named */
    struct timing_range steps;
};

static const struct config_key PROFILE_KEY = {"profile", CONFIG_SCALAR, false, parse_profile, offsetof(struct wanted, profile), "fast, default, wan or auto", "", NULL};

/* Reads the bounds of a timing that the cluster chooses itself into wanted->steps. */
static int read_automatic_timing(struct config_reader *reader, const struct document_node *value, struct wanted *wanted)
{
    const struct config_key keys[] = {
        {"fastest", CONFIG_SCALAR, false, parse_bound, offsetof(struct wanted, steps.fastest_ms), TIMING_STEP_NAMES, "the fastest timing that auto may choose", NULL},
        {"slowest", CONFIG_SCALAR, false, parse_bound, offsetof(struct wanted, steps.slowest_ms), TIMING_STEP_NAMES, "the slowest timing that auto may choose", NULL},
        PROFILE_KEY,
    };
    char why[192];

    for (int i = 0; i < TIMING_ATTRIBUTES_N; i++) {
        const struct document_node *by_hand = find(value, TIMING_ATTRIBUTES[i].name);

        if (by_hand != NULL) {
            return config_refuse(reader, by_hand, "%s cannot be set together with automatic timing: expected either fixed durations or auto", TIMING_ATTRIBUTES[i].name);
        }
    }
    if (value->kind == DOCUMENT_MAP) {
        int err = config_read_map(reader, value, keys, countof(keys), wanted, NULL);
        if (err != 0) {
            return err;
        }
    }
    if (!timing_range_is_valid(&wanted->steps, why)) {
        return config_refuse(reader, value, "%s", why);
    }
    return 0;
}

/* Reads a fixed timing into wanted->times: the durations of the profile, overridden by those in the map. */
static int read_fixed_timing(struct config_reader *reader, const struct document_node *value, struct wanted *wanted)
{
    const struct document_node *values[TIMING_ATTRIBUTES_N + 1];
    struct config_key keys[TIMING_ATTRIBUTES_N + 1];

    if (wanted->profile[0] != '\0') {
        wanted->times = *timing_find_profile(wanted->profile);
    }
    if (value->kind != DOCUMENT_MAP) {
        return 0;
    }
    int n = cluster_keys(TIMING_ATTRIBUTES, TIMING_ATTRIBUTES_N, keys);
    keys[n++] = PROFILE_KEY;
    int err = config_read_map(reader, value, keys, n, wanted, values);
    if (err != 0) {
        return err;
    }
    return check_timing(reader, value, values, &wanted->times);
}

int config_parse_chosen_timing(struct config_reader *reader, const struct document_node *value, struct timing *timing, struct timing_range *range)
{
    const struct document_node *name = value->kind == DOCUMENT_SCALAR ? value : find(value, "profile");
    struct wanted wanted = {.times = *timing_find_profile("default"), .profile = "", .steps = timing_range_default()};
    int err;

    /* A request changes the current timing. In a file, a value that is left out is the default. */
    if (config_is_request(reader)) {
        wanted.times = *timing;
        if (range->slowest_ms != 0) {
            wanted.steps = *range;
        }
    }
    if (name != NULL) {
        err = cluster_read_scalar(reader, name, PROFILE_KEY.expects);
        if (err != 0) {
            return err;
        }
        err = parse_profile(reader, name, &wanted.profile);
        if (err != 0) {
            return err;
        }
    }
    bool has_bounds = find(value, "fastest") != NULL || find(value, "slowest") != NULL;
    if (streq(wanted.profile, "auto") || (name == NULL && has_bounds)) {
        err = read_automatic_timing(reader, value, &wanted);
        if (err != 0) {
            return err;
        }
        *range = wanted.steps;
        return 0;
    }
    err = read_fixed_timing(reader, value, &wanted);
    if (err != 0) {
        return err;
    }
    *timing = wanted.times;
    *range = (struct timing_range){0, 0};
    return 0;
}
