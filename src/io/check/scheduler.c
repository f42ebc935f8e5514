/* Each check has a repeating timer. A backend's run needs a place in a pool, and otherwise waits in that
 * pool's queue. The timeout of a run begins only when it starts. */

#include "io/check/scheduler.h"

#include <assert.h>
#include <sys/queue.h>
#include <sys/resource.h>

#include "base/fnv.h"

#define SPREAD_STEP_MS 7u
#define SPREAD_MAX_MS 1000u
#define QUEUE_SCAN_DELAY_MS 10 /* One scan of the queues serves all runs that end within this time. */
#define STUCK_AFTER_MS 500     /* A process that outlasts its result for this long cannot be killed. */
#define BUCKETS_N 1024
#define OPEN_FILES_PER_PLACE 4 /* A run has two descriptors at most, and the daemon needs some, too. */

/* Backends leave these launcher slots to the node's own checks, and to hooks, arbiters and notifications. */
#define RESERVED_SLOTS (CHECKS_MAX + 128)
static_assert(BACKEND_PROGRAMS_MAX + SERVICES_MAX + RESERVED_SLOTS <= LAUNCHER_CHILDREN_MAX,
              "all programs fit");

struct pool
{
    unsigned capacity;
    unsigned n_running;
    TAILQ_HEAD(, scheduled_check) queue;
};

struct check_scheduler
{
    struct handles handles;
    uv_timer_t queue_timer;
    struct launcher *launcher;
    struct https_client *https;
    struct pool programs;
    struct pool connections;
    unsigned n_running_by_service[SERVICES_MAX];
    LIST_HEAD(, scheduled_check) by_backend[BUCKETS_N]; /* the checks whose runs can be shared */
    uint64_t batch_ms;   /* the loop's time when a backend's check was last started */
    unsigned batch_size; /* the number of checks that were started at that time */
};

enum schedule_state
{
    SCHEDULE_STOPPED = 0,
    SCHEDULE_IDLE,
    SCHEDULE_QUEUED,
    SCHEDULE_RUNNING,
    SCHEDULE_ENDING, /* The run has reported its result, but its process or its socket still exists. */
};

struct scheduled_check
{
    struct handles handles;
    uv_timer_t timer;
    uv_timer_t extra_timer;
    struct check_scheduler *scheduler;
    const struct scheduled_check_ops *ops;
    void *ud;
    int service;
    struct pool *pool; /* NULL for a check of the node */
    TAILQ_ENTRY(scheduled_check) in_queue;
    enum schedule_state state;
    struct check_run *run;
    uint32_t interval_ms;
    uint64_t result_ms;
    bool is_overdue; /* The next run starts as soon as the current one is gone. */
    bool wants_extra_run;
    bool is_extra_run; /* This describes the run that has started last. */

    /* Equal checks of a backend share their runs. */
    bool is_shared; /* The check is in `by_backend`, and the members below describe its last job. */
    LIST_ENTRY(scheduled_check) in_bucket;
    struct endpoint backend;
    struct check_spec spec;
    uint64_t start_ms; /* the start of the last run whose result it gets */
    struct check_result shared_result;
};

static void on_due(uv_timer_t *timer);
static void on_extra_run_due(uv_timer_t *timer);
static void on_queue_timer(uv_timer_t *timer);

static void set_next_run(struct scheduled_check *check, uint64_t delay_ms)
{
    uv_timer_start(&check->timer, on_due, delay_ms, check->interval_ms);
}

static void report_without_run(const struct scheduled_check *check, enum check_outcome outcome,
                               const char *detail)
{
    const struct check_result result = check_make_result(outcome, "%s", detail);

    check->ops->on_result(check->ud, &result);
}

/* ---------------------------------------------------------------- Places in the pools */

static void request_queue_scan(struct check_scheduler *scheduler)
{
    if (!uv_is_active((const uv_handle_t *)&scheduler->queue_timer)) {
        uv_timer_start(&scheduler->queue_timer, on_queue_timer, QUEUE_SCAN_DELAY_MS, 0);
    }
}

static bool has_free_place(const struct scheduled_check *check)
{
    const struct check_scheduler *scheduler = check->scheduler;

    /* The pool does not count the processes of abandoned runs, which may be impossible to kill. */
    if (check->pool == &scheduler->programs &&
        launcher_count_free_slots(scheduler->launcher) <= RESERVED_SLOTS) {
        return false;
    }
    return check->pool->n_running < check->pool->capacity ||
           scheduler->n_running_by_service[check->service] == 0;
}

