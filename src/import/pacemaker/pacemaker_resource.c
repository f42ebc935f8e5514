/* Reads the nodes, the cluster's options and the resources of a CIB, and reports what vipd does differently.
 */

#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "import/pacemaker/pacemaker.h"
#include "table/zone.h"

#define IPV4_BITS 32
#define ID_SCOPE "" /* scope of the ids in cib.element_positions */
#define PARAMETERS "instance_attributes"
#define META_ATTRIBUTES "meta_attributes"
#define CLUSTER_OPTIONS "cluster_property_set"

/* These parameters of an address resource need no note: the import converts them, or they concern only how
 * the resource agent does its work. */
#define HARMLESS_PARAMETERS                                                                                  \
    "ip ipv6addr nic cidr_netmask netmask broadcast arp_bg arp_sender ARP_BACKGROUND send_arp_opts "         \
    "flush_routes "                                                                                          \
    "run_arping nodad monitor_retries"
#define ANNOUNCEMENT_PARAMETERS "arp_interval arp_count arp_count_refresh ARP_INTERVAL_MS ARP_REPEAT"

/* ------------------------------------------------------------------ Parsing scores and booleans */

int cib_parse_score(const char *text)
{
    bool is_negative = text[0] == '-';
    long magnitude = SCORE_INFINITY;

    if (text[0] == '-' || text[0] == '+') {
        text++;
    }
    if (strncasecmp(text, "inf", strlen("inf")) != 0 && strcasecmp(text, "mandatory") != 0) {
        magnitude = strtol(text, NULL, 10);
    }
    if (magnitude < 0) {
        return 0;
    }
    magnitude = MIN(magnitude, SCORE_INFINITY);
    return (int)(is_negative ? -magnitude : magnitude);
}

