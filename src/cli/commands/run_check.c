/* vipctl check ... */

#include <stdio.h>
#include <string.h>

#include "cli/cli.h"

#define TIME_MAX_MS 3600000u
#define EVERY_MS 2000u /* from run to run, when nothing else is said */

/* --------------------------------------------------------------------------------------------------------- changes */

/* In a document a check's time is called timeout, which is vipctl's own here. Where --timeout could be a check's and --time is not
 * given, it is likely that this was meant. */
static void tell_timeout(struct cli *cli)
{
    uint64_t every_ms = EVERY_MS;
    const char *every = arguments_option(cli, "every");

    if (every != NULL) {
        (void)arguments_duration(every, TIME_MAX_MS, &every_ms); /* it was judged */
    }
    if (cli->options.timeout_ms > 0 && cli->options.timeout_ms <= every_ms && !has_option(cli, "time")) {
        fflush(cli->out);
        fprintf(stderr, "vipctl: --timeout sets how long vipctl waits; to limit a run of the check, use --time %s\n",
                DURATION(cli->options.timeout_ms));
    }
}

static int define(struct cli *cli, const char *op, const char *done)
{
    struct vipd_args *args = args_named(cli);
    struct vipd_value *check = vipd_new_map(args);

    attribute_options_put(cli, args, check, vipd_check_attribute);
    int r = cli_define(cli, op, "check", args, "check", check, done, nullptr);
    tell_timeout(cli);
    return r;
}

int run_check_add(struct cli *cli)
{
    return define(cli, "check.add", "added");
}

int run_check_set(struct cli *cli)
{
    return define(cli, "check.set", "changed");
}

int run_check_del(struct cli *cli)
{
    return cli_delete(cli, "check.del", "check", "check.show");
}

int run_check_unbar(struct cli *cli)
{
    return cli_change(cli, "check.unbar", args_texts("name", cli->args[0], "node", cli->args[1], NULL), cli->args[1], "no longer barred");
}

/* --------------------------------------------------------------------------------------------------------- showing */

#define NODES_NAMED 4

/* "a,b": the nodes of a check that say so; of many the first ones, and how many more. */
static const char *cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    unsigned n = 0;

    if (strstr("fails passes unknown", key) == NULL) {
        return NULL;
    }
    struct buffer names = buffer_from_array(buf, TEXT_SIZE);
    *ret = text_state_colour(get_bool(row, "role") && streq(key, "fails") ? "unknown" : key);
    FOR_EACH (node, vipd_get(row, "nodes")) {
        bool is_one = streq(vipd_text(node, ""), key);
        n += is_one;
        if (is_one && n <= NODES_NAMED) {
            buffer_append(buffer_append_separator(&names, ","), vipd_key(node));
        }
    }
    if (n > NODES_NAMED) {
        buffer_print(&names, " +%u", n - NODES_NAMED);
    }
    return buf;
}

int run_check_list(struct cli *cli)
{
    return cli_rows(cli, "check.list", NULL, "no checks; to add one: vipctl check add",
                    "NAME:name KIND:kind TARGET:target >EVERY:every_ms FAILS:fails PASSES:passes UNKNOWN:unknown", cell);
}

/* Returns what a role check says of the node, such as " (replica)" or " (primary, barred)", or "". */
static const char *describe_role(const struct vipd_value *row, const char *node, char buf[TEXT_SIZE])
{
    const char *answer = get_text(vipd_get(row, "roles"), node);
    bool is_barred = false;

    FOR_EACH (barred, vipd_get(row, "barred")) {
        is_barred |= streq(vipd_text(barred, ""), node);
    }
    if (answer[0] == '\0' || has_text(vipd_get(row, "nodes"), node, "unknown")) {
        return is_barred ? " (barred)" : "";
    }
    return text_format(buf, TEXT_SIZE, " (%s%s)", answer, is_barred ? ", barred" : "");
}

static void show_one(struct cli *cli, const struct vipd_value *row)
{
    uint64_t weight = get_uint(row, "weight");
    const char *name = get_text(row, "name");
    char most[TEXT_SIZE];
    AUTO_REPLY struct vipd_reply *own = NULL;

    say(cli, "%s: %s %s\n", name, get_text(row, "kind"), get_text(row, "target"));
    say(cli, "every %s, timeout %s; fails after %ju failures in a row, passes after %ju successes\n", DURATION(get_uint(row, "every_ms")),
        DURATION(get_uint(row, "timeout_ms")), get_uint(row, "fall"), get_uint(row, "rise"));
    if (vipd_get(row, "managed_by") != NULL) {
        say(cli, "managed by: %s\n", get_text(row, "managed_by"));
    }
    if (get_text(row, "host")[0] != '\0') {
        say(cli, "host: %s\n", get_text(row, "host"));
    }
    if (get_text(row, "expect")[0] != '\0') {
        say(cli, "the body must contain: %s\n", get_text(row, "expect"));
    }
    if (get_bool(row, "insecure")) {
        say(cli, "the server's certificate is not verified\n");
    } else if (get_text(row, "ca")[0] != '\0') {
        say(cli, "the server's certificate is verified with %s\n", get_text(row, "ca"));
    }
    if (get_bool(row, "role")) {
        say(cli, "role check: exactly one node should pass\n");
    }
    if (has_text(row, "scope", "owner")) {
        say(cli, "runs only where a VIP's unit runs; if it fails, the unit counts as failed\n");
    } else if (weight > 0) {
        say(cli, "failing lowers the node's preference by %ju\n", weight);
    } else {
        say(cli, "a failing node releases the VIPs that require the check\nif all nodes fail, %s\n",
            has_text(row, "all_failed", "release") ? "no node holds those VIPs" : "each VIP stays on its node");
    }
    const char *by = JOIN(vipd_get(row, "required_by"));
    if (has_text(row, "scope", "node")) {
        by = "every VIP";
    } else if (by[0] == '\0') {
        by = "nothing, so no node runs it";
    }
    say(cli, "required by: %s\n\n", by);
    FOR_EACH (node, vipd_get(row, "nodes")) {
        const char *result = vipd_text(node, "?"), *output = get_text(vipd_get(row, "outputs"), vipd_key(node));
        char role[TEXT_SIZE];
        say(cli, "%-16s %s%s%s%s\n", vipd_key(node), COLOURED(result, text_state_colour(result)), describe_role(row, vipd_key(node), role),
            output[0] != '\0' ? ": " : "", text_clean(output, most, sizeof most));
    }
    if (cli_call(cli, "check.own", NULL, &own) != 0) {
        return;
    }
    FOR_EACH (run, vipd_get(vipd_reply_result(own), "rows")) {
        int64_t at_ms = get_int(run, "at_ms");
        if (has_text(run, "name", name) && at_ms > 0) {
            say(cli, "here (%s), %s: %s, %s\n", get_text(vipd_reply_result(own), "node"), AGO(at_ms), get_bool(run, "passed") ? "passed" : "failed",
                text_clean(get_text(run, "detail"), most, sizeof most));
        }
    }
}

int run_check_show(struct cli *cli)
{
    return cli_show(cli, "check.show", args_named(cli), show_one);
}
