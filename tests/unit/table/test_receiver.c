/*
 * Tests notifications: how their receivers (webhooks, mail addresses and programs) are parsed and stored,
 * which events each receiver gets, how messages are encoded, and how vipd-notify parses a delivery request.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "api/events/notice_events.h"
#include "api/notify/notices.h"
#include "api_cluster.h"
#include "base/secret.h"
#include "base/utf8.h"
#include "io/process/child.h"
#include "notify/delivery_request.h"
#include "ownership/core_state.h"
#include "table/apply/apply.h"
#include "table/attribute/attribute.h"
#include "table/attribute/type.h"
#include "table/command.h"
#include "table/table.h"

/* Parses an attribute as a request gives it. Returns whether it is valid. */
static bool parse_as_request(struct receiver *receiver, int attribute, const char *text)
{
    char error[DOCUMENT_ERROR_SIZE];
    const struct config_key key = {.attribute = &RECEIVER_ATTRIBUTES[attribute]};
    struct config_reader reader = {.error = error, .key = &key};
    const struct document_node value = {.kind = DOCUMENT_SCALAR, .text = text};

    return key.attribute->type->parse(&reader, &value, receiver) == 0;
}

static void test_receiver_attributes_are_validated(void **state)
{
    static const struct
    {
        int key;
        const char *text;
        bool is_valid;
    } cases[] = {
        {RECEIVER_KEY_MAIL, "ops@example.com", true},
        {RECEIVER_KEY_MAIL, "ops@example.com,root", true},
        {RECEIVER_KEY_MAIL, "ops+vip@example.com", true},
        {RECEIVER_KEY_MAIL, "ops@", false},
        {RECEIVER_KEY_MAIL, "@example.com", false},
        {RECEIVER_KEY_MAIL, "a@b@c", false},
        {RECEIVER_KEY_MAIL, "ops@example.com,", false},
        {RECEIVER_KEY_MAIL, "-oQ/tmp@example.com", false},
        {RECEIVER_KEY_MAIL, "ops@example.com>\r\nRCPT TO:<x", false},
        {RECEIVER_KEY_MAIL, "", false},
        {RECEIVER_KEY_WEBHOOK, "https://hooks.slack.com/services/T0/B0/x", true},
        {RECEIVER_KEY_WEBHOOK, "HTTP://[2001:db8::1]:8080/x?y=z", true},
        {RECEIVER_KEY_WEBHOOK, "http://user:pass@host/", true},
        {RECEIVER_KEY_WEBHOOK, "http://", false},
        {RECEIVER_KEY_WEBHOOK, "http:///x", false},
        {RECEIVER_KEY_WEBHOOK, "http://user@/x", false},
        {RECEIVER_KEY_WEBHOOK, "http://:80/", false},
        {RECEIVER_KEY_WEBHOOK, "http://host:65535/", true},
        {RECEIVER_KEY_WEBHOOK, "http://host:/x", true},
        {RECEIVER_KEY_WEBHOOK, "http://host?at=1:70000", true},
        {RECEIVER_KEY_WEBHOOK, "http://host:65536/", false},
        {RECEIVER_KEY_WEBHOOK, "http://user:pass@host:99999999999/", false},
        {RECEIVER_KEY_WEBHOOK, "http://host:0/", false},
        {RECEIVER_KEY_WEBHOOK, "http://host:80a/", false},
        {RECEIVER_KEY_WEBHOOK, "http://host:-1", false},
        {RECEIVER_KEY_WEBHOOK, "http://[2001:db8::1]:65536/", false},
        {RECEIVER_KEY_WEBHOOK, "http://[2001:db8::1/", false},
        {RECEIVER_KEY_WEBHOOK, "http://[2001:db8::1]80/", false},
        {RECEIVER_KEY_WEBHOOK, "http://[host]/", false},
        {RECEIVER_KEY_WEBHOOK, "http://2001:db8::1/x", false},
        {RECEIVER_KEY_WEBHOOK, "file:///etc/passwd", false},
        {RECEIVER_KEY_WEBHOOK, "gopher://host/", false},
        {RECEIVER_KEY_WEBHOOK, "hooks.slack.com/x", false},
        {RECEIVER_KEY_WEBHOOK, "http://host/a b", false},
        {RECEIVER_KEY_WEBHOOK, "http://host/\nurl file:///", false},
        {RECEIVER_KEY_EXEC, "page", true},
        {RECEIVER_KEY_EXEC, "../page", false},
        {RECEIVER_KEY_EXEC, "/bin/sh", false},
        {RECEIVER_KEY_EXEC, "page now", false},
        {RECEIVER_KEY_SEVERITY, "critical", true},
        {RECEIVER_KEY_SEVERITY, "urgent", false},
        {RECEIVER_KEY_VIPS, "web,db-*", true},
        {RECEIVER_KEY_VIPS, "web,,db", false},
        {RECEIVER_KEY_VIPS, "web db", false},
    };

    (void)state;
    for (size_t i = 0; i < countof(cases); i++) {
        struct receiver receiver;
        receiver_init_defaults(&receiver);
        bool is_valid = parse_as_request(&receiver, cases[i].key, cases[i].text);
        if (is_valid != cases[i].is_valid) {
            fail_msg("%s \"%s\"", RECEIVER_ATTRIBUTES[cases[i].key].name, cases[i].text);
        }
        if (is_valid && cases[i].key < RECEIVER_METHODS_N) {
            assert_null(receiver_validate(&receiver));
            assert_string_equal(attribute_get_string(&RECEIVER_ATTRIBUTES[cases[i].key], &receiver),
                                cases[i].text);
        }
    }
}

