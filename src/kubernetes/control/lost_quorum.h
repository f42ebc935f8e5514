#ifndef VIPD_KUBERNETES_CONTROL_LOST_QUORUM_H
#define VIPD_KUBERNETES_CONTROL_LOST_QUORUM_H

/* What the controller does about a lost quorum (docs/design/kubernetes.md#a-lost-quorum). */

#include "kubernetes/client/events.h"
#include "kubernetes/control/leadership.h"
#include "kubernetes/decide/plan.h"

/* Has the Lease record what a pod without a quorum must know. Call it in each pass that has a quorum.
 * Returns false while the Lease denies an exclusive VIP or pool, so that the pass must wait. */
bool lost_quorum_record_facts(struct leadership *leadership, const struct cluster *cluster,
                              const struct pools *pools);

/* Takes over from the silent members if that is safe, and else gives each Service a Warning. `input` needs
 * only the Services, the pods, `is_class_only` and the cluster as this node knows it. */
void lost_quorum_handle(struct leadership *leadership, struct events *events, const struct plan_input *input,
                        bool uses_host_daemon);

#endif
