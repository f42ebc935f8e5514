/* The one place that says which nodes could hold each VIP, and since when they would have to (docs/design/placement.md).
 *
 * That is asked for every VIP and node, and a node's answer depends on its interfaces. VIPs share few networks: so the
 * networks that nodes are in are listed once, and VIPs of one family that lie in the same of them and want the same
 * interface get the same answer. When the nodes are in more networks than fit in the list, each VIP is looked up by itself. */

#include <string.h>

#include "table/vip/blocked.h"
#include "table/lookup.h"
#include "placement/plan_private.h"
#include "table/managed.h"
#include "table/vip/port_moves.h"

#define NETWORKS_MAX 64
#define ANSWERS 16
#define ALONE_MS 60000 /* for a node that nobody is known to answer: longer than a port of a switch takes to forward */
#define FLAPPING_HOLD_DOWN_MS 10000

/* Nodes with an interface for the VIP that is up, those of them where it has an address of the VIP's network, those that somebody
 * answers there, and those that nobody does. */
struct places
{
    uint64_t up, inside, answered, alone;
    uint64_t flapping; /* The interface is up, but keeps going down. */
};

struct answer_of
{
    bool known;
    uint8_t family;
    bool bgp, attached; /* how clients reach it says which interfaces would do */
    uint64_t networks; /* set of those that the VIP lies in */
    char dev[DEV_SIZE];
    struct places places;
};

struct networks
{
    bool too_many;
    unsigned n;
    struct prefix list[NETWORKS_MAX];
    struct answer_of answers[ANSWERS];
};

/* Step 2, as far as it is about the node and no VIP. */
static enum condition_kind staying(const struct plan_input *input, int slot)
{
    const struct node *node = &input->table->nodes[slot];

    if (!node->used || node->status != NODE_ADMITTED || has_bit(input->excluded, slot)) {
        return CONDITION_NOT_ADMITTED;
    }
    if (node->witness) {
        return CONDITION_WITNESS;
    }
    return node->draining || node->leaving || has_bit(input->drained, slot) ? CONDITION_DRAINED : CONDITION_NONE;
}

enum condition_kind plan_on_node(const struct plan_input *input, int node)
{
    enum condition_kind step = staying(input, node);

    return step == CONDITION_NONE && !has_bit(input->usable, node) ? CONDITION_NO_LEASE : step;
}

uint64_t plan_staying(const struct plan_input *input)
{
    uint64_t nodes = 0;

    for (int slot = 0; slot < NODES_MAX; slot++) {
        nodes |= (uint64_t)(staying(input, slot) == CONDITION_NONE) << slot;
    }
    return nodes;
}

bool plan_is_exempt_from_drain(const struct plan *plan, int vip, int node)
{
    return node != SLOT_NONE && staying(plan->input, node) == CONDITION_DRAINED && !plan->table->nodes[node].leaving &&
           managed_is_vip_exempt_from_drain(plan->table, &plan->table->vips[vip], node);
}

static void add_network(struct networks *networks, const struct prefix *prefix)
{
    if (prefix->len == addr_bits(&prefix->addr)) {
        return; /* an address alone */
    }
    for (unsigned i = 0; i < networks->n; i++) {
        if (networks->list[i].len == prefix->len && prefix_contains(&networks->list[i], &prefix->addr)) {
            return;
        }
    }
    if (networks->n == NETWORKS_MAX) {
        networks->too_many = true;
        return;
    }
    networks->list[networks->n++] = *prefix;
}

static void list_networks(const struct plan *plan, struct networks *networks)
{
    FOR_BITS(node, plan->base) {
        const struct node *at = &plan->table->nodes[node];

        for (int i = 0; i < at->n_links; i++) {
            for (int k = 0; k < at->links[i].n_prefixes && !networks->too_many; k++) {
                add_network(networks, &at->links[i].prefixes[k]);
            }
        }
    }
}

static bool is_answered_in(const struct node *node, const struct addr *addr)
{
    FOR_FIRST(link, node->links, node->n_links) {
        if (link->up && link->answered && link_carries(link, addr)) {
            return true;
        }
    }
    return false;
}

static struct places with_link(const struct plan *plan, const struct vip *vip)
{
    struct places places = { 0 };

