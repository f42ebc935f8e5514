/* Converts Pacemaker's configuration to the draft; see pacemaker.h.
 *
 * Each IP address resource becomes a VIP, and the addresses of one failover unit become a group of VIPs.
 * Location scores become preferences, and the resource-stickiness decides on `failback`. */

#include "import/pacemaker/pacemaker.h"

#include <string.h>

/* What the resources of one failover unit have in common. */
struct cib_unit
{
    size_t *addresses; /* indexes in cib.resources */
    size_t n_addresses;
    int stickiness;                     /* sum of the resource-stickiness of all primitives */
    const struct cib_resource *stopped; /* first primitive whose target-role is Stopped, or NULL */
};

static bool is_resource_stopped(const struct cib *cib, const struct cib_resource *resource)
{
    return strcasecmp(cib_get_meta_attribute(cib, resource, "target-role"), "Stopped") == 0;
}

/* Returns an array that has each failover unit at the index of the resource that identifies it. */
static struct cib_unit *collect_failover_units(struct cib *cib)
{
    struct cib_unit *units = arena_alloc(&cib->import->arena, cib->n_resources * sizeof *units);

    for (size_t i = 0; i < cib->n_resources; i++) {
        const struct cib_resource *resource = &cib->resources[i];
        struct cib_unit *unit = &units[disjoint_sets_find(&cib->units, i)];

        if (!xml_has_tag(resource->element, "primitive") || resource->is_multiple) {
            continue;
        }
        int stickiness = cib_parse_score(cib_get_meta_attribute(cib, resource, "resource-stickiness"));
        unit->stickiness = MIN(unit->stickiness + MAX(stickiness, 0), SCORE_INFINITY);
        if (unit->stopped == NULL && is_resource_stopped(cib, resource)) {
            unit->stopped = resource;
        }
        if (resource->is_address) {
            APPEND(cib->import, unit->addresses, unit->n_addresses, i);
        }
    }
    return units;
}

/* ------------------------------------------------------------------ preferences */

/* Returns the nodes on which Pacemaker may run a failover unit. Any negative sum of scores excludes a node.
 */
static uint64_t compute_allowed_nodes(const struct cib *cib, const struct location_scores *scores,
                                      uint64_t all_nodes)
{
    uint64_t allowed = all_nodes & ~scores->banned_nodes;

    FOR_BITS(node, all_nodes) {
        if (scores->by_node[node] < 0) {
            allowed &= ~(1ull << node);
        }
    }
    return cib->is_opt_in ? allowed & scores->enabled_nodes : allowed;
}

/* Converts the location scores of the allowed nodes to preferences. Scores that are too large are reduced in
 * a way that keeps their order. */
static void convert_scores_to_preferences(const struct location_scores *scores, uint64_t nodes,
                                          struct draft_placement *placement)
{
    FOR_BITS(node, nodes) {
        int limit = UINT16_MAX;

        FOR_BITS(other, nodes) {
            if (scores->by_node[other] > scores->by_node[node]) {
                limit--;
            }
        }
        placement->prefer[node] = (uint32_t)MIN(scores->by_node[node], limit);
    }
}

/* Returns the value of `failback`. Pacemaker moves a unit to a node whose score exceeds that of the current
 * node by more than the stickiness. */
static int64_t choose_failback(struct import *import, const struct location_scores *scores, uint64_t nodes,
                               int stickiness, struct place at)
{
    bool any_returns = false;
    bool any_stays = false;

    FOR_BITS(current, nodes) {
        FOR_BITS(better, nodes) {
            int kept_score = MIN(scores->by_node[current] + stickiness, SCORE_INFINITY);

            if (stickiness == SCORE_INFINITY) {
                kept_score = SCORE_INFINITY;
            }
            if (scores->by_node[better] > kept_score) {
                any_returns = true;
            } else if (scores->by_node[better] > scores->by_node[current]) {
                any_stays = true;
            }
        }
    }
    if (any_returns && any_stays) {
        import_add_note(import, IMPORT_WARNING, at, "resource-stickiness",
                        "a stickiness of %d prevents only some moves to a node with a higher score, but with "
                        "`failback: auto` the VIP always moves to such a node",
                        stickiness);
    }
    if (any_returns) {
        return DRAFT_FAILBACK_AT_ONCE;
    }
    return any_stays ? DRAFT_FAILBACK_NEVER : DRAFT_FAILBACK_UNSET;
}