static void test_webhook_url_is_shown_without_secrets(void **state)
{
    static const char *const cases[][2] = {
        {"https://hooks.slack.com/services/T0/B0/x", "https://hooks.slack.com/***"},
        {"http://user:pass@host:81/", "http://host:81/***"},
        {"http://host:81?token=x", "http://host:81/***"},
        {"http://host:9093/api/v2/alerts", "http://host:9093/api/v2/alerts"},
        {"http://host:9093/api/v2/alerts?x", "http://host:9093/***"},
        {"http://host", "http://host"},
    };
    char shown[RECEIVER_TARGET_SIZE];

    (void)state;
    for (size_t i = 0; i < countof(cases); i++) {
        struct receiver receiver;
        receiver_init_defaults(&receiver);
        assert_null(attribute_add_item(&RECEIVER_ATTRIBUTES[RECEIVER_KEY_WEBHOOK], &receiver, cases[i][0]));
        assert_string_equal(receiver_redact_target(&receiver, shown), cases[i][1]);
        assert_false(receiver_has_redacted_url(&receiver));
        assert_null(attribute_add_item(&RECEIVER_ATTRIBUTES[RECEIVER_KEY_WEBHOOK], &receiver, shown));
        assert_int_equal(receiver_has_redacted_url(&receiver), strstr(shown, "***") != NULL);
        assert_int_equal(receiver_validate(&receiver) != NULL, strstr(shown, "***") != NULL);
    }
}

static void test_secrets_in_strings_are_masked(void **state)
{
    static const char *const cases[][2] = {
        {"vipctl join vipd1:AAAA-_b --start", "vipctl join vipd1:*** --start"},
        {"it begins with vipd1:", "it begins with vipd1:"},
        {"--webhook=https://u:p@host/x now", "--webhook=https://host/*** now"},
        {"\"http://host/a b\" or http://host/", "\"http://host/*** b\" or http://host/"},
        {"https://host/***", "https://host/***"},
        {"ops@example.com", "ops@example.com"},
        {"://", "://"},
    };
    char shown[64];

    (void)state;
    for (size_t i = 0; i < countof(cases); i++) {
        assert_string_equal(secret_redact(cases[i][0], shown, sizeof shown), cases[i][1]);
    }
    assert_string_equal(secret_redact("https://host/x", shown, 10), "https://h");
}

static void test_filter_matches_names_and_wildcards(void **state)
{
    (void)state;
    assert_true(receiver_filter_matches("", "web"));
    assert_true(receiver_filter_matches("db,web", "web"));
    assert_true(receiver_filter_matches("db-*,w*b", "web"));
    assert_true(receiver_filter_matches("*", "web"));
    assert_true(receiver_filter_matches("*b*b*", "abcb"));
    assert_false(receiver_filter_matches("db,we", "web"));
    assert_false(receiver_filter_matches("webs", "web"));
    assert_false(receiver_filter_matches("*bb", "web"));
}

static struct outcome apply_command(struct table *table, const struct command *command)
{
    struct outcome outcome;

    table_apply(table, table->applied + 1, command, &outcome);
    return outcome;
}

static struct table *make_two_node_table(void)
{
    const struct found_node nodes[] = {
        {.id = 1, .name = "a", .at = {.addr = {.family = 4, .bytes = {10, 0, 0, 1}}, .port = 7400}},
        {.id = 2, .name = "b", .at = {.addr = {.family = 4, .bytes = {10, 0, 0, 2}}, .port = 7400}}};
    struct command command = {.type = COMMAND_FOUND,
                              .format = 2,
                              .found = {.cluster = "prod",
                                        .cluster_id = 7,
                                        .timing = {100, 400, 515, 5, 600},
                                        .n_nodes = 2,
                                        .nodes = nodes}};
    struct table *table = calloc(1, sizeof *table);

