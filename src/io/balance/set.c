/*
 * Writes the services to the BPF maps. A service refers to a slot table, whose slots map a hash of the
 * client to a backend. New entries are written first and stale ones are deleted last, so that no packet
 * finds a service without its slot table, or a slot without its backend.
 */

#include <errno.h>
#include <string.h>

#include "io/balance/private.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include "placement/slots.h"

static_assert(BALANCE_TABLES_MAX == 2 * BALANCE_SERVICES_MAX, "a table of slots for each address family");
static_assert(BALANCE_POOL_MAX == BALANCE_BACKENDS_MAX && SLOTS_BACKENDS_MAX == BALANCE_BACKENDS_MAX,
              "one limit");
static_assert(BALANCE_SLOT_WORDS * 8 >= SLOTS_N, "room for all slots");

/*
 * After a planned move of a VIP, its old owner passes packets to the new owner for this long, so that all
 * neighbours have time to learn the new MAC address.
 */
#define HANDOVER_FORWARDING_NS 1000000000ull

static void copy_addr_to_words(const struct addr *addr, __u64 ret[2])
{
    memcpy(ret, addr->bytes, sizeof addr->bytes);
}

static uint16_t get_ip_protocol(const struct balance_service *service)
{
    return service->udp ? IPPROTO_UDP : IPPROTO_TCP;
}

/* Adds a range of ports to the trie `services` or `sources`, as the fewest blocks that cover it. */
static int add_port_blocks(struct shadow_map *trie, uint16_t protocol, const struct addr *addr,
                           const struct port_range *range, const void *value)
{
    struct service_key key = {.protocol = protocol, .family = addr->family};

    copy_addr_to_words(addr, key.vip);
    for (uint32_t port = range->first; port <= range->last;) {
        unsigned free_bits = port_block_count_free_bits(port, range->last);
        key.bits = SERVICE_KEY_BITS - free_bits;
        key.port = htons((uint16_t)port);
        int err = shadow_map_add(trie, &key, value);
        if (err) {
            return err;
        }
        port += 1u << free_bits;
    }
    return 0;
}

/* Returns the BALANCE_PORT_BIT()s of a range. Any 128 consecutive ports have all bits, which ends the loop.
 */
static uint64_t compute_port_bits(const struct port_range *range)
{
    uint64_t bits = 0;

    for (uint32_t port = range->first; port <= range->last && bits != UINT64_MAX; port++) {
        bits |= BALANCE_PORT_BIT(htons((uint16_t)port));
    }
    return bits;
}

/* Returns 0 for IPv4 and 1 for IPv6. */
static unsigned get_family_index(unsigned family)
{
    return family == 6 ? 1 : 0;
}

static unsigned get_backend_slot_table_index(const struct balance_service *service, unsigned family)
{
    return service->id * 2u + get_family_index(family);
}

/*
 * Returns the BACKEND_* flags of a backend. It gets the client's packets unchanged (BACKEND_LINK) if it is a
 * cluster node on the same link, or if the service is in mode direct.
 */
static uint16_t compute_backend_flags(const struct balance *balance, const struct balance_service *service,
                                      const struct balance_backend *backend, const struct found_route *route)
{
    bool is_node_on_link = backend->node && route->exists && !route->has_gateway &&
                           nodes_is_interface_mac_registered(balance, (unsigned)route->ifindex);
    uint16_t flags = 0;

    if (backend->takes) {
        flags |= BACKEND_ACCEPTS_NEW;
    }
    if (backend->keeps) {
        flags |= BACKEND_KEEPS_FLOWS;
    }
    if (backend->keeps && backend->is_working) {
        flags |= BACKEND_WORKING;
    }
    if (backend->is_on_trial) {
        flags |= BACKEND_ON_TRIAL;
    }
    if (service->sticky) {
        flags |= BACKEND_STICKY;
    }
    if (route->is_local) {
        flags |= BACKEND_LOCAL;
    } else if (is_node_on_link) {
        flags |= BACKEND_LINK | BACKEND_NODE;
    } else if (service->direct) {
        flags |= BACKEND_LINK;
    } else if (backend->dnat) {
        flags |= BACKEND_DNAT;
    }
    return flags;
}

