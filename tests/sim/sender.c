/* With --clients, a node sends its announcements and probes with the daemon's own announcer, prober and ARP
 * budget. This file calls them as src/daemon/vip does, and replaces the event loop and the sockets below
 * them.
 */

#include <errno.h>
#include <stdlib.h>

#include "base/log.h"
#include "io/net/announce.h"
#include "io/net/device.h"
#include "io/net/probe.h"
#include "io/process/handles.h"
#include "io/process/pages.h"
#include "sim.h"
#include "wire/arp_nd.h"
#include "wire/heartbeat.h"

#define DEV "eth0"
#define TIMERS_MAX 4
#define TIMER_STOPPED UINT64_MAX

static struct sender
{
    uv_loop_t loop; /* Its data is the node. */
    struct arp_budget budget;
    struct announce *announce;
    struct probe *probe;
    uv_timer_t *timers[TIMERS_MAX];
    int n_timers;
} senders[SIM_NODES];

/* ---------------------------------------------------------------- The event loop */

uint64_t uv_now(const uv_loop_t *loop)
{
    return clock_own(loop->data) / MS;
}

int uv_timer_start(uv_timer_t *timer, uv_timer_cb callback, uint64_t timeout_ms, uint64_t repeat_ms)
{
    timer->timer_cb = callback;
    timer->timeout = uv_now(timer->loop) + timeout_ms;
    return 0;
}

int uv_timer_stop(uv_timer_t *timer)
{
    timer->timeout = TIMER_STOPPED;
    return 0;
}

void *handles_new(uv_loop_t *loop, size_t size, void (*release)(void *self))
{
    struct handles *handles = calloc(1, size);

    if (handles != NULL) {
        handles->loop = loop;
    }
    return handles;
}

void handles_add_timer(void *self, uv_timer_t *timer)
{
    struct handles *handles = self;
    struct sender *sender = &senders[((const struct sim_node *)handles->loop->data)->slot];

    if (sender->n_timers == TIMERS_MAX) {
        abort();
    }
    *timer = (uv_timer_t){.data = self, .loop = handles->loop, .timeout = TIMER_STOPPED};
    sender->timers[sender->n_timers++] = timer;
}

void handles_close(void *self)
{
    free(self);
}

uint64_t sender_get_due_time(const struct sim_node *node)
{
    const struct sender *sender = &senders[node->slot];
    uint64_t due_ms = TIMER_STOPPED;

    for (int i = 0; i < sender->n_timers; i++) {
        due_ms = MIN(due_ms, sender->timers[i]->timeout);
    }
    return due_ms == TIMER_STOPPED ? UINT64_MAX : due_ms * MS;
}

bool sender_run_due_timer(struct sim_node *node)
{
    const struct sender *sender = &senders[node->slot];

    for (int i = 0; i < sender->n_timers; i++) {
        uv_timer_t *timer = sender->timers[i];

        if (timer->timeout <= uv_now(&sender->loop)) {
            timer->timeout = TIMER_STOPPED;
            timer->timer_cb(timer);
            return true;
        }
    }
    return false;
}

/* ---------------------------------------------------------------- Sockets, whose descriptor is the host */

int socket_open(int domain, int type, int protocol)
{
    return 0;
}

int socket_set(int fd, int level, int option, int value)
{
    return 0;
}

void socket_room(int fd, int option, int bytes)
{
}

int handles_adopt_fd(void *self, int fd)
{
    struct handles *handles = self;

    handles->fd = ((const struct sim_node *)handles->loop->data)->slot;
    return 0;
}

int device_query_address(int fd, const char *dev, struct device_address *ret)
{
    *ret = (struct device_address){.ifindex = 2, .ethernet = true};
    foreign_mac(fd, 0, ret->mac);
    return 0;
}

int device_read_sysctl(int family, const char *dev, const char *name)
{
    return '0';
}

