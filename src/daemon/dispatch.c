/* The pump: gives one event at a time to the core, and carries out the core's actions in their order.
 *
 * Happy path: an adapter's callback calls daemon_event(). The core is stepped, and each action is carried out by the part of the daemon that it
 * is for. Before the loop waits, the other parts look at what has changed, and the timer is set for the core's next deadline.
 * Failure modes: events that arise while actions are carried out (a result, progress of Raft) wait in the queue, results first. A queue that
 * overflows is a bug and ends the process, because a lost event could leave a VIP held. */

#include "daemon/vip/kernel.h"
#include "daemon/own_report.h"
#include "daemon/services/services.h"
#include "io/process/priority.h"

#define EARLY_MS 2 /* as much as two timers of the same interval differ */

static daemon_fn pump_run;

static void take_in(struct daemon *d, struct event_queue *queue, const struct event *event)
{
    if (d->closed) {
        return;
    }
    if (queue->n == EVENTS_MAX) {
        abort(); /* bounded by what one step's actions can cause */
    }
    queue->ring[(queue->head + queue->n++) % EVENTS_MAX] = *event;
    if (!d->pumping) {
        pump_run(d);
    }
}

void daemon_event(struct daemon *d, const struct event *event)
{
    take_in(d, &d->queue, event);
}

void daemon_result(struct daemon *d, const struct event *event)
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

void raft_check(struct daemon *d, int result, const char *what)
{
    if (result < 0) {
        daemon_fatal(d, what);
    }
}

uint64_t leader_by_raft(const struct daemon *d)
{
    return d->consensus ? consensus_leader(d->consensus) : 0;
}

/* It may be a moment early: raft_ride(). */
static void tick(struct daemon *d)
{
    raft_check(d, consensus_tick(d->consensus, MAX(daemon_now_ms(), MIN(consensus_timeout_ms(d->consensus), daemon_now_ms() + EARLY_MS))), "raft");
    raft_arm(d);
}

/* A leader's heartbeats may be late, and go with those of the core: raft_ride(). */
void raft_arm(struct daemon *d)
{
    if (d->consensus) {
        uint64_t now = daemon_now_ms(), at = MAX(consensus_timeout_ms(d->consensus), now);
        timer_start(d, &d->raft_timer, tick, MIN(at - now + (consensus_is_leader(d->consensus) ? d->table->timing.interval_ms / 2 : 0), 60000));
    }
}

/* In the turn of a heartbeat. */
static void raft_ride(struct daemon *d)
{
    if (d->consensus && consensus_timeout_ms(d->consensus) <= daemon_now_ms() + EARLY_MS) {
        tick(d);
    }
}

/* ---------------------------------------------------------------- actions */

