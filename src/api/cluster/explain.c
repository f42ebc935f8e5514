/* Why it is so, and what would be: both by the function that decides (placement/plan.h). */

#include "api/cluster/explain.h"

#include <stdarg.h>

#include "api/api.h"
#include "api/cluster/rows.h"
#include "api/cluster/timing.h"
#include "api/problems/condition_text.h"
#include "api/problems/finding.h"
#include "api/problems/kernel_errors.h"
#include "api/problems/reached.h"
#include "api/request/argument.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/stateless_holder.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "api/service/service_explain.h"
#include "api/service/service_plan.h"
#include "api/vip/bgp.h"
#include "api/vip/group.h"
#include "api/vip/port_failures.h"
#include "api/vip/readiness_rows.h"
#include "document/cluster_document.h"
#include "ownership/core.h"
#include "ownership/standing/impairments.h"
#include "ownership/standing/standing.h"
#include "ownership/standing/vip_conditions.h"
#include "placement/plan.h"
#include "table/bgp.h"
#include "table/role.h"
#include "table/vip/stateless.h"
#include "table/vip/track.h"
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

/* The step that decided, and which check when it is about one. */
static struct value *because(const struct api_call *call, int slot, const struct plan_candidate *candidate)
{
    const struct table *table = call->table;
    const struct vip *vip = &table->vips[slot];
    bool fails = candidate->step == CONDITION_CHECK_FAILS || candidate->step == CONDITION_LAST_RESORT;
    uint64_t checks = table_checks_of(table, vip) & table->required;

    if (fails || candidate->step == CONDITION_CHECK_UNKNOWN) {
        FOR_BITS(at, checks) {
            const struct check *check = &table->checks[at];
            if (has_bit(fails ? check->failing : ~check->passing, candidate->node)) {
                return value_format(call->arena, "%s: %s", condition_get_message(candidate->step, VIEW_PLACEMENT), check->spec.name);
            }
        }
    }
    if (candidate->step == CONDITION_ROLE_BARRED) {
        return value_format(call->arena, "%s (if its data is right: vipctl vip move %s --to %s)", condition_get_message(candidate->step, VIEW_PLACEMENT),
                            vip->name, table->nodes[candidate->node].name);
    }
    const struct learnt_port *port = candidate->step == CONDITION_PORT_DEAD ? api_find_port_lost_by_move(table, slot, candidate->node) : NULL;
    if (port != NULL) {
        return value_format(call->arena, "port %s fails: %s", api_format_port(call, port), port_sign_describe(learnt_port_get_sign(port, candidate->node)));
    }
    char name[DEV_SIZE];
    if ((candidate->step == CONDITION_TRACKED_INTERFACE_DOWN || candidate->step == CONDITION_TRACKED_INTERFACE_UNKNOWN) &&
        track_find_down_interface(table, vip, candidate->node, candidate->step == CONDITION_TRACKED_INTERFACE_DOWN, name)) {
        return value_format(call->arena, "%s: %s", condition_get_message(candidate->step, VIEW_PLACEMENT), name);
    }
    if (candidate->step == CONDITION_NO_BGP_ROUTER) {
        for (unsigned i = 0; i < NEIGHBORS_MAX; i++) {
            const char *missing = api_describe_missing_bgp_session(call, candidate->node, i);
            if (missing != NULL) {
                return value_format(call->arena, "%s", missing);
            }
        }
    }
    return value_string(call->arena, candidate->step == CONDITION_VIP_UNREACHABLE && vip->settings.bgp ? "its router recently refused the route, or a firewall dropped its packets"
                                                                                            : condition_get_message(candidate->step, VIEW_PLACEMENT));
}