static void take_place(struct scheduled_check *check)
{
    if (check->pool != NULL) {
        check->pool->n_running++;
        check->scheduler->n_running_by_service[check->service]++;
    }
}

static void release_place(struct scheduled_check *check)
{
    if (check->pool == NULL) {
        return;
    }
    assert(check->pool->n_running > 0);
    check->pool->n_running--;
    check->scheduler->n_running_by_service[check->service]--;
    if (!TAILQ_EMPTY(&check->pool->queue)) {
        request_queue_scan(check->scheduler);
    }
}

/* ---------------------------------------------------------------- Shared runs */

/* The other jobs differ by their service, or by the state of their backend. */
static bool can_share(const struct check_job *job)
{
    return job->backend.addr.family != 0 && job->spec->kind != CHECK_EXEC && job->own == NULL &&
           !job->is_udp && !job->skips_port;
}

static uint32_t get_bucket(const struct endpoint *backend)
{
    return (fnv32_hash(&backend->addr, sizeof backend->addr) + backend->port) % BUCKETS_N;
}

static bool has_job(const struct scheduled_check *check, const struct endpoint *backend,
                    const struct check_spec *spec)
{
    return endpoint_equal(&check->backend, backend) && check_spec_equal(&check->spec, spec);
}

static void stop_sharing(struct scheduled_check *check)
{
    if (check->is_shared) {
        LIST_REMOVE(check, in_bucket);
        check->is_shared = false;
    }
}

static void remember_job(struct scheduled_check *check, const struct check_job *job)
{
    struct check_scheduler *scheduler = check->scheduler;

    stop_sharing(check);
    if (!can_share(job)) {
        return;
    }
    check->is_shared = true;
    check->backend = job->backend;
    check->spec = *job->spec;
    check->start_ms = uv_now(check->handles.loop);
    LIST_INSERT_HEAD(&scheduler->by_backend[get_bucket(&job->backend)], check, in_bucket);
}

/* The check runs again itself only if the next shared result is overdue. */
static void on_shared_result(uv_timer_t *timer)
{
    struct scheduled_check *check = timer->data;
    struct check_job job = {0};

    if (check->state != SCHEDULE_IDLE) {
        return;
    }
    check->ops->prepare_job(check->ud, &job);
    if (can_share(&job) && has_job(check, &job.backend, job.spec)) {
        set_next_run(check, (uint64_t)check->interval_ms + check->spec.timeout_ms);
        check->ops->on_result(check->ud, &check->shared_result);
    }
}

/* Runs that follow each other closely would make a check reach its verdict too soon. */
static bool can_use_run(const struct scheduled_check *check, const struct scheduled_check *runner)
{
    return check->state == SCHEDULE_IDLE && check->interval_ms == runner->interval_ms &&
           runner->start_ms >= check->start_ms + check->interval_ms / 2 &&
           has_job(check, &runner->backend, &runner->spec);
}

/* Returns whether an equal check is running, whose result this one will get. */
static bool awaits_shared_result(const struct scheduled_check *check)
{
    const struct scheduled_check *other;

    if (!check->is_shared) {
        return false;
    }
    LIST_FOREACH(other, &check->scheduler->by_backend[get_bucket(&check->backend)], in_bucket) {
        if (other->state == SCHEDULE_RUNNING && can_use_run(check, other)) {
            return true;
        }
    }
    return false;
}

static void share_result(const struct scheduled_check *check, const struct check_result *result)
{
    struct scheduled_check *other;

    LIST_FOREACH(other, &check->scheduler->by_backend[get_bucket(&check->backend)], in_bucket) {
        if (!can_use_run(other, check)) {
            continue;
        }
        other->start_ms = check->start_ms;
        other->shared_result = *result;
        uv_timer_start(&other->extra_timer, on_shared_result, 0, 0);
    }
}

/* ---------------------------------------------------------------- Runs */

static void on_run_result(void *ud, const struct check_result *result)
{
    struct scheduled_check *check = ud;

    assert(check->state == SCHEDULE_RUNNING);
    check->state = SCHEDULE_ENDING;
    check->result_ms = uv_now(check->handles.loop);
    struct check_result reported = *result;
    reported.is_extra = check->is_extra_run;
    if (check->is_shared) {
        share_result(check, result);
    }
    check->ops->on_result(check->ud, &reported);
}

