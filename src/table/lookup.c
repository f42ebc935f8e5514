/* Who is where in the table: two hash indexes over the VIPs (linear probing, slot + 1, 0 = empty), and plain searches
 * over what is small. */

#include <stdlib.h>
#include <string.h>

#include "base/fnv.h"
#include "table/role.h"
#include "table/lookup.h"
#include "table/managed.h"
#include "table/vip/track.h"
#include "table/vip/units.h"
#include "table/vip/unproven.h"

#define MASK (TABLE_HASH - 1u)

static_assert((TABLE_HASH & MASK) == 0 && TABLE_HASH >= 2 * VIPS_MAX, "an index is never nearly full");

static uint32_t fold(uint64_t hash)
{
    return (uint32_t)(hash ^ hash >> 32 ^ hash >> 16) & MASK;
}

static uint32_t home_of_name(const char *name)
{
    return fold(fnv64_update(FNV64_OFFSET_BASIS, name, strlen(name)));
}

static uint32_t home_of_addr(const struct addr *addr)
{
    uint64_t hash = fnv64_update(FNV64_OFFSET_BASIS, &addr->family, 1);

    return fold(fnv64_update(hash, addr->bytes, sizeof addr->bytes));
}

static uint32_t home_of(const struct table *table, const uint16_t *index, int slot)
{
    const struct vip *vip = &table->vips[slot];

    if (index == table->by_name) {
        return home_of_name(vip->name);
    }
    return home_of_addr(&vip->address.addr);
}

static void index_add(struct table *table, uint16_t *index, int slot)
{
    uint32_t at = home_of(table, index, slot);

    while (index[at] != 0) {
        at = (at + 1) & MASK;
    }
    index[at] = (uint16_t)(slot + 1);
}

/* Closes the gap behind a removed entry by shifting back whatever would not be found across it. */
static void index_remove(struct table *table, uint16_t *index, int slot)
{
    uint32_t gap = home_of(table, index, slot);

    while (index[gap] != (uint16_t)(slot + 1)) {
        if (index[gap] == 0) {
            abort(); /* a bug: the caller removes what is not there */
        }
        gap = (gap + 1) & MASK;
    }
    for (uint32_t at = (gap + 1) & MASK; index[at] != 0; at = (at + 1) & MASK) {
        uint32_t home = home_of(table, index, index[at] - 1);

        if (((at - home) & MASK) >= ((at - gap) & MASK)) {
            index[gap] = index[at];
            gap = at;
        }
    }
    index[gap] = 0;
}

void lookup_add_name(struct table *table, int slot)
{
    index_add(table, table->by_name, slot);
}

void lookup_remove_name(struct table *table, int slot)
{
    index_remove(table, table->by_name, slot);
}

void lookup_add_addr(struct table *table, int slot)
{
    index_add(table, table->by_addr, slot);
}

void lookup_remove_addr(struct table *table, int slot)
{
    index_remove(table, table->by_addr, slot);
}

void table_index(struct table *table)
{
    memset(table->by_name, 0, sizeof table->by_name);
    memset(table->by_addr, 0, sizeof table->by_addr);
    lookup_checks(table);
    table->n_vips = 0;
    table->vips_end = 0;
    for (int slot = 0; slot < VIPS_MAX; slot++) {
        const struct vip *vip = &table->vips[slot];

        if (!vip->used) {
            continue;
        }
        lookup_add_addr(table, slot);
        if (!vip->deleted) {
            lookup_add_name(table, slot);
        }
        table->n_vips++;
        table->vips_end = slot + 1;
    }
}

int table_vip_by_name(const struct table *table, const char *name)
{
    for (uint32_t at = home_of_name(name); table->by_name[at] != 0; at = (at + 1) & MASK) {
        int slot = table->by_name[at] - 1;

        if (streq(table->vips[slot].name, name)) {
            return slot;
        }
    }
    return SLOT_NONE;
}

int table_vip_by_addr(const struct table *table, const struct addr *addr)
{
    for (uint32_t at = home_of_addr(addr); table->by_addr[at] != 0; at = (at + 1) & MASK) {
        int slot = table->by_addr[at] - 1;

        if (addr_equal(&table->vips[slot].address.addr, addr)) {
            return slot;
        }
    }
    return SLOT_NONE;
}

