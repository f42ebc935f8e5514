/* Other hosts: asks the link whether one has a VIP (ACT_PROBE, and now and then while it is held), and hears what they claim (EV_FOREIGN).
 * This host's own kernel does not hear the question, so whoever answers is another one. Every node also remembers who looks for VIPs: a new owner
 * tells them where it is.
 *
 * Happy path: io/net/probe asks, nobody answers, the core is told when the last interval is over. Failure modes: the VIP has no
 * link any more, or the link could not be asked: told as failed, and the core asks again; somebody answers: io/net/watch sees
 * it as it sees any other claim; somebody asks for it at the same time: likewise (RFC 5227 2.1.1). */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "daemon/neighbour_watch.h"
#include "table/lookup.h"
#include "table/vmac.h"

static void tell_probe(struct daemon *d, uint16_t vip, uint64_t moved, bool failed)
{
    struct event event = {.type = EV_PROBE, .probe = {.vip = vip, .moved = moved, .failed = failed}};
    daemon_event(d, &event);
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
    struct
    {
        struct addr vip;
        struct announce_user user;
    } of[USERS_MAX];
    unsigned turn;
    struct /* a host that answers for a VIP before it is taken: whether it does so for every address */
    {
        uint8_t mac[MAC_SIZE];
        uint64_t at_ms; /* when it was asked for these: */
        struct addr nobodys[NOBODYS];
        unsigned answered;
        uint64_t waiting[VIPS_MAX / 64]; /* VIPs for which it has answered meanwhile */
    } judged;
};

static void on_sought(void *ud, const struct addr *addr, const struct addr *user, const uint8_t mac[MAC_SIZE])
{
    const struct daemon *d = ud;
    struct others *users = d->others;
    if (table_vip_by_addr(d->table, addr) == SLOT_NONE || netlink_has_mac(d->netlink, mac)) {
        return;
    }
    uint32_t hash = 0;
    for (unsigned i = 0; i < sizeof addr->bytes; i++) {
        hash = (hash ^ addr->bytes[i] ^ (uint32_t)user->bytes[i] << 8) * 16777619u;
    }
    unsigned first = hash >> 16, place = first + users->turn++ % NEAR; /* another one gives way, unless there is room */
    for (unsigned i = first + NEAR; i-- > first;) {
        bool same = addr_equal(&users->of[i % USERS_MAX].vip, addr) && addr_equal(&users->of[i % USERS_MAX].user.addr, user);
        place = same || users->of[i % USERS_MAX].vip.family == 0 ? i : place;
        i = same ? first : i;
    }
    users->of[place % USERS_MAX].vip = *addr;
    users->of[place % USERS_MAX].user.addr = *user;
    memcpy(users->of[place % USERS_MAX].user.mac, mac, MAC_SIZE);
}

int foreign_users(const struct daemon *d, uint16_t vip, uint32_t *at, struct announce_user ret[ANNOUNCE_USERS_MAX])
{
    const struct addr *addr = &d->table->vips[vip].address.addr;
    const struct link *link = core_link_for(d->core, vip);
    int n = 0;
    for (int i = 0; *at == 0 && link && i < link->n_hops; i++) {
        if (link->hops[i].family == addr->family) {
            ret[n++] = (struct announce_user){.addr = link->hops[i]};
        }
    }
    for (; *at < USERS_MAX && n < ANNOUNCE_USERS_MAX; ++*at) {
        if (addr_equal(&d->others->of[*at].vip, addr)) {
            ret[n++] = d->others->of[*at].user;
        }
    }
    *at = *at < USERS_MAX ? *at : 0;
    return n;
}

/* ---------------------------------------------------------------- who has them */

struct own_search
{
    const char *dev;
    struct addr found;
};

static void look_at(void *ud, const struct addr *addr, const char *dev, bool marked)
{
    struct own_search *search = ud;
    if (addr->family == 6 && !marked && !strcmp(dev, search->dev)) {
        search->found = *addr;
    }
}

/* From which address the link is asked for a VIP. Who answers nobody tells all nodes, if it is IPv6 (RFC 4861, 7.2.4): they would send there what is
 * for the VIP that is held here. */
