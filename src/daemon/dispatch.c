#include "daemon/dispatch.h"

#include <assert.h>
#include <stdlib.h>

#include "daemon/core_log.h"
#include "daemon/cluster/inherited_lease.h"
#include "daemon/cluster/yield.h"
#include "daemon/programs/blocked_units.h"
#include "daemon/services/resting_backends.h"
#include "daemon/timer.h"
#include "daemon/turn_limit.h"
#include "io/process/host.h"
#include "io/process/manager.h"
#include "io/process/pages.h"
#include "io/process/priority.h"
#include "ownership/holder/roll_call.h"

/* The actions that result from one event cannot cause more events than this. */
#define QUEUED_EVENTS_MAX 2048
#define CORE_TIMER_MAX_MS 1000
#define SELF_CHECK_INTERVAL_MS 1000
/* Working memory is given back after this many self-checks without a new log entry. */
#define QUIET_SELF_CHECKS 2
/* An idle daemon polls the modules that follow the table at most this often. */
#define IDLE_POLL_INTERVAL_MS 90
/* A harmless stall is logged only if it is the longest one of this period. */
#define STALL_LOG_PERIOD_NS (600000 * MS)

struct event_queue
{
    unsigned head;
    unsigned n;
    struct event ring[QUEUED_EVENTS_MAX];
};

struct dispatcher
{
    const struct context *context;
    struct modules *modules;
    struct core *core;
    struct clock clock;
    uv_prepare_t before_wait;
    struct timer core_timer;
    struct timer self_check_timer;
    time_ns core_timer_due;
    uint64_t idle_poll_due_ms; /* by the loop's clock; 0 after any event that is not routine */
    time_ns cpu_time_at_wait;  /* this thread's CPU time when the loop last waited */
    time_ns logged_stall;      /* the length of the last harmless stall that was logged */
    time_ns logged_stall_at;
    uint64_t applied_at_self_check;
    unsigned n_quiet_self_checks; /* how many in a row have found that no entry was applied */
    unsigned n_queued; /* in both queues together, so that an idle daemon does not touch their memory */
    bool is_dispatching;
    bool has_datapath;       /* The programs of services were loaded at the last poll. */
    bool has_queued_applied; /* One EV_APPLIED stands for any number of entries. */

    /* The following flags describe the current iteration of the event loop. */
    bool has_stepped;
    bool has_sent_heartbeat;

    struct actions actions;
    struct event_queue results; /* The results of actions come before all other events (rule N3). */
    struct event_queue events;
    struct report report_to_self;
};

/* --------------------------------------------------- Executing the actions of the ownership state machine */

/*
 * Appends a command to the Raft log, and passes the entry's index to its originator. That is the client
 * request with this `token` or, if `token` is 0, the ownership state machine.
 */
static void propose_command(struct dispatcher *dispatcher, uint64_t token, const struct command *command)
{
    uint64_t index = raft_node_propose(dispatcher->modules->raft, command);

    if (token != 0) {
        requests_record_proposal_index(dispatcher->modules->requests, token, index);
    } else {
        dispatcher_post_result(dispatcher, &(struct event){.type = EV_PROPOSED, .proposed.index = index});
    }
}

/*
 * Passes the log index of the barrier to the ownership state machine. The barrier is the entry of the new
 * term that Raft appended when this node won the election (rule L6).
 */
static void report_barrier_index(struct dispatcher *dispatcher)
{
    uint64_t index = consensus_barrier(raft_node_consensus(dispatcher->modules->raft));

    dispatcher_post_result(dispatcher, &(struct event){.type = EV_PROPOSED, .proposed.index = index});
}