int table_vip_find(const struct table *table, const char *name_or_addr)
{
    int slot = table_vip_by_name(table, name_or_addr);
    struct addr addr;

    if (slot == SLOT_NONE && addr_parse(name_or_addr, &addr) == 0) {
        slot = table_vip_by_addr(table, &addr);
        if (slot != SLOT_NONE && table->vips[slot].deleted) {
            slot = SLOT_NONE;
        }
    }
    return slot;
}

int table_node_by_name(const struct table *table, const char *name)
{
    FOR_EACH_NODE(slot, node, table) {
        if (streq(node->name, name)) {
            return slot;
        }
    }
    return SLOT_NONE;
}

int table_node_by_id(const struct table *table, uint64_t id)
{
    FOR_EACH_NODE(slot, node, table) {
        if (node->id == id) {
            return slot;
        }
    }
    return SLOT_NONE;
}

bool node_has_credential(const struct node *node)
{
    return node->credential[0] != 0; /* a point begins with 2 or 3 */
}

bool node_may_have(const struct node *node, const uint8_t credential[CREDENTIAL_SIZE])
{
    return !node_has_credential(node) || memcmp(node->credential, credential, CREDENTIAL_SIZE) == 0;
}

static bool links_have(const struct node *node, const struct addr *addr)
{
    FOR_FIRST(link, node->links, node->n_links) {
        FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
            if (addr_equal(&prefix->addr, addr)) {
                return true;
            }
        }
    }
    return false;
}

bool node_has_address(const struct node *node, const struct addr *addr)
{
    return addr_equal(&node->at.addr, addr) || links_have(node, addr);
}

int table_node_by_addr(const struct table *table, const struct addr *addr)
{
    FOR_EACH_NODE(slot, node, table) {
        if (node_has_address(node, addr)) {
            return slot;
        }
    }
    return SLOT_NONE;
}

int table_node_by_hop(const struct table *table, const struct addr *addr, const char **ret_dev)
{
    FOR_EACH_NODE(slot, node, table) {
        FOR_FIRST(link, node->links, node->n_links) {
            FOR_FIRST(hop, link->hops, link->n_hops) {
                if (addr_equal(hop, addr)) {
                    *ret_dev = link->name;
                    return slot;
                }
            }
        }
    }
    return SLOT_NONE;
}

int table_node_by_network(const struct table *table, const struct addr *addr)
{
    FOR_EACH_NODE(slot, node, table) {
        FOR_FIRST(link, node->links, node->n_links) {
            FOR_FIRST(own, link->prefixes, link->n_prefixes) {
                struct prefix there = { .addr = *addr, .len = own->len };
                if (prefix_contains(own, addr) && !prefix_is_host(&there)) {
                    return slot;
                }
            }
        }
    }
    return SLOT_NONE;
}

bool table_may_have(const struct table *table, uint64_t id)
{
    return table->cluster_id == 0 || id >= table->next_id || table_node_by_id(table, id) != SLOT_NONE;
}

int slot_named(const void *first, size_t n, size_t size, const char *name)
{
    for (size_t slot = 0; slot < n; slot++) {
        if (streq((const char *)first + slot * size, name)) {
            return (int)slot;
        }
    }
    return SLOT_NONE;
}

bool table_has_receivers(const struct table *table)
{
    FOR_ALL(receiver, table->receivers) {
        if (receiver->name[0] != '\0') {
            return true;
        }
    }
    return false;
}

int table_receiver_by_name(const struct table *table, const char *name)
{
    return SLOT_NAMED(table->receivers, name);
}

int table_group_by_name(const struct table *table, const char *name)
{
    return SLOT_NAMED(table->groups, name);
}

int table_check_by_name(const struct table *table, const char *name)
{
    return SLOT_NAMED(table->checks, name);
}

