/* Prints and restores the pins, drains and roles of a backup. See saved_state.h. */

#include "cli/commands/saved_state.h"

#include <stdlib.h>
#include <string.h>

#define LINE_MARK "#: "
#define PIN_MARK LINE_MARK "vip "

constexpr int LINE_VIPS_MAX = 50;
constexpr int LINE_WORDS_MAX = 64;
constexpr uint32_t WAIT_REQUEST_TIMEOUT_MS = 3000; /* The daemon replies within a second. */

/* ------------------------------------------------------------------ printing */

struct printer
{
    struct cli *cli;
    bool has_printed;
};

static void print_line(struct printer *printer, const char *line)
{
    if (is_json(printer->cli) && printer->cli->format != FORMAT_YAML) {
        print_text(printer->cli, nullptr, line);
        return;
    }
    if (!printer->has_printed) {
        say(printer->cli, "# Pins, drains and manually set roles: vipctl apply --state restores them.\n");
    }
    say(printer->cli, LINE_MARK "%s\n", line);
    printer->has_printed = true;
}

static void print_pins(struct printer *printer, const struct vipd_value *vips, const char *node)
{
    const struct vipd_value *vip = vipd_first(vips);

    while (vip != nullptr) {
        char bytes[FORMAT_TEMP_SIZE];
        struct buffer line = buffer_from_array(bytes, sizeof bytes);
        int n_vips = 0;

        buffer_append(&line, "vip move");
        for (; vip != nullptr && n_vips < LINE_VIPS_MAX; vip = vipd_next(vip)) {
            if (has_text(vip, "pinned", node)) {
                buffer_append(&line, FORMAT_TEMP(" %s", get_text(vip, "name")));
                n_vips++;
            }
        }
        if (n_vips > 0) {
            print_line(printer, FORMAT_TEMP("%s --to %s", bytes, node));
        }
    }
}

/* Returns 0 or an exit code. */
static int print_node(struct printer *printer, const struct vipd_value *vips, const char *name)
{
    AUTO_REPLY struct vipd_reply *reply = nullptr;

    /* The row in the list of nodes does not show the drain of a node that is down. */
    int err = cli_call(printer->cli, "node.show", args_texts("name", name, nullptr), &reply);
    if (err != 0) {
        return err;
    }
    const struct vipd_value *node = vipd_reply_result(reply);
    if (get_bool(node, "removing")) {
        return 0;
    }
    print_pins(printer, vips, name);
    const char *role = get_text_or(node, "role_wanted", nullptr);
    if (role != nullptr) {
        print_line(printer, FORMAT_TEMP("node set %s --role %s", name, role));
    }
    if (get_bool(node, "draining")) {
        print_line(printer, FORMAT_TEMP("drain %s", name));
    }
    return 0;
}

static void print_backend_drain(struct printer *printer, const char *service,
                                const struct vipd_value *backend)
{
    const char *node = get_text_or(backend, "node", nullptr);
    uint64_t port = get_uint(backend, "port");
    char name[TEXT_SIZE];

    /* A backend that follows a node has another address on new hosts. */
    if (node == nullptr) {
        text_backend(backend, name);
    } else if (port == 0) {
        TEXT_COPY(name, node);
    } else {
        TEXT_PRINT(name, "%s:%ju", node, port);
    }
    print_line(printer, FORMAT_TEMP("service drain %s %s", service, name));
}

int saved_state_print(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *vips = nullptr;
    AUTO_REPLY struct vipd_reply *nodes = nullptr;
    AUTO_REPLY struct vipd_reply *services = nullptr;
    struct printer printer = {.cli = cli};

    int err = cli_list(cli, "vip.list", nullptr, 0, &vips);
    if (err != 0) {
        return err;
    }
    err = cli_list(cli, "node.list", nullptr, 0, &nodes);
    if (err != 0) {
        return err;
    }
    err = cli_call(cli, "service.list", nullptr, &services);
    if (err != 0) {
        return err;
    }
    FOR_EACH(node, vipd_reply_result(nodes)) {
        err = print_node(&printer, vipd_reply_result(vips), get_text(node, "name"));
        if (err != 0) {
            return err;
        }
    }
    FOR_EACH(service, vipd_get(vipd_reply_result(services), "rows")) {
        FOR_EACH(backend, vipd_get(service, "backends")) {
            if (has_text(backend, "state", "draining")) {
                print_backend_drain(&printer, get_text(service, "name"), backend);
            }
        }
    }
    return 0;
}

