/* Gives a node's verdict on a port. See port_rule.h. */

#include "daemon/ports/port_rule.h"

static bool has_fact(const struct port_evidence *evidence, enum port_fact fact)
{
    return (evidence->facts & fact) != 0;
}

static enum port_sign find_sign_of_holder(const struct port_evidence *evidence)
{
    enum port_test at_node = has_fact(evidence, PORT_FACT_PROBE_AT_NODE) ? evidence->at_node : PORT_UNTESTED;
    bool is_vip_probed = has_fact(evidence, PORT_FACT_PROBE_AT_VIP) && evidence->at_vip != PORT_UNTESTED;

    if (evidence->is_client_answered) {
        return PORT_SIGN_CLIENT_ANSWERED;
    }
    if (evidence->at_vip == PORT_TEST_PASSED) {
        return PORT_SIGN_PROBE_ANSWERED;
    }
    if (evidence->at_vip == PORT_TEST_WRONG_SOURCE) {
        return PORT_SIGN_WRONG_SOURCE;
    }
    if (has_fact(evidence, PORT_FACT_SOCKET) && !evidence->has_socket) {
        return PORT_SIGN_NO_SOCKET;
    }
    if (is_vip_probed || at_node == PORT_TEST_FAILED) {
        return PORT_SIGN_PROBE_UNANSWERED;
    }
    if (evidence->has_lost_clients) {
        return PORT_SIGN_CLIENTS_UNANSWERED;
    }
    if (at_node == PORT_TEST_PASSED && !evidence->is_in_doubt) {
        return PORT_SIGN_PROBE_ANSWERED;
    }
    return PORT_SIGN_NONE;
}

/* A server may bind to the VIP only when that arrives, unless some standby has had such a socket. */
static bool does_standby_need_socket(const struct port_evidence *evidence)
{
    return has_fact(evidence, PORT_FACT_SOCKET) &&
           (has_fact(evidence, PORT_FACT_WILDCARD_SOCKET) || has_fact(evidence, PORT_FACT_SOCKET_ON_STANDBY));
}

static enum port_sign find_sign_of_standby(const struct port_evidence *evidence)
{
    enum port_test at_node = has_fact(evidence, PORT_FACT_PROBE_AT_NODE) ? evidence->at_node : PORT_UNTESTED;

    if (at_node == PORT_TEST_PASSED) {
        return PORT_SIGN_PROBE_ANSWERED;
    }
    if (does_standby_need_socket(evidence) && !evidence->has_socket) {
        return PORT_SIGN_NO_SOCKET;
    }
    return at_node == PORT_TEST_FAILED ? PORT_SIGN_PROBE_UNANSWERED : PORT_SIGN_NONE;
}

enum port_sign port_rule_find_sign(const struct port_evidence *evidence)
{
    return evidence->is_holder ? find_sign_of_holder(evidence) : find_sign_of_standby(evidence);
}
