/* The leader sets and withdraws a pair's takeover terms, which name the arbiter that decides whether one node
 * may continue without the other. They are unrelated to Raft's terms. See pair.h. */

#include <string.h>

#include "ownership/leader/leader_private.h"
#include "ownership/pair/pair.h"
#include "ownership/standing/departure.h"

static bool links_share_subnet(const struct link *a, const struct link *b)
{
    FOR_FIRST(own, a->prefixes, a->n_prefixes) {
        FOR_FIRST(other, b->prefixes, b->n_prefixes) {
            if (prefix_is_subnet(own) && prefix_contains(own, &other->addr)) {
                return true;
            }
        }
    }
    return false;
}

/* Returns whether `node` has `gateway` on an interface in the same subnet as `link` of the other node. */
static bool has_gateway_in_subnet(const struct node *node, const struct link *link,
                                  const struct addr *gateway)
{
    FOR_FIRST(candidate, node->links, node->n_links) {
        FOR_FIRST(hop, candidate->hops, candidate->n_hops) {
            if (addr_equal(hop, gateway) && links_share_subnet(candidate, link)) {
                return true;
            }
        }
    }
    return false;
}

/* Returns a gateway that both voters have in a common subnet, or an address of family 0. One on an interface
 * with a default route is preferred. */
static struct addr choose_gateway(const struct table *table)
{
    const struct node *first = &table->nodes[__builtin_ctzll(table->voters)];
    const struct node *second = &table->nodes[63 - __builtin_clzll(table->voters)];
    struct addr chosen = {0};

    FOR_FIRST(link, first->links, first->n_links) {
        FOR_FIRST(hop, link->hops, link->n_hops) {
            if (!has_gateway_in_subnet(second, link, hop) || table_vip_by_addr(table, hop) != SLOT_NONE) {
                continue;
            }
            if (link->out != 0) {
                return *hop;
            }
            if (chosen.family == 0) {
                chosen = *hop;
            }
        }
    }
    return chosen;
}

/* Returns the pair's takeover terms that follow from the cluster's settings. Their `number` is left 0. */
static struct pair_terms make_takeover_terms(const struct table *table)
{
    struct pair_terms terms = {0};

    TEXT_COPY(terms.arbiter, table->settings.arbiter);
    if (streq(terms.arbiter, PAIR_GATEWAY_ARBITER)) {
        terms.gateway = choose_gateway(table);
        terms.promise_ms = table->timing.promise_ms;
    }
    return terms;
}

static bool are_takeover_terms_outdated(const struct core *core)
{
    const struct pair_terms *terms = &core->table->pair;
    struct pair_terms wanted = make_takeover_terms(core->table);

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

static bool is_any_voter_departing(const struct core *core, time_ns now)
{
    FOR_BITS(voter, core->table->voters) {
        if (departure_is_pending(core, voter, now)) {
            return true;
        }
    }
    return false;
}

static void propose_pair_command(struct core *core, enum pair_action action, struct actions *actions)
{
    struct command *command = leader_command(core, COMMAND_PAIR);

    command->pair.action = action;
    if (action == PAIR_SET_TERMS) {
        command->pair.terms = make_takeover_terms(core->table);
    }
    leader_propose(core, actions);
}

bool pair_propose_withdrawal(struct core *core, struct actions *actions)
{
    if (core->table->pair.number == 0) {
        return false;
    }
    propose_pair_command(core, PAIR_WITHDRAW_TERMS, actions);
    return true;
}

bool pair_propose_terms(struct core *core, bool is_settled, time_ns now, struct actions *actions)
{
    const struct table *table = core->table;
    bool is_pair = table->voters == pair_find_two_members(core);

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
    if (!is_pair || !is_settled || is_any_voter_departing(core, now)) {
        return false;
    }
    propose_pair_command(core, PAIR_SET_TERMS, actions);
    return true;
}
