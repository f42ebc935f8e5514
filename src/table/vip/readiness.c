/* Stores the learnt ports and the nodes' verdicts. See readiness.h. */

#include "table/vip/readiness.h"

#include <netinet/in.h>
#include <string.h>

#include "table/apply/apply.h"
#include "table/service/service_ports.h"
#include "table/vip/open_ports.h"
#include "table/vip/units.h"
#include "table/vip/vip_texts.h"

static const struct
{
    const char *name;
    const char *description;
} SIGNS[] = {
    [PORT_SIGN_NONE] = {"none", "there is no evidence"},
    [PORT_SIGN_CLIENT_ANSWERED] = {"client-answered", "a client has been answered"},
    [PORT_SIGN_PROBE_ANSWERED] = {"probe-answered", "another node's probe is answered"},
    [PORT_SIGN_WRONG_SOURCE] = {"wrong-source", "the server replies from another address"},
    [PORT_SIGN_PROBE_UNANSWERED] = {"probe-unanswered", "another node's probe gets no answer"},
    [PORT_SIGN_NO_SOCKET] = {"no-socket", "no server listens there"},
    [PORT_SIGN_CLIENTS_UNANSWERED] = {"clients-unanswered", "clients get no answer"},
};
static_assert(countof(SIGNS) == PORT_SIGNS_N, "each sign has a row");

enum port_state port_sign_get_state(enum port_sign sign)
{
    if (sign == PORT_SIGN_NONE) {
        return PORT_UNKNOWN;
    }
    return sign < PORT_SIGN_WRONG_SOURCE ? PORT_WORKS : PORT_FAILS;
}

const char *port_sign_to_name(enum port_sign sign)
{
    return SIGNS[sign].name;
}

const char *port_sign_describe(enum port_sign sign)
{
    return SIGNS[sign].description;
}

enum port_sign learnt_port_get_sign(const struct learnt_port *port, int node)
{
    unsigned sign = 0;

    for (unsigned bit = 0; bit < PORT_SIGN_BITS; bit++) {
        sign |= (unsigned)has_bit(port->sign_bits[bit], node) << bit;
    }
    return (enum port_sign)sign;
}

static void set_sign(struct learnt_port *port, int node, enum port_sign sign)
{
    for (unsigned bit = 0; bit < PORT_SIGN_BITS; bit++) {
        port->sign_bits[bit] &= ~(1ull << node);
        port->sign_bits[bit] |= (uint64_t)(sign >> bit & 1) << node;
    }
}

uint64_t learnt_port_get_failing_nodes(const struct learnt_port *port)
{
    static_assert(PORT_SIGN_WRONG_SOURCE == 0b011, "the signs from 0b011 on mean a failure");

    return port->sign_bits[2] | (port->sign_bits[1] & port->sign_bits[0]);
}

/* ------------------------------------------------------------------ lookups */

/* The table's ports are in the order of this key. */
static uint64_t make_key(int slot, bool is_udp, uint16_t number)
{
    return (uint64_t)slot << 32 | (uint64_t)number << 1 | is_udp;
}

static uint64_t get_key(const struct learnt_port *port)
{
    return make_key(port->vip, port->is_udp, port->number);
}

