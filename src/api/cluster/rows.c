/* A VIP, a node: as rows of lists. Scripts rely on their keys (docs/reference/json.md). */

#include "api/cluster/rows.h"

#include <string.h>

#include "api/api.h"
#include "api/cluster/version.h"
#include "api/events/event.h"
#include "api/events/move_cause.h"
#include "api/problems/condition_text.h"
#include "api/problems/finding.h"
#include "api/problems/reached.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/stateless_holder.h"
#include "api/request/object.h"
#include "api/request/vip_cause.h"
#include "api/vip/check.h"
#include "api/vip/clients.h"
#include "api/vip/served.h"
#include "api/vip/service_log.h"
#include "api/vip/serving.h"
#include "base/buffer.h"
#include "ownership/core.h"
#include "ownership/lease/restart.h"
#include "ownership/standing/standing.h"
#include "table/attribute/attribute.h"
#include "table/bgp.h"
#include "table/vip/vip_texts.h"
#include "table/vip/vmac.h"
#include "wire/value.h"

const char *api_vip_state_to_string(enum vip_state state)
{
    switch (state) {
    case VIP_HELD:
        return "held";
    case VIP_MOVING:
        return "moving";
    case VIP_UNHELD:
        return "unheld";
    case VIP_DISABLED:
        return "disabled";
    case VIP_UNKNOWN:
        return "unknown";
    case VIP_ATTACHING:
        return "attaching";
    }
    return "unknown";
}

const char *api_format_peer_rejection(const struct api_call *call, int slot)
{
    const char *const *refusals = call->daemon->refusals;

    return refusals == NULL || refusals[slot] == NULL ? "" : api_format(call, ": %s", refusals[slot]);
}

int64_t api_get_vip_state_start_ms(const struct api_call *call, int slot, enum vip_state state)
{
    const struct vip *vip = &call->table->vips[slot];
    const struct vip_log *log = service_log_get(call->daemon->service_log, call->table, slot);
    int64_t since_ms = vip->moved_ms;

    switch (state) {
    case VIP_UNKNOWN:
        return call->view->wall_ms - (int64_t)core_get_ms_without_lease(call->core, call->now);
    case VIP_HELD:
        if (log->state == LOGGED_FAULTY || vip->unserved_since_ms != 0) {
            since_ms = MAX(api_judge_served(call, NULL, slot).since_ms, since_ms);
        }
        return MAX(vip->held_ms, since_ms);
    case VIP_UNHELD:
        if (log->state == LOGGED_NOTHING && log->interrupted_ms != 0) {
            return MAX(log->interrupted_ms, periods_get_end_ms(&log->uptime.faulty));
        }
        if (obstacles_exist(&vip->obstacles)) {
            return vip_get_obstacle_time_ms(vip);
        }
        if (vip->owner != SLOT_NONE && call->table->nodes[vip->owner].status != NODE_ADMITTED) {
            return call->table->nodes[vip->owner].since_ms;
        }
        break;
    case VIP_MOVING:
    case VIP_DISABLED:
    case VIP_ATTACHING:
        break;
    }
    return since_ms;
}

void api_diagnose_node(const struct api_call *call, int slot, struct node_diagnosis *ret)
{
    struct conditions list;

    api_list_node_conditions(call, slot, &list);
    *ret = (struct node_diagnosis){0};
    FOR_FIRST(condition, list.items, list.n) {
        bool is_harmless = call->table->nodes[slot].witness && CONDITION_TYPES[condition->kind].requirement == REQUIREMENT_HOST;

        if (!is_harmless && condition_get_message(condition->kind, VIEW_NODE) != NULL) {
            ret->since_ms = condition->since_ms;
            ret->why = api_describe_condition(call, condition, VIEW_NODE);
            ret->cause = condition_get_code(condition->kind, VIEW_NODE);
            return;
        }
    }
}

/* ------------------------------------------------------------------------------------------------------------- rows */

