/* Loads and unloads the load balancer's eBPF programs, adopts the maps of a previous daemon, and reads the
 * counters. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "io/balance/private.h"

#define PROGRAM_MAPS_MAX 64

/* Each CPU may keep this many free entries of an LRU map (Linux, kernel/bpf/bpf_lru_list.c). */
#define LOCAL_FREE_TARGET 128

static const char *const MAP_NAMES[] = {
    [BALANCE_FLOWS] = "flows", [BALANCE_REPLIES] = "replies", [BALANCE_TOTALS] = "totals"};
static_assert(countof(MAP_NAMES) == BALANCE_TABLES_N, "every inherited map has a name");

void balance_close_inherited_maps(struct balance_tables *tables)
{
    FOR_ALL(fd, tables->fds) {
        fd_close(fd);
    }
}

/*
 * Looks for a load balancer program at the ingress of an interface, and stores its id in the uint32_t at
 * `ud`. Does nothing if an id is stored already.
 */
static int find_program_on_link(const char *dev, unsigned ifindex, void *ud)
{
    uint32_t *id = ud;
    struct hook_list list;

    if (*id || ifindex == LO_IFINDEX) {
        return 0;
    }
    const struct hook_link link = {.ops = hook_choose_ops(), .dev = dev, .ifindex = (int)ifindex};
    int err = link.ops->list(&link, FENCE_IN, &list);
    if (err) {
        return err;
    }
    int position = hook_find_kind(&list, PROGRAM_BALANCER);
    if (position >= 0) {
        *id = list.items[position].id;
    }
    return 0;
}

/* Opens the map with this id, and keeps its descriptor in `ret` if its name is in MAP_NAMES. */
static void inherit_map_by_id(uint32_t id, struct balance_tables *ret)
{
    struct bpf_map_info info = {0};
    uint32_t len = sizeof info;
    AUTO_CLOSE int fd = bpf_map_get_fd_by_id(id);

    if (fd < 0 || bpf_obj_get_info_by_fd(fd, &info, &len) != 0) {
        return;
    }
    for (enum balance_table i = 0; i < BALANCE_TABLES_N; i++) {
        if (ret->fds[i] < 0 && streq(info.name, MAP_NAMES[i])) {
            ret->fds[i] = fd_take_ownership(&fd);
            return;
        }
    }
}

void balance_inherit_maps(struct balance_tables *ret)
{
    uint32_t program_id = 0;

    tcx_register_attached_programs();
    /* An error is ignored: it only means that no maps are inherited. */
    (void)fence_each_link(find_program_on_link, &program_id);
    *ret = (struct balance_tables){.cgroups = local_open_cgroup_root()};
    FOR_ALL(fd, ret->fds) {
        *fd = -1;
    }
    if (!program_id) {
        return;
    }

    uint32_t map_ids[PROGRAM_MAPS_MAX];
    struct bpf_prog_info info = {.nr_map_ids = PROGRAM_MAPS_MAX, .map_ids = (uint64_t)(uintptr_t)map_ids};
    uint32_t len = sizeof info;
    AUTO_CLOSE int program_fd = bpf_prog_get_fd_by_id(program_id);
    if (program_fd < 0 || bpf_obj_get_info_by_fd(program_fd, &info, &len) != 0) {
        return;
    }
    FOR_FIRST(map_id, map_ids, MIN(info.nr_map_ids, PROGRAM_MAPS_MAX)) {
        inherit_map_by_id(*map_id, ret);
    }
}

static struct bpf_map *get_map_kept_across_restarts(const struct balance *balance, enum balance_table table)
{
    return bpf_object__find_map_by_name(balance->skeleton->obj, MAP_NAMES[table]);
}

void balance_get_persistent_map_fds(const struct balance *balance, struct balance_tables *ret)
{
    for (enum balance_table i = 0; i < BALANCE_TABLES_N; i++) {
        ret->fds[i] = bpf_map__fd(get_map_kept_across_restarts(balance, i));
    }
}

