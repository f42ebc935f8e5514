/* Receivers of notifications: as text, in the table, which events each is told of, and the messages. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "api/events/notices.h"
#include "base/secret.h"
#include "base/utf8.h"
#include "io/process/child.h"
#include "notify/order.h"
#include "ownership/core_state.h"
#include "table/attribute.h"
#include "table/command.h"
#include "table/table.h"

/* ------------------------------------------------------------------ text */

static void what_is_given_is_taken_or_refused(void **state)
{
    static const struct
    {
        int key;
        const char *text;
        bool taken;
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
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct receiver receiver;
        receiver_default(&receiver);
        bool taken = receiver_read(&receiver, cases[i].key, cases[i].text) == NULL;
        if (taken != cases[i].taken) {
            fail_msg("%s \"%s\"", RECEIVER_ATTRIBUTES[cases[i].key].name, cases[i].text);
        }
        if (taken && cases[i].key < RECEIVER_WAYS_N) {
            assert_null(receiver_wrong(&receiver));
            assert_string_equal(receiver_value(&receiver, cases[i].key), cases[i].text);
        }
    }
}

static void what_is_secret_in_a_url_is_not_shown(void **state)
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
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct receiver receiver;
        receiver_default(&receiver);
        assert_null(receiver_read(&receiver, RECEIVER_KEY_WEBHOOK, cases[i][0]));
        assert_string_equal(receiver_public(&receiver, shown), cases[i][1]);
        assert_false(receiver_is_hidden(&receiver));
        assert_null(receiver_read(&receiver, RECEIVER_KEY_WEBHOOK, shown));
        assert_int_equal(receiver_is_hidden(&receiver), strstr(shown, "***") != NULL);
        assert_int_equal(receiver_wrong(&receiver) != NULL, strstr(shown, "***") != NULL);
    }
}

static void passwords_in_texts_are_covered(void **state)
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
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_string_equal(secret_hide(cases[i][0], shown, sizeof shown), cases[i][1]);
    }
    assert_string_equal(secret_hide("https://host/x", shown, 10), "https://h");
}

static void a_filter_has_names_and_stars(void **state)
{
    (void)state;
    assert_true(receiver_filter_has("", "web"));
    assert_true(receiver_filter_has("db,web", "web"));
    assert_true(receiver_filter_has("db-*,w*b", "web"));
    assert_true(receiver_filter_has("*", "web"));
    assert_true(receiver_filter_has("*b*b*", "abcb"));
    assert_false(receiver_filter_has("db,we", "web"));
    assert_false(receiver_filter_has("webs", "web"));
    assert_false(receiver_filter_has("*bb", "web"));
}

/* ------------------------------------------------------------------ the table */

static struct outcome run(struct table *table, const struct command *command)
{
    struct outcome outcome;

    table_apply(table, table->applied + 1, command, &outcome);
    return outcome;
}

static struct table *new_table(void)
{
    const struct found_node nodes[] = {{.id = 1, .name = "a", .at = {.addr = {.family = 4, .bytes = {10, 0, 0, 1}}, .port = 7400}},
                                       {.id = 2, .name = "b", .at = {.addr = {.family = 4, .bytes = {10, 0, 0, 2}}, .port = 7400}}};
    struct command command = {.type = COMMAND_FOUND, .format = 2,
                              .found = {.cluster = "prod", .cluster_id = 7, .timing = {100, 400, 515, 5, 600}, .n_nodes = 2, .nodes = nodes}};
    struct table *table = calloc(1, sizeof *table);

    assert_non_null(table);
    command.found.settings = table_settings_default();
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    return table;
}

static struct command setting(const char *name, const char *mail)
{
    struct command command = {.type = COMMAND_NOTIFY_SET, .format = 2};

    receiver_default(&command.notify.spec);
    snprintf(command.notify.spec.name, NAME_SIZE, "%s", name);
    assert_null(receiver_read(&command.notify.spec, RECEIVER_KEY_MAIL, mail));
    return command;
}

