/* A node from its start to its end.
 *
 * Order of the start: the data directory's lock proves that an earlier process is gone; what that left in the kernel is
 * removed before the first word goes out (N4); then the other nodes, Raft, and last the control socket. Order of the
 * end: the VIPs first, always. */

#include "daemon/daemon.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "daemon/context.h"
#include "daemon/dispatch.h"
#include "daemon/modules.h"
#include "daemon/cluster/inherited_lease.h"
#include "daemon/cluster/yield.h"
#include "daemon/programs/successor.h"
#include "daemon/timer.h"
#include "io/check/scheduler.h"
#include "io/peers/openssl.h"
#include "io/process/fd_store.h"
#include "io/process/manager.h"
#include "io/process/pages.h"
#include "io/process/priority.h"
#include "io/process/watchdog.h"
#include "table/timing.h"

struct daemon
{
    uv_loop_t loop;
    struct context context;
    struct context vip_context;       /* a copy, see struct modules */
    const struct table *stored_table; /* the table of vip_context until the node has caught up, or NULL */
    struct modules modules;
    struct dispatcher *dispatcher;
    struct api_metrics metrics;
    struct drop_counters counters;
    uv_signal_t term, intr, again, hup;
    struct timer close_timer;
    struct timer ready_timer; /* It runs while the service manager waits for the end of a restart. */
    uint64_t ready_by_ms;
    struct timer watchdog_timer;
    struct watchdog *watchdog; /* NULL unless systemd expects its notifications */
    struct successor *successor;
    unsigned hand_over_looks;
    struct timer fence_timer; /* It runs while a restart waits for the packet fence. */
    unsigned n_fence_polls;
    bool is_open; /* The start has opened every module. */
    bool has_just_joined; /* The event loop was stopped, so that the start can continue. */
    bool has_released_all; /* The daemon has closed, and leaves no VIP to a later process. */
    int exit_status;
};

/* Passes the changes of the context to its copy. It must follow every change. */
static void copy_context(struct daemon *d)
{
    d->vip_context = d->context;
    if (d->stored_table != NULL) {
        d->vip_context.table = d->stored_table;
        d->vip_context.caught_up = true;
    }
}

static void set_phase(struct daemon *d, enum daemon_phase phase)
{
    d->context.phase = phase;
    copy_context(d);
}

/* ---------------------------------------------------------------- end */

static void close_left(uv_handle_t *handle, void *arg)
{
    if (!uv_is_closing(handle)) {
        uv_close(handle, NULL);
    }
}

#define END_MS 7000 /* for what has been closed to be over: hooks may take five seconds (hooks.c) */

/* A program that cannot even be killed, because it waits for a disk, is left behind. */
static void on_overdue(void *ud)
{
    struct daemon *d = ud;
    uv_stop(&d->loop);
}

/* The fence goes last, after everything that it guards. */
static void close_kernel(struct daemon *d)
{
    const struct modules *modules = &d->modules;
    bool has_addresses_left = kernel_has_remaining_vip_addresses(modules->kernel);

    kernel_close(modules->kernel);
    netlink_close(d->context.netlink);
    requester_close(d->context.requester);
    d->context.requester = NULL;
    copy_context(d);
    attachment_close(modules->attachment);
    services_close(modules->services, has_addresses_left);
    packet_fence_close(modules->fence, has_addresses_left);
}

static void close_all(void *ud)
{
    struct daemon *d = ud;
    const struct modules *modules = &d->modules;

    if (d->is_open && d->exit_status == DAEMON_UNWANTED) {
        notifications_resolve_before_leaving(modules->notifications);
    }
    set_phase(d, PHASE_CLOSED);
    dispatcher_close(d->dispatcher);
    successor_close(d->successor);
    port_watch_close(modules->port_watch);
    refused_clients_close(modules->refused_clients);
    health_close(modules->health);
    prober_close(modules->prober);
    arbiter_close(modules->arbiter);
    owed_claim_close(modules->owed_claim);
    program_trial_close(modules->program_trial);
    backends_close(modules->backends);
    check_scheduler_close(d->context.check_scheduler);
    d->context.check_scheduler = NULL;
    copy_context(d);
    units_close(modules->units);
    bool has_addresses_left = kernel_has_remaining_vip_addresses(modules->kernel);
    hooks_close(modules->hooks, has_addresses_left);
    d->has_released_all = !d->context.is_restart && !has_addresses_left;
    audit_close(modules->audit);
    notifications_close(modules->notifications);
    member_survey_close(modules->member_survey);
    move_cleanup_close(modules->move_cleanup);
    keeper_close(modules->keeper);
    resets_close(modules->resets);
    socket_sync_close(modules->socket_sync);
    requests_close(modules->requests);
    members_close(modules->members, NULL, NULL);
    datagrams_close(modules->datagrams);
    storage_stop(modules->storage);
    close_kernel(d);
    keys_close(modules->keys);
    credentials_close(modules->credentials);
    uv_update_time(&d->loop); /* the disk may have taken its time */
    timer_start(&d->close_timer, on_overdue, END_MS);
}

