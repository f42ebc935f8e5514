/* The kernel fence's part of the node: which addresses it knows. (On which interfaces it is: attachment.c.)
 *
 * Happy path: packet_fence_open() takes an earlier run's fence over as it is; once the table is known, its VIPs become the set.
 * Failure modes: an address that is no VIP any more but still in the kernel stays in the set; a set that cannot be written
 * ends the daemon. */

#include "daemon/fence/map.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/fence/vip_links.h"
#include "daemon/fence/vip_ports.h"
#include "daemon/timer.h"
#include "io/process/pages.h"

#define KNOWN_MS 100 /* after VIPs came: thousands of them have taken enough of the loop's time by then */

struct fence_map
{
    const struct context *context;
    const struct own_report *own_report;
    const struct packet_fence *fence;
    struct vip_links *vip_links;
    struct table *stored; /* stands in for the live table until that changes, or NULL */
    struct timer known_timer;
    uint32_t n_vips6;
    uint32_t n_kept;
    uint64_t addresses_version; /* grows whenever `fenced` changes */
    uint64_t ports_hash;        /* of what the fence's rules for ports were derived from */
    bool (*are_ports_closed)(void *ud, const struct addr *vip); /* may be NULL */
    void *gate_ud;
    int fenced_end; /* one past the highest slot that is used in the next four arrays */

    /* These arrays mirror the fence's map, by VIP slot. */
    struct addr fenced[VIPS_MAX];
    int fenced_ifindex[VIPS_MAX]; /* the interface of a link-local VIP */
    int8_t here[VIPS_MAX];        /* enum fence_here, or -1 if unknown */
    int8_t kernel_has[VIPS_MAX];  /* enum fence_kernel, or -1 if unknown */

    struct addr kept[VIPS_MAX]; /* addresses that are no VIPs any more, but that the kernel still has */
    struct addr told[VIPS_MAX]; /* the argument of one call of the fence */
};

/* ---------------------------------------------------------------- the set of VIPs that it knows */

static const struct table *get_table(const struct fence_map *map)
{
    return map->stored != NULL ? map->stored : map->context->table;
}

static void check(struct fence_map *map, int result)
{
    if (result) {
        context_fail(map->context, fence_error());
    }
}

static void write_here(struct fence_map *map, const struct addr *addrs, size_t n, enum fence_here here)
{
    struct fence_backend *backend = packet_fence_get_backend(map->fence);

    check(map, backend->ops->set_here(backend, addrs, n, here));
}

/* A link-local VIP whose interface does not exist gets a zone that matches no packet. */
static uint32_t fence_zone(int ifindex)
{
    return ifindex != 0 ? (uint32_t)ifindex : UINT32_MAX;
}

/* Returns the address of a slot as the fence knows it: the zone of a link-local VIP is the index of its interface there. */
static struct addr fence_address(const struct fence_map *map, int slot)
{
    return addr_with_zone(&map->fenced[slot], fence_zone(map->fenced_ifindex[slot]));
}

static int ifindex_of_zone(const struct fence_map *map, const struct addr *addr)
{
    return addr_zone(addr) == 0 ? 0 : netlink_zone_ifindex(map->context->netlink, addr);
}

/* An address that is no VIP any more stays fenced while the kernel may still have it: its removal was refused, or has yet
 * to be done. Should it become a VIP again, somebody else may hold it. Returns how many of `kept` remain. */
static uint32_t keep_strays(struct fence_map *map, uint32_t room)
{
    uint32_t n = 0;
    FOR_FIRST(addr, map->kept, map->n_kept) {
        if (n < room && table_vip_by_addr(get_table(map), addr) == SLOT_NONE && netlink_has(map->context->netlink, addr)) {
            map->kept[n++] = *addr;
        }
    }
    FOR_FIRST(addr, map->fenced, map->fenced_end) {
        if (n < room && addr->family && table_vip_by_addr(get_table(map), addr) == SLOT_NONE && netlink_has(map->context->netlink, addr)) {
            map->kept[n++] = *addr;
        }
    }
    return n;
}

/* Returns the memory that the first `n` elements of `told` took, after the fence has read them. */
static void give_back_told(struct fence_map *map, size_t n)
{
    pages_give_back(map->told, n * sizeof map->told[0]);
}

