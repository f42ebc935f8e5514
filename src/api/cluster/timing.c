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
#include "ownership/standing/standing.h"
#include "table/attribute/attribute.h"
#include "table/vip/stateless.h"
#include "table/timing.h"
#include "wire/value.h"

/*
 * A node's delays are reported as a problem only if this many occur within a minute, because a single delay
 * may be chance.
 */
#define PROBLEM_DELAYS_MIN 3
/* The rounds of probes before and after the wait of rule P5 take about this long. */
#define GATEWAY_PROBING_MS 300
/* Without a quorum, the next node takes a stateless VIP about this long after the end of the owner's lease.
 */
#define LINK_DECISION_MS 950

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

static bool is_running(const struct api_call *call, int node)
{
    return core_node_lease_ms(call->core, node, call->now) > 0;
}

/* Returns how long a failover from the node takes if none of its VIPs waits for its lease, or else 0. */
static uint32_t get_early_failover_ms(const struct api_call *call, int node)
{
    uint32_t early_ms = core_get_early_failover_ms(call->core, node);

    if (early_ms == 0) {
        return 0;
    }
    FOR_VIPS(slot, vip, call->table) {
        if (vip->owner == node && !(stateless_applies_to_vip(call->table, vip) && vip_is_announced(vip))) {
            return 0;
        }
    }
    return early_ms;
}

static uint32_t get_time_to_replace_ms(const struct api_call *call, int owner)
{
    uint32_t early_ms = get_early_failover_ms(call, owner);

    return early_ms != 0 ? early_ms : core_get_promise_ms(call->core, owner);
}

/* Returns whether the node has a longer lease than it would have without its delays. */
static bool is_slowed(const struct api_call *call, int node)
{
    if (!timing_is_per_node(call->table) || !is_running(call, node)) {
        return false;
    }
    uint32_t longest_ms = timing_grant_timeout_ms(call->table, TIMING_MAX_MS);
    return core_get_limiting_delay(call->core, node).cause != DELAY_NONE &&
           longest_ms > timing_get_shortest_timeout_ms(call->table) && get_early_failover_ms(call, node) == 0;
}

/* Returns the running node that remembers the longest delay, or SLOT_NONE. */
static int find_most_delayed_node(const struct api_call *call)
{
    int found = SLOT_NONE;
    uint32_t longest_ms = 0;

    FOR_EACH_NODE(slot, node, call->table) {
        struct delay delay = core_get_limiting_delay(call->core, slot);

        if (delay.cause != DELAY_NONE && delay.ms > longest_ms && is_running(call, slot)) {
            longest_ms = delay.ms;
            found = slot;
        }
    }
    return found;
}

/* Returns the owner of VIPs whose failover would take longest, or SLOT_NONE if there is no owner. */
static int find_slowest_owner(const struct api_call *call)
{
    uint64_t owners = 0;
    int slowest = SLOT_NONE;

    FOR_VIPS(slot, vip, call->table) {
        if (vip->owner != SLOT_NONE) {
            owners |= 1ull << vip->owner;
        }
    }
    FOR_BITS(node, owners) {
        if (slowest == SLOT_NONE ||
            get_time_to_replace_ms(call, node) > get_time_to_replace_ms(call, slowest)) {
            slowest = node;
        }
    }
    return slowest;
}

/* Returns the promise of an owner. If there is none yet, it returns what the owner of a new VIP would get. */
static uint32_t get_promise_of_owner_ms(const struct api_call *call, int owner)
{
    const struct table *table = call->table;

    if (owner != SLOT_NONE || table->settings.min_lease != MIN_LEASE_PATIENT) {
        return core_get_promise_ms(call->core, owner);
    }
    uint32_t requested_ms = MAX(table->timing.suspect_ms, TIMING_PATIENT_TIMEOUT_MS);
    return timing_get_promise_for_timeout_ms(table, timing_grant_timeout_ms(table, requested_ms));
}

