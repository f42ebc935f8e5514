/* What this node tells other members: heartbeats, answers and flows of services as datagrams, sealed for the pair; reports to the leader. */

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/log.h"
#include "daemon/daemon.h"
#include "daemon/services.h"
#include "wire/heartbeat.h"
#include "wire/report.h"

/* Nothing is sent to a node before there is a connection to it (EV_REACHED then). */
static bool send_to(struct daemon *d, uint64_t to, const uint8_t *bytes, size_t len)
{
    uint8_t sealed[DATAGRAM_MAX + SEAL_OVERHEAD];
    int slot = table_node_by_id(d->table, to);
    return slot != SLOT_NONE && d->datagram && peers_seal(d->peers, to, bytes, len, sealed) == 0 &&
           datagram_send(d->datagram, &d->table->nodes[slot].at, sealed, len + SEAL_OVERHEAD);
}

bool members_tell_flows(struct daemon *d, int node, const struct flow_copy *flows, size_t n, size_t *ret_taken)
{
    uint8_t bytes[DATAGRAM_MAX];
    uint64_t id = d->table->nodes[node].id;
    size_t len = flows_encode(flows, n, d->table->cluster_id, bytes, ret_taken);
    return peers_protocol(d->peers, id) >= 2 && send_to(d, id, bytes, len);
}

void members_mark_flows(struct daemon *d, int node, const struct flows_mark *mark)
{
    uint8_t bytes[FLOWS_MARK_SIZE];
    uint64_t id = d->table->nodes[node].id;
    if (peers_protocol(d->peers, id) >= 2) {
        (void)send_to(d, id, bytes, flows_encode_mark(mark, d->table->cluster_id, bytes)); /* it is sent again */
    }
}

/* Every member reads the cluster's format, known or not what else it reads: an ack has to say for how long it is good (N1). */
static uint32_t datagram_format(const struct daemon *d, uint64_t to)
{
    uint32_t format = peers_protocol(d->peers, to);
    return format > d->table->format ? format : d->table->format;
}

void members_heartbeat(struct daemon *d, uint64_t to, const struct heartbeat *heartbeat)
{
    uint8_t bytes[DATAGRAM_MAX];
    send_to(d, to, bytes, heartbeat_encode(heartbeat, datagram_format(d, to), d->table->cluster_id, bytes));
    neighbours_sent_to(d, to, heartbeat->rests);
}

void members_answer(struct daemon *d, uint64_t to, const struct answer *answer)
{
    uint8_t bytes[DATAGRAM_MAX];
    send_to(d, to, bytes, answer_encode(answer, datagram_format(d, to), d->table->cluster_id, bytes));
}

void members_report(struct daemon *d, uint64_t leader)
{
    uint8_t bytes[REPORT_BYTES_MAX];
    size_t len;
    if (report_encode(core_report(d->core), peers_protocol(d->peers, leader), bytes, sizeof bytes, &len) ||
        peers_send(d->peers, leader, CHANNEL_REPORT, bytes, len)) {
        return; /* sent again until the table has it */
    }
}

/* ----------------------------------------------------------------
 * Datagrams of other members as they come: whose they are, and for which part. */

_Static_assert(DATAGRAM_MAX + SEAL_OVERHEAD == PACKET_MAX && PEERS_SESSIONS_MAX <= DATAGRAM_ALLOW_MAX, "what io/ has room for");

#define DROPS_TOLD_EVERY_MS 60000
#define TOOK_FLOWS 1000 /* no event for the core */
#define DROPS_NEWS 1000 /* dropped by the kernel since it was last told */

/* Somebody sends what no node of this cluster sent now. A few datagrams of a session that is over are no news: a node that
 * restarts leaves them. */
