#ifndef VIPD_API_PROBLEMS_DEAD_DISK_H
#define VIPD_API_PROBLEMS_DEAD_DISK_H

/* Advises on a hanging disk without which the cluster can commit nothing. */

#include "api/problems/finding.h"
#include "api/request/call.h"

/* Replaces the effect, the advice and the command in the finding about the disk of `node`, if the cluster
 * waits for that disk, and could go on without that node after a takeover. */
void api_advise_on_dead_disk(const struct api_call *call, int node, struct finding *finding);

#endif
