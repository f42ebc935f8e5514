/* Tests how the API reports the verdicts on ports. api_story.h has the cluster, in which c holds the VIP web,
 * and api_reports.h has the columns of a row. */

#include "api/vip/clients.h"
#include "api/vip/port_failures.h"
#include "api_reports.h"

/* Only the owner can add a port, so c comes first. */
#define ALL_WORK "judge_port cab probe-answered; "
#define WARNING_OF(node)                                                                                     \
    "warning: [prod] port 80/tcp of VIP web fails on node " node ": no server listens there"

/* clang-format off */
static const struct report_case CASES[] = {
    {"all nodes work", ALL_WORK "wait 12s", .causes = "",
     .replies = {{"status", {"survives=true"}},
                 {"doctor", {"check=readiness ok=true *cause=ok"}},
                 {"vip.show name web", {"node=a protocol=tcp port=80 state=works", "node=c *state=works", "!state=unknown"}}}},
    {"unknown standbys change nothing", "judge_port c client-answered; wait 12s", .causes = "",
     .replies = {{"status", {"survives=true"}},
                 {"doctor", {"ok=true *a and b *vip=web protocol=tcp port=80 *cause=port-unknown"}},
                 {"vip.show name web", {"node=a *state=unknown", "node=c *state=works"}}}},
    {"the only standby fails", ALL_WORK "limit bc web; judge_port b no-socket; wait 5s", .causes = "port-failing",
     .problems = {"80/tcp of VIP web fails on node b"}, .notification = WARNING_OF("b"),
     .replies = {{"status", {"outages=0 *survives=false", "node=b vip=web protocol=tcp port=80 *cause=port-failing",
                             "node=c quorum=true unheld=0", "node=b vip=web n_vips=1 protocol=tcp port=80"}},
                 {"doctor", {"ok=true *cause=no-redundancy"}},
                 {"explain vip web", {"node=b protocol=tcp port=80 state=fails"}},
                 {"explain node b", {"can_hold=true", "ok=false *80/tcp *cause=port-failing"}},
                 {"vip.show name web", {"node=b *state=fails", "!node=a protocol"}}}},
    {"a node that may not hold the VIP", ALL_WORK "judge_port a no-socket; limit bc web; wait 12s", .causes = ""},
    {"the verdict of a dead node is outdated", ALL_WORK "judge_port b no-socket; kill b", .causes = "node-down",
     .notification = "warning: [prod] node b failed; 1 VIP moved, all are held",
     .replies = {{"vip.show name web", {"node=b protocol=tcp port=80 state=unknown"}}}},
    {"the holder fails one of its ports", ALL_WORK "refuse_clients c some; wait 5s", .causes = "port-failing",
     .notification = WARNING_OF("c"),
     .replies = {{"status", {"outages=0 *survives=true", "!every VIP is served"}}}},
    {"the holder fails its only port", ALL_WORK "refuse_clients c all; wait 12s", .causes = "vip-not-serving port-failing",
     .problems = {"VIP web *on c *80/tcp"}, .notification = "critical: [prod] VIP web is held, but is not serving its clients",
     .replies = {{"status", {"outages=1", "cause=port-failing duplicate=true"}}}},
    {"a stopped server fails its check and its port", ALL_WORK "fail_check b; judge_port b no-socket; wait 12s",
     .causes = "check-failing port-failing", .notification = "warning: [prod] check shop fails on b",
     .replies = {{"status", {"cause=port-failing duplicate=true"}}}},
    {"a retired port", ALL_WORK "limit bc web; judge_port bc no-socket; wait 5s", .causes = "port-failing port-failing",
     .notification = WARNING_OF("b") ", and 1 more",
     .replies = {{"status", {"outages=0 *survives=true"}}}},
};
/* clang-format on */

constexpr int N_VIPS = 100;

/* Opens a story in which c holds further VIPs. Each has one port, which fails on b. */
static void open_story_with_many_vips(struct story *story, bool has_one_port)
{
    story_open(story);
    for (int i = 0; i < N_VIPS; i++) {
        assert_int_equal(add(story->bench, FORMAT_TEMP("10.0.0.%d/24", 100 + i), "name",
                             FORMAT_TEMP("v%d", i), "nodes*", "c", NULL),
                         CONTROL_DONE);
    }
    story_tell(story, "wait 2s");
    for (int i = 0; i < N_VIPS; i++) {
        struct port_update update = {
            .vip = (uint16_t)table_vip_by_name(story->cluster->table, FORMAT_TEMP("v%d", i)),
            .number = (uint16_t)(has_one_port ? 80 : 80 + i),
            .sign = PORT_SIGN_CLIENT_ANSWERED,
        };

        assert_int_equal(set(story->bench, FORMAT_TEMP("v%d", i), "nodes*", "b,c", NULL), CONTROL_DONE);
        story_report_port(story, 2, update);
        update.sign = PORT_SIGN_PROBE_UNANSWERED;
        story_report_port(story, 1, update);
    }
}