/* The other host that has the VIP, or says so. */
static void put_foreign(const struct api_call *call, struct value *row, int slot)
{
    struct conflict conflict = core_get_vip_obstacles(call->core, slot).conflict;

    if (conflict.kind == CONFLICT_NONE) {
        return;
    }
    value_fill(call->arena, row, "foreign %p",
               value_row(call->arena, "mac %s, outcome %s, since_ms %jd, answers_all %d", MAC_TEXT(conflict.mac), conflict_kind_text(conflict.kind),
                         call->table->vips[slot].conflict_ms, conflict.answers_all));
}

/* The attributes that a user gave and that differ from the defaults. Each row has `dev` and `enabled`; hooks are its own and its group's. */
static void put_attributes(const struct api_call *call, struct value *row, const struct vip *vip)
{
    const struct table *table = call->table;
    const struct vip_texts texts = table_get_vip_strings(table, (int)(vip - table->vips));
    uint32_t given = vip_find_non_default_attributes(&vip->settings, &texts) & ~(uint32_t)(VIP_SET_ENABLED | VIP_SET_DEV | VIP_SET_VMAC | VIP_SET_STATELESS);
    uint64_t failing = api_get_failing_checks(table, vip, vip->owner);
    struct hook hooks[HOOK_POINTS_N];
    char mac[VMAC_TEXT_SIZE];

    if (vip->group != SLOT_NONE) {
        value_fill(call->arena, row, "group %s", table->groups[vip->group].name);
    }
    FOR_FIRST(attribute, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N) {
        if ((given & attribute->bit) != 0) {
            api_put_attribute(call, row, attribute, attribute_is_vip_string(attribute) ? (const void *)&texts : &vip->settings);
        }
    }
    if (vip->settings.vmac != 0) {
        value_fill(call->arena, row, "vmac %s", vmac_format(&vip->address.addr, vip->settings.vmac, mac));
    }
    if (failing != 0) {
        value_fill(call->arena, row, "failing %p", api_list_check_names(call, failing));
    }
    for (int i = 0; i < HOOK_POINTS_N; i++) {
        const struct hook *hook = table_hook(table, vip, (enum hook_point)i);
        hooks[i] = hook != NULL ? *hook : (struct hook){ .timeout_ms = 0 };
    }
    if (hooks_any(hooks)) {
        value_fill(call->arena, row, "hooks %p", api_make_hooks_map(call, hooks));
    }
}

/* The row of a stateless VIP that `holder` serves by the link's decision. The table's last move says nothing about that. */
static struct value *make_row_without_quorum(const struct api_call *call, int slot, int holder)
{
    const struct vip *vip = &call->table->vips[slot];
    const struct link *link = table_link_for(call->table, holder, vip);
    const char *name = api_get_node_name(call->table, holder);
    struct value *row =
        value_row(call->arena, "name %s, address %s, dev %s, owner %s, state %s, since_ms %jd, state_since_ms %jd, reason %s", vip->name,
                  PREFIX_TEXT(&vip->address), link != NULL ? link->name : vip->settings.dev, name, api_vip_state_to_string(VIP_HELD), vip->moved_ms,
                  call->view->wall_ms - (int64_t)core_get_link_holder_ms(call->daemon->holder, &vip->address.addr, call->now), reason_text(vip->reason));

    api_put_reachability(call, row, REACHED_UNKNOWN);
    api_put_serving(call, row, slot, true);
    value_put(call->arena, row, "clients", value_nil(call->arena));
    value_fill(call->arena, row, "without_quorum %d, why %s, cause %s", call->table->nodes[holder].id == call->daemon->id,
               api_format(call, "%s holds it without a quorum", name), problem_cause_to_string(PROBLEM_SERVED_WITHOUT_QUORUM));
    value_fill(call->arena, row, "moved %ju, enabled %d, stateless %d", vip->moved, vip->settings.enabled, vip->settings.stateless);
    put_attributes(call, row, vip);
    return row;
}

