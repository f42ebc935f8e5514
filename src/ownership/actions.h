#ifndef VIPD_OWNERSHIP_ACTIONS_H
#define VIPD_OWNERSHIP_ACTIONS_H

/* Builds the list of actions that the core returns for one event. */

#include "ownership/core.h"

struct action *core_act(struct actions *actions, enum action_type type, uint64_t to);
void core_log(struct actions *actions, enum log_id id, int node, int vip, uint64_t value);
void core_deadline(struct actions *actions, time_ns at);
void core_deadline_with_slack(struct actions *actions, time_ns at, time_ns slack);

#endif
