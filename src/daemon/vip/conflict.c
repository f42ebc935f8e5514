/* Other hosts: asks the link whether one has a VIP (ACT_PROBE, and now and then while it is held), and hears what they claim (EV_FOREIGN).
 * This host's own kernel does not hear the question, so whoever answers is another one. Every node also remembers who looks for VIPs: a new owner
 * tells them where it is.
 *
 * Happy path: io/net/conflict_probes asks, nobody answers, the core is told when the last interval is over. Failure modes: the VIP has no
 * link any more, or the link could not be asked: told as failed, and the core asks again; somebody answers: io/net/watch sees
 * it as it sees any other claim; somebody asks for it at the same time: likewise (RFC 5227 2.1.1). */

#include "daemon/vip/conflict.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/fnv.h"
#include "daemon/timer.h"
#include "daemon/vip/member_mac.h"
#include "daemon/vip/probe_source.h"
#include "io/net/conflict_probes.h"
#include "io/net/watch.h"
#include "io/process/pages.h"
#include "table/arp_limit.h"
#include "table/interface_gateway.h"
#include "table/vip/vmac.h"
#include "table/zone.h"
#include "wire/heartbeat.h"

#define USERS_MAX 4096 /* the last ones, more or less */
#define NEAR 4         /* places that one has */

#define NOBODYS 6 /* addresses; a host with many VIPs of another cluster does not have all of them */
#define JUDGE_MS 50     /* for their answers */
#define JUDGED_MS 10000 /* for which these count */
#define HOST_BITS_MIN 5 /* in smaller subnets, nobody's addresses are not known */

#define PEER_ADDRESSES_MAX (4 * LINK_PREFIXES_MAX)

struct conflict_detector
{
    const struct context *context;
    const struct conflict_ops *ops;
    void *ud;
    struct watch *watch;
    struct arp_queue *queue;
    struct timer queue_timer;
    struct conflict_probes *probes; /* NULL unless the module is open */
    struct use
    {
        struct addr vip;
        struct vip_client user;
    } uses[USERS_MAX + NEAR];
    uint8_t vip_hashes[USERS_MAX + NEAR]; /* the hash of each use's VIP, by which memchr() finds the uses of a VIP quickly */
    unsigned turn;
    struct judged /* a host that answers for a VIP before it is taken: whether it does so for every address */
    {
        uint8_t mac[MAC_SIZE];
        uint64_t at_ms; /* when it was asked for these: */
        struct addr nobodys[NOBODYS];
        bool is_ordinary; /* They were asked for from this host's own address. */
        unsigned answered;
        uint64_t waiting[VIPS_MAX / 64]; /* VIPs for which it has answered meanwhile */
    } judged;
    uint64_t repeats[VIPS_MAX / 64]; /* the held VIPs whose next periodic probe is sent like a probe's second frame */
    uint64_t filter_version; /* a hash of what the socket filter was last built from, or 0 */
    struct addr watched[VIPS_MAX + PEER_ADDRESSES_MAX]; /* the argument of watch_set_addresses() */
};

static void tell_probe(struct conflict_detector *detector, uint16_t vip, uint64_t moved, bool failed)
{
    POST_EVENT(detector->context, EV_PROBE, .probe = {.vip = vip, .moved = moved, .failed = failed});
}

/* Returns an address from a frame on that interface as the table has it: a link-local VIP has the zone of one of the interface's names. */
static struct addr address_in_table(const struct conflict_detector *detector, const struct addr *addr, const char *dev)
{
    const struct mirror_link *link = addr_needs_zone(addr) ? netlink_link(detector->context->netlink, dev) : NULL;
    uint32_t zones[MIRROR_NAMES_MAX];
    int n_zones = link ? mirror_link_zones(link, zones) : 0;

    for (int i = 0; i < n_zones; i++) {
        const struct addr zoned = addr_with_zone(addr, zones[i]);
        if (table_vip_by_addr(detector->context->table, &zoned) != SLOT_NONE) {
            return zoned;
        }
    }
    return addr_without_zone(addr);
}