    FOR_BITS(node, plan->base & ~plan->barred) {
        const struct link *link = table_link_for(plan->table, node, vip);

        if (link != NULL && link->up) {
            places.up |= 1ull << node;
            places.inside |= (uint64_t)link_carries(link, &vip->address.addr) << node;
            places.answered |= (uint64_t)(link->answered || is_answered_in(&plan->table->nodes[node], &vip->address.addr)) << node;
            places.alone |= (uint64_t)(link->alone_ms != 0) << node;
            places.flapping |= (uint64_t)link->is_flapping << node;
        }
    }
    return places;
}

/* Nodes that nobody in the VIP's subnet answers, or has answered yet. */
static uint64_t silent(struct places places)
{
    return places.alone | (places.inside & ~places.answered);
}

/* Without those where clients would not reach it: its kernel refuses the address, it was not reached there lately, or nobody has answered the node since
 * its interface came up, while some node is answered. Where there are only such nodes, they will do. Its owner may be silent: others judge whether it is
 * reached there. */
static uint64_t reachable(const struct vip *vip, uint64_t nodes, struct places places)
{
    uint64_t good = nodes & ~silent(places), owner = vip->owner == SLOT_NONE ? 0 : 1ull << vip->owner;

    if ((nodes & places.answered) == 0) {
        return table_accepting(vip, nodes); /* there may be nobody who could answer */
    }
    return (good & ~vip_fails_at(vip)) != 0 ? nodes & (good | owner) & ~vip_fails_at(vip) : nodes;
}

/* Removes the nodes that cannot forward the VIP's services, unless no other is left. */
static uint64_t forwarding(const struct plan *plan, const struct vip *vip, uint64_t nodes)
{
    if (!bitset_test(plan->has_service, (int)(vip - plan->table->vips)) || (nodes & ~plan->cannot_forward) == 0) {
        return nodes;
    }
    return nodes & ~plan->cannot_forward;
}

/* Removes the nodes that cannot start the VIP's units at all, unless no other is left. They count as having refused the VIP, so `nodes`
 * has them only if all nodes have. */
static uint64_t unblocked(const struct plan *plan, const struct vip *vip, uint64_t nodes)
{
    uint64_t candidates = nodes & vip->refused;

    if (candidates == 0) {
        return nodes;
    }
    uint64_t others = nodes & ~(candidates & blocked_find_nodes(plan->table, (int)(vip - plan->table->vips)));
    return others != 0 ? others : nodes;
}

/* Removes the nodes whose interface keeps going down, unless no other is left. */
static uint64_t steady(uint64_t nodes, struct places places)
{
    return (nodes & ~places.flapping) != 0 ? nodes & ~places.flapping : nodes;
}

/* A stateless VIP avoids the nodes whose gateways do not reply, unless no other is left. Its owner may be in doubt: if the gateway
 * has failed for all nodes, the others have noticed by the time that the owner calls it lost. */
static uint64_t with_gateway(const struct plan *plan, const struct vip *vip, uint64_t nodes)
{
    uint64_t good = nodes & ~plan->poor_gateways;

    if (good == nodes || good == 0 || !stateless_applies_to_vip(plan->table, vip)) {
        return nodes;
    }
    bool may_stay = plan_in(nodes, vip->owner) && plan->table->nodes[vip->owner].faults.gateway != GATEWAY_CONTACT_LOST;
    return may_stay ? good | 1ull << vip->owner : good;
}

/* Of a named interface that has lost its address in the VIP's network nobody would be answered: it will do where all are like that. */
static uint64_t able(const struct plan *plan, const struct vip *vip, struct places places)
{
    uint64_t nodes = table_passing(plan->table, vip, vip->settings.nodes == 0 ? places.up : places.up & vip->settings.nodes);

    nodes = unblocked(plan, vip, reachable(vip, nodes, places));
    nodes = forwarding(plan, vip, (nodes & places.inside) != 0 ? nodes & places.inside : nodes);
    return with_gateway(plan, vip, steady(nodes, places));
}

bool plan_avoids_lost_gateway(const struct plan *plan, int vip, int node)
{
    const struct vip *at = &plan->table->vips[vip];

    return plan_in(plan->poor_gateways, node) && stateless_applies_to_vip(plan->table, at) &&
           !plan_in(able(plan, at, with_link(plan, at)), node);
}

