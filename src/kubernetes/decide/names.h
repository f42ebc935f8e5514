#ifndef VIPD_KUBERNETES_DECIDE_NAMES_H
#define VIPD_KUBERNETES_DECIDE_NAMES_H

/* Turns the names of Kubernetes, which can be long, into names of vipd. */

#include "kubernetes/read/service.h"
#include "table/limits.h"

/* Writes candidate number `attempt` for `wanted`. It ends in a hash, unless it is the first and fits. */
void names_make_candidate(const char *wanted, unsigned attempt, char ret[NAME_SIZE]);

/* Writes candidate number `attempt` for the name of a Service's VIP. */
void names_make_vip_name(const struct kube_service *service, int family, unsigned attempt,
                         char ret[NAME_SIZE]);

/* Writes the name under which a Node is a member. */
void names_make_member_name(const char *node, char ret[NAME_SIZE]);

#endif
