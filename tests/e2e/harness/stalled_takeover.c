/*
 * A preloaded library that stalls the daemon once after each takeover request, in the middle of an iteration
 * of its event loop. The stall is in the connect() with which the daemon probes the other node.
 */

#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define STALL_S 2 /* longer than the daemon's test that a node is silent */

static _Thread_local bool is_stall_due;

ssize_t read(int fd, void *buffer, size_t size)
{
    static const char OPERATION[] = "takeover";
    ssize_t length = syscall(SYS_read, fd, buffer, size);

    if (length > 0 && memmem(buffer, (size_t)length, OPERATION, strlen(OPERATION)) != NULL) {
        is_stall_due = true;
    }
    return length;
}

int connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t length)
{
    static const char MESSAGE[] = "the takeover request has stalled\n";

    if (is_stall_due) {
        is_stall_due = false;
        sleep(STALL_S);
        syscall(SYS_write, STDERR_FILENO, MESSAGE, strlen(MESSAGE));
    }
    return (int)syscall(SYS_connect, fd, address.__sockaddr__, length);
}
