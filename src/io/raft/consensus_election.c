/* Elections on slow disks.
 *
 * A vote counts only when it is on the voter's disk, and a sync may take much longer than the election
 * timeout. The library's timers do not know that, and would start a new term before any vote has arrived. So:
 *
 * - A candidate requests votes while it writes its own, which also keeps two candidates from splitting the
 * vote for the length of a sync. It counts the replies only when its own vote is on disk.
 * - While a server writes its term or vote, its election timer is stopped, and it ignores pre-votes.
 * - A candidate stays in its term, and repeats its request, until a majority of the voters has replied.
 * - A candidate that loses several terms in sequence waits twice as long in each of them.
 *
 * See docs/design/raft.md. */

#include "io/raft/consensus_private.h"

/* The longest election backoff: two syncs of the slowest supported disk, plus a margin. */
#define BACKOFF_MAX_MS 12000
#define BACKOFF_DOUBLINGS_MAX 10

static bool is_writing_vote(const struct consensus *c)
{
    return c->held_job > c->job_done;
}

/* Returns whether this server is a candidate that has passed the pre-vote. */
static bool is_collecting_votes(const struct consensus *c)
{
    return c->raft.state == RAFT_CANDIDATE && !c->raft.candidate_state.in_pre_vote &&
           c->election.request.term == raft_current_term(&c->raft);
}

static bool voter_has_replied(const struct consensus_election *election, uint64_t id)
{
    for (unsigned i = 0; i < election->n_replies; i++) {
        if (election->replies[i].from == id) {
            return true;
        }
    }
    return false;
}

bool consensus_election_is_paused(const struct consensus *c)
{
    return is_writing_vote(c) && c->raft.state != RAFT_LEADER;
}

void consensus_election_vote_written(struct consensus *c)
{
    if (c->raft.state != RAFT_LEADER) {
        c->raft.election_timer_start = c->now_ms;
    }
}

void consensus_election_note_request(struct consensus *c, const struct raft_request_vote *request)
{
    struct consensus_election *election = &c->election;

    if (request->pre_vote || request->term == election->request.term) {
        return;
    }
    if (election->request.term != 0 && election->request.term + 1 == request->term &&
        c->led_ms < election->started_ms && c->stats.elections == election->n_won_before) {
        election->n_lost++;
    } else {
        election->n_lost = 0;
    }
    election->request = *request;
    election->started_ms = c->now_ms;
    election->n_won_before = c->stats.elections;
    election->n_replies = 0;
    election->n_counted = 0;
}

bool consensus_election_intercept(struct consensus *c, uint64_t from, const struct raft_message *message)
{
    struct consensus_election *election = &c->election;

    if (message->type == RAFT_REQUEST_VOTE) {
        /*
         * A pre-vote request is dropped while this server writes its vote. The reply would be sent only
         * after the write, and could then depose the leader that the vote has elected.
         */
        return message->request_vote.pre_vote && consensus_election_is_paused(c);
    }
    if (message->type != RAFT_REQUEST_VOTE_RESULT || !is_collecting_votes(c)) {
        return false;
    }
    const struct raft_request_vote_result *result = &message->request_vote_result;
    if (result->pre_vote || result->term != election->request.term) {
        return false;
    }
    if (!voter_has_replied(election, from) && election->n_replies < countof(election->replies)) {
        election->replies[election->n_replies] =
            (struct consensus_vote_reply){.from = from, .result = *result};
        election->n_replies++;
    }
    return true;
}

bool consensus_election_count_vote(struct consensus *c)
{
    struct consensus_election *election = &c->election;

    if (election->n_counted == election->n_replies || !is_collecting_votes(c) || is_writing_vote(c)) {
        return false;
    }
    const struct consensus_vote_reply *reply = &election->replies[election->n_counted];
    struct raft_message message = {
        .type = RAFT_REQUEST_VOTE_RESULT,
        .server_id = reply->from,
        .server_address = "",
        .request_vote_result = reply->result,
    };
    election->n_counted++;
    /* An error here is fatal, and consensus_pump() reports it. */
    (void)!consensus_step_message(c, &message, NULL);
    return true;
}

/* Returns whether the candidate should wait for more replies instead of starting a new term. */
static bool should_wait_for_more_votes(const struct consensus *c)
{
    const struct consensus_election *election = &c->election;
    unsigned n_voters = 0;
    unsigned n_missing = 0;

    for (unsigned i = 0; i < c->raft.configuration.n; i++) {
        const struct raft_server *server = &c->raft.configuration.servers[i];
        if (server->role != RAFT_VOTER) {
            continue;
        }
        n_voters++;
        if (server->id != c->raft.id && !voter_has_replied(election, server->id)) {
            n_missing++;
        }
    }
    if (n_missing == 0) {
        return false;
    }
    if (n_voters - n_missing <= n_voters / 2) {
        return true;
    }
    uint64_t backoff_delay_ms = (uint64_t)c->options.election_ms
                                << MIN(election->n_lost, BACKOFF_DOUBLINGS_MAX);
    return c->now_ms - election->started_ms < MIN(backoff_delay_ms, BACKOFF_MAX_MS);
}

bool consensus_election_extend(struct consensus *c)
{
    if (!is_collecting_votes(c) || !should_wait_for_more_votes(c)) {
        return false;
    }
    for (unsigned i = 0; i < c->raft.configuration.n; i++) {
        const struct raft_server *server = &c->raft.configuration.servers[i];
        if (server->role != RAFT_VOTER || server->id == c->raft.id ||
            voter_has_replied(&c->election, server->id)) {
            continue;
        }
        struct raft_message message = {
            .type = RAFT_REQUEST_VOTE,
            .server_id = server->id,
            .request_vote = c->election.request,
        };
        consensus_post(c, &message);
    }
    c->raft.election_timer_start = c->now_ms;
    /* libraft now draws a new random election timeout. */
    raft_set_election_timeout(&c->raft, c->options.election_ms);
    return true;
}
