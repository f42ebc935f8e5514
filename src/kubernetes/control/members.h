#ifndef VIPD_KUBERNETES_CONTROL_MEMBERS_H
#define VIPD_KUBERNETES_CONTROL_MEMBERS_H

/* Makes the changes of the membership that decide/membership.h calls for. */

#include "kubernetes/decide/membership.h"
#include "kubernetes/support/map.h"

/* Sets `podless_ms` of the members. `since` remembers by name when each was first seen without a pod. */
void members_track_pods(struct map *since, struct cluster *cluster, const struct kube_pod *const *pods,
                        size_t n_pods);

/* Makes one change, unless `refusals` says that it is too early to repeat it. Returns whether it is made. */
bool members_change(const struct membership_change *change, struct map *refusals);

#endif
