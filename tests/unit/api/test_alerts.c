/* Tests which messages a receiver gets in the course of a story (api_story.h). */

#include "api/notify/alert_rules.h"
#include "api/notify/notice_alerts.h"
#include "api_reports.h"
#include "base/heap.h"
#include "wire/snapshot.h"

#define JSON_SIZE 262144

/* One delivered message. */
struct message
{
    char summary[NOTICE_TITLE_SIZE + 32]; /* "SEVERITY STATUS: TITLE", or "" if none was due */
    char id[NOTICE_ID_SIZE];
    char incident[NOTICE_ID_SIZE];
    char json[JSON_SIZE];
};

static struct message first;
static struct message second;

static int set_up(void **state)
{
    struct story *story = calloc(1, sizeof *story);

    assert_non_null(story);
    story_open(story);
    *state = story;
    return 0;
}

static int tear_down(void **state)
{
    story_close(*state);
    free(*state);
    return 0;
}

/* Takes the steps, and then delivers the next message. */
static const char *receive_after(struct story *story, const char *steps, struct message *ret)
{
    const struct receiver *receiver = &story->cluster->table->receivers[0];
    struct buffer json = buffer_from_array(ret->json, sizeof ret->json);

    ret->summary[0] = '\0';
    story_tell(story, steps);
    if (!story_begin_message(story)) {
        return "";
    }
    const struct api_view view = cluster_view(story->cluster);
    AUTO_FREE struct notice *notice = notice_compose_message(&view, receiver);
    TEXT_PRINT(ret->summary, "%s %s: %s", severity_text(notice->severity),
               notice->over ? "resolved" : "firing", notice->title + strlen("[prod] "));
    TEXT_COPY(ret->id, notice->id);
    TEXT_COPY(ret->incident, notice->incident);
    notice_write_json(notice, false, &json);
    assert_int_equal(json.lost, 0);
    story_commit_delivery(
        story, (struct delivery_item){.what = DELIVERY_DONE, .end = receiver->end, .unheld = notice->missed});
    return ret->summary;
}

static void assert_matches(const char *text, const char *pattern)
{
    if (fnmatch(pattern, text, 0) != 0) {
        fail_msg("\"%.3000s\" does not match \"%s\"", text, pattern);
    }
}

/* Delivers the remaining messages, all of which must be resolutions. */
static void assert_all_is_resolved(struct story *story)
{
    while (receive_after(story, "", &second)[0] != '\0') {
        assert_matches(second.summary, "* resolved: *");
    }
    assert_int_equal(story->cluster->table->alerts.n, 0);
}

static void test_each_cause_has_a_severity_or_is_silent(void **state)
{
    for (enum problem_cause cause = 0; cause < PROBLEM_CAUSES_N; cause++) {
        const struct alert_rule *rule = alert_rules_get(cause);

        if (rule->source == ALERT_SOURCE_MISSING) {
            fail_msg("the cause %s needs an alert in problem_catalogue.h", problem_cause_to_string(cause));
        }
        assert_in_range(strlen(problem_cause_to_string(cause)), 1, ALERT_WORD_SIZE - 1);
        if (rule->source != ALERT_SOURCE_NONE) {
            assert_in_range(rule->severity, SEVERITY_WARNING, SEVERITY_CRITICAL);
            assert_in_range(strlen(rule->name), 1, ALERT_WORD_SIZE - 1);
        }
    }
}

static void test_page_is_resolved_under_its_key_while_a_warning_lasts(void **state)
{
    assert_string_equal(receive_after(*state, "limit c web; kill c; wait 6s", &first),
                        "critical firing: DOWN: 1 VIP is not held by any node; node c failed");
    assert_string_equal(receive_after(*state, "wait 30s", &second), "");
    assert_matches(receive_after(*state, "limit abc web; wait 3s", &second),
                   "critical resolved: resolved: the outage of VIP web has ended after 3? s");
    assert_string_equal(first.incident, second.incident);
    assert_string_not_equal(first.id, second.id);
    assert_string_equal(receive_after(*state, "wait 5s", &second), "");
    assert_string_equal(receive_after(*state, "start c; wait 5s", &second),
                        "warning resolved: resolved: node c is back");
    assert_string_not_equal(first.incident, second.incident);
    assert_all_is_resolved(*state);
}

static void test_renamed_vip_is_resolved_with_the_labels_that_were_sent(void **state)
{
    assert_matches(receive_after(*state, "fail_check abc; wait 5s", &first),
                   "critical firing: VIP web is held, but*");
    assert_string_equal(receive_after(*state, "rename a shop; wait 5s", &second), "");
    assert_matches(receive_after(*state, "pass_check abc; wait 5s", &second), "critical resolved: *");
    assert_matches(second.json,
                   "*\"resolved\", \"labels\": {\"alertname\": \"VipdVipNotServing\", \"cluster\": "
                   "\"prod\", \"vip\": \"web\", \"severity\": \"critical\"}*");
    assert_all_is_resolved(*state);
}

