#ifndef VIPD_WIRE_PORT_MESSAGES_H
#define VIPD_WIRE_PORT_MESSAGES_H

/* The arguments of the requests by which nodes find out whether they are ready (docs/design/readiness.md). */

#include "base/addr.h"
#include "table/vip/learnt_port.h"
#include "wire/value.h"

/* "ports.probe" asks a node to probe a port of the sender, and "ports.probed" returns it with the result. */
struct port_probe_message
{
    struct endpoint at;
    bool is_udp;
    uint64_t asked_ms; /* by the clock of the node that has asked */
    uint8_t result;    /* enum probe_result */
};

const struct value *port_probe_message_encode(const struct port_probe_message *message,
                                              struct value_arena *arena);

/* Returns false if the arguments are malformed. */
[[nodiscard]] bool port_probe_message_parse(const struct value *args, struct port_probe_message *ret);

/* "ports.report" brings a node's verdicts to the leader. */
const struct value *port_updates_encode(const struct port_update *updates, size_t n,
                                        struct value_arena *arena);

/* Returns the number of updates. It skips those that are malformed. */
unsigned port_updates_parse(const struct value *args, struct port_update ret[PORT_UPDATES_MAX]);

#endif
