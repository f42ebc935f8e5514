#ifndef VIPD_UNITS_PEER_H
#define VIPD_UNITS_PEER_H

/* Distinguishes the daemon from the other processes of its user (docs/design/units.md). */

#include "base/base.h"

/* Returns whether the process that made the connection `fd` is still running, and is the daemon. */
bool peer_is_daemon(int fd);

#endif