static void test_alert_of_a_replaced_node_continues_that_of_its_predecessor(void **state)
{
    struct alerts *alerts = &((struct story *)*state)->cluster->table->alerts;
    struct alert alert = {.key = 1, .name = "VipdNodeDown", .node = "b", .receivers = 1};

    alerts_update(alerts, &alert);
    assert_true(alerts_begin_announcement(alerts, 0, 1));
    alert.ended_ms = 1;
    alerts_update(alerts, &alert);
    alert.key = 2;
    alert.ended_ms = 0;
    alerts_update(alerts, &alert);
    assert_false(alerts_get_backlog(alerts, 0).has_ended);
    assert_non_null(alerts_find(alerts, 2));
}

static void test_alerts_of_a_removed_node_do_not_end_as_a_repair(void **state)
{
    struct story *story = *state;

    assert_matches(receive_after(story, "fill_disk c; wait 15s", &first), "warning firing: *disk*");
    assert_matches(receive_after(story, "kill c; wait 10s", &first), "warning firing: node c failed*");
    assert_int_equal(ask(story->bench, "node.remove", "node", "c", NULL), CONTROL_DONE);

    /* A story has no Raft, which would drop the voter and so let the leader delete the node. */
    struct table *table = story->cluster->table;
    table->voters &= ~(1ull << 2);
    table->nodes[2].listed = false;
    story_commit(story, &(struct command){.type = COMMAND_NODE_DELETE,
                                          .node = {.node = 2, .since = table->nodes[2].since}});
    story_tell(story, "wait 5s");

    char text[2048];
    struct buffer summaries = buffer_from_array(text, sizeof text);
    while (receive_after(story, "", &second)[0] != '\0') {
        buffer_print(&summaries, "%s\n", second.summary);
    }
    assert_matches(text, "*resolved: node c was removed from the cluster\n*");
    assert_matches(text, "*resolved: node c was removed, so this no longer applies: node c: the disk*");
}

static void test_end_of_flapping_has_its_own_sentence(void **state)
{
    const struct alert alert = {.cause = "vip-flapping", .summary = "VIP web has moved 6 times"};
    char text[NOTICE_ITEM_TEXT_SIZE];
    struct buffer out = buffer_from_array(text, sizeof text);

    notice_describe_alert(((struct story *)*state)->cluster->table, &alert, true, &out);
    assert_string_equal(text, "no VIP is flapping any more");
}

static void test_outage_that_changes_its_cause_pages_once(void **state)
{
    assert_matches(receive_after(*state, "limit c web; fail_check c; wait 5s", &first), "critical firing: *");
    assert_string_equal(receive_after(*state, "kill c; wait 10s", &second), "warning firing: node c failed");
    assert_string_equal(receive_after(*state, "wait 10s", &second), "");
}

static void test_page_for_a_fault_that_has_just_ended_lists_its_open_alert(void **state)
{
    assert_matches(receive_after(*state, "fail_check abc; wait 5s; pass_check abc", &first),
                   "critical firing: *");
    assert_matches(first.json, "*Now*! not resolved yet: VIP web is held, but*");
}

static void test_short_outage_pages_nobody(void **state)
{
    assert_matches(receive_after(*state, "limit c web; kill c; limit abc web; wait 10s", &first),
                   "warning firing: *");
    assert_string_equal(receive_after(*state, "wait 10s", &second), "");
}

static void test_overdue_move_is_an_outage(void **state)
{
    struct story *story = *state;
    const char *const served[REPORT_PHRASES_MAX] = {"name=web *state=moving *served=false outage=true"};
    const char *const summary[REPORT_PHRASES_MAX] = {"outages=1", "cause=vip-move-overdue"};

    story->keeps_promises = true;
    assert_matches(receive_after(story, "kill c", &first),
                   "warning firing: node c failed*not all are held yet");
    assert_string_equal(receive_after(story, "wait 10s", &first),
                        "critical firing: DOWN: 1 VIP is not held by any node");
    report_assert_value("vip list", report_ask(story, "vip.list"), served);
    report_assert_value("status", report_ask(story, "status"), summary);
}

static void test_stopped_node_is_a_warning_once_it_lasts(void **state)
{
    assert_string_equal(receive_after(*state, "stop c; wait 100s", &first), "");
    assert_string_equal(receive_after(*state, "wait 25s", &first),
                        "warning firing: node c was shut down, and has not returned");
    story_tell(*state, "start c; wait 5s");
    assert_all_is_resolved(*state);
}

