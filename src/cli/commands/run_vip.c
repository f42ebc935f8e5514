/* vipctl vip ...: what changes VIPs. */

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/addr.h"
#include "base/heap.h"
#include "cli/cli.h"
#include "cli/commands/port_warnings.h"
#include "cli/parse/ambiguity.h"

#define SO_ALREADY "already in that state"

constexpr uint64_t RESUME_WAIT_MS = 8000; /* A check with the default settings passes within 5 s. */
constexpr int RESUME_POLL_MS = 200;

/* One VIP after a change, in one line. */
#define MOVED "will be moved"

static void show_changed(struct cli *cli, const struct vipd_value *row, const char *done)
{
    const char *state = get_text(row, "state");
    const char *owner = get_text_or(row, "owner", NULL);
    const char *name = get_text(row, "name"), *address = get_text(row, "address");

    size_t bare = strcspn(address, "/");

    say(cli, "%s", name);
    if (strlen(name) != bare || strncmp(address, name, bare) != 0) {
        say(cli, " (%s)", address);
    }
    if (!cli->options.wait || cli->command->run == run_vip_pause) {
        bool there = streq(done, MOVED) && owner != NULL && has_text(row, "pinned", owner);
        say(cli, there ? ": already on %s, and pinned\n" : ": %s\n", there ? owner : done);
        return;
    }
    say(cli, ": %s", COLOURED(state, text_state_colour(state)));
    if (owner != NULL) {
        say(cli, " by %s on %s", owner, get_text(row, "dev"));
    }
    say(cli, "\n");
}

/* Whether the answer to a change of several VIPs lists this one as one that was so already. */
static bool is_unchanged(const struct vipd_value *result, const char *name)
{
    FOR_EACH (item, vipd_get(result, "unchanged")) {
        if (streq(vipd_text(item, ""), name)) {
            return true;
        }
    }
    return false;
}

/* Shows what became of a change; `names` for those of which the answer has no row. */
static void show_change(struct cli *cli, struct vipd_reply *reply, const char *done, const char *const *names,
                        int n)
{
    const struct vipd_value *result = vipd_reply_result(reply);
    const struct vipd_value *rows = vipd_get(result, "vips");

    const char *warning = get_text_or(result, "warning", NULL);

    if (is_json(cli)) {
        print_answer(cli, reply);
        return;
    }
    if (warning != NULL) {
        fprintf(stderr, "vipctl: %s\n", warning);
    }
    if (cli->options.dry_run) {
        show_dry_run(cli, result);
        return;
    }
    tell_warnings(cli, result);
    if (!vipd_bool(vipd_get(result, "changed"), true)) {
        done = SO_ALREADY;
    }
    FOR_EACH (row, rows) {
        show_changed(cli, row, is_unchanged(result, get_text(row, "name")) ? SO_ALREADY : done);
    }
    if (vipd_count(rows) > 0) {
        return;
    }
    for (int i = 0; i < n; i++) {
        say(cli, "%s: %s\n", names[i], done);
    }
}

/* Sends a change with its arguments, which are freed, and shows what became of it. */
static int change(struct cli *cli, const char *op, struct vipd_args *args, const char *done, const char *const *names,
                  int n)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_call(cli, op, args, &reply);
    if (r == 0) {
        show_change(cli, reply, done, names, n);
    }
    return r;
}

typedef struct vipd_args *make_args_fn(struct cli *cli, const char *const *names, int n);

/* Makes a dry run of each request of a change that needs several, so that a mistake in a later one changes nothing. Returns 0, or an
 * exit code after the complaint. */
static int try_all_requests(struct cli *cli, const char *op, make_args_fn *make_args)
{
    int err = 0;

    cli->options.dry_run = true;
    for (int at = 0; at < cli->n_args && err == 0; at += VIPD_VIPS_MAX) {
        AUTO_REPLY struct vipd_reply *reply = NULL;

        err = cli_call(cli, op, make_args(cli, cli->args + at, MIN(cli->n_args - at, VIPD_VIPS_MAX)), &reply);
    }
    cli->options.dry_run = false;
    return err;
}

/* Sends a change of any number of VIPs in as many requests as it takes, each all or nothing, and shows what became of it.
 * Where a later one is refused, the refusal is the answer in JSON, and names what was done. `fill` makes the arguments for n of them. */
