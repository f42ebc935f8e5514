#ifndef VIPD_TESTS_UNIT_CLIENT_BENCH_H
#define VIPD_TESTS_UNIT_CLIENT_BENCH_H

/* A test daemon for the client library. It runs the real control server and the real API on a thread of its
 * own, and a test can make it simulate faults. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <pthread.h>
#include <unistd.h>

#include "api_cluster.h"
#include "io/control/control.h"
#include "vipd/client.h"

#define WAITS_MAX 32
#define TICK_MS 10

/* The faults that the test daemon simulates, and its counters. bench.lock protects this struct. */
struct orders
{
    bool stop;           /* The daemon shuts down at its next tick. */
    bool no_leader;      /* Every request that needs the leader is rejected with "no quorum". */
    unsigned refuse;     /* number of further requests that are rejected with "no quorum" */
    bool unsure;         /* The next change gets the reply "outcome unknown", and then no_leader is set. */
    bool slow;           /* Requests are accepted, but never get a reply. */
    unsigned alone;      /* number of further read requests that are served from the node's local table */
    unsigned drop;       /* number of further requests that are executed, but whose reply is lost */
    bool only_changes;   /* The counter `drop` applies only to changes. */
    bool crowd;          /* After a lost reply, other clients evict this client's session. */
    bool frozen;         /* The cluster's time stands still, so no change takes effect. */
    unsigned served;     /* number of requests received */
    unsigned changes;    /* number of changes executed */
    uint32_t timeout_ms; /* the timeout that the last change has carried */
};

/* A decoded request. A "wait" request is stored in this form until its reply is due. */
struct wait
{
    struct control_call *call;
    struct value_arena arena;
    struct control_request request;
    uint64_t until_ms;
};

struct bench
{
    char dir[64];
    char path[100];
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t ready;
    bool is_ready;
    struct orders orders;
    uv_loop_t loop;
    uv_timer_t tick;
    struct control *control;
    struct cluster *cluster;
    struct wait waits[WAITS_MAX];
    uint64_t others;                      /* number of simulated other clients that have made a change */
    struct control_call *kept[WAITS_MAX]; /* calls that are left without a reply because of orders.slow */
    unsigned n_kept;
};

static inline void send_control_reply(struct control_call *call, const struct control_reply *response)
{
    void *frame;
    size_t len;

    if (control_reply_encode(response, &frame, &len) < 0) {
        abort();
    }
    control_reply(call, frame, len);
    free(frame);
}

static inline void park_wait_request(struct bench *bench, struct control_call *call, struct wait request)
{
    for (int i = 0; i < WAITS_MAX; i++) {
        if (bench->waits[i].call == NULL) {
            request.call = call;
            request.until_ms = uv_now(&bench->loop) + api_wait_ms(&request.request);
            bench->waits[i] = request;
            return;
        }
    }
    abort();
}

/* Simulates changes by twice as many other clients as the table has sessions, which evicts the session of the
 * test client. */
static inline void evict_client_sessions(struct bench *bench)
{
    struct table *table = bench->cluster->table;

    for (uint64_t i = 0; i < 2 * SESSIONS_MAX; i++) {
        table_skip(table, table->applied + 1);
        sessions_record_result(&table->sessions, (bench->others++ + 1) << CONTROL_SERIAL_BITS, OUTCOME_DONE,
                               table->applied, table->applied, NULL, 0);
    }
}

static inline void serve_decoded_request(struct bench *bench, struct control_call *call, struct wait pending,
                                         struct orders *orders)
{
    enum api_kind kind = api_kind(pending.request.op);
    struct control_reply response;

    if (orders->unsure && kind == API_CHANGE) {
        orders->unsure = false;
        orders->no_leader = true;
        api_unknown(&response);
        send_control_reply(call, &response);
    } else if ((orders->no_leader || orders->refuse > 0) && kind != API_OWN) {
        if (orders->refuse > 0) {
            orders->refuse--;
        }
        struct api_view view = cluster_view(bench->cluster);
        api_no_quorum(&view, &response);
        send_control_reply(call, &response);
    } else if (kind == API_READ && orders->alone > 0) {
        struct api_view view = cluster_view(bench->cluster);
        orders->alone--;
        view.local = true;
        api_read(&view, &pending.request, &pending.arena, &response);
        send_control_reply(call, &response);
    } else if (kind == API_WAIT) {
        park_wait_request(bench, call, pending);
        return;
    } else {
        if (kind == API_CHANGE) {
            orders->changes++;
            orders->timeout_ms = pending.request.timeout_ms;
        }
        cluster_serve(bench->cluster, &pending.request, &pending.arena, &response);
        if (orders->drop > 0 && (kind == API_CHANGE || !orders->only_changes)) {
            orders->drop--;
            control_reply(call, NULL, 0);
            if (orders->crowd) {
                evict_client_sessions(bench);
            }
        } else {
            send_control_reply(call, &response);
        }
    }
    value_arena_close(&pending.arena);
}

