#include "base/journal.h"
#include "base/base.h"

#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include <linux/sockios.h>

void journal_await(const char *path, int max_ms)
{
    static const char NO_FIELDS[] = "\n"; /* the journal keeps nothing of it, and reads it behind the others */
    const struct timespec pause = {.tv_nsec = 1000000};
    struct sockaddr_un journal = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), unread;

    if (fd < 0) {
        return;
    }
    TEXT_COPY(journal.sun_path, path);
    if (sendto(fd, NO_FIELDS, sizeof NO_FIELDS - 1, 0, (const struct sockaddr *)&journal, sizeof journal) > 0) {
        for (int ms = 0; ms < max_ms && ioctl(fd, SIOCOUTQ, &unread) == 0 && unread > 0; ms++) {
            nanosleep(&pause, NULL);
        }
    }
    close(fd);
}
