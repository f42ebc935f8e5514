#ifndef VIPD_IO_PROCESS_FD_STORE_H
#define VIPD_IO_PROCESS_FD_STORE_H

/*
 * Keeps descriptors for the next daemon process. The service manager does that if there is one, and otherwise
 * the helper program vipd-fdstore (docs/design/process.md). Only the main thread may call these functions.
 */

#include "base/base.h"

/* Receives the descriptors that the helper of the previous daemon holds, if there is such a helper. */
void fd_store_inherit(void);

/* Returns the inherited descriptor with that name, which the caller owns, or -1. Call it before
 * fd_store_open(). */
int fd_store_get_inherited(const char *name);

/*
 * Starts the helper if `is_needed`, unless a service manager runs the daemon or the helper would end with the
 * daemon. A failure is logged.
 */
void fd_store_open(bool is_needed);

/* Ends the helper, because no later daemon needs its descriptors. Without this call it outlives the daemon
 * by a few seconds. */
void fd_store_end_helper(void);

/* Replaces the helper if it has died. Returns whether the next process will get the descriptors. */
bool fd_store_prepare_restart(void);

/* Stores a copy of `fd` under a name, in the place of an earlier one. If `fd` is -1, it only deletes that. */
void fd_store_set(const char *name, int fd);

#endif
