/* This file is the rule for primaries and bars, for nodes and for backends. See role_rule.h. */

#include "table/role_rule.h"

#include "base/base.h"

static uint64_t get_lowest_bit(uint64_t set)
{
    return set & -set;
}

/* Returns the primary of a pool, or 0 if it has none yet. */
static uint64_t choose_primary(const struct role_state *state, const struct role_input *input, uint64_t pool)
{
    uint64_t eligible = pool & ~input->absent & ~state->barred;
    uint64_t passing = eligible & input->passing;
    /* A server without a result, as after a restart of vipd, keeps the role that it has. */
    uint64_t standing = passing | (eligible & ~input->failing & ~state->retired);
    uint64_t incumbent = pool & state->primary;

    if ((pool & input->chosen) != 0) {
        return input->chosen;
    }
    if ((incumbent & standing) != 0) {
        return incumbent & standing;
    }
    if (incumbent == 0 && (input->owners & standing) != 0) {
        return input->owners & passing;
    }
    return passing != 0 ? get_lowest_bit(passing) : incumbent;
}

static void decide_pool(const struct role_input *input, uint64_t pool, struct role_decision *decision)
{
    struct role_state *state = &decision->state;
    uint64_t present = pool & ~input->absent;
    uint64_t passing = present & input->passing;
    uint64_t replicas = present & input->replicas;
    uint64_t primary = choose_primary(state, input, pool);

    if (input->is_program) {
        state->barred |= pool & state->primary & ~primary;
    }
    state->barred &= ~(replicas | (pool & input->chosen));
    state->known_replicas |= replicas;
    state->primary = (state->primary & ~pool) | primary;
    state->retired |= pool & (input->absent | (input->failing & ~input->unknown));
    state->retired &= state->primary & ~passing;

    uint64_t contenders = passing & ~primary & ~state->barred;
    state->contenders |= contenders;
    if ((primary & passing) == 0) {
        return;
    }
    decision->evidence.overlapping |= contenders;
    if (!input->is_program) {
        decision->evidence.demoted |= present & input->failing & state->barred;
    }
}

struct role_decision role_decide(const struct role_state *state, const struct role_input *input)
{
    struct role_decision decision = {.state = *state};

    decision.state.contenders = 0;
    FOR_FIRST(pool, input->pools, input->n_pools) {
        decide_pool(input, *pool, &decision);
    }
    return decision;
}
