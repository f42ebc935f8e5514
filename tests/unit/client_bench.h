#ifndef VIPD_TESTS_UNIT_CLIENT_BENCH_H
#define VIPD_TESTS_UNIT_CLIENT_BENCH_H

/* A daemon for the client library: the real control server and the real api, in a thread of their own, which the test gives orders. */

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

/* What the test tells the server's thread, under `lock`. */
struct orders
{
    bool stop;
    bool no_leader;      /* changes and waits are answered with code 4 */
    unsigned refuse;     /* ... so many of them */
    bool unsure;         /* the next change may have been done, and then there is no leader */
    bool slow;           /* requests are kept and never answered */
    unsigned alone;      /* so many readings are answered from the node's own table */
    unsigned drop;       /* so many replies are lost: done, and the connection closed instead ... */
    bool only_changes;   /* ... of changes ... */
    bool crowd;          /* ... and then others make so many changes that this client is forgotten */
    bool frozen;         /* time does not pass: nothing becomes real */
    unsigned served;     /* requests of every kind */
    unsigned changes;
    uint32_t timeout_ms; /* of the last one: what it may take */
};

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
    uint64_t others; /* clients that have made a change */
    struct control_call *kept[WAITS_MAX];
    unsigned n_kept;
};

/* --------------------------------------------------------------------------------------------------- the daemon */

static inline void reply(struct control_call *call, const struct control_reply *with)
{
    void *frame;
    size_t len;

    if (control_reply_encode(with, &frame, &len) < 0) {
        abort();
    }
    control_reply(call, frame, len);
    free(frame);
}

static inline void keep_wait(struct bench *bench, struct control_call *call, struct wait with)
{
    for (int i = 0; i < WAITS_MAX; i++) {
        if (bench->waits[i].call == NULL) {
            with.call = call;
            with.until_ms = uv_now(&bench->loop) + api_wait_ms(&with.request);
            bench->waits[i] = with;
            return;
        }
    }
    abort();
}

/* Twice as many other clients as are remembered have each made a change since. */
static inline void others_change(struct bench *bench)
{
    struct table *table = bench->cluster->table;

    for (uint64_t i = 0; i < 2 * SESSIONS_MAX; i++) {
        table_skip(table, table->applied + 1);
        sessions_remember(&table->sessions, (bench->others++ + 1) << CONTROL_SERIAL_BITS, OUTCOME_DONE, table->applied, table->applied, NULL, 0);
    }
}

static inline void serve(struct bench *bench, struct control_call *call, struct wait now, struct orders *orders)
{
    enum api_kind kind = api_kind(now.request.op);
    struct control_reply with;

    if (orders->unsure && kind == API_CHANGE) {
        orders->unsure = false;
        orders->no_leader = true;
        api_unknown(&with);
        reply(call, &with);
    } else if ((orders->no_leader || orders->refuse > 0) && kind != API_OWN) {
        orders->refuse -= orders->refuse > 0;
        struct api_view view = cluster_view(bench->cluster);
        api_no_quorum(&view, &with);
        reply(call, &with);
    } else if (kind == API_READ && orders->alone > 0) {
        struct api_view view = cluster_view(bench->cluster);
        orders->alone--;
        view.local = true;
        api_read(&view, &now.request, &now.arena, &with);
        reply(call, &with);
    } else if (kind == API_WAIT) {
        keep_wait(bench, call, now);
        return;
    } else {
        orders->changes += kind == API_CHANGE;
        orders->timeout_ms = kind == API_CHANGE ? now.request.timeout_ms : orders->timeout_ms;
        cluster_serve(bench->cluster, &now.request, &now.arena, &with);
        if (orders->drop > 0 && (kind == API_CHANGE || !orders->only_changes)) {
            orders->drop--;
            control_reply(call, NULL, 0);
            if (orders->crowd) {
                others_change(bench);
            }
        } else {
            reply(call, &with);
        }
    }
    value_arena_close(&now.arena);
}

static inline void on_request(void *ud, struct control_call *call, const void *bytes, size_t len, uid_t uid)
{
    struct bench *bench = ud;
    struct wait now = { .call = NULL };
    const char *why;

    (void)uid;
    pthread_mutex_lock(&bench->lock);
    bench->orders.served++;
    value_arena_init(&now.arena, CONTROL_REQUEST_ARENA_MAX);
    if (bench->orders.slow) {
        bench->kept[bench->n_kept++ % WAITS_MAX] = call;
    } else if (control_request_decode(&now.arena, bytes, len, &now.request, &why) < 0) {
        struct control_reply with;
        api_refuse(&now.arena, &with, CONTROL_USAGE, NULL, "%s", why);
        reply(call, &with);
        value_arena_close(&now.arena);
    } else {
        serve(bench, call, now, &bench->orders);
    }
    pthread_mutex_unlock(&bench->lock);
}