static void daemon_stop(struct daemon *d, int status)
{
    d->exit_status = MAX(status, d->exit_status);
    if (context_is_stopping(&d->context)) {
        return;
    }
    set_phase(d, PHASE_STOPPING);
    kernel_release_all_vips(d->modules.kernel);
    manager_stopping();
    /* not at once: the actions of this step, with the last heartbeat among them, are carried out first */
    timer_start(&d->close_timer, close_all, 0);
}

static void begin_shutdown(struct daemon *d)
{
    if (d->context.phase == PHASE_RESTARTING) { /* it is to end after all, and no run follows */
        d->context.is_restart = false;
        set_phase(d, PHASE_RUNNING);
        core_cancel_restart(dispatcher_core(d->dispatcher));
        timer_stop(&d->close_timer);
    }
    if (d->context.phase != PHASE_RUNNING || !raft_node_consensus(d->modules.raft) || !core_caught_up(d->context.core)) {
        daemon_stop(d, 0);
        return;
    }
    set_phase(d, PHASE_SHUTTING_DOWN);
    log_write(LOG_SHUTDOWN, "node=%s", d->context.name);
    manager_stopping();
    POST_EVENT(&d->context, EV_SHUTDOWN);
}

static void on_signal(uv_signal_t *handle, int number)
{
    begin_shutdown(handle->loop->data);
}

#define HAND_OVER_MS 10   /* between two looks whether somebody else leads, and the restart is known */
#define HAND_OVER_LOOKS 100

static void on_hand_over(void *ud)
{
    struct daemon *d = ud;
    time_ns now = daemon_now();
    bool is_ready = !core_is_leader(d->context.core) && core_restart_is_known(d->context.core, now) && core_restart_has_longer_lease(d->context.core, now);

    d->hand_over_looks++;
    if (d->hand_over_looks >= HAND_OVER_LOOKS || is_ready) {
        inherited_lease_save(&d->context, d->modules.storage);
        daemon_stop(d, 0);
    }
}

/* Another run of this node follows at once, which takes the VIPs over. They are not moved; leadership is, since an
 * election would hold up everybody. */
static void begin_restart(struct daemon *d)
{
    d->context.is_restart = true;
    set_phase(d, PHASE_RESTARTING);
    log_write(LOG_HANDING, "node=%s", d->context.name);
    manager_stopping();
    core_announce_restart(dispatcher_core(d->dispatcher), daemon_now());
    POST_EVENT(&d->context, EV_CONTINUE);
    timer_repeat(&d->close_timer, on_hand_over, 0, HAND_OVER_MS);
    struct consensus *consensus = raft_node_consensus(d->modules.raft);
    if (consensus && core_is_leader(d->context.core)) {
        raft_node_fail_on_error(d->modules.raft, consensus_transfer(consensus, 0, daemon_now_ms()), "transfer");
    }
}

/* The other half of a restart's lease is for the start of the next process, which a busy host slows down. */
#define FENCE_REPLACEMENT_MAX_MS (TIMING_RESTART_MS / 2)

static bool can_other_node_serve(const struct daemon *d)
{
    FOR_BITS(slot, core_usable(d->context.core, daemon_now())) {
        if (slot != context_own_slot(&d->context)) {
            return true;
        }
    }
    return false;
}

#define FENCE_POLL_MS 20
#define FENCE_POLLS_MAX 500 /* The whole restart must fit into the unit's TimeoutStopSec. */

