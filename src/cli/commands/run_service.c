/* Implements the commands `vipctl service ...` and `vipctl explain service`.
 *
 * Option values are passed to the daemon as strings, and the daemon parses them like the values of a cluster
 * document. */

#include <stdio.h>
#include <string.h>

#include "cli/cli.h"

#define DRAIN_TIMEOUT_MS 30000u /* default timeout of `service drain --wait` */

static const char DRAIN_HINT[] = "the backend stays drained; to wait longer, use --timeout 10m";
static const char STICKY_DRAIN_HINT[] =
    "the backend stays drained; to wait longer, use --timeout 10m; but the service is sticky, so a client "
    "stays while a connection from before the drain is open";
/* timeout of one "wait" request; the daemon replies within a second */
#define WAIT_REQUEST_TIMEOUT_MS 3000u

/* The options --add and --remove edit the existing list of backends, whereas --to replaces it. */
static const char *const BACKEND_EDIT_KEYS[][2] = {{"add", "add"}, {"remove", "remove"}};

static int send_service_definition(struct cli *cli, const char *op, const char *success_message)
{
    struct vipd_args *args = args_named(cli);
    struct vipd_value *attributes = vipd_new_map(args);

    attribute_options_put(cli, args, attributes, vipd_service_attribute);
    args_put_lists(cli, args, vipd_args_root(args), BACKEND_EDIT_KEYS, countof(BACKEND_EDIT_KEYS));
    return cli_define(cli, op, "service", args, "set", attributes, success_message,
                      service_warn_after_change);
}

int run_service_add(struct cli *cli)
{
    return send_service_definition(cli, "service.add", "added");
}

int run_service_set(struct cli *cli)
{
    return send_service_definition(cli, "service.set", "changed");
}

int run_service_del(struct cli *cli)
{
    return cli_delete(cli, "service.del", "service", "service.show");
}

/* What `service drain` or `service undrain` is to do. */
struct drain
{
    const char *service; /* "*" for all services */
    const char *backend;
    bool has_deadline;
    uint64_t deadline_ms;
};

/* Returns 0 or an exit code. */
static int read_drain(struct cli *cli, struct drain *ret)
{
    const char *deadline = arguments_option(cli, "deadline");
    bool is_for_host = has_option(cli, "all");

    *ret = (struct drain){.service = is_for_host ? "*" : cli->args[0],
                          .backend = cli->args[cli->n_args - 1],
                          .has_deadline = deadline != NULL};
    if (cli->n_args != (is_for_host ? 1 : 2)) {
        return complain(cli, ERROR_INVALID_ARGUMENT, NULL, "vipctl %s needs SERVICE BACKEND, or --all HOST",
                        cli->command->words);
    }
    if (deadline != NULL && !arguments_duration(deadline, UINT32_MAX, &ret->deadline_ms)) {
        return complain(cli, ERROR_INVALID_ARGUMENT, NULL,
                        "--deadline needs a duration like 30s or 10m, not \"%s\"", deadline);
    }
    return 0;
}

static struct vipd_args *build_drain_args(const struct drain *drain)
{
    struct vipd_args *args = args_texts("name", drain->service, "backend", drain->backend, NULL);

    if (drain->has_deadline) {
        args_int(args, "deadline_ms", drain->deadline_ms);
    }
    return args;
}

/* Builds the arguments of a "wait" request for the change that was committed at log index `index`. */
struct vipd_args *service_build_wait_args(const char *service, const char *backend, const char *until,
                                          uint64_t index)
{
    struct vipd_args *args = args_texts("service", service, "backend", backend, "until", until, NULL);

    args_int(args, "index", index);
    return args;
}

/*
 * Polls until a drained backend has no connections, and prints the number of connections whenever it
 * changes. Returns 0 or an exit code.
 */
static int poll_until_backend_is_idle(struct cli *cli, const struct drain *drain, uint64_t index,
                                      uint64_t deadline_ms, bool is_sticky)
{
    const char *backend = drain->backend;
    char last_status[TEXT_SIZE] = "";

    while (now_ms() < deadline_ms) {
        AUTO_REPLY struct vipd_reply *reply = NULL;
        int err = cli_call(cli, "wait",
                           service_build_wait_args(drain->service, backend, "service.drain", index), &reply);
        if (err != 0) {
            return err;
        }
        if (get_bool(result_of(reply), "settled")) {
            return 0;
        }
        const char *status = get_text(result_of(reply), "why");
        if (!streq(last_status, status) && !is_json(cli)) {
            say(cli, "%s: %s\n", backend, status);
            fflush(cli->out);
        }
        TEXT_COPY(last_status, status);
    }
    return complain(cli, ERROR_TIMEOUT, is_sticky ? STICKY_DRAIN_HINT : DRAIN_HINT, "%s: %s", backend,
                    last_status[0] != '\0' ? last_status : "no answer in time");
}

