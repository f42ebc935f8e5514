#ifndef VIPD_API_PROBLEMS_OWN_QUORUM_H
#define VIPD_API_PROBLEMS_OWN_QUORUM_H

/* Diagnoses why this node has no quorum. */

#include "api/request/call.h"

/* Checks the address at which this node listens. If the node has no quorum, also adds problems that say why,
 * and which nodes it cannot reach. The other nodes may still hold every VIP. */
void api_diagnose_lost_quorum(const struct api_call *call);

/* What a node without a quorum waits for. */
struct quorum_wait
{
    uint64_t missing;     /* the nodes that may be off; it is 0 if the node has another fault */
    int n_needed;         /* So many of them must return. */
    const char *takeover; /* the command that continues without them, or NULL */
};

/* Returns what this node waits for. It must have no quorum. */
struct quorum_wait api_find_quorum_wait(const struct api_call *call);

struct quorum_remedy
{
    const char *advice;  /* such as "Start a or b. If they are off, run:" */
    const char *command; /* It continues `advice`, and may be NULL. */
};

/* Returns how to end the wait. `is_only_for_changes` is true if no VIP needs a takeover. */
struct quorum_remedy api_advise_on_quorum_wait(const struct api_call *call, const struct quorum_wait *wait,
                                               bool is_only_for_changes);

#endif
