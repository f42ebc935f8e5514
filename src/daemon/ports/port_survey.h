#ifndef VIPD_DAEMON_PORTS_PORT_SURVEY_H
#define VIPD_DAEMON_PORTS_PORT_SURVEY_H

/* Reads this host's sockets and the packet fence's counts of clients, on a worker's thread. */

#include "daemon/ports/nat_routing.h"
#include "io/fence/ebpf/watched.h"
#include "io/net/connections.h"
#include "io/net/listeners.h"

/* A port that the table has gained or lost. */
struct port_change
{
    struct endpoint at;
    bool is_udp;
    bool is_learnt;
};

struct port_survey
{
    /* The input */
    const struct fence *fence; /* nullptr without the eBPF fence */
    bool reads_counts;         /* A node that owns no VIP has no clients. */
    size_t n_learnt;
    struct port_change *changes; /* The survey passes them to the fence. */
    size_t n_changes;
    struct addr *idle_vips; /* It lists their open connections. */
    size_t n_idle_vips;
    struct nat_search nat; /* It has a result too. */

    /* The result */
    uint64_t began_ms;
    bool has_failed;
    struct listener_list listeners;
    struct fence_port *ports;
    size_t n_ports;
    struct connection_list connections;
    struct endpoint *forwarded; /* the ports of idle VIPs at which a connection is forwarded */
    size_t n_forwarded;
};

/* Makes the survey to which `data` points. This is the work of a job. */
void port_survey_run(void *data);

/* Frees the input and the result, and leaves an empty survey. */
void port_survey_clear(struct port_survey *survey);

#endif
