/* The worker writes what has piled up, at most STORE_GROUP_MAX jobs in one transaction, tells the loop, tidies if that is due, and goes on with what has come
 * meanwhile: the disk does not wait for the loop. Without jobs it writes the deferred values, looks at the disk, and tests it by a write when that is due.
 *
 * Failure modes: a write failed: its group and all later jobs are reported with the error, and nothing is written any
 * more, since a later job rests on the earlier. The disk stalls: jobs pile up; their number is bounded by whoever makes
 * them. Stopped while jobs are queued: these are dropped, which is a crash before them to the log. */

#include "io/store/thread.h"

#include <errno.h>

#include "io/process/clock.h"
#include "io/process/lock.h"
#include "io/process/worker.h"
#include "io/store/private.h"

struct store_thread
{
    struct handles handles;
    struct worker *worker;
    struct job job;
    struct store *store;
    store_thread_done done;
    void *ud;
    struct consensus_job *first, *last; /* those that are not reported yet, linked by `owner`, which the worker reads, too */
    bool looks, alive;                  /* it is to look at the disk; and to leave a trace */
    struct store_room room;
    struct loose_file file;             /* It is to be written at the next look. */
    bool failure_reported;
    pthread_mutex_t meter_mutex; /* It is never held during I/O. */
    struct sync_meter meter;
    _Atomic uint64_t idle_work_since_ms;
    size_t n_reported; /* jobs since the start, as the next two */
    /* The worker's, while it is at work: */
    _Atomic size_t n_done, n_written;
    struct consensus_job *next;
    int status; /* of all jobs behind those that were written */
    bool scans, traces;
    struct store_room seen;
    struct loose_file written_file;
};

static uint64_t now_us(void)
{
    return clock_ns(CLOCK_BOOTTIME) / 1000;
}

static void record_sync(struct store_thread *thread, uint64_t began_us, int error)
{
    uint64_t ended_us = now_us();

    pthread_mutex_lock(&thread->meter_mutex);
    sync_meter_record(&thread->meter, ended_us - began_us, error, ended_us / 1000);
    pthread_mutex_unlock(&thread->meter_mutex);
}

static int write_group(struct store_thread *thread, struct consensus_job *const *jobs, size_t n)
{
    uint64_t began_us = now_us();
    int err = store_write(thread->store, jobs, n);

    record_sync(thread, began_us, -err);
    return err;
}

static void test_disk(struct store_thread *thread)
{
    uint64_t began_us = now_us();
    int err = store_test_write(thread->store);

    if (err == -ENOSPC || err == -EDQUOT) {
        err = 0; /* The database has reserved its space, and a full disk is reported by its free space. */
    }
    record_sync(thread, began_us, -err);
}

static void work_without_jobs(struct store_thread *thread)
{
    thread->idle_work_since_ms = now_us() / 1000;
    if (thread->status == 0 && store_has_deferred(thread->store)) {
        thread->status = write_group(thread, NULL, 0);
    } else if (thread->scans && sync_meter_is_test_write_due(&thread->meter, now_us() / 1000)) {
        test_disk(thread);
    }
    if (thread->scans) {
        store_look(thread->store, thread->traces, &thread->seen);
        loose_file_write(&thread->written_file, thread->store->path);
    }
    thread->idle_work_since_ms = 0;
}

static void work(void *ud)
{
    struct store_thread *thread = ud;
    struct consensus_job *group[STORE_GROUP_MAX], *job = thread->next;

    if (!job) {
        work_without_jobs(thread);
    }
    while (job) {
        size_t n = 0;
        for (; job && n < STORE_GROUP_MAX; job = __atomic_load_n(&job->owner, __ATOMIC_ACQUIRE)) {
            group[n++] = job;
        }
        if (thread->status == 0) {
            thread->status = write_group(thread, group, n);
        }
        if (thread->status == 0) {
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
    if (thread->handles.closed || job_is_pending(&thread->job)) {
        return;
    }
    thread->room = thread->seen;
    thread->next = thread->first;
    for (size_t i = thread->n_reported; i < thread->n_done; i++) {
        thread->next = thread->next->owner;
    }
    if (thread->next || thread->looks || (thread->status == 0 && store_has_deferred(thread->store))) {
        thread->scans = thread->looks;
        if (thread->next == NULL) {
            thread->looks = false;
        }
        if (thread->next == NULL && thread->scans) {
            thread->written_file = thread->file;
            thread->file = (struct loose_file){0};
        }
        thread->traces = thread->alive;
        thread->job = (struct job){.work = work, .data = thread, .done = on_worked, .ud = thread};
        worker_queue(thread->worker, &thread->job);
    }
}

static void on_worked(void *ud)
{
    struct store_thread *thread = ud;
    bool has_failed = !job_is_pending(&thread->job) && thread->status < 0 && store_has_deferred(thread->store);

    go_on(thread);
    handles_add_ref(thread); /* a callback may stop it */
    for (size_t end = thread->n_done; thread->n_reported < end && !thread->handles.closed;) {
        struct consensus_job *job = thread->first;
        thread->first = job->owner;
        int status = 0;
        if (thread->n_reported >= thread->n_written) {
            thread->failure_reported = true;
            status = thread->status;
        }
        thread->n_reported++;
        thread->done(thread->ud, job, status);
    }
    if (has_failed && !thread->failure_reported && thread->first == NULL && !thread->handles.closed) {
        thread->failure_reported = true;
        thread->done(thread->ud, NULL, thread->status);
    }
    handles_release_ref(thread);
}

static void on_value_queued(void *ud)
{
    go_on(ud);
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
    (void)lock_init_priority_inheriting(&thread->meter_mutex); /* It needs no resources on Linux. */

    int err = store_defer_begin(store, on_value_queued, thread);
    if (err < 0) {
        handles_close(thread);
        return err;
    }
    err = worker_start(&thread->worker, loop);
    if (err < 0) {
        store_defer_end(store);
        handles_close(thread);
        return err;
    }
    *ret = thread;
    return 0;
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

void store_thread_replace_file(struct store_thread *thread, struct loose_file file)
{
    loose_file_discard(&thread->file);
    thread->file = file;
    thread->looks = true;
    go_on(thread);
}

struct sync_meter store_thread_meter(struct store_thread *thread)
{
    pthread_mutex_lock(&thread->meter_mutex);
    struct sync_meter meter = thread->meter;
    pthread_mutex_unlock(&thread->meter_mutex);
    return meter;
}

uint64_t store_thread_idle_work_since_ms(const struct store_thread *thread)
{
    return thread->idle_work_since_ms;
}

int store_thread_flush(struct store_thread *thread)
{
    (void)worker_await(thread->worker, -1); /* Without a time limit it cannot fail. */
    return thread->status;
}

void store_thread_stop(struct store_thread *thread)
{
    if (thread == NULL) {
        return;
    }
    worker_stop(thread->worker);
    if (thread->status == 0 && store_has_deferred(thread->store)) {
        (void)!store_write(thread->store, NULL, 0); /* A failure here is like a crash before the write. */
    }
    loose_file_discard(&thread->file);
    loose_file_discard(&thread->written_file);
    store_defer_end(thread->store);
    pthread_mutex_destroy(&thread->meter_mutex);
    handles_close(thread);
}
