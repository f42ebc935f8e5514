/*
 * Passes events to libraft and applies its updates. This file also has the accessors of struct consensus,
 * and starts the first election after startup without waiting for the election timeout.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/raft/consensus_private.h"

bool consensus_begin(struct consensus *c, uint64_t now_ms)
{
    if (!c->started) {
        abort(); /* consensus_start() must be called first. */
    }
    c->now_ms = MAX(now_ms, c->now_ms);
    return !c->dead;
}

void consensus_die(struct consensus *c, int error, const char *what)
{
    if (!c->dead) {
        c->dead = true;
        c->ops->fatal(c->ud, error, what);
    }
}

bool consensus_is_leader(const struct consensus *c)
{
    return c->raft.state == RAFT_LEADER;
}

uint64_t consensus_leader(const struct consensus *c)
{
    if (c->raft.state == RAFT_LEADER) {
        return c->raft.id;
    }
    return c->raft.state == RAFT_FOLLOWER ? c->raft.follower_state.current_leader.id : 0;
}

uint64_t consensus_term(const struct consensus *c)
{
    return raft_current_term(&c->raft);
}

uint64_t consensus_commit(const struct consensus *c)
{
    return raft_commit_index(&c->raft);
}

uint64_t consensus_applied(const struct consensus *c)
{
    return c->applied;
}

uint64_t consensus_last_index(const struct consensus *c)
{
    return consensus_log_last(&c->log);
}

uint64_t consensus_disk_index(const struct consensus *c)
{
    return c->disk_index;
}

uint64_t consensus_writing_since_ms(const struct consensus *c)
{
    if (c->works == NULL || c->works == c->works_due) {
        return 0;
    }
    return MAX(c->works->since_ms, c->job_done_ms);
}

uint64_t consensus_snapshot_index(const struct consensus *c)
{
    return c->snapshot == NULL ? 0 : c->snapshot->snapshot.index;
}

uint64_t consensus_barrier(const struct consensus *c)
{
    return c->barrier;
}

uint64_t consensus_match(const struct consensus *c, uint64_t id)
{
    raft_index match = 0;

    if (raft_match_index(&c->raft, id, &match) != 0) {
        return 0;
    }
    return match;
}

void consensus_stats(const struct consensus *c, struct consensus_stats *ret)
{
    *ret = c->stats;
}

uint64_t consensus_term_of(const struct consensus *c, uint64_t index)
{
    const struct consensus_slot *slot = consensus_log_get(&c->log, index);

    if (slot != NULL) {
        return slot->term;
    }
    return c->snapshot != NULL && c->snapshot->snapshot.index == index ? c->snapshot->snapshot.term : 0;
}

/* consensus_step() passes an event to libraft and applies the whole update at once: entries go to the log in
 * memory, everything for the disk goes into one job, and messages are queued. Then consensus_pump() makes the
 * callbacks in this order: it hands out disk jobs, sends the messages that wait for no job, reports changes
 * of the role, the disk and the state, applies entries, and takes a snapshot. A callback may call into the
 * module again; the inner call only queues its work, and the outer consensus_pump() does it.
 *
 * On the leader, a submitted command becomes an entry, a disk job and messages. When consensus_persisted()
 * and a majority of the followers have acknowledged the entry, it is committed, the followers are notified,
 * and it is applied.
 *
 * A failed job or an error of libraft is fatal, because term, vote and log in memory are then ahead of the
 * disk. A lost message costs one heartbeat interval. A slow disk delays votes and the messages of a new term;
 * their queue is bounded, and further ones count as lost.
 *
 * Each entry carries the number of the job that writes it, and counts as stored only when that job is done.
 * libraft's own I/O layer compares terms instead, and so mistakes an older job for a newer one when an entry
 * was truncated and appended again. */

static_assert((int)RAFT_COMMAND == (int)CONSENSUS_COMMAND && (int)RAFT_BARRIER == (int)CONSENSUS_BARRIER &&
                  (int)RAFT_CHANGE == (int)CONSENSUS_CHANGE,
              "entry types are the library's");
