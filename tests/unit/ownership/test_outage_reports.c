/* Tests how the leader corrects its records by the nodes' reports (ownership/leader/outage_reports.c). Node a
 * leads, and has no quorum for a minute. Without a report, it takes b's VIP to have been down all that time.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api_cluster.h"
#include "table/format.h"
#include "table/history.h"

#define LOSS_S 60
#define TOLERANCE_MS 1500
#define EVENTS_MAX 2

/* The times of a case are seconds after the loss of the quorum. */
struct expected_event
{
    int from_s;
    int until_s;
    bool was_held;
};

struct report_case
{
    const char *name;
    struct uptime reports[2];
    bool has_kept_lease; /* The leader then infers no outage. */
    int earlier_fault_s; /* The VIP's service has failed for this long before the loss. */
    int later_fault_s;   /* It fails for this long after the return of the quorum. */
    struct expected_event events[EVENTS_MAX];
};

static const struct report_case CASES[] = {
    {"no report", .events = {{0, 60}}},
    {"served all the time", {{.served = {1, {{0, 60}}}}}, .events = {{0}}},
    {"served by two nodes in turn",
     {{.served = {1, {{31, 60}}}}, {.served = {1, {{0, 30}}}}},
     .events = {{0}}},
    {"served after a boot", {{.served = {1, {{20, 60}}}}}, .events = {{0, 20}}},
    {"a boot in between", {{.served = {2, {{0, 20}, {35, 60}}}}}, .events = {{20, 35}}},
    {"a fault in between",
     {{.served = {2, {{0, 20}, {40, 60}}}, .faulty = {1, {{20, 40}}}}},
     .events = {{20, 40, .was_held = true}}},
    {"two faults",
     {{.served = {3, {{0, 10}, {20, 30}, {45, 60}}}, .faulty = {2, {{10, 20}, {30, 45}}}}},
     .events = {{10, 20, .was_held = true}, {30, 45, .was_held = true}}},
    {"a pause of the daemon during a fault",
     {{.served = {2, {{0, 10}, {50, 60}}}, .faulty = {2, {{10, 30}, {35, 50}}}}},
     .has_kept_lease = true,
     .events = {{10, 50, .was_held = true}}},
    {"a fault after a boot", {{.served = {1, {{30, 60}}}, .faulty = {1, {{20, 30}}}}}, .events = {{0, 30}}},
    {"a fault on a node while another one served",
     {{.served = {1, {{0, 60}}}}, {.faulty = {1, {{10, 50}}}}},
     .events = {{0}}},
    {"a fault until the return",
     {{.served = {1, {{0, 20}}}, .faulty = {1, {{20, 60}}}, .is_still_faulty = true}},
     .events = {{20, 60, .was_held = true}}},
    {"a fault that outlasts the return",
     {{.served = {1, {{0, 20}}}, .faulty = {1, {{20, 60}}}, .is_still_faulty = true}},
     .later_fault_s = 90,
     .events = {{20, 150, .was_held = true}}},
    {"an earlier fault ends",
     {{.served = {1, {{20, 60}}}, .faulty = {1, {{0, 20}}}}},
     .earlier_fault_s = 15,
     .events = {{-15, 20, .was_held = true}}},
    {"a fault while the leader had a quorum",
     {{.served = {1, {{0, 60}}}, .faulty = {1, {{-100, -50}}}}},
     .events = {{0}}},
};

static void set_service_failing(struct cluster *cluster, bool fails)
{
    struct table *table = cluster->table;

    table->services[0] = (struct service){.name = "site", .n_vips = 1, .n_backends = 1};
    table->services[0].backends[0] =
        (struct backend){.at = table->nodes[1].at, .weight = 1, .has_failed = true};
    table->services_end = fails ? 1 : 0;
}

static void convert_to_unix_times(struct periods *set, int64_t lost_ms)
{
    FOR_FIRST(period, set->items, set->n) {
        *period = (struct period){lost_ms + period->from_ms * 1000, lost_ms + period->until_ms * 1000};
    }
}

static void send_report(struct cluster *cluster, const struct uptime *uptime, int64_t lost_ms)
{
    struct uptime_report report = {.uptime = *uptime,
                                   .without_quorum = {lost_ms, lost_ms + LOSS_S * INT64_C(1000)},
                                   .vips = (uint16_t[]){0},
                                   .n_vips = 1};

    convert_to_unix_times(&report.uptime.served, lost_ms);
    convert_to_unix_times(&report.uptime.faulty, lost_ms);
    cluster_step(cluster, (struct event){.type = EV_UPTIME, .uptime = &report});
}

/* Returns the Unix time at which the quorum was lost. */
static int64_t play_case(struct cluster *cluster, const struct report_case *test)
{
    cluster_add_vip(cluster, "web", "10.0.0.50/24", 1);
    cluster->table->format = FORMAT_LAST;
    cluster_pass(cluster, 3000);
    set_service_failing(cluster, test->earlier_fault_s != 0);
    cluster_pass(cluster, (unsigned)test->earlier_fault_s * 1000);

    const int64_t lost_ms = cluster_view(cluster).wall_ms;
    cluster->silent[1] = cluster->silent[2] = true;
    cluster_pass(cluster, LOSS_S * 1000);
    cluster->silent[1] = cluster->silent[2] = false;
    cluster->lease_histories[1].leased_s = test->has_kept_lease ? 1000 : 0;
    set_service_failing(cluster, test->later_fault_s != 0);
    FOR_ALL(report, test->reports) {
        cluster_pass(cluster, 300);
        send_report(cluster, report, lost_ms);
    }
    cluster_pass(cluster, (unsigned)test->later_fault_s * 1000);
    set_service_failing(cluster, false);
    cluster_pass(cluster, 10000);
    return lost_ms;
}

static bool is_near(int64_t time_ms, int expected_s)
{
    return llabs(time_ms - expected_s * INT64_C(1000)) <= TOLERANCE_MS;
}

static void test_case(void **state)
{
    const struct report_case *test = *state;
    struct cluster *cluster = cluster_open();
    const int64_t lost_ms = play_case(cluster, test);
    unsigned n_events = 0;

    for (uint64_t i = 0; i < cluster->table->n_history; i++) {
        const struct history *entry = history_get_entry(cluster->table, i);

        if (entry->kind != HISTORY_OUTAGE) {
            continue;
        }
        const struct expected_event *expected = &test->events[MIN(n_events, EVENTS_MAX - 1)];
        int64_t until_ms = entry->at_ms - lost_ms;
        int64_t from_ms = until_ms - entry->took_ms;
        if (n_events == EVENTS_MAX || !is_near(from_ms, expected->from_s) ||
            !is_near(until_ms, expected->until_s)) {
            fail_msg("event %u is from %jd ms to %jd ms", n_events, from_ms, until_ms);
        }
        assert_int_equal(history_is_outage_of_held_vips(entry), expected->was_held);
        n_events++;
    }
    assert_true(n_events == EVENTS_MAX || test->events[n_events].until_s == 0);
    assert_int_equal(cluster->table->vips[0].unserved_since_ms, 0);
    assert_int_equal(cluster->table->vips[0].unheld_since_ms, 0);
    cluster_close(cluster);
}

int main(void)
{
    struct CMUnitTest tests[LENGTH(CASES)];

    for (size_t i = 0; i < LENGTH(CASES); i++) {
        tests[i] = (struct CMUnitTest){
            .name = CASES[i].name, .test_func = test_case, .initial_state = (void *)&CASES[i]};
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
