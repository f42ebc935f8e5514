#ifndef VIPD_KUBERNETES_POD_IDENTITY_H
#define VIPD_KUBERNETES_POD_IDENTITY_H

/* What the host's directory says about this node: its public key, and the cluster that it belongs to. */

#include "kubernetes/read/secret.h"
#include "table/limits.h"

#define JOIN_ENDPOINTS_MAX 16 /* as many as the key `join` can have */

/* A node gets this once, before its daemon first starts. It is valid only for that one data directory. */
struct enrolment
{
    struct cluster_secret cluster;
    char member[NAME_SIZE];
    struct endpoint join[JOIN_ENDPOINTS_MAX]; /* The founder has none. */
    size_t n_join;
};

struct identity
{
    char public_key[PUBLIC_KEY_SIZE]; /* "" until the supervisor has found it out */
    bool has_database;
    bool is_enrolled;
    struct enrolment enrolment;
};

void identity_read(struct identity *ret);

/* Stores an enrolment for the data directory with that public key. Returns false after logging the error. */
bool identity_enrol(const char *public_key, const struct enrolment *enrolment);

/* Renames the data directory, so that the node becomes a new one. Returns false after logging the error. */
bool identity_set_data_aside(void);

#endif