static struct command delivery(const struct table *table, enum delivery what, uint64_t end)
{
    struct command command = {.type = COMMAND_DELIVERY, .format = 2, .at_ms = 5000, .delivery = {.sender = 2, .n_items = 1}};
    struct delivery_item *item = &command.delivery.items[0];

    *item = (struct delivery_item){.created = table->receivers[0].created, .what = what, .end = end, .why = "no answer"};
    memcpy(item->name, table->receivers[0].name, NAME_SIZE);
    return command;
}

static void each_message_is_begun_and_ended_once(void **state)
{
    struct table *table = new_table();
    const struct receiver *ops = &table->receivers[0];
    struct command command = setting("ops", "ops@example.com");

    (void)state;
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    assert_int_equal(ops->told, table->n_history); /* nothing of before */
    command = (struct command){.type = COMMAND_NOTIFY_TEST, .format = 2, .notify.name = "ops"};
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    uint64_t end = table->n_history, told = ops->told;
    assert_int_equal(end, told + 1);
    command = delivery(table, DELIVERY_DONE, end); /* of none that was begun */
    (void)run(table, &command);
    assert_int_equal(ops->told, told);
    command = delivery(table, DELIVERY_BEGINS, end);
    (void)run(table, &command);
    assert_true(ops->end == end && ops->sender == 2 && ops->told == told && ops->sent == 0);
    command = delivery(table, DELIVERY_SKIPS, end); /* decided before that */
    (void)run(table, &command);
    assert_int_equal(ops->told, told);
    command = delivery(table, DELIVERY_DONE, end);
    (void)run(table, &command);
    (void)run(table, &command);
    assert_true(ops->end == 0 && ops->told == end && ops->sent == 1 && ops->sent_ms == 5000);
    command = (struct command){.type = COMMAND_NOTIFY_TEST, .format = 2, .notify.name = "ops"};
    (void)run(table, &command);
    command = delivery(table, DELIVERY_BEGINS, table->n_history);
    (void)run(table, &command);
    command = delivery(table, DELIVERY_LOST, table->n_history);
    (void)run(table, &command);
    assert_true(ops->sent == 1 && ops->lost == 1 && strcmp(ops->why, "no answer") == 0);
    assert_int_equal(table->history[(table->n_history - 1) % HISTORY_MAX].kind, HISTORY_NOTIFY_LOST);
    free(table);
}

static void another_one_of_the_name_is_not_meant(void **state)
{
    struct table *table = new_table();
    struct command command = setting("ops", "ops@example.com");

    (void)state;
    (void)run(table, &command);
    struct command late = delivery(table, DELIVERY_BEGINS, table->n_history + 2);
    assert_int_equal(run(table, &command).code, OUTCOME_CONFLICT);
    command = (struct command){.type = COMMAND_NOTIFY_DELETE, .format = 2, .notify = {.name = "ops", .changed = table->receivers[0].changed}};
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    command = setting("ops", "root");
    assert_int_equal(run(table, &command).code, OUTCOME_DONE);
    (void)run(table, &late);
    assert_int_equal(table->receivers[0].end, 0);
    command = setting("ops", "root");
    command.notify.spec.target[0] = '-';
    strcpy(command.notify.spec.name, "other");
    assert_int_equal(run(table, &command).code, OUTCOME_INVALID);
    free(table);
}

/* ------------------------------------------------------------------ events */

static void happens(struct table *table, enum history_kind kind, int node, const char *subject)
{
    struct history *entry = &table->history[table->n_history++ % HISTORY_MAX];

    *entry = (struct history){.index = ++table->applied, .kind = kind, .from = SLOT_NONE, .to = (int8_t)node};
    snprintf(entry->subject, sizeof entry->subject, "%s", subject);
}

static enum severity last(const struct table *table, bool *ret_over)
{
    struct notice_event event;

