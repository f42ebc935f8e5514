/* The leader collects what the nodes report about their health checks. See holder/health.c and
 * holder/doubt.c. */

#include "ownership/leader/leader_private.h"

/* Whether the table says the same of the node. */
static bool is_known(const struct core *core, int node, uint64_t passing, uint64_t failing)
{
    for (int i = 0; i < CHECKS_MAX; i++) {
        const struct check *check = &core->table->checks[i];

        if (check->spec.name[0] != '\0' && (in_set(check->passing, node) != (passing >> i & 1) ||
                                            in_set(check->failing, node) != (failing >> i & 1))) {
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
        uint64_t passing = self ? core->health.passing : h->last.passing;
        uint64_t failing = self ? core->health.failing : h->last.failing;

        if (!core->table->nodes[node].used || !h->heard || core_silent(core, node, now) ||
            checks != core->table->checks_index || (passing & failing) != 0 ||
            is_known(core, node, passing, failing)) {
            continue;
        }
        failing |= find_lasting_failures(core->table, node, passing | failing);
        if (is_known(core, node, passing, failing)) {
            continue;
        }
        struct command *command = leader_command(core, COMMAND_HEALTH);
        command->health.node = (int8_t)node;
        command->health.id = core->table->nodes[node].id;
        command->health.checks = checks;
        command->health.passing = passing;
        command->health.failing = failing;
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
