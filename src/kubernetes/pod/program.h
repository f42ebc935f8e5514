#ifndef VIPD_KUBERNETES_POD_PROGRAM_H
#define VIPD_KUBERNETES_POD_PROGRAM_H

/* Starts the supervisor's child processes. The supervisor has only one thread. */

#include "base/descriptors.h"

#define EXIT_NOT_EXECUTED 127

/* A child that is started again whenever it has ended. A zeroed one may start at once. */
struct program
{
    pid_t pid; /* 0 while it does not run */
    uint64_t started_ms;
    uint64_t next_start_ms;
    uint32_t n_failures;
};

/* What a service manager gives a service. */
struct service_manager
{
    const char *notify_socket;
    uint64_t watchdog_ms;
    const struct descriptors *descriptors;
};

bool program_is_due(const struct program *program);

/* Starts `argv[0]` from $PATH. `manager` may be NULL. A program that cannot be executed exits with 127. */
void program_start(struct program *program, const char *const argv[], const struct service_manager *manager);

/* Sends a signal, if the program runs. */
void program_signal(const struct program *program, int signal);

/* Kills what the program has left running, and sets the time of its next start. */
void program_record_exit(struct program *program);

/* Describes a status of waitpid(), as in "exit status 2". Returns `ret`. */
#define PROGRAM_END_SIZE 32
const char *program_describe_end(int wait_status, char ret[PROGRAM_END_SIZE]);

/* Runs a program for at most some seconds, and stores the start of its output. Returns whether it succeeded.
 */
bool program_run(const char *const argv[], char *ret_output, size_t size);

/* Gives this process real-time priority, which only the daemon inherits. A handover must fit into the node's
 * lease, and a nice value does not count against other pods. */
void program_raise_priority(void);

#endif
