/* Reviews whether the nodes of a VIP have an interface or a router for it. */

#include <string.h>

#include "api/problems/own.h"
#include "api/review/rules.h"
#include "base/near.h"
#include "table/bgp.h"
#include "table/lookup.h"
#include "table/vip/track.h"

/* The attributes that determine where a VIP can be held. */
#define PLACE_ATTRIBUTES                                                                                     \
    (VIP_SET_DEV | VIP_SET_NODES | VIP_SET_LEN | VIP_SET_BGP | VIP_SET_EVERY_NODE | VIP_SET_ATTACH)

/* ------------------------------------------------------------------ gateways */

static bool has_gateway(const struct node *node, const struct addr *addr)
{
    FOR_FIRST(link, node->links, node->n_links) {
        FOR_FIRST(hop, link->hops, link->n_hops) {
            if (addr_equal(hop, addr)) {
                return true;
            }
        }
    }
    return false;
}

/* Returns whether a node could hold the VIP without using that address as its own gateway. */
static bool has_possible_router(const struct table *table, const struct vip_change *vip)
{
    FOR_BITS(node, vip->nodes) {
        if (table_link_for(table, node, &vip->after) != NULL &&
            !has_gateway(&table->nodes[node], &vip->after.address.addr)) {
            return true;
        }
    }
    return false;
}

/* Nodes may use a VIP as their gateway. But if all of its nodes do, none would have a route onwards, and if
 * the VIP skips its probe, nothing would detect a real router. */
static bool review_gateway(struct review *review, const struct vip_change *vip)
{
    const struct addr *addr = &vip->after.address.addr;
    const char *dev;
    int node = table_node_by_hop(review->table, addr, &dev);

    if (node == SLOT_NONE || (!vip_skips_probe(&vip->after) && has_possible_router(review->table, vip))) {
        return true;
    }
    struct objection objection = make_vip_objection(vip, OBJECTION_REFUSES, ERROR_IS_GATEWAY, "address");
    objection.hint = "choose an unused address; if the VIP is meant to replace the gateway, use --force";
    return review_object(review, &objection, "%s is the gateway of node %s on %s", ADDR_TEXT(addr),
                         review->table->nodes[node].name, dev);
}

/* ------------------------------------------------------------------ BGP */

static bool review_every_node(struct review *review, const struct vip_change *vip)
{
    if (!vip->after.settings.every_node || vip->after.settings.bgp ||
        !review_needs_message(review, OBJECTION_REFUSES_COMMANDS)) {
        return true;
    }
    struct objection objection =
        make_vip_objection(vip, OBJECTION_REFUSES_COMMANDS, ERROR_BGP_NOT_USABLE, "every-node");
    objection.hint = "omit --every-node, or add --bgp";
    return review_object(review, &objection,
                         "only a VIP that is announced by BGP can be announced by every node");
}

static bool review_subnet_of_routed_vip(struct review *review, const struct vip_change *vip)
{
    const struct addr *addr = &vip->after.address.addr;
    struct addr own;

    FOR_EACH_NODE(slot, node, review->table) {
        if (node_address_beside(node, addr, &own)) {
            struct objection objection =
                make_vip_objection(vip, OBJECTION_REFUSES_COMMANDS, ERROR_BGP_NOT_USABLE, "bgp");
            objection.hint = "omit --bgp, or use --force to do it anyway";
            return review_object(review, &objection,
                                 "%s is in the subnet of node %s, where clients need no route to it",
                                 ADDR_TEXT(addr), node->name);
        }
    }
    return true;
}

