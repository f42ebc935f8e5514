/* Other hosts: asks the link whether one has a VIP (ACT_PROBE, and now and then while it is held), and hears what they claim (EV_FOREIGN).
 * This host's own kernel does not hear the question, so whoever answers is another one. Every node also remembers who looks for VIPs: a new owner
 * tells them where it is.
 *
 * Happy path: io/net/probe asks, nobody answers, the core is told when the last interval is over. Failure modes: the VIP has no
 * link any more, or the link could not be asked: told as failed, and the core asks again; somebody answers: io/net/watch sees
 * it as it sees any other claim; somebody asks for it at the same time: likewise (RFC 5227 2.1.1). */

#include "base/fnv.h"
#include "daemon/vip/kernel.h"
#include "table/vmac.h"
#include "table/zone.h"

static void tell_probe(struct daemon *d, uint16_t vip, uint64_t moved, bool failed)
{
    TELL_CORE(d, EV_PROBE, .probe = {.vip = vip, .moved = moved, .failed = failed});
}

/* Returns an address from a frame on that interface as the table has it: a link-local VIP has the zone of one of the interface's names. */
static struct addr address_in_table(const struct daemon *d, const struct addr *addr, const char *dev)
{
    const struct mirror_link *link = addr_needs_zone(addr) ? netlink_link(d->netlink, dev) : NULL;
    uint32_t zones[MIRROR_NAMES_MAX];
    int n_zones = link ? mirror_link_zones(link, zones) : 0;

    for (int i = 0; i < n_zones; i++) {
        const struct addr zoned = addr_with_zone(addr, zones[i]);
        if (table_vip_by_addr(d->table, &zoned) != SLOT_NONE) {
            return zoned;
        }
    }
    return addr_without_zone(addr);
}

/* ---------------------------------------------------------------- who uses VIPs */

#define USERS_MAX 4096 /* the last ones, more or less */
#define NEAR 4         /* places that one has */

#define NOBODYS 6 /* addresses; a host with many VIPs of another cluster does not have all of them */
#define JUDGE_MS 50     /* for their answers */
#define JUDGED_MS 10000 /* for which these count */
#define HOST_BITS_MIN 5 /* in smaller subnets, nobody's addresses are not known */

struct others
{
    struct use
    {
        struct addr vip;
        struct announce_user user;
    } uses[USERS_MAX + NEAR];
    unsigned turn;
    struct judged /* a host that answers for a VIP before it is taken: whether it does so for every address */
    {
        uint8_t mac[MAC_SIZE];
        uint64_t at_ms; /* when it was asked for these: */
        struct addr nobodys[NOBODYS];
        unsigned answered;
        uint64_t waiting[VIPS_MAX / 64]; /* VIPs for which it has answered meanwhile */
    } judged;
};

static void on_sought(void *ud, const struct addr *target, const struct addr *user, const uint8_t mac[MAC_SIZE], const char *dev)
{
    const struct daemon *d = ud;
    const struct addr in_table = address_in_table(d, target, dev);
    const struct addr *addr = &in_table;

    if (table_vip_by_addr(d->table, addr) == SLOT_NONE || netlink_has_mac(d->netlink, mac)) {
        return;
    }
    struct use *near = &d->others->uses[(fnv64_update(fnv64_update(FNV64_OFFSET_BASIS, addr, sizeof *addr), user, sizeof *user) >> 16) % USERS_MAX];
    struct use *place = near + d->others->turn++ % NEAR; /* another one gives way, unless there is room */
    FOR_FIRST(use, near, NEAR) {
        if (use->vip.family == 0 || (addr_equal(&use->vip, addr) && addr_equal(&use->user.addr, user))) {
            place = use;
            break;
        }
    }
    *place = (struct use){.vip = *addr, .user.addr = *user};
    memcpy(place->user.mac, mac, MAC_SIZE);
}

