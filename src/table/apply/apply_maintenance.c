/* A rolling maintenance goes on: the one writer of its state.
 *
 * Every entry names the run, and the state of the step, that it was decided on (L0). So a leader's decision that comes late, and
 * a runner that was taken for lost, change nothing that has changed meanwhile; and no more than one node is under
 * maintenance, whatever the log says. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/vip/fallback.h"
#include "table/format.h"
#include "table/vip/refusal.h"
#include "table/service/resting.h"
#include "table/vip/serving.h"
#include "table/vip/units.h"

#define BIT(state) (1u << (state))
#define SSH_CONNECTION_LOST_STATUS 255

/* From (row) to (bits). */
static const uint8_t NEXT[] = {
    [STEP_WAITING] = BIT(STEP_DRAINING) | BIT(STEP_SKIPPED),
    [STEP_DRAINING] = BIT(STEP_DRAINED) | BIT(STEP_FAILED) | BIT(STEP_SKIPPED),
    [STEP_DRAINED] = BIT(STEP_RUNNING) | BIT(STEP_SKIPPED),
    [STEP_RUNNING] = BIT(STEP_RETURNING) | BIT(STEP_FAILED) | BIT(STEP_DRAINED) | BIT(STEP_SKIPPED),
    [STEP_RETURNING] = BIT(STEP_DONE) | BIT(STEP_FAILED) | BIT(STEP_SKIPPED),
    [STEP_DONE] = 0,
    [STEP_FAILED] = BIT(STEP_DRAINING) | BIT(STEP_DRAINED) | BIT(STEP_RETURNING) | BIT(STEP_SKIPPED),
    [STEP_SKIPPED] = 0,
};
static_assert(countof(NEXT) == STEP_STATES_N, "each state of a step has a row");

bool maintenance_may(enum step_state from, enum step_state to)
{
    return has_bit(NEXT[from], to);
}

bool maintenance_is_open(const struct maintenance *maintenance)
{
    return maintenance->state == MAINTENANCE_RUNNING || maintenance->state == MAINTENANCE_PAUSED ||
           maintenance->state == MAINTENANCE_STOPPED;
}

bool maintenance_has(const struct maintenance *maintenance, int node)
{
    return maintenance_is_open(maintenance) && maintenance->at != SLOT_NONE &&
           maintenance->steps[maintenance->at].node == node;
}

uint64_t maintenance_get_return_index(const struct maintenance *maintenance, int node)
{
    if (!maintenance_has(maintenance, node) || maintenance->steps[maintenance->at].state != STEP_RETURNING) {
        return 0;
    }
    return maintenance->changed;
}

static struct maintenance *of(const struct apply *apply)
{
    return &apply->table->maintenance;
}

static void changed(const struct apply *apply)
{
    of(apply)->changed = apply->index;
}

/* The command's first word, as far as a subject has room. */
static const char *subject(const struct apply *apply, char ret[NAME_SIZE])
{
    size_t len = strnlen(of(apply)->words, NAME_MAX_LEN);

    memcpy(ret, of(apply)->words, len);
    ret[len] = '\0';
    return ret;
}

static void note(const struct apply *apply, enum history_kind kind, int64_t since_ms)
{
    char name[NAME_SIZE];

    apply_add_timed_history_event(apply, kind, SLOT_NONE, subject(apply, name), since_ms);
}

static bool conflict(const struct apply *apply, const char *sentence)
{
    return refuse(apply, OUTCOME_CONFLICT, "%s", sentence);
}

/* ------------------------------------------------------------------ the steps */

static void set_draining(const struct apply *apply, struct node *node, bool on)
{
    if (on && !node->draining) {
        fallback_apply_drain(apply->table, (int)(node - apply->table->nodes));
    }
    if (node->draining != on && !node->removing) {
        node->draining = on;
        node->is_drain_forced = apply->table->maintenance.force && apply->table->format >= READINESS_FORMAT;
        apply_record_drain_time_and_user(apply, node);
        apply_add_history_event(apply, on ? HISTORY_DRAIN : HISTORY_UNDRAIN, REASON_DRAIN, SLOT_NONE,
                      (int)(node - apply->table->nodes), node->name);
        apply_mark_table_changed(apply);
    }
}

static uint64_t find_checks_without_result(const struct table *table, int node)
{
    uint64_t unknown = 0;

    for (int i = 0; i < CHECKS_MAX; i++) {
        const struct check *check = &table->checks[i];

        if (check->spec.name[0] != '\0' && !has_bit(check->passing | check->failing, node)) {
            unknown |= 1ull << i;
        }
    }
    return unknown;
}

