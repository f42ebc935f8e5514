#ifndef VIPD_KUBERNETES_POD_HANDOVER_H
#define VIPD_KUBERNETES_POD_HANDOVER_H

/*
 * The lock that makes one pod of a Node responsible for the daemon, and the connection on which the old pod
 * of an update passes that duty to the new one. Pods of different versions use this protocol with each other.
 */

#include "base/descriptors.h"

/* A descriptor is -1 while it is closed. */
struct handover
{
    int lock_fd;
    int listen_fd; /* The holder of the lock listens. */
    int peer_fd;
};

enum handover_event
{
    HANDOVER_NOTHING,
    HANDOVER_REQUESTED, /* The new pod asks for the daemon. */
    HANDOVER_RELEASED,  /* The other pod's daemon has exited, and it has released the lock. */
    HANDOVER_STARTED,   /* The new pod's daemon has started. */
    HANDOVER_CLOSED,
};

/* Takes the lock if it is free. Returns whether this pod has it. */
bool handover_lock(struct handover *handover);

/* Connects to the holder of the lock, and asks for the daemon. Returns whether the request was sent. */
bool handover_request(struct handover *handover);

/* Accepts a connection. It is closed again if there is one already. */
void handover_accept(struct handover *handover);

/* Receives a message. With HANDOVER_RELEASED, the sender's descriptors replace those in `store`. */
enum handover_event handover_receive(struct handover *handover, struct descriptors *store);

/* Releases the lock, and sends copies of the descriptors. Returns whether the other pod is still there. */
bool handover_release(struct handover *handover, const struct descriptors *store);

void handover_report_start(struct handover *handover);
void handover_disconnect(struct handover *handover);

#endif
