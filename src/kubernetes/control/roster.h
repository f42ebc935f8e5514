#ifndef VIPD_KUBERNETES_CONTROL_ROSTER_H
#define VIPD_KUBERNETES_CONTROL_ROSTER_H

/* The list of members in the Lease, from which a new node learns that it is added, and whom it can ask. */

#include "kubernetes/decide/cluster.h"
#include "kubernetes/pod/identity.h"

/* Returns the text for the Lease, which the caller frees. It has the running members first. */
char *roster_format(const struct cluster *cluster);

struct roster
{
    size_t n_members;
    bool has_own_key;
    struct endpoint others[JOIN_ENDPOINTS_MAX];
    size_t n_others;
};

void roster_parse(const char *text, const char *public_key, struct roster *ret);

#endif
