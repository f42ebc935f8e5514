/* vipctl service ..., vipctl explain service. What is given is passed on as text: the daemon reads it as it reads a document. */

#include "cli/cli.h"

/* --------------------------------------------------------------------------------------------------------- changes */

/* Options, and the keys that a document has for them. */
static const char *const keys[][2] = {
    { "vip", "vips" },       { "port", "ports" },       { "to", "to" },       { "mode", "mode" },     { "sticky", "sticky" },
    { "on-fail", "on-fail" }, { "allow", "allow" },     { "http", "http" },   { "tcp", "tcp" },       { "exec", "exec" },
    { "check-port", "port" }, { "every", "every" },     { "time", "timeout" }, { "fall", "fall" },    { "rise", "rise" },
};

/* Of the backends that there are. */
static const char *const changes[][2] = { { "add", "add" }, { "remove", "remove" } };

static int define(struct cli *cli, const char *op, const char *done)
{
    struct vipd_args *args = args_named(cli);
    struct vipd_value *set = vipd_new_map(args);

    args_put_lists(cli, args, set, keys, LENGTH(keys));
    args_put_lists(cli, args, vipd_args_root(args), changes, LENGTH(changes));
    return cli_define(cli, op, "service", args, "set", set, done);
}

int run_service_add(struct cli *cli)
{
    return define(cli, "service.add", "added");
}

int run_service_set(struct cli *cli)
{
    return define(cli, "service.set", "changed");
}

int run_service_del(struct cli *cli)
{
    return cli_delete(cli, "service.del", "service", "service.show");
}

/* ----------------------------------------------------------------------------------------------------------- drain */

#define WAIT_MS 30000u /* when no --timeout is given */
#define TURN_MS 3000u  /* of one question, which is answered after a second at the latest */

static struct vipd_args *drain_args(struct cli *cli)
{
    return args_texts("name", cli->args[0], "backend", cli->args[1], NULL);
}

/* What "wait" gets, for the change in that entry. */
static struct vipd_args *wait_args(const char *service, const char *backend, const char *until, uint64_t index)
{
    struct vipd_args *args = args_texts("service", service, "backend", backend, "until", until, NULL);

    args_int(args, "index", index);
    return args;
}

/* Tells how many connections remain, each time that it is another number, and returns when none does. */
static int wait_for_none(struct cli *cli, uint64_t index)
{
    const struct vipd_options given = cli->options;
    uint64_t until_ms = now_ms() + (given.timeout_ms > 0 ? given.timeout_ms : WAIT_MS);
    char told[TEXT_SIZE] = "";
    bool settled = false;
    int r = 0;

    cli->options = (struct vipd_options){ .timeout_ms = TURN_MS };
    while (!settled && r == 0 && now_ms() < until_ms) {
        AUTO_REPLY struct vipd_reply *reply = NULL;

        r = cli_call(cli, "wait", wait_args(cli->args[0], cli->args[1], "service.drain", index), &reply);
        const char *why = get_text(result_of(reply), "why");
        settled = get_bool(result_of(reply), "settled");
        if (!settled && r == 0 && !streq(told, why) && !is_json(cli)) {
            say(cli, "%s: %s\n", cli->args[1], why);
            fflush(cli->out);
        }
        TEXT_COPY(told, why);
    }
    cli->options = given;
    if (r == 0 && !settled) {
        return complain(cli, VIPD_TIMEOUT, "it stays drained; --timeout 10m waits longer", "%s: %s", cli->args[1],
                        told[0] != '\0' ? told : "no answer in time");
    }
    return r;
}

/* Whether a backend of that one's address family takes new connections, as the answer has them. */
static bool others_take(const struct vipd_value *service, const char *backend)
{
    bool six = strchr(backend, ':') != strrchr(backend, ':'), any = service == NULL;

    for (const struct vipd_value *at = vipd_first(vipd_get(service, "backends")); at != NULL && !any; at = vipd_next(at)) {
        any = (strchr(get_text(at, "address"), ':') != NULL) == six && !has_text(at, "state", "draining");
    }
    return any;
}

int run_service_drain(struct cli *cli)
{
    const struct vipd_options given = cli->options;
    struct vipd_reply *reply = NULL;

    cli->options.wait = false; /* done below, where one sees it */
    int r = cli_call(cli, "service.drain", drain_args(cli), &reply);
    cli->options = given;
    if (r == 0 && given.wait && !given.dry_run) {
        r = wait_for_none(cli, vipd_reply_index(reply));
    }
    if (r == 0 && is_json(cli)) {
        print_answer(cli, reply);
    } else if (r == 0) {
        bool others = others_take(vipd_get(vipd_reply_result(reply), "service"), cli->args[1]);
        cli_changed(cli, reply, cli->args[1], !others      ? "drained: new connections get no answer, for no other backend takes any"
                                              : given.wait ? "drained, no connection remains"
                                                           : "drained: new connections go to others");
    }
    vipd_reply_free(reply);
    return r;
}

