#ifndef VIPD_API_CLUSTER_METRICS_H
#define VIPD_API_CLUSTER_METRICS_H

/* Updates the counters of api/counters.h, and lists them for the "metrics" operation. */

#include "api/counters.h"

/* `vipctl status` lists the disks whose syncs take at least this long. */
#define API_SLOW_SYNC_MS 100

struct api_call;
struct value;

/*
 * Adds to `metrics` the VIP moves, node fencings and outages of held VIPs in the cluster's history, starting
 * at event number `first_event`. `self` is this node's index in the node table. Fencings and outages are
 * counted only if `proposed_here` is true, which means that this node proposed the events as the leader.
 */
void api_count_history_events(struct api_metrics *metrics, const struct table *table, uint64_t first_event,
                              int self, bool proposed_here);

/*
 * Returns the counters of the health check with the index `check`. If that index belonged to another check
 * before, the counters are reset first.
 */
struct api_check_counters *api_get_check_counters(struct api_metrics *metrics, const struct table *table,
                                                  int check);

/* Returns an array with the families of this node's own metrics. */
struct value *api_list_metric_families(const struct api_call *call);

#endif
