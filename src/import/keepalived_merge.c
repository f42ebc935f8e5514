/* The instances of all nodes as VIPs and groups. Instances belong together when they have an address in common, whatever they are
 * called, and when a sync group says so. */

#include "import/keepalived_unit.h"
#include "table/route.h"
#include "table/zone.h"

struct holding /* an address of a member */
{
    const struct ka_address *address;
    size_t member;
    struct addr identity; /* equal for the holdings of one VIP; a link-local address has the zone of its interface */
};

struct merge
{
    struct import *import;
    struct ka_config *configs;
    size_t n_configs;
    struct unit_member *members;
    size_t n_members;
    struct holding *holdings; /* by address, then by member */
    size_t n_holdings;
};

/* ------------------------------------------------------------------ what belongs together */

static void join(struct merge *merge, size_t a, size_t b)
{
    size_t from = merge->members[a].unit, to = merge->members[b].unit;

    for (size_t i = 0; i < merge->n_members && from != to; i++) {
        if (merge->members[i].unit == MAX(from, to)) {
            merge->members[i].unit = MIN(from, to);
        }
    }
}

static int compare_holdings(const void *a, const void *b)
{
    const struct holding *one = a, *other = b;
    int differ = addr_compare(&one->identity, &other->identity);

    return differ != 0 ? differ : one->member < other->member ? -1 : one->member > other->member;
}

/* Returns the interface of an address, or NULL if the file names none. */
static const char *interface_of(const struct ka_instance *instance, const struct ka_address *address)
{
    return address->dev != NULL ? address->dev : instance->interface;
}

static void collect(struct merge *merge)
{
    FOR_FIRST(config, merge->configs, merge->n_configs) {
        FOR_FIRST(instance, config->instances, config->n_instances) {
            FOR_FIRST(address, instance->addresses, instance->n_addresses) {
                const char *dev = interface_of(instance, address);
                const struct addr identity = addr_with_zone(&address->prefix.addr, dev != NULL ? zone_of_interface(dev) : 0);

                APPEND(merge->import, merge->holdings, merge->n_holdings, (struct holding){address, merge->n_members, identity});
            }
            APPEND(merge->import, merge->members, merge->n_members, (struct unit_member){config, instance, merge->n_members});
        }
    }
}

static bool same_address(const struct holding *a, const struct holding *b)
{
    return addr_equal(&a->identity, &b->identity);
}

static const struct ka_config *config_of(const struct merge *merge, const struct holding *holding)
{
    return merge->members[holding->member].config;
}

/* Returns whether another node's file has the same VIP. */
static bool has_counterpart(const struct merge *merge, const struct holding *holding)
{
    FOR_FIRST(other, merge->holdings, merge->n_holdings) {
        if (same_address(holding, other) && config_of(merge, other) != config_of(merge, holding)) {
            return true;
        }
    }
    return false;
}

static bool is_in_config(const struct merge *merge, const struct holding *holding, const struct ka_config *config)
{
    FOR_FIRST(other, merge->holdings, merge->n_holdings) {
        if (same_address(holding, other) && config_of(merge, other) == config) {
            return true;
        }
    }
    return false;
}

/* The nodes may have different names for the interface of a link-local address. An address without a counterpart then
 * takes the identity of the same address of the same virtual router in an earlier file. */
static void pair_link_local_address(struct merge *merge, struct holding *holding)
{
    const struct unit_member *member = &merge->members[holding->member];

    if (addr_zone(&holding->identity) == 0 || member->config == merge->configs || has_counterpart(merge, holding)) {
        return;
    }
    for (const struct holding *earlier = merge->holdings; config_of(merge, earlier) != member->config; earlier++) {
        bool is_same_router = merge->members[earlier->member].instance->virtual_router_id == member->instance->virtual_router_id;

        if (is_same_router && addr_equal(&earlier->address->prefix.addr, &holding->address->prefix.addr) && !is_in_config(merge, earlier, member->config)) {
            holding->identity = earlier->identity;
            return;
        }
    }
}

static void join_by_address(struct merge *merge)
{
    FOR_FIRST(holding, merge->holdings, merge->n_holdings) {
        pair_link_local_address(merge, holding);
    }
    if (merge->n_holdings > 0) {
        qsort(merge->holdings, merge->n_holdings, sizeof *merge->holdings, compare_holdings);
    }
    for (size_t i = 1; i < merge->n_holdings; i++) {
        const struct holding *one = &merge->holdings[i - 1], *other = &merge->holdings[i];

        if (!same_address(one, other)) {
            continue;
        }
        if (merge->members[one->member].config == merge->members[other->member].config) {
            note(merge->import, IMPORT_WARNING, other->address->at, other->address->word, "this is an address of two instances, which do not know of each other: here it is one VIP, and they move together");
        }
        join(merge, one->member, other->member);
    }
}

