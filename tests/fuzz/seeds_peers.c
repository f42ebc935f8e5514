/* What nodes say to each other. */

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "seeds.h"
#include "io/peers/seal.h"
#include "wire/clients_report.h"
#include "wire/port_messages.h"
#include "wire/flows.h"
#include "wire/frame.h"
#include "wire/heartbeat.h"
#include "wire/hello.h"
#include "wire/invitation.h"
#include "wire/raft_message.h"
#include "wire/read_round.h"
#include "wire/report.h"
#include "wire/uptime_value.h"

#define CLUSTER 0x1122334455667788ull /* as in target_heartbeat.c */

/* ------------------------------------------------------------------ datagrams */

static void answer(const char *name, uint64_t seq, uint64_t big, uint8_t n)
{
    struct answer answer;
    uint8_t bytes[DATAGRAM_MAX];

    memset(&answer, 0, sizeof answer);
    answer = (struct answer){.from = 2, .to = 1, .run = 70000, .gen = 300, .seq = seq, .acked = n == 0, .applied = 400};
    answer.n_promises = n;
    answer.n_released = n;
    for (uint64_t i = 0; i < n; i++) {
        answer.promises[i] = (struct promise_report){big + i, 300 + i, 500000 - i};
        answer.released[i] = (struct released_report){big + i, i};
    }
    seed("heartbeat", name, bytes, answer_encode(&answer, FORMAT_LAST, CLUSTER, bytes));
}

static void datagrams(void)
{
    const struct heartbeat beat = {.from = 1, .run = UINT64_MAX, .gen = 300, .seq = 70000, .applied = 5000000000ull,
                                   .released = 17, .held = 16, .n_held = 4000000000u, .lease_ms = 497, .leader = 3,
                                   .missing = 1ull << 63 | 5, .checks = 12, .passing = 2, .failing = 4, .last_term = 9,
                                   .writing_ms = 12000,
                                   .slow_ppm = 83333,
                                   .fast_ppm = 1,
                                   .last_index = 5000000001ull,
                                   .format = FORMAT_LAST};
    const struct heartbeat first = {.from = 1, .run = 1};
    uint8_t bytes[DATAGRAM_MAX];

    seed("heartbeat", "beat", bytes, heartbeat_encode(&beat, FORMAT_LAST, CLUSTER, bytes));
    seed("heartbeat", "first", bytes, heartbeat_encode(&first, FORMAT_LAST, CLUSTER, bytes));
    answer("answer", 12, 1, 0);
    answer("answer-few", 13, 1, 3);
    answer("answer-last-seq", UINT64_MAX, 1, 3);
    answer("answer-cut", 14, UINT64_MAX - 100, ANSWER_REPORTS_MAX);
}

static void flows(void)
{
    struct flow_copy all[FLOWS_MAX] = {0};
    uint8_t bytes[DATAGRAM_MAX];
    size_t taken;
    for (uint8_t i = 0; i < FLOWS_MAX; i++) {
        uint8_t family = i % 8 == 7 ? 6 : 4;
        all[i] = (struct flow_copy){.client = {{family, {192, 0, 2, i}}, 50000}, .vip = {{family, {10, 0, 0, 50}}, 443}, .port = 50000,
                                    .udp = i % 2, .seen = i % 3 == 0, .ended = i % 5 == 0, .backend = UINT64_MAX - i};
    }
    seed("flows", "none", bytes, flows_encode(all, 0, CLUSTER, bytes, &taken));
    seed("flows", "one", bytes, flows_encode(all, 1, CLUSTER, bytes, &taken));
    seed("flows", "sockets", bytes, flows_encode_sockets(all, 8, CLUSTER, bytes, &taken));
    seed("flows", "full", bytes, flows_encode(all, FLOWS_MAX, CLUSTER, bytes, &taken));
}