static_assert(RAFT_VERSION_NUMBER == 2201, "memory ownership and the guards were read at this version");

static int add_entries_to_disk_job(struct consensus *c, struct consensus_work *work, uint64_t first,
                                   unsigned n)
{
    work->entries = calloc(n, sizeof *work->entries);
    work->blobs = calloc(n, sizeof *work->blobs);
    if (work->entries == NULL || work->blobs == NULL) {
        return -ENOMEM;
    }
    for (unsigned i = 0; i < n; i++) {
        const struct consensus_slot *slot = consensus_log_get(&c->log, first + i);
        work->blobs[i] = consensus_blob_ref(slot->blob);
        work->entries[i] = (struct consensus_entry){.index = first + i,
                                                    .term = slot->term,
                                                    .type = slot->type,
                                                    .data = slot->blob->data,
                                                    .len = slot->blob->len};
    }
    work->job.entries = work->entries;
    work->job.n_entries = n;
    return 0;
}

static int append_update_to_log(struct consensus *c, const struct raft_update *update, uint64_t job_number)
{
    for (unsigned i = 0; i < update->entries.n; i++) {
        const struct raft_entry *entry = &update->entries.batch[i];
        int err = consensus_log_append(&c->log, entry->term, (enum consensus_entry_type)entry->type,
                                       entry->buf.base, entry->buf.len, job_number);
        if (err) {
            return err;
        }
    }
    return 0;
}

/*
 * Appends the update's entries to the log in memory and to the disk job. Then frees libraft's buffer of
 * these entries, whether they came from the leader or were submitted on this server.
 */
static int store_new_entries(struct consensus *c, struct consensus_work *work, struct raft_update *update)
{
    uint64_t first = update->entries.index;
    bool truncates = first <= consensus_log_last(&c->log);

    if (truncates) {
        work->job.truncate_from = first;
        consensus_log_truncate(&c->log, first);
    }
    if (first != consensus_log_last(&c->log) + 1) {
        abort(); /* libraft's log and the one in c->log have diverged. */
    }
    int err = append_update_to_log(c, update, work->job.number);
    if (err == 0) {
        err = add_entries_to_disk_job(c, work, first, update->entries.n);
    }
    raft_free(update->entries.batch[0].batch);
    if (err) {
        return err;
    }
    if (truncates) {
        consensus_configuration_mend(c);
    }
    return 0;
}

/*
 * Returns whether the term or the vote differs from what was last queued for the disk. libraft's update
 * flags do not show that: it also reports an update when it grants the same vote again, which needs no
 * second sync.
 */
static bool vote_has_changed(const struct consensus *c)
{
    return raft_current_term(&c->raft) != c->queued_term || raft_voted_for(&c->raft) != c->queued_vote;
}

static int queue_disk_job(struct consensus *c, struct raft_update *update)
{
    struct consensus_work *work = consensus_work_new(c);

    if (work == NULL) {
        return -EIO;
    }
    if (vote_has_changed(c)) {
        work->job.set_vote = true;
        work->job.term = raft_current_term(&c->raft);
        work->job.vote = raft_voted_for(&c->raft);
        c->queued_term = work->job.term;
        c->queued_vote = work->job.vote;
        c->held_job = work->job.number;
    }
    if (update->flags & (RAFT_UPDATE_SNAPSHOT)) {
        consensus_install(c, work, update);
    }
    if (update->flags & (RAFT_UPDATE_ENTRIES) && store_new_entries(c, work, update) < 0) {
        consensus_die(c, -ENOMEM, "out of memory for entries");
    }
    return c->dead ? -EIO : 0;
}

