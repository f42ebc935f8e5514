#ifndef VIPD_OWNERSHIP_BEAT_BEAT_PRIVATE_H
#define VIPD_OWNERSHIP_BEAT_BEAT_PRIVATE_H

/* Sending and receiving heartbeats. Only ownership/ uses these functions. */

#include "ownership/leader/leader_private.h"

/* ---------------------------------------------------------------- beat.c */

void beat_step(struct core *core, time_ns now, struct actions *actions);

/* ---------------------------------------------------------------- receive.c */

void beat_receive(struct core *core, const struct heartbeat *heartbeat, time_ns now, struct actions *actions);

#endif
