#ifndef VIPD_TABLE_PAIR_H
#define VIPD_TABLE_PAIR_H

/* The state of a cluster that consists of two voters (docs/design/pairs.md).
 *
 * While the terms of the pair are in force, either node may take over: it becomes the only voter without the
 * other node's consent. The leader withdraws the terms before every ordinary change of the voters. */

#include <stdbool.h>
#include <stdint.h>

#include "base/addr.h"
#include "table/limits.h"

#define PAIR_FORMAT 6
#define PAIR_GATEWAY_ARBITER "gateway"

/* Who decides whether a node may take over. A person may do so with every kind. */
enum arbiter_kind
{
    ARBITER_NONE = 0,
    ARBITER_GATEWAY,
    ARBITER_PROGRAM,
};

struct pair_terms
{
    uint64_t number; /* the log index of the entry that set the terms, or 0 if none are in force */
    char arbiter[HOOK_PROGRAM_SIZE]; /* the setting `arbiter` at that time */

    /* The following fields are set only for `arbiter=gateway`. */
    struct addr gateway; /* Its family is 0 if the nodes have no gateway in common. */
    uint32_t promise_ms; /* how long the other node must be absent before a takeover */
};

/* The last takeover in the cluster. */
struct takeover
{
    uint64_t number; /* the number of the terms under which it happened, or 0 if there was none */
    uint64_t index;  /* the log index of the takeover */
    uint64_t node;   /* the id of the node that took over */
    bool is_in_history;
    bool had_split_brain; /* The other node took over, too, and the history has that. */
};

/* The effect of a COMMAND_PAIR. */
enum pair_action
{
    PAIR_SET_TERMS = 0,
    PAIR_WITHDRAW_TERMS,
    PAIR_RECORD_SPLIT_BRAIN,
};

struct pair_command
{
    enum pair_action action;
    struct pair_terms terms; /* for PAIR_SET_TERMS; the number is ignored */
};

/* Returns the kind of arbiter that decides under the terms. Without a common gateway, that is ARBITER_NONE.
 */
enum arbiter_kind pair_get_arbiter_kind(const struct pair_terms *terms);

/* Changes `terms` as the command at the log index `index` does. The effect depends on no other state, so a
 * node can find the terms in a log that it has not applied. */
void pair_update_terms(struct pair_terms *terms, uint64_t index, const struct pair_command *command);

#endif