int foreign_users(void *ud, uint16_t vip, uint32_t *at, struct announce_user ret[ANNOUNCE_USERS_MAX])
{
    const struct daemon *d = ud;
    const struct addr *addr = vip_addr(d, vip);
    const struct link *link = core_link_for(d->core, vip);
    int n = 0;

    for (int i = 0; *at == 0 && link && i < link->n_hops; i++) {
        if (link->hops[i].family == addr->family) {
            ret[n++] = (struct announce_user){.addr = link->hops[i]};
        }
    }
    for (; *at < LENGTH(d->others->uses) && n < ANNOUNCE_USERS_MAX; ++*at) {
        if (addr_equal(&d->others->uses[*at].vip, addr)) {
            ret[n++] = d->others->uses[*at].user;
        }
    }
    *at %= LENGTH(d->others->uses);
    return n;
}

/* ---------------------------------------------------------------- who has them */

/* From which address the link is asked for a VIP. Who answers nobody tells all nodes, if it is IPv6 (RFC 4861, 7.2.4): they would send there what is
 * for the VIP that is held here. */
static struct addr asks_from(const struct daemon *d, const struct addr *vip, const char *dev)
{
    struct addr found = {0};
    const struct node *self = member_of(d, d->self);

    if (vip->family == 6 && netlink_has(d->netlink, vip) && (!self || !node_address_beside(self, vip, &found))) {
        FOR_ADDRESSES(at, netlink_mirror(d->netlink)) {
            found = at->addr.family == 6 && !at->marked && at->ifindex == (int)netlink_index(d->netlink, dev) ? at->addr : found;
        }
    }
    return found;
}

void foreign_probe(struct daemon *d, const struct action *action)
{
    const struct link *link = core_link_for(d->core, action->probe.vip);
    const struct addr *vip = vip_addr(d, action->probe.vip);
    if (link) {
        const struct addr from = asks_from(d, vip, link->name);
        probe_start(d->probe, action->probe.vip, action->probe.moved, link->name, vip, &from, PROBES_N, action->probe.interval_ms);
    } else {
        tell_probe(d, action->probe.vip, action->probe.moved, true);
    }
}

void foreign_doubt(void *ud, uint16_t slot)
{
    struct daemon *d = ud;
    const struct vip *vip = &d->table->vips[slot];
    const struct link *link = core_link_for(d->core, slot);
    if (link && !vip->settings.no_probe && may_hold(d, slot)) {
        const struct addr from = asks_from(d, &vip->address.addr, link->name);
        probe_once(d->probe, link->name, &vip->address.addr, &from);
    }
}

static bool probe_wanted(void *ud, uint16_t vip)
{
    struct daemon *d = ud;
    return core_probing(d->core, vip);
}

/* ---------------------------------------------------------------- who has every address */

/* An address of the VIP's subnet that nobody is known to have; family 0: there is none. */
static struct addr nobodys(const struct daemon *d, const struct vip *vip, const struct link *link)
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
        if ((prefix_is_host(&other) || zone_can_be_vip(&other)) && table_vip_by_addr(d->table, &other.addr) == SLOT_NONE && table_node_by_addr(d->table, &other.addr) == SLOT_NONE &&
            table_node_by_hop(d->table, &other.addr, &dev) == SLOT_NONE) {
            return other.addr;
        }
    }
    return (struct addr){0};
}

static bool is_judged(const struct daemon *d, const uint8_t mac[MAC_SIZE])
{
    return memcmp(d->others->judged.mac, mac, MAC_SIZE) == 0;
}

/* A host has answered the probe of a VIP: whether that waits until it is known what that means. The next answer tells it, or the probe's end. */
static bool waits(struct daemon *d, int vip, const uint8_t mac[MAC_SIZE])
{
    struct judged *judged = &d->others->judged;
    const struct link *link = core_link_for(d->core, vip);
    uint64_t age_ms = daemon_now_ms() - judged->at_ms;

    if (age_ms < JUDGED_MS) {
        return is_judged(d, mac) && age_ms < JUDGE_MS;
    }
    *judged = (struct judged){.at_ms = daemon_now_ms()};
    memcpy(judged->mac, mac, MAC_SIZE);
    FOR_FIRST(addr, judged->nobodys, link ? NOBODYS : 0) {
        *addr = nobodys(d, &d->table->vips[vip], link);
        if (addr->family) {
            probe_once(d->probe, link->name, addr, &(struct addr){0});
        }
    }
    return true;
}

