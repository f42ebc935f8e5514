/* Ends the daemon of a node whose branch has lost, and cuts its disk, as daemon/cluster/yield.c does. */

#include "sim.h"
#include "wire/command.h"

const struct table *yield_replay_log(const struct sim_node *node)
{
    static alignas(16) uint8_t scratch[COMMAND_SCRATCH_BYTES];
    static struct table stored;

    table_init(&stored);
    if (replica_replay_log(node->consensus, node->table, scratch, &stored) != 0) {
        world_violated(VIOLATION_BUG, "%c cannot replay its log", 'a' + node->slot);
    }
    return &stored;
}

const struct table *yield_get_stored_table(const struct sim_node *node)
{
    return node->replica.caught_up ? node->table : yield_replay_log(node);
}

static void stop_and_cut(struct sim_node *node, struct replica_cut cut, uint32_t winning_epoch)
{
    if (!world.takeovers) {
        world_violated(VIOLATION_SAFETY, "both nodes took over");
        return;
    }
    world_note("yields", node->slot, winning_epoch, cut.from);
    world.stats->yields++;
    node->yields = true;
    node->cut = cut;
    node->winning_epoch = winning_epoch;
    node_stop(node);
}

void yield_to_branch(struct sim_node *node, uint32_t winning_epoch)
{
    struct replica_cut cut =
        replica_find_cut(node->consensus, yield_get_stored_table(node), node->id, winning_epoch);

    if (cut.lowered_term != 0) {
        uint32_t epoch = epoch_from_term(consensus_term(node->consensus));
        node->disk.store.abandoned_epoch = MAX(node->disk.store.abandoned_epoch, epoch);
    }
    stop_and_cut(node, cut, winning_epoch);
}

void yield_at_start(struct sim_node *node)
{
    stop_and_cut(node, (struct replica_cut){.from = REPLICA_CUT_ALL}, epoch_from_term(node->disk.term));
}

static void discard_log(struct sim_disk *disk, uint32_t winning_epoch)
{
    const struct sim_disk empty = {
        .term = MAX(disk->term + 1, epoch_get_base_term(winning_epoch)), .first = 1, .store = disk->store};

    disk_close(disk);
    *disk = empty;
}

void yield_cut_disk(struct sim_node *node)
{
    struct consensus_job job = {
        .set_vote = node->cut.lowered_term != 0, .term = node->cut.lowered_term, .vote = node->id};

    if (node->cut.from == REPLICA_CUT_IMPOSSIBLE) {
        world.stats->stops++;
        members_wipe(node); /* The daemon stops for good, and an administrator lets the host join again. */
        return;
    }
    if (node->cut.from == REPLICA_CUT_ALL) {
        discard_log(&node->disk, node->winning_epoch);
    } else {
        job.truncate_from = node->cut.from;
    }
    disk_write(&node->disk, &job);
    oracle_check_some_log_remains();
}