static bool map_layout_matches(const struct bpf_map *map, int fd)
{
    struct bpf_map_info info = {0};
    uint32_t len = sizeof info;

    if (fd < 0 || bpf_obj_get_info_by_fd(fd, &info, &len) != 0) {
        return false;
    }
    return info.type == bpf_map__type(map) && info.key_size == bpf_map__key_size(map) &&
           info.value_size == bpf_map__value_size(map);
}

/* Reuses all maps of the previous daemon or none of them, because a flow has entries in two maps. */
static int reuse_inherited_maps(struct balance *balance, const struct balance_tables *earlier)
{
    if (!earlier) {
        return 0;
    }
    for (enum balance_table i = 0; i < BALANCE_TABLES_N; i++) {
        if (!map_layout_matches(get_map_kept_across_restarts(balance, i), earlier->fds[i])) {
            return 0;
        }
    }
    for (enum balance_table i = 0; i < BALANCE_TABLES_N; i++) {
        int err = bpf_map__reuse_fd(get_map_kept_across_restarts(balance, i), earlier->fds[i]);
        if (err) {
            return err;
        }
    }
    return 0;
}

uint32_t balance_compute_lru_size(uint32_t capacity, int n_cpus)
{
    return capacity + LOCAL_FREE_TARGET * (uint32_t)MAX(n_cpus, 1);
}

static int resize_lru_maps(const struct balance_bpf *skeleton)
{
    struct bpf_map *const maps[] = {skeleton->maps.flows, skeleton->maps.replies, skeleton->maps.fragments,
                                    skeleton->maps.sticky, skeleton->maps.outgoing};

    for (size_t i = 0; i < countof(maps); i++) {
        uint32_t size = balance_compute_lru_size(bpf_map__max_entries(maps[i]), libbpf_num_possible_cpus());
        int err = bpf_map__set_max_entries(maps[i], size);
        if (err) {
            return err;
        }
    }
    return 0;
}

static int load_programs_once(struct balance *balance, const struct fence *fence,
                              const struct balance_tables *earlier, bool with_cgroups)
{
    int vips_fd, lease_fd;

    fence_capture_libbpf_warnings();
    balance->skeleton = balance_bpf__open();
    if (!balance->skeleton) {
        return -errno;
    }
    fence_share(fence, &vips_fd, &lease_fd);
    int err = bpf_map__reuse_fd(balance->skeleton->maps.vips, vips_fd);
    if (err) {
        return err;
    }
    err = bpf_map__reuse_fd(balance->skeleton->maps.data_lease, lease_fd);
    if (err) {
        return err;
    }
    err = resize_lru_maps(balance->skeleton);
    if (err) {
        return err;
    }
    err = reuse_inherited_maps(balance, earlier);
    if (err) {
        return err;
    }
    local_set_autoload(balance->skeleton, with_cgroups);
    return balance_bpf__load(balance->skeleton);
}

static int load_programs_with_retries(struct balance *balance, const struct fence *fence,
                                      const struct balance_tables *earlier, bool with_cgroups)
{
    int err = load_programs_once(balance, fence, earlier, with_cgroups);

    for (int i = 1; err == -EAGAIN && i < LOAD_TRIES; i++) {
        balance_bpf__destroy(balance->skeleton);
        err = load_programs_once(balance, fence, earlier, with_cgroups);
    }
    return err;
}

/* If the kernel rejects the cgroup programs, the others are loaded without them. Services then work, except
 * for this host's own processes. */
static int load_supported_programs(struct balance *balance, const struct fence *fence,
                                   const struct balance_tables *earlier)
{
    int err = load_programs_with_retries(balance, fence, earlier, true);
    if (err < 0 && err != -ENOMEM) {
        balance_bpf__destroy(balance->skeleton);
        err = load_programs_with_retries(balance, fence, earlier, false);
    }
    if (err == -ENOMEM) {
        return fence_set_error(err, "cannot load the eBPF load balancer: out of memory");
    }
    if (err < 0 && fence_verifier_has_rejected()) {
        return fence_set_error(-EOPNOTSUPP,
                               "cannot load the eBPF load balancer: the kernel's verifier rejects %s",
                               fence_get_libbpf_warning());
    }
    if (err < 0) {
        return fence_set_error(err == -EPERM ? err : -EOPNOTSUPP,
                               "cannot load the eBPF load balancer (needed: Linux 6.1): %s: %s",
                               strerror(-err), fence_get_libbpf_warning());
    }
    return 0;
}