    assert_non_null(table);
    command.found.settings = table_settings_default();
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    return table;
}

static struct command make_mail_receiver_command(const char *name, const char *mail)
{
    struct command command = {.type = COMMAND_NOTIFY_SET, .format = 2};

    receiver_init_defaults(&command.notify.spec);
    snprintf(command.notify.spec.name, NAME_SIZE, "%s", name);
    assert_null(attribute_add_item(&RECEIVER_ATTRIBUTES[RECEIVER_KEY_MAIL], &command.notify.spec, mail));
    return command;
}

/*
 * Returns a Raft command that records progress in the delivery of a notification to the table's first
 * receiver. `what` is the step, such as DELIVERY_BEGINS or DELIVERY_DONE.
 */
static struct command make_delivery_command(const struct table *table, enum delivery what, uint64_t end)
{
    struct command command = {
        .type = COMMAND_DELIVERY, .format = 2, .at_ms = 5000, .delivery = {.sender = 2, .n_items = 1}};
    struct delivery_item *item = &command.delivery.items[0];

    *item = (struct delivery_item){
        .created = table->receivers[0].created, .what = what, .end = end, .why = "no answer"};
    memcpy(item->name, table->receivers[0].name, NAME_SIZE);
    return command;
}

static void test_each_delivery_begins_and_ends_once(void **state)
{
    struct table *table = make_two_node_table();
    const struct receiver *ops = &table->receivers[0];
    struct command command = make_mail_receiver_command("ops", "ops@example.com");

    (void)state;
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    assert_int_equal(ops->told, table->n_history); /* A new receiver gets no earlier events. */
    command = (struct command){.type = COMMAND_NOTIFY_TEST, .format = 2, .notify.name = "ops"};
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    uint64_t end = table->n_history;
    uint64_t told = ops->told;
    assert_int_equal(end, told + 1);
    command = make_delivery_command(table, DELIVERY_DONE, end); /* No delivery has begun yet. */
    (void)apply_command(table, &command);
    assert_int_equal(ops->told, told);
    command = make_delivery_command(table, DELIVERY_BEGINS, end);
    (void)apply_command(table, &command);
    assert_true(ops->end == end && ops->sender == 2 && ops->told == told && ops->sent == 0);
    command = make_delivery_command(table, DELIVERY_SKIPS,
                                    end); /* This DELIVERY_SKIPS is outdated, so it is ignored. */
    (void)apply_command(table, &command);
    assert_int_equal(ops->told, told);
    command = make_delivery_command(table, DELIVERY_DONE, end);
    (void)apply_command(table, &command);
    (void)apply_command(table, &command);
    assert_true(ops->end == 0 && ops->told == end && ops->sent == 1 && ops->sent_ms == 5000);
    command = (struct command){.type = COMMAND_NOTIFY_TEST, .format = 2, .notify.name = "ops"};
    (void)apply_command(table, &command);
    command = make_delivery_command(table, DELIVERY_BEGINS, table->n_history);
    (void)apply_command(table, &command);
    command = make_delivery_command(table, DELIVERY_LOST, table->n_history);
    (void)apply_command(table, &command);
    assert_true(ops->sent == 1 && ops->lost == 1 && strcmp(ops->why, "no answer") == 0);
    assert_int_equal(table->history[(table->n_history - 1) % HISTORY_MAX].kind, HISTORY_NOTIFY_LOST);
    free(table);
}

static void test_late_delivery_does_not_affect_new_receiver_of_same_name(void **state)
{
    struct table *table = make_two_node_table();
    struct command command = make_mail_receiver_command("ops", "ops@example.com");

    (void)state;
    (void)apply_command(table, &command);
    struct command late = make_delivery_command(table, DELIVERY_BEGINS, table->n_history + 2);
    assert_int_equal(apply_command(table, &command).code, OUTCOME_CONFLICT);
    command = (struct command){.type = COMMAND_NOTIFY_DELETE,
                               .format = 2,
                               .notify = {.name = "ops", .changed = table->receivers[0].changed}};
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    command = make_mail_receiver_command("ops", "root");
    assert_int_equal(apply_command(table, &command).code, OUTCOME_DONE);
    (void)apply_command(table, &late);
    assert_int_equal(table->receivers[0].end, 0);
    command = make_mail_receiver_command("ops", "root");
    command.notify.spec.target[0] = '-';
    strcpy(command.notify.spec.name, "other");
    assert_int_equal(apply_command(table, &command).code, OUTCOME_INVALID);
    free(table);
}

