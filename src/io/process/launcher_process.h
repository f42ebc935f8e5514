#ifndef VIPD_IO_LAUNCHER_PROCESS_H
#define VIPD_IO_LAUNCHER_PROCESS_H

/* The launcher's own side, and what goes over its socket: whole messages, from one binary to itself. Private to launcher*.c. */

#include <sys/resource.h>

#include "io/process/launcher.h"

/* With two descriptors, in and out; without them an order to kill. */
struct launcher_message
{
    uint32_t id;
    uint32_t trusted;
    int (*instead)(const char *path); /* fork() keeps addresses */
    char text[LAUNCHER_TEXT_MAX];     /* path and environment, each with its NUL */
};

struct launcher_rights
{
    struct cmsghdr header;
    int in, out;
};
_Static_assert(sizeof(struct launcher_rights) == CMSG_LEN(2 * sizeof(int)), "as cmsg(3) lays it out");

/* Serves the socket until its other end is closed. files: the limit that children get. */
_Noreturn void launcher_serve(int socket, const struct rlimit *files);

#endif
