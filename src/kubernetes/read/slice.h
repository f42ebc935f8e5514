#ifndef VIPD_KUBERNETES_READ_SLICE_H
#define VIPD_KUBERNETES_READ_SLICE_H

/* An EndpointSlice, reduced to the Nodes on which a Service has pods that can serve. */

#include "kubernetes/read/object.h"

struct slice_node
{
    char *name;
    bool is_ready; /* Otherwise its pods are terminating, but still serve. */
};

struct kube_slice
{
    struct object object;
    char *service; /* the Service's name, or NULL if the slice has no Service or no IP addresses */
    int family;
    bool has_endpoints; /* It counts those that do not serve, too. */
    struct slice_node *nodes;
    size_t n_nodes;
};

extern const struct object_kind KUBE_SLICE;

#endif
