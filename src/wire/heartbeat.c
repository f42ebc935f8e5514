#include "wire/heartbeat.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/big_endian.h"
#include "table/timing.h"
#include "wire/fields.h"
#include "wire/table_fields.h"

#define HEAD 16

static const uint8_t MAGIC[4] = {'V', 'I', 'P', 'H'};

static void put_head(uint8_t *head, enum datagram_type type, uint32_t format, uint64_t cluster)
{
    memset(head, 0, HEAD);
    memcpy(head, MAGIC, sizeof MAGIC);
    head[4] = (uint8_t)format;
    head[5] = (uint8_t)type;
    big_endian_put(head + 8, cluster, 8);
}

static size_t finish(const struct packer *packer)
{
    size_t len;

    if (packer_done(packer, &len) != 0) {
        abort(); /* a bug: what is sent was made to fit */
    }
    return HEAD + len;
}

/* ------------------------------------------------------------------ heartbeat */


static FIELDS(REACH,
    VIP(reach_item, vip),
    UINT_UPTO(reach_item, reach, REACH_LAST));

static FIELDS(DELAY,
    UINT(delay, ms),
    UINT_UPTO(delay, cause, DELAY_NETWORK),
    NODE_OR_NONE(delay, node),
    UINT(delay, times));

static FIELDS(ACK,
    UINT(ack, run),
    UINT(ack, seq),
    UINT_UPTO(ack, lease_us, TIMING_MAX_MS * 1000u),
    UINT(ack, kept_us),
    BOOL(ack, is_watching, .since = WATCH_FORMAT));

static FIELDS(RELEASE_SET,
    UINT(release_set, index),
    LIST(release_set, exceptions, n_exceptions, RELEASE_EXCEPTIONS_MAX, VIP_SLOT_FIELDS));

static FIELDS(STATELESS_REPORT,
    BOOL(stateless_report, is_complete),
    BOOL(stateless_report, is_unrecorded),
    BOOL(stateless_report, is_drained),
    BYTES(stateless_report, held.bytes, held.n_bytes),
    BYTES(stateless_report, unfit.bytes, unfit.n_bytes),
    UINT(stateless_report, answering_owners),
    UINT_UPTO(stateless_report, page, (VIPS_MAX - 1) / SLOT_SET_SLOTS),
    BOOL(stateless_report, is_relaxed),
    BOOL(stateless_report, is_slow, .since = WATCH_FORMAT),
    UINT(stateless_report, lost_owners, .since = WATCH_FORMAT));

static const struct field HEARTBEAT[] = {
    UINT(heartbeat, from),
    UINT(heartbeat, run),
    UINT(heartbeat, gen),
    UINT(heartbeat, seq),
    UINT(heartbeat, applied),
    UINT(heartbeat, released),
    UINT(heartbeat, held),
    LIST(heartbeat, lacks.vips, lacks.n, LACKS_MAX, VIP_SLOT_FIELDS),
    UINT(heartbeat, n_held),
    UINT(heartbeat, lease_ms),
    BOOL(heartbeat, returns),
    UINT(heartbeat, leader),
    UINT(heartbeat, missing),
    UINT(heartbeat, checks),
    UINT(heartbeat, passing),
    UINT(heartbeat, failing),
    UINT(heartbeat, writing_ms),
    UINT(heartbeat, slow_ppm),
    UINT(heartbeat, fast_ppm),
    UINT(heartbeat, last_term),
    UINT(heartbeat, last_index),
    UINT(heartbeat, format),
    LIST(heartbeat, reaches, n_reaches, REACHES_MAX, REACH),
    PART(heartbeat, own_delay, DELAY),
    PART(heartbeat, seen_delay, DELAY),
    BOOL(heartbeat, rests),
    BOOL(heartbeat, waits),
    PART(heartbeat, ack, ACK),
    UINT(heartbeat, sync_ms),
    UINT(heartbeat, disk_error),
    BOOL(heartbeat, hands_over),
    BOOL(heartbeat, restarts),
    BOOL(heartbeat, has_unreported_errors),
    PART(heartbeat, pause, DELAY),
    UINT(heartbeat, unreachable),
    UINT(heartbeat, claimed_number),
    UINT(heartbeat, takeover_number),
    BOOL(heartbeat, starts_units),
    LIST(heartbeat, unit_starts.pending.vips, unit_starts.pending.n, LACKS_MAX, VIP_SLOT_FIELDS),
    LIST(heartbeat, unit_starts.failing.vips, unit_starts.failing.n, LACKS_MAX, VIP_SLOT_FIELDS),
    PART(heartbeat, partial, RELEASE_SET),
    UINT(heartbeat, unconfirmed),
    UINT_UPTO(heartbeat, awaited_service, SERVICES_MAX),
    UINT(heartbeat, doubted),
    UINT(heartbeat, boot_id),
    UINT_UPTO(heartbeat, epoch, EPOCH_MAX),
    UINT(heartbeat, timeout_ms),
    UINT(heartbeat, kept.n_connections),
    UINT(heartbeat, kept.n_timed_out),
    BOOL(heartbeat, kept.is_incomplete),
    BOOL(heartbeat, is_returning),
    BOOL(heartbeat, awaits_members),
    BOOL(heartbeat, has_changes),
    UINT(heartbeat, link_holdings),
    UINT(heartbeat, supporting_standbys),
    UINT(heartbeat, stand_in_vips),
    UINT(heartbeat, stand_in),
    BOOL(heartbeat, has_unleased_address),
    INT_FROM(heartbeat, revised_ms, 0, INT64_MAX),
    UINT(heartbeat, stopped.checks),
    UINT(heartbeat, stopped.index),
    PART(heartbeat, stateless, STATELESS_REPORT),
    UINT(heartbeat, trial_index),
    UINT(heartbeat, recovered, .since = RECOVERED_CHECKS_FORMAT),
    UINT(heartbeat, replicas, .since = ROLE_ANSWERS_FORMAT),
    UINT(heartbeat, unknown, .since = ROLE_ANSWERS_FORMAT),
#if VIPD_PRETEND_FORMAT
    UINT(heartbeat, format, .since = FORMAT_LAST), /* a pretended next version says one thing more */
#endif
    {0},
};

