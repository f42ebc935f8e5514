/* A node from its start to its end.
 *
 * Order of the start: the data directory's lock proves that an earlier process is gone; what that left in the kernel is
 * removed before the first word goes out (N4); then the other nodes, Raft, and last the control socket. Order of the
 * end: the VIPs first, always. */

#include "daemon/backends.h"
#include "daemon/daemon.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/log.h"
#include "daemon/notify.h"
#include "daemon/services.h"
#include "io/net/requester.h"
#include "io/peers/openssl.h"
#include "io/process/host.h"
#include "io/process/priority.h"
#include "wire/command.h"

/* ---------------------------------------------------------------- end */

static void close_left(uv_handle_t *handle, void *arg)
{
    (void)arg;
    if (!uv_is_closing(handle)) {
        uv_close(handle, NULL);
    }
}

#define END_MS 7000 /* for what has been closed to be over: hooks may take five seconds (hooks.c) */

/* A program that cannot even be killed, because it waits for a disk, is left behind. */
static void on_overdue(uv_timer_t *timer)
{
    uv_stop(timer->loop);
}

static void on_close_timer(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    d->closed = true;
    parts_close(d);
    health_close(d);
    reach_close(d);
    backends_close(d);
    hooks_close(d);
    notices_close(d);
    resets_close(d);
    requests_close(d);
    documents_close(d);
    peers_close(d->peers, NULL, NULL);
    datagram_close(d->datagram);
    storage_close(d);
    kernel_close(d);
    explicit_bzero(&d->keys, sizeof d->keys);
    credentials_close(d);
    uv_update_time(&d->loop); /* the disk may have taken its time */
    uv_timer_start(timer, on_overdue, END_MS, 0);
    uv_unref((uv_handle_t *)timer);
}

void daemon_stop(struct daemon *d, int status)
{
    d->exit_status = status > d->exit_status ? status : d->exit_status;
    if (d->stopping) {
        return;
    }
    d->stopping = true;
    kernel_release(d);
    notify_stopping();
    /* not at once: the actions of this step, with the last heartbeat among them, are carried out first */
    uv_timer_start(&d->close_timer, on_close_timer, 0, 0);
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
    struct daemon *d = handle->data;
    (void)number;
    if (d->handing && !d->stopping) { /* it is to end after all, and no run follows */
        d->handing = false;
        uv_timer_stop(&d->close_timer);
    }
    if (d->shutting || !d->consensus || !core_caught_up(d->core)) {
        daemon_stop(d, 0);
        return;
    }
    d->shutting = true;
    log_write(LOG_SHUTDOWN, "node=%s", d->config->node);
    notify_stopping();
    struct event event = {.type = EV_SHUTDOWN};
    daemon_event(d, &event);
}

#define HAND_OVER_MS 10   /* between two looks whether somebody else leads */
#define HAND_OVER_LOOKS 100

static void on_hand_over(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    if (++d->hand_over_looks >= HAND_OVER_LOOKS || !core_is_leader(d->core)) {
        daemon_stop(d, 0);
        return;
    }
    uv_timer_start(timer, on_hand_over, HAND_OVER_MS, 0);
}

/* SIGUSR2: another run of this node follows at once, which takes the VIPs over. They are not moved; leadership is, since an
 * election would hold up everybody. Without a kernel fence nothing could stay behind: then as SIGTERM. */
static void on_restart(uv_signal_t *handle, int number)
{
    struct daemon *d = handle->data;
    if (!d->fence) {
        on_signal(handle, number);
        return;
    }
    if (d->handing || d->shutting || d->stopping) {
        return;
    }
    d->handing = true;
    log_write(LOG_HANDING, "node=%s", d->config->node);
    notify_stopping();
    if (d->consensus && core_is_leader(d->core) && consensus_transfer(d->consensus, 0, daemon_now_ms()) < 0) {
        daemon_fatal(d, "transfer");
        return;
    }
    uv_timer_start(&d->close_timer, on_hand_over, 0, 0);
}

static void on_hangup(uv_signal_t *handle, int number)
{
    struct daemon *d = handle->data;
    (void)number;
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
    handle->data = d;
    uv_signal_start(handle, cb, number);
    uv_unref((uv_handle_t *)handle);
}

static void open_loop(struct daemon *d)
{
    uv_loop_init(&d->loop);
    uv_timer_init(&d->loop, &d->close_timer); /* it outlasts the parts */
    d->close_timer.data = d;
    listen_to(d, &d->term, SIGTERM, on_signal);
    listen_to(d, &d->intr, SIGINT, on_signal);
    listen_to(d, &d->again, SIGUSR2, on_restart);
    listen_to(d, &d->hup, SIGHUP, on_hangup);
    pump_open(d);
}

static uint64_t founder_id(const struct config *config)
{
    for (int i = 0; i < config->n_peers; i++) {
        if (!strcmp(config->peers[i].name, config->node)) {
            return (uint64_t)i + 1;
        }
    }
    return 0;
}

