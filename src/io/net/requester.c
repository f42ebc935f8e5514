/* Runs requests that need the kernel's rtnl lock on a worker thread, with a timeout; see requester.h. */

#include "io/net/requester.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/process/clock.h"
#include "io/process/worker.h"

#define NO_TIMEOUT (-1)

/* Runs one request. */
struct request_job
{
    struct job job;
    int (*request)(void *arg);
    void *arg; /* a copy of the caller's argument, which the requester owns */
    int result;
};

struct requester
{
    struct worker *worker;
    int timeout_ms;
    void (*on_idle)(void *ud, uint64_t duration_ms);
    void *on_idle_ud;

    /* The remaining fields describe the current request. */
    bool is_late; /* The request exceeded the timeout, and the loop no longer waits for it. */
    uint64_t started_ms;
    struct request_job current;
    void (*on_late_result)(void *ud, void *arg, int result);
    void *on_late_result_ud;
};

int requester_open(struct requester **ret, uv_loop_t *loop, void (*on_idle)(void *ud, uint64_t duration_ms),
                   void *ud)
{
    struct requester *requester = malloc(sizeof *requester);

    if (requester == NULL) {
        return -ENOMEM;
    }
    *requester = (struct requester){.timeout_ms = NO_TIMEOUT, .on_idle = on_idle, .on_idle_ud = ud};

    int err = worker_start(&requester->worker, loop);
    if (err < 0) {
        free(requester);
        return err;
    }
    *ret = requester;
    return 0;
}

void requester_close(struct requester *requester)
{
    if (requester != NULL) {
        requester_wait_until_idle(requester);
        worker_stop(requester->worker);
        free(requester);
    }
}

bool requester_has_overdue_request(const struct requester *requester)
{
    return requester != NULL && requester->is_late;
}

void requester_set_timeout(struct requester *requester, int timeout_ms)
{
    if (requester != NULL) {
        requester->timeout_ms = timeout_ms;
    }
}

void requester_wait_until_idle(struct requester *requester)
{
    if (requester != NULL) {
        (void)worker_await(requester->worker, NO_TIMEOUT); /* A wait without a timeout cannot fail. */
    }
}

int requester_suspend_timeout(struct requester *requester)
{
    if (requester == NULL) {
        return NO_TIMEOUT;
    }
    int timeout_ms = requester->timeout_ms;

    requester->timeout_ms = NO_TIMEOUT;
    requester_wait_until_idle(requester);
    return timeout_ms;
}

static void run_request_on_worker(void *data)
{
    struct request_job *job = data;

    job->result = job->request(job->arg);
}

static void on_request_completed(void *ud)
{
    struct requester *requester = ud;

    /* The state is copied, because on_late_result() may submit the next request. */
    const struct requester completed = *requester;

    if (!completed.is_late) {
        return;
    }
    requester->is_late = false;
    if (completed.on_late_result != NULL) {
        completed.on_late_result(completed.on_late_result_ud, completed.current.arg,
                                 completed.current.result);
    }
    free(completed.current.arg);
    completed.on_idle(completed.on_idle_ud, clock_ms() - completed.started_ms);
}

int requester_run_request(struct requester *requester, int (*request)(void *arg), void *arg, size_t size)
{
    if (requester == NULL) {
        return request(arg);
    }
    if (job_is_pending(&requester->current.job)) {
        return REQUESTER_BUSY;
    }
    requester->current.arg = malloc(size);
    if (requester->current.arg == NULL) {
        return -ENOMEM;
    }
    memcpy(requester->current.arg, arg, size);
    requester->current.request = request;
    requester->on_late_result = NULL;
    requester->started_ms = clock_ms();
    requester->current.job = (struct job){.work = run_request_on_worker,
                                          .data = &requester->current,
                                          .done = on_request_completed,
                                          .ud = requester};
    worker_queue(requester->worker, &requester->current.job);
    if (!worker_await(requester->worker, requester->timeout_ms)) {
        requester->is_late = true;
        return REQUESTER_LATE;
    }
    memcpy(arg, requester->current.arg, size);
    free(requester->current.arg);
    return requester->current.result;
}

void requester_set_late_callback(struct requester *requester,
                                 void (*on_late_result)(void *ud, void *arg, int result), void *ud)
{
    requester->on_late_result = on_late_result;
    requester->on_late_result_ud = ud;
}
