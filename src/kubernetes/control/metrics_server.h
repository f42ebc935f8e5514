#ifndef VIPD_KUBERNETES_CONTROL_METRICS_SERVER_H
#define VIPD_KUBERNETES_CONTROL_METRICS_SERVER_H

/* Serves the output of `vipctl metrics` and the controller's own metrics at /metrics, and nothing else. */

#include "kubernetes/control/leadership.h"

/* Starts the server in the background, where it waits until the port is free. Returns false after logging an
 * error. */
bool metrics_server_start(const struct endpoint *endpoint, struct leadership *leadership);

#endif