static int wait_for_backend_drain(struct cli *cli, const struct drain *drain, uint64_t index, bool is_sticky)
{
    const struct vipd_options user_options = cli->options;
    uint64_t deadline_ms = now_ms() + (user_options.timeout_ms > 0 ? user_options.timeout_ms
                                                                   : drain->deadline_ms + DRAIN_TIMEOUT_MS);

    cli->options = (struct vipd_options){.timeout_ms = WAIT_REQUEST_TIMEOUT_MS};
    int err = poll_until_backend_is_idle(cli, drain, index, deadline_ms, is_sticky);
    cli->options = user_options;
    return err;
}

/* Returns whether all of the service's backends of one address family are draining. */
static bool has_drained_family(const struct vipd_value *service)
{
    bool has_draining[2] = {false};
    bool has_active[2] = {false};

    FOR_EACH(backend, vipd_get(service, "backends")) {
        bool is_ipv6 = strchr(get_text(backend, "address"), ':') != NULL;
        bool is_draining = has_text(backend, "state", "draining");

        has_draining[is_ipv6] |= is_draining;
        has_active[is_ipv6] |= !is_draining;
    }
    return (has_draining[0] && !has_active[0]) || (has_draining[1] && !has_active[1]);
}

static const char *describe_drain_result(const struct vipd_value *service, bool has_waited)
{
    if (has_drained_family(service)) {
        return "drained: new connections get no reply, because no other backend is in use";
    }
    if (has_waited) {
        return "drained, no connections remain";
    }
    if (has_text(service, "sticky", "client")) {
        return "drained: new clients go to other backends, and sticky clients follow when their present "
               "connections have ended";
    }
    return "drained: new connections go to other backends";
}

int run_service_drain(struct cli *cli)
{
    const struct vipd_options user_options = cli->options;
    AUTO_REPLY struct vipd_reply *reply = NULL;
    struct drain drain;

    int err = read_drain(cli, &drain);
    if (err != 0) {
        return err;
    }
    /* The client library would wait silently; wait_for_backend_drain() prints the progress instead. */
    cli->options.wait = false;
    err = cli_call(cli, "service.drain", build_drain_args(&drain), &reply);
    cli->options = user_options;
    if (err != 0) {
        return err;
    }
    const struct vipd_value *service = vipd_get(vipd_reply_result(reply), "service");
    if (user_options.wait && !user_options.dry_run) {
        err = wait_for_backend_drain(cli, &drain, vipd_reply_index(reply),
                                     has_text(service, "sticky", "client"));
        if (err != 0) {
            return err;
        }
    }
    if (is_json(cli)) {
        print_answer_after_wait(cli, reply, user_options.wait && !user_options.dry_run);
    } else {
        cli_changed(cli, reply, drain.backend, describe_drain_result(service, user_options.wait));
    }
    return 0;
}

int run_service_undrain(struct cli *cli)
{
    struct drain drain;

    int err = read_drain(cli, &drain);
    if (err != 0) {
        return err;
    }
    return cli_change(cli, "service.undrain", build_drain_args(&drain), drain.backend,
                      cli->options.wait ? "takes new connections again"
                                        : "takes new connections again as soon as it passes its check");
}

/* Formats the ports of a service, for example as "443", "53/udp" or "25,587". */
static const char *format_service_ports(const struct vipd_value *service, char buf[TEXT_SIZE])
{
    char ports[TEXT_SIZE];
    char ranges[TEXT_SIZE];

    text_join(vipd_get(service, "ports"), ",", ports);
    text_join(vipd_get(service, "port_ranges"), ",", ranges);
    return text_format(buf, TEXT_SIZE, "%s%s%s%s", ports, ports[0] != '\0' && ranges[0] != '\0' ? "," : "",
                       ranges, has_text(service, "protocol", "udp") ? "/udp" : "");
}

static uint32_t count_backends_in_state(const struct vipd_value *backends, const char *state)
{
    uint32_t count = 0;

    FOR_EACH(backend, backends) {
        if (has_text(backend, "state", state)) {
            count++;
        }
    }
    return count;
}

