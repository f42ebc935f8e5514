#ifndef VIPD_KUBERNETES_DECIDE_PORTS_H
#define VIPD_KUBERNETES_DECIDE_PORTS_H

/*
 * Derives a VIP's attribute `ports` from its Services. An open port without a rule of kube-proxy leads to the
 * node's own servers, so no such port is opened. One that is open already may be in use, and can stay open.
 */

#include "kubernetes/decide/planner.h"

/*
 * Returns the ports for an address as in "80,443,53/udp", which the caller frees, and warns its Services of
 * any difference from their own ports. Returns NULL if they are unknown, or if no port may be open, which a
 * VIP cannot express.
 */
char *ports_plan(struct planner *planner, const struct claim *claim);

#endif
