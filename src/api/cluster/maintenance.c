/* A rolling maintenance, translated: its plan, its changes as commands of the log, what it is now. The runner's requests
 * (claim, beat, end) come from a vipctl, too. */

#include "api/cluster/maintenance.h"

#include <stdio.h>
#include <string.h>

#include "api/api.h"
#include "api/cluster/explain.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "api/service/service_standby.h"
#include "ownership/core.h"
#include "placement/plan.h"
#include "table/author.h"
#include "table/condition.h"
#include "table/role.h"
#include "wire/value.h"

/* ------------------------------------------------------------------------------------------------------------ turns */

struct turns
{
    int n;
    int nodes[NODES_MAX];
};

static void all_by_name(const struct table *table, struct turns *turns)
{
    for (int node = 0; node < NODES_MAX; node++) {
        int at = turns->n;
        if (!table->nodes[node].used || table->nodes[node].removing) {
            continue;
        }
        for (; at > 0 && strcmp(table->nodes[turns->nodes[at - 1]].name, table->nodes[node].name) > 0; at--) {
            turns->nodes[at] = turns->nodes[at - 1];
        }
        turns->nodes[at] = node;
        turns->n++;
    }
}

/* A reboot of the host on which the maintenance runs would pause it, so that host goes after the leader too. */
static int get_round(const struct api_call *call, int node)
{
    const struct node *n = &call->table->nodes[node];
    const char *asked = call->view->asked != NULL ? call->view->asked : call->daemon->node;
    enum turn_rank rank = n->id == core_leader(call->core) ? TURN_OF_LEADER : TURN_ORDINARY;

    if (value_as_bool(api_get_arg(call, "reboot"), false) && streq(n->name, asked)) {
        rank = TURN_OF_RUNNER;
    }
    return role_get_maintenance_round(call->table, node, rank);
}

/* As named, else by name; the leader and the holders of roles last, as the core will have it. False after the refusal. */
static bool read_turns(const struct api_call *call, struct turns *ret)
{
    const struct value *nodes = api_get_arg(call, "nodes");
    struct turns turns = { 0 };
    uint64_t seen = 0;

    if (nodes != NULL && (!value_is(nodes, VALUE_ARRAY) || nodes->n == 0 || nodes->n > NODES_MAX)) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "a maintenance must include 1 to %d nodes", NODES_MAX);
        return false;
    }
    FOR_ITEMS(item, nodes) {
        int node = api_resolve_node(call, value_as_string(item, ""));
        if (node == SLOT_NONE) {
            return false;
        }
        if (has_bit(seen, node)) {
            api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "node %s is listed twice", call->table->nodes[node].name);
            return false;
        }
        seen |= 1ull << node;
        turns.nodes[turns.n++] = node;
    }
    if (nodes == NULL) {
        all_by_name(call->table, &turns);
    }
    ret->n = 0;
    for (int pass = 0; pass < ROLE_MAINTENANCE_ROUNDS; pass++) {
        for (int i = 0; i < turns.n; i++) {
            if (get_round(call, turns.nodes[i]) == pass) {
                ret->nodes[ret->n++] = turns.nodes[i];
            }
        }
    }
    return true;
}

/* ------------------------------------------------------------------------------------------------------------- plan */

/* The moves of one stage as rows, as far as `*room` goes; and made. */
static struct value *plan_stage(const struct api_call *call, const struct plan_input *input, uint32_t *room, uint32_t *ret_n)
{
    struct api_scratch *scratch = call->scratch;
    struct value *rows = value_array(call->arena);

    *ret_n = plan_moves(input, &scratch->plan, scratch->moves, VIPS_MAX);
    FOR_FIRST(move, scratch->moves, *ret_n) {
        struct vip *vip = &scratch->sandbox.vips[move->vip];
        if (*room > 0) {
            --*room;
            value_push(call->arena, rows, api_make_move_row(call, &scratch->sandbox, move));
        }
        vip->home = vip_home_after(vip, move, input->drained != 0);
        vip->owner = move->to;
        vip->prev = SLOT_NONE;
    }
    return rows;
}

