/* `--wait`: whether a change is real, not only committed. The client's library asks again and again; the daemon answers
 * at once when it is so and else after about a second. */

#include "api/dispatch/wait.h"

#include <stdio.h>
#include <string.h>

#include "api/api.h"
#include "api/cluster/maintenance.h"
#include "api/cluster/member.h"
#include "api/cluster/rows.h"
#include "api/dispatch/group_wait.h"
#include "api/dispatch/wait_served.h"
#include "api/problems/kernel_errors.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "api/request/row_cause.h"
#include "api/service/service_rows.h"
#include "api/vip/exclusivity.h"
#include "api/vip/provider.h"
#include "base/buffer.h"
#include "ownership/core.h"
#include "ownership/holder/trial.h"
#include "ownership/standing/vip_conditions.h"
#include "ownership/view/conditions.h"
#include "placement/plan.h"
#include "table/vip/fallback.h"
#include "table/vip/port_moves.h"
#include "table/vip/provider.h"
#include "table/vip/units.h"
#include "table/zone.h"
#include "wire/value.h"

#define WHY_SIZE 352

/* Returns whether the request gives VIPs their routes and rules, so that it is not in effect while the kernel refuses those. */
static bool changes_routes(const struct control_request *request)
{
    static const char *const ATTRIBUTES[] = {"route", "rule", "source", "dev"};
    const struct value *set = value_get(request->args, "set");

    if (!streq(request->op, "vip.set")) {
        return streq(request->op, "vip.add");
    }
    for (size_t i = 0; i < countof(ATTRIBUTES); i++) {
        if (value_get(set, ATTRIBUTES[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* The wait for one change: which VIPs or which node, and what of them. */
struct value *api_make_wait_args(struct value_arena *arena, const struct control_request *request)
{
    const struct value *vips = value_get(request->args, "vips");
    const char *to = value_get_string(request->args, "to", NULL);
    bool maintains = strncmp(request->op, "maintenance.", 12) == 0; /* the node whose turn it is then is another matter */
    const char *node = maintains ? NULL : value_get_string(request->args, "node", NULL);
    struct value *wait = value_map(arena);

    if (vips != NULL) {
        struct value *names = value_array(arena);
        FOR_ITEMS(item, vips) {
            value_say(arena, names, "%s", api_get_vip_name_after_change(request, item, (char[NAME_SIZE]){0}));
        }
        value_put(arena, wait, "vips", names);
    }
    value_fill(arena, wait, "to %s?", to);
    if (streq(request->op, "node.set") && value_get(request->args, "name") != NULL) {
        node = value_get_string(request->args, "name", node); /* so it is called then */
    }
    if (strncmp(request->op, "service.", 8) == 0) {
        const char *name = value_get_string(request->args, "name", NULL);

        value_fill(arena, wait, "service %s, backend %s", value_get_string(request->args, "rename", name),
                   value_get_string(request->args, "backend", NULL));
    }
    value_fill(arena, wait, "node %s?", node);
    if (streq(request->op, "node.set")) {
        value_put_string(arena, wait, "role", value_get_string(request->args, "role", NULL));
    }
    if (changes_routes(request)) {
        value_put_bool(arena, wait, "routes", true);
    }
    value_put_string(arena, wait, "until", request->op);
    return wait;
}

/* A deleted VIP's slot as long as its address is reserved, or SLOT_NONE. */
static int tombstone(const struct table *table, const char *name)
{
    struct prefix prefix;
    int slot = prefix_parse(name, &prefix, NULL) == 0 ? table_vip_by_addr(table, &prefix.addr) : SLOT_NONE;

    if (slot == SLOT_NONE) {
        slot = zone_find_vip(table, name, NULL);
    }
    for (int i = 0; slot == SLOT_NONE && i < table->vips_end; i++) {
        if (table->vips[i].used && table->vips[i].deleted && streq(table->vips[i].name, name)) {
            slot = i;
        }
    }
    return slot != SLOT_NONE && table->vips[slot].deleted ? slot : SLOT_NONE;
}

static bool deleted_settled(const struct api_view *view, const char *name, char why[WHY_SIZE])
{
    int slot = tombstone(view->table, name);

    if (slot == SLOT_NONE || core_vip_settled(view->core, slot, view->now)) {
        return true;
    }
    const char *prev = api_get_node_name(view->table, view->table->vips[slot].prev);
    snprintf(why, WHY_SIZE, "%.60s is still being released by %.63s", name, prev != NULL ? prev : "its owner");
    return false;
}

/* Whether some node could own it now, so that an owner that may not is about to change. */
static bool has_candidate(const struct api_view *view, const struct vip *vip)
{
    uint64_t usable = api_get_usable_nodes(view);

    for (int node = 0; node < NODES_MAX; node++) {
        if (usable >> node & 1 && table_may_own(view->table, node, vip)) {
            return true;
        }
    }
    return false;
}

static bool vip_settled(const struct api_view *view, int slot, int to, char why[WHY_SIZE])
{
    const struct vip *vip = &view->table->vips[slot];
    char state_why[192] = "";
    enum vip_state state = api_get_vip_state(view, slot, state_why);

    if (!vip->settings.enabled) {
        snprintf(why, WHY_SIZE, "%.63s is still being released", vip->name);
        return state == VIP_DISABLED && core_vip_settled(view->core, slot, view->now);
    }
    if (state != VIP_HELD) {
        snprintf(why, WHY_SIZE, "%.63s: %.120s", vip->name, state_why);
        return false;
    }
    struct conditions list;
    conditions_list_for_vip(view->core, slot, view->now, &list);
    const struct condition *pending = conditions_find_for_view(&list, VIEW_WAIT);
    if (pending != NULL) {
        condition_describe(view->table, pending, VIEW_WAIT, why, WHY_SIZE);
        return false;
    }
    if (fallback_get_trial_origin(vip) != SLOT_NONE) {
        snprintf(why, WHY_SIZE, "%.63s is held, but %.120s has only just started", vip->name, units_get_list(view->table, vip));
        return false;
    }
    if (to != SLOT_NONE && vip->owner != to) {
        snprintf(why, WHY_SIZE, "%.63s is still on %.63s", vip->name, api_get_node_name(view->table, vip->owner));
        return false;
    }
    if ((!table_may_own(view->table, vip->owner, vip) && has_candidate(view, vip)) ||
        (vip->settings.pinned != SLOT_NONE && !core_settled(view->core, slot, SLOT_NONE, view->now))) {
        snprintf(why, WHY_SIZE, "%.63s is about to move", vip->name);
        return false;
    }
    return true;
}

/* A change of attributes or a document may ask a VIP to move, or change what its owner's kernel has of it. */
static bool is_carried_out(const struct api_view *view, const char *until, uint64_t index, int slot, char why[WHY_SIZE])
{
    snprintf(why, WHY_SIZE, "%.63s may be about to move, or its node has not applied the change yet", view->table->vips[slot].name);
    return (!streq(until, "vip.set") && !streq(until, "apply") && !streq(until, "vip.pause")) || !core_change_pending(view->core, slot, index);
}

static bool routes_settled(const struct api_view *view, int slot, char why[WHY_SIZE])
{
    const struct vip *vip = &view->table->vips[slot];
    const char *error = api_get_route_error(view->table, vip);

    if (!vip->settings.enabled || vip->owner == SLOT_NONE) {
        return true;
    }
    if (core_has_unreported_errors(view->core, vip->owner)) {
        snprintf(why, WHY_SIZE, "%.63s is held, but it is not known yet whether its routes and rules were accepted", vip->name);
        return false;
    }
    if (error != NULL) {
        snprintf(why, WHY_SIZE, "%.63s is held, but the kernel of %.63s refuses %s", vip->name, api_get_node_name(view->table, vip->owner), error);
        return false;
    }
    return true;
}

static bool vips_settled(const struct api_view *view, const struct value *args, const struct value *vips,
                         char why[WHY_SIZE])
{
    const char *to_name = value_get_string(args, "to", NULL);
    int to = to_name == NULL ? SLOT_NONE : table_node_find(view->table, to_name);
    const char *until = value_get_string(args, "until", "");
    bool gone = streq(until, "vip.del");
    bool awaits_routes = value_get_bool(args, "routes", false) || streq(until, "apply");

    FOR_ITEMS(item, vips) {
        const char *name = value_as_string(item, "");
        int slot = api_find_vip_slot(view->table, name);
        if (slot == SLOT_NONE) {
            if (!deleted_settled(view, name, why)) {
                return false;
            }
            continue;
        }
        if (!gone && !streq(until, "vip.pause") && !vip_settled(view, slot, to, why)) {
            return false;
        }
        if (!gone && !is_carried_out(view, until, value_get_uint(args, "index", 0), slot, why)) {
            return false;
        }
        if (awaits_routes && !routes_settled(view, slot, why)) {
            return false;
        }
    }
    return gone || api_have_groups_followed(view, args, why, WHY_SIZE);
}

/* Every VIP of the cluster; `why` names the first that is not. */
static bool all_settled(const struct api_view *view, char why[WHY_SIZE])
{
    const struct table *table = view->table;

    if (core_settled(view->core, SLOT_NONE, SLOT_NONE, view->now)) {
        return true;
    }
    FOR_VIPS(slot, vip, table) {
        if (!vip_settled(view, slot, SLOT_NONE, why)) {
            return false;
        }
    }
    snprintf(why, WHY_SIZE, "VIPs are still being released");
    return false;
}

static bool node_settled(const struct api_view *view, const struct value *args, const char *name, char why[WHY_SIZE])
{
    int node = table_node_find(view->table, name);
    const char *until = value_get_string(args, "until", "");

    if (node == SLOT_NONE) {
        return true;
    }
    if (strncmp(until, "node.", 5) == 0) {
        return api_is_node_change_in_effect(view, args, node, why, WHY_SIZE);
    }
    if (streq(until, "undrain")) {
        snprintf(why, WHY_SIZE, "%.63s is not up yet", name);
        return api_get_node_state(view, node) == NODE_STATE_UP;
    }
    if (streq(until, "leader.transfer")) {
        snprintf(why, WHY_SIZE, "%.63s is not the leader yet", name);
        return core_leader(view->core) == view->table->nodes[node].id;
    }
    if (core_settled(view->core, SLOT_NONE, node, view->now)) {
        uint32_t n_kept = core_count_kept_connections(view->core, node, view->now);
        snprintf(why, WHY_SIZE, "%.63s still serves %u open connection%s", name, n_kept, plural(n_kept));
        return !core_may_keep_connections(view->core, node, view->now);
    }
    uint32_t loads[NODES_MAX];
    api_count_vips_per_node(view->table, loads);
    if (loads[node] > 0) {
        snprintf(why, WHY_SIZE, "%.63s still owns %u VIP%s", name, loads[node], plural(loads[node]));
        return false;
    }
    FOR_VIPS(slot, vip, view->table) {
        if ((vip->prev == node || trial_get_origin(view->core, slot) == node) && !vip_settled(view, slot, SLOT_NONE, why)) {
            return false;
        }
    }
    snprintf(why, WHY_SIZE, "%.63s is still releasing its VIPs, or is still the leader", name);
    return false;
}

/* A VIP that no node can hold does not count. */
static bool any_moves(const struct api_view *view)
{
    char why[192];

    FOR_USED_VIPS(slot, vip, view->table) {
        if (vip_state_moves(api_get_vip_state(view, slot, why))) {
            return true;
        }
    }
    return false;
}

/* A document may change services too. Its wait has no `until` if it is for all VIPs. */
static bool document_services_settled(const struct api_view *view, const struct value *args, char why[WHY_SIZE], enum wait_cause *ret_cause)
{
    uint64_t index = value_get_uint(args, "index", 0);

    if (index == 0 || !streq(value_get_string(args, "until", "apply"), "apply")) {
        return true;
    }
    *ret_cause = WAIT_CAUSE_SERVICE_PENDING;
    return api_are_changed_services_set_up(view, index, why, WHY_SIZE);
}

/* Returns whether the change has taken effect. If it has not, `why` and `*ret_cause` give the reason. */
static bool settled(const struct api_view *view, const struct control_request *request, char why[WHY_SIZE], enum wait_cause *ret_cause)
{
    const struct value *vips = value_get(request->args, "vips");
    const char *node = value_get_string(request->args, "node", NULL), *until = value_get_string(request->args, "until", "");

    if (view->local) {
        *ret_cause = WAIT_CAUSE_NO_QUORUM;
        snprintf(why, WHY_SIZE, "the cluster has no quorum, so it has no leader");
        return false;
    }
    if (view->table->applied < value_get_uint(request->args, "index", 0)) {
        *ret_cause = WAIT_CAUSE_NOT_APPLIED;
        snprintf(why, WHY_SIZE, "the answering node has not applied the change yet");
        return false;
    }
    if (node == NULL && value_get(request->args, "service") == NULL && !api_are_kinds_in_effect(view, request->args, why, WHY_SIZE)) {
        *ret_cause = WAIT_CAUSE_VIP_PENDING;
        return false;
    }
    if (vips != NULL) {
        *ret_cause = WAIT_CAUSE_VIP_PENDING;
        return vips_settled(view, request->args, vips, why) && document_services_settled(view, request->args, why, ret_cause);
    }
    if (node != NULL) {
        *ret_cause = WAIT_CAUSE_NODE_PENDING;
        return node_settled(view, request->args, node, why);
    }
    if (value_get(request->args, "service") != NULL) {
        *ret_cause = WAIT_CAUSE_SERVICE_PENDING;
        return api_is_service_change_in_effect(view, request->args, why, WHY_SIZE);
    }
    if (strncmp(until, "maintenance.", 12) == 0) {
        *ret_cause = WAIT_CAUSE_MAINTENANCE_PENDING;
        return api_is_maintenance_change_in_effect(view, why, WHY_SIZE);
    }
    if (streq(until, "rebalance")) {
        *ret_cause = WAIT_CAUSE_REBALANCING;
        snprintf(why, WHY_SIZE, "the VIPs are still being rebalanced");
        return view->table->rebalance == 0 && !any_moves(view);
    }
    *ret_cause = WAIT_CAUSE_VIP_PENDING;
    if (until[0] != '\0') {
        return true; /* settings are real once applied */
    }
    return all_settled(view, why) && document_services_settled(view, request->args, why, ret_cause);
}

/* Returns a VIP that the awaited change should move, and whose move has failed at its provider; or NULL. */
static const struct vip *find_failed_provider_move(const struct api_view *view, const struct value *args)
{
    const struct table *table = view->table;
    const char *until = value_get_string(args, "until", "");

    if (view->local || table->applied < value_get_uint(args, "index", 0)) {
        return NULL;
    }
    if (streq(until, "drain") || streq(until, "node.remove")) {
        int node = table_node_find(table, value_get_string(args, "node", ""));
        FOR_VIPS(slot, vip, table) {
            if (vip->owner == node && provider_has_move_failed(vip) && (vip->obstacles.provider == PROVIDER_UNCONFIRMED || !has_candidate(view, vip))) {
                return vip;
            }
        }
        return NULL;
    }
    int to = table_node_find(table, value_get_string(args, "to", ""));
    FOR_ITEMS(item, value_get(args, "vips")) {
        int slot = api_find_vip_slot(table, value_as_string(item, ""));
        if (slot != SLOT_NONE && to != SLOT_NONE && provider_has_move_failed(&table->vips[slot]) && has_bit(table->vips[slot].refused, to)) {
            return &table->vips[slot];
        }
    }
    return NULL;
}

/* Returns a VIP that the awaited change should move, and that stays because its units fail at the target; or NULL. */
static const struct vip *find_failed_unit_move(const struct api_view *view, const struct value *args)
{
    const struct table *table = view->table;
    const char *until = value_get_string(args, "until", "");
    uint64_t index = value_get_uint(args, "index", 0);

    if (view->local || table->applied < index) {
        return NULL;
    }
    if (streq(until, "drain") || streq(until, "node.remove")) {
        int node = table_node_find(table, value_get_string(args, "node", ""));
        return node != SLOT_NONE && table->nodes[node].status == NODE_ADMITTED ? fallback_find_stuck_vip(table, node) : NULL;
    }
    int to = table_node_find(table, value_get_string(args, "to", ""));
    FOR_ITEMS(item, streq(until, "vip.move") ? value_get(args, "vips") : NULL) {
        int slot = api_find_vip_slot(table, value_as_string(item, ""));
        if (slot == SLOT_NONE) {
            continue;
        }
        const struct vip *vip = &table->vips[slot];
        bool has_moved_on = vip->moved > index && vip->reason == REASON_HEALTH;
        int target = to == SLOT_NONE && has_moved_on ? vip->prev : to;
        if (target != SLOT_NONE && has_bit(fallback_get_unit_failures(vip), target)) {
            return vip;
        }
    }
    return NULL;
}

/* Writes why the move of a VIP since the entry `index` has failed at a port. Returns false if it has not, or if the VIP is about to return. */
static bool describe_failed_move(const struct api_view *view, int slot, uint64_t index, char why[WHY_SIZE])
{
    const struct table *table = view->table;
    const struct vip *vip = &table->vips[slot];
    bool has_moved_on = vip->reason == REASON_HEALTH && vip->cause.kind == CONDITION_CLIENTS_UNANSWERED && vip->prev != SLOT_NONE;
    int target = vip->owner;
    int other = port_moves_get_origin(vip);
    char failure[256];

    if (has_moved_on) {
        target = vip->prev;
        other = vip->owner;
    }
    if (vip->moved < index || other == SLOT_NONE || trial_awaits_clients(view->core, slot) || !core_vip_settled(view->core, slot, view->now)) {
        return false;
    }
    const struct learnt_port *port = port_moves_find_harmed_port(table, slot, other, target);
    if (port == nullptr || !(has_moved_on || port->fails_since_arrival)) {
        return false;
    }
    snprintf(why, WHY_SIZE, "%s; the VIP is on %.63s", port_moves_describe_failure(table, port, target, failure, sizeof failure), table->nodes[vip->owner].name);
    return true;
}

/* Writes why a failing port has thwarted the awaited move or drain. Returns false if none has. A drain may end on any node that works. */
static bool describe_port_failure(const struct api_view *view, const struct value *args, char why[WHY_SIZE])
{
    const struct table *table = view->table;
    const char *until = value_get_string(args, "until", "");
    uint64_t index = value_get_uint(args, "index", 0);

    if (view->local || table->applied < index || !plan_has_failing_ports(table)) {
        return false;
    }
    FOR_ITEMS(item, streq(until, "vip.move") && index != 0 ? value_get(args, "vips") : NULL) {
        int slot = api_find_vip_slot(table, value_as_string(item, ""));
        if (slot != SLOT_NONE && describe_failed_move(view, slot, index, why)) {
            return true;
        }
    }
    int node = table_node_find(table, value_get_string(args, "node", ""));
    if (node == SLOT_NONE || !(streq(until, "drain") || streq(until, "node.remove"))) {
        return false;
    }
    FOR_VIPS(slot, vip, table) {
        if (index != 0 && vip->prev == node && port_moves_get_origin(vip) == node && describe_failed_move(view, slot, index, why)) {
            return true;
        }
    }
    return port_moves_describe_stuck_drain(table, node, why, WHY_SIZE);
}

bool api_awaits_removal(const struct table *table, const struct control_request *request, uint64_t id)
{
    int slot = table_node_find(table, value_get_string(request->args, "node", ""));

    return streq(value_get_string(request->args, "until", ""), "node.remove") && (slot == SLOT_NONE || table->nodes[slot].id == id);
}

static bool is_bad(const struct control_request *request)
{
    const struct value *vips = value_get(request->args, "vips");

    return vips != NULL && (!value_is(vips, VALUE_ARRAY) || vips->n > API_VIPS_MAX);
}

uint32_t api_wait_ms(const struct control_request *request)
{
    uint32_t ms = request->timeout_ms;

    return ms == 0 || ms > API_WAIT_MS ? API_WAIT_MS : ms;
}

bool api_settled(const struct api_view *view, const struct control_request *request, bool *ret_bad)
{
    char why[WHY_SIZE] = "";
    enum wait_cause cause;

    *ret_bad = is_bad(request);
    if (*ret_bad || !settled(view, request, why, &cause)) {
        return false;
    }
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct api_call call = API_INTERNAL_CALL(view, &arena);
    return api_judge_served_wait(&call, request->args).cause == WAIT_CAUSE_NONE;
}

/* Adds what a client needs to show the progress of a drain, and to allow for its length. */
static void put_kept_connections(const struct api_call *call, struct value *result, const char *name)
{
    int node = name != NULL ? table_node_find(call->table, name) : SLOT_NONE;

    if (node == SLOT_NONE || !call->table->nodes[node].draining || !core_settled(call->core, SLOT_NONE, node, call->now)) {
        return;
    }
    uint32_t n_kept = core_count_kept_connections(call->core, node, call->now);
    if (n_kept > 0) {
        value_fill(call->arena, result, "kept_connections %u, drain_timeout_ms %u", n_kept, call->table->settings.drain_timeout_ms);
    }
    uint32_t n_reset = core_count_timed_out_connections(call->core, node, call->now);
    if (n_reset > 0) {
        value_fill(call->arena, result, "reset_connections %u", n_reset);
    }
}

struct value *api_show_wait_state(const struct api_call *call)
{
    const struct value *vips = api_get_arg(call, "vips");
    const char *node = api_get_string_arg(call, "node");
    char why[WHY_SIZE] = "";

    if (is_bad(call->request)) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "a wait request may name at most %u VIPs", API_VIPS_MAX);
        return NULL;
    }
    struct value *result = value_map(call->arena);
    const struct vip *undone = find_failed_unit_move(call->view, call->request->args);
    if (undone != NULL) {
        return value_fill(call->arena, result, "settled %d, why %s, cause %s, given_up %d", false,
                          fallback_describe_unit_failures(call->table, undone, why, sizeof why), api_wait_cause_to_string(WAIT_CAUSE_UNIT_MOVE_FAILED), true);
    }
    if (describe_port_failure(call->view, call->request->args, why)) {
        return value_fill(call->arena, result, "settled %d, why %s, cause %s, given_up %d", false, why, api_wait_cause_to_string(WAIT_CAUSE_UNIT_MOVE_FAILED), true);
    }
    enum wait_cause cause;
    bool done = settled(call->view, call->request, why, &cause);
    const struct served_wait served = api_judge_served_wait(call, call->request->args);
    /* A move goes on until the timeout, but a document that has done harm should be rolled back at once. */
    bool ends_early = served.has_failed && served.hint != NULL;
    value_fill(call->arena, result, "hint %s?", served.hint);
    if (served.cause != WAIT_CAUSE_NONE && (done || ends_early)) {
        return value_fill(call->arena, result, "settled %d, why %s, cause %s, given_up %d?", false, served.why,
                          api_wait_cause_to_string(served.cause), served.has_failed);
    }
    value_fill(call->arena, result, "settled %d", done);
    put_kept_connections(call, result, node);
    const struct vip *stuck = done ? NULL : find_failed_provider_move(call->view, call->request->args);
    if (stuck != NULL) {
        value_fill(call->arena, result, "why %s, cause %s, given_up %d", api_describe_failed_provider_move(call->table, stuck, why, sizeof why),
                   api_wait_cause_to_string(WAIT_CAUSE_PROVIDER_MOVE_FAILED), !provider_is_unconfirmed(stuck->obstacles.provider));
    } else if (!done) {
        value_fill(call->arena, result, "why %s, cause %s", why, api_wait_cause_to_string(cause));
    } else if (vips != NULL) {
        struct value *rows = value_array(call->arena);
        FOR_ITEMS(item, vips) {
            int slot = api_find_vip_slot(call->table, value_as_string(item, ""));
            if (slot != SLOT_NONE) {
                value_push(call->arena, rows, api_make_vip_row(call, slot));
            }
        }
        value_fill(call->arena, result, "vips %p", rows);
    } else if (api_get_string_arg(call, "service") != NULL && table_service_by_name(call->table, api_get_string_arg(call, "service")) != SLOT_NONE) {
        value_fill(call->arena, result, "service %p", api_make_service_row(call, table_service_by_name(call->table, api_get_string_arg(call, "service"))));
    } else if (node != NULL && table_node_find(call->table, node) != SLOT_NONE) {
        value_fill(call->arena, result, "node %p", api_make_node_row(call, table_node_find(call->table, node)));
    }
    return result;
}
