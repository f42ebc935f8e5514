/* This library imitates a pause of a daemon just after it has sent a SYN. It is loaded with LD_PRELOAD. While
 * the file $PAUSE_AFTER_SYN exists, the next connect() of a TCP socket deletes that file, and then pauses. */

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

constexpr unsigned PAUSE_US = 80000;

static bool is_stream(int fd)
{
    int type = 0;

    return getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof type}) == 0 && type == SOCK_STREAM;
}

int connect(int fd, const struct sockaddr *to, socklen_t length)
{
    const char *path = getenv("PAUSE_AFTER_SYN");
    int result = (int)syscall(SYS_connect, fd, to, length);
    int error = errno;

    if (path != nullptr && to->sa_family != AF_UNIX && is_stream(fd) && unlink(path) == 0) {
        usleep(PAUSE_US);
    }
    errno = error;
    return result;
}
