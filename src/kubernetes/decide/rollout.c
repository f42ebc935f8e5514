/* Compares the ports of the chart's pods. See rollout.h. */

#include "kubernetes/decide/rollout.h"

/* Returns the pod on the successor's Node that has declared the same port, or NULL. */
static const struct kube_pod *find_pod_with_same_port(const struct kube_pod *const *pods, size_t n_pods,
                                                      const struct kube_pod *successor)
{
    if (successor->node[0] != '\0' || successor->host_port.port == 0 || successor->object.is_deleting) {
        return NULL;
    }
    for (size_t i = 0; i < n_pods; i++) {
        if (pods[i]->node[0] != '\0' && streq(pods[i]->node, successor->awaited_node) &&
            endpoint_equal(&pods[i]->host_port, &successor->host_port)) {
            return pods[i];
        }
    }
    return NULL;
}

const struct kube_pod *rollout_find_blocking_pod(const struct kube_pod *const *pods, size_t n_pods)
{
    const struct kube_pod *first = NULL;

    for (size_t i = 0; i < n_pods; i++) {
        if (pods[i]->is_ready && !pods[i]->object.is_deleting) {
            continue;
        }
        const struct kube_pod *blocking = find_pod_with_same_port(pods, n_pods, pods[i]);
        if (blocking == NULL) {
            return NULL;
        }
        if (first == NULL || object_compare_age(&blocking->object, &first->object) < 0) {
            first = blocking;
        }
    }
    return first;
}
