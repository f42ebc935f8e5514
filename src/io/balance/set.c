/* Services as the kernel's program reads them. What is new is written first, what is gone is taken away last, so that no packet finds a
 * service without its slots, or a slot without its backend. */

#include "io/balance/private.h"

#include <arpa/inet.h>
#include <netinet/in.h>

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
        r = mirror_want(&balance->sources, &key, MAP_ANY);
        balance->local_ports |= route.local ? BALANCE_PORT_BIT(key.port) : 0;
    }
    balance->has_direct = balance->has_direct || service->direct;
    uint32_t mtu = route.local ? 0 : route_mtu(route.ifindex);
    balance->mtu = mtu && (!balance->mtu || mtu < balance->mtu) ? mtu : balance->mtu;
    return r;
}

static int want_vip(struct balance *balance, const struct balance_service *service, const struct balance_vip *vip, const __u64 local[2])
{
    const struct fence_key key = fence_key_of(&vip->addr);
    const struct place *before = mirror_written(&balance->places, &key);
    struct place place = {.state = vip->state, .ifindex = vip->ifindex, .owner = (uint32_t)(vip->owner + 1),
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
    addr_words(&vip->own, place.own);
    addr_words(&vip->beside, place.beside);
    if (place.state == PLACE_HERE && !(before && before->state == PLACE_HERE)) {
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
    struct allow_key key = {.bits = 32u + prefix->len, .table = table_of(service, prefix->addr.family)};
    prefix_words(prefix, key.client);
    return mirror_want(&balance->allowed, &key, MAP_ANY);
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
    FOR_FIRST(backend, service->backends, service->n_backends) {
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
    return fence_if_failed(bpf_map_update_batch(MAP_FD(balance, slots), keys, words, &n, NULL), "cannot write the slots of a service");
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
    int r = is_valid(service) ? 0 : fence_fail(-EINVAL, "a service that is none");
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
    FOR_FIRST(backend, balance->backends.wanted, balance->backends.n_wanted) {
        int r = bpf_map_update_elem(MAP_FD(balance, totals), backend->key, &(uint64_t){0}, BPF_NOEXIST);
        if (r != 0 && r != -EEXIST) {
            return fence_if_failed(r, "cannot count a backend's flows");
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
    return fence_if_failed(bpf_map_update_elem(MAP_FD(balance, settings), &zero, &settings, BPF_ANY), "cannot write the settings of services");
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
    const uint32_t now_s = boottime_s();
    int places = mirror_let_end(&balance->places, place_ends, now_s);
    int services = places < 0 ? places : mirror_let_end(&balance->services, service_ends, now_s);
    int backends = services < 0 ? services : mirror_let_end(&balance->backends, backend_ends, now_s);
    balance->ends = balance->ends || services > 0 || backends > 0;
    return MIN(backends, 0);
}

bool balance_ends(const struct balance *balance)
{
    return balance->ends;
}

int balance_set(struct balance *balance, const struct balance_service *services, size_t n)
{
    struct mirror *const first = balance->maps, *const last = &balance->places;
    for (struct mirror *map = first; map <= last; map++) {
        map->n_wanted = 0;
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
    for (struct mirror *map = &balance->allowed; r == 0 && map <= last; map++) {
        r = mirror_write(map);
    }
    for (ptrdiff_t i = last - first; r == 0 && i >= 0; i--) {
        r = mirror_prune(&first[i]);
    }
    balance->changes++;
    if (balance->here6 != here6) {
        renew_later(balance);
    }
    int told = write_settings(balance);
    return r ? r : told;
}

unsigned balance_vip_ifindex(const struct balance *balance, const struct addr *vip)
{
    const struct fence_key key = fence_key_of(vip);
    const struct place *place = mirror_written(&balance->places, &key);

    return place != NULL ? place->ifindex : 0;
}

int balance_leave(struct balance *balance, const struct addr *vip)
{
    const struct fence_key key = fence_key_of(vip);
    const struct place *place = mirror_written(&balance->places, &key);
    if (!place || place->state != PLACE_HERE) {
        return 0;
    }
    const uint64_t until = clock_ns(CLOCK_BOOTTIME) + LEAVING_NS;
    int r = bpf_map_update_elem(MAP_FD(balance, moving), &key, &until, BPF_ANY);
    int done = balance_hold(balance, vip, BALANCE_BETWEEN);
    return done ? done : fence_if_failed(r, "packets for a VIP that leaves are lost");
}

int balance_hold(struct balance *balance, const struct addr *vip, enum balance_state state)
{
    const struct fence_key key = fence_key_of(vip);
    struct place *written = mirror_written(&balance->places, &key);
    if (!written || written->state == (uint32_t)state) {
        return 0;
    }
    struct place place = *written;
    place.state = state;
    if (state == BALANCE_HERE) {
        transit_later(balance, &key);
    }
    int r = bpf_map_update_elem(balance->places.fd, &key, &place, BPF_ANY);
    if (r < 0) {
        balance->places.known = false;
        return fence_if_failed(r, "cannot tell the kernel where a VIP is");
    }
    *written = place;
    balance->changes++;
    if (vip->family == 6 && state == BALANCE_HERE) {
        renew_later(balance);
    }
    return write_settings(balance);
}