/* ------------------------------------------------------------------ VIPs */

/* Adds a VIP group for a failover unit that has several addresses. The group is named after the unit's first
 * resource group, or else after its first address. Returns the group's index, or DRAFT_NO_GROUP. */
static int add_vip_group_for_failover_unit(struct cib *cib, const struct cib_unit *unit,
                                           const struct draft_placement *placement)
{
    struct import *import = cib->import;
    struct draft *draft = &import->draft;
    const struct cib_resource *named = &cib->resources[unit->addresses[0]];

    if (unit->n_addresses == 1) {
        return DRAFT_NO_GROUP;
    }
    FOR_FIRST(address, unit->addresses, unit->n_addresses) {
        if (cib->resources[*address].parent != NAME_INDEX_NONE) {
            named = &cib->resources[cib->resources[*address].parent];
            break;
        }
    }
    struct place at = cib_get_element_file_and_line(cib, named->element);
    if (draft->n_groups == GROUPS_IN_USE_MAX) {
        import_add_note(import, IMPORT_LOST, at, named->name,
                        "a cluster can have at most %d groups, so these VIPs move separately",
                        GROUPS_IN_USE_MAX);
        return DRAFT_NO_GROUP;
    }
    struct draft_group group = {
        .name = UNIQUE_NAME(import, groups, named->name), .wish = *placement, .at = at};
    APPEND(import, draft->groups, draft->n_groups, group);
    return (int)draft->n_groups - 1;
}

static void add_vips_for_failover_unit(struct cib *cib, const struct cib_unit *unit,
                                       const struct location_scores *scores)
{
    struct import *import = cib->import;
    int n_nodes = import->draft.n_nodes;
    uint64_t all_nodes = n_nodes == 64 ? UINT64_MAX : (1ull << n_nodes) - 1;
    uint64_t nodes = compute_allowed_nodes(cib, scores, all_nodes);
    bool runs_nowhere = nodes == 0 && (cib->lists_nodes || cib->is_opt_in);
    /* The file may not list all nodes. The last node slot then stands for the unlisted ones, and gets a score
     * only from rules that apply to nodes in general. */
    uint64_t compared_nodes = cib->lists_nodes && n_nodes > 1 ? nodes : nodes | 1ull << (NODES_MAX - 1);
    struct place unit_at = cib_get_element_file_and_line(cib, cib->resources[unit->addresses[0]].element);
    struct draft_placement placement = {
        .failback_ms = choose_failback(import, scores, compared_nodes, unit->stickiness, unit_at)};

    if (!cib->lists_nodes && nodes != all_nodes && !cib->is_opt_in) {
        import_add_note(import, IMPORT_WARNING, unit_at, "nodes",
                        "the file does not list the cluster's nodes. List the nodes that are not banned in "
                        "the VIP's `nodes`");
    }
    if (unit->stickiness == 0 && placement.failback_ms == DRAFT_FAILBACK_UNSET &&
        __builtin_popcountll(compared_nodes) > 1) {
        cib->n_unsticky_units++;
        if (cib->n_unsticky_units == 2) {
            import_add_note(
                import, IMPORT_NOTE, unit_at, "resource-stickiness",
                "without stickiness, Pacemaker may redistribute the addresses when a node returns, but vipd "
                "leaves them where they are. To redistribute them, run `vipctl settings set rebalance=auto`");
        }
    }
    convert_scores_to_preferences(scores, nodes, &placement);
    int group = add_vip_group_for_failover_unit(cib, unit, &placement);

    for (size_t i = 0; i < unit->n_addresses && !import->failed; i++) {
        struct cib_resource *address = &cib->resources[unit->addresses[i]];
        struct draft_vip vip = {
            .name = draft_make_vip_name(import, address->name),
            .address = address->prefix,
            .dev = address->dev,
            .group = group,
            .nodes = nodes != all_nodes ? nodes : 0,
            .wish = placement,
            .is_disabled = runs_nowhere || is_resource_stopped(cib, address),
            .at = cib_get_element_file_and_line(cib, address->element),
        };

        if (runs_nowhere) {
            import_add_note(import, IMPORT_WARNING, vip.at, address->name,
                            "the imported constraints do not allow this address on any node, so the VIP has "
                            "`enabled: false`");
        } else if (!vip.is_disabled && unit->stopped != NULL) {
            import_add_note(import, IMPORT_WARNING, vip.at, address->name,
                            "this address runs together with %s, which is stopped. If the address depends on "
                            "it, Pacemaker does not "
                            "start the address, but the VIP is enabled",
                            unit->stopped->name);
        }
        address->vip = import->draft.n_vips;
        draft_add_vip(import, &vip);
    }
}