static void append_history_entry(struct table *table, enum history_kind kind, int node, const char *subject)
{
    struct history *entry = &table->history[table->n_history++ % HISTORY_MAX];

    *entry = (struct history){.index = ++table->applied, .kind = kind, .from = SLOT_NONE, .to = (int8_t)node};
    snprintf(entry->subject, sizeof entry->subject, "%s", subject);
}

static enum severity get_last_event_severity(const struct table *table, bool *ret_over)
{
    struct notice_event event;

    assert_true(notice_classify_event(table, table->n_history - 1, &event));
    *ret_over = event.over;
    return event.severity;
}

static void test_orderly_shutdown_has_only_info_severity(void **state)
{
    struct table *table = make_two_node_table();
    bool over;

    (void)state;
    append_history_entry(table, HISTORY_ADMIT, 1, "b");
    assert_int_equal(get_last_event_severity(table, &over), SEVERITY_INFO);
    append_history_entry(table, HISTORY_FENCE, 1, "b");
    assert_int_equal(get_last_event_severity(table, &over), SEVERITY_WARNING);
    assert_false(over);
    append_history_entry(table, HISTORY_ADMIT, 1, "b");
    assert_int_equal(get_last_event_severity(table, &over), SEVERITY_WARNING);
    assert_true(over);
    append_history_entry(table, HISTORY_LEAVE, 1, "b");
    append_history_entry(table, HISTORY_FENCE, 0, "a");
    assert_int_equal(get_last_event_severity(table, &over), SEVERITY_WARNING);
    append_history_entry(table, HISTORY_FENCE, 1, "b");
    assert_int_equal(get_last_event_severity(table, &over), SEVERITY_INFO);
    append_history_entry(table, HISTORY_RETURN, 1, "b");
    append_history_entry(table, HISTORY_ADMIT, 1, "b");
    assert_int_equal(get_last_event_severity(table, &over), SEVERITY_INFO);
    free(table);
}

static void test_receiver_filters_select_events(void **state)
{
    struct table *table = make_two_node_table();
    struct receiver receiver = {.name = "ops", .severity = SEVERITY_WARNING};
    struct notice_event event;

    (void)state;
    append_history_entry(table, HISTORY_FENCE, 1, "b");
    assert_true(notice_classify_event(table, table->n_history - 1, &event) &&
                notice_filter_matches_event(table, &receiver, &event));
    strcpy(receiver.nodes, "a");
    assert_false(notice_filter_matches_event(table, &receiver, &event));
    strcpy(receiver.nodes, "b*");
    assert_true(notice_filter_matches_event(table, &receiver, &event));
    strcpy(receiver.vips, "web");
    assert_false(
        notice_filter_matches_event(table, &receiver, &event)); /* A VIP filter excludes node events. */
    append_history_entry(table, HISTORY_TAKEN, 1, "web");
    assert_true(notice_classify_event(table, table->n_history - 1, &event) &&
                notice_filter_matches_event(table, &receiver, &event));
    receiver.severity = SEVERITY_CRITICAL;
    assert_true(notice_filter_matches_event(table, &receiver, &event));
    append_history_entry(table, HISTORY_DEFENDED, 1, "web");
    assert_true(notice_classify_event(table, table->n_history - 1, &event) &&
                !notice_filter_matches_event(table, &receiver, &event));
    append_history_entry(table, HISTORY_CLEAR, 1, "b");
    assert_false(notice_classify_event(table, table->n_history - 1, &event));
    assert_false(notice_has_test_event(table, &receiver, 0, table->n_history));
    append_history_entry(table, HISTORY_NOTIFY_TEST, SLOT_NONE, "ops");
    assert_true(notice_has_test_event(table, &receiver, 0, table->n_history));
    free(table);
}

/* Composes the notification that `receiver` would get now. The caller frees the result. */
static struct notice *compose_test_notification(struct table *table, struct receiver *receiver)
{
    static const struct api_daemon daemon = {.node = "a"};
    static const struct core core; /* A zeroed core has no quorum. */
    const struct api_view view = {.table = table, .core = &core, .daemon = &daemon, .wall_ms = 1700000000000};
    static struct api_view lasting_view;

    lasting_view = view;
    /*
     * A zeroed ownership state machine cannot report the state of nodes, so the table must not have any
     * nodes.
     */
    table->nodes[0].used = false;
    table->nodes[1].used = false;
    receiver->end = table->n_history;
    return notice_compose_message(&lasting_view, receiver);
}