static void on_run_gone(void *ud)
{
    struct scheduled_check *check = ud;

    assert(check->state == SCHEDULE_ENDING);
    check->state = SCHEDULE_IDLE;
    release_place(check);
    if (check->is_overdue) {
        set_next_run(check, 0);
    }
    if (check->wants_extra_run) {
        uv_timer_start(&check->extra_timer, on_extra_run_due, 0, 0);
    }
}

static void start_run(struct scheduled_check *check)
{
    static const struct check_ops OPS = {.on_result = on_run_result, .on_gone = on_run_gone};
    struct check_job job = {.launcher = check->scheduler->launcher, .https = check->scheduler->https};

    check->is_overdue = false;
    check->is_extra_run = false;
    check->ops->prepare_job(check->ud, &job);
    remember_job(check, &job);
    if (check_start(&check->run, check->handles.loop, &job, &OPS, check) < 0) {
        check->state = SCHEDULE_IDLE; /* Without memory, this run is skipped. */
        return;
    }
    check->state = SCHEDULE_RUNNING;
    take_place(check);
}

static void start_queued_runs(struct pool *pool)
{
    struct scheduled_check *next = NULL;

    for (struct scheduled_check *check = TAILQ_FIRST(&pool->queue); check != NULL; check = next) {
        next = TAILQ_NEXT(check, in_queue);
        if (has_free_place(check)) {
            TAILQ_REMOVE(&pool->queue, check, in_queue);
            set_next_run(check, check->interval_ms);
            start_run(check);
        }
    }
}

static void on_queue_timer(uv_timer_t *timer)
{
    struct check_scheduler *scheduler = timer->data;

    start_queued_runs(&scheduler->programs);
    start_queued_runs(&scheduler->connections);
}

static void start_or_queue_run(struct scheduled_check *check)
{
    if (check->pool == NULL || (TAILQ_EMPTY(&check->pool->queue) && has_free_place(check))) {
        start_run(check);
        return;
    }
    check->state = SCHEDULE_QUEUED;
    TAILQ_INSERT_TAIL(&check->pool->queue, check, in_queue);
    request_queue_scan(check->scheduler);
}

static void on_due(uv_timer_t *timer)
{
    struct scheduled_check *check = timer->data;

    switch (check->state) {
    case SCHEDULE_STOPPED:
        abort(); /* The timer of a stopped check does not run. */
    case SCHEDULE_IDLE:
        if (!awaits_shared_result(check)) {
            start_or_queue_run(check);
        }
        break;
    case SCHEDULE_QUEUED:
        request_queue_scan(check->scheduler);
        report_without_run(check, CHECK_NOT_RUN, "too many checks of backends are running");
        break;
    case SCHEDULE_RUNNING:
        check->is_overdue = true;
        break;
    case SCHEDULE_ENDING:
        check->is_overdue = uv_now(check->handles.loop) - check->result_ms < STUCK_AFTER_MS;
        if (!check->is_overdue) {
            report_without_run(check, CHECK_TIMED_OUT, "the previous run has not finished yet");
        }
        break;
    }
}

/* A regular run that is overdue goes first, so extra runs cannot starve it. */
static void on_extra_run_due(uv_timer_t *timer)
{
    struct scheduled_check *check = timer->data;

    if (check->state != SCHEDULE_IDLE || check->is_overdue) {
        return; /* on_run_gone() starts the timer again. */
    }
    check->wants_extra_run = false;
    start_run(check);
    check->is_extra_run = true;
}

/* ---------------------------------------------------------------- Checks */

struct scheduled_check *scheduled_check_new(struct check_scheduler *scheduler, int service,
                                            const struct scheduled_check_ops *ops, void *ud)
{
    assert(service >= CHECK_OF_NODE && service < SERVICES_MAX);
    struct scheduled_check *check = HANDLES_NEW(struct scheduled_check, scheduler->handles.loop, NULL);

    if (check == NULL) {
        return NULL;
    }
    check->scheduler = scheduler;
    check->service = service;
    check->ops = ops;
    check->ud = ud;
    handles_add_timer(check, &check->timer);
    handles_add_timer(check, &check->extra_timer);
    return check;
}