static inline void on_control_request(void *ud, struct control_call *call, const void *bytes, size_t len,
                                      uid_t uid)
{
    struct bench *bench = ud;
    struct wait pending = {.call = NULL};
    const char *why;

    (void)uid;
    pthread_mutex_lock(&bench->lock);
    bench->orders.served++;
    value_arena_init(&pending.arena, CONTROL_REQUEST_ARENA_MAX);
    if (bench->orders.slow) {
        bench->kept[bench->n_kept++ % WAITS_MAX] = call;
    } else if (control_request_decode(&pending.arena, bytes, len, &pending.request, &why) < 0) {
        struct control_reply response;
        api_refuse(&pending.arena, &response, ERROR_INVALID_ARGUMENT, NULL, "%s", why);
        send_control_reply(call, &response);
        value_arena_close(&pending.arena);
    } else {
        serve_decoded_request(bench, call, pending, &bench->orders);
    }
    pthread_mutex_unlock(&bench->lock);
}

static inline void complete_due_wait_requests(struct bench *bench)
{
    struct api_view view = cluster_view(bench->cluster);

    for (int i = 0; i < WAITS_MAX; i++) {
        struct wait *wait = &bench->waits[i];
        struct control_reply response;
        bool bad;
        if (wait->call == NULL) {
            continue;
        }
        if (api_settled(&view, &wait->request, &bad) || bad || uv_now(&bench->loop) >= wait->until_ms) {
            api_read(&view, &wait->request, &wait->arena, &response);
            send_control_reply(wait->call, &response);
            value_arena_close(&wait->arena);
            wait->call = NULL;
        }
    }
}

static inline void shut_down_test_daemon(struct bench *bench)
{
    for (int i = 0; i < WAITS_MAX; i++) {
        if (bench->waits[i].call != NULL) {
            control_reply(bench->waits[i].call, NULL, 0);
            value_arena_close(&bench->waits[i].arena);
            bench->waits[i].call = NULL;
        }
    }
    for (unsigned i = 0; i < bench->n_kept; i++) {
        control_reply(bench->kept[i], NULL, 0);
    }
    bench->n_kept = 0;
    control_close(bench->control);
    uv_close((uv_handle_t *)&bench->tick, NULL);
}

static inline void on_daemon_tick(uv_timer_t *timer)
{
    struct bench *bench = timer->data;

    pthread_mutex_lock(&bench->lock);
    if (bench->orders.stop) {
        shut_down_test_daemon(bench);
    } else {
        if (!bench->orders.frozen) {
            cluster_pass(bench->cluster, 25);
        }
        complete_due_wait_requests(bench);
    }
    pthread_mutex_unlock(&bench->lock);
}

static const struct control_ops ops = {.request = on_control_request};

static inline void *run_test_daemon_thread(void *ud)
{
    struct bench *bench = ud;

    if (uv_loop_init(&bench->loop) < 0) {
        abort();
    }
    if (control_open(&bench->control, &bench->loop, bench->path, (gid_t)-1, &ops, bench) < 0) {
        abort();
    }
    uv_timer_init(&bench->loop, &bench->tick);
    bench->tick.data = bench;
    uv_timer_start(&bench->tick, on_daemon_tick, TICK_MS, TICK_MS);
    pthread_mutex_lock(&bench->lock);
    bench->is_ready = true;
    pthread_cond_signal(&bench->ready);
    pthread_mutex_unlock(&bench->lock);
    uv_run(&bench->loop, UV_RUN_DEFAULT);
    if (uv_loop_close(&bench->loop) < 0) {
        abort();
    }
    return NULL;
}

static inline void start_test_daemon(struct bench *bench)
{
    bench->is_ready = false;
    bench->orders = (struct orders){.stop = false};
    assert_int_equal(pthread_create(&bench->thread, NULL, run_test_daemon_thread, bench), 0);
    pthread_mutex_lock(&bench->lock);
    while (!bench->is_ready) {
        pthread_cond_wait(&bench->ready, &bench->lock);
    }
    pthread_mutex_unlock(&bench->lock);
}

