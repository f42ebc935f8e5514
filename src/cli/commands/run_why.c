/* vipctl explain, plan, doctor */

#include <string.h>

#include "base/problem_cause.h"
#include "cli/cli.h"
#include "cli/output/phrases.h"
#include "cli/setup/last_exit.h"

/* --------------------------------------------------------------------------------------------------------- explain */

static void explain_check(struct cli *cli, const struct vipd_value *row);

#define SAME_SHOWN 3 /* nodes that are no choice for the same reason */

/* Whether enough nodes before this one have the same reason against them. */
static bool is_one_more(const struct vipd_value *rows, const struct vipd_value *row)
{
    const char *because = get_text(row, "because");
    unsigned same = 0;

    if (get_bool(row, "owner") || get_bool(row, "chosen")) {
        return false;
    }
    for (const struct vipd_value *at = vipd_first(rows); at != row; at = vipd_next(at)) {
        same += has_text(at, "because", because);
    }
    return same >= SAME_SHOWN;
}

static const char *cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    bool chosen = get_bool(row, "chosen");

    *ret = streq(key, "mark") && chosen ? COLOUR_GOOD : COLOUR_NONE;
    if (!streq(key, "mark")) {
        return NULL;
    }
    if (get_bool(row, "owner")) {
        return "owner";
    }
    return chosen ? "chosen" : "";
}

/* Returns why the VIP is not held. For some causes the daemon's message refers the user to `vipctl explain`,
 * which is the command that is running, so these causes have a message of their own. */
static const char *describe_unheld_vip(const struct vipd_value *vip)
{
    if (has_text(vip, "cause", "no-eligible-node")) {
        return "no node can hold it now";
    }
    if (has_text(vip, "cause", "no-node-passes-checks")) {
        return "no node that passes its checks can hold it now";
    }
    if (has_text(vip, "cause", "tracked-interface-down")) {
        return "a tracked interface is down or missing on every node";
    }
    return get_text(vip, "why");
}

static void explain_vip(struct cli *cli, const struct vipd_value *result)
{
    const struct vipd_value *vip = vipd_get(result, "vip");
    const char *state = get_text(vip, "state"), *owner = get_text_or(vip, "owner", NULL);
    const char *why = get_text_or(vip, "why", NULL);

    say(cli, "%s (%s) is %s", get_text(vip, "name"), get_text(vip, "address"),
           COLOURED(state, text_state_colour(state)));
    bool held = streq(state, "held");
    if (has_text(vip, "cause", "served-without-quorum")) {
        say(cli, " by %s without a quorum, because no other host answers for it\n", get_text(vip, "owner"));
    } else {
        say(cli, "%s%s, moved %s, reason: %s\n", owner != NULL ? ", owner " : "", owner != NULL ? owner : "",
               AGO(get_int(vip, "since_ms")), held && why != NULL ? why : phrase_for_move_reason(vip));
    }
    if (streq(state, "disabled")) {
        say(cli, "To enable it: vipctl vip enable %s\n", get_text(vip, "name"));
        return;
    }
    if (why != NULL && !held) {
        say(cli, "Cause: %s\n", describe_unheld_vip(vip));
    }
    if (vipd_get(vip, "serving_why") != NULL) {
        say(cli, "Not serving: %s\n", get_text(vip, "serving_why"));
    }
    const char *pinned = get_text_or(vip, "pinned", NULL);
    if (pinned != NULL) {
        say(cli, "Pinned to %s; to unpin it: vipctl vip set %s --unpin\n", pinned, get_text(vip, "name"));
    }
    const struct vipd_value *failback = vipd_get(result, "failback");
    if (failback != NULL) {
        const char *of = get_text_or(failback, "of", "cluster");
        const char *origin = "the cluster's setting";
        if (streq(of, "vip")) {
            origin = "the VIP's own setting";
        } else if (streq(of, "group")) {
            origin = "its group's setting";
        }
        say(cli, "Failback: %s (%s)\n", get_text(failback, "mode"), origin);
    }
    say(cli, "\n");
    const struct vipd_value *nodes = vipd_get(result, "nodes");
    struct table *table = table_open(cli, "NODE:node :mark >VIPS:vips >WEIGHT:weight BECAUSE:because", nodes, cell);
    unsigned left_out = 0;
    FOR_EACH (row, nodes) {
        if (cli->format != FORMAT_WIDE && vipd_count(nodes) > 8 && is_one_more(nodes, row)) {
            left_out++;
        } else {
            table_row(table, row);
        }
    }
    table_close(table);
    if (left_out > 0) {
        say(cli, "and %u more nodes with the same reasons (-o wide lists all)\n", left_out);
    }
    say(cli, "\n");
    FOR_EACH (check, vipd_get(result, "checks")) {
        explain_check(cli, check);
    }
    FOR_EACH (row, vipd_get(result, "readiness")) {
        if (has_text(row, "state", "fails")) {
            say(cli, "port %ju/%s %s on %s: %s\n", get_uint(row, "port"), get_text(row, "protocol"), COLOURED("fails", COLOUR_BAD),
                get_text(row, "node"), get_text(row, "why"));
        }
    }
    FOR_EACH (error, vipd_get(result, "kernel_errors")) {
        say(cli, "the kernel of %s %s %s\n", get_text(error, "node"), COLOURED("refuses", COLOUR_BAD), get_text(error, "text"));
    }
    for (int i = 0; i < 2; i++) {
        const char *text = get_text_or(result, i == 0 ? "hosts" : "asked", NULL);
        if (text != NULL) {
            text_wrap(cli->out, CLEAN(text), 80, 0);
        }
    }
}