static struct value *plan_node(const struct api_call *call, struct plan_input *input, int node, uint32_t *room)
{
    const struct node *n = &call->table->nodes[node];
    const struct check *role = role_find_check_held_by(call->table, node);
    uint32_t away, back;

    input->drained = 1ull << node;
    struct value *rows = plan_stage(call, input, room, &away);
    input->drained = 0;
    input->steady_ms[node] = 0; /* its time of being well begins anew */
    struct value *back_rows = plan_stage(call, input, room, &back);
    return value_row(call->arena, "name %s, leader %d, drained %d, rows %p, back_rows %p, moves %u, back %u, role %s?", n->name,
                     n->id == core_leader(call->core), n->draining, rows, back_rows, away, back, role != NULL ? role->spec.name : NULL);
}

/* Warns if a drain of one of the nodes may move a service to a node that reaches none of its backends. */
static void warn_of_unfit_standby(const struct api_call *call, const struct turns *turns, struct value *result)
{
    struct value *warnings = value_array(call->arena);

    FOR_FIRST(node, turns->nodes, turns->n) {
        const struct unfit_standby unfit = api_find_unfit_standby(call, *node);

        if (unfit.service != NULL) {
            value_say(call->arena, warnings, "warning: %s", api_describe_unfit_standby(call, &unfit));
            break;
        }
    }
    api_put_warnings(call->arena, result, warnings);
}

struct value *api_plan_maintenance(const struct api_call *call)
{
    struct value *result = value_map(call->arena), *rows = value_array(call->arena);
    struct plan_input input = { .table = &call->scratch->sandbox, .usable = api_get_usable_nodes(call->view) };
    uint32_t room = API_ROWS_MAX;
    struct turns turns;
    char why[192];

    if (maintenance_is_open(&call->table->maintenance)) {
        api_reject(call, ERROR_MAINTENANCE_RUNNING, "vipctl maintenance status shows its progress", "a maintenance is already in progress");
        return NULL;
    }
    if (!read_turns(call, &turns)) {
        return NULL;
    }
    int planned = core_maintenance_planned(call->core, turns.n);
    FOR_FIRST(node, turns.nodes, planned) {
        if (core_maintenance_unsafe(call->core, *node, call->now, &call->scratch->plan,
                                             call->scratch->moves, why)) {
            value_fill(call->arena, result, "unsafe %s", why);
            break;
        }
    }
    warn_of_unfit_standby(call, &turns, result);
    table_copy(&call->scratch->sandbox, call->table);
    core_fill_plan_fitness(call->core, call->now, &input);
    for (int i = 0; i < planned; i++) {
        value_push(call->arena, rows, plan_node(call, &input, turns.nodes[i], &room));
    }
    return value_fill(call->arena, result, "n %u, nodes %p", turns.n, rows);
}

/* ------------------------------------------------------------------------------------------------------- what is now */

static void put_took(const struct api_call *call, struct value *row, const char *key, int64_t from_ms, int64_t to_ms)
{
    if (from_ms > 0 && to_ms >= from_ms) {
        value_put_int(call->arena, row, key, to_ms - from_ms);
    }
}

/* The time at which the stage that began with `from` ended; 0: not yet, or it is a later turn's. */
static int64_t later(const struct maintenance_step *step, enum step_state from, enum step_state to)
{
    int64_t at = step->at_ms[to], failed = step->at_ms[STEP_FAILED], begun = step->at_ms[from];

    if (at >= begun && at > 0) {
        return at;
    }
    return failed >= begun && step->state == STEP_FAILED ? failed : 0;
}

static struct value *step_row(const struct api_call *call, const struct maintenance_step *step)
{
    const struct node *node = &call->table->nodes[step->node];
    const int64_t *at = step->at_ms;

