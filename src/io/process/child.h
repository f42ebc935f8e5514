#ifndef VIPD_IO_CHILD_H
#define VIPD_IO_CHILD_H

/* One program, started by the launcher: in a session and process group of its own, with a bound on its time and on its output.
 * What it leaves in its group when it ends is killed; what leaves the group (setsid) is out of reach, holds nothing of ours
 * and delays nothing. */

#include "io/process/launcher.h"

#define CHILD_OUTPUT_MAX 65536 /* bytes; a program that writes more is killed */
#define CHILD_OUTPUT_KEPT 200  /* of them, for people */
#define CHILD_WHY_SIZE 256
#define CHILD_NO_TIMEOUT UINT32_MAX
#define CHILD_INPUT_MAX 262144 /* bytes; more than a page comes as a file in memory, and not by a pipe, which may hold no more */

enum child_end
{
    CHILD_EXITED,
    CHILD_SIGNALLED,
    CHILD_TIMED_OUT, /* and was killed, with its group */
    CHILD_FLOODED,   /* likewise */
    CHILD_REFUSED,   /* not started: no such program, not executable, not to be trusted; output tells why */
};

struct child_result
{
    enum child_end end;
    int code;           /* exit status or signal */
    int fork_errno;     /* why a refused program got no process; 0 if the fault is the program's */
    bool passed;        /* it exited with 0 */
    const char *output; /* the beginning of what it wrote, as one line without control characters; valid during the call */
    const char *why;    /* likewise how it ended, with that output */
};

struct child_ops
{
    /* Once, when it has ended, or is given up. Then its output is no longer read. */
    void (*ended)(void *ud, const struct child_result *result);
    /* Once, later than ended(): the process is gone and the child's memory is freed. A process that cannot even be killed
     * (it waits for a dead disk) keeps this from coming. May be NULL. */
    void (*gone)(void *ud);
};

struct child_spec
{
    struct launcher_program program;
    const char *input;      /* its standard input, or NULL */
    size_t input_len;       /* at most CHILD_INPUT_MAX */
    const int *input_fd;    /* If this is not NULL, the program gets a copy of the descriptor instead of `input`. */
    uint32_t timeout_ms;
};

struct child;

/* Never waits. 0; or -errno and nothing comes: no descriptors, no memory, too much of everything. */
[[nodiscard]] int child_start(struct child **ret, struct launcher *launcher, const struct child_spec *spec, const struct child_ops *ops,
                          void *ud);

/* Kills the program with its group, and calls ended() with CHILD_TIMED_OUT. It is for a caller that measures the time itself. */
void child_time_out(struct child *child);

/* Kill it with its group and forget it: nothing comes any more. NULL is fine. */
void child_abandon(struct child *child);

#endif
