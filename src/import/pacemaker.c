/* Reads Pacemaker's configuration, the CIB, in the XML form that `cibadmin --query` prints.
 *
 * Each IP address resource becomes a VIP. Addresses that are in one resource group, or are colocated with a
 * positive score, form a failover unit and become a group of VIPs. A negative colocation score becomes
 * `apart-from`, and location scores become preferences. */

#include <stdlib.h>
#include <string.h>

#include "import/xml.h"
#include "table/zone.h"

#define SCORE_INFINITY 1000000 /* Pacemaker's value for the score INFINITY */
#define CIB_ADDRESSES_MAX 1024
#define IPV4_BITS 32

/* An IPaddr2, IPaddr or IPv6addr resource. */
struct cib_address
{
    const struct xml_element *element;
    const char *name;
    const struct xml_element *group; /* resource group that contains the resource, or NULL */
    struct prefix prefix;
    size_t unit; /* index of the first address that moves together with this one */
    size_t vip;  /* index of the address's VIP in draft.vips */
};

struct cib
{
    struct import *import;
    const char *file;
    const struct xml_element *root;
    struct cib_address *addresses;
    size_t n_addresses;
    const struct xml_element **constraints;
    size_t n_constraints;
    bool is_opt_in; /* Resources run only on nodes that a location constraint enables
                       (symmetric-cluster=false). */
};

/* ------------------------------------------------------------------ elements */

/* Returns whether an XML element has this tag name. `element` may be NULL. */
static bool element_has_tag(const struct xml_element *element, const char *tag)
{
    return element != NULL && streq(element->name, tag);
}

/* Returns the value of an XML attribute, or "" if the element does not have it. */
static const char *get_attribute_or_empty(const struct xml_element *element, const char *name)
{
    const char *value = xml_find_attribute(element, name);

    return value != NULL ? value : "";
}

static const struct xml_element *find_element_by_tag(const struct cib *cib, const char *tag)
{
    const struct xml_element *element = cib->root;

    while (element != NULL && !element_has_tag(element, tag)) {
        element = xml_next_element(cib->root, element);
    }
    return element;
}

/*
 * Looks up a name-value pair (an nvpair element) in those children of `element` that have the tag `set_tag`.
 * Returns the value. Returns NULL if `element` is NULL, if there is no such pair, or if a Pacemaker rule
 * limits the pair to some nodes.
 */
static const char *find_nvpair_value(const struct xml_element *element, const char *set_tag, const char *name)
{
    if (element == NULL) {
        return NULL;
    }
    for (const struct xml_element *set = element->first_child; set != NULL; set = set->next) {
        if (!element_has_tag(set, set_tag)) {
            continue;
        }
        for (const struct xml_element *pair = set->first_child; pair != NULL; pair = pair->next) {
            if (element_has_tag(pair, "rule")) {
                break;
            }
            if (streq(get_attribute_or_empty(pair, "name"), name)) {
                return get_attribute_or_empty(pair, "value");
            }
        }
    }
    return NULL;
}

/* Returns the template that a resource refers to, or NULL if there is none. */
static const struct xml_element *find_resource_template(const struct cib *cib,
                                                        const struct xml_element *resource)
{
    const char *id = xml_find_attribute(resource, "template");

    if (id == NULL) {
        return NULL;
    }
    for (const struct xml_element *element = cib->root; element != NULL;
         element = xml_next_element(cib->root, element)) {
        if (element_has_tag(element, "template") && streq(get_attribute_or_empty(element, "id"), id)) {
            return element;
        }
    }
    return NULL;
}

/* Looks up a name-value pair in a resource, and then in its template. Returns the value, or NULL. */
static const char *find_resource_value(const struct cib *cib, const struct xml_element *resource,
                                       const char *set_tag, const char *name)
{
    const char *value = find_nvpair_value(resource, set_tag, name);

    if (value != NULL) {
        return value;
    }
    return find_nvpair_value(find_resource_template(cib, resource), set_tag, name);
}

