/* vipd --clean: removes what a daemon that was killed has left in the kernel. */

#include "daemon/tools/clean.h"

#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "io/balance/balance.h"
#include "io/fence/fence.h"
#include "io/net/gateway.h"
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
        (void)!gateway_flush_marked(ROUTE_MARK);
        (void)!gateway_flush_marked(GATEWAY_MARK);
        (void)!gateway_flush_marked(GATEWAY_MARK_BGP);
        netlink_close(netlink);
    }
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
    return MIN(rv, 0);
}

int clean_all(void)
{
    struct fence *fence = NULL;
    int rv = fence_open(&fence); /* nobody else has it open: no daemon runs in this network namespace */
    if (rv == -EADDRINUSE) {
        fprintf(stderr, "vipd: a daemon runs in this network namespace; stop it first\n");
        return 1;
    }
    /* The addresses go first, while the fence is in force; without a fence (a kernel that has none) they go all the same. */
    int addresses = clean_addresses();
    if (addresses) {
        fprintf(stderr, "vipd: addresses are left: %s\n", strerror(-addresses));
    }
    int closed = 0, services = 0, fences = 0;
    if (rv == 0) {
        closed = fence_close(fence, false);
    }
    if (rv == 0 && addresses == 0) {
        services = balance_detach_all();
        fences = fence_remove_all();
    }
    if (services) {
        fprintf(stderr, "vipd: the programs of services are left: %s\n", fence_error());
    }
    if (closed || fences) {
        fprintf(stderr, "vipd: the fence is left: %s\n", fence_error());
    }
    if (!addresses && !closed && !services && !fences) {
        printf("nothing of vipd is left on the interfaces\n");
    }
    return addresses || closed || services || fences;
}
