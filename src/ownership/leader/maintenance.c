/* How the leader leads a rolling maintenance: which node is next, when it is drained, when it is healthy again, and when
 * to stop. Who runs the command is no matter of the core: it sees entries.
 *
 * Happy path: the next node's turn begins, if that is safe (waiting -> draining); it holds nothing any more (-> drained); the
 * runner begins and ends the command (-> running -> returning); the node is healthy for as long as it is to be (-> done), and
 * the next one's turn comes. Failure modes: the leader dies (the next one finds the step in the table, and waits for it with a
 * fresh time-out); the runner is not heard (paused; nothing of the cluster's side waits for it); the node does not drain or
 * does not come back (failed: stopped, and it stays drained); the next turn would be unsafe, and stays so (stopped). */

#include <stdio.h>
#include <string.h>

#include "ownership/holder/trial.h"
#include "ownership/leader/leader_private.h"
#include "ownership/standing/contact.h"
#include "ownership/standing/departure.h"
#include "table/vip/fallback.h"
#include "table/managed.h"
#include "table/vip/port_moves.h"
#include "table/vip/provider.h"
#include "table/service/resting.h"
#include "table/role.h"
#include "table/vip/units.h"

#define PATIENCE (10000 * MS) /* with a turn that would be unsafe now: perhaps something is about to settle */
#define PLANNED_AT_ONCE 32768 /* VIPs times nodes: the planner takes a few hundred nanoseconds for each, and leases wait */
#define PLANNED_NODES 4
#define CONNECTIONS_GRACE_MS 10000u /* A drain waits this long for the connections of the node's backends to end. */

/* ---------------------------------------------------------------- is it safe, is it healthy */

#define NO_MAJORITY_LEFT "without %.40s the cluster would have no quorum: "

/* Names another voter that does not count, or two that cannot reach each other. Returns false if there is none. */
static bool name_missing_voter(const struct core *core, int node, time_ns now, char ret_why[192])
{
    const struct node *nodes = core->table->nodes;
    uint64_t others = core->table->voters & ~(1ull << node);

    FOR_BITS(voter, others) {
        enum condition_kind impairment = standing_get_impairments(core, voter, now).as_voter;
        if (impairment != CONDITION_NONE) {
            snprintf(ret_why, 192, NO_MAJORITY_LEFT "%.40s %s", nodes[node].name, nodes[voter].name, condition_get_message(impairment, VIEW_SUMMARY));
            return true;
        }
    }
    FOR_BITS(voter, others) {
        FOR_BITS(other, others) {
            if (!contact_exists(core, voter, other)) {
                snprintf(ret_why, 192, NO_MAJORITY_LEFT "%.30s and %.30s cannot exchange messages", nodes[node].name,
                         nodes[voter].name, nodes[other].name);
                return true;
            }
        }
    }
    return false;
}

static bool unsafe_voter(const struct core *core, int node, time_ns now, char ret_why[192])
{
    if (!in_set(core->table->voters, node) || standing_find_survivors(core, 1ull << node, now).has_quorum) {
        return false;
    }
    if (departure_can_hand_over_vote(core, node, now)) {
        return false;
    }
    int n = __builtin_popcountll(core->table->voters);
    if (n == 1) {
        snprintf(ret_why, 192, "%.63s is the only voter, so the cluster would have no quorum without it", core->table->nodes[node].name);
    } else if (!name_missing_voter(core, node, now, ret_why)) {
        snprintf(ret_why, 192, "without %.63s the cluster would have no quorum (a majority of its %d voters)", core->table->nodes[node].name, n);
    }
    return true;
}

/* Returns why the node is not in service, as words that follow its name, or NULL if it is in service. */
static const char *describe_out_of_service(const struct core *core, int node, time_ns now)
{
    if (core->table->nodes[node].removing) {
        return "is being removed";
    }
    if (core->table->nodes[node].leaving) {
        return "is shutting down";
    }
    switch (core_node_state(core, node, now)) {
    case NODE_STATE_FENCED:
        return "is fenced";
    case NODE_STATE_DOWN:
        return "is down";
    case NODE_STATE_UP:
    case NODE_STATE_DRAINING:
    case NODE_STATE_DRAINED:
        break;
    }
    return NULL;
}

