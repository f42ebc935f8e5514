/* The programs for clients on this host itself, at the root of its control groups. */

#include <fcntl.h>
#include <mntent.h>
#include <sys/mount.h>
#include <sys/socket.h>

#include "io/balance/private.h"

#ifndef SO_NETNS_COOKIE
#define SO_NETNS_COOKIE 71 /* Linux 5.14 */
#endif

static void list(const struct balance_bpf *skeleton, struct bpf_program *ret[LOCAL_PROGRAMS_N])
{
    struct bpf_program *const all[LOCAL_PROGRAMS_N] = {skeleton->progs.vipd_connect4, skeleton->progs.vipd_connect6, skeleton->progs.vipd_sendmsg4,
                                                       skeleton->progs.vipd_sendmsg6};
    memcpy(ret, all, sizeof all);
}

void local_prepare(struct balance_bpf *skeleton, bool wanted)
{
    struct bpf_program *all[LOCAL_PROGRAMS_N];
    list(skeleton, all);
    for (int i = 0; i < LOCAL_PROGRAMS_N; i++) {
        (void)bpf_program__set_autoload(all[i], wanted);
    }
}

/* Where the second version of control groups is mounted: at /sys/fs/cgroup, or below it beside the first one. */
static int open_mounted(void)
{
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    int fd = -1;
    for (const struct mntent *mount; mounts && fd < 0 && (mount = getmntent(mounts));) {
        if (streq(mount->mnt_type, "cgroup2")) {
            fd = open(mount->mnt_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        }
    }
    if (mounts) {
        (void)endmntent(mounts);
    }
    return fd;
}

/* For who does not see it, as below `ip netns exec`, but may mount: it is mounted nowhere, and gone with its descriptor. */
static int open_unmounted(void)
{
    AUTO_CLOSE int context = fsopen("cgroup2", FSOPEN_CLOEXEC);
    AUTO_CLOSE int mount = context >= 0 && fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0 ? fsmount(context, FSMOUNT_CLOEXEC, 0) : -1;
    return mount >= 0 ? openat(mount, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
}

int local_open_root(void)
{
    int fd = open_mounted();
    return fd >= 0 ? fd : open_unmounted();
}

static uint64_t read_netns(void)
{
    uint64_t cookie = 0;
    socklen_t len = sizeof cookie;
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &len) == 0 ? cookie : 0;
}

void local_attach(struct balance *balance, int root)
{
    struct bpf_program *all[LOCAL_PROGRAMS_N];
    list(balance->skeleton, all);
    balance->netns = read_netns();
    for (int i = 0; i < LOCAL_PROGRAMS_N; i++) {
        int fd = bpf_program__fd(all[i]);
        balance->links[i] = fd >= 0 && root >= 0 && balance->netns
                                ? bpf_link_create(fd, root, bpf_program__expected_attach_type(all[i]), NULL)
                                : -1;
    }
}

bool balance_serves_host(const struct balance *balance)
{
    return balance->links[0] > 0;
}

/* ----------------------------------------------------------------
 * Linux goes on using the route of an open socket when the IPv6 address that it leads to has come to this host, and soon finds no neighbour there.
 * A route that is added and removed makes it look again. */

#define ROUNDS 2 /* the address comes a moment after the first may have begun */

void renew_later(struct balance *balance)
{
    atomic_store(&balance->renewals, ROUNDS);
}

void balance_renew(struct balance *balance)
{
    unsigned left = atomic_load(&balance->renewals);
    if (!left || !atomic_compare_exchange_strong(&balance->renewals, &left, left - 1)) {
        return; /* else another VIP came just now: the next round */
    }
    int fd = MAP_FD(balance, places);
    struct fence_key key, next;
    struct place place;
    for (const struct fence_key *last = NULL; bpf_map_get_next_key(fd, last, &next) == 0; last = &key) {
        key = next;
        if (key.family == 6 && bpf_map_lookup_elem(fd, &key, &place) == 0 && place.state == PLACE_HERE && place.ifindex) {
            const struct addr vip = fence_key_addr(&key);
            route_renew(&vip, place.ifindex);
        }
    }
}