static void test_problem_without_an_event_is_sent(void **state)
{
    struct story *story = *state;

    assert_matches(receive_after(story, "fill_disk b; wait 15s", &first),
                   "warning firing: node b: the disk is almost full*");
    assert_matches(first.json, "*\"VipdProblem\"*\"node\": \"b\", \"cause\": \"disk-full\"*");

    /* Nothing is known about the disk of a node that is down. */
    assert_matches(receive_after(story, "kill b; wait 10s", &second), "warning firing: node b failed*");
    assert_string_equal(receive_after(story, "wait 10s", &second), "");
}

static void test_weighted_check_that_fails_everywhere_is_an_outage(void **state)
{
    struct story *story = *state;

    story->cluster->table->checks[0].spec.weight = 10;
    table_index(story->cluster->table);
    assert_matches(receive_after(story, "fail_check bc; wait 5s", &first), "warning firing: *");
    assert_matches(receive_after(story, "fail_check a; wait 5s", &first),
                   "critical firing: VIP web is held, but*");
}

/* Records that the VIP was not held during the last 20 seconds. */
static void record_past_outage(struct story *story, const char *name, bool lacked_quorum)
{
    const int64_t now_ms = cluster_view(story->cluster).wall_ms;
    uint16_t vip = (uint16_t)table_vip_by_name(story->cluster->table, name);
    struct command command = {
        .type = COMMAND_OUTAGE,
        .outage = {.from_ms = now_ms - 20000,
                   .until_ms = now_ms,
                   .no_majority = lacked_quorum,
                   .n_vips = 1,
                   .vips = &vip},
    };

    story_commit(story, &command);
}

static void test_unannounced_outage_is_only_a_warning(void **state)
{
    struct story *story = *state;

    for (int lacked_quorum = 0; lacked_quorum <= 1; lacked_quorum++) {
        record_past_outage(story, "web", lacked_quorum);
        assert_matches(receive_after(story, "", &first), "warning firing: *VIP web was down*");
        assert_string_equal(receive_after(story, "", &first), "");
    }
}

static void test_power_cut_reaches_a_receiver_of_only_critical_messages(void **state)
{
    struct story *story = *state;

    story->cluster->table->receivers[0].severity = SEVERITY_CRITICAL;
    record_past_outage(story, "web", true);
    assert_matches(receive_after(story, "", &first),
                   "critical firing: no quorum for a time; VIP web was down for 20 s");
    assert_matches(receive_after(story, "", &first), "critical resolved: *");

    story_tell(story, "wait 30s");
    story_commit(story, &(struct command){.type = COMMAND_DELIVERY, .delivery.paged = 1});
    record_past_outage(story, "web", true);
    assert_string_equal(receive_after(story, "", &first), ""); /* A node has paged during this one. */

    story_tell(story, "wait 30s");
    story->cluster->table->epoch.begun_ms = cluster_view(story->cluster).wall_ms - 1000;
    record_past_outage(story, "web", true);
    assert_string_equal(receive_after(story, "", &first), ""); /* A person has ended this one. */
}

static void test_page_for_a_past_outage_is_resolved_before_any_other_message(void **state)
{
    struct story *story = *state;

    story->cluster->table->receivers[0].severity = SEVERITY_CRITICAL;
    record_past_outage(story, "db", true);
    assert_matches(receive_after(story, "", &first), "critical firing: *VIP db was down*");
    assert_matches(receive_after(story, "fail_check abc; wait 5s", &second), "critical resolved: *");
    assert_string_not_equal(first.incident, "");
    assert_string_equal(second.incident, first.incident);

    assert_matches(receive_after(story, "", &second), "critical firing: VIP web is held, but*");
    assert_string_not_equal(second.incident, first.incident);

    story_tell(story, "wait 30s");
    record_past_outage(story, "db", true);
    assert_matches(receive_after(story, "", &second), "critical firing: *VIP db was down*");
    assert_string_not_equal(second.incident, first.incident);
}

static void test_past_outage_in_the_page_of_a_present_one_has_no_resolution_of_its_own(void **state)
{
    struct story *story = *state;

    story->cluster->table->receivers[0].severity = SEVERITY_CRITICAL;
    record_past_outage(story, "db", true);
    assert_matches(receive_after(story, "fail_check abc; wait 5s", &first), "critical firing: *");
    assert_matches(first.json, "*VipdVipNotServing*VipdOutage*");
    assert_string_equal(receive_after(story, "", &second), "");
}

static void test_resolution_of_a_past_outage_does_not_deny_an_open_page(void **state)
{
    struct story *story = *state;

    story->cluster->table->receivers[0].severity = SEVERITY_CRITICAL;
    assert_matches(receive_after(story, "fail_check abc; wait 5s", &first),
                   "critical firing: VIP web is held, but*");
    story_tell(story, "wait 30s");
    record_past_outage(story, "db", true);
    assert_matches(receive_after(story, "", &first), "critical firing: *VIP db was down*");
    assert_string_equal(receive_after(story, "", &first),
                        "critical resolved: resolved: the reported outage is over");
}