static bool unsafe_node(const struct core *core, int node, time_ns now, char ret_why[192])
{
    const char *problem = describe_out_of_service(core, node, now);

    if (problem != NULL) {
        snprintf(ret_why, 192, "node %.63s %s", core->table->nodes[node].name, problem);
        return true;
    }
    return unsafe_voter(core, node, now, ret_why);
}

/* Returns whether no node, or more than one, passes the role check. */
static bool is_role_wrong(const struct table *table, const struct check *check, char ret_why[192])
{
    enum alarm alarm = ALARM_OFF;

    if (!role_find_alarm(table, check, &alarm) || (alarm == ALARM_OFF && check->bar.contenders == 0)) {
        return false;
    }
    snprintf(ret_why, 192, "%s the role check %.63s, but exactly one node should", alarm == ALARM_NONE_PASSES ? "no node passes" : "several nodes pass", check->spec.name);
    return true;
}

/* Returns a VIP of the node that would have no node during its turn, or SLOT_NONE. A VIP that follows a role does not count if another node
 * could take the role: it is for the maintenance's command to move that. */
static int find_stranded_vip(const struct core *core, int node, time_ns now, struct plan_scratch *scratch, struct move *moves)
{
    const struct table *table = core->table;
    int first = overview_left_nowhere(core, node, now, scratch, moves);
    struct plan_input input;
    uint64_t stranded[VIPS_MAX / 64];

    if (first == SLOT_NONE || (table_checks_of(table, &table->vips[first]) & table->roles) == 0) {
        return first;
    }
    overview_plan_input(core, now, &input);
    input.unsettled = NULL;
    input.excluded = 1ull << node;
    (void)plan_stranded(&input, moves, plan_moves(&input, scratch, moves, VIPS_MAX), stranded); /* Only the set is needed. */
    for (int vip = first; vip < table->vips_end; vip++) {
        if (bit_get(stranded, (unsigned)vip) && table->vips[vip].owner == node && !managed_is_vip_bound(table, &table->vips[vip])) {
            return vip;
        }
    }
    return SLOT_NONE;
}

/* Returns whether the node's turn would move a VIP to a node that fails a port which does not fail now. */
static bool would_harm_port(const struct core *core, int node, time_ns now, struct plan_scratch *scratch, struct move *moves, char ret_why[192])
{
    struct plan_input input;
    char failure[192];

    if (!plan_has_failing_ports(core->table)) {
        return false;
    }
    overview_plan_input(core, now, &input);
    input.unsettled = NULL;
    input.drained = 1ull << node;
    uint32_t n_moves = plan_moves(&input, scratch, moves, VIPS_MAX);
    FOR_FIRST(move, moves, n_moves) {
        const struct port_harm harm = plan_find_port_harm(core->table, move);

        if (harm.port != nullptr && core->table->vips[move->vip].owner == node) {
            snprintf(ret_why, 192, "draining %.30s is unsafe, because %.130s", core->table->nodes[node].name,
                     port_moves_describe_failure(core->table, harm.port, harm.node, failure, sizeof failure));
            return true;
        }
    }
    return false;
}

bool core_maintenance_unsafe(const struct core *core, int node, time_ns now, struct plan_scratch *scratch, struct move *moves,
                             char ret_why[192])
{
    if (unsafe_node(core, node, now, ret_why)) {
        return true;
    }
    FOR_BITS(check, core->table->roles) {
        if (is_role_wrong(core->table, &core->table->checks[check], ret_why)) {
            return true;
        }
    }
    const struct service *service = resting_find_dependent_service(core->table, node);
    if (service != NULL) {
        snprintf(ret_why, 192, "without %.60s service %.60s would have no working backend", core->table->nodes[node].name, service->name);
        return true;
    }
    int vip = find_stranded_vip(core, node, now, scratch, moves);
    if (vip != SLOT_NONE) {
        snprintf(ret_why, 192, "draining %.60s would leave VIP %.60s without a node", core->table->nodes[node].name,
                 core->table->vips[vip].name);
    }
    return vip != SLOT_NONE || would_harm_port(core, node, now, scratch, moves, ret_why);
}

