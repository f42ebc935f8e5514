/* vipctl history */

#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/output/phrases.h"

#define LIMIT 1000
#define NAMED_VIPS_MAX 3 /* The column SUBJECT only counts the VIPs of a larger outage. */

static const char *change_of(const struct vipd_value *row, char buf[TEXT_SIZE])
{
    const char *from = get_text_or(row, "from", NULL), *to = get_text_or(row, "to", NULL);

    const char *mac = get_text_or(row, "mac", NULL);

    if (mac != NULL) {
        return text_format(buf, TEXT_SIZE, "%.63s, seen by %.63s", mac, get_text(row, "node"));
    }
    if (vipd_get(row, "took_ms") != NULL) {
        return text_format(buf, TEXT_SIZE, "took %s%s", get_bool(row, "at_most") ? "at most " : "", TOOK(get_int(row, "took_ms")));
    }
    if (vipd_get(row, "pinned") != NULL) {
        return text_format(buf, TEXT_SIZE, has_text(row, "pinned", "") ? "unpinned" : "pinned to %s", get_text(row, "pinned"));
    }
    if (vipd_count(vipd_get(row, "changed")) > 0) {
        const char *was = get_text(row, "was");
        return text_format(buf, TEXT_SIZE, "%.150s%s%.63s", JOIN(vipd_get(row, "changed")), was[0] != '\0' ? "; formerly " : "", was);
    }
    if (vipd_get(row, "backend") != NULL) {
        return get_text(row, "backend");
    }
    if (from == NULL && to == NULL) {
        return text_format(buf, TEXT_SIZE, "%s%.63s", vipd_get(row, "node") != NULL ? "on " : "", get_text(row, "node"));
    }
    return text_format(buf, TEXT_SIZE, "%s > %s", from != NULL ? from : "none", to != NULL ? to : "none");
}

/* "released 2ms, held 5ms" */
static const char *took_of(const struct vipd_value *row, char buf[TEXT_SIZE])
{
    static const struct
    {
        const char *key, *before, *after;
    } stages[] = { { "released_ms", "released ", "" }, { "held_ms", "held ", "" }, { "silent_ms", "no heartbeat for ", "" },
                   { "fenced_ms", "", " after its lease was withdrawn" } };
    struct buffer text = buffer_from_array(buf, TEXT_SIZE);

    if (vipd_get(row, "gap_ms") != NULL) {
        return text_format(buf, TEXT_SIZE, "gap of %s", TOOK(get_int(row, "gap_ms")));
    }
    FOR_ALL(stage, stages) {
        const struct vipd_value *ms = vipd_get(row, stage->key);
        if (ms != NULL) {
            buffer_print(buffer_append_separator(&text, ", "), "%s%jums%s", stage->before, vipd_uint(ms, 0), stage->after);
        }
    }
    return buf;
}

static const char *cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    int64_t at_ms = get_int(row, "at_ms");
    char time[TEXT_SIZE];

    if (streq(key, "kind")) {
        return phrase_for_event_kind(row);
    }
    if (streq(key, "reason")) {
        return phrase_for_move_reason(row);
    }
    if (streq(key, "subject") && vipd_count(vipd_get(row, "vips")) > 1) {
        unsigned n = (unsigned)vipd_count(vipd_get(row, "vips"));
        return n > NAMED_VIPS_MAX ? text_format(buf, TEXT_SIZE, "%u VIPs", n) : text_format(buf, TEXT_SIZE, "%s", JOIN(vipd_get(row, "vips")));
    }
    if (streq(key, "change")) {
        return change_of(row, buf);
    }
    if (streq(key, "who") && vipd_get(row, "sudo_user") != NULL) {
        return text_format(buf, TEXT_SIZE, "%s (%s)", get_text(row, "who"), get_text(row, "sudo_user"));
    }
    if (streq(key, "took")) {
        return took_of(row, buf);
    }
    if (strncmp(key, "at_", 3) != 0) {
        return NULL;
    }
    text_time(at_ms, time);
    if (streq(key, "at_ms")) {
        snprintf(buf, TEXT_SIZE, "%.19s.%03d", time, (int)(at_ms % 1000));
    } else {
        snprintf(buf, TEXT_SIZE, "%.19s", time + (streq(key, "at_day") && strlen(time) > 5 ? 5 : 0)); /* without the year */
    }
    return buf;
}

