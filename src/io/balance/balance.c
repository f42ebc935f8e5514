/* The daemon's half of the kernel's part of services: loading, counters. */

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <net/if.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "balance.skel.h"
#include "io/balance/private.h"
#include "io/fence/map.h"
#include "io/fence/tcx.h"

/* ----------------------------------------------------------------
 * What went wrong last, in words. */

static _Thread_local char error_text[512];

const char *balance_error(void)
{
    return error_text;
}

int balance_fail(int r, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(error_text, sizeof(error_text), format, args);
    va_end(args);
    return r;
}

/* ----------------------------------------------------------------
 * The tables of an earlier run, by way of its programs, which are still on the interfaces. */

#define MAPS_MAX 32 /* of one program */

static const char *const NAMES[BALANCE_TABLES_N] = {[BALANCE_FLOWS] = "flows", [BALANCE_REPLIES] = "replies", [BALANCE_TOTALS] = "totals"};

void balance_forget(struct balance_tables *tables)
{
    for (enum balance_table i = 0; i < BALANCE_TABLES_N; i++) {
        if (tables->fds[i] >= 0) {
            (void)close(tables->fds[i]);
            tables->fds[i] = -1;
        }
    }
}

static uint32_t find_at(const struct if_nameindex *link)
{
    struct fence_hook hook;
    struct tcx_list list;
    if (place_read(link->if_name, link->if_index, FENCE_IN, &hook) == 0 && hook.n_ours) {
        return hook.ours[0].prog_id;
    }
    for (unsigned i = 0; tcx_read((int)link->if_index, FENCE_IN, &list) == 0 && i < list.n; i++) {
        if (tcx_knows(list.ids[i], TCX_SERVICES)) {
            return list.ids[i];
        }
    }
    return 0;
}

static uint32_t find_program(void)
{
    struct if_nameindex *links = if_nameindex();
    uint32_t id = 0;
    for (const struct if_nameindex *link = links; link && link->if_index && !id; link++) {
        id = link->if_index != LO_IFINDEX ? find_at(link) : 0;
    }
    if (links) {
        if_freenameindex(links);
    }
    return id;
}

/* Keeps the descriptor if it is one of those that are looked for. */
static void sort_in(int fd, struct balance_tables *ret)
{
    struct bpf_map_info info = {0};
    uint32_t len = sizeof info;
    if (fd < 0) {
        return;
    }
    if (bpf_obj_get_info_by_fd(fd, &info, &len) == 0) {
        for (enum balance_table i = 0; i < BALANCE_TABLES_N; i++) {
            if (ret->fds[i] < 0 && strcmp(info.name, NAMES[i]) == 0) {
                ret->fds[i] = fd;
                return;
            }
        }
    }
    (void)close(fd);
}

void balance_inherit(struct balance_tables *ret)
{
    tcx_inherit();
    uint32_t maps[MAPS_MAX], id = find_program();
    struct bpf_prog_info info = {.nr_map_ids = MAPS_MAX, .map_ids = (uint64_t)(uintptr_t)maps};
    uint32_t len = sizeof info;
    int program = id ? bpf_prog_get_fd_by_id(id) : -1;
    for (enum balance_table i = 0; i < BALANCE_TABLES_N; i++) {
        ret->fds[i] = -1;
    }
    ret->cgroups = local_open_root();
    if (program < 0) {
        return;
    }
    if (bpf_obj_get_info_by_fd(program, &info, &len) == 0) {
        for (uint32_t i = 0; i < info.nr_map_ids && i < MAPS_MAX; i++) {
            sort_in(bpf_map_get_fd_by_id(maps[i]), ret);
        }
    }
    (void)close(program);
}

/* ---------------------------------------------------------------- loading */

#define LOAD_TRIES 50

static int note_program(const struct bpf_program *program, int *ret_fd, uint32_t *ret_id)
{
    struct bpf_prog_info info = {0};
    uint32_t len = sizeof(info);
    int fd = bpf_program__fd(program);
    int r = bpf_obj_get_info_by_fd(fd, &info, &len);
    if (r < 0) {
        return balance_fail(r, "cannot read the id of the program of services: %s", strerror(-r));
    }
    *ret_fd = fd;
    *ret_id = info.id;
    return 0;
}

static struct bpf_map *table_map(const struct balance *balance, enum balance_table table)
{
    switch (table) {
    case BALANCE_FLOWS:
        return balance->skeleton->maps.flows;
    case BALANCE_REPLIES:
        return balance->skeleton->maps.replies;
    case BALANCE_TOTALS:
        return balance->skeleton->maps.totals;
    case BALANCE_TABLES_N:
    default:
        abort();
    }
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
    for (size_t i = 0; r == 0 && i < sizeof all / sizeof all[0]; i++) {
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

/* The kernel gives up when the thread is interrupted meanwhile: by a freezer, a debugger, or because the host is suspended. */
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
        return balance_fail(r, "cannot load the program of services: out of memory");
    }
    if (r < 0) {
        return balance_fail(r == -EPERM ? r : -EOPNOTSUPP, "cannot load the program of services (needed: Linux 6.1): %s: %s", strerror(-r),
                            fence_libbpf_text());
    }
    return 0;
}

