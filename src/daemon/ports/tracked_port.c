/* Follows one port of a VIP, and settles its verdict. See tracked_port.h. */

#include "daemon/ports/tracked_port.h"

#include "base/backoff.h"
#include "daemon/ports/tracked_port_private.h"

constexpr uint16_t DNS_PORT = 53;
constexpr uint64_t BACKDATING_MS = 1000; /* A failure may have begun this long before its first sign. */
constexpr uint64_t KEEPALIVES_MAX = 5;   /* An idle VPN peer sends so many datagrams between two replies. */
constexpr uint32_t FIRST_MEMORY_MS = 600000;
static const struct backoff MEMORY = {.first_ms = FIRST_MEMORY_MS, .max_delay_ms = FIRST_MEMORY_MS << 7};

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
    bool is_borrowed;

    enum port_sign sign = holder_evidence_weigh(port, sample, &is_borrowed);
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
        holder_evidence_follow_clients(port, sample);
        break;
    case PORT_ROLE_HOLDER:
        holder_evidence_follow_clients(port, sample);
        judge_holder(port, sample);
        break;
    }
    port->sampled_ms = sample->now_ms;
}
