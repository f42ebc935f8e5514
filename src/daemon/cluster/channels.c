/* The connections with other members: what comes over them goes to the part that it is for.
 *
 * Happy path: a node that may speak (admission.c) has a connection; Raft's messages, forwarded requests and reports come over it, heartbeats
 * and answers beside it, as datagrams (datagrams.c). */

#include "daemon/cluster/channels.h"

#include <stdlib.h>
#include <string.h>

#include "wire/report.h"

static_assert(CONFIG_KEY_SIZE == TLS_KEY_SIZE && CONFIG_KEYS_MAX == TLS_KEYS_MAX, "a key of the file is a key of the wire");

struct channels
{
    const struct context *context;
    struct channels_deps deps;
    const struct channels_ops *ops;
    void *ud;
};

struct channels *channels_new(const struct context *context, const struct channels_deps *deps, const struct channels_ops *ops, void *ud)
{
    struct channels *channels = daemon_alloc(sizeof *channels);

    channels->context = context;
    channels->deps = *deps;
    channels->ops = ops;
    channels->ud = ud;
    return channels;
}

void channels_free(struct channels *channels)
{
    free(channels);
}

/* Errors are ignored here, because the core repeats the report until the table has it. */
void channels_send_report(struct channels *channels, uint64_t leader)
{
    const struct report *report = core_report(channels->context->core);
    uint32_t format = peers_protocol(members_peers(channels->deps.members), leader);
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
    (void)!peers_send(members_peers(channels->deps.members), leader, CHANNEL_REPORT, bytes, len);
}

static void on_connected(void *ud, uint64_t id, const struct hello *hello)
{
    struct channels *channels = ud;
    log_write(LOG_PEER_UP, "node=%s version=%s", hello->name, hello->version);
    raft_node_peer_connected(channels->deps.raft, id);
    bootstrap_on_peer_connected(channels->deps.bootstrap, hello);
    channels->ops->connected(channels->ud, id);
    POST_EVENT(channels->context, EV_REACHED, .reached = {.node = id, .run = hello->run});
}

static void on_disconnected(void *ud, uint64_t id, const char *why)
{
    struct channels *channels = ud;
    log_write(LOG_PEER_DOWN, "node=%s why=\"%s\"", context_node_name(channels->context, id), why ? why : "");
    if (raft_node_consensus(channels->deps.raft)) {
        consensus_disconnected(raft_node_consensus(channels->deps.raft), id);
    }
    channels->ops->disconnected(channels->ud, id);
}

/* Returns whether the report has the public key with which its node has connected. */
static bool has_proven_credential(const struct channels *channels, const struct report *report)
{
    struct peer_info info;

    if (peers_info(members_peers(channels->deps.members), report->node, &info) != 0 || !info.hello) {
        return false;
    }
    return memcmp(info.hello->credential, report->credential, CREDENTIAL_SIZE) == 0;
}

static void on_report(struct channels *channels, uint64_t id, const void *data, size_t len)
{
    AUTO_FREE struct report *report = HEAP_NEW(struct report, 1);
    if (!report) {
        return; /* The node repeats its report until the table has it. */
    }
    if (report_decode(data, len, report) || report->node != id || !has_proven_credential(channels, report)) {
        channels->context->counters->malformed++;
        return;
    }
    POST_EVENT(channels->context, EV_REPORT, .report = report);
}

static void on_message(void *ud, uint64_t id, enum channel channel, const void *data, size_t len)
{
    struct channels *channels = ud;
    switch (channel) {
    case CHANNEL_RAFT:
        bootstrap_on_raft_message(channels->deps.bootstrap, id);
        if (raft_node_consensus(channels->deps.raft) && consensus_receive(raft_node_consensus(channels->deps.raft), id, data, len, daemon_now_ms()) < 0) {
            channels->context->counters->malformed++;
        }
        raft_node_arm_timer(channels->deps.raft);
        break;
    case CHANNEL_REPORT:
        on_report(channels, id, data, len);
        break;
    case CHANNEL_FORWARD:
        channels->ops->request_received(channels->ud, id, data, len);
        break;
    case CHANNEL_FORWARD_REPLY:
        channels->ops->reply_received(channels->ud, id, data, len);
        break;
    case CHANNEL_HELLO:
    case CHANNEL_PING:
        channels->context->counters->malformed++;
    }
}

static int on_admit(void *ud, const struct hello *hello, const struct addr *from, char reason[HELLO_REASON_SIZE])
{
    struct channels *channels = ud;
    return admission_check_hello(channels->deps.admission, hello, from, reason);
}

static void on_refused(void *ud, const char *who, const char *reason, uint32_t times)
{
    admission_log_refusal(who, reason, times);
}

static void on_greet(void *ud, uint64_t to, struct hello *hello)
{
    struct channels *channels = ud;
    admission_fill_outgoing_hello(channels->deps.admission, to, hello);
}

static void on_turn_away(void *ud, const struct hello *hello, struct hello *answer)
{
    struct channels *channels = ud;
    admission_fill_refusal_reply(channels->deps.admission, hello, answer);
}

static void on_turned_away(void *ud, const struct hello *answer, bool dialled)
{
    struct channels *channels = ud;
    admission_handle_refusal(channels->deps.admission, answer);
}

static void on_sessions_changed(void *ud)
{
    struct channels *channels = ud;
    datagrams_update_filter(channels->deps.datagrams);
}

static void on_guest_request(void *ud, uint64_t guest, const struct addr *from, uint64_t until_s, const void *data, size_t len)
{
    struct channels *channels = ud;
    channels->ops->guest_request_received(channels->ud, guest, from, until_s, data, len);
}

int channels_open(struct channels *channels)
{
    static const struct peers_ops OPS = {
        .connected = on_connected,
        .disconnected = on_disconnected,
        .message = on_message,
        .admit = on_admit,
        .refused = on_refused,
        .greet = on_greet,
        .turn_away = on_turn_away,
        .turned_away = on_turned_away,
        .sessions = on_sessions_changed,
        .guest = on_guest_request,
    };
    int rv = members_listen(channels->deps.members, channels->context->self, keys_get(channels->deps.keys), &OPS, channels);

    if (rv == 0) {
        rv = datagrams_open(channels->deps.datagrams);
    }
    if (rv != 0) {
        log_write(LOG_FATAL, "what=\"listening on %s\" error=\"%s\"", ENDPOINT_TEXT(&channels->context->config->listen), strerror(-rv));
        return rv;
    }
    datagrams_update_filter(channels->deps.datagrams);
    members_begin(channels->deps.members);
    return 0;
}
