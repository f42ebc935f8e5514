/* The pump: gives one event at a time to the core, and carries out the core's actions in their order.
 *
 * Happy path: an adapter's callback calls daemon_event(). The core is stepped, and each action is carried out by the part of the daemon that it
 * is for. Before the loop waits, the other parts look at what has changed, and the timer is set for the core's next deadline.
 * Failure modes: events that arise while actions are carried out (a result, progress of Raft) wait in the queue, results first. A queue that
 * overflows is a bug and ends the process, because a lost event could leave a VIP held. */

#include <stdlib.h>

#include "base/log.h"
#include "daemon/backends.h"
#include "daemon/daemon.h"
#include "daemon/services.h"
#include "io/net/requester.h"
#include "io/process/priority.h"
#include "wire/command.h"

static void pump_run(struct daemon *d);

static void put(struct event_queue *queue, const struct event *event)
{
    if (queue->n == EVENTS_MAX) {
        abort(); /* bounded by what one step's actions can cause */
    }
    queue->ring[(queue->head + queue->n++) % EVENTS_MAX] = *event;
}

static void take_in(struct daemon *d, struct event_queue *queue, const struct event *event)
{
    if (d->closed) {
        return;
    }
    put(queue, event);
    if (!d->pumping) {
        pump_run(d);
    }
}

void daemon_event(struct daemon *d, struct event *event)
{
    take_in(d, &d->queue, event);
}

void daemon_result(struct daemon *d, struct event *event)
{
    take_in(d, &d->urgent, event);
}

/* ----------------------------------------------------------------
 * What the daemon asks of Raft besides its duties (fsm.c): to take an entry, and to be called when its time has come. */

uint64_t raft_propose(struct daemon *d, const struct command *command)
{
    size_t len = 0;
    uint64_t index = 0;
    struct command written = *command;
    written.format = d->table->format; /* never one that some node does not read */
    bool taken = d->consensus && !command_encode(&written, d->command_bytes, COMMAND_BYTES_MAX, &len) &&
                 !consensus_submit(d->consensus, d->command_bytes, len, daemon_now_ms(), &index);
    return taken ? index : 0;
}

static void tick(struct daemon *d, uint64_t now_ms)
{
    if (d->consensus && consensus_tick(d->consensus, now_ms) < 0) {
        daemon_fatal(d, "raft");
        return;
    }
    raft_arm(d);
}

static void on_timer(uv_timer_t *timer)
{
    tick(timer->data, daemon_now_ms());
}

/* A leader's heartbeats may be late, and go with those of the core: raft_ride(). */
void raft_arm(struct daemon *d)
{
    if (!d->consensus || d->closed) {
        return;
    }
    uint64_t now = daemon_now_ms(), at = consensus_timeout_ms(d->consensus);
    uint64_t wait = (at > now ? at - now : 0) + (consensus_is_leader(d->consensus) ? d->table->timing.interval_ms / 2 : 0);
    uv_timer_start(&d->raft_timer, on_timer, wait < 60000 ? wait : 60000, 0);
}

#define EARLY_MS 2 /* as much as two timers of the same interval differ */

/* In the turn of a heartbeat. */
static void raft_ride(struct daemon *d)
{
    uint64_t now = daemon_now_ms(), at = d->consensus ? consensus_timeout_ms(d->consensus) : UINT64_MAX;
    if (at <= now + EARLY_MS) {
        tick(d, at > now ? at : now);
    }
}

/* ---------------------------------------------------------------- actions */

static void propose(struct daemon *d, uint64_t token, const struct command *command)
{
    uint64_t index = raft_propose(d, command);
    if (token) {
        requests_proposed(d, token, index);
    } else {
        struct event event = {.type = EV_PROPOSED, .proposed = {.token = 0, .index = index}};
        daemon_result(d, &event);
    }
}

static void barrier(struct daemon *d)
{
    /* the consensus appends an entry of its own term on winning (L6) */
    struct event event = {.type = EV_PROPOSED, .proposed = {.token = 0, .index = consensus_barrier(d->consensus)}};
    daemon_result(d, &event);
}

static void elect(struct daemon *d)
{
    /* a refusal is fine: Raft's own timers are the fall-back */
    if (consensus_elect(d->consensus, daemon_now_ms()) < 0) {
        daemon_fatal(d, "election");
    }
}

