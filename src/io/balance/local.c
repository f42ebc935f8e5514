/* Serves clients on this host itself: attaches the cgroup programs to the cgroup root, and refreshes the
 * cached IPv6 routes of open sockets. */

#include <fcntl.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "io/balance/private.h"

#ifndef SO_NETNS_COOKIE
#define SO_NETNS_COOKIE 71 /* Older headers lack this option of Linux 5.14. */
#endif

static void list_cgroup_programs(const struct balance_bpf *skeleton,
                                 struct bpf_program *ret[LOCAL_PROGRAMS_N])
{
    struct bpf_program *const programs[LOCAL_PROGRAMS_N] = {
        skeleton->progs.vipd_connect4, skeleton->progs.vipd_connect6, skeleton->progs.vipd_sendmsg4,
        skeleton->progs.vipd_sendmsg6};
    memcpy(ret, programs, sizeof programs);
}

void local_set_autoload(struct balance_bpf *skeleton, bool enabled)
{
    struct bpf_program *programs[LOCAL_PROGRAMS_N];
    list_cgroup_programs(skeleton, programs);
    for (int i = 0; i < LOCAL_PROGRAMS_N; i++) {
        /* This call fails only after the programs have been loaded. */
        (void)bpf_program__set_autoload(programs[i], enabled);
    }
}

/* Opens the first cgroup v2 mount. It is /sys/fs/cgroup, or a directory below that if cgroup v1 is mounted
 * too. */
static int open_mounted_cgroup_root(void)
{
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    int fd = -1;

    if (!mounts) {
        return -1;
    }
    while (fd < 0) {
        const struct mntent *mount = getmntent(mounts);
        if (!mount) {
            break;
        }
        if (streq(mount->mnt_type, "cgroup2")) {
            fd = open(mount->mnt_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        }
    }
    (void)endmntent(mounts);
    return fd;
}

/* Opens the cgroup root through a detached mount, which disappears with its descriptor. This is for a process
 * that may mount but sees no cgroup v2 mount, as under `ip netns exec`. glibc has no wrappers for these
 * system calls before 2.36. */
static int open_detached_cgroup_root(void)
{
    AUTO_CLOSE int context = (int)syscall(SYS_fsopen, "cgroup2", FSOPEN_CLOEXEC);
    if (context < 0 || syscall(SYS_fsconfig, context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) != 0) {
        return -1;
    }
    AUTO_CLOSE int mount = (int)syscall(SYS_fsmount, context, FSMOUNT_CLOEXEC, 0);
    if (mount < 0) {
        return -1;
    }
    return openat(mount, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

int local_open_cgroup_root(void)
{
    int fd = open_mounted_cgroup_root();
    if (fd >= 0) {
        return fd;
    }
    return open_detached_cgroup_root();
}

static uint64_t read_netns_cookie(void)
{
    uint64_t cookie = 0;
    socklen_t len = sizeof cookie;
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &len) != 0) {
        return 0;
    }
    return cookie;
}

void local_attach_programs(struct balance *balance, int root_fd)
{
    struct bpf_program *programs[LOCAL_PROGRAMS_N];
    list_cgroup_programs(balance->skeleton, programs);
    balance->netns = read_netns_cookie();
    for (int i = 0; i < LOCAL_PROGRAMS_N; i++) {
        int fd = bpf_program__fd(programs[i]);
        balance->cgroup_links[i] = -1;
        if (fd >= 0 && root_fd >= 0 && balance->netns) {
            balance->cgroup_links[i] =
                bpf_link_create(fd, root_fd, bpf_program__expected_attach_type(programs[i]), NULL);
        }
    }
}

bool balance_serves_local_clients(const struct balance *balance)
{
    return balance->cgroup_links[0] > 0;
}