int core_maintenance_planned(const struct core *core, int n)
{
    int vips = core->table->vips_end > 0 ? core->table->vips_end : 1;
    int most = MAX(PLANNED_AT_ONCE / vips, PLANNED_NODES);

    return MIN(n, most);
}

bool maintenance_refuses(struct core *core, const struct maintenance_command *begin, time_ns now, char ret_why[192])
{
    int planned = core_maintenance_planned(core, begin->n_nodes);

    for (int i = 0; i < begin->n_nodes; i++) {
        int node = begin->nodes[i];
        if (node < 0 || node >= NODES_MAX || !core->table->nodes[node].used) {
            continue; /* the table says what is wrong with it */
        }
        if (unsafe_node(core, node, now, ret_why)) {
            return true;
        }
        if (i < planned && core_maintenance_unsafe(core, node, now, &core->lead.scratch, core->lead.moves, ret_why)) {
            return true;
        }
    }
    return false;
}

static bool has_restarted(const struct core *core, int node)
{
    uint64_t before = core->table->maintenance.node_run;

    return before != 0 && core_node_run(core, node) != 0 && core_node_run(core, node) != before;
}

static bool has_rebooted(const struct core *core, int node)
{
    uint64_t before = core->table->maintenance.node_boot_id;
    uint64_t current = core_get_node_boot_id(core, node);

    return before != 0 && current != 0 && current != before;
}

/* Returns whether the command was to restart the node's daemon or host, and has done so. */
static bool has_restarted_as_expected(const struct core *core, int node)
{
    const struct maintenance *m = &core->table->maintenance;

    return (m->restart && has_restarted(core, node)) || (m->reboot && has_rebooted(core, node));
}

/* Returns whether the node runs the check, and runs that began after the command have not shown yet that it passes. */
static bool is_check_unconfirmed(const struct core *core, int node, int slot)
{
    if (node == core->slot) {
        return has_bit(health_get_unconfirmed_checks(core), slot);
    }
    return has_bit(core->hearing[node].last.unconfirmed, slot);
}

/* Writes the message of a condition of the node under maintenance into `ret_why`. Returns `kind`. */
static enum condition_kind describe_wait(enum condition_kind kind, const char *detail, char ret_why[192])
{
    const struct placeholder placeholders[] = {{"{detail}", detail}, {NULL, NULL}};
    struct buffer out = buffer_from_array(ret_why, 192);

    condition_expand_template(condition_get_message(kind, VIEW_MAINTENANCE), placeholders, &out);
    return kind;
}

/* The role that the node had may now be that of any one node. */
static enum condition_kind find_role_wait(const struct core *core, int node, int slot, time_ns now, char ret_why[192])
{
    const struct check *check = &core->table->checks[slot];

    if (!has_bit(core->table->maintenance.before.passing, slot)) {
        return CONDITION_NONE;
    }
    if (is_role_wrong(core->table, check, ret_why)) {
        return CONDITION_ROLE_NOT_UNIQUE;
    }
    if (!in_set(check->failing, node) && is_check_unconfirmed(core, node, slot)) {
        return describe_wait(CONDITION_CHECK_UNKNOWN, check->spec.name, ret_why);
    }
    return CONDITION_NONE;
}

/* A check must pass, unless it was already failing when the node's turn came. */
static enum condition_kind find_ordinary_check_wait(const struct core *core, int node, int slot, time_ns now, char ret_why[192])
{
    const struct maintenance *m = &core->table->maintenance;
    const struct check *check = &core->table->checks[slot];

    if (check->spec.name[0] == '\0' || !has_bit(m->before.passing | m->before.unknown, slot)) {
        return CONDITION_NONE;
    }
    if (in_set(check->failing, node)) {
        return describe_wait(CONDITION_CHECK_FAILS, check->spec.name, ret_why);
    }
    /* A check that has been redefined meanwhile may not apply to the node, and then never gets a result. */
    bool expects_result = has_bit(m->before.passing, slot) && check->changed <= m->run;
    if ((expects_result && !in_set(check->passing, node)) || is_check_unconfirmed(core, node, slot)) {
        return describe_wait(CONDITION_CHECK_UNKNOWN, check->spec.name, ret_why);
    }
    return CONDITION_NONE;
}

