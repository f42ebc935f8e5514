#ifndef VIPD_IO_STORE_THREAD_H
#define VIPD_IO_STORE_THREAD_H

/* The store's writing, off the loop: jobs go to a thread of their own, completions come back to the loop in order. */

#include "io/store/loose_file.h"
#include "io/store/store.h"
#include "io/store/sync_meter.h"

#define STORE_GROUP_MAX 64 /* jobs in one transaction */

struct uv_loop_s;
struct store_thread;

/* A job is done (status 0) or failed (below 0, and all after it fail likewise); called on the loop. `job` is NULL if a
 * deferred value cannot be written. */
typedef void (*store_thread_done)(void *ud, struct consensus_job *job, int status);

/* `store` and `loop` outlive the thread. Keeps the loop alive while it has something to do. */
[[nodiscard]] int store_thread_start(struct uv_loop_s *loop, struct store *store, store_thread_done done, void *ud,
                                 struct store_thread **ret);

/* Queues a job; it must stay unchanged until it is done. Uses job->owner. */
void store_thread_write(struct store_thread *thread, struct consensus_job *job);

/* Has it look at the disk when nothing is to be written (store_look), and what it saw last: neither waits. */
void store_thread_look(struct store_thread *thread, bool alive, struct store_room *ret_last);

/* Has the file written when nothing else is to be written. It takes the content, and drops that of an earlier call that still waits. */
void store_thread_replace_file(struct store_thread *thread, struct loose_file file);

/* Returns the times of the last syncs, and the error of the last test write. It does not wait for the disk. */
struct sync_meter store_thread_meter(struct store_thread *thread);

/* Returns since when the thread has been in an operation on the disk that is no job, in milliseconds of CLOCK_BOOTTIME,
 * or 0. */
uint64_t store_thread_idle_work_since_ms(const struct store_thread *thread);

/* Waits until the thread has written the deferred values. Returns 0 or -errno. It blocks the loop, so it is only
 * for a node that has no jobs yet. */
[[nodiscard]] int store_thread_flush(struct store_thread *thread);

/* Ends it: waits for the write under way, and writes the deferred values. Jobs that are still queued are not written and
 * not reported. NULL is fine. */
void store_thread_stop(struct store_thread *thread);

#endif
