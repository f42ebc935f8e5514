/*
 * Merges the VRRP instances of all nodes into VIPs and groups of VIPs.
 *
 * A failover unit is a set of instances whose addresses move together. Two instances belong to the same unit
 * in three cases: they have an address in common, whatever their names are; they are in the same sync group;
 * or they are on different nodes and have the same name and virtual_router_id.
 */

#include <stdlib.h>
#include <string.h>

#include "import/disjoint_sets.h"
#include "import/keepalived/keepalived_expand.h"
#include "import/keepalived/keepalived_unit.h"
#include "table/zone.h"

#define VMAC_NUMBER_MAX 255

/* ka_merge.vmacs uses interface names as scopes. These two further scopes begin with '/', so no interface can
 * have their names. */
#define VMAC_SCOPE_ALL "/all"
#define VMAC_SCOPE_NO_INTERFACE "/none"

/* One address of one node's VRRP instance. All entries with the same `identity` become one VIP. */
struct address_entry
{
    const struct ka_address *address;
    size_t member;        /* index of the address's instance in ka_merge.members */
    struct addr identity; /* the address, with the zone of its interface if it is link-local */
};

/* The consecutive entries in ka_merge.entries that become one VIP. */
struct vip_entries
{
    const struct address_entry *entries;
    size_t n;
};

/* The distinct addresses of one failover unit. */
struct unit_addresses
{
    struct vip_entries *vips;
    size_t n;
};

struct ka_merge
{
    struct import *import;
    struct ka_config *configs; /* one configuration for each node, in the order of the input files */
    size_t n_configs;
    struct unit_member *members; /* the VRRP instances of all nodes */
    size_t n_members;
    struct address_entry
        *entries; /* all addresses; group_instances_by_shared_address() sorts them by identity */
    size_t n_entries;
    struct disjoint_sets units; /* the failover units, as sets of indexes in `members` */
    struct name_index vmacs; /* the virtual MAC addresses that are in use, in the scope of their interface */
};

static const struct ka_config *get_entry_node_config(const struct ka_merge *merge,
                                                     const struct address_entry *entry)
{
    return merge->members[entry->member].config;
}

static const struct ka_instance *get_entry_instance(const struct ka_merge *merge,
                                                    const struct address_entry *entry)
{
    return merge->members[entry->member].instance;
}

/* Returns the interface of an address: its own `dev`, or else its instance's. Returns NULL if there is
 * neither. */
static const char *get_address_interface(const struct ka_instance *instance, const struct ka_address *address)
{
    return address->dev != NULL ? address->dev : instance->interface;
}

static const char *get_entry_interface(const struct ka_merge *merge, const struct address_entry *entry)
{
    return get_address_interface(get_entry_instance(merge, entry), entry->address);
}

/* ------------------------------------------------------------------ failover units */

static int compare_entries_by_vip_address(const void *left, const void *right)
{
    const struct address_entry *a = left;
    const struct address_entry *b = right;
    int order = addr_compare(&a->identity, &b->identity);

    if (order != 0) {
        return order;
    }
    if (a->member != b->member) {
        return a->member < b->member ? -1 : 1;
    }
    return 0;
}

/* Fills merge->members and merge->entries. Each instance starts as a failover unit of its own. */
static void collect_instances_and_addresses(struct ka_merge *merge)
{
    FOR_FIRST(config, merge->configs, merge->n_configs) {
        FOR_FIRST(instance, config->instances, config->n_instances) {
            struct unit_member member = {.config = config, .instance = instance};

            FOR_FIRST(address, instance->addresses, instance->n_addresses) {
                const char *dev = get_address_interface(instance, address);
                struct address_entry entry = {
                    .address = address,
                    .member = merge->n_members,
                    .identity =
                        addr_with_zone(&address->prefix.addr, dev != NULL ? zone_of_interface(dev) : 0),
                };

                APPEND(merge->import, merge->entries, merge->n_entries, entry);
            }
            APPEND(merge->import, merge->members, merge->n_members, member);
        }
    }
    merge->units = disjoint_sets_new(&merge->import->arena, merge->n_members);
}