static const char *find_instance_attribute(const struct cib *cib, const struct xml_element *resource,
                                           const char *name)
{
    return find_resource_value(cib, resource, "instance_attributes", name);
}

/* Returns a meta attribute that a resource has itself or inherits from its group, its clone or rsc_defaults.
 * Returns "" if the attribute is not set. */
static const char *get_meta_attribute(const struct cib *cib, const struct xml_element *resource,
                                      const char *name)
{
    for (const struct xml_element *element = resource; element != NULL; element = element->parent) {
        const char *value = find_resource_value(cib, element, "meta_attributes", name);

        if (value != NULL) {
            return value;
        }
    }
    const char *default_value =
        find_nvpair_value(find_element_by_tag(cib, "rsc_defaults"), "meta_attributes", name);
    return default_value != NULL ? default_value : "";
}

/* Parses a Pacemaker score such as "50", "INFINITY" or "-INFINITY". Returns 0 for an invalid score. */
static int parse_score(const char *text)
{
    bool is_negative = text[0] == '-';
    long magnitude = SCORE_INFINITY;

    if (text[0] == '-' || text[0] == '+') {
        text++;
    }
    if (strcasecmp(text, "INFINITY") != 0) {
        magnitude = strtol(text, NULL, 10);
    }
    if (magnitude < 0) {
        return 0;
    }
    if (magnitude > SCORE_INFINITY) {
        magnitude = SCORE_INFINITY;
    }
    return (int)(is_negative ? -magnitude : magnitude);
}

static struct place get_element_file_and_line(const struct cib *cib, const struct xml_element *element)
{
    return (struct place){cib->file, element->line};
}

/* ------------------------------------------------------------------ resources */

/* Parses a prefix length of at most `max_bits`, or a netmask such as 255.255.255.0.
 * Returns false if the text is neither. */
static bool parse_prefix_length(const char *text, uint8_t max_bits, uint8_t *ret_len)
{
    char *end;
    unsigned long len = strtoul(text, &end, 10);
    bool is_number = end != text && *end == '\0';
    struct addr mask;

    if (is_number && len <= max_bits) {
        *ret_len = (uint8_t)len;
        return true;
    }
    if (addr_parse(text, &mask) != 0 || mask.family != 4) {
        return false;
    }
    for (len = 0; len < IPV4_BITS; len++) {
        if (!has_bit(mask.bytes[len / 8], (int)(7 - len % 8))) {
            break;
        }
    }
    *ret_len = (uint8_t)len;
    return true;
}

/* Returns the parameter `nic` of an address resource, or NULL if it is missing, empty or too long. */
static const char *find_resource_interface(const struct cib *cib, const struct xml_element *resource)
{
    const char *nic = find_instance_attribute(cib, resource, "nic");

    if (nic == NULL || nic[0] == '\0') {
        return NULL;
    }
    if (strlen(nic) >= DEV_SIZE) {
        return NULL;
    }
    return nic;
}

