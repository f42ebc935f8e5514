#ifndef VIPD_KUBERNETES_READ_SECRET_H
#define VIPD_KUBERNETES_READ_SECRET_H

/* The Secret, which lets a new node into the cluster. */

#include "kubernetes/read/pod.h"

#define CLUSTER_KEY_SIZE 65 /* 64 hexadecimal digits and a NUL */

struct cluster_secret
{
    char key[CLUSTER_KEY_SIZE];
    char founder[PUBLIC_KEY_SIZE]; /* the public key of the cluster's first node */
};

/* Reads the data of a Secret. Returns false, and zeroes *ret, if it is incomplete or malformed. */
bool secret_read(const json_t *json, struct cluster_secret *ret);

/* Returns a Secret with that content. With a `version`, it replaces the Secret of that resourceVersion. */
json_t *secret_write(const struct cluster_secret *secret, const char *version);

/* Returns whether `text` has the form of a cluster key. */
bool secret_is_cluster_key(const char *text);

#endif