static void send_node_report_to_leader(struct dispatcher *dispatcher, uint64_t leader)
{
    const struct modules *modules = dispatcher->modules;

    /*
     * Nothing is sent while this node's cluster interface is down. A report of that fault would arrive only
     * once the interface is up again, and would then move VIPs needlessly. The ownership state machine
     * repeats the action.
     */
    if (members_is_cut_off(modules->members, links_get_cluster_link_down_since_ms(modules->links))) {
        return;
    }
    if (leader != dispatcher->context->self) {
        channels_send_report(modules->channels, leader);
        return;
    }
    report_copy(&dispatcher->report_to_self, core_report(dispatcher->core));
    POST_EVENT(dispatcher->context, EV_REPORT, .report = &dispatcher->report_to_self);
}

static void run_hook(const struct modules *modules, const struct action *action)
{
    if (action->hook.point == HOOK_BEFORE_RELEASE) {
        flow_sync_delay_vip_release(modules->flow_sync, action);
    } else {
        hooks_queue(modules->hooks, action);
    }
}

static void reset_connections(const struct modules *modules, const struct action *action)
{
    if (keeper_will_keep(modules->keeper, action->reset.vip)) {
        resets_skip(modules->resets, action);
    } else {
        resets_queue(modules->resets, action);
    }
}

/*
 * Executes the first of `n_left` actions. Returns how many actions it has consumed, which can be more than
 * one because consecutive additions or removals of addresses are executed as one batch.
 */
static unsigned execute_action(struct dispatcher *dispatcher, const struct action *action, unsigned n_left)
{
    const struct modules *modules = dispatcher->modules;
    struct consensus *consensus = raft_node_consensus(modules->raft);

    switch (action->type) {
    case ACT_HEARTBEAT:
        dispatcher->has_sent_heartbeat = true;
        datagrams_send_heartbeat(modules->datagrams, action->to, &action->heartbeat);
        break;
    case ACT_ANSWER:
        datagrams_send_heartbeat_ack(modules->datagrams, action->to, action->answer);
        break;
    case ACT_LEASE:
        kernel_set_lease(modules->kernel, action->lease_end);
        break;
    case ACT_SUCCESSORS:
        kernel_update_vips_without_successor(modules->kernel);
        break;
    case ACT_LINK_DEADLINE:
        kernel_set_link_deadline(modules->kernel, action->link.deadline, action->link.have_vips_changed);
        break;
    case ACT_ADDR_DEL:
        kernel_replace_earlier_fence(modules->kernel);
        return addresses_execute_actions(modules->addresses, action, n_left);
    case ACT_ADDR_ADD:
        return addresses_execute_actions(modules->addresses, action, n_left);
    case ACT_PROBE:
        conflict_start_probe(modules->conflict, action);
        break;
    case ACT_ANNOUNCE:
        addresses_announce(modules->addresses, action->vip);
        tickles_schedule_acks(modules->tickles);
        move_cleanup_record_arrival(modules->move_cleanup, action->vip);
        referrals_record_arrival(modules->referrals, action->vip);
        break;
    case ACT_SILENCE:
        addresses_stop_announcing(modules->addresses, action->vip);
        break;
    case ACT_DEFEND:
        addresses_defend_vip(modules->addresses, action->vip);
        break;
    case ACT_BEACON:
        conflict_send_beacon(modules->conflict, action->beacon.vip, &action->beacon.content);
        break;
    case ACT_ECHO:
        holder_probes_send(modules->holder_probes, action->vip,
                           prober_knows_that_pings_pass(modules->prober, action->vip));
        break;
    case ACT_WATCH:
        owner_watch_set_owners(modules->owner_watch, action->number);
        break;
    case ACT_HOOK:
        run_hook(modules, action);
        break;
    case ACT_RESET:
        reset_connections(modules, action);
        dispatcher->idle_poll_due_ms = 0; /* A stop must learn at once that it has to wait for the resets. */
        break;
    case ACT_CONFIGURE:
        raft_node_change_server_role(modules->raft, action->to, action->configure);
        break;
    case ACT_PROPOSE:
        propose_command(dispatcher, action->propose.token, action->propose.command);
        break;
    case ACT_BARRIER:
        report_barrier_index(dispatcher);
        break;
    case ACT_REPLY:
        requests_answer_without_log_entry(modules->requests, action->reply.token, &action->reply.outcome);
        break;
    case ACT_REPORT:
        send_node_report_to_leader(dispatcher, action->to);
        break;
    case ACT_ELECT:
        /* If Raft declines to start the election, its own timeout is the fallback. */
        raft_node_fail_on_error(modules->raft, consensus_elect(consensus, daemon_now_ms()), "election");
        break;
    case ACT_TRANSFER:
        raft_node_fail_on_error(modules->raft, consensus_transfer(consensus, action->to, daemon_now_ms()),
                                "transfer");
        break;
    case ACT_ASK_ARBITER:
        arbiter_request_takeover(modules->arbiter);
        break;
    case ACT_SOLICIT:
        presence_send_arbiter_round(modules->presence, action->to);
        break;
    case ACT_TAKE_OVER:
        /* The result is ignored: if the pair's takeover terms were withdrawn meanwhile, there is nothing to
         * take over. */
        (void)arbiter_take_over(modules->arbiter, action->number,
                                action->to != 0 ? "the other node, whose disk hangs" : PAIR_GATEWAY_ARBITER);
        break;
    case ACT_YIELD:
        yield_to_branch(dispatcher->context, modules->storage, modules->raft,
                        fsm_get_stored_table(modules->fsm), (uint32_t)action->number);
        break;
    case ACT_LOG:
        core_log_write(modules, action);
        break;
    case ACT_EXIT:
        context_stop(dispatcher->context, 0);
        break;
    }
    return 1;
}

