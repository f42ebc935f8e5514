#ifndef VIPD_DAEMON_CORE_LOG_H
#define VIPD_DAEMON_CORE_LOG_H

/*
 * Writes the log messages of the ownership state machine. That state machine does no I/O, and only returns a
 * message's id and values.
 */

#include "daemon/modules.h"

/* Executes ACT_LOG, and counts the message for the metrics. */
void core_log_write(const struct modules *modules, const struct action *action);

#endif