void lookup_checks(struct table *table)
{
    table->required = table->everywhere = table->roles = 0;
    table->owner_checks = table->unit_checks = 0;
    for (int check = 0; check < CHECKS_MAX; check++) {
        const struct check_spec *spec = &table->checks[check].spec;

        if (spec->name[0] != '\0') {
            table->required |= (uint64_t)(spec->weight == 0) << check;
            table->everywhere |= (uint64_t)(spec->scope == CHECK_SCOPE_NODE) << check;
            table->owner_checks |= (uint64_t)(spec->scope == CHECK_SCOPE_OWNER) << check;
            table->unit_checks |= (uint64_t)(spec->kind == CHECK_UNIT) << check;
            table->roles |= (uint64_t)spec->role << check;
        }
    }
}

static uint64_t get_all_checks(const struct table *table, const struct vip *vip)
{
    return vip->settings.checks | table->everywhere | (vip->group == SLOT_NONE ? 0 : table->groups[vip->group].checks);
}

uint64_t table_get_owner_checks(const struct table *table, const struct vip *vip)
{
    uint64_t checks = get_all_checks(table, vip) & table->owner_checks;

    /* A check of the VIP's own unit could pass nowhere else, so it needs no scope. */
    FOR_BITS(check, vip->settings.checks & table->unit_checks) {
        checks |= (uint64_t)units_list_contains(units_get_list(table, vip), table->checks[check].spec.target) << check;
    }
    return checks;
}

uint64_t table_checks_of(const struct table *table, const struct vip *vip)
{
    uint64_t checks = get_all_checks(table, vip);

    if ((checks & (table->owner_checks | table->unit_checks)) == 0) {
        return checks; /* The planner calls this function for every VIP. */
    }
    return checks & ~table_get_owner_checks(table, vip);
}

uint64_t table_get_checks_of_node(const struct table *table, int node)
{
    uint64_t checks = table->everywhere;

    if (node == SLOT_NONE || table->nodes[node].witness) {
        return 0;
    }
    if (table->checks_index == 0) {
        return checks;
    }
    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (vip_is_there(vip) && (vip->settings.nodes == 0 || has_bit(vip->settings.nodes, node))) {
            checks |= table_checks_of(table, vip);
        }
    }
    return checks;
}

static uint64_t find_passing_nodes(const struct table *table, const struct vip *vip, uint64_t nodes, uint64_t ignored_checks)
{
    nodes = track_filter_nodes_with_interfaces_up(table, vip, nodes);
    uint64_t owner = vip->owner == SLOT_NONE ? 0 : nodes & 1ull << vip->owner;
    uint64_t excused = pause_get_ignored_checks(table, vip) | unproven_get_ignored_checks(table, vip);

    FOR_BITS(slot, table_checks_of(table, vip) & table->required) {
        const struct check *check = &table->checks[slot];

        nodes &= ~(check->bar.barred | role_find_dead_replicas(check));
        owner &= ~check->bar.barred;
        if (!has_bit(ignored_checks, slot)) {
            nodes &= check->passing & ~check->bar.contenders;
            owner &= has_bit(excused, slot) ? UINT64_MAX : ~check->failing;
        }
    }
    return nodes | owner;
}

uint64_t table_passing(const struct table *table, const struct vip *vip, uint64_t nodes)
{
    return find_passing_nodes(table, vip, nodes, 0);
}

uint64_t table_accepting(const struct vip *vip, uint64_t nodes)
{
    return (nodes & ~vip_fails_at(vip)) != 0 ? nodes & ~vip_fails_at(vip) : nodes;
}

bool link_has_subnet(const struct link *link)
{
    FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
        if (prefix_is_subnet(prefix)) {
            return true;
        }
    }
    return false;
}

const struct link *link_named(const struct link *links, unsigned n, const char *name)
{
    FOR_FIRST(link, links, n) {
        if (streq(link->name, name)) {
            return link;
        }
    }
    return NULL;
}

bool link_carries(const struct link *link, const struct addr *addr)
{
    FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
        if (prefix->len < addr_bits(addr) && prefix_contains(prefix, addr)) {
            return true;
        }
    }
    return false;
}

bool link_address_beside(const struct link *link, const struct addr *addr, struct addr *ret)
{
    if (!link->up) {
        return false;
    }
    for (int k = 0; k < link->n_prefixes; k++) {
        const struct prefix *own = &link->prefixes[k];
        if (own->len < addr_bits(addr) && prefix_contains(own, addr) && prefix_is_host(own)) {
            *ret = own->addr;
            return true;
        }
    }
    return false;
}

