/* Tests how `announce.rate` paces the first probes of VIPs that have moved (daemon/reach/first_probes.h). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/reach/first_probes.h"

#define OWNER 1
#define MOVE_TICK 1000

struct pace_case
{
    uint32_t rate;
    unsigned n_vips;
    unsigned n_probers;
    /* The first and the last probe are sent so many ticks after the move. A second has five ticks. */
    uint32_t first_tick;
    uint32_t last_tick;
};

static const struct pace_case CASES[] = {
    {.rate = 0, .n_vips = 30, .n_probers = 3, .first_tick = 0, .last_tick = 0},
    {.rate = 5, .n_vips = 1, .n_probers = 3, .first_tick = 1, .last_tick = 1},
    {.rate = 5, .n_vips = 30, .n_probers = 1, .first_tick = 30, .last_tick = 59},
    {.rate = 5, .n_vips = 30, .n_probers = 3, .first_tick = 30, .last_tick = 117},
    {.rate = 1000, .n_vips = 30, .n_probers = 3, .first_tick = 0, .last_tick = 0},
    {.rate = 1000, .n_vips = 1000, .n_probers = 2, .first_tick = 5, .last_tick = 14},
};

static void move_vips(struct first_probes *probes, uint32_t rate, unsigned n_vips)
{
    for (unsigned i = 0; i < n_vips; i++) {
        first_probes_record_move(probes, rate, OWNER, MOVE_TICK);
    }
}

static void test_probes_follow_the_announcements_and_share_the_rate(void **state)
{
    FOR_ALL(row, CASES) {
        struct first_probes probes = {0};
        uint32_t tick = MOVE_TICK;

        move_vips(&probes, row->rate, row->n_vips);
        for (unsigned i = 0; i < row->n_vips; i++) {
            while (first_probes_must_wait(&probes, row->rate, OWNER, tick)) {
                tick++;
            }
            if (i == 0) {
                assert_int_equal(tick - MOVE_TICK, row->first_tick);
            }
            first_probes_record_probe(&probes, row->rate, row->n_probers, tick);
        }
        assert_int_equal(tick - MOVE_TICK, row->last_tick);
    }
}

static void test_the_vips_of_another_owner_do_not_wait_for_the_announcements(void **state)
{
    struct first_probes probes = {0};

    move_vips(&probes, 5, 30);
    assert_false(first_probes_must_wait(&probes, 5, OWNER + 1, MOVE_TICK));
}

static void test_no_probe_waits_once_the_rate_is_unset(void **state)
{
    struct first_probes probes = {0};

    move_vips(&probes, 5, 30);
    assert_false(first_probes_must_wait(&probes, 0, OWNER, MOVE_TICK));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_probes_follow_the_announcements_and_share_the_rate),
        cmocka_unit_test(test_the_vips_of_another_owner_do_not_wait_for_the_announcements),
        cmocka_unit_test(test_no_probe_waits_once_the_rate_is_unset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
