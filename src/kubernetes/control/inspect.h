#ifndef VIPD_KUBERNETES_CONTROL_INSPECT_H
#define VIPD_KUBERNETES_CONTROL_INSPECT_H

/* Reads the state of vipd's cluster from the daemon. Each function returns false if the daemon fails. */

#include "kubernetes/decide/cluster.h"

/* Reads the members. `*ret_has_quorum` says whether the leader has confirmed them. */
bool inspect_members(struct cluster *cluster, bool *ret_has_quorum);

/* Reads the addresses and gateways of all members, with a request for each. */
bool inspect_networks(struct cluster *cluster);

/* Reads the VIPs, the balancers and the check of kube-proxy. It needs the members, and a quorum. */
bool inspect_objects(struct cluster *cluster);

/* Reads the setting voters.count. */
bool inspect_voters(unsigned *ret);

/* Reads only the VIPs, as this node knows them. That needs no quorum. */
bool inspect_local_vips(struct cluster *cluster);

#endif
