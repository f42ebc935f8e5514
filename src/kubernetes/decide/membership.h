#ifndef VIPD_KUBERNETES_DECIDE_MEMBERSHIP_H
#define VIPD_KUBERNETES_DECIDE_MEMBERSHIP_H

/* The pure function that turns the chart's pods and `node list` into changes of the membership. */

#include "kubernetes/decide/cluster.h"

#define MEMBERSHIP_PODLESS_MS 60000
#define MEMBERSHIP_VOTERS 5

struct membership_input
{
    const struct kube_pod *const *pods;
    size_t n_pods;
    const struct cluster *cluster;
    const char *founder; /* identifies this cluster */
    unsigned n_voters;   /* the setting voters.count */
    bool document_sets_voters;
};

enum membership_verb
{
    MEMBERSHIP_ADD,
    MEMBERSHIP_REMOVE,
    MEMBERSHIP_SET_ADDRESS,
    MEMBERSHIP_RAISE_VOTERS,
};

struct membership_change
{
    enum membership_verb verb;
    char name[NAME_SIZE];
    const struct kube_pod *pod; /* NULL if the member has none */
};

struct membership_plan
{
    struct membership_change changes[2 * NODES_MAX + 1];
    size_t n_changes;
    size_t n_idle_pods; /* They find no room in the cluster. */
};

void membership_plan(const struct membership_input *input, struct membership_plan *ret);

/* Returns whether the Node of some pod is not yet a running member, although the cluster has room. */
bool membership_awaits_pods(const struct kube_pod *const *pods, size_t n_pods, const struct cluster *cluster);

/* Returns whether a member's pod, which may be NULL, reports another key than the member has. */
bool membership_has_other_key(const struct member *member, const struct kube_pod *pod);

/* Returns the pod that speaks for a member's Node, or NULL. A Node has two pods during an update. */
const struct kube_pod *membership_find_pod(const struct kube_pod *const *pods, size_t n_pods,
                                           const char *member);

#endif
