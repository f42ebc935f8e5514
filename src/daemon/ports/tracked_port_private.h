#ifndef VIPD_DAEMON_PORTS_TRACKED_PORT_PRIVATE_H
#define VIPD_DAEMON_PORTS_TRACKED_PORT_PRIVATE_H

/* What the three files behind tracked_port.h share. */

#include "daemon/ports/port_rule.h"
#include "daemon/ports/tracked_port.h"

constexpr uint64_t ARRIVAL_MS = 10000;   /* A failure in this time after a move is due to the move. */
constexpr uint64_t START_MAX_MS = 60000; /* Hooks and units get this long to start a server. */

static inline bool is_failure(enum port_sign sign)
{
    return port_sign_get_state(sign) == PORT_FAILS;
}

static inline enum port_test get_test(const struct probe_record *probe)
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

static inline bool has_failed(const struct probe_record *probe)
{
    return get_test(probe) == PORT_TEST_FAILED || get_test(probe) == PORT_TEST_WRONG_SOURCE;
}

/* Returns the last time at which the port is known to have worked on this holder. */
static inline uint64_t get_proof_ms(const struct port_tenure *tenure)
{
    bool has_passed = get_test(&tenure->at_vip) == PORT_TEST_PASSED;

    return MAX(tenure->served_ms, has_passed ? tenure->at_vip.asked_ms : 0);
}

static inline void add_facts(struct tracked_port *port, uint8_t facts, uint8_t replaced)
{
    struct port_tenure *tenure = &port->tenure;

    tenure->seen_facts = (tenure->seen_facts & ~replaced) | facts;
    tenure->refuted_facts = (tenure->refuted_facts | replaced) & ~facts;
    port->facts = (port->facts & ~replaced) | facts;
}

/* Records the clients that the packet fence has counted since the last sample. */
void holder_evidence_follow_clients(struct tracked_port *port, const struct port_sample *sample);

/* Updates the holder's doubt and the port's facts, and returns what the evidence shows now.
 * `*ret_is_borrowed` says whether the probe of another VIP is part of it. */
enum port_sign holder_evidence_weigh(struct tracked_port *port, const struct port_sample *sample,
                                     bool *ret_is_borrowed);

#endif
