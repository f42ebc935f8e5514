#ifndef VIPD_DAEMON_CLUSTER_ADMISSION_RULES_H
#define VIPD_DAEMON_CLUSTER_ADMISSION_RULES_H

/* Decides whether a peer may connect, and whether the other nodes have excluded this one for good
 * (docs/design/membership.md). The functions are pure; cluster/admission.c gathers their input and acts on
 * their results. */

#include <stdbool.h>
#include <stdint.h>

#include "table/table.h"
#include "wire/hello.h"

/* Nodes recognise these two reasons by their text, also across versions. They are no faults. */
#define JOIN_WELCOME "the reason is that it now knows its id"
#define JOIN_NOT_YET "it is not in this node's table yet"

/* For this long after it has joined, a node without a table accepts only the voters that it was told about.
 * Then it accepts other peers too, because one of them may have become the leader just when this node joined.
 */
#define ADMISSION_VOTERS_ONLY_MS 30000

/* Why other nodes exclude this one. Each reason ends it for good. */
enum exclusion
{
    EXCLUSION_NONE,
    EXCLUSION_REMOVED,  /* The node was removed from the cluster. */
    EXCLUSION_WIPED,    /* The node had another data directory before. */
    EXCLUSION_RESTORED, /* The node's data directory was restored from a backup. */
    EXCLUSION_OUTDATED, /* The node's version does not read the cluster's format. */
    EXCLUSIONS_N,
};

/* The end of a node's log, as one incarnation of that node had it on its disk. */
struct log_position
{
    uint64_t incarnation; /* 0 if nothing is known */
    uint64_t term;
    uint64_t index;
};

/* What this node knows about itself. */
struct admission_self
{
    const struct table *table;
    const char *name;
    uint64_t identity;        /* the id of the data directory */
    uint64_t cluster_id;      /* as the data directory has it; 0 if unknown */
    uint64_t founding_digest; /* config_founding_digest() of the node's file */
    struct log_position log;
    bool is_member;          /* The node has bootstrapped or joined a cluster. */
    bool has_founding_peers; /* The node's file has `peers`, and not `join`. */
    bool runs_raft;
    bool knows_all_members; /* The table has caught up and has the leader, so it lacks no member for long. */
    uint64_t ms_since_join; /* or since the start, if the node did not join in this process */
};

/* What this node has on record about the sender of a hello. */
struct admission_peer
{
    const char *name;            /* for the sender's id; "?" if there is none */
    uint64_t identity;           /* 0 if none is on record */
    struct log_position log;     /* as the peer's last heartbeat had it */
    bool matches_credential;     /* The hello has the public key on record, or none is on record. */
    bool is_unknown;             /* The keys of other members are on record, but none for this id. */
    const struct addr *expected; /* The connection comes from elsewhere than this address; otherwise NULL. */
};

struct admission_decision
{
    bool is_admitted;
    char reason[HELLO_REASON_SIZE]; /* why the peer is not admitted */
    enum exclusion exclusion;       /* The hello says that this node is excluded, for this reason. */
    bool is_unlisted_member;        /* The sender counts as a member that the table does not have yet. */
};

/* Decides on the hello of a peer that has an id. */
struct admission_decision admission_decide(const struct admission_self *self,
                                           const struct admission_peer *peer, const struct hello *hello);

/* Decides on the hello of a joining node, which is always turned away. `identity` is the one on record for
 * the node with the hello's name, or 0. `*ret_id` receives the id that the node may have, or 0. */
struct admission_decision admission_decide_join(const struct admission_self *self, uint64_t identity,
                                                const struct hello *hello, uint64_t *ret_id);

/* Returns whether the hello comes from this node's cluster, and names a format that this version cannot read.
 */
bool admission_is_outdated(const struct admission_self *self, const struct hello *hello);

/* Returns whether the hello's sender knows another data directory for this node. */
bool admission_is_wiped(const struct admission_self *self, const struct hello *hello);

/* Returns whether the hello's sender was removed from the cluster, or left out when it was recovered. */
bool admission_was_removed(const struct table *table, const struct hello *hello);

/* Counts that the trusted sender of the hello excludes this node, whose id is `self`. `*excluders` has the
 * slots of the voters that have given the same reason. Returns whether this node must end.
 *
 * One peer may be mistaken or compromised, so a member goes on until a majority of the other voters agree.
 * That does no harm, because those peers refuse it anyway. One peer is enough in two cases. A node without a
 * table has nothing to lose, and must not bootstrap a second cluster. And after `vipd --recover`, the old
 * voters could outvote the recovered ones. */
bool admission_count_exclusion(const struct table *table, uint64_t self, const struct hello *hello,
                               uint64_t *excluders);

#endif