static void tell_dropped(struct daemon *d)
{
    const struct peers_counters *peers = peers_counters(d->peers);
    uint64_t kernel = datagram_counters(d->datagram)->dropped;

    if (throttle_pass(&d->drops, (int64_t)daemon_now_ms(), 1, DROPS_TOLD_EVERY_MS)) {
        d->drops_told = kernel;
        log_write(LOG_DROPPED, "kernel=%" PRIu64 " sessionless=%" PRIu64 " unsealed=%" PRIu64 " forged=%" PRIu64
                  " replayed=%" PRIu64, kernel, peers->sessionless, peers->unsealed, peers->forged, peers->replayed);
    }
}

static int take_flows(struct daemon *d, uint64_t from, const void *bytes, size_t len)
{
    struct flow_copy flows[FLOWS_MAX];
    struct flows_mark mark;
    size_t n;
    int node = table_node_by_id(d->table, from);
    if (node == SLOT_NONE) {
        return TOOK_FLOWS;
    }
    if (flows_decode_mark(bytes, len, d->table->cluster_id, &mark) == 0) {
        copies_heard(d, node, &mark);
        return TOOK_FLOWS;
    }
    int rv = flows_decode(bytes, len, d->table->cluster_id, flows, &n);
    if (rv) {
        d->counters.malformed++;
        return rv;
    }
    services_learn(d, node, flows, n);
    return TOOK_FLOWS;
}

/* 0; TOOK_FLOWS; or it is nothing that a node of this cluster sent. */
static int open_datagram(struct daemon *d, const void *data, size_t len, struct datagram_message *ret, uint64_t *ret_id)
{
    _Alignas(8) uint8_t plain[PACKET_MAX];
    size_t n;
    int rv = peers_open(d->peers, data, len, plain, &n, ret_id);
    if (rv) {
        if (rv != -ENOKEY) {
            tell_dropped(d);
        }
        return rv;
    }
    if (flows_are(plain, n)) {
        return take_flows(d, *ret_id, plain, n);
    }
    rv = heartbeat_decode(plain, n, d->table->cluster_id, ret);
    if (rv) {
        uint64_t *counter = rv == HEARTBEAT_OTHER_CLUSTER   ? &d->counters.other_cluster
                            : rv == HEARTBEAT_OTHER_VERSION ? &d->counters.other_version
                                                            : &d->counters.malformed;
        ++*counter;
        return rv;
    }
    if ((ret->type == DATAGRAM_HEARTBEAT ? ret->heartbeat.from : ret->answer.from) != *ret_id) {
        d->counters.strangers++; /* a member that speaks for another */
        return -EBADMSG;
    }
    return 0;
}

void datagrams_received(void *ud, const struct endpoint *from, const void *data, size_t len)
{
    struct daemon *d = ud;
    struct datagram_message message;
    struct event event = {0};
    uint64_t id;
    (void)from; /* the session says who it is */
    if (!d->table->cluster_id) {
        return;
    }
    if (datagram_counters(d->datagram)->dropped - d->drops_told >= DROPS_NEWS) {
        tell_dropped(d);
    }
    if (open_datagram(d, data, len, &message, &id)) {
        return;
    }
    peers_hint(d->peers, id);
    if (message.type == DATAGRAM_HEARTBEAT) {
        if (d->consensus) {
            consensus_heard(d->consensus, id, message.heartbeat.leader, daemon_now_ms());
        }
        event.type = EV_HEARTBEAT;
        event.heartbeat = &message.heartbeat;
    } else {
        event.type = EV_ANSWER;
        event.answer = &message.answer;
    }
    daemon_event(d, &event);
}

/* The kernel drops what has none of the sessions that there are. */
void datagrams_allow(void *ud)
{
    struct daemon *d = ud;
    uint64_t ids[PEERS_SESSIONS_MAX];
    uint32_t words[PEERS_SESSIONS_MAX];
    size_t n = peers_sessions(d->peers, ids);
    if (!d->datagram) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        words[i] = (uint32_t)ids[i];
    }
    int rv = datagram_allow(d->datagram, SEAL_ID_LOW, words, n);
    if (rv) {
        log_write(LOG_FATAL, "what=\"filtering datagrams\" error=\"%s\"", strerror(-rv));
        daemon_stop(d, 1); /* the new session would be cut off */
    }
}