void review_bgp_settings(struct review *review)
{
    static const struct objection OBJECTION = {
        .cause = ERROR_UNSAFE, .section = "settings", .attribute = "bgp"};
    const struct settings *before = &review->table->settings;
    const struct settings *after = review_get_settings(review);
    const struct
    {
        bool is_changed;
        const char *effect;
    } changes[] = {
        {before->bgp_hold_ms != after->bgp_hold_ms, "bgp.hold resets all BGP sessions"},
        {before->bgp_lacks_extensions != after->bgp_lacks_extensions,
         "bgp.extensions resets all BGP sessions"},
        {before->bgp_uses_port_179 != after->bgp_uses_port_179, "bgp.port resets all BGP sessions"},
        {before->bgp_uses_main_table != after->bgp_uses_main_table,
         "bgp.table withdraws all routes and announces them again"},
    };

    FOR_ALL(change, changes) {
        if (change->is_changed && bgp_get_vip_families(review->table, SLOT_NONE) != 0) {
            review_object(
                review, &OBJECTION,
                "a change of %s, which interrupts the clients of VIPs with --bgp for about a second",
                change->effect);
        }
    }
}

/* Returns whether any node can announce routes. One with a routing daemon of its own needs no AS number. */
static bool has_router(const struct table *table)
{
    FOR_EACH_NODE(slot, node, table) {
        FOR_FIRST(link, node->links, node->n_links) {
            if (link->bgp != 0) {
                return true;
            }
        }
    }
    return false;
}

/* ------------------------------------------------------------------ interfaces */

/* Returns those of the nodes that have reported their interfaces. */
static uint64_t select_known_nodes(const struct table *table, uint64_t nodes)
{
    uint64_t known = 0;

    FOR_BITS(node, nodes) {
        if (table->nodes[node].n_links > 0) {
            known |= UINT64_C(1) << node;
        }
    }
    return known;
}

/* Returns whether one of the nodes has an interface or a router for the VIP, even if that is down. */
static bool has_link(const struct table *table, uint64_t nodes, const struct vip_change *vip)
{
    FOR_BITS(node, nodes) {
        if (table_link_for(table, node, &vip->after) != NULL) {
            return true;
        }
    }
    return false;
}

/* Returns one of the nodes that may lack the VIP's interface only because it has too many, or NULL. */
static const struct node *find_node_at_link_limit(const struct table *table, const struct vip_change *vip)
{
    FOR_BITS(slot, vip->nodes) {
        const struct node *node = &table->nodes[slot];

        if (node->links_full && link_named(node->links, node->n_links, vip->after.settings.dev) == NULL) {
            return node;
        }
    }
    return NULL;
}

/* Returns the name of the nodes' interface that is most similar to `word`, or NULL if none is similar. */
static const char *find_similar_link(const struct table *table, uint64_t nodes, const char *word)
{
    const char *nearest = NULL;

    FOR_BITS(slot, nodes) {
        FOR_FIRST(link, table->nodes[slot].links, table->nodes[slot].n_links) {
            const char *candidates[] = {nearest != NULL ? nearest : link->name, link->name};
            nearest = near_name(word, candidates, countof(candidates));
        }
    }
    return nearest;
}

/* Returns words like "interface "etho" for 10.0.0.50/24; did you mean "eth0"?", for what the nodes lack. */
static const char *describe_missing_link(const struct review *review, const struct vip_change *vip,
                                         uint64_t nodes)
{
    const struct prefix *address = &vip->after.address;
    const char *dev = vip->after.settings.dev;
    char name[DEV_SIZE];
    char suggestion[NEAR_HINT_SIZE];

    if (dev[0] == '\0') {
        return api_format(review->call, "interface whose subnet contains %s", PREFIX_TEXT(address));
    }
    TEXT_PRINT(name, "%.*s", (int)strcspn(dev, "@"), dev); /* ip shows names like "eth0@if12". */
    const char *similar = find_similar_link(review->table, nodes, name);
    if (similar != NULL && streq(similar, dev)) {
        return api_format(review->call, "interface \"%s\"%s for %s", dev,
                          address->addr.family == 6 ? " with IPv6" : "", PREFIX_TEXT(address));
    }
    return api_format(review->call, "interface \"%s\" for %s%s", dev, PREFIX_TEXT(address),
                      near_hint(similar, '"', suggestion));
}

