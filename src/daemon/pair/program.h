#ifndef VIPD_DAEMON_PAIR_PROGRAM_H
#define VIPD_DAEMON_PAIR_PROGRAM_H

/* The calling convention of arbiter programs (docs/reference/programs.md). */

#include "api/problems/pair.h"
#include "daemon/context.h"
#include "daemon/pair/peer.h"

/* Starts the arbiter program that the terms in `peer` name, to claim their number. Returns NULL, or the
 * reason why the program cannot be started. */
const char *arbiter_program_start(struct child **ret_child, const struct context *context,
                                  uint64_t cluster_id, const struct pair_peer *peer,
                                  const struct child_ops *ops, void *ud);

/* Does the same for a trial of the program that the table's terms name. The trial claims a spare lock. */
const char *arbiter_program_start_trial(struct child **ret_child, const struct context *context,
                                        const struct child_ops *ops, void *ud);

/* Returns whether a trial has not run the program, because that does not support trials. */
bool arbiter_program_was_skipped(const struct child_result *result);

/* Returns the answer of an arbiter program that has ended. */
enum api_arbiter_state arbiter_program_get_answer(const struct child_result *result);

#endif
