/* Measures the delays that the timing has to tolerate. Each node keeps its longest delays of the last 30
 * to 60 seconds, and reports them in its heartbeats.
 *
 * A lost message is not a delay, because another heartbeat interval would not prevent the loss. These
 * count:
 * - how late this node's event loop runs;
 * - the time between two heartbeats of a peer with consecutive sequence numbers;
 * - the round trip of the newest heartbeat that a majority has replied to;
 * - a time without any ack that is too long for random loss, as a burst of losses lasts equally long with
 *   every interval.
 *
 * With `timing: auto`, this node's own delays decide which lease it requests (lease_request.c). */

#include "ownership/lease/lease_private.h"
#include "ownership/lease/lease_request.h"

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
/* A loss of all messages for longer than both this time and the `suspect` timeout counts as a failure. */
#define FAILURE_MIN_NS (500 * MS)
/* The third network failure within this time counts as a delay, to which `timing: auto` does adapt. */
#define FAILURE_WINDOW_NS (10000 * MS)
/* A daemon is starting while its heartbeats would fill less than this time. */
#define STARTING_NS (2000 * MS)
/* A voter reports a late heartbeat in its replies for this long, so that a lost reply does no harm. */
#define SILENCE_REPORT_NS (1000 * MS)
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

/* Records a delay of `node` in windows[0], the current measuring window. */
static void record_delay(struct core *core, struct delay windows[2], time_ns duration, enum delay_cause cause,
                         int node)
{
    time_ns duration_max = cause == DELAY_LOOP ? LOOP_DELAY_MAX_NS : DELAY_MAX_NS;
    struct delay *longest = &windows[0];

    rotate_delay_windows(core);
    if (duration > duration_max) {
        return;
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

static void record_own_delay(struct core *core, time_ns duration, enum delay_cause cause)
{
    uint32_t ms = (uint32_t)MIN(duration / MS, TIMING_MAX_MS);

    record_delay(core, core->delays.own, duration, cause, core->slot);
    lease_request_record_delay(core,
                               (struct delay){.ms = ms, .cause = (uint8_t)cause, .node = (int8_t)core->slot});
}

/* A short timeout has no room for the time in which this node did not read its socket. */
static void extend_short_timeouts(struct core *core, time_ns late)
{
    FOR_MEMBERS_OF(node, member, core) {
        struct hearing *hearing = &core->hearing[node];

        if (!hearing->missed && pace_has_short_lease(core, node)) {
            hearing->since = MIN(MAX(hearing->heard, hearing->since) + late, core->last_now);
        }
    }
}

/* Records the time `late` by which this node's event loop is behind schedule for the current event. */
void delay_record_loop_lag(struct core *core, time_ns late)
{
    if (core->slot == SLOT_NONE) {
        return;
    }
    if (late > core_interval(core) / 4) {
        core->delays.awake = core->last_now;
        core->delays.lag += late;
        extend_short_timeouts(core, late);
    }
    if (core->agent.running) {
        record_own_delay(core, late, DELAY_LOOP);
    }
}

/* Records how late a heartbeat of `node` arrives. Must be called before the heartbeat is stored. */
void delay_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat)
{
    struct hearing *h = &core->hearing[node];
    time_ns now = core->last_now;
    time_ns previous_at = h->heard;
    time_ns interval = MAX(pace_get_longest_interval(core), pace_get_interval_of_node(core, node)) *
                       (h->last.rests ? REST_INTERVALS : 1);

    bool is_consecutive =
        previous_at != 0 && h->last.run == heartbeat->run && heartbeat->seq == h->last.seq + 1;
    bool was_listening = previous_at >= h->since && previous_at > core->delays.awake;
    h->has_restarted |= previous_at != 0 && h->last.run != heartbeat->run;
    /* Replies stop while a voter restarts. That gap must not count as a network delay. */
    if ((h->last.run != heartbeat->run || heartbeat->restarts) && in_set(core->table->voters, node)) {
        core->delays.measured_from = now;
    }
    if (!is_consecutive || !was_listening || pace_may_intervals_differ(core, now) ||
        now - previous_at <= interval) {
        return;
    }
    time_ns silence = now - previous_at - interval;
    record_delay(core, core->delays.seen, silence, DELAY_SILENCE, node);

    uint32_t silence_ms = (uint32_t)MIN(silence / MS, TIMING_MAX_MS);
    if (timing_is_per_node(core->table) && h->last.lease_ms > 0 && timing_is_pause(core->table, silence_ms)) {
        h->silence_ms = MAX(silence_ms, delay_get_silence_ms(core, node, now));
        h->silence_until = now + SILENCE_REPORT_NS;
    }
}

uint32_t delay_get_silence_ms(const struct core *core, int node, time_ns now)
{
    return now < core->hearing[node].silence_until ? core->hearing[node].silence_ms : 0;
}

/* A paused virtual machine may not see its pause. It believes the shortest silence that the other voters
 * report, because a silence that only one of them has seen may be that voter's own fault. */
static void record_reported_silence(struct core *core)
{
    uint32_t silence_ms = UINT32_MAX;

    FOR_BITS(voter, core->table->voters) {
        if (voter != core->slot && core->table->nodes[voter].status == NODE_ADMITTED) {
            silence_ms = MIN(silence_ms, core->hearing[voter].reported_silence_ms);
        }
    }
    /* This node measures its own stalls up to one interval too short. */
    if (silence_ms != UINT32_MAX && silence_ms * MS > core->delays.own[0].ms * MS + core_interval(core)) {
        record_own_delay(core, silence_ms * MS, DELAY_SILENCE);
    }
}

/* Records the delay of the network when a majority has replied to a newer heartbeat. `sent` is the send
 * time of that heartbeat, and `before` the send time of the one that a majority had replied to previously. */
static void record_network_delay(struct core *core, time_ns before, time_ns sent)
{
    time_ns interval = pace_get_recent_interval(core) * (core->beat.rested_at >= before ? REST_INTERVALS : 1);
    time_ns round_trip = core->delays.round_trip;
    /* The gap is measured between send times, so that a long round trip does not look like a loss. */
    time_ns gap = sent - before;
    /* With a short lease, every heartbeat gets its own reply, so any longer gap is a loss. */
    time_ns usual_gap = before > core->beat.unhurried_at ? interval : BURST_MIN_INTERVALS * interval;
    bool is_burst = gap > usual_gap && gap - interval > round_trip;
    time_ns duration = is_burst ? gap - interval : round_trip;
    bool is_own_fault = 2 * core->delays.lag > duration;

    if (is_own_fault || duration > DELAY_MAX_NS || (is_burst && detect_isolated_failure(core, duration))) {
        /* Further replies may have been queued during the same stall or failure. */
        core->delays.measured_from = core->last_now;
        return;
    }
    record_own_delay(core, duration, DELAY_NETWORK);
}

static time_ns get_send_time_with_majority_of_replies(const struct core *core)
{
    time_ns replied_to[NODES_MAX];

    for (int i = 0; i < core->nodes_end; i++) {
        replied_to[i] = i == core->slot ? core->beat.last_at : core->hearing[i].replied_to;
    }
    return lease_get_time_of_majority(core, replied_to);
}

/* A starting daemon may stand still while the kernel verifies its eBPF programs. That is no delay of the
 * nodes that wait for its replies. */
static bool is_voter_starting(const struct core *core, int voter)
{
    const struct hearing *hearing = &core->hearing[voter];

    return hearing->has_restarted && hearing->last.seq < STARTING_NS / core_interval(core);
}

void delay_record_reply(struct core *core, int voter, uint64_t seq, time_ns kept, uint32_t silence_ms)
{
    struct hearing *hearing = &core->hearing[voter];
    time_ns sent = core->lease.sent[seq % SEND_RING];

    if (core->slot == SLOT_NONE || seq == 0 || seq > core->beat.seq || core->beat.seq - seq >= SEND_RING ||
        sent <= hearing->replied_to) {
        return;
    }
    time_ns before = get_send_time_with_majority_of_replies(core);
    hearing->replied_to = sent;
    hearing->round_trip = core->last_now - MIN(sent + kept, core->last_now);
    hearing->reported_silence_ms = silence_ms;
    if (silence_ms != 0) {
        record_reported_silence(core);
    }
    if (get_send_time_with_majority_of_replies(core) == before) {
        return;
    }
    core->delays.round_trip = hearing->round_trip;
    if (is_voter_starting(core, voter)) {
        core->delays.measured_from = core->last_now;
    } else if (core->caught_up && before > core->delays.measured_from) {
        record_network_delay(core, before, sent);
    }
    core->delays.lag = 0;
}

time_ns delay_get_reply_wait(const struct core *core)
{
    if (!timing_is_per_node(core->table)) {
        return 0;
    }
    return MIN(2 * core->delays.round_trip, pace_get_extra_time(core, core->slot));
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

/* Puts this node's longest delays into an outgoing heartbeat. */
void delay_fill_heartbeat(const struct core *core, struct heartbeat *beat)
{
    beat->own_delay = combine_delay_windows(core->delays.own);
    beat->seen_delay = combine_delay_windows(core->delays.seen);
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
