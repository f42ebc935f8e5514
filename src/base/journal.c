/*
 * Waits until systemd-journald has read this process's messages. journald reads datagrams in order, so the
 * process sends one extra datagram, and polls until that datagram has left the socket's send queue.
 */

#include "base/journal.h"
#include "base/base.h"

#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include <linux/sockios.h>

static void wait_for_empty_send_queue(int fd, int max_ms)
{
    const struct timespec one_millisecond = {.tv_nsec = 1000000};

    for (int waited_ms = 0; waited_ms < max_ms; waited_ms++) {
        int n_unread;

        if (ioctl(fd, SIOCOUTQ, &n_unread) != 0 || n_unread <= 0) {
            return;
        }
        nanosleep(&one_millisecond, NULL);
    }
}

void journal_wait_until_read(const char *path, int max_ms)
{
    static const char EMPTY_ENTRY[] = "\n"; /* journald does not store an entry that has no fields. */
    struct sockaddr_un journal = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0) {
        return;
    }
    TEXT_COPY(journal.sun_path, path);
    if (sendto(fd, EMPTY_ENTRY, sizeof EMPTY_ENTRY - 1, 0, (const struct sockaddr *)&journal,
               sizeof journal) > 0) {
        wait_for_empty_send_queue(fd, max_ms);
    }
    close(fd);
}