/* ------------------------------------------------------------------ restoring */

/* Returns whether the cluster lacks the object, and then says so. A document has no managed objects, and its
 * user may have deleted others from it. `kind` is "vip" or "service". */
static bool skip_missing_object(struct cli *cli, const char *kind, const char *name)
{
    AUTO_REPLY struct vipd_reply *reply = nullptr;

    int err = cli_ask(cli, FORMAT_TEMP("%s.show", kind), args_texts("name", name, nullptr), &reply);
    if (err != 0 || vipd_reply_code(reply) == VIPD_DONE ||
        !streq(vipd_reply_cause(reply), error_cause_get_word(ERROR_NOT_FOUND))) {
        return false;
    }
    fprintf(stderr,
            "vipctl: %s %s does not exist, so its state is skipped; apply --state again once it does\n", kind,
            CLEAN(name));
    return true;
}

static struct vipd_args *build_pin_args(const char *const *vips, int n_vips, const char *node)
{
    struct vipd_args *args = args_texts("to", node, nullptr);

    args_put_texts(args, "vips", vips, n_vips);
    args_bool(args, "restore", true);
    return args;
}

/* Returns 0 or an exit code. */
static int restore_pin(struct cli *cli, const char *vip, const char *node)
{
    if (skip_missing_object(cli, "vip", vip)) {
        return 0;
    }
    return cli_change(cli, "vip.move", build_pin_args(&vip, 1, node), vip, FORMAT_TEMP("pinned to %s", node));
}

/* Executes the parsed line `vip move VIP... --to NODE`. Returns 0, or the exit code of the first failure. */
static int restore_pins(struct cli *cli)
{
    const char *node = arguments_option(cli, "to");
    AUTO_REPLY struct vipd_reply *reply = nullptr;
    int first_err = 0;

    int err = cli_ask(cli, "vip.move", build_pin_args(cli->args, cli->n_args, node), &reply);
    if (err != 0) {
        return cli_failed(cli, err, nullptr);
    }
    if (vipd_reply_code(reply) == VIPD_DONE) {
        FOR_FIRST(vip, cli->args, cli->n_args) {
            say(cli, "%s: pinned to %s\n", *vip, node);
        }
        return 0;
    }
    if (vipd_reply_code(reply) == VIPD_TIMEOUT || vipd_reply_code(reply) == VIPD_NO_QUORUM) {
        return complain_of(cli, reply);
    }
    /* One VIP is enough to have the whole request refused, even by being in a group. */
    FOR_FIRST(vip, cli->args, cli->n_args) {
        err = restore_pin(cli, *vip, node);
        if (first_err == 0) {
            first_err = err;
        }
    }
    return first_err;
}

/* Executes the command of a parsed line, whose text is `line`. Returns 0 or an exit code. */
static int run_saved_command(struct cli *cli, const char *line)
{
    int (*run)(struct cli *) = cli->command == nullptr || cli->help ? nullptr : cli->command->run;

    /* The cluster has had this state. Whether it would be safe to enter now depends on the moment: the checks
     * of a new cluster have no results yet. */
    cli->options.force = true;
    cli->options.wait = false;
    if (run == run_vip_move && has_option(cli, "to")) {
        return restore_pins(cli);
    }
    if (run == run_service_drain) {
        bool is_missing = !has_option(cli, "all") && skip_missing_object(cli, "service", cli->args[0]);
        return is_missing ? 0 : run(cli);
    }
    if (run == run_drain || run == run_node_set) {
        return run(cli);
    }
    cli->command = nullptr;
    return complain(cli, ERROR_INVALID_ARGUMENT, "vipctl export --state writes such lines",
                    "\"%s\" is not a pin, drain or role", line);
}

