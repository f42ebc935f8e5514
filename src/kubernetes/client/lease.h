#ifndef VIPD_KUBERNETES_CLIENT_LEASE_H
#define VIPD_KUBERNETES_CLIENT_LEASE_H

/*
 * The Lease, whose holder is the one controller that acts. The holder's annotations on it tell the other pods
 * what they cannot ask a daemon for before they are members.
 */

#include "kubernetes/client/api.h"

#define LEASE_DURATION_S 15
#define LEASE_RENEWAL_MS 2000
/* The holder stops acting this long after it began its last successful renewal. */
#define LEASE_ACTING_MS 10000

#define LEASE_ANNOTATION_FOUNDER "vipd/founder"
#define LEASE_ANNOTATION_MEMBERS "vipd/members"
#define LEASE_ANNOTATION_DOCUMENT "vipd/applied-cluster"
#define LEASE_ANNOTATION_ONLY_STATELESS "vipd/only-stateless"
#define LEASE_ANNOTATION_TAKEOVER "vipd/unconfirmed-takeover"

/* The caller zeroes the struct, and sets `api` and `identity`. */
struct lease
{
    struct api *api;
    const char *identity;
    json_t *object;      /* as last read or written, or NULL if there is none */
    uint64_t changed_ms; /* when this process first saw its present holder and time of renewal */
    bool has_seen_renewal;
    bool is_version_current; /* The last request was a successful write. */
};

enum lease_outcome
{
    LEASE_HELD,
    LEASE_NOT_HELD,
    LEASE_UNKNOWN, /* The API server has failed. */
};

/* Reads the Lease. With `annotations`, it then renews the Lease, or acquires it if it is free. */
enum lease_outcome lease_update(struct lease *lease, json_t *annotations);

/* Gives the Lease up, if this pod holds it, so that another need not wait for its end. */
void lease_release(struct lease *lease);

/* Returns an annotation of the Lease, or "". */
const char *lease_get_annotation(const struct lease *lease, const char *name);

/* Returns whether the Lease has no holder, or has expired. */
bool lease_is_free(const struct lease *lease);

/* Returns whether another pod has been seen to renew the Lease, and that renewal still counts. */
bool lease_is_renewed_by_other(const struct lease *lease);

#endif
