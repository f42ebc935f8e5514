/* Pacemaker's configuration as `cibadmin --query` tells it: resources that are addresses become VIPs. Those of a group, and those that are colocated
 * for good, move together; what must not be on one node is apart; scores are preferences. */

#include "import/xml.h"
#include "table/zone.h"

#define SCORE_INFINITY 1000000
#define ADDRESSES_MAX 1024
#define NOT_A_VIP "%s cannot be a VIP: it is a network, broadcast, multicast or loopback address, or a link-local one without `nic`"

struct address /* a resource that is one */
{
    const struct xml_element *element;
    const char *name;
    const struct xml_element *group; /* or NULL */
    struct prefix prefix;
    size_t unit; /* the index of the first that it moves with */
    size_t vip;  /* of the draft */
};

struct cib
{
    struct import *import;
    const char *file;
    const struct xml_element *root;
    struct address *addresses;
    size_t n_addresses;
    const struct xml_element **constraints;
    size_t n_constraints;
    bool is_opt_in; /* a resource runs only where a location says so */
};

/* ------------------------------------------------------------------ elements */

static bool is(const struct xml_element *element, const char *name)
{
    return streq(element->name, name);
}

static const char *attribute(const struct xml_element *element, const char *name)
{
    const char *value = xml_attribute(element, name);

    return value != NULL ? value : "";
}

static const struct xml_element *find(const struct cib *cib, const char *name)
{
    const struct xml_element *at = cib->root;

    while (at != NULL && !is(at, name)) {
        at = xml_next(cib->root, at);
    }
    return at;
}

/* What stands in the element's own set of that name; NULL: nothing, or a rule gives it to some nodes only. */
static const char *own_setting(const struct xml_element *element, const char *set, const char *name)
{
    for (const struct xml_element *at = element != NULL ? element->first : NULL; at != NULL; at = at->next) {
        for (const struct xml_element *pair = is(at, set) ? at->first : NULL; pair != NULL && !is(pair, "rule"); pair = pair->next) {
            if (streq(attribute(pair, "name"), name)) {
                return attribute(pair, "value");
            }
        }
    }
    return NULL;
}

/* The template that a resource is made by, or NULL. */
static const struct xml_element *template_of(const struct cib *cib, const struct xml_element *element)
{
    const char *name = xml_attribute(element, "template");
    const struct xml_element *at = name != NULL ? cib->root : NULL;

    while (at != NULL && (!is(at, "template") || !streq(attribute(at, "id"), name))) {
        at = xml_next(cib->root, at);
    }
    return at;
}

/* An attribute of a resource, its own or its template's. */
static const char *setting(const struct cib *cib, const struct xml_element *element, const char *set, const char *name)
{
    const char *value = own_setting(element, set, name);

    return value != NULL ? value : own_setting(template_of(cib, element), set, name);
}

/* What a resource says itself, or has from its group, its clone or the defaults; or "". */
static const char *meta(const struct cib *cib, const struct xml_element *element, const char *name)
{
    const char *value = NULL;

    for (; element != NULL && value == NULL; element = element->parent) {
        value = setting(cib, element, "meta_attributes", name);
    }
    value = value != NULL ? value : own_setting(find(cib, "rsc_defaults"), "meta_attributes", name);
    return value != NULL ? value : "";
}

/* "INFINITY", "-INFINITY", "50" */
static int score_of(const char *text)
{
    bool is_negative = text[0] == '-';
    const char *size = text + (text[0] == '-' || text[0] == '+');
    long value = strcasecmp(size, "INFINITY") == 0 ? SCORE_INFINITY : strtol(size, NULL, 10);

    value = value < 0 ? 0 : MIN(value, SCORE_INFINITY);
    return (int)(is_negative ? -value : value);
}

static struct place place_of(const struct cib *cib, const struct xml_element *element)
{
    return (struct place){cib->file, element->line};
}

/* ------------------------------------------------------------------ resources */

/* A length, or a netmask like 255.255.255.0. */
static bool read_length(const char *text, uint8_t bits, uint8_t *ret)
{
    struct addr mask;
    char *end;
    unsigned long len = strtoul(text, &end, 10);

    if (end == text || *end != '\0' || len > bits) {
        if (addr_parse(text, &mask) != 0 || mask.family != 4) {
            return false;
        }
        for (len = 0; len < 32 && (mask.bytes[len / 8] >> (7 - len % 8) & 1) != 0;) {
            len++;
        }
    }
    *ret = (uint8_t)len;
    return true;
}

