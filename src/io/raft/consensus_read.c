#include "io/raft/consensus_private.h"

#include "wire/read_round.h"

/* Raft's read index (dissertation, 6.4): what a leader has committed when it is asked is all that had been acknowledged by then,
 * if it still was the leader. It was when a majority of the voters, asked after that, is still in its term: who had elected another one
 * would be in a later term. An answer to a question of before says nothing, so rounds are counted. A leader that was
 * stopped finds answers to old rounds when it goes on, and none to the new one.
 *
 * Happy path: consensus_read() -> questions to the other voters -> their answers -> `confirmed`. Failure modes: a question or
 * answer is lost: the same round is asked again with the next heartbeat; another one leads: whoever is asked tells the
 * later term, and `role` says the rest; members that do not know these messages yet (format 1): an entry without a command has to be
 * committed instead. */

static void ask(struct consensus *c)
{
    struct read_round question = {.term = raft_current_term(&c->raft), .round = c->read_round};
    uint8_t frame[READ_ROUND_SIZE];

    read_round_encode(&question, frame);
    FOR_FIRST(server, c->raft.configuration.servers, c->raft.configuration.n) {
        const struct consensus_follower *follower = consensus_follower(c, server->id);
        if (server->role == RAFT_VOTER && server->id != c->raft.id && (follower == NULL || follower->read_round < c->read_round)) {
            consensus_post_bytes(c, server->id, frame, sizeof frame);
        }
    }
}

/* The newest round that a majority of the voters has answered. */
static void count(struct consensus *c)
{
    uint64_t rounds[CONSENSUS_SERVERS_MAX];
    unsigned n = 0;

    for (unsigned i = 0; i < c->raft.configuration.n && n < CONSENSUS_SERVERS_MAX; i++) {
        const struct raft_server *server = &c->raft.configuration.servers[i];
        if (server->role != RAFT_VOTER) {
            continue;
        }
        const struct consensus_follower *follower = server->id == c->raft.id ? NULL : consensus_follower(c, server->id);
        uint64_t round = server->id == c->raft.id ? c->read_round : follower == NULL ? 0 : follower->read_round;
        unsigned at = n++;
        for (; at > 0 && rounds[at - 1] < round; at--) {
            rounds[at] = rounds[at - 1];
        }
        rounds[at] = round;
    }
    uint64_t confirmed = n > 0 ? rounds[n / 2] : 0;
    if (confirmed > c->read_confirmed) {
        c->read_confirmed = confirmed;
        c->read_news = true;
    }
}

/* One entry at a time: whoever asks while it is on its way waits for the next one. */
static void commit_instead(struct consensus *c)
{
    uint64_t zero = 0;

    if (c->read_barrier == 0 && c->read_confirmed < c->read_round &&
        consensus_append(c, RAFT_BARRIER, &zero, sizeof zero) == 0) {
        c->read_barrier = consensus_log_last(&c->log);
        c->read_barrier_round = c->read_round;
    }
}

uint64_t consensus_read_begin(struct consensus *c)
{
    c->read_round++;
    if (c->reads) {
        ask(c);
        count(c); /* the only voter is a majority */
    } else {
        commit_instead(c);
    }
    return c->read_round;
}

void consensus_read_again(struct consensus *c)
{
    if (c->raft.state != RAFT_LEADER || c->read_confirmed >= c->read_round) {
        return;
    }
    if (c->reads) {
        ask(c);
    } else {
        commit_instead(c);
    }
}

void consensus_read_applied(struct consensus *c)
{
    if (c->read_barrier != 0 && c->applied >= c->read_barrier) {
        c->read_barrier = 0;
        c->read_confirmed = c->read_barrier_round;
        c->read_news = true;
        commit_instead(c);
    }
}

void consensus_read_received(struct consensus *c, uint64_t from, const struct read_round *message)
{
    const struct raft_server *server = consensus_server(c, from);
    uint64_t term = raft_current_term(&c->raft);

    if (!message->answer && message->term < term) {
        consensus_refuse(c, from);
    } else if (!message->answer && message->term == term && c->raft.state != RAFT_LEADER) {
        struct read_round answer = {.answer = true, .term = term, .round = message->round};
        uint8_t frame[READ_ROUND_SIZE];
        read_round_encode(&answer, frame);
        consensus_post_bytes(c, from, frame, sizeof frame);
    } else if (message->answer && message->term == term && c->raft.state == RAFT_LEADER && server != NULL) {
        struct consensus_follower *follower = consensus_follower(c, from);
        if (follower != NULL && message->round <= c->read_round && message->round > follower->read_round) {
            follower->read_round = message->round;
            count(c);
        }
    }
}

bool consensus_tell_read(struct consensus *c)
{
    if (!c->read_news) {
        return false;
    }
    c->read_news = false;
    if (c->ops->confirmed != NULL) {
        c->ops->confirmed(c->ud, c->read_confirmed);
    }
    return true;
}

void consensus_set_reads(struct consensus *c, bool reads)
{
    c->reads = reads;
}
