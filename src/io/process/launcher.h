#ifndef VIPD_IO_LAUNCHER_H
#define VIPD_IO_LAUNCHER_H

/* A small process that starts programs on behalf of the daemon. The daemon's loop is a real-time thread; a program that it started
 * itself would have to get the processor before the loop went on (uv_spawn() waits for the exec), and fork() copies the page tables
 * of a large process. The launcher has the ordinary policy; the loop writes to its socket and reads from it, and never waits.
 *
 * A program inherits its three descriptors and nothing else: priority, signals, limits and the OOM score are the defaults, and it has
 * no capabilities. It is killed when the launcher ends, and the launcher ends with the daemon. */

#include "io/process/handles.h"

#define LAUNCHER_TEXT_MAX 8192    /* bytes of a program's path and environment */
#define LAUNCHER_WORDS_MAX 64     /* of the environment */
#define LAUNCHER_WHY_SIZE 256
#define LAUNCHER_CHILDREN_MAX 256 /* at a time, with those that cannot be killed */

enum launcher_end
{
    LAUNCHER_REFUSED,   /* not started: why tells the reason; LAUNCHER_EXITED follows */
    LAUNCHER_EXITED,    /* the last report */
    LAUNCHER_SIGNALLED, /* likewise */
};

struct launcher_report
{
    uint32_t id;
    enum launcher_end end;
    int32_t code; /* exit status or signal */
    char why[LAUNCHER_WHY_SIZE];
};

struct program
{
    const char *path;                 /* absolute; the only word of its command line */
    const char *const *env;           /* besides PATH and LANG, up to a NULL; or NULL */
    bool trusted;                     /* refused unless nobody but root could have written it (program.h) */
    int (*instead)(const char *path); /* not NULL: the new process runs this and no program; returns the exit status */
};

typedef void (*launcher_reported)(void *ud, const struct launcher_report *report);

struct launcher;

/* Starts the process: before the first secret is in memory. -errno. */
NODISCARD int launcher_open(struct launcher **ret, uv_loop_t *loop);

/* Ends the process and its children, of which nothing is reported any more. The memory is freed by the loop. NULL is fine. */
void launcher_close(struct launcher *launcher);

/* `in` is its standard input, `out` its standard output and error; they stay the caller's.
 * The loop goes on until the last report. 0 with an id; -E2BIG: too much environment; -EAGAIN: too many children, or the host is so busy that
 * the launcher has not taken the orders before. */
NODISCARD int launcher_start(struct launcher *launcher, const struct program *program, int in, int out, launcher_reported reported, void *ud,
                             uint32_t *ret_id);

/* Kills the child with its group; its end is reported as ever. 0 is none. */
void launcher_kill(struct launcher *launcher, uint32_t id);

uv_loop_t *launcher_loop(const struct launcher *launcher);

#endif
