#ifndef VIPD_TABLE_PAIR_H
#define VIPD_TABLE_PAIR_H

/* The state of a pair, which is a cluster of two voters (docs/design/pairs.md).
 *
 * A node "takes over" when it becomes the only voter without the other node's consent. The pair's takeover
 * terms (struct pair_terms) are the conditions for that, such as the arbiter; they are unrelated to Raft's
 * terms. Either node may take over only while such terms are set. The leader withdraws them before it changes
 * the voters through Raft. */

#include <stdint.h>

#include "base/addr.h"
#include "table/format.h"
#include "table/limits.h"

#define PAIR_GATEWAY_ARBITER "gateway"
/* Switches that inspect ARP allow 15 frames a second by default, and a round of probes has two. */
#define PAIR_PROBE_ROUND_MS 200

/* Who decides whether a node of a pair may take over. An administrator can start a takeover with any kind of
 * arbiter. */
enum arbiter_kind
{
    ARBITER_NONE = 0,
    ARBITER_GATEWAY,
    ARBITER_PROGRAM,
};

struct pair_terms
{
    uint64_t number; /* the log index of the entry that set these takeover terms, or 0 if none are set */
    char arbiter[HOOK_PROGRAM_SIZE]; /* the setting `arbiter` when these terms were set */

    /* The following fields are set only for `arbiter=gateway`. */
    struct addr gateway; /* the gateway that both nodes have; family 0 if there is none */
    uint32_t promise_ms; /* how long the other node must be absent before a takeover */
};

/* The last takeover, in which one node of a pair made itself the only voter. */
struct takeover
{
    uint64_t number; /* the number of the takeover terms that applied, or 0 if there was no takeover */
    uint64_t index;  /* the log index of the takeover */
    uint64_t node;   /* the id of the node that took over */
    bool is_in_history;
    bool had_split_brain; /* The history records that the other node took over too. */
};

/* The effect of a COMMAND_PAIR. */
enum pair_action : uint32_t
{
    PAIR_SET_TERMS = 0,
    PAIR_WITHDRAW_TERMS,
    PAIR_RECORD_SPLIT_BRAIN,
    /* The following actions are for clusters of any size, since format 7 (table/epoch.h). */
    PAIR_BEGIN_EPOCH,
    PAIR_CONFIRM_EPOCH, /* All awaited members have entered the epoch. */
};

struct pair_command
{
    enum pair_action action;
    struct pair_terms terms; /* for PAIR_SET_TERMS; the number is ignored */
    uint32_t epoch;          /* for PAIR_BEGIN_EPOCH and PAIR_CONFIRM_EPOCH */
    uint64_t off;            /* for PAIR_BEGIN_EPOCH: the members, by slot, that are switched off */
};

/* Returns the kind of arbiter that the pair's takeover terms name. Returns ARBITER_NONE for `arbiter=gateway`
 * if the nodes have no gateway in common. */
enum arbiter_kind pair_get_arbiter_kind(const struct pair_terms *terms);

/* Applies the command at the log index `index` to a pair's takeover terms. The effect depends on no other
 * state, so a node can compute the takeover terms from log entries that it has not applied to its table. */
void pair_update_takeover_terms(struct pair_terms *terms, uint64_t index, const struct pair_command *command);

#endif