static bool is_alone(const struct fence_map *map, int slot)
{
    return map->stored == NULL && packet_fence_get_ebpf(map->fence) != NULL && core_outlasts_hang(map->context->core, slot);
}

/* Under its lease the host speaks as those VIPs that the table gives to this node, and as what it has yet to let go of; not as others,
 * whoever may have put their addresses there. Nor as those whose interface is down: Linux would answer for them by another one. */
static enum fence_here may_speak(const struct fence_map *map, int self, int slot, bool any_down)
{
    const struct vip *vip = &get_table(map)->vips[slot];
    const struct report *report = own_report_get(map->own_report);
    const struct link *link = any_down ? links_find(report->links, report->n_links, vip) : NULL;
    bool own = vip->used && self != SLOT_NONE && vip->owner == self;
    bool is_by_link = map->stored == NULL && core_holds_by_link(map->context->core, slot);
    bool may = (!link || link->up) && (own || is_by_link || (map->here[slot] > 0 && netlink_has(map->context->netlink, &map->fenced[slot])));

    if (!may) {
        return FENCE_HERE_NOT;
    }
    return (vip->settings.vmac ? FENCE_HERE_VMAC : FENCE_HERE) | (is_by_link ? FENCE_HERE_BY_LINK : 0) |
           (is_alone(map, slot) ? FENCE_HERE_ALONE : 0);
}

static bool needs_vip_links(const struct fence_map *map)
{
    return packet_fence_exists(map->fence) && !map->context->config->witness;
}

static void update_vip_links(struct fence_map *map)
{
    if (needs_vip_links(map)) {
        check(map, vip_links_update(map->vip_links, get_table(map), map->fenced, map->addresses_version));
    }
}

void fence_map_poll_interfaces(struct fence_map *map)
{
    update_vip_links(map);
    if (needs_vip_links(map)) {
        check(map, vip_links_poll_interfaces(map->vip_links));
    }
}

void fence_map_update_senders(struct fence_map *map)
{
    int self = map->stored != NULL ? SLOT_NONE : context_own_slot(map->context); /* An unapplied log gives this node no VIP. */
    const struct report *report = own_report_get(map->own_report);
    bool any_down = false;

    FOR_FIRST(link, report->links, report->n_links) {
        any_down |= !link->up;
    }
    uint64_t values = 0; /* the set of values that must be written */
    FOR_USED_VIPS(slot, vip, get_table(map)) {
        enum fence_here here = may_speak(map, self, slot, any_down);
        values |= (uint64_t)(map->here[slot] != (int)here) << here;
    }
    FOR_BITS(here, values) {
        size_t n = 0;
        FOR_USED_VIPS(slot, vip, get_table(map)) {
            if (map->here[slot] != here && (int)may_speak(map, self, slot, any_down) == here) {
                map->told[n++] = fence_address(map, slot);
                map->here[slot] = (int8_t)here;
            }
        }
        if (n > 0) {
            write_here(map, map->told, n, (enum fence_here)here);
            give_back_told(map, n);
        }
    }
    update_vip_links(map);
}

static enum fence_kernel kernel_has(const struct fence_map *map, const struct addr *addr)
{
    if (!netlink_has(map->context->netlink, addr)) {
        return FENCE_KERNEL_HAS_NOT;
    }
    return netlink_expires(map->context->netlink, addr) ? FENCE_KERNEL_EXPIRES : FENCE_KERNEL_HAS;
}

static void tell_kernel_has(struct fence_map *map, int slot, enum fence_kernel state)
{
    struct fence_backend *backend = packet_fence_get_backend(map->fence);

    if (backend->ops->set_kernel_state && map->kernel_has[slot] != (int8_t)state && addr_equal(&map->fenced[slot], &get_table(map)->vips[slot].address.addr)) {
        map->kernel_has[slot] = (int8_t)state;
        const struct addr addr = fence_address(map, slot);
        check(map, backend->ops->set_kernel_state(backend, &addr, 1, state));
    }
}

void fence_map_prepare_address(struct fence_map *map, int slot)
{
    if (ifindex_of_zone(map, &map->fenced[slot]) != map->fenced_ifindex[slot]) {
        fence_map_follow_interfaces(map);
    }
    if (map->kernel_has[slot] != FENCE_KERNEL_HAS) {
        tell_kernel_has(map, slot, FENCE_KERNEL_EXPIRES);
    }
}

