/* Why it is so, and what would be: both by the function that decides (placement/plan.h). */

#include "api/vip/explain.h"

#include <stdarg.h>

#include "api/api.h"
#include "api/cluster/timing.h"
#include "api/problems/finding.h"
#include "api/problems/kernel_errors.h"
#include "api/problems/reached.h"
#include "api/request/argument.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/outcome.h"
#include "api/request/refusal.h"
#include "api/request/rows.h"
#include "api/service/service_explain.h"
#include "api/service/service_plan.h"
#include "api/vip/bgp.h"
#include "api/vip/group.h"
#include "document/cluster_document.h"
#include "ownership/core.h"
#include "ownership/view/standing.h"
#include "placement/plan.h"
#include "table/bgp.h"
#include "table/refusal.h"
#include "table/track.h"
#include "wire/value.h"

struct plan_input api_make_plan_input(const struct api_view *view)
{
    struct plan_input input = {
        .table = view->table, .usable = api_get_usable_nodes(view), .homes = core_homes(view->core), .rebalance = plan_rebalances(view->table)
    };

    core_fill_plan_fitness(view->core, view->now, &input);
    return input;
}

/* ---------------------------------------------------------------------------------------------------------- explain */

/* Returns whether the candidate was left out because a systemd unit of the VIP failed on it. */
static bool has_unit_failed(const struct vip *vip, const struct plan_candidate *candidate)
{
    return (candidate->step == PLAN_REFUSED || candidate->step == PLAN_UNATTACHED) && has_bit(vip_get_refusing_nodes(vip, REFUSAL_UNIT), candidate->node);
}

/* Returns the code that belongs to the message of because(). */
static const char *get_candidate_cause(const struct vip *vip, const struct plan_candidate *candidate)
{
    if (has_unit_failed(vip, candidate)) {
        return api_event_cause_to_string(EVENT_CAUSE_UNIT_FAILED);
    }
    return plan_step_cause(candidate->step);
}

/* The step that decided, and which check when it is about one. */
static struct value *because(const struct api_call *call, int slot, const struct plan_candidate *candidate)
{
    const struct table *table = call->table;
    const struct vip *vip = &table->vips[slot];
    bool fails = candidate->step == PLAN_CHECK_FAILS || candidate->step == PLAN_ALL_FAILED;
    uint64_t checks = table_checks_of(table, vip) & table->required;

    if (fails || candidate->step == PLAN_CHECK_UNKNOWN) {
        FOR_BITS(at, checks) {
            const struct check *check = &table->checks[at];
            if (has_bit(fails ? check->failing : ~check->passing, candidate->node)) {
                return value_format(call->arena, "%s: %s", plan_step_text(candidate->step), check->spec.name);
            }
        }
    }
    char name[DEV_SIZE];
    if ((candidate->step == PLAN_TRACK_DOWN || candidate->step == PLAN_TRACK_UNKNOWN) &&
        track_find_down_interface(table, vip, candidate->node, candidate->step == PLAN_TRACK_DOWN, name)) {
        return value_format(call->arena, "%s: %s", plan_step_text(candidate->step), name);
    }
    if (candidate->step == PLAN_NO_ROUTER) {
        for (unsigned i = 0; i < NEIGHBORS_MAX; i++) {
            const char *missing = api_describe_missing_bgp_session(call, candidate->node, i);
            if (missing != NULL) {
                return value_format(call->arena, "%s", missing);
            }
        }
    }
    if (has_unit_failed(vip, candidate)) {
        return value_string(call->arena, "a systemd unit of the VIP failed");
    }
    return value_string(call->arena, candidate->step == PLAN_UNREACHED && vip->settings.bgp ? "its router recently refused the route, or a firewall dropped its packets"
                                                                                            : plan_step_text(candidate->step));
}

