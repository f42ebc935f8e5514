#ifndef VIPD_IO_RESIDENT_H
#define VIPD_IO_RESIDENT_H

/* Keeps the daemon in memory. Under memory pressure the kernel drops pages of files even on a host
 * without swap, and a loop that waits until they are read again misses its heartbeats. */

#include "base/base.h"

/* Locks the code and the static data of the program and of all libraries that are loaded. The program's own
 * code is read at once, because a failover runs code that has never run before. All other pages are locked
 * when they are first used.
 *
 * Returns 0, or the -errno of the first segment that could not be locked; the other segments are locked all
 * the same. Beyond RLIMIT_MEMLOCK it needs CAP_IPC_LOCK, so it is called before privileges are dropped. The
 * heap and the stacks are locked, too, if the process has no such limit or may lift it. */
NODISCARD int resident_lock_program(void);

/* Returns whole pages to the kernel, also if they are locked. They read as zeros afterwards. */
void resident_discard_pages(void *pages, size_t size);

/* Returns the free memory of the heap to the kernel, also if it is locked. */
void resident_trim_heap(void);

#endif
