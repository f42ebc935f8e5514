/*
 * This library lets a test control the daemon's fsync() and fdatasync(). test_slow_disks.py loads it with
 * LD_PRELOAD.
 *
 * The file named by the environment variable STEADY_DISK has two 32-bit numbers: how many milliseconds each
 * sync takes, and the errno with which it fails, or 0. Syncs of the database never fail, because the daemon
 * would then exit as soon as any Raft log entry happened to arrive. Nothing is really synced, so that the
 * speed of the machine's disk does not matter.
 */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

struct behaviour
{
    uint32_t sync_ms;
    uint32_t error;
};

static struct behaviour read_sync_delay_and_errno(void)
{
    struct behaviour behaviour = {0};
    const char *path = getenv("STEADY_DISK");

    if (path == NULL) {
        abort();
    }
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || read(fd, &behaviour, sizeof behaviour) != (ssize_t)sizeof behaviour) {
        abort();
    }
    close(fd);
    return behaviour;
}

static bool is_database_fd(int fd)
{
    char link[PATH_MAX];
    char path[PATH_MAX] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/vipd.db") != NULL;
}

int fsync(int fd)
{
    struct behaviour behaviour = read_sync_delay_and_errno();
    struct timespec left = {.tv_sec = behaviour.sync_ms / 1000,
                            .tv_nsec = behaviour.sync_ms % 1000 * 1000000L};

    while (nanosleep(&left, &left) < 0 && errno == EINTR) {
    }
    if (behaviour.error != 0 && !is_database_fd(fd)) {
        errno = (int)behaviour.error;
        return -1;
    }
    return 0;
}

int fdatasync(int fd)
{
    return fsync(fd);
}
