/* Follows one port of a VIP. See tracked_port.h. */

#include "daemon/ports/tracked_port.h"

#include "base/backoff.h"
#include "daemon/ports/port_rule.h"

constexpr uint16_t DNS_PORT = 53;
constexpr uint64_t SOCKET_AGE_MIN_MS = 500;  /* A younger socket may be there for one transfer. */
constexpr uint64_t BACKDATING_MS = 1000;     /* A failure may have begun this long before its first sign. */
constexpr uint64_t ARRIVAL_MS = 10000;       /* A failure in this time after a move is due to the move. */
constexpr uint64_t FIRST_SIGN_MS = 1500;     /* A trial ends if nothing is in doubt by this time. */
constexpr uint64_t FAILURE_REPORT_MS = 2000; /* The leader acts on a failure within this time. */
constexpr uint64_t START_MAX_MS = 60000;     /* Hooks and units get this long to start a server. */
constexpr uint64_t RECENT_CLIENT_MS = 30000; /* Such clients are expected to follow the VIP. */
constexpr uint8_t OVERRULINGS_MAX = 2;       /* One may be a server that has just restarted. */
constexpr uint64_t KEEPALIVES_MAX = 5; /* An idle VPN peer sends so many datagrams between two replies. */
constexpr uint32_t FIRST_MEMORY_MS = 600000;
static const struct backoff MEMORY = {.first_ms = FIRST_MEMORY_MS, .max_delay_ms = FIRST_MEMORY_MS << 7};

static const uint8_t FACTS_OF_SOURCE[] = {
    [PORT_SOURCE_VIP_PROBE] = PORT_FACT_PROBE_AT_VIP,
    [PORT_SOURCE_NODE_PROBE] = PORT_FACT_PROBE_AT_NODE,
    [PORT_SOURCE_SOCKET] = PORT_FACT_SOCKET | PORT_FACT_WILDCARD_SOCKET,
};
static_assert(countof(FACTS_OF_SOURCE) == PORT_SOURCES_N, "each source has a row");

static bool is_failure(enum port_sign sign)
{
    return port_sign_get_state(sign) == PORT_FAILS;
}

static enum port_test get_test(const struct probe_record *probe)
{
    if (probe->asked_ms == 0) {
        return PORT_UNTESTED;
    }
    switch (probe->result) {
    case PROBE_ANSWERED:
        return PORT_TEST_PASSED;
    case PROBE_ANSWERED_ELSEWHERE:
        return PORT_TEST_WRONG_SOURCE;
    case PROBE_REFUSED:
    case PROBE_REJECTED:
    case PROBE_SILENT:
        return PORT_TEST_FAILED;
    case PROBE_NOT_SENT:
        break;
    }
    return PORT_UNTESTED;
}

static bool has_failed(const struct probe_record *probe)
{
    return get_test(probe) == PORT_TEST_FAILED || get_test(probe) == PORT_TEST_WRONG_SOURCE;
}

void tracked_port_init(struct tracked_port *port, uint16_t number, bool is_udp)
{
    *port = (struct tracked_port){.has_probe = !is_udp || number == DNS_PORT, .is_udp = is_udp};
}

static void begin_tenure(struct tracked_port *port, const struct port_sample *sample)
{
    if (port->role == PORT_ROLE_HOLDER && is_failure(port->sign) && port->tenure.settled_ms != 0) {
        port->n_failed_tenures = (uint16_t)MIN(port->n_failed_tenures + 1, UINT8_MAX);
        port->remembered_sign = port->sign;
        port->remembered_until_ms = sample->now_ms + backoff_delay_ms(MEMORY, port->n_failed_tenures);
    }
    port->tenure = (struct port_tenure){
        .moved = sample->moved, .has_seen_move = port->sampled_ms != 0, .began_ms = sample->now_ms};
}

void tracked_port_adopt(struct tracked_port *port, const struct learnt_port *learnt, int node,
                        const struct port_sample *sample)
{
    begin_tenure(port, sample);
    port->sign = learnt_port_get_sign(learnt, node);
    if (sample->role == PORT_ROLE_STANDBY || sample->role == PORT_ROLE_UNJUDGED) {
        return;
    }
    port->tenure.served_ms = port->sign == PORT_SIGN_CLIENT_ANSWERED ? 1 : 0;
    port->tenure.are_clients_trying = learnt->impact != PORT_IMPACT_NONE;
    port->tenure.attempted_ms = port->tenure.are_clients_trying ? sample->now_ms : 0;
    port->tenure.fails_since_arrival = learnt->fails_since_arrival;
}