/* The planner has no say while the link decides who holds a VIP. */
static void put_nodes_of_link_holder(const struct api_call *call, struct value *result, int holder)
{
    struct value *rows = value_array(call->arena);
    uint32_t n_owned[NODES_MAX] = { 0 };

    api_count_vips_per_node(call->table, n_owned);
    FOR_EACH_NODE(slot, node, call->table) {
        enum condition_kind step = CONDITION_NO_LEASE;
        const char *why = "running, but another node holds the VIP";

        if (slot == holder) {
            step = CONDITION_NONE;
            why = "no other host answers for the VIP";
        } else if (node->id != call->daemon->id && !has_bit(call->daemon->heard, slot)) {
            why = "unreachable";
        }
        value_push(call->arena, rows,
                   value_row(call->arena, "node %s, owner %d, chosen %d, because %s, cause %s, vips %u, weight %jd", node->name, slot == holder,
                             slot == holder, why, condition_get_code(step, VIEW_PLACEMENT), n_owned[slot], (int64_t)0));
    }
    value_fill(call->arena, result, "nodes %p", rows);
}

static void put_candidates(const struct api_call *call, struct value *result, int slot)
{
    struct plan_candidate candidates[NODES_MAX];
    struct plan_input input = api_make_plan_input(call->view);
    struct value *rows = value_array(call->arena);
    int n = plan_explain(&input, &call->scratch->plan, slot, candidates);
    bool is_known = api_has_quorum(call->view); /* Otherwise the planner knows only the past. */

    for (int i = 0; i < n; i++) {
        bool is_chosen = candidates[i].step == CONDITION_NONE || candidates[i].step == CONDITION_LAST_RESORT;
        struct value *why = is_known ? because(call, slot, &candidates[i]) : value_string(call->arena, "unknown without a quorum");

        value_push(call->arena, rows,
                   value_row(call->arena, "node %s, owner %d, chosen %d, because %p, cause %s, vips %u, weight %jd",
                             api_get_node_name(call->table, candidates[i].node), candidates[i].node == call->table->vips[slot].owner,
                             is_known && is_chosen, why,
                             condition_get_code(candidates[i].step, VIEW_PLACEMENT), candidates[i].load, (int64_t)candidates[i].weight));
    }
    if (api_get_link_holder(call->view, slot) != SLOT_NONE) {
        put_nodes_of_link_holder(call, result, api_get_link_holder(call->view, slot));
    } else {
        value_fill(call->arena, result, "nodes %p", rows);
    }
    if (n > 0) {
        static const char *const of[] = { "cluster", "group", "vip" };
        static_assert(countof(of) == PLAN_FAILBACK_VIP + 1, "each source of a failback mode has a name");
        char mode[CLUSTER_SETTING_SIZE];

        cluster_failback(call->scratch->plan.failback_ms, mode);
        value_fill(call->arena, result, "failback %p", value_row(call->arena, "mode %s, of %s", mode, of[call->scratch->plan.failback_of]));
    }
}

/* Without a quorum, a node knows only its own results. Returns the set with this node if its check has that result. */
static uint64_t find_own_result(const struct api_call *call, int check, enum damping_verdict verdict)
{
    const struct core *core = call->daemon->holder != NULL ? call->daemon->holder : call->core;
    int self = table_node_by_id(call->table, call->daemon->id);

    return self != SLOT_NONE && core_own_check(core, check) == verdict ? 1ull << self : 0;
}

/* The checks that the VIP has, its own, its group's and the nodes', and what they say: {name, required, passes, fails}. */
static void put_checks(const struct api_call *call, struct value *result, const struct vip *vip)
{
    struct value *rows = value_array(call->arena);
    uint64_t admitted = 0; /* The results of the other nodes are outdated. */

    FOR_EACH_NODE(slot, node, call->table) {
        admitted |= (uint64_t)(node->status == NODE_ADMITTED) << slot;
    }
    FOR_BITS(at, table_checks_of(call->table, vip)) {
        const struct check *check = &call->table->checks[at];
        uint64_t passing = check->passing & admitted;
        uint64_t failing = check->failing & admitted;

        if (!api_has_quorum(call->view)) {
            passing = find_own_result(call, at, DAMPING_PASSES);
            failing = find_own_result(call, at, DAMPING_FAILS);
        }
        value_push(call->arena, rows,
                   value_row(call->arena, "name %s, required %d, passes %p, fails %p", check->spec.name, check->spec.weight == 0,
                             api_list_node_names(call, passing), api_list_node_names(call, failing)));
    }
    value_fill(call->arena, result, "checks %p", rows);
}

