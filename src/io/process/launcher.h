#ifndef VIPD_IO_LAUNCHER_H
#define VIPD_IO_LAUNCHER_H

/* The launcher is a small helper process that starts programs for the daemon.
 *
 * The daemon's event loop is a real-time thread, and must not start programs itself: uv_spawn() blocks until
 * the child has been scheduled and has called exec, and fork() copies the page tables of a large process. The
 * launcher has normal scheduling, and the loop exchanges messages with it through a socket without blocking.
 *
 * A program inherits only its three standard descriptors. It has the default priority, signal handling,
 * limits and OOM score, and no capabilities. It is killed when the launcher exits, and the launcher exits
 * with the daemon. Only the event loop may call these functions. */

#include "base/included_programs.h"
#include "io/process/handles.h"

#define LAUNCHER_STRINGS_BYTES_MAX 8192 /* total size of a program's path and environment */
#define LAUNCHER_ENV_VARIABLES_MAX 64
#define LAUNCHER_MESSAGE_SIZE 256
#define LAUNCHER_CHILDREN_MAX 640 /* concurrent programs, including those that cannot be killed */

enum launcher_end
{
    LAUNCHER_REFUSED,   /* The program was not started. A LAUNCHER_EXITED report follows. */
    LAUNCHER_EXITED,    /* The process has exited. No further report follows. */
    LAUNCHER_SIGNALLED, /* A signal has killed the process. No further report follows. */
};

/* A message from the launcher about the outcome of one program. */
struct launcher_report
{
    uint32_t id;
    enum launcher_end end;
    int32_t code;                    /* the exit status, the signal number, or the errno of fork() */
    char why[LAUNCHER_MESSAGE_SIZE]; /* the error message of a LAUNCHER_REFUSED report */
};

/* A program for the launcher to start. */
struct launcher_program
{
    const char *path; /* the absolute path of the program, which gets no arguments */
    const char *const
        *env;       /* environment variables besides PATH and LANG; a NULL-terminated array, or NULL */
    bool trusted;   /* The program is started only if it passes program_verify_trusted(). */
    bool is_helper; /* `path` is only a name, for which the new process calls program_find_helper(). */

    /* An included program with this purpose runs if nothing exists at `path`. It gets the variable
     * VIPD_SETTINGS, which names its settings: `path` with ".conf". */
    enum program_purpose purpose;

    /* If this function is not NULL, the new process calls it instead of exec, and exits with its result. */
    int (*instead)(const char *path);

    /* If this function is not NULL and returns false in the new process, that exits with 0 instead of exec.
     */
    bool (*only_if)(const char *path);
};

/* Receives a report about a program. `report` is valid only during the call. */
typedef void launcher_report_cb(void *ud, const struct launcher_report *report);

struct launcher;

/* Forks the launcher process. The daemon calls this function before it reads any secret, so that the
 * launcher's memory contains none. Returns 0 or -errno. */
[[nodiscard]] int launcher_open(struct launcher **ret, uv_loop_t *loop);

/* Ends the launcher process and kills its programs, without further reports. It waits up to a second for
 * that. The event loop frees the memory later. `launcher` may be NULL. */
void launcher_close(struct launcher *launcher);

/* Makes SIGABRT kill and reap the launcher process before it ends the caller. systemd's watchdog sends that
 * signal, and then waits for all processes of the unit. */
void launcher_end_before_abort(void);

/* Starts a program with `stdin_fd` as standard input, and `output_fd` as standard output and standard error.
 * The caller keeps both descriptors. The event loop stays alive until the program's last report.
 *
 * Returns 0 and the program's id, -E2BIG if the environment is too large, -EAGAIN if too many programs are
 * running or the launcher's socket is full, or another -errno. */
[[nodiscard]] int launcher_start_program(struct launcher *launcher, const struct launcher_program *program,
                                         int stdin_fd, int output_fd, launcher_report_cb *on_report, void *ud,
                                         uint32_t *ret_id);

/* Kills a program and its process group. The program's end is reported as usual. The id 0 is ignored. */
void launcher_kill_program(struct launcher *launcher, uint32_t id);

/* Returns how many more programs can run at this moment. */
int launcher_count_free_slots(const struct launcher *launcher);

/* Lets a socket to a helper process queue about `n_messages` short messages, as far as the host allows. */
void launcher_enlarge_socket(int socket, int n_messages);

/* Returns the event loop that was passed to launcher_open(). */
uv_loop_t *launcher_get_loop(const struct launcher *launcher);

#endif