bool node_address_beside(const struct node *node, const struct addr *addr, struct addr *ret)
{
    FOR_FIRST(link, node->links, node->n_links) {
        if (link_address_beside(link, addr, ret)) {
            return true;
        }
    }
    return false;
}

/* Whether the interface is the one of the VIP, more or less: it was named, is in the subnet that the VIP's length tells, in another one that
 * contains it, as a network of containers may, or leads to the provider that sends it here. */
enum fit
{
    FITS_NOT,
    FITS_OUT,
    FITS_LOOSELY,
    FITS,
};

static enum fit fit_of(const struct link *link, const struct vip *vip)
{
    const struct prefix *address = &vip->address;
    const uint8_t family = address->addr.family == 6 ? LINK_IPV6 : LINK_IPV4;

    if (link->no_ipv6 && address->addr.family == 6) {
        return FITS_NOT;
    }
    if (vip->settings.dev[0] != '\0' && !streq(link->name, vip->settings.dev)) {
        return FITS_NOT;
    }
    if (vip->settings.bgp) {
        return (link->bgp & family) != 0 ? FITS : FITS_NOT;
    }
    if (vip->settings.dev[0] != '\0') {
        return FITS;
    }
    FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
        if (prefix->len == address->len && prefix_is_subnet(address) && prefix_contains(prefix, &address->addr)) {
            return FITS;
        }
    }
    if (link_carries(link, &address->addr)) {
        return FITS_LOOSELY;
    }
    return vip_is_attached(vip) && (link->out & family) != 0 ? FITS_OUT : FITS_NOT;
}

static bool hops_equal(const struct link *a, const struct link *b)
{
    if (a->n_hops != b->n_hops) {
        return false;
    }
    for (int i = 0; i < a->n_hops; i++) {
        if (!addr_equal(&a->hops[i], &b->hops[i])) {
            return false;
        }
    }
    return true;
}

bool links_equal(const struct link *a, unsigned n_a, const struct link *b, unsigned n_b, bool has_third)
{
    if (n_a != n_b) {
        return false;
    }
    for (unsigned i = 0; i < n_a; i++) {
        if (a[i].up != b[i].up || a[i].no_ipv6 != b[i].no_ipv6 || a[i].n_prefixes != b[i].n_prefixes || strncmp(a[i].name, b[i].name, DEV_SIZE) != 0 ||
            memcmp(a[i].mac, b[i].mac, MAC_SIZE) != 0 || (has_third && (a[i].answered != b[i].answered || a[i].alone_ms != b[i].alone_ms || a[i].bgp != b[i].bgp || a[i].out != b[i].out || !hops_equal(&a[i], &b[i])))) {
            return false;
        }
        if (a[i].is_flapping != b[i].is_flapping) {
            return false;
        }
        for (int k = 0; k < a[i].n_prefixes; k++) {
            if (a[i].prefixes[k].len != b[i].prefixes[k].len || !addr_equal(&a[i].prefixes[k].addr, &b[i].prefixes[k].addr)) {
                return false;
            }
        }
    }
    return true;
}

const struct link *links_find(const struct link *links, int n_links, const struct vip *vip)
{
    const struct link *best = NULL;
    enum fit fits = FITS_NOT;

    FOR_FIRST(link, links, n_links) {
        enum fit fit = fit_of(link, vip);
        if (fit == FITS && link->up) {
            return link; /* No later link can be better. */
        }
        if (fit > fits || (fit == fits && fit != FITS_NOT && link->up && !best->up)) {
            best = link;
            fits = fit;
        }
    }
    return best;
}

bool node_has_link_up(const struct node *node)
{
    FOR_FIRST(link, node->links, node->n_links) {
        if (link->up) {
            return true;
        }
    }
    return false;
}

const struct link *table_link_for(const struct table *table, int node, const struct vip *vip)
{
    return links_find(table->nodes[node].links, table->nodes[node].n_links, vip);
}

bool table_may_own(const struct table *table, int node, const struct vip *vip)
{
    return table_may_own_despite(table, node, vip, 0);
}