static bool object_to_missing_router(struct review *review, const struct vip_change *vip,
                                     enum objection_level level)
{
    struct objection objection = make_vip_objection(vip, level, ERROR_BGP_NOT_USABLE, "bgp");

    if (review->table->settings.bgp_as == 0 && !has_router(review->table)) {
        objection.hint = "set one first, for example: vipctl settings set bgp.as=65100";
        return review_object(review, &objection, "the nodes have no AS number, so none can announce %s",
                             ADDR_TEXT(&vip->after.address.addr));
    }
    objection.hint = "vipctl bgp shows the reason; use --force to do it anyway";
    return review_object(review, &objection, "no router accepts a route to %s from a node %s",
                         PREFIX_TEXT(&vip->after.address),
                         vip->after.settings.nodes != 0 ? "in the given list" : "yet");
}

static bool object_to_link_limit(struct review *review, const struct vip_change *vip,
                                 struct objection *objection, const struct node *node)
{
    const char *wanted = api_format(review->call, "the subnet of %s", PREFIX_TEXT(&vip->after.address));

    if (vip->after.settings.dev[0] != '\0') {
        wanted = api_format(review->call, "the name %s", vip->after.settings.dev);
    }
    objection->hint = LINK_LIMIT_ADVICE;
    return review_object(review, objection,
                         "at most %d interfaces of a node can carry VIPs: node %s is at this limit, and none "
                         "of them has %s",
                         LINKS_MAX, node->name, wanted);
}

static bool object_to_missing_link(struct review *review, const struct vip_change *vip,
                                   enum objection_level level)
{
    const struct vip_settings *settings = &vip->after.settings;
    const char *among = settings->nodes != 0 ? "in the given list " : "";
    struct objection objection = make_vip_objection(vip, level, ERROR_NO_INTERFACE, "address");

    if (settings->dev[0] == '\0' && vip_is_attached(&vip->after)) {
        objection.hint = api_format(review->call, "name an interface with %s, or use --force",
                                    review_spell_attribute(review, "dev"));
        return review_object(review, &objection,
                             "no node %shas a default route through which traffic for %s could arrive", among,
                             PREFIX_TEXT(&vip->after.address));
    }
    if (settings->dev[0] != '\0') {
        objection.attribute = "dev";
    } else if (settings->nodes != 0) {
        objection.attribute = "nodes";
    }
    const struct node *full = find_node_at_link_limit(review->table, vip);
    if (full != NULL) {
        return object_to_link_limit(review, vip, &objection, full);
    }
    objection.hint =
        api_format(review->call, "vipctl node show %s lists its interfaces; use --force to do it anyway",
                   review->table->nodes[__builtin_ctzll(vip->nodes)].name);
    if (settings->dev[0] == '\0') {
        objection.hint =
            api_format(review->call,
                       "name an interface with %s, announce the VIP to routers with %s, attach it "
                       "through a cloud provider with %s, or use --force",
                       review_spell_attribute(review, "dev"), review_spell_attribute(review, "bgp"),
                       review_spell_attribute(review, "attach"));
    }
    return review_object(review, &objection, "no node %shas an %s", among,
                         describe_missing_link(review, vip, vip->nodes));
}

/* A router, a provider's network or a node that has not reported yet may still appear. A document may
 * therefore name them in advance, unless that stops a VIP that works. */
static enum objection_level rate_missing_place(const struct review *review, const struct vip_change *vip)
{
    bool is_certain = vip_is_announced(&vip->after) &&
                      select_known_nodes(review->table, vip->nodes) == vip->nodes &&
                      (vip->changed & (VIP_SET_DEV | VIP_SET_NODES | VIP_SET_LEN)) != 0;

    if (is_certain || review_is_vip_serving(review, vip)) {
        return OBJECTION_REFUSES;
    }
    return OBJECTION_REFUSES_COMMANDS;
}

