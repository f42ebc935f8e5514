/* This library stops every thread that reads tc filters after the process has done so QUOTA times. That shows
 * what a daemon achieves with a fixed amount of work on interfaces. test_attachment.py loads it with
 * LD_PRELOAD. */

#include <linux/rtnetlink.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define QUOTA 60

static bool is_filter_dump(int fd, const struct msghdr *message)
{
    int domain = 0;
    socklen_t size = sizeof domain;

    if (getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &size) != 0 || domain != AF_NETLINK) {
        return false;
    }
    if (message->msg_iovlen == 0 || message->msg_iov[0].iov_len < sizeof(struct nlmsghdr)) {
        return false;
    }
    const struct nlmsghdr *header = message->msg_iov[0].iov_base;
    return header->nlmsg_type == RTM_GETTFILTER;
}

/* libnl sends with this function. */
ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
    static atomic_uint n_dumps;

    if (is_filter_dump(fd, message) && atomic_fetch_add(&n_dumps, 1) >= QUOTA) {
        for (;;) {
            pause();
        }
    }
    return syscall(SYS_sendmsg, fd, message, flags);
}