bool table_may_own_despite(const struct table *table, int node, const struct vip *vip, uint64_t ignored)
{
    const struct node *at = &table->nodes[node];

    if (!at->used || at->status != NODE_ADMITTED || at->witness || at->leaving) {
        return false;
    }
    if (at->draining && !managed_is_vip_exempt_from_drain(table, vip, node)) {
        return false;
    }
    if ((vip->settings.nodes != 0 && !has_bit(vip->settings.nodes, node)) || (vip_fails_at(vip) >> node & 1) != 0) {
        return false;
    }
    const struct link *link = table_link_for(table, node, vip);
    return link != NULL && link->up && find_passing_nodes(table, vip, 1ull << node, ignored) != 0;
}

int majority_of(uint64_t set)
{
    return set == 0 ? 0 : __builtin_popcountll(set) / 2 + 1;
}

/* ------------------------------------------------------------------ hooks */

void hooks_set(struct hook to[HOOK_POINTS_N], const struct hook from[HOOK_POINTS_N])
{
    for (int i = 0; i < HOOK_POINTS_N; i++) {
        struct hook hook;

        memset(&hook, 0, sizeof hook);
        if (from[i].program[0] != '\0') {
            memcpy(hook.program, from[i].program, strnlen(from[i].program, HOOK_PROGRAM_MAX_LEN));
            hook.timeout_ms = from[i].timeout_ms;
        }
        to[i] = hook;
    }
}

bool hooks_equal(const struct hook a[HOOK_POINTS_N], const struct hook b[HOOK_POINTS_N])
{
    for (int i = 0; i < HOOK_POINTS_N; i++) {
        if (strncmp(a[i].program, b[i].program, HOOK_PROGRAM_SIZE) != 0 ||
            (a[i].program[0] != '\0' && a[i].timeout_ms != b[i].timeout_ms)) {
            return false;
        }
    }
    return true;
}

bool hooks_any(const struct hook hooks[HOOK_POINTS_N])
{
    FOR_FIRST(hook, hooks, HOOK_POINTS_N) {
        if (hook->program[0] != '\0') {
            return true;
        }
    }
    return false;
}

const struct hook *table_vip_hooks(const struct table *table, int slot)
{
    static const struct hook none[HOOK_POINTS_N];

    return bitset_test(table->hooked, slot) ? table->vip_hooks[slot] : none;
}

void table_set_vip_hooks(struct table *table, int slot, const struct hook hooks[HOOK_POINTS_N])
{
    if (hooks_any(hooks)) {
        hooks_set(table->vip_hooks[slot], hooks);
    }
    bitset_assign(table->hooked, slot, hooks_any(hooks));
}

const struct hook *table_hook(const struct table *table, const struct vip *vip, enum hook_point point)
{
    const struct hook *own = &table_vip_hooks(table, (int)(vip - table->vips))[point];
    const struct hook *group = vip->group != SLOT_NONE ? &table->groups[vip->group].hooks[point] : own;

    if (own->program[0] != '\0') {
        return own;
    }
    return group->program[0] != '\0' ? group : NULL;
}

int table_node_find(const struct table *table, const char *name)
{
    struct endpoint at;
    struct addr addr;
    int found = table_node_by_name(table, name);
    bool whole = endpoint_parse(name, &at) == 0, bare = addr_parse(name, &addr) == 0;

    if (!whole && !bare) {
        return found;
    }
    for (int slot = 0; found == SLOT_NONE && slot < NODES_MAX; slot++) {
        const struct node *node = &table->nodes[slot];
        bool is_it = node->used && addr_equal(&node->at.addr, whole ? &at.addr : &addr) &&
                     (!whole || node->at.port == at.port);
        if (is_it) {
            found = slot;
        }
    }
    if (found == SLOT_NONE || !bare) {
        return found;
    }
    for (int slot = found + 1; slot < NODES_MAX; slot++) {
        if (table->nodes[slot].used && addr_equal(&table->nodes[slot].at.addr, &addr)) {
            return SLOT_NONE; /* several daemons of one host: the port tells them apart */
        }
    }
    return found;
}
