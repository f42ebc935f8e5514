/* Tests the verdict on a silent backend, and the pace of its trials (daemon/services/backend_silence.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/services/backend_silence.h"

#define NOW_S 1000

static const struct pool_silence NO_POOL;

static void test_which_evidence_makes_a_backend_silent(void **state)
{
    static const struct
    {
        struct balance_count count;
        bool is_udp;
        bool is_silent;
    } CASES[] = {
        {{.silence = {.n_connections = 2}}, false, false},
        {{.silence = {.n_connections = 3}}, false, true},
        {{.silence = {.n_connections = 1, .lacks_route = true}}, false, true},
        {{.silence = {.n_connections = 50, .answered_s = NOW_S - 2}}, false, false},
        {{.silence = {.n_connections = 3, .answered_s = NOW_S - 3}}, false, true},
        {{.lacks_route = true, .unanswered = 50}, false, false},
        {{.lacks_route = true}, true, true},
    };

    FOR_ALL(row, CASES) {
        struct backend_silence silence = {0};

        backend_silence_update(&silence, &row->count, &NO_POOL, row->is_udp, NOW_S);
        assert_int_equal(silence.is_silent, row->is_silent);
    }
}

static void test_a_backend_hangs_only_beside_one_that_replies(void **state)
{
    static const struct
    {
        struct balance_silence evidence;
        struct balance_silence other;
        bool is_hung;
    } CASES[] = {
        {{.n_requests = 3, .request_s = NOW_S - 3}, {.replied_s = NOW_S}, true},
        {{.n_requests = 2, .request_s = NOW_S - 9}, {.replied_s = NOW_S}, false},
        {{.n_requests = 9, .request_s = NOW_S - 2}, {.replied_s = NOW_S}, false},
        {{.n_requests = 9, .request_s = NOW_S - 9}, {.replied_s = NOW_S - 10}, false},
        {{.n_requests = 9, .request_s = NOW_S - 9},
         {.replied_s = NOW_S, .n_requests = 9, .request_s = NOW_S},
         false},
    };

    FOR_ALL(row, CASES) {
        struct backend_silence silence = {0};
        struct backend_silence other = {0};

        backend_silence_update(&other, &(struct balance_count){.silence = row->other}, &NO_POOL, true, NOW_S);
        const struct pool_silence pool =
            backend_silence_sum_up((const struct backend_silence *[]){&other}, 1);
        backend_silence_update(&silence, &(struct balance_count){.silence = row->evidence}, &pool, true,
                               NOW_S);
        assert_int_equal(silence.is_silent, row->is_hung);
    }
}

static void test_only_an_answer_ends_the_verdict(void **state)
{
    const struct balance_count evidence = {.silence = {.n_connections = 3, .first_s = NOW_S - 4}};
    const struct balance_count answer = {.silence.answered_s = NOW_S + 500};
    struct backend_silence silence = {0};

    backend_silence_update(&silence, &evidence, &NO_POOL, false, NOW_S);
    backend_silence_update(&silence, &(struct balance_count){0}, &NO_POOL, false, NOW_S + 400);
    assert_true(silence.is_silent);
    assert_int_equal(silence.since_s, NOW_S - 4);
    backend_silence_update(&silence, &answer, &NO_POOL, false, NOW_S + 500);
    assert_false(silence.is_silent);
}

/* Runs two scans of three backends, and returns the verdict on the last one. */
static struct backend_silence scan_pool(const struct balance_count counts[3])
{
    struct backend_silence backends[3] = {0};
    const struct backend_silence *const all[] = {&backends[0], &backends[1], &backends[2]};

    for (size_t i = 0; i < 2 * countof(all); i++) {
        const struct pool_silence pool = backend_silence_sum_up(all, countof(all));

        backend_silence_update(&backends[i % countof(all)], &counts[i % countof(all)], &pool, false, NOW_S);
    }
    return backends[2];
}

static void test_backends_share_their_evidence_while_none_answers(void **state)
{
    struct balance_count counts[] = {
        {.silence = {.n_connections = 1, .first_s = NOW_S - 6, .answered_s = NOW_S - 9}},
        {.silence = {.n_connections = 1, .first_s = NOW_S - 5, .answered_s = NOW_S - 8}},
        {.silence = {.n_connections = 1, .first_s = NOW_S - 4, .answered_s = NOW_S - 7}},
    };

    assert_true(scan_pool(counts).is_silent);
    assert_int_equal(scan_pool(counts).since_s, NOW_S - 6);

    counts[0].silence = (struct balance_silence){.answered_s = NOW_S - 3};
    counts[1].silence.n_connections = 50;
    assert_false(scan_pool(counts).is_silent);
}

static void test_trials_are_rare_and_take_turns(void **state)
{
    const uint32_t candidates = 1u << 0 | 1u << 31;
    struct silence_trial trial = {0};

    assert_int_equal(backend_silence_choose_trial(&trial, 0, 0, NOW_S), -1);
    assert_int_equal(backend_silence_choose_trial(&trial, candidates, 0, NOW_S), 31);
    assert_int_equal(backend_silence_choose_trial(&trial, candidates, 5000, NOW_S + 1), -1);
    assert_int_equal(backend_silence_choose_trial(&trial, candidates, 49, NOW_S + 9), -1);
    assert_int_equal(backend_silence_choose_trial(&trial, candidates, 49, NOW_S + 10), 0);
    assert_int_equal(backend_silence_choose_trial(&trial, candidates, 99, NOW_S + 12), 31);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_which_evidence_makes_a_backend_silent),
        cmocka_unit_test(test_a_backend_hangs_only_beside_one_that_replies),
        cmocka_unit_test(test_only_an_answer_ends_the_verdict),
        cmocka_unit_test(test_trials_are_rare_and_take_turns),
        cmocka_unit_test(test_backends_share_their_evidence_while_none_answers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
