/* Validates received Raft messages. libraft trusts its peers, and its assertions are compiled out. So
 * messages that would corrupt its state, or that only a faulty server sends, are filtered out here. */

#include "io/raft/consensus_private.h"

bool consensus_is_stranger(const struct consensus *c, uint64_t from)
{
    if (c->raft.configuration.n == 0 || consensus_server(c, from) != NULL) {
        return false;
    }
    return c->ops->known == NULL || !c->ops->known(c->ud, from);
}

/* Returns whether the committed entry at `index` is known to have another term than `term`. */
static bool conflicts_with_committed_entry(const struct consensus *c, raft_index index, raft_term term)
{
    if (index > raft_commit_index(&c->raft)) {
        return false;
    }
    uint64_t own_term = consensus_term_of(c, index);
    return own_term != 0 && own_term != term;
}

/*
 * Returns whether an AppendEntries message contradicts this server's committed entries, which must never
 * change. Its sender can have been elected only by a vote that should not have been granted, and libraft
 * would react by shutting this server down.
 */
static bool append_contradicts_committed_log(const struct consensus *c,
                                             const struct raft_append_entries *append)
{
    const raft_index committed = raft_commit_index(&c->raft);

    if (conflicts_with_committed_entry(c, append->prev_log_index, append->prev_log_term)) {
        return true;
    }
    for (unsigned i = 0; i < append->n_entries && append->prev_log_index + 1 + i <= committed; i++) {
        if (conflicts_with_committed_entry(c, append->prev_log_index + 1 + i, append->entries[i].term)) {
            return true;
        }
    }
    /* The first entry of a log must be the configuration that bootstraps the cluster. */
    return append->prev_log_index == 0 && append->n_entries > 0 && append->entries[0].type != RAFT_CHANGE;
}

static raft_term get_message_term(const struct raft_message *message)
{
    switch (message->type) {
    case RAFT_APPEND_ENTRIES:
        return message->append_entries.term;
    case RAFT_INSTALL_SNAPSHOT:
        return message->install_snapshot.term;
    case RAFT_APPEND_ENTRIES_RESULT:
        return message->append_entries_result.term;
    case RAFT_REQUEST_VOTE:
        return message->request_vote.term;
    case RAFT_REQUEST_VOTE_RESULT:
        return message->request_vote_result.term;
    case RAFT_TIMEOUT_NOW:
        return message->timeout_now.term;
    }
    return 0;
}

/* Ten elections a second would take 19 days to get this far. */
#define TERMS_AHEAD_MAX ((raft_term)1 << 24)
/* A thousand entries a second would take two years to get this far. */
#define INDEXES_AHEAD_MAX ((raft_index)1 << 36)

/* No server misses this many takeovers. */
#define TAKEOVERS_AHEAD_MAX 16

/* Returns the term from which the message's term may have grown. Only a leader brings a new epoch. */
static raft_term get_reference_term(const struct consensus *c, const struct raft_message *message)
{
    raft_term own_term = raft_current_term(&c->raft);
    uint32_t epoch = epoch_from_term(consensus_leader_term(message));
    uint32_t n_takeovers = epoch_count_takeovers(epoch);

    if (n_takeovers == 0 ||
        n_takeovers > epoch_count_takeovers(epoch_from_term(own_term)) + TAKEOVERS_AHEAD_MAX) {
        return own_term;
    }
    return MAX(own_term, epoch_get_base_term(epoch));
}

/*
 * Returns whether a message has a term or index implausibly far ahead of this server's. Terms and indexes
 * normally grow in steps of one. Accepting a huge value could exhaust their range and prevent all further
 * elections or entries. A server without a log accepts any value.
 */
static bool is_term_or_index_implausibly_high(const struct consensus *c, const struct raft_message *message)
{
    if (c->raft.configuration.n == 0) {
        return false;
    }
    if (get_message_term(message) > get_reference_term(c, message) + TERMS_AHEAD_MAX) {
        return true;
    }
    return message->type == RAFT_INSTALL_SNAPSHOT &&
           message->install_snapshot.last_index > consensus_log_last(&c->log) + INDEXES_AHEAD_MAX;
}

/*
 * Returns whether an AppendEntries result rejects entries that the follower has already acknowledged. Such a
 * result was sent before that acknowledgement, and is outdated.
 */
