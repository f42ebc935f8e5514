/* The connections with other members: what comes over them goes to the part that it is for.
 *
 * Happy path: a node that may speak (admission.c) has a connection; Raft's messages, forwarded requests and reports come over it, heartbeats
 * and answers beside it, as datagrams (datagrams.c). */

#include "daemon/services/services.h"
#include "wire/report.h"

_Static_assert(CONFIG_KEY_SIZE == TLS_KEY_SIZE && CONFIG_KEYS_MAX == TLS_KEYS_MAX, "a key of the file is a key of the wire");

static void on_connected(void *ud, uint64_t id, const struct hello *hello)
{
    struct daemon *d = ud;
    log_write(LOG_PEER_UP, "node=%s version=%s", hello->name, hello->version);
    raft_check(d, d->consensus ? consensus_connected(d->consensus, id, daemon_now_ms()) : 0, "raft");
    founding_met(d, hello);
    requests_role(d);
    copies_reached(d, id);
    backends_tell_anew(d, id);
    TELL_CORE(d, EV_REACHED, .reached = {.node = id, .run = hello->run});
}

static void on_disconnected(void *ud, uint64_t id, const char *why)
{
    struct daemon *d = ud;
    log_write(LOG_PEER_DOWN, "node=%s why=\"%s\"", members_name(d, id), why ? why : "");
    if (d->consensus) {
        consensus_disconnected(d->consensus, id);
    }
    requests_disconnected(d, id);
}

static void on_report(struct daemon *d, uint64_t id, const void *data, size_t len)
{
    AUTO_FREE struct report *report = HEAP_NEW(struct report, 1);
    if (!report) {
        return; /* The node repeats its report until the table has it. */
    }
    if (report_decode(data, len, report) || report->node != id || !credentials_report(d, report)) {
        d->counters.malformed++;
        return;
    }
    TELL_CORE(d, EV_REPORT, .report = report);
}

static void on_message(void *ud, uint64_t id, enum channel channel, const void *data, size_t len)
{
    struct daemon *d = ud;
    switch (channel) {
    case CHANNEL_RAFT:
        founding_heard(d, id);
        if (d->consensus && consensus_receive(d->consensus, id, data, len, daemon_now_ms()) < 0) {
            d->counters.malformed++;
        }
        raft_arm(d);
        break;
    case CHANNEL_REPORT:
        on_report(d, id, data, len);
        break;
    case CHANNEL_FORWARD:
        requests_forwarded(d, id, data, len);
        break;
    case CHANNEL_FORWARD_REPLY:
        requests_reply(d, id, data, len);
        break;
    case CHANNEL_HELLO:
    case CHANNEL_PING:
    default:
        d->counters.malformed++;
    }
}

int channels_open(struct daemon *d)
{
    static const struct peers_ops OPS = {
        .connected = on_connected,
        .disconnected = on_disconnected,
        .message = on_message,
        .admit = admission_judge,
        .refused = admission_refused,
        .greet = admission_greet,
        .turn_away = admission_turn_away,
        .turned_away = admission_turned_away,
        .sessions = datagrams_allow,
        .guest = invite_guest,
    };
    int rv = members_listen(d, d->self, &OPS);

    if ((rv = rv ? rv : datagram_init(&d->datagram, &d->loop, &d->config->listen, datagrams_received, d))) {
        log_write(LOG_FATAL, "what=\"listening on %s\" error=\"%s\"", ENDPOINT_TEXT(&d->config->listen), strerror(-rv));
        return rv;
    }
    datagrams_allow(d);
    members_begin(d);
    return 0;
}
