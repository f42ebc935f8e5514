/* What must be so at every moment, and what must come to be so when the faults have stopped. */

#include <stdio.h>

#include <string.h>

#include "../unit/support/table_digest.h"
#include "ownership/lease/epoch.h"
#include "sim.h"

void oracle_holders(int address)
{
    int first = -1;

    if (kinds_is_address_shared(address)) {
        return; /* stateless.c checks these. */
    }
    for (int i = 0; i < world.n; i++) {
        if (i == world.faulty || !kernel_holds(&world.nodes[i], address)) {
            continue;
        }
        if (first >= 0 && rivals_may_both_hold(first, i, address)) {
            continue;
        }
        if (first >= 0) {
            world_violated(VIOLATION_SAFETY, "10.0.0.%d is held by %c and %c", 100 + address, 'a' + first, 'a' + i);
            return;
        }
        first = i;
    }
}

void oracle_all_holders(const struct sim_node *node)
{
    for (int address = 0; address < world.n_addresses; address++) {
        if (kernel_holds(node, address)) {
            oracle_holders(address);
        }
    }
}

void oracle_applied(const struct sim_node *node)
{
    uint64_t index = node->table->applied;

    if (index >= INDEX_MAX) {
        world_violated(VIOLATION_LIVENESS, "more than %d entries: somebody writes without end", INDEX_MAX);
        return;
    }
    if (index > world.newest) {
        kinds_handle_new_entry(node->table);
    }
    world.newest = index > world.newest ? index : world.newest;
    keeper_check(node);
    prober_check_unreachable_vips(node);
    if (!takeovers_is_in_newest_epoch(node)) {
        return;
    }
    if (index % 4 != 0) {
        return; /* a table that differs goes on to differ: a digest costs as much as all else about an entry */
    }
    uint64_t digest = table_digest(node->table) | 1;
    if (world.digests[index] == 0) {
        world.digests[index] = digest;
    } else if (world.digests[index] != digest) {
        world_violated(VIOLATION_SAFETY, "%c's table at %llu differs from what another node had there", 'a' + node->slot,
                       (unsigned long long)index);
    }
}

/* The probes of a returning node would hide most of the harm that such a lease can do. */
void oracle_check_lease(const struct sim_node *node)
{
    if (node->table->epoch.awaited != 0) {
        world_violated(VIOLATION_SAFETY, "%c has a lease before the takeover has ended", 'a' + node->slot);
    }
    if (epoch_is_table_behind(node->core) && !epoch_is_of_node(epoch_from_term(consensus_term(node->consensus)), node->id)) {
        world_violated(VIOLATION_SAFETY, "%c has a lease although it is in a higher epoch than its table", 'a' + node->slot);
    }
}

void oracle_check_election(const struct sim_node *node, uint64_t term)
{
    const struct sim_disk *disk = &node->disk;
    uint32_t epoch = epoch_from_term(term);

    if (disk->n > 0 && epoch_from_term(disk->records[disk->n - 1].term) < epoch && !epoch_is_of_node(epoch, node->id) &&
        epoch_from_term(disk->snapshot.term) < epoch) {
        world_violated(VIOLATION_SAFETY, "%c leads an epoch that its log has not reached", 'a' + node->slot);
    }
}

void oracle_check_snapshot(const struct sim_node *node, const struct table *restored)
{
    if (restored->epoch.number != node->table->epoch.number && node->table->applied >= restored->epoch.index) {
        world_violated(VIOLATION_SAFETY, "%c enters an epoch that lacks entries which it has applied", 'a' + node->slot);
    }
}

void oracle_check_some_log_remains(void)
{
    for (int host = 0; host < world.n; host++) {
        if (disk_last(&world.nodes[host].disk) != 0) {
            return;
        }
    }
    world_violated(VIOLATION_SAFETY, "the last log is deleted");
}

/* ------------------------------------------------------------------ calm */

const struct sim_node *oracle_leader(void)
{
    const struct sim_node *best = NULL;

    for (int i = 0; i < world.n; i++) {
        const struct sim_node *node = &world.nodes[i];
        if (!node->lost && node_leads(node) && core_is_leader(node->core) &&
            (best == NULL || consensus_term(node->consensus) > consensus_term(best->consensus))) {
            best = node;
        }
    }
    return best;
}

/* In the end, when the node is admitted again. */
bool oracle_could_hold(const struct sim_node *node)
{
    return !node->lost && node->alive && !node->founder_witness && node->kernel.link_up;
}

bool oracle_held(char why[200])
{
    const struct sim_node *node = oracle_leader();

    if (node == NULL) {
        snprintf(why, 200, "nobody leads");
        return false;
    }
    for (int i = 0; i < node->table->vips_end; i++) {
        const struct vip *vip = &node->table->vips[i];
        int address = address_index(&vip->address.addr);

        if (!vip->used || vip->deleted || !vip->settings.enabled) {
            continue;
        }
        int owner = members_host_at(node->table, vip->owner);
        if ((owner < 0 || !kernel_holds(&world.nodes[owner], address)) && placed_could(node->table, i)) {
            snprintf(why, 200, "VIP %s is not held (owner %c, leader %c)", vip->name,
                     members_letter(node->table, vip->owner), 'a' + node->slot);
            return false;
        }
    }
    return true;
}

