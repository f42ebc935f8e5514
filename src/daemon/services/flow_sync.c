#include "daemon/services/flow_sync.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/timer.h"

/* The intervals of the module's timer. */
#define COPYING_INTERVAL_MS 4 /* during a full copy, or while the kernel's queue is not empty */
#define ACTIVE_INTERVAL_MS 20
#define IDLE_INTERVAL_MS 100

#define QUERY_INTERVAL_MS 1000 /* time between queries to a node that has confirmed all flows */
/* After a datagram was lost, a session is restarted only once it is this old. */
#define SESSION_MIN_AGE_MS 1000
#define DATAGRAMS_PER_TICK 48 /* limits the rate of a full copy of the flow table */
/*
 * The limit on unacknowledged datagrams of a full copy. They delay the heartbeats that the receiver reads
 * from the same socket.
 */
#define DATAGRAMS_IN_FLIGHT_MAX 256

/* The session in which this node sends its flows to one standby node. */
struct send_session
{
    uint32_t n_acknowledged; /* datagrams that the node has either read or missed */
    uint32_t n_confirmed;    /* The node has received all datagrams up to this one. */
    bool is_accepted;        /* The node has answered a query of this session. */
    bool has_full_copy;      /* The full copy has been sent. */
    bool is_confirmed;       /* The node has confirmed the full copy and everything since. */
    uint64_t started_ms;
    uint64_t queried_ms;
};

/* A VIP whose release waits until the next owner has its flows, or until its connections have been reset. */
struct pending_release
{
    uint16_t vip;
    int next_owner;    /* SLOT_NONE if the VIP is disabled or deleted */
    uint32_t n_needed; /* The next owner must confirm this many datagrams. */
    uint64_t move_index;
    uint64_t started_ms;
    uint64_t deadline_ms;
    uint32_t hook_timeout_ms;
};

/*
 * The worker job that reads all flows from the kernel. While it runs, the event loop already sends the
 * `n_flows` flows that have been read so far.
 */
struct copy_job
{
    struct job job;
    const struct balance *balance;
    struct flow_copy *flows; /* has room for BALANCE_FLOW_CAPACITY */
    atomic_size_t n_flows;
};

struct flow_sync
{
    const struct context *context;
    struct flow_sync_deps deps;
    struct timer timer;
    struct send_session sending[NODES_MAX];
    uint32_t receive_start_s[NODES_MAX]; /* when each node's session to this one began */
    struct sync_sessions *sessions;

    struct copy_job copy;
    uint64_t copy_receivers; /* the slots of the nodes that are being sent the full copy */
    size_t n_copy_sent;      /* how many flows of the full copy have been sent */

    int n_releases;
    struct pending_release releases[SERVED_VIPS_MAX];
};

static uint32_t count_sent_datagrams(const struct flow_sync *sync, int node)
{
    return sync_sessions_count_sent(sync->sessions, node);
}

/* ---------------------------------------------------------------- Sending a full copy of the flow table */

static void append_flow_to_bulk_sync(void *ud, const struct flow_copy *flow)
{
    struct copy_job *job = ud;
    size_t n_flows = atomic_load_explicit(&job->n_flows, memory_order_relaxed);

    if (n_flows < BALANCE_FLOW_CAPACITY) {
        job->flows[n_flows] = *flow;
        atomic_store_explicit(&job->n_flows, n_flows + 1, memory_order_release);
    }
}

static void run_flow_export_job(void *data)
{
    struct copy_job *job = data;

    /* Flows that an error leaves out are sent as updates when they are next used. */
    (void)!balance_export_open_flows(job->balance, append_flow_to_bulk_sync, job);
}

