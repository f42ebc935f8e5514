#ifndef VIPD_IO_PROCESS_MANAGER_H
#define VIPD_IO_PROCESS_MANAGER_H

#include <stdint.h>

/* What the service manager is told (sd_notify(3)); each does nothing where no service manager asked ($NOTIFY_SOCKET),
 * and never fails in a way that would concern the caller. */

/* Returns whether a service manager has started this process. */
bool manager_is_present(void);

void manager_ready(void);    /* Type=notify: start-up is over */
void manager_stopping(void); /* orderly shutdown has begun */
/* Gives the daemon another 20 seconds, the TimeoutStopSec= of its unit, to finish an orderly shutdown. */
void manager_extend_stop_timeout(void);
/* Reports that no version of vipd can use this data directory again. systemd ignores this, but vipd-kubernetes sets the data aside. */
void manager_report_refused_data(void);
/* Notes that the daemon exits because its node has been removed from the cluster. */
void manager_note_removal(void);
/* Returns `status`, or after a removal the one in $VIPD_REMOVAL_STATUS, which the unit counts as a success. */
int manager_choose_exit_status(int status);

/* Returns the unit's WatchdogSec=, or 0 if it has none. */
uint64_t manager_get_watchdog_timeout_us(void);
/* Replaces that timeout until this process ends. Returns whether the message was sent. */
bool manager_set_watchdog_timeout(uint64_t timeout_us);
/* Makes the timeout begin again. */
void manager_feed_watchdog(void);

/* The service manager keeps a descriptor for the next run of this unit (FileDescriptorStoreMax=), under a name. */
void manager_keep(const char *name, int fd);
void manager_forget(const char *name);
/* What it kept of an earlier run, or -1; the caller's. */
int manager_kept(const char *name);
/* Returns whether it has kept any descriptor. It does so across a restart, but not across a stop. */
bool manager_has_kept_any(void);

#endif