/* ---------------------------------------------------------------- who uses VIPs */

/* Returns a hash from 1 to 255. An empty place has 0. */
static uint8_t hash_vip_address(const struct addr *addr)
{
    return (uint8_t)(1 + fnv32_hash(addr, sizeof *addr) % UINT8_MAX);
}

/* Returns whether the number of known clients has grown. */
static bool on_sought(void *ud, const struct addr *target, const struct addr *user, const uint8_t mac[MAC_SIZE], const char *dev)
{
    struct conflict_detector *detector = ud;
    const struct addr in_table = address_in_table(detector, target, dev);
    const struct addr *addr = &in_table;

    if (table_vip_by_addr(detector->context->table, addr) == SLOT_NONE || netlink_has_mac(detector->context->netlink, mac)) {
        return false;
    }
    struct use *near = &detector->uses[(fnv64_update(fnv64_update(FNV64_OFFSET_BASIS, addr, sizeof *addr), user, sizeof *user) >> 16) % USERS_MAX];
    struct use *place = near + detector->turn++ % NEAR; /* another one gives way, unless there is room */
    FOR_FIRST(use, near, NEAR) {
        if (use->vip.family == 0 || (addr_equal(&use->vip, addr) && addr_equal(&use->user.addr, user))) {
            place = use;
            break;
        }
    }
    bool was_free = place->vip.family == 0;
    *place = (struct use){.vip = *addr, .user.addr = *user};
    memcpy(place->user.mac, mac, MAC_SIZE);
    detector->vip_hashes[place - detector->uses] = hash_vip_address(addr);
    return was_free;
}

bool conflict_find_next_client(const struct conflict_detector *detector, uint16_t vip, uint32_t *cursor, struct vip_client *ret)
{
    const struct addr *addr = context_vip_addr(detector->context, vip);
    const struct link *link = core_link_for(detector->context->core, vip);

    /* The cursor counts the gateways first, and then the places of `uses`. */
    while (*cursor < LINK_HOPS_MAX) {
        int hop = (int)(*cursor)++;
        if (link != NULL && hop < link->n_hops && link->hops[hop].family == addr->family) {
            *ret = (struct vip_client){.addr = link->hops[hop]};
            return true;
        }
    }
    for (size_t index = *cursor - LINK_HOPS_MAX; index < countof(detector->uses); index++) {
        const uint8_t *found = memchr(detector->vip_hashes + index, hash_vip_address(addr), countof(detector->uses) - index);
        if (found == NULL) {
            return false;
        }
        index = (size_t)(found - detector->vip_hashes);
        if (addr_equal(&detector->uses[index].vip, addr)) {
            *ret = detector->uses[index].user;
            *cursor = LINK_HOPS_MAX + (uint32_t)index + 1;
            return true;
        }
    }
    return false;
}

/* ---------------------------------------------------------------- who has them */

/* The first frame is a probe without a sender, which a host answers whatever its routes and `arp_ignore` are. The others come from this host's
 * own address, because port filters drop such probes. A host answers an IPv6 probe to all nodes (RFC 4861, 7.2.4), which would then send it
 * the packets of a VIP that is held here. */
static struct probe_round plan_round(const struct conflict_detector *detector, const struct link *link, const struct addr *vip)
{
    struct probe_round round = {.target = *vip, .later_sender = probe_source_choose(detector->context, link, vip), .n_frames = PROBES_N};

    TEXT_COPY(round.dev, link->name);
    if (vip->family == 6 && netlink_has(detector->context->netlink, vip)) {
        round.first_sender = round.later_sender;
    }
    return round;
}

struct arp_queue *conflict_get_arp_queue(const struct conflict_detector *detector)
{
    return detector->queue;
}

void conflict_update_arp_limit(const struct conflict_detector *detector)
{
    struct arp_policy *policy = arp_queue_get_policy(detector->queue);

    policy->rate = detector->context->table->settings.announce_rate;
    policy->n_cluster_vips = arp_limit_count_vips(detector->context->table);
}

