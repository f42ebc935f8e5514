#ifndef VIPD_KUBERNETES_DECIDE_TAKEOVER_H
#define VIPD_KUBERNETES_DECIDE_TAKEOVER_H

/* The pure function that decides whether the Lease's holder may end the loss of vipd's quorum
 * (docs/design/kubernetes.md#a-lost-quorum). */

#include "kubernetes/decide/cluster.h"
#include "kubernetes/read/pools.h"

struct takeover_input
{
    const struct cluster *cluster; /* as this node knows it */
    const struct kube_pod *const *pods;
    size_t n_pods;
    bool uses_host_daemon;
    bool is_recorded_as_stateless; /* The last controller with a quorum had no exclusive VIP or pool. */
};

enum takeover_verdict
{
    TAKEOVER_NEEDLESS,    /* No member is silent. */
    TAKEOVER_UNSAFE,      /* Only an administrator can know that the silent members are off. */
    TAKEOVER_CONFIRMED,   /* Each silent member has lost its disk, so none can run. */
    TAKEOVER_UNCONFIRMED, /* The silent members may run, but no VIP would suffer from two holders. */
};

enum takeover_verdict takeover_decide(const struct takeover_input *input);

/* Returns whether any VIP or pool is exclusive. `pools` may be NULL. */
bool takeover_has_exclusive_vips(const struct cluster *cluster, const struct pools *pools);

#endif