bool plan_avoids_flapping_link(const struct plan *plan, int vip, int node)
{
    const struct vip *at = &plan->table->vips[vip];
    const struct link *link = table_link_for(plan->table, node, at);

    return link != NULL && link->is_flapping && !plan_in(able(plan, at, with_link(plan, at)), node);
}

bool plan_cannot_serve(const struct plan *plan, int vip, int node)
{
    const struct vip *at = &plan->table->vips[vip];

    if (!plan_in(plan->cannot_forward, node) || !bitset_test(plan->has_service, vip)) {
        return false;
    }
    return (able(plan, at, with_link(plan, at)) & ~plan->cannot_forward) != 0;
}

bool plan_outside(const struct plan *plan, int vip, int node)
{
    const struct vip *at = &plan->table->vips[vip];

    if (at->settings.dev[0] == '\0') {
        return false;
    }
    struct places places = with_link(plan, at);
    return plan_in(places.up & ~places.inside, node) && !plan_in(able(plan, at, places), node);
}

enum condition_kind plan_heard(const struct plan *plan, int vip, int node)
{
    const struct vip *at = &plan->table->vips[vip];
    struct places places = with_link(plan, at);

    if (!plan_in(silent(places), node) || plan_in(able(plan, at, places), node)) {
        return CONDITION_NONE;
    }
    return plan_in(places.alone, node) ? CONDITION_DEAD_LINK : CONDITION_LINK_UNTESTED;
}

static struct places remembered(const struct plan *plan, struct networks *networks, const struct vip *vip)
{
    uint64_t in = 0;

    for (unsigned i = 0; i < networks->n; i++) {
        in |= (uint64_t)prefix_contains(&networks->list[i], &vip->address.addr) << i;
    }
    struct answer_of *answer = &networks->answers[(in ^ in >> 4 ^ (uint64_t)vip->settings.dev[0]) % ANSWERS];
    if (!answer->known || answer->family != vip->address.addr.family || answer->networks != in ||
        answer->bgp != vip->settings.bgp || answer->attached != vip_is_attached(vip) ||
        !streq(answer->dev, vip->settings.dev)) {
        answer->known = true;
        answer->family = vip->address.addr.family;
        answer->networks = in;
        answer->bgp = vip->settings.bgp;
        answer->attached = vip_is_attached(vip);
        memcpy(answer->dev, vip->settings.dev, sizeof answer->dev);
        answer->places = with_link(plan, vip);
    }
    return answer->places;
}

/* It is drawn to nodes that it prefers, or may be moved for the sake of even loads. */
static bool is_drawn_anywhere(const struct table *table, const struct vip *vip)
{
    return vip_is_there(vip) && vip->settings.enabled &&
           (table->settings.rebalance || vip->settings.n_prefers > 0 || vip->home != 0 || (vip->group != SLOT_NONE && table->groups[vip->group].n_prefers > 0));
}

void plan_could_hold(const struct plan_input *input, struct plan_scratch *scratch, uint64_t ret[VIPS_MAX / 64])
{
    struct plan plan = {.input = input, .table = input->table, .scratch = scratch, .base = plan_staying(input) & input->usable};

    memset(ret, 0, VIPS_MAX / 8);
    for (int slot = 0; slot < input->table->vips_end; slot++) {
        bool matters = is_drawn_anywhere(input->table, &input->table->vips[slot]);

        scratch->aux[slot] = matters ? PLAN_ACTIVE : 0;
        ret[slot / 64] |= (uint64_t)matters << slot % 64;
    }
    plan_able(&plan);
    plan.open = plan.base;
    plan_collect_stopped_servers(&plan);
    plan_collect_failing_ports(&plan);
    for (int slot = 0; (plan.stopped_checks != 0 || plan.has_failing_ports) && slot < input->table->vips_end; slot++) {
        scratch->able[slot] &= ~plan_find_stopped_nodes(&plan, slot);
        if (bitset_test(plan.with_failing_port, slot)) {
            scratch->able[slot] &= ~port_moves_find_failing_nodes(input->table, slot);
        }
    }
}

bool plan_link_is_dead(const struct table *table, int node, const struct link *link)
{
    if (!link->up || link->alone_ms == 0) {
        return false;
    }
    for (int other = 0; other < NODES_MAX; other++) {
        const struct node *at = &table->nodes[other];

        if (!at->used || at->status != NODE_ADMITTED || other == node) {
            continue;
        }
        for (int i = 0; i < link->n_prefixes; i++) {
            if (is_answered_in(at, &link->prefixes[i].addr)) {
                return true;
            }
        }
    }
    return false;
}