static enum condition_kind find_check_wait(const struct core *core, int node, time_ns now, char ret_why[192])
{
    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        enum condition_kind wait;

        if (core->table->checks[slot].spec.role) {
            wait = find_role_wait(core, node, slot, now, ret_why);
        } else {
            wait = find_ordinary_check_wait(core, node, slot, now, ret_why);
        }
        if (wait != CONDITION_NONE) {
            return wait;
        }
    }
    return CONDITION_NONE;
}

static const struct service *find_service_with_resting_backend(const struct table *table)
{
    FOR_FIRST(service, table->services, table->services_end) {
        if (resting_get_backends(service) != 0) {
            return service;
        }
    }
    return NULL;
}

/* Returns a service whose backend on `node` keeps the current step waiting, or NULL. The nodes that forward decide that. */
static const struct service *find_awaited_service(const struct core *core, int node, time_ns now)
{
    const struct table *table = core->table;
    const struct service *resting = find_service_with_resting_backend(table);

    if (resting == NULL) {
        return NULL;
    }
    FOR_BITS(forwarder, core_owners(core) | 1ull << node) {
        const struct heartbeat *beat = &core->hearing[forwarder].last;
        bool is_self = forwarder == core->slot;
        uint16_t awaited = is_self ? core->health.awaited_service : beat->awaited_service;

        if (table->nodes[forwarder].status != NODE_ADMITTED) {
            continue;
        }
        if (!is_self && (beat->applied < table->maintenance.changed || core_silent(core, forwarder, now))) {
            return resting;
        }
        if (awaited != 0) {
            return &table->services[awaited - 1];
        }
    }
    return NULL;
}

/* What it could carry before, it is to carry again. */
static enum condition_kind find_link_wait(const struct core *core, int node, char ret_why[192])
{
    const struct maintenance *m = &core->table->maintenance;

    FOR_FIRST(v, core->table->vips, core->table->vips_end) {
        const struct link *before, *link;

        if (!vip_is_there(v) || (v->settings.nodes != 0 && !in_set(v->settings.nodes, node))) {
            continue;
        }
        before = links_find(m->before.links, m->before.n_links, v);
        link = before && before->up ? table_link_for(core->table, node, v) : NULL;
        if (before && before->up && (!link || !link->up)) {
            return describe_wait(link ? CONDITION_INTERFACE_DOWN : CONDITION_NO_INTERFACE, before->name, ret_why);
        }
    }
    return CONDITION_NONE;
}

/* A kernel that came with the maintenance may refuse programs that the previous one accepted. */
static enum condition_kind find_new_fault(const struct core *core, int node, char ret_why[192])
{
    const struct maintenance_before *before = &core->table->maintenance.before;
    const struct node *n = &core->table->nodes[node];

    for (size_t i = 0; i < NODE_FAULTS_N && !n->witness; i++) {
        const struct node_fault_type *type = &NODE_FAULT_TYPES[i];

        if (node_faults_include(&n->faults, type) && !before->had_faults[i]) {
            return describe_wait(type->condition, node_faults_get_text(&n->faults, type), ret_why);
        }
    }
    return CONDITION_NONE;
}

/* Returns why the node's daemon is not fully back in the cluster, or CONDITION_NONE. */
static enum condition_kind find_daemon_wait(const struct core *core, int node, time_ns now, char ret_why[192])
{
    const struct maintenance *m = &core->table->maintenance;
    const struct node *n = &core->table->nodes[node];

