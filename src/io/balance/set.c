/* Services as the kernel's program reads them. What is new is written first, what is gone is taken away last, so that no packet finds a
 * service without its slots, or a slot without its backend. */

#include "io/balance/private.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <time.h>

#include "balance.skel.h"
#include "io/fence/map.h"
#include "io/net/neighbours.h"
#include "placement/slots.h"

_Static_assert(BALANCE_TABLES_MAX == 2 * BALANCE_SERVICES_MAX, "a table of slots for each address family");
_Static_assert(BALANCE_POOL_MAX == BALANCE_BACKENDS_MAX && SLOTS_BACKENDS_MAX == BALANCE_BACKENDS_MAX, "one limit");
_Static_assert(BALANCE_WORDS * 8 >= SLOTS_N, "room for all slots");

#define LEAVING_NS 1000000000ull /* until all neighbours have heard where the VIP is */

static void addr_words(const struct addr *addr, __u64 ret[2])
{
    memcpy(ret, addr->bytes, sizeof addr->bytes);
}

static struct service_key port_key(const struct balance_service *service, const struct addr *addr, uint16_t port)
{
    struct service_key key = {
        .port = htons(port), .protocol = service->udp ? IPPROTO_UDP : IPPROTO_TCP, .family = addr->family};
    addr_words(addr, key.vip);
    return key;
}

static unsigned table_of(const struct balance_service *service, unsigned family)
{
    return service->id * 2u + (family == 6);
}

/* ---------------------------------------------------------------- what is wanted */

/* What a backend is sent: packets as they are, where it can take them and is on the link. */
static unsigned backend_flags(const struct balance *balance, const struct balance_service *service, const struct balance_backend *backend,
                              const struct route *route)
{
    bool node = backend->node && route->on_link && nodes_know(balance, route->ifindex);
    unsigned flags = (backend->takes ? BACKEND_TAKES : 0) | (backend->keeps ? BACKEND_KEEPS : 0);
    return flags | (route->local ? BACKEND_LOCAL : node ? BACKEND_LINK | BACKEND_NODE : service->direct ? BACKEND_LINK : 0);
}

/* ret_local: the first backend of each address family that is on this host. */
static int want_backend(struct balance *balance, const struct balance_service *service, const struct balance_backend *backend,
                        __u64 ret_local[2])
{
    static const uint32_t any = 1;
    struct route route;
    int r = route_find(&backend->at.addr, &route);
    if (r < 0) {
        return r;
    }
    struct backend_value value = {.ifindex = route.ifindex, .port = htons(backend->at.port)};
    value.flags = (uint16_t)backend_flags(balance, service, backend, &route);
    addr_words(&backend->at.addr, value.addr);
    addr_words(&backend->own, value.own);
    __u64 number = slots_backend_id(&backend->at, service->seed), *local = &ret_local[backend->at.addr.family == 6];
    *local = route.local && !*local ? number : *local;
    r = mirror_want(&balance->backends, &number, &value);
    for (unsigned i = 0; r == 0 && i < (backend->at.port ? 1 : service->n_ports); i++) {
        struct service_key key = port_key(service, &backend->at.addr, backend->at.port ? backend->at.port : service->ports[i]);
        r = mirror_want(&balance->sources, &key, &any);
        balance->local_ports |= route.local ? BALANCE_PORT_BIT(key.port) : 0;
    }
    balance->has_direct = balance->has_direct || service->direct;
    uint32_t mtu = route.local ? 0 : route_mtu(route.ifindex);
    balance->mtu = mtu && (!balance->mtu || mtu < balance->mtu) ? mtu : balance->mtu;
    return r;
}

