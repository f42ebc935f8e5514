/* vipctl history */

#include <stdlib.h>

#include "cli/cli.h"

#define LIMIT 1000

static const char *change_of(const struct vipd_value *row, char buf[TEXT_SIZE])
{
    const char *from = get_text_or(row, "from", NULL), *to = get_text_or(row, "to", NULL);

    const char *mac = get_text_or(row, "mac", NULL);

    if (mac != NULL) {
        snprintf(buf, TEXT_SIZE, "%.63s at %.63s", mac, get_text(row, "node"));
        return buf;
    }
    if (vipd_get(row, "took_ms") != NULL) {
        snprintf(buf, TEXT_SIZE, "took %s", TOOK(get_int(row, "took_ms")));
        return buf;
    }
    if (vipd_get(row, "pinned") != NULL) {
        snprintf(buf, TEXT_SIZE, has_text(row, "pinned", "") ? "unpinned" : "pinned to %s", get_text(row, "pinned"));
        return buf;
    }
    if (vipd_count(vipd_get(row, "changed")) > 0) {
        const char *was = get_text(row, "was");
        snprintf(buf, TEXT_SIZE, "%.150s%s%.63s", JOIN(vipd_get(row, "changed")), was[0] != '\0' ? "; it was " : "", was);
        return buf;
    }
    if (vipd_get(row, "backend") != NULL) {
        return get_text(row, "backend");
    }
    if (from == NULL && to == NULL) {
        snprintf(buf, TEXT_SIZE, "%s%.63s", vipd_get(row, "node") != NULL ? "on " : "", get_text(row, "node"));
        return buf;
    }
    snprintf(buf, TEXT_SIZE, "%s > %s", from != NULL ? from : "nobody", to != NULL ? to : "nobody");
    return buf;
}

/* "released 2ms, held 5ms" */
static const char *took_of(const struct vipd_value *row, char buf[TEXT_SIZE])
{
    static const struct
    {
        const char *key, *before, *after;
    } stages[] = { { "released_ms", "released ", "" }, { "held_ms", "held ", "" }, { "silent_ms", "silent ", "" },
                   { "fenced_ms", "", " after the fence" } };
    struct buffer text = buffer_of(buf, TEXT_SIZE);

    for (size_t i = 0; i < LENGTH(stages); i++) {
        const struct vipd_value *ms = vipd_get(row, stages[i].key);
        if (ms != NULL) {
            buffer_print(buffer_next(&text, ", "), "%s%" PRIu64 "ms%s", stages[i].before, vipd_uint(ms, 0), stages[i].after);
        }
    }
    return buf;
}

static const char *cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    int64_t at_ms = get_int(row, "at_ms");
    char time[TEXT_SIZE];

    if (strncmp(key, "at_", 3) != 0) {
        return streq(key, "change") ? change_of(row, buf) : streq(key, "took") ? took_of(row, buf) : NULL;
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
    table_show(cli, cli->format == FORMAT_WIDE ? "TIME:at_ms >INDEX:index EVENT:kind OF:subject CHANGE:change REASON:reason TOOK:took BY:who"
                    : of_one                   ? "TIME:at_day EVENT:kind CHANGE:change REASON:reason TOOK:took BY:who"
                                               : "TIME:at_s EVENT:kind OF:subject CHANGE:change REASON:reason BY:who", rows, cell);
}

int history_limit(struct cli *cli, uint32_t *ret)
{
    const char *text = arguments_option(cli, "limit");
    uint64_t n = *ret;

    if (text != NULL && !arguments_number(text, UINT32_MAX, &n)) {
        return complain(cli, VIPD_USAGE, "for example --limit 50", "\"%s\" is not a number of events", text);
    }
    *ret = (uint32_t)n;
    return 0;
}

int history_args(struct cli *cli, struct vipd_args *args)
{
    static const char *const keys[] = { "vip", "node", "service" };
    const char *since = arguments_option(cli, "since");
    int64_t since_ms;

    for (size_t i = 0; i < LENGTH(keys); i++) {
        args_put_text(args, vipd_args_root(args), keys[i], arguments_option(cli, keys[i]));
    }
    if (since != NULL) {
        if (!text_since(since, &since_ms)) {
            return complain(cli, VIPD_USAGE, "30m (ago), 12:30, today, @UNIX-SECONDS, \"2026-01-31 12:30\" or 2026-01-31T12:30:00Z",
                            "\"%s\" is not a time", since);
        }
        vipd_put(args, vipd_args_root(args), "since_ms", vipd_new_int(args, since_ms));
    }
    return 0;
}

/* Whether there is what the options name; an exit code after the complaint, with a near name. */
static int check_named(struct cli *cli)
{
    static const char *const named[][2] = { { "vip", "vip.show" }, { "node", "node.show" }, { "service", "service.show" } };
    int r = 0;

    for (size_t i = 0; i < LENGTH(named) && r == 0; i++) {
        const char *name = arguments_option(cli, named[i][0]);
        r = name == NULL ? 0 : cli_know(cli, named[i][1], name);
    }
    return r;
}

int history_rows(struct cli *cli, const struct vipd_args *args, uint32_t limit, struct vipd_reply **ret)
{
    struct vipd_reply *reply;
    int r = cli_list(cli, "history", args, limit, &reply);

    if (r == 0 && vipd_count(vipd_reply_result(reply)) == 0) {
        r = check_named(cli);
        if (r != 0) {
            vipd_reply_free(reply);
        }
    }
    *ret = r == 0 ? reply : NULL;
    return r;
}

/* On standard error: the rows stay as they are. */
static void tell_missed(const struct vipd_reply *reply)
{
    const char *first = get_text(vipd_first(vipd_reply_result(reply)), "kind");
    bool begins = streq(first, "vip-add") || streq(first, "node-add"); /* nothing was before that */

    if (vipd_reply_missed(reply) > 0 && !begins) {
        fprintf(stderr, "vipctl: %" PRIu64 " older events are not remembered any more\n", vipd_reply_missed(reply));
    }
}

int run_history(struct cli *cli)
{
    struct vipd_args *args = vipd_args_new();
    struct vipd_reply *reply;
    uint32_t limit = LIMIT;
    int r = history_limit(cli, &limit);

    r = r != 0 ? r : history_args(cli, args);
    r = r != 0 ? r : history_rows(cli, args, limit, &reply);
    vipd_args_free(args);
    if (r != 0) {
        return r;
    }
    if (is_json(cli)) {
        print_rows(cli, vipd_reply_result(reply));
    } else if (vipd_count(vipd_reply_result(reply)) == 0) {
        say(cli, "nothing of that kind %s\n", vipd_reply_missed(reply) > 0 ? "is remembered" : "happened");
    } else {
        show_history(cli, vipd_reply_result(reply), false);
    }
    tell_missed(reply);
    vipd_reply_free(reply);
    return 0;
}