/* Returns the index of the first port whose key is not lower than `key`. */
static uint32_t find_position(const struct learnt_ports *ports, uint64_t key)
{
    uint32_t first = 0;
    uint32_t end = ports->n;

    while (first < end) {
        uint32_t middle = first + (end - first) / 2;

        if (get_key(&ports->items[middle]) < key) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    return first;
}

unsigned readiness_get_ports(const struct table *table, int slot, const struct learnt_port **ret)
{
    const struct learnt_ports *ports = &table->learnt_ports;
    uint32_t first = find_position(ports, make_key(slot, false, 0));
    uint32_t end = first;

    while (end < ports->n && ports->items[end].vip == slot) {
        end++;
    }
    *ret = ports->items + first;
    return end - first;
}

const struct learnt_port *readiness_find_port(const struct table *table, int slot, bool is_udp,
                                              uint16_t number)
{
    const struct learnt_ports *ports = &table->learnt_ports;
    uint64_t key = make_key(slot, is_udp, number);
    uint32_t position = find_position(ports, key);

    if (position == ports->n || get_key(&ports->items[position]) != key) {
        return nullptr;
    }
    return &ports->items[position];
}

unsigned readiness_count_failing_ports(const struct table *table, int slot, int node)
{
    const struct learnt_port *ports;
    unsigned n_ports = readiness_get_ports(table, slot, &ports);
    unsigned n_failing = 0;

    FOR_FIRST(port, ports, n_ports) {
        n_failing += has_bit(learnt_port_get_failing_nodes(port), node);
    }
    return n_failing;
}

/* ------------------------------------------------------------------ what is judged */

bool readiness_is_port_of_service(const struct table *table, int slot, bool is_udp, uint16_t number)
{
    FOR_FIRST(service, table->services, table->services_end) {
        if ((service->protocol == SERVICE_UDP) != is_udp) {
            continue;
        }
        FOR_FIRST(vip, service->vips, service->n_vips) {
            if (*vip == slot && service_has_port(service, number)) {
                return true;
            }
        }
    }
    return false;
}

bool readiness_applies_to_port(const struct table *table, int slot, bool is_udp, uint16_t number)
{
    const struct vip *vip = &table->vips[slot];
    uint8_t protocol = is_udp ? IPPROTO_UDP : IPPROTO_TCP;

    if (table->format < READINESS_FORMAT || !vip_is_there(vip) || number == 0) {
        return false;
    }
    if (table_get_vip_string(table, vip, VIP_SET_MANAGED_BY)[0] != '\0') {
        return false;
    }
    if (ignored_ports_contain(table_get_vip_string(table, vip, VIP_SET_IGNORE_PORTS), protocol, number)) {
        return false;
    }
    const char *open = table_get_vip_string(table, vip, VIP_SET_PORTS);
    if (open[0] != '\0' && !open_ports_contain(open, protocol, number)) {
        return false;
    }
    return !readiness_is_port_of_service(table, slot, is_udp, number);
}

static bool may_start_server_on_arrival(const struct table *table, int slot)
{
    const struct vip *vip = &table->vips[slot];

    return units_follow_vip(table, vip) || hooks_any(table_vip_hooks(table, slot)) ||
           (table_checks_of(table, vip) & table->roles) != 0;
}

bool readiness_judges_standbys(const struct table *table, int slot)
{
    int group = table->vips[slot].group;

    if (group == SLOT_NONE) {
        return !may_start_server_on_arrival(table, slot);
    }
    if (hooks_any(table->groups[group].hooks)) {
        return false;
    }
    FOR_VIPS(member, vip, table) {
        if (vip->group == group && may_start_server_on_arrival(table, member)) {
            return false;
        }
    }
    return true;
}

/* ------------------------------------------------------------------ updates */

/* Returns the port as the update leaves it. */
static struct learnt_port merge_update(struct learnt_port port, int node, bool is_owner,
                                       const struct port_update *update)
{
    bool fails = port_sign_get_state(update->sign) == PORT_FAILS;

    set_sign(&port, node, update->sign);
    port.facts |= update->facts & PORT_FACT_SOCKET_ON_STANDBY;
    if (is_owner) {
        port.facts = (port.facts & PORT_FACT_SOCKET_ON_STANDBY) | update->facts;
        port.impact = fails ? update->impact : PORT_IMPACT_NONE;
        port.fails_since_arrival = fails && update->fails_since_arrival;
    }
    return port;
}

static bool may_add_port(const struct table *table, const struct port_update *update)
{
    const struct learnt_port *ports;

    if (table->learnt_ports.n == LEARNT_PORTS_TOTAL_MAX) {
        return false;
    }
    return readiness_get_ports(table, update->vip, &ports) < LEARNT_PORTS_MAX &&
           readiness_applies_to_port(table, update->vip, update->is_udp, update->number);
}

bool readiness_update_is_news(const struct table *table, int node, const struct port_update *update)
{
    if (update->vip >= VIPS_MAX || table->vips[update->vip].moved != update->moved) {
        return false;
    }
    bool is_owner = table->vips[update->vip].owner == node;
    const struct learnt_port *port = readiness_find_port(table, update->vip, update->is_udp, update->number);

    if (update->is_forgotten) {
        return is_owner && port != nullptr;
    }
    if (port == nullptr) {
        return is_owner && may_add_port(table, update);
    }
    if (is_owner && update->ends_trial && table->vips[update->vip].origin_node != 0) {
        return true;
    }
    const struct learnt_port merged = merge_update(*port, node, is_owner, update);
    return learnt_port_get_sign(port, node) != update->sign || merged.facts != port->facts ||
           merged.impact != port->impact || merged.fails_since_arrival != port->fails_since_arrival;
}

static void store_update(struct table *table, int node, const struct port_update *update)
{
    struct learnt_ports *ports = &table->learnt_ports;
    uint64_t key = make_key(update->vip, update->is_udp, update->number);
    uint32_t position = find_position(ports, key);
    struct learnt_port *port = &ports->items[position];

    if (update->is_forgotten) {
        ports->n--;
        memmove(port, port + 1, (ports->n - position) * sizeof *port);
        return;
    }
    if (position == ports->n || get_key(port) != key) {
        memmove(port + 1, port, (ports->n - position) * sizeof *port);
        ports->n++;
        *port = (struct learnt_port){.vip = update->vip, .number = update->number, .is_udp = update->is_udp};
    }
    struct vip *vip = &table->vips[update->vip];
    *port = merge_update(*port, node, vip->owner == node, update);
    if (vip->owner == node && update->ends_trial) {
        vip->origin_node = 0;
    }
}

void readiness_apply_updates(const struct apply *apply)
{
    const struct ports_command *command = &apply->command->ports;

    if (!check_node_id(apply, command->node, command->id)) {
        return;
    }
    FOR_FIRST(update, command->items, command->n_items) {
        if (readiness_update_is_news(apply->table, command->node, update)) {
            store_update(apply->table, command->node, update);
            apply_mark_table_changed(apply);
        }
    }
}

/* ------------------------------------------------------------------ the effects of other commands */

void readiness_apply_move(struct table *table, int slot)
{
    struct learnt_ports *ports = &table->learnt_ports;

    for (uint32_t i = find_position(ports, make_key(slot, false, 0));
         i < ports->n && ports->items[i].vip == slot; i++) {
        ports->items[i].impact = PORT_IMPACT_NONE;
        ports->items[i].fails_since_arrival = false;
    }
}

void readiness_forget_node(struct table *table, int node)
{
    FOR_FIRST(port, table->learnt_ports.items, table->learnt_ports.n) {
        set_sign(port, node, PORT_SIGN_NONE);
    }
}

void readiness_remove_obsolete_ports(struct table *table)
{
    struct learnt_ports *ports = &table->learnt_ports;
    uint32_t n_kept = 0;

    FOR_FIRST(port, ports->items, ports->n) {
        if (readiness_applies_to_port(table, port->vip, port->is_udp, port->number)) {
            ports->items[n_kept++] = *port;
        }
    }
    ports->n = n_kept;
}

bool readiness_is_valid(const struct table *table)
{
    const struct learnt_ports *ports = &table->learnt_ports;
    uint64_t nodes = 0;

    FOR_NODES(node, table) {
        nodes |= 1ull << node;
    }
    for (uint32_t i = 0; i < ports->n; i++) {
        const struct learnt_port *port = &ports->items[i];

        if (i > 0 && get_key(port - 1) >= get_key(port)) {
            return false;
        }
        if (i >= LEARNT_PORTS_MAX && ports->items[i - LEARNT_PORTS_MAX].vip == port->vip) {
            return false;
        }
        if (!vip_is_there(&table->vips[port->vip])) {
            return false;
        }
        const uint64_t *bits = port->sign_bits;
        bool has_undefined_sign = (bits[0] & bits[1] & bits[2]) != 0;
        if (has_undefined_sign || ((bits[0] | bits[1] | bits[2]) & ~nodes) != 0) {
            return false;
        }
    }
    return true;
}
