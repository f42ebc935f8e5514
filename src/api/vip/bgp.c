/* Reports the BGP sessions by which nodes announce routed VIPs, and their problems. */

#include "api/vip/bgp.h"

#include <string.h>

#include "api/problems/finding.h"
#include "api/request/call.h"
#include "table/bgp.h"
#include "table/lookup.h"
#include "wire/value.h"

/* The numbers of VIPs that one node announces, by address family. */
struct announced_counts
{
    uint32_t ipv4;
    uint32_t ipv6;
};

static void count_announced_vips(const struct table *table, struct announced_counts ret[NODES_MAX])
{
    memset(ret, 0, NODES_MAX * sizeof ret[0]);
    FOR_VIPS(slot, vip, table) {
        FOR_BITS(node, bgp_get_announcing_nodes(table, vip)) {
            if (vip->address.addr.family == 6) {
                ret[node].ipv6++;
            } else {
                ret[node].ipv4++;
            }
        }
    }
}

static const char *describe_session_error(const struct neighbor *neighbor)
{
    return neighbor->why[0] != '\0' ? neighbor->why : "the router does not respond";
}

struct session_diagnosis
{
    enum problem_cause cause;
    const char *advice; /* what to check, or NULL if the session's `why` is enough */
};

/* The diagnoses of the faults that vipd finds itself. */
static const struct session_diagnosis FAULT_DIAGNOSES[] = {
    [NEIGHBOR_FAULT_BIRD_NOT_RUNNING] =
        {PROBLEM_BIRD_NOT_RUNNING,
         "run systemctl status vipd-bgp on that node; if the host has its own routing daemon, set bgp: "
         "{daemon: own} in the node configuration file"},
    [NEIGHBOR_FAULT_CONFIG_REJECTED] = {PROBLEM_BIRD_CONFIG_REJECTED,
                                        "run journalctl -u vipd on that node to see BIRD's full message"},
    [NEIGHBOR_FAULT_ROUTES_MISSING] = {PROBLEM_BIRD_ROUTES_MISSING,
                                       "run journalctl -u vipd -u vipd-bgp on that node"},
    [NEIGHBOR_FAULT_BFD_PORT_IN_USE] =
        {PROBLEM_BFD_PORT_IN_USE,
         "run vipctl settings set bgp.bfd=off, or let that daemon announce the VIPs with bgp: {daemon: own}"},
    [NEIGHBOR_FAULT_BFD_DOWN] =
        {PROBLEM_BFD_DOWN,
         "enable BFD on the router; if the router requires source ports from 49152, set "
         "net.ipv4.ip_local_port_range to \"49152 65535\" on the node and restart vipd-bgp"},
};
static_assert(countof(FAULT_DIAGNOSES) == NEIGHBOR_FAULTS_N, "each fault has a diagnosis");

/* The diagnoses of those errors of BIRD for which there is advice. */
static const struct session_diagnosis ERROR_DIAGNOSES[NEIGHBOR_ERRORS_N] = {
    [NEIGHBOR_ERROR_LOCAL_AS_REJECTED] =
        {PROBLEM_BGP_LOCAL_AS_REJECTED,
         "the router expects a different AS number; compare its configuration with vipctl bgp router"},
    [NEIGHBOR_ERROR_ROUTER_AS_MISMATCH] =
        {PROBLEM_BGP_ROUTER_AS_MISMATCH,
         "the router's AS number is not the one that the node expects; for iBGP, list the router with its "
         "'as' in the node configuration file"},
    [NEIGHBOR_ERROR_CONNECTION_REFUSED] =
        {PROBLEM_BGP_CONNECTION_REFUSED,
         "configure the router to accept BGP connections from the node; vipctl bgp router prints an example"},
};

/* Classifies a session that is down or has a fault. */
static struct session_diagnosis diagnose_session(const struct neighbor *neighbor)
{
    enum neighbor_fault fault = neighbor->details.fault;

    if (fault != NEIGHBOR_FAULT_NONE) {
        return FAULT_DIAGNOSES[fault];
    }
    enum neighbor_error error = neighbor->details.error;
    if (ERROR_DIAGNOSES[error].advice != NULL) {
        return ERROR_DIAGNOSES[error];
    }
    if (neighbor->why[0] != '\0') {
        return (struct session_diagnosis){.cause = neighbor->up ? PROBLEM_BGP_SESSION_FAULT
                                                                : PROBLEM_BGP_SESSION_DOWN};
    }
    if (neighbor->up) {
        /* If a session is up and has no `why`, its only possible fault is that the router rejects an address
         * family; see describe_session_fault(). */
        return (struct session_diagnosis){.cause = PROBLEM_BGP_FAMILY_REFUSED};
    }
    return (struct session_diagnosis){.cause = PROBLEM_BGP_NO_RESPONSE,
                                      .advice =
                                          "check the firewall (TCP port 179), that both sides have the same "
                                          "password or none, and whether the router requires TTL security"};
}