int device_send_frame(int fd, const struct device_address *device, const uint8_t *frame, size_t size)
{
    struct arp_nd message;
    struct addr addr;

    if (!world.nodes[fd].kernel.link_up) {
        return -ENETDOWN;
    }
    if (arp_nd_parse(frame, size, &message) != 0) {
        world_violated(VIOLATION_BUG, "%c sends a frame that is no ARP packet", 'a' + fd);
    } else if (arp_nd_claim(&message, &addr)) {
        kernel_sent(&world.nodes[fd], address_index(&addr));
    } else if (arp_nd_probes(&message, &addr)) {
        struct beacon beacon;
        bool has_beacon =
            message.payload != NULL && beacon_decode(message.payload, message.payload_size, &beacon) == 0;

        segment_send_probe(fd, address_index(&addr), has_beacon ? &beacon : NULL);
    }
    return 0;
}

void pages_give_back(void *memory, size_t size)
{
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
        (void)probe_once(senders[node->slot].probe, DEV, get_vip_address(node, vip), &UNSPECIFIED);
    }
}

static int list_no_users(void *ud, uint16_t vip, uint32_t *at, struct announce_user ret[ANNOUNCE_USERS_MAX])
{
    return 0;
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
    static const struct announce_ops ANNOUNCE_OPS = {
        .may = may_announce, .doubt = probe_held_vip, .users = list_no_users};
    static const struct probe_ops PROBE_OPS = {
        .wanted = is_probe_wanted, .is_last_resort = is_last_resort_probe, .over = on_probe_over};
    struct sender *sender = &senders[node->slot];

    sender_close(node); /* An abort of the product leaves the objects of the previous seed. */
    sender->loop.data = node;
    if (announce_init(&sender->announce, &sender->loop, &sender->budget, &ANNOUNCE_OPS, node) != 0 ||
        probe_init(&sender->probe, &sender->loop, &sender->budget, &PROBE_OPS, node) != 0) {
        abort();
    }
}

void sender_close(const struct sim_node *node)
{
    struct sender *sender = &senders[node->slot];

    announce_close(sender->announce);
    probe_close(sender->probe);
    *sender = (struct sender){0};
}

static void start_announcing(const struct sim_node *node, uint16_t vip)
{
    const struct settings *settings = &stateless_get_vip_table(node)->settings;
    const struct announce_burst burst = {.count = settings->announce_count,
                                         .interval_ms = settings->announce_interval_ms,
                                         .refresh_ms = settings->announce_refresh_ms};

    if (announce_start(senders[node->slot].announce, vip, DEV, get_vip_address(node, vip), &burst) < 0) {
        world_violated(VIOLATION_BUG, "%c cannot announce a VIP", 'a' + node->slot);
    }
}

bool sender_execute(struct sim_node *node, const struct action *action)
{
    struct sender *sender = &senders[node->slot];

    sender->budget.rate = stateless_get_vip_table(node)->settings.announce_rate;
    sender->budget.n_cluster_vips = (uint32_t)world.n_addresses;
    if (action->type == ACT_ANNOUNCE) {
        start_announcing(node, action->vip);
    } else if (action->type == ACT_DEFEND) {
        announce_once(sender->announce, action->vip);
    } else if (action->type == ACT_SILENCE) {
        announce_stop(sender->announce, action->vip);
    } else if (action->type == ACT_PROBE) {
        probe_start(sender->probe, action->probe.vip, action->probe.moved, DEV,
                    get_vip_address(node, action->probe.vip), &(struct probe_sources){0}, PROBES_N,
                    action->probe.interval_ms, action->probe.can_wait);
    } else if (action->type == ACT_BEACON) {
        uint8_t bytes[BEACON_BYTES_MAX];

        probe_with_payload(sender->probe, action->beacon.vip, DEV, get_vip_address(node, action->beacon.vip),
                           &UNSPECIFIED, bytes, beacon_encode(&action->beacon.content, bytes));
    } else {
        return false;
    }
    return true;
}