struct value *api_make_vip_row(const struct api_call *call, int slot)
{
    int holder = api_get_link_holder(call->view, slot);
    if (holder != SLOT_NONE) {
        return make_row_without_quorum(call, slot, holder);
    }
    const struct table *table = call->table;
    const struct vip *vip = &table->vips[slot];
    const struct link *link = vip->owner >= 0 ? table_link_for(table, vip->owner, vip) : NULL;
    char why[192] = "";
    enum vip_state state = api_get_vip_state(call->view, slot, why);

    if (state == VIP_UNHELD && vip->owner == SLOT_NONE && call->reply->index > 0 && call->follows_change) {
        state = VIP_MOVING; /* the answer to a change is given before the leader has looked for a node */
        TEXT_COPY(why, condition_get_message(CONDITION_CHOOSING_NODE, VIEW_VIP));
    }
    struct value *row =
        value_row(call->arena, "name %s, address %s, dev %s, owner %s, state %s, since_ms %jd, state_since_ms %jd, reason %s", vip->name,
                  PREFIX_TEXT(&vip->address), link != NULL ? link->name : vip->settings.dev, api_get_node_name(table, vip->owner),
                  api_vip_state_to_string(state), vip->moved_ms, api_get_vip_state_start_ms(call, slot, state), reason_text(vip->reason));
    enum reached reached = api_get_vip_reachability(call, slot, state, why);
    api_put_reachability(call, row, reached);
    api_put_serving(call, row, slot, state == VIP_HELD);
    api_put_clients(call, row, slot, state == VIP_HELD);
    if (state == VIP_HELD) {
        value_fill(call->arena, row, "unit_state %s?", api_describe_units_state(call, slot));
    }
    if ((reached == REACHED_NO || (state != VIP_HELD && state != VIP_DISABLED)) && why[0] != '\0') {
        value_fill(call->arena, row, "why %s, cause %s", why, api_get_vip_cause(call, slot, state));
    } else if (state == VIP_HELD && vip_is_everywhere(vip)) {
        value_fill(call->arena, row, "why %s, cause %s", api_format(call, "announced by %s", api_join_node_names(call, bgp_get_announcing_nodes(table, vip), 4)),
                   api_get_vip_cause(call, slot, state));
    } else if (state == VIP_HELD && (vip->reason == REASON_CRASH || vip->reason == REASON_HEALTH)) {
        struct move_explanation move = api_explain_last_move(table, vip);
        value_fill(call->arena, row, "why %s, cause %s", move.message, move.code);
    }
    value_fill(call->arena, row, "moved %ju, enabled %d, stateless %d", vip->moved, vip->settings.enabled, vip->settings.stateless);
    if (vip->settings.stateless) {
        value_put_bool(call->arena, row, "without_quorum", false);
    }
    if (kind_change_is_pending(table, vip)) {
        value_put_bool(call->arena, row, "becoming_exclusive", true);
    }
    if (vip->prev != SLOT_NONE && vip->prev != vip->owner && vip_state_moves(state)) {
        value_fill(call->arena, row, "from %s", api_get_node_name(table, vip->prev));
    }
    put_foreign(call, row, slot);
    put_attributes(call, row, vip);
    return row;
}

/* VIPs by node: how many it owns, and how many of these are held now. */
struct shares
{
    uint32_t owned[NODES_MAX], held[NODES_MAX];
};

static void count_shares(const struct api_view *view, struct shares *ret)
{
    const struct table *table = view->table;
    char why[192];

    memset(ret, 0, sizeof *ret);
    api_count_vips_per_node(table, ret->owned);
    FOR_USED_VIPS(slot, vip, table) {
        int node;

        if (api_get_shown_vip_state(view, slot, &node, why) == VIP_HELD && node >= 0) {
            ret->held[node]++;
        }
    }
}

static struct value *node_row(const struct api_call *call, int slot, const struct shares *shares)
{
    const struct node *node = &call->table->nodes[slot];

