#ifndef VIPD_DAEMON_SERVICES_RESTING_BACKENDS_H
#define VIPD_DAEMON_SERVICES_RESTING_BACKENDS_H

/* Decides whether a maintenance must wait for resting backends (table/service/resting.h), as far as this node
 * sees.
 */

#include "daemon/services/backends.h"

/* Returns one more than the slot of a service that keeps the maintenance waiting, or 0. During the drain,
 * that is a service whose resting backend has connections. After the command, it is one whose resting backend
 * has not passed its check again. */
uint16_t resting_backends_find_awaited_service(const struct context *context,
                                               const struct backends *backends);

#endif