static void one_fault_of_many_vips_is_one_problem_and_one_alert(void **state)
{
    struct story story = {};
    struct command notify = {.type = COMMAND_NOTIFY_SET};

    open_story_with_many_vips(&story, true);
    notify.notify.spec =
        (struct receiver){.name = "last", .target = "root", .severity = SEVERITY_WARNING, .vips = "v99"};
    story_commit(&story, &notify);
    story_tell(&story, "wait 11s");
    assert_int_equal(value_get(report_ask(&story, "status"), "problems")->n, 1);

    const struct alerts *alerts = &story.cluster->table->alerts;
    assert_int_equal(alerts->n, 1);
    assert_int_equal(alerts->items[0].severity, SEVERITY_WARNING);
    assert_int_equal(alerts->items[0].receivers, 3);

    assert_int_equal(ask(story.bench, "plan", "fail*", "c", NULL), CONTROL_DONE);
    assert_int_equal(result(story.bench, "unready")->n, 1);
    assert_int_equal(value_get_int(value_first(result(story.bench, "unready")), "n_vips", 0), N_VIPS);

    story_tell(&story, "kill b; wait 20s"); /* Nothing shows that the port has been repaired. */
    assert_int_equal(alerts->items[0].ended_ms, 0);
    story_close(&story);
}

static void the_problems_of_many_ports_are_limited(void **state)
{
    struct story story = {};

    open_story_with_many_vips(&story, false);
    assert_int_equal(value_get(report_ask(&story, "status"), "problems")->n, PORT_FAILURES_MAX + 1);
    story_close(&story);
}

/* Returns the samples of vipd_vip_port_ready on node a. */
static const struct value *get_samples(struct story *story)
{
    FOR_ITEMS(family, value_get(report_ask(story, "metrics"), "families")) {
        if (streq(value_get_string(family, "name", ""), "vip_port_ready")) {
            return value_get(family, "samples");
        }
    }
    return nullptr;
}

static void the_metric_has_only_this_nodes_known_verdicts(void **state)
{
    static struct api_metrics metrics;
    struct story story = {};

    story_open(&story);
    story.cluster->daemon.metrics = &metrics;
    story_tell(&story, "judge_port cb probe-answered");
    assert_null(value_first(get_samples(&story)));
    story_tell(&story, "judge_port a no-socket");
    assert_int_equal(value_get_int(value_first(get_samples(&story)), "value", -1), 0);
    story_tell(&story, "judge_port a probe-answered");
    assert_int_equal(value_get_int(value_first(get_samples(&story)), "value", -1), 1);
    story_tell(&story, "kill bc");
    assert_null(value_first(get_samples(&story)));
    story_close(&story);
}

static const struct clients_report *get_report(const struct client_reports *reports, int node)
{
    return (const struct clients_report *)reports;
}

static void counts_are_shown_only_for_open_ports_of_a_held_vip(void **state)
{
    static struct clients_report report = {.n_ports = 1};
    struct story story = {};

    story_open(&story);
    const struct vip *web = &story.cluster->table->vips[story_find_web(&story)];
    report.ports[0] = (struct served_port){
        .at = {.addr = web->address.addr, .port = 80}, .moved = web->moved, .n_recent_attempts = 7};
    story.cluster->daemon.client_reports = (const struct client_reports *)&report;
    story.cluster->daemon.get_clients_report = get_report;

    const struct value *clients = value_get(report_ask(&story, "vip.show name web"), "clients");
    assert_int_equal(value_get_int(value_first(clients), "recent_attempts", 0), 7);
    assert_int_equal(set(story.bench, "web", "ports*", "443", NULL), CONTROL_DONE);
    assert_int_equal(value_get(report_ask(&story, "vip.show name web"), "clients")->n, 0);
    story_tell(&story, "limit c web; kill c");
    assert_null(value_first(value_get(report_ask(&story, "vip.show name web"), "clients")));
    story_close(&story);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_fault_of_many_vips_is_one_problem_and_one_alert),
        cmocka_unit_test(the_problems_of_many_ports_are_limited),
        cmocka_unit_test(counts_are_shown_only_for_open_ports_of_a_held_vip),
        cmocka_unit_test(the_metric_has_only_this_nodes_known_verdicts),
    };

    if (report_run_cases(CASES, countof(CASES), argc, argv) != EXIT_SUCCESS) {
        return EXIT_FAILURE;
    }
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
