/* Finds out whether the branches of the mode --takeovers have become one cluster again, and which of the
 * documented repairs an administrator must make if they have not. */

#include "sim.h"

/* Returns the host that has this member's data directory, or -1. */
static int find_host(const struct node *member)
{
    int host = members_host(member->id);

    return host >= 0 && streq(world.nodes[host].name, member->name) ? host : -1;
}

static bool is_member(const struct table *table, int host)
{
    int slot = members_slot(table, host);

    return slot != SLOT_NONE && find_host(&table->nodes[slot]) == host;
}

/* Returns a node that leads a branch with a quorum, or NULL. */
static const struct sim_node *find_working_leader(void)
{
    const struct sim_node *leader = oracle_leader();

    if (leader == NULL || leader->table->epoch.awaited != 0 || leader->stopping) {
        return NULL;
    }
    return core_has_quorum(leader->core, clock_own(leader)) ? leader : NULL;
}

static bool has_enough_voters(const struct table *table)
{
    int n_voters = 0;

    FOR_BITS(slot, table->voters) {
        n_voters += find_host(&table->nodes[slot]) >= 0;
    }
    return n_voters >= majority_of(table->voters);
}

bool repairs_is_one_cluster(char why[200])
{
    const struct sim_node *leader = find_working_leader();

    if (leader == NULL || !has_enough_voters(leader->table)) {
        snprintf(why, 200, "no leader has a quorum");
        return false;
    }
    uint32_t epoch = epoch_from_term(consensus_term(leader->consensus));
    FOR_FIRST(node, world.nodes, world.n) {
        if (node->id == 0) {
            continue;
        }
        if (!is_member(leader->table, node->slot) || node->table->epoch.number != epoch ||
            epoch_from_term(node->disk.term) != epoch || !node->replica.caught_up || node->yields) {
            snprintf(why, 200, "%s does not follow %s", node->name, leader->name);
            return false;
        }
    }
    return true;
}

/* Returns whether the node dials a member of the table that would say that the node is none. */
static bool can_learn_of_removal(const struct sim_node *node, const struct table *table)
{
    bool has_log = disk_last(&node->disk) != 0;
    bool has_own_id = table_node_by_id(table, node->id) == SLOT_NONE;

    for (int host = 0; host < world.n && has_log && has_own_id; host++) {
        if (is_member(table, host) && hello_lists(node->slot, host)) {
            return true;
        }
    }
    return false;
}

void repairs_wipe_strangers(void)
{
    const struct sim_node *leader = find_working_leader();

    if (leader == NULL) {
        return;
    }
    FOR_FIRST(node, world.nodes, world.n) {
        if (node->id == 0 || is_member(leader->table, node->slot) ||
            can_learn_of_removal(node, leader->table)) {
            continue;
        }
        world.stats->repairs++;
        node_crash(node);
        kernel_reboot(node);
        members_wipe(node);
    }
}

static bool lacks_member(const struct table *table)
{
    FOR_EACH_NODE(slot, member, table) {
        if (has_bit(table->epoch.awaited, slot) && find_host(member) < 0) {
            return true;
        }
    }
    return !has_enough_voters(table);
}

int repairs_find_host_to_take_over(void)
{
    int best = -1;

    if (find_working_leader() != NULL) {
        return -1;
    }
    FOR_FIRST(node, world.nodes, world.n) {
        if (!node->alive || node->consensus == NULL ||
            (best >= 0 && node->disk.term <= world.nodes[best].disk.term)) {
            continue;
        }
        const struct table *table = yield_replay_log(node);
        if (is_member(table, node->slot) && lacks_member(table)) {
            best = node->slot;
        }
    }
    return best;
}
