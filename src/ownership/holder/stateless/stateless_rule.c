/* Decides which node holds a stateless VIP. See stateless_rule.h. */

#include "ownership/holder/stateless/stateless_rule.h"

#include <assert.h>

#include "base/rule.h"

bool link_rule_is_better(const struct link_rank *rank, const struct link_rank *other)
{
    if (rank->fitness != other->fitness) {
        return rank->fitness < other->fitness;
    }
    if (rank->is_leased != other->is_leased) {
        return rank->is_leased;
    }
    if (rank->applied != other->applied) {
        return rank->applied > other->applied;
    }
    return rank->order < other->order;
}

bool link_rule_loses(const struct link_facts *facts)
{
    /* Between equally fit nodes, the leader has chosen. A stranger is the owner's address conflict (N6). */
    if (facts->is_leased_owner) {
        return facts->has_holder && facts->holder.fitness < facts->self.fitness;
    }
    if (facts->has_stranger) {
        return true;
    }
    if (!facts->has_holder) {
        return false;
    }
    if (facts->is_holding) {
        return link_rule_is_better(&facts->holder, &facts->self);
    }
    return facts->holder.fitness <= facts->self.fitness;
}

static bool stands_aside(const struct link_facts *facts)
{
    return link_rule_loses(facts) && (!facts->is_holding || facts->may_let_go) && RULE(S3);
}

static enum link_stage decide_attended_vip(const struct link_facts *facts)
{
    if (facts->is_leased_owner && stands_aside(facts)) {
        return LINK_WATCHING;
    }
    if (facts->stage != LINK_HOLDING || facts->is_excluded || facts->is_relieved || stands_aside(facts)) {
        return LINK_IDLE;
    }
    return LINK_HOLDING;
}

enum link_stage link_rule_decide(const struct link_facts *facts)
{
    assert(facts->is_attended || !facts->is_leased_owner);
    assert(facts->is_holding || facts->stage != LINK_HOLDING);

    if (!facts->is_candidate) {
        return LINK_IDLE;
    }
    if (facts->is_attended) {
        return decide_attended_vip(facts);
    }
    if (stands_aside(facts)) {
        return LINK_WATCHING;
    }
    if (facts->stage <= LINK_GRACE && !facts->is_grace_over) {
        return LINK_GRACE;
    }
    if (facts->is_excluded) {
        return LINK_EXCLUDED;
    }
    if (facts->is_holding || facts->is_own_turn) {
        return LINK_HOLDING;
    }
    return LINK_SEEKING;
}
