/* A node from its start to its end.
 *
 * Order of the start: the data directory's lock proves that an earlier process is gone; what that left in the kernel is
 * removed before the first word goes out (N4); then the other nodes, Raft, and last the control socket. Order of the
 * end: the VIPs first, always. */

#include <sys/resource.h>

#include "daemon/control/call.h"
#include "daemon/vip/kernel.h"
#include "io/process/manager.h"
#include "daemon/services/services.h"
#include "io/peers/credential.h"
#include "io/peers/openssl.h"
#include "io/process/host.h"
#include "io/process/priority.h"

/* ---------------------------------------------------------------- end */

static void close_left(uv_handle_t *handle, void *arg)
{
    if (!uv_is_closing(handle)) {
        uv_close(handle, NULL);
    }
}

#define END_MS 7000 /* for what has been closed to be over: hooks may take five seconds (hooks.c) */

/* A program that cannot even be killed, because it waits for a disk, is left behind. */
static void on_overdue(struct daemon *d)
{
    uv_stop(&d->loop);
}

static void close_all(struct daemon *d)
{
    d->closed = true;
    uv_prepare_stop(&d->turn_end);
    health_close(d);
    reach_close(d);
    backends_close(d);
    hooks_close(d);
    notices_close(d);
    resets_close(d);
    requests_close(d);
    peers_close(d->peers, NULL, NULL);
    datagram_close(d->datagram);
    storage_close(d);
    kernel_close(d);
    explicit_bzero(&d->keys, sizeof d->keys);
    credential_close(d->credential);
    d->credential = NULL;
    uv_update_time(&d->loop); /* the disk may have taken its time */
    timer_start(d, &d->close_timer, on_overdue, END_MS);
}

void daemon_stop(struct daemon *d, int status)
{
    d->exit_status = MAX(status, d->exit_status);
    if (d->stopping) {
        return;
    }
    d->stopping = true;
    kernel_release(d);
    manager_stopping();
    /* not at once: the actions of this step, with the last heartbeat among them, are carried out first */
    timer_start(d, &d->close_timer, close_all, 0);
}

void daemon_fatal(struct daemon *d, const char *what)
{
    if (!d->stopping) {
        log_write(LOG_FATAL, "what=\"%s\"", what);
    }
    daemon_stop(d, 1);
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct daemon *d = handle->loop->data;
    if (d->handing && !d->stopping) { /* it is to end after all, and no run follows */
        d->handing = false;
        core_cancel_restart(d->core);
        timer_stop(&d->close_timer);
    }
    if (d->shutting || !d->consensus || !core_caught_up(d->core)) {
        daemon_stop(d, 0);
        return;
    }
    d->shutting = true;
    log_write(LOG_SHUTDOWN, "node=%s", d->name);
    manager_stopping();
    TELL_CORE(d, EV_SHUTDOWN);
}

#define HAND_OVER_MS 10   /* between two looks whether somebody else leads, and the restart is known */
#define HAND_OVER_LOOKS 100

static void on_hand_over(struct daemon *d)
{
    time_ns now = daemon_now();
    bool is_ready = !core_is_leader(d->core) && core_restart_is_known(d->core, now) && core_restart_is_covered(d->core, now);

    if (++d->hand_over_looks >= HAND_OVER_LOOKS || is_ready) {
        daemon_stop(d, 0);
    }
}

/* SIGUSR2: another run of this node follows at once, which takes the VIPs over. They are not moved; leadership is, since an
 * election would hold up everybody. Without a kernel fence nothing could stay behind: then as SIGTERM. */
static void on_restart(uv_signal_t *handle, int number)
{
    struct daemon *d = handle->loop->data;
    if (!d->fence) {
        on_signal(handle, number);
        return;
    }
    if (d->handing || d->shutting || d->stopping) {
        return;
    }
    d->handing = true;
    log_write(LOG_HANDING, "node=%s", d->name);
    manager_stopping();
    core_announce_restart(d->core, daemon_now());
    pump_continue(d);
    timer_repeat(d, &d->close_timer, on_hand_over, 0, HAND_OVER_MS);
    raft_check(d, d->consensus && core_is_leader(d->core) ? consensus_transfer(d->consensus, 0, daemon_now_ms()) : 0, "transfer");
}

static void on_hangup(uv_signal_t *handle, int number)
{
    struct daemon *d = handle->loop->data;
    if (d->peers && !d->stopping) {
        keys_reload(d);
    }
}

/* ---------------------------------------------------------------- begin */

/* A new one: a node that joins has one of nobody's until it knows its id. */
static void open_core(struct daemon *d)
{
    d->core = parts_memory(d, core_size());
    core_init(d->core, d->self, d->run, d->table, daemon_now());
    core_lived(d->core, store_alive_ms(d->store));
}

/* Until the very end: without its handler a signal that comes again would kill what is still at work. */
static void listen_to(struct daemon *d, uv_signal_t *handle, int number, uv_signal_cb cb)
{
    uv_signal_init(&d->loop, handle);
    uv_signal_start(handle, cb, number);
    uv_unref((uv_handle_t *)handle);
}

