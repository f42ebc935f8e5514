/* Runs the schedule of echo requests with a timer, the cluster's socket and the packet fence. See
 * owner_watch.h. */

#include "daemon/cluster/owner_watch.h"

#include <stdlib.h>

#include "daemon/timer.h"
#include "io/fence/ebpf/echo.h"
#include "io/net/mirror.h"
#include "ownership/holder/stateless/echo_schedule.h"

static_assert(NODES_MAX <= FENCE_ECHO_OWNERS, "the fence records the replies of every slot");

struct owner_watch
{
    const struct context *context;
    struct datagrams *datagrams;
    const struct packet_fence *fence;
    struct echo_schedule schedule;
    struct timer timer;
};

struct owner_watch *owner_watch_new(const struct context *context, struct datagrams *datagrams,
                                    const struct packet_fence *fence)
{
    struct owner_watch *watch = daemon_alloc(sizeof *watch);

    watch->context = context;
    watch->datagrams = datagrams;
    watch->fence = fence;
    timer_init(&watch->timer, context, watch);
    return watch;
}

void owner_watch_free(struct owner_watch *watch)
{
    free(watch);
}

static void send_request(const struct owner_watch *watch, int owner)
{
    const struct context *context = watch->context;
    const struct node *node = &context->table->nodes[owner];
    uint8_t bytes[FENCE_ECHO_PACKET_BYTES];
    size_t len = fence_write_echo_request(node->at.addr.family, owner, core_node_run(context->core, owner),
                                          context->incarnation, bytes);

    datagrams_send_unsealed(watch->datagrams, node, bytes, len);
}

static void run_schedule(void *ud)
{
    struct owner_watch *watch = ud;
    struct echo_schedule *schedule = &watch->schedule;
    struct fence *fence = packet_fence_get_ebpf(watch->fence);
    uint64_t replying = schedule->replying;

    if (fence == nullptr || schedule->owners == 0) {
        return;
    }
    time_ns now = daemon_now();
    uint64_t asked = echo_schedule_step(schedule, fence_take_echo_replies(fence, schedule->owners), now);
    FOR_BITS(owner, asked) {
        send_request(watch, owner);
    }
    /* The time counts from the requests, even if this process was paused before it sent them. */
    uv_update_time(watch->context->loop);
    timer_start(&watch->timer, run_schedule, (MAX(schedule->due_at, now + MS) - now + MS / 2) / MS);
    if (schedule->replying != replying) {
        POST_EVENT(watch->context, EV_WATCH, .replying = schedule->replying);
    }
}

void owner_watch_set_owners(struct owner_watch *watch, uint64_t owners)
{
    owner_watch_update_fence(watch);
    echo_schedule_set_owners(&watch->schedule, owners, daemon_now());
    if (!timer_is_active(&watch->timer)) {
        timer_start(&watch->timer, run_schedule, 0);
    }
}

void owner_watch_update_fence(const struct owner_watch *watch)
{
    const struct context *context = watch->context;
    struct fence *fence = packet_fence_get_ebpf(watch->fence);

    if (fence == nullptr || context->netlink == nullptr) {
        return;
    }
    /* The mirror has no addresses of `lo`, whose packets may arrive on any interface. */
    const struct mirror_address *own =
        mirror_find(netlink_mirror(context->netlink), &context->config->listen.addr);
    fence_accept_echoes(fence, context->incarnation, own != nullptr ? (uint32_t)own->ifindex : 0);
}
