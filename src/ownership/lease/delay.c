/* Measures the delays that the timing has to tolerate. Each node keeps its longest delays of the last 30
 * to 60 seconds, and reports them in its heartbeats.
 *
 * A lost message is not a delay, because another heartbeat interval would not prevent the loss. These
 * count:
 * - how late this node's event loop runs;
 * - the time between two heartbeats of a peer with consecutive sequence numbers;
 * - the round trip of the newest heartbeat that a majority has acked;
 * - a time without any ack that is too long for random loss, as a burst of losses lasts equally long with
 *   every interval.
 *
 * With `timing: auto`, a long pause after which the same process continued is remembered for days, because
 * it is likely to happen again. */

#include "ownership/lease/lease_private.h"

/* The longest delays are kept for two measuring windows of this length: the current one and the
 * previous one. */
#define DELAY_WINDOW_NS (30000 * MS)
/*
 * A delay of the network or of a peer above this limit is ignored, because no heartbeat interval and
 * timeouts would tolerate it.
 */
#define DELAY_MAX_NS (3000 * MS)
/*
 * A delay of this node's event loop is ignored only above this higher limit, because a host that stalls for
 * seconds also has shorter stalls.
 */
#define LOOP_DELAY_MAX_NS (10000 * MS)
/*
 * A delay that exceeds both this time and the `suspect` timeout counts as a failure. `timing: auto` does not
 * lengthen the heartbeat interval and timeouts for it.
 */
#define FAILURE_MIN_NS (500 * MS)
/* The third network failure within this time counts as a delay, to which `timing: auto` does adapt. */
#define FAILURE_WINDOW_NS (10000 * MS)
/* A delay of a vipd process above this limit counts as a pause, which is remembered for PAUSE_MEMORY_DAYS. */
#define PAUSE_MIN_NS (500 * MS)
#define DAY_NS (86400000ull * MS)
#define PAUSE_MEMORY_NS (PAUSE_MEMORY_DAYS * DAY_NS)
/*
 * A gap between acks of more than this many heartbeat intervals counts as a burst of losses. Random loss is
 * unlikely to cause it, because after 2.25 intervals without an ack a node sends its heartbeats four times
 * as often (beat.c).
 */
#define BURST_MIN_INTERVALS 3

/*
 * Returns whether a delay is an isolated failure, which `timing: auto` ignores: a network that fails once
 * must not make every later failover slow. Records the time of each failure, to recognise repeated ones.
 */
static bool detect_isolated_failure(struct core *core, time_ns duration)
{
    time_ns *failed_at = core->delays.outages;
    time_ns second_last = failed_at[1];
    time_ns now = core->last_now;

    if (duration <= FAILURE_MIN_NS || duration <= core_suspect(core) ||
        !timing_is_auto(&core->table->settings)) {
        return false;
    }
    failed_at[1] = failed_at[0];
    failed_at[0] = now;
    return second_last == 0 || now - second_last > FAILURE_WINDOW_NS;
}

/* Starts a new measuring window if the current one has ended. */
static void rotate_delay_windows(struct core *core)
{
    time_ns now = core->last_now;

    if (now < core->delays.turn_at) {
        return;
    }
    bool is_recent = now < core->delays.turn_at + DELAY_WINDOW_NS;
    core->delays.own[1] = is_recent ? core->delays.own[0] : (struct delay){0};
    core->delays.seen[1] = is_recent ? core->delays.seen[0] : (struct delay){0};
    core->delays.own[0] = (struct delay){0};
    core->delays.seen[0] = (struct delay){0};
    core->delays.turn_at = now + DELAY_WINDOW_NS;
}

/* Records a delay of `node` in windows[0], the current measuring window, unless the delay counts as a
 * failure. */
static void record_delay(struct core *core, struct delay windows[2], time_ns duration, enum delay_cause cause,
                         int node)
{
    time_ns duration_max = cause == DELAY_LOOP ? LOOP_DELAY_MAX_NS : DELAY_MAX_NS;
    struct delay *longest = &windows[0];

    rotate_delay_windows(core);
    if (cause != DELAY_NETWORK && duration > PAUSE_MIN_NS && timing_is_auto(&core->table->settings)) {
        duration = MIN(duration, TIMING_MAX_MS * MS);
        core->delays.pause =
            (struct delay){.ms = (uint32_t)(duration / MS), .cause = (uint8_t)cause, .node = (int8_t)node};
        core->delays.pause_until = core->last_now + PAUSE_MEMORY_NS;
    } else {
        if (duration > duration_max) {
            return;
        }
        if (detect_isolated_failure(core, duration)) {
            return;
        }
    }
    if (duration / MS > timing_get_max_tolerated_delay_ms(&core->table->timing) &&
        longest->times < UINT8_MAX) {
        longest->times++;
    }
    if (duration / MS > longest->ms) {
        longest->ms = (uint32_t)(duration / MS);
        longest->cause = (uint8_t)cause;
        longest->node = (int8_t)node;
    }
}

/*
 * Records the time `late` by which this node's event loop is behind schedule for the current event. Also
 * forgets a remembered pause that has expired.
 */
