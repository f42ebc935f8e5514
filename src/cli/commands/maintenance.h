#ifndef VIPD_CLI_MAINTENANCE_H
#define VIPD_CLI_MAINTENANCE_H

/* Within vipctl maintenance. */

#include <signal.h>

#include "cli/cli.h"

/* ------------------------------------------------------------------------------------------------- runner.c: the commands */

/* The runner of a rolling maintenance: the process that runs COMMAND for one node after the other, when the cluster says that
 * it is that node's turn, and tells the cluster how it ended. runner.c has its states and failure modes. */

#define RUNNER_PAUSE SIGUSR1 /* to the runner: ask for a pause, as soon as somebody answers */
#define RUNNER_WORDS_MAX 512 /* of COMMAND; its bytes are limited by the cluster */

struct runner
{
    const char *socket; /* NULL: the default */
    uint64_t run, id;   /* which maintenance; random, of this runner */
    const char *const *words;
    int n_words;
    uint64_t command_ms; /* the longest time of a command; 0 = any */
    int out;             /* its output goes there, as "node | line"; -1 = nowhere */
};

/* As fork(), or -errno. The child gets the end to write to, the parent the other, which does not block. */
pid_t fork_with_pipe(int *ret_fd);

/* Until the maintenance is over, paused, or another one's. */
void runner_go(const struct runner *runner);

/* --------------------------------------------------------------------------------- maintenance_watch.c: from the beginning on */

/* Starts the runner, unless another one has a command at work, and watches; `row` as the change answered it. The exit code. */
int maintenance_go_on(struct cli *cli, const struct vipd_value *row, struct runner *runner);

/* -------------------------------------------------------------------------------------------- progress.c: how it goes on */

struct progress;

struct progress *progress_open(struct cli *cli); /* aborts for lack of memory */
/* Output of the command, as it comes. */
void progress_output(struct progress *progress, const char *bytes, size_t len);
/* As "maintenance.show" has it; NULL: the daemon does not answer now. */
void progress_show(struct progress *progress, const struct vipd_value *row);
void progress_close(struct progress *progress); /* the last state stays on the screen */

/* The same once, for `maintenance status`. */
void progress_print(struct cli *cli, const struct vipd_value *row);
/* What is to be said of its end, or of what it waits for, and what to do; on standard output. */
void progress_verdict(struct cli *cli, const struct vipd_value *row);
/* COMMAND in one line. */
const char *progress_command(const struct vipd_value *row, char *buf, size_t size);

#endif
