/* vipctl notify ... */

#include <poll.h>

#include "cli/cli.h"

/* --------------------------------------------------------------------------------------------------------- changes */

/* Options, and the keys that a document has for them. */
static const char *const keys[][2] = {
    { "mail", "mail" }, { "webhook", "webhook" }, { "exec", "exec" }, { "severity", "severity" },
    { "vip", "vips" },  { "group", "groups" },    { "node", "nodes" },
};

/* --webhook with a file that has the URL, or -: standard input. */
static int take_url(struct cli *cli, char ret[SECRET_SIZE])
{
    static const struct secret URL = {
        "URL", "://", "for example https://hooks.slack.com/services/...; a file that has it, or - for standard input"
    };

    FOR_FIRST(given, cli->given, cli->n_given) {
        if (streq(given->option->name, "webhook") && given->value[0] != '\0' && strstr(given->value, URL.mark) == NULL) {
            int r = secret_take(cli, &URL, given->value, ret);
            if (r != 0) {
                return r;
            }
            char *at = strstr(ret, URL.mark);
            while (at > ret && (unsigned char)at[-1] > ' ') {
                at--;
            }
            at[strcspn(at, " \t\r\n")] = '\0';
            given->value = at;
        }
    }
    return 0;
}

static int define(struct cli *cli, const char *op, const char *done)
{
    char url[SECRET_SIZE];
    int r = take_url(cli, url);

    if (r != 0) {
        return r;
    }
    struct vipd_args *args = args_named(cli);
    struct vipd_value *set = vipd_new_map(args);
    const char *to = cli->n_args > 1 ? cli->args[1] : NULL;

    args_put_lists(cli, args, set, keys, LENGTH(keys));
    if (to != NULL) { /* `notify add ops ops@example.com` */
        vipd_put(args, set, strstr(to, "://") != NULL ? "webhook" : strchr(to, '@') != NULL ? "mail" : "exec", vipd_new_text(args, to));
    }
    return cli_define(cli, op, "notification", args, "set", set, done);
}

int run_notify_add(struct cli *cli)
{
    return define(cli, "notify.add", "added; vipctl notify test tries it");
}

int run_notify_set(struct cli *cli)
{
    return define(cli, "notify.set", "changed");
}

int run_notify_del(struct cli *cli)
{
    return cli_delete(cli, "notify.del", "notification", "notify.show");
}

/* ------------------------------------------------------------------------------------------------------------ test */

#define TEST_MS 40000u /* when no --timeout is given: longer than one try may take */
#define LOOK_MS 100

/* What the row of before says of it. */
struct before
{
    uint64_t event, lost, tries;
    int64_t next_ms;
};

/* 0: it is out; -1: nothing is known yet; else an exit code after the complaint. */
static int look(struct cli *cli, const char *name, const struct before *before, struct vipd_reply **ret)
{
    vipd_reply_free(*ret);
    *ret = NULL;
    int r = cli_call(cli, "notify.show", args_texts("name", name, NULL), ret);
    if (r != 0) {
        return r;
    }
    const struct vipd_value *row = vipd_reply_result(*ret);
    uint64_t tries = get_uint(row, "tries");
    bool lost = get_uint(row, "lost") > before->lost;
    bool tried = tries > 0 && (tries != before->tries || get_int(row, "next_ms") > before->next_ms + 1000);
    if (lost || tried) {
        r = complain(cli, VIPD_FAILED, lost ? "vipctl notify test tries it again" : "it is tried again; vipctl notify show tells how that goes",
                     "notification %s was not delivered: %s", name, get_text(row, lost ? "lost_why" : "why"));
    } else if (get_uint(row, "told") <= before->event) {
        r = -1;
    }
    return r;
}

