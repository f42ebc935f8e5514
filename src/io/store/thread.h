#ifndef VIPD_IO_STORE_THREAD_H
#define VIPD_IO_STORE_THREAD_H

/* The store's writing, off the loop: jobs go to a thread of their own, completions come back to the loop in order. */

#include "io/store/store.h"

#define STORE_GROUP_MAX 64 /* jobs in one transaction */

struct uv_loop_s;
struct store_thread;

/* A job is done (status 0) or failed (below 0, and all after it fail likewise); called on the loop. */
typedef void (*store_thread_done)(void *ud, struct consensus_job *job, int status);

/* `store` and `loop` outlive the thread. Keeps the loop alive while it has something to do. */
NODISCARD int store_thread_start(struct uv_loop_s *loop, struct store *store, store_thread_done done, void *ud,
                                 struct store_thread **ret);

/* Queues a job; it must stay unchanged until it is done. Uses job->owner. */
void store_thread_write(struct store_thread *thread, struct consensus_job *job);

/* Has it look at the disk when nothing is to be written (store_look), and what it saw last: neither waits. */
void store_thread_look(struct store_thread *thread, bool alive, struct store_room *ret_last);

/* Ends it: waits for the write under way; what is queued behind it is not written and not reported. NULL is fine. */
void store_thread_stop(struct store_thread *thread);

#endif