    assert_true(notice_judge(table, table->n_history - 1, &event));
    *ret_over = event.over;
    return event.severity;
}

static void who_shuts_down_in_order_wakes_nobody(void **state)
{
    struct table *table = new_table();
    bool over;

    (void)state;
    happens(table, HISTORY_ADMIT, 1, "b");
    assert_int_equal(last(table, &over), SEVERITY_INFO);
    happens(table, HISTORY_FENCE, 1, "b");
    assert_int_equal(last(table, &over), SEVERITY_WARNING);
    assert_false(over);
    happens(table, HISTORY_ADMIT, 1, "b");
    assert_int_equal(last(table, &over), SEVERITY_WARNING);
    assert_true(over);
    happens(table, HISTORY_LEAVE, 1, "b");
    happens(table, HISTORY_FENCE, 0, "a");
    assert_int_equal(last(table, &over), SEVERITY_WARNING);
    happens(table, HISTORY_FENCE, 1, "b");
    assert_int_equal(last(table, &over), SEVERITY_INFO);
    happens(table, HISTORY_RETURN, 1, "b");
    happens(table, HISTORY_ADMIT, 1, "b");
    assert_int_equal(last(table, &over), SEVERITY_INFO);
    free(table);
}

static void filters_choose(void **state)
{
    struct table *table = new_table();
    struct receiver receiver = {.name = "ops", .severity = SEVERITY_WARNING};
    struct notice_event event;

    (void)state;
    happens(table, HISTORY_FENCE, 1, "b");
    assert_true(notice_judge(table, table->n_history - 1, &event) && notice_wants(table, &receiver, &event));
    strcpy(receiver.nodes, "a");
    assert_false(notice_wants(table, &receiver, &event));
    strcpy(receiver.nodes, "b*");
    assert_true(notice_wants(table, &receiver, &event));
    strcpy(receiver.vips, "web");
    assert_false(notice_wants(table, &receiver, &event)); /* it hears of web alone */
    happens(table, HISTORY_TAKEN, 1, "web");
    assert_true(notice_judge(table, table->n_history - 1, &event) && notice_wants(table, &receiver, &event));
    receiver.severity = SEVERITY_CRITICAL;
    assert_true(notice_wants(table, &receiver, &event));
    happens(table, HISTORY_DEFENDED, 1, "web");
    assert_true(notice_judge(table, table->n_history - 1, &event) && !notice_wants(table, &receiver, &event));
    happens(table, HISTORY_CLEAR, 1, "b");
    assert_false(notice_judge(table, table->n_history - 1, &event));
    assert_false(notice_has_test(table, &receiver, 0, table->n_history));
    happens(table, HISTORY_NOTIFY_TEST, SLOT_NONE, "ops");
    assert_true(notice_has_test(table, &receiver, 0, table->n_history));
    free(table);
}

/* ------------------------------------------------------------------ messages */

static struct notice *make(struct table *table, struct receiver *receiver)
{
    static const struct api_daemon daemon = {.node = "a"};
    static const struct core core; /* which has no quorum */
    const struct api_view view = {.table = table, .core = &core, .daemon = &daemon, .wall_ms = 1700000000000};
    static struct api_view kept;

    kept = view;
    table->nodes[0].used = table->nodes[1].used = false; /* there is no core to ask how they are */
    receiver->end = table->n_history;
    return notice_make(&kept, receiver);
}

static void what_a_user_named_stays_on_one_line(void **state)
{
    struct table *table = new_table();
    struct receiver receiver = {.name = "ops", .severity = SEVERITY_INFO};

    (void)state;
    strcpy(table->cluster, "prod");
    happens(table, HISTORY_APPLY, SLOT_NONE, "a.yaml\r\nBcc: all@example.com");
    struct notice *notice = make(table, &receiver);
    assert_non_null(notice);
    assert_non_null(strstr(notice->title, "a.yaml"));
    assert_null(strpbrk(notice->title, "\r\n"));
    assert_null(strpbrk(notice->items[0].text, "\r\n"));
    free(notice);
    free(table);
}