static uint32_t add_wait_for_gateway_ms(const struct table *table, uint32_t promise_ms)
{
    if (pair_get_arbiter_kind(&table->pair) != ARBITER_GATEWAY) {
        return promise_ms;
    }
    return MAX(promise_ms, table->pair.promise_ms) + GATEWAY_PROBING_MS;
}

static bool is_other_holder_running(const struct api_call *call, int lost)
{
    FOR_EACH_NODE(slot, node, call->table) {
        if (slot != lost && !node->witness && is_running(call, slot)) {
            return true;
        }
    }
    return false;
}

/* Returns how long the VIPs of a node that loses power stay down, or 0 if they do not fail over. */
static uint32_t get_expected_failover_ms(const struct api_call *call)
{
    const struct table *table = call->table;
    int owner = find_slowest_owner(call);
    uint32_t promise_ms = get_promise_of_owner_ms(call, owner);

    if (!core_speaks(call->core, call->now)) {
        return 0;
    }
    uint32_t early_ms = get_early_failover_ms(call, owner);
    if (early_ms != 0) {
        return early_ms;
    }
    int lost = owner != SLOT_NONE ? owner : table_node_by_id(table, core_leader(call->core));
    bool has_arbiter = pair_get_arbiter_kind(&table->pair) != ARBITER_NONE;

    if (!has_arbiter && lost != SLOT_NONE &&
        standing_find_survivors(call->core, 1ull << lost, call->now).has_quorum) {
        return promise_ms;
    }
    if (stateless_covers_all_vips(table) && is_other_holder_running(call, lost)) {
        return promise_ms + LINK_DECISION_MS;
    }
    return has_arbiter ? add_wait_for_gateway_ms(table, promise_ms) : 0;
}

/* Returns when a delay happened that the node still remembers, as in "in the last minute". */
static const char *describe_age_of_delay(const struct table *table, int node, const struct delay *delay)
{
    if (!timing_is_pause(table, delay->ms)) {
        return "in the last minute";
    }
    if (table->settings.min_lease == MIN_LEASE_PATIENT && !timing_needs_patient_lease(table, node)) {
        return "recently"; /* Only that node knows whether it keeps a pause for a minute or for days. */
    }
    return "in the last few days";
}

const char *api_describe_timing_slowdown(const struct api_call *call, int node)
{
    if (!is_slowed(call, node)) {
        return NULL;
    }
    struct delay delay = core_get_limiting_delay(call->core, node);
    const char *age = describe_age_of_delay(call->table, node, &delay);

    return describe_delay(
        call, &delay,
        api_format(call, " %s, so a failover from that node takes %u ms", age,
                   add_wait_for_gateway_ms(call->table, core_get_promise_ms(call->core, node))));
}

