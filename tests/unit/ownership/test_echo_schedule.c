/* Tests when a watcher sends its requests, and when it takes an owner for silent (echo_schedule.h). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "ownership/holder/stateless/echo_schedule.h"

constexpr uint64_t OWNER = 1u << 3;
constexpr uint64_t SOUND_OWNER = 1u << 5;
constexpr int NOT_LOST = -1;

struct story
{
    const char *name;
    const char *fates; /* of OWNER's requests: 'r' is answered, 'x' is lost. The last one repeats. */
    int lost_ms;
    unsigned n_requests; /* in two seconds */
    bool is_replying;    /* at the end */
};

static void play(const struct story *story)
{
    constexpr time_ns START = 1000 * MS;
    struct echo_schedule schedule = {0};
    uint64_t replied = 0;
    unsigned n_requests = 0;
    int lost_ms = NOT_LOST;

    echo_schedule_set_owners(&schedule, OWNER | SOUND_OWNER, START);
    for (time_ns now = START; now < START + 2000 * MS; now = schedule.due_at) {
        uint64_t before = schedule.replying;

        replied = echo_schedule_step(&schedule, replied, now);
        assert_false(before & ~schedule.replying & SOUND_OWNER);
        if ((before & ~schedule.replying & OWNER) != 0) {
            lost_ms = (int)((now - START) / MS);
        }
        if ((replied & OWNER) != 0) {
            replied &= story->fates[MIN(n_requests, strlen(story->fates) - 1)] == 'r' ? UINT64_MAX : ~OWNER;
            n_requests++;
        }
    }
    if (lost_ms != story->lost_ms || n_requests != story->n_requests ||
        ((schedule.replying & OWNER) != 0) != story->is_replying) {
        fail_msg("%s It was lost after %d ms, and got %u requests.", story->name, lost_ms, n_requests);
    }
}

static void test_silence_counts_only_after_a_reply_and_two_misses(void **state)
{
    static const struct story STORIES[] = {
        {"The owner always replies.", "r", NOT_LOST, 100, true},
        {"One request is lost.", "rxr", NOT_LOST, 100, true},
        {"Every other request is lost.", "rxrxrxr", NOT_LOST, 100, true},
        {"The owner loses power.", "rx", 42, 4, false},
        {"The owner is cut off for a moment.", "rxxr", 42, 53, true},
        {"A firewall drops all requests.", "x", NOT_LOST, 2, false},
    };

    FOR_ALL(story, STORIES) {
        play(story);
    }
}

static void test_a_request_after_a_stall_of_the_watcher_gets_its_whole_time(void **state)
{
    struct echo_schedule schedule = {0};

    echo_schedule_set_owners(&schedule, OWNER, MS);
    assert_int_equal(echo_schedule_step(&schedule, 0, MS), OWNER);
    assert_int_equal(echo_schedule_step(&schedule, OWNER, 500 * MS), OWNER);
    assert_int_equal(schedule.due_at, 500 * MS + ECHO_INTERVAL_NS);
    assert_int_equal(schedule.replying, OWNER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_silence_counts_only_after_a_reply_and_two_misses),
        cmocka_unit_test(test_a_request_after_a_stall_of_the_watcher_gets_its_whole_time),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
