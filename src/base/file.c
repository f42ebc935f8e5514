#include "base/file.h"
#include "base/heap.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* A FIFO without a writer reads as if it were at its end. Whether one came. */
static bool has_writer(int fd)
{
    struct pollfd in = {.fd = fd, .events = POLLIN};
    struct stat stat;

    return fstat(fd, &stat) < 0 || !S_ISFIFO(stat.st_mode) || poll(&in, 1, FILE_WRITER_MS) != 0;
}

static ssize_t read_all(int fd, char *ret, size_t size)
{
    struct pollfd in = {.fd = fd, .events = POLLIN};
    size_t at = 0;
    bool asked = false;

    while (at < size) {
        ssize_t n = read(fd, ret + at, size - at);

        if (n > 0) {
            at += (size_t)n;
        } else if (n < 0 && errno == EAGAIN) {
            (void)poll(&in, 1, -1);
        } else if (n < 0 && errno != EINTR) {
            return -errno;
        } else if (n == 0 && (at > 0 || asked)) {
            break;
        } else if (n == 0) {
            asked = true;
            if (!has_writer(fd)) {
                return -ENOLINK;
            }
        }
    }
    return (ssize_t)at;
}

ssize_t file_read(const char *path, char *ret, size_t size)
{
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);

    return fd < 0 ? -errno : read_all(fd, ret, size);
}

int file_write(int fd, const void *bytes, size_t len)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = write(fd, (const char *)bytes + done, len - done);

        if (n < 0 && errno != EINTR) {
            return -errno;
        }
        done += (size_t)MAX(n, 0);
    }
    return 0;
}

const char *file_error(int error)
{
    return error == ENOLINK ? "it is a FIFO, and no program writes into it" : strerror(error);
}

bool file_fill_descriptors(int flags)
{
    bool had_output = fcntl(STDOUT_FILENO, F_GETFD) >= 0;
    int fd;

    do {
        fd = open("/dev/null", flags); // NOLINT(android-cloexec-open): programs that it becomes or starts need them, too
    } while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd >= 0) {
        close(fd);
    }
    return !had_output;
}
