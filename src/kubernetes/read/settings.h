#ifndef VIPD_KUBERNETES_READ_SETTINGS_H
#define VIPD_KUBERNETES_READ_SETTINGS_H

/* The chart's ConfigMap, which has the values that may change without a restart. */

#include "kubernetes/read/object.h"

struct kube_settings
{
    struct object object;
    char *pools;    /* JSON, see pools.h */
    char *document; /* a cluster document, or "" */
    bool document_sets_voters;
    bool prunes; /* What the document omits is deleted or reset. */
    bool is_class_only;
    bool has_kube_proxy;
};

extern const struct object_kind KUBE_SETTINGS;

#endif
