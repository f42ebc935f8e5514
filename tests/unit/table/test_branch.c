/* Tests the order of branches, and what their nodes do when they meet (table/branch.h). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/base.h"
#include "table/branch.h"
#include "wire/hello.h"

#define TERMS 40 /* the number of a pair's terms */

enum trait
{
    IDLE = 0,
    SERVES = 1 << 0,
    CHANGED = 1 << 1,
};

/* Describes the branch in which the node `id` has made the last of `n_takeovers` takeovers by hand. With
 * none, an arbiter has let it take over. */
static struct branch make_branch(uint32_t n_takeovers, uint64_t id, unsigned traits, int64_t revised_ms)
{
    uint32_t epoch = n_takeovers == 0 ? 0 : epoch_get_next((n_takeovers - 1) * EPOCH_RANKS, id);

    return (struct branch){.epoch = epoch,
                           .log_epoch = epoch,
                           .takeover_number = TERMS,
                           .takeover_node = id,
                           .revised_ms = revised_ms,
                           .has_changes = (traits & CHANGED) != 0,
                           .serves = (traits & SERVES) != 0};
}

/* Describes a branch of a cluster without a pair's terms, in the newest format. */
static struct branch make_dated(uint32_t n_takeovers, uint64_t id, unsigned traits, int64_t taken_over_ms,
                                int64_t revised_ms)
{
    struct branch branch = make_branch(n_takeovers, id, traits, revised_ms);

    branch.takeover_number = 0;
    branch.takeover_node = 0;
    branch.taken_over_ms = n_takeovers == 0 ? 0 : taken_over_ms;
    branch.has_changes = n_takeovers != 0 && revised_ms > taken_over_ms;
    branch.is_dated = true;
    return branch;
}

static struct branch in_pair(struct branch branch, uint64_t id)
{
    branch.takeover_number = TERMS;
    branch.takeover_node = id;
    return branch;
}

struct row
{
    const char *story;
    struct branch winner, loser;
    enum meeting of_winner, of_loser;
};

static void check_meeting(const struct row *row)
{
    if (branch_meet(&row->winner, &row->loser) != row->of_winner ||
        branch_meet(&row->loser, &row->winner) != row->of_loser) {
        fail_msg("%s", row->story);
    }
}

static void test_each_rule_of_the_order_decides_a_meeting(void **state)
{
    const struct row rows[] = {
        {"an empty takeover boots with a cluster that was changed after it", make_dated(0, 0, IDLE, 0, 3),
         make_dated(1, 2, IDLE, 2, 1), MEETING_REFUSE, MEETING_YIELD},
        {"both serve", make_dated(0, 0, SERVES, 0, 3), make_dated(1, 2, SERVES, 2, 1), MEETING_REFUSE,
         MEETING_YIELD},
        {"only the empty takeover serves", make_dated(0, 0, IDLE, 0, 3), make_dated(1, 2, SERVES, 2, 1),
         MEETING_REFUSE, MEETING_YIELD},
        {"a takeover that serves has given up an earlier change", make_dated(1, 2, SERVES, 3, 1),
         make_dated(0, 0, IDLE, 0, 2), MEETING_LEAD, MEETING_FOLLOW},
        {"a takeover that does not serve leaves that change alone", make_dated(0, 0, IDLE, 0, 2),
         make_dated(1, 2, IDLE, 3, 1), MEETING_REFUSE, MEETING_YIELD},
        {"an empty takeover returns to a revived cluster", make_dated(0, 0, SERVES, 0, 1),
         make_dated(1, 2, IDLE, 2, 1), MEETING_REFUSE, MEETING_YIELD},
        {"a takeover with a change returns to a revived cluster", make_dated(1, 2, IDLE, 2, 3),
         make_dated(0, 0, SERVES, 0, 1), MEETING_LEAD, MEETING_FOLLOW},
        {"both serve with changes", make_dated(1, 2, SERVES, 4, 5), make_dated(2, 1, SERVES, 2, 3),
         MEETING_REFUSE, MEETING_YIELD},
        {"all boot without changes", make_dated(1, 2, IDLE, 2, 1), make_dated(0, 0, IDLE, 0, 1), MEETING_LEAD,
         MEETING_FOLLOW},
        {"two empty takeovers boot", make_dated(1, 1, IDLE, 2, 1), make_dated(1, 2, IDLE, 3, 1), MEETING_LEAD,
         MEETING_FOLLOW},
        {"the clock of the node that takes over is behind", make_dated(1, 2, SERVES, 1, 9),
         make_dated(0, 0, SERVES, 0, 9), MEETING_LEAD, MEETING_FOLLOW},
        {"both nodes of a pair serve without changes", in_pair(make_dated(1, 1, SERVES, 2, 1), 1),
         in_pair(make_dated(1, 2, SERVES, 3, 1), 2), MEETING_LEAD, MEETING_FOLLOW},
        {"an arbiter's takeover has a change after an empty one by hand",
         in_pair(make_dated(0, 0, SERVES, 0, 3), 2), in_pair(make_dated(1, 1, SERVES, 2, 1), 1),
         MEETING_REFUSE, MEETING_YIELD},
    };

    FOR_ALL(row, rows) {
        check_meeting(row);
    }
}