static bool has_interface_for_routed_vips(const struct node *node)
{
    FOR_FIRST(link, node->links, node->n_links) {
        if (link->bgp != 0) {
            return true;
        }
    }
    return false;
}

bool api_is_bgp_session_dispensable(const struct table *table, const struct bgp_sessions *sessions,
                                    const struct neighbor *neighbor)
{
    uint8_t families = neighbor_get_families(neighbor);

    if (neighbor->up || !neighbor->details.is_gateway ||
        (bgp_get_vip_families(table, SLOT_NONE) & families) != 0) {
        return false;
    }
    FOR_FIRST(other, sessions->neighbors, sessions->n) {
        if (other->up && (neighbor_get_families(other) & families) == 0) {
            return true;
        }
    }
    return false;
}

static const char *get_session_state_name(const struct neighbor *neighbor)
{
    if (!neighbor->up) {
        return "down";
    }
    return neighbor->details.uses_host_daemon ? "unknown" : "up";
}

/* Returns the number of routes that BIRD announces in a BGP session. If the node has not reported that
 * number, returns the number of routes that the node should announce. */
static uint32_t count_session_routes(const struct neighbor *neighbor,
                                     const struct announced_counts *announced)
{
    uint8_t families = neighbor_get_routed_families(neighbor);
    uint32_t n = 0;

    if (neighbor->details.families != 0 && !neighbor->details.uses_host_daemon) {
        return neighbor->details.n_routes;
    }
    if ((families & LINK_IPV4) != 0) {
        n += announced->ipv4;
    }
    if ((families & LINK_IPV6) != 0) {
        n += announced->ipv6;
    }
    return n;
}

static struct value *list_address_family_names(const struct api_call *call, uint8_t families)
{
    struct value *list = value_array(call->arena);

    if ((families & LINK_IPV4) != 0) {
        value_push(call->arena, list, value_string(call->arena, "ipv4"));
    }
    if ((families & LINK_IPV6) != 0) {
        value_push(call->arena, list, value_string(call->arena, "ipv6"));
    }
    return list;
}

struct bgp_sessions api_get_bgp_sessions(const struct api_call *call, int slot)
{
    const struct node *node = &call->table->nodes[slot];
    const struct report *own = core_report(call->core);
    bool has_quorum = api_has_quorum(call->view);

    if (!has_quorum && node->id == call->daemon->id && own->n_neighbors > 0) {
        return (struct bgp_sessions){.neighbors = own->neighbors, .n = own->n_neighbors, .is_current = true};
    }
    return (struct bgp_sessions){.neighbors = node->neighbors,
                                 .n = node->n_neighbors,
                                 .is_current = has_quorum && node->status == NODE_ADMITTED};
}

static void mark_session_as_unknown(const struct api_call *call, struct value *row, const struct node *node)
{
    if (!api_has_quorum(call->view)) {
        value_fill(call->arena, row, "state %s, vips %u, why %s, cause %s", "unknown", 0u,
                   "sessions are not reported without a quorum", problem_cause_to_string(PROBLEM_NO_QUORUM));
        return;
    }
    value_fill(call->arena, row, "state %s, vips %u, why %s, cause %s", "unknown", 0u,
               api_format(call, "node %s is out of service", node->name),
               problem_cause_to_string(PROBLEM_NODE_DOWN));
}

static void put_session_state(const struct api_call *call, struct value *row, const struct neighbor *neighbor,
                              const struct announced_counts *announced)
{
    static const char *const BFD_WORDS[] = {
        [NEIGHBOR_BFD_OFF] = NULL, [NEIGHBOR_BFD_DOWN] = "down", [NEIGHBOR_BFD_UP] = "up"};

    value_fill(call->arena, row, "state %s, vips %u, since_ms %jd?, bfd %s?",
               get_session_state_name(neighbor), count_session_routes(neighbor, announced),
               neighbor->details.since_ms, BFD_WORDS[neighbor->details.bfd]);
    if (!neighbor->up || neighbor->why[0] != '\0') {
        struct session_diagnosis diagnosis = diagnose_session(neighbor);
        value_fill(call->arena, row, "why %s, cause %s, advice %s?", describe_session_error(neighbor),
                   problem_cause_to_string(diagnosis.cause), diagnosis.advice);
    }
}

