#ifndef VIPD_DAEMON_PAIR_GATEWAY_VERDICT_H
#define VIPD_DAEMON_PAIR_GATEWAY_VERDICT_H

/* Derives a verdict from a node's series of trials of the gateway, and decides which trial comes next. The
 * functions are pure (docs/design/pairs.md). */

#include "daemon/pair/gateway_faults.h"

#define GATEWAY_TRIAL_PAUSE_MS 10000
#define GATEWAY_TRIAL_SHORT_PAUSE_MS 1000 /* A rate limit recovers from the previous trial meanwhile. */

/* All fields are zero before the first trial. */
struct gateway_verdict
{
    bool is_known;
    enum gateway_fault fault;
    uint8_t mac[MAC_SIZE]; /* from which the gateway last replied */

    bool has_passed_rate; /* The last full trial to which the gateway replied has passed. */
    uint64_t full_trial_due_ms;
    unsigned n_unconfirmed;               /* failed trials in a row that have not changed the verdict */
    enum gateway_fault unconfirmed_fault; /* of the last of them */
};

/* Returns the number of rounds for a trial that begins now. */
unsigned gateway_verdict_plan_rounds(const struct gateway_verdict *verdict, uint64_t now_ms);

/* Records a trial whose replies show `fault`. Returns the milliseconds until the next trial. */
uint32_t gateway_verdict_add_trial(struct gateway_verdict *verdict, const struct gateway_replies *replies,
                                   enum gateway_fault fault, uint64_t now_ms);

#endif
