#ifndef VIPD_DAEMON_CLUSTER_ADMISSION_H
#define VIPD_DAEMON_CLUSTER_ADMISSION_H

/*
 * Admits or refuses the connections of other nodes, based on the hello message with which each connection
 * begins. Also stops the daemon when the cluster has excluded this node. The rules for both are in
 * cluster/admission_rules.h.
 */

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
    struct credentials *credentials;
    const struct raft_node *raft;
    struct fsm *fsm;
    struct members *members;
};

struct admission *admission_new(const struct context *context, const struct admission_deps *deps,
                                const struct admission_ops *ops, void *ud);
void admission_free(struct admission *admission);

/* Reads from the data directory which member has stopped an earlier process by excluding this node, and has
 * not accepted the node since. Returns that member's id, or 0. */
uint64_t admission_load_excluding_member(struct admission *admission);

/* Records the time at which this node joined the cluster and received its node id. */
void admission_record_join_time(struct admission *admission);

/*
 * Fills in an outgoing hello message: the end of this node's Raft log, and what this node has on record
 * about the recipient `to`.
 */
void admission_fill_outgoing_hello(const struct admission *admission, uint64_t to, struct hello *hello);

/*
 * Decides whether to admit the peer that sent `hello`. Returns 0 if the peer is admitted. Otherwise returns
 * a negative errno and writes the cause to `reason`.
 */
int admission_check_hello(struct admission *admission, const struct hello *hello, const struct addr *from,
                          char reason[HELLO_REASON_SIZE]);

/*
 * Fills in the reply to a hello that was refused. A joining node gets its node id, and an excluded node gets
 * the cause of its exclusion.
 */
void admission_fill_refusal_reply(struct admission *admission, const struct hello *hello,
                                  struct hello *reply);

/*
 * Handles the reply with which a peer has refused this node's connection. Stops the daemon if enough peers
 * report that this node is excluded.
 */
void admission_handle_refusal(struct admission *admission, const struct hello *reply);

/*
 * Returns whether the hello shows that the cluster uses a data format that this version of vipd cannot read.
 * Stops the daemon if enough peers report that.
 */
bool admission_handle_newer_format(struct admission *admission, const struct hello *hello);

/*
 * Logs that connections were refused, unless the reason is a temporary one that is normal while a node
 * joins.
 */
void admission_log_refusal(const char *who, const char *reason, uint32_t times);

/*
 * Reacts to a change of the replicated table. Stops the daemon if this node is no longer a member, and logs
 * a warning if the node's address in the table differs from the one at which it listens.
 */
void admission_on_table_changed(struct admission *admission);

/* Reacts to a change of Raft's role or term, after which earlier admissions may have to be repeated. */
void admission_on_role_changed(struct admission *admission);

#endif
