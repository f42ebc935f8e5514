#ifndef VIPD_API_PROBLEMS_PAIR_H
#define VIPD_API_PROBLEMS_PAIR_H

/* What `status` and `doctor` say about a pair and its arbiter (docs/two-machines.md). */

#include <stddef.h>
#include <stdint.h>

#include "table/pair.h"

struct api_call;
struct value;

#define API_ARBITER_DETAIL_SIZE 256

/* The last answer of the arbiter to this node. */
enum api_arbiter_state
{
    API_ARBITER_IDLE = 0, /* A program has not been asked; the gateway has not replied. */
    API_ARBITER_AGREED,
    API_ARBITER_REFUSED,
    API_ARBITER_FAILED,
};

/* The pair as this node's log has it. */
struct api_pair
{
    char peer[NAME_SIZE]; /* the other node, or "" if no terms are in force */
    uint64_t peer_id;
    struct pair_terms terms;
    enum api_arbiter_state state;
    uint64_t age_ms; /* of a program's answer */
    char
        detail[API_ARBITER_DETAIL_SIZE]; /* the program's output, or the address for which the peer replied */
};

/* Writes why a node that has just started waits for the other node of its pair. Returns `ret`. */
const char *api_describe_pair_wait(const struct api_pair *pair, char *ret, size_t size);

/* Returns whether this node is one of a pair, and receives no heartbeats from the other one. */
bool api_is_pair_peer_silent(const struct api_call *call);

/* Adds the problem that this node of a pair has no quorum, with its effect and the way out. */
void api_add_silent_peer_problem(const struct api_call *call, int64_t since_ms);

/* Adds a finding about whether this node can use the arbiter that the settings name. */
void api_add_arbiter_finding(const struct api_call *call);

/* Adds the finding that says what two voters do not survive. */
void api_add_two_voters_finding(const struct api_call *call);

/* Returns whether the node that would remain after the loss of `lost` reports that it cannot use the arbiter.
 */
bool api_survivor_lacks_arbiter(const struct api_call *call, int lost);

/* Puts the key `pair`, with the arbiter, into the result of `status` if terms are in force. */
void api_put_pair(const struct api_call *call, struct value *result);

#endif
