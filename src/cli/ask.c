/* Asking the daemon of this host; and what most commands do: one request, and its reply shown. */

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/output/phrases.h"

#define BUSY_MS 20 /* from one try to connect to the next */

/* What to do where no daemon runs. */
static const char *start_hint(const char *path)
{
    return streq(path, VIPD_SOCKET_DEFAULT) && access("/etc/vipd/vipd.yaml", F_OK) != 0 && errno == ENOENT
               ? "this host is not a node yet: create a cluster with vipctl init, or join one with vipctl join"
               : "start vipd (systemctl status vipd), or name another socket with -s";
}

static int complain_of_connection(struct cli *cli, int error)
{
    const char *path = cli->socket != NULL ? cli->socket : VIPD_SOCKET_DEFAULT;

    switch (-error) {
    case EACCES:
    case EPERM:
        return complain(cli, ERROR_NOT_ALLOWED, "use sudo; for read-only access, join the group vipd (usermod -aG vipd USER) and log in again",
                        "you are not allowed to use %s", path);
    case ENOENT:
        return complain(cli, ERROR_NO_DAEMON, start_hint(path),
                        "vipd is not running on this host: there is no socket %s", path);
    case ECONNREFUSED:
        return complain(cli, ERROR_NO_DAEMON, "start vipd (systemctl status vipd), or name another socket with -s",
                        "no daemon is listening at %s: vipd is no longer running", path);
    case ECONNRESET:
    case EPIPE:
        return complain(cli, ERROR_CONNECTION_LOST, "check that vipd is still running (systemctl status vipd), and try again",
                        "the daemon at %s closed the connection", path);
    case EAGAIN:
        return complain(cli, ERROR_OVERLOADED, "other programs are using all of its connections; use --timeout to wait longer",
                        "the daemon at %s is too busy to accept a connection", path);
    case EMSGSIZE:
        return complain(cli, ERROR_TOO_LARGE, NULL, "the request or its reply is too large");
    case EPROTO:
        return complain(cli, ERROR_PROTOCOL_MISMATCH, "vipctl and vipd may have different versions",
                        "the program listening at %s does not use this version's protocol", path);
    default:
        return complain(cli, ERROR_CONNECTION_LOST, NULL, "%s: %s", path, strerror(-error));
    }
}

/* Prints for how many connections a drain waits, whenever that number changes, and at its end how many it has reset. */
static void print_kept_connections(void *ud, const struct vipd_value *state)
{
    struct cli *cli = ud;
    uint64_t n_kept = get_uint(state, "kept_connections");

    if (n_kept > 0 && n_kept != cli->n_kept_shown && !is_json(cli)) {
        fprintf(stderr, "waiting for %ju open connection%s\n", (uintmax_t)n_kept, plural(n_kept));
    }
    cli->n_kept_shown = n_kept;
    uint64_t n_reset = get_uint(state, "reset_connections");
    if (n_reset > 0 && get_bool(state, "settled") && !is_json(cli)) {
        fprintf(stderr, "warning: " RESET_CONNECTIONS_FORMAT "\n", (uintmax_t)n_reset, plural(n_reset));
    }
}

/* A socket whose queue is full answers -EAGAIN: it is asked again as long as the caller would wait for an answer. */
static int connect_once(struct cli *cli)
{
    uint32_t default_ms = cli->options.wait ? VIPD_WAIT_TIMEOUT_MS : VIPD_TIMEOUT_MS;
    uint32_t left_ms = cli->options.timeout_ms > 0 ? cli->options.timeout_ms : default_ms;

    if (cli->client != NULL) {
        return 0;
    }
    for (;;) {
        int err = vipd_client_open(cli->socket, &cli->client);
        if (err == 0) {
            vipd_client_on_wait(cli->client, print_kept_connections, cli);
        }
        if (err != -EAGAIN || left_ms < BUSY_MS) {
            return err;
        }
        left_ms -= BUSY_MS;
        (void)poll(NULL, 0, BUSY_MS);
    }
}

