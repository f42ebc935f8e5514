/* The mode --faulty: one member sends heartbeats, acks and reports that are well-formed but false.
 *
 * The member never poses as another node, which the real connections prevent (docs/design/identities.md).
 * Its Raft is correct, except that in some seeds it votes for every candidate. docs/reference/threat-model.md
 * has the guarantees that this mode tests:
 * - A faulty member that does not vote causes no harm, whatever else fails.
 * - A faulty voter causes no harm as long as nothing else fails. With other failures it could support both
 *   sides of a partition, so it is the only fault of its seed. */

#include <string.h>

#include "sim.h"
#include "table/timing.h"
#include "wire/obstacle_fields.h"
#include "wire/raft_message.h"
#include "wire/report.h"

#define REPLAY_SLOTS 8 /* the number of earlier datagrams that are kept to be sent again */
#define LIE_PERMILLE 300
#define REPLAY_PERMILLE 100

/* These offsets and this flag are from the header of a Raft message (wire/raft_message.h). */
#define RAFT_TYPE_OFFSET 1
#define RAFT_FLAGS_OFFSET 3
#define RAFT_FLAG_VOTE_GRANTED 1

static struct
{
    size_t len;
    uint8_t bytes[DATAGRAM_MAX];
} replays[REPLAY_SLOTS];

/*
 * Makes the last member the faulty one. If the cluster has members that do not vote, the last member is one
 * of them.
 */
void faulty_choose_member(void)
{
    int members = 0;

    while (members < world.n && !world.nodes[members].out) {
        members++;
    }
    world.faulty = members - 1;
    world.faulty_votes = world.nodes[members - 1].role == ROLE_VOTER;
    world.faulty_elects = world.faulty_votes && world.seed % 4 == 1;
    memset(replays, 0, sizeof replays);
}

/*
 * Returns whether the simulation of this seed must end, because the faulty member has been promoted to a
 * voter while other faults are active. No guarantee covers that case.
 */
bool faulty_member_became_voter(void)
{
    if (world.faulty < 0 || world.faulty_votes) {
        return false;
    }
    for (int i = 0; i < world.n; i++) {
        const struct table *table = world.nodes[i].alive ? world.nodes[i].table : NULL;
        int slot = table == NULL ? SLOT_NONE : members_slot(table, world.faulty);
        if (slot != SLOT_NONE && (table->voters >> slot & 1)) {
            return true;
        }
    }
    return false;
}

static bool should_falsify_message(void)
{
    return chance_permille(&world.liar, LIE_PERMILLE);
}

/* Returns a false value for a number: one that is slightly off, a random one, the maximum, or zero. */
static uint64_t falsify_number(uint64_t truth)
{
    switch (chance_below(&world.liar, 5)) {
    case 0:
        return truth + chance_span(&world.liar, 1, 20);
    case 1:
        return truth - chance_below(&world.liar, truth < 20 ? truth + 1 : 20);
    case 2:
        return chance_next(&world.liar);
    case 3:
        return UINT64_MAX;
    default:
        return 0;
    }
}

#define MAYBE_FALSIFY(field)                                                                                 \
    do {                                                                                                     \
        if (should_falsify_message()) {                                                                      \
            (field) = (__typeof__(field))falsify_number((uint64_t)(field));                                  \
        }                                                                                                    \
    } while (0)

static void falsify_heartbeat(struct heartbeat *beat)
{
    MAYBE_FALSIFY(beat->run);
    if (beat->run == 0) {
        beat->run = 1;
    }
    MAYBE_FALSIFY(beat->gen);
    MAYBE_FALSIFY(beat->seq);
    MAYBE_FALSIFY(beat->applied);
    MAYBE_FALSIFY(beat->released);
    MAYBE_FALSIFY(beat->partial.index);
    MAYBE_FALSIFY(beat->held);
    MAYBE_FALSIFY(beat->n_held);
    MAYBE_FALSIFY(beat->lease_ms);
    if (should_falsify_message()) {
        beat->returns = !beat->returns;
    }
    MAYBE_FALSIFY(beat->leader);
    MAYBE_FALSIFY(beat->missing);
    MAYBE_FALSIFY(beat->checks);
    MAYBE_FALSIFY(beat->passing);
    MAYBE_FALSIFY(beat->failing);
    MAYBE_FALSIFY(beat->writing_ms);
    MAYBE_FALSIFY(beat->last_term);
    MAYBE_FALSIFY(beat->last_index);
    MAYBE_FALSIFY(beat->ack.seq);
    if (world.automatic) {
        MAYBE_FALSIFY(beat->timeout_ms);
    }
    if (should_falsify_message()) {
        beat->ack.lease_us = (uint32_t)chance_span(&world.liar, 0, TIMING_MAX_MS * 1000u);
    }
    for (; should_falsify_message() && beat->n_reaches < REACHES_MAX; beat->n_reaches++) {
        beat->reaches[beat->n_reaches] =
            (struct reach_item){.vip = (uint16_t)chance_below(&world.liar, VIP_SLOTS),
                                .reach = (uint8_t)chance_below(&world.liar, REACH_LAST + 1)};
    }
}

