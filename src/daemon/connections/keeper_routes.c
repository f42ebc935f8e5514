/* Maintains a stateless VIP's entry in the packet fence, and its routes; see keeper_private.h. */

#include <string.h>

#include "daemon/connections/keeper_private.h"
#include "io/net/bypass_route.h"
#include "io/net/interim_route.h"
#include "table/object.h"

#define ROUTE_REQUESTS_PER_UPDATE 64

void keeper_update_fence_entry(struct keeper *keeper, int slot)
{
    struct fence *fence = packet_fence_get_ebpf(keeper->deps.fence);
    struct kept_vip *kept = &keeper->vips[slot];
    struct fence_kept_vip wanted = {.grace_end_ns = kept->grace_end_ms * MS,
                                    .has_route = kept->route != ROUTE_ABSENT && kept->state != STATE_HOLDING,
                                    .is_managed = object_is_managed(keeper->context->table, OBJECT_VIP, slot),
                                    .ifindex = (unsigned)kept->bypass_ifindex};
    bool has_connections = kept->state != STATE_IDLE && kept_entries_include_vip(keeper->entries, slot);

    if (wanted.grace_end_ns == 0 && !wanted.has_route && !has_connections) {
        if (kept->is_in_fence) {
            fence_delete_kept_vip(fence, &kept->addr);
        }
        kept->is_in_fence = false;
        return;
    }
    const struct link *link = wanted.has_route ? core_link_for(keeper->context->core, slot) : NULL;
    if (link != NULL) {
        /* Without an address of its own, the host asks with the sender 0.0.0.0. */
        (void)link_address_beside(link, &kept->addr, &wanted.own);
    }
    if (kept->is_in_fence && kept->in_fence.grace_end_ns == wanted.grace_end_ns &&
        kept->in_fence.has_route == wanted.has_route && kept->in_fence.ifindex == wanted.ifindex &&
        kept->in_fence.is_managed == wanted.is_managed && addr_equal(&kept->in_fence.own, &wanted.own)) {
        return;
    }
    int err = fence_set_kept_vip(fence, &kept->addr, &wanted);
    if (err < 0) {
        log_write(LOG_KEEPING_FAILED, "what=fence error=\"%s\"", strerror(-err));
        return;
    }
    kept->is_in_fence = true;
    kept->in_fence = wanted;
}

/* The bypass comes first, so that the local route never attracts this host's own connections. */
static int run_route_addition(void *arg)
{
    const struct bypass_route *bypass = arg;

    int err = bypass_route_add(bypass);
    if (err < 0) {
        return err;
    }
    return interim_route_add_on_loopback(&bypass->vip);
}

static int run_route_deletion(void *arg)
{
    const struct bypass_route *bypass = arg;

    return interim_route_delete(&bypass->vip);
}

static int run_bypass_deletion(void *arg)
{
    return bypass_route_delete(arg);
}

/* Runs one of these requests. Returns 0, REQUESTER_LATE, REQUESTER_BUSY or another negative errno. */
static int run_request(struct keeper *keeper, const struct kept_vip *kept, int (*request)(void *arg))
{
    const struct context *context = keeper->context;
    struct bypass_route bypass = {.vip = kept->addr, .ifindex = kept->bypass_ifindex};

    if (keeper->n_route_requests == ROUTE_REQUESTS_PER_UPDATE) {
        return REQUESTER_BUSY;
    }
    keeper->n_route_requests++;
    TEXT_COPY(bypass.dev, mirror_name(netlink_mirror(context->netlink), bypass.ifindex));
    return requester_run_request(context->requester, request, &bypass, sizeof bypass);
}

int keeper_request_route(struct keeper *keeper, struct kept_vip *kept, bool is_wanted)
{
    int err = run_request(keeper, kept, is_wanted ? run_route_addition : run_route_deletion);

    if (err == 0) {
        kept->route = is_wanted ? ROUTE_PRESENT : ROUTE_ABSENT;
        kept_entries_schedule_update(keeper->entries);
    } else if (err == REQUESTER_LATE) {
        kept->route = ROUTE_UNCERTAIN;
    }
    return err;
}

void keeper_remove_route(struct keeper *keeper, struct kept_vip *kept)
{
    if (kept->route == ROUTE_ABSENT) {
        return;
    }
    if (netlink_has_interim_route(keeper->context->netlink, &kept->addr)) {
        kept->route = ROUTE_ABSENT; /* An interim route has replaced it. */
        return;
    }
    (void)keeper_request_route(keeper, kept, false); /* After a failure, the next update tries again. */
}

/* After a failure, the next update tries again. */
void keeper_remove_bypass(struct keeper *keeper, struct kept_vip *kept)
{
    if (kept->bypass_ifindex != 0 && run_request(keeper, kept, run_bypass_deletion) == 0) {
        kept->bypass_ifindex = 0;
    }
}