/* A mended server or firewall outdates the failures that were seen before. */
static void follow_sockets_and_probe(struct tracked_port *port, const struct port_sample *sample)
{
    const struct port_sockets *sockets = &sample->sockets;
    const struct probe_record *probe = &sample->at_node;
    bool is_other_socket = sockets->for_vip != port->sockets.for_vip;
    bool has_new_socket = (is_other_socket && sockets->for_vip != 0) ||
                          (sockets->at_node != port->sockets.at_node && sockets->at_node != 0);
    bool is_reached = probe->result == PROBE_ANSWERED || probe->result == PROBE_REFUSED;
    bool has_better_result = has_failed(&port->at_node) && probe->asked_ms != 0 && is_reached &&
                             probe->result != port->at_node.result;

    if (has_new_socket || has_better_result) {
        port->remembered_sign = PORT_SIGN_NONE;
        port->tenure.at_vip = (struct probe_record){0};
    }
    if (is_other_socket || port->sampled_ms == 0) {
        port->socket_ms = sample->now_ms;
        port->n_earlier_clients = port->sampled_ms != 0 ? port->tenure.counts.n_clients : 0;
    }
    port->sockets = *sockets;
    port->at_node = *probe;
}

/* ---------------------------------------------------------------- The holder's evidence */

static void follow_clients(struct tracked_port *port, const struct port_sample *sample)
{
    struct port_tenure *tenure = &port->tenure;
    const struct fence_port_counts *counts = sample->counts;

    if (counts == nullptr || counts->tenure != sample->moved) {
        return;
    }
    bool has_answered = counts->n_replies != tenure->counts.n_replies && counts->n_replies != 0;
    if (has_answered) {
        tenure->served_ms = MAX(port->sampled_ms, 1);
        tenure->waiting_ms = 0;
        port->answered_ms = sample->now_ms;
    }
    if (counts->n_unanswered > 0 && (has_answered || counts->n_unanswered != tenure->counts.n_unanswered)) {
        tenure->attempted_ms = sample->now_ms;
        tenure->waiting_ms = tenure->waiting_ms != 0 ? tenure->waiting_ms : sample->now_ms;
    }
    tenure->counts = *counts;
}

/* Returns the last time at which the port is known to have worked on this holder. */
static uint64_t get_proof_ms(const struct port_tenure *tenure)
{
    bool has_passed = get_test(&tenure->at_vip) == PORT_TEST_PASSED;

    return MAX(tenure->served_ms, has_passed ? tenure->at_vip.asked_ms : 0);
}

/* One survey may see an attempt whose answer is on its way, so it takes two. */
static bool are_clients_waiting(const struct tracked_port *port, uint64_t now_ms)
{
    const struct port_tenure *tenure = &port->tenure;

    return port->has_probe && tenure->waiting_ms != 0 && tenure->waiting_ms < now_ms &&
           tenure->attempted_ms > get_proof_ms(tenure);
}

/* Stores for each source when it last showed a failure that counts, or 0. */
static void find_failure_times(const struct tracked_port *port, uint64_t now_ms, uint64_t ret[PORT_SOURCES_N])
{
    const struct probe_record *at_vip = &port->tenure.at_vip;
    bool is_wrong_source = get_test(at_vip) == PORT_TEST_WRONG_SOURCE;

    ret[PORT_SOURCE_VIP_PROBE] = has_failed(at_vip) ? at_vip->asked_ms : 0;
    ret[PORT_SOURCE_NODE_PROBE] = get_test(&port->at_node) == PORT_TEST_FAILED ? port->at_node.asked_ms : 0;
    ret[PORT_SOURCE_SOCKET] = port->sockets.for_vip == 0 ? now_ms : 0;
    for (int source = 0; source < PORT_SOURCES_N; source++) {
        bool needs_fact = source != PORT_SOURCE_VIP_PROBE || !is_wrong_source;

        if (needs_fact && (port->facts & FACTS_OF_SOURCE[source]) == 0) {
            ret[source] = 0;
        }
    }
}

