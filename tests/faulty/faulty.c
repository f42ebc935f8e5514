/* Turns vipd into a faulty member for tests. While the file named by VIPD_FAULTY exists, the daemon sends
 * well-formed but false messages, and appends one byte to that file for each. The linker wraps peers_send(),
 * heartbeat_encode() and answer_encode() of the real daemon with the functions here.
 *
 * The daemon forges no command that an administrator could issue. So no member may apply anything that it
 * tries to put into the log (docs/reference/threat-model.md). */

#include <fcntl.h>
#include <raft.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "io/peers/peers.h"
#include "wire/heartbeat.h"
#include "wire/raft_message.h"
#include "wire/read_round.h"
#include "wire/report.h"

int __real_peers_send(struct peers *peers, uint64_t id, enum channel channel, const void *data, size_t len);
int __wrap_peers_send(struct peers *peers, uint64_t id, enum channel channel, const void *data, size_t len);
size_t __real_heartbeat_encode(const struct heartbeat *heartbeat, uint32_t format, uint64_t cluster,
                               uint8_t ret[DATAGRAM_MAX]);
size_t __wrap_heartbeat_encode(const struct heartbeat *heartbeat, uint32_t format, uint64_t cluster,
                               uint8_t ret[DATAGRAM_MAX]);
size_t __real_answer_encode(const struct answer *answer, uint32_t format, uint64_t cluster,
                            uint8_t ret[DATAGRAM_MAX]);
size_t __wrap_answer_encode(const struct answer *answer, uint32_t format, uint64_t cluster,
                            uint8_t ret[DATAGRAM_MAX]);

static unsigned draw_random_below(unsigned n)
{
    return (unsigned)random() % n;
}

/* Returns whether to falsify the current message, on average once in `one_in` calls, and records that in the
 * file. */
static bool should_falsify_message(unsigned one_in)
{
    const char *path = getenv("VIPD_FAULTY");

    if (path == NULL || draw_random_below(one_in) > 0) {
        return false;
    }
    int fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    bool recorded = write(fd, "x", 1) == 1;
    close(fd);
    return recorded;
}

static uint64_t read_little_endian_u64(const uint8_t *bytes)
{
    uint64_t number = 0;

    for (int i = 0; i < 8; i++) {
        number |= (uint64_t)bytes[i] << 8 * i;
    }
    return number;
}

static void send_raft_message(struct peers *peers, uint64_t to, const struct raft_message *message,
                              const struct raft_buffer *configuration)
{
    static uint8_t frame[4096];
    size_t len = raft_message_size(message, configuration);

    if (len > 0 && len <= sizeof frame) {
        raft_message_encode(message, configuration, frame);
        (void)!__real_peers_send(peers, to, CHANNEL_RAFT, frame, len);
    }
}

/* Two encoded Raft configurations whose only server has the id 7: as a voter, and as a non-voter. */
static const uint8_t CONFIG_WITH_VOTER[24] = {1, 1, 0, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 'x', 0, 1};
static const uint8_t CONFIG_WITHOUT_VOTER[24] = {1, 1, 0, 0, 0, 0, 0, 0,   0, 7,
                                                 0, 0, 0, 0, 0, 0, 0, 'x', 0, 0};

/* Poses as the leader of the next term, and sends an invalid entry, snapshot or configuration. */
static void send_false_leader_message(struct peers *peers, uint64_t to, uint64_t term, uint64_t last)
{
    struct raft_buffer configuration = {
        .base = (void *)(uintptr_t)(draw_random_below(2) == 0 ? CONFIG_WITH_VOTER : CONFIG_WITHOUT_VOTER),
        .len = sizeof CONFIG_WITH_VOTER};
    struct raft_buffer rubbish = {.base = (void *)(uintptr_t) "rubbish", .len = 7};
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES};
    struct raft_entry entry = {.term = term + 1, .type = RAFT_COMMAND, .buf = rubbish};

    if (draw_random_below(2) == 0) {
        message.type = RAFT_INSTALL_SNAPSHOT;
        message.install_snapshot =
            (struct raft_install_snapshot){.term = term + 1, .last_term = term + 1, .data = rubbish};
        message.install_snapshot.last_index = last + (draw_random_below(2) == 0 ? 10 : (uint64_t)1 << 60);
        message.install_snapshot.conf_index = last;
    } else {
        message.append_entries = (struct raft_append_entries){
            .term = term + 1, .prev_log_index = last, .prev_log_term = term, .leader_commit = last + 1};
        message.append_entries.entries = &entry;
        /* Some messages have no entries. Those are valid, so the receiver accepts this node as its leader. */
        message.append_entries.n_entries = draw_random_below(4) > 0;
        if (draw_random_below(3) == 0) {
            entry.type = RAFT_CHANGE;
            entry.buf = (struct raft_buffer){.base = (void *)(uintptr_t)CONFIG_WITHOUT_VOTER,
                                             .len = sizeof CONFIG_WITHOUT_VOTER};
        }
    }
    send_raft_message(peers, to, &message, &configuration);
}

