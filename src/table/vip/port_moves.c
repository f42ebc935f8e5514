/* Relates failing ports to the moves of their VIP. See port_moves.h. */

#include "table/vip/port_moves.h"

#include "base/buffer.h"
#include "table/vip/provider.h"
#include "table/vip/readiness.h"

struct owner_failures port_moves_find_owner_failures(const struct table *table, int slot)
{
    const struct learnt_port *ports;
    unsigned n_ports = readiness_get_ports(table, slot, &ports);
    struct owner_failures failures = {};

    if (vip_is_paused(&table->vips[slot])) {
        return failures;
    }
    FOR_FIRST(port, ports, n_ports) {
        bool clients_try = port->impact != PORT_IMPACT_NONE;

        failures.has_new_one |= port->fails_since_arrival;
        failures.clients_try |= clients_try;
        failures.has_later_one |= clients_try && !port->fails_since_arrival;
        failures.is_router |= clients_try && (port->facts & PORT_FACT_NAT_ROUTER) != 0;
    }
    return failures;
}

uint64_t port_moves_find_failing_nodes(const struct table *table, int slot)
{
    return port_moves_find_harmful_nodes(table, slot, SLOT_NONE);
}

/* Returns the nodes to which a move from `from` would harm this port. */
static uint64_t find_harmful_nodes(const struct learnt_port *port, int from)
{
    uint64_t failing = learnt_port_get_failing_nodes(port);

    return from != SLOT_NONE && has_bit(failing, from) ? 0 : failing;
}

uint64_t port_moves_find_harmful_nodes(const struct table *table, int slot, int from)
{
    const struct learnt_port *ports;
    unsigned n_ports = readiness_get_ports(table, slot, &ports);
    uint64_t nodes = 0;

    FOR_FIRST(port, ports, n_ports) {
        nodes |= find_harmful_nodes(port, from);
    }
    return nodes;
}

const struct learnt_port *port_moves_find_harmed_port(const struct table *table, int slot, int from, int to)
{
    const struct learnt_port *ports;
    unsigned n_ports = readiness_get_ports(table, slot, &ports);

    FOR_FIRST(port, ports, n_ports) {
        if (to != SLOT_NONE && has_bit(find_harmful_nodes(port, from), to)) {
            return port;
        }
    }
    return nullptr;
}

int port_moves_get_origin(const struct vip *vip)
{
    return vip->origin_node - 1;
}

bool port_moves_has_move_failed(const struct table *table, int slot)
{
    const struct vip *vip = &table->vips[slot];
    int origin = port_moves_get_origin(vip);

    if (origin == SLOT_NONE || !port_moves_find_owner_failures(table, slot).has_new_one) {
        return false;
    }
    return readiness_count_failing_ports(table, slot, origin) <
           readiness_count_failing_ports(table, slot, vip->owner);
}

bool port_moves_can_outstay_drain(const struct table *table, const struct vip *vip)
{
    if (vip->owner == SLOT_NONE) {
        return false;
    }
    const struct node *owner = &table->nodes[vip->owner];
    return owner->draining && !owner->is_drain_forced && provider_can_fall_back_to(table, vip->owner, vip);
}

/* Returns the first other node that may hold the VIP, if a move to each of them would harm a port. */
static int find_rejected_target(const struct table *table, int slot)
{
    const struct vip *vip = &table->vips[slot];
    uint64_t harmful = port_moves_find_harmful_nodes(table, slot, vip->owner);
    uint64_t targets = 0;

    if (harmful == 0 || !port_moves_can_outstay_drain(table, vip)) {
        return SLOT_NONE;
    }
    FOR_NODES(node, table) {
        targets |= (uint64_t)table_may_own(table, node, vip) << node;
    }
    bool follows_pin = vip->settings.pinned != SLOT_NONE && has_bit(targets, vip->settings.pinned);
    if (targets == 0 || (targets & ~harmful) != 0 || follows_pin) {
        return SLOT_NONE;
    }
    return __builtin_ctzll(targets);
}

bool port_moves_describe_stuck_drain(const struct table *table, int node, char *ret, size_t size)
{
    FOR_VIPS(slot, vip, table) {
        int target = vip->owner == node ? find_rejected_target(table, slot) : SLOT_NONE;

        if (target != SLOT_NONE) {
            const struct learnt_port *port = port_moves_find_harmed_port(table, slot, node, target);

            text_format(ret, size, "VIP %s stays on %s, because port %u/%s fails on %s: %s", vip->name,
                        table->nodes[node].name, port->number, port->is_udp ? "udp" : "tcp",
                        table->nodes[target].name, port_sign_describe(learnt_port_get_sign(port, target)));
            return true;
        }
    }
    return false;
}

const char *port_moves_describe_failure(const struct table *table, const struct learnt_port *port, int node,
                                        char *ret, size_t size)
{
    return text_format(ret, size, "port %u/%s of VIP %s fails on %s: %s", port->number,
                       port->is_udp ? "udp" : "tcp", table->vips[port->vip].name, table->nodes[node].name,
                       port_sign_describe(learnt_port_get_sign(port, node)));
}

bool port_moves_forces_drain(const struct table *table, int node, const struct command *command)
{
    return table->format >= READINESS_FORMAT && command->is_forced && !table->nodes[node].is_drain_forced;
}

static int find_origin(const struct table *table, const struct vip *vip, int from)
{
    int earlier_origin = port_moves_get_origin(vip);

    if (vip->owner == SLOT_NONE || vip->is_move_forced) {
        return SLOT_NONE;
    }
    if (reason_is_planned(vip->reason)) {
        return from;
    }
    /* The planned move goes on while the VIP tries one node after the other. */
    bool tries_next_node = vip->reason == REASON_HEALTH && vip->owner != earlier_origin &&
                           port_moves_find_owner_failures(table, (int)(vip - table->vips)).has_new_one;
    return tries_next_node ? earlier_origin : SLOT_NONE;
}

void port_moves_apply_move(struct table *table, struct vip *vip, int from)
{
    bool follows_pin = vip->owner != SLOT_NONE && vip->owner == vip->settings.pinned;
    bool is_forced_out =
        vip->reason == REASON_DRAIN && from != SLOT_NONE && table->nodes[from].is_drain_forced;

    if (table->format < READINESS_FORMAT) {
        return;
    }
    vip->is_move_forced = is_forced_out || (follows_pin && vip->is_pin_forced);
    vip->is_pin_forced &= !follows_pin && vip->settings.pinned != SLOT_NONE;
    vip->origin_node = (uint8_t)(find_origin(table, vip, from) + 1);
}