static const struct history *find_last_outage(const struct table *table)
{
    FOR_ENTRIES_BEFORE(entry, table, table->n_history, HISTORY_MAX) {
        if (entry->kind == HISTORY_OUTAGE) {
            return entry;
        }
    }
    return NULL;
}

/* The story's nodes report their verdicts at once, so the clients' outage is earlier by the check's lag. */
static void test_outage_is_dated_by_the_first_runs_of_its_check(void **state)
{
    struct story *story = *state;
    struct table *table = story->cluster->table;

    story_tell(story, "limit c web");
    const int64_t begin_ms = cluster_view(story->cluster).wall_ms - 5000;

    table->checks[0].spec.every_ms = 2000;
    table->checks[0].spec.fall = 3;
    table->checks[0].spec.rise = 2;
    table->vips[story_find_web(story)].moved_ms -= 60000;
    assert_matches(receive_after(story, "fail_check abc; wait 20s", &first), "critical firing: *");
    const int64_t end_ms = cluster_view(story->cluster).wall_ms - 3000;
    assert_matches(receive_after(story, "pass_check abc; wait 5s", &first), "critical resolved: *");

    const struct history *outage = find_last_outage(table);
    assert_non_null(outage);
    assert_in_range(outage->at_ms - outage->took_ms, begin_ms - 500, begin_ms + 500);
    assert_in_range(outage->at_ms, end_ms - 500, end_ms + 500);
    assert_matches(first.summary, FORMAT_TEMP("* after %u s", outage->took_ms / 1000));
}

static void test_page_for_two_outages_does_not_state_one_length(void **state)
{
    assert_matches(receive_after(*state, "fail_check abc; wait 10s", &first), "critical firing: *");
    assert_matches(receive_after(*state,
                                 "pass_check abc; wait 5s; fail_check abc; wait 10s; pass_check abc; wait 5s",
                                 &first),
                   "critical resolved: resolved: the outage of VIP web has ended; it came and went for * s");
}

static void report_host_with_web(struct story *story, bool is_rival, uint8_t last_byte_of_mac)
{
    const struct table *table = story->cluster->table;
    int web = story_find_web(story);
    struct conflict_item item = {
        .vip = (uint16_t)web,
        .moved = table->vips[web].moved,
        .obstacles.conflict = {.kind = CONFLICT_TAKEN, .is_rival = is_rival, .mac = {[5] = last_byte_of_mac}},
    };
    struct command command = {
        .type = COMMAND_CONFLICT,
        .conflict = {.node = 2, .id = table->nodes[2].id, .n_items = 1, .items = &item}};

    story_commit(story, &command);
}

static void test_vip_that_a_member_serves_in_another_branch_is_no_outage(void **state)
{
    struct story *story = *state;

    story_tell(story, "limit c web");
    story->cluster->table->nodes[1].links[0].mac[5] = 0xb;
    report_host_with_web(story, true, 0xb);
    assert_matches(receive_after(story, "wait 20s", &first),
                   "warning firing: address conflict on VIP web: * is a node that has gone on without c*");
}

static void test_vip_that_an_unknown_rival_has_is_an_outage(void **state)
{
    story_tell(*state, "limit c web");
    report_host_with_web(*state, true, 0xb);
    assert_matches(receive_after(*state, "wait 20s", &first), "critical firing: DOWN: *");
}

static void assert_outages(struct story *story, const char *phrase)
{
    const char *const phrases[REPORT_PHRASES_MAX] = {phrase};

    report_assert_value("status", report_ask(story, "status"), phrases);
}

static void test_vips_get_a_moment_to_return_with_the_quorum(void **state)
{
    struct story *story = *state;

    story_tell(story, "limit c web; kill bc; wait 12s; start b; wait 1s");
    assert_outages(story, "outages=0");
    story_tell(story, "wait 5s");
    assert_outages(story, "outages=1");
}

static void test_follower_does_not_date_an_outage_by_the_last_move(void **state)
{
    struct story *story = *state;

    story_tell(story, "wait 20s");
    cluster_step(story->cluster,
                 (struct event){.type = EV_ROLE, .role = {.role = RAFT_ROLE_FOLLOWER, .term = 2}});
    story_tell(story, "kill c");
    assert_outages(story, "outages=0");
}

static void test_node_that_starts_after_a_clean_stop_has_not_failed(void **state)
{
    struct story *story = *state;

    story_tell(story, "stop c; wait 10s");
    /* The node has reported its return, but its heartbeats do not arrive yet. */
    story->cluster->table->nodes[2].leaving = false;
    assert_string_equal(receive_after(story, "drop_udp_from c; wait 5s", &first), "");
    assert_matches(receive_after(story, "wait 120s", &first), "warning firing: node c failed*");
}