static int change_many(struct cli *cli, const char *op, const char *done, make_args_fn *fill)
{
    int parts = (cli->n_args + VIPD_VIPS_MAX - 1) / VIPD_VIPS_MAX, n = 0, r = 0;
    struct vipd_reply **replies = calloc((size_t)parts + 1, sizeof *replies);

    if (replies == NULL) {
        return complain(cli, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    }
    if (parts > 1 && !cli->options.dry_run) {
        r = try_all_requests(cli, op, fill);
    }
    for (int at = 0; at < cli->n_args && r == 0; at += VIPD_VIPS_MAX) {
        int some = MIN(cli->n_args - at, VIPD_VIPS_MAX);
        r = cli_call(cli, op, fill(cli, cli->args + at, some), &replies[n]);
        if (r == 0) {
            cli_done(cli, replies[n++], at + some);
        }
    }
    if (is_json(cli) && r == 0 && n > 1) {
        print_changes(cli, replies, n);
    }
    for (int i = 0; i < n; i++) {
        int at = i * VIPD_VIPS_MAX, some = MIN(cli->n_args - at, VIPD_VIPS_MAX);
        if (!is_json(cli) || (r == 0 && n == 1)) {
            show_change(cli, replies[i], done, cli->args + at, some);
        }
        vipd_reply_free(replies[i]);
    }
    free(replies);
    return r;
}

static void put_when_free(struct cli *cli, struct vipd_args *args)
{
    if (has_option(cli, "when-free")) {
        args_bool(args, "when_free", true);
    }
}

static struct vipd_args *args_to_add(struct cli *cli, const char *const *addresses, int n)
{
    struct vipd_args *args = vipd_args_new();
    struct vipd_value *vips = vipd_new_array(args);

    FOR_FIRST(address, addresses, n) {
        struct vipd_value *vip = vipd_new_map(args);
        vipd_put(args, vip, "address", vipd_new_text(args, *address));
        vip_options_put(cli, args, vip);
        if (has_option(cli, "disabled")) {
            vipd_put(args, vip, "enabled", vipd_new_bool(args, false));
        }
        vipd_push(args, vips, vip);
    }
    args_put(args, "vips", vips);
    if (cli->options.dry_run && n < cli->n_args) {
        args_put(args, "total", vipd_new_int(args, cli->n_args));
    }
    put_when_free(cli, args);
    return args;
}

static int compare_addresses(const void *a, const void *b)
{
    return addr_compare(a, b);
}

/* The daemon finds a repeated address only within one request. Returns 0, or an exit code after the complaint. */
static int reject_repeated_address(struct cli *cli)
{
    AUTO_FREE struct addr *addresses = HEAP_NEW(struct addr, (size_t)cli->n_args);
    size_t n = 0;

    if (addresses == NULL) {
        return complain(cli, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    }
    FOR_FIRST(arg, cli->args, cli->n_args) {
        struct prefix prefix;

        if (prefix_parse(*arg, &prefix, NULL) == 0) { /* The daemon explains an invalid address. */
            addresses[n++] = prefix.addr;
        }
    }
    qsort(addresses, n, sizeof addresses[0], compare_addresses);
    for (size_t i = 1; i < n; i++) {
        if (addr_equal(&addresses[i - 1], &addresses[i])) {
            return complain(cli, ERROR_ADDRESS_IN_USE, "omit one of them", "the address %s is given twice", ADDR_TEXT(&addresses[i]));
        }
    }
    return 0;
}

int run_vip_add(struct cli *cli)
{
    if (cli->n_args > 1 && has_option(cli, "name")) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "add them one by one", "--name can be used with only one VIP");
    }
    if (cli->n_args > VIPD_VIPS_MAX) {
        int err = reject_repeated_address(cli);
        if (err != 0) {
            return err;
        }
    }
    port_warn_of_vip_list(cli);
    return change_many(cli, "vip.add", "added", args_to_add);
}

/* Arguments that name the VIPs names[0..n). */
static struct vipd_args *args_for(struct cli *cli, const char *const *names, int n)
{
    struct vipd_args *args = vipd_args_new();

    args_put_texts(args, "vips", names, n);
    return args;
}

int run_vip_del(struct cli *cli)
{
    return change_many(cli, "vip.del", "deleted", args_for);
}

int run_vip_set(struct cli *cli)
{
    int err = ambiguity_check_empty_vip_options(cli, cli->args[0]);

    if (err != 0) {
        return err;
    }
    struct vipd_args *args = args_for(cli, cli->args, 1);
    struct vipd_value *set = vipd_new_map(args);

    vip_options_put(cli, args, set);
    args_put(args, "set", set);
    put_when_free(cli, args);
    port_warn_of_vip_list(cli);
    return change(cli, "vip.set", args, "changed", cli->args, 1);
}

/* Where the VIP goes, and where it is to be. What the replies before have moved took its group along: such a VIP goes where that was sent,
 * and may have left already. Without --to the cluster chooses. */
