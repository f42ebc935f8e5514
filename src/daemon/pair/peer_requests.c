/* Recognises the rounds of the other node's trials. See peer_requests.h. */

#include "daemon/pair/peer_requests.h"

#include "daemon/pair/gateway_faults.h"

/* Rounds that are further apart than this belong to different trials, or one between them was lost. */
#define ROUND_GAP_MS (PAIR_PROBE_ROUND_MS * 7 / 4)

bool peer_requests_are_arriving(const struct peer_requests *requests, uint64_t now_ms)
{
    return now_ms < requests->round_ms + ROUND_GAP_MS;
}

unsigned peer_requests_record(struct peer_requests *requests, enum peer_request_target target,
                              uint64_t now_ms)
{
    requests->has_any = true;
    if (target == PEER_REQUEST_THIS_NODE) {
        requests->address_ms = now_ms;
    }
    if (target != PEER_REQUEST_GATEWAY || now_ms >= requests->address_ms + PAIR_PROBE_ROUND_MS) {
        return 0;
    }
    if (!peer_requests_are_arriving(requests, now_ms)) {
        requests->n_rounds = 0;
    }
    requests->n_rounds++;
    requests->address_ms = 0;
    requests->round_ms = now_ms;
    if (requests->n_rounds >= GATEWAY_SHORT_TRIAL_ROUNDS) {
        requests->has_trial = true;
        requests->awaited_ms = now_ms;
    }
    return requests->n_rounds;
}