static void begin_turn(const struct apply *apply, struct maintenance_step *step)
{
    struct node *node = &apply->table->nodes[step->node];
    struct maintenance *m = of(apply);

    if (step->state == STEP_WAITING) { /* and not again after a failure */
        step->was_drained = node->draining;
        m->before.passing = 0;
        for (int i = 0; i < CHECKS_MAX; i++) {
            m->before.passing |= (apply->table->checks[i].passing >> step->node & 1) << i;
        }
        if (apply->table->format >= MAINTENANCE_EVIDENCE_FORMAT) {
            m->before.unknown = find_checks_without_result(apply->table, step->node);
        }
        for (size_t i = 0; i < NODE_FAULTS_N; i++) {
            m->before.had_faults[i] = node_faults_include(&node->faults, &NODE_FAULT_TYPES[i]);
        }
        links_assign(m->before.links, &m->before.n_links, node->links, node->n_links);
        resting_begin_turn(apply, step->node);
    }
    set_draining(apply, node, true);
}

static bool are_all_turns_over(const struct maintenance *m)
{
    FOR_FIRST(step, m->steps, m->n_steps) {
        if (step->state == STEP_WAITING) {
            return false;
        }
    }
    return m->at == SLOT_NONE;
}

/* Returns whether a VIP with units is to return to the node. The leader then ends the maintenance after that move's trial. */
static bool awaits_trial_on(const struct table *table, int node)
{
    if (table->format < SERVING_FORMAT || table->maintenance.force) {
        return false;
    }
    FOR_VIPS(slot, vip, table) {
        if (vip->home == node + 1 && units_follow_vip(table, vip)) {
            return true;
        }
    }
    return false;
}

static void end_if_last(const struct apply *apply)
{
    struct maintenance *m = of(apply);

    if (!are_all_turns_over(m)) {
        return;
    }
    m->state = MAINTENANCE_DONE;
    m->ended_ms = apply->command->at_ms;
    note(apply, HISTORY_MAINTENANCE_END, m->begun_ms);
}

/* Adds an event to the history, with the time that the step has spent in its current state. */
static void record_stage_end(const struct apply *apply, enum history_kind kind, const struct maintenance_step *step)
{
    apply_add_timed_history_event(apply, kind, step->node, step->name, step->at_ms[step->state]);
}

/* The one place where the state of a step changes. */
static void enter(const struct apply *apply, int at, enum step_state to)
{
    struct maintenance *m = of(apply);
    struct maintenance_step *step = &m->steps[at];
    enum step_state from = step->state;
    struct node *node = &apply->table->nodes[step->node];

    if (!maintenance_may(from, to)) {
        __builtin_trap(); /* the caller has looked */
    }
    switch (to) {
    case STEP_WAITING:
        break; /* No transition leads to this state. */
    case STEP_DRAINING:
        begin_turn(apply, step);
        break;
    case STEP_DRAINED:
        if (from == STEP_DRAINING) {
            record_stage_end(apply, HISTORY_MAINTENANCE_DRAINED, step);
        }
        break;
    case STEP_RUNNING:
        step->begun = true;
        step->ended = false;
        break;
    case STEP_RETURNING:
        if (from == STEP_RUNNING) {
            record_stage_end(apply, HISTORY_MAINTENANCE_COMMAND, step);
        }
        step->ended = true;
        resting_discard_evidence(apply);
        break;
    case STEP_DONE:
        set_draining(apply, node, step->was_drained);
        record_stage_end(apply, HISTORY_MAINTENANCE_NODE, step);
        break;
    case STEP_FAILED:
        record_stage_end(apply, HISTORY_MAINTENANCE_FAILED, step);
        m->state = MAINTENANCE_STOPPED;
        break;
    case STEP_SKIPPED:
        if (from != STEP_WAITING && !step->begun) {
            set_draining(apply, node, step->was_drained);
        }
        break;
    }
    step->state = to;
    if (to != STEP_DRAINED || from == STEP_DRAINING) { /* a command that is run again did not take longer to drain */
        step->at_ms[to] = apply->command->at_ms;
    }
    if (to != STEP_DONE && to != STEP_SKIPPED) {
        m->at = (int8_t)at;
    } else if (m->at == at) {
        resting_end_turn(apply);
        m->at = SLOT_NONE;
    }
    changed(apply);
    if (to == STEP_DONE && !awaits_trial_on(apply->table, step->node)) {
        end_if_last(apply);
    }
}

/* ------------------------------------------------------------------ begin */

