#ifndef VIPD_KUBERNETES_CONTROL_REPORT_H
#define VIPD_KUBERNETES_CONTROL_REPORT_H

/* Publishes what this pod knows about its node, as annotations and events on the pod. */

#include "kubernetes/client/events.h"
#include "kubernetes/pod/environment.h"
#include "kubernetes/pod/identity.h"

/* The caller zeroes the struct, and sets its first two members. */
struct reporter
{
    struct api *api;
    const struct environment *environment;

    struct events events;
    json_t *published; /* the last patch that was attempted */
    uint64_t next_patch_ms;
};

/* Patches the pod when the identity has changed, and from time to time. */
void reporter_advance(struct reporter *reporter, const struct identity *identity);

#endif