/* --------------------------------------- Queueing events, and passing them to the ownership state machine */

/*
 * Fills in the fields that all events have: the clocks, and the state of the disk, the kernel and the
 * connections.
 */
static void fill_common_event_fields(struct dispatcher *dispatcher, struct event *event)
{
    const struct modules *modules = dispatcher->modules;
    const struct consensus *consensus = raft_node_consensus(modules->raft);
    uint32_t interval_ms = core_get_interval_ms(dispatcher->core);

    clock_look(&dispatcher->clock, daemon_now(), &event->slew);
    event->now = daemon_now();
    event->writing_since = storage_writing_since(modules->storage, raft_node_writing_since_ms(modules->raft));
    event->waits = requester_has_overdue_request(dispatcher->context->requester);
    event->awaits_fence = own_report_awaits_fence(modules->own_report);
    event->has_unreported_errors =
        own_report_has_unreported_errors(modules->own_report) || vip_routes_are_delayed(modules->routes);
    event->has_exact_fence = packet_fence_get_ebpf(modules->fence) != NULL;
    event->is_realtime = priority_was_raised();
    event->starts_units = units_list_starts(modules->units, &event->unit_starts);
    event->trial_index = port_watch_get_trial_index(modules->port_watch);
    event->unconnected = members_unconnected_voters(modules->members);
    event->awaited_service = resting_backends_find_awaited_service(dispatcher->context, modules->backends);
    event->has_two_voters = consensus != NULL && consensus_get_other_voter(consensus) != 0;
    event->wall_ms = daemon_wall_ms();
    event->phase = interval_ms != 0 ? (uint64_t)event->wall_ms % interval_ms * MS : 0;
}

/* Returns whether a stall of that length can cost this node its lease. */
static bool is_stall_harmful(const struct dispatcher *dispatcher, time_ns late)
{
    const struct table *table = dispatcher->context->table;
    int self = table_node_by_id(table, dispatcher->context->self);

    return late / MS + table->timing.interval_ms >= core_get_promise_ms(dispatcher->core, self);
}

