/*
 * Reports the cluster's timing, which is its profile of heartbeat and lease times, and the measured delays
 * of nodes that determine it (docs/design/auto-timing.md).
 */

#include "api/cluster/timing.h"

#include "api/problems/finding.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/row_cause.h"
#include "ownership/core.h"
#include "table/attribute/attribute.h"
#include "table/timing.h"
#include "wire/value.h"

/*
 * A node's delays are reported as a problem only if this many occur within a minute, because a single delay
 * may be chance.
 */
#define PROBLEM_DELAYS_MIN 3

/* Returns a message like "node c stalled for 230 ms", followed by `suffix`. */
static const char *describe_delay(const struct api_call *call, const struct delay *delay, const char *suffix)
{
    const char *node = api_get_node_name(call->table, delay->node);

    switch (delay->cause) {
    case DELAY_LOOP:
        return api_format(call, "node %s stalled for %u ms%s", node, delay->ms, suffix);
    case DELAY_SILENCE:
        return api_format(call, "node %s sent no heartbeat for %u ms%s", node, delay->ms, suffix);
    case DELAY_NETWORK:
    case DELAY_NONE:
        break;
    }
    return api_format(call, "node %s waited %u ms for replies from other nodes%s", node, delay->ms, suffix);
}

/*
 * Returns the measured delay that keeps the automatic timing slow. That is the longest pause of a node in
 * the last PAUSE_MEMORY_DAYS if there was one, and otherwise the delay that made the leader choose a slower
 * timing.
 */
static struct delay get_limiting_delay(const struct api_call *call)
{
    struct delay pause = core_get_longest_pause(call->core, call->now);

    if (pause.cause != DELAY_NONE && call->table->tuned.delay.cause != DELAY_NONE) {
        return pause;
    }
    return call->table->tuned.delay;
}

/* Returns a message that explains why the leader has chosen the current timing, and stores its cause. */
static const char *explain_automatic_timing(const struct api_call *call, enum timing_cause *ret_cause)
{
    const struct table *table = call->table;
    const struct tuned *tuned = &table->tuned;
    struct delay delay;

    core_get_longest_delay(call->core, call->now, &delay);
    struct delay pause = core_get_longest_pause(call->core, call->now);
    if (pause.cause != DELAY_NONE && tuned->delay.cause != DELAY_NONE) {
        *ret_cause = TIMING_CAUSE_SLOWED_BY_PAUSE;
        return describe_delay(call, &pause,
                              api_format(call, ", so heartbeats stay slower for %d days", PAUSE_MEMORY_DAYS));
    }
    if (tuned->delay.cause != DELAY_NONE) {
        *ret_cause = TIMING_CAUSE_SLOWED_BY_DELAY;
        return describe_delay(call, &tuned->delay, ", so heartbeats were slowed");
    }
    if (pause.cause != DELAY_NONE) {
        *ret_cause = TIMING_CAUSE_RECENT_PAUSE;
        return describe_delay(call, &pause, api_format(call, " within the last %d days", PAUSE_MEMORY_DAYS));
    }
    if (table->timing.interval_ms <= table->settings.range.fastest_ms) {
        *ret_cause = TIMING_CAUSE_FASTEST_ALLOWED;
        return api_format(
            call, "this is the fastest allowed timing, and the longest delay in the last minute was %u ms",
            delay.ms);
    }
    if (delay.cause != DELAY_NONE &&
        delay.ms > timing_get_safe_delay_ms(
                       timing_get_step(timing_find_step_for_interval(table->timing.interval_ms) - 1))) {
        *ret_cause = TIMING_CAUSE_DELAY_TOO_LONG;
        return describe_delay(call, &delay, ", which is too long for a faster timing");
    }
    *ret_cause = TIMING_CAUSE_SPEEDING_UP;
    return "heartbeats will speed up if the delays stay low";
}

/* Returns the name of the node that keeps the automatic timing from being faster, or NULL if no node does. */
static const char *get_limiting_node_name(const struct api_call *call)
{
    const struct table *table = call->table;

    if (!timing_is_auto(&table->settings) || table->tuned.delay.cause == DELAY_NONE) {
        return NULL;
    }

    return api_get_node_name(table, get_limiting_delay(call).node);
}