/*
 * Adds a backend's address, with each port from which it replies, to the map `sources`. A backend without a
 * port of its own uses those of the service.
 */
static int add_backend_ports(struct balance *balance, const struct balance_service *service,
                             const struct balance_backend *backend, uint16_t flags)
{
    const struct port_range own_port = {backend->at.port, backend->at.port};
    const struct port_range *ports = backend->at.port ? &own_port : service->ports;
    const unsigned n_ports = backend->at.port ? 1 : service->n_ports;
    const uint32_t source =
        flags & (BACKEND_LOCAL | BACKEND_LINK | BACKEND_DNAT) ? SOURCE_BACKEND : SOURCE_BACKEND | SOURCE_NAT;

    FOR_FIRST(range, ports, n_ports) {
        const uint32_t value = port_range_is_wide(range) ? source | SOURCE_WIDE : source;
        const uint64_t bits = compute_port_bits(range);
        balance->backend_ports |= bits;
        if (flags & BACKEND_LOCAL) {
            balance->local_ports |= bits;
        }
        if (flags & BACKEND_DNAT) {
            balance->dnat_ports |= bits;
        }
        int err =
            add_port_blocks(&balance->sources, get_ip_protocol(service), &backend->at.addr, range, &value);
        if (err) {
            return err;
        }
    }
    if (flags & BACKEND_DNAT) {
        return add_port_blocks(&balance->sources, SOURCE_PROTOCOL_DNAT, &backend->at.addr, &PORT_RANGE_ALL,
                               &source);
    }
    return 0;
}

static void make_netmask(uint8_t len, __u64 ret[2])
{
    struct prefix ones = {.len = len};

    memset(ones.addr.bytes, 0xff, sizeof ones.addr.bytes);
    prefix_to_words(&ones, ret);
}

/* The ids of a service's first backends of one address family; see struct service_value. */
struct first_backends
{
    __u64 local, remote;
};

/* Adds a backend to the shadow maps `backends` and `sources`, and to `firsts`, which has both families. */
static int add_backend_entries(struct balance *balance, const struct balance_service *service,
                               const struct balance_backend *backend, struct first_backends firsts[2])
{
    struct found_route route;
    int err = route_find(&backend->at.addr, &route);
    if (err < 0) {
        return err;
    }

    const __u64 id = slots_compute_backend_id(&backend->at, service->seed);
    struct first_backends *first = &firsts[get_family_index(backend->at.addr.family)];
    if (route.is_local && !first->local) {
        first->local = id;
    }
    if (!route.is_local && backend->takes && !first->remote) {
        first->remote = id;
    }
    if (service->direct) {
        balance->has_direct = true;
    }
    if (!route.is_local) {
        uint32_t mtu = interface_read_mtu((unsigned)route.ifindex);
        if (mtu && (!balance->mtu || mtu < balance->mtu)) {
            balance->mtu = mtu;
        }
    }

    struct backend_value value = {.ifindex = (unsigned)route.ifindex,
                                  .port = htons(backend->at.port),
                                  .table = get_backend_slot_table_index(service, backend->at.addr.family)};
    value.flags = compute_backend_flags(balance, service, backend, &route);
    copy_addr_to_words(&backend->at.addr, value.addr);
    copy_addr_to_words(&backend->own, value.own);
    make_netmask(backend->subnet_len, value.netmask);
    err = shadow_map_add(&balance->backends, &id, &value);
    if (err) {
        return err;
    }
    return add_backend_ports(balance, service, backend, value.flags);
}

static bool has_accepting_backend(const struct balance_service *service, unsigned family)
{
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend->at.addr.family == family && backend->takes) {
            return true;
        }
    }
    return false;
}

static int add_service_ports(struct balance *balance, const struct balance_service *service,
                             const struct addr *vip, const struct port_range *range,
                             struct service_value value)
{
    const uint64_t bits = compute_port_bits(range);

