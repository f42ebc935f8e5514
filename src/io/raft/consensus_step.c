
#include "io/raft/consensus_private.h"

/* ----------------------------------------------------------------
 * What the consensus knows, and how it ends; nothing here steps the library. */

bool consensus_begin(struct consensus *c, uint64_t now_ms)
{
    if (!c->started) {
        abort(); /* consensus_start() first */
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

    return raft_match_index(&c->raft, id, &match) == 0 ? match : 0;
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

/* ---------------------------------------------------------------- a step */

/* The way of an event. consensus_step() gives it to the library, whose update is taken over at once and in full:
 * entries into the log in memory, everything for the disk into one job, messages into letters. Then consensus_pump()
 * makes the callbacks, in this order: jobs are given out, letters that wait for no job are sent, changes of role, of
 * the disk and of the state are told, entries applied, a snapshot taken. A callback may call back in; the inner call
 * then only queues, and the outer pump goes on.
 *
 * Happy path of a command on the leader: submit -> entries in the log, job 7, letters with the entries -> persist(7),
 * send -> [disk] consensus_persisted(7) and [network] a follower's result -> commit, letters that tell it -> apply.
 *
 * Failure modes: a job that failed, or an error of the library, is fatal: term, vote and log in memory are ahead of the
 * disk then, and nothing may rest on them. A lost message costs a heartbeat. A slow disk holds back votes and
 * what rests on a new term; these letters are bounded and count as lost above that.
 *
 * What is written: entries carry the number of the job that writes them, and are said to be stored when that very
 * job is done. The library's own glue compares terms instead, and takes an older job for the newer one when an entry was
 * cut off and came back. */

_Static_assert((int)RAFT_COMMAND == (int)CONSENSUS_COMMAND && (int)RAFT_BARRIER == (int)CONSENSUS_BARRIER &&
                   (int)RAFT_CHANGE == (int)CONSENSUS_CHANGE,
               "entry types are the library's");
_Static_assert(RAFT_VERSION_NUMBER == 2201, "memory ownership and the guards were read at this version");

static int job_entries(struct consensus *c, struct consensus_work *work, uint64_t first, unsigned n)
{
    work->entries = calloc(n, sizeof *work->entries);
    work->blobs = calloc(n, sizeof *work->blobs);
    if (work->entries == NULL || work->blobs == NULL) {
        return -ENOMEM;
    }
    for (unsigned i = 0; i < n; i++) {
        const struct consensus_slot *slot = consensus_log_get(&c->log, first + i);
        work->blobs[i] = consensus_blob_ref(slot->blob);
        work->entries[i] = (struct consensus_entry){
            .index = first + i, .term = slot->term, .type = slot->type, .data = slot->blob->data, .len = slot->blob->len};
    }
    work->job.entries = work->entries;
    work->job.n_entries = n;
    return 0;
}

/* The batch is ours to free, whether we were handed it or had submitted it. */
static int take_entries(struct consensus *c, struct consensus_work *work, struct raft_update *update)
{
    uint64_t first = update->entries.index;
    bool cut = first <= consensus_log_last(&c->log);
    int r = 0;

    if (cut) {
        work->job.truncate_from = first;
        consensus_log_truncate(&c->log, first);
    }
    if (first != consensus_log_last(&c->log) + 1) {
        abort(); /* the library's log and ours have come apart */
    }
    for (unsigned i = 0; i < update->entries.n && r == 0; i++) {
        const struct raft_entry *entry = &update->entries.batch[i];
        r = consensus_log_append(&c->log, entry->term, (enum consensus_entry_type)entry->type, entry->buf.base,
                                 entry->buf.len, work->job.number);
    }
    r = r ? r : job_entries(c, work, first, update->entries.n);
    raft_free(update->entries.batch[0].batch);
    if (r == 0 && cut) {
        consensus_configuration_mend(c);
    }
    return r;
}

/* The library also reports an update when it grants the same vote again, which needs no second sync. */
static bool vote_has_changed(const struct consensus *c)
{
    return raft_current_term(&c->raft) != c->queued_term || raft_voted_for(&c->raft) != c->queued_vote;
}

static int take_writes(struct consensus *c, struct raft_update *update)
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
    if (update->flags & (RAFT_UPDATE_ENTRIES) && take_entries(c, work, update) < 0) {
        consensus_die(c, -ENOMEM, "no memory for entries");
    }
    return c->dead ? -EIO : 0;
}

static void take_state(struct consensus *c, const struct raft_update *update)
{
    c->barrier = 0;
    c->barrier_due = false;
    memset(c->followers, 0, sizeof c->followers);
    /* Rounds of reads go on over the leaderships of a run, so that an answer of an earlier one is never taken for one of this. */
    c->read_confirmed = c->read_round;
    c->read_barrier = 0;
    if (c->raft.state == RAFT_LEADER) {
        c->stats.elections++;
        /* The library writes a first entry of its own only when it does not know everything to be committed. */
        c->barrier = update->flags & (RAFT_UPDATE_ENTRIES) ? update->entries.index : 0;
        c->barrier_due = c->barrier == 0;
    }
}

/* A leader tells at once what is committed, mostly to servers that have acknowledged the same entries a moment before. Their answer would be
 * the same again. Heartbeats, which tell nothing new, are always answered. */
static bool was_answered(const struct consensus *c, const struct raft_event *event, const struct raft_update *update,
                         const struct raft_message *message)
{
    const struct raft_append_entries_result *answer = &message->append_entries_result;

    return event->type == RAFT_RECEIVE && event->receive.message->type == RAFT_APPEND_ENTRIES &&
           event->receive.message->append_entries.n_entries == 0 && (update->flags & (RAFT_UPDATE_COMMIT_INDEX)) != 0 &&
           message->type == RAFT_APPEND_ENTRIES_RESULT && answer->rejected == 0 && c->answer.rejected == 0 &&
           answer->term == c->answer.term && answer->last_log_index == c->answer.last_log_index &&
           c->now_ms - c->answer_ms < c->options.heartbeat_ms / 2;
}

static void take_update(struct consensus *c, const struct raft_event *event, struct raft_update *update)
{
    bool writes = vote_has_changed(c) || (update->flags & ((RAFT_UPDATE_ENTRIES) | (RAFT_UPDATE_SNAPSHOT))) != 0;

    if (writes && take_writes(c, update) < 0) {
        return;
    }
    if (update->flags & (RAFT_UPDATE_STATE)) {
        take_state(c, update);
    }
    if (update->flags & (RAFT_UPDATE_MESSAGES)) {
        for (unsigned i = 0; i < update->messages.n; i++) {
            if (!was_answered(c, event, update, &update->messages.batch[i])) {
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
    int rv = raft_step(&c->raft, event, &update);
    if (rv == 0) {
        take_update(c, event, &update);
    }
    return rv;
}

int consensus_step_or_die(struct consensus *c, struct raft_event *event, const char *what)
{
    int rv = consensus_step(c, event);

    if (rv != 0) {
        consensus_die(c, rv == RAFT_NOMEM ? -ENOMEM : -ENOTRECOVERABLE, what);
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
    int rv = consensus_step(c, &event);
    if (rv != 0) {
        raft_free(entry.batch);
    }
    return rv;
}

/* ----------------------------------------------------------------
 * The first election of a run. Raft has a server wait for a random time before it asks for votes, as there may be a leader that it has not heard
 * yet. Pre-votes disturb no leader, because whoever hears one refuses. So a server asks as soon as it has connections to a majority of the
 * voters: the one with the lowest id at once, each other one a heartbeat after the one before it, as its log may be the only one that is complete.
 *
 * This ends when a leader was heard, when a term has begun, or after an election timeout. From then on there are the library's timers alone. */

static bool is_over(const struct consensus *c)
{
    return c->raft.state == RAFT_LEADER || consensus_leader(c) != 0 || c->heard_ms != 0 || raft_current_term(&c->raft) != c->first.term;
}

static bool reaches(const struct consensus *c, uint64_t id)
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
            c->first.reached[i] = c->first.reached[--c->first.n_reached];
            return;
        }
    }
}

void consensus_first_connected(struct consensus *c, uint64_t id)
{
    const struct raft_configuration *configuration = &c->raft.configuration;
    unsigned voters = 0, reached = 0, before = 0;

    if (is_over(c) || reaches(c, id) || c->first.n_reached == CONSENSUS_SERVERS_MAX) {
        return;
    }
    c->first.reached[c->first.n_reached++] = id;
    FOR_FIRST(server, configuration->servers, configuration->n) {
        bool there = server->role == RAFT_VOTER && (server->id == c->raft.id || reaches(c, server->id));
        voters += server->role == RAFT_VOTER;
        reached += there;
        before += there && server->id < c->raft.id;
    }
    if (!c->first.asked && raft_role(&c->raft) == RAFT_VOTER && reached > voters / 2) {
        c->first.since_ms = c->first.ask_ms == UINT64_MAX ? c->now_ms : c->first.since_ms;
        c->first.ask_ms = c->first.since_ms + (uint64_t)before * c->options.heartbeat_ms;
        c->first.again_ms = (uint64_t)reached * c->options.heartbeat_ms;
    }
}

uint64_t consensus_first_due_ms(const struct consensus *c)
{
    return is_over(c) ? UINT64_MAX : c->first.ask_ms;
}

void consensus_first_ask(struct consensus *c)
{
    unsigned waited = (unsigned)(c->now_ms - c->raft.election_timer_start);

    if (c->now_ms < consensus_first_due_ms(c)) {
        return;
    }
    if (c->raft.state == RAFT_FOLLOWER) {
        c->raft.follower_state.randomized_election_timeout = waited;
    } else {
        c->raft.candidate_state.randomized_election_timeout = waited;
    }
    c->first.asked = true;
    c->first.ask_ms = c->now_ms < c->first.since_ms + c->options.election_ms ? c->now_ms + c->first.again_ms : UINT64_MAX;
}
