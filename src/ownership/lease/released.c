/* Records and relays the nodes' reports of released VIPs. A report stays true, so their order is irrelevant.
 */

#include "ownership/lease/released.h"

#include "ownership/lease/lease_private.h"

/* Returns the position of `slot` among the report's exceptions, or -1. */
static int find_exception(const struct release_set *report, unsigned slot)
{
    for (int i = 0; i < report->n_exceptions; i++) {
        if (report->exceptions[i] == slot) {
            return i;
        }
    }
    return -1;
}

bool released_has_exception(const struct release_set *report, unsigned slot)
{
    return find_exception(report, slot) >= 0;
}

bool released_add_exception(struct release_set *report, unsigned slot)
{
    if (released_has_exception(report, slot)) {
        return true;
    }
    if (report->n_exceptions == RELEASE_EXCEPTIONS_MAX) {
        return false;
    }
    report->exceptions[report->n_exceptions++] = (uint16_t)slot;
    return true;
}

uint64_t released_get_index(const struct core *core, int node, unsigned slot)
{
    const struct hearing *hearing = &core->hearing[node];
    int position = find_exception(&hearing->partial, slot);

    if (position >= 0 && RULE(N2_EXCEPT)) {
        return MAX(hearing->released, hearing->exception_indexes[position]);
    }
    return MAX(hearing->released, hearing->partial.index);
}

const struct release_set *released_get_partial(const struct core *core, int node)
{
    return &core->hearing[node].partial;
}

static bool has_news(const struct hearing *hearing, const struct release_set *report)
{
    const struct release_set *known = &hearing->partial;

    if (report->index <= hearing->released) {
        return false;
    }
    if (report->n_exceptions == 0 || report->index > known->index) {
        return true;
    }
    if (report->index < known->index) {
        return false;
    }
    for (unsigned i = 0; i < known->n_exceptions; i++) {
        if (hearing->exception_indexes[i] < report->index &&
            !released_has_exception(report, known->exceptions[i])) {
            return true;
        }
    }
    return false;
}

void released_record(struct core *core, int node, const struct release_set *report)
{
    struct hearing *hearing = &core->hearing[node];

    if (!has_news(hearing, report)) {
        return;
    }
    core->due.settling = true;
    if (report->n_exceptions == 0) {
        hearing->released = report->index;
        if (hearing->released >= hearing->partial.index) {
            hearing->partial = (struct release_set){0};
        }
        return;
    }
    uint64_t indexes[RELEASE_EXCEPTIONS_MAX] = {0};
    for (unsigned i = 0; i < report->n_exceptions; i++) {
        indexes[i] = released_get_index(core, node, report->exceptions[i]);
    }
    memcpy(hearing->exception_indexes, indexes, sizeof indexes);
    hearing->partial = *report;
}

/* Records the releases on which two reports agree. */
static void record_agreement(struct core *core, int node, const struct release_set *first,
                             const struct release_set *second)
{
    struct release_set both = *first;

    both.index = MIN(first->index, second->index);
    for (unsigned i = 0; i < second->n_exceptions; i++) {
        if (!released_add_exception(&both, second->exceptions[i])) {
            return;
        }
    }
    released_record(core, node, &both);
}

/*
 * A relayed report needs two voters, so that one faulty voter cannot make this node take a VIP that another
 * node still has. One voter is enough if the node's heartbeats have stopped, and after a lease, by when a
 * healthy node has released the VIP.
 */
static void record_relayed_report(struct core *core, int voter, uint64_t node_id, struct release_set report,
                                  time_ns now)
{
    int node = table_node_by_id(core->table, node_id);

    report.index = MIN(report.index, core->table->applied); /* A false report must not cover future moves. */
    if (node == SLOT_NONE || node == core->slot || !has_news(&core->hearing[node], &report)) {
        return;
    }
    if (node == voter || (core->voted && core_silent(core, node, now))) {
        released_record(core, node, &report);
        return;
    }
    struct relayed *first = report.n_exceptions == 0 ? &core->relayed[node] : &core->relayed_partial[node];
    bool is_first_pending = first->node == node_id && has_news(&core->hearing[node], &first->report);
    if (is_first_pending && first->voter == voter) {
        if (now - first->since > core_lease(core)) {
            released_record(core, node, &first->report);
        }
        return;
    }
    if (is_first_pending) {
        record_agreement(core, node, &first->report, &report);
    }
    if (has_news(&core->hearing[node], &report)) {
        *first = (struct relayed){.node = node_id, .report = report, .since = now, .voter = (int8_t)voter};
    }
}

void released_record_relayed(struct core *core, int voter, const struct answer *answer, time_ns now)
{
    if (!in_set(core->table->voters, voter)) {
        return;
    }
    FOR_FIRST(item, answer->released, answer->n_released) {
        record_relayed_report(core, voter, item->node, (struct release_set){.index = item->released}, now);
    }
    if (answer->partial_node != 0) {
        record_relayed_report(core, voter, answer->partial_node, answer->partial, now);
    }
}

void released_fill_answer(const struct core *core, int to, struct answer *answer)
{
    const bool is_leader =
        core->table->nodes[to].id == core->lead.leader; /* It awaits all releases (L1, L3). */
    const struct hearing *with_exceptions[NODES_MAX];
    unsigned n_with_exceptions = 0;

    for (int i = 0; i < core->nodes_end && answer->n_released < ANSWER_REPORTS_MAX; i++) {
        const struct hearing *hearing = &core->hearing[i];
        if (!in_set(core->waiters[i], to) && !(is_leader && in_set(core->parted, i))) {
            continue;
        }
        if (hearing->released != 0) {
            answer->released[answer->n_released++] =
                (struct released_report){.node = hearing->id, .released = hearing->released};
        }
        if (hearing->partial.index != 0 && i != to) {
            with_exceptions[n_with_exceptions++] = hearing;
        }
    }
    if (n_with_exceptions > 0) {
        /* An answer has room for one list. All voters choose the same node for the same heartbeat. */
        const struct hearing *chosen = with_exceptions[core->hearing[to].last.seq % n_with_exceptions];
        answer->partial_node = chosen->id;
        answer->partial = chosen->partial;
    }
}

bool released_voter_needs_relay(const struct core *core, const struct heartbeat *heartbeat)
{
    bool holds_all = heartbeat->held >= core->table->changed && heartbeat->lacks.n == 0;

    return !holds_all || (heartbeat->missing & core->parted) != 0;
}

uint64_t released_get_awaited_nodes(const struct core *core)
{
    uint64_t nodes = 0;

    for (int i = 0; i < core->nodes_end; i++) {
        bool has_released = core->hearing[i].released >= core->wanted[i];
        if (in_set(core->waiters[i], core->slot) && !has_released &&
            core->table->nodes[i].status == NODE_ADMITTED) {
            nodes |= 1ull << i;
        }
    }
    return nodes;
}
