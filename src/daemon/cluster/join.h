#ifndef VIPD_DAEMON_CLUSTER_JOIN_H
#define VIPD_DAEMON_CLUSTER_JOIN_H

/*
 * At the first start of a node that was added to a cluster, requests the node's id from the members that are
 * listed under `join` in its configuration file.
 */

#include "daemon/cluster/admission.h"
#include "daemon/cluster/credentials.h"
#include "daemon/cluster/keys.h"
#include "daemon/cluster/members.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"

struct join;

struct join_ops
{
    /* A member has sent this node's id, and the id has been saved in the store. */
    void (*joined)(void *ud, uint64_t id);
    /* The connections that were used for joining are closed, so the daemon's start-up can continue. */
    void (*finished)(void *ud);
};

struct join_deps
{
    struct storage *storage;
    struct credentials *credentials;
    struct members *members;
    const struct keys *keys;
    struct admission *admission;
};

struct join *join_new(const struct context *context, const struct join_deps *deps, const struct join_ops *ops,
                      void *ud);
void join_free(struct join *join);

/* Starts to request this node's id from the members. Returns 0, or a negative errno that has been logged. */
[[nodiscard]] int join_begin(struct join *join);

#endif
