/* Tests how logs of service are merged, and which outages follow from them (api/vip/service_log.c and
 * outage_watch.c). The leader is node a, and node b owns the VIP. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api_cluster.h"
#include "table/history.h"
#include "table/object_command.h"
#include "table/outage_members.h"

#define FAILOVER_MS 3000
#define TOLERANCE_MS 750

/* Each character stands for a second: "s" is served, "f" is faulty and "." is not held. In `quorum`, "q" has
 * a quorum. In `outage`, "o" marks the first outage if it has lost its holder, and "h" if not. */
static const struct
{
    const char *vip;
    const char *quorum;
    const char *outage;
} CASES[] = {
    {"ss...sssss", "qqqqqqqqqq", "  hhh     "}, {"ss.....sss", "qqqqqqqqqq", "  ooooo   "},
    {"ss...sssss", "qq   qqqqq", "  ooo     "}, {"ssssssssss", "qq      qq", "          "},
    {"ssffffffss", "qqqqqqqqqq", "  hhhhhh  "}, {"ssffffssss", "qqqq    qq", "  hhhh    "},
    {"sff....ffs", "qqqqqqqqqq", " oooooooo "}, {"s..s....ss", "qqqqqqqqqq", " ooooooo  "},
    {".......sss", "qqqqqqqqqq", "          "}, {"ss........", "qqqqqqqqqq", "  oooooooo"},
    {"ss.sssssss", "qqqqqqqqqq", "          "},
};

static struct periods parse_periods(const char *text, char marker)
{
    struct periods set = {0};

    for (int64_t i = 0; text[i] != '\0'; i++) {
        if (text[i] == marker) {
            periods_add(&set, (struct period){i * 1000, (i + 1) * 1000});
        }
    }
    return set;
}

static void test_which_gaps_are_outages(void **state)
{
    FOR_ALL(row, CASES) {
        const struct uptime uptime = {parse_periods(row->vip, 's'), parse_periods(row->vip, 'f')};
        const struct periods watched = parse_periods(row->quorum, 'q');
        const struct outage_search search = {
            .watched = &watched, .bounds = {0, 10000}, .failover_ms = FAILOVER_MS};
        const struct outage outage = outage_find(&uptime, &search);
        char found[] = "          ";

        for (int64_t second = outage.period.from_ms / 1000; second < outage.period.until_ms / 1000;
             second++) {
            found[second] = outage.has_lost_holder ? 'o' : 'h';
        }
        assert_string_equal(found, row->outage);
    }
}

static int open_cluster(void **state)
{
    struct cluster *cluster = cluster_open();

    cluster->table->format = FORMAT_LAST;
    cluster_add_vip(cluster, "web", "10.0.0.50/24", 1);
    cluster_pass(cluster, 8000);
    *state = cluster;
    return 0;
}

static int close_cluster(void **state)
{
    cluster_close(*state);
    return 0;
}

/* Node b claims to have served the VIP for that long until now. */
static void receive_log(struct cluster *cluster, int64_t served_ms)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const int64_t other_clock_ms = 1000000;
    const struct uptime uptime = {.served = {1, {{other_clock_ms - served_ms, other_clock_ms}}}};
    struct uptime_writer writer;

    uptime_writer_init(&writer, &arena, other_clock_ms);
    uptime_writer_add(&writer, "web", &uptime);
    service_log_merge(cluster->log, cluster->table, writer.root, cluster_view(cluster).wall_ms);
}

static void assert_recorded_ms(struct cluster *cluster, uint32_t expected_ms)
{
    uint32_t sum_ms = 0;

    cluster_pass(cluster, 5000);
    for (uint64_t i = 0; i < cluster->table->n_history; i++) {
        const struct history *entry = history_get_entry(cluster->table, i);

        sum_ms += entry->kind == HISTORY_OUTAGE ? entry->took_ms : 0;
    }
    assert_in_range(sum_ms + TOLERANCE_MS, expected_ms, expected_ms + 2 * TOLERANCE_MS);
}

static void lose_quorum(struct cluster *cluster, unsigned ms)
{
    cluster->silent[1] = cluster->silent[2] = true;
    cluster_pass(cluster, ms);
    cluster->silent[1] = cluster->silent[2] = false;
    cluster_pass(cluster, 500);
}

static void test_the_log_of_the_holder_fills_the_time_without_a_quorum(void **state)
{
    lose_quorum(*state, 20000);
    receive_log(*state, 30000);
    assert_recorded_ms(*state, 0);
}