static bool entries_are_same_vip(const struct address_entry *a, const struct address_entry *b)
{
    return addr_equal(&a->identity, &b->identity);
}

static const char *format_entry_address_with_zone(struct import *import, const struct address_entry *entry)
{
    return IMPORT_PRINT(import, "%s%%%u", ADDR_TEXT(&entry->identity), addr_zone(&entry->identity));
}

/* Returns an array with a bit set for each link-local address and its interface: the nodes that have this
 * address. Fills `positions`, which maps the formatted address to its index in the array. */
static uint64_t *collect_link_local_nodes(const struct ka_merge *merge, struct name_index *positions)
{
    struct import *import = merge->import;
    uint64_t *nodes = arena_alloc(&import->arena, merge->n_entries * sizeof *nodes);

    for (size_t i = 0; i < merge->n_entries; i++) {
        const struct address_entry *entry = &merge->entries[i];

        if (addr_zone(&entry->identity) != 0) {
            const char *identity = format_entry_address_with_zone(import, entry);

            name_index_add(&import->arena, positions, "", identity, i);
            nodes[name_index_find(positions, "", identity)] |= 1ull
                                                               << get_entry_node_config(merge, entry)->node;
        }
    }
    return nodes;
}

/* Returns how often this function was called with the same key before. */
static size_t count_earlier_uses_of_key(struct import *import, struct name_index *counts, const char *key)
{
    size_t last = name_index_find(counts, "", key);
    size_t count = last != NAME_INDEX_NONE ? last + 1 : 0;

    name_index_set(&import->arena, counts, "", key, count);
    return count;
}

/*
 * Makes a link-local address the same VIP on all nodes. Its `identity` includes the interface, so it differs
 * between nodes that have different names for that interface. If no other node has the identity of an entry,
 * the entry gets that of its counterpart in an earlier file: the n-th entry with the same address and
 * virtual_router_id. merge->entries must still be in the order of the files.
 */
static void match_link_local_vips_across_nodes(struct ka_merge *merge)
{
    struct import *import = merge->import;
    struct name_index positions = {0};
    struct name_index counts = {0};
    uint64_t *nodes = collect_link_local_nodes(merge, &positions);

    for (size_t i = 0; i < merge->n_entries; i++) {
        struct address_entry *entry = &merge->entries[i];
        int node = get_entry_node_config(merge, entry)->node;

        if (addr_zone(&entry->identity) == 0) {
            continue;
        }
        const char *key = IMPORT_PRINT(import, "%s %u", ADDR_TEXT(&entry->identity),
                                       get_entry_instance(merge, entry)->virtual_router_id);
        size_t n_earlier =
            count_earlier_uses_of_key(import, &counts, IMPORT_PRINT(import, "%s %d", key, node));
        const char *ordinal = IMPORT_PRINT(import, "%zu", n_earlier);
        if (name_index_add(&import->arena, &positions, ordinal, key, i)) {
            continue;
        }
        const struct address_entry *counterpart = &merge->entries[name_index_find(&positions, ordinal, key)];
        uint64_t own_nodes =
            nodes[name_index_find(&positions, "", format_entry_address_with_zone(import, entry))];
        uint64_t *counterpart_nodes =
            &nodes[name_index_find(&positions, "", format_entry_address_with_zone(import, counterpart))];

        if (own_nodes == 1ull << node && !has_bit(*counterpart_nodes, node)) {
            entry->identity = counterpart->identity;
            *counterpart_nodes |= 1ull << node;
        }
    }
}

static void group_instances_by_shared_address(struct ka_merge *merge)
{
    match_link_local_vips_across_nodes(merge);
    if (merge->n_entries > 0) {
        qsort(merge->entries, merge->n_entries, sizeof *merge->entries, compare_entries_by_vip_address);
    }
    for (size_t i = 1; i < merge->n_entries; i++) {
        const struct address_entry *previous = &merge->entries[i - 1];
        const struct address_entry *entry = &merge->entries[i];

        if (!entries_are_same_vip(previous, entry)) {
            continue;
        }
        if (get_entry_node_config(merge, previous) == get_entry_node_config(merge, entry)) {
            import_add_note(merge->import, IMPORT_WARNING, entry->address->at, entry->address->word,
                            "two independent instances have this address. It becomes a single VIP, and the "
                            "addresses of both instances move together");
        }
        disjoint_sets_merge(&merge->units, previous->member, entry->member);
    }
}