/* Returns a message that explains the nodes' leases, and stores its cause. */
static const char *explain_automatic_timing(const struct api_call *call, enum timing_cause *ret_cause)
{
    const struct table *table = call->table;
    int node = find_most_delayed_node(call);
    struct delay delay;

    if (node != SLOT_NONE) {
        delay = core_get_limiting_delay(call->core, node);
        bool is_pause = timing_is_pause(table, delay.ms);
        if (is_slowed(call, node)) {
            *ret_cause = is_pause ? TIMING_CAUSE_SLOWED_BY_PAUSE : TIMING_CAUSE_SLOWED_BY_DELAY;
            return api_describe_timing_slowdown(call, node);
        }
        if (is_pause && get_early_failover_ms(call, node) == 0) {
            *ret_cause = TIMING_CAUSE_RECENT_PAUSE;
            return describe_delay(call, &delay,
                                  api_format(call, " %s, but cannot get a longer lease",
                                             describe_age_of_delay(table, node, &delay)));
        }
    }
    if (table->timing.interval_ms > table->settings.range.fastest_ms) {
        *ret_cause = TIMING_CAUSE_SPEEDING_UP;
        return "heartbeats will speed up when all nodes run this version";
    }
    core_get_longest_delay(call->core, call->now, &delay);
    if (delay.cause != DELAY_NONE && !timing_can_bridge(table, delay.ms)) {
        *ret_cause = TIMING_CAUSE_DELAY_TOO_LONG;
        return describe_delay(call, &delay, ", which is too long for any lease that timing.slowest allows");
    }
    node = find_slowest_owner(call);
    if (get_early_failover_ms(call, node) != 0) {
        *ret_cause = TIMING_CAUSE_FASTEST_ALLOWED;
        return "all VIPs are stateless, and fail over without waiting for a lease";
    }
    bool has_longer_lease =
        node != SLOT_NONE && core_get_promise_ms(call->core, node) > table->timing.promise_ms;
    if (has_longer_lease && timing_needs_patient_lease(table, node)) {
        *ret_cause = TIMING_CAUSE_FASTEST_ALLOWED;
        return api_format(
            call,
            "node %s has a longer lease, because a needless move of an exclusive VIP resets its connections",
            api_get_node_name(table, node));
    }
    if (node != SLOT_NONE && core_is_starting(call->core, node)) {
        *ret_cause = TIMING_CAUSE_SPEEDING_UP;
        return api_format(call, "node %s has just started, and is measuring its delays",
                          api_get_node_name(table, node));
    }
    *ret_cause = TIMING_CAUSE_FASTEST_ALLOWED;
    if (has_longer_lease && table->settings.min_lease == MIN_LEASE_AUTO) {
        return api_format(
            call, "node %s has a longer lease, because a needless move of its units or providers is costly",
            api_get_node_name(table, node));
    }
    return api_format(
        call, "this is the fastest allowed timing, and the longest delay in the last minute was %u ms",
        delay.ms);
}

/* Returns the name of the node whose delays have lengthened its lease most, or NULL if there is none. */
static const char *get_limiting_node_name(const struct api_call *call)
{
    int node = find_most_delayed_node(call);

    return node != SLOT_NONE && is_slowed(call, node) ? api_get_node_name(call->table, node) : NULL;
}

static const char *advise_on_late_host(const struct settings *settings)
{
    if (timing_is_auto(settings)) {
        return "reduce the load on that host: its delays exceed what the setting timing.slowest allows";
    }
    return "reduce the load on that host, or let vipd choose a slower timing with vipctl settings set "
           "timing=auto";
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
    bool can_slow_down = is_auto && timing_can_bridge(table, delay.ms);
    if (delay.times >= PROBLEM_DELAYS_MIN && too_long && !can_slow_down) {
        api_add_problem(
            call, PROBLEM_TIMING_TOO_FAST, advise_on_late_host(&table->settings),
            "%s, and was late %u times within a minute: the timing (%s) is too fast for this host",
            describe_delay(call, &delay, ""), delay.times, timing);
    } else if (is_auto) {
        enum timing_cause cause;

        api_add_ok_finding(call, CATEGORY_TIMING, "the timing is auto, now %s: %s", timing,
                           explain_automatic_timing(call, &cause));
    } else {
        api_add_ok_finding(call, CATEGORY_TIMING, "the hosts are fast enough for the timing (%s)", timing);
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
    if (core_get_interval_ms(call->core) > table->timing.interval_ms) {
        value_put_uint(call->arena, timing, "relaxed_interval_ms", core_get_interval_ms(call->core));
    }
    value_fill(call->arena, result, "timing %p", timing);
    if (table->timing_change.open && !table->timing_change.is_for_restart) {
        put_timing_change(call, result);
    }
}

void api_put_failover_time(const struct api_call *call, struct value *result)
{
    uint32_t failover_ms = get_expected_failover_ms(call);

    if (failover_ms != 0) {
        value_fill(call->arena, result, "failover_ms %u", failover_ms);
    }
}