static void create_shadow_maps(struct balance *balance)
{
    const struct balance_bpf *skeleton = balance->skeleton;
    balance->backends = shadow_map_create(skeleton->maps.backends);
    balance->backends.dependent_fds[0] = MAP_FD(balance, totals);
    balance->backends.dependent_fds[1] = MAP_FD(balance, traffic);
    balance->backends.dependent_fds[2] = MAP_FD(balance, handshakes);
    balance->pools = shadow_map_create(skeleton->maps.pools);
    balance->allowed = shadow_map_create(skeleton->maps.allowed);
    balance->sources = shadow_map_create(skeleton->maps.sources);
    balance->services = shadow_map_create(skeleton->maps.services);
    balance->places = shadow_map_create(skeleton->maps.places);
    balance->places.dependent_fds[0] = MAP_FD(balance, moving);
    balance->forwarders = shadow_map_create(skeleton->maps.forwarders);
    balance->node_addrs = shadow_map_create(skeleton->maps.node_addrs);
    balance->near = shadow_map_create(skeleton->maps.near);
    balance->mtus = shadow_map_create(skeleton->maps.mtus);
    balance->shared_links = shadow_map_create(skeleton->maps.shared_links);
    balance->routes = shadow_map_create(skeleton->maps.routes);
    balance->greedy = shadow_map_create(skeleton->maps.greedy);
}

static int describe_programs(struct balance *balance)
{
    const struct balance_bpf *skeleton = balance->skeleton;

    int err = program_describe(skeleton->progs.vipd_balance_in, &balance->programs[FENCE_IN]);
    if (err) {
        return err;
    }
    err = program_describe(skeleton->progs.vipd_balance_out, &balance->programs[FENCE_OUT]);
    if (err) {
        return err;
    }
    return program_describe(skeleton->progs.vipd_balance_lo, &balance->lo_programs[FENCE_IN]);
}

int balance_open(struct balance **ret, const struct fence *fence, const struct balance_tables *earlier)
{
    struct balance *balance = calloc(1, sizeof(*balance));
    if (!balance) {
        return fence_set_error(-ENOMEM, "out of memory");
    }
    balance->fence = fence;
    /* With protocol 0 the socket receives no packets. */
    balance->inject_fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int err = load_supported_programs(balance, fence, earlier);
    if (!err) {
        err = describe_programs(balance);
    }
    if (err < 0) {
        balance_close(balance, false);
        return err;
    }
    create_shadow_maps(balance);
    fence_set_has_balancer(fence, true);
    if (earlier) {
        local_attach_programs(balance, earlier->cgroups);
    } else {
        AUTO_CLOSE int root_fd = local_open_cgroup_root();
        local_attach_programs(balance, root_fd);
    }
    *ret = balance;
    return 0;
}

int balance_close(struct balance *balance, bool remove)
{
    if (!balance) {
        return 0;
    }
    int err = 0;
    if (remove) {
        err = hook_detach_everywhere(PROGRAM_BALANCER);
    }
    FOR_ALL(map, balance->maps) {
        free(map->desired);
        free(map->written);
    }
    FOR_ALL(link, balance->cgroup_links) {
        if (*link > 0) {
            (void)close(*link);
        }
    }
    fd_close(&balance->inject_fd);
    ring_buffer__free(balance->ring);
    balance_bpf__destroy(balance->skeleton);
    free(balance);
    return err;
}

int balance_read_stats(const struct balance *balance, struct balance_stats *ret)
{
    uint64_t sums[COUNTS_N] = {0};
    int err = 0;
    for (uint32_t i = 0; err == 0 && i < COUNTS_N; i++) {
        err = fence_sum_per_cpu_counters(MAP_FD(balance, counters), &i, &sums[i], 1);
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
    return err;
}