    struct value *row = value_row(call->arena, "name %s, state %s, since_ms %jd?, begun_ms %jd?, was_drained %d, failed %d?, left_drained %d?", step->name,
                                  step_state_text(step->state), at[step->state], at[STEP_DRAINING], step->was_drained,
                                  step->state == STEP_SKIPPED && at[STEP_FAILED] > 0 && at[STEP_FAILED] >= at[STEP_RUNNING],
                                  step->state == STEP_SKIPPED && step->begun && node->used && node->id == step->id && node->draining);
    put_took(call, row, "drain_ms", at[STEP_DRAINING], later(step, STEP_DRAINING, STEP_DRAINED));
    put_took(call, row, "command_ms", at[STEP_RUNNING], later(step, STEP_RUNNING, STEP_RETURNING));
    put_took(call, row, "return_ms", at[STEP_RETURNING], later(step, STEP_RETURNING, STEP_DONE));
    return row;
}

/* They and the output may have passwords. */
static struct value *words_of(const struct api_call *call, const struct maintenance *m)
{
    struct value *words = value_array(call->arena);

    if (!call->view->admin) {
        return words;
    }
    for (uint32_t at = 0; at < m->words_size; at += (uint32_t)strlen(m->words + at) + 1) {
        value_say(call->arena, words, "%s", m->words + at);
    }
    return words;
}

static void put_current(const struct api_call *call, struct value *row, const struct maintenance *m)
{
    const struct maintenance_step *step = &m->steps[m->at];
    const struct node *node = &call->table->nodes[step->node];
    char why[192];

    value_fill(call->arena, row, "node %s, address %s, step %s", step->name, ADDR_TEXT(&node->at.addr), step_state_text(step->state));
    uint32_t n_kept = core_count_kept_connections(call->core, step->node, call->now);
    if (step->state == STEP_DRAINING && n_kept > 0) {
        value_fill(call->arena, row, "kept_connections %u", n_kept);
    }
    uint32_t n_reset = core_count_timed_out_connections(call->core, step->node, call->now);
    if (n_reset > 0) {
        value_fill(call->arena, row, "reset_connections %u", n_reset);
    }
    enum condition_kind wait = core_maintenance_waits(call->core, call->now, why);
    if (wait != CONDITION_NONE) {
        value_fill(call->arena, row, "waits %s, waits_cause %s", why, condition_get_code(wait, VIEW_MAINTENANCE));
    }
}

/* The reasons for which a maintenance stops. */
enum stop_cause
{
    STOP_UNSAFE_TO_CONTINUE,
    STOP_DRAIN_FAILED,
    STOP_COMMAND_FAILED,
    STOP_RETURN_FAILED,
    STOP_ENDED_AFTER_STOP,
};

static const char *const STOP_CAUSE_WORDS[] = {
    /** No step has failed, but the next step would be unsafe. */
    [STOP_UNSAFE_TO_CONTINUE] = "unsafe-to-continue",
    /** The current node could not be drained. */
    [STOP_DRAIN_FAILED] = "drain-failed",
    /** The command failed on the current node. */
    [STOP_COMMAND_FAILED] = "command-failed",
    /** The command finished, but the node did not become healthy in time. */
    [STOP_RETURN_FAILED] = "return-failed",
    /** The maintenance had stopped and is now over, usually because it was aborted. `why` still says why it
     * stopped. */
    [STOP_ENDED_AFTER_STOP] = "ended-after-stop",
};
static_assert(countof(STOP_CAUSE_WORDS) == STOP_ENDED_AFTER_STOP + 1, "each cause has a word");

/* Returns why the maintenance has stopped. The table stores only a message, so the cause is derived from the current step. */
static enum stop_cause classify_stop(const struct maintenance *m)
{
    if (!maintenance_is_open(m)) {
        return STOP_ENDED_AFTER_STOP;
    }
    if (m->at == SLOT_NONE || m->steps[m->at].state != STEP_FAILED) {
        return STOP_UNSAFE_TO_CONTINUE;
    }
    if (!m->steps[m->at].begun) {
        return STOP_DRAIN_FAILED;
    }
    return m->steps[m->at].ended ? STOP_RETURN_FAILED : STOP_COMMAND_FAILED;
}

