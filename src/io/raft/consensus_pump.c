/* What follows from steps of the library: the disk has written something, and callbacks are due. consensus_step.c tells the whole way. */

#include <errno.h>
#include <stdlib.h>

#include "io/raft/consensus_private.h"

/* ------------------------------------------------------------------ what was written */

static void note_disk(struct consensus *c, const struct consensus_job *job)
{
    if (job->truncate_from != 0 && job->truncate_from <= c->disk_index) {
        uint64_t left = job->truncate_from - 1;
        if (!c->low_news || left < c->low_index) {
            c->low_index = left;
            c->low_term = consensus_term_of(c, left);
        }
        c->low_news = true;
    }
    const struct consensus_entry *last = &job->entries[job->n_entries - 1];
    c->disk_index = last->index;
    c->disk_term = last->term;
    c->disk_news = true;
}

/* Tells the library of the entries that are written for good: those of the log whose own job is done. */
static void entries_written(struct consensus *c)
{
    uint64_t stored = c->raft.last_stored;

    if (c->raft.snapshot.installing) {
        return;
    }
    for (;;) {
        const struct consensus_slot *slot = consensus_log_get(&c->log, stored + 1);
        if (slot == NULL || slot->job > c->job_done) {
            break;
        }
        stored++;
    }
    if (stored > c->raft.last_stored) {
        struct raft_event event = {.type = RAFT_PERSISTED_ENTRIES};
        event.persisted_entries.index = stored;
        (void)!consensus_step_or_die(c, &event, "processing written log entries");
    }
}

int consensus_persisted(struct consensus *c, struct consensus_job *job, int status, uint64_t now_ms)
{
    struct consensus_work *work = c->works;

    if (c->dead) {
        return -EIO;
    }
    if (work == NULL || &work->job != job || work == c->works_due) {
        abort(); /* not the oldest, or never given out */
    }
    c->now_ms = MAX(now_ms, c->now_ms);
    if (status < 0) {
        consensus_die(c, status, "a write failed");
        return -EIO;
    }
    c->works = work->next;
    c->job_done = job->number;
    c->job_done_ms = c->now_ms;
    if (job->number == c->held_job) {
        consensus_election_vote_written(c);
    }
    if (work->image != NULL && work->install) {
        consensus_installed(c, work);
    } else if (work->image != NULL) {
        consensus_taken(c, work);
    }
    if (job->n_entries > 0) {
        note_disk(c, job);
        entries_written(c);
    }
    consensus_work_free(work);
    return consensus_pump(c);
}

/* ------------------------------------------------------------------ callbacks */

static bool give_out_jobs(struct consensus *c)
{
    struct consensus_work *work = c->works_due;

    if (work == NULL || c->dead) {
        return false;
    }
    c->works_due = work->next;
    work->since_ms = c->now_ms;
    c->ops->persist(c->ud, &work->job);
    return true;
}

static bool tell_role(struct consensus *c)
{
    bool leader = consensus_is_leader(c);
    uint64_t term = consensus_term(c);
    uint64_t leader_id = consensus_leader(c);

    if (c->said_role && leader == c->said_leader && term == c->said_term && leader_id == c->said_leader_id) {
        return false;
    }
    c->said_role = true;
    c->said_leader = leader;
    c->said_term = term;
    c->said_leader_id = leader_id;
    c->ops->role(c->ud, leader, term, leader_id);
    return true;
}

static bool tell_disk(struct consensus *c)
{
    if (c->low_news) {
        c->low_news = false;
        c->ops->disk(c->ud, c->low_term, c->low_index);
        return true;
    }
    if (c->disk_news) {
        c->disk_news = false;
        c->ops->disk(c->ud, c->disk_term, c->disk_index);
        return true;
    }
    return false;
}

static bool restore_if_due(struct consensus *c)
{
    if (!c->restore_due) {
        return false;
    }
    const struct consensus_snapshot *snapshot = &c->snapshot->snapshot;
    c->restore_due = false;
    c->applied = snapshot->index;
    int r = c->ops->restore(c->ud, snapshot->index, snapshot->data, snapshot->len);
    if (r < 0) {
        consensus_die(c, r, "a snapshot could not be restored");
    }
    return true;
}