bool oracle_even(char why[200])
{
    const struct sim_node *node = oracle_leader();
    int least = ADDRS + 1, most = -1;
    bool refused = false;

    if (node == NULL) {
        snprintf(why, 200, "nobody leads");
        return false;
    }
    for (int i = 0; i < world.n; i++) {
        const struct sim_node *other = &world.nodes[i];
        int slot = members_slot(node->table, i);
        if (other->lost || slot == SLOT_NONE || node->table->nodes[slot].removing) {
            continue; /* members_well */
        }
        int owns = 0;
        for (int k = 0; k < node->table->vips_end; k++) {
            owns += node->table->vips[k].used && node->table->vips[k].owner == slot;
        }
        for (int address = 0; address < ADDRS; address++) {
            struct addr addr = address_of(address);
            int vip = table_vip_by_addr(node->table, &addr);
            if (other->kernel.addresses[address].present && (vip < 0 || node->table->vips[vip].owner != slot)) {
                snprintf(why, 200, "10.0.0.%d is left on %c", 100 + address, 'a' + i);
                return false;
            }
        }
        if (node->table->nodes[slot].status != NODE_ADMITTED) {
            snprintf(why, 200, "%c is %s", 'a' + i, node_status_text(node->table->nodes[slot].status));
            return false;
        }
        if (node->table->nodes[slot].witness) {
            continue;
        }
        least = owns < least ? owns : least;
        most = owns > most ? owns : most;
    }
    for (int k = 0; k < node->table->vips_end; k++) {
        if (node->table->vips[k].used && node->table->vips[k].deleted) {
            snprintf(why, 200, "deleted VIP %s is not forgotten", node->table->vips[k].name);
            return false;
        }
        refused = refused || (node->table->vips[k].used && vip_fails_at(&node->table->vips[k]) != 0);
    }
    if (!members_well(node->table, why) || !placed_well(node->table, why)) {
        return false;
    }
    if (node->table->settings.rebalance && most > least + 1 && !client_keeps_rules() && !refused) { /* placed_well() has judged what a kernel refused */
        snprintf(why, 200, "the spread is %d to %d", least, most);
        return false;
    }
    return true;
}

/* The end of a traced run that failed: the leader's table. */
/* Why nobody leads: who has which log, and who votes by it. */
static void tell_logs(void)
{
    static const char *const ROLES[] = {[CONSENSUS_STANDBY] = "", [CONSENSUS_VOTER] = "*", [CONSENSUS_SPARE] = "-"};

    for (int i = 0; i < world.n; i++) {
        const struct sim_node *node = &world.nodes[i];
        struct consensus_server servers[SIM_NODES * 2];
        char text[120] = "";

        if (!node->alive || node->consensus == NULL) {
            world_say(i, "id %llu%s: does not run", (unsigned long long)node->id, node->lost ? ", lost" : "");
            continue;
        }
        unsigned n = consensus_servers(node->consensus, servers, SIM_NODES * 2);
        for (unsigned k = 0; k < n && k < SIM_NODES * 2; k++) {
            snprintf(text + strlen(text), sizeof text - strlen(text), " %llu%s", (unsigned long long)servers[k].id,
                     ROLES[servers[k].role]);
        }
        world_say(i, "id %llu%s: term %llu, log to %llu, committed %llu, servers%s", (unsigned long long)node->id,
                  node->lost ? ", lost" : "", (unsigned long long)consensus_term(node->consensus),
                  (unsigned long long)consensus_last_index(node->consensus),
                  (unsigned long long)consensus_commit(node->consensus), text);
    }
}

void oracle_tell(void)
{
    const struct sim_node *leader = oracle_leader();

    if (leader == NULL) {
        tell_logs();
    }
    for (int i = 0; leader != NULL && i < NODES_MAX; i++) {
        const struct node *n = &leader->table->nodes[i];
        if (n->used) {
            world_say(leader->slot, "%s: slot %d id %llu %s %s%s%s%s%s wish %d, fence %llu", n->name, i, (unsigned long long)n->id,
                      node_status_text(n->status), (leader->table->voters >> i & 1) ? "votes" : "does not vote",
                      n->listed ? "" : ", not listed", n->removing ? ", removing" : "", n->draining ? ", draining" : "",
                      n->witness ? ", witness" : "", n->wish, (unsigned long long)n->fence);
        }
    }
    for (int i = 0; leader != NULL && i < leader->table->vips_end; i++) {
        const struct vip *v = &leader->table->vips[i];
        if (v->used) {
            world_say(leader->slot, "%s: owner %c prev %c moved %llu nodes %llx%s%s%s", v->name, members_letter(leader->table, v->owner),
                      members_letter(leader->table, v->prev), (unsigned long long)v->moved, (unsigned long long)v->settings.nodes,
                      v->settings.enabled ? "" : ", disabled", v->deleted ? ", deleted" : "", v->settings.pinned >= 0 ? ", pinned" : "");
        }
    }
}

void oracle_end(void)
{
    const struct sim_node *node = oracle_leader();

    if (node != NULL) {
        client_check(node->table);
    }
}