static void put_stop_cause(const struct api_call *call, struct value *row, const struct maintenance *m)
{
    if (m->state == MAINTENANCE_STOPPED || m->why[0] != '\0') {
        value_put_string(call->arena, row, "cause", STOP_CAUSE_WORDS[classify_stop(m)]);
    }
}

struct value *api_show_maintenance(const struct api_call *call)
{
    const struct maintenance *m = &call->table->maintenance;
    struct value *row = value_map(call->arena), *steps = value_array(call->arena);

    value_fill(call->arena, row, "state %s", maintenance_state_text(m->state));
    if (m->state == MAINTENANCE_NONE) {
        return row;
    }
    value_fill(call->arena, row,
               "run %ju, who %s, begun_ms %jd, ended_ms %jd?, command %p, restart %d, reboot %d, settle_ms %u, drain_ms %u, return_ms %u, runner %ju, "
               "lost %d, held %d, why %s?",
               m->run, author_from_stored(m->who, m->sudo_user).who, m->begun_ms, m->ended_ms, words_of(call, m), m->restart, m->reboot, m->settle_ms, m->drain_ms, m->return_ms, m->runner,
               m->lost, m->held, m->why);
    put_stop_cause(call, row, m);
    if (maintenance_is_open(m) && m->at != SLOT_NONE) {
        put_current(call, row, m);
    }
    value_fill(call->arena, row, "status %jd, tail %s?", (int64_t)m->status, call->view->admin ? m->tail : "");
    FOR_FIRST(step, m->steps, m->n_steps) {
        value_push(call->arena, steps, step_row(call, step));
    }
    return value_fill(call->arena, row, "nodes %p", steps);
}

/* One line for `status`, or NULL. */
struct value *api_make_maintenance_summary(const struct api_call *call)
{
    const struct maintenance *m = &call->table->maintenance;
    uint64_t over = 0;

    if (!maintenance_is_open(m)) {
        return NULL;
    }
    FOR_FIRST(step, m->steps, m->n_steps) {
        over += step->state == STEP_DONE || step->state == STEP_SKIPPED;
    }
    struct value *row = value_row(call->arena, "state %s, who %s, begun_ms %jd, done %ju, n %u, lost %d", maintenance_state_text(m->state), author_from_stored(m->who, m->sudo_user).who,
                                  m->begun_ms, over, m->n_steps, m->lost);
    if (m->at != SLOT_NONE) {
        value_fill(call->arena, row, "node %s, step %s, since_ms %jd", m->steps[m->at].name, step_state_text(m->steps[m->at].state),
                   m->steps[m->at].at_ms[m->steps[m->at].state]);
    }
    value_fill(call->arena, row, "why %s?", m->why);
    put_stop_cause(call, row, m);
    return row;
}

/* --------------------------------------------------------------------------------------------------------- changes */

static bool read_words(const struct api_call *call, struct maintenance_command *c)
{
    size_t used = 0;

    FOR_ITEMS(item, api_get_arg(call, "command")) {
        const char *word = value_as_string(item, NULL);
        size_t len = word == NULL ? 0 : strlen(word) + 1;
        if (word == NULL || len > sizeof c->words - used) {
            api_reject(call, ERROR_INVALID_ARGUMENT, "put the command into a script, and run the script instead", "the command is longer than %d bytes", MAINTENANCE_WORDS_MAX);
            return false;
        }
        memcpy(c->words + used, word, len);
        used += len;
    }
    c->words_size = (uint16_t)used;
    if (used == 0 || c->words[0] == '\0') {
        api_reject(call, ERROR_INVALID_ARGUMENT, "see vipctl maintenance run --help for examples", "there is no command to run");
        return false;
    }
    return true;
}

static bool read_time(const struct api_call *call, const char *key, uint64_t least, uint32_t *ret)
{
    uint64_t ms = value_as_uint(api_get_arg(call, key), UINT64_MAX);

    if (ms < least || ms > MAINTENANCE_TIME_MAX_MS) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "%s must be between %u and %u ms", key, (unsigned)least, MAINTENANCE_TIME_MAX_MS);
        return false;
    }
    *ret = (uint32_t)ms;
    return true;
}

