/* vipd --clean: removes what a daemon that was killed has left in the kernel. */

#include "daemon/tools/clean.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "base/heap.h"
#include "io/balance/balance.h"
#include "io/fence/ebpf/fence.h"
#include "io/fence/nft/nft_input.h"
#include "io/fence/nft/nft_nat_exemption.h"
#include "io/fence/nft/nft_tables.h"
#include "io/fence/ebpf/tcx.h"
#include "io/net/marked_routes.h"
#include "io/net/netlink.h"

static void removed(void *ud, const struct addr *addr, const char *dev)
{
    printf("removed %s from %s\n", ADDR_TEXT(addr), dev);
}

static int clean_addresses(void)
{
    struct netlink *netlink = NULL;
    uv_loop_t loop;
    uv_loop_init(&loop);
    int rv = netlink_init(&netlink, &loop, &(struct netlink_config){0}, &(struct netlink_ops){0}, NULL); /* closed before the loop tells anything */
    if (!rv) {
        rv = netlink_flush_marked(netlink, removed, NULL);
        netlink_close(netlink);
    }
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
    return MIN(rv, 0);
}

/* Returns whether all routes and rules of vipd are gone. */
static bool clean_routes(void)
{
    int err = marked_routes_sweep(nullptr, nullptr);

    if (err < 0) {
        fprintf(stderr, "vipd: cannot remove all routes and rules: %s\n", strerror(-err));
    }
    return err == 0;
}

/* Returns whether the programs of services and the fences of both kinds are gone. */
static bool clean_fences(void)
{
    bool is_clean = true;

    tcx_register_attached_programs(); /* Only a registered program can be detached from the tcx hook. */
    if (hook_detach_everywhere(PROGRAM_BALANCER) != 0) {
        fprintf(stderr, "vipd: cannot remove the load balancer's eBPF programs: %s\n", fence_error());
        is_clean = false;
    }
    if (hook_detach_everywhere(PROGRAM_FENCE) != 0) {
        fprintf(stderr, "vipd: cannot remove the packet fence: %s\n", fence_error());
        is_clean = false;
    }
    if (nft_tables_delete_all(-1) != 0) {
        fprintf(stderr, "vipd: %s; run vipd --clean as root, after systemctl stop vipd\n", fence_error());
        is_clean = false;
    }
    nft_input_delete_leftover();
    nft_nat_exemption_delete_spare();
    return is_clean;
}

int clean_all(void)
{
    AUTO_CLOSE int lock_fd = -1;
    int err = fence_lock(&lock_fd);

    if (err == -EADDRINUSE) {
        fprintf(stderr, "vipd: another vipd is running in this network namespace; stop it first\n");
        return 1;
    }
    if (err < 0) {
        fprintf(stderr, "vipd: %s\n", fence_error());
        return 1;
    }
    /* The addresses go first, while the fence is in force. */
    err = clean_addresses();
    bool are_routes_gone = clean_routes();
    if (err < 0) {
        fprintf(stderr, "vipd: cannot remove all VIPs, so the packet fence stays in place: %s\n", strerror(-err));
        return 1;
    }
    if (!clean_fences() || !are_routes_gone) {
        return 1;
    }
    printf("nothing of vipd is left on the interfaces\n");
    return 0;
}
