/* The loop wakes the thread by a semaphore, and the thread the loop by an eventfd: with uv_async_send(), the loop would wait actively for a sender that
 * loses the processor during the call. */

#include "io/process/worker.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>

#include "io/process/clock.h"
#include "io/process/priority.h"

#define OVER 1 /* what the eventfd adds up: odd, if the job is over */
#define GOES_ON 2

struct worker
{
    struct handles handles;
    uv_poll_t back;
    uv_thread_t thread;
    uv_sem_t wake; /* for each job, and for the end */
    _Atomic bool stopping;
    struct job *jobs; /* the thread is at the first one */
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
        worker->jobs->work(worker->jobs->data);
        (void)eventfd_write(worker->handles.fd, OVER);
    }
}

bool worker_tell(struct worker *worker)
{
    (void)eventfd_write(worker->handles.fd, GOES_ON);
    return !worker->stopping;
}

static void on_back(uv_poll_t *poll, int status, int events)
{
    struct worker *worker = poll->data;
    struct job *job = worker->jobs;
    eventfd_t times;

    if (eventfd_read(worker->handles.fd, &times) < 0) {
        return; /* worker_await() was first */
    }
    if (times & OVER) {
        worker->jobs = job->next;
        job->is_pending = false;
    }
    if (!worker->jobs) {
        uv_unref((uv_handle_t *)poll);
    } else if (times & OVER) {
        uv_sem_post(&worker->wake);
    }
    if (job->done && !job->is_cancelled) {
        job->done(job->ud);
    }
}

int worker_start(struct worker **ret, uv_loop_t *loop)
{
    struct worker *worker = HANDLES_NEW(struct worker, loop, NULL);

    if (!worker) {
        return -ENOMEM;
    }
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int err = handles_add_poll(worker, &worker->back, fd < 0 ? -errno : fd, on_back);
    uv_unref((uv_handle_t *)&worker->back);
    if (err == 0) {
        err = uv_sem_init(&worker->wake, 0);
    }
    if (err == 0) {
        err = uv_thread_create(&worker->thread, work_on, worker);
    }
    if (err < 0) {
        handles_close(worker);
        return err;
    }
    *ret = worker;
    return 0;
}

void worker_stop(struct worker *worker)
{
    if (worker) {
        worker->stopping = true;
        uv_sem_post(&worker->wake);
        (void)!uv_thread_join(&worker->thread);
        uv_sem_destroy(&worker->wake);
        handles_close(worker);
    }
}

void worker_queue(struct worker *worker, struct job *job)
{
    struct job **last = &worker->jobs;

    if (job->is_pending) {
        abort(); /* Queueing it again would make the list circular. */
    }
    while (*last) {
        last = &(*last)->next;
    }
    job->next = NULL;
    job->is_pending = true;
    job->is_cancelled = false;
    *last = job;
    if (worker->jobs == job) {
        uv_ref((uv_handle_t *)&worker->back);
        uv_sem_post(&worker->wake);
    }
}

bool job_is_pending(const struct job *job)
{
    return job->is_pending;
}

bool worker_is_idle(const struct worker *worker)
{
    return worker->jobs == NULL;
}

/* False: the time is over. */
static bool wait_for_first(struct worker *worker, int ms)
{
    int ready = poll(&(struct pollfd){.fd = worker->handles.fd, .events = POLLIN}, 1, ms);

    if (ready > 0) {
        on_back(&worker->back, 0, UV_READABLE);
    }
    return ready != 0;
}

void worker_cancel(struct worker *worker, struct job *job)
{
    if (!job->is_pending) {
        return;
    }
    if (worker->jobs == job) {
        job->is_cancelled = true;
        while (job->is_pending) {
            (void)wait_for_first(worker, -1); /* Without a time limit it cannot time out. */
        }
        return;
    }
    struct job *before = worker->jobs;
    while (before->next != job) {
        before = before->next;
    }
    before->next = job->next;
    job->is_pending = false;
}

bool worker_await(struct worker *worker, int ms)
{
    uint64_t end_ms = clock_ms() + (uint64_t)MAX(ms, 0);

    while (worker->jobs) {
        uint64_t now_ms = clock_ms();
        if (!wait_for_first(worker, ms < 0 ? -1 : (int)(end_ms - MIN(now_ms, end_ms)))) {
            return false;
        }
    }
    return true;
}
