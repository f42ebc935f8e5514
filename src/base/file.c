/* Reads and writes whole files, and opens /dev/null in place of a closed stdin, stdout or stderr. */

#include "base/file.h"
#include "base/heap.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FIFO_WRITER_TIMEOUT_MS 3000 /* time for a program to open the other end of a FIFO */

/* Waits for a writer if `fd` is a FIFO, because a FIFO without a writer reads like an empty file. Returns
 * false if the wait timed out. */
static bool wait_for_fifo_writer(int fd)
{
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    struct stat stat;

    if (fstat(fd, &stat) < 0 || !S_ISFIFO(stat.st_mode)) {
        return true;
    }
    return poll(&readable, 1, FIFO_WRITER_TIMEOUT_MS) != 0;
}

/* Reads from the non-blocking `fd` until the end of the file or until `size` bytes are read. Returns the
 * number of bytes or a negative errno. */
static ssize_t read_until_eof(int fd, char *ret, size_t size)
{
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    size_t len = 0;
    bool waited_for_writer = false;

    while (len < size) {
        ssize_t n = read(fd, ret + len, size - len);

        if (n > 0) {
            len += (size_t)n;
        } else if (n == 0) {
            if (len > 0 || waited_for_writer) {
                break;
            }
            waited_for_writer = true;
            if (!wait_for_fifo_writer(fd)) {
                return -ENOLINK;
            }
        } else if (errno == EAGAIN) {
            /* If poll() fails, the loop only calls read() again sooner. */
            (void)poll(&readable, 1, -1);
        } else if (errno != EINTR) {
            return -errno;
        }
    }
    return (ssize_t)len;
}

ssize_t file_read(const char *path, char *ret, size_t size)
{
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);

    if (fd < 0) {
        return -errno;
    }
    return read_until_eof(fd, ret, size);
}

int file_write(int fd, const void *bytes, size_t len)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = write(fd, (const char *)bytes + done, len - done);

        if (n >= 0) {
            done += (size_t)n;
        } else if (errno != EINTR) {
            return -errno;
        }
    }
    return 0;
}

int file_replace(const char *path, const char *new_path, const void *bytes, size_t len,
                 const char *synced_directory)
{
    AUTO_CLOSE int fd = open(new_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        return -errno;
    }
    int err = file_write(fd, bytes, len);
    if (err != 0) {
        return err;
    }
    if (synced_directory != nullptr && fsync(fd) < 0) {
        return -errno;
    }
    if (rename(new_path, path) < 0) {
        return -errno;
    }
    if (synced_directory == nullptr) {
        return 0;
    }
    AUTO_CLOSE int directory = open(synced_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return directory < 0 || fsync(directory) < 0 ? -errno : 0;
}

const char *file_error(int error)
{
    if (error == ENOLINK) {
        return "it is a FIFO that no program writes to";
    }
    if (error == EILSEQ) {
        return "it is neither UTF-8 text nor UTF-16 with a byte-order mark; save it as UTF-8";
    }
    if (error == ELIBACC) {
        return "it is UTF-16, for which this host's C library has no converter; save it as UTF-8";
    }
    return strerror(error);
}

bool file_open_missing_stdio(int flags)
{
    bool had_stdout = fcntl(STDOUT_FILENO, F_GETFD) >= 0;
    int fd;

    /* open() returns the lowest free descriptor. There is no O_CLOEXEC, because programs that this process
     * executes need the standard descriptors too. */
    do {
        fd = open("/dev/null", flags); // NOLINT(android-cloexec-open)
    } while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd >= 0) {
        close(fd);
    }
    return !had_stdout;
}
