/* Says what follows from a port's state: whether it is learnt, on trial, or needs a probe. See
 * tracked_port.h. */

#include "daemon/ports/tracked_port_private.h"

constexpr uint64_t SOCKET_AGE_MIN_MS = 500;  /* A younger socket may be there for one transfer. */
constexpr uint64_t FIRST_SIGN_MS = 1500;     /* A trial ends if nothing is in doubt by this time. */
constexpr uint64_t FAILURE_REPORT_MS = 2000; /* The leader acts on a failure within this time. */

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