static void handle_role_change(struct consensus *c, const struct raft_update *update)
{
    c->barrier = 0;
    c->barrier_due = false;
    memset(c->followers, 0, sizeof c->followers);
    /*
     * The numbers of read rounds continue across terms, so a reply from an earlier term never confirms a new
     * round.
     */
    c->read_confirmed = c->read_round;
    if (c->raft.state == RAFT_LEADER) {
        c->stats.elections++;
        /* libraft appends a barrier entry for a new leader only if some entries may be uncommitted. */
        c->barrier = update->flags & (RAFT_UPDATE_ENTRIES) ? update->entries.index : 0;
        c->barrier_due = c->barrier == 0;
    }
}

/*
 * Returns whether an outgoing message only repeats this follower's last acknowledgement, and need not be
 * sent. This is common, because the leader announces each new commit index at once, mostly to followers that
 * have just acknowledged the same entries. A heartbeat that does not advance the commit index always gets a
 * reply.
 */
static bool is_redundant_ack(const struct consensus *c, const struct raft_event *event,
                             const struct raft_update *update, const struct raft_message *message)
{
    if (event->type != RAFT_RECEIVE || event->receive.message->type != RAFT_APPEND_ENTRIES) {
        return false;
    }
    if (event->receive.message->append_entries.n_entries != 0 ||
        !(update->flags & (RAFT_UPDATE_COMMIT_INDEX))) {
        return false;
    }
    if (message->type != RAFT_APPEND_ENTRIES_RESULT) {
        return false;
    }
    const struct raft_append_entries_result *ack = &message->append_entries_result;
    return ack->rejected == 0 && c->answer.rejected == 0 && ack->term == c->answer.term &&
           ack->last_log_index == c->answer.last_log_index &&
           c->now_ms - c->answer_ms < c->options.heartbeat_ms / 2;
}

static void apply_raft_update(struct consensus *c, const struct raft_event *event, struct raft_update *update)
{
    bool writes =
        vote_has_changed(c) || (update->flags & ((RAFT_UPDATE_ENTRIES) | (RAFT_UPDATE_SNAPSHOT))) != 0;

    if (writes && queue_disk_job(c, update) < 0) {
        return;
    }
    if (update->flags & (RAFT_UPDATE_STATE)) {
        handle_role_change(c, update);
    }
    if (update->flags & (RAFT_UPDATE_MESSAGES)) {
        for (unsigned i = 0; i < update->messages.n; i++) {
            if (!is_redundant_ack(c, event, update, &update->messages.batch[i])) {
                consensus_post(c, &update->messages.batch[i]);
            }
        }
    }
    if (c->raft.state == RAFT_LEADER && update->flags & (RAFT_UPDATE_COMMIT_INDEX)) {
        c->commit_news = true;
    } else if (c->raft.state == RAFT_LEADER && event->type == RAFT_RECEIVE) {
        consensus_post_commit_to(c, event->receive.message->server_id);
    }
}

int consensus_step(struct consensus *c, struct raft_event *event)
{
    struct raft_update update = {0};

    event->time = c->now_ms;
    event->capacity = CAPACITY;
    int err = raft_step(&c->raft, event, &update);
    if (err == 0) {
        apply_raft_update(c, event, &update);
    }
    return err;
}

int consensus_step_or_die(struct consensus *c, struct raft_event *event, const char *what)
{
    int err = consensus_step(c, event);

    if (err != 0) {
        consensus_die(c, err == RAFT_NOMEM ? -ENOMEM : -ENOTRECOVERABLE, what);
    }
    return c->dead ? -EIO : 0;
}

int consensus_append(struct consensus *c, enum raft_entry_type type, const void *data, size_t len)
{
    struct raft_event event = {.type = RAFT_SUBMIT};
    struct raft_entry entry = {.type = type, .term = raft_current_term(&c->raft)};

    entry.batch = raft_malloc(raft_message_pad(len + 1));
    if (entry.batch == NULL) {
        return RAFT_NOMEM;
    }
    if (len > 0) {
        memcpy(entry.batch, data, len);
    }
    entry.buf = (struct raft_buffer){.base = entry.batch, .len = len};
    event.submit.entries = &entry;
    event.submit.n = 1;
    int err = consensus_step(c, &event);
    if (err != 0) {
        raft_free(entry.batch);
    }
    return err;
}

