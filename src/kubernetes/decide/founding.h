#ifndef VIPD_KUBERNETES_DECIDE_FOUNDING_H
#define VIPD_KUBERNETES_DECIDE_FOUNDING_H

/* The pure function by which a pod founds a cluster, joins one, or repairs the Secret. */

#include "kubernetes/read/secret.h"

/* Without a Secret, a pod waits this long for the pods that have not reported their disks. */
#define FOUNDING_SILENCE_MS 30000
/* It waits this long in any case, because the DaemonSet does not create all pods at once. */
#define FOUNDING_SETTLE_MS 3000

struct founding_input
{
    const char *public_key;
    const struct cluster_secret *own; /* of the cluster that this node belongs to, or NULL */

    bool has_secret;
    struct cluster_secret secret; /* zeroed if the Secret is absent or malformed */

    /* The pods are listed after the Secret is read, so a founder's annotations are among them. */
    const struct kube_pod *const *pods;
    size_t n_pods;
    uint64_t dataless_ms; /* how long no pod has reported data, while the API server was answering */

    const char *lease_founder; /* identifies the cluster of the Lease's last holder, or is "" */
    bool is_lease_renewed;     /* That holder has been seen to renew it. */
    bool is_lease_holder;
    bool is_added; /* The Lease lists this node's key among the members. */
};

enum founding_step
{
    FOUNDING_DONE,
    FOUNDING_AWAIT_MEMBERS,  /* A cluster exists, which has yet to add this node. */
    FOUNDING_AWAIT_PODS,     /* Some pods have not reported their disks. */
    FOUNDING_AWAIT_FOUNDER,  /* Another pod is founding the cluster. */
    FOUNDING_AWAIT_OTHER,    /* The Secret names another cluster, which has pods but no controller. */
    FOUNDING_WRITE_SECRET,   /* Write a new Secret, with this node as the founder. */
    FOUNDING_RESTORE_SECRET, /* Write the Secret of this node's cluster. */
    FOUNDING_FOUND,
    FOUNDING_JOIN,
    FOUNDING_LEAVE, /* Set the data aside, because another cluster serves the Services. */
};

enum founding_step founding_decide(const struct founding_input *input);

/* Returns whether the decision depends on the pods. Otherwise the caller need not list them. */
bool founding_needs_pods(const struct founding_input *input);

bool founding_has_any_pod_data(const struct kube_pod *const *pods, size_t n_pods);

#endif