/* Version 0.8 knows only this order, and its hellos are not dated. */
static void test_both_nodes_use_the_order_of_format_8_unless_both_are_dated(void **state)
{
    const struct row rows[] = {
        {"an empty takeover boots with a changed cluster",
         make_branch(1, 2, IDLE, 1),
         {.revised_ms = 3},
         MEETING_LEAD,
         MEETING_FOLLOW},
        {"a node returns to the takeover", make_branch(1, 2, SERVES, 1), {0}, MEETING_LEAD, MEETING_FOLLOW},
        {"the lower id starts, and has the later change", make_branch(1, 2, SERVES, 1),
         make_branch(1, 1, CHANGED, 2), MEETING_REFUSE, MEETING_YIELD},
        {"a takeover without changes returns to a revived cluster",
         {.serves = true},
         make_branch(1, 1, IDLE, 0),
         MEETING_REFUSE,
         MEETING_YIELD},
        {"two takeovers return to a cluster with a later change", make_branch(1, 2, SERVES | CHANGED, 3),
         make_branch(2, 1, CHANGED, 2), MEETING_REFUSE, MEETING_YIELD},
        {"a takeover with a change returns to a revived cluster",
         make_branch(1, 1, CHANGED, 2),
         {.revised_ms = 1, .serves = true},
         MEETING_LEAD,
         MEETING_FOLLOW},
        {"an administrator's takeover meets an arbiter's", make_branch(1, 2, SERVES, 1),
         make_branch(0, 1, SERVES | CHANGED, 2), MEETING_LEAD, MEETING_FOLLOW},
        {"only the higher id has changes", make_branch(0, 2, SERVES | CHANGED, 2),
         make_branch(0, 1, SERVES, 1), MEETING_REFUSE, MEETING_YIELD},
        {"both serve with changes", make_branch(1, 1, SERVES | CHANGED, 1),
         make_branch(1, 2, SERVES | CHANGED, 2), MEETING_LEAD, MEETING_FOLLOW},
        {"both boot with changes", make_branch(1, 2, CHANGED, 2), make_branch(1, 1, CHANGED, 1),
         MEETING_REFUSE, MEETING_YIELD},
    };

    FOR_ALL(row, rows) {
        struct row mixed = *row;

        check_meeting(row);
        mixed.winner.is_dated = true;
        check_meeting(&mixed);
        mixed.winner.is_dated = false;
        mixed.loser.is_dated = true;
        check_meeting(&mixed);
    }
}

#define VARIANTS_N (3 * 4 * 3)

static struct branch make_variant(uint64_t id, unsigned variant)
{
    return make_branch(variant % 3, id, variant / 3 % 4, variant / 12);
}

static void test_exactly_one_of_two_branches_wins_in_format_8(void **state)
{
    for (unsigned i = 0; i < VARIANTS_N * VARIANTS_N; i++) {
        struct branch a = make_variant(1, i % VARIANTS_N);
        struct branch b = make_variant(2, i / VARIANTS_N);

        assert_int_not_equal(branch_wins(&a, &b), branch_wins(&b, &a));
        /* A hello may be old. A node that has begun to serve since must not have become the loser. */
        if (branch_wins(&a, &b) && b.serves) {
            a.serves = true;
            assert_true(branch_wins(&a, &b));
        }
    }
}

#define DATED_VARIANTS_N (3 * 2 * 4 * 4)

static struct branch make_dated_variant(uint64_t id, unsigned variant)
{
    return make_dated(variant % 3, id, variant / 3 % 2, variant / 6 % 4, variant / 24);
}

static void check_two_dated_branches(struct branch a, struct branch b)
{
    assert_int_not_equal(branch_wins(&a, &b), branch_wins(&b, &a));
    if (a.revised_ms > MAX(b.revised_ms, b.taken_over_ms)) {
        assert_true(branch_wins(&a, &b));
    }
    /* A hello may be old. A node that has begun to serve since must not have become the loser. */
    if (branch_wins(&a, &b)) {
        a.serves = true;
        assert_true(branch_wins(&a, &b));
    }
}

static void test_the_order_is_total_and_keeps_the_last_change(void **state)
{
    for (unsigned i = 0; i < DATED_VARIANTS_N * DATED_VARIANTS_N; i++) {
        const struct branch a = make_dated_variant(1, i % DATED_VARIANTS_N);
        const struct branch b = make_dated_variant(2, i / DATED_VARIANTS_N);

        check_two_dated_branches(in_pair(a, 1), in_pair(b, 2));
        if (a.epoch == b.epoch) {
            continue;
        }
        check_two_dated_branches(a, b);
        for (unsigned variant = 0; variant < DATED_VARIANTS_N; variant++) {
            const struct branch c = make_dated_variant(3, variant);

            assert_false(branch_wins(&a, &b) && branch_wins(&b, &c) && branch_wins(&c, &a));
        }
    }
}

