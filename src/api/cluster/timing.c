/* The timing: how it is changed, and what is said of it. */

#include "api/cluster/timing.h"

#include "api/problems/finding.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "ownership/core.h"
#include "table/attribute.h"
#include "table/timing.h"
#include "wire/value.h"

/* "node c stood still for 230 ms" */
static const char *delay_text(const struct api_call *call, const struct delay *delay, const char *more)
{
    return api_format(call,
                      delay->cause == DELAY_LOOP      ? "node %s stood still for %u ms%s"
                      : delay->cause == DELAY_SILENCE ? "node %s was silent for %u ms%s"
                                                      : "node %s waited %u ms for the answers of others%s",
                      api_get_node_name(call->table, delay->node), delay->ms, more);
}

/* Returns the delay that keeps the timing slow: a pause that is remembered, or else the one for which it was slowed down. */
static struct delay limiting_delay(const struct api_call *call)
{
    struct delay pause = core_pause(call->core, call->now);

    if (pause.cause != DELAY_NONE && call->table->tuned.delay.cause != DELAY_NONE) {
        return pause;
    }
    return call->table->tuned.delay;
}

/* Why the timing that the leader chose is what it is. */
static const char *why_timing(const struct api_call *call)
{
    const struct table *table = call->table;
    const struct tuned *tuned = &table->tuned;
    struct delay delay;

    core_delay(call->core, call->now, &delay);
    struct delay pause = core_pause(call->core, call->now);
    if (pause.cause != DELAY_NONE && tuned->delay.cause != DELAY_NONE) {
        return delay_text(call, &pause, api_format(call, ", for which it stays slow for %d days", PAUSE_MEMORY_DAYS));
    }
    if (tuned->delay.cause != DELAY_NONE) {
        return delay_text(call, &tuned->delay, ", for which it was slowed down");
    }
    if (pause.cause != DELAY_NONE) {
        return delay_text(call, &pause, api_format(call, " within the last %d days", PAUSE_MEMORY_DAYS));
    }
    if (table->timing.interval_ms <= table->settings.range.fastest_ms) {
        return api_format(call, "it is as fast as it may be, and no node was late by more than %u ms within a minute", delay.ms);
    }
    if (delay.cause != DELAY_NONE && delay.ms > timing_bears_ms(timing_step(timing_step_of(table->timing.interval_ms) - 1))) {
        return delay_text(call, &delay, ", too long for a faster one");
    }
    return "no delay speaks against a faster one, which follows when that has lasted";
}

/* The node that keeps the timing from being faster; NULL: none does. */
static const char *limited_by(const struct api_call *call)
{
    const struct table *table = call->table;
    bool any = timing_is_auto(&table->settings) && table->tuned.delay.cause != DELAY_NONE;

    return any ? api_get_node_name(table, limiting_delay(call).node) : NULL;
}

const char *api_describe_timing_slowdown(const struct api_call *call, int node)
{
    struct delay delay = limiting_delay(call);

    if (limited_by(call) == NULL || delay.node != node) {
        return NULL;
    }
    return delay_text(call, &delay, ": the cluster's timing was slowed down for it");
}

#define STRAINED 3 /* times within a minute: once is an accident */

/* What the hosts and their network do not bear of the timing in force is a problem where the cluster cannot choose a slower one. */
void api_add_timing_finding(const struct api_call *call)
{
    const struct table *table = call->table;
    bool is_auto = timing_is_auto(&table->settings);
    struct delay delay;
    char text[TIMING_TEXT_SIZE];

    core_delay(call->core, call->now, &delay);
    timing_text(&table->timing, text);
    bool too_long = delay.ms > timing_limit_ms(&table->timing); /* they may have been counted with a faster one */
    if (delay.times >= STRAINED && too_long && !(is_auto && table->timing.interval_ms < table->settings.range.slowest_ms)) {
        api_add_problem(call, "timing", "look at what else keeps that host busy; vipctl settings set timing=auto chooses one that these hosts bear",
                        "%s, and was late %u times within a minute: the timing is too fast for that (%s)", delay_text(call, &delay, ""), delay.times, text);
    } else if (is_auto) {
        api_add_ok_finding(call, "timing", "the timing is auto, now %s: %s", text, why_timing(call));
    } else {
        api_add_ok_finding(call, "timing", "these hosts bear the timing (%s)", text);
    }
}

/* The new timing is in force. Until everybody knows of it, what was promised by an earlier one counts, too. */
static void put_change(const struct api_call *call, struct value *result)
{
    uint64_t unaware = core_timing_awaits(call->core);
    const char *why = "every node uses it; leases that began before it still end";

    if (unaware != 0) {
        int first = __builtin_ctzll(unaware);

        why = api_format(call, "node %s%s has yet to hear of it%s", api_get_node_name(call->table, first), unaware != 1ull << first ? " and others" : "",
                         api_get_node_state(call->view, first) == NODE_STATE_DOWN ? ": start it, or remove it" : "");
    }
    value_fill(call->arena, result, "timing_change %p", value_row(call->arena, "awaits %p, why %s", api_list_node_names(call, unaware), why));
}

void api_put_timing(const struct api_call *call, struct value *result)
{
    const struct table *table = call->table;
    struct value *timing = value_map(call->arena);
    char text[TIMING_TEXT_SIZE];

    timing_text(&table->timing, text);
    if (timing_profile(text) != NULL) {
        value_fill(call->arena, timing, "profile %s", text);
    }
    if (timing_is_auto(&table->settings)) {
        value_fill(call->arena, timing, "mode %s, now %s, fastest %s, slowest %s, limited_by %s?, why %s", "auto",
                   timing_step_name(table->timing.interval_ms), timing_step_name(table->settings.range.fastest_ms),
                   timing_step_name(table->settings.range.slowest_ms), limited_by(call), why_timing(call));
    }
    FOR_ALL(row, TIMING_ATTRIBUTES) {
        api_put_attribute(call, timing, row, &table->timing);
    }
    value_fill(call->arena, result, "timing %p", timing);
    if (table->timing_change.open && !table->timing_change.is_for_restart) {
        put_change(call, result);
    }
}