static void test_line_breaks_in_names_are_removed_from_notifications(void **state)
{
    struct table *table = make_two_node_table();
    struct receiver receiver = {.name = "ops", .severity = SEVERITY_INFO};

    (void)state;
    strcpy(table->cluster, "prod");
    append_history_entry(table, HISTORY_APPLY, SLOT_NONE, "a.yaml\r\nBcc: all@example.com");
    struct notice *notice = compose_test_notification(table, &receiver);
    assert_non_null(notice);
    assert_non_null(strstr(notice->title, "a.yaml"));
    assert_null(strpbrk(notice->title, "\r\n"));
    assert_null(strpbrk(notice->items[0].text, "\r\n"));
    free(notice);
    free(table);
}

static void assert_alarm_counts_vips(struct cluster *cluster, uint32_t n_unheld)
{
    const struct receiver receiver = {.name = "ops", .severity = SEVERITY_CRITICAL};
    const struct api_view view = cluster_view(cluster);

    struct notice *notice = notice_compose_message(&view, &receiver);
    assert_int_equal(notice != NULL ? notice->unheld : 0, n_unheld);
    free(notice);
}

static void test_new_vip_raises_no_alarm_before_the_first_verdict(void **state)
{
    struct cluster *cluster = cluster_open();
    struct table *table = cluster->table;

    TEXT_COPY(table->checks[0].spec.name, "nginx");
    table->required = 1;
    table->everywhere = 1;
    cluster_add_vip(cluster, "web", "10.0.0.50/24", 1);
    cluster_pass(cluster, 1000);
    assert_int_equal(table->vips[0].owner, SLOT_NONE);
    assert_alarm_counts_vips(cluster, 0);

    table->checks[0].failing = 1u << 1; /* The other nodes have no verdict, but may not hold the VIP. */
    assert_alarm_counts_vips(cluster, 1);

    table->checks[0].failing = 0;
    table->vips[0].reason = REASON_CRASH; /* The VIP has had an owner. */
    assert_alarm_counts_vips(cluster, 1);
    cluster_close(cluster);
}

/* RFC 5322, section 2.1.1, recommends lines of at most 78 characters. Servers reject more than 998 bytes. */
static void test_mail_body_is_wrapped_at_78_columns(void **state)
{
    struct table *table = make_two_node_table();
    struct receiver receiver = {.name = "ops", .target = "ops@example.com", .severity = SEVERITY_INFO};
    char bytes[8192] = "";
    char *body;
    struct buffer text = {.bytes = bytes, .size = sizeof bytes};
    unsigned words = 0;

    (void)state;
    struct notice *notice = compose_test_notification(table, &receiver);
    assert_non_null(notice);
    notice->text.used = 0;
    buffer_print(&notice->text, "Now\n\n  ");
    for (int i = 0; i < 200; i++) {
        buffer_print(&notice->text, "word-%03d ", i);
    }
    buffer_print(&notice->text, "\n  ");
    for (int i = 0; i < 1200; i++) {
        buffer_print(&notice->text, "o"); /* These characters form one overlong word. */
    }
    buffer_print(&notice->text, "\nend\n");
    notice_write_mail(notice, &text);
    body = strstr(bytes, "\r\n\r\n");
    assert_non_null(body);
    assert_memory_equal(body + 4, "Now\r\n\r\n  word-000 w", 19);
    assert_string_equal(bytes + text.used - 7, "\r\nend\r\n");
    for (const char *line = body + 4; *line != '\0'; line = strstr(line, "\r\n") + 2) {
        unsigned n = 0;
        for (const char *at = line; *at != '\r'; n++) {
            uint32_t code;
            at += utf8_decode_char(at, &code);
            assert_int_not_equal(code, UTF8_INVALID);
            if (code == '-') {
                words++;
            }
        }
        assert_in_range(n, 0, 78);
    }
    assert_int_equal(words, 200);
    for (int i = 0; i < 200; i++) { /* Wrapping must not split any of the short words. */
        char word[16];
        snprintf(word, sizeof word, "word-%03d", i);
        assert_non_null(strstr(body, word));
    }
    free(notice);
    free(table);
}

/* A server need not accept 8-bit text. An encoded line has at most 76 characters, and no space at its end. */
static void test_mail_body_is_encoded_unless_it_is_ascii(void **state)
{
    static const char *const cases[][2] = {
        {"a=b \n", "7bit\r\n\r\na=b \r\n"},
        {"a=b \n\nb\u00fcro\n", "quoted-printable\r\n\r\na=3Db=20\r\n\r\nb=C3=BCro\r\n"},
        {"\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac",
         "quoted-printable\r\n\r\n=E2=82=AC=E2=82=AC=E2=82=AC=E2=82=AC=E2=82=AC=E2=82=AC=E2=82=AC=E2=82=AC="
         "E2="
         "\r\n=82=AC\r\n"},
    };
    static const char HEADER[] = "Content-Transfer-Encoding: ";
    struct table *table = make_two_node_table();
    struct receiver receiver = {.name = "ops", .target = "ops@example.com", .severity = SEVERITY_INFO};
    struct notice *notice = compose_test_notification(table, &receiver);

    assert_non_null(notice);
    FOR_ALL(row, cases) {
        char bytes[8192];
        struct buffer mail = buffer_from_array(bytes, sizeof bytes);

        buffer_truncate(&notice->text, 0);
        buffer_append(&notice->text, (*row)[0]);
        notice_write_mail(notice, &mail);
        const char *header = strstr(bytes, HEADER);
        assert_non_null(header);
        assert_string_equal(header + strlen(HEADER), (*row)[1]);
    }
    free(notice);
    free(table);
}

