/* Makes a server the only voter, without the others (docs/design/pairs.md and takeover.md).
 *
 * Raft has no such step, and it is safe only if the other voter does not do the same. The new configuration
 * enters the log as if the leader of a new term had sent it. So the term and the entry reach the disk in one
 * write, and the other voter can never win an election against this log. */

#include <assert.h>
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

/* Encodes the current configuration with this server as the only voter. The caller frees *ret_data. */
static int encode_configuration_of_takeover(const struct consensus *c, void **ret_data, size_t *ret_len)
{
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];
    unsigned n = MIN(consensus_servers(c, servers, CONSENSUS_SERVERS_MAX), CONSENSUS_SERVERS_MAX);

    FOR_FIRST(server, servers, n) {
        server->role = server->id == c->raft.id ? CONSENSUS_VOTER : CONSENSUS_STANDBY;
    }
    return consensus_founding(servers, n, ret_data, ret_len);
}

static int append_in_new_term(struct consensus *c, uint64_t other, struct raft_entry *entries,
                              unsigned n_entries)
{
    uint64_t last = consensus_log_last(&c->log);
    uint64_t term = entries[0].term;
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES,
        .server_id = other,
        .server_address = "",
        .append_entries = {.term = term,
                           .prev_log_index = last,
                           .prev_log_term = consensus_term_of(c, last),
                           .entries = entries,
                           .n_entries = n_entries},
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

/* Appends the new configuration, and `command` unless it is empty, as if `other` had sent them in `term`. */
static int take_over_in_term(struct consensus *c, uint64_t other, uint64_t term, struct raft_buffer command)
{
    void *configuration = NULL;
    size_t len = 0;

    if (c->raft.snapshot.installing) {
        return CONSENSUS_BUSY;
    }
    int err = encode_configuration_of_takeover(c, &configuration, &len);
    if (err != 0) {
        return err;
    }
    struct raft_entry entries[] = {
        {.term = term, .type = RAFT_CHANGE, .buf = {.base = configuration, .len = len}},
        {.term = term, .type = RAFT_COMMAND, .buf = command},
    };
    err = append_in_new_term(c, other, entries, command.len != 0 ? 2 : 1);
    free(configuration);
    if (err != 0) {
        return err;
    }
    c->is_taking_over = true;
    return consensus_pump(c);
}

int consensus_take_over(struct consensus *c, uint64_t now_ms)
{
    if (!consensus_begin(c, now_ms)) {
        return -EIO;
    }
    uint64_t other = consensus_get_other_voter(c);
    if (other == 0 || consensus_is_between_epochs(c)) {
        return CONSENSUS_NO_SUCH_SERVER;
    }
    uint64_t term = raft_current_term(&c->raft) + (c->raft.id < other ? WINNER_TERM_GAP : 1);
    return take_over_in_term(c, other, term, (struct raft_buffer){0});
}

int consensus_begin_epoch(struct consensus *c, uint32_t epoch, void *command, size_t len, uint64_t now_ms)
{
    const struct raft_server *servers = c->raft.configuration.servers;

    assert(epoch > epoch_from_term(raft_current_term(&c->raft)));
    if (!consensus_begin(c, now_ms)) {
        return -EIO;
    }
    if (c->raft.configuration.n < 2 || consensus_server(c, c->raft.id) == NULL) {
        return CONSENSUS_NO_SUCH_SERVER;
    }
    uint64_t other = servers[0].id != c->raft.id ? servers[0].id : servers[1].id;
    return take_over_in_term(c, other, epoch_get_base_term(epoch) + 1,
                             (struct raft_buffer){.base = command, .len = len});
}

bool consensus_takeover_elect(struct consensus *c)
{
    struct raft_event event = {.type = RAFT_TIMEOUT};

    if (!c->is_taking_over || c->raft.last_stored < consensus_log_last(&c->log)) {
        return false;
    }
    c->is_taking_over = false;
    if (c->raft.state != RAFT_FOLLOWER || consensus_is_between_epochs(c)) {
        return false;
    }
    /* When its election timer expires, the only voter becomes the leader. An error here is fatal, and
     * consensus_pump() reports it. */
    c->raft.follower_state.randomized_election_timeout = 0;
    (void)!consensus_step_or_die(c, &event, "takeover");
    return true;
}
