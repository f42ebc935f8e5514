/* vipctl maintenance run, status, pause, resume, abort */

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/random.h>
#include <unistd.h>

#include "cli/commands/maintenance.h"

/* ---------------------------------------------------------------------------------------------------------- the plan */

#define PLAN_NAMED 4 /* VIPs of a node that the plan names; of more it tells how many go where */

/* --nodes a,b, which may be given several times. */
static void put_nodes(struct cli *cli, struct vipd_args *args)
{
    const char *given = arguments_option(cli, "nodes");

    if (given != NULL && strcasecmp(given, "all") != 0) {
        args_put(args, "nodes", option_list(cli, args, "nodes"));
    }
}

/* "web > b, db > c", or, when there are more, "3 to b, 2 to c". */
static const char *where_to(const struct vipd_value *rows, uint64_t n, char buf[TEXT_SIZE])
{
    const char *to[64];
    unsigned counts[64], kinds = 0;
    struct buffer text = buffer_from_array(buf, TEXT_SIZE);

    FOR_EACH (row, rows) {
        const char *node = get_text_or(row, "to", "nobody");
        unsigned i = 0;
        if (n <= PLAN_NAMED) {
            buffer_print(buffer_append_separator(&text, ", "), "%s > %s", get_text(row, "vip"), node);
            continue;
        }
        while (i < kinds && !streq(to[i], node)) {
            i++;
        }
        if (i == kinds && kinds < 64) {
            to[kinds] = node;
            counts[kinds++] = 0;
        }
        counts[i < 64 ? i : 63]++;
    }
    for (unsigned i = 0; i < kinds; i++) {
        buffer_print(buffer_append_separator(&text, ", "), "%u to %s", counts[i], to[i]);
    }
    return buf;
}

/* What a maintenance takes from the node goes back there, as a rule. */
static bool all_to(const struct vipd_value *rows, const char *node)
{
    FOR_EACH (row, rows) {
        if (!has_text(row, "to", node)) {
            return false;
        }
    }
    return true;
}

static const char *plan_cell(const struct vipd_value *node, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    uint64_t away = get_uint(node, "moves"), back = get_uint(node, "back");
    char rows[TEXT_SIZE];

    if (streq(key, "moves")) {
        if (away == 0) {
            return "nothing moves";
        }
        return where_to(vipd_get(node, "rows"), away, buf);
    }
    if (!streq(key, "back")) {
        return NULL;
    }
    const char *after;
    if (get_bool(node, "drained")) {
        after = "stays drained, as now";
    } else if (back == 0) {
        after = "nothing moves back";
    } else if (back == away && all_to(vipd_get(node, "back_rows"), get_text(node, "name"))) {
        after = "VIPs return";
    } else {
        after = where_to(vipd_get(node, "back_rows"), back, rows);
    }
    return text_format(buf, TEXT_SIZE, "%.240s%s", after, get_bool(node, "leader") ? " (the leader)" : "");
}

static void show_plan(struct cli *cli, const struct vipd_value *plan)
{
    const struct vipd_value *nodes = vipd_get(plan, "nodes");
    uint64_t n = get_uint(plan, "n");

    say(cli, "maintenance plan for %ju %s, one after the other, based on the current state:\n\n", n, n == 1 ? "node" : "nodes");
    table_show(cli, "NODE:name WHEN_IT_IS_DRAINED:moves WHEN_IT_IS_BACK:back", nodes, plan_cell);
    if (n > vipd_count(nodes)) {
        say(cli, "and %ju more nodes\n", n - vipd_count(nodes));
    }
    FOR_EACH (node, nodes) {
        if (get_text(node, "role")[0] != '\0') {
            say(cli, "\n%s has the role of check %s: VIPs that require it stay there until the role moves, so the command should move it first\n",
                get_text(node, "name"), get_text(node, "role"));
        }
    }
    if (cli->format == FORMAT_WIDE) {
        FOR_EACH (node, nodes) {
            say(cli, "\nwhen %s is drained and returns:\n", get_text(node, "name"));
            show_planned_moves(cli, vipd_get(node, "rows"));
            show_planned_moves(cli, vipd_get(node, "back_rows"));
        }
    }
    say(cli, "\n");
}

