#ifndef VIPD_TABLE_ROLE_RULE_H
#define VIPD_TABLE_ROLE_RULE_H

/* This rule decides which server of a role check is the primary, and which ones may be stale primaries
 * (docs/design/health-checks.md#stale-primaries). A server is a node or a backend. A set of servers has a bit
 * for each node's slot, or for each backend's index in its service. */

#include <stdint.h>

#include "table/limits.h"

/* What a server says in one run of a role check. */
enum role_answer
{
    ROLE_ANSWER_DOWN = 0,
    ROLE_ANSWER_UNKNOWN,
    ROLE_ANSWER_REPLICA,
    ROLE_ANSWER_PRIMARY,
};

/* What the table remembers of a role check. Each member is a set of servers. */
struct role_state
{
    uint64_t primary;        /* It stays the primary, whatever it says, until it has a successor. */
    uint64_t retired;        /* This primary has been absent, down or a replica since it last passed. */
    uint64_t contenders;     /* These pass beside the primary, and are not barred yet. */
    uint64_t barred;         /* These get no clients, whatever they say. */
    uint64_t known_replicas; /* These have said `replica` at some time. */
};

struct role_input
{
    /* Each pool is a set of servers that compete for one role. */
    uint64_t pools[NODES_MAX];
    unsigned n_pools;

    uint64_t absent;   /* The results of these servers are out of date. */
    uint64_t passing;  /* These say `primary`. */
    uint64_t failing;  /* These say anything else. A server in neither set has no result yet. */
    uint64_t replicas; /* These failing servers say `replica`. */
    uint64_t unknown;  /* These failing servers say `unknown`. */
    uint64_t owners;   /* These have the clients now, which matters while no primary is recorded. */
    uint64_t chosen;   /* An administrator makes this server the primary. */
    bool is_program;   /* Only a program can say `replica`. */
};

/* The states that change a bar if they last. Both sets are empty unless the primary passes. */
struct role_evidence
{
    uint64_t overlapping; /* These servers pass too, and get a bar. */
    uint64_t demoted;     /* These barred servers fail a check that is no program, and their bar ends. */
};

struct role_decision
{
    struct role_state state;
    struct role_evidence evidence;
};

/* Returns the state that follows from the results. A second call with the same input changes nothing. */
struct role_decision role_decide(const struct role_state *state, const struct role_input *input);

#endif