/*
 * The first election after a start. In Raft a server waits for a random time before it requests votes,
 * because there may be a leader that has not reached it yet. But pre-votes cannot disturb a leader, as its
 * followers reject them. So a server requests pre-votes as soon as it is connected to a majority of the
 * voters. The server with the lowest id does so at once. The others follow in the order of their ids, one
 * heartbeat interval apart, because one of them may have the only complete log.
 *
 * This phase ends when a leader's message arrives, when a new term begins, or after one election timeout.
 * From then on only libraft's timers start elections.
 */

static bool is_first_election_over(const struct consensus *c)
{
    return c->raft.state == RAFT_LEADER || consensus_leader(c) != 0 || c->heard_ms != 0 ||
           raft_current_term(&c->raft) != c->first.term;
}

static bool is_server_connected(const struct consensus *c, uint64_t id)
{
    for (unsigned i = 0; i < c->first.n_reached; i++) {
        if (c->first.reached[i] == id) {
            return true;
        }
    }
    return false;
}

void consensus_first_begin(struct consensus *c)
{
    c->first.term = raft_current_term(&c->raft);
    c->first.ask_ms = UINT64_MAX;
}

void consensus_first_disconnected(struct consensus *c, uint64_t id)
{
    for (unsigned i = 0; i < c->first.n_reached; i++) {
        if (c->first.reached[i] == id) {
            c->first.n_reached--;
            c->first.reached[i] = c->first.reached[c->first.n_reached];
            return;
        }
    }
}

void consensus_first_connected(struct consensus *c, uint64_t id)
{
    const struct raft_configuration *configuration = &c->raft.configuration;
    unsigned n_voters = 0;
    unsigned n_connected = 0; /* voters, including this server */
    unsigned n_lower_ids = 0; /* connected voters that request votes before this server */

    if (is_first_election_over(c) || is_server_connected(c, id) ||
        c->first.n_reached == CONSENSUS_SERVERS_MAX) {
        return;
    }
    c->first.reached[c->first.n_reached] = id;
    c->first.n_reached++;
    FOR_FIRST(server, configuration->servers, configuration->n) {
        if (server->role != RAFT_VOTER) {
            continue;
        }
        n_voters++;
        if (server->id != c->raft.id && !is_server_connected(c, server->id)) {
            continue;
        }
        n_connected++;
        if (server->id < c->raft.id) {
            n_lower_ids++;
        }
    }
    if (c->first.asked || raft_role(&c->raft) != RAFT_VOTER || n_connected <= n_voters / 2) {
        return;
    }
    if (c->first.ask_ms == UINT64_MAX) {
        c->first.since_ms = c->now_ms;
    }
    c->first.ask_ms = c->first.since_ms + (uint64_t)n_lower_ids * c->options.heartbeat_ms;
    c->first.again_ms = (uint64_t)n_connected * c->options.heartbeat_ms;
}

uint64_t consensus_first_due_ms(const struct consensus *c)
{
    return is_first_election_over(c) ? UINT64_MAX : c->first.ask_ms;
}

void consensus_first_ask(struct consensus *c)
{
    unsigned waited_ms = (unsigned)(c->now_ms - c->raft.election_timer_start);

    if (c->now_ms < consensus_first_due_ms(c)) {
        return;
    }
    /* Shortening the timeout to the time that has already passed makes libraft's election timer expire now.
     */
    if (c->raft.state == RAFT_FOLLOWER) {
        c->raft.follower_state.randomized_election_timeout = waited_ms;
    } else {
        c->raft.candidate_state.randomized_election_timeout = waited_ms;
    }
    c->first.asked = true;
    c->first.ask_ms =
        c->now_ms < c->first.since_ms + c->options.election_ms ? c->now_ms + c->first.again_ms : UINT64_MAX;
}
