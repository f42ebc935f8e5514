/* What the leader is asked to do: nodes report themselves, clients change the cluster. Each becomes a command, or is refused
 * with the reason. */

#include <stdio.h>
#include <string.h>

#include "ownership/leader/leader_private.h"
#include "table/upgrade.h"
#include "table/vip/provider.h"
#include "table/role.h"

/* The VIPs of the node that other hosts have; what the table knows already, or what was moved meanwhile, is left out. */
static void report_conflicts(struct core *core, int slot, const struct report *report, struct actions *actions)
{
    uint32_t n = 0;
    for (unsigned i = 0; i < report->n_conflicts && i < CONFLICTS_MAX; i++) {
        const struct conflict_item *item = &report->conflicts[i];
        if (item->dry_run != DRY_RUN_NONE) {
            bool is_result = item->dry_run == DRY_RUN_PASSED || item->dry_run == DRY_RUN_FAILED;
            if (is_result && provider_is_dry_run_step_valid(core->table, slot, item)) {
                core->lead.conflicts[n++] = *item;
            }
            continue;
        }
        if (obstacles_are_news(core->table, slot, item)) {
            core->lead.conflicts[n++] = *item;
        }
    }
    if (!n) {
        return;
    }
    struct command *command = leader_command(core, COMMAND_CONFLICT);
    command->conflict.node = (int8_t)slot;
    command->conflict.id = report->node;
    command->conflict.n_items = n;
    command->conflict.items = core->lead.conflicts;
    leader_propose(core, actions);
}

void request_report(struct core *core, const struct report *report, struct actions *actions)
{
    int slot = table_node_by_id(core->table, report->node);
    if (!core_is_leader(core) || slot == SLOT_NONE) {
        return; /* it is sent again until the table has it */
    }
    const struct node *n = &core->table->nodes[slot];
    if ((n->identity && n->identity != report->identity) || !node_may_have(n, report->credential)) {
        return;
    }
    if (report->leaving) {
        if (n->leaving && n->leaving_run == report->run) {
            return;
        }
        struct command *command = leader_command(core, COMMAND_LEAVE);
        command->leave.node = (int8_t)slot;
        command->leave.id = report->node;
        command->leave.run = report->run;
        leader_propose(core, actions);
        return;
    }
    if (report_known(core->table, slot, report)) {
        report_conflicts(core, slot, report, actions);
        return;
    }
    struct command *command = leader_command(core, COMMAND_NODE_REPORT);
    command->report.node = (int8_t)slot;
    command->report.id = report->node;
    command->report.identity = report->identity;
    memcpy(command->report.credential, report->credential, sizeof command->report.credential);
    command->report.run = report->run;
    command->report.witness = report->witness;
    command->report.n_links = report->n_links;
    command->report.links = report->links; /* The event's report stays valid until the actions were executed. */
    command->report.links_full = report->links_full;
    command->report.yielded_ms = report->yielded_ms;
    command->report.kernel_errors = report->kernel_errors;
    command->report.faults = report->faults;
    command->report.n_tracked = report->n_tracked;
    memcpy(command->report.tracked, report->tracked, sizeof command->report.tracked);
    command->report.n_neighbors = report->n_neighbors;
    memcpy(command->report.neighbors, report->neighbors, sizeof command->report.neighbors);
    memcpy(command->report.version, report->version, sizeof command->report.version);
    command->report.reads_first = report->reads_first;
    command->report.reads_last = report->reads_last;
    leader_propose(core, actions);
}

static void reply_with_cause(struct actions *actions, uint64_t token, enum outcome_code code, enum error_cause cause, const char *detail)
{
    struct action *action = core_act(actions, ACT_REPLY, 0);
    memset(&action->reply, 0, sizeof action->reply);
    action->reply.token = token;
    action->reply.outcome.code = code;
    action->reply.outcome.cause = cause;
    TEXT_COPY(action->reply.outcome.detail, detail);
}

static void reply(struct actions *actions, uint64_t token, enum outcome_code code, const char *detail)
{
    reply_with_cause(actions, token, code, ERROR_FAILED, detail);
}

/* A VIP is asked to go to a node where it, or one that moves with it, cannot be, or it is not known yet whether it can: that is asked again. */
static enum outcome_code refused_by_planner(struct core *core, int vip, int to, time_ns now, char ret_why[192])
{
    const struct table *table = core->table;
    struct plan_input input;
    int who;

    overview_plan_input(core, now, &input);
    enum condition_kind why = plan_barred(&input, &core->lead.scratch, vip, to, &who);
    bool soon = why == CONDITION_NO_LEASE && !core_silent(core, to, now); /* admitted a moment ago */
    if (why == CONDITION_NONE || soon) {
        return OUTCOME_DONE;
    }
    bool other = who != vip;
    snprintf(ret_why, 192, "node %.30s cannot hold VIP %.30s%s%.30s: %.60s", table->nodes[to].name, table->vips[who].name,
             other ? ", which moves with " : " now", other ? table->vips[vip].name : "", condition_get_message(why, VIEW_PLACEMENT));
    return why == CONDITION_LINK_UNTESTED ? OUTCOME_STALE : OUTCOME_UNSAFE;
}