/* Returns a row with the definition of the session, and without its state. */
static struct value *make_session_row(const struct api_call *call, const struct node *node,
                                      const struct bgp_sessions *sessions, const struct neighbor *neighbor)
{
    const struct neighbor_details *details = &neighbor->details;
    struct addr local_addr = details->source;

    struct value *row = value_row(call->arena, "node %s, neighbor %s, dev %s, as %u", node->name,
                                  ADDR_TEXT(&neighbor->at.addr), neighbor->dev, neighbor->as);
    if (local_addr.family != 0 || node_address_beside(node, &neighbor->at.addr, &local_addr)) {
        value_fill(call->arena, row, "address %s", ADDR_TEXT(&local_addr));
    }
    value_fill(call->arena, row, "families %p, needed %d, daemon %s",
               list_address_family_names(call, neighbor_get_families(neighbor)),
               !api_is_bgp_session_dispensable(call->table, sessions, neighbor),
               details->uses_host_daemon ? "own" : "vipd");
    value_fill(call->arena, row, "router_as %u?, multihop %u?, password %d?", details->router_as,
               (unsigned)details->multihop_ttl, details->has_password);
    return row;
}

static void add_session_rows(const struct api_call *call, struct value *rows, int slot,
                             const struct announced_counts *announced)
{
    const struct node *node = &call->table->nodes[slot];
    const struct bgp_sessions sessions = api_get_bgp_sessions(call, slot);

    FOR_FIRST(neighbor, sessions.neighbors, sessions.n) {
        struct value *row = make_session_row(call, node, &sessions, neighbor);

        if (sessions.is_current) {
            put_session_state(call, row, neighbor, announced);
        } else {
            mark_session_as_unknown(call, row, node);
        }
        value_push(call->arena, rows, row);
    }
}

static bool has_anycast_vip(const struct table *table)
{
    FOR_VIPS(slot, vip, table) {
        if (vip_is_everywhere(vip)) {
            return true;
        }
    }
    return false;
}

struct value *api_list_bgp_sessions(const struct api_call *call)
{
    const char *asked = call->view->asked != NULL ? call->view->asked : call->daemon->node;
    struct value *rows = value_array(call->arena);
    struct announced_counts announced[NODES_MAX];

    count_announced_vips(call->table, announced);
    FOR_NODES(slot, call->table) {
        add_session_rows(call, rows, slot, &announced[slot]);
    }
    return value_row(call->arena, "node %s, as %u, bfd %d, every_node %d, rows %p", asked,
                     call->table->settings.bgp_as, call->table->settings.bgp_bfd,
                     has_anycast_vip(call->table), rows);
}

const char *api_describe_missing_bgp_session(const struct api_call *call, int slot, unsigned neighbor_index)
{
    const struct node *node = &call->table->nodes[slot];

    if (node->witness || node->status != NODE_ADMITTED) {
        return NULL;
    }
    if (node->n_neighbors == 0 && neighbor_index == 0 && call->table->settings.bgp_as != 0 &&
        !has_interface_for_routed_vips(node)) {
        return "no BGP session: it has no default gateway, and its node configuration file lists no router";
    }
    if (neighbor_index >= node->n_neighbors) {
        return NULL;
    }

    const struct neighbor *neighbor = &node->neighbors[neighbor_index];
    const struct bgp_sessions reported = {.neighbors = node->neighbors, .n = node->n_neighbors};
    if (neighbor->up || api_is_bgp_session_dispensable(call->table, &reported, neighbor)) {
        return NULL;
    }

    return api_format(call, "no BGP session with router %s: %s", ADDR_TEXT(&neighbor->at.addr),
                      describe_session_error(neighbor));
}

/*
 * Adds a problem if BGP-routed VIPs were moved away from `node` because its routers did not forward their
 * traffic. The fault may be gone by now, but only moving a VIP back could show that.
 */
static void add_rejected_routes_finding(const struct api_call *call, int node)
{
    const char *node_name = call->table->nodes[node].name;
    const char *first_vip = NULL;
    uint32_t n_vips = 0;

    FOR_VIPS(slot, vip, call->table) {
        if (vip->settings.bgp && vip->owner != node && has_bit(vip->unreached, node)) {
            if (n_vips == 0) {
                first_vip = vip->name;
            }
            n_vips++;
        }
    }
    if (n_vips == 0) {
        return;
    }

    const char *others = "";
    if (n_vips > 1) {
        others = api_format(call, " and %u more", n_vips - 1);
    }
    const char *message = api_format(
        call, "node %s: its router refused the route to VIP %s%s, or a firewall dropped its packets",
        node_name, first_vip, others);
    api_add_finding(
        call, message,
        &(struct finding){
            .cause = PROBLEM_BGP_ROUTE_REFUSED,
            .node = node_name,
            .vip = first_vip,
            .effect = api_format(call, "VIP %s cannot run on this node for ten minutes or more", first_vip),
            .command = "vipctl bgp router",
            .advice =
                "correct the router's filter; restarting the node's BGP session ends the wait. If the router "
                "does not answer pings from VIPs, set bgp: {echo: false} in the node configuration files",
        });
}

