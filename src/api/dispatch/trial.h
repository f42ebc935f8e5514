#ifndef VIPD_API_DISPATCH_TRIAL_H
#define VIPD_API_DISPATCH_TRIAL_H

/* Dry runs of commands on a copy of the cluster's state. */

#include "api/request/call.h"

/*
 * Assigns owners to the new VIPs of a COMMAND_VIP_ADD, so that no second Raft log entry is needed to place
 * them. If placing them would also move existing VIPs, the leader's next run of the planner chooses the
 * owners instead.
 */
void api_choose_owners_of_new_vips(const struct api_call *call, struct command *command);

#endif
