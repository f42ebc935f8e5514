#ifndef VIPD_IO_CHECK_UNIT_H
#define VIPD_IO_CHECK_UNIT_H

/* The health check that tests whether a systemd unit is active. It needs no privileges. */

#include "io/check/result.h"
#include "io/process/child.h"

/* Prints the state of the unit, and returns an exit status. It blocks, so it runs in a process of its own. */
int unit_check_query(const char *unit);

/* Converts the end of that process to the check's result. */
struct check_result unit_check_make_result(const struct child_result *child);

#endif