/* The next process adopts no address if an interface lacks the packet fence (N4), so new interfaces get theirs first. */
static void restart_when_fenced(void *ud)
{
    struct daemon *d = ud;

    if (d->context.phase != PHASE_RUNNING) {
        return;
    }
    if (attachment_is_busy(d->modules.attachment) && d->n_fence_polls < FENCE_POLLS_MAX) {
        d->n_fence_polls++;
        timer_start(&d->fence_timer, restart_when_fenced, FENCE_POLL_MS);
        return;
    }
    uint64_t estimate_ms = attachment_get_restart_ms(d->modules.attachment);
    bool is_too_slow = estimate_ms > FENCE_REPLACEMENT_MAX_MS;
    if (is_too_slow && can_other_node_serve(d)) {
        log_write(LOG_RESTART_TOO_SLOW, "estimate_ms=%" PRIu64, estimate_ms);
        begin_shutdown(d);
        return;
    }
    if (is_too_slow) {
        log_write(LOG_RESTART_INTERRUPTS, "estimate_ms=%" PRIu64, estimate_ms);
    }
    begin_restart(d);
}

static void on_successor_tested(void *ud, bool can_take_over)
{
    struct daemon *d = ud;

    if (d->context.phase != PHASE_RUNNING) {
        return;
    }
    if (can_take_over) {
        attachment_prepare_restart(d->modules.attachment);
        restart_when_fenced(d);
    } else {
        begin_shutdown(d);
    }
}

/* Handles SIGUSR2. Without a packet fence, no VIP can stay behind for the next process. */
static void on_restart(uv_signal_t *handle, int number)
{
    struct daemon *d = handle->loop->data;

    if (!packet_fence_exists(d->modules.fence)) {
        begin_shutdown(d);
    } else if (d->context.phase == PHASE_RUNNING) {
        successor_begin_test(d->successor, keys_get(d->modules.keys)->key[0]);
    }
}

static void on_hangup(uv_signal_t *handle, int number)
{
    struct daemon *d = handle->loop->data;
    if (members_peers(d->modules.members) && !context_is_stopping(&d->context)) {
        keys_reload(d->modules.keys);
    }
}

/* ---------------------------------------------------------------- begin */

/* A new one: a node that joins has one of nobody's until it knows its id. */
static void open_core(struct daemon *d)
{
    dispatcher_reset_core(d->dispatcher);
    d->context.core = dispatcher_core(d->dispatcher);
    copy_context(d);
}

/* Until the very end: without its handler a signal that comes again would kill what is still at work. */
static void listen_to(struct daemon *d, uv_signal_t *handle, int number, uv_signal_cb cb)
{
    uv_signal_init(&d->loop, handle);
    uv_signal_start(handle, cb, number);
    uv_unref((uv_handle_t *)handle);
}

#define MANY_HELD 1024

/* Starts Raft from the data directory. If an earlier run held many VIPs, the log brings at least those, in entries of any size. */
static int start_raft(struct daemon *d)
{
    const struct consensus_state *state = storage_loaded_state(d->modules.storage);
    uint32_t n_adopted = adopt_count_earlier_addresses(d->modules.adopt);

    if (n_adopted >= MANY_HELD) {
        pages_take_large(dispatcher_core(d->dispatcher), core_size());
        if (!state->snapshot) { /* A snapshot replaces the table. */
            fsm_reserve_vips(d->modules.fsm, n_adopted);
        }
    }
    raft_node_set_abandoned_epoch(d->modules.raft, yield_load_abandoned_epoch(d->modules.storage));
    int err = fsm_start(d->modules.fsm, state);
    if (err == -ESTALE) {
        yield_at_start(&d->context, d->modules.storage, state);
        return err;
    }
    return log_error(LOG_FATAL, "raft", err);
}

/* From where this node knows who it is. */
static int open_member(struct daemon *d)
{
    const struct modules *modules = &d->modules;
    bool is_member = storage_is_member(modules->storage);

    open_core(d);
    resets_open(modules->resets);
    int err = kernel_open_netlink(modules->kernel, &d->vip_context.netlink);
    d->context.netlink = d->vip_context.netlink;
    if (err != 0) {
        return err;
    }
    err = kernel_open(modules->kernel, is_member);
    if (err != 0) {
        return err;
    }
    err = channels_open(modules->channels);
    if (err != 0) {
        return err;
    }
    if (!packet_fence_is_unfenced_witness(modules->fence) && prober_open(modules->prober)) {
        links_expect_prober(modules->links);
    }
    services_begin(modules->services);
    dispatcher_start_self_checks(d->dispatcher);
    if (is_member) {
        err = start_raft(d);
        if (err != 0) {
            return err;
        }
    }
    store_unload(storage_store(modules->storage));
    err = requests_listen(modules->requests);
    if (err != 0) {
        return err;
    }
    if (!is_member) {
        bootstrap_begin(modules->bootstrap);
    }
    d->is_open = true;
    return 0;
}