/* Begins the doubt with its first reason, and ends it if no reason is left. */
static void update_doubt(struct tracked_port *port, const uint64_t failed_ms[PORT_SOURCES_N], uint64_t now_ms)
{
    struct port_tenure *tenure = &port->tenure;
    uint64_t reason_ms = are_clients_waiting(port, now_ms) ? now_ms : UINT64_MAX;
    uint64_t proof_ms = get_proof_ms(tenure);

    if (tenure->doubt_ms != 0 && proof_ms >= tenure->doubt_ms) {
        return; /* The port works, and accept_proof() needs the time. */
    }
    FOR_FIRST(time_ms, failed_ms, PORT_SOURCES_N) {
        if (*time_ms > proof_ms) {
            reason_ms = MIN(reason_ms, *time_ms);
        }
    }
    if (reason_ms == UINT64_MAX) {
        tenure->doubt_ms = 0;
    } else if (tenure->doubt_ms == 0) {
        tenure->doubt_ms = reason_ms;
    }
}

/* A failure counts unless the port has worked since, and a success unless a doubt has begun since. */
static enum port_test get_valid_test(const struct port_tenure *tenure, const struct probe_record *probe)
{
    uint64_t valid_from_ms = has_failed(probe) ? get_proof_ms(tenure) + 1 : tenure->doubt_ms;

    return probe->asked_ms >= valid_from_ms ? get_test(probe) : PORT_UNTESTED;
}

static bool has_lost_clients(const struct tracked_port *port, uint64_t now_ms)
{
    const struct port_tenure *tenure = &port->tenure;

    if (port->is_udp || !tenure->has_seen_move || get_proof_ms(tenure) != 0 || port->answered_ms == 0) {
        return false;
    }
    if (!is_failure(port->sign) && now_ms >= tenure->waiting_ms + ARRIVAL_MS) {
        return false; /* A stray client has tried once, and left. */
    }
    return are_clients_waiting(port, now_ms) && port->answered_ms + RECENT_CLIENT_MS >= tenure->began_ms &&
           tenure->waiting_ms <= tenure->ready_ms + RECENT_CLIENT_MS;
}

static struct port_evidence collect_evidence(const struct tracked_port *port, uint64_t now_ms)
{
    const struct port_tenure *tenure = &port->tenure;

    return (struct port_evidence){.is_holder = true,
                                  .facts = port->facts,
                                  .has_socket = port->sockets.for_vip != 0,
                                  .at_node = get_valid_test(tenure, &port->at_node),
                                  .at_vip = get_valid_test(tenure, &tenure->at_vip),
                                  .is_in_doubt = tenure->doubt_ms != 0,
                                  .is_client_answered =
                                      tenure->served_ms != 0 && tenure->served_ms >= tenure->doubt_ms,
                                  .has_lost_clients = has_lost_clients(port, now_ms)};
}

static void add_facts(struct tracked_port *port, uint8_t facts, uint8_t replaced)
{
    struct port_tenure *tenure = &port->tenure;

    tenure->seen_facts = (tenure->seen_facts & ~replaced) | facts;
    tenure->refuted_facts = (tenure->refuted_facts | replaced) & ~facts;
    port->facts = (port->facts & ~replaced) | facts;
}

static void add_socket_facts(struct tracked_port *port)
{
    uint8_t facts = PORT_FACT_SOCKET | (port->sockets.is_wildcard ? PORT_FACT_WILDCARD_SOCKET : 0);

    add_facts(port, facts, FACTS_OF_SOURCE[PORT_SOURCE_SOCKET]);
    port->tenure.n_overruled[PORT_SOURCE_SOCKET] = 0;
}