static void explain_check(struct cli *cli, const struct vipd_value *row)
{
    const struct vipd_value *passes = vipd_get(row, "passes"), *fails = vipd_get(row, "fails");

    say(cli, "%s check %s: ", get_bool(row, "required") ? "required" : "weighted",
           get_text(row, "name"));
    if (vipd_count(fails) > 0) {
        say(cli, "%s%s", COLOURED("fails", COLOUR_BAD), " on ");
        say(cli, "%s%s", JOIN(fails), vipd_count(passes) > 0 ? "; " : "\n");
    }
    if (vipd_count(passes) > 0) {
        say(cli, "passes on %s\n", JOIN(passes));
    } else if (vipd_count(fails) == 0) {
        say(cli, "no node has a result yet\n");
    }
}

static void explain_node(struct cli *cli, const struct vipd_value *result)
{
    const struct vipd_value *node = vipd_get(result, "node");
    bool can = get_bool(result, "can_hold");

    if (get_bool(node, "vips_unknown")) {
        say(cli, "Whether %s can hold VIPs is unknown, because this node has no quorum\n", get_text(node, "name"));
        return;
    }
    say(cli, "%s is %s and %s%s; it owns %ju VIP%s\n", get_text(node, "name"), get_text(node, "status"), can ? "can hold VIPs" : "cannot hold VIPs: ",
        get_text_or(has_text(node, "status", "down") ? node : result, has_text(node, "status", "down") ? "why" : "because", ""), get_uint(node, "owns"),
        plural(get_uint(node, "owns")));
    FOR_EACH (row, vipd_get(result, "checks")) {
        bool ok = get_bool(row, "ok");
        say(cli, "  %s  %s\n", COLOURED(ok ? "ok" : "no", ok ? COLOUR_GOOD : COLOUR_BAD),
               get_text(row, "text"));
    }
}

int run_explain(struct cli *cli)
{
    const char *kind = cli->args[0];

    if (streq(kind, "service")) {
        return run_explain_service(cli);
    }
    struct vipd_args *args = args_texts(kind, cli->args[1], NULL);
    if (streq(kind, "vip")) {
        return cli_show(cli, "explain", args, explain_vip);
    }
    return cli_show(cli, "explain", args, explain_node);
}