/* Merges the failover unit of a member with that of the first member that has the same key. */
static void group_instances_by_key(struct ka_merge *merge, struct name_index *firsts, const char *scope,
                                   const char *key, size_t member)
{
    name_index_add(&merge->import->arena, firsts, scope, key, member);
    disjoint_sets_merge(&merge->units, name_index_find(firsts, scope, key), member);
}

/* Two instances of one node move together if they are in the same sync group. Instances of different nodes
 * move together if they have the same name and virtual_router_id. */
static void group_instances_by_sync_group_or_name(struct ka_merge *merge)
{
    struct import *import = merge->import;
    struct name_index firsts = {0};

    for (size_t i = 0; i < merge->n_members; i++) {
        const struct ka_instance *instance = merge->members[i].instance;

        if (instance->sync != NULL) {
            group_instances_by_key(merge, &firsts,
                                   IMPORT_PRINT(import, "node %d", merge->members[i].config->node),
                                   instance->sync->name, i);
        }
        if (instance->virtual_router_id != 0) {
            group_instances_by_key(merge, &firsts,
                                   IMPORT_PRINT(import, "router %u", instance->virtual_router_id),
                                   instance->name, i);
        }
    }
}

/* Links the members of each failover unit by their field `next`. */
static void link_instances_of_each_failover_unit(struct ka_merge *merge)
{
    for (size_t i = merge->n_members; i > 0; i--) {
        struct unit_member *member = &merge->members[i - 1];
        struct unit_member *first = &merge->members[disjoint_sets_find(&merge->units, i - 1)];

        if (member != first) {
            member->next = first->next;
            first->next = member;
        }
    }
}

/* ------------------------------------------------------------------ VIPs */

static bool is_valid_interface_name(const char *name)
{
    if (name == NULL || name[0] == '\0') {
        return false;
    }
    if (strlen(name) >= DEV_SIZE) {
        return false;
    }
    return strpbrk(name, "/:,;=$") == NULL;
}

/* Returns the interface of a link-local VIP, which is the one in the first file, or NULL if that file names
 * no valid one. Each node that names another interface gets a warning. */
static const char *choose_link_local_interface(const struct ka_merge *merge,
                                               const struct vip_entries *same_vip)
{
    const char *dev = get_entry_interface(merge, &same_vip->entries[0]);

    if (!is_valid_interface_name(dev)) {
        return NULL;
    }
    for (size_t i = 1; i < same_vip->n; i++) {
        const char *node_dev = get_entry_interface(merge, &same_vip->entries[i]);

        if (!streq(node_dev, dev)) {
            import_add_note(merge->import, IMPORT_WARNING, same_vip->entries[i].address->at, node_dev,
                            "a link-local VIP uses the same interface name on all nodes. Before this node "
                            "can hold it, run `ip link property add dev %s altname %s` on the node",
                            node_dev, dev);
        }
    }
    return dev;
}

/* Returns the interface of a VIP if all nodes name the same valid one, and otherwise NULL. */
static const char *find_common_interface(const struct ka_merge *merge, const struct vip_entries *same_vip)
{
    const char *dev = NULL;

    FOR_FIRST(entry, same_vip->entries, same_vip->n) {
        const char *node_dev = get_entry_interface(merge, entry);

        if (node_dev == NULL) {
            return NULL;
        }
        if (!is_valid_interface_name(node_dev) || (dev != NULL && !streq(node_dev, dev))) {
            import_add_note(
                merge->import, IMPORT_NOTE, entry->address->at, node_dev,
                "%s, so the VIP has no `dev`. Each node uses the interface whose subnet contains the address",
                dev != NULL ? "the nodes use different interfaces for this address"
                            : "the interface name is not valid");
            return NULL;
        }
        dev = node_dev;
    }
    return dev;
}