void delay_record_loop_lag(struct core *core, time_ns late)
{
    if (core->last_now >= core->delays.pause_until || !timing_is_auto(&core->table->settings)) {
        core->delays.pause = (struct delay){0};
    }
    if (!core->agent.running || core->slot == SLOT_NONE) {
        return;
    }
    if (late > core_interval(core) / 4) {
        core->delays.awake = core->last_now;
    }
    record_delay(core, core->delays.own, late, DELAY_LOOP, core->slot);
}

/* Records how late a heartbeat of `node` arrives. Must be called before the heartbeat is stored. */
void delay_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat)
{
    const struct hearing *h = &core->hearing[node];
    time_ns now = core->last_now;
    time_ns previous_at = h->heard;
    time_ns interval = core_interval(core) * (h->last.rests ? REST_INTERVALS : 1);

    bool is_consecutive =
        previous_at != 0 && h->last.run == heartbeat->run && heartbeat->seq == h->last.seq + 1;
    bool was_listening = previous_at >= h->since && previous_at > core->delays.awake;
    /* In a pair, acks stop while the other node restarts. That gap must not count as a network delay. */
    if (h->last.run != heartbeat->run && pair_get_peer(core) == node) {
        core->delays.awake = now;
    }
    if (is_consecutive && was_listening && now >= core->pace.brisk_by && now - previous_at > interval) {
        record_delay(core, core->delays.seen, now - previous_at - interval, DELAY_SILENCE, node);
    }
}

/* Records the delay of the network when a majority has acked a newer heartbeat. `acked` is the send time
 * of that heartbeat, and `before` the send time of the one that a majority had acked previously. */
void delay_record_majority_ack(struct core *core, time_ns before, time_ns acked)
{
    bool was_idle = core->beat.rested || core->beat.told.rests;
    time_ns interval = core_interval(core) * (was_idle ? REST_INTERVALS : 1);

    if (!core->agent.running || core->slot == SLOT_NONE || before <= core->delays.awake || acked <= before) {
        return;
    }
    if (core->table->voters == 1ull << core->slot) {
        return; /* A node that is the only voter gets no acks over the network. */
    }
    time_ns round_trip = core->last_now - acked;
    round_trip -= MIN(core->lease.kept, round_trip);
    /* The gap is measured between send times, so that a long round trip does not look like a loss. */
    time_ns gap = acked - before;
    bool is_burst = gap > BURST_MIN_INTERVALS * interval && gap - interval > round_trip;
    record_delay(core, core->delays.own, is_burst ? gap - interval : round_trip, DELAY_NETWORK, core->slot);
}

/*
 * Returns the longer delay of the two measuring windows. Its `times`, the number of delays that were too
 * long for the timing in use, is the sum over both windows.
 */
static struct delay combine_delay_windows(const struct delay windows[2])
{
    struct delay longest = windows[0].ms >= windows[1].ms ? windows[0] : windows[1];
    unsigned times = windows[0].times + windows[1].times;

    longest.times = (uint8_t)MIN(times, UINT8_MAX);
    return longest;
}

/* Puts this node's longest delays and its remembered pause into an outgoing heartbeat. */
void delay_fill_heartbeat(const struct core *core, struct heartbeat *beat)
{
    beat->own_delay = combine_delay_windows(core->delays.own);
    beat->seen_delay = combine_delay_windows(core->delays.seen);
    beat->pause = core->delays.pause;
}

/*
 * Merges a reported delay into the longest delay so far. To choose the cause that is shown, the delay of an
 * event loop counts double. A stalled loop also delays its node's heartbeats and acks, so it is the likely
 * cause of other delays of about the same length.
 */
static void merge_into_longest_delay(struct delay *longest, const struct delay *delay,
                                     const struct core *core)
{
    if (delay->cause == DELAY_NONE || delay->node < 0 || !core->table->nodes[delay->node].used) {
        return;
    }
    uint32_t weight = delay->cause == DELAY_LOOP ? 2 : 1;
    uint32_t longest_weight = longest->cause == DELAY_LOOP ? 2 : 1;
    if (delay->ms * weight > longest->ms * longest_weight) {
        longest->cause = delay->cause;
        longest->node = delay->node;
    }
    longest->ms = MAX(delay->ms, longest->ms);
    longest->times = MAX(delay->times, longest->times);
}

/* Returns whether `node` is this node, or a member whose heartbeats are arriving. */
static bool is_self_or_sending_heartbeats(const struct core *core, int node, time_ns now)
{
    if (!core->table->nodes[node].used) {
        return false;
    }
    return node == core->slot || (core->hearing[node].heard != 0 && !core_silent(core, node, now));
}

void core_get_longest_delay(const struct core *core, time_ns now, struct delay *ret)
{
    *ret = (struct delay){0};
    for (int i = 0; i < core->nodes_end; i++) {
        const struct hearing *h = &core->hearing[i];
        if (is_self_or_sending_heartbeats(core, i, now)) {
            merge_into_longest_delay(ret, &h->last.own_delay, core);
            merge_into_longest_delay(ret, &h->last.seen_delay, core);
        }
    }
}

struct delay core_get_longest_pause(const struct core *core, time_ns now)
{
    struct delay pause = {0};

    for (int i = 0; i < core->nodes_end; i++) {
        const struct hearing *h = &core->hearing[i];
        if (is_self_or_sending_heartbeats(core, i, now)) {
            merge_into_longest_delay(&pause, &h->last.pause, core);
        }
    }
    return pause;
}