/* Logs that the ownership state machine runs more than one heartbeat interval after its deadline. */
static void log_missed_deadline(struct dispatcher *dispatcher, time_ns now)
{
    uint32_t interval_ms = dispatcher->context->table->timing.interval_ms;
    time_ns late = now - MIN(dispatcher->actions.latest, now);

    if (interval_ms == 0 || late <= interval_ms * MS) {
        return;
    }
    bool is_harmful = is_stall_harmful(dispatcher, late);
    if (!is_harmful) {
        if (late <= dispatcher->logged_stall && now < dispatcher->logged_stall_at + STALL_LOG_PERIOD_NS) {
            return;
        }
        dispatcher->logged_stall = late;
        dispatcher->logged_stall_at = now;
    }
    time_ns busy = clock_ns(CLOCK_THREAD_CPUTIME_ID) - dispatcher->cpu_time_at_wait;
    log_write(is_harmful ? LOG_TIMING : LOG_BRIEF_STALL,
              "late_ms=%llu busy_ms=%llu interval_ms=%u realtime=%s", late / MS, busy / MS, interval_ms,
              priority_is_realtime() ? "yes" : "no");
}

/* Returns whether an idle cluster has this event all the time. Such an event never changes the table. */
static bool is_routine_event(const struct event *event)
{
    return event->type == EV_TIMER || event->type == EV_HEARTBEAT || event->type == EV_ANSWER;
}

static void run_state_machine_step(struct dispatcher *dispatcher, struct event *event)
{
    struct actions *actions = &dispatcher->actions;
    bool catches_up = event->type == EV_DISK && event->disk.caught_up && !core_caught_up(dispatcher->core);

    fill_common_event_fields(dispatcher, event);
    log_missed_deadline(dispatcher, event->now);
    if (!is_routine_event(event)) {
        dispatcher->idle_poll_due_ms = 0;
    }
    if (event->type == EV_APPLIED) {
        dispatcher->has_queued_applied = false;
    }
    if (event->type == EV_FOREIGN) {
        /* Another host claims a VIP, so the packet fence may have to close (docs/reference/safety.md, rule
         * N6). This process cannot close the fence that the previous vipd process left, so it starts to
         * replace that fence. */
        kernel_replace_earlier_fence(dispatcher->modules->kernel);
    }
    if (catches_up) {
        event->disk.earlier =
            adopt_select_addresses(dispatcher->modules->adopt, false, &event->disk.n_earlier);
    }
    core_step(dispatcher->core, event, actions);
    if (catches_up) {
        adopt_forget(dispatcher->modules->adopt);
    }
    /* All actions are executed even if one of them stops the node, because the last heartbeat is among them.
     */
    for (unsigned i = 0; i < actions->n;) {
        i += execute_action(dispatcher, &actions->list[i], actions->n - i);
    }
}

static struct event pop_event(struct event_queue *queue)
{
    struct event event = queue->ring[queue->head];

    queue->n--;
    /* An empty queue starts over at the beginning, so it rarely touches more than its first page. */
    queue->head = queue->n > 0 ? (queue->head + 1) % QUEUED_EVENTS_MAX : 0;
    return event;
}

/* Passes an event to the core, and then all events that are queued meanwhile. */
static void dispatch_events(struct dispatcher *dispatcher, struct event first)
{
    dispatcher->is_dispatching = true;
    run_state_machine_step(dispatcher, &first);
    while (!context_is_closed(dispatcher->context) && dispatcher->n_queued > 0) {
        dispatcher->n_queued--;
        bool is_result = dispatcher->results.n > 0;
        struct event event = pop_event(is_result ? &dispatcher->results : &dispatcher->events);
        if (is_result && event.type == EV_KERNEL) {
            event.kernel.more = dispatcher->results.n > 0;
        }
        run_state_machine_step(dispatcher, &event);
    }
    dispatcher->is_dispatching = false;
    dispatcher->has_stepped = true;
}