/*
 * A mail header must be ASCII. Each RFC 2047 encoded word must contain only whole characters, and its line
 * may have at most 76 bytes.
 */
static void test_mail_subject_is_encoded_as_ascii(void **state)
{
    static const char *const cases[][2] = {
        {"[prod] DOWN: 1 VIP is held by nobody", "[prod] DOWN: 1 VIP is held by nobody"},
        {"applied b\u00fcro_1.yaml", "=?utf-8?Q?applied=20b=C3=BCro=5F1=2Eyaml?="},
        /* A title that resembles an encoded word must reach the reader unchanged. */
        {"=?utf-8?Q?a?=", "=?utf-8?Q?=3D=3Futf=2D8=3FQ=3Fa=3F=3D?="},
        {"\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac",
         "=?utf-8?Q?=E2=82=AC=E2=82=AC=E2=82=AC=E2=82=AC=E2=82=AC=E2=82=AC?=\r\n =?utf-8?Q?=E2=82=AC?="},
    };
    struct table *table = make_two_node_table();
    struct receiver receiver = {.name = "ops", .target = "ops@example.com", .severity = SEVERITY_INFO};
    struct notice *notice = compose_test_notification(table, &receiver);

    (void)state;
    assert_non_null(notice);
    for (size_t i = 0; i < countof(cases); i++) {
        char bytes[8192] = "";
        char expected[256];
        struct buffer text = {.bytes = bytes, .size = sizeof bytes};

        snprintf(notice->title, sizeof notice->title, "%s", cases[i][0]);
        snprintf(expected, sizeof expected, "\r\nSubject: %s\r\nDate: ", cases[i][1]);
        notice_write_mail(notice, &text);
        if (strstr(bytes, expected) == NULL) {
            fail_msg("%s: %.300s", cases[i][0], bytes);
        }
    }
    free(notice);
    free(table);
}

/*
 * If an alert's end time is in the future by Alertmanager's clock, Alertmanager keeps the alert firing for
 * another day.
 */
static void test_resolved_alert_is_dated_before_its_event(void **state)
{
    struct table *table = make_two_node_table();
    struct receiver receiver = {.name = "ops", .severity = SEVERITY_INFO, .unheld = 1};
    char bytes[8192] = "";
    struct buffer text = {.bytes = bytes, .size = sizeof bytes};

    (void)state;
    receiver.told = table->n_history;
    /* It is composed at Unix time 1700000000000 ms. */
    struct notice *notice = compose_test_notification(table, &receiver);
    assert_non_null(notice);
    notice_write_json(notice, true, &text);
    assert_non_null(strstr(bytes, "VipdVipDown"));
    assert_non_null(strstr(
        bytes, "\"startsAt\": \"2023-11-14T22:12:20.000Z\", \"endsAt\": \"2023-11-14T22:12:20.000Z\""));
    free(notice);
    free(table);
}

/* The largest message has NOTICE_ITEMS_MAX items of maximum length, in which JSON escapes every character. */
static void test_largest_json_message_is_not_truncated(void **state)
{
    struct table *table = make_two_node_table();
    struct receiver receiver = {.name = "ops", .severity = SEVERITY_INFO};
    struct buffer text = {.bytes = malloc(CHILD_INPUT_MAX), .size = CHILD_INPUT_MAX};

    (void)state;
    append_history_entry(table, HISTORY_FENCE, 1, "b");
    struct notice *notice = compose_test_notification(table, &receiver);
    assert_true(notice != NULL && text.bytes != NULL);
    notice->n_items = NOTICE_ITEMS_MAX;
    for (unsigned i = 0; i < NOTICE_ITEMS_MAX; i++) {
        notice->items[i].event = notice->items[0].event;
        notice->items[i].entry = &notice->items[i].event;
        notice->items[i].event.to = (int8_t)i;
        memset(notice->items[i].text, '"', sizeof notice->items[i].text - 1);
    }
    memset(notice->text.bytes, '"', notice->text.size - 1);
    notice->unheld = 1;
    notice_write_json(notice, false, &text);
    assert_true(text.used > 65536);
    assert_string_equal(text.bytes + text.used - 3, "]}\n");
    free(text.bytes);
    free(notice);
    free(table);
}

