#ifndef VIPD_IO_LAUNCHER_PROCESS_H
#define VIPD_IO_LAUNCHER_PROCESS_H

/* The messages from the daemon to the launcher process, and the entry point of that process. Both sides run
 * the same binary, so the messages are plain structs on a SOCK_SEQPACKET socket. Only launcher*.c use this
 * header. */

#include <sys/resource.h>

#include "io/process/launcher.h"

/* A request to start a program, which is sent together with a struct launcher_descriptors. A request to kill
 * a program consists of `id` alone, without descriptors. */
struct launcher_request
{
    uint32_t id;
    uint16_t trusted;
    uint16_t is_helper;
    /*
     * The function to call instead of exec, or NULL. The pointer is valid in the launcher, which is a fork
     * of the daemon.
     */
    int (*instead)(const char *path);
    bool (*only_if)(const char *path); /* the condition for exec, or NULL; valid in the launcher, too */
    enum program_purpose purpose;
    /* The buffer holds the path and then the environment variables, each ending in a NUL. */
    char strings[LAUNCHER_STRINGS_BYTES_MAX];
};

/* The SCM_RIGHTS control message that passes a program's standard descriptors to the launcher. */
struct launcher_descriptors
{
    struct cmsghdr header;
    int stdin_fd;
    int output_fd;
};
static_assert(sizeof(struct launcher_descriptors) == CMSG_LEN(2 * sizeof(int)),
              "the struct has the layout of cmsg(3)");

/* Runs the launcher process: serves the requests on `socket`, and exits when the daemon closes its end.
 * `open_files_limit` becomes the RLIMIT_NOFILE of the programs. */
[[noreturn]] void launcher_serve_requests(int socket, const struct rlimit *open_files_limit);

#endif
