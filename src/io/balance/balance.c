/* The daemon's half of the kernel's part of services: loading, counters. */

#include "io/balance/private.h"

/* ----------------------------------------------------------------
 * The tables of an earlier run, by way of its programs, which are still on the interfaces. */

#define MAPS_MAX 32 /* of one program */

static const char *const NAMES[BALANCE_TABLES_N] = {[BALANCE_FLOWS] = "flows", [BALANCE_REPLIES] = "replies", [BALANCE_TOTALS] = "totals"};

void balance_forget(struct balance_tables *tables)
{
    FOR_ALL(fd, tables->fds) {
        fd_close(fd);
    }
}

static int find_at(const char *dev, unsigned ifindex, void *ud)
{
    uint32_t *id = ud;
    struct fence_hook hook;
    struct tcx_list list;
    if (!*id && ifindex != LO_IFINDEX && place_read(dev, ifindex, FENCE_IN, &hook) == 0 && hook.n_ours) {
        *id = hook.ours[0].prog_id;
    }
    for (unsigned i = 0; !*id && ifindex != LO_IFINDEX && tcx_read((int)ifindex, FENCE_IN, &list) == 0 && i < list.n; i++) {
        *id = tcx_knows(list.ids[i], TCX_SERVICES) ? list.ids[i] : 0;
    }
    return 0;
}

/* Keeps a map if it is one of those that are looked for. */
static void sort_in(uint32_t id, struct balance_tables *ret)
{
    struct bpf_map_info info = {0};
    uint32_t len = sizeof info;
    AUTO_CLOSE int fd = bpf_map_get_fd_by_id(id);
    for (enum balance_table i = 0; i < BALANCE_TABLES_N && fd >= 0 && bpf_obj_get_info_by_fd(fd, &info, &len) == 0; i++) {
        if (ret->fds[i] < 0 && streq(info.name, NAMES[i])) {
            ret->fds[i] = fd_take(&fd);
        }
    }
}

void balance_inherit(struct balance_tables *ret)
{
    uint32_t maps[MAPS_MAX], id = 0;
    struct bpf_prog_info info = {.nr_map_ids = MAPS_MAX, .map_ids = (uint64_t)(uintptr_t)maps};
    uint32_t len = sizeof info;

    tcx_inherit();
    (void)fence_each_link(find_at, &id);
    *ret = (struct balance_tables){.fds = {-1, -1, -1}, .cgroups = local_open_root()};
    AUTO_CLOSE int program = id ? bpf_prog_get_fd_by_id(id) : -1;
    if (program >= 0 && bpf_obj_get_info_by_fd(program, &info, &len) == 0) {
        FOR_FIRST(map, maps, MIN(info.nr_map_ids, MAPS_MAX)) {
            sort_in(*map, ret);
        }
    }
}

/* ---------------------------------------------------------------- loading */

static struct bpf_map *table_map(const struct balance *balance, enum balance_table table)
{
    return bpf_object__find_map_by_name(balance->skeleton->obj, NAMES[table]);
}

void balance_tables(const struct balance *balance, struct balance_tables *ret)
{
    for (enum balance_table i = 0; i < BALANCE_TABLES_N; i++) {
        ret->fds[i] = bpf_map__fd(table_map(balance, i));
    }
}

static bool fits(const struct bpf_map *map, int fd)
{
    struct bpf_map_info info = {0};
    uint32_t len = sizeof info;
    return fd >= 0 && bpf_obj_get_info_by_fd(fd, &info, &len) == 0 && info.type == bpf_map__type(map) &&
           info.key_size == bpf_map__key_size(map) && info.value_size == bpf_map__value_size(map);
}

/* All or none: a flow is in two of them. */
static int take_over(struct balance *balance, const struct balance_tables *earlier)
{
    int r = 0;
    for (enum balance_table i = 0; earlier && i < BALANCE_TABLES_N; i++) {
        if (!fits(table_map(balance, i), earlier->fds[i])) {
            return 0;
        }
    }
    for (enum balance_table i = 0; r == 0 && earlier && i < BALANCE_TABLES_N; i++) {
        r = bpf_map__reuse_fd(table_map(balance, i), earlier->fds[i]);
    }
    return r;
}

/* Of kernel/bpf/bpf_lru_list.c. */
#define LOCAL_FREE_TARGET 128

uint32_t balance_entries(uint32_t room, int processors)
{
    return room + LOCAL_FREE_TARGET * (uint32_t)(processors > 0 ? processors : 1);
}

static int make_room(const struct balance_bpf *skeleton)
{
    struct bpf_map *const all[] = {skeleton->maps.flows, skeleton->maps.replies, skeleton->maps.fragments};
    int r = 0;
    for (size_t i = 0; r == 0 && i < LENGTH(all); i++) {
        r = bpf_map__set_max_entries(all[i], balance_entries(bpf_map__max_entries(all[i]), libbpf_num_possible_cpus()));
    }
    return r;
}

static int load_once(struct balance *balance, const struct fence *fence, const struct balance_tables *earlier, bool local)
{
    int vips_fd, lease_fd;
    fence_libbpf_listen();
    balance->skeleton = balance_bpf__open();
    if (!balance->skeleton) {
        return -errno;
    }
    fence_share(fence, &vips_fd, &lease_fd);
    int r = bpf_map__reuse_fd(balance->skeleton->maps.vips, vips_fd);
    r = r ? r : bpf_map__reuse_fd(balance->skeleton->maps.lease, lease_fd);
    r = r ? r : make_room(balance->skeleton);
    r = r ? r : take_over(balance, earlier);
    local_prepare(balance->skeleton, local);
    return r ? r : balance_bpf__load(balance->skeleton);
}

