#ifndef VIPD_WIRE_CLIENTS_REPORT_H
#define VIPD_WIRE_CLIENTS_REPORT_H

/* What the clients of a node's VIPs get, as its packet fence has counted it. Nodes send that to each other in
 * the request "clients.report". See docs/design/readiness.md. */

#include "base/addr.h"
#include "table/vip/learnt_port.h"
#include "wire/value.h"

#define SERVED_PORTS_MAX 4096

/* A port at which a VIP has served clients. */
struct served_port
{
    struct endpoint at;
    bool is_udp;
    uint32_t idle_ms; /* the time between its last answer and the report */
    uint64_t moved;   /* The counts began with the VIP's move that has this log index. */
    uint64_t n_attempts;
    uint64_t n_answers;
    uint64_t n_refusals;
    uint64_t n_recent_attempts; /* These count the last minute. */
    uint64_t n_recent_answers;
    uint64_t n_recent_refusals;
    enum port_sign sign; /* Only a node's own report has these two. The others read them from the table. */
    enum port_impact impact;
};

struct clients_report
{
    unsigned n_ports;
    struct served_port ports[SERVED_PORTS_MAX]; /* ordered by their VIPs' addresses */
};

/* Returns the report as the arguments of the request. */
const struct value *clients_report_encode(const struct clients_report *report, struct value_arena *arena);

/* Reads those arguments. It skips a port that is malformed or out of order. */
void clients_report_parse(const struct value *args, struct clients_report *ret);

/* Returns the number of a VIP's ports, and stores the first in *ret. `report` may be NULL. */
unsigned clients_report_find_ports(const struct clients_report *report, const struct addr *vip,
                                   const struct served_port **ret);

#endif
