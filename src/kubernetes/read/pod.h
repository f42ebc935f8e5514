#ifndef VIPD_KUBERNETES_READ_POD_H
#define VIPD_KUBERNETES_READ_POD_H

/* A pod of the chart, with what it reports in its annotations. */

#include "kubernetes/read/object.h"

#define POD_ANNOTATION_PUBLIC_KEY "vipd/public-key"
#define POD_ANNOTATION_HAS_DATA "vipd/has-data"
#define POD_ANNOTATION_FOUNDER "vipd/founder"

#define PUBLIC_KEY_SIZE 67 /* 66 hexadecimal digits and a NUL */

struct kube_pod
{
    struct object object;
    char *node;                /* "" until the pod is scheduled */
    char *awaited_node;        /* the Node for which the DaemonSet has created the pod, or "" */
    struct endpoint host_port; /* the declared port of the metrics, or zeros */
    bool is_ready;
    struct addr address;               /* the Node's primary address; the family is 0 until it is known */
    struct addr addresses[FAMILIES_N]; /* the Node's address of each family */
    char public_key[PUBLIC_KEY_SIZE];  /* "" while the pod is silent */
    bool has_data;
    char founder[PUBLIC_KEY_SIZE]; /* identifies the cluster to which the data belongs, or is "" */
};

extern const struct object_kind KUBE_POD;

/* Returns whether `text` has the form in which `vipd --credential` prints a public key. */
bool pod_is_public_key(const char *text);

#endif