static int want_vip(struct balance *balance, const struct balance_service *service, const struct balance_vip *vip, const __u64 local[2])
{
    struct fence_key key = {.family = vip->addr.family};
    struct place before, place = {.state = vip->state, .ifindex = vip->ifindex, .owner = (uint32_t)(vip->owner + 1),
                          .before = (uint32_t)(vip->before + 1), .since_s = vip->since_s};
    struct service_value value = {
        .seed = service->clients ? service->clients : service->seed, .local = local[vip->addr.family == 6], .table = table_of(service, vip->addr.family)};
    value.flags = (service->sticky ? SERVICE_STICKY : 0) | (service->n_allow ? SERVICE_ALLOW : 0) | (service->direct ? SERVICE_ANY_NODE : 0);
    if (vip->ends_s) {
        bool gone = vip->state != BALANCE_HERE;
        value.flags |= gone ? SERVICE_ENDS | SERVICE_GONE : SERVICE_ENDS;
        place.state = PLACE_HERE;
        place.until_s = gone ? vip->ends_s : 0;
        balance->ends = true;
    }
    addr_words(&vip->addr, key.addr);
    addr_words(&vip->own, place.own);
    addr_words(&vip->beside, place.beside);
    if (place.state == PLACE_HERE && !(mirror_get(&balance->places, &key, &before) && before.state == PLACE_HERE)) {
        transit_later(balance, &key);
    }
    int r = mirror_want(&balance->places, &key, &place);
    balance->here6 += key.family == 6 && place.state == PLACE_HERE ? slot_mix(key.addr[0] + slot_mix(key.addr[1])) : 0;
    for (unsigned i = 0; r == 0 && i < service->n_ports; i++) {
        struct service_key port = port_key(service, &vip->addr, service->ports[i]);
        r = mirror_want(&balance->services, &port, &value);
        balance->answer_ports |= BALANCE_PORT_BIT(port.port);
        balance->ports6 |= vip->addr.family == 6 ? BALANCE_PORT_BIT(port.port) : 0;
    }
    return r;
}

static int want_allowed(struct balance *balance, const struct balance_service *service, const struct prefix *prefix)
{
    static const uint32_t any = 1;
    struct allow_key key = {.bits = 32u + prefix->len, .table = table_of(service, prefix->addr.family)};
    uint8_t *bytes = (uint8_t *)key.client;
    for (unsigned bit = 0; bit < prefix->len; bit++) {
        bytes[bit / 8] |= (uint8_t)(prefix->addr.bytes[bit / 8] & 0x80 >> bit % 8);
    }
    return mirror_want(&balance->allowed, &key, &any);
}

/* ---------------------------------------------------------------- slots */

/* Those of one address family that take new flows. */
struct pool
{
    struct slots_backend backends[BALANCE_POOL_MAX];
    unsigned n;
    uint64_t mark; /* of what the slots depend on; not 0 */
};

static void pool_make(const struct balance_service *service, unsigned family, struct pool *ret)
{
    *ret = (struct pool){.mark = 1};
    for (unsigned i = 0; i < service->n_backends; i++) {
        const struct balance_backend *backend = &service->backends[i];
        if (backend->at.addr.family == family && backend->takes) {
            ret->backends[ret->n++] = (struct slots_backend){.at = backend->at, .weight = backend->weight, .place = backend->place};
            ret->mark = slot_mix(ret->mark + ((uint64_t)backend->weight << 8 | backend->place));
        }
    }
    ret->mark |= 1;
}

static int write_slots(const struct balance *balance, unsigned table, const uint8_t slots[SLOTS_N], const struct pool *pool)
{
    uint32_t keys[BALANCE_WORDS], n = BALANCE_WORDS;
    uint64_t words[BALANCE_WORDS];
    memset(words, BALANCE_NOBODY, sizeof words);
    for (unsigned i = 0; i < SLOTS_N && pool->n; i++) {
        unsigned shift = i % 8 * 8;
        words[i / 8] = (words[i / 8] & ~(0xffull << shift)) | (uint64_t)pool->backends[slots[i]].place << shift;
    }
    for (uint32_t i = 0; i < BALANCE_WORDS; i++) {
        keys[i] = table * BALANCE_WORDS + i;
    }
    if (bpf_map_update_batch(bpf_map__fd(balance->skeleton->maps.slots), keys, words, &n, NULL) != 0) {
        return balance_fail(-errno, "cannot write the slots of a service: %s", strerror(errno));
    }
    return 0;
}

static int set_slots(struct balance *balance, const struct balance_service *service, unsigned family)
{
    struct pool pool;
    uint8_t slots[SLOTS_N];
    unsigned table = table_of(service, family);
    pool_make(service, family, &pool);
    if (balance->tables[table] == pool.mark) {
        return 0;
    }
    if (pool.n) {
        slots_fill(pool.backends, pool.n, slots);
    }
    int r = write_slots(balance, table, slots, &pool);
    balance->tables[table] = r ? 0 : pool.mark;
    return r;
}

