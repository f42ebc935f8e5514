/* What this node tells other members: heartbeats, answers and flows of services as datagrams, sealed for the pair; reports to the leader. */

#include "daemon/services/services.h"
#include "wire/report.h"

/* Nothing is sent to a node before there is a connection to it (EV_REACHED then). */
static void send_to(struct daemon *d, uint64_t to, const uint8_t *bytes, size_t len)
{
    uint8_t sealed[DATAGRAM_MAX + SEAL_OVERHEAD];
    const struct node *node = member_of(d, to);

    if (node && d->datagram && peers_seal(d->peers, to, bytes, len, sealed) == 0) {
        (void)datagram_send(d->datagram, &node->at, sealed, len + SEAL_OVERHEAD);
    }
}

void members_tell_flows(struct daemon *d, int node, const uint8_t *bytes, size_t len)
{
    if (peers_protocol(d->peers, d->table->nodes[node].id) >= 2) {
        send_to(d, d->table->nodes[node].id, bytes, len);
    }
}

/* Every member reads the cluster's format, known or not what else it reads: an ack has to say for how long it is good (N1). */
static uint32_t datagram_format(const struct daemon *d, uint64_t to)
{
    return MAX(peers_protocol(d->peers, to), d->table->format);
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

/* Errors are ignored here, because the core repeats the report until the table has it. */
void members_report(struct daemon *d, uint64_t leader)
{
    const struct report *report = core_report(d->core);
    uint32_t format = peers_protocol(d->peers, leader);
    size_t len;

    if (report_encode(report, format, NULL, 0, &len) < 0) {
        return;
    }
    AUTO_FREE uint8_t *bytes = malloc(len);
    if (!bytes) {
        return;
    }
    if (report_encode(report, format, bytes, len, &len) < 0) {
        return;
    }
    (void)!peers_send(d->peers, leader, CHANNEL_REPORT, bytes, len);
}

/* ----------------------------------------------------------------
 * Datagrams of other members as they come: whose they are, and for which part. */

_Static_assert(DATAGRAM_MAX + SEAL_OVERHEAD == PACKET_MAX && PEERS_SESSIONS_MAX <= DATAGRAM_ALLOW_MAX, "what io/ has room for");

#define DROPS_TOLD_EVERY_MS 60000
#define DROPS_NEWS 1000 /* dropped by the kernel since it was last told */

/* Somebody sends what no node of this cluster sent now. A few datagrams of a session that is over are no news: a node that
 * restarts leaves them. */
static void tell_dropped(struct daemon *d)
{
    const struct peers_counters *peers = peers_counters(d->peers);
    uint64_t kernel = datagram_counters(d->datagram)->dropped;

    if (throttle_pass(&d->drops, (int64_t)daemon_now_ms(), 1, DROPS_TOLD_EVERY_MS)) {
        d->drops_told = kernel;
        log_write(LOG_DROPPED, "kernel=%ju sessionless=%ju unsealed=%ju forged=%ju replayed=%ju", kernel, peers->sessionless, peers->unsealed, peers->forged, peers->replayed);
    }
}

static void take_flows(struct daemon *d, int node, const void *bytes, size_t len)
{
    struct flow_copy flows[FLOWS_MAX];
    struct flows_mark mark;
    size_t n;

    if (flows_decode_mark(bytes, len, d->table->cluster_id, &mark) == 0) {
        copies_heard(d, node, &mark);
    } else if (flows_decode(bytes, len, d->table->cluster_id, flows, &n) == 0) {
        flows_learn(d, node, flows, n);
    } else {
        d->counters.malformed++;
    }
}

static void take_message(struct daemon *d, uint64_t id, const void *bytes, size_t len)
{
    struct datagram_message message;
    int rv = heartbeat_decode(bytes, len, d->table->cluster_id, &message);

    if (rv) {
        ++*(rv == HEARTBEAT_OTHER_CLUSTER ? &d->counters.other_cluster : rv == HEARTBEAT_OTHER_VERSION ? &d->counters.other_version : &d->counters.malformed);
        return;
    }
    bool beats = message.type == DATAGRAM_HEARTBEAT;
    if ((beats ? message.heartbeat.from : message.answer.from) != id) {
        d->counters.strangers++; /* a member that speaks for another */
        return;
    }
    peers_hint(d->peers, id);
    if (beats && d->consensus) {
        consensus_heard(d->consensus, id, message.heartbeat.leader, daemon_now_ms());
    }
    daemon_event(d, beats ? &(struct event){.type = EV_HEARTBEAT, .heartbeat = &message.heartbeat} : &(struct event){.type = EV_ANSWER, .answer = &message.answer});
}

/* The session says whose it is. */
void datagrams_received(void *ud, const struct endpoint *from, const void *data, size_t len)
{
    struct daemon *d = ud;
    _Alignas(8) uint8_t plain[PACKET_MAX];
    uint64_t id;

    if (!d->table->cluster_id) {
        return;
    }
    int rv = peers_open(d->peers, data, len, plain, &len, &id);
    if ((rv && rv != -ENOKEY) || datagram_counters(d->datagram)->dropped - d->drops_told >= DROPS_NEWS) {
        tell_dropped(d);
    }
    if (!rv && !flows_are(plain, len)) {
        take_message(d, id, plain, len);
    } else if (!rv && member_of(d, id)) {
        take_flows(d, table_node_by_id(d->table, id), plain, len);
    }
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
    if (log_error(LOG_FATAL, "filtering datagrams", datagram_allow(d->datagram, SEAL_ID_LOW, words, n))) {
        daemon_stop(d, 1); /* the new session would be cut off */
    }
}