/* The entry of a configuration is committed and on disk. */
static int configuration_applied(struct consensus *c, uint64_t index, const void *data, size_t len)
{
    struct raft_event event = {.type = RAFT_CONFIGURATION};
    struct raft_configuration configuration;

    int r = consensus_decode(data, len, &event.configuration.conf);
    if (r < 0) {
        return r;
    }
    event.configuration.index = index;
    r = consensus_step_or_die(c, &event, "applying a Raft configuration");
    if (r < 0) {
        return r;
    }
    if (c->raft.configuration_committed_index < index) {
        r = consensus_decode(data, len, &configuration);
        if (r < 0) {
            return r;
        }
        raft_configuration_close(&c->raft.configuration_committed);
        c->raft.configuration_committed = configuration;
        c->raft.configuration_committed_index = index;
    }
    return consensus_configuration_set(c, index, data, len);
}

static void apply_configuration(struct consensus *c, uint64_t index, uint64_t term, const struct consensus_blob *blob)
{
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];
    struct raft_configuration configuration;

    if (configuration_applied(c, index, blob->data, blob->len) < 0 ||
        consensus_decode(blob->data, blob->len, &configuration) < 0) {
        consensus_die(c, -EBADMSG, "a configuration could not be applied");
        return;
    }
    unsigned n = consensus_servers_of(&configuration, servers, CONSENSUS_SERVERS_MAX);
    if (n > CONSENSUS_SERVERS_MAX) {
        consensus_die(c, -EBADMSG, "a configuration has too many servers");
    } else {
        c->ops->configured(c->ud, index, term, servers, n);
    }
    raft_configuration_close(&configuration);
}

/* Passes a committed entry to the callback for its type. An entry of an unknown type is skipped like a barrier. */
static void dispatch_entry(struct consensus *c, enum consensus_entry_type type, uint64_t index, uint64_t term,
                           const struct consensus_blob *blob)
{
    switch (type) {
    case CONSENSUS_CHANGE:
        apply_configuration(c, index, term, blob);
        return;
    case CONSENSUS_COMMAND:
        c->ops->apply(c->ud, index, term, blob->data, blob->len);
        return;
    case CONSENSUS_BARRIER:
        break;
    }
    c->ops->skip(c->ud, index, term);
}

static bool apply_one(struct consensus *c)
{
    uint64_t index = c->applied + 1;

    if (c->raft.snapshot.installing || index > raft_commit_index(&c->raft) ||
        (RULE(V2_DISK) && index > c->raft.last_stored)) {
        return false;
    }
    const struct consensus_slot *slot = consensus_log_get(&c->log, index);
    if (slot == NULL) {
        abort(); /* committed, stored, not in a snapshot: and not there */
    }
    /* The log may change under a callback that calls back in. */
    struct consensus_blob *blob = consensus_blob_ref(slot->blob);
    uint64_t term = slot->term;
    enum consensus_entry_type type = slot->type;

    c->applied = index;
    dispatch_entry(c, type, index, term, blob);
    consensus_blob_unref(blob);
    return true;
}

static bool barrier_if_due(struct consensus *c)
{
    if (!c->barrier_due) {
        return false;
    }
    uint64_t zero = 0;
    c->barrier_due = false;
    if (consensus_append(c, RAFT_BARRIER, &zero, sizeof zero) != 0) {
        consensus_die(c, -ENOMEM, "appending the leader's first log entry");
        return true;
    }
    c->barrier = consensus_log_last(&c->log);
    return true;
}

void consensus_tell(struct consensus *c)
{
    if (consensus_post_commit(c)) {
        while (!c->dead && consensus_deliver(c)) {
        }
    }
}

int consensus_pump(struct consensus *c)
{
    static bool (*const duties[])(struct consensus *) = {
        consensus_election_count_vote, consensus_takeover_elect, barrier_if_due, give_out_jobs, consensus_deliver, tell_role, tell_disk,
        restore_if_due, apply_one, consensus_post_commit, consensus_tell_read, consensus_take_if_due,
    };

    if (c->pumping) {
        return c->dead ? -EIO : 0;
    }
    c->pumping = true;
    /* After each duty that had something to do, begin again: what comes first may have got something new. */
    for (size_t i = 0; i < countof(duties) && !c->dead;) {
        if (duties[i](c)) {
            i = 0;
        } else {
            i++;
        }
    }
    c->pumping = false;
    return c->dead ? -EIO : 0;
}
