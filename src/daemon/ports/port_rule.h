#ifndef VIPD_DAEMON_PORTS_PORT_RULE_H
#define VIPD_DAEMON_PORTS_PORT_RULE_H

/* Gives a node's verdict on one port of a VIP, by the table of signs in docs/design/readiness.md. */

#include "table/vip/learnt_port.h"

/* The result of a probe, as far as it is still valid. */
enum port_test : uint8_t
{
    PORT_UNTESTED,
    PORT_TEST_PASSED,
    PORT_TEST_FAILED,
    PORT_TEST_WRONG_SOURCE,
};

struct port_evidence
{
    bool is_holder;
    uint8_t facts; /* enum port_fact: what was seen while the port worked */
    bool has_socket;
    enum port_test at_node;

    /* Only a holder has these. */
    enum port_test at_vip;
    bool is_in_doubt;
    bool is_client_answered; /* since the doubt began, if there is any */
    bool has_lost_clients;   /* TCP clients were answered just before the VIP arrived, and now try in vain. */
};

/* Returns the first sign that applies. The function is pure. */
enum port_sign port_rule_find_sign(const struct port_evidence *evidence);

#endif
