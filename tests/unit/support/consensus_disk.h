#ifndef VIPD_TESTS_CONSENSUS_DISK_H
#define VIPD_TESTS_CONSENSUS_DISK_H

/* A single Raft server for tests, whose disk is simulated in memory. Disk jobs complete only when the test
 * says so, and the server can restart from what was written. Include it after <cmocka.h>. */

#include <stdlib.h>
#include <string.h>

#include "io/raft/consensus.h"
#include "wire/raft_message.h"

#define SELF_ID 1
#define FAULTY_ID 2
#define CORRECT_ID 3
#define ELECTION_MS 300
#define PAYLOAD_SIZE 8 /* size in bytes of a command, and of a snapshot's data */

struct record
{
    uint64_t term;
    enum consensus_entry_type type;
    size_t len;
    uint8_t data[256];
};

static struct
{
    struct consensus *consensus;
    uint64_t now, seed;
    bool joins; /* The server starts without a log, so it accepts any term and index. */
    uint64_t term, vote;
    uint64_t first; /* the index of records[0] */
    struct record records[8192];
    size_t n;
    struct consensus_snapshot snapshot; /* snapshot.index is 0 if there is no snapshot. */
    uint8_t configuration[256], data[PAYLOAD_SIZE];
    struct consensus_job *jobs[CONSENSUS_JOBS_MAX + 1];
    size_t n_jobs;
    uint64_t applied;
} server;

static const uint8_t VALID_PAYLOAD[PAYLOAD_SIZE] = "command";
static const uint8_t INVALID_PAYLOAD[PAYLOAD_SIZE] = "rubbish";

static void queue_disk_job(void *ud, struct consensus_job *job)
{
    (void)ud;
    assert_true(server.n_jobs <= CONSENSUS_JOBS_MAX);
    server.jobs[server.n_jobs] = job;
    server.n_jobs++;
}

static void write_snapshot_to_disk(const struct consensus_job *job)
{
    const struct consensus_snapshot *snapshot = job->snapshot;

    assert_true(snapshot->configuration_len <= sizeof server.configuration && snapshot->len == PAYLOAD_SIZE);
    memcpy(server.configuration, snapshot->configuration, snapshot->configuration_len);
    memcpy(server.data, snapshot->data, PAYLOAD_SIZE);
    server.snapshot = *snapshot;
    server.snapshot.configuration = server.configuration;
    server.snapshot.data = server.data;
}

static void write_job_to_disk(const struct consensus_job *job)
{
    if (job->set_vote) {
        server.term = job->term;
        server.vote = job->vote;
    }
    while (job->truncate_from != 0 && server.n > 0 && server.first + server.n > job->truncate_from) {
        server.n--;
    }
    for (size_t i = 0; i < job->n_entries; i++) {
        const struct consensus_entry *entry = &job->entries[i];
        if (server.n == 0) {
            server.first = entry->index;
        }
        assert_int_equal(entry->index, server.first + server.n);
        assert_true(server.n < sizeof server.records / sizeof *server.records &&
                    entry->len <= sizeof server.records->data);
        struct record *record = &server.records[server.n];
        server.n++;
        *record = (struct record){.term = entry->term, .type = entry->type, .len = entry->len};
        memcpy(record->data, entry->data, entry->len);
    }
    if (job->snapshot != NULL) {
        write_snapshot_to_disk(job);
    }
    while (job->compact_below != 0 && server.n > 0 && server.first < job->compact_below) {
        server.n--;
        memmove(server.records, server.records + 1, server.n * sizeof *server.records);
        server.first++;
    }
}

/* Completes the oldest `n` disk jobs, or all of them if there are fewer. */
static void complete_disk_jobs(size_t n)
{
    for (size_t i = 0; i < n && server.n_jobs > 0; i++) {
        struct consensus_job *job = server.jobs[0];
        server.n_jobs--;
        memmove(server.jobs, server.jobs + 1, server.n_jobs * sizeof *server.jobs);
        write_job_to_disk(job);
        assert_int_equal(consensus_persisted(server.consensus, job, 0, server.now), 0);
    }
}

static bool discard_sent_message(void *ud, uint64_t to, const void *frame, size_t len)
{
    (void)ud;
    (void)to;
    (void)frame;
    (void)len;
    return true;
}

static void record_applied_command(void *ud, uint64_t index, uint64_t term, const void *data, size_t len)
{
    (void)ud;
    (void)term;
    assert_true(len == PAYLOAD_SIZE && memcmp(data, VALID_PAYLOAD, PAYLOAD_SIZE) == 0);
    server.applied = index;
}