/* A command that restarts this very host ends the runner with it. */
static void warn_of_own_node(struct cli *cli, const struct vipd_value *plan)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    const char *last = NULL;
    bool among = false;

    if (!has_option(cli, "restart") && !has_option(cli, "reboot")) {
        return;
    }
    if (cli_call(cli, "version", NULL, &reply) != 0) {
        return;
    }
    const char *own = get_text(vipd_reply_result(reply), "node");
    FOR_EACH (node, vipd_get(plan, "nodes")) {
        last = get_text(node, "name");
        among = among || streq(last, own);
    }
    if (among && !streq(last, own)) {
        say(cli, "this host is %s: if it restarts, the maintenance pauses after its turn;\n"
                 "continue with vipctl maintenance resume\n\n", own);
    }
}

static int maintenance_plan(struct cli *cli)
{
    struct vipd_args *args = vipd_args_new();
    AUTO_REPLY struct vipd_reply *reply = NULL;

    put_nodes(cli, args);
    args_bool(args, "reboot", has_option(cli, "reboot"));
    int r = cli_call(cli, "maintenance.plan", args, &reply);
    if (r != 0) {
        return r;
    }
    if (vipd_reply_local(reply) && !cli->options.dry_run) {
        return complain(cli, ERROR_NO_QUORUM, "vipctl status and vipctl doctor show which nodes are missing",
                        "no quorum: there is no leader, so no maintenance can begin now");
    }
    const struct vipd_value *result = vipd_reply_result(reply);
    const char *unsafe = get_text_or(result, "unsafe", NULL);
    if (is_json(cli) && cli->options.dry_run) {
        print_open(cli, NULL, '{');
        print_items(cli, result, NULL);
        print_dry_run_keys(cli, true);
        print_close(cli);
    } else if (!is_json(cli)) {
        show_plan(cli, result);
        warn_of_own_node(cli, result);
    }
    tell_warnings(cli, result);
    if (unsafe != NULL && !cli->options.force) {
        struct cli text = *cli;
        text.format = is_json(cli) && cli->options.dry_run ? FORMAT_TABLE : cli->format; /* the plan is the JSON answer, and has it */
        r = complain(&text, ERROR_CLUSTER_UNHEALTHY, "fix that first, exclude nodes with --nodes, or use --force to start anyway", "%s",
                     unsafe);
    }
    return r;
}

#define LOOK_MS 250
#define DAY_MS 86400000u
#define SETTLE_MS 3000u
#define DRAIN_MS 60000u
#define RETURN_MS 600000u

/* ------------------------------------------------------------------------------------------------------------- options */

static int time_option(struct cli *cli, const char *name, uint64_t otherwise, uint64_t *ret)
{
    const char *text = arguments_option(cli, name);

    *ret = otherwise;
    if (text != NULL && !arguments_duration(text, DAY_MS, ret)) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "for example 10s, 500ms or 15m; at most 1d", "\"%s\" is not a valid duration for --%s", text, name);
    }
    return 0;
}

static bool random_id(uint64_t *ret)
{
    uint64_t id = 0;
    bool read = getrandom(&id, sizeof id, 0) == (ssize_t)sizeof id;

    *ret = (id & INT64_MAX) | 1;
    return read;
}

/* ----------------------------------------------------------------------------------------------------------------- run */

static void say_dry_run(struct cli *cli, const struct vipd_reply *reply)
{
    if (is_json(cli)) {
        print_open(cli, NULL, '{');
        print_bool(cli, "changed", false);
        print_dry_run_keys(cli, result_would_change(result_of(reply)));
        print_close(cli);
    } else {
        say(cli, CLI_DRY_RUN);
    }
}

/* A change that hands the maintenance to this runner, which then goes on with it: --wait and --timeout are for that. */
static int go_on(struct cli *cli, const char *op, struct vipd_args *args, struct runner *runner)
{
    const struct vipd_options given = cli->options;
    AUTO_REPLY struct vipd_reply *reply = NULL;

    args_int(args, "runner", runner->id);
    cli->options.wait = false;
    cli->options.timeout_ms = 0;
    int r = cli_call(cli, op, args, &reply);

    cli->options = given;
    if (r != 0) {
        return r;
    }
    if (cli->options.dry_run) {
        say_dry_run(cli, reply);
        return 0;
    }
    return maintenance_go_on(cli, vipd_get(vipd_reply_result(reply), "maintenance"), runner);
}

