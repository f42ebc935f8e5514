#ifndef VIPD_OWNERSHIP_STANDING_STANDING_PRIVATE_H
#define VIPD_OWNERSHIP_STANDING_STANDING_PRIVATE_H

/* The states of nodes and VIPs, by which the leader decides. Only ownership/ uses these functions. */

#include "ownership/holder/holder_private.h"
#include "ownership/standing/standing.h"

/* ---------------------------------------------------------------- state.c */

/* Returns whether the VIP's owner has it, as far as this node knows. */
bool state_held(const struct core *core, int vip, time_ns now);

#endif