static void push_event(struct dispatcher *dispatcher, struct event_queue *queue, const struct event *event)
{
    if (context_is_closed(dispatcher->context)) {
        return;
    }
    if (!dispatcher->is_dispatching) {
        dispatch_events(dispatcher, *event); /* The queues are empty. */
        return;
    }
    if (queue->n == QUEUED_EVENTS_MAX) {
        abort(); /* This is a bug, and a lost event could leave a VIP held. */
    }
    queue->ring[(queue->head + queue->n) % QUEUED_EVENTS_MAX] = *event;
    queue->n++;
    dispatcher->n_queued++;
}

void dispatcher_post_event(struct dispatcher *dispatcher, const struct event *event)
{
    if (event->type == EV_APPLIED) {
        if (dispatcher->has_queued_applied) {
            return;
        }
        dispatcher->has_queued_applied = true;
    }
    push_event(dispatcher, &dispatcher->events, event);
}

void dispatcher_post_result(struct dispatcher *dispatcher, const struct event *event)
{
    push_event(dispatcher, &dispatcher->results, event);
}

/* ---------------------------------------- Timers for the state machine's deadline and for the self-checks */

static void on_core_deadline(void *ud)
{
    struct dispatcher *dispatcher = ud;
    time_ns delay = MAX(daemon_now(), dispatcher->core_timer_due) - dispatcher->core_timer_due;

    histogram_add_sample(&dispatcher->context->metrics->delays, delay / 1000);
    POST_EVENT(dispatcher->context, EV_TIMER);
}

static void post_continue_event(void *ud)
{
    struct dispatcher *dispatcher = ud;

    POST_EVENT(dispatcher->context, EV_CONTINUE);
}

static void arm_core_timer(struct dispatcher *dispatcher)
{
    time_ns now = daemon_now();

    if (dispatcher->actions.more || dispatcher->actions.latest <= now) {
        timer_start(&dispatcher->core_timer, post_continue_event, NEXT_TURN);
        return;
    }
    uint64_t delay_ms = (MIN(dispatcher->actions.latest - now, CORE_TIMER_MAX_MS * MS) + MS - 1) / MS;
    priority_again();
    uv_update_time(dispatcher->context->loop);
    timer_start(&dispatcher->core_timer, on_core_deadline, delay_ms);
    dispatcher->core_timer_due = now + delay_ms * MS;
}

/* A change of thousands of VIPs fills the planner's working memory and the list of actions. An idle node
 * needs neither. */
static void give_back_working_memory_when_quiet(struct dispatcher *dispatcher)
{
    uint64_t applied = dispatcher->context->table->applied;

    if (applied != dispatcher->applied_at_self_check) {
        dispatcher->applied_at_self_check = applied;
        dispatcher->n_quiet_self_checks = 0;
        return;
    }
    dispatcher->n_quiet_self_checks++;
    if (dispatcher->n_quiet_self_checks != QUIET_SELF_CHECKS) {
        return;
    }
    size_t size;
    void *scratch = core_get_scratch(dispatcher->core, &size);
    pages_give_back(scratch, size);
    pages_give_back(dispatcher->actions.list, sizeof dispatcher->actions.list);
}

static void run_self_checks(void *ud)
{
    struct dispatcher *dispatcher = ud;
    const struct modules *modules = dispatcher->modules;

    core_set_disk(dispatcher->core, storage_poll_disk(modules->storage));
    give_back_working_memory_when_quiet(dispatcher);
    modules_use_stored_table_if_due(dispatcher->modules);
    modules_watch_stored_links(dispatcher->modules);
    owner_watch_update_fence(modules->owner_watch);
    view_send_report(modules->view);
    /* Other nodes check their hook programs in view_send_report(), but the leader sends no such report. */
    if (core_leader(dispatcher->core) == dispatcher->context->self) {
        audit_poll(modules->audit);
    }
    bool needs_time =
        core_prepares_release(dispatcher->core) || keeper_get_count(modules->keeper).n_connections > 0;
    if (dispatcher->context->phase == PHASE_SHUTTING_DOWN && needs_time) {
        manager_extend_stop_timeout();
    }
}