int run_service_undrain(struct cli *cli)
{
    return cli_change(cli, "service.undrain", drain_args(cli), cli->args[1],
                      cli->options.wait ? "takes new connections again" : "takes new connections again as soon as it passes its check");
}

/* --------------------------------------------------------------------------------------------------------- showing */

/* "443", "53/udp", "25,587" */
static const char *ports_of(const struct vipd_value *row, char buf[TEXT_SIZE])
{
    return text_format(buf, TEXT_SIZE, "%.240s%s", text_join(vipd_get(row, "ports"), ",", (char[TEXT_SIZE]){ 0 }), has_text(row, "protocol", "udp") ? "/udp" : "");
}

/* "2 of 3 up, 1 draining; nobody holds web", and how many connections there are */
static const char *cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    const struct vipd_value *backends = vipd_get(row, "backends"), *unheld = vipd_get(row, "unheld");
    uint32_t up = 0, draining = 0;
    uint64_t connections = 0;

    FOR_EACH (at, backends) {
        up += has_text(at, "state", "up");
        draining += has_text(at, "state", "draining");
        connections += get_uint(at, "connections");
    }
    if (streq(key, "connections")) {
        return text_format(buf, TEXT_SIZE, "%ju", connections);
    }
    if (!streq(key, "backends")) {
        return streq(key, "ports") ? ports_of(row, buf) : NULL;
    }
    *ret = unheld != NULL || up == 0 ? COLOUR_BAD : up == vipd_count(backends) ? COLOUR_GOOD : COLOUR_WARN;
    int n = snprintf(buf, TEXT_SIZE, "%u of %u up", up, vipd_count(backends));
    n += draining > 0 ? snprintf(buf + n, TEXT_SIZE - (size_t)n, ", %u draining", draining) : 0;
    if (unheld != NULL) {
        snprintf(buf + n, TEXT_SIZE - (size_t)n, "; nobody holds %.180s", JOIN(unheld));
    }
    return buf;
}

int run_service_list(struct cli *cli)
{
    return cli_rows(cli, "service.list", NULL, "there are no services: vipctl service add --help",
                    "NAME:name VIPS:vips PORTS:ports MODE:mode BACKENDS:backends >CONNECTIONS:connections", cell);
}

static const char *backend_cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    const struct vipd_value *elsewhere = vipd_get(row, "elsewhere");
    const char *why = get_text(row, "why");

    if (streq(key, "address")) {
        return text_backend(row, buf);
    }
    if (!streq(key, "why") || elsewhere == NULL) {
        return NULL;
    }
    return text_format(buf, TEXT_SIZE, "%.120s%selsewhere: %.100s", why, why[0] != '\0' ? "; " : "", JOIN(elsewhere));
}

static void show_check(struct cli *cli, const struct vipd_value *check)
{
    const char *kind = get_text(check, "kind"), *target = get_text(check, "target");
    uint64_t port = get_uint(check, "port");
    char at[32] = "";
    bool is_port = streq(kind, "port");

    if (port != 0) {
        TEXT_PRINT(at, is_port ? " %ju" : " at port %ju", port);
    }
    say(cli, "check: %s%s%s%s%s every %s, for at most %s; fails after %ju in a row, passes after %ju\n", is_port && port == 0 ? "the " : "", kind,
        target[0] != '\0' ? " " : "", target, at, DURATION(get_uint(check, "every_ms")), DURATION(get_uint(check, "timeout_ms")),
        get_uint(check, "fall"), get_uint(check, "rise"));
}

