/* worker_run() wakes the thread, which works and wakes the loop, which calls done(). */

#include "io/process/worker.h"

#include <errno.h>
#include <stdlib.h>

#include "io/process/priority.h"
#include "io/process/wake.h"

struct worker
{
    struct wake back; /* first */
    uv_thread_t thread;
    uv_sem_t wake; /* for each job, and for the end */
    bool stopping;
    bool busy;     /* the loop's alone: from worker_run() to done() */
    void (*work)(void *ud);
    void (*done)(void *ud);
    void *ud;
};

static void work_on(void *ud)
{
    struct worker *worker = ud;

    for (;;) {
        priority_again();
        uv_sem_wait(&worker->wake);
        if (worker->stopping) {
            return;
        }
        worker->work(worker->ud);
        wake_send(&worker->back);
    }
}

static void when_woken(struct wake *back)
{
    struct worker *worker = (struct worker *)back;

    worker->busy = false;
    uv_unref((uv_handle_t *)&back->poll);
    if (worker->done) {
        worker->done(worker->ud);
    }
}

static void forget(uv_handle_t *handle)
{
    struct worker *worker = (struct worker *)handle;

    uv_sem_destroy(&worker->wake);
    free(worker);
}

int worker_start(struct worker **ret, uv_loop_t *loop)
{
    struct worker *worker = calloc(1, sizeof *worker);

    if (worker == NULL) {
        return -ENOMEM;
    }
    int r = uv_sem_init(&worker->wake, 0);
    if (r < 0) {
        free(worker);
        return r;
    }
    r = wake_open(&worker->back, loop, when_woken);
    if (r < 0) {
        uv_sem_destroy(&worker->wake);
        free(worker);
        return r;
    }
    uv_unref((uv_handle_t *)&worker->back.poll);
    r = uv_thread_create(&worker->thread, work_on, worker);
    if (r < 0) {
        wake_close(&worker->back, forget);
        return r;
    }
    *ret = worker;
    return 0;
}

void worker_stop(struct worker *worker)
{
    if (worker == NULL) {
        return;
    }
    worker->stopping = true; /* seen behind the semaphore */
    uv_sem_post(&worker->wake);
    (void)!uv_thread_join(&worker->thread);
    wake_close(&worker->back, forget);
}

bool worker_is_free(const struct worker *worker)
{
    return !worker->busy;
}

void worker_run(struct worker *worker, void (*work)(void *ud), void (*done)(void *ud), void *ud)
{
    if (worker->busy) {
        abort();
    }
    worker->busy = true;
    worker->work = work;
    worker->done = done;
    worker->ud = ud;
    uv_ref((uv_handle_t *)&worker->back.poll);
    uv_sem_post(&worker->wake);
}

bool worker_await(struct worker *worker, int ms)
{
    return !worker->busy || wake_await(&worker->back, ms);
}