static bool words_fit(const struct maintenance_command *c)
{
    return c->words_size > 1 && c->words_size <= MAINTENANCE_WORDS_MAX && c->words[0] != '\0' &&
           c->words[c->words_size - 1] == '\0';
}

static bool times_fit(const struct maintenance_command *c)
{
    return c->settle_ms <= MAINTENANCE_TIME_MAX_MS && c->drain_ms >= 1 && c->drain_ms <= MAINTENANCE_TIME_MAX_MS &&
           c->return_ms >= 1 && c->return_ms <= MAINTENANCE_TIME_MAX_MS && c->settle_ms < c->return_ms;
}

static bool check_steps(const struct apply *apply, const struct maintenance_command *c)
{
    uint64_t seen = 0;

    if (c->n_nodes < 1 || c->n_nodes > NODES_MAX) {
        return refuse(apply, OUTCOME_INVALID, "a maintenance run needs at least one node");
    }
    for (int i = 0; i < c->n_nodes; i++) {
        if (!check_node_id(apply, c->nodes[i], c->ids[i])) {
            return false;
        }
        const struct node *node = &apply->table->nodes[c->nodes[i]];
        if (node->removing) {
            return refuse(apply, OUTCOME_CONFLICT, "node %s is being removed", node->name);
        }
        if (has_bit(seen, c->nodes[i])) {
            return refuse(apply, OUTCOME_INVALID, "node %s is listed twice", node->name);
        }
        seen |= 1ull << c->nodes[i];
    }
    return true;
}

static void begin(const struct apply *apply, const struct maintenance_command *c)
{
    struct maintenance *m = of(apply);

    if (maintenance_is_open(m)) {
        detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_MAINTENANCE_RUNNING, "a maintenance run is already in progress: see vipctl maintenance status");
        return;
    }
    if (!words_fit(c) || !times_fit(c) || c->runner == 0) {
        refuse(apply, OUTCOME_INVALID, "the maintenance command can have at most 1024 bytes, each timeout can be at most 24h, and --settle must be shorter than --return-timeout");
        return;
    }
    if (!check_steps(apply, c)) {
        return;
    }
    links_assign(m->before.links, &m->before.n_links, NULL, 0);
    memset(m, 0, offsetof(struct maintenance, before.n_links));
    m->state = MAINTENANCE_RUNNING;
    m->run = m->beat = apply->index;
    m->begun_ms = apply->command->at_ms;
    memcpy(m->who, apply->command->who, sizeof m->who);
    memcpy(m->sudo_user, apply->command->sudo_user, sizeof m->sudo_user);
    m->runner = c->runner;
    m->restart = c->restart;
    m->reboot = c->reboot;
    m->force = c->force;
    m->settle_ms = c->settle_ms;
    m->drain_ms = c->drain_ms;
    m->return_ms = c->return_ms;
    m->words_size = c->words_size;
    memcpy(m->words, c->words, c->words_size);
    m->at = SLOT_NONE;
    m->n_steps = c->n_nodes;
    for (int i = 0; i < c->n_nodes; i++) {
        m->steps[i].node = c->nodes[i];
        m->steps[i].id = c->ids[i];
        memcpy(m->steps[i].name, apply->table->nodes[c->nodes[i]].name, NAME_SIZE);
    }
    changed(apply);
    note(apply, HISTORY_MAINTENANCE, 0);
}

/* ------------------------------------------------------------------ the leader's word */

static void stale(const struct apply *apply)
{
    refuse(apply, OUTCOME_STALE, "the maintenance run has advanced in the meantime");
}

static void step(const struct apply *apply, const struct maintenance_command *c)
{
    struct maintenance *m = of(apply);
    bool first = c->from == STEP_WAITING;

    if (c->step >= m->n_steps || m->steps[c->step].state != c->from || !maintenance_may(c->from, c->to) ||
        c->to == STEP_SKIPPED || c->to == STEP_RUNNING || c->from == STEP_FAILED ||
        (first ? m->at != SLOT_NONE || m->state != MAINTENANCE_RUNNING : m->at != c->step)) {
        return stale(apply);
    }
    memcpy(m->why, c->why, sizeof m->why);
    enter(apply, c->step, c->to);
}

