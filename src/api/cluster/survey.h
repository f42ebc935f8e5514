#ifndef VIPD_API_CLUSTER_SURVEY_H
#define VIPD_API_CLUSTER_SURVEY_H

/* Reports the N-1 analysis: whether the cluster would survive the loss of any single node. */

#include "api/request/call.h"

/*
 * Adds the keys `survives` and `losses` to `result`. `survives` says whether the cluster would survive the
 * failure of any one node, and is nil while the analysis is incomplete or stale. `losses` has a row for each
 * node whose failure would cost the quorum or leave VIPs without an owner.
 */
void api_put_node_loss_analysis(const struct api_call *call, struct value *result);

#endif