static void read_address(struct cib *cib, const struct xml_element *element, const struct xml_element *group)
{
    struct import *import = cib->import;
    struct address address = {.element = element, .name = attribute(element, "id"), .group = group, .unit = cib->n_addresses};
    const char *ip = setting(cib, element, "instance_attributes", "ip"), *length = setting(cib, element, "instance_attributes", "cidr_netmask");
    struct place at = place_of(cib, element);

    ip = ip != NULL ? ip : setting(cib, element, "instance_attributes", "ipv6addr");
    if (ip == NULL || prefix_parse(ip, &address.prefix, NULL) < 0) {
        note(import, IMPORT_LOST, at, address.name, "'%s' is no address", ip != NULL ? ip : "");
        return;
    }
    if (length != NULL && !read_length(length, addr_bits(&address.prefix.addr), &address.prefix.len)) {
        note(import, IMPORT_WARNING, at, address.name, "'%s' is no length of a subnet: /%u is taken", length, address.prefix.len);
    }
    const char *nic = setting(cib, element, "instance_attributes", "nic");
    bool is_link_local = zone_can_be_vip(&address.prefix) && nic != NULL && nic[0] != '\0' && strlen(nic) < DEV_SIZE;
    if (is_link_local) {
        address.prefix.addr = addr_with_zone(&address.prefix.addr, zone_of_interface(nic));
    }
    if (!is_link_local && !prefix_is_host(&address.prefix)) {
        note(import, IMPORT_LOST, at, address.name, NOT_A_VIP, ip);
    } else if (cib->n_addresses == ADDRESSES_MAX) {
        note(import, IMPORT_ERROR, at, "", "more than %d addresses of Pacemaker: import it in parts", ADDRESSES_MAX);
    } else {
        APPEND(import, cib->addresses, cib->n_addresses, address);
    }
}

static void read_resource(struct cib *cib, const struct xml_element *element)
{
    const struct xml_element *parent = element->parent, *group = parent != NULL && is(parent, "group") ? parent : NULL;
    const struct xml_element *template = template_of(cib, element);
    const char *type = attribute(template != NULL ? template : element, "type"), *name = attribute(element, "id");
    bool is_address = text_lists("IPaddr2 IPaddr IPv6addr", type), is_clone = group != NULL && group->parent != NULL ? is(group->parent, "clone") : parent != NULL && is(parent, "clone");

    if (!is_address && !streq(type, "IPsrcaddr")) {
        note(cib->import, IMPORT_LOST, place_of(cib, element), name,
             "%s:%s stays with Pacemaker, or systemd starts it on every node; a check that the VIP requires takes it away where the service is not well", attribute(element, "class"), type);
    } else if (is_clone) {
        note(cib->import, IMPORT_LOST, place_of(cib, element), name, "an address that several nodes have at a time (clusterip_hash) cannot be a VIP");
    } else if (is_address) {
        read_address(cib, element, group);
    }
}

static void collect(struct cib *cib)
{
    for (const struct xml_element *at = cib->root; at != NULL; at = xml_next(cib->root, at)) {
        if (is(at, "node") && at->parent != NULL && is(at->parent, "nodes") && attribute(at, "uname")[0] != '\0') {
            draft_node(cib->import, draft_name(cib->import, attribute(at, "uname")), true, place_of(cib, at));
        } else if (is(at, "primitive")) {
            read_resource(cib, at);
        } else if (strncmp(at->name, "rsc_", 4) == 0 && at->parent != NULL && is(at->parent, "constraints")) {
            APPEND(cib->import, cib->constraints, cib->n_constraints, at);
        }
    }
    const char *symmetric = own_setting(find(cib, "crm_config"), "cluster_property_set", "symmetric-cluster");
    cib->is_opt_in = symmetric != NULL && streq(symmetric, "false");
}

/* ------------------------------------------------------------------ what moves together */

/* Whether a constraint that speaks of `name` means the address: by its own name or its group's. */
static bool means(const struct address *address, const char *name)
{
    return streq(address->name, name) || (address->group != NULL && streq(attribute(address->group, "id"), name));
}

static void join(struct cib *cib, size_t a, size_t b)
{
    size_t from = cib->addresses[a].unit, to = cib->addresses[b].unit;

    FOR_FIRST(address, cib->addresses, cib->n_addresses) {
        if (address->unit == MAX(from, to)) {
            address->unit = MIN(from, to);
        }
    }
}

/* Joins the addresses that a constraint puts on one node; keeps apart, once there are VIPs, those that it forbids there. */
static void colocate(struct cib *cib, const struct xml_element *constraint, bool has_vips)
{
    int score = is(constraint, "rsc_colocation") ? score_of(attribute(constraint, "score")) : 0;

    for (size_t i = 0; i < cib->n_addresses && score != 0; i++) {
        for (size_t j = 0; j < cib->n_addresses; j++) {
            struct address *one = &cib->addresses[i], *other = &cib->addresses[j];

            if (!means(one, attribute(constraint, "rsc")) || !means(other, attribute(constraint, "with-rsc"))) {
                continue;
            }
            if (score > 0 && !has_vips) {
                join(cib, i, j);
            } else if (score < 0 && has_vips && one->unit != other->unit) {
                struct draft_vip *vip = &cib->import->draft.vips[one->vip];

                if (vip->n_apart < APART_MAX) {
                    vip->apart[vip->n_apart++] = cib->import->draft.vips[other->vip].name;
                }
            }
        }
    }
}