static int follow(struct cli *cli, const char *name, const struct before *before)
{
    uint64_t begun = now_ms(), until = begun + (cli->options.timeout_ms > 0 ? cli->options.timeout_ms : TEST_MS);
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r;

    cli->options.timeout_ms = 0;
    while ((r = look(cli, name, before, &reply)) < 0) {
        if (now_ms() > until) {
            return complain(cli, VIPD_TIMEOUT, "vipctl notify show tells how it goes on", "notification %s: no answer yet", name);
        }
        (void)poll(NULL, 0, LOOK_MS);
    }
    if (r == 0 && is_json(cli)) {
        print_map(cli, vipd_reply_result(reply), NULL);
    } else if (r == 0) {
        say(cli, "notification %s: delivered to %s after %s\n", name, get_text(vipd_reply_result(reply), "to"),
               DURATION(now_ms() - begun));
    }
    return r;
}

int run_notify_test(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_call(cli, "notify.test", args_named(cli), &reply);
    if (r != 0) {
        return r;
    }
    const struct vipd_value *result = vipd_reply_result(reply), *row = vipd_get(result, "notification");
    struct before before = { .event = get_uint(result, "event"), .lost = get_uint(row, "lost"),
                             .tries = get_uint(row, "tries"), .next_ms = get_int(row, "next_ms") };
    if (cli->options.dry_run) {
        cli_changed(cli, reply, NULL, NULL);
    } else {
        r = follow(cli, cli->args[0], &before);
    }
    return r;
}

/* --------------------------------------------------------------------------------------------------------- showing */

/* "vips web,db; nodes a" */
static const char *only_of(const struct vipd_value *row, char buf[TEXT_SIZE])
{
    static const char *const lists[] = { "vips", "groups", "nodes" };
    struct buffer text = buffer_of(buf, TEXT_SIZE);

    for (size_t i = 0; i < LENGTH(lists); i++) {
        const struct vipd_value *list = vipd_get(row, lists[i]);
        if (vipd_count(list) > 0) {
            buffer_print(buffer_next(&text, "; "), "%s %.150s", lists[i], JOIN(list));
        }
    }
    return buf[0] != '\0' ? buf : "all";
}

static const char *cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    if (streq(key, "only")) {
        return only_of(row, buf);
    }
    if (!streq(key, "state")) {
        return NULL;
    }
    bool fails = has_text(row, key, "failing");
    *ret = fails ? COLOUR_BAD : get_uint(row, "lost") > 0 ? COLOUR_WARN : COLOUR_NONE;
    return text_format(buf, TEXT_SIZE, "%.10s%s%.200s", get_text(row, key), fails ? ": " : "", fails ? get_text(row, "why") : "");
}

int run_notify_list(struct cli *cli)
{
    return cli_rows(cli, "notify.list", NULL, "nobody is notified: vipctl notify add ops --mail ops@example.com",
                    "NAME:name BY:way TO:to SEVERITY:severity ONLY:only >SENT:sent >LOST:lost STATE:state", cell);
}

static void show_one(struct cli *cli, const struct vipd_value *row)
{
    uint64_t sent = get_uint(row, "sent"), lost = get_uint(row, "lost"), tries = get_uint(row, "tries");
    char buf[TEXT_SIZE];

    say(cli, "%s: %s to %s\n", get_text(row, "name"), get_text(row, "way"), get_text(row, "to"));
    say(cli, "told of: %s and worse, of %s\n", get_text(row, "severity"), only_of(row, buf));
    say(cli, "delivered: %ju message%s%s%s\n", sent, plural(sent), sent > 0 ? ", the last one " : "",
           sent > 0 ? AGO(get_int(row, "sent_ms")) : "");
    if (lost > 0) {
        say(cli, "lost: %ju, the last one %s: ", lost, AGO(get_int(row, "lost_ms")));
        say(cli, "%s\n", COLOURED(text_clean(get_text(row, "lost_why"), buf, sizeof buf), COLOUR_WARN));
    }
    if (tries > 0) {
        say(cli, "now: tried %ju time%s in vain, again soon: ", tries, plural(tries));
        say(cli, "%s\n", COLOURED(text_clean(get_text(row, "why"), buf, sizeof buf), COLOUR_BAD));
    }
}

int run_notify_show(struct cli *cli)
{
    return cli_show(cli, "notify.show", args_named(cli), show_one);
}