static void put_candidates(const struct api_call *call, struct value *result, int slot)
{
    struct plan_candidate candidates[NODES_MAX];
    struct plan_input input = api_make_plan_input(call->view);
    struct value *rows = value_array(call->arena);
    int n = plan_explain(&input, &call->scratch->plan, slot, candidates);

    for (int i = 0; i < n; i++) {
        value_push(call->arena, rows,
                   value_row(call->arena, "node %s, owner %d, chosen %d, because %p, cause %s, vips %u, weight %jd",
                             api_get_node_name(call->table, candidates[i].node), candidates[i].node == call->table->vips[slot].owner,
                             candidates[i].step == PLAN_CHOSEN || candidates[i].step == PLAN_ALL_FAILED, because(call, slot, &candidates[i]),
                             get_candidate_cause(&call->table->vips[slot], &candidates[i]), candidates[i].load, (int64_t)candidates[i].weight));
    }
    value_fill(call->arena, result, "nodes %p", rows);
    if (n > 0) {
        static const char *const of[] = { "cluster", "group", "vip" };
        _Static_assert(LENGTH(of) == PLAN_FAILBACK_VIP + 1, "each source of a failback mode has a name");
        char mode[CLUSTER_SETTING_SIZE];

        cluster_failback(call->scratch->plan.failback_ms, mode);
        value_fill(call->arena, result, "failback %p", value_row(call->arena, "mode %s, of %s", mode, of[call->scratch->plan.failback_of]));
    }
}

/* The checks that the VIP has, its own, its group's and the nodes', and what they say: {name, required, passes, fails}. */
static void put_checks(const struct api_call *call, struct value *result, const struct vip *vip)
{
    struct value *rows = value_array(call->arena);

    FOR_BITS(at, table_checks_of(call->table, vip)) {
        const struct check *check = &call->table->checks[at];
        value_push(call->arena, rows,
                   value_row(call->arena, "name %s, required %d, passes %p, fails %p", check->spec.name, check->spec.weight == 0,
                             api_list_node_names(call, check->passing), api_list_node_names(call, check->failing)));
    }
    value_fill(call->arena, result, "checks %p", rows);
}

/* How it stands with kernels that refuse the address, and with other hosts that have it or say so. */
static struct value *about_hosts(const struct api_call *call, int slot)
{
    const struct vip *vip = &call->table->vips[slot];
    const char *owner = api_get_node_name(call->table, vip->owner);
    char mac[MAC_TEXT_SIZE], why[192];

    if (core_vip_refused(call->core, slot, why)) {
        return value_format(call->arena, "%s; %s retries at least every %d s", why, owner, vip_is_attached(vip) ? 30 : 10);
    }
    enum conflict_kind kind = core_vip_conflict(call->core, slot, mac);
    if (core_vip_shares_mac(call->core, slot)) {
        return value_format(call->arena,
                            "Address conflict: a VRRP or CARP router uses the virtual MAC address %s, so switches send the VIP's traffic to "
                            "that router. To choose another number: vipctl vip set %s --vmac NUMBER",
                            mac, vip->name);
    }
    switch (kind) {
    case CONFLICT_TAKEN:
        if (vip->first_probe != FIRST_PROBE_UNGUARDED && !core_vip_by_all(call->core, slot)) {
            return value_format(call->arena,
                                "Address conflict: host %s had the address when the VIP was added. %s does not take it, even if that host "
                                "stops replying. Once that host has given up the address, run: vipctl vip set %s --when-free",
                                mac, owner, vip->name);
        }
        return value_format(call->arena, "Address conflict: host %s has the address, or is about to take it. %s does not take it, and probes again every 5 s.%s", mac, owner,
                            core_vip_by_all(call->core, slot)
                                ? api_format(call, " That host replies for every address. To take the VIP anyway: vipctl vip set %s --probe no", vip->name)
                                : "");
    case CONFLICT_DEFENDED:
        return value_format(call->arena, "Address conflict: host %s also announces the address. %s defends it by announcing it again.", mac, owner);
    case CONFLICT_YIELDED:
        return value_format(call->arena, "Address conflict: host %s announces the address. %s has released it until that host has been silent for 30 s. "
                                         "To take it back now: vipctl vip set %s --conflict defend",
                            mac, owner, vip->name);
    case CONFLICT_NONE:
        break;
    }
    if (vip_is_attached(vip)) {
        return value_format(call->arena, "Routing: the provider routes the VIP to its owner, as requested by program %s", vip->settings.attach);
    }
    if (api_describe_routed_vip_in_subnet(call, vip) != NULL) {
        return value_format(call->arena, "%s", api_describe_routed_vip_in_subnet(call, vip));
    }
    if (vip->settings.bgp) {
        const char *by = api_join_node_names(call, bgp_get_announcing_nodes(call->table, vip), NODES_MAX);
        if (!vip_is_everywhere(vip)) {
            return value_format(call->arena, "Routing: routers send clients to node %s, which announces the VIP", by);
        }
        return value_format(call->arena, "Routing: routers send clients to each node that announces the VIP: %s. All of them forward the connections "
                                  "of services in mode direct; only %s handles other traffic.", by, owner);
    }
    return value_format(call->arena, "Address conflict: none%s (policy: %s)",
                            vip->settings.no_probe ? " seen, but probing is off" : "", vip->settings.yield ? "yield" : "defend");
}