static bool refused_by_maintenance(struct core *core, const struct event *event, time_ns now, char ret_why[192])
{
    const struct command *c = event->request.command;
    const struct maintenance *m = &core->table->maintenance;

    if (event->request.force) {
        return false;
    }
    if (c->type == COMMAND_DRAIN && !c->drain.on && maintenance_has(m, c->drain.node)) {
        snprintf(ret_why, 192, "node %.63s is under maintenance, and will be undrained when its step is finished (vipctl maintenance status)",
                 core->table->nodes[c->drain.node].name);
        return true;
    }
    return c->type == COMMAND_MAINTENANCE && c->maintenance.op == MAINTENANCE_BEGIN && !maintenance_is_open(m) &&
           maintenance_refuses(core, &c->maintenance, now, ret_why);
}

/* Returns the node that the command drains, or SLOT_NONE. */
static int get_drained_node(const struct command *command)
{
    if (command->type == COMMAND_DRAIN && command->drain.on) {
        return command->drain.node;
    }
    if (command->type == COMMAND_NODE_REMOVE) {
        return command->node_remove.node;
    }
    return SLOT_NONE;
}

static bool refused(struct core *core, const struct event *event, time_ns now, struct actions *actions)
{
    const struct command *c = event->request.command;
    char detail[192];
    if (format_refuses(core->table, c->type, detail)) {
        reply_with_cause(actions, event->request.token, detail[0] ? OUTCOME_FAILED : OUTCOME_STALE, ERROR_NEEDS_NEWER_FORMAT, detail);
        return true;
    }
    const struct move *deletes = NULL;
    uint32_t n = 0;
    if (c->type == COMMAND_VIP_DELETE) {
        deletes = c->vip_del.vips;
        n = c->vip_del.n_vips;
    }
    if (c->type == COMMAND_APPLY) {
        deletes = c->apply.deletes;
        n = c->apply.n_deletes;
    }
    for (uint32_t i = 0; i < n; i++) {
        /* deleting is a move: L3; the caller tries again when the table has changed */
        int vip = deletes[i].vip;
        if (!leader_ready(core) || (RULE(L3) && !core_previous_owner_has_released(core, vip, now))) {
            TEXT_PRINT(detail, "VIP %.63s is moving", core->table->vips[vip].name);
            reply(actions, event->request.token, OUTCOME_STALE, detail);
            return true;
        }
    }
    int drained = get_drained_node(c);
    if (drained != SLOT_NONE && !event->request.force) {
        int vip = overview_left_nowhere(core, drained, now, &core->lead.scratch, core->lead.moves);
        if (vip != SLOT_NONE) {
            const struct check *role = role_find_check_held_by(core->table, drained);
            if (c->type == COMMAND_NODE_REMOVE && core->table->nodes[drained].status != NODE_ADMITTED) {
                TEXT_PRINT(detail, "%.50s is down, and no other node can hold VIP %.50s now, so it stays without a node after the removal",
                           core->table->nodes[drained].name, core->table->vips[vip].name);
            } else if (role != NULL && has_bit(table_checks_of(core->table, &core->table->vips[vip]), (int)(role - core->table->checks))) {
                TEXT_PRINT(detail, "draining %.36s would leave VIP %.36s without a node: first move the role of check %.36s",
                           core->table->nodes[drained].name, core->table->vips[vip].name, role->spec.name);
            } else {
                TEXT_PRINT(detail, "draining %.63s would leave VIP %.63s without a node",
                           core->table->nodes[drained].name, core->table->vips[vip].name);
            }
            reply_with_cause(actions, event->request.token, OUTCOME_UNSAFE, ERROR_NO_ELIGIBLE_NODE, detail);
            return true;
        }
    }
    if (refused_by_maintenance(core, event, now, detail)) {
        enum error_cause cause = c->type == COMMAND_MAINTENANCE ? ERROR_CLUSTER_UNHEALTHY : ERROR_UNSAFE;
        reply_with_cause(actions, event->request.token, OUTCOME_UNSAFE, cause, detail);
        return true;
    }
    enum outcome_code code = roster_refuses(core, c, event->request.force, now, detail);
    if (code != OUTCOME_DONE) {
        reply(actions, event->request.token, code, detail);
        return true;
    }
    if (c->type == COMMAND_VIP_SET && (c->vip_set.set & VIP_SET_PINNED) && c->vip_set.spec.settings.pinned >= 0 &&
        !event->request.force) {
        code = refused_by_planner(core, c->vip_set.vip, c->vip_set.spec.settings.pinned, now, detail);
        if (code != OUTCOME_DONE) {
            reply_with_cause(actions, event->request.token, code, ERROR_NODE_NOT_ELIGIBLE, detail);
            return true;
        }
    }
    return false;
}

void request_change(struct core *core, const struct event *event, struct actions *actions)
{
    if (!core_is_leader(core) || !core_hears_majority(core, event->now)) {
        reply(actions, event->request.token, OUTCOME_NO_QUORUM, "this node is not a leader with a quorum");
        return;
    }
    if (refused(core, event, event->now, actions)) {
        return;
    }
    if (event->request.dry_run) {
        reply(actions, event->request.token, OUTCOME_DONE, "nothing was changed (--dry-run)");
        return;
    }
    struct action *action = core_act(actions, ACT_PROPOSE, 0);
    action->propose.token = event->request.token;
    action->propose.command = event->request.command;
}
