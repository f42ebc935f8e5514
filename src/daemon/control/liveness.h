#ifndef VIPD_DAEMON_CONTROL_LIVENESS_H
#define VIPD_DAEMON_CONTROL_LIVENESS_H

/* Looks for signs of life of the nodes that an administrator has declared to be off. */

#include "daemon/control/call.h"
#include "daemon/pair/presence.h"

#define LIVENESS_TEST_MS 1000u /* how long the nodes must stay silent */

struct tested_node
{
    uint64_t id;
    char name[NAME_SIZE];
    int tcp_fd; /* the socket that probes the node's port, or negative */
};

/* Sets and arrays are by slot. */
struct liveness_test
{
    uint64_t named;    /* the tested nodes, or 0 if no test is running */
    uint64_t unprobed; /* those that this round of ARP or ND probes has not reached */
    int probed;        /* the node that was probed last, or SLOT_NONE */
    unsigned n_rounds;
    uint64_t begun_ms;
    uint64_t silence_ms; /* the time since then, without the stalls of this daemon */
    uint64_t counted_at_ms;
    struct tested_node nodes[NODES_MAX];
};

/* Begins a test of the nodes in the slots `named` of `table`, and ends the previous test. */
void liveness_begin(struct liveness_test *test, const struct members *members, const struct table *table,
                    uint64_t named);
void liveness_end(struct liveness_test *test);

/* Calls liveness_refuse_if_alive(), and probes the nodes in turn. Returns whether all have been silent for
 * long enough. The caller polls this function several times a second. */
bool liveness_advance(struct liveness_test *test, const struct members *members, struct presence *presence,
                      struct call *call);

/* Rejects the call because the daemon of the node `name` runs. */
void liveness_refuse_running_daemon(struct call *call, const char *name);

/* Rejects the call if the node that was probed last has shown any sign of life since the test began: a
 * datagram of its vipd or, without --force, a reply to ARP, ND or TCP. Returns whether it has done so. */
bool liveness_refuse_if_alive(struct liveness_test *test, const struct members *members,
                              const struct presence *presence, struct call *call);

#endif