static struct value *explain_vip(const struct api_call *call, const char *name)
{
    int slot = api_resolve_vip(call, name);

    if (slot == SLOT_NONE) {
        return NULL;
    }
    struct value *result = value_row(call->arena, "vip %p", api_make_vip_row(call, slot));
    put_candidates(call, result, slot);
    put_checks(call, result, &call->table->vips[slot]);
    value_fill(call->arena, result, "kernel_errors %p", api_explain_kernel_errors(call, &call->table->vips[slot]));
    return value_fill(call->arena, result, "hosts %p, asked %p", about_hosts(call, slot), api_explain_reachability(call, slot));
}

/* Appends a row that describes one requirement for holding VIPs, and whether the node meets it. */
static PRINTF(5, 6) void add_requirement(const struct api_call *call, struct value *rows, enum requirement_cause cause, bool ok, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    const char *text = api_vformat(call, format, args);
    va_end(args);
    value_push(call->arena, rows, value_row(call->arena, "ok %d, text %s, cause %s", ok, text, api_requirement_cause_to_string(cause)));
}

/* What its health checks say; only what requires one is concerned. */
static void explain_checks(const struct api_call *call, struct value *rows, int node)
{
    FOR_FIRST(at, call->table->checks, CHECKS_MAX) {
        if (at->spec.name[0] != '\0' && ((at->passing | at->failing) >> node & 1) != 0) {
            bool fails = at->failing >> node & 1;
            enum node_state state = api_get_node_state(call->view, node);
            if (state == NODE_STATE_DOWN || state == NODE_STATE_FENCED) {
                add_requirement(call, rows, REQUIREMENT_CAUSE_CHECK_UNKNOWN, false, "check %s is unknown while the node is %s", at->spec.name,
                                api_node_state_to_string(state));
            } else if (fails) {
                add_requirement(call, rows, REQUIREMENT_CAUSE_CHECK_FAILS, false, "check %s fails: %s", at->spec.name,
                                at->spec.weight > 0 ? "the node is less preferred" : "VIPs that require it are not placed here");
            } else {
                add_requirement(call, rows, REQUIREMENT_CAUSE_CHECK_FAILS, true, "check %s passes", at->spec.name);
            }
        }
    }
}