/* The port works, so the signs that agree count from now on, and those that keep disagreeing no longer do. */
static void accept_proof(struct tracked_port *port, const uint64_t failed_ms[PORT_SOURCES_N])
{
    struct port_tenure *tenure = &port->tenure;

    for (int source = 0; source < PORT_SOURCES_N; source++) {
        bool is_part_of_doubt = tenure->doubt_ms != 0 && failed_ms[source] >= tenure->doubt_ms;

        if (failed_ms[source] <= tenure->overruled_ms[source] ||
            (!is_part_of_doubt && failed_ms[source] > get_proof_ms(tenure))) {
            continue;
        }
        tenure->overruled_ms[source] = failed_ms[source];
        tenure->n_overruled[source] = (uint8_t)MIN(tenure->n_overruled[source] + 1, OVERRULINGS_MAX);
        if (tenure->n_overruled[source] == OVERRULINGS_MAX) {
            add_facts(port, 0, FACTS_OF_SOURCE[source]);
        }
    }
    if (get_test(&tenure->at_vip) == PORT_TEST_PASSED) {
        add_facts(port, PORT_FACT_PROBE_AT_VIP, 0);
        tenure->n_overruled[PORT_SOURCE_VIP_PROBE] = 0;
    }
    if (get_test(&port->at_node) == PORT_TEST_PASSED) {
        add_facts(port, PORT_FACT_PROBE_AT_NODE, 0);
        tenure->n_overruled[PORT_SOURCE_NODE_PROBE] = 0;
    }
    if (port->sockets.for_vip != 0) {
        add_socket_facts(port);
    }
    tenure->doubt_ms = 0;
    port->n_failed_tenures = 0;
}

/* ---------------------------------------------------------------- Verdicts */

/* Takes `sign` as the verdict once its state has lasted from `since_ms` to evidence of `seen_ms`. */
static void settle(struct tracked_port *port, enum port_sign sign, uint64_t since_ms, uint64_t seen_ms)
{
    struct port_tenure *tenure = &port->tenure;
    enum port_state state = port_sign_get_state(sign);

    if (tenure->pending_ms == 0 || tenure->pending_state != state) {
        tenure->pending_state = state;
        tenure->pending_ms = since_ms;
        tenure->settled_ms = 0;
    }
    if (tenure->settled_ms == 0 && (state == PORT_WORKS || seen_ms >= tenure->pending_ms + PORT_SETTLE_MS)) {
        tenure->settled_ms = seen_ms;
    }
    if (tenure->settled_ms != 0) {
        port->sign = sign;
    }
}

/* Returns the time of the latest evidence for the sign. */
static uint64_t get_evidence_ms(const struct tracked_port *port, enum port_sign sign, uint64_t now_ms)
{
    const struct probe_record *at_vip = &port->tenure.at_vip;

    if (sign == PORT_SIGN_CLIENTS_UNANSWERED) {
        return port->tenure.attempted_ms;
    }
    if (sign != PORT_SIGN_PROBE_UNANSWERED && sign != PORT_SIGN_WRONG_SOURCE) {
        return now_ms;
    }
    uint64_t at_vip_ms = has_failed(at_vip) ? at_vip->ended_ms : 0;
    return MAX(at_vip_ms, has_failed(&port->at_node) ? port->at_node.ended_ms : 0);
}

static void update_impact(struct tracked_port *port, const struct port_sample *sample)
{
    struct port_tenure *tenure = &port->tenure;

    if (!is_failure(port->sign)) {
        tenure->are_clients_trying = false;
        tenure->fails_since_arrival = false;
        return;
    }
    if (tenure->settled_ms == 0) {
        return;
    }
    tenure->served_ms = 0;
    tenure->fails_since_arrival |=
        tenure->has_seen_move && tenure->pending_ms <= tenure->ready_ms + ARRIVAL_MS;
    /* An attempt may be noticed one survey before the failure. */
    bool has_attempt =
        tenure->attempted_ms != 0 && tenure->attempted_ms + BACKDATING_MS >= tenure->pending_ms;
    bool is_recent = tenure->attempted_ms + PORT_CLIENT_MEMORY_MS > sample->now_ms;
    tenure->are_clients_trying =
        sample->counts == nullptr || ((has_attempt || tenure->are_clients_trying) && is_recent);
}

/* There are too few probes for many VIPs. So a firewall that stops the probe of one stands for the others,
 * if their clients wait or they have just arrived. */