    if (!core_hears_node(core, node, now)) {
        return describe_wait(CONDITION_HEARTBEAT_TIMEOUT, "", ret_why);
    }
    if (m->restart && !has_restarted(core, node)) {
        return describe_wait(CONDITION_NOT_RESTARTED, "", ret_why);
    }
    if (m->reboot && !has_rebooted(core, node)) {
        return describe_wait(CONDITION_NOT_REBOOTED, "", ret_why);
    }
    if (n->status == NODE_FENCED) {
        return describe_wait(CONDITION_FENCED, "", ret_why);
    }
    if (n->status != NODE_ADMITTED) {
        return describe_wait(CONDITION_NOT_ADMITTED, "", ret_why);
    }
    if (n->leaving) {
        return describe_wait(CONDITION_SHUTTING_DOWN, "", ret_why);
    }
    if (node != core->slot && core->hearing[node].last.applied < m->changed) {
        return describe_wait(CONDITION_CATCHING_UP, "", ret_why);
    }
    if (core_has_unreported_errors(core, node)) {
        return describe_wait(CONDITION_REPORT_PENDING, "", ret_why);
    }
    return CONDITION_NONE;
}

/* Returns the first reason why the node is not healthy, with a message in `ret_why`, or CONDITION_NONE. */
static enum condition_kind find_return_wait(const struct core *core, int node, time_ns now, char ret_why[192])
{
    enum condition_kind wait = find_daemon_wait(core, node, now, ret_why);
    if (wait != CONDITION_NONE) {
        return wait;
    }
    wait = find_new_fault(core, node, ret_why);
    if (wait != CONDITION_NONE) {
        return wait;
    }
    enum condition_kind impairment = standing_get_impairments(core, node, now).as_holder;
    if (impairment != CONDITION_NONE && CONDITION_TYPES[impairment].requirement != REQUIREMENT_HOST) {
        return describe_wait(impairment, "", ret_why);
    }
    if (!core->table->nodes[node].witness && impairment == CONDITION_NONE && !in_set(core_usable(core, now), node)) {
        return describe_wait(CONDITION_NO_LEASE, "", ret_why);
    }
    wait = find_check_wait(core, node, now, ret_why);
    if (wait != CONDITION_NONE) {
        return wait;
    }
    const struct service *service = find_awaited_service(core, node, now);
    if (service != NULL) {
        return describe_wait(CONDITION_BACKEND_PENDING, service->name, ret_why);
    }
    return find_link_wait(core, node, ret_why);
}

/* ---------------------------------------------------------------- entries */

static struct maintenance_command *command(struct core *core, enum maintenance_op op)
{
    struct command *c = leader_command(core, COMMAND_MAINTENANCE);

    memcpy(c->who, core->table->maintenance.who, sizeof c->who); /* it is in that person's name */
    memcpy(c->sudo_user, core->table->maintenance.sudo_user, sizeof c->sudo_user);
    c->maintenance.op = op;
    c->maintenance.run = core->table->maintenance.run;
    return &c->maintenance;
}

static bool enter(struct core *core, int at, enum step_state to, const char *why, struct actions *actions)
{
    const struct maintenance_step *step = &core->table->maintenance.steps[at];
    struct maintenance_command *c = command(core, MAINTENANCE_STEP);

    c->step = (uint8_t)at;
    c->from = step->state;
    c->to = to;
    TEXT_COPY(c->why, why);
    core_log(actions, LOG_MAINTENANCE, step->node, SLOT_NONE, to);
    leader_propose(core, actions);
    return true;
}

/* ---------------------------------------------------------------- the runner */

static bool judge_runner(struct core *core, time_ns now, struct actions *actions)
{
    const struct maintenance *m = &core->table->maintenance;
    bool running = m->at != SLOT_NONE && m->steps[m->at].state == STEP_RUNNING;
    time_ns due = core->lead.maintenance.beat_at + MAINTENANCE_LOST_MS * MS;

    if (m->lost || (m->state != MAINTENANCE_RUNNING && !running)) {
        return false;
    }
    if (now < due) {
        core_deadline(actions, due);
        return false;
    }
    command(core, MAINTENANCE_LOST)->runner = m->beat;
    core_log(actions, LOG_MAINTENANCE_LOST, m->at == SLOT_NONE ? SLOT_NONE : m->steps[m->at].node, SLOT_NONE, 0);
    leader_propose(core, actions);
    return true;
}

/* ---------------------------------------------------------------- steps */

/* With reboots, the order was planned so that the runner's host is the last one without a role. */
static enum turn_rank rank_step(const struct core *core, int step)
{
    const struct maintenance *m = &core->table->maintenance;
    bool is_last = m->reboot;