static void read_address_resource(struct cib *cib, const struct xml_element *resource,
                                  const struct xml_element *group)
{
    struct import *import = cib->import;
    struct cib_address address = {.element = resource,
                                  .name = get_attribute_or_empty(resource, "id"),
                                  .group = group,
                                  .unit = cib->n_addresses};
    struct place at = get_element_file_and_line(cib, resource);
    const char *ip = find_instance_attribute(cib, resource, "ip");

    if (ip == NULL) {
        ip = find_instance_attribute(cib, resource, "ipv6addr");
    }
    if (ip == NULL || prefix_parse(ip, &address.prefix, NULL) < 0) {
        import_add_note(import, IMPORT_LOST, at, address.name, "'%s' is no address", ip != NULL ? ip : "");
        return;
    }
    const char *netmask = find_instance_attribute(cib, resource, "cidr_netmask");
    if (netmask != NULL &&
        !parse_prefix_length(netmask, addr_bits(&address.prefix.addr), &address.prefix.len)) {
        import_add_note(import, IMPORT_WARNING, at, address.name,
                        "'%s' is no length of a subnet: /%u is taken", netmask, address.prefix.len);
    }
    const char *nic = find_resource_interface(cib, resource);
    if (zone_is_valid_link_local_vip(&address.prefix) && nic != NULL) {
        address.prefix.addr = addr_with_zone(&address.prefix.addr, zone_of_interface(nic));
    } else if (!prefix_is_host(&address.prefix)) {
        import_add_note(import, IMPORT_LOST, at, address.name,
                        "%s cannot be a VIP: it is a network, broadcast, multicast or loopback address, or a "
                        "link-local one without `nic`",
                        ip);
        return;
    }
    if (cib->n_addresses == CIB_ADDRESSES_MAX) {
        import_add_note(import, IMPORT_ERROR, at, "",
                        "more than %d addresses of Pacemaker: import it in parts", CIB_ADDRESSES_MAX);
        return;
    }
    APPEND(import, cib->addresses, cib->n_addresses, address);
}

static void read_primitive_resource(struct cib *cib, const struct xml_element *resource)
{
    const struct xml_element *group = element_has_tag(resource->parent, "group") ? resource->parent : NULL;
    const struct xml_element *container = group != NULL ? group->parent : resource->parent;
    const struct xml_element *template = find_resource_template(cib, resource);
    const char *type = get_attribute_or_empty(template != NULL ? template : resource, "type");
    const char *name = get_attribute_or_empty(resource, "id");
    struct place at = get_element_file_and_line(cib, resource);
    bool is_address = word_list_contains("IPaddr2 IPaddr IPv6addr", type);

    if (!is_address && !streq(type, "IPsrcaddr")) {
        import_add_note(cib->import, IMPORT_LOST, at, name,
                        "%s:%s stays with Pacemaker, or systemd starts it on every node; a check that the "
                        "VIP requires takes it away where the service is not well",
                        get_attribute_or_empty(resource, "class"), type);
    } else if (element_has_tag(container, "clone")) {
        import_add_note(cib->import, IMPORT_LOST, at, name,
                        "an address that several nodes have at a time (clusterip_hash) cannot be a VIP");
    } else if (is_address) {
        read_address_resource(cib, resource, group);
    }
}

/* Adds the CIB's nodes to the draft, and collects its address resources and constraints in `cib`. */
static void collect_cib_elements(struct cib *cib)
{
    struct import *import = cib->import;

    for (const struct xml_element *element = cib->root; element != NULL;
         element = xml_next_element(cib->root, element)) {
        if (element_has_tag(element, "node") && element_has_tag(element->parent, "nodes")) {
            const char *name = get_attribute_or_empty(element, "uname");

            if (name[0] != '\0') {
                draft_find_or_add_node(import, draft_sanitize_name(import, name), true,
                                       get_element_file_and_line(cib, element));
            }
        } else if (element_has_tag(element, "primitive")) {
            read_primitive_resource(cib, element);
        } else if (string_has_prefix(element->name, "rsc_") &&
                   element_has_tag(element->parent, "constraints")) {
            APPEND(import, cib->constraints, cib->n_constraints, element);
        }
    }
    const char *symmetric = find_nvpair_value(find_element_by_tag(cib, "crm_config"), "cluster_property_set",
                                              "symmetric-cluster");
    cib->is_opt_in = symmetric != NULL && streq(symmetric, "false");
}

/* ------------------------------------------------------------------ colocation */

/*
 * Returns whether a resource id in a constraint is that of an IP address resource or of its resource group.
 */
static bool address_has_resource_id(const struct cib_address *address, const char *id)
{
    return streq(address->name, id) ||
           (address->group != NULL && streq(get_attribute_or_empty(address->group, "id"), id));
}