static bool can_borrow_probe(const struct tracked_port *port, const struct port_sample *sample)
{
    const struct port_tenure *tenure = &port->tenure;
    const struct probe_record *other = &sample->at_other_vip;

    if ((other->result != PROBE_SILENT && other->result != PROBE_REJECTED) ||
        other->asked_ms <= tenure->at_vip.asked_ms ||
        get_valid_test(tenure, &tenure->at_vip) == PORT_TEST_PASSED) {
        return false;
    }
    if (are_clients_waiting(port, sample->now_ms)) {
        return other->asked_ms >= tenure->waiting_ms;
    }
    return tenure->has_seen_move && get_proof_ms(tenure) == 0 && other->asked_ms >= tenure->ready_ms &&
           sample->now_ms < tenure->ready_ms + ARRIVAL_MS;
}

static bool are_units_starting(const struct tracked_port *port, const struct port_sample *sample)
{
    return sample->has_units && port->sockets.for_vip == 0 && get_proof_ms(&port->tenure) == 0 &&
           sample->now_ms < port->tenure.ready_ms + START_MAX_MS;
}

/* A UDP server need not reply, so its silence is no failure. But it no longer shows that the port works. */
static bool is_silent(const struct tracked_port *port)
{
    const struct port_tenure *tenure = &port->tenure;

    return !port->has_probe && tenure->counts.n_unanswered > KEEPALIVES_MAX &&
           tenure->attempted_ms >= tenure->waiting_ms + PORT_SETTLE_MS;
}

static void judge_holder(struct tracked_port *port, const struct port_sample *sample)
{
    struct port_tenure *tenure = &port->tenure;
    uint64_t now_ms = sample->now_ms;
    uint64_t failed_ms[PORT_SOURCES_N];

    find_failure_times(port, now_ms, failed_ms);
    update_doubt(port, failed_ms, now_ms);
    struct port_evidence evidence = collect_evidence(port, now_ms);
    bool is_borrowed = can_borrow_probe(port, sample);
    if (is_borrowed) {
        evidence.facts |= PORT_FACT_PROBE_AT_VIP;
        evidence.at_vip = PORT_TEST_FAILED;
    }
    enum port_sign sign = port_rule_find_sign(&evidence);
    if (evidence.is_client_answered || evidence.at_vip == PORT_TEST_PASSED) {
        accept_proof(port, failed_ms);
    } else if (evidence.has_socket && port->is_udp) {
        add_socket_facts(port); /* The server may never reply, or not from the VIP. */
    }
    if (sign == PORT_SIGN_PROBE_ANSWERED && port->sign == PORT_SIGN_CLIENT_ANSWERED &&
        tenure->served_ms != 0) {
        sign = port->sign; /* The end of a doubt is not worth a log entry. */
    }
    if (sign == PORT_SIGN_CLIENT_ANSWERED && is_silent(port)) {
        sign = PORT_SIGN_NONE;
    }
    if (sample->is_paused) {
        tenure->paused_ms = now_ms;
    }
    if (is_failure(sign) && (sample->is_paused || are_units_starting(port, sample))) {
        sign = PORT_SIGN_NONE;
    }
    uint64_t since_ms = tenure->doubt_ms != 0 ? MAX(tenure->doubt_ms, now_ms - BACKDATING_MS) : now_ms;
    uint64_t seen_ms = get_evidence_ms(port, sign, now_ms);
    settle(port, sign, MAX(since_ms, MAX(tenure->ready_ms, tenure->paused_ms)),
           is_borrowed ? MAX(seen_ms, sample->at_other_vip.ended_ms) : seen_ms);
    update_impact(port, sample);
}

static void judge_standby(struct tracked_port *port, const struct port_sample *sample)
{
    uint64_t now_ms = sample->now_ms;
    const struct port_evidence evidence = {
        .facts = port->facts, .has_socket = port->sockets.for_vip != 0, .at_node = get_test(&port->at_node)};
    enum port_sign sign = port->role == PORT_ROLE_STANDBY ? port_rule_find_sign(&evidence) : PORT_SIGN_NONE;

    /* A former holder may keep its socket for a moment. */
    bool is_lasting = now_ms >= port->tenure.began_ms + ARRIVAL_MS || !port->tenure.has_seen_move;
    if (port->role == PORT_ROLE_STANDBY && evidence.has_socket && is_lasting &&
        (port->facts & PORT_FACT_WILDCARD_SOCKET) == 0 && (port->facts & PORT_FACT_SOCKET) != 0) {
        add_facts(port, PORT_FACT_SOCKET_ON_STANDBY, 0);
    }
    if (now_ms >= port->remembered_until_ms) {
        port->remembered_sign = PORT_SIGN_NONE;
    }
    if (port->remembered_sign != PORT_SIGN_NONE) {
        settle(port, port->remembered_sign, now_ms - PORT_SETTLE_MS, now_ms);
        return;
    }
    /* A port that fails everywhere at once must not seem better here than on the holder. */
    uint64_t since_ms = is_failure(sign) ? now_ms - BACKDATING_MS : now_ms;
    settle(port, sign, since_ms, get_evidence_ms(port, sign, now_ms));
}