/* Starts a full copy for the nodes that need one. */
static void begin_bulk_flow_sync(struct flow_sync *sync)
{
    FOR_BITS(node, datapath_get_standby_nodes(sync->deps.datapath)) {
        if (sync->sending[node].is_accepted && !sync->sending[node].has_full_copy) {
            sync->copy_receivers |= UINT64_C(1) << node;
        }
    }
    if (sync->copy_receivers == 0) {
        return;
    }
    /* The buffer may still exist from an earlier full copy that ended early because no receiver was left. */
    if (!sync->copy.flows) {
        sync->copy.flows = calloc(BALANCE_FLOW_CAPACITY, sizeof *sync->copy.flows);
    }
    if (!sync->copy.flows) {
        return;
    }
    sync->copy.balance = datapath_get_load_balancer(sync->deps.datapath);
    sync->copy.n_flows = 0;
    sync->n_copy_sent = 0;
    worker_queue(sync->context->workers[WORKER_TABLES], &sync->copy.job);
}

static void finish_bulk_flow_sync(struct flow_sync *sync)
{
    free(sync->copy.flows);
    sync->copy.flows = NULL;
    sync->copy.n_flows = 0;
    sync->n_copy_sent = 0;
    FOR_BITS(node, sync->copy_receivers) {
        sync->sending[node].has_full_copy = true;
        /*
         * A new session counts its datagrams from 0, so the count that a waiting release needs confirmed is
         * set again.
         */
        FOR_FIRST(release, sync->releases, sync->n_releases) {
            if (release->next_owner == node) {
                release->n_needed = count_sent_datagrams(sync, node);
            }
        }
    }
    sync->copy_receivers = 0;
}

/* Returns the number of unacknowledged datagrams of the slowest receiver of the full copy. */
static uint32_t count_datagrams_in_flight(const struct flow_sync *sync)
{
    uint32_t n_max = 0;

    FOR_BITS(node, sync->copy_receivers) {
        n_max = MAX(count_sent_datagrams(sync, node) - sync->sending[node].n_acknowledged, n_max);
    }
    return n_max;
}

/* Starts a full copy, or sends the next datagrams of the current one. */
static void advance_bulk_flow_sync(struct flow_sync *sync)
{
    bool is_read = !job_is_pending(&sync->copy.job);

    if (sync->copy_receivers == 0) {
        if (is_read) {
            begin_bulk_flow_sync(sync);
        }
        return;
    }
    size_t n_flows = atomic_load_explicit(&sync->copy.n_flows, memory_order_acquire);
    size_t n_flows_min = is_read ? 1 : FLOWS_MAX; /* While the job runs, only full datagrams are sent. */
    for (int i = 0; i < DATAGRAMS_PER_TICK; i++) {
        size_t n_left = n_flows - sync->n_copy_sent;
        if (n_left < n_flows_min || count_datagrams_in_flight(sync) >= DATAGRAMS_IN_FLIGHT_MAX) {
            break;
        }
        sync->n_copy_sent += flows_send_datagram(sync->deps.flows, sync->copy_receivers,
                                                 sync->copy.flows + sync->n_copy_sent, n_left);
    }
    if (is_read && sync->n_copy_sent == n_flows) {
        finish_bulk_flow_sync(sync);
    }
}

/* ------------------------------------------------------- Sessions with the nodes that may take over a VIP */

/* Asks the node how many datagrams of the session it has received. */
static void send_received_count_query(struct flow_sync *sync, int node)
{
    sync->sending[node].queried_ms = daemon_now_ms();
    sync_sessions_query(sync->sessions, node);
}

static void begin_session(struct flow_sync *sync, int node)
{
    sync->sending[node] = (struct send_session){.started_ms = daemon_now_ms()};
    sync_sessions_begin(sync->sessions, node);
}

static void invalidate_session(struct flow_sync *sync, int node)
{
    struct send_session *session = &sync->sending[node];

    sync_sessions_end(sync->sessions, node);
    session->is_accepted = false;
    session->has_full_copy = false;
    session->is_confirmed = false;
}

/* Ends the session, and takes the node out of a running full copy. */
static void drop_standby_node(struct flow_sync *sync, int node)
{
    invalidate_session(sync, node);
    sync->copy_receivers &= ~(UINT64_C(1) << node);
}

void flow_sync_on_peer_connected(struct flow_sync *sync, uint64_t id)
{
    int node = table_node_by_id(sync->context->table, id);

    if (datapath_get_load_balancer(sync->deps.datapath) && !context_is_stopping(sync->context) &&
        node != SLOT_NONE) {
        drop_standby_node(sync, node);
        flow_sync_schedule_tick_now(sync);
    }
}