static void record_skipped_entry(void *ud, uint64_t index, uint64_t term)
{
    (void)ud;
    (void)term;
    server.applied = index;
}

static void record_applied_configuration(void *ud, uint64_t index, uint64_t term,
                                         const struct consensus_server *servers, unsigned n)
{
    (void)ud;
    (void)term;
    (void)servers;
    assert_true(n > 0);
    server.applied = index;
}

static int record_restored_snapshot(void *ud, uint64_t index, const void *data, size_t len)
{
    (void)ud;
    assert_true(len == PAYLOAD_SIZE && memcmp(data, VALID_PAYLOAD, PAYLOAD_SIZE) == 0);
    server.applied = index;
    return 0;
}

static int create_valid_snapshot(void *ud, void **ret_data, size_t *ret_len)
{
    (void)ud;
    *ret_data = malloc(PAYLOAD_SIZE);
    assert_non_null(*ret_data);
    memcpy(*ret_data, VALID_PAYLOAD, PAYLOAD_SIZE);
    *ret_len = PAYLOAD_SIZE;
    return 0;
}

static void ignore_role_change(void *ud, bool leader, uint64_t term, uint64_t leader_id)
{
    (void)ud;
    (void)leader;
    (void)term;
    (void)leader_id;
}

static void ignore_disk_progress(void *ud, uint64_t last_term, uint64_t last_index)
{
    (void)ud;
    (void)last_term;
    (void)last_index;
}

static bool accept_any_peer(void *ud, uint64_t id)
{
    (void)ud;
    (void)id;
    return true;
}

static bool is_payload_valid(void *ud, uint64_t index, const void *data, size_t len)
{
    (void)ud;
    (void)index;
    return len == PAYLOAD_SIZE && memcmp(data, VALID_PAYLOAD, PAYLOAD_SIZE) == 0;
}

static void fail_on_fatal_error(void *ud, int error, const char *what)
{
    (void)ud;
    fail_msg("seed %llu: the server ends: %s: %s", (unsigned long long)server.seed, what, strerror(-error));
}

static const struct consensus_ops OPS = {
    .persist = queue_disk_job,
    .send = discard_sent_message,
    .apply = record_applied_command,
    .skip = record_skipped_entry,
    .configured = record_applied_configuration,
    .restore = record_restored_snapshot,
    .snapshot = create_valid_snapshot,
    .role = ignore_role_change,
    .disk = ignore_disk_progress,
    .known = accept_any_peer,
    .sound_command = is_payload_valid,
    .sound_snapshot = is_payload_valid,
    .fatal = fail_on_fatal_error,
};

static void start_server(void)
{
    struct consensus_options options = {.id = SELF_ID,
                                        .address = "a",
                                        .seed = (unsigned)server.seed,
                                        .election_ms = ELECTION_MS,
                                        .heartbeat_ms = 50,
                                        .snapshot_entries = 16,
                                        .trailing_entries = 4};
    struct consensus_entry *entries = calloc(server.n + 1, sizeof *entries);
    struct consensus_state state = {
        .term = server.term, .vote = server.vote, .entries = entries, .n_entries = server.n};

    assert_non_null(entries);
    state.snapshot = server.snapshot.index != 0 ? &server.snapshot : NULL;
    for (size_t i = 0; i < server.n; i++) {
        const struct record *record = &server.records[i];
        entries[i] = (struct consensus_entry){.index = server.first + i,
                                              .term = record->term,
                                              .type = record->type,
                                              .data = record->data,
                                              .len = record->len};
    }
    assert_int_equal(consensus_new(&options, &OPS, NULL, &server.consensus), 0);
    assert_int_equal(consensus_start(server.consensus, &state, server.now), 0);
    free(entries);
}

/* Simulates a crash and a restart. Disk jobs that have not completed are lost. */
static void restart_server(void)
{
    consensus_free(server.consensus);
    server.n_jobs = 0;
    start_server();
}

static void write_bootstrap_entry(void)
{
    static const struct consensus_server SERVERS[] = {{SELF_ID, "a", CONSENSUS_VOTER},
                                                      {FAULTY_ID, "b", CONSENSUS_VOTER},
                                                      {CORRECT_ID, "c", CONSENSUS_VOTER}};
    void *data;
    size_t len;

    assert_int_equal(consensus_founding(SERVERS, 3, &data, &len), 0);
    server.term = server.first = server.n = 1;
    server.records[0] = (struct record){.term = 1, .type = CONSENSUS_CHANGE, .len = len};
    memcpy(server.records[0].data, data, len);
    free(data);
}

#endif