static struct addr asks_from(const struct daemon *d, const struct addr *vip, const char *dev)
{
    struct own_search search = {.dev = dev};
    int self = own_slot(d);
    if (vip->family == 6 && netlink_has(d->netlink, vip) && (self == SLOT_NONE || !node_address_beside(&d->table->nodes[self], vip, &search.found))) {
        netlink_each(d->netlink, look_at, &search);
    }
    return search.found;
}

void foreign_probe(struct daemon *d, const struct action *action)
{
    const struct link *link = core_link_for(d->core, action->probe.vip);
    const struct addr *vip = &d->table->vips[action->probe.vip].address.addr;
    if (link) {
        const struct addr from = asks_from(d, vip, link->name);
        probe_start(d->probe, action->probe.vip, action->probe.moved, link->name, vip, &from, PROBES_N, action->probe.interval_ms);
    } else {
        tell_probe(d, action->probe.vip, action->probe.moved, true);
    }
}

void foreign_doubt(struct daemon *d, uint16_t slot)
{
    const struct vip *vip = &d->table->vips[slot];
    const struct link *link = core_link_for(d->core, slot);
    if (link && !vip->settings.no_probe && core_may_hold(d->core, slot, daemon_now())) {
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
    struct prefix subnet = vip->address;
    for (int i = 0; i < link->n_prefixes; i++) {
        subnet = prefix_contains(&link->prefixes[i], &vip->address.addr) && link->prefixes[i].len < addr_bits(&vip->address.addr) ? link->prefixes[i] : subnet;
    }
    if (subnet.len + HOST_BITS_MIN > addr_bits(&subnet.addr)) {
        return (struct addr){0};
    }
    for (int i = 0; i < 8; i++) {
        struct prefix other = {.addr = vip->address.addr, .len = subnet.len};
        uint64_t random = daemon_random();
        for (unsigned bit = subnet.len > addr_bits(&subnet.addr) - 32 ? subnet.len : addr_bits(&subnet.addr) - 32; bit < addr_bits(&subnet.addr); bit++) {
            other.addr.bytes[bit / 8] = (uint8_t)(other.addr.bytes[bit / 8] ^ (random >> bit % 32 & 1) << (7 - bit % 8));
        }
        const char *dev;
        if (prefix_is_host(&other) && table_vip_by_addr(d->table, &other.addr) == SLOT_NONE && table_node_by_addr(d->table, &other.addr) == SLOT_NONE &&
            table_node_by_hop(d->table, &other.addr, &dev) == SLOT_NONE) {
            return other.addr;
        }
    }
    return (struct addr){0};
}

static void judge(struct daemon *d, int vip, const uint8_t mac[MAC_SIZE])
{
    const struct link *link = core_link_for(d->core, vip);
    const struct addr nobody = {0};
    memset(&d->others->judged, 0, sizeof d->others->judged);
    memcpy(d->others->judged.mac, mac, MAC_SIZE);
    d->others->judged.at_ms = daemon_now_ms();
    for (int i = 0; link && i < NOBODYS; i++) {
        struct addr *addr = &d->others->judged.nobodys[i];
        *addr = nobodys(d, &d->table->vips[vip], link);
        if (addr->family) {
            probe_once(d->probe, link->name, addr, &nobody);
        }
    }
}

static void note_nobodys(struct daemon *d, const struct addr *addr, const uint8_t mac[MAC_SIZE])
{
    for (int i = 0; i < NOBODYS; i++) {
        if (addr_equal(&d->others->judged.nobodys[i], addr) && memcmp(d->others->judged.mac, mac, MAC_SIZE) == 0) {
            d->others->judged.answered |= 1u << i;
        }
    }
}

static bool has_all(const struct daemon *d, const uint8_t mac[MAC_SIZE])
{
    return d->others->judged.answered == (1u << NOBODYS) - 1 && memcmp(d->others->judged.mac, mac, MAC_SIZE) == 0;
}

/* A host has answered the probe of a VIP: whether that waits until it is known what that means. The next answer tells it, or the probe's end. */
static bool waits(struct daemon *d, int vip, const uint8_t mac[MAC_SIZE])
{
    uint64_t age_ms = daemon_now_ms() - d->others->judged.at_ms;
    bool same = memcmp(d->others->judged.mac, mac, MAC_SIZE) == 0;
    if (age_ms >= JUDGED_MS) {
        judge(d, vip, mac);
    } else if (!same || age_ms >= JUDGE_MS) {
        return false;
    }
    d->others->judged.waiting[vip / 64] |= 1ull << vip % 64;
    return true;
}

static void tell_claim(struct daemon *d, const struct addr *addr, const uint8_t mac[MAC_SIZE], bool probes)
{
    struct event event = {.type = EV_FOREIGN};
    event.foreign.addr = *addr;
    event.foreign.probes = probes;
    event.foreign.has_all = has_all(d, mac);
    memcpy(event.foreign.mac, mac, MAC_SIZE);
    daemon_event(d, &event);
}

static void on_probed(void *ud, uint16_t vip, uint64_t moved, bool failed)
{
    struct daemon *d = ud;
    uint64_t bit = 1ull << vip % 64;
    if (d->others->judged.waiting[vip / 64] & bit) {
        d->others->judged.waiting[vip / 64] &= ~bit;
        tell_claim(d, &d->table->vips[vip].address.addr, d->others->judged.mac, false);
    } else {
        tell_probe(d, vip, moved, failed);
    }
}

static void on_foreign(void *ud, const struct addr *addr, const uint8_t mac[6], const char *dev, bool probes)
{
    struct daemon *d = ud;
    int vip = table_vip_by_addr(d->table, addr);
    if (vip == SLOT_NONE && !probes) {
        note_nobodys(d, addr, mac);
        reach_heard_of(d, addr, mac);
    }
    if (vip == SLOT_NONE || (probes && !core_probing(d->core, vip))) {
        return; /* whoever asks for what is held is answered by the kernel */
    }
    int owner = d->table->vips[vip].owner; /* as whom this node wants to know who answers a probe, or is silent */
    if ((owner == SLOT_NONE || d->table->nodes[owner].id != d->self) && !netlink_has(d->netlink, addr)) {
        reach_claimed(d, vip, mac);
        return;
    }
    (void)dev;
    bool answers = !probes && core_probing(d->core, vip) && !netlink_has(d->netlink, addr) && !neighbour_watch_is_member(d, vip, mac);
    if (answers && waits(d, vip, mac)) {
        return;
    }
    d->others->judged.waiting[vip / 64] &= ~(1ull << vip % 64);
    tell_claim(d, addr, mac, probes);
}

static void on_router(void *ud, const uint8_t mac[6])
{
    struct daemon *d = ud;
    for (int i = 0; i < d->table->vips_end; i++) {
        const struct vip *vip = &d->table->vips[i];
        uint8_t own[MAC_SIZE];
        if (!vip->used || vip->settings.vmac == 0 || vip->owner == SLOT_NONE || d->table->nodes[vip->owner].id != d->self) {
            continue;
        }
        vmac_make(&vip->address.addr, vip->settings.vmac, own);
        if (memcmp(own, mac, MAC_SIZE) == 0) {
            struct event event = {.type = EV_FOREIGN, .foreign = {.addr = vip->address.addr, .of_mac = true}};
            memcpy(event.foreign.mac, mac, MAC_SIZE);
            daemon_event(d, &event);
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
    struct addr *vips = malloc(((size_t)d->table->vips_end + 1) * sizeof *vips);
    for (int i = 0; vips && i < d->table->vips_end; i++) {
        if (d->table->vips[i].used) {
            vips[n++] = d->table->vips[i].address.addr;
            has_macs = has_macs || d->table->vips[i].settings.vmac != 0;
        }
    }
    int rv = vips ? watch_set_addresses(d->watch, vips, n) : -ENOMEM;
    if (rv) {
        log_write(LOG_NETLINK, "what=\"the filter for ARP\" error=\"%s\"", strerror(-rv));
    }
    free(vips);
    return watch_set_routers(d->watch, has_macs);
}

int foreign_open(struct daemon *d)
{
    static const struct watch_ops WATCH = {.foreign = on_foreign, .sought = on_sought, .router = on_router, .own = is_own};
    static const struct probe_ops PROBE = {.wanted = probe_wanted, .over = on_probed};
    d->others = parts_memory(d, sizeof *d->others);
    int rv = watch_init(&d->watch, &d->loop, &WATCH, d);
    return rv ? rv : probe_init(&d->probe, &d->loop, &PROBE, d);
}

void foreign_close(struct daemon *d)
{
    watch_close(d->watch);
    probe_close(d->probe);
    d->probe = NULL;
}