/* Starts, queries or ends the session with a standby node. Returns whether the session awaits a reply. */
static bool maintain_session(struct flow_sync *sync, int node)
{
    const struct node *member = &sync->context->table->nodes[node];
    const struct send_session *session = &sync->sending[node];

    if (!member->used || member->status != NODE_ADMITTED ||
        !peers_is_connected(members_peers(sync->deps.members), member->id)) {
        drop_standby_node(sync, node);
        return false;
    }
    if (!sync_sessions_is_sending(sync->sessions, node)) {
        begin_session(sync, node);
    }
    bool is_waiting = !session->is_accepted || (session->has_full_copy && !session->is_confirmed) ||
                      has_bit(sync->copy_receivers, node);
    if (is_waiting || (session->is_confirmed && daemon_now_ms() >= session->queried_ms + QUERY_INTERVAL_MS)) {
        send_received_count_query(sync, node);
    }
    return is_waiting;
}

uint32_t flow_sync_get_receive_start_s(const struct flow_sync *sync, int node)
{
    return sync->receive_start_s[node];
}

/* -------------------------------------------- Delaying a VIP's release until the next owner has its flows */

/*
 * Runs the user's before-release hook or, if there is none, tells the ownership state machine to go on with
 * the release.
 */
static void run_hook_or_resume_vip_release(struct flow_sync *sync, const struct pending_release *release)
{
    const struct table *table = sync->context->table;

    if (!table_hook(table, &table->vips[release->vip], HOOK_BEFORE_RELEASE)) {
        POST_EVENT(sync->context, EV_HOOK,
                   .hook = {.vip = release->vip, .point = HOOK_BEFORE_RELEASE, .moved = release->move_index});
        return;
    }
    const struct action action = {.type = ACT_HOOK,
                                  .hook = {.vip = release->vip,
                                           .point = HOOK_BEFORE_RELEASE,
                                           .cause = HOOK_MOVED,
                                           .moved = release->move_index,
                                           .within_ms = release->hook_timeout_ms}};
    hooks_queue(sync->deps.hooks, &action);
}

static bool can_resume_vip_release(const struct flow_sync *sync, const struct pending_release *release)
{
    if (release->next_owner == SLOT_NONE) {
        return flow_counter_get_resets_done_ms(sync->deps.counter) > release->started_ms;
    }
    const struct send_session *session = &sync->sending[release->next_owner];
    return session->is_confirmed && (int32_t)(session->n_confirmed - release->n_needed) >= 0;
}

/* Continues the releases that are ready or whose deadline has passed. */
static void resume_ready_or_expired_vip_releases(struct flow_sync *sync)
{
    for (int i = 0; i < sync->n_releases;) {
        const struct pending_release release = sync->releases[i];
        if (!can_resume_vip_release(sync, &release) && daemon_now_ms() < release.deadline_ms) {
            i++;
            continue;
        }
        sync->n_releases--;
        sync->releases[i] = sync->releases[sync->n_releases];
        run_hook_or_resume_vip_release(sync, &release);
    }
}

/* Returns whether the VIP has connections that must be copied to its next owner, or reset. */
static bool must_delay_vip_release(const struct flow_sync *sync, int slot)
{
    const struct datapath *datapath = sync->deps.datapath;
    const struct vip *vip = &sync->context->table->vips[slot];
    int n_served;
    const struct served_vip *served = datapath_get_served_vips(datapath, &n_served);
    bool is_served = false;

    if (!datapath_get_load_balancer(datapath)) {
        return false;
    }
    for (int i = 0; i < n_served; i++) {
        is_served |= served[i].slot == slot;
    }
    if (vip->owner != SLOT_NONE) {
        return is_served && has_bit(datapath_get_standby_nodes(datapath), vip->owner);
    }
    /* The VIP's last service may have been deleted together with it. */
    return (vip->deleted || !vip->settings.enabled) &&
           (is_served || balance_has_pending_resets(datapath_get_load_balancer(datapath)));
}

