#ifndef VIPD_DAEMON_DAEMON_H
#define VIPD_DAEMON_DAEMON_H

/* One running node, from its start to its end. */

#include "document/config.h"

/* Runs the node until a signal or an error stops it. Returns the exit status. */
int daemon_run(const struct config *config, const char *config_path);

#endif