static bool is_outdated_append_rejection(const struct consensus *c, uint64_t from,
                                         const struct raft_append_entries_result *result)
{
    raft_index match = 0;

    if (result->rejected == 0 || c->raft.state != RAFT_LEADER ||
        result->term != raft_current_term(&c->raft)) {
        return false;
    }
    if (raft_match_index(&c->raft, from, &match) != 0) {
        return false;
    }
    return result->last_log_index < match || result->rejected <= match;
}

/* Returns whether a message cannot come from a correct peer, or is too old to mean anything. libraft would
 * react to it with a failed assertion, a memory leak or a corrupt log. */
bool consensus_is_impossible(struct consensus *c, uint64_t from, const struct raft_message *message)
{
    bool is_leader = c->raft.state == RAFT_LEADER;

    if (is_term_or_index_implausibly_high(c, message) || !consensus_epoch_admit_message(c, message)) {
        return true;
    }
    switch (message->type) {
    case RAFT_APPEND_ENTRIES:
        /* A term cannot have a second leader. */
        return (is_leader && message->append_entries.term == raft_current_term(&c->raft)) ||
               append_contradicts_committed_log(c, &message->append_entries);
    case RAFT_INSTALL_SNAPSHOT:
        /* While libraft installs a snapshot, it neither accepts nor frees a second one. */
        return (is_leader && message->install_snapshot.term == raft_current_term(&c->raft)) ||
               c->raft.snapshot.installing ||
               conflicts_with_committed_entry(c, message->install_snapshot.last_index,
                                              message->install_snapshot.last_term);
    case RAFT_APPEND_ENTRIES_RESULT:
        return is_outdated_append_rejection(c, from, &message->append_entries_result);
    case RAFT_REQUEST_VOTE:
        return message->request_vote.candidate_id != from;
    case RAFT_REQUEST_VOTE_RESULT:
        /*
         * Only a candidate may get a vote result. libraft reads the candidate's pre-vote flag before it
         * checks its state, and in a follower that memory holds part of the leader's address. Depending on
         * that address (one in sixteen), a follower would adopt the term of a delayed reply and depose its
         * leader.
         */
        return c->raft.state != RAFT_CANDIDATE ||
               (message->request_vote_result.pre_vote && message->request_vote_result.vote_granted &&
                message->request_vote_result.term > raft_current_term(&c->raft) + 1);
    case RAFT_TIMEOUT_NOW:
        return false;
    }
    return false;
}

uint64_t consensus_leader_term(const struct raft_message *message)
{
    switch (message->type) {
    case RAFT_APPEND_ENTRIES:
    case RAFT_INSTALL_SNAPSHOT:
        return get_message_term(message);
    case RAFT_APPEND_ENTRIES_RESULT:
    case RAFT_REQUEST_VOTE:
    case RAFT_REQUEST_VOTE_RESULT:
    case RAFT_TIMEOUT_NOW:
        break;
    }
    return 0;
}

static bool is_snapshot_valid(const struct consensus *c, const struct raft_install_snapshot *install)
{
    if (install->last_index <= raft_commit_index(&c->raft) || c->ops->sound_snapshot == NULL) {
        return true;
    }
    return c->ops->sound_snapshot(c->ud, install->last_index, install->data.base, install->data.len);
}

/*
 * Returns whether all commands in an AppendEntries message are valid. Entries at the start of the message
 * that are already in the log were validated when they first arrived, and are skipped.
 */
static bool are_new_commands_valid(const struct consensus *c, const struct raft_append_entries *append)
{
    bool is_new = false;

    if (c->ops->sound_command == NULL) {
        return true;
    }
    for (unsigned i = 0; i < append->n_entries; i++) {
        const struct raft_entry *entry = &append->entries[i];
        uint64_t index = append->prev_log_index + 1 + i;
        if (!is_new && consensus_term_of(c, index) != entry->term) {
            is_new = true;
        }
        if (is_new && entry->type == RAFT_COMMAND &&
            !c->ops->sound_command(c->ud, index, entry->buf.base, entry->buf.len)) {
            return false;
        }
    }
    return true;
}

bool consensus_is_sound(const struct consensus *c, const struct raft_message *message)
{
    switch (message->type) {
    case RAFT_INSTALL_SNAPSHOT:
        return is_snapshot_valid(c, &message->install_snapshot);
    case RAFT_APPEND_ENTRIES:
        return are_new_commands_valid(c, &message->append_entries);
    case RAFT_APPEND_ENTRIES_RESULT:
    case RAFT_REQUEST_VOTE:
    case RAFT_REQUEST_VOTE_RESULT:
    case RAFT_TIMEOUT_NOW:
        break;
    }
    return true;
}
