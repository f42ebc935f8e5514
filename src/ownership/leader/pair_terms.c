/* The leader sets and withdraws a pair's takeover terms, which name the arbiter that decides whether one node
 * may continue without the other. They are unrelated to Raft's terms. See pair.h. */

#include <string.h>

#include "ownership/leader/leader_private.h"
#include "ownership/pair/pair.h"
#include "ownership/standing/departure.h"
#include "table/arbiter.h"

/* This promise does not depend on the timing, so that a change of the timing needs no new terms. */
#define GATEWAY_PROMISE_MS 1000

/* Returns the arbiter for the pair's takeover terms, which never say `unset`. */
static const char *resolve_arbiter(const struct table *table)
{
    return arbiter_is_unset(&table->settings) ? "" : table->settings.arbiter;
}

/* Returns the pair's takeover terms that follow from the cluster's settings. Their `number` is left 0. */
static struct pair_terms make_takeover_terms(const struct core *core)
{
    const struct table *table = core->table;
    struct pair_terms terms = {0};

    TEXT_COPY(terms.arbiter, resolve_arbiter(table));
    if (streq(terms.arbiter, PAIR_GATEWAY_ARBITER)) {
        terms.gateway = arbiter_choose_gateway(table);
        terms.promise_ms = RULE(P2_TIMING) ? GATEWAY_PROMISE_MS : table->timing.promise_ms;
    }
    return terms;
}

static bool are_takeover_terms_outdated(const struct core *core)
{
    const struct pair_terms *terms = &core->table->pair;
    struct pair_terms wanted = make_takeover_terms(core);

    /* An arbiter program grants each number of the takeover terms to only one node. Once a node has claimed
     * the current number, the other node needs new terms to be able to take over. */
    FOR_BITS(voter, core->table->voters) {
        if (core->hearing[voter].last.claimed_number == terms->number && RULE(P2_RENEW)) {
            return true;
        }
    }
    return !streq(terms->arbiter, wanted.arbiter) || !addr_equal(&terms->gateway, &wanted.gateway) ||
           terms->promise_ms != wanted.promise_ms;
}

static void propose_pair_command(struct core *core, enum pair_action action, struct actions *actions)
{
    struct command *command = leader_command(core, COMMAND_PAIR);

    command->pair.action = action;
    if (action == PAIR_SET_TERMS) {
        command->pair.terms = make_takeover_terms(core);
    }
    leader_propose(core, actions);
}

bool pair_propose_withdrawal(struct core *core, struct actions *actions)
{
    if (core->table->pair.number == 0) {
        return false;
    }
    /* A withdrawal that cannot commit would forbid the takeover from a node whose disk is dead (P3). */
    if (core_find_blocking_disks(core, core->last_now) == 0) {
        propose_pair_command(core, PAIR_WITHDRAW_TERMS, actions);
    }
    return true;
}

bool pair_propose_terms(struct core *core, bool is_settled, time_ns now, struct actions *actions)
{
    const struct table *table = core->table;
    bool is_pair = pair_needs_terms(core);

    if (core->pair.split_brain_number != 0 && core->pair.split_brain_number == table->takeover.number &&
        !table->takeover.had_split_brain) {
        propose_pair_command(core, PAIR_RECORD_SPLIT_BRAIN, actions);
        return true;
    }
    if (table->pair.number != 0) {
        if (is_pair && !are_takeover_terms_outdated(core)) {
            return false;
        }
        return pair_propose_withdrawal(core, actions);
    }
    if (!is_pair || !is_settled || departure_is_any_pending(core, now)) {
        return false;
    }
    propose_pair_command(core, PAIR_SET_TERMS, actions);
    return true;
}