struct backoff plan_hold_down(const struct table *table)
{
    const struct settings *settings = &table->settings;
    return (struct backoff){settings->hold_after, settings->hold_window_ms, settings->hold_first_ms, settings->hold_max_ms};
}

/* Nobody is known to answer the node where the VIP would be, and nodes have found out who is answered there. */
static bool is_unheard(const struct plan *plan, const struct vip *vip, int node)
{
    const struct link *link = table_link_for(plan->table, node, vip);

    if (link == NULL || link->answered) {
        return false;
    }
    struct places places = with_link(plan, vip);
    return plan_in(silent(places), node) && (places.answered | places.alone) != 0;
}

uint32_t plan_get_return_delay_ms(const struct table *table, uint32_t n_falls)
{
    static const struct backoff FLAPPING = {.free = 2, .first_ms = FLAPPING_HOLD_DOWN_MS, .max_delay_ms = 2 * FLAPPING_HOLD_DOWN_MS};
    uint32_t hold_ms = backoff_delay_ms(plan_hold_down(table), n_falls);

    if (table->settings.hold_max_ms == 0) {
        return hold_ms;
    }
    return MAX(backoff_delay_ms(FLAPPING, n_falls), hold_ms);
}

bool plan_is_ripe(const struct plan *plan, int unit, int node, uint32_t wait_ms)
{
    const struct plan_input *input = plan->input;
    uint64_t well_ms = input->steady_ms[node];

    FOR_UNIT(vip, plan, unit) {
        struct fitness fitness = input->fitness != NULL ? input->fitness[vip][node] : (struct fitness){0};
        uint64_t own_ms = fitness.since_ms == 0 ? well_ms : input->now_ms - fitness.since_ms;
        uint32_t hold_ms = plan_get_return_delay_ms(plan->table, fitness.falls);

        well_ms = MIN(own_ms, well_ms);
        wait_ms = MAX(hold_ms, wait_ms);
        if (well_ms < ALONE_MS && wait_ms < ALONE_MS && is_unheard(plan, &plan->table->vips[vip], node)) {
            wait_ms = ALONE_MS;
        }
    }
    if (well_ms < wait_ms && wait_ms - well_ms < plan->scratch->ripe_ms) {
        plan->scratch->ripe_ms = (uint32_t)(wait_ms - well_ms);
    }
    return well_ms >= wait_ms;
}

static void find_node_faults(struct plan *plan)
{
    FOR_BITS(node, plan->base) {
        const struct node_faults *faults = &plan->table->nodes[node].faults;

        if (node_faults_find_effect(faults, EFFECT_BARS_HOLDING) != CONDITION_NONE) {
            plan->barred |= 1ull << node;
        }
        if (node_faults_find_effect(faults, EFFECT_LAST_CHOICE_FOR_SERVICES) != CONDITION_NONE) {
            plan->cannot_forward |= 1ull << node;
        }
        if (faults->gateway != GATEWAY_CONTACT_GOOD) {
            plan->poor_gateways |= 1ull << node;
        }
    }
    if (plan->cannot_forward == 0) {
        return;
    }
    FOR_FIRST(service, plan->table->services, plan->table->services_end) {
        for (int i = 0; i < service->n_vips; i++) {
            plan->has_service[service->vips[i] / 64] |= 1ull << service->vips[i] % 64;
        }
    }
}

void plan_able(struct plan *plan)
{
    struct networks networks;

    find_node_faults(plan);
    memset(&networks, 0, sizeof networks);
    list_networks(plan, &networks);
    for (int slot = 0; slot < plan->table->vips_end; slot++) {
        const struct vip *vip = &plan->table->vips[slot];

        if ((plan->scratch->aux[slot] & PLAN_ACTIVE) != 0) {
            struct places places;

            if (networks.too_many) {
                places = with_link(plan, vip);
            } else {
                places = remembered(plan, &networks, vip);
            }
            plan->scratch->able[slot] = able(plan, vip, places);
            /* Who has asked for even loads means the node that has just come back, too. */
            if (plan->input->patient && plan->table->rebalance != 0 && places.answered != 0 && (silent(places) & ~places.alone) != 0) {
                plan->scratch->awaits = true;
            }
        }
    }
}