static void join_by_name(struct merge *merge)
{
    for (size_t i = 0; i < merge->n_members; i++) {
        for (size_t j = i + 1; j < merge->n_members; j++) {
            const struct ka_instance *one = merge->members[i].instance, *other = merge->members[j].instance;
            bool same_node = merge->members[i].config == merge->members[j].config;

            if (same_node ? one->sync != NULL && other->sync != NULL && one->sync->block == other->sync->block
                          : one->virtual_router_id != 0 && one->virtual_router_id == other->virtual_router_id && streq(one->name, other->name)) {
                join(merge, i, j);
            }
        }
    }
}

/* ------------------------------------------------------------------ VIPs */

static bool is_interface_name(const char *name)
{
    return name != NULL && name[0] != '\0' && strlen(name) < DEV_SIZE && strpbrk(name, "/:,;=$") == NULL;
}

/* Returns the interface of a link-local VIP, which is the one that the first file names, or NULL. */
static const char *link_local_dev(const struct merge *merge, const struct holding *holding, size_t n)
{
    const char *dev = interface_of(merge->members[holding->member].instance, holding->address);

    if (!is_interface_name(dev)) {
        return NULL;
    }
    for (size_t i = 1; i < n; i++) {
        const char *own = interface_of(merge->members[holding[i].member].instance, holding[i].address);

        if (!streq(own, dev)) {
            note(merge->import, IMPORT_WARNING, holding[i].address->at, own,
                 "a link-local VIP has one interface name for all nodes, so this node can hold it only after `ip link property add dev %s altname %s`", own, dev);
        }
    }
    return dev;
}

/* The interface that every node names for the address, or NULL. */
static const char *dev_of(const struct merge *merge, const struct holding *holding, size_t n)
{
    const char *dev = NULL;

    for (size_t i = 0; i < n; i++) {
        const struct ka_instance *instance = merge->members[holding[i].member].instance;
        const char *own = interface_of(instance, holding[i].address);

        if (!is_interface_name(own) || (dev != NULL && !streq(own, dev))) {
            if (own != NULL) {
                note(merge->import, IMPORT_NOTE, holding[i].address->at, own, "%s: the document names none, and each node takes the interface whose subnet contains the address",
                     dev != NULL ? "the nodes have different interfaces for this address" : "this is no interface's name");
            }
            return NULL;
        }
        dev = own;
    }
    return dev;
}

static bool has_word(const char *const *words, size_t n, const char *word)
{
    bool has = false;

    for (size_t i = 0; i < n; i++) {
        has |= streq(words[i], word);
    }
    return has;
}

static bool tracks(const struct ka_instance *instance, const char *interface)
{
    return (instance->interface != NULL && streq(instance->interface, interface)) || has_word(instance->tracks.interfaces, instance->tracks.n_interfaces, interface) ||
           (instance->sync != NULL && has_word(instance->sync->tracks.interfaces, instance->sync->tracks.n_interfaces, interface));
}

/* `track` is for all nodes: an interface that one of them does not track may not even be there. */
static void add_track(const struct merge *merge, const struct holding *holding, size_t n_holdings, struct draft_vip *vip, const struct ka_tracks *from)
{
    for (size_t i = 0; i < from->n_interfaces; i++) {
        const char *interface = from->interfaces[i];
        bool by_all = true;

        for (size_t j = 0; j < n_holdings; j++) {
            by_all &= tracks(merge->members[holding[j].member].instance, interface);
        }
        if (!by_all) {
            note(merge->import, IMPORT_LOST, holding->address->at, interface, "not every node tracks this interface, and `track` is for all of them: it is left out");
        } else if ((vip->dev == NULL || !streq(vip->dev, interface)) && !has_word(vip->track, vip->n_track, interface)) {
            APPEND(merge->import, vip->track, vip->n_track, interface);
        }
    }
}

/* Each VIP has a MAC address of its own. The first one of an instance takes that which keepalived gives to all of them, as clients know it. */
static unsigned vmac_of(struct merge *merge, const struct draft_vip *vip, unsigned number)
{
    const struct draft *draft = &merge->import->draft;
    bool taken[256] = {true};

    FOR_FIRST(other, draft->vips, draft->n_vips) {
        bool is_apart = vip->dev != NULL && other->dev != NULL && !streq(vip->dev, other->dev);

        taken[other->vmac] |= !is_apart && other->address.addr.family == vip->address.addr.family;
    }
    if (taken[number]) {
        for (number = 255; number > 0 && taken[number]; number--) {
        }
        note(merge->import, IMPORT_NOTE, vip->at, "use_vmac", "each VIP has a virtual MAC address of its own: clients with a fixed entry for this one need 00:00:5e:00:0%d:%02x",
             vip->address.addr.family == 4 ? 1 : 2, number);
    }
    return number;
}