/* How it stands with kernels that refuse the address, and with other hosts that have it or say so. */
static struct value *about_hosts(const struct api_call *call, int slot)
{
    const struct vip *vip = &call->table->vips[slot];
    const char *owner = api_get_node_name(call->table, vip->owner);
    struct conditions list;

    conditions_list_for_vip(call->core, slot, call->now, &list);
    const struct condition *obstacle = conditions_find_for_view(&list, VIEW_ADDRESS);
    if (obstacle != NULL) {
        return value_format(call->arena, "%s", api_describe_condition(call, obstacle, VIEW_ADDRESS));
    }
    if (vip_is_attached(vip)) {
        return value_format(call->arena, "Routing: the provider routes the VIP to its owner, as requested by program %s", vip->settings.attach);
    }
    if (api_describe_routed_vip_in_subnet(call, vip) != NULL) {
        return value_format(call->arena, "%s", api_describe_routed_vip_in_subnet(call, vip));
    }
    if (bgp_is_vip_unannounced(call->table, vip)) {
        return value_format(call->arena, "Routing: no node announces the VIP, because a BGP session is missing (see vipctl bgp)");
    }
    if (vip->settings.bgp) {
        const char *by = api_join_node_names(call, bgp_get_announcing_nodes(call->table, vip), NODES_MAX);
        if (!vip_is_everywhere(vip)) {
            return value_format(call->arena, "Routing: routers send clients to node %s, which announces the VIP", by);
        }
        if (vip->owner != SLOT_NONE && node_faults_prevent_services(&call->table->nodes[vip->owner].faults)) {
            return value_format(call->arena, "Routing: routers send clients to each node that announces the VIP: %s. The owner %s cannot run "
                                             "services, so it forwards none of their connections.", by, owner);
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
    api_put_readiness(call, result, slot);
    value_fill(call->arena, result, "kernel_errors %p", api_explain_kernel_errors(call, &call->table->vips[slot]));
    struct value *reachability = api_explain_reachability(call, slot);
    if (!api_has_quorum(call->view)) {
        reachability = value_string(call->arena, "Reachable: unknown, because this node has no quorum");
    }
    return value_fill(call->arena, result, "hosts %p, asked %p", about_hosts(call, slot), reachability);
}

/* Appends a row that describes one requirement for holding VIPs, and whether the node meets it. */
static PRINTF(5, 6) void add_requirement(const struct api_call *call, struct value *rows, enum condition_kind cause, bool ok, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    const char *text = api_vformat(call, format, args);
    va_end(args);
    value_push(call->arena, rows, value_row(call->arena, "ok %d, text %s, cause %s", ok, text, condition_get_code(cause, VIEW_REQUIREMENT)));
}

/* What its health checks say; only what requires one is concerned. */
static void explain_checks(const struct api_call *call, struct value *rows, int node)
{
    FOR_FIRST(at, call->table->checks, CHECKS_MAX) {
        if (at->spec.name[0] != '\0' && ((at->passing | at->failing) >> node & 1) != 0) {
            bool fails = at->failing >> node & 1;
            enum node_state state = api_get_node_state(call->view, node);
            if (state == NODE_STATE_DOWN || state == NODE_STATE_FENCED) {
                add_requirement(call, rows, CONDITION_CHECK_UNKNOWN, false, "check %s is unknown while the node is %s", at->spec.name,
                                api_node_state_to_string(state));
            } else if (fails) {
                add_requirement(call, rows, CONDITION_CHECK_FAILS, false, "check %s fails: %s", at->spec.name,
                                at->spec.weight > 0 ? "the node is less preferred" : "VIPs that require it are not placed here");
            } else if (has_bit(at->bar.barred, node)) {
                add_requirement(call, rows, CONDITION_ROLE_BARRED, false, "check %s passes, but the node is %s", at->spec.name,
                                condition_get_message(CONDITION_ROLE_BARRED, VIEW_PLACEMENT));
            } else {
                add_requirement(call, rows, CONDITION_CHECK_FAILS, true, "check %s passes", at->spec.name);
            }
        }
    }
}

static void explain_ports(const struct api_call *call, struct value *rows, int node)
{
    struct port_failures failures;

    if (!api_has_quorum(call->view)) {
        return;
    }
    api_list_port_failures(call->table, 1ull << node, &failures);
    FOR_FIRST(failure, failures.items, failures.n) {
        value_push(call->arena, rows,
                   value_row(call->arena, "ok %d, text %s, cause %s", false, api_describe_port_failure(call, failure),
                             problem_cause_to_string(PROBLEM_PORT_FAILING)));
    }
}

/* Returns the first condition that violates the requirement, or NULL. */
static const struct condition *find_violation(const struct conditions *list, enum requirement requirement)
{
    FOR_FIRST(condition, list->items, list->n) {
        if (CONDITION_TYPES[condition->kind].requirement == requirement) {
            return condition;
        }
    }
    return NULL;
}

static void add_violation(const struct api_call *call, struct value *rows, const struct condition *condition)
{
    add_requirement(call, rows, condition->kind, false, "%s", api_describe_condition(call, condition, VIEW_REQUIREMENT));
}

/* Appends the row of a kind whose message has no placeholders. */
static void add_plain_requirement(const struct api_call *call, struct value *rows, enum condition_kind kind, bool ok)
{
    add_requirement(call, rows, kind, ok, "%s", condition_get_message(kind, VIEW_REQUIREMENT));
}

static void explain_membership(const struct api_call *call, struct value *rows, const struct conditions *list)
{
    /* A requirement that is met gets a row with this message, if any, and with the code of this kind. */
    static const struct
    {
        enum requirement requirement;
        enum condition_kind kind;
        const char *message;
    } LINES[] = {
        { REQUIREMENT_NO_WITNESS, CONDITION_WITNESS, "it is not a witness" },
        { REQUIREMENT_IN_SERVICE, CONDITION_FENCED, "it is in service" },
        { REQUIREMENT_MEMBER, CONDITION_REMOVING, NULL },
        { REQUIREMENT_NO_DRAIN, CONDITION_DRAINED, "it is not drained" },
        { REQUIREMENT_NO_SHUTDOWN, CONDITION_SHUTTING_DOWN, "it is not shutting down" },
    };

    FOR_FIRST(line, LINES, countof(LINES)) {
        const struct condition *violation = find_violation(list, line->requirement);

        if (violation != NULL) {
            add_violation(call, rows, violation);
        } else if (line->requirement == REQUIREMENT_NO_DRAIN && maintenance_has(&call->table->maintenance, list->node)) {
            add_plain_requirement(call, rows, CONDITION_MAINTENANCE, true);
        } else if (line->message != NULL) {
            add_requirement(call, rows, line->kind, true, "%s", line->message);
        }
    }
}

/* Heard by the leader, with a lease, and doing what it is told. */
static void explain_usable(const struct api_call *call, struct value *rows, const struct conditions *list)
{
    uint32_t lease_ms = core_node_lease_ms(call->core, list->node, call->now);
    enum condition_kind bar = conditions_find_bar(call->core, list->node, call->now);
    bool has_lease = lease_ms > 0 && !conditions_include(list, CONDITION_HEARTBEAT_TIMEOUT);

    if (has_lease && CONDITION_TYPES[bar].requirement == REQUIREMENT_UNIMPAIRED) {
        add_plain_requirement(call, rows, bar, false);
        return;
    }
    if (has_bit(api_get_usable_nodes(call->view), list->node) || (has_lease && bar != CONDITION_NONE)) {
        add_requirement(call, rows, CONDITION_NO_LEASE, true, "it is reachable, and its lease is valid for another %u ms", lease_ms);
        return;
    }
    const struct condition *violation = find_violation(list, REQUIREMENT_LEASE);
    enum condition_kind kind = violation != NULL ? violation->kind : CONDITION_NO_LEASE;
    add_requirement(call, rows, kind, false, "%s%s", condition_get_message(kind, VIEW_REQUIREMENT), api_format_peer_rejection(call, list->node));
}

/* What the table has of a node that is not heard is old; this node asks its own kernel. */
static void explain_links(const struct api_call *call, struct value *rows, const struct conditions *list)
{
    int slot = list->node;
    const struct node *node = &call->table->nodes[slot];
    const struct report *own = node->id == call->daemon->id ? core_report(call->core) : NULL;
    const struct link *links = own != NULL ? own->links : node->links;
    unsigned n_links = own != NULL ? own->n_links : node->n_links;

    if (own == NULL && conditions_include(list, CONDITION_HEARTBEAT_TIMEOUT)) {
        add_plain_requirement(call, rows, CONDITION_INTERFACES_UNKNOWN, false);
        return;
    }
    FOR_FIRST(condition, list->items, list->n) {
        if (CONDITION_TYPES[condition->kind].requirement != REQUIREMENT_HOST) {
            continue;
        }
        add_violation(call, rows, condition);
        if (condition_has_effect(condition->kind, EFFECT_BARS_HOLDING)) {
            return; /* The node may report its interfaces as down for this reason. */
        }
    }
    for (unsigned i = 0; i < node->n_tracked; i++) {
        add_requirement(call, rows, CONDITION_TRACKED_INTERFACE_DOWN, node->tracked[i].up, "interface %s, which VIPs track, is %s", node->tracked[i].name,
                        node->tracked[i].up ? "up" : "down or missing, so those VIPs cannot be held here");
    }
    if (n_links == 0) {
        add_plain_requirement(call, rows, CONDITION_NO_INTERFACE, false);
    }
    FOR_FIRST(link, links, n_links) {
        add_requirement(call, rows, CONDITION_INTERFACE_DOWN, link->up, "interface %s is %s%s", link->name, link->up ? "up" : "down",
                        link->no_ipv6 ? ", without IPv6" : "");
        if (plan_link_is_dead(call->table, slot, link)) {
            add_requirement(call, rows, CONDITION_DEAD_LINK, false, "%s", api_describe_dead_link(call, slot, link));
        }
    }
}

/* Returns why the planner leaves the node out for every VIP, or CONDITION_NONE. */
static enum condition_kind find_exclusion(const struct api_call *call, int slot)
{
    const struct node *node = &call->table->nodes[slot];
    struct plan_input input = api_make_plan_input(call->view);
    enum condition_kind step = plan_on_node(&input, slot);
    enum condition_kind fault = node_faults_find_effect(&node->faults, EFFECT_BARS_HOLDING);

    if (fault != CONDITION_NONE && (step == CONDITION_NONE || step == CONDITION_NO_LEASE)) {
        return fault;
    }
    if (step == CONDITION_NONE && !node_has_link_up(node)) {
        return CONDITION_INTERFACES_DOWN;
    }
    return step;
}

/* What a node needs to be given VIPs, one after the other; whether it can be is the planner's word (steps of plan_on_node()). */
static struct value *explain_node(const struct api_call *call, const char *name)
{
    int slot = api_resolve_node(call, name);

    if (slot == SLOT_NONE) {
        return NULL;
    }
    struct value *rows = value_array(call->arena);
    struct conditions list;

    api_list_node_conditions(call, slot, &list);
    explain_membership(call, rows, &list);
    explain_usable(call, rows, &list);
    explain_links(call, rows, &list);
    for (unsigned i = 0; i < NEIGHBORS_MAX; i++) {
        const char *missing = api_describe_missing_bgp_session(call, slot, i);
        if (missing != NULL) {
            add_requirement(call, rows, CONDITION_NO_BGP_ROUTER, false, "it has %s", missing);
        }
    }
    explain_checks(call, rows, slot);
    explain_ports(call, rows, slot);
    const char *slows = api_describe_timing_slowdown(call, slot);
    if (slows != NULL) {
        add_requirement(call, rows, CONDITION_SLOWS_TIMING, false, "%s", slows);
    }
    enum condition_kind step = find_exclusion(call, slot);
    struct value *result = value_row(call->arena, "node %p, can_hold %d", api_make_node_row(call, slot), step == CONDITION_NONE);
    if (step != CONDITION_NONE) {
        struct node_diagnosis trouble;
        api_diagnose_node(call, slot, &trouble);
        const char *why = condition_get_message(step, VIEW_PLACEMENT);
        if (step == CONDITION_NOT_ADMITTED && trouble.why != NULL) {
            why = trouble.why;
        }
        value_fill(call->arena, result, "because %s, cause %s", why, condition_get_code(step, VIEW_PLACEMENT));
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

static struct value *list_vip_names(const struct api_call *call, const uint64_t *set)
{
    struct value *names = value_array(call->arena);

    for (int slot = 0; slot < call->table->vips_end && names != NULL && names->n < API_ROWS_MAX; slot++) {
        if (bitset_test(set, slot)) {
            value_say(call->arena, names, "%s", call->table->vips[slot].name);
        }
    }
    return names;
}

/* The planner does not count a VIP as stranded that would follow a promotion. Until then it is down, so this adds it to `down`, and returns
 * the names of such VIPs. */
static struct value *add_vips_awaiting_role(const struct api_call *call, const struct plan_input *input, uint32_t n_moves, uint64_t *down)
{
    uint64_t awaiting[VIPS_MAX / 64] = { 0 };
    uint64_t left = input->usable & ~input->excluded & ~input->drained;

    FOR_VIPS(slot, vip, call->table) {
        bool loses_owner = vip->owner != SLOT_NONE && has_bit(input->excluded, vip->owner);
        bitset_assign(awaiting, slot, loses_owner && role_can_move_vip(call->table, vip, left));
    }
    FOR_FIRST(move, call->scratch->moves, n_moves) {
        if (move->to != SLOT_NONE) {
            bitset_assign(awaiting, move->vip, false);
        }
    }
    for (size_t word = 0; word < countof(awaiting); word++) {
        down[word] |= awaiting[word];
    }
    return list_vip_names(call, awaiting);
}

static struct value *list_unready_targets(const struct api_call *call, uint32_t n_moves)
{
    struct value *rows = value_array(call->arena);
    struct port_failures failures;

    api_list_ports_lost_by_moves(call->table, call->scratch->moves, n_moves, &failures);
    FOR_FIRST(failure, failures.items, failures.n) {
        value_push(call->arena, rows, api_make_port_failure_row(call, failure));
    }
    return rows;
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
    (void)plan_stranded(&input, call->scratch->moves, n, call->scratch->taken);
    struct value *awaiting = add_vips_awaiting_role(call, &input, n, call->scratch->taken);
    struct value *nowhere = list_vip_names(call, call->scratch->taken);
    struct value *result = value_row(call->arena, "moves %u, quorum %d, voters %u, voters_left %u, rows %p, nowhere %p, services %p", n,
                                     survivors.has_quorum, __builtin_popcountll(call->table->voters), survivors.n_voters, rows, nowhere,
                                     api_predict_move_effects_on_services(call, call->scratch->moves, n, call->scratch->taken, failed));
    value_put(call->arena, result, "unready", list_unready_targets(call, n));
    if (value_first(awaiting) != NULL) {
        value_put(call->arena, result, "awaits_role", awaiting);
    }
    if (stateless_is_used(call->table)) {
        value_fill(call->arena, result, "has_stateless %d, all_stateless %d", true, stateless_covers_all_vips(call->table));
    }
    if (call->table->pair.number != 0) {
        value_put_bool(call->arena, result, "pair", true);
    }
    api_put_warnings(call->arena, result, api_warn_of_split_groups(call->table, call->arena, NULL));
    return result;
}
