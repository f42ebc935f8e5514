#ifndef VIPD_WEB_COMMAND_THREAD_H
#define VIPD_WEB_COMMAND_THREAD_H

/* The command thread runs vipctl commands inside this process, one at a time, and captures their output. It
 * is the only thread that communicates with the daemon and may block on it. The server's thread calls the
 * functions below. */

#include <stdint.h>

#include "web/route.h"

#define COMMAND_TIMEOUT_MS 3000 /* timeout of one request to the daemon */

struct command_thread;

/* The output and the outcome of one vipctl command. */
struct command_result
{
    char *output; /* allocated, and freed by whoever collects the result; NULL if there was no memory */
    size_t output_len;
    int exit_code;
    bool is_error;        /* The output is empty, or is the JSON object {"error": ...}. */
    bool is_local;        /* The daemon has waited for a leader in vain, and has answered by itself. */
    uint64_t started_us;  /* start time of the command, from command_get_monotonic_time_us() */
    uint64_t finished_us; /* end time of the command, from command_get_monotonic_time_us() */
};

/* Starts the command thread, which runs until the process exits. `socket` is the path of the daemon's control
 * socket, and must stay valid. Returns 0 or a negative errno. */
int command_thread_open(const char *socket, struct command_thread **ret);

/* Returns a descriptor that becomes readable when the result of a command is ready. */
int command_thread_get_fd(const struct command_thread *thread);

/*
 * Starts the vipctl command of an HTTP route (web/route.h). The result of the previous command must have
 * been collected.
 */
void command_thread_submit_command(struct command_thread *thread, const struct route *route);

/* Moves the result of the submitted command to *ret. Returns false if the command has not finished yet. */
bool command_thread_collect_result(struct command_thread *thread, struct command_result *ret);

/* Returns the time of CLOCK_MONOTONIC in microseconds. Any thread may call this function. */
uint64_t command_get_monotonic_time_us(void);

#endif