static void explain_membership(const struct api_call *call, struct value *rows, int slot)
{
    const struct node *node = &call->table->nodes[slot];
    uint32_t held_ms = core_hold_down_ms(call->core, slot, call->now);

    if (held_ms > 0) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_HOLD_DOWN, false, "it failed repeatedly; its hold-down ends in %u s", (held_ms + 999) / 1000);
    } else {
        switch (node->status) {
        case NODE_ADMITTED:
            add_requirement(call, rows, REQUIREMENT_CAUSE_FENCED, true, "it is in service");
            break;
        case NODE_FENCED:
            add_requirement(call, rows, REQUIREMENT_CAUSE_FENCED, false, "it is fenced: its heartbeats stopped, or it did not take or release a VIP in time");
            break;
        case NODE_CLEARED:
            add_requirement(call, rows, REQUIREMENT_CAUSE_NOT_ADMITTED, false, "it is out of service until it is reachable and up to date");
            break;
        }
    }
    if (node->removing) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_REMOVING, false, "it is being removed from the cluster");
    }
}

/* Heard by the leader, with a lease, and doing what it is told. */
static void explain_usable(const struct api_call *call, struct value *rows, int slot)
{
    uint32_t lease_ms = core_node_lease_ms(call->core, slot, call->now);
    enum node_state state = api_get_node_state(call->view, slot);
    bool usable = api_get_usable_nodes(call->view) >> slot & 1, stuck = core_stuck(call->core, slot, call->now);
    enum impairment impairment = standing_get_impairments(call->core, slot, call->now).as_holder;
    bool has_lease = lease_ms > 0 && state != NODE_STATE_DOWN && state != NODE_STATE_FENCED;

    if (has_lease && impairment != IMPAIRMENT_NONE && impairment != IMPAIRMENT_ABSENT && impairment != IMPAIRMENT_FENCE) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_IMPAIRED, false, "it %s", impairment_to_string(impairment));
    } else if (usable || (has_lease && impairment != IMPAIRMENT_NONE)) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_NO_LEASE, true, "it is reachable, and its lease is valid for another %u ms", lease_ms);
    } else {
        enum requirement_cause cause = REQUIREMENT_CAUSE_NO_LEASE;
        const char *why = "it has no lease that the leader accepts";
        if (state == NODE_STATE_FENCED) {
            cause = REQUIREMENT_CAUSE_FENCED;
            why = "its lease is not renewed, because it is fenced";
        }
        if (stuck) {
            cause = REQUIREMENT_CAUSE_STUCK;
            why = "it has not taken the VIPs that were assigned to it";
        } else if (core_disk_late_ms(call->core, slot, call->now) > 0) {
            cause = REQUIREMENT_CAUSE_DISK_STALLED;
            why = "its disk does not respond";
        } else if (state == NODE_STATE_DOWN) {
            cause = REQUIREMENT_CAUSE_HEARTBEAT_TIMEOUT;
            why = "its heartbeats have stopped";
        } else if (lease_ms == 0) {
            cause = REQUIREMENT_CAUSE_NO_LEASE;
            why = "it has no lease, because no majority of the voters renews it";
        }
        add_requirement(call, rows, cause, false, "%s%s", why, api_format_peer_rejection(call, slot));
    }
}

