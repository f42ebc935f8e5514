#ifndef VIPD_KUBERNETES_CONTROL_PROXY_PORT_H
#define VIPD_KUBERNETES_CONTROL_PROXY_PORT_H

/* Finds out whether this node has kube-proxy. The daemon runs its check only while a VIP requires it. */

/* Returns whether kube-proxy's health port accepts a connection on this node. */
bool proxy_port_is_open(void);

#endif