static void test_what_no_log_has_is_an_outage(void **state)
{
    lose_quorum(*state, 20000);
    receive_log(*state, 5500);
    assert_recorded_ms(*state, 15000);
}

static void test_a_holder_that_was_cut_off_does_not_refute_the_quorum(void **state)
{
    struct cluster *cluster = *state;

    cluster->table->nodes[1].links[0].up = false;
    cluster_pass(cluster, 20000);
    cluster->table->nodes[1].links[0].up = true;
    receive_log(cluster, 30000);
    assert_recorded_ms(cluster, 19500);
}

/* The holder's log may arrive before a restarted leader has observed anything. */
static void test_a_restarted_node_has_not_watched_its_absence(void **state)
{
    struct cluster *cluster = *state;
    int64_t now_ms = cluster_view(cluster).wall_ms;

    memset(cluster->log, 0, sizeof *cluster->log);
    periods_add(&cluster->log->watched.served, (struct period){0, now_ms - 20000});
    receive_log(cluster, 10000);
    assert_int_equal(periods_get_end_ms(&cluster->log->vips[0].uptime.served), now_ms);
}

static void test_a_step_of_the_clock_is_no_outage(void **state)
{
    struct cluster *cluster = *state;
    struct api_view view = cluster_view(cluster);

    view.wall_ms += 3600000;
    view.now += 3000 * MS;
    (void)service_log_poll(cluster->log, &view);
    assert_in_range(periods_get_end_ms(&cluster->log->vips[0].uptime.served), view.wall_ms - 6000,
                    view.wall_ms + 1);
}

/* A node that has restarted claims that every VIP was served from the beginning. */
static void test_a_vip_has_no_outage_before_it_was_added(void **state)
{
    struct cluster *cluster = *state;

    cluster_pass(cluster, 20000);
    const int64_t before_ms = cluster_view(cluster).wall_ms - 15000;
    struct vip_spec spec = {.name = "late", .settings = cluster->table->vips[0].settings};
    assert_int_equal(prefix_parse("10.0.0.51/24", &spec.address, nullptr), 0);
    cluster_entry(cluster, &(struct command){.type = COMMAND_VIP_ADD,
                                             .at_ms = cluster_view(cluster).wall_ms,
                                             .vip_add = {.n_vips = 1, .vips = &spec}});
    cluster_pass(cluster, 1000);
    periods_add(&cluster->log->vips[1].uptime.served, (struct period){0, before_ms});
    assert_recorded_ms(cluster, 0);
}

static void set_link(struct cluster *cluster, int node, bool is_up, unsigned then_ms)
{
    cluster->table->nodes[node].links[0].up = is_up;
    cluster_pass(cluster, then_ms);
}

static void assert_outage_of_vip(const struct table *table, const char *name, uint32_t expected_ms)
{
    uint32_t sum_ms = 0;

    FOR_FIRST(entry, table->history, table->n_history) {
        sum_ms += outage_has_member(table, entry, name) ? entry->took_ms : 0;
    }
    assert_in_range(sum_ms + TOLERANCE_MS, expected_ms, expected_ms + 2 * TOLERANCE_MS);
}

static void test_each_vip_has_its_own_outage(void **state)
{
    struct cluster *cluster = *state;

    cluster_add_vip(cluster, "web2", "10.0.0.51/24", 1);
    cluster_add_vip(cluster, "later", "10.0.0.52/24", 2);
    cluster_add_vip(cluster, "spared", "10.0.0.53/24", 0);
    cluster_pass(cluster, 1000);
    set_link(cluster, 1, false, 3000);
    set_link(cluster, 2, false, 10000);
    set_link(cluster, 1, true, 0);
    set_link(cluster, 2, true, 0);
    assert_recorded_ms(cluster, 13000 + 10000);
    assert_outage_of_vip(cluster->table, "web", 13000);
    assert_outage_of_vip(cluster->table, "web2", 13000);
    assert_outage_of_vip(cluster->table, "later", 10000);
    assert_outage_of_vip(cluster->table, "spared", 0);
}

