/*
 * Linearizable reads with Raft's read index (Ongaro's dissertation, 6.4).
 *
 * A leader's commit index covers every acknowledged write, provided that it is still the leader. To confirm
 * that, it sends a request to the other voters: if a majority is still in its term, no other leader has been
 * elected. Requests are numbered in rounds, because a reply to an earlier request proves nothing. A leader
 * that was suspended finds only replies to old rounds when it resumes.
 *
 * consensus_read() starts a round, and the callback `confirmed` reports its end. If a message is lost, the
 * round is repeated with the next heartbeat. If there is a newer leader, the voters reply with its term, and
 * the callback `role` reports the change.
 */

#include "io/raft/consensus_private.h"

#include "wire/read_round.h"

static void send_read_requests(struct consensus *c)
{
    struct read_round request = {.term = raft_current_term(&c->raft), .round = c->read_round};
    uint8_t frame[READ_ROUND_SIZE];

    read_round_encode(&request, frame);
    FOR_FIRST(server, c->raft.configuration.servers, c->raft.configuration.n) {
        const struct consensus_follower *follower = consensus_follower(c, server->id);
        if (server->role == RAFT_VOTER && server->id != c->raft.id &&
            (follower == NULL || follower->read_round < c->read_round)) {
            consensus_post_bytes(c, server->id, frame, sizeof frame);
        }
    }
}

/* Advances c->read_confirmed to the newest round that a majority of the voters has acknowledged. */
static void update_confirmed_read_round(struct consensus *c)
{
    /* the last round that each voter has acknowledged, in descending order */
    uint64_t rounds[CONSENSUS_SERVERS_MAX];
    unsigned n = 0;

    for (unsigned i = 0; i < c->raft.configuration.n && n < CONSENSUS_SERVERS_MAX; i++) {
        const struct raft_server *server = &c->raft.configuration.servers[i];
        if (server->role != RAFT_VOTER) {
            continue;
        }
        uint64_t round = c->read_round;
        if (server->id != c->raft.id) {
            const struct consensus_follower *follower = consensus_follower(c, server->id);
            round = follower == NULL ? 0 : follower->read_round;
        }
        unsigned at = n;
        n++;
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

uint64_t consensus_read_begin(struct consensus *c)
{
    c->read_round++;
    send_read_requests(c);
    update_confirmed_read_round(c); /* A single voter is a majority by itself. */
    return c->read_round;
}

void consensus_read_again(struct consensus *c)
{
    if (c->raft.state != RAFT_LEADER || c->read_confirmed >= c->read_round) {
        return;
    }
    send_read_requests(c);
}

static void handle_read_request(struct consensus *c, uint64_t from, const struct read_round *request)
{
    uint64_t term = raft_current_term(&c->raft);

    if (request->term < term) {
        consensus_refuse(c, from);
    } else if (request->term == term && c->raft.state != RAFT_LEADER) {
        struct read_round reply = {.answer = true, .term = term, .round = request->round};
        uint8_t frame[READ_ROUND_SIZE];
        read_round_encode(&reply, frame);
        consensus_post_bytes(c, from, frame, sizeof frame);
    }
}

static void handle_read_reply(struct consensus *c, uint64_t from, const struct read_round *reply)
{
    if (reply->term != raft_current_term(&c->raft) || c->raft.state != RAFT_LEADER ||
        consensus_server(c, from) == NULL) {
        return;
    }
    struct consensus_follower *follower = consensus_follower(c, from);
    if (follower != NULL && reply->round <= c->read_round && reply->round > follower->read_round) {
        follower->read_round = reply->round;
        update_confirmed_read_round(c);
    }
}

void consensus_read_received(struct consensus *c, uint64_t from, const struct read_round *message)
{
    if (message->answer) {
        handle_read_reply(c, from, message);
    } else {
        handle_read_request(c, from, message);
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