void fence_map_prepare_interim_route(struct fence_map *map, int slot)
{
    tell_kernel_has(map, slot, FENCE_KERNEL_HAS);
}

void fence_map_address_changed(struct fence_map *map, const struct addr *addr)
{
    int slot = table_vip_by_addr(get_table(map), addr);
    if (slot != SLOT_NONE) {
        tell_kernel_has(map, slot, kernel_has(map, addr));
    }
}

/* Of VIPs that are new: as many at a time as there are. Until then they count as addresses that the kernel has. */
static void look_at_kernel(struct fence_map *map)
{
    struct fence_backend *backend = packet_fence_get_backend(map->fence);

    if (!backend->ops->set_kernel_state) {
        return;
    }
    for (int state = FENCE_KERNEL_HAS; state <= FENCE_KERNEL_EXPIRES; state++) {
        size_t n = 0;
        FOR_USED_VIPS(slot, vip, get_table(map)) {
            if (map->kernel_has[slot] == -1 && (int)kernel_has(map, &map->fenced[slot]) == state) {
                map->told[n++] = fence_address(map, slot);
                map->kernel_has[slot] = (int8_t)state;
            }
        }
        if (n > 0) {
            check(map, backend->ops->set_kernel_state(backend, map->told, n, (enum fence_kernel)state));
            give_back_told(map, n);
        }
    }
}

static void on_known_timer(void *ud)
{
    look_at_kernel(ud);
}

void fence_map_address_gone(struct fence_map *map, const struct addr *addr)
{
    int slot = table_vip_by_addr(get_table(map), addr);

    if (slot != SLOT_NONE && map->here[slot] > 0 && !context_owns_vip(map->context, &get_table(map)->vips[slot]) &&
        !core_holds_by_link(map->context->core, slot)) {
        map->here[slot] = 0;
        const struct addr in_fence = fence_address(map, slot);
        write_here(map, &in_fence, 1, FENCE_HERE_NOT);
    }
}

static void write_set(struct fence_map *map)
{
    size_t n = 0;
    bool adds = map->n_kept == 0; /* what comes was not in the set: the fence has it as an address that is not here */
    for (int i = 0; i < map->fenced_end; i++) {
        adds = adds && (!map->fenced[i].family || (get_table(map)->vips[i].used && addr_equal(&map->fenced[i], &get_table(map)->vips[i].address.addr)));
    }
    map->n_kept = keep_strays(map, (uint32_t)(VIPS_MAX - get_table(map)->n_vips));
    map->n_vips6 = 0;
    for (int i = 0; i < get_table(map)->vips_end || i < map->fenced_end; i++) { /* not all: what nobody touched takes no memory */
        const struct vip *vip = &get_table(map)->vips[i];
        struct addr none = {0};
        const struct addr *now = vip->used ? &vip->address.addr : &none;
        if (!addr_equal(&map->fenced[i], now)) {
            map->here[i] = adds ? FENCE_HERE_NOT : -1; /* it may have been here as another VIP */
            map->kernel_has[i] = -1;
            map->fenced[i] = *now;
            map->fenced_ifindex[i] = ifindex_of_zone(map, now);
            map->addresses_version++;
        }
        if (vip->used) {
            map->n_vips6 += now->family == 6;
            map->told[n++] = fence_address(map, i);
        }
    }
    map->fenced_end = get_table(map)->vips_end;
    FOR_FIRST(stray, map->kept, map->n_kept) {
        map->told[n++] = addr_with_zone(stray, fence_zone(ifindex_of_zone(map, stray)));
    }
    struct fence_backend *backend = packet_fence_get_backend(map->fence);
    check(map, backend->ops->replace_vips(backend, map->told, n));
    give_back_told(map, n);
}

void fence_map_add_adopted(struct fence_map *map, const struct addr *addrs, uint32_t n)
{
    memcpy(map->kept, addrs, n * sizeof *addrs);
    map->n_kept = n;
    write_set(map);
}

const struct addr *fence_map_strays(const struct fence_map *map, uint32_t *ret_n)
{
    *ret_n = map->n_kept;
    return map->kept;
}

void fence_map_prune_strays(struct fence_map *map)
{
    if (map->n_kept > 0) {
        write_set(map);
    }
}

uint64_t fence_map_get_addresses_version(const struct fence_map *map)
{
    return map->addresses_version;
}

