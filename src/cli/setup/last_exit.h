#ifndef VIPD_CLI_SETUP_LAST_EXIT_H
#define VIPD_CLI_SETUP_LAST_EXIT_H

/* Finds out from systemd and the journal why this host's vipd does not run. */

#include "cli/cli.h"

/* If no daemon listens and vipd.service has failed, prints the reason as an error and returns an exit code.
 * Otherwise it prints nothing, and returns 0. */
int last_exit_report_failure(struct cli *cli);

#endif