void conflict_start_probe(struct conflict_detector *detector, const struct action *action)
{
    const struct link *link = core_link_for(detector->context->core, action->probe.vip);

    if (link && detector->probes) {
        struct probe_round round = plan_round(detector, link, context_vip_addr(detector->context, action->probe.vip));
        round.token = action->probe.moved;
        round.interval_ms = action->probe.interval_ms;
        round.can_wait = action->probe.can_wait;
        conflict_update_arp_limit(detector);
        if (conflict_probes_start(detector->probes, action->probe.vip, &round) == 0) {
            return;
        }
    }
    tell_probe(detector, action->probe.vip, action->probe.moved, true);
}

void conflict_send_beacon(struct conflict_detector *detector, uint16_t slot, const struct beacon *beacon)
{
    static_assert(BEACON_BYTES_MAX <= ARP_ND_PAYLOAD_MAX, "a beacon fits into a frame");
    const struct link *link = core_link_for(detector->context->core, slot);
    const struct addr *vip = context_vip_addr(detector->context, slot);
    uint8_t bytes[BEACON_BYTES_MAX];

    if (link != NULL && detector->probes != NULL) {
        const struct addr from = probe_source_choose(detector->context, link, vip);
        conflict_probes_send(detector->probes, &(struct probe_frame){.dev = link->name, .target = vip, .sender = &from, .is_marked = true, .key = slot,
                                                                     .payload = bytes, .payload_size = beacon_encode(beacon, bytes)});
    }
}

void conflict_probe_held_vip(struct conflict_detector *detector, uint16_t slot)
{
    const struct vip *vip = &detector->context->table->vips[slot];
    const struct link *link = core_link_for(detector->context->core, slot);
    if (link && !vip->settings.no_probe && core_may_probe_held_vip(detector->context->core, slot, daemon_now())) {
        const struct probe_round round = plan_round(detector, link, &vip->address.addr);
        bool is_repeat = bitset_test(detector->repeats, slot);
        bitset_assign(detector->repeats, slot, !is_repeat);
        conflict_solicit(detector, link->name, &vip->address.addr, is_repeat ? &round.later_sender : &round.first_sender);
    }
}

void conflict_solicit(struct conflict_detector *detector, const char *dev, const struct addr *target, const struct addr *from)
{
    if (detector->probes) {
        conflict_probes_send(detector->probes, &(struct probe_frame){.dev = dev, .target = target, .sender = from});
    }
}

static bool probe_wanted(void *ud, uint16_t vip)
{
    struct conflict_detector *detector = ud;
    return core_probing(detector->context->core, vip);
}

static bool is_last_resort_probe(void *ud, uint16_t vip)
{
    const struct conflict_detector *detector = ud;

    return core_probes_as_last_resort(detector->context->core, vip);
}

/* ---------------------------------------------------------------- who has every address */

/* An address of the VIP's subnet that nobody is known to have; family 0: there is none. */
static struct addr nobodys(const struct conflict_detector *detector, const struct vip *vip, const struct link *link)
{
    struct prefix other = {.addr = addr_without_zone(&vip->address.addr), .len = vip->address.len};
    unsigned bits = addr_bits(&other.addr);
    const char *dev;

    FOR_FIRST(own, link->prefixes, link->n_prefixes) {
        other.len = prefix_contains(own, &other.addr) && prefix_is_subnet(own) ? own->len : other.len;
    }
    for (int i = 0; i < 8 && other.len + HOST_BITS_MIN <= (int)bits; i++) {
        uint64_t random = daemon_random();
        for (unsigned bit = MAX(other.len, bits - 32); bit < bits; bit++) {
            other.addr.bytes[bit / 8] ^= (uint8_t)(has_bit(random, bit % 32) << (7 - bit % 8));
        }
        if ((prefix_is_host(&other) || zone_is_valid_link_local_vip(&other)) && table_vip_by_addr(detector->context->table, &other.addr) == SLOT_NONE && table_node_by_addr(detector->context->table, &other.addr) == SLOT_NONE &&
            table_node_by_hop(detector->context->table, &other.addr, &dev) == SLOT_NONE) {
            return other.addr;
        }
    }
    return (struct addr){0};
}

