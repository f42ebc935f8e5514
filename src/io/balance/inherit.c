/* The tables of an earlier run, by way of its programs, which are still on the interfaces. */

#include "io/balance/private.h"

#include <bpf/bpf.h>
#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include "io/fence/tcx.h"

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
