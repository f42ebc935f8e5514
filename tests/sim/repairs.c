/* Finds out whether the branches of the mode --takeovers have become one cluster again, and which of the
 * documented repairs an administrator must make if they have not. */

#include "ownership/holder/roll_call.h"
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

/* A voter is lost to a branch if its disk was erased, or if it has left for another epoch. */
static bool has_enough_voters(const struct table *table)
{
    int n_voters = 0;

    FOR_BITS(slot, table->voters) {
        int host = find_host(&table->nodes[slot]);
        if (host >= 0 && epoch_from_term(world.nodes[host].disk.term) == table->epoch.number) {
            n_voters++;
        }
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

/* Returns whether the node dials a member of the table whose refusal alone would stop it. */
static bool can_learn_of_removal(const struct sim_node *node, const struct table *table)
{
    bool has_log = disk_last(&node->disk) != 0;
    bool has_own_id = table_node_by_id(table, node->id) == SLOT_NONE;

    /* Within one branch, it takes a majority of the node's voters, which may be gone. */
    if (!has_log || !has_own_id || epoch_from_term(node->disk.term) == table->epoch.number) {
        return false;
    }
    for (int host = 0; host < world.n; host++) {
        if (is_member(table, host) && hello_lists(node->slot, host)) {
            return true;
        }
    }
    return false;
}

/* Returns whether the node has followed a leader into a higher epoch that the leader has since given up. */
static bool is_in_abandoned_epoch(const struct sim_node *node, const struct table *table)
{
    uint32_t epoch = epoch_from_term(node->disk.term);

    FOR_FIRST(other, world.nodes, world.n) {
        if (epoch_from_term(other->disk.term) == epoch && node_leads(other)) {
            return false;
        }
    }
    return epoch > table->epoch.number;
}

/* Returns whether the node's own branch has removed the leader, or has given its id to another node. */
static bool cannot_accept_leader(const struct sim_node *node, const struct sim_node *leader)
{
    if (node->table->cluster_id == 0 || node->table->epoch.number == leader->table->epoch.number) {
        return false;
    }
    return leader->id < node->table->next_id && !is_member(node->table, leader->slot);
}

static bool is_serving(const struct sim_node *node)
{
    return node->alive && roll_call_is_serving(node->core, clock_own(node));
}

static bool must_join_again(const struct sim_node *node, const struct sim_node *leader)
{
    const struct table *table = leader->table;

    if (is_in_abandoned_epoch(node, table) || cannot_accept_leader(node, leader)) {
        return true;
    }
    if (is_member(table, node->slot)) {
        return false;
    }
    /* A node that serves does not stop for an idle branch, and that branch does not believe it. */
    return !can_learn_of_removal(node, table) || (is_serving(node) && !is_serving(leader));
}

void repairs_wipe_stranded_nodes(void)
{
    const struct sim_node *leader = find_working_leader();

    if (leader == NULL) {
        return;
    }
    FOR_FIRST(node, world.nodes, world.n) {
        if (node->id == 0 || !must_join_again(node, leader)) {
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