    for (int later = step + 1; later < m->n_steps; later++) {
        is_last &= role_find_check_held_by(core->table, m->steps[later].node) != NULL;
    }
    if (is_last) {
        return TURN_OF_RUNNER;
    }
    return m->steps[step].node == core->slot ? TURN_OF_LEADER : TURN_ORDINARY;
}

/* As named, but this leader after the others, whoever led when it began, and the holders of roles last: leadership and roles move once. */
static int next_step(const struct core *core)
{
    const struct maintenance *m = &core->table->maintenance;

    for (int round = 0; round < ROLE_MAINTENANCE_ROUNDS; round++) {
        for (int i = 0; i < m->n_steps; i++) {
            int8_t node = m->steps[i].node;

            if (m->steps[i].state == STEP_WAITING && role_get_maintenance_round(core->table, node, rank_step(core, i)) == round) {
                return i;
            }
        }
    }
    return SLOT_NONE;
}

static bool is_any_move_on_trial(const struct core *core)
{
    FOR_VIPS(slot, vip, core->table) {
        if (trial_get_origin(core, slot) != SLOT_NONE) {
            return true;
        }
    }
    return false;
}

/* Returns whether a VIP with units has not begun its return yet. A slow disk on its node, for example, delays that. */
static bool is_any_return_pending(const struct table *table)
{
    FOR_VIPS(slot, vip, table) {
        if (vip->home != 0 && units_follow_vip(table, vip) && table_may_own(table, vip->home - 1, vip)) {
            return true;
        }
    }
    return false;
}

/* Returns whether a VIP's units fail on a node whose turn is over. The same command would break the next node too. */
static bool has_command_broken_units(const struct table *table, char ret_why[192])
{
    uint64_t maintained = 0;

    FOR_FIRST(step, table->maintenance.steps, table->maintenance.n_steps) {
        maintained |= (uint64_t)(step->state == STEP_DONE) << step->node;
    }
    FOR_VIPS(slot, vip, table) {
        uint64_t failed = fallback_get_unit_failures(vip) & maintained;

        if (vip->moved > table->maintenance.changed && vip->prev != SLOT_NONE && has_bit(failed, vip->prev)) {
            fallback_describe_unit_failures(table, vip, ret_why, 192);
            return true;
        }
    }
    return false;
}

static bool stop_before_step(struct core *core, int at, const char *why, struct actions *actions)
{
    snprintf(command(core, MAINTENANCE_STOP)->why, MAINTENANCE_WHY_SIZE, "%s", why);
    core_log(actions, LOG_MAINTENANCE, core->table->maintenance.steps[at].node, SLOT_NONE, STEP_FAILED);
    leader_propose(core, actions);
    return true;
}

/* Ends or stops a maintenance whose turns are over, once the VIPs that return to the last node have shown whether their units run. */
static bool propose_verdict(struct core *core, time_ns now, struct actions *actions)
{
    char why[192] = "";

    if (!has_command_broken_units(core->table, why) && is_any_move_on_trial(core)) {
        if (now < core->lead.maintenance.since + core->table->maintenance.return_ms * MS) {
            return false;
        }
        TEXT_COPY(why, "a VIP was not known to work in time after the last node's turn");
    }
    struct maintenance_command *verdict = command(core, MAINTENANCE_STOP);
    TEXT_COPY(verdict->why, why);
    leader_propose(core, actions);
    return true;
}

