/* Implements the commands `vipctl notify add`, `set`, `del`, `test`, `list` and `show`. */

#include <poll.h>
#include <string.h>

#include "cli/cli.h"

/* default timeout of `notify test`, longer than one delivery attempt may take */
#define TEST_TIMEOUT_MS 40000u
#define TEST_POLL_INTERVAL_MS 100
/* If the time of the next retry has advanced by more than this, another delivery attempt has failed. */
#define RETRY_TIME_TOLERANCE_MS 1000
#define DELIVERY_PENDING (-1)

/* The delivery counters of a notification receiver at the time when a test message was requested. */
struct delivery_baseline
{
    uint64_t test_event; /* number of the event that carries the test message */
    uint64_t n_lost;
    uint64_t n_failed_attempts;
    int64_t next_attempt_ms;
};

/*
 * If the value of --webhook is a file name, or "-" for standard input, reads the URL from there and makes it
 * the option's value. The URL is stored in `storage`. Returns 0 or an exit code.
 */
static int read_webhook_url_from_file(struct cli *cli, char storage[SECRET_SIZE])
{
    static const struct secret URL = {
        .what = "URL",
        .mark = "://",
        .hint = "for example https://hooks.slack.com/services/...; or a file that contains the URL, or - for "
                "standard input",
    };

    FOR_FIRST(given, cli->given, cli->n_given) {
        if (!streq(given->option->name, "webhook") || given->value[0] == '\0' ||
            strstr(given->value, URL.mark) != NULL) {
            continue;
        }
        int err = secret_read_argument(cli, &URL, given->value, storage);
        if (err != 0) {
            return err;
        }
        /* The URL is the word that contains "://"; the file may have other text around it. */
        char *url = strstr(storage, URL.mark);
        while (url > storage && (unsigned char)url[-1] > ' ') {
            url--;
        }
        url[strcspn(url, " \t\r\n")] = '\0';
        given->value = url;
    }
    return 0;
}

/*
 * Returns "mail", "webhook" or "exec", according to the form of a destination that is given without an
 * option, as in `notify add ops ops@example.com`.
 */
static const char *guess_destination_type(const char *destination)
{
    if (strstr(destination, "://") != NULL) {
        return "webhook";
    }
    if (strchr(destination, '@') != NULL) {
        return "mail";
    }
    return "exec";
}

static int send_notification_definition(struct cli *cli, const char *op, const char *success_message)
{
    char url[SECRET_SIZE];
    int err = read_webhook_url_from_file(cli, url);

    if (err != 0) {
        return err;
    }
    struct vipd_args *args = args_named(cli);
    struct vipd_value *attributes = vipd_new_map(args);

    attribute_options_put(cli, args, attributes, vipd_notify_attribute);
    if (cli->n_args > 1) {
        vipd_put(args, attributes, guess_destination_type(cli->args[1]), vipd_new_text(args, cli->args[1]));
    }
    return cli_define(cli, op, "notification", args, "set", attributes, success_message, nullptr);
}

int run_notify_add(struct cli *cli)
{
    return send_notification_definition(cli, "notify.add",
                                        "added; to send a test message, use vipctl notify test");
}

int run_notify_set(struct cli *cli)
{
    return send_notification_definition(cli, "notify.set", "changed");
}

int run_notify_del(struct cli *cli)
{
    return cli_delete(cli, "notify.del", "notification", "notify.show");
}

/*
 * Finds out what became of the test message, by comparing the receiver's current counters in `row` with
 * `baseline`. Returns 0 if the message was delivered, DELIVERY_PENDING if there is no result yet, or an exit
 * code after printing why the delivery failed.
 */
static int check_test_delivery(struct cli *cli, const char *name, const struct vipd_value *row,
                               const struct delivery_baseline *baseline)
{
    uint64_t n_failed_attempts = get_uint(row, "tries");
    bool was_rescheduled = get_int(row, "next_ms") > baseline->next_attempt_ms + RETRY_TIME_TOLERANCE_MS;

    if (get_uint(row, "lost") > baseline->n_lost) {
        return complain(cli, ERROR_NOT_DELIVERED, "run vipctl notify test to try again",
                        "notification %s was not delivered: %s", name, get_text(row, "lost_why"));
    }
    if (n_failed_attempts > 0 && (n_failed_attempts != baseline->n_failed_attempts || was_rescheduled)) {
        return complain(cli, ERROR_NOT_DELIVERED,
                        "delivery will be retried; vipctl notify show prints its state",
                        "notification %s was not delivered: %s", name, get_text(row, "why"));
    }
    if (get_uint(row, "told") <= baseline->test_event) {
        return DELIVERY_PENDING;
    }
    return 0;
}

/* Polls the daemon until the test message is delivered or has failed, and prints the result. Returns the exit
 * code. */
