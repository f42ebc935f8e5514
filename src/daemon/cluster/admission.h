#ifndef VIPD_DAEMON_CLUSTER_ADMISSION_H
#define VIPD_DAEMON_CLUSTER_ADMISSION_H

/* Admits or refuses the connections of other nodes, and ends this node when the cluster has excluded it.
 * cluster/admission_rules.h has the decisions. */

#include "daemon/cluster/admission_rules.h"
#include "daemon/cluster/credentials.h"
#include "daemon/cluster/fsm.h"
#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"

struct admission;

struct admission_ops
{
    /* This node has been removed from the cluster, and is about to stop. */
    void (*removed)(void *ud);
};

struct admission_deps
{
    struct storage *storage;
    const struct credentials *credentials;
    const struct raft_node *raft;
    const struct fsm *fsm;
    struct members *members;
};

struct admission *admission_new(const struct context *context, const struct admission_deps *deps,
                                const struct admission_ops *ops, void *ud);
void admission_free(struct admission *admission);

/* Records that this node has just learnt its id. */
void admission_note_joined(struct admission *admission);

/* Adds to an outgoing hello what this node has on record about the node `to`, and the end of its own log. */
void admission_complete_hello(const struct admission *admission, uint64_t to, struct hello *hello);

/* Decides on a peer's hello. Returns 0 if the peer is admitted, or a negative errno with the reason. */
int admission_check_hello(struct admission *admission, const struct hello *hello, const struct addr *from,
                          char reason[HELLO_REASON_SIZE]);

/* Completes the reply to a refused hello: with a joining node's id, or with the cause of an exclusion. */
void admission_complete_refusal(const struct admission *admission, const struct hello *hello,
                                struct hello *reply);

/* Handles the reply with which a peer has refused this node. It may end the daemon. */
void admission_handle_refusal(struct admission *admission, const struct hello *reply);

/* Returns whether the hello shows that this version cannot read its cluster's format. If enough peers say so,
 * it ends the daemon. */
bool admission_handle_newer_format(struct admission *admission, const struct hello *hello);

/* Logs that connections were refused, unless the reason passes by itself. */
void admission_log_refusal(const char *who, const char *reason, uint32_t times);

/* Ends the daemon if this node has left the table, and warns if the table has another address for it. */
void admission_table_changed(struct admission *admission);

#endif
