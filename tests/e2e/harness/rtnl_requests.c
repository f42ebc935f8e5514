/* This library reports each request that takes the kernel's rtnl lock and is made by the main thread, which
 * runs vipd's event loop. It writes one line to standard error for each, which says whether the loop has
 * started. test_lock.py loads it with LD_PRELOAD. */

#include <dlfcn.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

static bool has_loop_started; /* Only the main thread uses this flag. */

static bool is_main_thread(void)
{
    return gettid() == getpid();
}

static void report_request(unsigned type)
{
    dprintf(STDERR_FILENO, "rtnetlink request of type %u %s the event loop\n", type,
            has_loop_started ? "on" : "before");
}

static bool is_rtnetlink_socket(int fd)
{
    int domain = 0;
    int protocol = 0;
    socklen_t size = sizeof(int);

    return getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 && domain == AF_NETLINK &&
           getsockopt(fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &size) == 0 && protocol == NETLINK_ROUTE;
}

static void report_if_rtnl_lock_is_taken(int fd, const void *bytes, size_t size)
{
    const struct nlmsghdr *header = bytes;

    if (!is_main_thread() || size < sizeof *header || !is_rtnetlink_socket(fd)) {
        return;
    }
    if (header->nlmsg_type == RTM_GETROUTE && (header->nlmsg_flags & NLM_F_DUMP) == 0) {
        return; /* The kernel looks up a single route without the lock. */
    }
    report_request(header->nlmsg_type);
}

/* libuv waits for events with this function. */
int epoll_wait(int fd, struct epoll_event *events, int max_events, int timeout_ms)
{
    if (is_main_thread() && !has_loop_started) {
        has_loop_started = true;
        dprintf(STDERR_FILENO, "the event loop has started\n");
    }
    return epoll_pwait(fd, events, max_events, timeout_ms, NULL);
}

/* libnl sends with this function. */
ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
    if (message->msg_iovlen > 0) {
        report_if_rtnl_lock_is_taken(fd, message->msg_iov[0].iov_base, message->msg_iov[0].iov_len);
    }
    return syscall(SYS_sendmsg, fd, message, flags);
}

/* libbpf sends with this function. */
ssize_t send(int fd, const void *bytes, size_t size, int flags)
{
    report_if_rtnl_lock_is_taken(fd, bytes, size);
    return sendto(fd, bytes, size, flags, NULL, 0);
}

/* The C library dumps the links for this function, without calling either of the two functions above. */
struct if_nameindex *if_nameindex(void)
{
    struct if_nameindex *(*original)(void) = dlsym(RTLD_NEXT, "if_nameindex");

    if (is_main_thread()) {
        report_request(RTM_GETLINK);
    }
    return original();
}
