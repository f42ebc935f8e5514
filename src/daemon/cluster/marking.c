/* Decides whether the datagrams to one member carry DSCP CS6. See marking.h. */

#include "daemon/cluster/marking.h"

bool marking_take_due_probe(struct marking *marking, uint64_t now_ms)
{
    if (now_ms < marking->next_probe_ms) {
        return false;
    }
    /* Probes are counted instead of timed, so that a pause of this node does not end the marking. */
    if (marking->n_unanswered == MARKING_LOST_PROBES) {
        marking->has_worked = false;
    } else {
        marking->n_unanswered++;
    }
    marking->next_probe_ms = now_ms + MARKING_RETRY_MS;
    return true;
}

void marking_record_reply(struct marking *marking, uint64_t now_ms)
{
    *marking = (struct marking){.has_worked = true, .next_probe_ms = now_ms + MARKING_RECHECK_MS};
}