/*
 * Falsifies a voter's ack of a heartbeat: the length of the lease that it grants, and what it reports about
 * the voter's promises to other nodes and about those nodes' releases of VIPs.
 */
static void falsify_ack(const struct table *table, struct answer *answer)
{
    if (should_falsify_message()) {
        answer->acked = true;
    }
    if (should_falsify_message()) {
        answer->lease_us = (uint32_t)chance_span(&world.liar, 0, TIMING_MAX_MS * 1000u);
    }
    MAYBE_FALSIFY(answer->applied);
    MAYBE_FALSIFY(answer->seq);
    if (answer->partial.n_exceptions > 0 && should_falsify_message()) {
        answer->partial.n_exceptions--;
    }
    for (int i = 0; i < NODES_MAX; i++) {
        const struct node *node = &table->nodes[i];
        if (node->used && should_falsify_message() && answer->n_promises < ANSWER_REPORTS_MAX) {
            struct promise_report promise = {.node = node->id, .fence = node->fence, .left_us = 0};
            MAYBE_FALSIFY(promise.fence);
            answer->promises[answer->n_promises++] = promise;
        }
        if (node->used && should_falsify_message() && answer->n_released < ANSWER_REPORTS_MAX) {
            answer->released[answer->n_released++] =
                (struct released_report){.node = node->id, .released = falsify_number(table->applied)};
        }
    }
}

static size_t falsify_datagram(const struct sim_node *node, const void *data, size_t len,
                               uint8_t ret[DATAGRAM_MAX])
{
    static struct datagram_message message;
    unsigned slot = (unsigned)chance_below(&world.liar, REPLAY_SLOTS);

    if (replays[slot].len > 0 && chance_permille(&world.liar, REPLAY_PERMILLE)) {
        memcpy(ret, replays[slot].bytes, replays[slot].len);
        return replays[slot].len;
    }
    replays[slot].len = len;
    memcpy(replays[slot].bytes, data, len);
    if (heartbeat_decode(data, len, node->table->cluster_id, &message) != 0) {
        memcpy(ret, data, len);
        return len;
    }
    switch (message.type) {
    case DATAGRAM_HEARTBEAT:
        falsify_heartbeat(&message.heartbeat);
        return heartbeat_encode(&message.heartbeat, FORMAT_LAST, node->table->cluster_id, ret);
    case DATAGRAM_ANSWER:
        falsify_ack(node->table, &message.answer);
        return answer_encode(&message.answer, FORMAT_LAST, node->table->cluster_id, ret);
    }
    __builtin_trap(); /* heartbeat_decode() returns no other type. */
}

static_assert(FAULTY_BYTES >= REPORT_BYTES_MAX && FAULTY_BYTES >= DATAGRAM_MAX,
              "the buffer fits every falsified message");

static size_t falsify_health_report(const void *data, size_t len, uint8_t ret[FAULTY_BYTES])
{
    static struct report report;
    size_t n = len;

    memcpy(ret, data, len);
    if (report_decode(data, len, &report) != 0) {
        return len;
    }
    if (should_falsify_message()) {
        report.witness = !report.witness;
    }
    if (should_falsify_message()) {
        report.links[0].up = !report.links[0].up;
    }
    if (should_falsify_message()) {
        report.links[0].prefixes[0].len = (uint8_t)chance_below(&world.liar, 33);
    }
    for (; should_falsify_message() && report.n_conflicts < CONFLICTS_MAX; report.n_conflicts++) {
        report.conflicts[report.n_conflicts] = (struct conflict_item){
            .vip = (uint16_t)chance_below(&world.liar, VIP_SLOTS),
            .moved = chance_below(&world.liar, world.newest + 1),
            .obstacles = SINGLE_OBSTACLES[chance_below(&world.liar, SINGLE_OBSTACLES_N)]};
    }
    if (report_encode(&report, FORMAT_LAST, ret, FAULTY_BYTES, &n) != 0) {
        return len;
    }
    return n;
}

/*
 * Returns whether the faulty member should turn this Raft message into a granted vote. That applies to
 * replies to a candidate, in those seeds in which the member votes for every candidate.
 */
bool faulty_should_grant_vote(const void *frame, size_t len)
{
    return world.faulty_elects && len > RAFT_FLAGS_OFFSET &&
           ((const uint8_t *)frame)[RAFT_TYPE_OFFSET] == RAFT_REQUEST_VOTE_RESULT;
}

/* Writes the false message that the faulty member sends in place of `data`. Returns its length. */
size_t faulty_falsify_message(int from, enum input_kind kind, const void *data, size_t len,
                              uint8_t ret[FAULTY_BYTES])
{
    const struct sim_node *node = &world.nodes[from];

    if (kind == INPUT_DATAGRAM) {
        return falsify_datagram(node, data, len, ret);
    }
    if (kind == INPUT_FRAME) {
        memcpy(ret, data, len);
        ret[RAFT_FLAGS_OFFSET] |= RAFT_FLAG_VOTE_GRANTED;
        return len;
    }
    return falsify_health_report(data, len, ret);
}