/* Servers refuse a mail with a line above 998 bytes (RFC 5322, 2.1.1); 78 characters are what it recommends. */
static void a_mail_has_short_lines(void **state)
{
    struct table *table = new_table();
    struct receiver receiver = {.name = "ops", .target = "ops@example.com", .severity = SEVERITY_INFO};
    char bytes[8192] = "", *body;
    struct buffer text = {.bytes = bytes, .size = sizeof bytes};
    unsigned words = 0;

    (void)state;
    struct notice *notice = make(table, &receiver);
    assert_non_null(notice);
    notice->text.used = 0;
    buffer_print(&notice->text, "Now\n\n  ");
    for (int i = 0; i < 200; i++) {
        buffer_print(&notice->text, "w\u00f6rd-%03d ", i);
    }
    buffer_print(&notice->text, "\n  ");
    for (int i = 0; i < 1200; i++) {
        buffer_print(&notice->text, "\u00f6"); /* one word */
    }
    buffer_print(&notice->text, "\nend\n");
    notice_mail(notice, &text);
    body = strstr(bytes, "\r\n\r\n");
    assert_non_null(body);
    assert_memory_equal(body + 4, "Now\r\n\r\n  w\u00f6rd-000 w", 20);
    assert_string_equal(bytes + text.used - 7, "\r\nend\r\n");
    for (const char *line = body + 4; *line != '\0'; line = strstr(line, "\r\n") + 2) {
        unsigned n = 0;
        for (const char *at = line; *at != '\r'; n++) {
            uint32_t code;
            at += utf8_take(at, &code);
            assert_int_not_equal(code, UTF8_INVALID);
            words += code == '-';
        }
        assert_in_range(n, 0, 78);
    }
    assert_int_equal(words, 200);
    for (int i = 0; i < 200; i++) { /* each is whole */
        char word[16];
        snprintf(word, sizeof word, "w\u00f6rd-%03d", i);
        assert_non_null(strstr(body, word));
    }
    free(notice);
    free(table);
}

/* A header is ASCII; RFC 2047 has the encoding, of which each word has whole characters and a line at most 76. */
static void a_subject_is_ascii(void **state)
{
    static const char *const cases[][2] = {
        {"[prod] DOWN: 1 VIP is held by nobody", "[prod] DOWN: 1 VIP is held by nobody"},
        {"applied b\u00fcro_1.yaml", "=?utf-8?Q?applied=20b=C3=BCro=5F1=2Eyaml?="},
        {"=?utf-8?Q?a?=", "=?utf-8?Q?=3D=3Futf=2D8=3FQ=3Fa=3F=3D?="}, /* as it was written */
        {"\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac",
         "=?utf-8?Q?=E2=82=AC=E2=82=AC=E2=82=AC=E2=82=AC=E2=82=AC=E2=82=AC?=\r\n =?utf-8?Q?=E2=82=AC?="},
    };
    struct table *table = new_table();
    struct receiver receiver = {.name = "ops", .target = "ops@example.com", .severity = SEVERITY_INFO};
    struct notice *notice = make(table, &receiver);

    (void)state;
    assert_non_null(notice);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char bytes[8192] = "", expected[256];
        struct buffer text = {.bytes = bytes, .size = sizeof bytes};

        snprintf(notice->title, sizeof notice->title, "%s", cases[i][0]);
        snprintf(expected, sizeof expected, "\r\nSubject: %s\r\nDate: ", cases[i][1]);
        notice_mail(notice, &text);
        if (strstr(bytes, expected) == NULL) {
            fail_msg("%s: %.300s", cases[i][0], bytes);
        }
    }
    free(notice);
    free(table);
}

