#ifndef VIPD_KUBERNETES_CLIENT_EVENTS_H
#define VIPD_KUBERNETES_CLIENT_EVENTS_H

/* Posts events, and remembers the Warnings so that a lasting fault is not reported in every pass. */

#include "kubernetes/client/api.h"

/* The caller zeroes the struct, and sets `api` and `node`. */
struct events
{
    struct api *api;
    const char *node;
    struct map warnings;
    uint64_t pass;
};

/* Each returns false if the API server has failed. */
bool events_post_normal(struct events *events, const struct object *object, const char *reason,
                        const char *message);
/* This Normal event reports a lasting state, and is repeated as rarely as a Warning. */
bool events_post_state(struct events *events, const struct object *object, const char *reason,
                       uint64_t digest, const char *message);
bool events_post_warning(struct events *events, const struct object *object, const char *reason,
                         uint64_t digest, const char *message);

/* Forgets the Warnings that have not been repeated for some passes, so that their return is reported. */
void events_end_pass(struct events *events);

#endif