static void seals(void)
{
    const uint8_t secret[SEAL_SECRET_SIZE] = "the secret of the seeds, as in seeds_peers.c"; /* as in target_seal.c */
    struct seal out;
    uint8_t bytes[64 + SEAL_OVERHEAD];

    seal_init(&out, secret);
    seed_need(seal_put(&out, "", 0, bytes) == 0, "a seal");
    seed("seal", "empty", bytes, SEAL_OVERHEAD);
    out.counter = 70000;
    seed_need(seal_put(&out, "a heartbeat", 11, bytes) == 0, "a seal");
    seed("seal", "heartbeat", bytes, 11 + SEAL_OVERHEAD);
    bytes[SEAL_HEAD] ^= 1;
    seed("seal", "forged", bytes, 11 + SEAL_OVERHEAD);
    bytes[4]++;
    seed("seal", "next-version", bytes, 11 + SEAL_OVERHEAD);
    seal_end(&out);
}

/* As a handshake begins, as far as that is always the same; recorded-hello is a whole one. */
static void handshakes(void)
{
    static const uint8_t begun[] = "\0\x16\x03\x01\x01\x00\x01\x00\x00\xfc\x03\x03 a random number of 32 bytes in all\0\0\x02\x13\x02\x01";
    static const uint8_t alert[] = "\x03\x15\x03\x03\0\x02\x02\x28";
    static const uint8_t http[] = "\0GET / HTTP/1.1\r\n\r\n";

    seed("tls", "begun", begun, sizeof begun - 1);
    seed("tls", "alert", alert, sizeof alert - 1);
    seed("tls", "http", http, sizeof http - 1);
}

/* ------------------------------------------------------------------ hello, report */

static void fill(uint8_t *ret, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        ret[i] = (uint8_t)(2 + i);
    }
}

static size_t hello(const char *name, bool refused, uint8_t *bytes)
{
    struct hello hello = {.protocol_min = PROTOCOL_MIN, .protocol_max = PROTOCOL_MAX, .refused = refused};
    size_t len;

    if (refused) {
        strcpy(hello.reason, "the key is another");
    } else {
        strcpy(hello.cluster, "prod");
        strcpy(hello.name, "a");
        strcpy(hello.version, "0.1.0");
        hello.cluster_id = UINT64_MAX;
        hello.from = 1;
        hello.to = 2;
        hello.identity = 70000;
        hello.pinned = 5000000000ull;
        hello.run = 9;
        hello.founded = true;
        hello.founders = 77;
        hello.last_index = 400;
        hello.link = 300;
        hello.has_branch = true;
        hello.branch = (struct branch){.epoch = 8190, .log_epoch = 8190, .takeover_number = 40, .takeover_node = 1, .revised_ms = 1700000000000, .serves = true};
        fill(hello.credential, sizeof hello.credential);
        fill(hello.proof, hello.proof_len = 70);
    }
    seed_need(hello_encode(&hello, bytes, channel_max(CHANNEL_HELLO), &len) == 0, name);
    seed("hello", name, bytes, len);
    return len;
}

static void report(const char *name, uint8_t links, uint8_t prefixes)
{
    struct report report = {.node = 1, .identity = UINT64_MAX, .run = 70000, .witness = links == 0,
                            .leaving = links == 0, .n_links = links, .version = "0.1.0"};
    uint8_t bytes[REPORT_BYTES_MAX];
    size_t len;

    for (int i = 0; i < links; i++) {
        strcpy(report.links[i].name, "eth0");
        report.links[i].name[3] = (char)('a' + i);
        report.links[i].up = i != 1;
        report.links[i].n_prefixes = prefixes;
        report.links[i].mac[5] = (uint8_t)i;
        for (int k = 0; k < prefixes; k++) {
            report.links[i].prefixes[k] = seed_prefix(k % 2 == 0 ? "10.0.0.0/24" : "2001:db8::/64");
        }
    }
    fill(report.credential, links == 0 ? 0 : sizeof report.credential);
    report.n_conflicts = links;
    for (int i = 0; i < links; i++) {
        report.conflicts[i] = (struct conflict_item){
            .vip = (uint16_t)i, .moved = 300, .obstacles.conflict = {.kind = CONFLICT_TAKEN, .mac = {2, 0x66, 0, 0, 0, 1}}};
    }
    seed_need(report_encode(&report, FORMAT_LAST, bytes, sizeof bytes, &len) == 0, name);
    seed("report", name, bytes, len);
}