static void test_alertmanager_gets_the_true_times_of_a_short_outage(void **state)
{
    struct story *story = *state;
    const struct table *table = story->cluster->table;
    struct buffer json = buffer_from_array(second.json, sizeof second.json);

    story->cluster->table->receivers[0].severity = SEVERITY_CRITICAL;
    assert_matches(receive_after(story, "limit c web; kill c; wait 10s", &first), "critical firing: *");
    story_tell(story, "limit abc web; wait 3s");
    assert_true(story_begin_message(story));
    const struct api_view view = cluster_view(story->cluster);
    AUTO_FREE struct notice *notice = notice_compose_message(&view, &table->receivers[0]);
    notice_write_json(notice, true, &json);

    const char *start = FORMAT_TEMP("*:%s.???Z", CLOCK_TEXT(notice->alerts[0]->since_ms, "%S"));
    const char *end = FORMAT_TEMP("*:%s.???Z", CLOCK_TEXT(notice->alerts[0]->ended_ms, "%S"));
    assert_string_not_equal(start, end);
    assert_matches(second.json, FORMAT_TEMP("*startsAt%s\", \"endsAt%s*startsAt%s\", \"endsAt%s*", start,
                                            start, start, end));
}

static void test_alertmanager_gets_a_defended_address_as_a_warning(void **state)
{
    struct story *story = *state;
    struct buffer json = buffer_from_array(second.json, sizeof second.json);

    story_tell(story, "defend c web; wait 3s");
    assert_true(story_begin_message(story));
    const struct api_view view = cluster_view(story->cluster);
    AUTO_FREE struct notice *notice = notice_compose_message(&view, &story->cluster->table->receivers[0]);
    notice_write_json(notice, true, &json);
    assert_matches(second.json, "*VipdAddressConflict*\"severity\": \"warning\"*");
}

static void test_unreachable_vip_is_recorded_as_an_outage(void **state)
{
    const char *const outage[REPORT_PHRASES_MAX] = {"kind=outage subject=web"};

    assert_matches(receive_after(*state, "limit c web; probe c no-route; probe ab silent; wait 8s", &first),
                   "critical firing: VIP web is unreachable*");
    story_tell(*state, "probe abc answered; wait 5s");
    assert_all_is_resolved(*state);
    report_assert_value("history", report_ask(*state, "history"), outage);
}

/* Returns the samples of vipd_problems that are not 0, or "absent". */
static const char *list_counted_problems(struct story *story, const char *steps)
{
    static const struct api_metrics COUNTERS;
    static char text[512];
    struct buffer out = buffer_from_array(text, sizeof text);
    const char *result = "absent";

    story->cluster->daemon.metrics = &COUNTERS;
    story_tell(story, steps);
    FOR_ITEMS(family, value_get(report_ask(story, "metrics"), "families")) {
        if (!streq(value_get_string(family, "name", ""), "problems")) {
            continue;
        }
        result = text;
        FOR_ITEMS(sample, value_get(family, "samples")) {
            const struct value *labels = value_get(sample, "labels");
            uint64_t n = value_get_uint(sample, "value", 0);

            if (n > 0) {
                buffer_print(buffer_append_separator(&out, ", "), "%ju %s %s", n,
                             value_get_string(labels, "severity", ""), value_get_string(labels, "cause", ""));
            }
        }
    }
    return result;
}

static void test_metric_counts_problems_whatever_is_sent(void **state)
{
    struct story *story = *state;

    story->cluster->table->receivers[0].severity = SEVERITY_CRITICAL;
    assert_string_equal(list_counted_problems(story, ""), "");
    assert_string_equal(list_counted_problems(story, "fill_disk ab; defend c web"),
                        "1 warning address-conflict, 2 warning disk-full");
    assert_string_equal(list_counted_problems(story, "kill bc; wait 5s"), "absent");
}

static void test_many_outages_fit_into_one_page(void **state)
{
    struct story *story = *state;

    for (int i = 0; i < 2 * ALERTS_MAX; i++) {
        const char *address =
            FORMAT_TEMP("10.9.%d.%d/16", i / 200, 1 + i % 200); /* No node has this subnet. */

        cluster_add_vip(story->cluster, FORMAT_TEMP("vip-%d", i), address, 1);
    }
    assert_string_equal(receive_after(story, "wait 7s", &first),
                        "critical firing: DOWN: 256 VIPs are not held by any node");
    assert_int_equal(story->cluster->table->alerts.n, ALERT_OUTAGES_MAX + 1);
    assert_string_equal(list_counted_problems(story, ""), "256 critical vip-unheld");
    assert_string_equal(receive_after(story, "wait 5s", &second), "");
}

