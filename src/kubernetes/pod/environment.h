#ifndef VIPD_KUBERNETES_POD_ENVIRONMENT_H
#define VIPD_KUBERNETES_POD_ENVIRONMENT_H

/* What the chart tells a pod in its environment variables. */

#include "kubernetes/decide/cluster.h"

struct environment
{
    const char *pod;
    const char *node;
    char member[NAME_SIZE]; /* the Node's name in vipd */
    struct addr address;    /* the Node's address when the container started */
    const char *node_keys;  /* further keys of the node configuration file, as YAML */
    uint16_t metrics_port;  /* 0 if the pod serves no metrics */
    bool uses_host_daemon;
};

/* Returns false after logging what is missing. */
bool environment_read(struct environment *ret);

#endif