/* Returns whether the cluster can detect the reboot of each node. Otherwise it rejects the request. */
static bool validate_reboot(const struct api_call *call, const struct maintenance_command *c, const struct turns *turns)
{
    if (c->restart) {
        api_reject(call, ERROR_CONFLICTING_OPTIONS, NULL, "reboot and restart cannot be used together");
        return false;
    }
    FOR_FIRST(node, turns->nodes, turns->n) {
        if (core_node_run(call->core, *node) != 0 && core_get_node_boot_id(call->core, *node) == 0) {
            api_reject(call, ERROR_UNSAFE, "let vipd read /proc/sys/kernel/random/boot_id there, or use --restart",
                       "node %s does not know its boot id, so its reboot could not be detected", call->table->nodes[*node].name);
            return false;
        }
    }
    return true;
}

bool api_begin_maintenance(const struct api_call *call, struct command *command)
{
    struct maintenance_command *c = &command->maintenance;
    struct turns turns;

    command->type = COMMAND_MAINTENANCE;
    c->op = MAINTENANCE_BEGIN;
    c->run = call->table->maintenance.run;
    c->runner = value_as_uint(api_get_arg(call, "runner"), 0);
    c->restart = value_as_bool(api_get_arg(call, "restart"), false);
    c->reboot = value_as_bool(api_get_arg(call, "reboot"), false);
    c->force = call->request->force;
    if (!read_words(call, c)) {
        return false;
    }
    if (!read_time(call, "settle_ms", 0, &c->settle_ms)) {
        return false;
    }
    if (!read_time(call, "drain_ms", 1, &c->drain_ms)) {
        return false;
    }
    if (!read_time(call, "return_ms", 1, &c->return_ms)) {
        return false;
    }
    if (!read_turns(call, &turns)) {
        return false;
    }
    if (c->settle_ms >= c->return_ms) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "--settle must be shorter than --return-timeout");
        return false;
    }
    if (c->runner == 0) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "the request has no runner id");
        return false;
    }
    if (c->reboot && !validate_reboot(call, c, &turns)) {
        return false;
    }
    c->n_nodes = (uint8_t)turns.n;
    for (int i = 0; i < turns.n; i++) {
        c->nodes[i] = (int8_t)turns.nodes[i];
        c->ids[i] = call->table->nodes[turns.nodes[i]].id;
    }
    return true;
}

static bool claim(const struct api_call *call, const struct maintenance *m, struct maintenance_command *c)
{
    c->node_run = core_node_run(call->core, m->steps[m->at].node);
    if (m->reboot) {
        c->node_boot_id = core_get_node_boot_id(call->core, m->steps[m->at].node);
    }
    if ((m->restart || m->reboot) && c->node_run == 0) {
        /* This node has only just become the leader, and could not detect a restart of the node. */
        api_reject(call, ERROR_CONFLICT, "try again in a moment", "no heartbeat has been received from %s yet", m->steps[m->at].name);
        return false;
    }
    return true;
}

static bool end(const struct api_call *call, struct maintenance_command *c)
{
    int64_t status = value_as_int(api_get_arg(call, "status"), INT64_MAX);

    c->status = (int32_t)status;
    c->timed_out = call->table->maintenance.reboot && value_as_bool(api_get_arg(call, "timed_out"), false);
    TEXT_COPY(c->why, value_as_string(api_get_arg(call, "why"), ""));
    TEXT_COPY(c->tail, value_as_string(api_get_arg(call, "tail"), ""));
    if (c->status != status) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "the request contains no valid exit status");
        return false;
    }
    return true;
}