bool cib_is_false(const char *text)
{
    static const char *const WORDS[] = {"false", "no", "n", "off", "0"};

    FOR_ALL(word, WORDS) {
        if (strcasecmp(text, *word) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_switched_on(const char *text)
{
    return text[0] != '\0' && !cib_is_false(text);
}

struct place cib_get_element_file_and_line(const struct cib *cib, const struct xml_element *element)
{
    return (struct place){cib->file, element->line};
}

/* ------------------------------------------------------------------ name-value pairs */

static const struct xml_element *find_indexed_element(const struct cib *cib, const char *scope,
                                                      const char *name)
{
    size_t position = name_index_find(&cib->element_positions, scope, name);

    return position != NAME_INDEX_NONE ? cib->elements[position] : NULL;
}

static void index_element(struct cib *cib, const char *scope, const char *name,
                          const struct xml_element *element)
{
    name_index_set(&cib->import->arena, &cib->element_positions, scope, name, cib->n_elements);
    APPEND(cib->import, cib->elements, cib->n_elements, element);
}

const struct xml_element *cib_find_element(const struct cib *cib, const char *id)
{
    return find_indexed_element(cib, ID_SCOPE, id);
}

/* Returns the element that `element` refers to by its id-ref, or else `element` itself. */
static const struct xml_element *resolve_reference(const struct cib *cib, const struct xml_element *element)
{
    const struct xml_element *target = cib_find_element(cib, xml_get_attribute(element, "id-ref"));

    return target != NULL ? target : element;
}

/* Returns the first element in a set of attributes. Before Pacemaker 1.0, another element enclosed them. */
static const struct xml_element *find_first_nvpair(const struct xml_element *set)
{
    for (const struct xml_element *child = set->first_child; child != NULL; child = child->next) {
        if (xml_has_tag(child, "attributes")) {
            return child->first_child;
        }
    }
    return set->first_child;
}

static bool attribute_set_has_rule(const struct xml_element *set)
{
    for (const struct xml_element *child = set->first_child; child != NULL; child = child->next) {
        if (xml_has_tag(child, "rule")) {
            return true;
        }
    }
    return false;
}

/* Indexes the pairs of a set under the set's owner. Of two pairs with one name, Pacemaker uses the one in the
 * set with the higher score, or else the first. A set that depends on a rule is skipped. */
static void index_attribute_set(struct cib *cib, const struct xml_element *set)
{
    const struct xml_element *definition = resolve_reference(cib, set);
    const char *scope = IMPORT_PRINT(cib->import, "%zu %s", set->parent->number, set->name);
    int score = cib_parse_score(xml_get_attribute(definition, "score"));

    if (attribute_set_has_rule(definition)) {
        return;
    }
    for (const struct xml_element *child = find_first_nvpair(definition); child != NULL;
         child = child->next) {
        const struct xml_element *pair = resolve_reference(cib, child);
        const char *name = xml_find_attribute(child, "name");

        if (name == NULL) {
            name = xml_get_attribute(pair, "name");
        }
        const struct xml_element *earlier = find_indexed_element(cib, scope, name);
        if (earlier == NULL || score > cib_parse_score(xml_get_attribute(earlier->parent, "score"))) {
            index_element(cib, scope, name, pair);
        }
    }
}

static void build_cib_element_index(struct cib *cib)
{
    const struct xml_element *root = cib->root;

    for (const struct xml_element *element = root; element != NULL;
         element = xml_next_element(root, element)) {
        const char *id = xml_get_attribute(element, "id");

        if (id[0] != '\0' &&
            word_list_contains("tag rule nvpair " PARAMETERS " " META_ATTRIBUTES, element->name)) {
            index_element(cib, ID_SCOPE, id, element);
        }
        if (xml_has_tag(element, "crm_config") || xml_has_tag(element, "rsc_defaults")) {
            index_element(cib, "section", element->name, element);
        }
    }
    for (const struct xml_element *element = xml_next_element(root, NULL); element != NULL;
         element = xml_next_element(root, element)) {
        if (word_list_contains(PARAMETERS " " META_ATTRIBUTES " " CLUSTER_OPTIONS, element->name)) {
            index_attribute_set(cib, element);
        }
    }
}

/* Returns the nvpair element that `owner` has in its sets with the tag `set_tag`, or NULL. `owner` may be
 * NULL. */
static const struct xml_element *find_nvpair(const struct cib *cib, const struct xml_element *owner,
                                             const char *set_tag, const char *name)
{
    if (owner == NULL) {
        return NULL;
    }
    return find_indexed_element(cib, FORMAT_TEMP("%zu %s", owner->number, set_tag), name);
}

static const char *get_nvpair_value(const struct xml_element *pair)
{
    return pair != NULL ? xml_get_attribute(pair, "value") : "";
}

static const struct xml_element *find_cluster_option(const struct cib *cib, const char *name)
{
    return find_nvpair(cib, find_indexed_element(cib, "section", "crm_config"), CLUSTER_OPTIONS, name);
}

struct cib_resource *cib_find_resource(const struct cib *cib, const char *id)
{
    size_t position = name_index_find(&cib->resource_positions, "", id);

    return position != NAME_INDEX_NONE ? &cib->resources[position] : NULL;
}

/* Returns the element of a resource's template, or NULL if the resource has none. */
static const struct xml_element *find_template(const struct cib *cib, const struct cib_resource *resource)
{
    const char *id = xml_find_attribute(resource->element, "template");
    const struct cib_resource *template = id != NULL ? cib_find_resource(cib, id) : NULL;

    return template != NULL ? template->element : NULL;
}

static const struct xml_element *find_resource_nvpair(const struct cib *cib,
                                                      const struct cib_resource *resource,
                                                      const char *set_tag, const char *name)
{
    const struct xml_element *pair = find_nvpair(cib, resource->element, set_tag, name);

    if (pair != NULL) {
        return pair;
    }
    return find_nvpair(cib, find_template(cib, resource), set_tag, name);
}

const char *cib_get_agent_type(const struct cib *cib, const struct cib_resource *resource)
{
    const struct xml_element *template = find_template(cib, resource);

    return xml_get_attribute(template != NULL ? template : resource->element, "type");
}

const char *cib_get_agent_class(const struct cib *cib, const struct cib_resource *resource)
{
    const struct xml_element *template = find_template(cib, resource);

    return xml_get_attribute(template != NULL ? template : resource->element, "class");
}

const char *cib_get_parameter(const struct cib *cib, const struct cib_resource *resource, const char *name)
{
    const struct xml_element *pair = find_resource_nvpair(cib, resource, PARAMETERS, name);

    if (pair == NULL && resource->parent != NAME_INDEX_NONE) {
        return cib_get_parameter(cib, &cib->resources[resource->parent], name);
    }
    return get_nvpair_value(pair);
}

const char *cib_get_meta_attribute(const struct cib *cib, const struct cib_resource *resource,
                                   const char *name)
{
    const struct xml_element *pair = find_resource_nvpair(cib, resource, META_ATTRIBUTES, name);

    if (pair == NULL && resource->parent != NAME_INDEX_NONE) {
        return cib_get_meta_attribute(cib, &cib->resources[resource->parent], name);
    }
    if (pair == NULL) {
        pair = find_nvpair(cib, find_indexed_element(cib, "section", "rsc_defaults"), META_ATTRIBUTES, name);
    }
    if (pair == NULL) {
        /* Before Pacemaker 2.0, defaults were cluster options, such as default-resource-stickiness. */
        pair = find_cluster_option(cib, FORMAT_TEMP("default-%s", name));
    }
    return get_nvpair_value(pair);
}

/* Reports the sets of attributes of `owner` that depend on a rule. `owner` may be NULL. */
static void report_attribute_sets_with_rules(const struct cib *cib, const struct xml_element *owner)
{
    if (owner == NULL) {
        return;
    }
    for (const struct xml_element *set = owner->first_child; set != NULL; set = set->next) {
        if (attribute_set_has_rule(resolve_reference(cib, set))) {
            import_add_note(cib->import, IMPORT_LOST, cib_get_element_file_and_line(cib, set), "rule",
                            "these attributes depend on a rule, but a VIP's settings are the same on all "
                            "nodes and at all times");
        }
    }
}

/* Returns the `on-fail` that an operation or a name-value pair sets, or "" if the element sets none. */
static const char *get_failure_policy(const struct xml_element *element)
{
    if (xml_has_tag(element, "nvpair")) {
        return word_list_contains("on-fail on_fail", xml_get_attribute(element, "name"))
                   ? get_nvpair_value(element)
                   : "";
    }
    const char *policy = xml_find_attribute(element, "on-fail");

    return policy != NULL ? policy : xml_get_attribute(element, "on_fail");
}

void cib_report_failure_policy(const struct cib *cib, const struct xml_element *owner)
{
    for (const struct xml_element *element = xml_next_element(owner, NULL); element != NULL;
         element = xml_next_element(owner, element)) {
        const char *policy = get_failure_policy(element);

        if (policy[0] != '\0' && !streq(policy, "restart")) {
            import_add_note(
                cib->import, IMPORT_LOST, cib_get_element_file_and_line(cib, element), "on-fail",
                "vipd has no equivalent of on-fail=%.20s. It restores an address that was deleted, and "
                "moves the VIP if its interface or its unit fails",
                policy);
        }
    }
}

/* ------------------------------------------------------------------ addresses */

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

static void report_unsupported_parameters(const struct cib *cib, const struct xml_element *owner)
{
    if (owner == NULL) {
        return;
    }
    report_attribute_sets_with_rules(cib, owner);
    cib_report_failure_policy(cib, owner);
    for (const struct xml_element *set = owner->first_child; set != NULL; set = set->next) {
        if (!xml_has_tag(set, PARAMETERS)) {
            continue;
        }
        for (const struct xml_element *pair = find_first_nvpair(set); pair != NULL; pair = pair->next) {
            const char *name = xml_get_attribute(pair, "name");
            const char *advice = "VIPs have no equivalent attribute";

            if (word_list_contains(HARMLESS_PARAMETERS, name) || !is_switched_on(get_nvpair_value(pair))) {
                continue;
            }
            if (streq(name, "iflabel")) {
                advice = "VIPs have no label. Programs must look up the address itself (`ip address show to "
                         "ADDRESS`)";
            } else if (word_list_contains(ANNOUNCEMENT_PARAMETERS, name)) {
                advice = "the gratuitous ARP settings apply to all VIPs. To change them, add `settings: "
                         "{announce: "
                         "{count: 5, interval: 200ms, refresh: 60s}}` with your values";
            } else if (streq(name, "lvs_support")) {
                advice = "vipd does not add the address to `lo` on the other nodes. A vipd service (`vipctl "
                         "service`) does not need it there";
            }
            import_add_note(cib->import, IMPORT_LOST, cib_get_element_file_and_line(cib, pair), name, "%s",
                            advice);
        }
    }
}

/* Returns the interface in the parameter `nic` of an address, or NULL if it names no valid one. */
static const char *read_address_interface(const struct cib *cib, const struct cib_resource *address)
{
    const char *nic = cib_get_parameter(cib, address, "nic");
    const char *dev = IMPORT_COPY(cib->import, nic, strcspn(nic, ":"));
    struct place at = cib_get_element_file_and_line(cib, address->element);

    if (nic[0] == '\0') {
        return NULL;
    }
    if (dev[0] == '\0' || strlen(dev) >= DEV_SIZE || streq(dev, "lo")) {
        import_add_note(
            cib->import, IMPORT_WARNING, at, address->name,
            "a VIP cannot be on '%.40s', so each node uses the interface whose subnet contains the address",
            nic);
        return NULL;
    }
    if (!streq(dev, nic)) {
        import_add_note(cib->import, IMPORT_LOST, at, address->name,
                        "VIPs cannot have a label such as %.40s, so the address is added to %s", nic, dev);
    }
    return dev;
}

/* Sets the prefix length of an address from its netmask parameter. */
static void read_address_netmask(const struct cib *cib, struct cib_resource *address, bool has_length)
{
    struct place at = cib_get_element_file_and_line(cib, address->element);
    const char *netmask = cib_get_parameter(cib, address, "cidr_netmask");
    struct prefix *prefix = &address->prefix;

    if (netmask[0] == '\0') {
        netmask = cib_get_parameter(cib, address, "netmask");
    }
    if (netmask[0] == '\0' && !has_length) {
        import_add_note(cib->import, IMPORT_WARNING, at, address->name,
                        "without cidr_netmask, Pacemaker uses the prefix length of the interface. The import "
                        "uses /%u; correct it in the document if necessary",
                        prefix->len);
    } else if (netmask[0] != '\0' && !parse_prefix_length(netmask, addr_bits(&prefix->addr), &prefix->len)) {
        import_add_note(cib->import, IMPORT_WARNING, at, address->name,
                        "'%s' is not a valid prefix length, so the import uses /%u", netmask, prefix->len);
    }
}

/* Reports the settings of a valid address with which Pacemaker behaves differently from vipd. */
static void report_address_differences(const struct cib *cib, const struct cib_resource *address)
{
    struct import *import = cib->import;
    struct place at = cib_get_element_file_and_line(cib, address->element);
    const char *broadcast = cib_get_parameter(cib, address, "broadcast");
    int threshold = cib_parse_score(cib_get_meta_attribute(cib, address, "migration-threshold"));

    if (cib_is_false(cib_get_meta_attribute(cib, address, "is-managed")) ||
        is_switched_on(cib_get_meta_attribute(cib, address, "maintenance"))) {
        import_add_note(
            import, IMPORT_WARNING, at, address->name,
            "this resource is currently unmanaged in Pacemaker, but vipd will place and move the VIP");
    }
    if (broadcast[0] != '\0' && !streq(broadcast, "+") &&
        !draft_is_default_broadcast(&address->prefix, broadcast)) {
        import_add_note(
            import, IMPORT_LOST, at, "broadcast",
            "vipd sets no broadcast address, so the kernel uses the last address of the subnet. If you "
            "need %.40s, set it on the host's own address",
            broadcast);
    }
    if (threshold > 0 && threshold < SCORE_INFINITY &&
        name_index_add(&import->arena, &import->seen, "note", "migration-threshold", 0)) {
        import_add_note(
            import, IMPORT_NOTE, at, "migration-threshold",
            "vipd does not count the failures of an address. It always restores an address that was "
            "deleted, and moves the VIP as soon as its interface goes down");
    }
}

/* Reads an IPaddr2, IPaddr or IPv6addr resource. Returns false, after a note, if it cannot become a VIP. */
static bool read_address_resource(const struct cib *cib, struct cib_resource *address)
{
    struct import *import = cib->import;
    struct place at = cib_get_element_file_and_line(cib, address->element);
    const char *ip = cib_get_parameter(cib, address, "ip");
    bool has_length;

    if (ip[0] == '\0') {
        ip = cib_get_parameter(cib, address, "ipv6addr");
    }
    report_unsupported_parameters(cib, address->element);
    report_unsupported_parameters(cib, find_template(cib, address));
    if (prefix_parse(ip, &address->prefix, &has_length) < 0) {
        import_add_note(import, IMPORT_LOST, at, address->name, "'%s' is not a valid address", ip);
        return false;
    }
    read_address_netmask(cib, address, has_length);
    address->dev = read_address_interface(cib, address);
    if (zone_is_valid_link_local_vip(&address->prefix) && address->dev != NULL) {
        address->prefix.addr = addr_with_zone(&address->prefix.addr, zone_of_interface(address->dev));
    } else if (!prefix_is_host(&address->prefix)) {
        import_add_note(import, IMPORT_LOST, at, address->name,
                        "%s cannot be a VIP: it is a network, broadcast, multicast or loopback address, or a "
                        "link-local address without `nic`",
                        ip);
        return false;
    }
    const char *scope = IMPORT_PRINT(import, "address in zone %u", addr_zone(&address->prefix.addr));
    if (!name_index_add(&import->arena, &import->seen, scope, ADDR_TEXT(&address->prefix.addr), 0)) {
        import_add_note(import, IMPORT_LOST, at, address->name,
                        "an earlier resource also has the address %s, and only that resource becomes a VIP",
                        ip);
        return false;
    }
    report_address_differences(cib, address);
    return true;
}

static void read_primitive(struct cib *cib, struct cib_resource *resource)
{
    const char *type = cib_get_agent_type(cib, resource);
    struct place at = cib_get_element_file_and_line(cib, resource->element);
    bool has_address_agent = word_list_contains("IPaddr2 IPaddr IPv6addr", type);

    if (!has_address_agent && !streq(type, "IPsrcaddr")) {
        return; /* cib_convert_services() handles all other resources. */
    }
    if (resource->is_multiple) {
        import_add_note(
            cib->import, IMPORT_LOST, at, resource->name,
            "an address that is active on several nodes at once (clusterip_hash) cannot be a VIP");
        return;
    }
    if (!has_address_agent || !read_address_resource(cib, resource)) {
        return;
    }
    resource->is_address = true;
    resource->has_address = true;
    if (resource->parent != NAME_INDEX_NONE) {
        cib->resources[resource->parent].has_address = true;
    }
}

/* ---------------------------------------------- Reading the resources, nodes and options of the whole CIB */

/* Adds the resources among the descendants of `container` to cib->resources. */
static void collect_resources(struct cib *cib, const struct xml_element *container, size_t parent)
{
    for (const struct xml_element *element = container->first_child; element != NULL;
         element = element->next) {
        if (!word_list_contains("primitive template group clone master bundle", element->name)) {
            collect_resources(cib, element, parent);
            continue;
        }
        size_t index = cib->n_resources;
        struct cib_resource resource = {
            .element = element,
            .name = xml_get_attribute(element, "id"),
            .parent = parent,
            .is_multiple = word_list_contains("clone master bundle", element->name) ||
                           (parent != NAME_INDEX_NONE && cib->resources[parent].is_multiple),
        };
        name_index_add(&cib->import->arena, &cib->resource_positions, "", resource.name, index);
        APPEND(cib->import, cib->resources, cib->n_resources, resource);
        collect_resources(cib, element, index);
        cib->resources[index].end = cib->n_resources;
    }
}

static void read_node(struct cib *cib, const struct xml_element *node)
{
    struct import *import = cib->import;
    const char *uname = xml_get_attribute(node, "uname");
    struct place at = cib_get_element_file_and_line(cib, node);

    if (uname[0] == '\0') {
        return;
    }
    const char *name = draft_sanitize_name(import, uname);
    cib->lists_nodes = true;
    draft_find_or_add_node(import, name, true, at);
    if (is_switched_on(get_nvpair_value(find_nvpair(cib, node, PARAMETERS, "standby")))) {
        import_add_note(import, IMPORT_WARNING, at, "standby",
                        "the document allows node %s to hold VIPs. To keep VIPs off it, run `vipctl drain "
                        "%s` before you apply the document",
                        name, name);
    }
    if (is_switched_on(get_nvpair_value(find_nvpair(cib, node, PARAMETERS, "maintenance")))) {
        import_add_note(import, IMPORT_WARNING, at, "maintenance",
                        "Pacemaker is currently not managing node %s, but vipd will move VIPs to and from it",
                        name);
    }
}

static void read_cluster_options(struct cib *cib)
{
    static const struct
    {
        const char *name;
        const char *harmless_values;
        const char *difference;
    } OPTIONS[] = {
        {"no-quorum-policy", "stop suicide fence demote",
         "a node without quorum always releases its exclusive VIPs. For the options with two nodes, see "
         "docs/start/two-machines.md"},
        {"maintenance-mode", "",
         "Pacemaker is currently not managing any resources, but vipd will place and move the VIPs"},
        {"stop-all-resources", "",
         "Pacemaker is currently not running any resources, but the VIPs are enabled"},
        {"placement-strategy", "default",
         "vipd does not consider node capacity. It balances the number of VIPs per node"},
        {"node-health-strategy", "none",
         "vipd does not read node health attributes. Add a check with `scope: node` instead"},
    };

    FOR_ALL(option, OPTIONS) {
        const struct xml_element *pair = find_cluster_option(cib, option->name);
        const char *value = get_nvpair_value(pair);

        if (is_switched_on(value) && !word_list_contains(option->harmless_values, value)) {
            import_add_note(cib->import, IMPORT_WARNING, cib_get_element_file_and_line(cib, pair),
                            option->name, "%s", option->difference);
        }
    }
    cib->is_opt_in = cib_is_false(get_nvpair_value(find_cluster_option(cib, "symmetric-cluster")));
    report_attribute_sets_with_rules(cib, find_indexed_element(cib, "section", "crm_config"));
    report_attribute_sets_with_rules(cib, find_indexed_element(cib, "section", "rsc_defaults"));
}

void cib_read_resources(struct cib *cib)
{
    /* The file may consist of a single resource, so the search begins above the root. */
    const struct xml_element document = {.first_child = (struct xml_element *)cib->root};

    build_cib_element_index(cib);
    collect_resources(cib, &document, NAME_INDEX_NONE);
    read_cluster_options(cib);
    for (const struct xml_element *element = cib->root; element != NULL;
         element = xml_next_element(cib->root, element)) {
        if (xml_has_tag(element, "node") && xml_has_tag(element->parent, "nodes")) {
            read_node(cib, element);
        } else if (string_has_prefix(element->name, "rsc_") && xml_has_tag(element->parent, "constraints")) {
            APPEND(cib->import, cib->constraints, cib->n_constraints, element);
        } else if (xml_has_tag(element, "op_defaults")) {
            cib_report_failure_policy(cib, element);
        } else if (xml_has_tag(element, "alert")) {
            import_add_note(cib->import, IMPORT_LOST, cib_get_element_file_and_line(cib, element), "alert",
                            "vipd does not run alert agents. For mail or a webhook, run `vipctl notify add`");
        }
    }
    for (size_t i = 0; i < cib->n_resources; i++) {
        struct cib_resource *resource = &cib->resources[i];

        if (xml_has_tag(resource->element, "primitive")) {
            read_primitive(cib, resource);
        } else if (xml_has_tag(resource->element, "group")) {
            report_attribute_sets_with_rules(cib, resource->element);
        }
    }
}
