#ifndef VIPD_KUBERNETES_DECIDE_PORTS_H
#define VIPD_KUBERNETES_DECIDE_PORTS_H

/*
 * Derives a VIP's attribute `ports` from its Services. The daemon's input filter drops what kube-proxy does
 * not translate at these ports.
 */

#include "kubernetes/decide/planner.h"

/*
 * Returns the ports for an address as in "80,443,53/udp", which the caller frees. Returns NULL if they are
 * unknown, because a Service of the address cannot be read.
 */
char *ports_plan(struct planner *planner, const struct claim *claim);

#endif