static int get_exit_status_of_failed_start(int error)
{
    switch (-error) {
    case EOPNOTSUPP:
    case ENOPROTOOPT:
        return DAEMON_UNFIT;
    case EBADMSG: /* The data directory is damaged. */
        return DAEMON_UNWANTED;
    default:
        return 1;
    }
}

/* Whether the start has failed, and the node ends. */
static bool gives_up(struct daemon *d, int error)
{
    if (error) {
        daemon_stop(d, get_exit_status_of_failed_start(error));
    }
    return error;
}

#define FILES 4096 /* connections, clients, checks and hooks at work, with room */
#define FILES_LEAST 256

/* The soft limit is low for the sake of programs that use select(). */
static int allow_files(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur >= FILES) {
        return 0;
    }
    limit.rlim_cur = MIN(limit.rlim_max, FILES);
    (void)setrlimit(RLIMIT_NOFILE, &limit);
    if (limit.rlim_cur < FILES_LEAST) {
        log_write(LOG_FATAL, "what=\"the limit on open files is %ju, but vipd needs %d\" advice=\"raise it with ulimit -n, or with LimitNOFILE= in the systemd unit\"",
                  limit.rlim_cur, FILES_LEAST);
        return -EMFILE;
    }
    return 0;
}

static void on_requester_freed(void *ud, uint64_t ms)
{
    struct daemon *d = ud;

    kernel_retry_after_slow_request(d->modules.kernel, ms);
}

static void record_progress(void *ud)
{
    struct daemon *d = ud;
    time_ns now = daemon_now();
    /* Without a quorum, a new process would not get the lease that this one has. */
    bool is_irreplaceable = core_is_leased(d->context.core, now) && !core_has_quorum(d->context.core, now);

    watchdog_record_progress(d->watchdog, is_irreplaceable);
}

static int open_threads(struct daemon *d)
{
    int rv = watchdog_start(&d->watchdog);

    if (d->watchdog != NULL) {
        launcher_end_before_abort();
        timer_repeat(&d->watchdog_timer, record_progress, 0, WATCHDOG_PROGRESS_INTERVAL_MS);
    }
    if (rv == 0) {
        rv = requester_open(&d->context.requester, &d->loop, on_requester_freed, d);
    }
    for (int role = 0; role < WORKERS_N && !rv; role++) {
        if (role == WORKER_TABLES) {
            priority_keep(); /* the others have it, and the one that writes to the disk */
        }
        rv = worker_start(&d->context.workers[role], &d->loop);
    }
    return log_error(LOG_FATAL, "threads", rv);
}

static int open_data_directory(struct daemon *d)
{
    const struct modules *modules = &d->modules;

    int err = storage_open(modules->storage);
    if (err == -EPERM) {
        d->exit_status = 2; /* its file names another node or cluster than the directory */
    }
    if (err != 0) {
        return err;
    }
    err = credentials_open(modules->credentials);
    if (err != 0) {
        return err;
    }
    keys_open(modules->keys, modules->storage);
    links_set_credential(modules->links, credential_get_public_key(credentials_get_own(modules->credentials)));
    links_set_yield_time(modules->links, yield_load_time(modules->storage));
    d->context.identity = store_identity(storage_store(modules->storage));
    return storage_start(modules->storage, &d->context.self);
}

/* The start stays here until a member has told this node its id. */
static int begin_to_join(struct daemon *d)
{
    open_core(d);
    int err = join_begin(d->modules.join);
    if (err != 0) {
        return err;
    }
    return requests_listen(d->modules.requests);
}