/*
 * Merges the failover units (sets of addresses that move together) of two addresses. Each unit is identified
 * by the index of its first address, so the merged unit gets the lower one.
 */
static void merge_failover_units(struct cib *cib, const struct cib_address *a, const struct cib_address *b)
{
    size_t kept = MIN(a->unit, b->unit);
    size_t dissolved = MAX(a->unit, b->unit);

    FOR_FIRST(address, cib->addresses, cib->n_addresses) {
        if (address->unit == dissolved) {
            address->unit = kept;
        }
    }
}

/* Returns the score of a colocation constraint, or 0 for a constraint of another kind. */
static int get_colocation_score(const struct xml_element *constraint)
{
    if (!element_has_tag(constraint, "rsc_colocation")) {
        return 0;
    }
    return parse_score(get_attribute_or_empty(constraint, "score"));
}

static bool colocation_names_both_addresses(const struct xml_element *constraint,
                                            const struct cib_address *address,
                                            const struct cib_address *other)
{
    return address_has_resource_id(address, get_attribute_or_empty(constraint, "rsc")) &&
           address_has_resource_id(other, get_attribute_or_empty(constraint, "with-rsc"));
}

/* Merges the failover units of the addresses that a constraint puts on the same node. */
static void apply_positive_colocation(struct cib *cib, const struct xml_element *constraint)
{
    if (get_colocation_score(constraint) <= 0) {
        return;
    }
    FOR_FIRST(address, cib->addresses, cib->n_addresses) {
        FOR_FIRST(other, cib->addresses, cib->n_addresses) {
            if (colocation_names_both_addresses(constraint, address, other)) {
                merge_failover_units(cib, address, other);
            }
        }
    }
}

/*
 * Sets the attribute `apart-from` for the addresses that a constraint puts on different nodes. Their VIPs
 * must already be in the draft.
 */
static void apply_negative_colocation(struct cib *cib, const struct xml_element *constraint)
{
    struct draft *draft = &cib->import->draft;

    if (get_colocation_score(constraint) >= 0) {
        return;
    }
    FOR_FIRST(address, cib->addresses, cib->n_addresses) {
        FOR_FIRST(other, cib->addresses, cib->n_addresses) {
            if (!colocation_names_both_addresses(constraint, address, other) ||
                address->unit == other->unit) {
                continue;
            }
            struct draft_vip *vip = &draft->vips[address->vip];
            if (vip->n_apart < APART_MAX) {
                vip->apart[vip->n_apart++] = draft->vips[other->vip].name;
            }
        }
    }
}

static void build_failover_units(struct cib *cib)
{
    for (size_t i = 0; i < cib->n_addresses; i++) {
        const struct cib_address *address = &cib->addresses[i];

        FOR_FIRST(earlier, cib->addresses, i) {
            if (address->group != NULL && address->group == earlier->group) {
                merge_failover_units(cib, address, earlier);
            }
        }
    }
    FOR_FIRST(constraint, cib->constraints, cib->n_constraints) {
        apply_positive_colocation(cib, *constraint);
    }
}

/* ------------------------------------------------------------------ preferences */

/* Returns `sum` plus the resource-stickiness of a primitive resource, limited to SCORE_INFINITY. */
static int add_resource_stickiness(const struct cib *cib, int sum, const struct xml_element *resource)
{
    if (element_has_tag(resource, "primitive")) {
        sum += parse_score(get_meta_attribute(cib, resource, "resource-stickiness"));
    }
    return MIN(sum, SCORE_INFINITY);
}

/* Returns the score that keeps a failover unit on its current node: the sum of the resource-stickiness of its
 * addresses and of all resources that are in a group with one of them. */