static void discard_message(struct story *story)
{
    const struct receiver *receiver = &story->cluster->table->receivers[0];

    story_commit_delivery(story, (struct delivery_item){.what = DELIVERY_LOST, .end = receiver->end});
}

/* Begins the message that follows the skipping of events, which must have only missed alerts. */
static void begin_resend(struct story *story)
{
    const struct receiver *receiver = &story->cluster->table->receivers[0];

    assert_true(story_begin_message(story) || story_begin_message(story));
    assert_int_equal(receiver->end, receiver->told);
}

static void test_discarded_page_and_resolution_arrive_under_their_key(void **state)
{
    struct story *story = *state;

    story->cluster->table->receivers[0].severity = SEVERITY_CRITICAL;
    story_tell(story, "fail_check abc; wait 5s");
    assert_true(story_begin_message(story));
    discard_message(story);
    assert_false(story_begin_message(story)); /* It skips the event about the loss. */
    assert_matches(receive_after(story, "", &first), "critical firing: VIP web is held, but*");
    assert_matches(first.incident, "*-1-critical");
    assert_string_equal(receive_after(story, "", &second), "");

    story_tell(story, "pass_check abc; wait 5s");
    assert_true(story_begin_message(story));
    discard_message(story);
    assert_false(story_begin_message(story));
    assert_matches(receive_after(story, "", &second), "critical resolved: *");
    assert_string_equal(second.incident, first.incident);
    assert_all_is_resolved(story);
}

static void test_rejected_message_gives_way_only_to_news(void **state)
{
    struct story *story = *state;
    const struct table *table = story->cluster->table;
    uint64_t n_seen = 0;

    story_tell(story, "fill_disk b; wait 15s");
    assert_true(story_begin_message(story));
    story_tell(story, "rename a shop");
    assert_false(notice_gives_way(table, 0, true, &n_seen));
    story_tell(story, "fill_disk c; wait 15s");
    assert_false(notice_gives_way(table, 0, false, &n_seen));
    assert_true(notice_gives_way(table, 0, true, &n_seen));
    discard_message(story);
    assert_matches(receive_after(story, "", &first), "warning firing: node c: the disk*");
    assert_null(strstr(first.json, "\"node\": \"b\""));

    /* The receiver rejects the first alert again, which now delays nothing. */
    begin_resend(story);
    assert_false(notice_gives_way(table, 0, true, &n_seen));
    story_tell(story, "limit c shop; kill c; wait 6s");
    assert_true(notice_gives_way(table, 0, false, &n_seen));
    discard_message(story);
    assert_matches(receive_after(story, "", &first), "critical firing: *");
    assert_matches(receive_after(story, "", &first), "warning firing: node b: the disk*");
    assert_string_equal(receive_after(story, "", &first), "");
}

static void test_rejected_message_gives_way_to_a_missed_page(void **state)
{
    struct story *story = *state;
    uint64_t n_seen = 0;

    story_tell(story, "limit c web; kill c; wait 6s");
    assert_true(story_begin_message(story));
    story_tell(story, "fill_disk b; wait 15s");
    discard_message(story);
    assert_true(story_begin_message(story));
    assert_false(notice_gives_way(story->cluster->table, 0, false, &n_seen));
    assert_true(notice_gives_way(story->cluster->table, 0, true, &n_seen));
    discard_message(story);
    assert_false(story_begin_message(story)); /* It skips the event about the loss. */
    assert_matches(receive_after(story, "", &first), "critical firing: *");
}

static void test_late_report_does_not_finish_the_next_message(void **state)
{
    struct story *story = *state;
    const struct receiver *receiver = &story->cluster->table->receivers[0];

    assert_matches(receive_after(story, "fill_disk b; wait 15s", &first), "warning firing: *");
    struct command late = {.type = COMMAND_DELIVERY, .delivery.n_items = 1};
    late.delivery.items[0] = (struct delivery_item){.name = "ops",
                                                    .created = receiver->created,
                                                    .what = DELIVERY_DONE,
                                                    .end = receiver->told,
                                                    .number = 1};

    story_tell(story, "fill_disk c; wait 15s");
    assert_true(story_begin_message(story));
    story_commit(story, &late);
    assert_int_equal(receiver->end, late.delivery.items[0].end);
}

/* This pending message has alerts, but no events. */
static void test_alerts_outlast_a_snapshot(void **state)
{
    struct story *story = *state;
    const struct table *table = story->cluster->table;
    AUTO_FREE void *bytes = malloc(SNAPSHOT_BYTES_MAX);
    AUTO_FREE struct table *copy = calloc(1, sizeof *copy);
    size_t len;

    story_tell(story, "fill_disk b; wait 15s");
    assert_true(story_begin_message(story));
    assert_int_equal(table->receivers[0].end, table->receivers[0].told);
    assert_int_equal(snapshot_encode(table, bytes, SNAPSHOT_BYTES_MAX, &len), 0);
    assert_int_equal(snapshot_decode(bytes, len, copy), 0);
    assert_int_equal(copy->alerts.n, 1);
    assert_int_equal(copy->alerts.items[0].key, table->alerts.items[0].key);
    assert_int_equal(copy->alerts.items[0].announced[0], 1);
    assert_string_equal(copy->alerts.items[0].summary, table->alerts.items[0].summary);
}

