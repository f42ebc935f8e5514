#ifndef VIPD_API_REQUEST_TRIAL_H
#define VIPD_API_REQUEST_TRIAL_H

/* Dry runs of commands on a copy of the table. */

#include "api/request/call.h"

/* Assigns owners to the new VIPs of a COMMAND_VIP_ADD, which saves a second log entry for their first moves.
 * Leaves the choice to the leader's next planning step if the planner would also move other VIPs. */
void api_choose_owners(const struct api_call *call, struct command *command);

#endif