/* Returns a message that says what is wrong with an established BGP session. Returns NULL if the session is
 * down or has no fault. */
static const char *describe_session_fault(const struct api_call *call, const struct node *node,
                                          const struct neighbor *neighbor)
{
    if (!neighbor->up || node->status != NODE_ADMITTED) {
        return NULL;
    }
    if (neighbor->why[0] != '\0') {
        return neighbor->why;
    }
    uint8_t refused = neighbor_get_families(neighbor) & (uint8_t)~neighbor_get_routed_families(neighbor);
    if (refused != 0) {
        refused &= bgp_get_vip_families(call->table, SLOT_NONE);
    }
    if (refused == 0) {
        return NULL;
    }
    return (refused & LINK_IPV4) != 0 ? "the router does not accept IPv4 routes"
                                      : "the router does not accept IPv6 routes";
}

static const char *describe_effect_of_missing_session(const struct node *node)
{
    FOR_FIRST(neighbor, node->neighbors, node->n_neighbors) {
        if (neighbor_get_routed_families(neighbor) != 0) {
            return NULL;
        }
    }
    if (has_interface_for_routed_vips(node)) {
        return "the node keeps its VIPs with --bgp until another node has a session";
    }
    return "the node cannot hold VIPs with --bgp";
}

static void add_session_finding(const struct api_call *call, int slot, unsigned index)
{
    const struct node *node = &call->table->nodes[slot];
    const struct neighbor *neighbor = &node->neighbors[index];
    const char *missing = api_describe_missing_bgp_session(call, slot, index);
    struct finding finding = {.cause = PROBLEM_BGP_NO_ROUTER, .node = node->name, .command = "vipctl bgp"};
    const char *fault = NULL;

    if (index < node->n_neighbors) {
        fault = describe_session_fault(call, node, neighbor);
        struct session_diagnosis diagnosis = diagnose_session(neighbor);
        finding.cause = diagnosis.cause;
        finding.advice = diagnosis.advice;
    }
    if (missing != NULL) {
        finding.effect = describe_effect_of_missing_session(node);
        if (finding.cause == PROBLEM_BIRD_NOT_RUNNING) {
            finding.command = api_format(call, "systemctl status vipd-bgp  # on %s", node->name);
        }
        api_add_finding(call, api_format(call, "node %s has %s", node->name, missing), &finding);
    } else if (fault != NULL) {
        api_add_finding(call,
                        api_format(call, "node %s, in its BGP session with router %s: %s", node->name,
                                   ADDR_TEXT(&neighbor->at.addr), fault),
                        &finding);
    }
}

void api_add_bgp_findings(const struct api_call *call, int slot)
{
    for (unsigned i = 0; i < NEIGHBORS_MAX; i++) {
        add_session_finding(call, slot, i);
    }
    if (call->table->nodes[slot].n_neighbors > 0) {
        add_rejected_routes_finding(call, slot);
    }
}

const char *api_describe_routed_vip_in_subnet(const struct api_call *call, const struct vip *vip)
{
    struct addr local_addr;

    if (!vip->settings.bgp || vip->owner == SLOT_NONE ||
        node_address_beside(&call->table->nodes[vip->owner], &vip->address.addr, &local_addr)) {
        return NULL;
    }
    FOR_NODES(node, call->table) {
        if (node_address_beside(&call->table->nodes[node], &vip->address.addr, &local_addr)) {
            return api_format(call,
                              "VIP %s is in the subnet of node %s: hosts in that subnet ignore its BGP "
                              "route, so they cannot reach it on %s",
                              vip->name, call->table->nodes[node].name, call->table->nodes[vip->owner].name);
        }
    }
    return NULL;
}

void api_add_routed_in_subnet_finding(const struct api_call *call)
{
    FOR_VIPS(slot, vip, call->table) {
        const char *message = api_describe_routed_vip_in_subnet(call, vip);

        if (message != NULL) {
            api_add_finding(call, message,
                            &(struct finding){
                                .cause = PROBLEM_BGP_VIP_IN_SUBNET,
                                .vip = vip->name,
                                .command = api_format(call, "vipctl vip set %s --bgp no", vip->name),
                            });
            return;
        }
    }
}
