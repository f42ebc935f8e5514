#ifndef VIPD_DAEMON_PROGRAMS_BLOCKED_UNITS_H
#define VIPD_DAEMON_PROGRAMS_BLOCKED_UNITS_H

/* Reports the VIPs whose units this node could not start, so that no planned move has to find that out. */

#include "daemon/own_report.h"
#include "daemon/programs/units.h"

/* Updates the node's report from the states of its units. Call it after units_poll(). */
void blocked_units_update_report(const struct context *context, const struct units *units,
                                 struct own_report *own);

#endif