static int wait_for_test_delivery(struct cli *cli, const char *name, const struct delivery_baseline *baseline)
{
    uint64_t start_ms = now_ms();
    uint64_t deadline_ms =
        start_ms + (cli->options.timeout_ms > 0 ? cli->options.timeout_ms : TEST_TIMEOUT_MS);

    cli->options.timeout_ms = 0;
    for (;;) {
        AUTO_REPLY struct vipd_reply *reply = NULL;
        int err = cli_call(cli, "notify.show", args_texts("name", name, NULL), &reply);
        if (err != 0) {
            return err;
        }
        const struct vipd_value *row = vipd_reply_result(reply);
        err = check_test_delivery(cli, name, row, baseline);
        if (err == 0) {
            if (is_json(cli)) {
                print_map(cli, row, NULL);
            } else {
                say(cli, "notification %s: delivered to %s after %s\n", name, get_text(row, "to"),
                    DURATION(now_ms() - start_ms));
            }
            return 0;
        }
        if (err != DELIVERY_PENDING) {
            return err;
        }
        if (now_ms() > deadline_ms) {
            return complain(cli, ERROR_TIMEOUT, "vipctl notify show prints the state of the delivery",
                            "notification %s: no result yet", name);
        }
        (void)poll(NULL, 0, TEST_POLL_INTERVAL_MS);
    }
}

int run_notify_test(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int err = cli_call(cli, "notify.test", args_named(cli), &reply);

    if (err != 0) {
        return err;
    }
    if (cli->options.dry_run) {
        cli_changed(cli, reply, NULL, NULL);
        return 0;
    }
    const struct vipd_value *result = vipd_reply_result(reply);
    const struct vipd_value *row = vipd_get(result, "notification");
    const struct delivery_baseline baseline = {
        .test_event = get_uint(result, "event"),
        .n_lost = get_uint(row, "lost"),
        .n_failed_attempts = get_uint(row, "tries"),
        .next_attempt_ms = get_int(row, "next_ms"),
    };
    return wait_for_test_delivery(cli, cli->args[0], &baseline);
}

/* Formats the filters of a notification, such as "vips web, db; nodes a". Returns "all" if it has no filter.
 */
static const char *format_notification_filters(const struct vipd_value *row, char buf[TEXT_SIZE])
{
    static const char *const FILTER_KEYS[] = {"vips", "groups", "nodes"};
    struct buffer text = buffer_from_array(buf, TEXT_SIZE);

    FOR_ALL(key, FILTER_KEYS) {
        const struct vipd_value *names = vipd_get(row, *key);
        if (vipd_count(names) > 0) {
            buffer_print(buffer_append_separator(&text, "; "), "%s %.150s", *key, JOIN(names));
        }
    }
    return buf[0] != '\0' ? buf : "all";
}

static const char *format_notification_cell(const struct vipd_value *row, const char *key,
                                            char buf[TEXT_SIZE], enum colour *ret)
{
    if (streq(key, "only")) {
        return format_notification_filters(row, buf);
    }
    if (!streq(key, "state")) {
        return NULL;
    }
    if (has_text(row, "state", "failing")) {
        *ret = COLOUR_BAD;
        return text_format(buf, TEXT_SIZE, "failing: %.200s", get_text(row, "why"));
    }
    *ret = get_uint(row, "lost") > 0 ? COLOUR_WARN : COLOUR_NONE;
    return text_format(buf, TEXT_SIZE, "%.10s", get_text(row, "state"));
}

int run_notify_list(struct cli *cli)
{
    return cli_rows(cli, "notify.list", NULL,
                    "no notifications; to add one: vipctl notify add ops --mail ops@example.com",
                    "NAME:name BY:way TO:to SEVERITY:severity ONLY:only >SENT:sent >LOST:lost STATE:state",
                    format_notification_cell);
}

static void print_notification_details(struct cli *cli, const struct vipd_value *row)
{
    uint64_t n_sent = get_uint(row, "sent");
    uint64_t n_lost = get_uint(row, "lost");
    uint64_t n_failed_attempts = get_uint(row, "tries");
    char buf[TEXT_SIZE];

    say(cli, "%s: %s to %s\n", get_text(row, "name"), get_text(row, "way"), get_text(row, "to"));
    say(cli, "events: severity %s or higher, for %s\n", get_text(row, "severity"),
        format_notification_filters(row, buf));
    say(cli, "delivered: %ju message%s", n_sent, plural(n_sent));
    if (n_sent > 0) {
        say(cli, ", the last one %s", AGO(get_int(row, "sent_ms")));
    }
    say(cli, "\n");
    if (n_lost > 0) {
        say(cli, "lost: %ju, the last one %s: ", n_lost, AGO(get_int(row, "lost_ms")));
        say(cli, "%s\n", COLOURED(text_clean(get_text(row, "lost_why"), buf, sizeof buf), COLOUR_WARN));
    }
    if (n_failed_attempts > 0) {
        say(cli, "failing: %ju failed attempt%s, will retry: ", n_failed_attempts, plural(n_failed_attempts));
        say(cli, "%s\n", COLOURED(text_clean(get_text(row, "why"), buf, sizeof buf), COLOUR_BAD));
    }
}

int run_notify_show(struct cli *cli)
{
    return cli_show(cli, "notify.show", args_named(cli), print_notification_details);
}