static inline void stop_test_daemon(struct bench *bench)
{
    pthread_mutex_lock(&bench->lock);
    bench->orders.stop = true;
    pthread_mutex_unlock(&bench->lock);
    assert_int_equal(pthread_join(bench->thread, NULL), 0);
}

/*
 * Replaces the set of faults that the test daemon simulates. Its counters of requests and changes are kept.
 */
static inline void set_daemon_faults(struct bench *bench, struct orders orders)
{
    pthread_mutex_lock(&bench->lock);
    orders.served = bench->orders.served;
    orders.changes = bench->orders.changes;
    bench->orders = orders;
    pthread_mutex_unlock(&bench->lock);
}

static inline struct orders get_daemon_counters(struct bench *bench)
{
    pthread_mutex_lock(&bench->lock);
    struct orders orders = bench->orders;
    pthread_mutex_unlock(&bench->lock);
    return orders;
}

static inline int set_up_test_daemon(void **state)
{
    struct bench *bench = calloc(1, sizeof *bench);

    strcpy(bench->dir, "/tmp/vipd-test-XXXXXX");
    assert_non_null(mkdtemp(bench->dir));
    snprintf(bench->path, sizeof bench->path, "%s/s", bench->dir);
    pthread_mutex_init(&bench->lock, NULL);
    pthread_cond_init(&bench->ready, NULL);
    bench->cluster = cluster_open();
    start_test_daemon(bench);
    *state = bench;
    return 0;
}

static inline int tear_down_test_daemon(void **state)
{
    struct bench *bench = *state;

    stop_test_daemon(bench);
    cluster_close(bench->cluster);
    assert_int_equal(rmdir(bench->dir), 0);
    free(bench);
    return 0;
}

static inline struct vipd_client *connect_test_client(const struct bench *bench)
{
    struct vipd_client *client;

    assert_int_equal(vipd_client_open(bench->path, &client), 0);
    return client;
}

static inline struct vipd_args *build_vip_name_args(const char *name)
{
    struct vipd_args *args = vipd_args_new();
    struct vipd_value *vips = vipd_new_array(args);

    vipd_push(args, vips, vipd_new_text(args, name));
    vipd_put(args, vipd_args_root(args), "vips", vips);
    return args;
}

/* Builds request arguments that contain n strings of at least `size` bytes each. */
static inline struct vipd_args *build_oversized_args(int n, int size)
{
    struct vipd_args *args = vipd_args_new();
    struct vipd_value *all = vipd_new_array(args);
    char text[65536];

    snprintf(text, sizeof text, "%0*d", size, 0);
    for (int i = 0; i < n; i++) {
        vipd_push(args, all, vipd_new_text(args, text));
    }
    vipd_put(args, vipd_args_root(args), "vips", all);
    return args;
}

/* Builds the arguments of "vip.add" for n VIPs, numbered from `first`. The VIPs are restricted to `node`,
 * unless it is NULL. */
static inline struct vipd_args *build_vip_add_args_for_node(const char *node, int first, int n)
{
    struct vipd_args *args = vipd_args_new();
    struct vipd_value *vips = vipd_new_array(args);

    for (int i = first; i < first + n; i++) {
        struct vipd_value *vip = vipd_new_map(args);
        char address[32];
        snprintf(address, sizeof address, "2001:db8::%x:%x/64", i / 60000 + 1, i % 60000);
        vipd_put(args, vip, "address", vipd_new_text(args, address));
        if (node != NULL) {
            struct vipd_value *nodes = vipd_new_array(args);
            vipd_push(args, nodes, vipd_new_text(args, node));
            vipd_put(args, vip, "nodes", nodes);
        }
        vipd_push(args, vips, vip);
    }
    vipd_put(args, vipd_args_root(args), "vips", vips);
    return args;
}

static inline struct vipd_args *build_vip_add_args(int first, int n)
{
    return build_vip_add_args_for_node(NULL, first, n);
}

/* Sends a request, frees `args`, and returns the code of the reply. The caller frees *ret. */
static inline enum vipd_code call_and_get_code(struct vipd_client *client, const char *op,
                                               struct vipd_args *args, const struct vipd_options *options,
                                               struct vipd_reply **ret)
{
    assert_int_equal(vipd_call(client, op, args, options, ret), 0);
    vipd_args_free(args);
    return vipd_reply_code(*ret);
}

#endif