void show_history(struct cli *cli, const struct vipd_value *rows, bool of_one)
{
    const char *columns = "TIME:at_s EVENT:kind SUBJECT:subject CHANGE:change REASON:reason BY:who";

    if (cli->format == FORMAT_WIDE) {
        columns = "TIME:at_ms >INDEX:index EVENT:kind SUBJECT:subject CHANGE:change REASON:reason TOOK:took BY:who";
    } else if (of_one) {
        columns = "TIME:at_day EVENT:kind CHANGE:change REASON:reason TOOK:took BY:who";
    }
    table_show(cli, columns, rows, cell);
}

int history_limit(struct cli *cli, uint32_t *ret)
{
    const char *text = arguments_option(cli, "limit");
    uint64_t n = *ret;

    if (text != NULL && !arguments_number(text, UINT32_MAX, &n)) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "for example --limit 50", "\"%s\" is not a number of events", text);
    }
    *ret = (uint32_t)n;
    return 0;
}

int history_args(struct cli *cli, struct vipd_args **ret)
{
    const char *since = arguments_option(cli, "since");
    int64_t since_ms;

    if (since != NULL && !text_since(since, &since_ms)) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "30m (ago), 12:30, today, @UNIX-SECONDS, \"2026-01-31 12:30\" or 2026-01-31T12:30:00Z",
                        "\"%s\" is not a time", since);
    }
    *ret = args_texts("vip", arguments_option(cli, "vip"), "node", arguments_option(cli, "node"), "service", arguments_option(cli, "service"), NULL);
    if (since != NULL) {
        args_int(*ret, "since_ms", since_ms);
    }
    return 0;
}

/* Whether there is what the options name; an exit code after the complaint, with a near name. */
static int check_named(struct cli *cli)
{
    static const char *const named[][2] = { { "vip", "vip.show" }, { "node", "node.show" }, { "service", "service.show" } };

    for (size_t i = 0; i < countof(named); i++) {
        const char *name = arguments_option(cli, named[i][0]);
        if (name == NULL) {
            continue;
        }
        int err = cli_know(cli, named[i][1], name);
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

int history_rows(struct cli *cli, struct vipd_args *args, uint32_t limit, struct vipd_reply **ret)
{
    int r = cli_list(cli, "history", args, limit, ret);

    if (r != 0) {
        return r;
    }
    if (vipd_count(vipd_reply_result(*ret)) == 0) {
        return check_named(cli);
    }
    return 0;
}

/* On standard error: the rows stay as they are. */
static void tell_missed(const struct vipd_reply *reply)
{
    const char *first = get_text(vipd_first(vipd_reply_result(reply)), "kind");
    bool begins = streq(first, "vip-add") || streq(first, "node-add"); /* nothing was before that */

    if (vipd_reply_missed(reply) > 0 && !begins) {
        fprintf(stderr, "vipctl: %ju older events are no longer in the history\n", vipd_reply_missed(reply));
    }
}

void history_warn_of_default_limit(struct cli *cli)
{
    if (has_option(cli, "since") && !has_option(cli, "limit")) {
        fflush(cli->out);
        fputs("vipctl: the output is limited to the newest events; --limit 0 shows all since that time\n", stderr);
    }
}

int run_history(struct cli *cli)
{
    struct vipd_args *args = NULL;
    AUTO_REPLY struct vipd_reply *reply = NULL;
    uint32_t limit = LIMIT;
    int r = history_limit(cli, &limit);

    if (r != 0) {
        return r;
    }
    r = history_args(cli, &args);
    if (r != 0) {
        return r;
    }
    args_text(args, "kind", arguments_option(cli, "kind"));
    r = history_rows(cli, args, limit, &reply);
    if (r != 0) {
        return r;
    }
    if (is_json(cli)) {
        print_rows(cli, vipd_reply_result(reply));
    } else if (vipd_count(vipd_reply_result(reply)) == 0) {
        say(cli, "no matching events%s\n", vipd_reply_missed(reply) > 0 ? " are left in the history" : "");
    } else {
        show_history(cli, vipd_reply_result(reply), false);
    }
    if (vipd_count(vipd_reply_result(reply)) == limit) {
        history_warn_of_default_limit(cli);
    }
    if (cli->out == stdout) { /* The web server would repeat the note in its log. */
        tell_missed(reply);
    }
    return 0;
}