/* From where this node knows who it is. */
static int open_member(struct daemon *d)
{
    open_core(d);
    resets_open(d);
    int rv = kernel_open(d);
    rv = rv ? rv : channels_open(d);
    if (!rv) {
        reach_open(d);
        services_begin(d);
        reports_begin(d);
    }
    rv = rv || !d->founded ? rv : log_error(LOG_FATAL, "raft", fsm_start(d, d->loaded));
    store_unload(d->store);
    rv = rv ? rv : requests_listen(d, NULL);
    if (!rv && !d->founded) {
        founding_begin(d);
    }
    return rv;
}

/* Whether the start has failed, and the node ends. */
static bool gives_up(struct daemon *d, int error)
{
    if (error) {
        daemon_stop(d, error == -EOPNOTSUPP || error == -ENOPROTOOPT ? DAEMON_UNFIT : 1);
    }
    return error;
}

void daemon_begin(struct daemon *d)
{
    (void)gives_up(d, open_member(d));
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
        log_write(LOG_FATAL, "what=\"%ju open files are allowed, %d are needed\" advice=\"ulimit -n, LimitNOFILE=\"",
                  limit.rlim_cur, FILES_LEAST);
        return -EMFILE;
    }
    return 0;
}

static int open_threads(struct daemon *d)
{
    int rv = requester_open(&d->requester, &d->loop, kernel_requester_free, d);

    for (int role = 0; role < WORKERS_N && !rv; role++) {
        if (role == WORKER_TABLES) {
            priority_keep(); /* the others have it, and the one that writes to the disk */
        }
        rv = worker_start(&d->workers[role], &d->loop);
    }
    return log_error(LOG_FATAL, "threads", rv);
}

static int open_parts(struct daemon *d)
{
    int rv = launcher_open(&d->launcher, &d->loop);

    if ((rv = log_error(LOG_FATAL, "starting a process and a thread", rv ? rv : log_start()))) {
        return rv;
    }
    const char *lacking = openssl_lacks();
    if (lacking) {
        log_write(LOG_FATAL, "what=\"OpenSSL, as this host configures it, has no %s\" advice=\"openssl list -providers, and this host's openssl.cnf (docs/operations.md)\"",
                  lacking);
        return -ENOPROTOOPT;
    }
    rv = allow_files();
    rv = rv ? rv : storage_open(d);
    if ((rv = rv ? rv : open_threads(d))) {
        return rv;
    }
    if (!d->self && d->loaded->term > 0) {
        log_write(LOG_FATAL, "what=\"the data directory has a log, but not the id of its node\"");
        return -EBADMSG;
    }
    if (!d->self && d->config->n_join) {
        open_core(d);
        return join_begin(d);
    }
    for (int i = 0; !d->self && i < d->config->n_peers; i++) { /* a founder's id is its place among them */
        d->self = streq(d->config->peers[i].name, d->name) ? (uint64_t)i + 1 : 0;
    }
    return open_member(d);
}

int daemon_run(const struct config *config)
{
    AUTO_FREE struct daemon *d = HEAP_NEW(struct daemon, 1);

    if (!d || !(d->table = HEAP_NEW(struct table, 1))) {
        log_write(LOG_FATAL, "what=\"no memory\"");
        return 1;
    }
    d->core = parts_memory(d, core_size());
    d->scratch = parts_memory(d, COMMAND_SCRATCH_BYTES);
    d->command_bytes = parts_memory(d, COMMAND_BYTES_MAX);
    d->keys = config->keys;
    d->config = config;
    TEXT_COPY(d->name, config->node);
    d->run = daemon_random();
    d->host = host_id();
    d->founders = config_founding_digest(config);
    d->replica.target = UINT64_MAX;
    d->started_ms = daemon_wall_ms();
    d->joined_ms = (int64_t)daemon_now_ms();
    d->close_timer.outlasts = true;
    d->checks_changed = UINT64_MAX;
    log_write(LOG_START, "node=%s cluster=%s version=%s", config->node, config->cluster, VIPD_VERSION);
    uv_loop_init(&d->loop);
    d->loop.data = d;
    listen_to(d, &d->term, SIGTERM, on_signal);
    listen_to(d, &d->intr, SIGINT, on_signal);
    listen_to(d, &d->again, SIGUSR2, on_restart);
    listen_to(d, &d->hup, SIGHUP, on_hangup);
    pump_open(d);
    requests_open(d);
    hooks_open(d);
    notices_open(d);
    services_open(d);
    attachment_open(d);
    if (!gives_up(d, open_parts(d))) {
        log_write(LOG_READY, "node=%s", config->node);
        manager_ready();
    }
    uv_run(&d->loop, UV_RUN_DEFAULT);
    d->loop.data = NULL;
    FOR_ALL(worker, d->workers) {
        worker_stop(*worker);
    }
    launcher_close(d->launcher);
    uv_walk(&d->loop, close_left, NULL);
    uv_run(&d->loop, UV_RUN_DEFAULT);
    uv_loop_close(&d->loop);
    consensus_free(d->consensus);
    free(d->table);
    parts_free(d);
    log_write(LOG_STOP, "status=%d", d->exit_status);
    log_stop();
    return d->exit_status;
}