/* That the link to the others is down would reach them when it is up again, and VIPs would move for it. Until then silence says enough; the core
 * asks again. */
static void report(struct daemon *d, uint64_t to)
{
    if (members_cut_off(d)) {
        return;
    }
    if (to == d->self) {
        d->report = *core_report(d->core);
        struct event event = {.type = EV_REPORT, .report = &d->report};
        daemon_event(d, &event);
    } else {
        members_report(d, to);
    }
}

static unsigned execute(struct daemon *d, const struct action *action, unsigned left)
{
    switch (action->type) {
    case ACT_HEARTBEAT:
        d->beat = true;
        members_heartbeat(d, action->to, &action->heartbeat);
        break;
    case ACT_ANSWER:
        members_answer(d, action->to, action->answer);
        break;
    case ACT_LEASE:
        kernel_lease(d, action->lease_end);
        break;
    case ACT_ADDR_DEL:
    case ACT_ADDR_ADD:
        return kernel_addresses(d, action, left);
    case ACT_PROBE:
        foreign_probe(d, action);
        break;
    case ACT_ANNOUNCE:
        kernel_announce(d, action->vip);
        break;
    case ACT_SILENCE:
        kernel_silence(d, action->vip);
        break;
    case ACT_DEFEND:
        announce_once(d->announce, action->vip);
        break;
    case ACT_HOOK:
        if (!copies_hold(d, action)) {
            hooks_ask(d, action);
        }
        break;
    case ACT_RESET:
        resets_ask(d, action);
        break;
    case ACT_CONFIGURE:
        fsm_configure(d, action->to, action->configure);
        break;
    case ACT_PROPOSE:
        propose(d, action->propose.token, action->propose.command);
        break;
    case ACT_BARRIER:
        barrier(d);
        break;
    case ACT_REPLY:
        requests_outcome(d, action->reply.token, &action->reply.outcome);
        break;
    case ACT_REPORT:
        report(d, action->to);
        break;
    case ACT_ELECT:
        elect(d);
        break;
    case ACT_TRANSFER:
        if (consensus_transfer(d->consensus, action->to, daemon_now_ms()) < 0) {
            daemon_fatal(d, "transfer");
        }
        break;
    case ACT_LOG:
        core_log_write(d, action);
        break;
    case ACT_EXIT:
        daemon_stop(d, 0);
        break;
    default:
        abort();
    }
    return 1;
}

/* ---------------------------------------------------------------- events */

static bool take(struct event_queue *queue, struct event *ret)
{
    if (!queue->n) {
        return false;
    }
    *ret = queue->ring[queue->head];
    queue->n--;
    queue->head = queue->n ? (queue->head + 1) % EVENTS_MAX : 0; /* one that is rarely long stays in a page */
    return true;
}

static void on_core_timer(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    time_ns now = daemon_now();
    histogram_note(&d->metrics.delays, now > d->due ? (now - d->due) / 1000 : 0);
    struct event event = {.type = EV_TIMER};
    daemon_event(d, &event);
}

static void on_core_now(uv_idle_t *idle)
{
    struct daemon *d = idle->data;
    struct event event = {.type = EV_CONTINUE};
    uv_idle_stop(idle);
    daemon_event(d, &event);
}

static void arm(struct daemon *d)
{
    if (d->closed) {
        return;
    }
    time_ns now = daemon_now();
    uint64_t wait_ms = 1000;
    if (d->actions.more) {
        wait_ms = 0;
    } else if (d->actions.deadline != UINT64_MAX) {
        wait_ms = d->actions.deadline > now ? (d->actions.deadline - now + MS - 1) / MS : 0;
        wait_ms = wait_ms < 1000 ? wait_ms : 1000;
    }
    uv_timer_stop(&d->core_timer);
    uv_idle_stop(&d->core_now);
    if (wait_ms == 0) {
        uv_idle_start(&d->core_now, on_core_now);
        return;
    }
    priority_again();
    uv_update_time(&d->loop);
    uv_timer_start(&d->core_timer, on_core_timer, wait_ms, 0);
    d->due = now + wait_ms * MS;
}