static void show_one(struct cli *cli, const struct vipd_value *row)
{
    const struct vipd_value *backends = vipd_get(row, "backends"), *leaving = vipd_get(row, "leaving");
    char buf[TEXT_SIZE];

    say(cli, "%s: port %s of ", get_text(row, "name"), ports_of(row, buf));
    say(cli, "%s, mode %s%s%s\n", JOIN(vipd_get(row, "vips")), get_text(row, "mode"), has_text(row, "sticky", "client") ? ", sticky: client" : "",
        has_text(row, "on_fail", "keep") ? ", on-fail: keep" : "");
    if (vipd_get(row, "allow") != NULL) {
        say(cli, "allowed clients: %s\n", JOIN(vipd_get(row, "allow")));
    }
    show_check(cli, vipd_get(row, "check"));
    if (get_bool(row, "all_failed")) {
        bool any_up = false;
        FOR_EACH (at, backends) {
            any_up = any_up || has_text(at, "state", "up");
        }
        say(cli, "%s\n", COLOURED(any_up ? "every backend of one address family fails its check, so all of them are used"
                                         : "every backend fails its check, so all are used", COLOUR_BAD));
    }
    if (vipd_get(row, "unheld") != NULL) {
        say(cli, "%s\n", COLOURED(PHRASE("nobody holds %s, so nobody serves it (vipctl explain vip)", JOIN(vipd_get(row, "unheld"))), COLOUR_BAD));
    }
    say(cli, "as %s has it:\n\n", get_text_or(row, "node", "this node"));
    table_show(cli, "BACKEND:address >WEIGHT:weight STATE:state SINCE:since_ms >CONNECTIONS:connections >NEW/S:new_per_second WHY:why", backends, backend_cell);
    FOR_EACH (at, leaving) {
        say(cli, "%s%s was taken out of the service; connections that go on: %ju\n", at == vipd_first(leaving) ? "\n" : "", BACKEND(at),
            get_uint(at, "connections"));
    }
}

int run_service_show(struct cli *cli)
{
    return cli_show(cli, "service.show", args_named(cli), show_one);
}

/* --------------------------------------------------------------------------------------------------------- explain */

static const char *used_cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    *ret = !streq(key, "used") ? COLOUR_NONE : get_bool(row, key) ? COLOUR_GOOD : COLOUR_WARN;
    return streq(key, "address") ? text_backend(row, buf) : NULL;
}

static void explain(struct cli *cli, const struct vipd_value *result)
{
    const char *backend = get_text(result, "backend"), *any = get_bool(result, "any") ? "any backend that is used, by weight" : "";

    say(cli, "a new connection of %s %s%s\n\n", get_text_or(result, "client", "any client"), backend[0] != '\0' || any[0] != '\0' ? "goes to " : "gets no answer: ",
        backend[0] != '\0' ? backend : any[0] != '\0' ? any : get_text_or(result, "why", "no backend is used"));
    table_show(cli, "BACKEND:address USED:used BECAUSE:because", vipd_get(result, "backends"), used_cell);
}

int run_explain_service(struct cli *cli)
{
    return cli_show(cli, "explain", args_texts("service", cli->args[1], "client", arguments_option(cli, "client"), NULL), explain);
}

/* ---------------------------------------------------------------------------------------------------- after a change */

/* What keeps backends from being used, as soon as they have been checked: one line for all that have the same reason. */
static void tell_failing(const struct vipd_value *service)
{
    const struct vipd_value *first = NULL, *backends = vipd_get(service, "backends");
    uint32_t more = 0;

    FOR_EACH (at, backends) {
        const char *state = get_text(at, "state");
        if (!streq(state, "draining") && get_text_or(at, "why", NULL) != NULL) {
            more += first != NULL;
            first = first != NULL ? first : at;
        }
    }
    if (first != NULL) {
        char buf[32] = "";
        if (more > 0) {
            TEXT_PRINT(buf, " and %u more", more);
        }
        fprintf(stderr, "vipctl: backend %s%s: %s\n", get_text(first, "address"), buf, get_text(first, "why"));
    }
}

#define FIRST_MS 5000u /* for the first run of a program, at most */

/* The service once it was checked, in *ret; NULL: nobody says so in time. */
static const struct vipd_value *first_check(struct cli *cli, const struct vipd_reply *changed, struct vipd_reply **ret)
{
    const struct vipd_options given = cli->options;
    const char *name = get_text(vipd_get(vipd_reply_result(changed), "service"), "name");
    uint64_t until_ms = now_ms() + FIRST_MS;
    bool settled = false;

    cli->options = (struct vipd_options){ .timeout_ms = FIRST_MS };
    while (!settled && now_ms() < until_ms) {
        vipd_reply_free(*ret);
        *ret = NULL;
        if (cli_ask(cli, "wait", wait_args(name, NULL, "service.check", vipd_reply_index(changed)), ret) < 0 || vipd_reply_code(*ret) != VIPD_DONE) {
            break;
        }
        settled = get_bool(vipd_reply_result(*ret), "settled");
    }
    cli->options = given;
    return settled ? vipd_get(vipd_reply_result(*ret), "service") : NULL;
}

void service_tell(struct cli *cli, const struct vipd_reply *changed)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;

    fflush(cli->out);
    if (cli->options.wait) {
        tell_failing(vipd_get(vipd_reply_result(changed), "service"));
    } else if (has_option(cli, "exec")) { /* a program that no node has */
        tell_failing(first_check(cli, changed, &reply));
    }
}