static void propose(struct daemon *d, uint64_t token, const struct command *command)
{
    uint64_t index = raft_propose(d, command);

    if (token) {
        requests_proposed(d, token, index);
    } else {
        daemon_result(d, &(struct event){.type = EV_PROPOSED, .proposed.index = index});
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
        report_copy(&d->report, core_report(d->core));
        TELL_CORE(d, EV_REPORT, .report = &d->report);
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
        return addresses_change(d, action, left);
    case ACT_PROBE:
        foreign_probe(d, action);
        break;
    case ACT_ANNOUNCE:
        addresses_announce(d, action->vip);
        break;
    case ACT_SILENCE:
        announce_stop(d->announce, action->vip);
        break;
    case ACT_DEFEND:
        announce_once(d->announce, action->vip);
        break;
    case ACT_HOOK:
        (action->hook.point == HOOK_BEFORE_RELEASE ? copies_hold : hooks_ask)(d, action);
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
        /* the consensus appends an entry of its own term on winning (L6) */
        daemon_result(d, &(struct event){.type = EV_PROPOSED, .proposed.index = consensus_barrier(d->consensus)});
        break;
    case ACT_REPLY:
        requests_outcome(d, action->reply.token, &action->reply.outcome);
        break;
    case ACT_REPORT:
        report(d, action->to);
        break;
    case ACT_ELECT:
        raft_check(d, consensus_elect(d->consensus, daemon_now_ms()), "election"); /* a refusal is fine: Raft's own timers are the fall-back */
        break;
    case ACT_TRANSFER:
        raft_check(d, consensus_transfer(d->consensus, action->to, daemon_now_ms()), "transfer");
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

static void on_core_timer(struct daemon *d)
{
    time_ns now = daemon_now();

    histogram_note(&d->metrics.delays, (MAX(now, d->due) - d->due) / 1000);
    TELL_CORE(d, EV_TIMER);
}

bool may_hold(const struct daemon *d, int slot)
{
    return core_may_hold(d->core, slot, daemon_now());
}

void pump_continue(struct daemon *d)
{
    TELL_CORE(d, EV_CONTINUE);
}

static void arm(struct daemon *d)
{
    time_ns now = daemon_now();

    if (d->actions.more || d->actions.deadline <= now) {
        timer_start(d, &d->core_timer, pump_continue, NEXT_TURN);
        return;
    }
    uint64_t wait_ms = (MIN(d->actions.deadline - now, 1000 * MS) + MS - 1) / MS;
    priority_again();
    uv_update_time(&d->loop);
    timer_start(d, &d->core_timer, on_core_timer, wait_ms);
    d->due = now + wait_ms * MS;
}

static void step(struct daemon *d, struct event *event)
{
    uint32_t interval_ms = d->table->timing.interval_ms;
    clock_look(&d->clock, daemon_now(), &event->slew);
    event->now = daemon_now();
    event->writing_since = storage_writing_since(d);
    event->waits = requester_is_late(d->requester);
    event->has_unreported_errors = kernel_errors_are_unreported(d);
    event->unconnected = members_unconnected_voters(d);
    event->wall_ms = daemon_wall_ms();
    event->phase = interval_ms ? (uint64_t)event->wall_ms % interval_ms * MS : 0;
    time_ns late = event->now > d->actions.deadline ? event->now - d->actions.deadline : 0;
    if (late > interval_ms * MS && interval_ms) {
        log_write(LOG_TIMING, "late_ms=%llu busy_ms=%llu interval_ms=%u realtime=%s", late / MS,
                  (clock_ns(CLOCK_THREAD_CPUTIME_ID) - d->ran) / MS, d->table->timing.interval_ms,
                  priority_is_realtime() ? "yes" : "no");
    }
    d->applied_queued &= event->type != EV_APPLIED;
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
    d->pumping = true;
    while (!d->closed && d->urgent.n + d->queue.n > 0) {
        struct event_queue *queue = d->urgent.n ? &d->urgent : &d->queue;
        struct event event = queue->ring[queue->head];
        queue->head = --queue->n ? (queue->head + 1) % EVENTS_MAX : 0; /* one that is rarely long stays in a page */
        if (event.type == EV_KERNEL && queue == &d->urgent) {
            event.kernel.more = queue->n > 0;
        }
        step(d, &event);
    }
    d->pumping = false;
    d->pumped = true;
}

/* How long this thread has computed since the loop last waited: nothing was sent or heard meanwhile. */
static void note_work(struct daemon *d)
{
    uint32_t interval_ms = d->table->timing.interval_ms;
    time_ns now = clock_ns(CLOCK_THREAD_CPUTIME_ID), worked = now - d->ran;
    d->ran = now;
    if (!d->replica.caught_up) { /* it holds nothing yet */
        return;
    }
    histogram_note(&d->metrics.work, worked / 1000);
    d->metrics.work_longest_us = MAX(worked / 1000, d->metrics.work_longest_us);
    if (worked > interval_ms * MS / 4) {
        log_write(LOG_WORKED, "worked_ms=%llu interval_ms=%u", worked / MS, interval_ms);
    }
}

/* Before the loop waits: what follows from all events of this turn, as there are twenty heartbeats in some. */
static void on_turn_end(uv_prepare_t *prepare)
{
    struct daemon *d = prepare->loop->data;

    founding_poll(d);
    if (d->beat) { /* to wake up costs more than this work: what is due now and then is done together */
        d->beat = false;
        raft_ride(d);
        reach_ride(d);
    }
    while (d->pumped) { /* again by what is called here */
        d->pumped = false;
        founding_propose(d);
        health_poll(d);
        backends_poll(d);
        services_poll(d);
        resets_poll(d);
        notices_poll(d);
        if (!d->pumped) {
            requests_poll(d);
            arm(d);
            raft_arm(d);
        }
    }
    note_work(d);
}

void pump_open(struct daemon *d)
{
    uv_prepare_init(&d->loop, &d->turn_end);
    uv_prepare_start(&d->turn_end, on_turn_end);
    d->actions.deadline = UINT64_MAX;
    arm(d);
}