/* Slack and Mattermost show only the key `text`, so that key must have the whole message. */
static void test_long_message_reaches_chat_untruncated(void **state)
{
    struct table *table = make_two_node_table();
    struct receiver receiver = {.name = "ops", .severity = SEVERITY_INFO};
    char bytes[8192] = "";
    struct buffer json = {.bytes = bytes, .size = sizeof bytes};

    (void)state;
    struct notice *notice = compose_test_notification(table, &receiver);
    assert_non_null(notice);
    for (int i = 0; i < 200; i++) {
        buffer_print(&notice->text, "line %d\n", i);
    }
    buffer_print(&notice->text, "the end");
    notice_write_json(notice, false, &json);
    assert_non_null(strstr(bytes, "the end```\""));
    free(notice);
    free(table);
}

static void test_only_the_chat_text_is_escaped(void **state)
{
    struct table *table = make_two_node_table();
    struct receiver receiver = {.name = "ops", .severity = SEVERITY_INFO};
    char bytes[8192] = "";
    struct buffer json = {.bytes = bytes, .size = sizeof bytes};
    struct notice *notice = compose_test_notification(table, &receiver);

    TEXT_COPY(notice->title, "lag > 30s && free < 5");
    buffer_append(&notice->text, "a```b");
    notice_write_json(notice, false, &json);
    assert_non_null(strstr(bytes, "\"title\": \"lag > 30s && free < 5\""));
    assert_non_null(strstr(bytes, "*lag &gt; 30s &amp;&amp; free &lt; 5*"));
    assert_null(strstr(bytes, "a```b"));
    free(notice);
    free(table);
}

static bool parse_delivery_request(const char *text, struct delivery_request *ret)
{
    static char bytes[1024];
    size_t len = strlen(text);

    memcpy(bytes, text, len + 1);
    return delivery_request_parse(bytes, len, ret);
}

static void test_incomplete_delivery_request_is_rejected(void **state)
{
    struct delivery_request order;

    (void)state;
    assert_true(parse_delivery_request("url smtp://[::1]:25\nfrom a@b\nto c\nto d\n\nhello\n", &order));
    assert_true(order.n_to == 2 && strcmp(order.to[1], "d") == 0 && order.message_len == 6 &&
                delivery_is_mail(&order) && delivery_is_to_localhost(&order));
    assert_true(parse_delivery_request("proxy http://p:1\nurl https://host/x\n\n{}", &order));
    assert_true(order.message_len == 2 && !delivery_is_mail(&order) && !delivery_is_to_localhost(&order));
    assert_false(parse_delivery_request("", &order));
    assert_false(parse_delivery_request("url https://host/x", &order));
    assert_false(parse_delivery_request("url https://host/x\n", &order));
    assert_false(parse_delivery_request("url file:///etc/passwd\n\n", &order));
    assert_false(parse_delivery_request("url https://host/x\nurl https://other/x\n\n", &order));
    assert_false(parse_delivery_request("url https://host/x\nto c\n\n", &order));
    assert_false(parse_delivery_request("url smtp://host\nfrom a@b\n\n", &order));
    assert_false(parse_delivery_request("what ever\nurl https://host/x\n\n", &order));
}

static void test_only_loopback_hosts_count_as_local(void **state)
{
    static const char *const local[] = {"localhost",    "LOCALHOST:25", "localhost.", "127.0.0.1",
                                        "127.1.2.3:25", "[::1]",        "[::1]:25"};
    static const char *const others[] = {"localhost.example.com", "localhost2:25", "127.0.0.1.example.com",
                                         "127.example.com",       "[::10]",        "[::1:2]",
                                         "localhost@example.com", "example.com"};
    struct delivery_request order;
    char text[128];

    (void)state;
    for (size_t i = 0; i < countof(local) + countof(others); i++) {
        bool is_local = i < countof(local);
        const char *host = is_local ? local[i] : others[i - countof(local)];

        snprintf(text, sizeof text, "url smtp://%s\nfrom a@b\nto c\nca /etc/ca.pem\n\nx", host);
        assert_true(parse_delivery_request(text, &order));
        assert_string_equal(order.ca, "/etc/ca.pem");
        if (delivery_is_to_localhost(&order) != is_local) {
            fail_msg("%s", host);
        }
    }
}