/* Gives the VIP a service with one backend, or replaces that backend. */
static void set_backend(struct cluster *cluster, uint16_t port, unsigned then_ms)
{
    const struct service *present = &cluster->table->services[0];
    struct command command = {.at_ms = cluster_view(cluster).wall_ms};
    union object_spec spec = {};
    struct service *service = &spec.service;

    object_get_type(OBJECT_SERVICE)->init(&spec);
    TEXT_COPY(service->name, "shop");
    service->n_vips = service->n_ports = service->n_backends = 1;
    service->ports[0] = (struct port_range){80, 80};
    service->backends[0] = (struct backend){.at.port = port, .weight = BACKEND_WEIGHT_DEFAULT};
    assert_int_equal(addr_parse("10.0.0.21", &service->backends[0].at.addr), 0);
    const struct object_change change = {
        .kind = OBJECT_SERVICE, .name = present->name, .changed = present->changed, .spec = &spec};
    object_command_write(&command, cluster->table, &change, nullptr);
    cluster_entry(cluster, &command);
    cluster_pass(cluster, then_ms);
}

static void fail_backend(struct cluster *cluster, unsigned then_ms)
{
    const uint64_t changed = cluster->table->services[0].changed;

    cluster_entry(
        cluster,
        &(struct command){
            .type = COMMAND_ALARM,
            .at_ms = cluster_view(cluster).wall_ms,
            .alarm = {.name = "shop", .is_service = true, .changed = changed, .failed_backends = 1}});
    cluster_pass(cluster, then_ms);
}

static void test_wrong_backends_are_an_outage_from_change_to_change(void **state)
{
    set_backend(*state, 80, 10000);
    set_backend(*state, 81, 4000);
    fail_backend(*state, 1000);
    set_backend(*state, 80, 0);
    assert_recorded_ms(*state, 5000);
}

static void test_a_later_failure_is_not_dated_from_the_change(void **state)
{
    struct cluster *cluster = *state;
    const struct check_spec *check = &cluster->table->services[0].check;

    set_backend(cluster, 80, 10000);
    set_backend(cluster, 81, 20000);
    fail_backend(cluster, 5000);
    set_backend(cluster, 80, 0);
    assert_recorded_ms(cluster, 5000 + check->fall * check->every_ms - check->every_ms / 2);
}

static void test_a_step_of_the_clock_repeats_no_outage(void **state)
{
    struct cluster *cluster = *state;
    struct command command;

    set_link(cluster, 1, false, 5000);
    set_link(cluster, 1, true, 0);
    assert_recorded_ms(cluster, 5000);
    struct api_view view = cluster_view(cluster);
    view.wall_ms += 3600000;
    (void)service_log_poll(cluster->log, &view);
    assert_false(outage_watch_find_command(cluster->outages, &view, &command));
}

static void test_a_clock_that_was_ahead_hides_no_outage(void **state)
{
    struct cluster *cluster = *state;

    cluster->table->vips[0].held_ms = cluster_view(cluster).wall_ms + 3600000;
    set_link(cluster, 1, false, 5000);
    set_link(cluster, 1, true, 0);
    assert_recorded_ms(cluster, 5000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_which_gaps_are_outages),
        cmocka_unit_test_setup_teardown(test_the_log_of_the_holder_fills_the_time_without_a_quorum,
                                        open_cluster, close_cluster),
        cmocka_unit_test_setup_teardown(test_what_no_log_has_is_an_outage, open_cluster, close_cluster),
        cmocka_unit_test_setup_teardown(test_a_holder_that_was_cut_off_does_not_refute_the_quorum,
                                        open_cluster, close_cluster),
        cmocka_unit_test_setup_teardown(test_a_step_of_the_clock_is_no_outage, open_cluster, close_cluster),
        cmocka_unit_test_setup_teardown(test_a_vip_has_no_outage_before_it_was_added, open_cluster,
                                        close_cluster),
        cmocka_unit_test_setup_teardown(test_wrong_backends_are_an_outage_from_change_to_change, open_cluster,
                                        close_cluster),
        cmocka_unit_test_setup_teardown(test_a_later_failure_is_not_dated_from_the_change, open_cluster,
                                        close_cluster),
        cmocka_unit_test_setup_teardown(test_each_vip_has_its_own_outage, open_cluster, close_cluster),
        cmocka_unit_test_setup_teardown(test_a_step_of_the_clock_repeats_no_outage, open_cluster,
                                        close_cluster),
        cmocka_unit_test_setup_teardown(test_a_clock_that_was_ahead_hides_no_outage, open_cluster,
                                        close_cluster),
        cmocka_unit_test_setup_teardown(test_a_restarted_node_has_not_watched_its_absence, open_cluster,
                                        close_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
