#ifndef VIPD_DAEMON_CORE_LOG_H
#define VIPD_DAEMON_CORE_LOG_H

/* Writes the messages of the core to the log. The core itself is pure, and only names a message and its
 * values. */

#include "daemon/modules.h"

/* Executes ACT_LOG, and counts the message for the metrics. */
void core_log_write(const struct modules *modules, const struct action *action);

#endif