void flow_sync_delay_vip_release(struct flow_sync *sync, const struct action *action)
{
    const struct table *table = sync->context->table;
    const struct vip *vip = &table->vips[action->hook.vip];
    struct pending_release release = {.vip = action->hook.vip,
                                      .next_owner = vip->owner,
                                      .move_index = action->hook.moved,
                                      .hook_timeout_ms = action->hook.within_ms};

    if (!must_delay_vip_release(sync, release.vip) || sync->n_releases == SERVED_VIPS_MAX) {
        run_hook_or_resume_vip_release(sync, &release);
        return;
    }
    /* The ownership state machine waits `within_ms`. If there is a user hook, half of that is left for it. */
    bool has_hook = table_hook(table, vip, HOOK_BEFORE_RELEASE) != NULL;
    release.started_ms = daemon_now_ms();
    release.deadline_ms =
        release.started_ms + (has_hook ? action->hook.within_ms / 2 : action->hook.within_ms);
    if (vip->owner != SLOT_NONE) {
        (void)flows_send_updates(sync->deps.flows, FLOWS_LEAVE_BUDGET_US); /* The timer sends what is left. */
        release.n_needed = count_sent_datagrams(sync, vip->owner);
        sync->sending[vip->owner].is_confirmed =
            false; /* The node may have restarted since the last query. */
    } else {
        datapath_begin_connection_resets(sync->deps.datapath, release.vip);
        flow_counter_shorten_scan_pause(sync->deps.counter);
    }
    sync->releases[sync->n_releases++] = release;
    flow_sync_schedule_tick_now(sync); /* One query then covers all VIPs that leave in this iteration. */
}

/* ---------------------------------------------------------------- Received datagrams */

static void answer_received_count_query(void *ud, int node, const struct flows_mark *query)
{
    struct flow_sync *sync = ud;
    bool is_refused = datapath_is_loading_refused(sync->deps.datapath);

    if (!is_refused && (!datapath_get_load_balancer(sync->deps.datapath) || !sync->context->caught_up)) {
        return; /* This node cannot store flows yet. The query will be repeated. */
    }
    /*
     * A node that cannot run services confirms all datagrams, because sending them again would not help it.
     */
    if (sync_sessions_answer(sync->sessions, node, query, is_refused)) {
        sync->receive_start_s[node] = (uint32_t)(daemon_now_ms() / 1000);
    }
}

static void handle_query_answer(void *ud, int node, uint32_t n_sent, bool has_lost_any)
{
    struct flow_sync *sync = ud;
    struct send_session *session = &sync->sending[node];

    if (!session->is_accepted) {
        /*
         * The receiver counts datagrams only from the session's first query on, so this node's count
         * restarts too.
         */
        session->is_accepted = true;
        session->n_acknowledged = 0;
        sync_sessions_reset_sent_count(sync->sessions, node);
        flow_sync_schedule_tick_now(sync);
        return;
    }
    if ((int32_t)(n_sent - session->n_acknowledged) > 0 &&
        (int32_t)(count_sent_datagrams(sync, node) - n_sent) >= 0) {
        session->n_acknowledged = n_sent;
    }
    if (has_lost_any) {
        /*
         * No new session begins during a full copy to this node, because it would mistake the rest of that
         * copy for a complete one.
         */
        bool may_restart =
            sync->n_releases > 0 || daemon_now_ms() >= session->started_ms + SESSION_MIN_AGE_MS;
        if (may_restart && !has_bit(sync->copy_receivers, node)) {
            begin_session(sync, node);
        }
    } else if (session->has_full_copy) {
        session->is_confirmed = true;
        session->n_confirmed = n_sent;
        resume_ready_or_expired_vip_releases(sync);
    }
}

static bool store_updates(void *ud, int node, struct flow_copy *updates, size_t n)
{
    struct flow_sync *sync = ud;

    return flows_receive(sync->deps.flows, node, updates, n);
}

void flow_sync_receive(struct flow_sync *sync, int node, const void *bytes, size_t len)
{
    static const struct sync_sessions_ops OPS = {
        .queried = answer_received_count_query, .answered = handle_query_answer, .store = store_updates};

    sync_sessions_receive(sync->sessions, node, bytes, len, &OPS, sync);
}

