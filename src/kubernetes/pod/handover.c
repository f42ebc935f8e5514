/* The lock and the socket in /run/vipd. See handover.h. */

#include "kubernetes/pod/handover.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/buffer.h"
#include "base/heap.h"
#include "kubernetes/pod/files.h"
#include "kubernetes/support/say.h"

#define LOCK_PATH SOCKET_DIRECTORY "/supervisor.lock"
#define SOCKET_PATH SOCKET_DIRECTORY "/supervisor.sock"
#define SOCKET_TYPE (SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK)

#define MESSAGE_REQUEST "request"
#define MESSAGE_RELEASED "released " /* The names of the descriptors follow. */
#define MESSAGE_STARTED "started"

static const struct sockaddr_un ADDRESS = {.sun_family = AF_UNIX, .sun_path = SOCKET_PATH};

static void begin_listening(struct handover *handover)
{
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCKET_TYPE, 0);

    files_remove(SOCKET_PATH);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&ADDRESS, sizeof ADDRESS) < 0 || listen(fd, 4) < 0) {
        say("cannot create %s, so no new pod can take over from this one: %s", SOCKET_PATH, strerror(errno));
        return;
    }
    handover->listen_fd = fd_take_ownership(&fd);
}

bool handover_lock(struct handover *handover)
{
    AUTO_CLOSE int fd = open(LOCK_PATH, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

    if (fd < 0) {
        say("cannot open %s: %s. If this host runs its own vipd, use the value daemon: host", LOCK_PATH,
            strerror(errno));
        return false;
    }
    if (flock(fd, LOCK_EX | LOCK_NB) < 0) {
        return false;
    }
    handover->lock_fd = fd_take_ownership(&fd);
    begin_listening(handover);
    return true;
}

bool handover_request(struct handover *handover)
{
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCKET_TYPE, 0);

    if (fd < 0 || connect(fd, (const struct sockaddr *)&ADDRESS, sizeof ADDRESS) < 0) {
        say("cannot connect to the pod that runs this node's daemon: %s", strerror(errno));
        return false;
    }
    if (fd_message_send(fd, MESSAGE_REQUEST, NULL) != 0) {
        return false;
    }
    handover->peer_fd = fd_take_ownership(&fd);
    return true;
}

void handover_accept(struct handover *handover)
{
    AUTO_CLOSE int fd = accept4(handover->listen_fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    if (fd >= 0 && handover->peer_fd < 0) {
        handover->peer_fd = fd_take_ownership(&fd);
    }
}

enum handover_event handover_receive(struct handover *handover, struct descriptors *store)
{
    CLEANUP(fd_message_clear) struct fd_message message = {0};

    if (handover->peer_fd < 0) {
        return HANDOVER_NOTHING;
    }
    ssize_t len = fd_message_receive(handover->peer_fd, &message);
    if (len == -EAGAIN || len == -EINTR) {
        return HANDOVER_NOTHING;
    }
    if (len <= 0) {
        handover_disconnect(handover);
        return HANDOVER_CLOSED;
    }
    if (strncmp(message.text, MESSAGE_RELEASED, strlen(MESSAGE_RELEASED)) == 0) {
        descriptors_take_from_message(store, message.text + strlen(MESSAGE_RELEASED), &message);
        return HANDOVER_RELEASED;
    }
    if (streq(message.text, MESSAGE_REQUEST)) {
        return HANDOVER_REQUESTED;
    }
    return streq(message.text, MESSAGE_STARTED) ? HANDOVER_STARTED : HANDOVER_NOTHING;
}

bool handover_release(struct handover *handover, const struct descriptors *store)
{
    char names[FD_MESSAGE_TEXT_SIZE];

    fd_close(&handover->listen_fd);
    fd_close(&handover->lock_fd);
    descriptors_join_names(store, names);
    if (fd_message_send(handover->peer_fd, FORMAT_TEMP(MESSAGE_RELEASED "%s", names), store) != 0) {
        handover_disconnect(handover);
        return false;
    }
    return true;
}

void handover_report_start(struct handover *handover)
{
    (void)fd_message_send(handover->peer_fd, MESSAGE_STARTED, NULL); /* The old pod may be gone. */
}

void handover_disconnect(struct handover *handover)
{
    fd_close(&handover->peer_fd);
}
