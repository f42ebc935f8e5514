/* Compares the sets of base/periods.h with an array that has one flag for each millisecond. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/periods.h"

/* So few times cannot need more than PERIODS_MAX periods. */
#define TIMES_N (2 * PERIODS_MAX)
#define SEEDS_N 2000
#define STEPS_N 12

static void assert_same_times(const struct periods *set, const bool expected[TIMES_N])
{
    for (unsigned i = 0; i < set->n; i++) {
        assert_true(set->items[i].from_ms < set->items[i].until_ms);
        assert_true(i == 0 || set->items[i - 1].until_ms < set->items[i].from_ms);
    }
    for (int time = 0; time < TIMES_N; time++) {
        assert_int_equal(periods_overlap(set, (struct period){time, time + 1}), expected[time]);
    }
}

static void take_random_step(struct periods *set, bool expected[TIMES_N], unsigned *seed)
{
    int from = rand_r(seed) % TIMES_N;
    const struct period period = {from, from + rand_r(seed) % (TIMES_N - from + 1) / (1 + rand_r(seed) % 4)};
    int operation = rand_r(seed) % 8;

    for (int time = 0; time < TIMES_N; time++) {
        bool is_inside = time >= period.from_ms && time < period.until_ms;

        if (operation == 0) {
            expected[time] &= is_inside;
        } else if (is_inside) {
            expected[time] = operation > 3;
        }
    }
    if (operation == 0) {
        periods_clip(set, period);
    } else if (operation > 3) {
        periods_add(set, period);
    } else {
        periods_remove(set, period);
    }
}

static void test_random_changes_give_the_right_times(void **state)
{
    for (unsigned first_seed = 0; first_seed < SEEDS_N; first_seed++) {
        struct periods set = {0};
        bool expected[TIMES_N] = {false};
        unsigned seed = first_seed;

        for (int step = 0; step < STEPS_N; step++) {
            take_random_step(&set, expected, &seed);
            assert_same_times(&set, expected);
        }
    }
}

/* The periods begin every 100 ms, and last 50 ms. */
static struct periods make_full_set(void)
{
    struct periods set = {0};

    for (int64_t i = 0; i < PERIODS_MAX; i++) {
        periods_add(&set, (struct period){100 * i, 100 * i + 50});
    }
    return set;
}

static void test_full_set_closes_its_shortest_gap(void **state)
{
    struct periods set = make_full_set();

    periods_add(&set, (struct period){160, 170});
    assert_int_equal(set.n, PERIODS_MAX);
    assert_int_equal(set.items[1].until_ms, 170);
}

static void test_full_set_drops_its_shortest_period(void **state)
{
    struct periods set = make_full_set();

    periods_remove(&set, (struct period){105, 110});
    assert_int_equal(set.n, PERIODS_MAX);
    assert_int_equal(set.items[1].from_ms, 110);
}

static void test_short_gaps_and_periods_can_be_left_out(void **state)
{
    struct periods set = {3, {{0, 10}, {14, 20}, {25, 30}}};

    periods_close_short_gaps(&set, 5);
    assert_true(periods_equal(&set, &(struct periods){2, {{0, 20}, {25, 30}}}));
    periods_drop_short(&set, 6);
    assert_true(periods_equal(&set, &(struct periods){1, {{0, 20}}}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_changes_give_the_right_times),
        cmocka_unit_test(test_full_set_closes_its_shortest_gap),
        cmocka_unit_test(test_full_set_drops_its_shortest_period),
        cmocka_unit_test(test_short_gaps_and_periods_can_be_left_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
