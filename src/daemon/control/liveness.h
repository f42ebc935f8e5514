#ifndef VIPD_DAEMON_CONTROL_LIVENESS_H
#define VIPD_DAEMON_CONTROL_LIVENESS_H

/* Looks for signs of life of a node that an administrator has declared to be off. */

#include "daemon/control/call.h"
#include "daemon/pair/presence.h"

#define LIVENESS_TEST_MS 1000u /* how long the node must stay silent */

struct liveness_test
{
    uint64_t id; /* 0 if no test is running */
    char name[NAME_SIZE];
    uint64_t begun_ms;
    uint64_t silence_ms; /* the time since then, without the stalls of this daemon */
    uint64_t counted_at_ms;
    int tcp_fd; /* the socket that probes the node's port, or negative */
};

/* Begins a test, and ends the previous one. The caller sends the ARP or ND probes. */
void liveness_begin(struct liveness_test *test, const struct members *members, uint64_t id, const char *name);
void liveness_end(struct liveness_test *test);

/* Adds the time since the previous call to the test, and returns whether the test has lasted long enough. The
 * caller polls this function several times a second, after it has looked for signs of life. */
bool liveness_count_silence(struct liveness_test *test);

/* Rejects the call because the daemon of the node `name` runs. */
void liveness_refuse_running_daemon(struct call *call, const char *name);

/* Rejects the call if the node has shown any sign of life since the test began: a datagram of its vipd or,
 * without --force, a reply to ARP, ND or TCP. Returns whether the call was rejected. */
bool liveness_refuse_if_alive(struct liveness_test *test, const struct members *members,
                              const struct presence *presence, struct call *call);

#endif
