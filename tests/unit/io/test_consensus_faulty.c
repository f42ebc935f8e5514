/* Tests Raft against a faulty member, which sends well-formed messages with arbitrary content, and votes and
 * leads at random. The server under test must not die, must be able to restart from what it writes, and must
 * catch up with a correct leader afterwards.
 *
 * `test_consensus_faulty SCHEDULES SEED` runs SCHEDULES random schedules, starting with that seed. */

#include "io/raft/consensus.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "consensus_disk.h"
#include "wire/raft_message.h"
#include "wire/read_round.h"

#define MESSAGES_PER_SCHEDULE 400
#define ENTRIES_MAX 4

static uint64_t random_state;

static uint64_t draw_random_below(uint64_t n)
{
    random_state ^= random_state << 13;
    random_state ^= random_state >> 7;
    random_state ^= random_state << 17;
    return (random_state >> 11) % n;
}

static int receive_message(uint64_t from, const struct raft_message *message,
                           const struct raft_buffer *configuration)
{
    static uint8_t frame[4096];
    size_t len = raft_message_size(message, configuration);

    assert_in_range(len, 1, sizeof frame);
    raft_message_encode(message, configuration, frame);
    return consensus_receive(server.consensus, from, frame, len, server.now);
}

/* the highest term or index that a message may contain */
#define TERM_OR_INDEX_MAX (((uint64_t)1 << 62) - 1)

static uint64_t pick_random_term(void)
{
    uint64_t term = consensus_term(server.consensus);

    /* A joining server would accept any term, so the test sends it no term that is far ahead. */
    uint64_t choice;
    if (server.joins) {
        choice = 2 + draw_random_below(14);
    } else {
        choice = draw_random_below(16);
    }
    switch (choice) {
    case 0:
        return TERM_OR_INDEX_MAX;
    case 1:
        return term + draw_random_below((uint64_t)1 << 40);
    case 2:
        return term > 1 ? term - 1 : 1;
    case 3:
    case 4:
        return term + 1;
    default:
        return term > 0 ? term : 1;
    }
}

static uint64_t pick_random_index(void)
{
    uint64_t last = consensus_last_index(server.consensus);

    /* A joining server would accept any index, so the test does not send it the highest one. */
    uint64_t choice;
    if (server.joins) {
        choice = 1 + draw_random_below(15);
    } else {
        choice = draw_random_below(16);
    }
    switch (choice) {
    case 0:
        return TERM_OR_INDEX_MAX;
    case 1:
        return draw_random_below(last + 64);
    default:
        if (last > 4) {
            return last - 4 + draw_random_below(8);
        }
        return draw_random_below(last + 4);
    }
}

/* Encodes a random configuration by hand, because consensus_founding() rejects one without a voter. Returns
 * its length. */
static size_t encode_random_configuration(uint8_t ret[64])
{
    uint8_t *at = ret;
    uint64_t n = 1 + draw_random_below(4);
    uint64_t first = draw_random_below(4);

    *at++ = 1;
    for (int i = 0; i < 8; i++) {
        *at++ = (uint8_t)(n >> 8 * i);
    }
    for (uint64_t i = 0; i < n; i++) {
        uint64_t id = 1 + (first + i) % 4;
        for (int k = 0; k < 8; k++) {
            *at++ = (uint8_t)(id >> 8 * k);
        }
        *at++ = (uint8_t)('a' + id - 1);
        *at++ = 0;
        *at++ = (uint8_t)draw_random_below(3);
    }
    while ((at - ret) % 8 != 0) {
        *at++ = 0;
    }
    return (size_t)(at - ret);
}