/* An address that n members have. */
static void add_vip(struct merge *merge, const struct holding *holding, size_t n, const struct unit *unit, int group, const struct draft_wish *wish)
{
    struct import *import = merge->import;
    const struct ka_address *address = holding->address;
    const struct ka_instance *instance = merge->members[holding->member].instance;
    struct draft_vip vip = {.address = address->prefix, .group = group, .at = address->at};
    const char *name = instance->name[0] != '\0' ? instance->name : "vip";
    uint64_t with = 0;

    bool is_link_local = zone_can_be_vip(&address->prefix);
    if (!is_link_local && !prefix_is_host(&address->prefix)) {
        note(import, IMPORT_LOST, address->at, address->word,
             "this cannot be a VIP: it is a network, broadcast, multicast or loopback address, or a link-local one outside fe80::/64");
        return;
    }
    vip.dev = is_link_local ? link_local_dev(merge, holding, n) : dev_of(merge, holding, n);
    if (is_link_local && vip.dev == NULL) {
        note(import, IMPORT_LOST, address->at, address->word, "a link-local VIP needs an interface, and the file names none");
        return;
    }
    vip.address.addr = holding->identity;
    bool is_elsewhere = address->dev != NULL && instance->interface != NULL && !streq(address->dev, instance->interface); /* not on the instance's vrrp.NN */
    vip.vmac = instance->has_vmac && !is_elsewhere ? vmac_of(merge, &vip, instance->virtual_router_id) : 0;
    vip.name = NEW_NAME(import, vips, instance->n_addresses > 1 ? IMPORT_PRINT(import, "%s-%zu", name, (size_t)(address - instance->addresses) + 1) : name);
    for (size_t i = 0; i < n; i++) {
        const struct unit_member *member = &merge->members[holding[i].member];

        with |= 1ull << member->config->node;
        add_track(merge, holding, n, &vip, &member->instance->tracks);
        if (member->instance->sync != NULL) {
            add_track(merge, holding, n, &vip, &member->instance->sync->tracks);
        }
    }
    FOR_MEMBERS(unit, member)
    {
        vip.nodes |= unit->has_preference ? 1ull << member->config->node : 0;
    }
    if ((vip.nodes & ~with) != 0) {
        note(import, IMPORT_WARNING, address->at, address->word, "%s has this instance without the address: here it moves with the others",
             import->draft.nodes[__builtin_ctzll(vip.nodes & ~with)].name);
    }
    if (group < 0) {
        vip.wish = *wish;
    }
    draft_add_vip(import, &vip);
}

struct range /* of holdings: those of one address */
{
    size_t first, n;
};

static int compare_ranges(const void *a, const void *b, void *of)
{
    const struct merge *merge = of;
    const struct holding *one = &merge->holdings[((const struct range *)a)->first], *other = &merge->holdings[((const struct range *)b)->first];

    return one->member != other->member ? (one->member < other->member ? -1 : 1) : one->address < other->address ? -1 : one->address > other->address;
}

/* The unit's addresses, in the order of the files. */
static struct range *unit_ranges(struct merge *merge, size_t unit, size_t *ret_n)
{
    struct range *ranges = NULL;

    *ret_n = 0;
    for (size_t i = 0, n; i < merge->n_holdings; i += n) {
        for (n = 1; i + n < merge->n_holdings && same_address(&merge->holdings[i], &merge->holdings[i + n]);) {
            n++;
        }
        if (merge->members[merge->holdings[i].member].unit == unit) {
            APPEND(merge->import, ranges, *ret_n, (struct range){i, n});
        }
    }
    if (ranges != NULL) {
        qsort_r(ranges, *ret_n, sizeof *ranges, compare_ranges, merge);
    }
    return ranges;
}

/* ------------------------------------------------------------------ routes */

/* Whether the VIP can have the route or rule besides its others. */
static bool has_room(struct import *import, const struct draft_vip *vip, const struct draft_paths *paths, const char *text, bool is_rule)
{
    for (size_t i = 0; i < paths->n; i++) {
        text = IMPORT_PRINT(import, "%s,%s", paths->of[i], text);
    }
    return strlen(text) < (is_rule ? RULES_SIZE : ROUTES_SIZE) && (is_rule ? vip_rules_are : vip_routes_are)(text, vip->address.addr.family);
}