static bool is_judged(const struct conflict_detector *detector, const uint8_t mac[MAC_SIZE])
{
    return memcmp(detector->judged.mac, mac, MAC_SIZE) == 0;
}

static bool is_judgement_due(const struct conflict_detector *detector)
{
    return daemon_now_ms() - detector->judged.at_ms >= JUDGED_MS;
}

/* Asks for unused addresses in the way in which `reply` was asked for, to find out whether its sender answers for all of them. */
static void begin_judgement(struct conflict_detector *detector, int slot, const struct arp_nd *reply)
{
    struct judged *judged = &detector->judged;
    const struct vip *vip = &detector->context->table->vips[slot];
    const struct link *link = core_link_for(detector->context->core, slot);
    struct addr from = {0};

    *judged = (struct judged){.at_ms = daemon_now_ms(), .is_ordinary = arp_nd_is_ordinary_reply(reply)};
    memcpy(judged->mac, reply->mac, MAC_SIZE);
    if (!link) {
        return;
    }
    if (judged->is_ordinary) {
        from = probe_source_choose(detector->context, link, &vip->address.addr);
    }
    FOR_ALL(addr, judged->nobodys) {
        *addr = nobodys(detector, vip, link);
        if (addr->family) {
            conflict_solicit(detector, link->name, addr, &from);
        }
    }
    /* A held VIP may have no running probe whose next answer would bring the verdict. */
    if (netlink_has(detector->context->netlink, &vip->address.addr)) {
        conflict_solicit(detector, link->name, &vip->address.addr, &from);
    }
}

/* A host has answered the probe of a VIP: whether that waits until it is known what that means. The next answer tells it, or the probe's end. */
static bool waits(struct conflict_detector *detector, int vip, const struct arp_nd *reply)
{
    if (is_judgement_due(detector)) {
        begin_judgement(detector, vip, reply);
        return true;
    }
    return is_judged(detector, reply->mac) && daemon_now_ms() - detector->judged.at_ms < JUDGE_MS;
}

static bool answers_for_all(const struct conflict_detector *detector, const uint8_t mac[MAC_SIZE])
{
    return detector->judged.answered == (1u << NOBODYS) - 1 && is_judged(detector, mac);
}

/* A router with proxy ARP answers ordinary requests for every address, and has none of them. */
static bool is_proxy(const struct conflict_detector *detector, const uint8_t mac[MAC_SIZE])
{
    return detector->judged.is_ordinary && answers_for_all(detector, mac);
}

static void tell_claim(struct conflict_detector *detector, const struct addr *addr, const uint8_t mac[MAC_SIZE], bool probes, bool of_mac,
                       bool is_reply)
{
    struct event event = {.type = EV_FOREIGN, .foreign = {.addr = *addr, .probes = probes, .is_reply = is_reply, .of_mac = of_mac}};

    event.foreign.has_all = !of_mac && answers_for_all(detector, mac);
    memcpy(event.foreign.mac, mac, MAC_SIZE);
    context_post_event(detector->context, &event);
}

static void on_probed(void *ud, uint16_t vip, uint64_t moved, bool failed)
{
    struct conflict_detector *detector = ud;
    bool is_answered = bitset_test(detector->judged.waiting, vip) && !is_proxy(detector, detector->judged.mac);

    bitset_assign(detector->judged.waiting, vip, false);
    if (is_answered) {
        tell_claim(detector, context_vip_addr(detector->context, vip), detector->judged.mac, false, false, true);
    } else {
        tell_probe(detector, vip, moved, failed);
    }
}

/* Passes the beacon in a request to the core. Returns false if there is none. */
static bool post_beacon(const struct conflict_detector *detector, const struct addr *target, const struct arp_nd *request)
{
    struct beacon beacon;
    struct event event = {.type = EV_BEACON, .beacon = {.target = *target, .content = &beacon}};

    if (request->payload == NULL || beacon_decode(request->payload, request->payload_size, &beacon) != 0) {
        return false;
    }
    memcpy(event.beacon.mac, request->mac, MAC_SIZE);
    context_post_event(detector->context, &event);
    return true;
}