static void put_where(struct cli *cli, struct vipd_args *args, const char *name, struct vipd_reply *const *replies, int n)
{
    const char *to = arguments_option(cli, "to"), *from = arguments_option(cli, "from"), *sent = NULL;
    AUTO_REPLY struct vipd_reply *reply = NULL;

    if (n > 0 && (to == NULL || from != NULL) && cli_call(cli, "vip.show", args_texts("name", name, NULL), &reply) == 0) {
        const char *group = get_text_or(vipd_reply_result(reply), "group", NULL);
        for (int i = 0; i < n && group != NULL; i++) {
            const struct vipd_value *row = vipd_first(vipd_get(vipd_reply_result(replies[i]), "vips"));
            sent = has_text(row, "group", group) ? get_text_or(row, "pinned", sent) : sent;
        }
    }
    args_text(args, "to", to != NULL ? to : sent);
    args_text(args, "from", sent != NULL ? NULL : from);
}

struct moving
{
    int most;   /* VIPs of the next request */
    bool known; /* all that are named are there */
};

/* One request for the VIPs names[0..n), which go to one node. Whether they do; if not, *ret_r is 0, and smaller requests will tell why, or an
 * exit code after the complaint. */
static bool move_together(struct cli *cli, const char *const *names, int n, struct vipd_reply **ret, int *ret_r)
{
    struct vipd_args *args = args_for(cli, names, n);

    args_text(args, "to", arguments_option(cli, "to"));
    args_text(args, "from", arguments_option(cli, "from"));
    int r = cli_ask(cli, "vip.move", args, ret);
    enum vipd_code code = r < 0 ? VIPD_FAILED : vipd_reply_code(*ret);
    bool answered = r == 0 && code != VIPD_TIMEOUT && code != VIPD_NO_QUORUM;
    if (!answered) {
        *ret_r = cli_failed(cli, r, *ret);
        return false;
    }
    *ret_r = 0;
    if (code != VIPD_DONE) {
        vipd_reply_free(*ret);
        return false;
    }
    return true;
}

/* Moves the next VIPs, from the at-th on: as many as go by one request. That is refused where something stands against one of them, or its way
 * depends on others. Then it is tried with half as many: what is done before a refusal is the same as if each went by itself. Returns 0, or an exit
 * code after the complaint. */
static int move_some(struct cli *cli, struct moving *moving, int at, struct vipd_reply **replies, int n, int *ret_some)
{
    bool alone = !has_option(cli, "to") || cli->options.dry_run;
    int left = cli->n_args - at, some = alone ? 1 : MIN(left, moving->most), r = 0;

    for (;; some /= 2) {
        if (some < cli->n_args && !moving->known) {
            moving->known = true;
            r = cli_know_all(cli, "vip.show");
        }
        if (r != 0 || some == 1) {
            break;
        }
        bool moved = move_together(cli, cli->args + at, some, &replies[n], &r);
        if (moved || r != 0) {
            break;
        }
    }
    if (r == 0 && some == 1) {
        struct vipd_args *args = args_for(cli, cli->args + at, 1);
        put_where(cli, args, cli->args[at], replies, n);
        r = cli_call(cli, "vip.move", args, &replies[n]);
    }
    moving->most = some < VIPD_VIPS_MAX / 2 ? 2 * some : VIPD_VIPS_MAX;
    *ret_some = some;
    return r;
}

/* A change that takes one VIP at a time, for each that is named; `show` tells what became of one. In JSON they are one object;
 * where a later one is refused, the refusal is. */