/* Summarises the backends of a service, for example as "2 of 3 up, 1 draining; nobody holds web". */
static const char *format_backend_summary(const struct vipd_value *service, char buf[TEXT_SIZE],
                                          enum colour *ret)
{
    const struct vipd_value *backends = vipd_get(service, "backends");
    const struct vipd_value *unheld_vips = vipd_get(service, "unheld");
    uint32_t n_up = count_backends_in_state(backends, "up");
    uint32_t n_standby = count_backends_in_state(backends, "standby");
    uint32_t n_draining = count_backends_in_state(backends, "draining");
    struct buffer text = buffer_from_array(buf, TEXT_SIZE);

    if (unheld_vips != NULL || n_up == 0 || get_uint(service, "role_holders") > 1) {
        *ret = COLOUR_BAD;
    } else {
        *ret = n_up + n_standby == vipd_count(backends) ? COLOUR_GOOD : COLOUR_WARN;
    }
    buffer_print(&text, "%u of %u up", n_up, vipd_count(backends));
    if (n_standby > 0) {
        buffer_print(&text, ", %u standby", n_standby);
    }
    if (n_draining > 0) {
        buffer_print(&text, ", %u draining", n_draining);
    }
    if (unheld_vips != NULL) {
        buffer_print(&text, "; no node holds %.180s", JOIN(unheld_vips));
    }
    return buf;
}

static const char *format_service_cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE],
                                       enum colour *ret)
{
    if (streq(key, "connections")) {
        uint64_t n_connections = 0;
        FOR_EACH(backend, vipd_get(row, "backends")) {
            n_connections += get_uint(backend, "connections");
        }
        return text_format(buf, TEXT_SIZE, "%ju", n_connections);
    }
    if (streq(key, "ports")) {
        return format_service_ports(row, buf);
    }
    if (streq(key, "backends")) {
        return format_backend_summary(row, buf, ret);
    }
    return NULL;
}

int run_service_list(struct cli *cli)
{
    return cli_rows(cli, "service.list", NULL, "no services; to add one, see vipctl service add --help",
                    "NAME:name VIPS:vips PORTS:ports MODE:mode BACKENDS:backends >CONNECTIONS:connections",
                    format_service_cell);
}

static const char *format_backend_cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE],
                                       enum colour *ret)
{
    const struct vipd_value *elsewhere = vipd_get(row, "elsewhere");
    const char *why = get_text(row, "why");

    if (streq(key, "address")) {
        return text_backend(row, buf);
    }
    if (streq(key, "weight") && get_bool(row, "backup")) {
        return text_format(buf, TEXT_SIZE, "backup %ju", get_uint(row, key));
    }
    if (streq(key, "why") && elsewhere != NULL) {
        return text_format(buf, TEXT_SIZE, "%.120s%selsewhere: %.100s", why, why[0] != '\0' ? "; " : "",
                           JOIN(elsewhere));
    }
    return NULL;
}

static const char *describe_default_check(const struct vipd_value *backends)
{
    uint32_t n_pinged = 0;

    FOR_EACH(backend, backends) {
        if (get_bool(backend, "ping_only")) {
            n_pinged++;
        }
    }
    if (n_pinged == 0) {
        return "the port";
    }
    if (n_pinged < vipd_count(backends)) {
        return "the backend's own port, or else only a ping,";
    }
    return "only a ping (to test a port, set --check-port)";
}

static void print_backend_health_check(struct cli *cli, const struct vipd_value *check,
                                       const struct vipd_value *backends)
{
    const char *kind = get_text(check, "kind");
    const char *target = get_text(check, "target");
    uint64_t port = get_uint(check, "port");
    bool is_port_check = streq(kind, "port");

    if (is_port_check && port == 0) {
        kind = describe_default_check(backends);
    }
    say(cli, "check: %s", kind);
    if (target[0] != '\0') {
        say(cli, " %s", target);
    }
    if (vipd_get(check, "host") != NULL) {
        say(cli, " of %s", get_text(check, "host"));
    }
    if (vipd_get(check, "expect") != NULL) {
        say(cli, " containing '%s'", get_text(check, "expect"));
    }
    if (get_bool(check, "insecure")) {
        say(cli, " (not verified)");
    } else if (vipd_get(check, "ca") != NULL) {
        say(cli, " (verified with %s)", get_text(check, "ca"));
    }
    if (port != 0) {
        say(cli, "%s %ju", is_port_check ? "" : " at port", port);
    }
    uint64_t fall = get_uint(check, "fall");
    uint64_t rise = get_uint(check, "rise");
    say(cli, " every %s, timeout %s; down after %ju %s, up after %ju %s\n",
        DURATION(get_uint(check, "every_ms")), DURATION(get_uint(check, "timeout_ms")), fall,
        fall == 1 ? "failure" : "failures in a row", rise, rise == 1 ? "pass" : "passes");
}