static bool object_to_missing_place(struct review *review, const struct vip_change *vip)
{
    bool is_routed = vip->after.settings.bgp;

    if (is_routed && review_get_settings(review)->bgp_as != review->table->settings.bgp_as) {
        return true; /* The sessions begin only with this change. */
    }
    enum objection_level level = rate_missing_place(review, vip);
    if (!review_needs_message(review, level)) {
        return true;
    }
    if (is_routed) {
        return object_to_missing_router(review, vip, level);
    }
    return object_to_missing_link(review, vip, level);
}

bool review_tracked_interfaces(struct review *review)
{
    static const struct objection TOO_MANY = {
        .level = OBJECTION_FORBIDS, .cause = ERROR_LIMIT_REACHED, .section = "vips"};
    const struct table *result = review_get_result(review);
    char names[TRACKED_MAX][DEV_SIZE];

    if (result == NULL || track_collect_interface_names(result, names) <= TRACKED_MAX) {
        return true;
    }
    return review_object(review, &TOO_MANY, "the VIPs of a cluster can track at most %d different interfaces",
                         TRACKED_MAX);
}

/* ------------------------------------------------------------------ nodes that the user has named */

static void warn_of_node_without_link(struct review *review, const struct vip_change *vip, int node,
                                      const struct objection *objection)
{
    uint64_t known = select_known_nodes(review->table, UINT64_C(1) << node);

    if (!vip_is_announced(&vip->after) || known == 0 || has_link(review->table, known, vip) ||
        !review_needs_message(review, OBJECTION_WARNS)) {
        return;
    }
    review_object(review, objection, "node %s cannot hold VIP %s, because it has no %s",
                  review->table->nodes[node].name, vip->name, describe_missing_link(review, vip, known));
}

static void warn_of_useless_preferences(struct review *review, const struct vip_change *vip,
                                        const struct prefer *prefers, int n_prefers,
                                        const struct objection *objection)
{
    FOR_FIRST(prefer, prefers, n_prefers) {
        if (!has_bit(vip->nodes, prefer->node)) {
            review_object(review, objection, "node %s is preferred, but is not among the nodes of VIP %s",
                          review->table->nodes[prefer->node].name, vip->name);
        } else if (vip->after.settings.nodes == 0) {
            warn_of_node_without_link(review, vip, prefer->node, objection);
        }
    }
}

static void warn_of_named_nodes(struct review *review, const struct vip_change *vip)
{
    const struct vip_settings *settings = &vip->after.settings;
    struct objection objection = make_vip_objection(vip, OBJECTION_WARNS, ERROR_NO_INTERFACE, "nodes");

    if (settings->nodes != 0 && (vip->changed & PLACE_ATTRIBUTES) != 0) {
        FOR_BITS(node, vip->nodes) {
            warn_of_node_without_link(review, vip, node, &objection);
        }
    }
    objection.attribute = "prefer";
    if ((vip->changed & (PLACE_ATTRIBUTES | VIP_SET_PREFERS)) != 0) {
        warn_of_useless_preferences(review, vip, settings->prefers, settings->n_prefers, &objection);
    }
    if (vip->group != NULL && (vip->changed & (PLACE_ATTRIBUTES | VIP_SET_GROUP)) != 0) {
        objection.section = "groups";
        objection.name = vip->group->name;
        warn_of_useless_preferences(review, vip, vip->group->prefers, vip->group->n_prefers, &objection);
    }
}

bool review_network_of_vip(struct review *review, const struct vip_change *vip)
{
    if (vip->slot == SLOT_NONE && !review_gateway(review, vip)) {
        return false;
    }
    if ((vip->changed & PLACE_ATTRIBUTES) != 0) {
        if (!review_every_node(review, vip)) {
            return false;
        }
        if (vip->after.settings.bgp && !review_subnet_of_routed_vip(review, vip)) {
            return false;
        }
        if (!has_link(review->table, vip->nodes, vip) && select_known_nodes(review->table, vip->nodes) != 0) {
            return object_to_missing_place(review, vip);
        }
    }
    warn_of_named_nodes(review, vip);
    return true;
}