static inline void look_at_waits(struct bench *bench)
{
    struct api_view view = cluster_view(bench->cluster);

    for (int i = 0; i < WAITS_MAX; i++) {
        struct wait *wait = &bench->waits[i];
        struct control_reply with;
        bool bad;
        if (wait->call == NULL) {
            continue;
        }
        if (api_settled(&view, &wait->request, &bad) || bad || uv_now(&bench->loop) >= wait->until_ms) {
            api_read(&view, &wait->request, &wait->arena, &with);
            reply(wait->call, &with);
            value_arena_close(&wait->arena);
            wait->call = NULL;
        }
    }
}

static inline void end_daemon(struct bench *bench)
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

static inline void on_tick(uv_timer_t *timer)
{
    struct bench *bench = timer->data;

    pthread_mutex_lock(&bench->lock);
    if (bench->orders.stop) {
        end_daemon(bench);
    } else {
        if (!bench->orders.frozen) {
            cluster_pass(bench->cluster, 25);
        }
        look_at_waits(bench);
    }
    pthread_mutex_unlock(&bench->lock);
}

static const struct control_ops ops = { .request = on_request };

static inline void *run(void *ud)
{
    struct bench *bench = ud;

    if (uv_loop_init(&bench->loop) < 0 ||
        control_open(&bench->control, &bench->loop, bench->path, (gid_t)-1, &ops, bench) < 0) {
        abort();
    }
    uv_timer_init(&bench->loop, &bench->tick);
    bench->tick.data = bench;
    uv_timer_start(&bench->tick, on_tick, TICK_MS, TICK_MS);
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

static inline void start(struct bench *bench)
{
    bench->is_ready = false;
    bench->orders = (struct orders){ .stop = false };
    assert_int_equal(pthread_create(&bench->thread, NULL, run, bench), 0);
    pthread_mutex_lock(&bench->lock);
    while (!bench->is_ready) {
        pthread_cond_wait(&bench->ready, &bench->lock);
    }
    pthread_mutex_unlock(&bench->lock);
}

static inline void stop(struct bench *bench)
{
    pthread_mutex_lock(&bench->lock);
    bench->orders.stop = true;
    pthread_mutex_unlock(&bench->lock);
    assert_int_equal(pthread_join(bench->thread, NULL), 0);
}

static inline void order(struct bench *bench, struct orders orders)
{
    pthread_mutex_lock(&bench->lock);
    orders.served = bench->orders.served;
    orders.changes = bench->orders.changes;
    bench->orders = orders;
    pthread_mutex_unlock(&bench->lock);
}

static inline struct orders orders_now(struct bench *bench)
{
    pthread_mutex_lock(&bench->lock);
    struct orders orders = bench->orders;
    pthread_mutex_unlock(&bench->lock);
    return orders;
}

static inline int setup(void **state)
{
    struct bench *bench = calloc(1, sizeof *bench);

    strcpy(bench->dir, "/tmp/vipd-test-XXXXXX");
    assert_non_null(mkdtemp(bench->dir));
    snprintf(bench->path, sizeof bench->path, "%s/s", bench->dir);
    pthread_mutex_init(&bench->lock, NULL);
    pthread_cond_init(&bench->ready, NULL);
    bench->cluster = cluster_open();
    start(bench);
    *state = bench;
    return 0;
}

static inline int teardown(void **state)
{
    struct bench *bench = *state;

    stop(bench);
    cluster_close(bench->cluster);
    assert_int_equal(rmdir(bench->dir), 0);
    free(bench);
    return 0;
}

/* ------------------------------------------------------------------------------------------------------- the client */

static inline struct vipd_client *dial(const struct bench *bench)
{
    struct vipd_client *client;

    assert_int_equal(vipd_client_open(bench->path, &client), 0);
    return client;
}

static inline struct vipd_args *names(const char *name)
{
    struct vipd_args *args = vipd_args_new();
    struct vipd_value *vips = vipd_new_array(args);

    vipd_push(args, vips, vipd_new_text(args, name));
    vipd_put(args, vipd_args_root(args), "vips", vips);
    return args;
}

/* A request of at least so many texts of that size. */
static inline struct vipd_args *texts(int n, int size)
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

/* VIPs number first and so on, that may be on `node` alone (NULL: anywhere). */
static inline struct vipd_args *adding_to(const char *node, int first, int n)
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

static inline struct vipd_args *adding(int first, int n)
{
    return adding_to(NULL, first, n);
}

static inline enum vipd_code call(struct vipd_client *client, const char *op, struct vipd_args *args,
                           const struct vipd_options *options, struct vipd_reply **ret)
{
    assert_int_equal(vipd_call(client, op, args, options, ret), 0);
    vipd_args_free(args);
    return vipd_reply_code(*ret);
}

#endif