static int each(struct cli *cli, const char *op, const char *done,
                void (*show)(struct cli *cli, struct vipd_reply *reply, const char *done, const char *const *names,
                             int n))
{
    struct vipd_reply **replies = calloc((size_t)cli->n_args + 1, sizeof *replies);
    struct moving moving = { .most = VIPD_VIPS_MAX };
    bool moves = streq(op, "vip.move");
    int r = 0;
    int n = 0;

    if (replies == NULL) {
        return complain(cli, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    }
    if (!moves) {
        r = cli_know_all(cli, "vip.show");
    }
    for (int i = 0, some = 1; i < cli->n_args && r == 0; i += some) {
        if (moves) {
            r = move_some(cli, &moving, i, replies, n, &some);
        } else {
            r = cli_call(cli, op, args_for(cli, cli->args + i, 1), &replies[n]);
        }
        if (r == 0) {
            cli_done(cli, replies[n++], i + some);
        }
        if (r == 0 && (!is_json(cli) || cli->n_args == 1)) {
            show(cli, replies[n - 1], done, cli->args + i, some);
        }
    }
    if (is_json(cli) && r == 0 && cli->n_args > 1) {
        print_changes(cli, replies, n);
    }
    FOR_FIRST(reply, replies, n) {
        vipd_reply_free(*reply);
    }
    free(replies);
    return r;
}

int run_vip_move(struct cli *cli)
{
    return each(cli, "vip.move", MOVED, show_change);
}

static void show_announced(struct cli *cli, struct vipd_reply *reply, const char *done, const char *const *names, int n)
{
    const struct vipd_value *result = vipd_reply_result(reply), *row = vipd_first(vipd_get(result, "vips"));
    bool changed = vipd_bool(vipd_get(result, "changed"), true);

    if (is_json(cli)) {
        print_map(cli, result, NULL);
        return;
    }
    if (cli->options.dry_run) {
        done = "would announce it";
    } else if (!changed) {
        done = "is already announcing it";
    }
    say(cli, "%s: %s %s\n", names[0], get_text(row, "owner"), done);
}

/* Answered when it has been done; so nothing is left to be waited for. */
int run_vip_announce(struct cli *cli)
{
    return each(cli, "vip.announce", "announces it", show_announced);
}

int run_vip_enable(struct cli *cli)
{
    return change_many(cli, "vip.enable", "enabled", args_for);
}

int run_vip_disable(struct cli *cli)
{
    return change_many(cli, "vip.disable", "disabled", args_for);
}

static struct vipd_args *args_to_pause(struct cli *cli, const char *const *names, int n)
{
    struct vipd_args *args = args_for(cli, names, n);
    const char *length = arguments_option(cli, "for");
    uint64_t length_ms;

    if (length != NULL && arguments_duration(length, UINT32_MAX, &length_ms)) {
        args_int(args, "for_ms", length_ms);
    }
    return args;
}

int run_vip_pause(struct cli *cli)
{
    const char *length = arguments_option(cli, "for");
    uint64_t length_ms = 0;

    if (length != NULL && !arguments_duration(length, UINT32_MAX, &length_ms)) {
        return complain(cli, ERROR_INVALID_ARGUMENT, NULL, "--for needs a duration from 1s to 24h, like 10m, not \"%s\"", length);
    }
    return change_many(cli, "vip.pause", length != NULL ? FORMAT_TEMP("paused for %s", DURATION(length_ms)) : "paused for 30m", args_to_pause);
}

/* Returns whether the VIP is paused, and a check or a backend has yet to show that its server is back. A stopped unit does not count,
 * because only the end of the pause starts it. */
static bool awaits_server(const struct vipd_value *row)
{
    return vipd_get(row, "paused_until_ms") != NULL &&
           (vipd_get(row, "failing") != NULL || (vipd_get(row, "serving_why") != NULL && vipd_get(row, "unit") == NULL));
}

/* Reads the address at the start of a text such as "fe80::1%lan0/64". */
static bool read_leading_address(const char *text, struct addr *ret)
{
    return addr_parse(FORMAT_TEMP("%.*s", (int)strcspn(text, "%/"), text), ret) == 0;
}

/* Returns whether an argument of the command is the VIP's name or address. */
static bool is_argument(const struct cli *cli, const struct vipd_value *row)
{
    struct addr own = {};
    struct addr named;

    (void)read_leading_address(get_text(row, "address"), &own); /* No argument equals the empty address. */
    FOR_FIRST(argument, cli->args, cli->n_args) {
        if (has_text(row, "name", *argument) || (read_leading_address(*argument, &named) && addr_equal(&named, &own))) {
            return true;
        }
    }
    return false;
}

static bool does_any_argument_await_server(const struct cli *cli, const struct vipd_value *rows)
{
    FOR_EACH (row, rows) {
        if (awaits_server(row) && is_argument(cli, row)) {
            return true;
        }
    }
    return false;
}

int run_vip_resume(struct cli *cli)
{
    uint64_t deadline_ms = cli->options.dry_run || cli->options.force ? 0 : now_ms() + RESUME_WAIT_MS;

    while (now_ms() < deadline_ms) {
        AUTO_REPLY struct vipd_reply *vips = nullptr;

        int err = cli_list(cli, "vip.list", nullptr, 0, &vips);
        if (err != 0) {
            return err;
        }
        if (!does_any_argument_await_server(cli, vipd_reply_result(vips))) {
            break;
        }
        (void)poll(NULL, 0, RESUME_POLL_MS);
    }
    return change_many(cli, "vip.resume", "resumed", args_for);
}

int run_rebalance(struct cli *cli)
{
    return cli_change(cli, "rebalance", NULL, NULL, cli->options.wait ? "the VIPs are now as balanced as possible" : "the VIPs are being rebalanced; vipctl events shows the moves");
}
