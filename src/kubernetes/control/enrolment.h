#ifndef VIPD_KUBERNETES_CONTROL_ENROLMENT_H
#define VIPD_KUBERNETES_CONTROL_ENROLMENT_H

/* Reads what decide/founding.h needs from the API server, and takes the step that it calls for. */

#include "kubernetes/client/lease.h"
#include "kubernetes/pod/environment.h"
#include "kubernetes/pod/identity.h"

/* The caller zeroes the struct, and sets its first three members. */
struct enroller
{
    struct api *api;
    const struct environment *environment;
    const struct lease *lease;

    bool is_in_named_cluster;   /* The node belongs to the cluster that the Secret names. */
    uint64_t dataless_since_ms; /* 0 unless the last list of pods has shown no data */
};

void enroller_advance(struct enroller *enroller, const struct identity *identity, bool is_lease_holder);

#endif