/* ------------------------------------------------------------------------------------------------------------ plan */

/* Of use where nodes fail: a witness has nothing that moves, and its vote counts. */
static void show_voters(struct cli *cli, const struct vipd_value *result)
{
    bool quorum = vipd_bool(vipd_get(result, "quorum"), true);
    uint64_t left = get_uint(result, "voters_left"), voters = get_uint(result, "voters");

    if (!quorum && get_bool(result, "all_stateless")) {
        say(cli, "the cluster would lose its quorum, which its VIPs do not need (%ju of %ju voters left)\n", left, voters);
        return;
    }
    if (get_bool(result, "pair") && left == 1) {
        say(cli, "%s\n", quorum ? "the other node of the pair would take over, if the arbiter agrees"
                                : COLOURED("the other node of the pair would keep its VIPs; these moves would wait for vipctl takeover", COLOUR_BAD));
        return;
    }
    const char *loss = FORMAT_TEMP("the cluster would lose its quorum and all %sVIPs", get_bool(result, "has_stateless") ? "exclusive " : "");
    say(cli, "%s (%ju of %ju voters left)\n", quorum ? "the cluster would keep its quorum" : COLOURED(loss, COLOUR_BAD), left, voters);
}

#define PLAN_NAMES 1000 /* of VIPs that an answer has at most */

/* Returns whether a VIP that counts as lost would still move, for lack of a better node. */
static bool has_move_of_lost_vip(const struct vipd_value *result)
{
    FOR_EACH(name, vipd_get(result, "nowhere")) {
        FOR_EACH(move, vipd_get(result, "rows")) {
            if (has_text(move, "vip", vipd_text(name, "")) && get_text_or(move, "to", NULL) != NULL) {
                return true;
            }
        }
    }
    return false;
}

static void show_plan(struct cli *cli, const struct vipd_value *result)
{
    uint64_t moves = get_uint(result, "moves");
    uint32_t nowhere = vipd_count(vipd_get(result, "nowhere"));

    say(cli, "%ju %s\n", moves, moves == 1 ? "move" : "moves");
    if (has_option(cli, "fail") || !vipd_bool(vipd_get(result, "quorum"), true)) {
        show_voters(cli, result);
    }
    if (nowhere > 0) {
        const char *loss = has_move_of_lost_vip(result) ? "expected to fail on every remaining node" : "no node could hold";

        say(cli, "%s: ", COLOURED(loss, COLOUR_BAD));
        if (nowhere > 10) {
            say(cli, "%s%u VIPs, among them ", nowhere >= PLAN_NAMES ? "at least " : "", nowhere);
        }
        say(cli, "%s\n", JOIN(vipd_get(result, "nowhere")));
    }
    if (vipd_get(result, "awaits_role") != NULL) {
        say(cli, "down until another server is promoted: %s\n", JOIN(vipd_get(result, "awaits_role")));
    }
    FOR_EACH (failure, vipd_get(result, "unready")) {
        say(cli, "%s: %s\n", COLOURED("no node is ready", COLOUR_BAD), get_text(failure, "text"));
    }
    const struct vipd_value *rows = vipd_get(result, "rows");
    if (vipd_count(rows) > 0) {
        say(cli, "\n");
        show_planned_moves(cli, rows);
    }
    if (moves > vipd_count(rows)) {
        say(cli, "and %ju more\n", moves - vipd_count(rows));
    }
    show_effects(cli, result);
}

int run_plan(struct cli *cli)
{
    struct vipd_args *args = vipd_args_new();

    args_put(args, "fail", option_list(cli, args, "fail"));
    args_put(args, "drain", option_list(cli, args, "drain"));
    return cli_show(cli, "plan", args, show_plan);
}

/* ---------------------------------------------------------------------------------------------------------- doctor */