static void begin_mirrors(struct balance *balance)
{
    const struct balance_bpf *skeleton = balance->skeleton;
    mirror_begin(&balance->places, bpf_map__fd(skeleton->maps.places), sizeof(struct fence_key), sizeof(struct place));
    balance->places.counts[0] = bpf_map__fd(skeleton->maps.moving);
    mirror_begin(&balance->services, bpf_map__fd(skeleton->maps.services), sizeof(struct service_key), sizeof(struct service_value));
    mirror_begin(&balance->sources, bpf_map__fd(skeleton->maps.sources), sizeof(struct service_key), sizeof(uint32_t));
    mirror_begin(&balance->backends, bpf_map__fd(skeleton->maps.backends), sizeof(uint64_t), sizeof(struct backend_value));
    balance->backends.counts[0] = bpf_map__fd(skeleton->maps.totals);
    balance->backends.counts[1] = bpf_map__fd(skeleton->maps.traffic);
    mirror_begin(&balance->pools, bpf_map__fd(skeleton->maps.pools), sizeof(uint32_t), sizeof(uint64_t));
    balance->pools.array = true;
    mirror_begin(&balance->allowed, bpf_map__fd(skeleton->maps.allowed), sizeof(struct allow_key), sizeof(uint32_t));
    mirror_begin(&balance->forwarders, bpf_map__fd(skeleton->maps.forwarders), sizeof(uint64_t), sizeof(uint32_t));
    mirror_begin(&balance->near, bpf_map__fd(skeleton->maps.near), sizeof(struct near_key), sizeof(uint32_t));
    mirror_begin(&balance->greedy, bpf_map__fd(skeleton->maps.greedy), sizeof(struct share_key), sizeof(uint32_t));
    mirror_begin(&balance->mtus, bpf_map__fd(skeleton->maps.mtus), sizeof(uint32_t), sizeof(uint32_t));
    mirror_begin(&balance->node_addrs, bpf_map__fd(skeleton->maps.node_addrs), sizeof(struct fence_key), sizeof(uint32_t));
}

int balance_open(struct balance **ret, const struct fence *fence, const struct balance_tables *earlier)
{
    struct balance *balance = calloc(1, sizeof(*balance));
    if (!balance) {
        return balance_fail(-ENOMEM, "out of memory");
    }
    balance->fence = fence;
    ask_open(balance);
    int r = load_what_can_be(balance, fence, earlier);
    r = r ? r : note_program(balance->skeleton->progs.vipd_balance_in, &balance->prog_fd[FENCE_IN], &balance->prog_id[FENCE_IN]);
    r = r ? r : note_program(balance->skeleton->progs.vipd_balance_out, &balance->prog_fd[FENCE_OUT], &balance->prog_id[FENCE_OUT]);
    r = r ? r : note_program(balance->skeleton->progs.vipd_balance_lo, &balance->lo_fd, &balance->lo_id);
    if (r < 0) {
        balance_close(balance, false);
        return r;
    }
    begin_mirrors(balance);
    int root = earlier ? earlier->cgroups : local_open_root();
    local_attach(balance, root);
    if (!earlier && root >= 0) {
        (void)close(root);
    }
    *ret = balance;
    return 0;
}

int balance_close(struct balance *balance, bool remove)
{
    if (!balance) {
        return 0;
    }
    int r = remove ? place_remove_everywhere() : 0;
    struct mirror *all[] = {&balance->backends, &balance->pools, &balance->sources, &balance->services, &balance->places,
                            &balance->allowed, &balance->forwarders, &balance->node_addrs, &balance->near, &balance->mtus, &balance->greedy};
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        mirror_end(all[i]);
    }
    local_detach(balance);
    ask_close(balance);
    ring_buffer__free(balance->ring);
    balance_bpf__destroy(balance->skeleton);
    free(balance);
    return r;
}

int balance_remove_all(void)
{
    return place_remove_everywhere();
}

int balance_stats(const struct balance *balance, struct balance_stats *ret)
{
    int n_cpus = libbpf_num_possible_cpus();
    uint64_t *each = n_cpus > 0 ? calloc((size_t)n_cpus, sizeof(*each)) : NULL;
    if (!each) {
        return balance_fail(-ENOMEM, "cannot read the counters of services: out of memory");
    }
    uint64_t sums[COUNTS_N] = {0};
    int r = 0;
    for (uint32_t i = 0; r == 0 && i < COUNTS_N; i++) {
        r = bpf_map_lookup_elem(bpf_map__fd(balance->skeleton->maps.counters), &i, each);
        for (int cpu = 0; r == 0 && cpu < n_cpus; cpu++) {
            sums[i] += each[cpu];
        }
    }
    free(each);
    if (r < 0) {
        return balance_fail(r, "cannot read the counters of services: %s", strerror(-r));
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
    return 0;
}
