/* How late this node, the others and their messages are: what a timing has to bear. Each node keeps the longest delays of the last half to
 * whole minute and tells them in its heartbeats.
 *
 * A message that was lost is no delay: a shorter or longer interval is none the better for it. So what counts is how late the own event loop
 * is; the time between two heartbeats of which none was lost between them; the round trip of the newest heartbeat that a majority acked; and, as
 * a burst of losses takes its time, whatever the interval is, how long there was no ack at all once that is too long for chance.
 *
 * With `timing: auto`, a long pause after which the same process went on is remembered for days, as it is likely to come again. */

#include "ownership/core_private.h"

#define DELAY_KEEP (30000 * MS)
#define DELAY_MAX (3000 * MS) /* what takes longer no timing bears ... */
#define LATE_MAX (10000 * MS) /* ... but a host that stands still for seconds does so for less, too */
#define OUTAGE (500 * MS)     /* a single delay of more than this, and than `suspect`, is a failure ... */
#define OUTAGES (10000 * MS)  /* ... unless it is the third in this time */
#define PAUSE_MIN (500 * MS)  /* A longer delay of a process is remembered for PAUSE_MEMORY_DAYS. */
#define PAUSE_MEMORY (PAUSE_MEMORY_DAYS * 86400000ull * MS)
#define BURST 3               /* intervals without an ack: after 2.25 a node asks four times as often (beat.c) */

/* A network that fails once must not make every later failover slow. */
static bool is_single_failure(struct core *core, time_ns took)
{
    time_ns *at = core->delays.outages, now = core->last_now, first = at[1];

    if (took <= OUTAGE || took <= core_suspect(core) || !timing_is_auto(&core->table->settings)) {
        return false;
    }
    at[1] = at[0];
    at[0] = now;
    return first == 0 || now - first > OUTAGES;
}

static void note(struct core *core, struct delay kept[2], time_ns took, enum delay_cause cause, int node)
{
    time_ns now = core->last_now;

    if (now >= core->delays.turn_at) {
        bool fresh = now < core->delays.turn_at + DELAY_KEEP;
        core->delays.own[1] = fresh ? core->delays.own[0] : (struct delay){0};
        core->delays.seen[1] = fresh ? core->delays.seen[0] : (struct delay){0};
        core->delays.own[0] = core->delays.seen[0] = (struct delay){0};
        core->delays.turn_at = now + DELAY_KEEP;
    }
    if (cause != DELAY_NETWORK && took > PAUSE_MIN && timing_is_auto(&core->table->settings)) {
        took = MIN(took, TIMING_MAX_MS * MS);
        core->delays.pause = (struct delay){.ms = (uint32_t)(took / MS), .cause = (uint8_t)cause, .node = (int8_t)node};
        core->delays.pause_until = now + PAUSE_MEMORY;
    } else if (took > (cause == DELAY_LOOP ? LATE_MAX : DELAY_MAX) || is_single_failure(core, took)) {
        return;
    }
    if (took / MS > timing_limit_ms(&core->table->timing) && kept[0].times < UINT8_MAX) {
        kept[0].times++;
    }
    if (took / MS > kept[0].ms) {
        kept[0] = (struct delay){.ms = (uint32_t)(took / MS), .cause = (uint8_t)cause, .node = (int8_t)node, .times = kept[0].times};
    }
}

void delay_loop(struct core *core, time_ns late)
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
    note(core, core->delays.own, late, DELAY_LOOP, core->slot);
}

void delay_heard(struct core *core, int node, const struct heartbeat *heartbeat)
{
    const struct hearing *h = &core->hearing[node];
    time_ns now = core->last_now, from = h->heard, interval = core_interval(core) * (h->last.rests ? REST_INTERVALS : 1);
    bool next = from != 0 && h->last.run == heartbeat->run && heartbeat->seq == h->last.seq + 1;

    if (next && from >= h->since && from > core->delays.awake && now >= core->pace.brisk_by && now - from > interval) {
        note(core, core->delays.seen, now - from - interval, DELAY_SILENCE, node);
    }
}

void delay_acked(struct core *core, time_ns before, time_ns acked)
{
    bool rested = core->agent.rested || core->agent.told.rests;
    time_ns now = core->last_now, interval = core_interval(core) * (rested ? REST_INTERVALS : 1);

    if (core->agent.running && core->slot != SLOT_NONE && before > core->delays.awake && acked > before &&
        core->table->voters != 1ull << core->slot /* then nobody is waited for */) {
        time_ns trip = now - acked, gap = acked - before; /* the round trip is no part of the gap: a long one is no loss */
        trip -= MIN(core->agent.kept, trip);
        bool burst = gap > BURST * interval && gap - interval > trip;
        note(core, core->delays.own, burst ? gap - interval : trip, DELAY_NETWORK, core->slot);
    }
}

static struct delay longer(const struct delay kept[2])
{
    struct delay ret = kept[0].ms >= kept[1].ms ? kept[0] : kept[1];
    unsigned times = kept[0].times + kept[1].times;

    ret.times = (uint8_t)MIN(times, UINT8_MAX);
    return ret;
}

void delay_tell(const struct core *core, struct heartbeat *beat)
{
    beat->own_delay = longer(core->delays.own);
    beat->seen_delay = longer(core->delays.seen);
    beat->pause = core->delays.pause;
}

/* A node whose loop was late is not heard meanwhile, either, and others may miss its acks: of delays that are about as long, that is the cause. */
static void take(struct delay *ret, const struct delay *delay, const struct core *core)
{
    bool known = delay->cause != DELAY_NONE && delay->node >= 0 && core->table->nodes[delay->node].used;
    uint32_t weight = delay->cause == DELAY_LOOP ? 2 : 1, other = ret->cause == DELAY_LOOP ? 2 : 1;

    if (known && delay->ms * weight > ret->ms * other) {
        struct delay before = *ret;
        *ret = *delay;
        ret->ms = MAX(before.ms, ret->ms);
        ret->times = MAX(before.times, ret->times);
    } else if (known) {
        ret->ms = MAX(delay->ms, ret->ms);
        ret->times = MAX(delay->times, ret->times);
    }
}

void core_delay(const struct core *core, time_ns now, struct delay *ret)
{
    *ret = (struct delay){0};
    for (int i = 0; i < core->nodes_end; i++) {
        const struct hearing *h = &core->hearing[i];
        if (core->table->nodes[i].used && (i == core->slot || (h->heard != 0 && !core_silent(core, i, now)))) {
            take(ret, &h->last.own_delay, core);
            take(ret, &h->last.seen_delay, core);
        }
    }
}

struct delay core_pause(const struct core *core, time_ns now)
{
    struct delay pause = {0};

    for (int i = 0; i < core->nodes_end; i++) {
        const struct hearing *h = &core->hearing[i];
        if (core->table->nodes[i].used && (i == core->slot || (h->heard != 0 && !core_silent(core, i, now)))) {
            take(&pause, &h->last.pause, core);
        }
    }
    return pause;
}
