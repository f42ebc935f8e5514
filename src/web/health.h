#ifndef VIPD_WEB_HEALTH_H
#define VIPD_WEB_HEALTH_H

/* The endpoint /healthz, which monitors and load balancers poll. */

#include "cli/cli.h"

#define HEALTH_COMMAND "health" /* the command name in the route of /healthz; vipctl has no such command */

/* Prints one line to cli->out: "ok", or the reason why this node is unhealthy. Returns 0 if the node is
 * healthy, and VIPD_FAILED otherwise. Runs on the command thread. */
int health_print_summary(struct cli *cli);

#endif