/* ---------------------------------------------------------------- The timer that sends flows and queries */

static bool forwards_any_vip(const struct datapath *datapath)
{
    int n_vips;
    const struct served_vip *vips = datapath_get_served_vips(datapath, &n_vips);

    FOR_FIRST(vip, vips, n_vips) {
        if (vip->state == BALANCE_HERE || vip->state == BALANCE_CO_FORWARDING) {
            return true;
        }
    }
    return false;
}

/* Starts, queries or ends the flow synchronisation session with each standby node, and continues a running
 * full copy of the flow table. Returns whether any session is waiting for a reply. */
static bool maintain_all_sessions(struct flow_sync *sync)
{
    uint64_t standby_nodes = datapath_get_standby_nodes(sync->deps.datapath);
    bool is_waiting = false;

    if (standby_nodes == 0 || !forwards_any_vip(sync->deps.datapath)) {
        for (int node = 0; node < NODES_MAX; node++) {
            invalidate_session(sync, node); /* The next forwarder sends its own full copy. */
        }
        return false;
    }
    advance_bulk_flow_sync(sync);
    FOR_BITS(node, standby_nodes) {
        is_waiting |= maintain_session(sync, node);
    }
    return is_waiting;
}

/*
 * Asks the next owner of each waiting VIP how many datagrams it has received. Consecutive releases to the
 * same node share one query.
 */
static void query_next_owners(struct flow_sync *sync)
{
    int previous_owner = SLOT_NONE;

    FOR_FIRST(release, sync->releases, sync->n_releases) {
        if (release->next_owner != SLOT_NONE && release->next_owner != previous_owner) {
            send_received_count_query(sync, release->next_owner);
        }
        previous_owner = release->next_owner;
    }
}

static void run_sync_tick(void *ud)
{
    struct flow_sync *sync = ud;
    uint64_t n_sent_before = datagrams_get_counters(sync->deps.datagrams)->sent;
    bool has_more_updates = flows_send_updates(sync->deps.flows, FLOWS_ROUTINE_BUDGET_US);
    bool has_sent_updates = datagrams_get_counters(sync->deps.datagrams)->sent != n_sent_before;
    bool is_waiting = maintain_all_sessions(sync);

    resume_ready_or_expired_vip_releases(sync);
    bool is_resetting = balance_has_pending_resets(datapath_get_load_balancer(sync->deps.datapath));
    if (is_resetting) {
        flow_counter_start(sync->deps.counter);
    }
    query_next_owners(sync);

    uint64_t interval_ms = IDLE_INTERVAL_MS;
    if (sync->copy_receivers != 0 || has_more_updates) {
        interval_ms = COPYING_INTERVAL_MS;
    } else if (has_sent_updates || is_waiting || is_resetting || sync->n_releases > 0) {
        interval_ms = ACTIVE_INTERVAL_MS;
    }
    timer_start(&sync->timer, run_sync_tick, interval_ms);
}

void flow_sync_schedule_tick_now(struct flow_sync *sync)
{
    timer_start(&sync->timer, run_sync_tick, 0);
}

void flow_sync_stop(struct flow_sync *sync)
{
    timer_stop(&sync->timer);
    worker_cancel(sync->context->workers[WORKER_TABLES], &sync->copy.job);
    sync->n_releases = 0;
    finish_bulk_flow_sync(sync);
    memset(sync->sending, 0, sizeof sync->sending);
    memset(sync->receive_start_s, 0, sizeof sync->receive_start_s);
    sync_sessions_clear(sync->sessions);
}

struct flow_sync *flow_sync_new(const struct context *context, const struct flow_sync_deps *deps)
{
    struct flow_sync *sync = daemon_alloc(sizeof *sync);

    sync->context = context;
    sync->deps = *deps;
    sync->sessions = flows_get_sessions(deps->flows);
    sync->copy.job = (struct job){.work = run_flow_export_job, .data = &sync->copy};
    timer_init(&sync->timer, context, sync);
    return sync;
}

void flow_sync_free(struct flow_sync *sync)
{
    free(sync);
}
