#ifndef VIPD_KUBERNETES_POD_READINESS_H
#define VIPD_KUBERNETES_POD_READINESS_H

/* The pod's readiness probe. */

/* Returns 0 if the pod is ready. Otherwise it prints the reason, which kubelet puts into an event. */
int readiness_probe(void);

#endif