static int sum_unit_stickiness(const struct cib *cib, size_t unit)
{
    const struct xml_element *last_group = NULL;
    int sum = 0;

    FOR_FIRST(address, cib->addresses, cib->n_addresses) {
        if (address->unit != unit) {
            continue;
        }
        /* The addresses of a group are consecutive, so comparing with last_group counts each group once. */
        if (address->group == NULL) {
            sum = add_resource_stickiness(cib, sum, address->element);
        } else if (address->group != last_group) {
            for (const struct xml_element *child = address->group->first_child; child != NULL;
                 child = child->next) {
                sum = add_resource_stickiness(cib, sum, child);
            }
        }
        last_group = address->group;
    }
    return sum;
}

/* Returns the node that a location constraint names, directly or by the single rule "#uname eq NODE".
 * Returns NULL if the constraint has another form. */
static const char *find_location_node(const struct xml_element *location)
{
    if (xml_find_attribute(location, "rsc") == NULL) {
        return NULL;
    }
    const char *node = xml_find_attribute(location, "node");
    if (node != NULL) {
        return node;
    }
    const struct xml_element *rule = location->first_child;
    if (rule == NULL || rule->next != NULL) {
        return NULL;
    }
    const struct xml_element *expression = rule->first_child;
    if (expression == NULL || expression->next != NULL) {
        return NULL;
    }
    if (!streq(get_attribute_or_empty(expression, "attribute"), "#uname") ||
        !streq(get_attribute_or_empty(expression, "operation"), "eq")) {
        return NULL;
    }
    return xml_find_attribute(expression, "value");
}

/* Returns the score of a location constraint, which is in its rule if the constraint has no `node`. */
static int get_location_score(const struct xml_element *location)
{
    bool has_rule = xml_find_attribute(location, "node") == NULL && location->first_child != NULL;

    return parse_score(get_attribute_or_empty(has_rule ? location->first_child : location, "score"));
}

static bool unit_has_resource_id(const struct cib *cib, size_t unit, const char *id)
{
    FOR_FIRST(address, cib->addresses, cib->n_addresses) {
        if (address->unit == unit && address_has_resource_id(address, id)) {
            return true;
        }
    }
    return false;
}

/* The combined location constraints of one failover unit. */
struct location_scores
{
    int by_node[NODES_MAX];
    uint64_t banned_nodes;  /* nodes that have a constraint with the score -INFINITY */
    uint64_t enabled_nodes; /* nodes that have a constraint with a positive score */
};

/*
 * Adds up the scores of the location constraints of a failover unit, for each node. If a constraint names a
 * node that is not in the draft yet, the node is added.
 */
static struct location_scores sum_location_scores(const struct cib *cib, size_t unit)
{
    struct import *import = cib->import;
    struct location_scores scores = {0};

    for (size_t i = 0; i < cib->n_constraints; i++) {
        const struct xml_element *location = cib->constraints[i];

        if (!element_has_tag(location, "rsc_location")) {
            continue;
        }
        const char *name = find_location_node(location);
        if (name == NULL || !unit_has_resource_id(cib, unit, get_attribute_or_empty(location, "rsc"))) {
            continue;
        }
        int node = draft_find_or_add_node(import, draft_sanitize_name(import, name), true,
                                          get_element_file_and_line(cib, location));
        if (node == DRAFT_NO_NODE) {
            continue;
        }
        int score = get_location_score(location);
        scores.by_node[node] += score;
        if (score <= -SCORE_INFINITY) {
            scores.banned_nodes |= 1ull << node;
        }
        if (score > 0) {
            scores.enabled_nodes |= 1ull << node;
        }
    }
    return scores;
}

/*
 * Converts the location scores of a failover unit to node preferences, shifted so that none is negative, and
 * derives `failback` from the resource-stickiness. Returns the bit set of the nodes that may hold the unit's
 * VIPs, or 0 for all nodes.
 */
