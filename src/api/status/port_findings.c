/* Turns the verdicts on ports into findings. See port_findings.h. */

#include "api/status/port_findings.h"

#include "api/problems/finding.h"
#include "api/vip/port_failures.h"

constexpr unsigned NAMED_NODES_MAX = 5;
constexpr unsigned UNKNOWN_PORTS_MAX = 8; /* `doctor` names this many. */

static const char *describe_effect(const struct api_call *call, const struct port_failure *failure)
{
    const struct vip *vip = &call->table->vips[failure->vip];
    const char *node = call->table->nodes[failure->node].name;
    uint64_t others =
        api_find_nodes_for_ports(call->table, vip) & ~learnt_port_get_failing_nodes(failure->port);

    if (others == 0 && !vip_is_paused(vip) && failure->port->impact == PORT_IMPACT_NONE) {
        return "no node serves this port; if it is retired, vipd forgets it after an hour";
    }
    if (vip->owner == failure->node) {
        return api_format(call, "%s holds the VIP, so the clients of this port get no answer", node);
    }
    return api_format(call, "if %s took the VIP over, the clients of this port would get no answer", node);
}

/* A probe or a client without an answer means a stopped server or a firewall. Sockets are the quicker to
 * rule out. */
static const char *get_advice(enum port_sign sign)
{
    if (sign == PORT_SIGN_WRONG_SOURCE) {
        return "let the server reply from the address that was asked, or bind it to the VIP";
    }
    return sign != PORT_SIGN_NO_SOCKET ? "if the server listens, open the port in that node's firewall"
                                       : nullptr;
}

void api_add_port_findings(const struct api_call *call)
{
    struct port_failures failures;

    api_list_port_failures(call->table, UINT64_MAX, &failures);
    FOR_FIRST(failure, failures.items, failures.n) {
        const char *node = call->table->nodes[failure->node].name;

        api_add_finding(call, api_describe_port_failure(call, failure),
                        &(struct finding){
                            .cause = PROBLEM_PORT_FAILING,
                            .node = node,
                            .vip = call->table->vips[failure->vip].name,
                            .port = {.number = failure->port->number, .is_udp = failure->port->is_udp},
                            .is_on_holder = call->table->vips[failure->vip].owner == failure->node,
                            .is_paused = failure->is_paused,
                            .effect = describe_effect(call, failure),
                            .command = api_format(call, "ss -tulnp  # on %s", node),
                            .advice = get_advice(learnt_port_get_sign(failure->port, failure->node)),
                        });
    }
    if (failures.further_nodes != 0) {
        api_add_problem(call, PROBLEM_PORT_FAILING, "vipctl vip show lists all ports of a VIP",
                        "further ports fail on %s",
                        api_join_node_names(call, failures.further_nodes, NAMED_NODES_MAX));
    }
}

/* One port that is unknown on some nodes. */
struct unknown_port
{
    int vip;                        /* the first of its VIPs */
    const struct learnt_port *port; /* of that VIP */
    uint64_t nodes;                 /* where it is unknown for that VIP */
    uint32_t n_vips;
};

struct unknown_ports
{
    unsigned n;
    struct unknown_port items[UNKNOWN_PORTS_MAX];
    uint32_t n_further;
};

static uint64_t select_unknown_nodes(const struct learnt_port *port, uint64_t nodes)
{
    uint64_t unknown = 0;

    FOR_BITS(node, nodes) {
        unknown |= (uint64_t)(learnt_port_get_sign(port, node) == PORT_SIGN_NONE) << node;
    }
    return unknown;
}

static void add_unknown_port(struct unknown_ports *list, int slot, const struct learnt_port *port,
                             uint64_t nodes)
{
    FOR_FIRST(item, list->items, list->n) {
        if (item->port->number == port->number && item->port->is_udp == port->is_udp) {
            item->n_vips++;
            return;
        }
    }
    if (list->n == UNKNOWN_PORTS_MAX) {
        list->n_further++;
        return;
    }
    list->items[list->n] = (struct unknown_port){.vip = slot, .port = port, .nodes = nodes, .n_vips = 1};
    list->n++;
}

static void add_note(const struct api_call *call, const struct unknown_port *item)
{
    const char *vip = call->table->vips[item->vip].name;
    const char *others = "";

    if (item->n_vips > 1) {
        others = api_format(call, ", nor for %u more VIP%s", item->n_vips - 1, plural(item->n_vips - 1));
    }
    api_add_finding(call,
                    api_format(call, "vipd cannot tell whether port %s of VIP %s works on %s%s",
                               api_format_port(call, item->port), vip,
                               api_join_node_names(call, item->nodes, NAMED_NODES_MAX), others),
                    &(struct finding){
                        .cause = PROBLEM_PORT_UNKNOWN,
                        .ok = true,
                        .vip = vip,
                        .port = {.number = item->port->number, .is_udp = item->port->is_udp},
                        .command = api_format(call, "vipctl vip show %s", vip),
                    });
}

void api_add_unknown_port_notes(const struct api_call *call)
{
    struct unknown_ports unknown = {};
    bool has_ports = false;
    bool has_failures = false;

    FOR_VIPS(slot, vip, call->table) {
        const struct learnt_port *ports;
        unsigned n_ports = readiness_get_ports(call->table, slot, &ports);
        uint64_t nodes = n_ports > 0 ? api_find_nodes_for_ports(call->table, vip) : 0;

        FOR_FIRST(port, ports, n_ports) {
            uint64_t unknown_nodes = select_unknown_nodes(port, nodes);

            has_ports |= nodes != 0;
            has_failures |= (learnt_port_get_failing_nodes(port) & nodes) != 0;
            if (unknown_nodes != 0) {
                add_unknown_port(&unknown, slot, port, unknown_nodes);
            }
        }
    }
    FOR_FIRST(item, unknown.items, unknown.n) {
        add_note(call, item);
    }
    if (unknown.n_further > 0) {
        api_add_finding(call, api_format(call, "further ports that are unknown: %u", unknown.n_further),
                        &(struct finding){.cause = PROBLEM_PORT_UNKNOWN,
                                          .ok = true,
                                          .advice = "vipctl vip show lists all ports of a VIP"});
    }
    if (has_ports && !has_failures && unknown.n == 0) {
        api_add_ok_finding(call, CATEGORY_READINESS, "the ports that clients use work on all running nodes");
    }
}
