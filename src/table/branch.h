#ifndef VIPD_TABLE_BRANCH_H
#define VIPD_TABLE_BRANCH_H

/* A takeover begins a new branch of the cluster's history. These functions decide which of two branches wins,
 * and what their nodes do when they meet (rule T4, and docs/design/returning-nodes.md). */

#include <stdint.h>

#include "table/epoch.h"
#include "table/format.h"

struct table;

/* What a node says of its branch. */
struct branch
{
    uint32_t epoch;     /* the epoch of the node's Raft term */
    uint32_t log_epoch; /* the epoch of its log, which is lower while it receives a new leader's entries */
    uint64_t takeover_number; /* the terms under which a node of a pair last took over, or 0 */
    uint64_t takeover_node;   /* the id of that node */
    int64_t revised_ms;       /* the Unix time of the last change of the configuration */
    int64_t taken_over_ms;    /* the Unix time of the last takeover by hand, or 0 */
    bool has_changes;         /* The configuration was changed after the last takeover. */
    bool serves;
    /* The node's data format is at least DATED_BRANCH_FORMAT. Unless both nodes say so, both use the order of
     * format 8, because one of the branches may have a node that knows no other. */
    bool is_dated;
};

/* What a node does when it meets a member. */
enum meeting
{
    MEETING_SAME_BRANCH,
    MEETING_LEAD,   /* The node accepts the member, which follows the node's higher epoch. */
    MEETING_FOLLOW, /* The node gives up its lease, and accepts the member's higher epoch. */
    MEETING_REFUSE, /* The node refuses the member, because Raft would let the wrong branch win. */
    MEETING_YIELD,  /* The node gives up its branch, although Raft would not make it do so. */
};

/* Returns whether the node gives up its branch in this meeting. */
static inline bool branch_is_defeat(enum meeting meeting)
{
    return meeting == MEETING_FOLLOW || meeting == MEETING_YIELD;
}

/* Nodes compare their branches before a leader can switch their stored data to a newer format. These
 * functions return whether data in a format has what describes a branch, and also the times that order
 * branches. */
bool branch_is_stored(uint32_t format);
bool branch_is_stored_with_times(uint32_t format);

/* Describes the branch of a node that has `table`, and whose Raft term is in `epoch`. The caller sets
 * `is_dated`, because the table of a node that is starting may still be in an older format. */
struct branch branch_describe(const struct table *table, uint32_t epoch, bool serves);

/* Returns whether `own` wins against `other`. Of two different branches, exactly one wins, and three
 * dated branches form no cycle. */
bool branch_wins(const struct branch *own, const struct branch *other);

/* Returns what a node of the branch `own` does when it meets a member of the branch `other`. */
enum meeting branch_meet(const struct branch *own, const struct branch *other);

/* Returns whether the node has not applied the beginning of its epoch yet, and so cannot describe its branch.
 */
bool branch_is_receiving_log(const struct branch *branch);

/* Returns whether a node of a higher epoch may win against an idle branch as soon as it serves, or has
 * received its log. Its branch may be serving already, so the node should not yield at once. */
bool branch_may_win_later(const struct branch *own, const struct branch *other);

/* Returns whether a node stops for good because a member of another branch says that it is no member there.
 * That member does not believe the node, so the node's branch cannot depose one that serves. */
bool branch_accepts_removal(const struct branch *own, const struct branch *other);

/* Returns whether a node whose log is in `log_epoch` deletes its whole log when it yields to a branch in
 * `winning_epoch`. Otherwise it may still be a voter in that branch, and deletes only its takeover. */
bool branch_discards_log(uint32_t log_epoch, uint32_t winning_epoch);

#endif
