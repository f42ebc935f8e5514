/*
 * The programs of hooks and checks have the daemon's user, so the socket's mode does not keep them out. But
 * they have no capabilities, and cannot gain any, whereas the daemon has CAP_NET_ADMIN. BIRD has that
 * capability too, so its systemd unit hides the socket.
 */

#include "units/peer.h"

#include <linux/capability.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/file.h"

#define UID_MAP_SIZE 256

static bool has_net_admin_capability(pid_t pid)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3, .pid = pid};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {{0}};

    if (syscall(SYS_capget, &header, sets) < 0) {
        return false;
    }
    return (sets[CAP_TO_INDEX(CAP_NET_ADMIN)].permitted & CAP_TO_MASK(CAP_NET_ADMIN)) != 0;
}

/*
 * Any process has all capabilities in a user namespace that it creates, but it cannot map all of our user ids
 * there. The namespaces themselves cannot be compared without the right to trace the process.
 */
static bool has_our_uid_map(pid_t pid)
{
    char ours[UID_MAP_SIZE] = "";
    char theirs[UID_MAP_SIZE] = "";

    if (file_read("/proc/self/uid_map", ours, sizeof ours - 1) == -ENOENT) {
        return true; /* The kernel has no user namespaces. */
    }
    if (file_read(FORMAT_TEMP("/proc/%d/uid_map", (int)pid), theirs, sizeof theirs - 1) <= 0) {
        return false;
    }
    return streq(ours, theirs);
}

bool peer_is_daemon(int fd)
{
    struct ucred peer;
    socklen_t size = sizeof peer;

    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) < 0 || peer.pid == 0) {
        return false;
    }
    /* In this order, a process gains nothing by creating a namespace between the two checks. */
    return has_net_admin_capability(peer.pid) && has_our_uid_map(peer.pid);
}