/* What the table has of a node that is not heard is old; this node asks its own kernel. */
static void explain_links(const struct api_call *call, struct value *rows, int slot)
{
    const struct node *node = &call->table->nodes[slot];
    const struct report *own = node->id == call->daemon->id ? core_report(call->core) : NULL;
    const struct link *links = own != NULL ? own->links : node->links;
    unsigned n_links = own != NULL ? own->n_links : node->n_links;
    enum node_state state = api_get_node_state(call->view, slot);

    if (own == NULL && (state == NODE_STATE_DOWN || state == NODE_STATE_FENCED)) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_INTERFACES_UNKNOWN, false, "the state of its interfaces is unknown, because it is unreachable");
        return;
    }
    if (node_faults_include_packet_fence(&node->faults)) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_NO_PACKET_FENCE, false, "%s", node->faults.fence);
        return;
    }
    if (node_faults_include_services(&node->faults)) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_CANNOT_FORWARD_SERVICES, false, "it is the last choice for VIPs with services: %s", node->faults.services);
    }
    for (unsigned i = 0; i < node->n_tracked; i++) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_TRACKED_INTERFACE_DOWN, node->tracked[i].up, "interface %s, which VIPs track, is %s", node->tracked[i].name,
                        node->tracked[i].up ? "up" : "down or missing, so those VIPs cannot be held here");
    }
    if (n_links == 0) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_NO_INTERFACE, false, "it has no interface that may carry VIPs");
    }
    FOR_FIRST(link, links, n_links) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_INTERFACE_DOWN, link->up, "interface %s is %s%s", link->name, link->up ? "up" : "down",
                        link->no_ipv6 ? ", without IPv6" : "");
        if (plan_link_is_dead(call->table, slot, link)) {
            add_requirement(call, rows, REQUIREMENT_CAUSE_DEAD_LINK, false, "%s", api_describe_dead_link(call, slot, link));
        }
    }
}

/* What a node needs to be given VIPs, one after the other; whether it can be is the planner's word (steps of plan_on_node()). */
static struct value *explain_node(const struct api_call *call, const char *name)
{
    int slot = api_resolve_node(call, name);

    if (slot == SLOT_NONE) {
        return NULL;
    }
    const struct node *node = &call->table->nodes[slot];
    struct plan_input input = api_make_plan_input(call->view);
    struct value *rows = value_array(call->arena);
    enum plan_step step = plan_on_node(&input, slot);
    bool up = api_node_has_link_up(node);
    add_requirement(call, rows, REQUIREMENT_CAUSE_WITNESS, !node->witness, "%s", node->witness ? "it is a witness: it votes and never holds a VIP" : "it is not a witness");
    explain_membership(call, rows, slot);
    if (maintenance_has(&call->table->maintenance, slot)) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_MAINTENANCE, !node->draining, "it is under maintenance; see vipctl maintenance status");
    } else if (node->draining) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_DRAINED, false, "it is drained; to use it again: vipctl undrain %s", node->name);
    } else {
        add_requirement(call, rows, REQUIREMENT_CAUSE_DRAINED, true, "it is not drained");
    }
    add_requirement(call, rows, REQUIREMENT_CAUSE_SHUTTING_DOWN, !node->leaving, "%s", node->leaving ? "it is shutting down" : "it is not shutting down");
    explain_usable(call, rows, slot);
    explain_links(call, rows, slot);
    for (unsigned i = 0; i < NEIGHBORS_MAX; i++) {
        const char *missing = api_describe_missing_bgp_session(call, slot, i);
        if (missing != NULL) {
            add_requirement(call, rows, REQUIREMENT_CAUSE_NO_BGP_ROUTER, false, "it has %s", missing);
        }
    }
    explain_checks(call, rows, slot);
    const char *slows = api_describe_timing_slowdown(call, slot);
    if (slows != NULL) {
        add_requirement(call, rows, REQUIREMENT_CAUSE_SLOWS_TIMING, false, "%s", slows);
    }
    struct value *result = value_row(call->arena, "node %p, can_hold %d", api_make_node_row(call, slot), step == PLAN_CHOSEN && up);
    if (node_faults_include_packet_fence(&node->faults) && (step == PLAN_CHOSEN || step == PLAN_NOT_USABLE)) {
        value_fill(call->arena, result, "because %s, cause %s", plan_step_text(PLAN_NO_FENCE), plan_step_cause(PLAN_NO_FENCE));
    } else if (step != PLAN_CHOSEN || !up) {
        struct node_diagnosis trouble;
        api_diagnose_node(call, slot, &trouble);
        const char *why = plan_step_text(step);
        if (step == PLAN_CHOSEN) {
            step = PLAN_LINK_DOWN;
            why = "no interface is up";
        } else if (step == PLAN_NOT_A_MEMBER && trouble.why != NULL) {
            why = trouble.why;
        }
        value_fill(call->arena, result, "because %s, cause %s", why, plan_step_cause(step));
    }
    return value_fill(call->arena, result, "checks %p", rows);
}