void scheduled_check_free(struct scheduled_check *check)
{
    scheduled_check_stop(check);
    handles_close(check);
}

/* Returns a different delay for each of the checks that are started together. */
static uint32_t choose_first_delay_ms(struct check_scheduler *scheduler, uint32_t interval_ms)
{
    uint64_t now_ms = uv_now(scheduler->handles.loop);

    if (scheduler->batch_ms != now_ms) {
        scheduler->batch_ms = now_ms;
        scheduler->batch_size = 0;
    }
    uint32_t delay_ms = scheduler->batch_size * SPREAD_STEP_MS;
    scheduler->batch_size++;
    return delay_ms % MIN(interval_ms, SPREAD_MAX_MS);
}

void scheduled_check_start(struct scheduled_check *check, enum check_kind kind, uint32_t interval_ms)
{
    struct check_scheduler *scheduler = check->scheduler;

    assert(interval_ms > 0);
    if (check->state != SCHEDULE_STOPPED) {
        return;
    }
    check->state = SCHEDULE_IDLE;
    check->interval_ms = interval_ms;
    if (check->service == CHECK_OF_NODE) {
        set_next_run(check, 0);
        return;
    }
    check->pool = kind == CHECK_EXEC ? &scheduler->programs : &scheduler->connections;
    set_next_run(check, choose_first_delay_ms(scheduler, interval_ms));
}

void scheduled_check_stop(struct scheduled_check *check)
{
    switch (check->state) {
    case SCHEDULE_STOPPED:
    case SCHEDULE_IDLE:
        break;
    case SCHEDULE_QUEUED:
        TAILQ_REMOVE(&check->pool->queue, check, in_queue);
        break;
    case SCHEDULE_RUNNING:
    case SCHEDULE_ENDING:
        check_abandon(&check->run);
        release_place(check);
        break;
    }
    check->state = SCHEDULE_STOPPED;
    stop_sharing(check);
    uv_timer_stop(&check->timer);
    check->wants_extra_run = false;
    uv_timer_stop(&check->extra_timer);
}

void scheduled_check_set_interval(struct scheduled_check *check, uint32_t interval_ms)
{
    assert(check->state != SCHEDULE_STOPPED && interval_ms > 0);
    if (check->interval_ms != interval_ms) {
        check->interval_ms = interval_ms;
        set_next_run(check, interval_ms);
    }
}

void scheduled_check_run_now(struct scheduled_check *check)
{
    assert(check->state != SCHEDULE_STOPPED);
    set_next_run(check, 0);
}

void scheduled_check_add_run(struct scheduled_check *check)
{
    assert(check->state != SCHEDULE_STOPPED && check->pool == NULL);
    check->wants_extra_run = true;
    uv_timer_start(&check->extra_timer, on_extra_run_due, 0, 0);
}

/* ---------------------------------------------------------------- Start and stop */

static void init_pool(struct pool *pool, unsigned capacity)
{
    struct rlimit open_files;

    (void)getrlimit(RLIMIT_NOFILE, &open_files); /* The call cannot fail for a valid resource. */
    pool->capacity = (unsigned)MIN(capacity, open_files.rlim_cur / OPEN_FILES_PER_PLACE);
    TAILQ_INIT(&pool->queue);
}

int check_scheduler_open(struct check_scheduler **ret, struct launcher *launcher)
{
    struct check_scheduler *scheduler =
        HANDLES_NEW(struct check_scheduler, launcher_get_loop(launcher), NULL);

    if (scheduler == NULL) {
        return -ENOMEM;
    }
    scheduler->https = https_client_new(launcher);
    if (scheduler->https == NULL) {
        handles_close(scheduler);
        return -ENOMEM;
    }
    scheduler->launcher = launcher;
    init_pool(&scheduler->programs, BACKEND_PROGRAMS_MAX);
    init_pool(&scheduler->connections, BACKEND_CONNECTIONS_MAX);
    handles_add_timer(scheduler, &scheduler->queue_timer);
    *ret = scheduler;
    return 0;
}

void check_scheduler_close(struct check_scheduler *scheduler)
{
    if (scheduler == NULL) {
        return;
    }
    assert(scheduler->programs.n_running == 0 && scheduler->connections.n_running == 0);
    https_client_free(scheduler->https);
    handles_close(scheduler);
}
