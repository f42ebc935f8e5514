#ifndef VIPD_DAEMON_CLUSTER_CHANNELS_H
#define VIPD_DAEMON_CLUSTER_CHANNELS_H

/*
 * Dispatches each message that arrives on the TCP connection of another member to the module that handles
 * it.
 */

#include "daemon/cluster/admission.h"
#include "daemon/cluster/bootstrap.h"
#include "daemon/cluster/datagrams.h"
#include "daemon/cluster/keys.h"
#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/context.h"

struct channels;

struct channels_ops
{
    void (*connected)(void *ud, uint64_t id);
    void (*disconnected)(void *ud, uint64_t id);
    /* A member has forwarded a client's request to this node (cluster/forward.h). */
    void (*request_received)(void *ud, uint64_t from, const void *data, size_t len);
    /* A member has replied to a request that this node forwarded. */
    void (*reply_received)(void *ud, uint64_t from, const void *data, size_t len);
    /*
     * A host that is joining with an invitation has sent a request. The arguments are the same as for
     * peers_ops.guest.
     */
    void (*guest_request_received)(void *ud, uint64_t guest, const struct addr *from, uint64_t until_s,
                                   const void *data, size_t len);
};

struct channels_deps
{
    struct raft_node *raft;
    struct members *members;
    const struct keys *keys;
    struct admission *admission;
    struct bootstrap *bootstrap;
    struct datagrams *datagrams;
};

struct channels *channels_new(const struct context *context, const struct channels_deps *deps,
                              const struct channels_ops *ops, void *ud);
void channels_free(struct channels *channels);

/* Listens on TCP and UDP, and connects to the other members. Returns 0, or a negative errno that has been
 * logged. */
[[nodiscard]] int channels_open(struct channels *channels);

/* Sends this node's health report, which the ownership state machine maintains, to the leader. */
void channels_send_report(struct channels *channels, uint64_t leader);

#endif
