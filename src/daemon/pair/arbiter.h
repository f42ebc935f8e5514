#ifndef VIPD_DAEMON_PAIR_ARBITER_H
#define VIPD_DAEMON_PAIR_ARBITER_H

/* Runs the arbiter program of a pair, and carries out takeovers (docs/design/pairs.md). */

#include "api/problems/pair.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"
#include "daemon/pair/gateway_trial.h"
#include "daemon/pair/owed_claim.h"
#include "daemon/pair/presence.h"
#include "daemon/pair/program_trial.h"

struct arbiter;

struct arbiter_deps
{
    const struct storage *storage;
    struct raft_node *raft;
    const struct presence *presence;
    struct owed_claim *owed_claim;
    const struct gateway_trial *gateway_trial;
    const struct program_trial *program_trial;
};

struct arbiter *arbiter_new(const struct context *context, const struct arbiter_deps *deps);
void arbiter_free(struct arbiter *arbiter);

/* Kills the arbiter program, if it is running. */
void arbiter_close(struct arbiter *arbiter);

/* Executes ACT_ASK_ARBITER: starts the arbiter program that the pair's takeover terms name, and takes over
 * from the other node if the program agrees. The result is posted as EV_ARBITER. */
void arbiter_request_takeover(struct arbiter *arbiter);

/* Takes over from the other node of the pair, and logs who has decided that. `number` identifies the pair's
 * takeover terms on which the decision was based. Returns false if those terms are no longer in force. */
bool arbiter_take_over(struct arbiter *arbiter, uint64_t number, const char *decided_by);

/* Does the same on an administrator's word, which begins a new epoch. `stored` is the result
 * of fsm_get_stored_table(). */
bool arbiter_take_over_by_hand(struct arbiter *arbiter, uint64_t number, const char *decided_by,
                               const struct table *stored, bool is_forced);

/* Records the claim that this node will owe when it has taken over by hand from the members `off` of
 * `stored`, if one of them is a voter of a pair. */
void arbiter_owe_claim(struct arbiter *arbiter, const struct table *stored, uint64_t off);

/* Returns the state of the pair for `vipctl status`. The member `peer` is empty if the Raft log has no
 * takeover terms in force. */
struct api_pair arbiter_get_state(const struct arbiter *arbiter);

#endif
