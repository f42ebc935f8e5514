#ifndef VIPD_DAEMON_CLUSTER_ADMISSION_RULES_H
#define VIPD_DAEMON_CLUSTER_ADMISSION_RULES_H

/*
 * Decides whether a peer may connect, and whether the other nodes have permanently excluded this node
 * (docs/design/membership.md). The functions are pure; cluster/admission.c gathers their input and acts on
 * their results.
 */

#include <stdint.h>

#include "table/table.h"
#include "wire/hello.h"

/*
 * These two reasons for refusing a connection are normal while a node joins, and are not errors. Nodes,
 * including those of other versions, recognise them by their exact text.
 */
#define JOIN_WELCOME "the reason is that it now knows its id"
#define JOIN_NOT_YET "it is not in this node's table yet"

/*
 * For this long after joining, a node that has not received the replicated table yet accepts only the voters
 * that were listed in the reply to its join. Afterwards it accepts other peers too, because one of those may
 * have become the leader just when this node joined.
 */
#define ADMISSION_VOTERS_ONLY_MS 30000

/* The reasons for which other nodes exclude this node. Each of them stops the daemon permanently. */
enum exclusion
{
    EXCLUSION_NONE,
    EXCLUSION_REMOVED,  /* The node was removed from the cluster. */
    EXCLUSION_WIPED,    /* The node had another data directory before. */
    EXCLUSION_RESTORED, /* The node's data directory was restored from a backup. */
    EXCLUSION_OUTDATED, /* This version of vipd cannot read the cluster's data format. */
    EXCLUSIONS_N,
};

/* The end of a node's Raft log on its disk, during one incarnation (one run of its daemon). */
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
    uint64_t cluster_id;      /* as stored in the data directory; 0 if unknown */
    uint64_t founding_digest; /* config_founding_digest() of the node's configuration file */
    struct log_position log;
    bool is_member;          /* The node has bootstrapped or joined a cluster. */
    bool has_founding_peers; /* The node's configuration file has `peers`, and not `join`. */
    bool runs_raft;
    /* The table is up to date and lists the leader, so any missing member will appear in it soon. */
    bool knows_all_members;
    bool may_lack_members;  /* roll_call_may_lack_members() */
    uint64_t ms_since_join; /* time since joining, or since the daemon's start if it joined earlier */
};

/* What this node has on record about the sender of a hello. */
struct admission_peer
{
    const char *name;            /* the name on record for the sender's id, or "?" */
    uint64_t identity;           /* the id of the peer's data directory; 0 if none is on record */
    struct log_position log;     /* the end of the peer's Raft log, from its last heartbeat */
    bool matches_credential;     /* The hello has the public key on record, or none is on record. */
    bool is_unknown;             /* The keys of other members are on record, but none for this id. */
    bool has_winning_branch;     /* The hello describes another branch, which wins against this node's. */
    const struct addr *expected; /* the address that the peer must use, if it used another one; else NULL */
};

struct admission_decision
{
    bool is_admitted;
    char reason[HELLO_REASON_SIZE]; /* why the peer is not admitted */
    enum exclusion exclusion;       /* why the hello shows this node to be excluded, or EXCLUSION_NONE */
    /* The sender is accepted as a member although the table does not list it yet. */
    bool is_unlisted_member;
    /* The sender has joined only another branch. This node gives up its own branch on that sender's word. */
    bool is_believed_stranger;
};

/* Decides whether to admit a peer that already has a node id, based on its hello message. */
struct admission_decision admission_decide_for_member(const struct admission_self *self,
                                                      const struct admission_peer *peer,
                                                      const struct hello *hello);

/*
 * Evaluates the hello of a node that is joining and has no node id yet. Its connection is always refused,
 * but the refusal can carry its id. `identity` is the data directory id on record for the node that the
 * hello names, or 0. `*ret_id` receives the node's id, or 0 if the node may not join.
 */
struct admission_decision admission_decide_join(const struct admission_self *self, uint64_t identity,
                                                const struct hello *hello, uint64_t *ret_id);

/*
 * Returns whether the hello comes from this node's cluster, and names a data format that this version of
 * vipd cannot read.
 */
bool admission_is_own_version_too_old(const struct admission_self *self, const struct hello *hello);

/*
 * Returns whether the hello's sender has a different data directory id on record for this node, which means
 * that this node's directory was wiped or replaced.
 */
bool admission_is_own_directory_wiped(const struct admission_self *self, const struct hello *hello);

/*
 * Returns whether the hello's sender was removed from the cluster, or was left out when the cluster was
 * rebuilt with `vipd --recover`.
 */
bool admission_was_sender_removed(const struct table *table, const struct hello *hello);

/*
 * Records that the hello's sender, which the caller trusts, claims that this node is excluded. `self` is
 * this node's id. `*excluders` is the bit set of the voters that have made the claim for the same reason.
 * Returns whether the daemon must stop.
 *
 * One peer may be mistaken or compromised, so a member keeps running until a majority of the other voters
 * agree. That does no harm, because those peers refuse its connections anyway. One peer is enough in three
 * cases. First, a node that has no replicated table yet has nothing to lose, and must not bootstrap a second
 * cluster. Second, after `vipd --recover`, the old voters could outvote those of the recovered cluster.
 * Third, the only voter needs no connection to hold VIPs, so refusing it does not stop it.
 */
bool admission_count_exclusion_claim(const struct table *table, uint64_t self, const struct hello *hello,
                                     uint64_t *excluders);

#endif