static uint64_t convert_location_scores(const struct cib *cib, size_t unit, struct draft_placement *placement)
{
    const struct draft *draft = &cib->import->draft;
    struct location_scores scores = sum_location_scores(cib, unit);
    uint64_t all_nodes = draft->n_nodes == 64 ? UINT64_MAX : (1ull << draft->n_nodes) - 1;
    int lowest = 0;
    int highest = 0;

    if (cib->is_opt_in) {
        scores.banned_nodes |= all_nodes & ~scores.enabled_nodes;
    }
    for (int node = 0; node < draft->n_nodes; node++) {
        if (!has_bit(scores.banned_nodes, node)) {
            lowest = MIN(scores.by_node[node], lowest);
        }
    }
    for (int node = 0; node < draft->n_nodes; node++) {
        int score = has_bit(scores.banned_nodes, node) ? 0 : scores.by_node[node] - lowest;

        placement->prefer[node] = (uint32_t)MIN(score, UINT16_MAX);
        highest = MAX(score, highest);
    }
    if (highest == 0) {
        placement->failback_ms = DRAFT_FAILBACK_UNSET;
    } else if (highest > sum_unit_stickiness(cib, unit)) {
        placement->failback_ms = DRAFT_FAILBACK_AT_ONCE;
    } else {
        placement->failback_ms = DRAFT_FAILBACK_NEVER;
    }
    return scores.banned_nodes != 0 ? all_nodes & ~scores.banned_nodes : 0;
}

/* ------------------------------------------------------------------ VIPs */

/* Adds a VIP group for a failover unit that has several addresses. The group is named after the unit's first
 * resource group, or else after its first address. Returns the group's index, or DRAFT_NO_GROUP. */
static int add_group_for_unit(struct cib *cib, size_t unit, const struct draft_placement *placement)
{
    struct import *import = cib->import;
    struct draft *draft = &import->draft;
    const struct cib_address *named = &cib->addresses[unit];
    size_t n_members = 0;

    FOR_FIRST(address, cib->addresses, cib->n_addresses) {
        if (address->unit != unit) {
            continue;
        }
        n_members++;
        if (named->group == NULL && address->group != NULL) {
            named = address;
        }
    }
    if (n_members <= 1) {
        return DRAFT_NO_GROUP;
    }
    if (draft->n_groups >= GROUPS_MAX) {
        return DRAFT_NO_GROUP;
    }
    const char *name = named->group != NULL ? get_attribute_or_empty(named->group, "id") : named->name;
    struct draft_group group = {
        .name = UNIQUE_NAME(import, groups, name),
        .wish = *placement,
        .at = get_element_file_and_line(cib, named->element),
    };
    APPEND(import, draft->groups, draft->n_groups, group);
    return (int)draft->n_groups - 1;
}

static void add_vips_for_unit(struct cib *cib, size_t unit)
{
    struct import *import = cib->import;
    struct draft_placement placement = {0};
    uint64_t nodes = convert_location_scores(cib, unit, &placement);
    int group = add_group_for_unit(cib, unit, &placement);

    for (size_t i = 0; i < cib->n_addresses && !import->failed; i++) {
        struct cib_address *address = &cib->addresses[i];

        if (address->unit != unit) {
            continue;
        }
        struct draft_vip vip = {
            .name = draft_make_vip_name(import, address->name),
            .address = address->prefix,
            .dev = find_resource_interface(cib, address->element),
            .group = group,
            .nodes = nodes,
            .is_disabled =
                strcasecmp(get_meta_attribute(cib, address->element, "target-role"), "Stopped") == 0,
            .at = get_element_file_and_line(cib, address->element),
        };
        if (group == DRAFT_NO_GROUP) {
            vip.wish = placement;
        }
        address->vip = import->draft.n_vips;
        draft_add_vip(import, &vip);
    }
}

/* ------------------------------------------------------------------ other constraints and resources */

static bool any_address_has_resource_id(const struct cib *cib, const char *id)
{
    FOR_FIRST(address, cib->addresses, cib->n_addresses) {
        if (address_has_resource_id(address, id)) {
            return true;
        }
    }
    return false;
}