static int runner_of(struct cli *cli, struct runner *ret)
{
    int r = time_option(cli, "command-timeout", 0, &ret->command_ms);

    if (r != 0) {
        return r;
    }
    ret->socket = cli->socket;
    ret->words = cli->args;
    ret->n_words = cli->n_args;
    ret->out = -1;
    if (cli->n_args > RUNNER_WORDS_MAX) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "put the command into a script, and run the script instead", "the command has more than %d words", RUNNER_WORDS_MAX);
    }
    if (!random_id(&ret->id)) {
        return complain(cli, ERROR_FAILED, NULL, "cannot generate random numbers: %s", strerror(errno));
    }
    return 0;
}

/* Returns 0 if --reboot is absent or can be used, or else the exit code. */
static int validate_reboot_option(struct cli *cli)
{
    if (has_option(cli, "reboot") && has_option(cli, "restart")) {
        return complain(cli, ERROR_CONFLICTING_OPTIONS, "use --reboot if the command reboots the host, and --restart if it only restarts vipd",
                        "--reboot and --restart cannot be used together");
    }
    return 0;
}

int run_maintenance_run(struct cli *cli)
{
    struct runner runner = { 0 };
    uint64_t settle_ms = 0, drain_ms = 0, return_ms = 0;
    int r = runner_of(cli, &runner);

    if (r != 0) {
        return r;
    }
    r = time_option(cli, "settle", SETTLE_MS, &settle_ms);
    if (r != 0) {
        return r;
    }
    r = time_option(cli, "drain-timeout", DRAIN_MS, &drain_ms);
    if (r != 0) {
        return r;
    }
    r = time_option(cli, "return-timeout", RETURN_MS, &return_ms);
    if (r != 0) {
        return r;
    }
    r = validate_reboot_option(cli);
    if (r != 0) {
        return r;
    }
    r = maintenance_plan(cli);
    if (r != 0 || cli->options.dry_run) {
        return r;
    }
    if (!confirm(cli, "Begin?")) {
        say(cli, "nothing was started\n");
        return VIPD_FAILED;
    }
    struct vipd_args *args = vipd_args_new();

    put_nodes(cli, args);
    args_put_texts(args, "command", runner.words, runner.n_words);
    args_bool(args, "restart", has_option(cli, "restart"));
    args_bool(args, "reboot", has_option(cli, "reboot"));
    args_int(args, "settle_ms", settle_ms);
    args_int(args, "drain_ms", drain_ms);
    args_int(args, "return_ms", return_ms);
    return go_on(cli, "maintenance.begin", args, &runner);
}

/* --------------------------------------------------------------------------------------------------------------- resume */

/* The words of COMMAND as the cluster has them. */
static const char **kept_words(const struct vipd_value *row, int *ret_n)
{
    const struct vipd_value *words = vipd_get(row, "command");
    const char **list = calloc(vipd_count(words) + 1, sizeof list[0]);

    *ret_n = 0;
    if (list == NULL) {
        return NULL;
    }
    FOR_EACH (word, words) {
        list[(*ret_n)++] = vipd_text(word, "");
    }
    return list;
}

/* Another user's command would be run with this one's rights; and who began it is what the cluster says, of which a member may have been taken
 * over: so a person sees it first. */
static int judge_command(struct cli *cli, const struct vipd_value *row, const char *const *kept, int n)
{
    const char *who = get_text(row, "who");
    unsigned uid = UINT32_MAX;
    char text[4096];

    if (n == 0) {
        return 0; /* who may not see it may not resume it either, as the daemon says */
    }
    if (cli->n_args > 0) {
        bool same = cli->n_args == n;
        for (int i = 0; same && i < n; i++) {
            same = streq(cli->args[i], kept[i]);
        }
        if (!same) {
            return complain(cli, ERROR_INVALID_ARGUMENT, "to run a different command, abort this maintenance and start a new one",
                            "this maintenance runs a different command: %s", progress_command(row, text, sizeof text));
        }
        return 0;
    }
    if (cli->options.force) {
        return 0;
    }
    if (sscanf(who, "uid %u ", &uid) == 1 && uid == (unsigned)geteuid()) {
        if (cli->options.dry_run) {
            return 0;
        }
        if (!confirm(cli, FORMAT_TEMP("Continue with the command \"%s\"?", progress_command(row, text, sizeof text)))) {
            return complain(cli, ERROR_NOT_CONFIRMED, NULL, "nothing was resumed");
        }
        return 0;
    }
    return complain(cli, ERROR_UNSAFE, "to run that command, repeat it after vipctl maintenance resume --",
                    "the maintenance was started by %s, with the command: %s", who, progress_command(row, text, sizeof text));
}