static void test_a_node_waits_only_if_it_may_still_win_against_an_idle_branch(void **state)
{
    const struct branch receiving = {.epoch = epoch_get_next(0, 1), .is_dated = true};
    const struct branch taken_over = make_dated(1, 1, IDLE, 3, 1);
    const struct branch changed_before = make_dated(0, 0, IDLE, 0, 2);
    const struct branch changed_after = make_dated(0, 0, IDLE, 0, 4);
    const struct branch serving = make_dated(0, 0, SERVES, 0, 2);

    assert_true(branch_may_win_later(&receiving, &changed_after));
    assert_true(branch_may_win_later(&taken_over, &changed_before));
    assert_false(branch_may_win_later(&taken_over, &changed_after));
    assert_false(branch_may_win_later(&taken_over, &serving));
    assert_false(branch_accepts_removal(&taken_over, &changed_before));
    assert_true(branch_accepts_removal(&taken_over, &changed_after));
}

static void test_a_node_with_a_part_of_its_log_keeps_its_term(void **state)
{
    const struct branch serving = {.serves = true};
    const struct branch sibling = make_branch(1, 2, SERVES, 0);
    const struct branch receiving = {.epoch = epoch_get_next(0, 1)};

    assert_int_equal(branch_meet(&receiving, &serving), MEETING_REFUSE);
    assert_int_equal(branch_meet(&receiving, &sibling), MEETING_YIELD);
    assert_true(branch_discards_log(receiving.log_epoch, sibling.epoch));
    assert_false(branch_discards_log(receiving.epoch, serving.epoch));
}

static void test_only_a_serving_winner_ignores_its_removal_by_an_idle_branch(void **state)
{
    const struct branch old = {0};
    const struct branch old_and_serving = {.serves = true};
    const struct branch taken_over = make_branch(1, 1, SERVES, 0);

    assert_true(branch_accepts_removal(&old_and_serving, &taken_over));
    assert_true(branch_accepts_removal(&taken_over, &old_and_serving));
    assert_false(branch_accepts_removal(&taken_over, &old));
}

static void test_a_hello_carries_the_branch(void **state)
{
    struct hello sent = {.protocol_min = 1, .protocol_max = 1, .refused = true, .has_branch = true};
    struct hello received;
    uint8_t bytes[1024];
    size_t len = 0;

    sent.branch = make_branch(2, 3, SERVES | CHANGED, 1700000000000);
    sent.branch.log_epoch = 0;
    assert_int_equal(hello_encode(&sent, bytes, sizeof bytes, &len), 0);
    assert_int_equal(hello_decode(bytes, len, &received), 0);
    assert_true(received.has_branch && received.branch.serves && received.branch.has_changes);
    assert_int_equal(received.branch.epoch, sent.branch.epoch);
    assert_int_equal(received.branch.log_epoch, 0);
    assert_int_equal(received.branch.takeover_number, TERMS);
    assert_int_equal(received.branch.takeover_node, 3);
    assert_int_equal(received.branch.revised_ms, sent.branch.revised_ms);
    assert_false(received.branch.is_dated);

    sent.branch.is_dated = true;
    for (sent.branch.taken_over_ms = 0; sent.branch.taken_over_ms < 2; sent.branch.taken_over_ms++) {
        assert_int_equal(hello_encode(&sent, bytes, sizeof bytes, &len), 0);
        assert_int_equal(hello_decode(bytes, len, &received), 0);
        assert_true(received.branch.is_dated);
        assert_int_equal(received.branch.taken_over_ms, sent.branch.taken_over_ms);
    }

    sent.branch.epoch = EPOCH_MAX + 1;
    assert_int_equal(hello_encode(&sent, bytes, sizeof bytes, &len), 0);
    assert_int_not_equal(hello_decode(bytes, len, &received), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_rule_of_the_order_decides_a_meeting),
        cmocka_unit_test(test_exactly_one_of_two_branches_wins_in_format_8),
        cmocka_unit_test(test_both_nodes_use_the_order_of_format_8_unless_both_are_dated),
        cmocka_unit_test(test_the_order_is_total_and_keeps_the_last_change),
        cmocka_unit_test(test_a_node_waits_only_if_it_may_still_win_against_an_idle_branch),
        cmocka_unit_test(test_a_node_with_a_part_of_its_log_keeps_its_term),
        cmocka_unit_test(test_only_a_serving_winner_ignores_its_removal_by_an_idle_branch),
        cmocka_unit_test(test_a_hello_carries_the_branch),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
