#ifndef VIPD_KUBERNETES_DECIDE_ROLLOUT_H
#define VIPD_KUBERNETES_DECIDE_ROLLOUT_H

/* Finds the old pod whose port blocks its successor (docs/design/kubernetes.md#updates). */

#include "kubernetes/read/pod.h"

/* Returns the pod that may be deleted now, or NULL. There is none while another Node lacks a ready pod, so a
 * successor that cannot start costs one Node only. */
const struct kube_pod *rollout_find_blocking_pod(const struct kube_pod *const *pods, size_t n_pods);

#endif
