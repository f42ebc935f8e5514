#ifndef VIPD_IO_CONTROL_SOCKET_H
#define VIPD_IO_CONTROL_SOCKET_H

/* The control socket's name in the file system: made, taken over from a dead process, and removed again. */

#include <sys/types.h>

#include "base/base.h"

#define CONTROL_PATH_SIZE 108 /* of sockaddr_un, unix(7) */

struct control_socket
{
    char path[CONTROL_PATH_SIZE];
    dev_t dev; /* which file it is, so that another's is never removed */
    ino_t ino;
};

/* A socket bound to its path, of `group` unless that is (gid_t)-1, not yet listening: the descriptor, or an error of control_open(). */
[[nodiscard]] int control_socket_bind(gid_t group, struct control_socket *socket);

/* Whether there is nothing of that name any more. */
bool control_socket_is_gone(const struct control_socket *socket);

/* Removes the name if it is still this socket's. */
void control_socket_remove(const struct control_socket *socket);

#endif
