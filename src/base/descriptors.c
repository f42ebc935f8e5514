/* Stores and passes descriptors. See descriptors.h. */

#include "base/descriptors.h"

#include <sys/socket.h>

#include "base/buffer.h"
#include "base/heap.h"

union control_buffer
{
    struct cmsghdr alignment;
    char bytes[CMSG_SPACE(DESCRIPTORS_MAX * sizeof(int)) + CMSG_SPACE(sizeof(struct ucred))];
};

void descriptors_add(struct descriptors *store, const char *name, int fd)
{
    bool is_valid = name[0] != '\0' && strlen(name) < DESCRIPTOR_NAME_SIZE && strpbrk(name, ":\n") == NULL;

    if (!is_valid || store->n == DESCRIPTORS_MAX) {
        fd_close(&fd);
        return;
    }
    store->fds[store->n] = fd;
    TEXT_COPY(store->names[store->n], name);
    store->n++;
}

void descriptors_remove(struct descriptors *store, const char *name)
{
    size_t n_kept = 0;

    for (size_t i = 0; i < store->n; i++) {
        if (streq(store->names[i], name)) {
            fd_close(&store->fds[i]);
            continue;
        }
        store->fds[n_kept] = store->fds[i];
        memmove(store->names[n_kept], store->names[i], DESCRIPTOR_NAME_SIZE);
        n_kept++;
    }
    store->n = n_kept;
}

void descriptors_clear(struct descriptors *store)
{
    for (size_t i = 0; i < store->n; i++) {
        fd_close(&store->fds[i]);
    }
    store->n = 0;
}

const char *descriptors_join_names(const struct descriptors *store, char ret[FD_MESSAGE_TEXT_SIZE])
{
    struct buffer names = buffer_from_array(ret, FD_MESSAGE_TEXT_SIZE);

    for (size_t i = 0; i < store->n; i++) {
        buffer_append(buffer_append_separator(&names, ":"), store->names[i]);
    }
    return ret;
}

static void read_control_message(const struct cmsghdr *control, struct fd_message *message)
{
    if (control->cmsg_type == SCM_CREDENTIALS) {
        struct ucred credentials;

        memcpy(&credentials, CMSG_DATA(control), sizeof credentials);
        message->sender = credentials.pid;
        return;
    }
    size_t n_fds = control->cmsg_type == SCM_RIGHTS ? (control->cmsg_len - CMSG_LEN(0)) / sizeof(int) : 0;
    for (size_t i = 0; i < n_fds; i++) {
        int fd;

        memcpy(&fd, CMSG_DATA(control) + i * sizeof fd, sizeof fd);
        if (message->n_fds < DESCRIPTORS_MAX) {
            message->fds[message->n_fds++] = fd;
        } else {
            fd_close(&fd);
        }
    }
}

ssize_t fd_message_receive(int socket, struct fd_message *ret)
{
    union control_buffer buffer;
    struct iovec vector = {.iov_base = ret->text, .iov_len = sizeof ret->text - 1};
    struct msghdr header = {.msg_iov = &vector,
                            .msg_iovlen = 1,
                            .msg_control = buffer.bytes,
                            .msg_controllen = sizeof buffer.bytes};

    *ret = (struct fd_message){0};
    ssize_t len = recvmsg(socket, &header, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    if (len < 0) {
        return -errno;
    }
    for (struct cmsghdr *control = CMSG_FIRSTHDR(&header); control != NULL;
         control = CMSG_NXTHDR(&header, control)) {
        read_control_message(control, ret);
    }
    return len;
}

void fd_message_clear(struct fd_message *message)
{
    for (size_t i = 0; i < message->n_fds; i++) {
        fd_close(&message->fds[i]);
    }
    message->n_fds = 0;
}

void descriptors_take_from_message(struct descriptors *store, const char *names, struct fd_message *message)
{
    descriptors_clear(store);
    for (size_t i = 0; i < message->n_fds; i++) {
        char name[DESCRIPTOR_NAME_SIZE];
        size_t len = strcspn(names, ":");

        if (text_copy_padded(name, sizeof name, names, len)) {
            descriptors_add(store, name, fd_take_ownership(&message->fds[i]));
        }
        names += len + (names[len] == ':');
    }
}

int fd_message_send(int socket, const char *text, const struct descriptors *store)
{
    union control_buffer buffer = {0};
    struct iovec vector = {.iov_base = (char *)text, .iov_len = strlen(text)};
    struct msghdr header = {.msg_iov = &vector, .msg_iovlen = 1};

    if (store != NULL && store->n > 0) {
        size_t size = store->n * sizeof(int);

        header.msg_control = buffer.bytes;
        header.msg_controllen = CMSG_SPACE(size);
        buffer.alignment.cmsg_len = CMSG_LEN(size);
        buffer.alignment.cmsg_level = SOL_SOCKET;
        buffer.alignment.cmsg_type = SCM_RIGHTS;
        memcpy(buffer.bytes + CMSG_LEN(0), store->fds, size);
    }
    return sendmsg(socket, &header, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 ? -errno : 0;
}