/* Adds a note if a constraint cannot be converted: it uses rules, sets or patterns, or it makes an address
 * depend on a resource that is not an address. */
static void report_unsupported_constraint(const struct cib *cib, const struct xml_element *constraint)
{
    static const char UNSUPPORTED_FORM[] =
        "rules, sets and patterns are not read: give the VIPs that are meant a group, `prefer`, or a check "
        "(like `ping: gateway` in place of pingd)";
    struct place at = get_element_file_and_line(cib, constraint);

    if (element_has_tag(constraint, "rsc_location")) {
        if (find_location_node(constraint) == NULL) {
            import_add_note(cib->import, IMPORT_LOST, at, constraint->name, "%s", UNSUPPORTED_FORM);
        }
        return;
    }
    bool is_order = element_has_tag(constraint, "rsc_order");
    const char *dependent = get_attribute_or_empty(constraint, is_order ? "then" : "rsc");
    const char *dependency = get_attribute_or_empty(constraint, is_order ? "first" : "with-rsc");

    if (dependent[0] == '\0' || dependency[0] == '\0') {
        import_add_note(cib->import, IMPORT_LOST, at, constraint->name, "%s", UNSUPPORTED_FORM);
    } else if (any_address_has_resource_id(cib, dependent) && !any_address_has_resource_id(cib, dependency)) {
        import_add_note(cib->import, IMPORT_LOST, at, dependent,
                        "it depends on %s, which is no address: a check of that, in `require`, does the same",
                        dependency);
    }
}

/* An IPsrcaddr resource makes a VIP the source address of the node's packets, like `source: true` in vipd. */
static void read_ipsrcaddr_resource(struct cib *cib, const struct xml_element *resource)
{
    const char *ip = find_instance_attribute(cib, resource, "ipaddress");
    struct draft_vip *vip = NULL;
    struct prefix prefix;

    if (ip != NULL && prefix_parse(ip, &prefix, NULL) == 0) {
        vip = draft_find_vip(&cib->import->draft, &prefix.addr);
    }
    if (vip == NULL) {
        import_add_note(cib->import, IMPORT_LOST, get_element_file_and_line(cib, resource),
                        get_attribute_or_empty(resource, "id"), "%s is no address of an IPaddr2",
                        ip != NULL ? ip : "it");
        return;
    }
    vip->is_source = true;
}

static void convert_cib_to_draft(struct cib *cib)
{
    collect_cib_elements(cib);
    build_failover_units(cib);
    for (size_t i = 0; i < cib->n_addresses && !cib->import->failed; i++) {
        if (cib->addresses[i].unit == i) {
            add_vips_for_unit(cib, i);
        }
    }
    for (size_t i = 0; i < cib->n_constraints && !cib->import->failed; i++) {
        apply_negative_colocation(cib, cib->constraints[i]);
        report_unsupported_constraint(cib, cib->constraints[i]);
    }
    for (const struct xml_element *element = cib->root; element != NULL;
         element = xml_next_element(cib->root, element)) {
        if (element_has_tag(element, "primitive") &&
            streq(get_attribute_or_empty(element, "type"), "IPsrcaddr")) {
            read_ipsrcaddr_resource(cib, element);
        }
    }
}

void pacemaker_read_sources(struct import *import)
{
    struct cib cib = {.import = import};

    for (size_t i = 0; i < import->n_sources && !import->failed; i++) {
        const struct import_source *source = &import->sources[i];

        if (source->kind != SOURCE_CIB) {
            continue;
        }
        if (cib.file != NULL) {
            import_add_note(import, IMPORT_ERROR, (struct place){source->path, 0}, "",
                            "one file has the whole of Pacemaker's configuration: name one");
            return;
        }
        cib.file = source->path;
        cib.root = xml_parse_source(import, source);
        import->draft.origin = "Pacemaker";
        if (cib.root != NULL) {
            convert_cib_to_draft(&cib);
        }
    }
}
