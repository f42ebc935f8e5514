#ifndef VIPD_DAEMON_VIP_UNITS_H
#define VIPD_DAEMON_VIP_UNITS_H

/* Has vipd-units start and stop the systemd units that follow VIPs (docs/design/units.md). */

#include "api/problems/units.h"
#include "daemon/context.h"

struct units;

struct units *units_new(const struct context *context);
void units_free(struct units *units);

/* Closes the connection to vipd-units. Units that still run are stopped when their lease ends. */
void units_close(struct units *units);

/* Decides from the table and the lease which systemd units must run or stop, and sends these orders to
 * vipd-units. Call it after the core has processed events. */
void units_poll(struct units *units);

/* Sets of the checks with CHECK_SCOPE_OWNER. */
struct unit_checks
{
    uint64_t wanted;  /* They test units that are active on this node. */
    uint64_t awaited; /* They have not passed since those units became active. */
};

/* Returns the checks that this node must run for its units. */
struct unit_checks units_get_checks(const struct units *units);

/* Records a run of such a check. The next units_poll() acts on it. */
void units_record_check_run(struct units *units, int check, bool has_succeeded, const char *detail);

/* Lists this node's VIPs whose units are not healthy yet, and not known to fail. Returns whether there are
 * any. */
bool units_list_starts(struct units *units, struct unit_starts *ret);

/* Returns the units' states on this node, for `vipctl doctor`. They are valid until the loop's next
 * iteration. */
struct api_units units_get_states(const struct units *units);

#endif
