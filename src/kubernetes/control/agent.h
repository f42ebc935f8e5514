#ifndef VIPD_KUBERNETES_CONTROL_AGENT_H
#define VIPD_KUBERNETES_CONTROL_AGENT_H

/*
 * The main thread of `vipd-kubernetes control`, which runs in every pod. It reports the node, enrols it, and
 * competes for the Lease. The controller has its own thread, so that no long list delays a renewal.
 */

/* Runs until SIGTERM. Returns the exit status. */
int agent_run(void);

#endif
