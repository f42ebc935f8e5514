#ifndef VIPD_KUBERNETES_POD_SUPERVISOR_H
#define VIPD_KUBERNETES_POD_SUPERVISOR_H

/* Process 1 of a pod. It restarts the daemon and the controller, so that neither dies with the other. */

/* Runs until SIGTERM. Returns the exit status. */
int supervisor_run(void);

#endif