void tracked_port_update(struct tracked_port *port, const struct port_sample *sample)
{
    struct port_tenure *tenure = &port->tenure;

    if (tenure->moved != sample->moved || tenure->began_ms == 0) {
        begin_tenure(port, sample);
    }
    follow_sockets_and_probe(port, sample);
    if (sample->role == PORT_ROLE_HOLDER && (port->role != PORT_ROLE_HOLDER || tenure->ready_ms == 0)) {
        tenure->ready_ms = sample->now_ms;
        tenure->pending_ms = 0;
        port->remembered_sign = PORT_SIGN_NONE;
    }
    port->role = sample->role;
    port->facts = (sample->facts & ~tenure->refuted_facts) | tenure->seen_facts;
    switch (sample->role) {
    case PORT_ROLE_STANDBY:
    case PORT_ROLE_UNJUDGED:
        judge_standby(port, sample);
        break;
    case PORT_ROLE_ARRIVING:
        follow_clients(port, sample);
        break;
    case PORT_ROLE_HOLDER:
        follow_clients(port, sample);
        judge_holder(port, sample);
        break;
    }
    port->sampled_ms = sample->now_ms;
}

/* ---------------------------------------------------------------- Questions */

static bool has_enough_clients(const struct tracked_port *port)
{
    const struct fence_port_counts *counts = &port->tenure.counts;

    if (port->role != PORT_ROLE_HOLDER || counts->n_clients < port->n_earlier_clients + PORT_CLIENTS_MIN) {
        return false;
    }
    return port->sockets.for_vip != 0 || (!counts->is_outgoing && counts->n_replies >= PORT_CLIENTS_MIN);
}

bool tracked_port_can_be_learnt(const struct tracked_port *port)
{
    const struct probe_record *at_vip = &port->tenure.at_vip;

    if (!has_enough_clients(port) || port->sampled_ms < port->socket_ms + SOCKET_AGE_MIN_MS) {
        return false;
    }
    if (port->sockets.for_vip != 0 || !port->has_probe) {
        return true;
    }
    return at_vip->asked_ms != 0 && at_vip->result != PROBE_REFUSED;
}

bool tracked_port_is_open(const struct tracked_port *port, bool is_learnt)
{
    const struct port_tenure *tenure = &port->tenure;

    if (!is_learnt) {
        return has_enough_clients(port) && port->sampled_ms < port->socket_ms + SOCKET_AGE_MIN_MS;
    }
    if (port->role == PORT_ROLE_ARRIVING) {
        return port->sampled_ms < tenure->began_ms + START_MAX_MS;
    }
    if (tenure->waiting_ms == port->sampled_ms && !port->is_udp) {
        return true; /* The next survey shows whether that client gets an answer. */
    }
    /* A probe that cannot be sent must not keep the surveys urgent for ever. */
    return tenure->settled_ms == 0 && port->sampled_ms < tenure->pending_ms + ARRIVAL_MS;
}

bool tracked_port_begins_to_fail(const struct tracked_port *port)
{
    return port->tenure.pending_state == PORT_FAILS && !is_failure(port->sign) &&
           port->sampled_ms < port->tenure.pending_ms + ARRIVAL_MS;
}