static void join_all(struct cib *cib)
{
    for (size_t i = 0; i < cib->n_addresses; i++) {
        for (size_t j = 0; j < i; j++) {
            if (cib->addresses[i].group != NULL && cib->addresses[i].group == cib->addresses[j].group) {
                join(cib, i, j);
            }
        }
    }
    FOR_FIRST(constraint, cib->constraints, cib->n_constraints) {
        colocate(cib, *constraint, false);
    }
}

/* ------------------------------------------------------------------ preferences */

/* What holds the addresses on their node: the sum of all resources that are in a group with one of them. */
static int stickiness_of(const struct cib *cib, size_t unit)
{
    const struct xml_element *last = NULL;
    int sum = 0;

    FOR_FIRST(address, cib->addresses, cib->n_addresses) {
        if (address->unit != unit || (address->group != NULL && address->group == last)) {
            continue; /* the addresses of a group follow each other */
        }
        last = address->group;
        for (const struct xml_element *at = last != NULL ? last->first : address->element; at != NULL; at = last != NULL ? at->next : NULL) {
            sum += is(at, "primitive") ? score_of(meta(cib, at, "resource-stickiness")) : 0;
            sum = MIN(sum, SCORE_INFINITY);
        }
    }
    return sum;
}

/* The node that a location is for, named or by the rule "#uname eq NODE"; NULL: it is for others. */
static const char *location_node(const struct xml_element *location, int *ret_score)
{
    const struct xml_element *rule = location->first, *expression = rule != NULL ? rule->first : NULL;
    const char *node = xml_attribute(location, "node");
    bool is_name = expression != NULL && rule->next == NULL && expression->next == NULL && streq(attribute(expression, "attribute"), "#uname") &&
                   streq(attribute(expression, "operation"), "eq");

    *ret_score = score_of(attribute(node != NULL ? location : rule != NULL ? rule : location, "score"));
    return xml_attribute(location, "rsc") == NULL ? NULL : node != NULL ? node : is_name ? xml_attribute(expression, "value") : NULL;
}

/* Scores of the nodes as preferences, the lowest of them 0; nodes with -INFINITY are left out of *ret_nodes. */
static void weigh(const struct cib *cib, size_t unit, struct draft_wish *wish, uint64_t *ret_nodes)
{
    const struct draft *draft = &cib->import->draft;
    int scores[NODES_MAX] = {0}, least = 0, most = 0;
    uint64_t barred = 0, named = 0;

    FOR_FIRST(constraint, cib->constraints, cib->n_constraints) {
        const struct xml_element *at = *constraint;
        int score;
        const char *name = is(at, "rsc_location") ? location_node(at, &score) : NULL;
        bool is_meant = false;

        for (size_t j = 0; j < cib->n_addresses && name != NULL; j++) {
            is_meant |= cib->addresses[j].unit == unit && means(&cib->addresses[j], attribute(at, "rsc"));
        }
        int node = is_meant ? draft_node(cib->import, draft_name(cib->import, name), true, place_of(cib, at)) : DRAFT_NO_NODE;
        if (node >= 0) {
            scores[node] += score;
            barred |= (uint64_t)(score <= -SCORE_INFINITY) << node;
            named |= (uint64_t)(score > 0) << node;
        }
    }
    uint64_t all = draft->n_nodes == 64 ? UINT64_MAX : (1ull << draft->n_nodes) - 1;
    barred |= cib->is_opt_in ? all & ~named : 0;
    for (int node = 0; node < draft->n_nodes; node++) {
        least = !has_bit(barred, node) && scores[node] < least ? scores[node] : least;
    }
    for (int node = 0; node < draft->n_nodes; node++) {
        int score = !has_bit(barred, node) ? scores[node] - least : 0;

        wish->prefer[node] = score > UINT16_MAX ? UINT16_MAX : (uint32_t)score;
        most = MAX(score, most);
    }
    *ret_nodes = barred != 0 ? all & ~barred : 0;
    wish->failback_ms = most == 0 ? DRAFT_FAILBACK_UNSAID : most > stickiness_of(cib, unit);
}

/* ------------------------------------------------------------------ VIPs */