    balance->service_ports |= bits;
    if (vip->family == 6) {
        balance->ports6 |= bits;
    }
    if (port_range_is_wide(range)) {
        value.flags |= SERVICE_WIDE;
        value.probe_port = htons(service->udp ? 0 : service->probe_port);
    }
    if (!port_range_is_all(range)) {
        value.first_port = range->first;
        value.last_port = range->last;
    }
    return add_port_blocks(&balance->services, get_ip_protocol(service), vip, range, &value);
}

static int add_vip_entries(struct balance *balance, const struct balance_service *service,
                           const struct balance_vip *vip, const struct first_backends firsts[2])
{
    const struct fence_key key = fence_key_from_addr(&vip->addr);
    const struct place *previous = shadow_map_lookup(&balance->places, &key);
    struct place place = {.state = vip->state,
                          .ifindex = vip->ifindex,
                          .owner = (uint32_t)(vip->owner + 1),
                          .before = (uint32_t)(vip->before + 1),
                          .since_s = vip->since_s};
    struct service_value value = {.seed = service->clients ? service->clients : service->seed,
                                  .local = firsts[get_family_index(vip->addr.family)].local,
                                  .remote = firsts[get_family_index(vip->addr.family)].remote,
                                  .table = get_backend_slot_table_index(service, vip->addr.family)};

    if (service->sticky) {
        value.flags |= SERVICE_STICKY;
    }
    if (service->n_allow) {
        value.flags |= SERVICE_ALLOW;
    }
    if (service->direct) {
        value.flags |= SERVICE_ANY_NODE;
    }
    if (service->refuse && !has_accepting_backend(service, vip->addr.family)) {
        value.flags |= SERVICE_REFUSING;
    }
    /* A VIP whose connections are being reset counts as held, even after its address is removed. */
    if (vip->ends_s) {
        bool gone = vip->state != BALANCE_HERE;
        value.flags |= gone ? SERVICE_RESETTING | SERVICE_GONE : SERVICE_RESETTING;
        place.state = PLACE_HERE;
        place.until_s = gone ? vip->ends_s : 0;
        balance->has_pending_resets = true;
    }
    copy_addr_to_words(&vip->own, place.own);
    copy_addr_to_words(&vip->beside, place.beside);
    if (place.state == PLACE_HERE && !(previous && previous->state == PLACE_HERE)) {
        transit_schedule_flow_adoption(balance, &key);
    }
    int err = shadow_map_add(&balance->places, &key, &place);
    if (err) {
        return err;
    }
    FOR_FIRST(range, service->ports, service->n_ports) {
        err = add_service_ports(balance, service, &vip->addr, range, value);
        if (err) {
            return err;
        }
    }
    return 0;
}

static int add_allowed_prefix(struct balance *balance, const struct balance_service *service,
                              const struct prefix *prefix)
{
    struct allow_key key = {.bits = TRIE_KEY_HEADER_BITS + prefix->len,
                            .table = get_backend_slot_table_index(service, prefix->addr.family)};
    prefix_to_words(prefix, key.client);
    return shadow_map_add(&balance->allowed, &key, MAP_SET_VALUE);
}

/* The backends of a service that have one address family and accept new flows. */
struct backend_pool
{
    struct slots_backend backends[BALANCE_POOL_MAX];
    unsigned n;
    uint64_t hash; /* hash of the weights and positions, on which the slots depend; never 0 */
};

static void build_backend_pool(const struct balance_service *service, unsigned family,
                               struct backend_pool *ret)
{
    *ret = (struct backend_pool){.hash = 1};
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend->at.addr.family == family && backend->takes) {
            ret->backends[ret->n++] =
                (struct slots_backend){.at = backend->at, .weight = backend->weight, .place = backend->place};
            ret->hash = slot_mix_bits(ret->hash + ((uint64_t)backend->weight << 8 | backend->place));
        }
    }
    ret->hash |= 1;
}