size_t heartbeat_encode(const struct heartbeat *heartbeat, uint32_t format, uint64_t cluster, uint8_t ret[DATAGRAM_MAX])
{
    struct packer packer;

    put_head(ret, DATAGRAM_HEARTBEAT, format, cluster);
    packer_init(&packer, ret + HEAD, DATAGRAM_SENT_MAX - HEAD);
    packer.format = format;
    pack_struct(&packer, HEARTBEAT, heartbeat);
    return finish(&packer);
}

/* ------------------------------------------------------------------ beacon */

static FIELDS(BEACON,
    BOOL(beacon, is_bid),
    BOOL(beacon, is_leased),
    UINT(beacon, applied),
    BOOL(beacon, report.is_drained),
    UINT_UPTO(beacon, report.page, (VIPS_MAX - 1) / SLOT_SET_SLOTS),
    BYTES(beacon, report.held.bytes, report.held.n_bytes),
    BYTES(beacon, report.unfit.bytes, report.unfit.n_bytes));

size_t beacon_encode(const struct beacon *beacon, uint8_t ret[BEACON_BYTES_MAX])
{
    struct packer packer;

    packer_init(&packer, ret, BEACON_BYTES_MAX);
    pack_struct(&packer, BEACON, beacon);
    return finish(&packer) - HEAD;
}

int beacon_decode(const void *bytes, size_t len, struct beacon *ret)
{
    struct unpacker unpacker;
    struct beacon beacon = {0};

    unpacker_init(&unpacker, bytes, len);
    unpack_struct(&unpacker, BEACON, &beacon);
    if (unpacker.failed) {
        return -EBADMSG;
    }
    *ret = beacon;
    return 0;
}

/* ------------------------------------------------------------------ answer */

/* A report by its place in the order of this answer, which begins elsewhere with each seq. (The sum of seq and place
 * alone may wrap, and would then name one report twice and another never.) */
static const struct promise_report *promise_at(const struct answer *answer, unsigned i)
{
    return &answer->promises[(answer->seq % answer->n_promises + i) % answer->n_promises];
}

static const struct released_report *released_at(const struct answer *answer, unsigned i)
{
    return &answer->released[(answer->seq % answer->n_released + i) % answer->n_released];
}

static FIELDS(PROMISE,
    UINT(promise_report, node),
    UINT(promise_report, fence),
    UINT(promise_report, left_us));

static FIELDS(RELEASED,
    UINT(released_report, node),
    UINT(released_report, released));

static FIELDS(ANSWER_HEAD,
    UINT(answer, from),
    UINT(answer, to),
    UINT(answer, run),
    UINT(answer, gen),
    UINT(answer, seq),
    BOOL(answer, acked),
    UINT(answer, applied),
    UINT_UPTO(answer, lease_us, TIMING_MAX_MS * 1000u),
    UINT(answer, partial_node),
    PART(answer, partial, RELEASE_SET),
    UINT_UPTO(answer, epoch, EPOCH_MAX),
    UINT(answer, silence_ms),
    BOOL(answer, is_returning),
    UINT(answer, resigned_number),
    BOOL(answer, is_watching, .since = WATCH_FORMAT));