void dispatcher_start_self_checks(struct dispatcher *dispatcher)
{
    timer_repeat(&dispatcher->self_check_timer, run_self_checks, SELF_CHECK_INTERVAL_MS,
                 SELF_CHECK_INTERVAL_MS);
}

/* ---------------------------------------------------------------- The end of an iteration of the loop */

/*
 * Returns whether the modules that follow the table are to be polled now. Even a poll that finds nothing to
 * do costs CPU time, because the module's code and data have left the caches since the last wake-up.
 */
static bool begin_full_poll(struct dispatcher *dispatcher)
{
    const struct context *context = dispatcher->context;
    uint64_t now_ms = uv_now(context->loop);

    if (context->caught_up && now_ms < dispatcher->idle_poll_due_ms) {
        return false;
    }
    dispatcher->idle_poll_due_ms = now_ms + IDLE_POLL_INTERVAL_MS;
    return true;
}

static void poll_services(struct dispatcher *dispatcher)
{
    const struct modules *modules = dispatcher->modules;

    dispatcher->has_datapath = datapath_get_load_balancer(modules->datapath) != NULL;
    if (dispatcher->context->caught_up && !context_is_stopping(dispatcher->context)) {
        core_forwards(dispatcher->core, dispatcher->has_datapath);
    }
    services_poll(modules->services);
}

static void poll_arbiter_trials(struct dispatcher *dispatcher)
{
    const struct modules *modules = dispatcher->modules;

    program_trial_poll(modules->program_trial);
    gateway_trial_poll(modules->gateway_trial);
}

/* A stop also waits until the new owners know the connections to whose clients they send tickle ACKs. */
static void update_kept_count(struct dispatcher *dispatcher)
{
    const struct modules *modules = dispatcher->modules;
    struct kept_count count = keeper_get_count(modules->keeper);

    if (dispatcher->context->phase == PHASE_SHUTTING_DOWN) {
        count.is_incomplete |= move_cleanup_will_list_forwards(modules->move_cleanup);
        count.is_incomplete |= !resets_are_done(modules->resets);
        count.is_incomplete |= socket_sync_owes_entries(modules->socket_sync);
    }
    core_set_kept_count(dispatcher->core, count);
}

static void poll_modules(struct dispatcher *dispatcher)
{
    const struct modules *modules = dispatcher->modules;

    if (fsm_awaits_format_switch(modules->fsm)) {
        fsm_propose_format_switch(modules->fsm);
        return;
    }
    bool is_full_poll = begin_full_poll(dispatcher);

    /* Units, services and resets follow the lease, which a routine event can begin or end. */
    units_poll(modules->units);
    if (is_full_poll) {
        bootstrap_propose_initial_table(modules->bootstrap);
        owed_releases_poll(modules->owed_releases, storage_store(modules->storage));
        owed_claim_poll(modules->owed_claim);
        gateway_group_poll(modules->gateway_group);
        poll_arbiter_trials(dispatcher);
        member_survey_poll(modules->member_survey, modules_get_surveyed_table(modules));
        keeper_poll(modules->keeper);
        move_cleanup_poll(modules->move_cleanup);
        referrals_poll(modules->referrals);
        update_kept_count(dispatcher);
        health_poll(modules->health);
        refused_clients_poll(modules->refused_clients);
        port_watch_poll(modules->port_watch);
        blocked_units_update_report(dispatcher->context, modules->units, modules->own_report);
        backends_poll(modules->backends);
        backends_report_poll(modules->backends_report);
    }
    if (is_full_poll || dispatcher->has_datapath || modules->vip_context->table->services_end > 0) {
        poll_services(dispatcher);
    }
    resets_poll(modules->resets);
    if (is_full_poll) {
        socket_sync_poll(modules->socket_sync);
        alarms_poll(modules->alarms);
        notifications_poll(modules->notifications);
        uptime_reports_poll(modules->uptime_reports);
    }
}