static void print_service_details(struct cli *cli, const struct vipd_value *row)
{
    const struct vipd_value *backends = vipd_get(row, "backends");
    const struct vipd_value *removed_backends = vipd_get(row, "leaving");
    bool refuses = has_text(row, "on_all_failed", "refuse");
    char buf[TEXT_SIZE];

    say(cli, "%s: port %s of ", get_text(row, "name"), format_service_ports(row, buf));
    say(cli, "%s, mode %s%s%s%s\n", JOIN(vipd_get(row, "vips")), get_text(row, "mode"),
        has_text(row, "sticky", "client") ? ", sticky: client" : "",
        has_text(row, "on_fail", "keep") ? ", on-fail: keep" : "", refuses ? ", all-failed: refuse" : "");
    if (vipd_get(row, "managed_by") != NULL) {
        say(cli, "managed by: %s\n", get_text(row, "managed_by"));
    }
    if (vipd_get(row, "allow") != NULL) {
        say(cli, "allowed clients: %s\n", JOIN(vipd_get(row, "allow")));
    }
    print_backend_health_check(cli, vipd_get(row, "check"), backends);
    if (get_uint(row, "role_holders") > 1) {
        say(cli, "%s\n", COLOURED("several backends have the role that only one should have", COLOUR_BAD));
    } else if (vipd_get(row, "role_holders") != NULL) {
        say(cli, "role check: exactly one backend should pass\n");
    }
    if (get_bool(row, "primary_unknown")) {
        say(cli, "%s\n", COLOURED("the primary gives no answer, and keeps its clients", COLOUR_BAD));
    } else if (get_bool(row, "all_failed")) {
        const char *warning =
            FORMAT_TEMP("every backend%s fails its check, so %s",
                        count_backends_in_state(backends, "up") > 0 ? " of one address family" : "",
                        refuses ? "clients are refused" : "all are used");
        say(cli, "%s\n", COLOURED(warning, COLOUR_BAD));
    }
    if (vipd_get(row, "unheld") != NULL) {
        const char *warning =
            FORMAT_TEMP("no node holds %s, so the service is down there (see vipctl explain vip)",
                        JOIN(vipd_get(row, "unheld")));
        say(cli, "%s\n", COLOURED(warning, COLOUR_BAD));
    }
    say(cli, "As seen from %s:\n\n", get_text_or(row, "node", "this node"));
    table_show(
        cli,
        "BACKEND:address ?NODE:node >WEIGHT:weight STATE:state SINCE:since_ms >CONNECTIONS:connections "
        ">NEW/S:new_per_second WHY:why",
        backends, format_backend_cell);
    if (vipd_first(removed_backends) != NULL) {
        say(cli, "\n");
    }
    FOR_EACH(backend, removed_backends) {
        say(cli, "%s was removed from the service; connections still open: %ju\n", BACKEND(backend),
            get_uint(backend, "connections"));
    }
}

int run_service_show(struct cli *cli)
{
    return cli_show(cli, "service.show", args_named(cli), print_service_details);
}

static const char *format_cell_of_explain_table(const struct vipd_value *row, const char *key,
                                                char buf[TEXT_SIZE], enum colour *ret)
{
    if (streq(key, "address")) {
        return text_backend(row, buf);
    }
    if (streq(key, "used")) {
        *ret = get_bool(row, key) ? COLOUR_GOOD : COLOUR_WARN;
    }
    return NULL;
}

/* Prints which backend a new connection would go to, and why each backend is used or not. */
static void print_service_explanation(struct cli *cli, const struct vipd_value *result)
{
    const char *backend = get_text(result, "backend");

    say(cli, "a new connection from %s ", get_text_or(result, "client", "any client"));
    if (backend[0] != '\0') {
        say(cli, "goes to %s\n\n", backend);
    } else if (get_bool(result, "any")) {
        say(cli, "goes to one of the backends in use, chosen by weight\n\n");
    } else {
        say(cli, "is not forwarded: %s\n\n", get_text_or(result, "why", "no backend is used"));
    }
    table_show(cli, "BACKEND:address USED:used BECAUSE:because", vipd_get(result, "backends"),
               format_cell_of_explain_table);
}

int run_explain_service(struct cli *cli)
{
    return cli_show(cli, "explain",
                    args_texts("service", cli->args[1], "client", arguments_option(cli, "client"), NULL),
                    print_service_explanation);
}