    struct value *row = value_row(call->arena, "id %ju, name %s, address %s, role %s", node->id, node->name, ENDPOINT_TEXT(&node->at),
                                  node_role_text(node->role));
    enum node_state state = api_get_node_state(call->view, slot);
    bool is_back = state == NODE_STATE_DOWN && node->status == NODE_ADMITTED && has_bit(call->daemon->heard, slot) &&
                   core_has_restarted_without_leader(call->core, slot);
    if (is_back) {
        state = node->draining ? NODE_STATE_DRAINED : NODE_STATE_UP;
    }
    bool is_unheard = state == NODE_STATE_DOWN || (state == NODE_STATE_UP && !has_bit(call->daemon->heard, slot));
    bool known = api_has_quorum(call->view) || node->id == call->daemon->id || !is_unheard;
    value_fill(call->arena, row, "status %s", known ? api_node_state_to_string(state) : "unknown"); /* it is this node that hears nobody */
    value_fill(call->arena, row, "leader %d, lease_ms %u, vips %u, owns %u, witness %d", node->id != 0 && core_leader(call->core) == node->id,
               core_node_lease_ms(call->core, slot, call->now), shares->held[slot], shares->owned[slot], node->witness);
    value_fill(call->arena, row, "vips_unknown %d?", !api_has_quorum(call->view) && node->id != call->daemon->id && !node->witness);
    value_fill(call->arena, row, "promise_ms %u", core_get_promise_ms(call->core, slot));
    value_fill(call->arena, row, "kept_connections %u", core_count_kept_connections(call->core, slot, call->now));
    uint32_t n_reset = core_count_timed_out_connections(call->core, slot, call->now);
    if (n_reset > 0) {
        value_fill(call->arena, row, "reset_connections %u", n_reset);
    }
    if (node->wish != WISH_AUTO) {
        value_fill(call->arena, row, "role_wanted %s", node_wish_text(node->wish));
    }
    value_fill(call->arena, row, "removing %d?", node->removing);
    bool is_silent = node->id != call->daemon->id && has_bit(call->daemon->unconnected | ~(call->daemon->heard | call->daemon->connected), slot);
    if (is_silent || !known) {
        value_fill(call->arena, row, "silent %d", is_silent);
    }
    struct node_diagnosis trouble = {};
    if (!is_back) {
        api_diagnose_node(call, slot, &trouble);
    }
    if (!known) {
        trouble = (struct node_diagnosis){ .since_ms = call->view->wall_ms - (int64_t)core_get_ms_without_lease(call->core, call->now),
                                           .why = condition_get_message(CONDITION_NO_QUORUM, VIEW_NODE),
                                           .cause = condition_get_code(CONDITION_NO_QUORUM, VIEW_NODE) };
    }
    value_fill(call->arena, row, "since_ms %jd, why %s, cause %s, version %s, reads %s, credential %d",
               trouble.since_ms > 0 ? trouble.since_ms : node->since_ms, trouble.why, trouble.cause, node->version,
               api_describe_format_range(call, node->reads_first, node->reads_last), node_has_credential(node));
    char public_key[2 * CREDENTIAL_SIZE + 1];
    value_fill(call->arena, row, "public_key %s", node_has_credential(node) ? hex_format(node->credential, CREDENTIAL_SIZE, public_key) : NULL);
    return row;
}

struct value *api_make_node_row(const struct api_call *call, int slot)
{
    struct shares shares;

    count_shares(call->view, &shares);
    return node_row(call, slot, &shares);
}

struct value *api_make_node_rows(const struct api_call *call)
{
    struct value *rows = value_array(call->arena);
    struct shares shares;

    count_shares(call->view, &shares);
    FOR_NODES(slot, call->table) {
        value_push(call->arena, rows, node_row(call, slot, &shares));
    }
    return rows;
}

void api_count_vips_per_node(const struct table *table, uint32_t ret[NODES_MAX])
{
    memset(ret, 0, NODES_MAX * sizeof ret[0]);
    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (vip->used && vip->owner >= 0) {
            ret[vip->owner]++;
        }
    }
}