/* The reply's code, after the complaint when it is not VIPD_DONE; the reply is freed then. */
static int judge(struct cli *cli, struct vipd_reply *reply, struct vipd_reply **ret)
{
    enum vipd_code code = vipd_reply_code(reply);

    if (code == VIPD_DONE) {
        *ret = reply;
        return 0;
    }
    int r = complain_of(cli, reply);
    vipd_reply_free(reply);
    return r;
}

/* The end of a call. */
static int take(struct cli *cli, int r, struct vipd_reply *reply, struct vipd_reply **ret)
{
    if (r < 0) {
        return complain_of_connection(cli, r);
    }
    cli->local |= vipd_reply_local(reply);
    return judge(cli, reply, ret);
}

int cli_call(struct cli *cli, const char *op, struct vipd_args *args, struct vipd_reply **ret)
{
    struct vipd_reply *reply = NULL;
    int r = cli_ask(cli, op, args, &reply);

    return take(cli, r, reply, ret);
}

int cli_list(struct cli *cli, const char *op, struct vipd_args *args, uint32_t limit, struct vipd_reply **ret)
{
    struct vipd_reply *reply = NULL;
    int r = connect_once(cli);

    if (r == 0) {
        r = vipd_list(cli->client, op, args, &cli->options, limit, &reply);
    }
    vipd_args_free(args);
    return take(cli, r, reply, ret);
}

int cli_ask(struct cli *cli, const char *op, struct vipd_args *args, struct vipd_reply **ret)
{
    int r = connect_once(cli);

    if (r == 0) {
        r = vipd_call(cli->client, op, args, &cli->options, ret);
    }
    vipd_args_free(args);
    return r;
}

int cli_events(struct cli *cli, const struct vipd_args *args, struct vipd_position *position, uint32_t newest,
               struct vipd_reply **ret)
{
    int r = connect_once(cli);

    if (r < 0) {
        return r;
    }
    return vipd_events(cli->client, args, position, newest, ret);
}

int cli_failed(struct cli *cli, int error, struct vipd_reply *reply)
{
    if (error < 0) {
        return complain_of_connection(cli, error);
    }
    return judge(cli, reply, &reply);
}

int cli_try(struct cli *cli, const char *op, struct vipd_reply **ret)
{
    struct vipd_reply *reply = NULL;
    int r = cli_ask(cli, op, NULL, &reply);

    *ret = NULL;
    if (r == -ENOENT || r == -ECONNREFUSED || r == -EACCES) {
        return 0;
    }
    if (r < 0) {
        return complain_of_connection(cli, r);
    }
    return judge(cli, reply, ret);
}

/* ------------------------------------------------------------------------------------------------------- one request */

int cli_show(struct cli *cli, const char *op, struct vipd_args *args, void (*show)(struct cli *cli, const struct vipd_value *result))
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_call(cli, op, args, &reply);
    if (r != 0) {
        return r;
    }
    if (is_json(cli)) {
        print_map(cli, vipd_reply_result(reply), NULL);
    } else {
        show(cli, vipd_reply_result(reply));
    }
    return 0;
}

void show_rows(struct cli *cli, const struct vipd_value *rows, const char *none, const char *columns, cell_text *text)
{
    if (is_json(cli)) {
        print_rows(cli, rows);
    } else if (vipd_count(rows) == 0) {
        say(cli, "%s\n", none);
    } else {
        table_show(cli, columns, rows, text);
    }
}

int cli_rows(struct cli *cli, const char *op, struct vipd_args *args, const char *none, const char *columns, cell_text *text)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_list(cli, op, args, 0, &reply);
    if (r == 0) {
        show_rows(cli, vipd_reply_result(reply), none, columns, text);
    }
    return r;
}

/* --------------------------------------------------------------------------------------------------- what would happen */

