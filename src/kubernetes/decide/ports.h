#ifndef VIPD_KUBERNETES_DECIDE_PORTS_H
#define VIPD_KUBERNETES_DECIDE_PORTS_H

/* Derives a VIP's attribute `ports` from its Services. */

#include "kubernetes/read/service.h"

/*
 * Returns the ports of these Services as in "80,443,53/udp", which the caller frees. If they are more than a
 * VIP can have, neighbouring ports become ranges, and then the narrowest gaps between ranges are opened.
 */
char *ports_format(const struct kube_service *const *services, size_t n_services);

#endif