struct value *api_explain_object(const struct api_call *call)
{
    const char *vip = api_get_string_arg(call, "vip"), *node = api_get_string_arg(call, "node"), *service = api_get_string_arg(call, "service");

    if (vip == NULL && node == NULL && service == NULL) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "the request names neither a VIP, a node nor a service");
        return NULL;
    }
    if (vip != NULL) {
        return explain_vip(call, vip);
    }
    if (node != NULL) {
        return explain_node(call, node);
    }
    return api_explain_service(call, service);
}

/* ------------------------------------------------------------------------------------------------------------- plan */

/* The nodes that an argument lists; false after the refusal. */
static bool nodes_argument(const struct api_call *call, const char *key, uint64_t *ret)
{
    uint64_t nodes = 0;

    FOR_ITEMS(item, api_get_arg(call, key)) {
        int node = api_resolve_node(call, value_as_string(item, ""));
        if (node == SLOT_NONE) {
            return false;
        }
        nodes |= 1ull << node;
    }
    *ret = nodes;
    return true;
}

struct value *api_make_move_row(const struct api_call *call, const struct table *table, const struct move *move)
{
    const struct vip *vip = &table->vips[move->vip];

    return value_row(call->arena, "vip %s, address %s, from %s, to %s, reason %s", vip->name, PREFIX_TEXT(&vip->address),
                     api_get_node_name(table, vip->owner), api_get_node_name(table, move->to), reason_text(move->reason));
}

static struct value *stranded(const struct api_call *call, const struct plan_input *input, uint32_t n_moves)
{
    struct value *names = value_array(call->arena);
    uint64_t *set = call->scratch->taken;

    (void)plan_stranded(input, call->scratch->moves, n_moves, set);
    for (int slot = 0; slot < call->table->vips_end && names != NULL && names->n < API_ROWS_MAX; slot++) {
        if (bitset_test(set, slot)) {
            value_say(call->arena, names, "%s", call->table->vips[slot].name);
        }
    }
    return names;
}

struct value *api_preview_moves(const struct api_call *call)
{
    struct plan_input input = api_make_plan_input(call->view);

    if (!nodes_argument(call, "fail", &input.excluded)) {
        return NULL;
    }
    if (!nodes_argument(call, "drain", &input.drained)) {
        return NULL;
    }
    uint64_t failed = input.excluded;
    struct survivors survivors = standing_find_survivors(call->core, failed, call->now);
    if (failed != 0) {
        input.excluded = standing_find_lost_nodes(call->core, failed, call->now);
    }
    uint32_t n = plan_moves(&input, &call->scratch->plan, call->scratch->moves, VIPS_MAX);
    struct value *rows = value_array(call->arena);
    for (uint32_t i = 0; i < n && i < API_ROWS_MAX; i++) {
        value_push(call->arena, rows, api_make_move_row(call, call->table, &call->scratch->moves[i]));
    }
    struct value *nowhere = stranded(call, &input, n); /* and in scratch->taken */
    struct value *result = value_row(call->arena, "moves %u, quorum %d, voters %u, voters_left %u, rows %p, nowhere %p, services %p", n,
                                     survivors.has_quorum, __builtin_popcountll(call->table->voters), survivors.n_voters, rows, nowhere,
                                     api_predict_move_effects_on_services(call, call->scratch->moves, n, call->scratch->taken, failed));
    if (call->table->pair.number != 0) {
        value_put_bool(call->arena, result, "pair", true);
    }
    api_put_warnings(call->arena, result, api_warn_of_split_groups(call->table, call->arena, NULL));
    return result;
}