int run_maintenance_resume(struct cli *cli)
{
    struct runner runner = { 0 };
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = runner_of(cli, &runner);

    if (r != 0) {
        return r;
    }
    if (has_option(cli, "retry") && has_option(cli, "done")) {
        return complain(cli, ERROR_CONFLICTING_OPTIONS, "--retry runs the command again; --done treats it as done", "--retry and --done cannot be used together");
    }
    r = cli_call(cli, "maintenance.show", NULL, &reply);
    if (r != 0) {
        return r;
    }
    const struct vipd_value *row = vipd_reply_result(reply);
    const char *state = get_text_or(row, "state", "none");
    const char **words = kept_words(row, &runner.n_words);
    if (streq(state, "none") || streq(state, "done") || streq(state, "aborted")) {
        r = complain(cli, ERROR_NO_MAINTENANCE, "vipctl maintenance run --help", "no maintenance is in progress");
    } else {
        r = judge_command(cli, row, words, runner.n_words);
    }
    if (r == 0) {
        const char *again = NULL;
        if (has_option(cli, "retry")) {
            again = "retry";
        } else if (has_option(cli, "done")) {
            again = "done";
        }
        struct vipd_args *args = args_texts("again", again, NULL);

        runner.words = words;
        args_int(args, "run", get_uint(row, "run"));
        r = go_on(cli, "maintenance.resume", args, &runner);
    }
    free(words);
    return r;
}

/* ------------------------------------------------------------------------------------------------------- the other words */

static int change(struct cli *cli, const char *op)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_call(cli, op, NULL, &reply);

    if (r != 0) {
        return r;
    }
    const struct vipd_value *row = vipd_get(vipd_reply_result(reply), "maintenance");
    if (cli->options.dry_run) {
        say_dry_run(cli, reply);
    } else if (is_json(cli)) {
        print_answer(cli, reply);
    } else if (row != NULL) {
        progress_verdict(cli, row);
    } else {
        say(cli, "done\n");
    }
    return 0;
}

int run_maintenance_pause(struct cli *cli)
{
    return change(cli, "maintenance.pause");
}

int run_maintenance_abort(struct cli *cli)
{
    return change(cli, "maintenance.abort");
}

static int status_once(struct cli *cli, struct progress *progress, bool *ret_over)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_call(cli, "maintenance.show", NULL, &reply);

    if (r != 0) {
        return r;
    }
    const struct vipd_value *row = vipd_reply_result(reply);
    const char *state = get_text_or(row, "state", "none");
    *ret_over = !streq(state, "running");
    if (is_json(cli)) {
        print_map(cli, row, "runner");
    } else if (streq(state, "none")) {
        say(cli, "no maintenance has been run yet\n");
    } else if (progress != NULL) {
        progress_show(progress, row);
    } else {
        progress_print(cli, row);
        say(cli, "  started by %s\n", get_text(row, "who"));
    }
    if (!is_json(cli) && *ret_over && !streq(state, "none")) {
        progress_verdict(cli, row);
    }
    return 0;
}

int run_maintenance_status(struct cli *cli)
{
    struct progress *progress = NULL;
    bool over = true;

    if (cli->watch && !is_json(cli)) {
        progress = progress_open(cli);
    }
    int r = status_once(cli, progress, &over);
    while (r == 0 && !over && cli->watch) {
        fflush(cli->out);
        (void)poll(NULL, 0, is_json(cli) ? 1000 : LOOK_MS);
        r = status_once(cli, progress, &over);
    }
    if (progress != NULL) {
        progress_close(progress);
    }
    return r;
}
