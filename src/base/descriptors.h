#ifndef VIPD_BASE_DESCRIPTORS_H
#define VIPD_BASE_DESCRIPTORS_H

/* The descriptors that the daemon stores for its successor, and messages that carry descriptors. */

#include <sys/types.h>

#include "base/base.h"

#define DESCRIPTORS_MAX 32 /* as FileDescriptorStoreMax= in vipd.service */
#define DESCRIPTOR_NAME_SIZE 64
#define FD_MESSAGE_TEXT_SIZE 4096

struct descriptors
{
    int fds[DESCRIPTORS_MAX];
    char names[DESCRIPTORS_MAX][DESCRIPTOR_NAME_SIZE];
    size_t n;
};

/* Takes the ownership of `fd`. It is closed if the store is full, or if the name is invalid. */
void descriptors_add(struct descriptors *store, const char *name, int fd);

/* Closes those with that name. */
void descriptors_remove(struct descriptors *store, const char *name);
void descriptors_clear(struct descriptors *store);

/* Writes the names, separated by colons as in $LISTEN_FDNAMES. Returns `ret`. */
const char *descriptors_join_names(const struct descriptors *store, char ret[FD_MESSAGE_TEXT_SIZE]);

struct fd_message
{
    char text[FD_MESSAGE_TEXT_SIZE];
    int fds[DESCRIPTORS_MAX];
    size_t n_fds;
    pid_t sender; /* 0 unless the socket has SO_PASSCRED */
};

/* Receives one message without waiting. Returns its length, 0 at the end of a connection, or -errno. */
ssize_t fd_message_receive(int socket, struct fd_message *ret);

/* Closes the descriptors of a message that nobody has taken. */
void fd_message_clear(struct fd_message *message);

/* Replaces the contents of `store` with the descriptors of a message. `names` are separated by colons. */
void descriptors_take_from_message(struct descriptors *store, const char *names, struct fd_message *message);

/* Sends one message without waiting. `store` may be NULL. Returns 0 or -errno. */
int fd_message_send(int socket, const char *text, const struct descriptors *store);

#endif
