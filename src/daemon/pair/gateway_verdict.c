/* Derives a verdict from a series of trials of the gateway. See gateway_verdict.h. */

#include "daemon/pair/gateway_verdict.h"

#include <string.h>

#define PAUSE_WHILE_SILENT_MS 2000
#define FULL_TRIAL_INTERVAL_MS 600000
#define FULL_TRIAL_INTERVAL_WHILE_LIMITED_MS 30000
#define UNCONFIRMED_MAX 3 /* The next failure counts, even if the faults keep changing. */

unsigned gateway_verdict_plan_rounds(const struct gateway_verdict *verdict, uint64_t now_ms)
{
    return now_ms >= verdict->full_trial_due_ms ? GATEWAY_FULL_TRIAL_ROUNDS : GATEWAY_SHORT_TRIAL_ROUNDS;
}

static uint32_t set_verdict(struct gateway_verdict *verdict, const struct gateway_replies *replies,
                            enum gateway_fault fault)
{
    verdict->is_known = true;
    verdict->fault = fault;
    verdict->n_unconfirmed = 0;
    if (fault == GATEWAY_FAULT_SILENT) {
        return PAUSE_WHILE_SILENT_MS;
    }
    memcpy(verdict->mac, replies->gateway_mac, MAC_SIZE);
    return GATEWAY_TRIAL_PAUSE_MS;
}

static uint32_t defer_to_full_trial(struct gateway_verdict *verdict, enum gateway_fault fault)
{
    if (fault != GATEWAY_FAULT_NONE) {
        verdict->n_unconfirmed++;
        verdict->unconfirmed_fault = fault;
    }
    verdict->full_trial_due_ms = 0;
    return GATEWAY_TRIAL_SHORT_PAUSE_MS;
}

/* A gateway that stops or starts during a trial looks like one with a rate limit, so the same fault must
 * recur. */
static bool is_confirmed(const struct gateway_verdict *verdict, enum gateway_fault fault)
{
    if (!gateway_fault_needs_confirmation(fault) || verdict->n_unconfirmed >= UNCONFIRMED_MAX) {
        return true;
    }
    if (verdict->n_unconfirmed > 0) {
        return fault == verdict->unconfirmed_fault;
    }
    return verdict->is_known && fault == verdict->fault;
}

static uint32_t add_full_trial(struct gateway_verdict *verdict, const struct gateway_replies *replies,
                               enum gateway_fault fault, uint64_t now_ms)
{
    if (!is_confirmed(verdict, fault)) {
        return defer_to_full_trial(verdict, fault);
    }
    if (fault != GATEWAY_FAULT_SILENT) {
        verdict->has_passed_rate = fault == GATEWAY_FAULT_NONE;
    }
    bool is_limited = fault == GATEWAY_FAULT_RATE_LIMIT;
    verdict->full_trial_due_ms =
        now_ms + (is_limited ? FULL_TRIAL_INTERVAL_WHILE_LIMITED_MS : FULL_TRIAL_INTERVAL_MS);
    return set_verdict(verdict, replies, fault);
}

/* A short trial can only confirm what a full one has found. */
static uint32_t add_short_trial(struct gateway_verdict *verdict, const struct gateway_replies *replies,
                                enum gateway_fault fault)
{
    if (fault != GATEWAY_FAULT_NONE) {
        return fault == verdict->fault ? set_verdict(verdict, replies, fault)
                                       : defer_to_full_trial(verdict, fault);
    }
    if (memcmp(verdict->mac, replies->gateway_mac, MAC_SIZE) != 0) {
        return defer_to_full_trial(verdict, fault);
    }
    /* A gateway that returns from a reboot is usable at once. */
    if (verdict->has_passed_rate) {
        return set_verdict(verdict, replies, GATEWAY_FAULT_NONE);
    }
    /* The trial was too short to reach the limit. */
    if (verdict->fault == GATEWAY_FAULT_RATE_LIMIT) {
        return set_verdict(verdict, replies, GATEWAY_FAULT_RATE_LIMIT);
    }
    return defer_to_full_trial(verdict, fault);
}

uint32_t gateway_verdict_add_trial(struct gateway_verdict *verdict, const struct gateway_replies *replies,
                                   enum gateway_fault fault, uint64_t now_ms)
{
    if (replies->n_rounds == GATEWAY_FULL_TRIAL_ROUNDS) {
        return add_full_trial(verdict, replies, fault, now_ms);
    }
    return add_short_trial(verdict, replies, fault);
}
