#ifndef VIPD_KUBERNETES_READ_NODE_H
#define VIPD_KUBERNETES_READ_NODE_H

/* A Node of Kubernetes, as far as it decides where addresses go. */

#include "kubernetes/read/object.h"

struct kube_node
{
    struct object object;
    uint64_t *labels; /* the result of object_digest_label() for each */
    size_t n_labels;
    bool lacks_network; /* It has the condition NetworkUnavailable. */
    bool is_excluded;   /* It is cordoned, or has the label that excludes it from load balancers. */
};

extern const struct object_kind KUBE_NODE;

/* Returns whether the Node has all labels of `selector`, which is a map of strings. */
bool node_matches_selector(const struct kube_node *node, const json_t *selector);

#endif
