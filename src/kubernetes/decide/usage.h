#ifndef VIPD_KUBERNETES_DECIDE_USAGE_H
#define VIPD_KUBERNETES_DECIDE_USAGE_H

/* Counts the used addresses of the pools, and writes them as Prometheus metrics. */

#include "kubernetes/decide/planner.h"

/* This is the last step of a plan, which fills in its `pool_usage`. */
void usage_count(struct planner *planner);

/* Returns the metrics of a plan in Prometheus' text format. The caller frees them. */
char *usage_format_metrics(const struct pools *pools, const struct plan *plan);

#endif
