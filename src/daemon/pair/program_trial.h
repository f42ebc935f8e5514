#ifndef VIPD_DAEMON_PAIR_PROGRAM_TRIAL_H
#define VIPD_DAEMON_PAIR_PROGRAM_TRIAL_H

/* Tests regularly whether the pair's arbiter program grants a spare lock (docs/design/pairs.md). */

#include "api/problems/arbiter_trial.h"
#include "daemon/context.h"

struct program_trial;

struct program_trial *program_trial_new(const struct context *context);
void program_trial_free(struct program_trial *trial);

/* Kills the program, if it is running. */
void program_trial_close(struct program_trial *trial);

/* Starts the program if a trial is due. */
void program_trial_poll(struct program_trial *trial);

const struct api_arbiter_trial *program_trial_get_result(const struct program_trial *trial);

#endif