static void pause_web(struct story *story, const char *operation)
{
    assert_int_equal(ask(story->bench, operation, "vips*", "web", NULL), CONTROL_DONE);
}

static void test_pause_neither_ends_nor_begins_the_alert_of_a_standby(void **state)
{
    assert_matches(
        receive_after(*state, "judge_port cab probe-answered; judge_port b no-socket; wait 11s", &first),
        "warning firing: *");
    pause_web(*state, "vip.pause");
    assert_string_equal(receive_after(*state, "judge_port a no-socket; fail_check a; wait 15s", &second), "");
    assert_int_equal(value_get(report_ask(*state, "status"), "problems")->n, 2);
    story_tell(*state, "judge_port a probe-answered; pass_check a; wait 10s");
    pause_web(*state, "vip.resume");
    assert_string_equal(receive_after(*state, "wait 15s", &second), "");
    assert_matches(receive_after(*state, "judge_port b probe-answered; wait 3s", &second),
                   "warning resolved: *");
}

static void test_page_of_a_paused_vip_ends_only_with_its_fault(void **state)
{
    assert_matches(receive_after(*state, "fail_check abc; wait 5s", &first), "critical firing: *");
    pause_web(*state, "vip.pause");
    assert_string_equal(receive_after(*state, "wait 15s", &second), "");
    assert_matches(receive_after(*state, "pass_check abc; wait 15s", &second), "critical resolved: *");
    assert_all_is_resolved(*state);
}

static void test_pause_does_not_end_the_alert_that_many_vips_share(void **state)
{
    struct story *story = *state;
    const char *last = FORMAT_TEMP("v%d", ALERT_OUTAGES_MAX - 1);

    story->cluster->table->receivers[0].severity = SEVERITY_CRITICAL;
    for (int i = 0; i < ALERT_OUTAGES_MAX; i++) {
        assert_int_equal(add(story->bench, FORMAT_TEMP("10.0.0.%d/24", 100 + i), "name",
                             FORMAT_TEMP("v%d", i), "nodes*", "c", "require*", "shop", NULL),
                         CONTROL_DONE);
    }
    assert_matches(receive_after(story, "wait 2s; fail_check abc; wait 12s", &first), "critical firing: *");
    assert_int_equal(story->cluster->table->alerts.n, ALERT_OUTAGES_MAX + 1);
    assert_int_equal(ask(story->bench, "vip.pause", "vips*", last, NULL), CONTROL_DONE);
    assert_string_equal(receive_after(story, "wait 10s", &second), "");
    story_tell(story, "pass_check abc; wait 10s");
    assert_all_is_resolved(story);
}

static void test_pause_does_not_end_the_page_of_a_port_that_it_makes_unknown(void **state)
{
    const struct port_update unknown = {.vip = (uint16_t)story_find_web(*state), .number = 80};

    assert_matches(
        receive_after(*state, "judge_port c client-answered; refuse_clients c all; wait 12s", &first),
        "critical firing: *");
    pause_web(*state, "vip.pause");
    story_report_port(*state, 2, unknown);
    assert_string_equal(receive_after(*state, "wait 15s", &second), "");
    pause_web(*state, "vip.resume");
    assert_string_equal(receive_after(*state, "wait 4s; refuse_clients c all; wait 12s", &second), "");
}

static void test_role_that_returns_just_before_a_resume_begins_no_alert(void **state)
{
    struct story *story = *state;
    struct table *table = story->cluster->table;

    story_tell(story, "fail_check ab");
    table->checks[0].spec.role = true;
    table->checks[0].alarm = ALARM_NONE_PASSES; /* The leader has yet to commit its end. */
    table->roles = 1;
    story_tell(story, "wait 1s");
    FOR_FIRST(alert, table->alerts.items, table->alerts.n) {
        assert_string_not_equal(alert->cause, "role-missing");
    }
    assert_int_equal(table->checks[0].passing, 1 << 2);
    assert_int_equal(table->checks[0].alarm, ALARM_NONE_PASSES);
}

static void test_gap_in_the_lease_of_a_new_process_is_no_problem_at_first(void **state)
{
    struct story *story = *state;

    story_tell(story, "start c");
    story->deaf = 1 << 2;
    story_pass(story, STORY_TICK_MS);
    assert_int_equal(value_get(report_ask(story, "status"), "problems")->n, 0);
    story_tell(story, "wait 4s");
    report_assert_value("status", report_ask(story, "status"),
                        (const char *[]){"cause=node-cannot-receive", NULL});
}