static bool begin_next(struct core *core, time_ns now, struct actions *actions)
{
    const struct maintenance *m = &core->table->maintenance;
    int at = next_step(core);
    char why[192];

    if (is_any_return_pending(core->table) && now < core->lead.maintenance.since + PATIENCE) {
        return false;
    }
    if (at == SLOT_NONE) {
        return propose_verdict(core, now, actions);
    }
    if (m->state != MAINTENANCE_RUNNING) {
        return false;
    }
    /* Only the VIPs that return to the previous node show whether their units still run there. */
    if (is_any_move_on_trial(core) && now < core->lead.maintenance.since + m->return_ms * MS) {
        return false;
    }
    if (!m->force && has_command_broken_units(core->table, why)) {
        return stop_before_step(core, at, why, actions);
    }
    if (m->force || !core_maintenance_unsafe(core, m->steps[at].node, now, &core->lead.scratch, core->lead.moves, why)) {
        return enter(core, at, STEP_DRAINING, "", actions);
    }
    if (core->lead.maintenance.refused == 0) {
        core->lead.maintenance.refused = now;
    }
    /* A server on the previous node may still be starting, and only its ports show that. */
    time_ns patience = plan_has_failing_ports(core->table) ? MAX(PATIENCE, m->return_ms * MS) : PATIENCE;
    if (now < core->lead.maintenance.refused + patience) {
        return false;
    }
    return stop_before_step(core, at, why, actions);
}

static bool is_late(const struct core *core, uint32_t ms, time_ns now, struct actions *actions)
{
    time_ns due = core->lead.maintenance.since + ms * MS;

    core_deadline(actions, now < due ? due : NEVER);
    return now >= due;
}

/* Returns whether the node is drained, except for VIPs that require a role which it has. They stay until the command moves the role. */
static bool is_drained_except_for_roles(const struct core *core, int node, time_ns now)
{
    const struct table *table = core->table;
    uint64_t roles = 0;
    char why[192];

    FOR_BITS(check, table->roles & table->required) {
        roles |= (uint64_t)in_set(table->checks[check].passing, node) << check;
    }
    if (roles == 0 || node == core->slot || departure_is_pending(core, node, now)) {
        return false;
    }
    FOR_USED_VIPS(slot, vip, table) {
        if (vip->owner == node && managed_is_vip_bound(table, vip)) {
            continue;
        }
        if (vip->owner == node && (table_checks_of(table, vip) & roles) == 0) {
            return false;
        }
        if (trial_get_origin(core, slot) == node) {
            return false;
        }
        if (vip->owner != node && provider_get_node(vip) == node && obstacles_exist(&vip->obstacles)) {
            return false; /* The VIP returns if its move fails at the provider. */
        }
        if (vip->prev == node && (!core_previous_owner_has_released(core, slot, now) || vip_state_moves(core_vip_state(core, slot, now, why)))) {
            return false;
        }
    }
    return true;
}

static bool lead_draining(struct core *core, int at, time_ns now, struct actions *actions)
{
    const struct maintenance *m = &core->table->maintenance;
    int node = m->steps[at].node;
    unsigned owns = 0;
    char why[192];

    if (core_settled(core, SLOT_NONE, node, now) || is_drained_except_for_roles(core, node, now)) {
        /* The drain may be the first to send a VIP to a node whose turn is over. */
        if (!m->force && has_command_broken_units(core->table, why)) {
            return enter(core, at, STEP_FAILED, why, actions);
        }
        if (find_awaited_service(core, node, now) != NULL && !is_late(core, MIN(CONNECTIONS_GRACE_MS, m->drain_ms), now, actions)) {
            return false;
        }
        /* The node resets its kept connections after `drain-timeout`. */
        if (core_may_keep_connections(core, node, now) && !is_late(core, m->drain_ms + core->table->settings.drain_timeout_ms, now, actions)) {
            return false;
        }
        return enter(core, at, STEP_DRAINED, "", actions);
    }
    const struct vip *stuck = fallback_find_stuck_vip(core->table, node);
    if (stuck != NULL && !m->force) {
        return enter(core, at, STEP_FAILED, fallback_describe_unit_failures(core->table, stuck, why, sizeof why), actions);
    }
    if (!m->force && port_moves_describe_stuck_drain(core->table, node, why, sizeof why)) {
        return enter(core, at, STEP_FAILED, why, actions);
    }
    if (!is_late(core, m->drain_ms, now, actions)) {
        return false;
    }
    if (m->force) { /* it was said that VIPs may stay behind */
        return enter(core, at, STEP_DRAINED, "", actions);
    }
    FOR_FIRST(vip, core->table->vips, core->table->vips_end) {
        owns += vip->used && vip->owner == node;
    }
    if (owns > 0) {
        TEXT_PRINT(why, "the node was not drained in time: it still owns %u %s", owns, owns == 1 ? "VIP" : "VIPs");
    } else if (is_any_move_on_trial(core)) {
        TEXT_COPY(why, "the node was not drained in time: a VIP is not known to work on its new owner yet");
    } else {
        TEXT_COPY(why, "the node was not drained in time: it is still releasing its VIPs, or is still the leader");
    }
    return enter(core, at, STEP_FAILED, why, actions);
}

