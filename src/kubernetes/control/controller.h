#ifndef VIPD_KUBERNETES_CONTROL_CONTROLLER_H
#define VIPD_KUBERNETES_CONTROL_CONTROLLER_H

/* The thread that watches the API server and changes vipd's cluster, while this pod holds the Lease. */

#include "kubernetes/control/leadership.h"
#include "kubernetes/pod/environment.h"

/* Starts the thread, which runs until the process exits. Returns false after logging the error. */
bool controller_start(const struct environment *environment, struct leadership *leadership);

/* Returns the path of the chart's pods, as for api_list(). The caller frees it. */
char *controller_make_pods_path(void);

#endif