static void tell_claim(struct daemon *d, const struct addr *addr, const uint8_t mac[MAC_SIZE], bool probes, bool of_mac)
{
    struct event event = {.type = EV_FOREIGN, .foreign = {.addr = *addr, .probes = probes, .of_mac = of_mac}};

    event.foreign.has_all = !of_mac && d->others->judged.answered == (1u << NOBODYS) - 1 && is_judged(d, mac);
    memcpy(event.foreign.mac, mac, MAC_SIZE);
    daemon_event(d, &event);
}

static void on_probed(void *ud, uint16_t vip, uint64_t moved, bool failed)
{
    struct daemon *d = ud;

    if (bits_have(d->others->judged.waiting, vip)) {
        bits_put(d->others->judged.waiting, vip, false);
        tell_claim(d, vip_addr(d, vip), d->others->judged.mac, false, false);
    } else {
        tell_probe(d, vip, moved, failed);
    }
}

static void on_foreign(void *ud, const struct addr *claimed, const uint8_t mac[6], const char *dev, bool probes)
{
    struct daemon *d = ud;
    const struct addr in_table = address_in_table(d, claimed, dev);
    const struct addr *addr = &in_table;
    int vip = table_vip_by_addr(d->table, addr);

    if (vip == SLOT_NONE && !probes) {
        for (int i = 0; i < NOBODYS; i++) {
            d->others->judged.answered |= (unsigned)(addr_equal(&d->others->judged.nobodys[i], addr) && is_judged(d, mac)) << i;
        }
        reach_heard_of(d, addr, mac);
    }
    if (vip == SLOT_NONE || (probes && !core_probing(d->core, vip))) {
        return; /* whoever asks for what is held is answered by the kernel */
    }
    bool is_here = netlink_has(d->netlink, addr);
    if (!is_own_vip(d, &d->table->vips[vip]) && !is_here) { /* as its owner this node wants to know who answers a probe, or is silent */
        reach_claimed(d, vip, mac);
        return;
    }
    bool is_held_back = !probes && core_probing(d->core, vip) && !is_here && !reach_is_member(d, vip, mac) && waits(d, vip, mac);
    bits_put(d->others->judged.waiting, vip, is_held_back);
    if (!is_held_back) {
        tell_claim(d, addr, mac, probes, false);
    }
}

static void on_router(void *ud, const uint8_t mac[6])
{
    struct daemon *d = ud;

    FOR_USED_VIPS(slot, vip, d->table) {
        if (is_own_vip(d, vip) && vmac_is(vip, mac)) {
            tell_claim(d, &vip->address.addr, mac, false, true);
        }
    }
}

static bool is_own(void *ud, const uint8_t mac[6])
{
    struct daemon *d = ud;
    return netlink_has_mac(d->netlink, mac);
}

bool foreign_table_changed(struct daemon *d)
{
    size_t n = 0;
    bool has_macs = false;

    FOR_USED_VIPS(slot, vip, d->table) {
        d->told[n++] = vip->address.addr;
        has_macs |= vip->settings.vmac != 0;
    }
    (void)log_error(LOG_NETLINK, "the filter for ARP", watch_set_addresses(d->watch, d->told, n));
    return watch_set_routers(d->watch, has_macs);
}

int foreign_open(struct daemon *d)
{
    static const struct watch_ops WATCH = {.foreign = on_foreign, .sought = on_sought, .router = on_router, .own = is_own};
    static const struct probe_ops PROBE = {.wanted = probe_wanted, .over = on_probed};
    d->others = parts_memory(d, sizeof *d->others);
    int rv = watch_init(&d->watch, &d->loop, d->workers[WORKER_KERNEL], &WATCH, d);
    return rv ? rv : probe_init(&d->probe, &d->loop, &PROBE, d);
}