static void stop(const struct apply *apply, const struct maintenance_command *c)
{
    struct maintenance *m = of(apply);

    /* After the last turn, this entry is the leader's verdict: without a reason to stop, the maintenance is done. */
    bool is_verdict = are_all_turns_over(m) && m->state != MAINTENANCE_STOPPED;
    if (!is_verdict && (m->state != MAINTENANCE_RUNNING || m->at != SLOT_NONE)) {
        return stale(apply);
    }
    if (is_verdict && c->why[0] == '\0') {
        changed(apply);
        return end_if_last(apply);
    }
    m->state = MAINTENANCE_STOPPED;
    memcpy(m->why, c->why, sizeof m->why);
    changed(apply);
    note(apply, HISTORY_MAINTENANCE_PAUSE, 0);
}

static void lost(const struct apply *apply, const struct maintenance_command *c)
{
    struct maintenance *m = of(apply);

    if (m->lost || m->beat != c->runner || m->state == MAINTENANCE_STOPPED) {
        return stale(apply);
    }
    m->lost = true;
    if (m->state == MAINTENANCE_RUNNING) {
        m->state = MAINTENANCE_PAUSED;
        note(apply, HISTORY_MAINTENANCE_PAUSE, 0);
    }
    changed(apply);
}

/* ------------------------------------------------------------------ the runner's */

/* It lives, whatever was thought of it: what it was taken for lost for is known again. */
static void alive(const struct apply *apply)
{
    struct maintenance *m = of(apply);

    m->beat = apply->index;
    if (m->lost) {
        m->lost = false;
        changed(apply);
        if (m->state == MAINTENANCE_PAUSED && !m->held) {
            m->state = MAINTENANCE_RUNNING;
            note(apply, HISTORY_MAINTENANCE_RESUME, 0);
        }
    }
}

static bool is_runner(const struct apply *apply, const struct maintenance_command *c)
{
    if (of(apply)->runner != c->runner) {
        return conflict(apply, "another vipctl process now controls this maintenance run");
    }
    return true;
}

static bool is_turn(const struct apply *apply, const struct maintenance_command *c, enum step_state state)
{
    const struct maintenance *m = of(apply);

    if (m->at != c->step || m->at == SLOT_NONE || m->steps[m->at].state != state) {
        return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_CHANGED_MEANWHILE, "the maintenance run is not at that node");
    }
    return true;
}

static void claim(const struct apply *apply, const struct maintenance_command *c)
{
    struct maintenance *m = of(apply);

    if (!is_runner(apply, c) || !is_turn(apply, c, STEP_DRAINED)) {
        return;
    }
    alive(apply);
    if (m->state != MAINTENANCE_RUNNING) {
        (void)conflict(apply, "the maintenance is paused");
        return;
    }
    m->status = 0;
    memset(m->tail, 0, sizeof m->tail);
    m->node_run = c->node_run;
    m->node_boot_id = c->node_boot_id;
    enter(apply, c->step, STEP_RUNNING);
}

/* Returns whether the maintenance goes on after a command that has ended in this way. */
static bool is_acceptable_end(const struct maintenance *m, const struct maintenance_command *c)
{
    if (c->status == 0 || m->restart) {
        return true;
    }
    bool has_lost_connection = c->status == SSH_CONNECTION_LOST_STATUS || c->status < 0;
    return m->reboot && has_lost_connection && !c->timed_out;
}

static void end(const struct apply *apply, const struct maintenance_command *c)
{
    struct maintenance *m = of(apply);
    bool well = is_acceptable_end(m, c);

    if (!is_runner(apply, c) || !is_turn(apply, c, STEP_RUNNING)) {
        return;
    }
    alive(apply);
    m->status = c->status;
    memcpy(m->tail, c->tail, sizeof m->tail);
    memcpy(m->why, c->why, sizeof m->why);
    if (well) {
        memset(m->why, 0, sizeof m->why); /* of a node that restarts: the connection's end is no failure */
    }
    enter(apply, c->step, well ? STEP_RETURNING : STEP_FAILED);
}

/* ------------------------------------------------------------------ a person's */

static void pause_run(const struct apply *apply)
{
    struct maintenance *m = of(apply);

    if (m->state == MAINTENANCE_STOPPED) {
        (void)conflict(apply, "the maintenance run has already stopped");
    } else if (!m->held) {
        m->held = true;
        m->state = MAINTENANCE_PAUSED;
        changed(apply);
        note(apply, HISTORY_MAINTENANCE_PAUSE, 0);
    }
}

/* What becomes of the step whose turn it is; STEP_STATES_N: nothing. */
static enum step_state again(const struct maintenance *m, enum maintenance_again again)
{
    const struct maintenance_step *at = &m->steps[m->at];