static int load(struct balance *balance, const struct fence *fence, const struct balance_tables *earlier, bool local)
{
    int r = load_once(balance, fence, earlier, local);
    for (int i = 1; r == -EAGAIN && i < LOAD_TRIES; i++) {
        balance_bpf__destroy(balance->skeleton);
        r = load_once(balance, fence, earlier, local);
    }
    return r;
}

/* A kernel without programs for control groups has services all the same, but not for its own processes. */
static int load_what_can_be(struct balance *balance, const struct fence *fence, const struct balance_tables *earlier)
{
    int r = load(balance, fence, earlier, true);
    if (r < 0 && r != -ENOMEM) {
        balance_bpf__destroy(balance->skeleton);
        r = load(balance, fence, earlier, false);
    }
    if (r == -ENOMEM) {
        return fence_fail(r, "cannot load the program of services: out of memory");
    }
    if (r < 0 && fence_verifier_has_rejected()) {
        return fence_fail(-EOPNOTSUPP, "cannot load the program of services: the kernel's verifier rejects %s", fence_libbpf_text());
    }
    if (r < 0) {
        return fence_fail(r == -EPERM ? r : -EOPNOTSUPP, "cannot load the program of services (needed: Linux 6.1): %s: %s", strerror(-r),
                            fence_libbpf_text());
    }
    return 0;
}

static void begin_mirrors(struct balance *balance)
{
    const struct balance_bpf *skeleton = balance->skeleton;
    balance->backends = mirror_of(skeleton->maps.backends);
    balance->backends.counts[0] = MAP_FD(balance, totals);
    balance->backends.counts[1] = MAP_FD(balance, traffic);
    balance->pools = mirror_of(skeleton->maps.pools);
    balance->allowed = mirror_of(skeleton->maps.allowed);
    balance->sources = mirror_of(skeleton->maps.sources);
    balance->services = mirror_of(skeleton->maps.services);
    balance->places = mirror_of(skeleton->maps.places);
    balance->places.counts[0] = MAP_FD(balance, moving);
    balance->forwarders = mirror_of(skeleton->maps.forwarders);
    balance->node_addrs = mirror_of(skeleton->maps.node_addrs);
    balance->near = mirror_of(skeleton->maps.near);
    balance->mtus = mirror_of(skeleton->maps.mtus);
    balance->greedy = mirror_of(skeleton->maps.greedy);
}

int balance_open(struct balance **ret, const struct fence *fence, const struct balance_tables *earlier)
{
    struct balance *balance = calloc(1, sizeof(*balance));
    if (!balance) {
        return fence_fail(-ENOMEM, "out of memory");
    }
    balance->fence = fence;
    balance->ask_fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0); /* which receives nothing */
    int r = load_what_can_be(balance, fence, earlier);
    r = r ? r : fence_program_id(balance->skeleton->progs.vipd_balance_in, &balance->prog_fd[FENCE_IN], &balance->prog_id[FENCE_IN]);
    r = r ? r : fence_program_id(balance->skeleton->progs.vipd_balance_out, &balance->prog_fd[FENCE_OUT], &balance->prog_id[FENCE_OUT]);
    r = r ? r : fence_program_id(balance->skeleton->progs.vipd_balance_lo, &balance->lo_fd, &balance->lo_id);
    if (r < 0) {
        balance_close(balance, false);
        return r;
    }
    begin_mirrors(balance);
    AUTO_CLOSE int root = earlier ? -1 : local_open_root();
    local_attach(balance, earlier ? earlier->cgroups : root);
    *ret = balance;
    return 0;
}

int balance_close(struct balance *balance, bool remove)
{
    if (!balance) {
        return 0;
    }
    int r = remove ? balance_remove_all() : 0;
    FOR_ALL(map, balance->maps) {
        free(map->wanted);
        free(map->written);
    }
    FOR_ALL(link, balance->links) {
        if (*link > 0) {
            (void)close(*link);
        }
    }
    fd_close(&balance->ask_fd);
    ring_buffer__free(balance->ring);
    balance_bpf__destroy(balance->skeleton);
    free(balance);
    return r;
}

int balance_stats(const struct balance *balance, struct balance_stats *ret)
{
    uint64_t sums[COUNTS_N] = {0};
    int r = 0;
    for (uint32_t i = 0; r == 0 && i < COUNTS_N; i++) {
        r = fence_sum(MAP_FD(balance, counters), &i, &sums[i], 1);
    }
    *ret = (struct balance_stats){
        .packets = sums[COUNT_PACKETS],
        .flows = sums[COUNT_FLOWS],
        .moved = sums[COUNT_MOVED],
        .no_backend = sums[COUNT_NO_BACKEND],
        .no_port = sums[COUNT_NO_PORT],
        .not_allowed = sums[COUNT_NOT_ALLOWED],
        .unknown = sums[COUNT_UNKNOWN],
        .unreadable = sums[COUNT_UNREADABLE],
    };
    return r;
}