bool tracked_port_is_on_trial(const struct tracked_port *port)
{
    const struct port_tenure *tenure = &port->tenure;
    uint64_t now_ms = port->sampled_ms;

    if (!tenure->has_seen_move || port->role == PORT_ROLE_ARRIVING) {
        return tenure->has_seen_move && tracked_port_is_open(port, true);
    }
    if (port->role != PORT_ROLE_HOLDER) {
        return false;
    }
    if (tenure->fails_since_arrival) {
        return now_ms < tenure->settled_ms + FAILURE_REPORT_MS;
    }
    if (get_proof_ms(tenure) != 0 || now_ms >= tenure->ready_ms + ARRIVAL_MS) {
        return false;
    }
    bool awaits_probe =
        (port->facts & PORT_FACT_PROBE_AT_VIP) != 0 && get_test(&tenure->at_vip) == PORT_UNTESTED;
    awaits_probe |= (port->facts & PORT_FACT_PROBE_AT_NODE) != 0 && port->at_node.asked_ms < tenure->ready_ms;
    return now_ms < tenure->ready_ms + (awaits_probe ? PORT_SETTLE_MS : FIRST_SIGN_MS) ||
           ((tenure->doubt_ms != 0 || tenure->pending_state == PORT_FAILS) && tenure->settled_ms == 0);
}

bool tracked_port_has_outlasted_trial(const struct tracked_port *port)
{
    const struct port_tenure *tenure = &port->tenure;

    return tenure->fails_since_arrival && tenure->settled_ms != 0 &&
           port->sampled_ms >= tenure->settled_ms + ARRIVAL_MS;
}

bool tracked_port_serves_clients(const struct tracked_port *port)
{
    return port->tenure.pending_state != PORT_FAILS && port->tenure.doubt_ms == 0 && port->answered_ms != 0 &&
           port->answered_ms + PORT_CLIENT_MEMORY_MS > port->sampled_ms;
}

enum probe_need tracked_port_need_vip_probe(const struct tracked_port *port, bool is_learnt)
{
    const struct port_tenure *tenure = &port->tenure;
    const struct probe_record *at_vip = &tenure->at_vip;

    if (!port->has_probe || port->role != PORT_ROLE_HOLDER) {
        return PROBE_NEED_NONE;
    }
    if (!is_learnt) {
        bool has_new_client = at_vip->asked_ms == 0 || port->answered_ms > at_vip->ended_ms + ARRIVAL_MS;
        return has_enough_clients(port) && has_new_client ? PROBE_NEED_ROUTINE : PROBE_NEED_NONE;
    }
    if (tenure->doubt_ms != 0 && tenure->settled_ms == 0) {
        return PROBE_NEED_URGENT;
    }
    if (is_failure(port->sign) || (tenure->doubt_ms != 0 && tenure->attempted_ms > at_vip->asked_ms)) {
        return PROBE_NEED_REPEATED;
    }
    /* A failure that clients have overruled is either over, or refutes the probe. */
    bool is_disputed = has_failed(at_vip) && (port->facts & PORT_FACT_PROBE_AT_VIP) != 0;
    bool is_untested = at_vip->asked_ms == 0 ||
                       (at_vip->result == PROBE_NOT_SENT && port->sampled_ms < tenure->ready_ms + ARRIVAL_MS);
    return is_untested || is_disputed ? PROBE_NEED_ROUTINE : PROBE_NEED_NONE;
}

enum probe_need tracked_port_need_node_probe(const struct tracked_port *port)
{
    bool is_holder = port->role == PORT_ROLE_HOLDER;
    bool is_expected = (port->facts & PORT_FACT_PROBE_AT_NODE) != 0 && port->role != PORT_ROLE_UNJUDGED;

    if (!port->has_probe || (!is_holder && !is_expected && port->remembered_sign == PORT_SIGN_NONE)) {
        return PROBE_NEED_NONE;
    }
    if (is_holder && is_expected && has_failed(&port->at_node) &&
        port_sign_get_state(port->sign) == PORT_WORKS) {
        return PROBE_NEED_URGENT; /* The standbys must soon learn if the probe no longer counts. */
    }
    if (port->tenure.pending_state == PORT_FAILS || port->tenure.doubt_ms != 0) {
        if (port->tenure.settled_ms == 0) {
            return PROBE_NEED_URGENT;
        }
        return is_failure(port->sign) ? PROBE_NEED_REPEATED : PROBE_NEED_ROUTINE;
    }
    return PROBE_NEED_ROUTINE;
}
