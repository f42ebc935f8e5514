#ifndef VIPD_OWNERSHIP_CORE_PRIVATE_H
#define VIPD_OWNERSHIP_CORE_PRIVATE_H

/* All internal functions of the core, for the files that connect its folders. */

#include "ownership/beat/beat_private.h"
#include "ownership/view/view_private.h"

/* Requests ACT_EXIT once a daemon that is shutting down has nothing left to give away. */
void shutdown_step(struct core *core, time_ns now, struct actions *actions);

#endif
