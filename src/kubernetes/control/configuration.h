#ifndef VIPD_KUBERNETES_CONTROL_CONFIGURATION_H
#define VIPD_KUBERNETES_CONTROL_CONFIGURATION_H

/* Follows the chart's ConfigMap: it keeps the pools, and applies the cluster document when that changes. */

#include "kubernetes/client/events.h"
#include "kubernetes/control/leadership.h"
#include "kubernetes/read/pools.h"
#include "kubernetes/read/settings.h"

/* A zeroed struct has no pools. */
struct configuration
{
    struct pools pools;
    uint64_t pools_digest;
    uint64_t pools_retry_ms;
    uint64_t refused_document; /* its digest, or 0 */
    uint64_t document_retry_ms;
    char *document_error;
};

/* Returns false if the daemon has failed, so that the pools may be outdated. */
bool configuration_update(struct configuration *configuration, const struct kube_settings *settings,
                          struct leadership *leadership, struct events *events);

#endif