static void test_smtp_greeting_uses_fully_qualified_host_name(void **state)
{
    static const char *const cases[][3] = {
        {"smtp://mail:25", "a.example.com", "smtp://mail:25/a.example.com"},
        {"smtps://[::1]/", "a.example.com", "smtps://[::1]/a.example.com"},
        {"smtp://mail/b.example.com", "a.example.com", "smtp://mail/b.example.com"},
        {"smtp://mail", "a", "smtp://mail"},
    };
    struct delivery_request order;
    char text[128];
    char url[40];

    (void)state;
    for (size_t i = 0; i < countof(cases); i++) {
        snprintf(text, sizeof text, "url %s\nfrom a@b\nto c\n\nx", cases[i][0]);
        assert_true(parse_delivery_request(text, &order));
        assert_string_equal(delivery_add_ehlo_name_to_url(&order, cases[i][1], url, sizeof url), cases[i][2]);
    }
    assert_true(parse_delivery_request("url smtp://mail\nfrom a@b\nto c\n\nx", &order));
    /* A host name that does not fit into the buffer is left out, not truncated. */
    assert_string_equal(delivery_add_ehlo_name_to_url(&order, "a.example.com", url, 24), "smtp://mail");
}

static void test_passwords_are_sent_only_over_tls_or_loopback(void **state)
{
    static const struct
    {
        const char *text;
        bool hides;
    } cases[] = {
        {"url https://chat.example.com/x\n\n{}", true},
        {"url HTTPS://chat.example.com/x\nproxy http://proxy:3128\n\n{}", true},
        {"url http://chat.example.com/x\n\n{}", false},
        {"url http://127.0.0.1:8065/x\n\n{}", true},
        {"url http://127.0.0.1:8065/x\nproxy http://proxy:3128\n\n{}", false},
        {"url smtp://mail.example.com\nfrom a@b\nto c\n\nx", true}, /* A remote mail server must offer TLS. */
    };
    struct delivery_request order;

    (void)state;
    for (size_t i = 0; i < countof(cases); i++) {
        assert_true(parse_delivery_request(cases[i].text, &order));
        if (delivery_may_send_password(&order) != cases[i].hides) {
            fail_msg("%s", cases[i].text);
        }
    }
}

static void test_webhook_url_is_masked_in_server_responses(void **state)
{
    static const char *const cases[][2] = {
        {"Cannot POST /services/T00/B00/sesame", "Cannot POST ***"},
        {"Moved. Redirecting to https://chat.example.com/services/T00/B00/sesame",
         "Moved. Redirecting to https://***"},
        {"no hook B00/sesame here", "no hook *** here"},
        {"cut at /services/T00/B", "cut at ***"},
        {"no_service", "no_service"},
        {"", ""},
    };
    struct delivery_request order;

    (void)state;
    assert_true(parse_delivery_request("url http://chat.example.com/services/T00/B00/sesame\n\n{}", &order));
    for (size_t i = 0; i < countof(cases); i++) {
        char answer[120];

        snprintf(answer, sizeof answer, "%s", cases[i][0]);
        delivery_redact_url_in_response(&order, answer);
        assert_string_equal(answer, cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_receiver_attributes_are_validated),
        cmocka_unit_test(test_webhook_url_is_shown_without_secrets),
        cmocka_unit_test(test_secrets_in_strings_are_masked),
        cmocka_unit_test(test_filter_matches_names_and_wildcards),
        cmocka_unit_test(test_each_delivery_begins_and_ends_once),
        cmocka_unit_test(test_late_delivery_does_not_affect_new_receiver_of_same_name),
        cmocka_unit_test(test_orderly_shutdown_has_only_info_severity),
        cmocka_unit_test(test_receiver_filters_select_events),
        cmocka_unit_test(test_incomplete_delivery_request_is_rejected),
        cmocka_unit_test(test_only_loopback_hosts_count_as_local),
        cmocka_unit_test(test_line_breaks_in_names_are_removed_from_notifications),
        cmocka_unit_test(test_new_vip_raises_no_alarm_before_the_first_verdict),
        cmocka_unit_test(test_mail_body_is_wrapped_at_78_columns),
        cmocka_unit_test(test_mail_body_is_encoded_unless_it_is_ascii),
        cmocka_unit_test(test_mail_subject_is_encoded_as_ascii),
        cmocka_unit_test(test_resolved_alert_is_dated_before_its_event),
        cmocka_unit_test(test_largest_json_message_is_not_truncated),
        cmocka_unit_test(test_long_message_reaches_chat_untruncated),
        cmocka_unit_test(test_only_the_chat_text_is_escaped),
        cmocka_unit_test(test_smtp_greeting_uses_fully_qualified_host_name),
        cmocka_unit_test(test_passwords_are_sent_only_over_tls_or_loopback),
        cmocka_unit_test(test_webhook_url_is_masked_in_server_responses),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