/* Parses and executes a line, which it splits in place. Returns 0 or an exit code. */
static int restore_line(struct cli *cli, char *line, FILE *out)
{
    struct cli own = {.out = out, .socket = cli->socket, .client = cli->client, .options = cli->options};
    char *argv[LINE_WORDS_MAX] = {(char *)"vipctl"};
    int argc = 1;
    char *rest = nullptr;
    char text[TEXT_SIZE];

    text_clean(line, text, sizeof text);
    for (char *word = strtok_r(line, " \r", &rest); word != nullptr; word = strtok_r(nullptr, " \r", &rest)) {
        if (argc == LINE_WORDS_MAX) {
            return complain(&own, ERROR_INVALID_ARGUMENT, "split the line", "\"%.60s...\" has too many words",
                            text);
        }
        argv[argc] = word;
        argc++;
    }
    int err = arguments_read(&own, argc, argv);
    if (err == 0) {
        err = run_saved_command(&own, text);
    }
    cli->client = own.client;
    free((void *)own.args);
    return err;
}

/* Restores either the lines with pins, or all others. Returns 0, or the exit code of the first failure. */
static int restore_lines(struct cli *cli, const char *document, bool wants_pins, FILE *out)
{
    char *copy = strdup(document);
    char *rest = nullptr;
    int first_err = 0;

    if (copy == nullptr) {
        return complain(cli, ERROR_OUT_OF_MEMORY, nullptr, "out of memory");
    }
    for (char *line = strtok_r(copy, "\n", &rest); line != nullptr; line = strtok_r(nullptr, "\n", &rest)) {
        bool is_state = strncmp(line, LINE_MARK, strlen(LINE_MARK)) == 0;
        bool is_pin = strncmp(line, PIN_MARK, strlen(PIN_MARK)) == 0;

        if (!is_state || is_pin != wants_pins) {
            continue;
        }
        int err = restore_line(cli, line + strlen(LINE_MARK), out);
        if (first_err == 0) {
            first_err = err;
        }
    }
    free(copy);
    return first_err;
}

int saved_state_restore(struct cli *cli, const char *document)
{
    /* The JSON output is the reply about the document alone. */
    FILE *discard = is_json(cli) ? fopen("/dev/null", "we") : nullptr;
    FILE *out = discard != nullptr ? discard : cli->out;

    /* The pins come last, because a drain ends those of its node. */
    int err = restore_lines(cli, document, false, out);
    int pins_err = restore_lines(cli, document, true, out);
    if (discard != nullptr) {
        fclose(discard);
    }
    return err != 0 ? err : pins_err;
}

int saved_state_wait(struct cli *cli)
{
    struct cli own = {.out = cli->out,
                      .socket = cli->socket,
                      .client = cli->client,
                      .options.timeout_ms = WAIT_REQUEST_TIMEOUT_MS};
    uint64_t deadline_ms =
        now_ms() + (cli->options.timeout_ms != 0 ? cli->options.timeout_ms : VIPD_WAIT_TIMEOUT_MS);
    char why[TEXT_SIZE] = "no answer in time";

    while (now_ms() < deadline_ms) {
        AUTO_REPLY struct vipd_reply *reply = nullptr;

        int err = cli_ask(&own, "wait", nullptr, &reply);
        if (err != 0) {
            return cli_failed(&own, err, nullptr);
        }
        if (get_bool(vipd_reply_result(reply), "settled")) {
            return 0;
        }
        /* A restored drain may replace the leader, so a request can fail. */
        TEXT_COPY(why, get_text_or(vipd_reply_result(reply), "why", "the cluster has no leader"));
    }
    return complain(&own, ERROR_TIMEOUT, "vipctl status shows the VIPs",
                    "the state is restored, but not in effect yet: %s", why);
}