static bool lead_returning(struct core *core, int at, time_ns now, struct actions *actions)
{
    const struct maintenance *m = &core->table->maintenance;
    char why[192];

    if (find_return_wait(core, m->steps[at].node, now, why) == CONDITION_NONE) {
        if (core->lead.maintenance.healthy == 0) {
            core->lead.maintenance.healthy = now;
        }
        time_ns due = core->lead.maintenance.healthy + m->settle_ms * MS;
        if (now >= due) {
            return enter(core, at, STEP_DONE, "", actions);
        }
        core_deadline(actions, due);
        return false; /* it is on its way, late or not */
    }
    core->lead.maintenance.healthy = 0;
    if (!is_late(core, m->return_ms, now, actions)) {
        return false;
    }
    return enter(core, at, STEP_FAILED, why, actions);
}

static bool lead_step(struct core *core, int at, time_ns now, struct actions *actions)
{
    const struct maintenance *m = &core->table->maintenance;

    switch (m->steps[at].state) {
    case STEP_DRAINING:
        return lead_draining(core, at, now, actions);
    case STEP_RUNNING: /* with nobody left to say that the command has ended, the node itself may show it */
        if (m->lost && has_restarted_as_expected(core, m->steps[at].node)) {
            return enter(core, at, STEP_RETURNING, "", actions);
        }
        return false;
    case STEP_RETURNING:
        return lead_returning(core, at, now, actions);
    case STEP_DRAINED:
    case STEP_WAITING:
    case STEP_DONE:
    case STEP_FAILED:
    case STEP_SKIPPED:
        break;
    }
    return false;
}

/* Since when things are as they are, by this leader's own clock: a new leader waits anew. */
static void note(struct core *core, time_ns now)
{
    const struct maintenance *m = &core->table->maintenance;

    if (core->lead.maintenance.changed != m->changed) {
        core->lead.maintenance.changed = m->changed;
        core->lead.maintenance.since = now;
        core->lead.maintenance.healthy = core->lead.maintenance.refused = core->lead.maintenance.look_at = 0;
    }
    if (core->lead.maintenance.beat != m->beat) {
        core->lead.maintenance.beat = m->beat;
        core->lead.maintenance.beat_at = now;
    }
}

bool maintenance_lead(struct core *core, time_ns now, struct actions *actions)
{
    const struct maintenance *m = &core->table->maintenance;

    if (!maintenance_is_open(m)) {
        return false;
    }
    note(core, now);
    if (m->state == MAINTENANCE_STOPPED) {
        return false;
    }
    if (judge_runner(core, now, actions)) {
        return true;
    }
    if (now < core->lead.maintenance.look_at) {
        core_deadline(actions, core->lead.maintenance.look_at);
        return false;
    }
    /* Each look is at every VIP; the first one at the planner, too. */
    core->lead.maintenance.look_at = now + core_interval(core) * (m->at == SLOT_NONE ? 4 : 1);
    bool proposed;
    if (m->at == SLOT_NONE) {
        proposed = begin_next(core, now, actions);
    } else {
        proposed = lead_step(core, m->at, now, actions);
    }
    if (proposed) {
        return true;
    }
    core_deadline(actions, core->lead.maintenance.look_at);
    return false;
}

enum condition_kind core_maintenance_waits(const struct core *core, time_ns now, char ret_why[192])
{
    const struct maintenance *m = &core->table->maintenance;

    if (!maintenance_is_open(m) || m->at == SLOT_NONE || m->steps[m->at].state != STEP_RETURNING) {
        return CONDITION_NONE;
    }
    return find_return_wait(core, m->steps[m->at].node, now, ret_why);
}