static void seed_clients(const char *name, const struct value *args)
{
    void *bytes;
    size_t len;

    seed_need(value_encode(args, 0, 1 << 16, &bytes, &len) == 0, name);
    seed("clients", name, bytes, len);
    free(bytes);
}

static void clients(void)
{
    static struct clients_report report = {.n_ports = 2, .ports = {{.n_answers = 3}, {.is_udp = true}}};
    const struct port_update update = {.moved = 7, .number = 80, .sign = PORT_SIGN_NO_SOCKET, .facts = PORT_FACT_SOCKET};
    AUTO_ARENA(arena, 1 << 16);

    seed_need(endpoint_parse("10.0.0.50:80", &report.ports[0].at) == 0, "clients");
    seed_need(endpoint_parse("[2001:db8::50]:53", &report.ports[1].at) == 0, "clients");
    seed_clients("two-ports", clients_report_encode(&report, &arena));
    seed_clients("verdict", port_updates_encode(&update, 1, &arena));
    seed_clients("probe", port_probe_message_encode(&(struct port_probe_message){.at = report.ports[0].at}, &arena));
}

static void uptimes(void)
{
    const struct uptime served = {.served = {1, {{1000, 9000}}}};
    const struct uptime faulty = {.served = {2, {{1000, 2000}, {3000, 4000}}}, .faulty = {1, {{4000, 9000}}}};
    AUTO_ARENA(arena, 1 << 16);
    struct uptime_writer writer;
    void *bytes;
    size_t len;

    uptime_writer_init(&writer, &arena, 10000);
    uptime_writer_add(&writer, "web", &served);
    uptime_writer_add(&writer, "db", &faulty);
    uptime_writer_add(&writer, "mail", &served);
    seed_need(value_encode(writer.root, 0, 1 << 16, &bytes, &len) == 0, "uptimes");
    seed("uptime", "two-groups", bytes, len);
    free(bytes);
}

static void invitation(const char *name, unsigned members)
{
    struct invitation invitation = {.cluster = "prod", .until_s = 1800000000, .key = 77, .n = members};
    char text[INVITATION_TEXT_MAX];

    for (unsigned i = 0; i < members; i++) {
        invitation.members[i] = seed_endpoint(i == 1 ? "[2001:db8::2]:7400" : "10.1.0.1:7400");
    }
    invitation.by = members;
    fill(invitation.proof, invitation.proof_len = 70);
    invitation_format(&invitation, text);
    seed("invitation", name, text, strlen(text));
}

/* ------------------------------------------------------------------ Raft */

/* Two servers in the library's own encoding: format 1, how many, then id, address and role of each; padded. */
static const uint8_t SERVERS[] = {
    1, 2, 0, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 'a', 0, 1, 8, 0, 0, 0, 0, 0, 0, 0, 'b', 'c', 0, 1,
};
static const struct raft_buffer CONFIGURATION = {.base = (void *)(uintptr_t)SERVERS, .len = sizeof SERVERS};

static void raft(const char *name, const struct raft_message *message)
{
    size_t len = raft_message_size(message, &CONFIGURATION);
    uint8_t *bytes = malloc(len > 0 ? len : 1);

    seed_need(len > 0 && bytes != NULL, name);
    raft_message_encode(message, &CONFIGURATION, bytes);
    seed("raft_message", name, bytes, len);
    free(bytes);
}

static void read_rounds(void)
{
    for (int answer = 0; answer < 2; answer++) {
        uint8_t bytes[READ_ROUND_SIZE];
        read_round_encode(&(struct read_round){.answer = answer != 0, .term = 4, .round = 300}, bytes);
        seed("raft_message", answer ? "read-answer" : "read-question", bytes, sizeof bytes);
    }
}

