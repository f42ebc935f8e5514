/* With --clients, a node sends its announcements and probes with the daemon's own announcer, prober and ARP
 * queue. This file calls them as src/daemon/vip does, and replaces the event loop and the sockets below
 * them.
 */

#include <errno.h>
#include <stdlib.h>

#include "base/log.h"
#include "io/net/announcer.h"
#include "io/net/conflict_probes.h"
#include "sim.h"
#include "wire/arp_nd.h"
#include "wire/heartbeat.h"

#define DEV "eth0"
#define FIRST_FD (1 << 30) /* No real descriptor has such a number, so closing one does no harm. */

static struct sender
{
    uv_loop_t loop; /* Its data is the node. */
    struct arp_queue *queue;
    struct announcer *announcer;
    struct conflict_probes *probes;
    uint64_t timer_at; /* by the node's clock, or 0 if the timer is stopped */
} senders[SIM_NODES];

static int opening_host;

/* ---------------------------------------------------------------- The event loop */

uint64_t uv_now(const uv_loop_t *loop)
{
    return clock_own(loop->data) / MS;
}

static void set_timer(void *ud, uint64_t delay_ms)
{
    const struct sim_node *node = ud;
    struct sender *sender = &senders[node->slot];

    sender->timer_at = (uv_now(&sender->loop) + delay_ms) * MS;
}

uint64_t sender_get_due_time(const struct sim_node *node)
{
    return senders[node->slot].timer_at != 0 ? senders[node->slot].timer_at : UINT64_MAX;
}

bool sender_run_due_timer(struct sim_node *node)
{
    if (sender_get_due_time(node) > clock_own(node)) {
        return false;
    }
    senders[node->slot].timer_at = 0;
    arp_queue_run(senders[node->slot].queue);
    return true;
}

/* ---------------------------------------------------------------- Sockets, whose descriptor names the host
 */

static int find_port(void *ud, const char *dev)
{
    return 0;
}

int socket_open(int domain, int type, int protocol)
{
    return FIRST_FD + opening_host;
}

int socket_set(int fd, int level, int option, int value)
{
    return 0;
}

void socket_room(int fd, int option, int bytes)
{
}

int device_query_address(int fd, const char *dev, struct device_address *ret)
{
    *ret = (struct device_address){.ifindex = 2, .ethernet = true};
    foreign_mac(fd - FIRST_FD, 0, ret->mac);
    return 0;
}

int device_read_sysctl(int family, const char *dev, const char *name)
{
    return '0';
}

int device_send_frame(int fd, const struct device_address *device, const uint8_t *frame, size_t size)
{
    int host = fd - FIRST_FD;
    struct arp_nd message;
    struct addr addr;

    if (!world.nodes[host].kernel.link_up) {
        return -ENETDOWN;
    }
    if (arp_nd_parse(frame, size, &message) != 0) {
        world_violated(VIOLATION_BUG, "%c sends a frame that is no ARP packet", 'a' + host);
    } else if (arp_nd_claim(&message, &addr)) {
        kernel_sent(&world.nodes[host], address_index(&addr));
    } else if (arp_nd_probes(&message, &addr)) {
        struct beacon beacon;
        bool has_beacon =
            message.payload != NULL && beacon_decode(message.payload, message.payload_size, &beacon) == 0;

        segment_send_probe(host, address_index(&addr), has_beacon ? &beacon : NULL);
    }
    return 0;
}

void log_write(enum log_id id, const char *format, ...)
{
}

/* ---------------------------------------------------------------- The daemon's part */

static const struct addr UNSPECIFIED;

static const struct addr *get_vip_address(const struct sim_node *node, uint16_t vip)
{
    return &stateless_get_vip_table(node)->vips[vip].address.addr;
}

static bool may_announce(void *ud, uint16_t vip)
{
    const struct sim_node *node = ud;

    return core_may_hold(node->core, vip, clock_own(node));
}

static void probe_held_vip(void *ud, uint16_t vip)
{
    const struct sim_node *node = ud;

    if (core_may_probe_held_vip(node->core, vip, clock_own(node))) {
        const struct probe_frame frame = {
            .dev = DEV, .target = get_vip_address(node, vip), .sender = &UNSPECIFIED};

        conflict_probes_send(senders[node->slot].probes, &frame);
    }
}

static bool is_probe_wanted(void *ud, uint16_t vip)
{
    return foreign_is_probe_wanted(ud, vip);
}