static int write_backend_slot_table(const struct balance *balance, unsigned table,
                                    const uint8_t slots[SLOTS_N], const struct backend_pool *pool)
{
    uint32_t keys[BALANCE_SLOT_WORDS];
    uint32_t n = BALANCE_SLOT_WORDS;
    uint64_t words[BALANCE_SLOT_WORDS];
    memset(words, BALANCE_NO_BACKEND, sizeof words);
    if (pool->n > 0) {
        for (unsigned i = 0; i < SLOTS_N; i++) {
            unsigned shift = i % 8 * 8;
            words[i / 8] &= ~(0xffull << shift);
            words[i / 8] |= (uint64_t)pool->backends[slots[i]].place << shift;
        }
    }
    for (uint32_t i = 0; i < BALANCE_SLOT_WORDS; i++) {
        keys[i] = table * BALANCE_SLOT_WORDS + i;
    }
    return fence_set_error_if_failed(bpf_map_update_batch(MAP_FD(balance, slots), keys, words, &n, NULL),
                                     "cannot write the slots of a service");
}

static int update_backend_slot_table(struct balance *balance, const struct balance_service *service,
                                     unsigned family)
{
    struct backend_pool pool;
    uint8_t slots[SLOTS_N];
    unsigned table = get_backend_slot_table_index(service, family);
    build_backend_pool(service, family, &pool);
    if (balance->pool_hashes[table] == pool.hash) {
        return 0;
    }
    if (pool.n) {
        slots_assign_all(pool.backends, pool.n, slots);
    }
    int err = write_backend_slot_table(balance, table, slots, &pool);
    balance->pool_hashes[table] = err ? 0 : pool.hash;
    return err;
}

static int add_backend_pool_entries(struct balance *balance, const struct balance_service *service)
{
    for (unsigned i = 0; i < service->n_backends; i++) {
        const struct balance_backend *backend = &service->backends[i];
        if (!backend->takes) {
            continue;
        }
        uint32_t index = get_backend_slot_table_index(service, backend->at.addr.family) * BALANCE_POOL_MAX +
                         backend->place;
        __u64 id = slots_compute_backend_id(&backend->at, service->seed);
        int err = shadow_map_add(&balance->pools, &index, &id);
        if (err) {
            return err;
        }
    }
    return 0;
}

static bool is_ipv4_or_ipv6(const struct addr *addr)
{
    return addr->family == 4 || addr->family == 6;
}

static bool is_valid_service(const struct balance_service *service)
{
    if (service->id >= BALANCE_SERVICES_MAX || service->n_backends > BALANCE_BACKENDS_MAX) {
        return false;
    }
    for (unsigned i = 0; i < service->n_vips; i++) {
        if (!is_ipv4_or_ipv6(&service->vips[i].addr)) {
            return false;
        }
    }
    for (unsigned i = 0; i < service->n_backends; i++) {
        const struct balance_backend *backend = &service->backends[i];
        if (!is_ipv4_or_ipv6(&backend->at.addr) || backend->weight == 0 ||
            backend->place >= BALANCE_POOL_MAX) {
            return false;
        }
    }
    return true;
}

static int add_service_entries(struct balance *balance, const struct balance_service *service)
{
    struct first_backends firsts[2] = {0};

    if (!is_valid_service(service)) {
        return fence_set_error(-EINVAL, "invalid service");
    }
    for (unsigned i = 0; i < service->n_backends; i++) {
        int err = add_backend_entries(balance, service, &service->backends[i], firsts);
        if (err) {
            return err;
        }
    }
    for (unsigned i = 0; i < service->n_vips; i++) {
        int err = add_vip_entries(balance, service, &service->vips[i], firsts);
        if (err) {
            return err;
        }
    }
    for (unsigned i = 0; i < service->n_allow; i++) {
        int err = add_allowed_prefix(balance, service, &service->allow[i]);
        if (err) {
            return err;
        }
    }
    return add_backend_pool_entries(balance, service);
}

/* Creates the counters of each new backend, before a flow can reach that backend. */
static int create_flow_counters(struct balance *balance)
{
    FOR_FIRST(backend, balance->backends.desired, balance->backends.n_desired) {
        int err = bpf_map_update_elem(MAP_FD(balance, totals), backend->key, &(uint64_t){0}, BPF_NOEXIST);
        if (err == 0 || err == -EEXIST) {
            err = bpf_map_update_elem(MAP_FD(balance, handshakes), backend->key, &(struct handshake){0},
                                      BPF_NOEXIST);
        }
        if (err != 0 && err != -EEXIST) {
            return fence_set_error_if_failed(err, "cannot count a backend's flows");
        }
    }
    return 0;
}