static bool resume(const struct api_call *call, const struct maintenance *m, struct maintenance_command *c)
{
    const char *again = api_get_string_arg(call, "again");

    if (again == NULL) {
        c->again = AGAIN_PLAIN;
    } else if (streq(again, "retry")) {
        c->again = AGAIN_RETRY;
    } else if (streq(again, "done")) {
        c->again = AGAIN_DONE;
    } else {
        api_reject(call, ERROR_INVALID_ARGUMENT, "use retry or done", "\"%.100s\" is not a valid way to resume a command", again);
        return false;
    }
    if (m->lost && c->again == AGAIN_PLAIN && m->at != SLOT_NONE && m->steps[m->at].state == STEP_RUNNING) {
        api_reject(call, ERROR_COMMAND_RESULT_UNKNOWN, "check that node; then resume with --retry to run the command again, or with --done if it has finished",
                   "it is not known whether the command on %s has finished: the vipctl that ran it is gone", m->steps[m->at].name);
        return false;
    }
    return true;
}

/* Of the one that is under way. What the runner claims, and what it says of the end, is about the node whose turn it is. */
bool api_change_maintenance(const struct api_call *call, struct command *command)
{
    static const char *const ops[MAINTENANCE_OPS_N] = {
        [MAINTENANCE_CLAIM] = "claim", [MAINTENANCE_BEAT] = "beat",     [MAINTENANCE_END] = "end",
        [MAINTENANCE_PAUSE] = "pause", [MAINTENANCE_RESUME] = "resume", [MAINTENANCE_ABORT] = "abort"
    };
    const struct maintenance *m = &call->table->maintenance;
    const char *node = api_get_string_arg(call, "node");
    struct maintenance_command *c = &command->maintenance;

    command->type = COMMAND_MAINTENANCE;
    c->op = MAINTENANCE_CLAIM;
    while (!streq(ops[c->op], strchr(call->request->op, '.') + 1)) {
        c->op++;
    }
    c->run = value_as_uint(api_get_arg(call, "run"), m->run);
    c->runner = value_as_uint(api_get_arg(call, "runner"), 0);
    c->step = (uint8_t)(m->at == SLOT_NONE ? 0 : m->at);
    if (!maintenance_is_open(m)) {
        api_reject(call, ERROR_NO_MAINTENANCE, "start one with vipctl maintenance run", "no maintenance is in progress");
        return false;
    }
    if (c->run != m->run) {
        api_reject(call, ERROR_CHANGED_MEANWHILE, "vipctl maintenance status shows it", "that maintenance is over, and another one is in progress");
        return false;
    }
    if ((c->op == MAINTENANCE_CLAIM || c->op == MAINTENANCE_END) &&
        (node == NULL || m->at == SLOT_NONE || !streq(m->steps[m->at].name, node))) {
        api_reject(call, ERROR_CHANGED_MEANWHILE, "vipctl maintenance status shows the current node",
                   "the maintenance is not working on that node now");
        return false;
    }
    switch (c->op) {
    case MAINTENANCE_CLAIM:
        return claim(call, m, c);
    case MAINTENANCE_END:
        return end(call, c);
    case MAINTENANCE_RESUME:
        return resume(call, m, c);
    case MAINTENANCE_BEAT:
    case MAINTENANCE_PAUSE:
    case MAINTENANCE_ABORT:
        break; /* These operations have no further arguments. */
    case MAINTENANCE_BEGIN:
    case MAINTENANCE_STEP:
    case MAINTENANCE_STOP:
    case MAINTENANCE_LOST:
        break; /* ops[] has no name for these operations. */
    }
    return true;
}

bool api_is_maintenance_change_in_effect(const struct api_view *view, char *why, size_t size)
{
    const struct maintenance *m = &view->table->maintenance;
    enum step_state state = m->at == SLOT_NONE ? STEP_WAITING : m->steps[m->at].state;

    if (!maintenance_is_open(m) || m->state == MAINTENANCE_RUNNING || m->lost ||
        (state != STEP_DRAINING && state != STEP_RUNNING && state != STEP_RETURNING)) {
        return true;
    }
    snprintf(why, size, "%.63s is still %s", m->steps[m->at].name,
             state == STEP_RUNNING ? "running its command" : step_state_text(state));
    return false;
}