static int want_pool(struct balance *balance, const struct balance_service *service)
{
    int r = 0;
    for (unsigned i = 0; r == 0 && i < service->n_backends; i++) {
        const struct balance_backend *backend = &service->backends[i];
        uint32_t place = table_of(service, backend->at.addr.family) * BALANCE_POOL_MAX + backend->place;
        __u64 number = slots_backend_id(&backend->at, service->seed);
        r = backend->takes ? mirror_want(&balance->pools, &place, &number) : 0;
    }
    return r;
}

/* ---------------------------------------------------------------- all of it */

static bool is_valid(const struct balance_service *service)
{
    bool good = service->id < BALANCE_SERVICES_MAX && service->n_backends <= BALANCE_BACKENDS_MAX;
    for (unsigned i = 0; good && i < service->n_vips; i++) {
        good = service->vips[i].addr.family == 4 || service->vips[i].addr.family == 6;
    }
    for (unsigned i = 0; good && i < service->n_backends; i++) {
        good = (service->backends[i].at.addr.family == 4 || service->backends[i].at.addr.family == 6) && service->backends[i].weight &&
               service->backends[i].place < BALANCE_POOL_MAX;
    }
    return good;
}

static int want_service(struct balance *balance, const struct balance_service *service)
{
    __u64 local[2] = {0};
    int r = is_valid(service) ? 0 : balance_fail(-EINVAL, "a service that is none");
    for (unsigned i = 0; r == 0 && i < service->n_backends; i++) {
        r = want_backend(balance, service, &service->backends[i], local);
    }
    for (unsigned i = 0; r == 0 && i < service->n_vips; i++) {
        r = want_vip(balance, service, &service->vips[i], local);
    }
    for (unsigned i = 0; r == 0 && i < service->n_allow; i++) {
        r = want_allowed(balance, service, &service->allow[i]);
    }
    return r ? r : want_pool(balance, service);
}

/* Each backend counts its flows from its first one. */
static int begin_totals(struct balance *balance)
{
    const uint64_t none = 0;
    const struct mirror *backends = &balance->backends;
    size_t size = backends->key_size + backends->value_size;
    int fd = bpf_map__fd(balance->skeleton->maps.totals);
    for (size_t i = 0; i < backends->n_wanted; i++) {
        if (bpf_map_update_elem(fd, backends->wanted + i * size, &none, BPF_NOEXIST) != 0 && errno != EEXIST) {
            return balance_fail(-errno, "cannot count a backend's flows: %s", strerror(errno));
        }
    }
    return 0;
}

static int write_settings(const struct balance *balance)
{
    const uint32_t zero = 0;
    const struct balance_settings settings = {.netns = balance->netns,
                                              .local_ports = balance->local_ports,
                                              .answer_ports = balance->answer_ports,
                                              .ports6 = balance->ports6,
                                              .has_direct = balance->has_direct,
                                              .mtu = balance->mtu,
                                              .changes = balance->changes,
                                              .narrow = balance->narrow ? balance->narrow : UINT32_MAX};
    if (bpf_map_update_elem(bpf_map__fd(balance->skeleton->maps.settings), &zero, &settings, BPF_ANY) != 0) {
        return balance_fail(-errno, "cannot write the settings of services: %s", strerror(errno));
    }
    return 0;
}

static bool ends(uint32_t *until_s, uint32_t now_s)
{
    *until_s = *until_s ? *until_s : now_s + BALANCE_ENDS_S;
    return now_s < *until_s;
}

static bool place_ends(void *value, uint32_t now_s)
{
    struct place *place = value;
    return ends(&place->until_s, now_s);
}

static bool service_ends(void *value, uint32_t now_s)
{
    struct service_value *service = value;
    service->flags |= SERVICE_ENDS | SERVICE_GONE;
    return ends(&service->until_s, now_s);
}

static bool backend_ends(void *value, uint32_t now_s)
{
    struct backend_value *backend = value;
    backend->flags &= (uint16_t)~(BACKEND_TAKES | BACKEND_KEEPS);
    return ends(&backend->until_s, now_s);
}

