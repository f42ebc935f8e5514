#ifndef VIPD_IO_RESIDENT_H
#define VIPD_IO_RESIDENT_H

/*
 * Keeps the daemon in RAM. Under memory pressure the kernel evicts file-backed pages, such as code, even on
 * a host without swap. An event loop that waits for them to be read again misses its heartbeats.
 */

#include "base/base.h"

/*
 * Locks the code and the static data of the executable and of all loaded libraries in RAM. The executable's
 * own code is read from disk at once, because a failover runs code that has never run before. All other
 * pages are locked when they are first used. The heap and the stacks are locked, too, if the process has no
 * RLIMIT_MEMLOCK or may lift it.
 *
 * Returns 0, or the -errno of the first segment that could not be locked; the other segments are locked all
 * the same. Locking more than RLIMIT_MEMLOCK needs CAP_IPC_LOCK, so call this function before privileges are
 * dropped.
 */
[[nodiscard]] int resident_lock_program(void);

/* Returns whole pages to the kernel, also if they are locked. They read as zeros afterwards. */
void resident_discard_pages(void *pages, size_t size);

/* Returns the free memory of the heap to the kernel, also if it is locked. */
void resident_trim_heap(void);

#endif
