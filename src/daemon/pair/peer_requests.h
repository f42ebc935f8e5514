#ifndef VIPD_DAEMON_PAIR_PEER_REQUESTS_H
#define VIPD_DAEMON_PAIR_PEER_REQUESTS_H

/* Recognises the rounds of the other node's trials among its broadcast or multicast requests. The functions
 * are pure.
 *
 * A round is a request for an address of this node, followed by one for the gateway. The requests of the
 * other node's kernel, which a switch may pass while it answers vipd's, do not come in a series of such
 * pairs. */

#include <stdbool.h>
#include <stdint.h>

enum peer_request_target
{
    PEER_REQUEST_THIS_NODE,
    PEER_REQUEST_GATEWAY,
    PEER_REQUEST_OTHER,
};

struct peer_requests
{
    bool has_any;        /* A request has arrived. */
    uint64_t address_ms; /* when the first request of a round arrived, or 0 after the second */
    uint64_t round_ms;   /* when the last round arrived */
    unsigned n_rounds;   /* in a row */
    bool has_trial;      /* All rounds of a short trial have arrived. */
    uint64_t awaited_ms; /* when that last happened, or since when it can be expected */
};

/* Records a request. If it completes a round, returns how many have arrived in a row, and otherwise 0. */
unsigned peer_requests_record(struct peer_requests *requests, enum peer_request_target target,
                              uint64_t now_ms);

/* Returns whether the other node may be in the middle of a trial. */
bool peer_requests_are_arriving(const struct peer_requests *requests, uint64_t now_ms);

#endif
