/* Tests when a service's clients count as kept after a change (daemon/services/client_rate.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/base.h"
#include "daemon/services/client_rate.h"

#define OLD_INDEX 7
#define NEW_INDEX 9
#define UNDO_S 8

struct story
{
    const char *name;
    unsigned before_per_s;
    unsigned n_in_last_second;
    unsigned pause_s;
    unsigned after_per_s;
    bool is_kept;
};

static void record_clients(struct client_rate *rate, unsigned per_s, unsigned seconds, uint64_t index,
                           uint64_t *now_ms)
{
    for (unsigned i = 0; i < seconds; i++) {
        *now_ms += 1000;
        client_rate_record(rate, per_s, index, *now_ms);
    }
}

static void test_a_change_must_keep_a_fifth_of_the_clients(void **state)
{
    static const struct story STORIES[] = {
        {"The rate stays the same.", 30, 30, 0, 30, true},
        {"A third of the clients remain.", 30, 30, 0, 10, true},
        {"One client of thirty remains.", 30, 30, 0, 1, false},
        {"No client remains.", 30, 30, 0, 0, false},
        {"The clients return after a short outage.", 30, 30, 4, 30, true},
        {"A burst has ended just before the change.", 3, 3000, 0, 3, true},
        {"The VIP returns to this node after an hour.", 30, 30, 3600, 1, true},
    };

    FOR_ALL(story, STORIES) {
        struct client_rate rate = {0};
        uint64_t now_ms = 1000000;

        record_clients(&rate, story->before_per_s, 10, OLD_INDEX, &now_ms);
        record_clients(&rate, story->n_in_last_second, 1, OLD_INDEX, &now_ms);
        assert_true(client_rate_is_busy(&rate, now_ms));
        record_clients(&rate, 0, story->pause_s, NEW_INDEX, &now_ms);
        record_clients(&rate, story->after_per_s, story->is_kept ? 2 : UNDO_S, NEW_INDEX, &now_ms);
        if (rate.used_index != (story->is_kept ? NEW_INDEX : OLD_INDEX)) {
            fail_msg("%s", story->name);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_change_must_keep_a_fifth_of_the_clients),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