void tell_warnings(struct cli *cli, const struct vipd_value *result)
{
    fflush(cli->out);
    FOR_EACH (row, vipd_get(result, "warnings")) {
        fprintf(stderr, "vipctl: %s\n", vipd_text(row, "?"));
    }
}

static const char *format_planned_move_cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    return streq(key, "reason") ? phrase_for_move_reason(row) : NULL;
}

void show_planned_moves(struct cli *cli, const struct vipd_value *rows)
{
    if (vipd_count(rows) > 0) {
        table_show(cli, "VIP:vip ADDRESS:address FROM:from:none TO:to:none REASON:reason", rows, format_planned_move_cell);
    }
}

void show_effects(struct cli *cli, const struct vipd_value *result)
{
    const struct vipd_value *rows = vipd_get(result, "services");

    FOR_EACH (row, rows) {
        say(cli, "%sservice %s: ", row == vipd_first(rows) ? "\n" : "", get_text(row, "name"));
        text_wrap(cli->out, get_text(row, "text"), 80, 4);
    }
    tell_warnings(cli, result);
}

void print_dry_run_keys(struct cli *cli, bool would_change)
{
    if (cli->options.dry_run) {
        print_bool(cli, "dry_run", true);
        print_bool(cli, "would_change", would_change);
    }
}

bool result_would_change(const struct vipd_value *result)
{
    return vipd_bool(vipd_get(result, "would_change"), true);
}

void show_dry_run(struct cli *cli, const struct vipd_value *result)
{
    const struct vipd_value *moves = vipd_get(result, "moves");

    if (!result_would_change(result)) {
        say(cli, "already in that state; nothing was changed (--dry-run)\n");
        return;
    }
    say(cli, CLI_DRY_RUN);
    if (moves != NULL) {
        say(cli, "%s\n", vipd_count(moves) > 0 ? "these VIPs would be moved:" : "no VIP would be moved");
        show_planned_moves(cli, moves);
    }
    show_effects(cli, result);
}

/* -------------------------------------------------------------------------------------------------------------- changes */

void cli_changed(struct cli *cli, struct vipd_reply *reply, const char *subject, const char *done)
{
    const struct vipd_value *result = vipd_reply_result(reply);

    if (cli->options.dry_run) {
        show_dry_run(cli, result);
    } else {
        say(cli, "%s%s%s\n", subject != NULL ? subject : "", subject != NULL ? ": " : "",
            vipd_bool(vipd_get(result, "changed"), true) || cli->options.wait ? done : "already in that state");
        tell_warnings(cli, result);
    }
}

#define TIME_MS 1000u /* for one run of a check, when nothing else is said */

/* A run of a check ends before the next one begins, so --every alone can shorten its time. */
static void tell_time(struct cli *cli, const char *op, const struct vipd_value *result)
{
    const struct vipd_value *of = vipd_get(result, "service"), *check = vipd_get(of != NULL ? of : result, "check");
    uint64_t every_ms = get_uint(check, "every_ms");

    if (has_option(cli, "every") && !has_option(cli, "time") && !cli->options.dry_run && check != NULL &&
        get_uint(check, "timeout_ms") == every_ms && (every_ms < TIME_MS || strstr(op, ".set") != NULL)) {
        fprintf(stderr, "note: a run of the check fails if it takes longer than %s, because the next run is due then\n", DURATION(every_ms));
    }
}

static int change_and_warn(struct cli *cli, const char *op, struct vipd_args *args, const char *subject,
                           const char *done, change_warner *warn)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_call(cli, op, args, &reply);
    if (r != 0) {
        return r;
    }
    if (is_json(cli)) {
        print_answer(cli, reply);
    } else {
        cli_changed(cli, reply, subject, done);
        tell_time(cli, op, vipd_reply_result(reply));
    }
    if (warn != nullptr) {
        warn(cli, reply);
    }
    return 0;
}

int cli_change(struct cli *cli, const char *op, struct vipd_args *args, const char *subject, const char *done)
{
    return change_and_warn(cli, op, args, subject, done, nullptr);
}