const char *api_describe_timing_slowdown(const struct api_call *call, int node)
{
    struct delay delay = get_limiting_delay(call);

    if (get_limiting_node_name(call) == NULL || delay.node != node) {
        return NULL;
    }
    return describe_delay(call, &delay, ", so the cluster's heartbeats were slowed");
}

void api_add_timing_finding(const struct api_call *call)
{
    const struct table *table = call->table;
    bool is_auto = timing_is_auto(&table->settings);
    struct delay delay;
    char timing[TIMING_TEXT_SIZE];

    core_get_longest_delay(call->core, call->now, &delay);
    timing_format(&table->timing, timing);

    /*
     * The delays may have been counted while a faster timing was in force. They matter only if they also
     * exceed what the current timing tolerates.
     */
    bool too_long = delay.ms > timing_get_max_tolerated_delay_ms(&table->timing);
    bool can_slow_down = is_auto && table->timing.interval_ms < table->settings.range.slowest_ms;
    if (delay.times >= PROBLEM_DELAYS_MIN && too_long && !can_slow_down) {
        api_add_problem(
            call, "timing", PROBLEM_TIMING_TOO_FAST,
            "reduce the load on that host, or let vipd choose a slower timing with vipctl settings set "
            "timing=auto",
            "%s, and was late %u times within a minute: the timing (%s) is too fast for this host",
            describe_delay(call, &delay, ""), delay.times, timing);
    } else if (is_auto) {
        enum timing_cause cause;

        api_add_ok_finding(call, "timing", "the timing is auto, now %s: %s", timing,
                           explain_automatic_timing(call, &cause));
    } else {
        api_add_ok_finding(call, "timing", "the hosts are fast enough for the timing (%s)", timing);
    }
}

/*
 * Adds to `result` the progress of a change of the heartbeat and lease times. Leases that were promised
 * under the old times stay valid until every node knows the new times.
 */
static void put_timing_change(const struct api_call *call, struct value *result)
{
    uint64_t unaware_nodes = core_get_nodes_on_old_timing(call->core);
    const char *why = "all nodes use the new timing; waiting for older leases to expire";
    enum timing_cause cause = TIMING_CAUSE_AWAITING_LEASES;

    if (unaware_nodes != 0) {
        int first = __builtin_ctzll(unaware_nodes);

        cause = TIMING_CAUSE_AWAITING_NODES;
        why = api_format(
            call, "waiting for node %s%s to receive the new timing%s", api_get_node_name(call->table, first),
            unaware_nodes != 1ull << first ? " and others" : "",
            api_get_node_state(call->view, first) == NODE_STATE_DOWN ? ": start it, or remove it" : "");
    }
    value_fill(call->arena, result, "timing_change %p",
               value_row(call->arena, "awaits %p, why %s, cause %s", api_list_node_names(call, unaware_nodes),
                         why, api_timing_cause_to_string(cause)));
}

void api_put_timing(const struct api_call *call, struct value *result)
{
    const struct table *table = call->table;
    struct value *timing = value_map(call->arena);
    char name[TIMING_TEXT_SIZE];

    timing_format(&table->timing, name);
    if (timing_find_profile(name) != NULL) {
        value_fill(call->arena, timing, "profile %s", name);
    }
    if (timing_is_auto(&table->settings)) {
        enum timing_cause cause;
        const char *why = explain_automatic_timing(call, &cause);

        value_fill(call->arena, timing,
                   "mode %s, now %s, fastest %s, slowest %s, limited_by %s?, why %s, cause %s", "auto",
                   timing_get_step_name(table->timing.interval_ms),
                   timing_get_step_name(table->settings.range.fastest_ms),
                   timing_get_step_name(table->settings.range.slowest_ms), get_limiting_node_name(call), why,
                   api_timing_cause_to_string(cause));
    }
    FOR_ALL(attribute, TIMING_ATTRIBUTES) {
        api_put_attribute(call, timing, attribute, &table->timing);
    }
    value_fill(call->arena, result, "timing %p", timing);
    if (table->timing_change.open && !table->timing_change.is_for_restart) {
        put_timing_change(call, result);
    }
}