static void fill_random_entries(struct raft_message *message, struct raft_entry entries[ENTRIES_MAX],
                                uint8_t configuration[64])
{
    struct raft_append_entries *append = &message->append_entries;

    append->prev_log_index = pick_random_index();
    append->prev_log_term = 0;
    if (append->prev_log_index != 0) {
        append->prev_log_term = 1 + draw_random_below(append->term);
    }
    /* Most messages match the server's log, so that it accepts their entries. */
    if (append->term < 1000 && append->prev_log_index != 0 && draw_random_below(4) != 0) {
        for (size_t i = 0; i < server.n; i++) {
            if (server.first + i == append->prev_log_index) {
                append->prev_log_term = server.records[i].term;
            }
        }
        append->term = MAX(append->term, append->prev_log_term);
    }
    append->leader_commit = pick_random_index();
    append->n_entries = (unsigned)draw_random_below(ENTRIES_MAX + 1);
    append->entries = entries;
    for (unsigned i = 0; i < append->n_entries; i++) {
        const uint8_t *payload = draw_random_below(8) == 0 ? INVALID_PAYLOAD : VALID_PAYLOAD;
        entries[i] = (struct raft_entry){.term = append->term,
                                         .type = draw_random_below(4) == 0 ? RAFT_BARRIER : RAFT_COMMAND};
        entries[i].buf = (struct raft_buffer){.base = (void *)(uintptr_t)payload, .len = PAYLOAD_SIZE};
        if (i == 0 && draw_random_below(6) == 0) {
            entries[i].type = RAFT_CHANGE;
            entries[i].buf = (struct raft_buffer){.base = configuration,
                                                  .len = encode_random_configuration(configuration)};
        }
    }
}

static void fill_random_snapshot(struct raft_message *message, struct raft_buffer *ret_configuration,
                                 uint8_t configuration[64])
{
    struct raft_install_snapshot *install = &message->install_snapshot;

    install->last_index = 1 + pick_random_index() / 2 * 2 % TERM_OR_INDEX_MAX;
    install->last_term = 1 + draw_random_below(install->term);
    install->conf_index = 1 + draw_random_below(install->last_index);
    install->data = (struct raft_buffer){
        .base = (void *)(uintptr_t)(draw_random_below(2) == 0 ? INVALID_PAYLOAD : VALID_PAYLOAD),
        .len = PAYLOAD_SIZE};
    *ret_configuration =
        (struct raft_buffer){.base = configuration, .len = encode_random_configuration(configuration)};
}

static void receive_random_message(void)
{
    static const int TYPES[] = {RAFT_APPEND_ENTRIES,        RAFT_APPEND_ENTRIES,  RAFT_APPEND_ENTRIES,
                                RAFT_APPEND_ENTRIES_RESULT, RAFT_REQUEST_VOTE,    RAFT_REQUEST_VOTE_RESULT,
                                RAFT_TIMEOUT_NOW,           RAFT_INSTALL_SNAPSHOT};
    struct raft_message message = {
        .type = (enum raft_message_type)TYPES[draw_random_below(sizeof TYPES / sizeof *TYPES)]};
    struct raft_entry entries[ENTRIES_MAX];
    struct raft_buffer configuration = {0};
    uint8_t bytes[64];
    uint64_t term = pick_random_term();

    switch (message.type) {
    case RAFT_APPEND_ENTRIES:
        message.append_entries.term = term;
        fill_random_entries(&message, entries, bytes);
        break;
    case RAFT_INSTALL_SNAPSHOT:
        message.install_snapshot.term = term;
        fill_random_snapshot(&message, &configuration, bytes);
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        message.append_entries_result = (struct raft_append_entries_result){
            .term = term,
            .rejected = draw_random_below(2) == 0 ? 0 : pick_random_index(),
            .last_log_index = pick_random_index(),
            .features = 1,
            .capacity = 1000};
        break;
    case RAFT_REQUEST_VOTE:
        message.request_vote = (struct raft_request_vote){.term = term,
                                                          .candidate_id = FAULTY_ID,
                                                          .last_log_index = pick_random_index(),
                                                          .last_log_term = 1 + draw_random_below(term),
                                                          .disrupt_leader = draw_random_below(2) == 0,
                                                          .pre_vote = draw_random_below(2) == 0};
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        message.request_vote_result = (struct raft_request_vote_result){
            .term = term, .vote_granted = draw_random_below(4) != 0, .pre_vote = draw_random_below(2) == 0};
        break;
    case RAFT_TIMEOUT_NOW:
        message.timeout_now = (struct raft_timeout_now){.term = term,
                                                        .last_log_index = pick_random_index(),
                                                        .last_log_term = 1 + draw_random_below(term)};
        break;
    }
    int err = receive_message(FAULTY_ID, &message, &configuration);
    assert_true(err == 0 || err == -EBADMSG); /* On -EBADMSG the daemon would close the connection. */
}