static void test_dead_port_of_a_vip_with_a_check_pages_within_ten_seconds(void **state)
{
    /* The verdict comes about 4 s after the port has failed, and each step takes 1.5 s. */
    assert_null(
        strstr(receive_after(*state, "judge_port c client-answered; refuse_clients c all; wait 2s", &first),
               "critical"));
    assert_matches(receive_after(*state, "wait 2s", &first), "critical firing: *");
}

static void test_status_knows_of_the_last_resort_of_a_stateless_vip(void **state)
{
    struct story *story = *state;

    story_tell(story, "fail_check ab");
    report_assert_value("status", report_ask(story, "status"),
                        (const char *[]){"node=c quorum=true unheld=1", "!last_resort", NULL});
    story->cluster->table->vips[story_find_web(story)].settings.stateless = true;
    story_tell(story, "limit bc web");
    report_assert_value("status", report_ask(story, "status"),
                        (const char *[]){"node=c quorum=true unheld=1 *last_resort=true", NULL});
}

#define STORY_TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_cause_has_a_severity_or_is_silent),
        STORY_TEST(test_page_is_resolved_under_its_key_while_a_warning_lasts),
        STORY_TEST(test_renamed_vip_is_resolved_with_the_labels_that_were_sent),
        STORY_TEST(test_alert_of_a_replaced_node_continues_that_of_its_predecessor),
        STORY_TEST(test_outage_that_changes_its_cause_pages_once),
        STORY_TEST(test_page_for_a_fault_that_has_just_ended_lists_its_open_alert),
        STORY_TEST(test_short_outage_pages_nobody),
        STORY_TEST(test_overdue_move_is_an_outage),
        STORY_TEST(test_stopped_node_is_a_warning_once_it_lasts),
        STORY_TEST(test_problem_without_an_event_is_sent),
        STORY_TEST(test_weighted_check_that_fails_everywhere_is_an_outage),
        STORY_TEST(test_unannounced_outage_is_only_a_warning),
        STORY_TEST(test_power_cut_reaches_a_receiver_of_only_critical_messages),
        STORY_TEST(test_node_that_starts_after_a_clean_stop_has_not_failed),
        STORY_TEST(test_alertmanager_gets_the_true_times_of_a_short_outage),
        STORY_TEST(test_alertmanager_gets_a_defended_address_as_a_warning),
        STORY_TEST(test_unreachable_vip_is_recorded_as_an_outage),
        STORY_TEST(test_alerts_of_a_removed_node_do_not_end_as_a_repair),
        STORY_TEST(test_end_of_flapping_has_its_own_sentence),
        STORY_TEST(test_many_outages_fit_into_one_page),
        STORY_TEST(test_metric_counts_problems_whatever_is_sent),
        STORY_TEST(test_discarded_page_and_resolution_arrive_under_their_key),
        STORY_TEST(test_rejected_message_gives_way_only_to_news),
        STORY_TEST(test_pause_does_not_end_the_alert_that_many_vips_share),
        STORY_TEST(test_rejected_message_gives_way_to_a_missed_page),
        STORY_TEST(test_late_report_does_not_finish_the_next_message),
        STORY_TEST(test_alerts_outlast_a_snapshot),
        STORY_TEST(test_status_knows_of_the_last_resort_of_a_stateless_vip),
        STORY_TEST(test_dead_port_of_a_vip_with_a_check_pages_within_ten_seconds),
        STORY_TEST(test_gap_in_the_lease_of_a_new_process_is_no_problem_at_first),
        STORY_TEST(test_role_that_returns_just_before_a_resume_begins_no_alert),
        STORY_TEST(test_pause_neither_ends_nor_begins_the_alert_of_a_standby),
        STORY_TEST(test_page_of_a_paused_vip_ends_only_with_its_fault),
        STORY_TEST(test_pause_does_not_end_the_page_of_a_port_that_it_makes_unknown),
        STORY_TEST(test_past_outage_in_the_page_of_a_present_one_has_no_resolution_of_its_own),
        STORY_TEST(test_page_for_a_past_outage_is_resolved_before_any_other_message),
        cmocka_unit_test_setup_teardown(test_resolution_of_a_past_outage_does_not_deny_an_open_page, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_outage_is_dated_by_the_first_runs_of_its_check, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_page_for_two_outages_does_not_state_one_length, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_vip_that_a_member_serves_in_another_branch_is_no_outage, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_vip_that_an_unknown_rival_has_is_an_outage, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_vips_get_a_moment_to_return_with_the_quorum, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_follower_does_not_date_an_outage_by_the_last_move, set_up,
                                        tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