/* Alertmanager takes an end that by its own clock is yet to come for an alert that goes on until the day after. */
static void an_alert_ends_when_its_event_was(void **state)
{
    struct table *table = new_table();
    struct receiver receiver = {.name = "ops", .severity = SEVERITY_INFO, .unheld = 1};
    char bytes[8192] = "";
    struct buffer text = {.bytes = bytes, .size = sizeof bytes};

    (void)state;
    happens(table, HISTORY_FENCE, 1, "b");
    receiver.told = table->n_history;
    happens(table, HISTORY_ADMIT, 1, "b");
    table->history[(table->n_history - 1) % HISTORY_MAX].at_ms = 1699999990000;
    struct notice *notice = make(table, &receiver); /* at 1700000000000 */
    assert_non_null(notice);
    notice_json(notice, true, &text);
    assert_non_null(strstr(bytes, "VipdNodeDown"));
    assert_non_null(strstr(bytes, "\"startsAt\": \"2023-11-14T22:12:10.000Z\", \"endsAt\": \"2023-11-14T22:12:10.000Z\""));
    assert_non_null(strstr(bytes, "VipdVipDown"));
    assert_non_null(strstr(bytes, "\"startsAt\": \"2023-11-14T22:12:20.000Z\", \"endsAt\": \"2023-11-14T22:12:20.000Z\""));
    free(notice);
    free(table);
}

/* As many events as a message has, each with the longest names, of which every character is escaped. */
static void the_largest_message_is_sent_whole(void **state)
{
    struct table *table = new_table();
    struct receiver receiver = {.name = "ops", .severity = SEVERITY_INFO};
    struct buffer text = {.bytes = malloc(CHILD_INPUT_MAX), .size = CHILD_INPUT_MAX};

    (void)state;
    happens(table, HISTORY_FENCE, 1, "b");
    struct notice *notice = make(table, &receiver);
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
    notice_json(notice, false, &text);
    assert_true(text.used > 65536);
    assert_string_equal(text.bytes + text.used - 3, "]}\n");
    free(text.bytes);
    free(notice);
    free(table);
}

/* ------------------------------------------------------------------ the program's input */

static bool parses(const char *text, struct order *ret)
{
    static char bytes[1024];
    size_t len = strlen(text);

    memcpy(bytes, text, len + 1);
    return order_parse(bytes, len, ret);
}

static void an_order_is_whole_or_none(void **state)
{
    struct order order;

    (void)state;
    assert_true(parses("url smtp://[::1]:25\nfrom a@b\nto c\nto d\n\nhello\n", &order));
    assert_true(order.n_to == 2 && strcmp(order.to[1], "d") == 0 && order.message_len == 6 && order_is_mail(&order) && order_is_local(&order));
    assert_true(parses("proxy http://p:1\nurl https://host/x\n\n{}", &order));
    assert_true(order.message_len == 2 && !order_is_mail(&order) && !order_is_local(&order));
    assert_false(parses("", &order));
    assert_false(parses("url https://host/x", &order));
    assert_false(parses("url https://host/x\n", &order));
    assert_false(parses("url file:///etc/passwd\n\n", &order));
    assert_false(parses("url https://host/x\nurl https://other/x\n\n", &order));
    assert_false(parses("url https://host/x\nto c\n\n", &order));
    assert_false(parses("url smtp://host\nfrom a@b\n\n", &order));
    assert_false(parses("what ever\nurl https://host/x\n\n", &order));
}

static void only_this_host_is_local(void **state)
{
    static const char *const local[] = {"localhost", "LOCALHOST:25", "localhost.", "127.0.0.1", "127.1.2.3:25", "[::1]", "[::1]:25"};
    static const char *const others[] = {"localhost.example.com", "localhost2:25", "127.0.0.1.example.com", "127.example.com", "[::10]", "[::1:2]",
                                         "localhost@example.com", "example.com"};
    struct order order;
    char text[128];

    (void)state;
    for (size_t i = 0; i < sizeof local / sizeof local[0] + sizeof others / sizeof others[0]; i++) {
        bool is_local = i < sizeof local / sizeof local[0];
        const char *host = is_local ? local[i] : others[i - sizeof local / sizeof local[0]];

        snprintf(text, sizeof text, "url smtp://%s\nfrom a@b\nto c\nca /etc/ca.pem\n\nx", host);
        assert_true(parses(text, &order));
        assert_string_equal(order.ca, "/etc/ca.pem");
        if (order_is_local(&order) != is_local) {
            fail_msg("%s", host);
        }
    }
}