static void step(struct daemon *d, struct event *event)
{
    uint32_t interval_ms = d->table->timing.interval_ms;
    clock_look(&d->clock, daemon_now(), &event->slew);
    event->now = daemon_now();
    event->writing_since = d->consensus ? consensus_writing_since_ms(d->consensus) * MS : 0;
    event->waits = d->requester && requester_is_late(d->requester);
    event->wall_ms = daemon_wall_ms();
    event->phase = interval_ms ? (uint64_t)event->wall_ms % interval_ms * MS : 0;
    time_ns late = event->now > d->actions.deadline ? event->now - d->actions.deadline : 0;
    if (late > interval_ms * MS && interval_ms) {
        log_write(LOG_TIMING, "late_ms=%llu busy_ms=%llu interval_ms=%u realtime=%s", late / MS,
                  (daemon_worked() - d->ran) / MS, d->table->timing.interval_ms,
                  priority_is_realtime() ? "yes" : "no");
    }
    if (event->type == EV_APPLIED) {
        d->applied_queued = false;
    }
    bool catches_up = event->type == EV_DISK && event->disk.caught_up && !core_caught_up(d->core);
    if (catches_up) {
        adopt_take(d, event);
    }
    core_step(d->core, event, &d->actions);
    if (catches_up) {
        adopt_forget(d);
    }
    /* the list is walked to its end even when the node stops in the middle: the last heartbeat is in it */
    for (unsigned i = 0; i < d->actions.n;) {
        i += execute(d, &d->actions.list[i], d->actions.n - i);
    }
}

static void pump_run(struct daemon *d)
{
    struct event event;
    d->pumping = true;
    while (!d->closed) {
        unsigned more = d->urgent.n;
        if (take(&d->urgent, &event)) {
            if (event.type == EV_KERNEL) {
                event.kernel.more = more > 1;
            }
        } else if (!take(&d->queue, &event)) {
            break;
        }
        step(d, &event);
    }
    d->pumping = false;
    d->pumped = true;
}

static void follow_up(struct daemon *d)
{
    d->pumped = false;
    if (d->consensus && !d->table->cluster_id && !d->found_proposed && consensus_is_leader(d->consensus) &&
        d->table->applied >= consensus_barrier(d->consensus)) {
        founding_propose(d);
    }
    health_poll(d);
    backends_poll(d);
    services_poll(d);
    resets_poll(d);
    notices_poll(d);
}

/* How long this thread has computed since the loop last waited: nothing was sent or heard meanwhile. */
static void note_work(struct daemon *d)
{
    uint32_t interval_ms = d->table->timing.interval_ms;
    time_ns now = daemon_worked(), worked = now - d->ran;
    d->ran = now;
    if (!d->replica.caught_up) { /* it holds nothing yet */
        return;
    }
    histogram_note(&d->metrics.work, worked / 1000);
    if (worked / 1000 > d->metrics.work_longest_us) {
        d->metrics.work_longest_us = worked / 1000;
    }
    if (worked > interval_ms * MS / 4) {
        log_write(LOG_WORKED, "worked_ms=%llu interval_ms=%u", worked / MS, interval_ms);
    }
}

static void end_turn(struct daemon *d)
{
    follow_up(d);
    requests_poll(d);
    while (d->pumped && !d->closed) { /* by what was called above */
        follow_up(d);
    }
    if (!d->closed) {
        arm(d);
        raft_arm(d);
    }
}

/* Before the loop waits: what follows from all events of this turn, as there are twenty heartbeats in some. */
static void on_turn_end(uv_prepare_t *prepare)
{
    struct daemon *d = prepare->data;
    founding_poll(d);
    if (d->beat && !d->closed) { /* to wake up costs more than this work: what is due now and then is done together */
        d->beat = false;
        raft_ride(d);
        reach_ride(d);
    }
    if (d->pumped && !d->closed) {
        end_turn(d);
    }
    note_work(d);
}

void pump_open(struct daemon *d)
{
    timer_open(d, &d->core_timer, d);
    timer_open(d, &d->raft_timer, d);
    idle_open(d, &d->core_now);
    uv_prepare_init(&d->loop, &d->turn_end);
    d->turn_end.data = d;
    uv_prepare_start(&d->turn_end, on_turn_end);
    uv_unref((uv_handle_t *)&d->turn_end);
    d->actions.deadline = UINT64_MAX;
    clock_init(&d->clock);
    arm(d);
}