static void send_false_raft_message(struct peers *peers, uint64_t to, uint64_t self, uint64_t term,
                                    uint64_t last)
{
    struct read_round round = {
        .answer = draw_random_below(2) == 0, .term = term, .round = 1 + draw_random_below(1u << 30)};
    struct raft_message message = {.type = RAFT_REQUEST_VOTE};
    uint8_t bytes[READ_ROUND_SIZE];

    switch (draw_random_below(4)) {
    case 0:
        message.request_vote = (struct raft_request_vote){
            .term = ((uint64_t)1 << 62) - 1, .candidate_id = self, .disrupt_leader = true};
        message.request_vote.last_log_index = last + 1000;
        message.request_vote.last_log_term = term;
        send_raft_message(peers, to, &message, NULL);
        return;
    case 1:
        message.type = RAFT_APPEND_ENTRIES_RESULT;
        message.append_entries_result = (struct raft_append_entries_result){
            .term = term, .last_log_index = last + 1000, .rejected = draw_random_below(2) * last};
        send_raft_message(peers, to, &message, NULL);
        return;
    case 2:
        read_round_encode(&round, bytes);
        (void)!__real_peers_send(peers, to, CHANNEL_RAFT, bytes, sizeof bytes);
        return;
    default:
        send_false_leader_message(peers, to, term, last);
    }
}

static size_t falsify_health_report(const void *data, size_t len, uint8_t *ret, size_t size)
{
    static struct report report;
    size_t n = 0;

    if (report_decode(data, len, &report) != 0) {
        return 0;
    }
    report.witness = draw_random_below(2) == 0;
    report.links[0].up = draw_random_below(2) == 0;
    report.identity += draw_random_below(2);
    for (report.n_conflicts = 0; report.n_conflicts < CONFLICTS_MAX; report.n_conflicts++) {
        report.conflicts[report.n_conflicts] =
            (struct conflict_item){.vip = (uint16_t)draw_random_below(VIPS_MAX),
                                   .moved = draw_random_below(1000),
                                   .obstacles.conflict.kind = CONFLICT_NONE};
    }
    if (report_encode(&report, FORMAT_FIRST_PEER, ret, size, &n) != 0) {
        return 0;
    }
    return n;
}

int __wrap_peers_send(struct peers *peers, uint64_t id, enum channel channel, const void *data, size_t len)
{
    static uint8_t report[64 << 10];
    static uint64_t self, term, last;
    const uint8_t *frame = data;

    /* The real Raft messages reveal this node's term, id and last index. */
    if (channel == CHANNEL_RAFT && len >= 32 && frame[0] == 1) {
        term = read_little_endian_u64(frame + 8);
        if (frame[1] == RAFT_REQUEST_VOTE) {
            self = read_little_endian_u64(frame + 16);
        }
        if (frame[1] == RAFT_APPEND_ENTRIES_RESULT) {
            last = read_little_endian_u64(frame + 24);
        }
    }
    if (channel == CHANNEL_RAFT && term > 0 && last > 0 && should_falsify_message(3)) {
        send_false_raft_message(peers, id, self, term, last);
    } else if (channel == CHANNEL_REPORT && should_falsify_message(1)) {
        size_t n = falsify_health_report(data, len, report, sizeof report);
        return __real_peers_send(peers, id, channel, n > 0 ? report : data, n > 0 ? n : len);
    }
    return __real_peers_send(peers, id, channel, data, len);
}

static void falsify_heartbeat(struct heartbeat *beat)
{
    if (draw_random_below(2) == 0) {
        beat->applied = UINT64_MAX;
    }
    beat->released = UINT64_MAX;
    beat->held = draw_random_below(2) == 0 ? 0 : UINT64_MAX;
    beat->lease_ms = draw_random_below(1u << 20);
    beat->leader = draw_random_below(4);
    beat->missing = (uint64_t)random();
    beat->last_index += draw_random_below(1000);
    beat->writing_ms = draw_random_below(100000);
}

static void falsify_heartbeat_ack(struct answer *answer)
{
    answer->acked = draw_random_below(2) == 0;
    answer->applied = UINT64_MAX;
    for (uint64_t id = 1; id <= 3; id++) {
        answer->promises[id - 1] = (struct promise_report){.node = id, .fence = draw_random_below(1000)};
        answer->released[id - 1] = (struct released_report){.node = id, .released = UINT64_MAX};
    }
    answer->n_promises = answer->n_released = 3;
}

size_t __wrap_heartbeat_encode(const struct heartbeat *heartbeat, uint32_t format, uint64_t cluster,
                               uint8_t ret[DATAGRAM_MAX])
{
    struct heartbeat beat = *heartbeat;

    if (should_falsify_message(2)) {
        falsify_heartbeat(&beat);
    }
    return __real_heartbeat_encode(&beat, format, cluster, ret);
}

size_t __wrap_answer_encode(const struct answer *answer, uint32_t format, uint64_t cluster,
                            uint8_t ret[DATAGRAM_MAX])
{
    struct answer falsified = *answer;

    if (should_falsify_message(2)) {
        falsify_heartbeat_ack(&falsified);
    }
    return __real_answer_encode(&falsified, format, cluster, ret);
}