static int write_settings_map(const struct balance *balance)
{
    const uint32_t zero = 0;
    const struct balance_settings settings = {
        .netns = balance->netns,
        .local_ports = balance->local_ports,
        .service_ports = balance->service_ports,
        .ports6 = balance->ports6,
        .backend_ports = balance->backend_ports,
        .dnat_ports = balance->dnat_ports,
        .has_direct = balance->has_direct,
        .mtu = balance->mtu,
        .changes = balance->changes,
        .safe_frame_size = balance->safe_frame_size ? balance->safe_frame_size : UINT32_MAX};
    return fence_set_error_if_failed(
        bpf_map_update_elem(MAP_FD(balance, settings), &zero, &settings, BPF_ANY),
        "cannot write the settings of services");
}

/*
 * Starts the grace period of a removed map entry by setting *until_s, unless that is set already. Returns
 * whether the grace period has not ended yet.
 */
static bool start_or_check_grace_period(uint32_t *until_s, uint32_t now_s)
{
    if (*until_s == 0) {
        *until_s = now_s + BALANCE_RESET_GRACE_S;
    }
    return now_s < *until_s;
}

static bool retain_removed_vip(const struct shadow_map *map, const void *key, void *value, uint32_t now_s)
{
    struct place *place = value;
    return start_or_check_grace_period(&place->until_s, now_s);
}

static bool is_within_desired_block(const struct shadow_map *services, const struct service_key *block)
{
    struct service_key wider = *block;

    for (unsigned free_bits = SERVICE_KEY_BITS - block->bits + 1; free_bits <= PORT_BITS; free_bits++) {
        wider.bits = SERVICE_KEY_BITS - free_bits;
        wider.port = htons((uint16_t)(ntohs(block->port) >> free_bits << free_bits));
        if (shadow_map_is_desired(services, &wider)) {
            return true;
        }
    }
    return false;
}

static bool retain_removed_port(const struct shadow_map *map, const void *key, void *value, uint32_t now_s)
{
    struct service_value *service = value;
    if (is_within_desired_block(map, key)) {
        return false; /* The ports are still served, and this entry would hide the wider one. */
    }
    service->first_port = service->last_port = 0;
    service->flags |= SERVICE_RESETTING | SERVICE_GONE;
    return start_or_check_grace_period(&service->until_s, now_s);
}

static bool retain_removed_backend(const struct shadow_map *map, const void *key, void *value, uint32_t now_s)
{
    struct backend_value *backend = value;
    backend->flags &= (uint16_t) ~(BACKEND_ACCEPTS_NEW | BACKEND_KEEPS_FLOWS | BACKEND_WORKING);
    return start_or_check_grace_period(&backend->until_s, now_s);
}

/* Keeps removed VIPs, ports and backends in the maps for BALANCE_RESET_GRACE_S, so that their connections can
 * be reset. */
static int retain_removed_entries(struct balance *balance)
{
    const uint32_t now_s = read_boottime_s();

    int n_vips = shadow_map_retain_removed(&balance->places, retain_removed_vip, now_s);
    if (n_vips < 0) {
        return n_vips;
    }
    int n_ports = shadow_map_retain_removed(&balance->services, retain_removed_port, now_s);
    if (n_ports < 0) {
        return n_ports;
    }
    if (n_ports > 0) {
        balance->has_pending_resets = true;
    }
    int n_backends = shadow_map_retain_removed(&balance->backends, retain_removed_backend, now_s);
    if (n_backends < 0) {
        return n_backends;
    }
    if (n_backends > 0) {
        balance->has_pending_resets = true;
    }
    return 0;
}

bool balance_has_pending_resets(const struct balance *balance)
{
    return balance->has_pending_resets;
}

/*
 * Writes three maps in the order of their references: the backends, then the pools (each service's arrays of
 * backend ids), then the slot tables, whose slots are indexes into the pools.
 */