static bool array_contains_string(const char *const *strings, size_t n, const char *wanted)
{
    for (size_t i = 0; i < n; i++) {
        if (streq(strings[i], wanted)) {
            return true;
        }
    }
    return false;
}

static bool instance_tracks_interface(const struct ka_instance *instance, const char *interface)
{
    if (instance->interface != NULL && streq(instance->interface, interface)) {
        return true;
    }
    if (array_contains_string(instance->tracks.interfaces, instance->tracks.n_interfaces, interface)) {
        return true;
    }
    return instance->sync != NULL && array_contains_string(instance->sync->tracks.interfaces,
                                                           instance->sync->tracks.n_interfaces, interface);
}

static bool all_nodes_track_interface(const struct ka_merge *merge, const struct vip_entries *same_vip,
                                      const char *interface)
{
    FOR_FIRST(entry, same_vip->entries, same_vip->n) {
        if (!instance_tracks_interface(get_entry_instance(merge, entry), interface)) {
            return false;
        }
    }
    return true;
}

/*
 * Adds each interface in `tracks` to the VIP's attribute `track`, if all nodes track that interface. The
 * attribute applies to every node, and an interface that a node does not track may not even exist there.
 */
static void add_tracked_interfaces(const struct ka_merge *merge, const struct vip_entries *same_vip,
                                   const struct ka_tracks *tracks, struct draft_vip *vip)
{
    for (size_t i = 0; i < tracks->n_interfaces; i++) {
        const char *interface = tracks->interfaces[i];
        bool is_own_interface = vip->dev != NULL && streq(vip->dev, interface);

        if (!all_nodes_track_interface(merge, same_vip, interface)) {
            import_add_note(merge->import, IMPORT_LOST, same_vip->entries[0].address->at, interface,
                            "only some nodes track this interface, but `track` applies to all nodes, so the "
                            "interface is not tracked");
        } else if (!is_own_interface && !array_contains_string(vip->track, vip->n_track, interface)) {
            APPEND(merge->import, vip->track, vip->n_track, interface);
        }
    }
}

/* Reserves a virtual MAC address for a VIP. Returns false if another VIP on the same interface has it. */
static bool reserve_vmac_number(struct ka_merge *merge, const struct draft_vip *vip, unsigned number)
{
    struct arena *arena = &merge->import->arena;
    char key[sizeof "6 255"];

    TEXT_PRINT(key, "%c %hhu", vip->address.addr.family == 4 ? '4' : '6', (unsigned char)number);
    if (number == 0 || name_index_find(&merge->vmacs, VMAC_SCOPE_NO_INTERFACE, key) != NAME_INDEX_NONE) {
        return false;
    }
    if (name_index_find(&merge->vmacs, vip->dev != NULL ? vip->dev : VMAC_SCOPE_ALL, key) !=
        NAME_INDEX_NONE) {
        return false;
    }
    name_index_add(arena, &merge->vmacs, vip->dev != NULL ? vip->dev : VMAC_SCOPE_NO_INTERFACE, key, 0);
    name_index_add(arena, &merge->vmacs, VMAC_SCOPE_ALL, key, 0);
    return true;
}

/* Returns the last byte for a VIP's virtual MAC address, or 0 if none is free. In keepalived all addresses of
 * an instance share one MAC address, but in vipd each VIP has its own. The first VIP keeps the
 * virtual_router_id, because clients know that MAC address, and the others get the highest free number. */
