#ifndef VIPD_DAEMON_CLUSTER_JOIN_H
#define VIPD_DAEMON_CLUSTER_JOIN_H

/* Asks the members in the node's `join` for this node's id, at the first start of an added node. */

#include "daemon/cluster/admission.h"
#include "daemon/cluster/credentials.h"
#include "daemon/cluster/keys.h"
#include "daemon/cluster/members.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"

struct join;

struct join_ops
{
    /* A member has told this node its id, which is now in the store. */
    void (*joined)(void *ud, uint64_t id);
    /* The connections that were used for joining are closed, so the start can go on. */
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

/* Starts to ask. Returns 0, or a negative errno that has been logged. */
NODISCARD int join_begin(struct join *join);

#endif
