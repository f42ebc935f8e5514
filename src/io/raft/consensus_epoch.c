/* Lets a server follow the leader of a higher epoch (docs/design/takeover.md). Unlike an elected leader, that
 * one may lack committed entries. Raft can replace those only as long as they have not been applied. */

#include "io/raft/consensus_private.h"

/* Every log of a cluster begins with the same entry. */
#define BOOTSTRAP_INDEX 1

enum log_comparison
{
    LOG_COMPATIBLE, /* The message confirms the committed entries, or libraft will reject it. */
    LOG_UNCONFIRMED,
    LOG_TAIL_DIFFERS,
    LOG_COMMITTED_DIFFERS,
};

static uint32_t get_log_epoch(const struct consensus *c)
{
    return epoch_from_term(consensus_term_of(c, consensus_log_last(&c->log)));
}

bool consensus_is_between_epochs(const struct consensus *c)
{
    return epoch_from_term(raft_current_term(&c->raft)) > get_log_epoch(c) && RULE(T3_ELECTION);
}

static enum log_comparison compare_entries(const struct consensus *c,
                                           const struct raft_append_entries *append)
{
    uint64_t commit = raft_commit_index(&c->raft);

    for (unsigned i = 0; i <= append->n_entries; i++) {
        uint64_t index = append->prev_log_index + i;
        uint64_t term = i == 0 ? append->prev_log_term : append->entries[i - 1].term;
        uint64_t own_term = consensus_term_of(c, index);
        if (own_term != 0 && own_term != term) {
            return index <= commit ? LOG_COMMITTED_DIFFERS : LOG_TAIL_DIFFERS;
        }
        /* Terms never fall along a log, so this test also covers entries that were compacted. */
        if (index <= commit && term > consensus_term_of(c, commit)) {
            return LOG_COMMITTED_DIFFERS;
        }
    }
    return append->prev_log_index + append->n_entries >= commit ? LOG_COMPATIBLE : LOG_UNCONFIRMED;
}

/* A snapshot does not show from which entries it was made, so the worst is assumed. */
static enum log_comparison compare_snapshot(const struct consensus *c,
                                            const struct raft_install_snapshot *install)
{
    uint64_t commit = raft_commit_index(&c->raft);

    if (install->last_index >= commit && consensus_term_of(c, install->last_index) == install->last_term) {
        return LOG_COMPATIBLE;
    }
    return commit > BOOTSTRAP_INDEX ? LOG_COMMITTED_DIFFERS : LOG_TAIL_DIFFERS;
}

static void report_superseded(const struct consensus *c, uint32_t epoch, bool must_yield)
{
    if (c->ops->superseded != NULL) {
        c->ops->superseded(c->ud, epoch, must_yield);
    }
}

bool consensus_epoch_admit_message(struct consensus *c, const struct raft_message *message)
{
    uint64_t term = consensus_leader_term(message);
    uint32_t epoch = epoch_from_term(term);

    if (message->type == RAFT_TIMEOUT_NOW) {
        return !consensus_is_between_epochs(c);
    }
    if (term < raft_current_term(&c->raft) || epoch <= get_log_epoch(c) || !RULE(T3_YIELD)) {
        return true;
    }
    if (c->raft.snapshot.installing) {
        return false;
    }
    /* This server has given up its own takeover, and has forgotten what it did in that epoch. */
    if (epoch_is_of_node(epoch, c->raft.id)) {
        report_superseded(c, epoch, true);
        return false;
    }
    enum log_comparison comparison;
    if (message->type == RAFT_APPEND_ENTRIES) {
        comparison = compare_entries(c, &message->append_entries);
    } else {
        comparison = compare_snapshot(c, &message->install_snapshot);
    }
    switch (comparison) {
    case LOG_COMPATIBLE:
        return true;
    case LOG_TAIL_DIFFERS:
        report_superseded(c, epoch, false);
        return true;
    case LOG_COMMITTED_DIFFERS:
        report_superseded(c, epoch, true);
        break;
    case LOG_UNCONFIRMED:
        break;
    }
    return false;
}
