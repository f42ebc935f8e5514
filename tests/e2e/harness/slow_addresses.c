/* This library makes the kernel seem slow to add addresses, as it is when it has thousands, without keeping
 * the rtnl lock busy. It is loaded with LD_PRELOAD, and acts while the file $SLOW_ADDRESSES exists. */

#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DELAY_PER_ADDRESS_US 100000

static bool is_address_addition(const struct iovec *vector)
{
    const struct nlmsghdr *header = vector->iov_base;

    return vector->iov_len >= sizeof *header && header->nlmsg_len == vector->iov_len &&
           header->nlmsg_type == RTM_NEWADDR && (header->nlmsg_flags & NLM_F_CREATE) != 0;
}

/* libnl sends with this function. Each request of a batch has its own vector. */
ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
    const char *path = getenv("SLOW_ADDRESSES");

    for (size_t i = 0; path != NULL && i < message->msg_iovlen; i++) {
        if (is_address_addition(&message->msg_iov[i]) && access(path, F_OK) == 0) {
            usleep(DELAY_PER_ADDRESS_US);
        }
    }
    return syscall(SYS_sendmsg, fd, message, flags);
}
