#ifndef VIPD_DAEMON_PAIR_ARBITER_H
#define VIPD_DAEMON_PAIR_ARBITER_H

/* Runs the arbiter program of a pair, and carries out takeovers (docs/design/pairs.md). */

#include "api/problems/pair.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"
#include "daemon/pair/presence.h"

struct arbiter;

struct arbiter_deps
{
    const struct storage *storage;
    struct raft_node *raft;
    const struct presence *presence;
};

struct arbiter *arbiter_new(const struct context *context, const struct arbiter_deps *deps);
void arbiter_free(struct arbiter *arbiter);

/* Kills the program, if it runs. */
void arbiter_close(struct arbiter *arbiter);

/* Executes ACT_ASK_ARBITER: starts the program that the terms in the log name, and takes over if it agrees.
 * The result is posted as EV_ARBITER. */
void arbiter_ask(struct arbiter *arbiter);

/* Takes over under the terms `number`, and logs who has decided that. Returns false if those terms are no
 * longer in force. */
bool arbiter_take_over(struct arbiter *arbiter, uint64_t number, const char *decided_by);

/* Returns the state of the pair for `vipctl status`. Its `peer` is empty unless terms are in force. */
struct api_pair arbiter_get_state(const struct arbiter *arbiter);

#endif
