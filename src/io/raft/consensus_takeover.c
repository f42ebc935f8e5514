/* Makes one of two voters the only voter, without the other one (docs/design/pairs.md).
 *
 * Raft has no such step, and it is safe only if the other voter does not do the same. The new configuration
 * enters the log as if the leader of a new term had sent it. So the term and the entry reach the disk in one
 * write, and the other voter can never win an election against this log. */

#include <errno.h>
#include <stdlib.h>

#include "io/raft/consensus_private.h"

/* A takeover raises the Raft term by this much on the voter with the lower id, and by 1 on the other voter.
 * If both take over, their new entries therefore never have the same index and term, and the voter with the
 * lower id wins. */
#define WINNER_TERM_GAP 1000

uint64_t consensus_get_other_voter(const struct consensus *c)
{
    uint64_t other = 0;
    unsigned n_voters = 0;

    const struct raft_server *self = consensus_server(c, c->raft.id);
    if (self == NULL || self->role != RAFT_VOTER) {
        return 0;
    }
    FOR_FIRST(server, c->raft.configuration.servers, c->raft.configuration.n) {
        if (server->role != RAFT_VOTER) {
            continue;
        }
        n_voters++;
        if (server->id != c->raft.id) {
            other = server->id;
        }
    }
    return n_voters == 2 ? other : 0;
}

bool consensus_get_entry(const struct consensus *c, uint64_t index, struct consensus_entry *ret)
{
    const struct consensus_slot *slot = consensus_log_get(&c->log, index);

    if (slot == NULL) {
        return false;
    }
    *ret = (struct consensus_entry){.index = index,
                                    .term = slot->term,
                                    .type = slot->type,
                                    .data = slot->blob->data,
                                    .len = slot->blob->len};
    return true;
}

/* Encodes the current configuration with `demoted` as a standby. The caller frees *ret_data. */
static int encode_configuration_with_voter_demoted(const struct consensus *c, uint64_t demoted,
                                                   void **ret_data, size_t *ret_len)
{
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];
    unsigned n = MIN(consensus_servers(c, servers, CONSENSUS_SERVERS_MAX), CONSENSUS_SERVERS_MAX);

    FOR_FIRST(server, servers, n) {
        if (server->id == demoted) {
            server->role = CONSENSUS_STANDBY;
        }
    }
    return consensus_founding(servers, n, ret_data, ret_len);
}

static int append_configuration_in_new_term(struct consensus *c, uint64_t other, void *configuration,
                                            size_t len)
{
    uint64_t last = consensus_log_last(&c->log);
    uint64_t term = raft_current_term(&c->raft) + (c->raft.id < other ? WINNER_TERM_GAP : 1);
    struct raft_entry entry = {.term = term, .type = RAFT_CHANGE, .buf = {.base = configuration, .len = len}};
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES,
        .server_id = other,
        .server_address = "",
        .append_entries = {.term = term,
                           .prev_log_index = last,
                           .prev_log_term = consensus_term_of(c, last),
                           .entries = &entry,
                           .n_entries = 1},
    };

    int err = consensus_step_message(c, &message, NULL);
    if (err != 0) {
        return err;
    }
    /* The message was not sent by a real leader, so libraft must forget that leader and not reply to it. */
    raft_free(c->raft.follower_state.current_leader.address);
    c->raft.follower_state.current_leader.address = NULL;
    c->raft.follower_state.current_leader.id = 0;
    return 0;
}

int consensus_take_over(struct consensus *c, uint64_t now_ms)
{
    void *configuration = NULL;
    size_t len = 0;

    if (!consensus_begin(c, now_ms)) {
        return -EIO;
    }
    uint64_t other = consensus_get_other_voter(c);
    if (other == 0) {
        return CONSENSUS_NO_SUCH_SERVER;
    }
    if (c->raft.snapshot.installing) {
        return CONSENSUS_BUSY;
    }
    int err = encode_configuration_with_voter_demoted(c, other, &configuration, &len);
    if (err != 0) {
        return err;
    }
    err = append_configuration_in_new_term(c, other, configuration, len);
    free(configuration);
    if (err != 0) {
        return err;
    }
    c->is_taking_over = true;
    return consensus_pump(c);
}

bool consensus_takeover_elect(struct consensus *c)
{
    struct raft_event event = {.type = RAFT_TIMEOUT};

    if (!c->is_taking_over || c->raft.last_stored < consensus_log_last(&c->log)) {
        return false;
    }
    c->is_taking_over = false;
    if (c->raft.state != RAFT_FOLLOWER) {
        return false;
    }
    /* When its election timer expires, the only voter becomes the leader. An error here is fatal, and
     * consensus_pump() reports it. */
    c->raft.follower_state.randomized_election_timeout = 0;
    (void)!consensus_step_or_die(c, &event, "takeover");
    return true;
}