    if (at->state == STEP_RUNNING && m->lost) {
        return again == AGAIN_DONE ? STEP_RETURNING : STEP_DRAINED;
    }
    if (at->state != STEP_FAILED) {
        return (enum step_state)STEP_STATES_N;
    }
    if (!at->begun) {
        return STEP_DRAINING;
    }
    switch (again) {
    case AGAIN_DONE:
        return STEP_RETURNING;
    case AGAIN_PLAIN:
        return at->ended ? STEP_RETURNING : STEP_DRAINED;
    case AGAIN_RETRY:
        break;
    }
    return STEP_DRAINED;
}

/* Lets VIPs try all nodes again. Whoever resumes a stopped maintenance has presumably repaired their units. */
static void forget_unit_failures(const struct apply *apply)
{
    FOR_FIRST(vip, apply->table->vips, apply->table->vips_end) {
        uint64_t failed = vip_get_nodes_without_service(vip);

        if (failed != 0) {
            apply_forget_refusal(vip, failed);
            apply_mark_table_changed(apply);
        }
    }
}

static void resume(const struct apply *apply, const struct maintenance_command *c)
{
    struct maintenance *m = of(apply);
    bool running = m->at != SLOT_NONE && m->steps[m->at].state == STEP_RUNNING;

    if (m->state == MAINTENANCE_RUNNING) {
        return; /* it goes on already */
    }
    if (c->runner == 0) {
        refuse(apply, OUTCOME_INVALID, "a maintenance run can only be resumed by a client that runs its commands");
        return;
    }
    if (running && m->lost && c->again == AGAIN_PLAIN) {
        detail_set_error(apply->outcome, OUTCOME_UNSAFE, ERROR_COMMAND_RESULT_UNKNOWN, "it is not known whether the command for %s has finished", m->steps[m->at].name);
        return;
    }
    if (m->state == MAINTENANCE_STOPPED && apply->table->format >= MAINTENANCE_EVIDENCE_FORMAT) {
        forget_unit_failures(apply);
    }
    enum step_state to = m->at == SLOT_NONE ? (enum step_state)STEP_STATES_N : again(m, c->again);
    m->runner = running && !m->lost ? m->runner : c->runner; /* a command that runs has its runner */
    m->beat = apply->index;
    m->lost = m->held = false;
    m->state = MAINTENANCE_RUNNING;
    memset(m->why, 0, sizeof m->why);
    changed(apply);
    note(apply, HISTORY_MAINTENANCE_RESUME, 0);
    if (to != (enum step_state)STEP_STATES_N) {
        enter(apply, m->at, to);
    }
}

/* A node whose command was begun stays drained: nobody knows what state it is in. */
static void abort_run(const struct apply *apply)
{
    struct maintenance *m = of(apply);

    for (int i = 0; i < m->n_steps; i++) {
        if (maintenance_may(m->steps[i].state, STEP_SKIPPED)) {
            enter(apply, i, STEP_SKIPPED);
        }
    }
    m->state = MAINTENANCE_ABORTED;
    m->ended_ms = apply->command->at_ms;
    changed(apply);
    note(apply, HISTORY_MAINTENANCE_ABORT, m->begun_ms);
}

void apply_maintenance(const struct apply *apply)
{
    const struct maintenance_command *c = &apply->command->maintenance;
    const struct maintenance *m = of(apply);

    if (c->op == MAINTENANCE_BEGIN) {
        return begin(apply, c);
    }
    if (!maintenance_is_open(m) || m->run != c->run) {
        detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_CHANGED_MEANWHILE, "that maintenance run has already ended");
        return;
    }
    switch (c->op) {
    case MAINTENANCE_BEGIN:
        return;
    case MAINTENANCE_STEP:
        return step(apply, c);
    case MAINTENANCE_STOP:
        return stop(apply, c);
    case MAINTENANCE_LOST:
        return lost(apply, c);
    case MAINTENANCE_CLAIM:
        return claim(apply, c);
    case MAINTENANCE_BEAT:
        if (is_runner(apply, c)) {
            alive(apply);
        }
        return;
    case MAINTENANCE_END:
        return end(apply, c);
    case MAINTENANCE_PAUSE:
        return pause_run(apply);
    case MAINTENANCE_RESUME:
        return resume(apply, c);
    case MAINTENANCE_ABORT:
        return abort_run(apply);
    }
}

void apply_maintenance_forget(const struct apply *apply, int node)
{
    struct maintenance *m = of(apply);

    for (int i = 0; maintenance_is_open(m) && i < m->n_steps; i++) {
        if (m->steps[i].node == node && maintenance_may(m->steps[i].state, STEP_SKIPPED)) {
            enter(apply, i, STEP_SKIPPED);
            end_if_last(apply);
        }
    }
}
