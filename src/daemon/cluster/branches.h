#ifndef VIPD_DAEMON_CLUSTER_BRANCHES_H
#define VIPD_DAEMON_CLUSTER_BRANCHES_H

/* Compares this node's branch with the one that a hello describes, and passes the result to the core. The
 * rules are in table/branch.h. */

#include "daemon/cluster/credentials.h"
#include "daemon/cluster/fsm.h"
#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"
#include "wire/hello.h"

struct branches;

struct branches_deps
{
    struct storage *storage;
    const struct raft_node *raft;
    struct fsm *fsm;
    const struct members *members;
    const struct credentials *credentials;
};

/* The result of comparing this node's branch with that of a hello's sender. */
struct branch_comparison
{
    struct branch own, other;
    enum meeting meeting;
    bool has_only_epochs; /* One of the two nodes has a data format without branches. */
    bool is_believed;     /* The sender is a member, or the caller has another reason to believe it. */
};

struct branches *branches_new(const struct context *context, const struct branches_deps *deps);
void branches_free(struct branches *branches);

/* Describes this node's branch in an outgoing hello or refusal. */
void branches_fill_hello(const struct branches *branches, struct hello *hello);

/* Compares the branches. A node without a log, or of another cluster, counts as being in the same branch. */
struct branch_comparison branches_compare(struct branches *branches, const struct hello *hello);

/* Tells the core what follows from a comparison with the sender of `hello`, if that sender can be believed.
 */
void branches_report(const struct branches *branches, const struct branch_comparison *comparison,
                     const struct hello *hello);

/* Reports the comparison with a member that could otherwise be admitted. Returns whether the
 * connection may be used, and otherwise writes the cause to `reason`. */
bool branches_admit(const struct branches *branches, const struct branch_comparison *comparison,
                    const struct hello *hello, char reason[HELLO_REASON_SIZE]);

/* Tells the core if a node that is being refused as no member belongs to a losing branch, and will therefore
 * stop. Such a node cannot prove its identity, but this report only brings a probe forward. */
void branches_report_removed_sender(struct branches *branches, const struct hello *hello);

/* Handles a change of Raft's role or term. A node that follows a leader into another epoch reconnects to the
 * other members. */
void branches_on_role_changed(struct branches *branches);

#endif
