/* Writes a line to stderr for each fsync(), with the file and the kind of thread. Tests preload this library.
 */

#include <limits.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int fd)
{
    char link[64];
    char path[PATH_MAX] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) > 0) {
        dprintf(STDERR_FILENO, "fsync by %s: %s\n", syscall(SYS_gettid) == getpid() ? "loop" : "worker",
                path);
    }
    return (int)syscall(SYS_fsync, fd);
}