/* Whose connections are still to be told that it is gone. */
static int want_what_ends(struct balance *balance)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_BOOTTIME, &now);
    int places = mirror_let_end(&balance->places, place_ends, (uint32_t)now.tv_sec);
    int services = places < 0 ? places : mirror_let_end(&balance->services, service_ends, (uint32_t)now.tv_sec);
    int backends = services < 0 ? services : mirror_let_end(&balance->backends, backend_ends, (uint32_t)now.tv_sec);
    balance->ends = balance->ends || services > 0 || backends > 0;
    return backends < 0 ? backends : 0;
}

bool balance_ends(const struct balance *balance)
{
    return balance->ends;
}

int balance_set(struct balance *balance, const struct balance_service *services, size_t n)
{
    struct mirror *all[] = {&balance->backends, &balance->pools, &balance->allowed, &balance->sources, &balance->services, &balance->places};
    const size_t n_all = sizeof all / sizeof all[0];
    for (size_t i = 0; i < n_all; i++) {
        mirror_clear(all[i]);
    }
    balance->local_ports = balance->answer_ports = balance->ports6 = 0;
    balance->has_direct = balance->ends = false;
    balance->mtu = 0;
    const uint64_t here6 = balance->here6;
    balance->here6 = 0;
    int r = 0;
    for (size_t i = 0; r == 0 && i < n; i++) {
        r = want_service(balance, &services[i]);
    }
    r = r ? r : want_what_ends(balance);
    r = r ? r : mirror_write(&balance->backends);
    r = r ? r : begin_totals(balance);
    r = r ? r : write_settings(balance);
    r = r ? r : mirror_write(&balance->pools);
    for (size_t i = 0; r == 0 && i < n; i++) {
        r = set_slots(balance, &services[i], 4);
        r = r ? r : set_slots(balance, &services[i], 6);
    }
    for (size_t i = 2; r == 0 && i < n_all; i++) {
        r = mirror_write(all[i]);
    }
    for (size_t i = n_all; r == 0 && i-- > 0;) {
        r = mirror_prune(all[i]);
    }
    balance->changes++;
    if (balance->here6 != here6) {
        renew_later(balance);
    }
    int told = write_settings(balance);
    return r ? r : told;
}

int balance_leave(struct balance *balance, const struct addr *vip)
{
    struct fence_key key = {.family = vip->family};
    struct place place;
    struct timespec now;
    addr_words(vip, key.addr);
    if (!mirror_get(&balance->places, &key, &place) || place.state != PLACE_HERE) {
        return 0;
    }
    (void)clock_gettime(CLOCK_BOOTTIME, &now);
    const uint64_t until = (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec + LEAVING_NS;
    int r = neighbours_forget(place.ifindex, vip); /* who had it before this host */
    if (r == 0 && bpf_map_update_elem(bpf_map__fd(balance->skeleton->maps.moving), &key, &until, BPF_ANY) != 0) {
        r = -errno;
    }
    int done = balance_hold(balance, vip, BALANCE_BETWEEN);
    return done || r == 0 ? done : balance_fail(r, "packets for a VIP that leaves are lost: %s", strerror(-r));
}

int balance_hold(struct balance *balance, const struct addr *vip, enum balance_state state)
{
    bool changed = false;
    struct fence_key key = {.family = vip->family};
    struct mirror *places = &balance->places;
    size_t size = places->key_size + places->value_size;
    addr_words(vip, key.addr);
    for (size_t i = 0; i < places->n_written; i++) {
        uint8_t *entry = places->written + i * size;
        struct place place;
        if (memcmp(entry, &key, sizeof key) != 0) {
            continue;
        }
        memcpy(&place, entry + sizeof key, sizeof place);
        if (place.state == (uint32_t)state) {
            return 0;
        }
        place.state = state;
        if (state == BALANCE_HERE) {
            transit_later(balance, &key);
        }
        if (bpf_map_update_elem(places->fd, &key, &place, BPF_ANY) != 0) {
            places->known = false;
            return balance_fail(-errno, "cannot tell the kernel where a VIP is: %s", strerror(errno));
        }
        memcpy(entry + sizeof key, &place, sizeof place);
        changed = true;
    }
    balance->changes += changed;
    if (changed && vip->family == 6 && state == BALANCE_HERE) {
        renew_later(balance);
    }
    return changed ? write_settings(balance) : 0;
}