static unsigned choose_vmac_number(struct ka_merge *merge, const struct draft_vip *vip,
                                   unsigned virtual_router_id)
{
    struct import *import = merge->import;

    if (reserve_vmac_number(merge, vip, virtual_router_id)) {
        return virtual_router_id;
    }
    unsigned number = VMAC_NUMBER_MAX;
    while (number > 0 && !reserve_vmac_number(merge, vip, number)) {
        number--;
    }
    if (number == 0) {
        import_add_note(import, IMPORT_LOST, vip->at, "use_vmac",
                        "all %d virtual MAC addresses of the interface are in use, so this VIP has none",
                        VMAC_NUMBER_MAX);
        return 0;
    }
    import_add_note(import, IMPORT_NOTE, vip->at, "use_vmac",
                    "each VIP has its own virtual MAC address. Change any static ARP or neighbour entries "
                    "for this VIP to 00:00:5e:00:0%d:%02x",
                    vip->address.addr.family == 4 ? 1 : 2, number);
    return number;
}

/* An address with a `dev` other than its instance's interface is not on the instance's macvlan interface. */
static bool address_uses_vmac(const struct ka_instance *instance, const struct ka_address *address)
{
    bool is_on_other_interface =
        address->dev != NULL && instance->interface != NULL && !streq(address->dev, instance->interface);

    return instance->has_vmac && !is_on_other_interface;
}

/* keepalived gives up an address when the interface of its instance is down, even if the address is on
 * another interface. So the VIP tracks the instance's interface. */
static void track_vrrp_interface(const struct ka_merge *merge, const struct vip_entries *same_vip,
                                 struct draft_vip *vip)
{
    FOR_FIRST(entry, same_vip->entries, same_vip->n) {
        const struct ka_instance *instance = get_entry_instance(merge, entry);
        const char *interface = instance->interface;

        if (instance->ignores_own_interface || !is_valid_interface_name(interface) ||
            streq(interface, get_entry_interface(merge, entry))) {
            continue;
        }
        add_tracked_interfaces(merge, same_vip,
                               &(struct ka_tracks){.interfaces = &interface, .n_interfaces = 1}, vip);
    }
}

/* Returns the keyword because of which two instances reject each other's adverts, or NULL if there is none.
 */
static const char *find_advert_mismatch(const struct ka_instance *a, const struct ka_instance *b)
{
    if (a->virtual_router_id != b->virtual_router_id && a->virtual_router_id != 0 &&
        b->virtual_router_id != 0) {
        return "virtual_router_id";
    }
    if (a->advert_interval_ms != b->advert_interval_ms) {
        return a->advert_interval_ms == 0 || b->advert_interval_ms == 0 ? "version" : "advert_int";
    }
    return streq(a->password, b->password) ? NULL : "auth_pass";
}

/* Warns about each node that does not take part in the same VRRP election as the first node with this
 * address. */
static void report_rejected_adverts(const struct ka_merge *merge, const struct vip_entries *same_vip)
{
    const struct address_entry *first = &same_vip->entries[0];

    FOR_FIRST(entry, same_vip->entries, same_vip->n) {
        const struct ka_instance *instance = get_entry_instance(merge, entry);
        const char *keyword = find_advert_mismatch(get_entry_instance(merge, first), instance);

        if (keyword != NULL && get_entry_node_config(merge, entry) != get_entry_node_config(merge, first)) {
            import_add_note(
                merge->import, IMPORT_WARNING, instance->at, keyword,
                "this setting differs from %s, so keepalived ignores that node's adverts, and both nodes "
                "hold the address at once. In vipd, only one node holds it",
                first->address->at.file);
        }
    }
}

/* Reports the attributes of an address in which a node differs from the first one. */
static void report_differences_between_nodes(const struct ka_merge *merge, const struct vip_entries *same_vip)
{
    const struct ka_address *first = same_vip->entries[0].address;
    bool has_vmac = address_uses_vmac(get_entry_instance(merge, &same_vip->entries[0]), first);

    FOR_FIRST(entry, same_vip->entries, same_vip->n) {
        const struct ka_address *address = entry->address;

        if (address->prefix.len != first->prefix.len) {
            import_add_note(
                merge->import, IMPORT_WARNING, address->at, address->word,
                "a VIP must have the same prefix length on all nodes, so the import uses /%u from %s",
                first->prefix.len, first->at.file);
        }
        if (address_uses_vmac(get_entry_instance(merge, entry), address) != has_vmac) {
            import_add_note(merge->import, IMPORT_WARNING, address->at, "use_vmac",
                            "a VIP has a virtual MAC address either on all nodes or on none, so the import "
                            "uses the setting from %s",
                            first->at.file);
        }
    }
}