static int open_parts(struct daemon *d)
{
    int rv = launcher_open(&d->context.launcher, &d->loop);

    if (rv == 0) {
        rv = log_start();
    }
    if (log_error(LOG_FATAL, "starting the helper process and the log thread", rv) != 0) {
        return rv;
    }
    const char *lacking = openssl_find_missing_algorithm();
    if (lacking) {
        log_write(LOG_FATAL, "what=\"this host's OpenSSL configuration does not provide %s\" advice=\"check 'openssl list -providers' and this host's openssl.cnf (docs/start/platforms.md)\"",
                  lacking);
        return -ENOPROTOOPT;
    }
    rv = allow_files();
    if (rv != 0) {
        return rv;
    }
    rv = check_scheduler_open(&d->context.check_scheduler, d->context.launcher);
    if (log_error(LOG_FATAL, "starting the scheduler of health checks", rv) != 0) {
        return rv;
    }
    rv = open_data_directory(d);
    if (rv != 0) {
        return rv;
    }
    rv = open_threads(d);
    if (rv != 0) {
        return rv;
    }
    if (!d->context.self && storage_loaded_state(d->modules.storage)->term > 0) {
        log_write(LOG_FATAL, "what=\"the data directory contains a replicated log, but no node id\"");
        return -EBADMSG;
    }
    if (!d->context.self && d->context.config->n_join) {
        return begin_to_join(d);
    }
    for (int i = 0; !d->context.self && i < d->context.config->n_peers; i++) { /* a founder's id is its place among them */
        d->context.self = streq(d->context.config->peers[i].name, d->context.name) ? (uint64_t)i + 1 : 0;
    }
    return open_member(d);
}

/* ---------------------------------------------------------------- callbacks of the context and the modules */

static void on_event(void *ud, const struct event *event)
{
    struct daemon *d = ud;

    dispatcher_post_event(d->dispatcher, event);
}

static void on_result(void *ud, const struct event *event)
{
    struct daemon *d = ud;

    dispatcher_post_result(d->dispatcher, event);
}

static void on_stop(void *ud, int exit_status)
{
    daemon_stop(ud, exit_status);
}

static void on_table_replaced(void *ud, const struct table *table)
{
    struct daemon *d = ud;

    d->context.table = table;
    copy_context(d);
    if (d->stored_table == NULL) {
        core_replace_table(dispatcher_core(d->dispatcher), table);
    }
}

static void use_stored_table(void *ud, const struct table *table)
{
    struct daemon *d = ud;

    d->stored_table = table;
    copy_context(d);
    uint32_t n_earlier = 0;
    const struct addr *earlier = adopt_select_addresses(d->modules.adopt, true, &n_earlier);
    core_use_stored_table(dispatcher_core(d->dispatcher), table, earlier, n_earlier, daemon_now());
}

#define READY_WAIT_MAX_MS 3000
#define READY_POLL_MS 5

/* A restart is complete only once the node acks heartbeats again. Until then, the restart of another voter could cost the quorum.
 * It also waits for the load balancer, without which the node cannot use a new lease. */
static void report_ready_when_started(void *ud)
{
    struct daemon *d = ud;
    bool is_starting = !d->context.caught_up || services_is_loading(d->modules.services);

    if (is_starting && daemon_now_ms() < d->ready_by_ms) {
        timer_start(&d->ready_timer, report_ready_when_started, READY_POLL_MS);
        return;
    }
    manager_ready();
}

static void on_caught_up(void *ud)
{
    struct daemon *d = ud;

    d->context.caught_up = true;
    if (d->stored_table != NULL) {
        d->stored_table = NULL;
        core_replace_table(dispatcher_core(d->dispatcher), d->context.table);
    }
    copy_context(d);
}

static void on_renamed(void *ud, const char *name)
{
    struct daemon *d = ud;

    TEXT_COPY(d->context.name, name);
    copy_context(d);
}

static void on_joined(void *ud, uint64_t id)
{
    struct daemon *d = ud;

    d->context.self = id;
    copy_context(d);
}

static void on_join_finished(void *ud)
{
    struct daemon *d = ud;

    d->has_just_joined = true;
    uv_stop(&d->loop);
}

/* ---------------------------------------------------------------- the whole life */