static bool is_last_resort_probe(void *ud, uint16_t vip)
{
    const struct sim_node *node = ud;

    return core_probes_as_last_resort(node->core, vip);
}

static void on_probe_over(void *ud, uint16_t vip, uint64_t moved, bool failed)
{
    foreign_end_probe(ud, vip, moved, failed);
}

void sender_open(struct sim_node *node)
{
    static const struct arp_queue_ops QUEUE_OPS = {.find_port = find_port, .set_timer = set_timer};
    static const struct announcer_ops ANNOUNCER_OPS = {.may_claim = may_announce,
                                                       .send_probe = probe_held_vip};
    static const struct conflict_probes_ops PROBE_OPS = {
        .is_wanted = is_probe_wanted, .is_last_resort = is_last_resort_probe, .finished = on_probe_over};
    struct sender *sender = &senders[node->slot];

    sender_close(node); /* An abort of the product leaves the objects of the previous seed. */
    sender->loop.data = node;
    opening_host = node->slot;
    sender->queue = arp_queue_new(&sender->loop, &QUEUE_OPS, node);
    if (sender->queue == NULL || arp_queue_open(sender->queue) != 0) {
        abort();
    }
    sender->announcer = announcer_new(sender->queue, &ANNOUNCER_OPS, node);
    sender->probes = conflict_probes_new(sender->queue, &PROBE_OPS, node);
    if (sender->announcer == NULL || sender->probes == NULL) {
        abort();
    }
}

void sender_close(const struct sim_node *node)
{
    struct sender *sender = &senders[node->slot];

    announcer_free(sender->announcer);
    conflict_probes_free(sender->probes);
    if (sender->queue != NULL) {
        arp_queue_free(sender->queue);
    }
    *sender = (struct sender){0};
}

static void start_announcing(const struct sim_node *node, uint16_t vip)
{
    const struct settings *settings = &stateless_get_vip_table(node)->settings;
    const struct announce_burst burst = {.count = settings->announce_count,
                                         .interval_ms = settings->announce_interval_ms,
                                         .refresh_ms = settings->announce_refresh_ms};

    if (announcer_start(senders[node->slot].announcer, vip, DEV, get_vip_address(node, vip), &burst) < 0) {
        world_violated(VIOLATION_BUG, "%c cannot announce a VIP", 'a' + node->slot);
    }
}

static void start_probing(const struct sim_node *node, const struct action *action)
{
    const struct probe_round round = {.token = action->probe.moved,
                                      .dev = DEV,
                                      .target = *get_vip_address(node, action->probe.vip),
                                      .n_frames = PROBES_N,
                                      .interval_ms = action->probe.interval_ms,
                                      .can_wait = action->probe.can_wait};

    if (conflict_probes_start(senders[node->slot].probes, action->probe.vip, &round) < 0) {
        world_violated(VIOLATION_BUG, "%c cannot probe for a VIP", 'a' + node->slot);
    }
}

static void send_beacon(const struct sim_node *node, const struct action *action)
{
    uint8_t bytes[BEACON_BYTES_MAX];
    const struct probe_frame frame = {.dev = DEV,
                                      .target = get_vip_address(node, action->beacon.vip),
                                      .sender = &UNSPECIFIED,
                                      .is_marked = true,
                                      .key = action->beacon.vip,
                                      .payload = bytes,
                                      .payload_size = beacon_encode(&action->beacon.content, bytes)};

    conflict_probes_send(senders[node->slot].probes, &frame);
}

bool sender_execute(struct sim_node *node, const struct action *action)
{
    struct sender *sender = &senders[node->slot];
    struct arp_policy *policy = arp_queue_get_policy(sender->queue);

    policy->rate = stateless_get_vip_table(node)->settings.announce_rate;
    policy->n_cluster_vips = (uint32_t)world.n_addresses;
    if (action->type == ACT_ANNOUNCE) {
        start_announcing(node, action->vip);
    } else if (action->type == ACT_DEFEND) {
        announcer_defend(sender->announcer, action->vip);
    } else if (action->type == ACT_SILENCE) {
        announcer_stop(sender->announcer, action->vip);
    } else if (action->type == ACT_PROBE) {
        start_probing(node, action);
    } else if (action->type == ACT_BEACON) {
        send_beacon(node, action);
    } else {
        return false;
    }
    return true;
}