#define KEY_FILE_TIMEOUT_MS 1000

/* Returns a finding, in `memory`, if this node would use another key after a restart, and otherwise NULL. The daemon's own
 * findings cannot have it, because its event loop reads no files. */
static const struct vipd_value *find_stale_key_file(struct cli *cli, struct vipd_args *memory)
{
    const struct vipd_options options = cli->options;
    AUTO_REPLY struct vipd_reply *reply = NULL;

    cli->options = (struct vipd_options){ .timeout_ms = KEY_FILE_TIMEOUT_MS };
    int err = cli_ask(cli, "key.show", NULL, &reply);
    cli->options = options;
    if (err != 0 || vipd_reply_code(reply) != VIPD_DONE) {
        return NULL;
    }
    const char *used = vipd_text(vipd_first(vipd_get(result_of(reply), "keys")), "");
    const char *first = vipd_text(vipd_first(vipd_get(result_of(reply), "file")), used);
    if (streq(first, used)) {
        return NULL;
    }
    struct vipd_value *row = vipd_new_map(memory);
    args_put_text(memory, row, "check", "key");
    args_put_text(memory, row, "cause", problem_cause_to_string(PROBLEM_KEY_FILE_STALE));
    vipd_put(memory, row, "ok", vipd_new_bool(memory, false));
    args_put_text(memory, row, "text", FORMAT_TEMP("this node uses key %s, but its key file begins with key %s", used, first));
    args_put_text(memory, row, "effect", "After a restart, it would use that key, unless a rotation has retired it. Remove the old key from key-file on every node.");
    args_put_text(memory, row, "command", "vipctl key list");
    return row;
}

/* Prints the daemon's answer as JSON, with `problem` before its rows. */
static void print_findings_with_problem(struct cli *cli, const struct vipd_value *result, const struct vipd_value *problem)
{
    print_open(cli, NULL, '{');
    FOR_EACH (item, result) {
        if (streq(vipd_key(item), "rows")) {
            print_open(cli, "rows", '[');
            print_value(cli, NULL, problem);
            print_items(cli, item, NULL);
            print_close(cli);
        } else if (streq(vipd_key(item), "healthy")) {
            print_bool(cli, "healthy", false);
        } else {
            print_value(cli, vipd_key(item), item);
        }
    }
    print_close(cli);
}

static void show_findings(struct cli *cli, const struct vipd_value *result, const struct vipd_value *problem)
{
    const struct vipd_value *rows = vipd_get(result, "rows"), *row = vipd_first(rows);

    if (problem != NULL) {
        (void)status_print_problem(cli, problem, "!! ", COLOUR_BAD);
    }
    (void)status_print_problems(cli, rows, cli->format == FORMAT_WIDE, "!! ", "vipctl doctor -o wide");
    for (; row != NULL; row = vipd_next(row)) {
        if (get_bool(row, "ok")) {
            (void)status_print_problem(cli, row, vipd_get(row, "advice") != NULL ? "-- " : "ok ", vipd_get(row, "advice") != NULL ? COLOUR_WARN : COLOUR_GOOD);
        }
    }
}

int run_doctor(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = last_exit_report_failure(cli);

    if (r == 0) {
        r = cli_call(cli, "doctor", NULL, &reply);
    }
    if (r != 0) {
        return r;
    }
    struct vipd_args *memory = vipd_args_new();
    const struct vipd_value *problem = find_stale_key_file(cli, memory);
    bool healthy = get_bool(vipd_reply_result(reply), "healthy") && problem == NULL;
    if (!is_json(cli)) {
        show_findings(cli, vipd_reply_result(reply), problem);
    } else if (problem != NULL) {
        print_findings_with_problem(cli, vipd_reply_result(reply), problem);
    } else {
        print_map(cli, vipd_reply_result(reply), NULL);
    }
    vipd_args_free(memory);
    return healthy ? 0 : VIPD_FAILED;
}