static void create_modules(struct daemon *d, const struct config *config)
{
    static const struct context_ops CONTEXT_OPS = {.post_event = on_event, .post_result = on_result, .stop = on_stop};
    static const struct modules_ops MODULES_OPS = {.table_replaced = on_table_replaced, .use_stored_table = use_stored_table,
                                                   .caught_up = on_caught_up, .renamed = on_renamed,
                                                   .joined = on_joined, .join_finished = on_join_finished};

    d->context = (struct context){.loop = &d->loop,
                                  .config = config,
                                  .incarnation = daemon_random(),
                                  .started_ms = daemon_wall_ms(),
                                  .metrics = &d->metrics,
                                  .counters = &d->counters,
                                  .ops = &CONTEXT_OPS,
                                  .ud = d};
    TEXT_COPY(d->context.name, config->node);
    copy_context(d);
    modules_create(&d->modules, &d->context, &d->vip_context, &MODULES_OPS);
    d->context.table = fsm_table(d->modules.fsm);
    d->dispatcher = dispatcher_new(&d->context, &d->modules);
    d->context.core = dispatcher_core(d->dispatcher);
    copy_context(d);
    timer_init(&d->close_timer, &d->context, d);
    timer_init(&d->fence_timer, &d->context, d);
    timer_init(&d->ready_timer, &d->context, d);
    timer_init(&d->watchdog_timer, &d->context, d);
    d->close_timer.runs_after_close = true;
}

/* Runs the event loop until the daemon has closed. The start makes requests that take the kernel's rtnl lock, so a node that had
 * to learn its id first finishes its start between two runs of the loop. */
static void run_event_loop(struct daemon *d)
{
    uv_run(&d->loop, UV_RUN_DEFAULT);
    if (!d->has_just_joined) {
        return;
    }
    if (!context_is_stopping(&d->context)) {
        (void)gives_up(d, open_member(d)); /* After an error, the loop closes the daemon. */
    }
    uv_run(&d->loop, UV_RUN_DEFAULT);
}

/* Stops the workers. If on_overdue() has ended the event loop, the jobs that clean up the kernel may still be queued. */
static void stop_workers(struct daemon *d)
{
    static const enum worker_role CLEANING_ROLES[] = {WORKER_KERNEL, WORKER_FENCE};

    FOR_ALL(role, CLEANING_ROLES) {
        if (d->context.workers[*role]) {
            (void)worker_await(d->context.workers[*role], -1); /* A wait without a timeout cannot fail. */
        }
    }
    FOR_ALL(worker, d->context.workers) {
        worker_stop(*worker);
    }
}

int daemon_run(const struct config *config, const char *config_path)
{
    AUTO_FREE struct daemon *d = daemon_alloc(sizeof *d);

    log_write(LOG_START, "node=%s cluster=%s version=%s", config->node, config->cluster, VIPD_VERSION);
    uv_loop_init(&d->loop);
    d->loop.data = d;
    listen_to(d, &d->term, SIGTERM, on_signal);
    listen_to(d, &d->intr, SIGINT, on_signal);
    listen_to(d, &d->again, SIGUSR2, on_restart);
    listen_to(d, &d->hup, SIGHUP, on_hangup);
    create_modules(d, config);
    d->successor = successor_new(&d->context, config_path, on_successor_tested, d);
    if (!gives_up(d, open_parts(d))) {
        log_write(LOG_READY, "node=%s", config->node);
        d->ready_by_ms = manager_has_kept_any() ? daemon_now_ms() + READY_WAIT_MAX_MS : 0;
        report_ready_when_started(d);
    }
    run_event_loop(d);
    if (d->has_released_all) {
        owed_releases_settle(d->modules.owed_releases, storage_store(d->modules.storage));
    }
    if (d->exit_status == DAEMON_UNWANTED && !storage_is_outdated(d->modules.storage)) {
        manager_report_refused_data();
    }
    storage_close(d->modules.storage);
    stop_workers(d);
    watchdog_stop(d->watchdog);
    launcher_close(d->context.launcher);
    if (d->is_open && d->has_released_all) { /* After a failed start, an earlier process's programs may still be attached. */
        fd_store_end_helper();
    }
    uv_walk(&d->loop, close_left, NULL);
    uv_run(&d->loop, UV_RUN_DEFAULT);
    uv_loop_close(&d->loop);
    successor_free(d->successor);
    dispatcher_free(d->dispatcher);
    modules_free(&d->modules);
    log_write(LOG_STOP, "status=%d", d->exit_status);
    log_stop();
    return d->exit_status;
}
