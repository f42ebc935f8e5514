/* Detects the conditions of a node, from the table and from its heartbeats. See conditions.h. */

#include <stdio.h>

#include "ownership/lease/restart.h"
#include "ownership/standing/impairments.h"
#include "ownership/view/conditions.h"
#include "ownership/view/view_private.h"

static void add_if(struct conditions *list, enum condition_kind kind, bool applies)
{
    if (applies) {
        conditions_add(list, kind, "");
    }
}

/* Adds the reasons why a node is down or fenced to the empty `list`. */
static void add_absence(const struct core *core, struct node_connection connection, time_ns now,
                        struct conditions *list)
{
    const struct node *member = &core->table->nodes[list->node];
    uint32_t hold_down_ms = core_hold_down_ms(core, list->node, now);

    if (hold_down_ms > 0) {
        struct condition *hold_down = conditions_add(list, CONDITION_HOLD_DOWN, "");
        snprintf(hold_down->detail, sizeof hold_down->detail, "%u", (hold_down_ms + 999) / 1000);
    }
    if (connection.rejection != NULL) {
        conditions_add(list, CONDITION_CONNECTION_REJECTED, connection.rejection);
    }
    add_if(list, CONDITION_SHUT_DOWN, member->leaving);
    add_if(list, CONDITION_UDP_BLOCKED, connection.is_established);
    add_if(list, CONDITION_NO_REPLIES, core_node_only_sends(core, list->node, now));
    conditions_add(list, CONDITION_HEARTBEAT_TIMEOUT, "");

    /* An admitted node has been silent only for a moment, and its time is that of its admission. */
    FOR_FIRST(condition, list->items, list->n) {
        condition->since_ms = member->status == NODE_ADMITTED ? 0 : member->since_ms;
    }
}

static void add_membership(const struct table *table, struct conditions *list)
{
    const struct node *member = &table->nodes[list->node];

    add_if(list, CONDITION_WITNESS, member->witness);
    add_if(list, CONDITION_FENCED, member->status == NODE_FENCED);
    add_if(list, CONDITION_NOT_ADMITTED, member->status == NODE_CLEARED);
    add_if(list, CONDITION_REMOVING, member->removing);
    if (member->draining) {
        bool is_maintained = maintenance_has(&table->maintenance, list->node);
        struct condition *drain =
            conditions_add(list, is_maintained ? CONDITION_MAINTENANCE : CONDITION_DRAINED, "");

        drain->since_ms = member->drained_ms;
        if (member->drained_by_sudo_user[0] != '\0') {
            snprintf(drain->detail, sizeof drain->detail, " by %s (%s)", member->drained_by,
                     member->drained_by_sudo_user);
        } else if (member->drained_by[0] != '\0') {
            snprintf(drain->detail, sizeof drain->detail, " by %s", member->drained_by);
        }
    }
    add_if(list, CONDITION_SHUTTING_DOWN, member->leaving);
}

static void add_host_faults(const struct node *member, struct conditions *list)
{
    FOR_FIRST(type, NODE_FAULT_TYPES, NODE_FAULTS_N) {
        if (node_faults_include(&member->faults, type)) {
            conditions_add(list, type->condition, node_faults_get_text(&member->faults, type));
        }
    }
    /* A node that cannot hold VIPs may report its interfaces as down for that reason. */
    bool is_barred = node_faults_find_effect(&member->faults, EFFECT_BARS_HOLDING) != CONDITION_NONE;
    bool has_reported = member->version[0] != '\0';
    add_if(list, CONDITION_INTERFACES_DOWN,
           has_reported && !member->witness && !is_barred && !node_has_link_up(member));
}

void conditions_list_for_node(const struct core *core, int node, struct node_connection connection,
                              time_ns now, struct conditions *ret)
{
    const struct node *member = &core->table->nodes[node];
    enum node_state state = core_node_state(core, node, now);
    bool has_lease = core_node_lease_ms(core, node, now) > 0;
    bool knows_leases = core_is_leader(core) && core_has_quorum(core, now);

    conditions_init(ret, node, SLOT_NONE);
    if (state == NODE_STATE_FENCED || state == NODE_STATE_DOWN) {
        add_absence(core, connection, now, ret);
    }
    add_membership(core->table, ret);
    add_if(ret, CONDITION_NO_REPLIES,
           knows_leases && !has_lease && !member->witness && !core_is_node_restarting(core, node, now));
    conditions_add_impairments(core, node, now, ret);
    add_host_faults(member, ret);
    add_if(ret, CONDITION_STUCK, core_stuck(core, node, now));
    add_if(ret, CONDITION_DISK_STALLED, core_disk_late_ms(core, node, now) > 0);
    add_if(ret, CONDITION_DOWN, state == NODE_STATE_DOWN);
    add_if(ret, CONDITION_LEASE_EXPIRED, !has_lease);
    add_if(ret, CONDITION_LEASE_NOT_RENEWED, state == NODE_STATE_FENCED);
}
