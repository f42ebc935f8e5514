/* The leader collects what the nodes report about their health checks. See holder/health.c and
 * holder/doubt.c. */

#include "ownership/leader/leader_private.h"

/* What a node reports of its checks. Each member is a set of checks. */
struct results
{
    uint64_t passing, failing, replicas, unknown, recovered;
};

/* Returns the node's results, as far as the table can store them. */
static struct results get_reported_results(const struct core *core, int node)
{
    const struct heartbeat *last = &core->hearing[node].last;
    struct results results = {last->passing, last->failing, last->replicas, last->unknown, last->recovered};
    uint64_t roles = core->table->format >= ROLE_ANSWERS_FORMAT ? core->table->roles : 0;

    if (node == core->slot) {
        results = (struct results){core->health.passing, core->health.failing, core->health.replicas,
                                   core->health.unknown, core_get_recovered_checks(core)};
    }
    results.recovered &= core->table->format >= RECOVERED_CHECKS_FORMAT ? results.failing : 0;
    results.replicas &= results.failing & roles;
    results.unknown &= results.failing & roles & ~results.replicas;
    return results;
}

/* Whether the table says the same of the node. */
static bool is_known(const struct core *core, int node, const struct results *results)
{
    for (int i = 0; i < CHECKS_MAX; i++) {
        const struct check *check = &core->table->checks[i];

        if (check->spec.name[0] != '\0' && (in_set(check->passing, node) != has_bit(results->passing, i) ||
                                            in_set(check->failing, node) != has_bit(results->failing, i) ||
                                            in_set(check->recovered, node) != has_bit(results->recovered, i) ||
                                            in_set(check->replicas, node) != has_bit(results->replicas, i) ||
                                            in_set(check->unknown, node) != has_bit(results->unknown, i))) {
            return false;
        }
    }
    return true;
}

/* Returns the recorded failures of a node for which it reports no result, as after a restart of its daemon. Only a
 * pass ends such a failure. Role checks are left out, because failing them is no fault. */
static uint64_t find_lasting_failures(const struct table *table, int node, uint64_t reported)
{
    uint64_t failures = 0;

    FOR_BITS(i, ~reported) {
        const struct check *check = &table->checks[i];

        if (!check->spec.role && in_set(check->failing, node)) {
            failures |= 1ull << i;
        }
    }
    if (failures == 0) {
        return 0;
    }
    return failures & table_get_checks_of_node(table, node);
}

bool health_lead(struct core *core, time_ns now, struct actions *actions)
{
    if (core->table->checks_index == 0) {
        return false;
    }
    for (int node = 0; node < NODES_MAX; node++) {
        const struct hearing *h = &core->hearing[node];
        bool self = node == core->slot;
        uint64_t checks = self ? core->table->checks_index : h->last.checks;
        struct results results = get_reported_results(core, node);

        if (!core->table->nodes[node].used || !h->heard || core_silent(core, node, now) ||
            checks != core->table->checks_index || (results.passing & results.failing) != 0 ||
            is_known(core, node, &results)) {
            continue;
        }
        results.failing |= find_lasting_failures(core->table, node, results.passing | results.failing);
        if (is_known(core, node, &results)) {
            continue;
        }
        struct command *command = leader_command(core, COMMAND_HEALTH);
        command->health.node = (int8_t)node;
        command->health.id = core->table->nodes[node].id;
        command->health.checks = checks;
        command->health.passing = results.passing;
        command->health.failing = results.failing;
        command->health.recovered = results.recovered;
        command->health.replicas = results.replicas;
        command->health.unknown = results.unknown;
        leader_propose(core, actions);
        return true;
    }
    return false;
}

/* Collects the doubts of all nodes in core->lead.doubts. Returns whether they have changed. */
bool doubt_collect_from_nodes(struct core *core, time_ns now)
{
    bool has_changed = false;

    for (int node = 0; node < core->nodes_end; node++) {
        uint64_t doubted = core->hearing[node].last.doubted;

        if (node == core->slot) {
            doubted = doubt_get_own_checks(core, now);
        }
        has_changed |= core->lead.doubts[node] != doubted;
        core->lead.doubts[node] = doubted;
    }
    return has_changed;
}

/* Collects the nodes' reports of servers that have stopped listening in core->lead.stopped. Returns whether
 * they have changed. */
bool health_collect_stopped_servers(struct core *core)
{
    bool has_changed = false;

    for (int node = 0; node < core->nodes_end; node++) {
        const struct heartbeat *report = &core->hearing[node].last;
        struct stopped_servers *known = &core->lead.stopped[node];
        struct stopped_servers stopped = {0};

        if (node == core->slot) {
            stopped = core->health.stopped;
        } else if (report->checks == core->table->checks_index) {
            stopped = report->stopped;
        }
        has_changed |= known->checks != stopped.checks || known->index != stopped.index;
        *known = stopped;
    }
    return has_changed;
}