static void receive_random_read_round(void)
{
    struct read_round round = {.answer = draw_random_below(2) == 0,
                               .term = pick_random_term(),
                               .round = 1 + draw_random_below(TERM_OR_INDEX_MAX)};
    uint8_t frame[READ_ROUND_SIZE];

    read_round_encode(&round, frame);
    assert_int_equal(consensus_receive(server.consensus, FAULTY_ID, frame, sizeof frame, server.now), 0);
}

/* Asserts that the configuration has a voter, unless the server has not received any configuration yet. */
static void assert_configuration_has_voter(void)
{
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];
    unsigned voters = 0;
    unsigned n = consensus_servers(server.consensus, servers, CONSENSUS_SERVERS_MAX);

    for (unsigned i = 0; i < n; i++) {
        if (servers[i].role == CONSENSUS_VOTER) {
            voters++;
        }
    }
    assert_true(voters > 0 || n == 0);
}

/* A correct leader with a newer term and a longer log sends a snapshot and an entry. The server must apply
 * both. */
static void assert_server_follows_correct_leader(void)
{
    static const struct consensus_server SERVERS[] = {{SELF_ID, "a", CONSENSUS_VOTER},
                                                      {CORRECT_ID, "c", CONSENSUS_VOTER}};
    uint64_t term = consensus_term(server.consensus) + 1;
    uint64_t last = consensus_last_index(server.consensus) + 10;
    struct raft_message message = {.type = RAFT_INSTALL_SNAPSHOT};
    struct raft_buffer configuration;

    assert_int_equal(consensus_founding(SERVERS, 2, &configuration.base, &configuration.len), 0);
    complete_disk_jobs(SIZE_MAX);
    message.install_snapshot = (struct raft_install_snapshot){
        .term = term, .last_index = last, .last_term = term, .conf_index = last};
    message.install_snapshot.data =
        (struct raft_buffer){.base = (void *)(uintptr_t)VALID_PAYLOAD, .len = PAYLOAD_SIZE};
    int err = receive_message(CORRECT_ID, &message, &configuration);
    free(configuration.base);
    assert_int_equal(err, 0);
    complete_disk_jobs(SIZE_MAX);
    assert_int_equal(server.applied, last);
    struct raft_entry entry = {.term = term,
                               .type = RAFT_COMMAND,
                               .buf = {.base = (void *)(uintptr_t)VALID_PAYLOAD, .len = PAYLOAD_SIZE}};
    message = (struct raft_message){.type = RAFT_APPEND_ENTRIES};
    message.append_entries = (struct raft_append_entries){.term = term,
                                                          .prev_log_index = last,
                                                          .prev_log_term = term,
                                                          .leader_commit = last + 1,
                                                          .entries = &entry,
                                                          .n_entries = 1};
    assert_int_equal(receive_message(CORRECT_ID, &message, NULL), 0);
    complete_disk_jobs(SIZE_MAX);
    assert_int_equal(server.applied, last + 1);
    assert_int_equal(consensus_leader(server.consensus), CORRECT_ID);
}

static unsigned schedules = 600;
static uint64_t first_seed = 1;

static void test_server_survives_arbitrary_messages_and_recovers(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed < first_seed + schedules; seed++) {
        memset(&server, 0, sizeof server);
        server.now = 1000;
        server.seed = seed; /* This shows the failing seed in a debugger. */
        server.joins = seed % 4 == 0;
        if (!server.joins) {
            write_bootstrap_entry();
        }
        start_server();
        random_state = seed * 0x9e3779b97f4a7c15u | 1;
        for (int i = 0; i < MESSAGES_PER_SCHEDULE; i++) {
            if (draw_random_below(8) == 0) {
                receive_random_read_round();
            } else {
                receive_random_message();
            }
            assert_configuration_has_voter();
            complete_disk_jobs(draw_random_below(4));
            server.now += draw_random_below(40);
            assert_int_equal(consensus_tick(server.consensus, server.now), 0);
            if (draw_random_below(100) == 0) {
                restart_server();
            }
        }
        assert_server_follows_correct_leader();
        consensus_free(server.consensus);
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_server_survives_arbitrary_messages_and_recovers),
    };

    if (argc == 3) {
        schedules = (unsigned)strtoul(argv[1], NULL, 10);
        first_seed = strtoull(argv[2], NULL, 10);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