/* The items of an array that each reply has, one after the other. */
static void print_all(struct cli *cli, struct vipd_reply *const *replies, int n, const char *key)
{
    print_open(cli, key, '[');
    FOR_FIRST(reply, replies, n) {
        print_items(cli, vipd_get(vipd_reply_result(*reply), key), NULL);
    }
    print_close(cli);
}

void print_changes(struct cli *cli, struct vipd_reply *const *replies, int n)
{
    bool changed = false, settled = true, some = false;
    bool would_change = false;
    uint64_t index = 0;

    FOR_FIRST(reply, replies, n) {
        const struct vipd_value *result = vipd_reply_result(*reply);
        changed |= get_bool(result, "changed");
        would_change |= result_would_change(result);
        settled &= get_bool(result, "settled");
        some |= vipd_get(result, "unchanged") != NULL;
        index = vipd_reply_index(*reply) > index ? vipd_reply_index(*reply) : index;
    }
    print_open(cli, NULL, '{');
    print_bool(cli, "changed", changed);
    if (settled) {
        print_bool(cli, "settled", true);
    }
    print_dry_run_keys(cli, would_change);
    print_all(cli, replies, n, "vips");
    if (some) {
        print_all(cli, replies, n, "unchanged");
    }
    if (cli->options.dry_run) {
        print_all(cli, replies, n, "moves");
    }
    if (index > 0) {
        print_uint(cli, "index", index);
    }
    print_close(cli);
}

void cli_done(struct cli *cli, const struct vipd_reply *reply, int n_args)
{
    if (!cli->options.dry_run && vipd_bool(vipd_get(vipd_reply_result(reply), "changed"), true)) {
        cli->n_done = n_args;
    }
}

int cli_know(struct cli *cli, const char *op, const char *name)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;

    return cli_call(cli, op, args_texts("name", name, NULL), &reply);
}

int cli_know_all(struct cli *cli, const char *op)
{
    if (cli->n_args <= 1) {
        return 0;
    }
    for (int i = 0; i < cli->n_args; i++) {
        int err = cli_know(cli, op, cli->args[i]);
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

int cli_define(struct cli *cli, const char *op, const char *kind, struct vipd_args *args, const char *key, struct vipd_value *set, const char *done,
               change_warner *warn)
{
    args_text(args, "rename", arguments_option(cli, "name"));
    args_put(args, key, set);
    return change_and_warn(cli, op, args, FORMAT_TEMP("%s %s", kind, cli->args[0]), done, warn);
}

/* Deletes the named objects one by one, and stores one reply for each in `replies`. Returns 0 or an exit code. */
static int delete_named_objects(struct cli *cli, const char *op, const char *kind, struct vipd_reply **replies)
{
    for (int i = 0; i < cli->n_args; i++) {
        int err = cli_call(cli, op, args_texts("name", cli->args[i], NULL), &replies[i]);
        if (err != 0) {
            return err;
        }
        cli_done(cli, replies[i], i + 1);
        if (!is_json(cli)) {
            cli_changed(cli, replies[i], FORMAT_TEMP("%s %s", kind, cli->args[i]), "deleted");
        }
    }
    if (!is_json(cli)) {
        return 0;
    }
    if (cli->n_args == 1 && !streq(kind, "check")) {
        print_answer(cli, replies[0]);
    } else {
        print_changes(cli, replies, cli->n_args);
    }
    return 0;
}

int cli_delete(struct cli *cli, const char *op, const char *kind, const char *show)
{
    int err = cli_know_all(cli, show);

    if (err != 0) {
        return err;
    }
    struct vipd_reply **replies = calloc((size_t)cli->n_args + 1, sizeof *replies);
    if (replies == NULL) {
        return complain(cli, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    }
    err = delete_named_objects(cli, op, kind, replies);
    FOR_FIRST(reply, replies, cli->n_args) {
        vipd_reply_free(*reply);
    }
    free(replies);
    return err;
}