static void add_unit(struct cib *cib, size_t unit)
{
    struct import *import = cib->import;
    struct draft *draft = &import->draft;
    const struct address *first = &cib->addresses[unit];
    struct draft_wish wish = {0};
    uint64_t nodes;
    size_t members = 0;
    int group = -1;

    weigh(cib, unit, &wish, &nodes);
    for (size_t i = 0; i < cib->n_addresses; i++) {
        members += cib->addresses[i].unit == unit;
        first = first->group == NULL && cib->addresses[i].unit == unit ? &cib->addresses[i] : first; /* one that is of a group has a name for all */
    }
    if (members > 1 && draft->n_groups < GROUPS_MAX) {
        const struct address *named = first->group != NULL ? first : &cib->addresses[unit];

        group = (int)draft->n_groups;
        APPEND(import, draft->groups, draft->n_groups,
               (struct draft_group){.name = NEW_NAME(import, groups, named->group != NULL ? attribute(named->group, "id") : named->name), .wish = wish, .at = place_of(cib, named->element)});
    }
    for (size_t i = 0; i < cib->n_addresses && !import->failed; i++) {
        struct address *address = &cib->addresses[i];

        if (address->unit != unit) {
            continue;
        }
        struct draft_vip vip = {.name = NEW_NAME(import, vips, address->name), .address = address->prefix, .group = group, .nodes = nodes,
                                .is_disabled = strcasecmp(meta(cib, address->element, "target-role"), "Stopped") == 0, .at = place_of(cib, address->element)};
        const char *nic = setting(cib, address->element, "instance_attributes", "nic");
        vip.dev = nic != NULL && nic[0] != '\0' && strlen(nic) < DEV_SIZE ? nic : NULL;
        if (group < 0) {
            vip.wish = wish;
        }
        address->vip = draft->n_vips;
        draft_add_vip(import, &vip);
    }
}

/* ------------------------------------------------------------------ what there is besides */

static bool is_any(const struct cib *cib, const char *name)
{
    bool found = false;

    FOR_FIRST(address, cib->addresses, cib->n_addresses) {
        found |= means(address, name);
    }
    return found;
}

/* Constraints that no VIP can have: by rules, sets and patterns, or with what stays with Pacemaker or systemd. */
static void judge(const struct cib *cib, const struct xml_element *at)
{
    const char *one = is(at, "rsc_order") ? attribute(at, "then") : attribute(at, "rsc"), *other = is(at, "rsc_order") ? attribute(at, "first") : attribute(at, "with-rsc");
    int score;

    if (is(at, "rsc_location") ? location_node(at, &score) == NULL : one[0] == '\0' || other[0] == '\0') {
        note(cib->import, IMPORT_LOST, place_of(cib, at), at->name, "rules, sets and patterns are not read: give the VIPs that are meant a group, `prefer`, or a check (like `ping: gateway` in place of pingd)");
    } else if (!is(at, "rsc_location") && is_any(cib, one) && !is_any(cib, other)) {
        note(cib->import, IMPORT_LOST, place_of(cib, at), one, "it depends on %s, which is no address: a check of that, in `require`, does the same", other);
    }
}

/* IPsrcaddr: what the node sends comes from that address. */
static void read_source(struct cib *cib, const struct xml_element *element)
{
    const char *ip = setting(cib, element, "instance_attributes", "ipaddress");
    struct prefix prefix;
    struct draft_vip *vip = ip != NULL && prefix_parse(ip, &prefix, NULL) == 0 ? draft_vip_of(&cib->import->draft, &prefix.addr) : NULL;

    if (vip != NULL) {
        vip->is_source = true;
    } else {
        note(cib->import, IMPORT_LOST, place_of(cib, element), attribute(element, "id"), "%s is no address of an IPaddr2", ip != NULL ? ip : "it");
    }
}

static void read_cib(struct cib *cib)
{
    collect(cib);
    join_all(cib);
    for (size_t i = 0; i < cib->n_addresses && !cib->import->failed; i++) {
        if (cib->addresses[i].unit == i) {
            add_unit(cib, i);
        }
    }
    for (size_t i = 0; i < cib->n_constraints && !cib->import->failed; i++) {
        colocate(cib, cib->constraints[i], true);
        judge(cib, cib->constraints[i]);
    }
    for (const struct xml_element *at = cib->root; at != NULL; at = xml_next(cib->root, at)) {
        if (is(at, "primitive") && streq(attribute(at, "type"), "IPsrcaddr")) {
            read_source(cib, at);
        }
    }
}

void pacemaker_read(struct import *import)
{
    struct cib cib = {.import = import};

    for (size_t i = 0; i < import->n_sources && !import->failed; i++) {
        const struct source *source = &import->sources[i];

        if (source->kind != SOURCE_CIB) {
            continue;
        }
        if (cib.file != NULL) {
            note(import, IMPORT_ERROR, (struct place){source->path, 0}, "", "one file has the whole of Pacemaker's configuration: name one");
            return;
        }
        cib.file = source->path;
        cib.root = xml_read(import, source);
        import->draft.origin = "Pacemaker";
        if (cib.root != NULL) {
            read_cib(&cib);
        }
    }
}
