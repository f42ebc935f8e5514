/* The worker writes what has piled up, at most STORE_GROUP_MAX jobs in one transaction, tells the loop, tidies if that is due, and goes on with what has come
 * meanwhile: the disk does not wait for the loop. With nothing to write, it looks at the disk.
 *
 * Failure modes: a write failed: its group and all later jobs are reported with the error, and nothing is written any
 * more, since a later job rests on the earlier. The disk stalls: jobs pile up; their number is bounded by whoever makes
 * them. Stopped while jobs are queued: these are dropped, which is a crash before them to the log. */

#include "io/store/thread.h"

#include "io/process/worker.h"

struct store_thread
{
    struct handles handles;
    struct worker *worker;
    struct store *store;
    store_thread_done done;
    void *ud;
    struct consensus_job *first, *last; /* those that are not reported yet, linked by `owner`, which the worker reads, too */
    bool looks, alive;                  /* it is to look at the disk; and to leave a trace */
    struct store_room room;
    size_t n_reported; /* jobs since the start, as the next two */
    /* The worker's, while it is at work: */
    _Atomic size_t n_done, n_written;
    struct consensus_job *next;
    int status; /* of all jobs behind those that were written */
    bool traces;
    struct store_room seen;
};

static void work(void *ud)
{
    struct store_thread *thread = ud;
    struct consensus_job *group[STORE_GROUP_MAX], *job = thread->next;

    if (!job) {
        store_look(thread->store, thread->traces, &thread->seen);
    }
    while (job) {
        size_t n = 0;
        for (; job && n < STORE_GROUP_MAX; job = __atomic_load_n(&job->owner, __ATOMIC_ACQUIRE)) {
            group[n++] = job;
        }
        if (thread->status == 0 && (thread->status = store_write(thread->store, group, n)) == 0) {
            thread->n_written += n;
        }
        job = __atomic_load_n(&group[n - 1]->owner, __ATOMIC_ACQUIRE);
        thread->n_done += n; /* the loop may free them from here on */
        bool is_untidy = thread->status == 0 && store_is_untidy(thread->store);
        if ((job || is_untidy) && !worker_tell(thread->worker)) {
            return;
        }
        if (is_untidy) {
            thread->status = store_tidy(thread->store); /* what was written is written; but the next write would not be */
        }
    }
}

static void on_worked(void *ud);

static void go_on(struct store_thread *thread)
{
    if (thread->handles.closed || worker_has(thread->worker, work)) {
        return;
    }
    thread->room = thread->seen;
    thread->next = thread->first;
    for (size_t i = thread->n_reported; i < thread->n_done; i++) {
        thread->next = thread->next->owner;
    }
    if (thread->next || thread->looks) {
        thread->looks &= thread->next != NULL;
        thread->traces = thread->alive;
        worker_run(thread->worker, work, on_worked, thread);
    }
}

static void on_worked(void *ud)
{
    struct store_thread *thread = ud;

    go_on(thread);
    handles_hold(thread); /* a callback may stop it */
    for (size_t end = thread->n_done; thread->n_reported < end && !thread->handles.closed;) {
        struct consensus_job *job = thread->first;
        thread->first = job->owner;
        thread->done(thread->ud, job, thread->n_reported++ < thread->n_written ? 0 : thread->status);
    }
    handles_drop(thread);
}

int store_thread_start(struct uv_loop_s *loop, struct store *store, store_thread_done done, void *ud, struct store_thread **ret)
{
    struct store_thread *thread = HANDLES_NEW(struct store_thread, loop, NULL);

    if (!thread) {
        return -ENOMEM;
    }
    thread->store = store;
    thread->done = done;
    thread->ud = ud;
    return handles_opened(thread, worker_start(&thread->worker, loop), ret);
}

void store_thread_write(struct store_thread *thread, struct consensus_job *job)
{
    job->owner = NULL;
    if (thread->first) {
        __atomic_store_n(&thread->last->owner, job, __ATOMIC_RELEASE);
    } else {
        thread->first = job;
    }
    thread->last = job;
    go_on(thread);
}

void store_thread_look(struct store_thread *thread, bool alive, struct store_room *ret_last)
{
    thread->looks = true;
    thread->alive = alive;
    *ret_last = thread->room;
    go_on(thread);
}

void store_thread_stop(struct store_thread *thread)
{
    if (thread) {
        worker_stop(thread->worker);
        handles_close(thread);
    }
}