static void raft_messages(void)
{
    static struct raft_entry entries[3] = {
        {.term = 3, .type = RAFT_CHANGE, .buf = {(void *)(uintptr_t)SERVERS, sizeof SERVERS}},
        {.term = 3, .type = RAFT_COMMAND, .buf = {(void *)(uintptr_t) "hello, world", 12}},
        {.term = 4, .type = RAFT_BARRIER, .buf = {NULL, 0}},
    };

    raft("append", &(struct raft_message){.type = RAFT_APPEND_ENTRIES,
        .append_entries = {.term = 4, .prev_log_index = 9, .prev_log_term = 2, .leader_commit = 8, .entries = entries,
                           .n_entries = 3}});
    raft("append-none", &(struct raft_message){.type = RAFT_APPEND_ENTRIES, .append_entries = {.term = 4}});
    raft("append-result", &(struct raft_message){.type = RAFT_APPEND_ENTRIES_RESULT,
        .append_entries_result = {.term = 5, .rejected = 7, .last_log_index = 6, .features = 1, .capacity = 65535}});
    raft("vote", &(struct raft_message){.type = RAFT_REQUEST_VOTE,
        .request_vote = {.term = 5, .candidate_id = 7, .last_log_index = 3, .last_log_term = 2,
                         .disrupt_leader = true}});
    raft("vote-result", &(struct raft_message){.type = RAFT_REQUEST_VOTE_RESULT,
        .request_vote_result = {.term = 5, .vote_granted = true, .pre_vote = true, .features = 1, .capacity = 9}});
    raft("snapshot", &(struct raft_message){.type = RAFT_INSTALL_SNAPSHOT,
        .install_snapshot = {.term = 9, .last_index = 100, .last_term = 8, .conf_index = 1,
                             .data = {(void *)(uintptr_t) "the table", 9}}});
    raft("timeout-now", &(struct raft_message){.type = RAFT_TIMEOUT_NOW,
        .timeout_now = {.term = 9, .last_log_index = 100, .last_log_term = 8}});
}

/* ------------------------------------------------------------------ frames */

static void frames(const uint8_t *first, size_t len)
{
    static const enum channel CHANNELS[] = {CHANNEL_PING, CHANNEL_RAFT, CHANNEL_FORWARD, CHANNEL_FORWARD_REPLY,
                                            CHANNEL_REPORT};
    uint8_t bytes[8192] = {7, (uint8_t)CHANNEL_ALL}; /* of target_frame.c: the cut, the allowed channels */
    size_t at = 2;

    frame_header(CHANNEL_HELLO, len, bytes + at);
    memcpy(bytes + at + FRAME_HEADER, first, len);
    at += FRAME_HEADER + len;
    seed("frame", "hello", bytes, at);
    for (size_t i = 0; i < sizeof CHANNELS / sizeof CHANNELS[0]; i++) {
        frame_header(CHANNELS[i], 9 * i, bytes + at);
        memset(bytes + at + FRAME_HEADER, 'x', 9 * i);
        at += FRAME_HEADER + 9 * i;
    }
    seed("frame", "all-channels", bytes, at);
    frame_header(CHANNEL_RAFT, channel_max(CHANNEL_RAFT), bytes + at);
    seed("frame", "long", bytes, at + FRAME_HEADER);
    bytes[1] = CHANNEL_BIT(CHANNEL_HELLO);
    seed("frame", "not-allowed", bytes, at);
}

void seeds_peers(void)
{
    uint8_t bytes[4096];

    datagrams();
    flows();
    seals();
    handshakes();
    (void)hello("refused", true, bytes);
    frames(bytes, hello("plain", false, bytes));
    invitation("one", 1);
    invitation("two", 2);
    invitation("three", 3);
    report("witness", 0, 0);
    report("two-links", 2, 2);
    report("full", 16, LINK_PREFIXES_MAX);
    clients();
    uptimes();
    read_rounds();
    raft_messages();
}