/* A VIP is named after its instance, with the address's position appended if the instance has several. */
static const char *make_vip_name(struct import *import, const struct ka_instance *instance,
                                 const struct ka_address *address)
{
    const char *name = instance->name[0] != '\0' ? instance->name : "vip";

    if (instance->n_addresses > 1) {
        name = IMPORT_PRINT(import, "%s-%zu", name, (size_t)(address - instance->addresses) + 1);
    }
    return draft_make_vip_name(import, name);
}

/*
 * Returns the bit set of the nodes that may hold a VIP, which are the nodes of its failover unit. Returns 0,
 * which means all nodes, if only one node's file is imported. Adds a warning if a node of the unit lacks the
 * address in keepalived.
 */
static uint64_t determine_eligible_nodes(const struct ka_merge *merge, const struct failover_unit *unit,
                                         const struct vip_entries *same_vip)
{
    const struct ka_address *address = same_vip->entries[0].address;
    uint64_t without_address = unit->nodes;

    if (!unit->has_preference) {
        return 0;
    }
    FOR_FIRST(entry, same_vip->entries, same_vip->n) {
        without_address &= ~(1ull << get_entry_node_config(merge, entry)->node);
    }
    if (without_address != 0) {
        import_add_note(merge->import, IMPORT_WARNING, address->at, address->word,
                        "on node %s, this instance does not have this address. In vipd, the address moves "
                        "together with the instance's other addresses, including to that node",
                        merge->import->draft.nodes[__builtin_ctzll(without_address)].name);
    }
    return unit->nodes;
}

/* Adds the VIP for an address that one or more instances have. `placement` is used if the VIP has no group.
 */
static void add_vip_for_address(struct ka_merge *merge, const struct vip_entries *same_vip,
                                const struct failover_unit *unit, int group_index,
                                const struct draft_placement *placement)
{
    struct import *import = merge->import;
    const struct address_entry *first = &same_vip->entries[0];
    const struct ka_address *address = first->address;
    const struct ka_instance *instance = get_entry_instance(merge, first);
    struct draft_vip vip = {.address = address->prefix, .group = group_index, .at = address->at};

    if (zone_is_valid_link_local_vip(&address->prefix)) {
        vip.dev = choose_link_local_interface(merge, same_vip);
        if (vip.dev == NULL) {
            import_add_note(import, IMPORT_LOST, address->at, address->word,
                            "a link-local VIP needs an interface, but the file does not specify one");
            return;
        }
    } else if (prefix_is_host(&address->prefix)) {
        vip.dev = find_common_interface(merge, same_vip);
    } else {
        import_add_note(import, IMPORT_LOST, address->at, address->word,
                        "this address cannot be a VIP: it is a network, broadcast, multicast or loopback "
                        "address, or a link-local address outside fe80::/64");
        return;
    }
    vip.address.addr = first->identity;
    if (address_uses_vmac(instance, address)) {
        vip.vmac = choose_vmac_number(merge, &vip, instance->virtual_router_id);
    }
    vip.name = make_vip_name(import, instance, address);
    FOR_FIRST(entry, same_vip->entries, same_vip->n) {
        const struct ka_instance *node_instance = get_entry_instance(merge, entry);

        add_tracked_interfaces(merge, same_vip, &node_instance->tracks, &vip);
        if (node_instance->sync != NULL) {
            add_tracked_interfaces(merge, same_vip, &node_instance->sync->tracks, &vip);
        }
    }
    track_vrrp_interface(merge, same_vip, &vip);
    report_differences_between_nodes(merge, same_vip);
    report_rejected_adverts(merge, same_vip);
    vip.nodes = determine_eligible_nodes(merge, unit, same_vip);
    if (group_index == DRAFT_NO_GROUP) {
        vip.wish = *placement;
    }
    draft_add_vip(import, &vip);
}