static void on_foreign(void *ud, const struct addr *claimed, const struct arp_nd *message, const char *dev, bool probes)
{
    struct conflict_detector *detector = ud;
    const uint8_t *mac = message->mac;

    if (!detector->context->caught_up) {
        return; /* The table may be outdated, and the sockets are open only for message_seen(). */
    }
    const struct addr in_table = address_in_table(detector, claimed, dev);
    const struct addr *addr = &in_table;
    int vip = table_vip_by_addr(detector->context->table, addr);

    if (probes && member_mac_is_of_any_node(detector->context->table, mac) && post_beacon(detector, addr, message)) {
        return;
    }
    if (vip == SLOT_NONE && !probes) {
        for (int i = 0; i < NOBODYS; i++) {
            detector->judged.answered |= (unsigned)(addr_equal(&detector->judged.nobodys[i], addr) && is_judged(detector, mac)) << i;
        }
        detector->ops->neighbour_seen(detector->ud, addr, mac);
    }
    if (vip == SLOT_NONE || (probes && !core_heeds_probes(detector->context->core, vip))) {
        return; /* whoever asks for what is held is answered by the kernel */
    }
    bool is_here = netlink_has(detector->context->netlink, addr);
    if (!context_owns_vip(detector->context, &detector->context->table->vips[vip]) && !is_here) { /* as its owner this node wants to know who answers a probe, or is silent */
        detector->ops->vip_claimed(detector->ud, vip, mac);
        if (!core_watches_link(detector->context->core, vip)) {
            return;
        }
    }
    bool is_stranger = !member_mac_is_of_cluster(detector->context->table, vip, mac);
    if (is_stranger && arp_nd_is_ordinary_reply(message)) {
        if (is_proxy(detector, mac)) {
            return;
        }
        if (is_here && is_judgement_due(detector)) {
            begin_judgement(detector, vip, message);
            return;
        }
    }
    bool is_probing = core_probing(detector->context->core, vip);
    bool is_answer = is_probing ? !probes : arp_nd_is_reply(message) && core_watches_link(detector->context->core, vip);
    bool is_held_back = is_answer && !is_here && is_stranger && waits(detector, vip, message);
    bitset_assign(detector->judged.waiting, vip, is_held_back && is_probing);
    if (!is_held_back) {
        tell_claim(detector, addr, mac, probes, false, arp_nd_is_reply(message));
    }
}

static void on_router(void *ud, const uint8_t mac[6])
{
    struct conflict_detector *detector = ud;

    if (!detector->context->caught_up) {
        return;
    }
    FOR_USED_VIPS(slot, vip, detector->context->table) {
        if (context_owns_vip(detector->context, vip) && vmac_belongs_to_vip(vip, mac)) {
            tell_claim(detector, &vip->address.addr, mac, false, true, false);
        }
    }
}

static void on_message(void *ud, const struct arp_nd *message, const char *dev)
{
    struct conflict_detector *detector = ud;

    detector->ops->message_seen(detector->ud, message, dev);
}

static bool is_own(void *ud, const uint8_t mac[6])
{
    const struct context *context = ((struct conflict_detector *)ud)->context;

    /* When thousands of VIPs move, each frame of their new owner would otherwise cost a system call. */
    if (member_mac_is_of_any_node(context->table, mac)) {
        return netlink_has_cached_mac(context->netlink, mac);
    }
    return netlink_has_mac(context->netlink, mac);
}

/* Lists the addresses that the other node of a pair has on its links to the gateway, if that is or may become the arbiter. Returns their number. */
static size_t list_peer_addresses(const struct context *context, struct addr ret[PEER_ADDRESSES_MAX])
{
    size_t n = 0;

    if (context->table->pair.gateway.family == 0) {
        return 0;
    }
    FOR_OTHERS(slot, node, context) {
        FOR_FIRST(link, node->links, node->n_links) {
            if (!link_has_gateway(link, &context->table->pair.gateway)) {
                continue;
            }
            for (int i = 0; i < link->n_prefixes && n < PEER_ADDRESSES_MAX; i++) {
                ret[n++] = link->prefixes[i].addr;
            }
        }
    }
    return n;
}