static int write_backends_and_slot_tables(struct balance *balance, const struct balance_service *services,
                                          size_t n)
{
    int err = shadow_map_write(&balance->backends);
    if (err) {
        return err;
    }
    err = create_flow_counters(balance);
    if (err) {
        return err;
    }
    err = write_settings_map(balance);
    if (err) {
        return err;
    }
    err = shadow_map_write(&balance->pools);
    if (err) {
        return err;
    }
    for (size_t i = 0; i < n; i++) {
        err = update_backend_slot_table(balance, &services[i], 4);
        if (err) {
            return err;
        }
        err = update_backend_slot_table(balance, &services[i], 6);
        if (err) {
            return err;
        }
    }
    return 0;
}

static int update_service_maps(struct balance *balance, const struct balance_service *services, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        int err = add_service_entries(balance, &services[i]);
        if (err) {
            return err;
        }
    }
    int err = retain_removed_entries(balance);
    if (err) {
        return err;
    }
    err = write_backends_and_slot_tables(balance, services, n);
    if (err) {
        return err;
    }
    for (struct shadow_map *map = &balance->allowed; map <= &balance->places; map++) {
        err = shadow_map_write(map);
        if (err) {
            return err;
        }
    }
    /* Stale entries are deleted in the reverse order of writing. */
    for (ptrdiff_t i = &balance->places - balance->maps; i >= 0; i--) {
        err = shadow_map_delete_stale(&balance->maps[i]);
        if (err) {
            return err;
        }
    }
    return 0;
}

int balance_set_services(struct balance *balance, const struct balance_service *services, size_t n)
{
    for (struct shadow_map *map = balance->maps; map <= &balance->places; map++) {
        shadow_map_discard(map);
    }
    balance->local_ports = 0;
    balance->service_ports = 0;
    balance->ports6 = 0;
    balance->backend_ports = 0;
    balance->dnat_ports = 0;
    balance->has_direct = false;
    balance->has_pending_resets = false;
    balance->mtu = 0;

    int err = update_service_maps(balance, services, n);

    /* Even after an error some maps may have changed, so the eBPF programs must drop their cached lookups. */
    balance->changes++;
    int settings_err = write_settings_map(balance);
    return err ? err : settings_err;
}

unsigned balance_get_vip_ifindex(const struct balance *balance, const struct addr *vip)
{
    const struct fence_key key = fence_key_from_addr(vip);
    const struct place *place = shadow_map_lookup(&balance->places, &key);

    return place != NULL ? place->ifindex : 0;
}

int balance_hand_over_vip(struct balance *balance, const struct addr *vip)
{
    const struct fence_key key = fence_key_from_addr(vip);
    const struct place *place = shadow_map_lookup(&balance->places, &key);
    if (!place || place->state != PLACE_HERE) {
        return 0;
    }
    const uint64_t until = clock_ns(CLOCK_BOOTTIME) + HANDOVER_FORWARDING_NS;
    int err = bpf_map_update_elem(MAP_FD(balance, moving), &key, &until, BPF_ANY);
    int hold_err = balance_set_vip_state(balance, vip, BALANCE_IN_TRANSITION);
    if (hold_err) {
        return hold_err;
    }
    return fence_set_error_if_failed(err, "packets for a VIP that is moving away are lost");
}

int balance_set_vip_state(struct balance *balance, const struct addr *vip, enum balance_state state)
{
    const struct fence_key key = fence_key_from_addr(vip);
    struct place *written = shadow_map_lookup(&balance->places, &key);
    if (!written || written->state == (uint32_t)state) {
        return 0;
    }
    struct place place = *written;
    place.state = state;
    if (state == BALANCE_HERE) {
        transit_schedule_flow_adoption(balance, &key);
    }
    int err = bpf_map_update_elem(balance->places.fd, &key, &place, BPF_ANY);
    if (err < 0) {
        balance->places.in_sync = false;
        return fence_set_error_if_failed(err, "cannot update a VIP's location in the kernel");
    }
    *written = place;
    balance->changes++;
    return write_settings_map(balance);
}
