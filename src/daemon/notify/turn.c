/* Computes the start of a node's turn. See turn.h. */

#include "daemon/notify/turn.h"

uint64_t turn_get_start_ms(uint64_t number, uint64_t due_ms, uint64_t earlier_nodes,
                           const struct turn_claim claims[NODES_MAX])
{
    uint64_t unclaimed_ms = due_ms;

    for (int node = 0; node < NODES_MAX; node++) {
        if (claims[node].number == number && claims[node].until_ms > due_ms) {
            unclaimed_ms = MAX(unclaimed_ms, claims[node].until_ms);
            earlier_nodes &= ~(UINT64_C(1) << node);
        }
    }
    return unclaimed_ms + (uint64_t)__builtin_popcountll(earlier_nodes) * TURN_MS;
}