static FIELDS(ANSWER,
    ITEM_PART(ANSWER_HEAD),
    LIST(answer, promises, n_promises, ANSWER_REPORTS_MAX, PROMISE),
    LIST(answer, released, n_released, ANSWER_REPORTS_MAX, RELEASED));

static void pack_answer_head(struct packer *packer, const struct answer *answer)
{
    pack_array(packer, fields_count_values(ANSWER, packer->format));
    pack_fields(packer, ANSWER_HEAD, answer);
}

/* How many reports of either kind fit, taken in turns so that neither crowds out the other. */
static void fit(const struct answer *answer, uint32_t format, unsigned *ret_promises, unsigned *ret_released)
{
    struct packer count;
    unsigned promises = 0, released = 0;

    packer_init(&count, NULL, 0);
    count.format = format;
    pack_answer_head(&count, answer);
    count.used += 2 * 3; /* the heads of two arrays of at most 65535 values */
    while (promises < answer->n_promises || released < answer->n_released) {
        if (promises < answer->n_promises) {
            pack_fields(&count, PROMISE, promise_at(answer, promises));
        }
        if (released < answer->n_released) {
            pack_fields(&count, RELEASED, released_at(answer, released));
        }
        if (count.used > DATAGRAM_SENT_MAX - HEAD) {
            break;
        }
        promises += promises < answer->n_promises;
        released += released < answer->n_released;
    }
    *ret_promises = promises;
    *ret_released = released;
}

size_t answer_encode(const struct answer *answer, uint32_t format, uint64_t cluster, uint8_t ret[DATAGRAM_MAX])
{
    struct packer packer;
    unsigned promises, released;

    if (answer->n_promises > ANSWER_REPORTS_MAX || answer->n_released > ANSWER_REPORTS_MAX) {
        abort(); /* a bug of this node */
    }
    fit(answer, format, &promises, &released);
    put_head(ret, DATAGRAM_ANSWER, format, cluster);
    packer_init(&packer, ret + HEAD, DATAGRAM_SENT_MAX - HEAD);
    packer.format = format;
    pack_answer_head(&packer, answer);
    pack_array(&packer, promises * fields_count_values(PROMISE, format));
    for (unsigned i = 0; i < promises; i++) {
        pack_fields(&packer, PROMISE, promise_at(answer, i));
    }
    pack_array(&packer, released * fields_count_values(RELEASED, format));
    for (unsigned i = 0; i < released; i++) {
        pack_fields(&packer, RELEASED, released_at(answer, i));
    }
    return finish(&packer);
}

/* ------------------------------------------------------------------ both */

/* Reads the body of a datagram whose type is set. Returns false if the type is unknown or an id is zero. */
static bool unpack_body(struct unpacker *unpacker, struct datagram_message *datagram)
{
    switch (datagram->type) {
    case DATAGRAM_HEARTBEAT:
        unpack_struct(unpacker, HEARTBEAT, &datagram->heartbeat);
        return datagram->heartbeat.from != 0 && datagram->heartbeat.run != 0;
    case DATAGRAM_ANSWER:
        unpack_struct(unpacker, ANSWER, &datagram->answer);
        return datagram->answer.from != 0 && datagram->answer.to != 0;
    }
    return false;
}

int heartbeat_decode(const void *bytes, size_t len, uint64_t cluster, struct datagram_message *ret)
{
    const uint8_t *head = bytes;
    struct unpacker unpacker;
    struct datagram_message datagram;

    if (len < HEAD) {
        return -EBADMSG;
    }
    if (len > DATAGRAM_MAX) {
        return -EBADMSG;
    }
    if (memcmp(head, MAGIC, sizeof MAGIC) != 0) {
        return -EBADMSG;
    }
    if (head[4] < FORMAT_FIRST_PEER || head[4] > FORMAT_LAST) {
        return HEARTBEAT_OTHER_VERSION;
    }
    if (head[6] != 0 || head[7] != 0) {
        return -EBADMSG;
    }
    if (big_endian_get(head + 8, 8) != cluster) {
        return HEARTBEAT_OTHER_CLUSTER;
    }
    memset(&datagram, 0, sizeof datagram);
    unpacker_init(&unpacker, head + HEAD, len - HEAD);
    unpacker.format = head[4];
    datagram.type = (enum datagram_type)head[5];
    if (!unpack_body(&unpacker, &datagram)) {
        return -EBADMSG;
    }
    if (unpacker_done(&unpacker) != 0) {
        return -EBADMSG;
    }
    *ret = datagram;
    return 0;
}
