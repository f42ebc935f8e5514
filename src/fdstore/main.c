/* vipd-fdstore holds descriptors for a daemon that has no service manager, and passes them to the next daemon
 * (base/fd_store_protocol.h). */

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/prctl.h>

#include "base/descriptors.h"
#include "base/fd_store_protocol.h"
#include "base/heap.h"

/* An init system starts the next daemon within this time. */
#define SUCCESSOR_WAIT_S 10

static struct descriptors store;

/* Executes the messages that the daemon has sent. Returns false if the daemon has exited. */
static bool receive_from_daemon(void)
{
    for (;;) {
        CLEANUP(fd_message_clear) struct fd_message message = {0};
        ssize_t len = fd_message_receive(FD_STORE_DAEMON_FD, &message);

        if (len <= 0) {
            return len == -EAGAIN;
        }
        descriptors_remove(&store, message.text);
        if (message.n_fds > 0) {
            descriptors_add(&store, message.text, fd_take_ownership(&message.fds[0]));
        }
    }
}

/* Returns when the daemon has exited. Until then, a second daemon gets nothing. */
static void serve_daemon(void)
{
    struct pollfd fds[] = {{.fd = FD_STORE_DAEMON_FD, .events = POLLIN},
                           {.fd = FD_STORE_LISTENER_FD, .events = POLLIN}};

    while (poll(fds, countof(fds), -1) > 0 && receive_from_daemon()) {
        if (fds[1].revents != 0) {
            int connection = accept(FD_STORE_LISTENER_FD, NULL, NULL);
            fd_close(&connection);
        }
    }
}

/* Returns the connection of the next daemon, or -1. SIGALRM ends the process if none connects in time. */
static int accept_successor(void)
{
    (void)alarm(SUCCESSOR_WAIT_S);
    for (;;) {
        AUTO_CLOSE int connection = accept(FD_STORE_LISTENER_FD, NULL, NULL);

        if (connection < 0 || fd_store_is_same_user(connection)) {
            return fd_take_ownership(&connection);
        }
    }
}

static bool is_started_by_daemon(void)
{
    int is_listening = 0;
    socklen_t size = sizeof is_listening;

    return getsockopt(FD_STORE_LISTENER_FD, SOL_SOCKET, SO_ACCEPTCONN, &is_listening, &size) == 0 &&
           is_listening != 0;
}

int main(void)
{
    char names[FD_MESSAGE_TEXT_SIZE];

    if (!is_started_by_daemon()) {
        printf("vipd-fdstore is started by vipd, and holds descriptors while vipd restarts\n");
        return EXIT_FAILURE;
    }
    /* A script that waits until `pgrep vipd` finds nothing must not wait for this process. */
    (void)prctl(PR_SET_NAME, program_invocation_short_name);
    serve_daemon();
    if (store.n == 0) {
        return EXIT_SUCCESS;
    }
    AUTO_CLOSE int successor = accept_successor();
    if (successor < 0) {
        return EXIT_FAILURE;
    }
    close(FD_STORE_LISTENER_FD); /* The next daemon takes the socket's name as soon as it has the message. */
    int err = fd_message_send(successor, descriptors_join_names(&store, names), &store);
    return err == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