static void a_mail_server_is_greeted_with_a_full_name(void **state)
{
    static const char *const cases[][3] = {
        {"smtp://mail:25", "a.example.com", "smtp://mail:25/a.example.com"},
        {"smtps://[::1]/", "a.example.com", "smtps://[::1]/a.example.com"},
        {"smtp://mail/b.example.com", "a.example.com", "smtp://mail/b.example.com"},
        {"smtp://mail", "a", "smtp://mail"},
    };
    struct order order;
    char text[128], url[40];

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        snprintf(text, sizeof text, "url %s\nfrom a@b\nto c\n\nx", cases[i][0]);
        assert_true(parses(text, &order));
        assert_string_equal(order_greeting(&order, cases[i][1], url, sizeof url), cases[i][2]);
    }
    assert_true(parses("url smtp://mail\nfrom a@b\nto c\n\nx", &order));
    assert_string_equal(order_greeting(&order, "a.example.com", url, 24), "smtp://mail"); /* whole or not at all */
}

static void passwords_go_only_where_nobody_reads_them(void **state)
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
        {"url smtp://mail.example.com\nfrom a@b\nto c\n\nx", true}, /* which has to speak TLS */
    };
    struct order order;

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_true(parses(cases[i].text, &order));
        if (order_hides_password(&order) != cases[i].hides) {
            fail_msg("%s", cases[i].text);
        }
    }
}

static void an_answer_does_not_tell_the_url(void **state)
{
    static const char *const cases[][2] = {
        {"Cannot POST /services/T00/B00/sesame", "Cannot POST ***"},
        {"Moved. Redirecting to https://chat.example.com/services/T00/B00/sesame", "Moved. Redirecting to https://***"},
        {"no hook B00/sesame here", "no hook *** here"},
        {"cut at /services/T00/B", "cut at ***"},
        {"no_service", "no_service"},
        {"", ""},
    };
    struct order order;

    (void)state;
    assert_true(parses("url http://chat.example.com/services/T00/B00/sesame\n\n{}", &order));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char answer[120];

        snprintf(answer, sizeof answer, "%s", cases[i][0]);
        order_cover(&order, answer);
        assert_string_equal(answer, cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_given_is_taken_or_refused),
        cmocka_unit_test(what_is_secret_in_a_url_is_not_shown),
        cmocka_unit_test(passwords_in_texts_are_covered),
        cmocka_unit_test(a_filter_has_names_and_stars),
        cmocka_unit_test(each_message_is_begun_and_ended_once),
        cmocka_unit_test(another_one_of_the_name_is_not_meant),
        cmocka_unit_test(who_shuts_down_in_order_wakes_nobody),
        cmocka_unit_test(filters_choose),
        cmocka_unit_test(an_order_is_whole_or_none),
        cmocka_unit_test(only_this_host_is_local),
        cmocka_unit_test(what_a_user_named_stays_on_one_line),
        cmocka_unit_test(a_mail_has_short_lines),
        cmocka_unit_test(a_subject_is_ascii),
        cmocka_unit_test(an_alert_ends_when_its_event_was),
        cmocka_unit_test(the_largest_message_is_sent_whole),
        cmocka_unit_test(a_mail_server_is_greeted_with_a_full_name),
        cmocka_unit_test(passwords_go_only_where_nobody_reads_them),
        cmocka_unit_test(an_answer_does_not_tell_the_url),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
