#ifndef VIPD_WEB_COMMAND_THREAD_H
#define VIPD_WEB_COMMAND_THREAD_H

/* A thread that runs commands of vipctl within this process, one after the other: what they print is the answer. It alone speaks to the
 * daemon, over one connection, and may wait for it. */

#include <stdint.h>

#include "web/route.h"

#define COMMAND_TIMEOUT_MS 3000 /* of one request to the daemon */

struct command_thread;

struct asked
{
    char *text; /* the receiver's, to free */
    size_t len;
    int code;      /* vipctl's exit code */
    bool refused;  /* the text is {"error": ...} */
    uint64_t begun_us, ended_us; /* CLOCK_MONOTONIC */
};

/* 0 or -errno. `socket` lives as long. */
int command_thread_open(const char *socket, struct command_thread **ret);
/* Readable when there is an answer. */
int command_thread_fd(const struct command_thread *thread);
/* When the last answer was taken. */
void command_thread_ask(struct command_thread *thread, const struct route *route);
bool command_thread_take(struct command_thread *thread, struct asked *ret);

uint64_t command_now_us(void);

#endif
