#ifndef VIPD_DAEMON_TOOLS_RECOVER_H
#define VIPD_DAEMON_TOOLS_RECOVER_H

#include "document/config.h"

/* Runs `vipd --recover`: turns this node's data directory into that of a new cluster in which it is alone,
 * after the majority of the voters is lost for good.
 *
 * `yes` lists all other members, separated by commas. It is the operator's confirmation that each of them is
 * off and will never start with its old data. With NULL the function only explains what it would do.
 *
 * Returns the exit status: 0 after a success, 1 after an error, 2 if the names are wrong, and 3 if the daemon
 * runs, a member answers, or `yes` is missing. */
int recover_run(const struct config *config, const char *yes);

#endif