uint32_t fence_map_count_ipv6(const struct fence_map *map)
{
    return map->n_vips6;
}

void fence_map_follow_interfaces(struct fence_map *map)
{
    bool changed = false;

    for (int slot = 0; slot < map->fenced_end; slot++) {
        int ifindex = ifindex_of_zone(map, &map->fenced[slot]);
        if (ifindex != map->fenced_ifindex[slot]) {
            map->fenced_ifindex[slot] = ifindex;
            map->here[slot] = -1;
            map->kernel_has[slot] = -1;
            changed = true;
        }
    }
    if (changed) {
        write_set(map);
        fence_map_update_senders(map);
        look_at_kernel(map);
    }
}

static void apply_port_gate(const struct fence_map *map, struct port_rules *rules)
{
    size_t n_kept = 0;

    FOR_FIRST(rule, rules->items, rules->n) {
        if (rule->protocol == PORT_RULE_CLOSES_VIP || map->are_ports_closed == NULL || !map->are_ports_closed(map->gate_ud, &rule->vip)) {
            rules->items[n_kept++] = *rule;
        }
    }
    rules->n = n_kept;
}

static void update_port_rules(struct fence_map *map)
{
    const struct table *table = get_table(map);
    int self = table_node_by_id(table, map->context->self);
    uint16_t cluster_port = self != SLOT_NONE ? table->nodes[self].at.port : 0;
    uint64_t hash = vip_ports_hash_inputs(table, cluster_port);
    AUTO_PORT_RULES struct port_rules rules = {0};

    if (hash == map->ports_hash) {
        return;
    }
    if (!vip_ports_list_rules(table, cluster_port, &rules)) {
        context_fail(map->context, "cannot change the packet fence's ports: out of memory");
        return;
    }
    apply_port_gate(map, &rules);
    map->ports_hash = hash;
    struct fence_backend *backend = packet_fence_get_backend(map->fence);
    check(map, backend->ops->replace_port_rules(backend, &rules));
}

void fence_map_set_port_gate(struct fence_map *map, bool (*is_closed)(void *ud, const struct addr *vip), void *ud)
{
    map->are_ports_closed = is_closed;
    map->gate_ud = ud;
}

void fence_map_rewrite_ports(struct fence_map *map)
{
    map->ports_hash = UINT64_MAX;
    update_port_rules(map);
}

static bool follow_table(struct fence_map *map)
{
    bool gone = false;
    bool added = false;
    for (int i = 0; i < get_table(map)->vips_end || i < map->fenced_end; i++) {
        const struct vip *vip = &get_table(map)->vips[i];
        gone = gone || (!vip->used && map->fenced[i].family);
        added = added || (vip->used && !addr_equal(&map->fenced[i], &vip->address.addr));
    }
    if (gone || added) {
        write_set(map);
    }
    update_port_rules(map);
    fence_map_update_senders(map);
    if (!map->context->caught_up) { /* without a lease yet, the host may pass on what is for others */
        look_at_kernel(map);
    } else if (added) {
        timer_start(&map->known_timer, on_known_timer, KNOWN_MS);
    }
    return added;
}

static void set_stored_table(struct fence_map *map, struct table *stored)
{
    free(map->stored);
    map->stored = stored;
    map->addresses_version++; /* The two tables can differ although their revisions are equal. */
}

void fence_map_use_stored_table(struct fence_map *map, struct table *stored)
{
    set_stored_table(map, stored);
    (void)follow_table(map);
}

const struct table *fence_map_get_stored_table(const struct fence_map *map)
{
    return map->stored;
}

bool fence_map_table_changed(struct fence_map *map)
{
    bool was_stored = map->stored != NULL;

    if (was_stored) {
        set_stored_table(map, NULL);
    }
    return follow_table(map) || was_stored; /* To the caller, the stored VIPs are new. */
}

/* ---------------------------------------------------------------- begin and end */

struct fence_map *fence_map_new(const struct context *context, const struct own_report *own_report, const struct packet_fence *fence)
{
    struct fence_map *map = daemon_alloc(sizeof *map);

    map->context = context;
    map->own_report = own_report;
    map->fence = fence;
    map->vip_links = vip_links_new(context, own_report, fence);
    timer_init(&map->known_timer, context, map);
    return map;
}

void fence_map_free(struct fence_map *map)
{
    vip_links_free(map->vip_links);
    free(map->stored);
    free(map);
}
