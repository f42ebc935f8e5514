#ifndef VIPD_IO_RESIDENT_H
#define VIPD_IO_RESIDENT_H

/* Keeps the program and its libraries in memory. Under memory pressure the kernel drops pages of files even on a host
 * without swap, and a loop that waits until they are read again misses its heartbeats. */

#include "base/base.h"

/* Locks the code and the static data of the program and of all libraries that are loaded. The program's own code is read
 * at once, because a failover runs code that has never run before. All other pages are locked when they are first used.
 *
 * Returns 0, or the -errno of the first segment that could not be locked; the other segments are locked all the same.
 * Beyond RLIMIT_MEMLOCK it needs CAP_IPC_LOCK, so it is called before privileges are dropped. Later allocations are not
 * locked, and cannot fail because of that limit. */
NODISCARD int resident_lock_program(void);

#endif