/*
 * Records the CPU time of this thread since the event loop last waited. Heartbeats are delayed by that time.
 */
static void record_loop_cpu_time(struct dispatcher *dispatcher)
{
    const struct context *context = dispatcher->context;
    uint32_t interval_ms = context->table->timing.interval_ms;
    time_ns cpu_time = clock_ns(CLOCK_THREAD_CPUTIME_ID);
    time_ns worked = cpu_time - dispatcher->cpu_time_at_wait;

    dispatcher->cpu_time_at_wait = cpu_time;
    assert(turn_limit_end_turn() || !context->caught_up); /* Only a debug build measures this. */
    if (!context->caught_up) {
        return; /* The node holds no VIP yet. */
    }
    histogram_add_sample(&context->metrics->work, worked / 1000);
    context->metrics->work_longest_us = MAX(worked / 1000, context->metrics->work_longest_us);
    if (worked > interval_ms * MS / 4) {
        log_write(LOG_WORKED, "worked_ms=%llu interval_ms=%u", worked / MS, interval_ms);
    }
}

static void poll_modules_before_loop_waits(uv_prepare_t *handle)
{
    struct dispatcher *dispatcher = handle->data;
    const struct modules *modules = dispatcher->modules;

    bootstrap_poll(modules->bootstrap);
    /*
     * Waking the process costs more than these periodic tasks do. So they run a little early if the loop is
     * awake anyway to send a heartbeat.
     */
    if (dispatcher->has_sent_heartbeat) {
        dispatcher->has_sent_heartbeat = false;
        raft_node_tick_if_due(modules->raft);
        prober_tick_if_due(modules->prober);
    }
    /* A module that is polled may post further events. */
    while (dispatcher->has_stepped) {
        dispatcher->has_stepped = false;
        poll_modules(dispatcher);
        if (!dispatcher->has_stepped) {
            requests_poll(modules->requests);
            arm_core_timer(dispatcher);
            raft_node_arm_timer(modules->raft);
        }
    }
    record_loop_cpu_time(dispatcher);
}

/* ---------------------------------------------------------------- Start and stop */

struct dispatcher *dispatcher_new(const struct context *context, struct modules *modules)
{
    struct dispatcher *dispatcher = daemon_alloc(sizeof *dispatcher);

    dispatcher->context = context;
    dispatcher->modules = modules;
    dispatcher->core = daemon_alloc(core_size());
    dispatcher->actions.latest = UINT64_MAX;
    timer_init(&dispatcher->core_timer, context, dispatcher);
    timer_init(&dispatcher->self_check_timer, context, dispatcher);
    uv_prepare_init(context->loop, &dispatcher->before_wait);
    dispatcher->before_wait.data = dispatcher;
    uv_prepare_start(&dispatcher->before_wait, poll_modules_before_loop_waits);
    arm_core_timer(dispatcher);
    return dispatcher;
}

void dispatcher_free(struct dispatcher *dispatcher)
{
    free(dispatcher->core);
    free(dispatcher);
}

void dispatcher_close(struct dispatcher *dispatcher)
{
    uv_prepare_stop(&dispatcher->before_wait);
}

void dispatcher_reset_core(struct dispatcher *dispatcher)
{
    const struct context *context = dispatcher->context;

    free(dispatcher->core);
    dispatcher->core = daemon_alloc(core_size());
    core_init(dispatcher->core, context->self, context->incarnation, context->table, daemon_now());
    core_enable_probe_pace(dispatcher->core);
    core_set_boot_id(dispatcher->core, host_get_boot_id());
    roll_call_require_member(dispatcher->core,
                             admission_load_excluding_member(dispatcher->modules->admission));
    roll_call_inherit_lease(dispatcher->core, inherited_lease_load(dispatcher->modules->storage));
}

struct core *dispatcher_core(const struct dispatcher *dispatcher)
{
    return dispatcher->core;
}