static int compare_vips_by_file_order(const void *left, const void *right)
{
    const struct address_entry *a = ((const struct vip_entries *)left)->entries;
    const struct address_entry *b = ((const struct vip_entries *)right)->entries;

    if (a->member != b->member) {
        return a->member < b->member ? -1 : 1;
    }
    if (a->address != b->address) {
        return a->address < b->address ? -1 : 1;
    }
    return 0;
}

/* Returns an array that has the distinct addresses of each failover unit at the index of its first member. */
static struct unit_addresses *list_addresses_by_failover_unit(struct ka_merge *merge)
{
    struct unit_addresses *units = arena_alloc(&merge->import->arena, merge->n_members * sizeof *units);
    size_t i = 0;

    while (i < merge->n_entries) {
        struct vip_entries same_vip = {.entries = &merge->entries[i]};

        for (; i < merge->n_entries && entries_are_same_vip(same_vip.entries, &merge->entries[i]); i++) {
            same_vip.n++;
        }
        struct unit_addresses *unit = &units[disjoint_sets_find(&merge->units, same_vip.entries->member)];
        APPEND(merge->import, unit->vips, unit->n, same_vip);
    }
    FOR_FIRST(unit, units, merge->n_members) {
        if (unit->n > 0) {
            qsort(unit->vips, unit->n, sizeof *unit->vips, compare_vips_by_file_order);
        }
    }
    return units;
}

/* ------------------------------------------------ Converting failover units, and reading the nodes' files */

/*
 * Adds the VIPs of a failover unit to the draft, and a group if there are several VIPs. `first_member` is
 * the index of the unit's first VRRP instance.
 */
static void convert_failover_unit_to_vips(struct ka_merge *merge, size_t first_member,
                                          const struct unit_addresses *addresses)
{
    struct import *import = merge->import;
    struct draft *draft = &import->draft;
    const struct ka_instance *instance = merge->members[first_member].instance;
    struct failover_unit unit = {
        .import = import,
        .first = &merge->members[first_member],
        .name = instance->sync != NULL ? instance->sync->name : instance->name,
        .has_preference = draft->n_nodes > 1,
    };
    size_t first_vip = draft->n_vips;
    struct draft_placement placement;
    int group_index = DRAFT_NO_GROUP;

    FOR_MEMBERS(&unit, member) {
        unit.nodes |= 1ull << member->config->node;
    }
    failover_unit_convert_priorities(&unit, &placement);
    if (addresses->n > 1) {
        if (draft->n_groups == GROUPS_IN_USE_MAX) {
            import_add_note(import, IMPORT_ERROR, instance->at, unit.name,
                            "too many instances or sync groups with several addresses: a cluster can have at "
                            "most %d groups",
                            GROUPS_IN_USE_MAX);
            return;
        }
        struct draft_group group = {
            .name = UNIQUE_NAME(import, groups, unit.name), .wish = placement, .at = instance->at};
        group_index = (int)draft->n_groups;
        APPEND(import, draft->groups, draft->n_groups, group);
    }
    for (size_t i = 0; i < addresses->n && !import->failed; i++) {
        add_vip_for_address(merge, &addresses->vips[i], &unit, group_index, &placement);
    }
    if (draft->n_vips > first_vip) {
        struct draft_vip *vips = &draft->vips[first_vip];

        /* The notify scripts must run once for each move, so only the unit's first VIP gets the user hooks.
         */
        failover_unit_convert_notify_scripts(&unit, &vips[0]);
        failover_unit_convert_routes_and_rules(&unit, vips, draft->n_vips - first_vip);
    }
}

/* Parses one keepalived.conf for the node with this id in conditions, and adds that node to the draft. If
 * `name` is NULL, the node's name is guessed from router_id and from the file's path. */
