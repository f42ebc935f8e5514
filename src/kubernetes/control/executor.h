#ifndef VIPD_KUBERNETES_CONTROL_EXECUTOR_H
#define VIPD_KUBERNETES_CONTROL_EXECUTOR_H

/* Makes the changes of a plan, in the daemon and in the API server. */

#include "kubernetes/client/events.h"
#include "kubernetes/client/source.h"
#include "kubernetes/control/leadership.h"
#include "kubernetes/decide/plan.h"

/* The caller zeroes the struct, and sets its first four members. */
struct executor
{
    struct api *api;
    struct events *events;
    struct leadership *leadership;
    struct source *services;

    struct map refusals;
    struct map unannounced;  /* the uids of the Services that still lack the event AddressAssigned */
    uint64_t n_vip_writes;   /* counts the VIPs that were added, or have got the attributes of their pools */
    struct map pool_digests; /* By address, it has the digest of the pool whose attributes a VIP has got. */
};

enum execution
{
    EXECUTION_COMPLETE,
    EXECUTION_OUT_OF_TIME,
    EXECUTION_INTERRUPTED, /* The daemon or the API server has failed, or the Lease is lost. */
};

/* Fills in `pool_digest` of the cluster's VIPs, and forgets the VIPs that are gone. */
void executor_recall_pools(struct executor *executor, struct cluster *cluster);

/* Makes changes until `deadline_ms`. The plan and its input must not be used afterwards, except to free them.
 */
enum execution executor_run(struct executor *executor, const struct plan_input *input,
                            const struct plan *plan, uint64_t deadline_ms);

/* Forgets what another holder of the Lease may change. */
void executor_clear(struct executor *executor);

#endif
