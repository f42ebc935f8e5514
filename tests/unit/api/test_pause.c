/* Tests the requests that pause and resume VIPs, and the end of a pause. */

#include "api_bench.h"

static struct cluster *open_site(struct bench *bench)
{
    bench->cluster->table->format = FORMAT_LAST;
    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "group", "site", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.51/24", "name", "mail", "group", "site", NULL), CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.52/24", "name", "db", NULL), CONTROL_DONE);
    cluster_pass(bench->cluster, 1000);
    return bench->cluster;
}

static uint64_t get_left_ms(struct bench *bench, const char *name)
{
    return value_get_uint(shown(bench, name), "pause_left_ms", 0);
}

static void test_a_pause_applies_to_a_group_and_makes_no_revision(void **state)
{
    struct bench *bench = *state;
    const struct table *table = open_site(bench)->table;
    uint64_t revision = table->revision;

    assert_int_equal(ask(bench, "vip.pause", "vips*", "web", NULL), CONTROL_DONE);
    assert_in_range(get_left_ms(bench, "mail"), PAUSE_DEFAULT_MS - 1000, PAUSE_DEFAULT_MS);
    assert_null(value_get(shown(bench, "db"), "paused_until_ms"));
    assert_int_equal(table->revision, revision);

    assert_int_equal(ask(bench, "vip.resume", "vips*", "mail", NULL), CONTROL_DONE);
    assert_null(value_get(shown(bench, "web"), "paused_until_ms"));
    assert_int_equal(ask(bench, "vip.resume", "vips*", "mail", NULL), CONTROL_DONE);
    assert_false(value_as_bool(result(bench, "changed"), true));
}

static void test_each_pause_ends_after_its_own_length(void **state)
{
    struct bench *bench = *state;
    struct cluster *cluster = open_site(bench);

    assert_int_equal(ask(bench, "vip.pause", "vips*", "web", "for_ms#", "12000", NULL), CONTROL_DONE);
    cluster_pass(cluster, 3000);
    assert_int_equal(ask(bench, "vip.pause", "vips*", "db", "for_ms#", "4000", NULL), CONTROL_DONE);
    cluster_pass(cluster, 3500);
    assert_in_range(get_left_ms(bench, "db"), 1, 500);
    cluster_pass(cluster, 1000);
    assert_null(value_get(shown(bench, "db"), "paused_until_ms"));
    assert_in_range(get_left_ms(bench, "web"), 4000, 4500);
    cluster_pass(cluster, 5000);
    assert_null(value_get(shown(bench, "web"), "paused_until_ms"));

    uint64_t applied = cluster->table->applied;
    cluster_pass(cluster, 11000);
    assert_int_equal(cluster->table->applied, applied);
}

static void test_invalid_requests_pause_nothing(void **state)
{
    static const char *const LENGTHS[] = {"0", "999", "86400001", "-5"};
    struct bench *bench = *state;

    (void)open_site(bench);
    FOR_ALL(length, LENGTHS) {
        assert_int_not_equal(ask(bench, "vip.pause", "vips*", "db", "for_ms#", *length, NULL), CONTROL_DONE);
    }
    assert_int_equal(ask(bench, "vip.pause", "vips*", "db,nothing", NULL), CONTROL_NOT_FOUND);
    assert_null(value_get(shown(bench, "db"), "paused_until_ms"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_pause_applies_to_a_group_and_makes_no_revision, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_each_pause_ends_after_its_own_length, setup, teardown),
        cmocka_unit_test_setup_teardown(test_invalid_requests_pause_nothing, setup, teardown),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