/* Most changes of the table only move VIPs, and building the filter sorts all addresses. */
static void update_address_filter(struct conflict_detector *detector, uint64_t addresses_version)
{
    const struct table *table = detector->context->table;
    size_t n = list_peer_addresses(detector->context, detector->watched);
    uint64_t version = fnv64_update(FNV64_OFFSET_BASIS, &addresses_version, sizeof addresses_version);

    version = fnv64_update(version, &table->pair.gateway, sizeof table->pair.gateway);
    version = fnv64_update(version, detector->watched, n * sizeof detector->watched[0]);
    if (version == detector->filter_version) {
        return;
    }
    FOR_USED_VIPS(slot, vip, table) {
        detector->watched[n++] = vip->address.addr;
    }
    int err = watch_set_addresses(detector->watch, detector->watched, n, &table->pair.gateway);
    detector->filter_version = log_error(LOG_NETLINK, "setting the ARP filter that detects address conflicts", err) == 0 ? version : 0;
    pages_give_back(detector->watched, n * sizeof detector->watched[0]);
}

bool conflict_table_changed(struct conflict_detector *detector, uint64_t addresses_version)
{
    bool has_macs = false;

    conflict_update_arp_limit(detector);
    if (!detector->watch) {
        return false;
    }
    update_address_filter(detector, addresses_version);
    FOR_USED_VIPS(slot, vip, detector->context->table) {
        has_macs |= vip->settings.vmac != 0;
    }
    return watch_set_routers(detector->watch, has_macs);
}

void conflict_set_links(struct conflict_detector *detector, const char (*names)[DEV_SIZE], int n_names)
{
    if (detector->watch) {
        (void)log_error(LOG_NETLINK, "watch", watch_set_links(detector->watch, names, n_names));
    }
}

static int find_port(void *ud, const char *dev)
{
    const struct netlink *netlink = ((const struct conflict_detector *)ud)->context->netlink;

    return netlink != NULL ? mirror_find_physical_port(netlink_mirror(netlink), dev) : 0;
}

static void run_queue(void *ud)
{
    arp_queue_run(conflict_get_arp_queue(ud));
}

static void set_queue_timer(void *ud, uint64_t delay_ms)
{
    timer_start(&((struct conflict_detector *)ud)->queue_timer, run_queue, delay_ms);
}

struct conflict_detector *conflict_new(const struct context *context, const struct conflict_ops *ops, void *ud)
{
    static const struct arp_queue_ops QUEUE = {.find_port = find_port, .set_timer = set_queue_timer};
    struct conflict_detector *detector = daemon_alloc(sizeof *detector);

    detector->context = context;
    detector->ops = ops;
    detector->ud = ud;
    detector->queue = arp_queue_new(context->loop, &QUEUE, detector);
    if (detector->queue == NULL) {
        daemon_exit_without_memory();
    }
    timer_init(&detector->queue_timer, context, detector);
    return detector;
}

void conflict_free(struct conflict_detector *detector)
{
    arp_queue_free(detector->queue);
    free(detector);
}

int conflict_open(struct conflict_detector *detector)
{
    static const struct watch_ops WATCH = {.foreign = on_foreign, .sought = on_sought, .router = on_router, .own = is_own, .message = on_message};
    static const struct conflict_probes_ops PROBES = {.is_wanted = probe_wanted, .is_last_resort = is_last_resort_probe, .finished = on_probed};
    int err = arp_queue_open(detector->queue);
    if (err != 0) {
        return err;
    }
    detector->probes = conflict_probes_new(detector->queue, &PROBES, detector);
    if (detector->probes == NULL) {
        return -ENOMEM;
    }
    return watch_init(&detector->watch, detector->context->loop, detector->context->workers[WORKER_KERNEL], &WATCH, detector);
}

void conflict_close(struct conflict_detector *detector)
{
    watch_close(detector->watch);
    conflict_probes_free(detector->probes);
    detector->probes = NULL;
}