static void read_node_config(struct ka_merge *merge, const struct import_source *source, const char *id,
                             const char *name)
{
    struct import *import = merge->import;
    const struct ka_statement *root = keepalived_parse_file(import, source, id);
    struct place at = {source->path, 0};
    bool has_explicit_name = name != NULL;

    if (import->failed) {
        return;
    }
    if (name == NULL) {
        const char *router_id = statement_get_word(statement_find_global(root, "router_id"), 1);

        name = source_guess_node_name(import, router_id, source->path);
    }
    if (draft_has_node(&import->draft, name)) {
        import_add_note(import, IMPORT_ERROR, at, "",
                        "two files were given for node %s. Give only the main file of each node; the files "
                        "that it includes are read automatically",
                        name);
        return;
    }
    struct ka_config config = {.node = draft_find_or_add_node(import, name, has_explicit_name, at)};
    if (config.node == DRAFT_NO_NODE) {
        return;
    }
    keepalived_read_config(import, root, &config);
    APPEND(import, merge->configs, merge->n_configs, config);
}

/* Returns whether the user has given one of `ids` as the node name of this file, or of a copy of it. */
static bool is_condition_id_given_as_node_name(const struct import *import,
                                               const struct import_source *source, const char *const *ids,
                                               size_t n_ids)
{
    FOR_FIRST(other, import->sources, import->n_sources) {
        if (other->node != NULL && array_contains_string(ids, n_ids, other->node) &&
            streq(other->bytes, source->bytes)) {
            return true;
        }
    }
    return false;
}

/* Reads one keepalived.conf. If it has conditions and the user named no node, it is read once for each id. */
static void read_config_file(struct ka_merge *merge, const struct import_source *source)
{
    struct import *import = merge->import;
    struct place at = {source->path, 0};
    size_t n_ids;
    const char **ids = keepalived_list_condition_ids(import, source, &n_ids);

    if (source->node != NULL && n_ids > 0 &&
        !is_condition_id_given_as_node_name(import, source, ids, n_ids)) {
        import_add_note(
            import, IMPORT_WARNING, at, "",
            "no condition (@id) matches node %s, so the node-specific lines are ignored. Use the ids from "
            "the conditions as node names (%s=FILE), or give the file without a node name",
            source->node, ids[0]);
    }
    if (source->node != NULL || n_ids == 0) {
        read_node_config(merge, source, source->node != NULL ? source->node : "", source->node);
        return;
    }
    int first_node = import->draft.n_nodes;
    for (size_t i = 0; i < n_ids && !import->failed; i++) {
        read_node_config(merge, source, ids[i], draft_sanitize_name(import, ids[i]));
    }
    if (n_ids == 1 && !import->failed) {
        read_node_config(merge, source, "",
                         draft_sanitize_name(import, IMPORT_PRINT(import, "not-%s", ids[0])));
    }
    struct text names = {.arena = &import->arena};
    for (int node = first_node; node < import->draft.n_nodes; node++) {
        text_append_format(&names, "%s%s", names.len > 0 ? ", " : "", import->draft.nodes[node].name);
    }
    import_add_note(import, IMPORT_NOTE, at, "",
                    "the ids in this file's conditions (@id) become the node names: %s",
                    text_get_string(&names));
}

void keepalived_read_sources(struct import *import)
{
    struct ka_merge merge = {.import = import};

    FOR_FIRST(source, import->sources, import->n_sources) {
        if (source->kind == SOURCE_KEEPALIVED && !import->failed) {
            import->draft.origin = "keepalived";
            read_config_file(&merge, source);
        }
    }
    if (import->failed) {
        return;
    }
    collect_instances_and_addresses(&merge);
    group_instances_by_shared_address(&merge);
    group_instances_by_sync_group_or_name(&merge);
    link_instances_of_each_failover_unit(&merge);

    const struct unit_addresses *addresses = list_addresses_by_failover_unit(&merge);
    for (size_t i = 0; i < merge.n_members && !import->failed; i++) {
        if (addresses[i].n > 0) {
            convert_failover_unit_to_vips(&merge, i, &addresses[i]);
        }
    }
    if (merge.n_configs > 0 && !import->failed) {
        source_report_guessed_names(import);
        keepalived_read_settings(import, merge.configs, merge.n_configs);
        keepalived_report_tolerance(import, merge.configs, merge.n_configs);
        keepalived_read_virtual_servers(import, merge.configs, merge.n_configs);
    }
}
