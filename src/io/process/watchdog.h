#ifndef VIPD_IO_PROCESS_WATCHDOG_H
#define VIPD_IO_PROCESS_WATCHDOG_H

/*
 * Tells systemd that the process does not hang (WatchdogSec=, docs/design/process.md). A thread sends the
 * notifications, as long as the event loop makes progress or any thread waits for a disk or the kernel.
 */

#include "base/base.h"

/* The event loop must call watchdog_record_progress() this often. */
#define WATCHDOG_PROGRESS_INTERVAL_MS 500

struct watchdog;

/*
 * Starts the thread, which has the caller's priority. Stores NULL in `ret` if systemd expects no
 * notifications. Returns 0 or -errno.
 */
[[nodiscard]] int watchdog_start(struct watchdog **ret);

/* Ends the thread, and frees the watchdog, which may be NULL. */
void watchdog_stop(struct watchdog *watchdog);

/*
 * Records that the event loop runs. `is_irreplaceable` means that a new process could not continue the work
 * of this one, so systemd is asked to wait much longer for it. The function does not block.
 */
void watchdog_record_progress(struct watchdog *watchdog, bool is_irreplaceable);

#endif
