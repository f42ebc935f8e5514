/* The worker does one thing at a time: it tidies if the last write asked for that; else it writes what has piled up, at most STORE_GROUP_MAX jobs, in one
 * transaction; else it looks at the disk.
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
    struct consensus_job *first, *last; /* those that wait, linked by `owner` */
    bool looks, alive;                  /* it is to look at the disk; and to leave a trace */
    struct store_room room;
    /* The worker's, while it is at work: */
    struct consensus_job *group[STORE_GROUP_MAX];
    size_t n;
    int status; /* of the group, and of all that follows once it is an error */
    bool is_untidy, traces;
    struct store_room seen;
};

static void work(void *ud)
{
    struct store_thread *thread = ud;

    if (thread->is_untidy) {
        thread->status = store_tidy(thread->store); /* what was written is written; but the next write would not be */
        thread->is_untidy = false;
    } else if (thread->n == 0) {
        store_look(thread->store, thread->traces, &thread->seen);
    } else if (thread->status == 0) {
        thread->status = store_write(thread->store, thread->group, thread->n);
        thread->is_untidy = thread->status == 0 && store_is_untidy(thread->store);
    }
}

static void on_worked(void *ud);

static void go_on(struct store_thread *thread)
{
    if (thread->handles.closed || worker_has(thread->worker, work) || !(thread->is_untidy || thread->first || thread->looks)) {
        return;
    }
    for (thread->n = 0; !thread->is_untidy && thread->first && thread->n < STORE_GROUP_MAX; thread->first = thread->first->owner) {
        thread->group[thread->n++] = thread->first;
    }
    thread->looks &= thread->is_untidy || thread->n > 0;
    thread->traces = thread->alive;
    worker_run(thread->worker, work, on_worked, thread);
}

static void on_worked(void *ud)
{
    struct store_thread *thread = ud;
    struct consensus_job *group[STORE_GROUP_MAX];
    const size_t n = thread->n;
    const int status = thread->status;

    memcpy(group, thread->group, sizeof group);
    thread->room = thread->seen;
    go_on(thread);
    handles_hold(thread); /* a callback may stop it */
    for (size_t i = 0; i < n && !thread->handles.closed; i++) {
        group[i]->owner = NULL;
        thread->done(thread->ud, group[i], status);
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
        thread->last->owner = job;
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
