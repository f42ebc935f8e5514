#ifndef VIPD_BASE_FD_STORE_PROTOCOL_H
#define VIPD_BASE_FD_STORE_PROTOCOL_H

/*
 * The protocol between vipd and vipd-fdstore, on SOCK_SEQPACKET sockets (base/descriptors.h). A daemon may
 * talk to the vipd-fdstore of another version.
 *
 * The daemon that has started the program sends it names. A name with a descriptor stores that descriptor,
 * and a name alone deletes it. When that daemon has exited, the next one connects to the listening socket.
 * It gets one message, with all descriptors and their names, and the program then exits.
 */

#include <sys/socket.h>
#include <unistd.h>

#include "base/base.h"

/* The program inherits these two sockets. */
#define FD_STORE_DAEMON_FD 0
#define FD_STORE_LISTENER_FD 3

/* The name is abstract, so it belongs to a network namespace, like the attached eBPF programs. */
#define FD_STORE_SOCKET_NAME "vipd-fdstore"

/* Any user can connect to an abstract socket, or take its name first. So both sides check the other. */
static inline bool fd_store_is_same_user(int connection)
{
    struct ucred peer;
    socklen_t size = sizeof peer;

    return getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid == geteuid();
}

#endif