/* virtual_routes and virtual_rules, in the words of `ip`, which VIPs take too: the first of the unit's VIPs gets them. */
static void add_routes(struct import *import, const struct ka_instance *instance, bool is_rule, bool is_first, struct draft_vip *vips, size_t n)
{
    const char *keyword = is_rule ? "virtual_rules" : "virtual_routes";
    const struct statement *block = statement_last(instance->block, keyword);

    for (const struct statement *line = block != NULL ? block->first : NULL; line != NULL; line = line->next) {
        struct text text = {.arena = &import->arena};
        bool is_done = false;

        for (int i = 0; i < line->n_words; i++) {
            if (text_lists("protocol proto no_track", line->words[i])) {
                i += line->words[i][0] == 'p';
            } else {
                text_print(&text, "%s%s", i == 0 ? "" : " ", streq(line->words[i], "gw") ? "via" : line->words[i]);
            }
        }
        for (size_t i = 0; i < n && !is_done; i++) {
            struct draft_paths *paths = is_rule ? &vips[i].rules : &vips[i].routes;

            is_done = has_word(paths->of, paths->n, text_get(&text)); /* another node says so, too */
            if (!is_done && is_first && has_room(import, &vips[i], paths, text_get(&text), is_rule)) {
                APPEND(import, paths->of, paths->n, text_get(&text));
                is_done = true;
            }
        }
        if (!is_done) {
            note(import, IMPORT_LOST, line->at, keyword, is_first ? "'%s' is none that a VIP has: `vipctl vip set --help` shows how they are written" : "'%s': a VIP has the same on all nodes, those of the first file", text_get(&text));
        }
    }
}

static void unit_routes(const struct unit *unit, struct draft_vip *vips, size_t n)
{
    FOR_MEMBERS(unit, member)
    {
        bool is_first = member->config == unit->members[unit->first].config;

        add_routes(unit->import, member->instance, false, is_first, vips, n);
        add_routes(unit->import, member->instance, true, is_first, vips, n);
    }
}

/* ------------------------------------------------------------------ the whole */

static void add_unit(struct merge *merge, size_t first)
{
    struct import *import = merge->import;
    struct draft *draft = &import->draft;
    const struct ka_instance *instance = merge->members[first].instance;
    struct unit unit = {.import = import, .members = merge->members, .n_members = merge->n_members, .first = first,
                        .name = instance->sync != NULL ? instance->sync->name : instance->name, .has_preference = draft->n_nodes > 1};
    size_t n, before = draft->n_vips;
    struct range *ranges = unit_ranges(merge, first, &n);
    struct draft_wish wish;
    int group = -1;

    unit_wish(&unit, &wish);
    if (n > 1) {
        if (draft->n_groups == GROUPS_MAX) {
            note(import, IMPORT_ERROR, instance->at, unit.name, "more than %d instances or sync groups with several addresses: a cluster has no room for them", GROUPS_MAX);
            return;
        }
        group = (int)draft->n_groups;
        APPEND(import, draft->groups, draft->n_groups, (struct draft_group){.name = NEW_NAME(import, groups, unit.name), .wish = wish, .at = instance->at});
    }
    for (size_t i = 0; i < n && !import->failed; i++) {
        add_vip(merge, &merge->holdings[ranges[i].first], ranges[i].n, &unit, group, &wish);
    }
    if (draft->n_vips > before) {
        struct draft_vip *vips = &draft->vips[before];

        unit_hooks(&unit, &vips->after_take, &vips->after_release);
        unit_routes(&unit, vips, draft->n_vips - before);
    }
}

/* The node of a file: named by the user (a=FILE), by router_id, or by the name of the file or its folder. */
static void read_source(struct merge *merge, const struct source *source)
{
    struct import *import = merge->import;
    const struct statement *root = keepalived_source(import, source);
    struct place at = {source->path, 0};

    if (import->failed) {
        return;
    }
    const char *name = source->node != NULL ? source->node : source_name(import, statement_word(global_last(root, "router_id"), 1), source->path);
    if (source_name_is_taken(import, name)) {
        note(import, IMPORT_ERROR, at, "", "two files are of node %s: each node has one, which includes its others", name);
        return;
    }
    struct ka_config config = {.node = draft_node(import, name, source->node != NULL, at)};
    if (config.node >= 0) {
        keepalived_config(import, root, &config);
        APPEND(import, merge->configs, merge->n_configs, config);
    }
}

void keepalived_read(struct import *import)
{
    struct merge merge = {.import = import};

    FOR_FIRST(source, import->sources, import->n_sources) {
        if (source->kind == SOURCE_KEEPALIVED) {
            import->draft.origin = "keepalived";
            read_source(&merge, source);
        }
    }
    if (import->failed) {
        return;
    }
    collect(&merge);
    join_by_address(&merge);
    join_by_name(&merge);
    for (size_t i = 0; i < merge.n_members && !import->failed; i++) {
        if (merge.members[i].unit == i) {
            add_unit(&merge, i);
        }
    }
    if (merge.n_configs > 0 && !import->failed) {
        source_names_tell(import);
        keepalived_settings(import, merge.configs, merge.n_configs);
        keepalived_services(import, merge.configs, merge.n_configs);
    }
}
