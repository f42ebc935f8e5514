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

/*
 * Linux keeps using the cached route of an open socket after its IPv6 destination has moved to this host,
 * and neighbour discovery for that destination soon fails. Adding and removing a route invalidates the
 * cache. This is done in two rounds, because the VIP may be added to its interface just after the first
 * round has begun.
 */
#define ROUTE_REFRESH_ROUNDS 2

void local_schedule_route_refresh(struct balance *balance)
{
    atomic_store(&balance->n_route_refreshes, ROUTE_REFRESH_ROUNDS);
}

void balance_refresh_ipv6_routes(struct balance *balance)
{
    unsigned left = atomic_load(&balance->n_route_refreshes);
    if (left == 0) {
        return;
    }
    if (!atomic_compare_exchange_strong(&balance->n_route_refreshes, &left, left - 1)) {
        return; /* Another VIP has just arrived. The next call refreshes all routes. */
    }
    int fd = MAP_FD(balance, places);
    struct fence_key key, next;
    struct place place;
    for (const struct fence_key *last = NULL; bpf_map_get_next_key(fd, last, &next) == 0; last = &key) {
        key = next;
        if (key.family == 6 && bpf_map_lookup_elem(fd, &key, &place) == 0 && place.state == PLACE_HERE &&
            place.ifindex) {
            const struct addr vip = fence_key_to_addr(&key);
            route_invalidate_cached(&vip, place.ifindex);
        }
    }
}