/* From where this node knows who it is. */
static int open_member(struct daemon *d)
{
    open_core(d);
    hooks_open(d);
    resets_open(d);
    notices_open(d);
    int rv = kernel_open(d);
    rv = rv ? rv : channels_open(d);
    if (!rv) {
        health_open(d);
        reach_open(d);
        backends_open(d);
        services_open(d);
    }
    if (!rv && d->founded) {
        rv = fsm_start(d, d->loaded);
        if (rv) {
            log_write(LOG_FATAL, "what=raft error=\"%s\"", strerror(-rv));
        }
    }
    store_unload(d->store);
    if (!rv) {
        rv = requests_open(d);
    }
    if (!rv && !d->founded) {
        founding_begin(d);
    }
    return rv;
}

/* The start has failed. */
static void give_up(struct daemon *d, int error)
{
    daemon_stop(d, error == -EOPNOTSUPP || error == -ENOPROTOOPT ? DAEMON_UNFIT : 1);
}

void daemon_begin(struct daemon *d)
{
    int rv = open_member(d);
    if (rv) {
        give_up(d, rv);
    }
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
    limit.rlim_cur = limit.rlim_max < FILES ? limit.rlim_max : FILES;
    (void)setrlimit(RLIMIT_NOFILE, &limit);
    if (limit.rlim_cur < FILES_LEAST) {
        log_write(LOG_FATAL, "what=\"%llu open files are allowed, %d are needed\" advice=\"ulimit -n, LimitNOFILE=\"",
                  (unsigned long long)limit.rlim_cur, FILES_LEAST);
        return -EMFILE;
    }
    return 0;
}

static int open_parts(struct daemon *d)
{
    char error[STORE_TEXT_SIZE] = "";
    int rv = launcher_open(&d->launcher, &d->loop);
    rv = rv ? rv : log_start();
    if (rv) {
        log_write(LOG_FATAL, "what=\"starting a process and a thread\" error=\"%s\"", strerror(-rv));
        return rv;
    }
    const char *lacking = openssl_lacks();
    if (lacking) {
        log_write(LOG_FATAL, "what=\"OpenSSL, as this host configures it, has no %s\" advice=\"openssl list -providers, and this host's openssl.cnf (docs/operations.md)\"",
                  lacking);
        return -ENOPROTOOPT;
    }
    rv = allow_files();
    if (rv) {
        return rv;
    }
    rv = storage_open(d, &d->loaded, error);
    if (rv) {
        log_write(LOG_FATAL, "what=\"%s\"", error);
        d->exit_status = rv == -EPERM ? 2 : d->exit_status; /* its file names another node or cluster than the directory */
        return rv;
    }
    if (!format_on_disk(d)) {
        return -EPROTONOSUPPORT;
    }
    rv = worker_start(&d->renewer, &d->loop);
    rv = rv ? rv : worker_start(&d->watchman, &d->loop);
    rv = rv ? rv : worker_start(&d->finder, &d->loop);
    rv = rv ? rv : worker_start(&d->reader, &d->loop);
    rv = rv ? rv : requester_open(&d->requester, &d->loop, kernel_requester_free, d);
    if (rv) {
        log_write(LOG_FATAL, "what=threads error=\"%s\"", strerror(-rv));
        return rv;
    }
    priority_keep(); /* these threads have it, and the one that writes to the disk */
    if (d->self) {
        return open_member(d);
    }
    if (d->loaded->term > 0) {
        log_write(LOG_FATAL, "what=\"the data directory has a log, but not the id of its node\"");
        return -EBADMSG;
    }
    if (d->config->n_join) {
        open_core(d);
        return join_begin(d);
    }
    d->self = founder_id(d->config);
    return open_member(d);
}

static void free_memory(struct daemon *d)
{
    consensus_free(d->consensus);
    free(d->table);
    parts_free(d);
    free(d);
}

int daemon_run(struct config *config)
{
    struct daemon *d = calloc(1, sizeof *d);
    struct table *table = calloc(1, sizeof *table);
    if (!d || !table) {
        log_write(LOG_FATAL, "what=\"no memory\"");
        free(d);
        free(table);
        return 1;
    }
    d->table = table;
    d->core = parts_memory(d, core_size());
    d->scratch = parts_memory(d, COMMAND_SCRATCH_BYTES);
    d->command_bytes = parts_memory(d, COMMAND_BYTES_MAX);
    d->keys = config->keys;
    d->config = d->own = config;
    d->run = daemon_random();
    d->host = host_id();
    d->founders = config_founding_digest(config);
    d->replica.target = UINT64_MAX;
    d->started_ms = daemon_wall_ms();
    d->joined_ms = (int64_t)daemon_now_ms();
    log_write(LOG_START, "node=%s cluster=%s version=%s", config->node, config->cluster, VIPD_VERSION);
    open_loop(d);
    int rv = open_parts(d);
    if (rv) {
        give_up(d, rv);
    } else {
        log_write(LOG_READY, "node=%s", config->node);
        notify_ready();
    }
    uv_run(&d->loop, UV_RUN_DEFAULT);
    launcher_close(d->launcher);
    uv_walk(&d->loop, close_left, NULL);
    uv_run(&d->loop, UV_RUN_DEFAULT);
    uv_loop_close(&d->loop);
    int status = d->exit_status;
    free_memory(d);
    log_write(LOG_STOP, "status=%d", status);
    log_stop();
    return status;
}
