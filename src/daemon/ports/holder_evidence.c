/* Weighs the clients, probes and sockets of a port on the VIP's holder. See tracked_port_private.h. */

#include "daemon/ports/tracked_port_private.h"

constexpr uint64_t RECENT_CLIENT_MS = 30000; /* Such clients are expected to follow the VIP. */
constexpr uint8_t OVERRULINGS_MAX = 2;       /* One may be a server that has just restarted. */

static const uint8_t FACTS_OF_SOURCE[] = {
    [PORT_SOURCE_VIP_PROBE] = PORT_FACT_PROBE_AT_VIP,
    [PORT_SOURCE_NODE_PROBE] = PORT_FACT_PROBE_AT_NODE,
    [PORT_SOURCE_SOCKET] = PORT_FACT_SOCKET | PORT_FACT_WILDCARD_SOCKET,
};
static_assert(countof(FACTS_OF_SOURCE) == PORT_SOURCES_N, "each source has a row");

void holder_evidence_follow_clients(struct tracked_port *port, const struct port_sample *sample)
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

enum port_sign holder_evidence_weigh(struct tracked_port *port, const struct port_sample *sample,
                                     bool *ret_is_borrowed)
{
    uint64_t now_ms = sample->now_ms;
    uint64_t failed_ms[PORT_SOURCES_N];

    find_failure_times(port, now_ms, failed_ms);
    update_doubt(port, failed_ms, now_ms);
    struct port_evidence evidence = collect_evidence(port, now_ms);
    *ret_is_borrowed = can_borrow_probe(port, sample);
    if (*ret_is_borrowed) {
        evidence.facts |= PORT_FACT_PROBE_AT_VIP;
        evidence.at_vip = PORT_TEST_FAILED;
    }
    enum port_sign sign = port_rule_find_sign(&evidence);
    if (evidence.is_client_answered || evidence.at_vip == PORT_TEST_PASSED) {
        accept_proof(port, failed_ms);
    } else if (evidence.has_socket && port->is_udp) {
        add_socket_facts(port); /* The server may never reply, or not from the VIP. */
    }
    return sign;
}
