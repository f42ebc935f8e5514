/* Tests the rule for stateless VIPs with a table of cases (stateless_rule.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "ownership/holder/stateless/stateless_rule.h"

/* Unless a case says otherwise, this node is fit, and the VIP is unattended. */
#define SEEKING .stage = LINK_SEEKING
#define HOLDING .stage = LINK_HOLDING, .is_holding = true
#define OWNER .is_attended = true, .is_leased_owner = true
#define HOLDER(...) .has_holder = true, .holder = {__VA_ARGS__}
#define FAILING .fitness = LINK_FAILING

static void test_each_case_has_its_stage(void **state)
{
    static const struct
    {
        const char *name;
        enum link_stage stage;
        struct link_facts facts;
    } CASES[] = {
        {"The cluster attends to the VIP.", LINK_IDLE, {.is_attended = true}},
        {"The leader gets its time first.", LINK_GRACE, {0}},
        {"Then the node asks.", LINK_SEEKING, {.stage = LINK_GRACE, .is_grace_over = true}},
        {"An early failover has no grace.", LINK_SEEKING, {.is_grace_over = true}},
        {"A better candidate has its turn.", LINK_SEEKING, {SEEKING}},
        {"Nobody answers.", LINK_HOLDING, {SEEKING, .is_own_turn = true}},
        {"The owner returns meanwhile.", LINK_IDLE, {SEEKING, .is_own_turn = true, .is_attended = true}},
        {"A failing node is the last resort.",
         LINK_HOLDING,
         {SEEKING, .is_own_turn = true, .self = {FAILING}}},
        {"An excluded node takes nothing.",
         LINK_EXCLUDED,
         {SEEKING, .is_own_turn = true, .is_excluded = true}},
        {"A stranger has the address.", LINK_WATCHING, {SEEKING, .is_own_turn = true, .has_stranger = true}},
        {"A worse node holds it, and is as fit.",
         LINK_WATCHING,
         {SEEKING, .is_own_turn = true, HOLDER(.order = 9)}},
        {"The holder is less fit.", LINK_SEEKING, {.stage = LINK_WATCHING, HOLDER(FAILING)}},
        {"It is this node's turn to replace it.",
         LINK_HOLDING,
         {SEEKING, .is_own_turn = true, HOLDER(FAILING)}},
        {"Both nodes fail.",
         LINK_WATCHING,
         {SEEKING, .is_own_turn = true, .self = {FAILING}, HOLDER(FAILING)}},
        {"The owner's lease is ending.", LINK_HOLDING, {.is_holding = true, .is_grace_over = true}},
        {"A failing holder knows of no other.",
         LINK_HOLDING,
         {HOLDING, .may_let_go = true, .self = {FAILING}}},
        {"The second holder is worse.", LINK_HOLDING, {HOLDING, .may_let_go = true, HOLDER(.order = 1)}},
        {"The better holder has yet to announce.", LINK_HOLDING, {HOLDING, HOLDER(.is_leased = true)}},
        {"The better holder has announced.",
         LINK_WATCHING,
         {HOLDING, .may_let_go = true, HOLDER(.is_leased = true)}},
        {"A holder becomes excluded.", LINK_EXCLUDED, {HOLDING, .is_excluded = true}},
        {"The new owner has yet to take the VIP.", LINK_HOLDING, {HOLDING, .is_attended = true}},
        {"It has had its time.", LINK_IDLE, {HOLDING, .is_attended = true, .is_relieved = true}},
        {"The holder gets its lease.", LINK_IDLE, {HOLDING, OWNER, .is_relieved = true}},
        {"A leased owner ignores an equal.",
         LINK_IDLE,
         {OWNER, .is_holding = true, .may_let_go = true, HOLDER(.applied = 9)}},
        {"A leased owner has a fitter stand-in.",
         LINK_WATCHING,
         {OWNER, .is_holding = true, .may_let_go = true, .self = {FAILING}, HOLDER(.order = 1)}},
        {"It has recovered.", LINK_IDLE, {.stage = LINK_WATCHING, OWNER, HOLDER(.order = 1)}},
    };

    FOR_ALL(row, CASES) {
        struct link_facts facts = row->facts;

        assert_int_equal(link_rule_decide(&facts), LINK_IDLE); /* The node is no candidate. */
        facts.is_candidate = true;
        if (link_rule_decide(&facts) != row->stage) {
            fail_msg("%s The stage is %d instead of %d.", row->name, link_rule_decide(&facts), row->stage);
        }
    }
}

static void test_fitness_counts_most_then_the_lease_the_table_and_the_order(void **state)
{
    static const struct link_rank BEST_FIRST[] = {
        {LINK_FIT, true, 5, 2},
        {LINK_FIT, true, 5, 3},
        {LINK_FIT, true, 4, 0},
        {LINK_FIT, false, 9, 0},
        {LINK_DRAINED, true, 9, 0},
        {LINK_FAILING, true, 9, 0},
        {LINK_DRAINED_AND_FAILING, true, 9, 0},
    };

    FOR_ALL(first, BEST_FIRST) {
        FOR_ALL(second, BEST_FIRST) {
            assert_int_equal(link_rule_is_better(first, second), first < second);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_case_has_its_stage),
        cmocka_unit_test(test_fitness_counts_most_then_the_lease_the_table_and_the_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
