/* Tests the two lines with which `vipctl status` begins: what is down, and what to type. */

#include "api_reports.h"

struct summary_case
{
    const char *story;
    const char *text;      /* NULL if there is no summary */
    const char *next_step; /* the advice, and the command after it */
};

/* clang-format off */
static const struct summary_case CASES[] = {
    {"wait 1s", NULL, ""},
    {"fill_disk c", "every VIP is served", ""},
    {"kill c", "node c is down; every VIP is served", "Next, run: journalctl -u vipd  # on c"},
    {"limit c web; stop c", "VIP web is down; node c is down", "Next, run: systemctl start vipd  # on c"},
    {"fill_disk b; limit c web; kill c", "VIP web is down; node c is down", "Next, run: journalctl -u vipd  # on c"},
    {"limit bc web; drain b; kill c", "VIP web is down; node b is drained; node c is down", "Next, run: vipctl undrain b"},
    {"limit c web; drain a; kill c", "VIP web is down; node c is down", "Next, run: journalctl -u vipd  # on c"},
    {"limit bc web; kill b; disable_link c; wait 5s", "VIP web is down; node b is down", "Next, run: vipctl node show c"},
    {"fail_check abc; wait 20s", "VIP web is down", "Next, run: vipctl check show shop"},
    {"limit c web; probe ab silent; wait 2s", "VIP web is down", "Next, run: vipctl explain vip web"},
    {"kill bc", "VIPs web and db are down unless b or c serves them",
     "Start b or c. If they are all switched off, run: vipctl takeover b c"},
    {"kill bc; disable_link a", "VIPs web and db are down unless b or c serves them", "Next, run: ip link set eth0 up"},
    {"drop_udp_from bc", "VIPs web and db are down unless b or c serves them",
     "Next: allow UDP to vipd's port (7400 by default); check this node's firewall first"},
};
/* clang-format on */

static void test_summaries(void **state)
{
    FOR_ALL(row, CASES) {
        struct story story = {0};
        char bytes[512];
        struct buffer next_step = buffer_from_array(bytes, sizeof bytes);

        print_message("%s\n", row->story);
        story_open(&story);
        story_tell(&story, row->story);
        const struct value *summary = value_get(report_ask(&story, "status"), "summary");
        buffer_append(&next_step, value_get_string(summary, "advice", ""));
        if (value_get(summary, "command") != NULL) {
            buffer_print(&next_step, " %s", value_get_string(summary, "command", ""));
        }
        assert_string_equal(value_get_string(summary, "text", "none"),
                            row->text != NULL ? row->text : "none");
        assert_string_equal(next_step.bytes, row->next_step);
        story_close(&story);
    }
}

static void test_a_refused_change_names_the_missing_nodes(void **state)
{
    struct story story = {0};
    struct control_reply refusal;

    story_open(&story);
    story_tell(&story, "kill bc");
    const struct api_view view = report_make_view(&story);
    api_no_quorum(&view, &refusal);
    api_name_missing_nodes(&view, &story.bench->arena, &refusal);
    assert_string_equal(refusal.cause, "no-quorum");
    assert_string_equal(refusal.error, "no quorum: b and c are unreachable, so nothing can be changed now");
    assert_string_equal(refusal.hint, "Start b or c. If they are all switched off, run: vipctl takeover b c");
    story_close(&story);
}

static void test_a_rejected_node_is_not_to_be_started(void **state)
{
    const char *refusals[NODES_MAX] = {[1] = "its data is outdated"};
    struct story story = {0};

    story_open(&story);
    story_tell(&story, "kill bc");
    story.cluster->daemon.refusals = refusals;
    const struct value *summary = value_get(report_ask(&story, "status"), "summary");
    assert_string_equal(value_get_string(summary, "advice", ""),
                        "Start c. If they are all switched off, run:");

    refusals[2] = refusals[1];
    summary = value_get(report_ask(&story, "status"), "summary");
    assert_string_equal(value_get_string(summary, "advice", ""),
                        "Node c cannot rejoin: its data is outdated. If they are all switched off, run:");
    story_close(&story);
}

static void test_no_takeover_is_advised_from_running_hosts(void **state)
{
    struct story story = {0};

    story_open(&story);
    story_tell(&story, "kill bc");
    story.cluster->daemon.running_hosts = 1u << 2;
    const struct value *summary = value_get(report_ask(&story, "status"), "summary");
    assert_string_equal(value_get_string(summary, "advice", ""),
                        "Host c is switched on, so either vipd is not running there, or a firewall blocks "
                        "port 7400 (TCP and UDP). Next, run:");
    assert_string_equal(value_get_string(summary, "command", ""), "systemctl status vipd  # on c");
    story_close(&story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_summaries),
        cmocka_unit_test(test_no_takeover_is_advised_from_running_hosts),
        cmocka_unit_test(test_a_rejected_node_is_not_to_be_started),
        cmocka_unit_test(test_a_refused_change_names_the_missing_nodes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