/* Warns if the VIP will be the source address of other routes than those that the resource changes. */
static void report_source_differences(struct cib *cib, const struct cib_resource *resource,
                                      const struct draft_vip *vip)
{
    struct place at = cib_get_element_file_and_line(cib, resource->element);
    const char *destination = cib_get_parameter(cib, resource, "destination");

    if (vip->address.len == addr_bits(&vip->address.addr)) {
        import_add_note(cib->import, IMPORT_WARNING, at, resource->name,
                        "the VIP's subnet is unknown, so the VIP is the source address only for the default "
                        "route. Give the VIP the prefix length of its subnet");
    }
    if ((destination[0] != '\0' && !streq(destination, "0.0.0.0/0")) ||
        cib_get_parameter(cib, resource, "table")[0] != '\0') {
        import_add_note(cib->import, IMPORT_WARNING, at, resource->name,
                        "`destination` and `table` are not converted, so the VIP is the source address for "
                        "the default route. To choose other routes, list them in the VIP's `route`");
    }
}

/* An IPsrcaddr resource makes a VIP the source address of the node's default route and of its subnet's route.
 */
static void read_ipsrcaddr_resource(struct cib *cib, const struct cib_resource *resource)
{
    const char *ip = cib_get_parameter(cib, resource, "ipaddress");
    struct draft_vip *vip = NULL;
    struct prefix prefix;

    if (prefix_parse(ip, &prefix, NULL) == 0) {
        vip = draft_find_vip(&cib->import->draft, &prefix.addr);
    }
    if (vip == NULL) {
        import_add_note(cib->import, IMPORT_LOST, cib_get_element_file_and_line(cib, resource->element),
                        resource->name, "'%s' is not a valid address for an IPaddr2 resource", ip);
        return;
    }
    vip->is_source = !is_resource_stopped(cib, resource);
    if (vip->is_source) {
        report_source_differences(cib, resource, vip);
    }
}

static void convert_cib_to_draft(struct cib *cib)
{
    struct import *import = cib->import;

    cib_read_resources(cib);
    cib_read_placement_constraints(cib);

    const struct cib_unit *units = collect_failover_units(cib);
    for (size_t i = 0; i < cib->n_resources && !import->failed; i++) {
        size_t first = disjoint_sets_find(&cib->units, i);

        if (units[first].n_addresses > 0 && units[first].addresses[0] == i) {
            add_vips_for_failover_unit(cib, &units[first], cib->resources[first].scores);
        }
    }
    if (import->failed) {
        return;
    }
    cib_convert_services(cib);
    cib_read_negative_colocations(cib);
    FOR_FIRST(resource, cib->resources, cib->n_resources) {
        if (xml_has_tag(resource->element, "primitive") && !resource->is_multiple &&
            streq(cib_get_agent_type(cib, resource), "IPsrcaddr")) {
            read_ipsrcaddr_resource(cib, resource);
        }
    }
}

void pacemaker_read_sources(struct import *import)
{
    struct cib cib = {.import = import};

    for (size_t i = 0; i < import->n_sources && !import->failed; i++) {
        const struct import_source *source = &import->sources[i];

        if (source->kind != SOURCE_CIB && source->kind != SOURCE_PCS && source->kind != SOURCE_CRM) {
            continue;
        }
        if (cib.file != NULL) {
            import_add_note(import, IMPORT_ERROR, (struct place){source->path, 0}, "",
                            "give only one Pacemaker file, because a single file contains the whole "
                            "cluster's configuration");
            return;
        }
        cib.file = source->path;
        if (source->kind == SOURCE_PCS) {
            cib.root = pcs_parse_source(import, source);
        } else if (source->kind == SOURCE_CRM) {
            cib.root = crm_parse_source(import, source);
        } else {
            cib.root = xml_parse_source(import, source);
        }
        import->draft.origin = "Pacemaker";
        if (cib.root != NULL) {
            convert_cib_to_draft(&cib);
        }
    }
}
