/* `vipctl status` combines the leader's view of the cluster with what the local daemon reports about itself.
 *
 * The text output is meant to fit on one screen. It shows the problems first, and then which VIP is on which
 * node. */

#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/problem_cause.h"
#include "cli/cli.h"
#include "cli/output/phrases.h"

#define VIPS_REQUESTED_MAX 1000 /* In a cluster with more VIPs, only the moving VIPs are requested. */
#define VIP_ROWS_MIN 5          /* VIP rows that are printed however small the screen is */
#define EVENTS_REQUESTED 50     /* number of recent events that are searched for the last moves */
/* In a cluster with more nodes than this, only the leader and the nodes that are not up are listed. */
#define NODES_SHOWN_MAX 8
#define MOVES_SHOWN_MAX 5
#define LOSSES_SHOWN_MAX 5
#define SLOW_DISKS_SHOWN_MAX 3
#define PAUSES_SHOWN_MAX 3
#define KEEPERS_SHOWN_MAX 3
#define DEFAULT_SCREEN_ROWS 24 /* screen height that is assumed if standard output is not a terminal */
#define FIXED_ROWS 10          /* screen rows reserved for the summary, table headings and blank lines */
#define ADVICE_ROWS 2          /* screen rows of the next step below the headline */
#define NODE_SUMMARY_ROWS 3    /* screen rows reserved for the node summary of a large cluster */
#define LINE_COLUMNS 80
#define MESSAGE_SIZE 1024

static unsigned count_shown_problems(const struct cli *cli, const struct vipd_value *status)
{
    unsigned n_problems = vipd_count(vipd_get(status, "problems"));

    FOR_EACH(problem, vipd_get(status, "problems")) {
        if (cli->format != FORMAT_WIDE && get_bool(problem, "duplicate")) {
            n_problems--;
        }
    }
    return n_problems;
}

/* Returns the width of the terminal. Output that goes elsewhere has no limit. */
static size_t get_screen_width(void)
{
    struct winsize size = {0};

    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0) {
        return SIZE_MAX;
    }
    return MAX(size.ws_col, LINE_COLUMNS);
}

/* Appends the words of `text` to a line that has `column` characters, and ends the line. */
static void print_rest_of_line(struct cli *cli, size_t column, const char *text)
{
    size_t width = get_screen_width();

    while (*text != '\0') {
        size_t length = strcspn(text, " ");
        const char *word = FORMAT_TEMP("%.*s", (int)length, text);

        if (column + 1 + text_width(word) > width) {
            say(cli, "\n ");
            column = 1;
        }
        say(cli, " %s", word);
        column += 1 + text_width(word);
        text += length + strspn(text + length, " ");
    }
    say(cli, "\n");
}

/* The command is not wrapped, so that the user can copy it. */
static void print_next_step(struct cli *cli, const char *advice, const char *command)
{
    size_t width = get_screen_width();

    if (command != NULL && text_width(advice) + 1 + text_width(command) <= width) {
        say(cli, "%s %s\n\n", CLEAN(advice), CLEAN(command));
        return;
    }
    text_wrap(cli->out, CLEAN(advice), (unsigned)MIN(width, MESSAGE_SIZE), 0);
    if (command != NULL) {
        say(cli, "  %s\n", CLEAN(command));
    }
    say(cli, "\n");
}

/* Prints what is down, and on a second line what to type. */
static void print_headline(struct cli *cli, const struct vipd_value *status, const struct vipd_value *daemon)
{
    const struct vipd_value *summary = vipd_get(status, "summary");
    const char *cluster = get_text(status, "cluster");
    unsigned n_problems = count_shown_problems(cli, status);
    enum colour colour = COLOUR_BAD;
    char verdict[32];
    char bytes[TEXT_SIZE];
    struct buffer details = buffer_from_array(bytes, sizeof bytes);

    if (!get_bool(daemon, "quorum")) {
        TEXT_COPY(verdict, "no quorum");
        colour = get_bool(status, "served_without_quorum") ? COLOUR_WARN : COLOUR_BAD;
    } else if (n_problems > 0) {
        TEXT_PRINT(verdict, "%u problem%s", n_problems, plural(n_problems));
    } else {
        TEXT_COPY(verdict, "healthy");
        colour = COLOUR_GOOD;
    }
    if (get_bool(daemon, "quorum") && get_text_or(status, "leader", NULL) != NULL) {
        buffer_print(&details, ", leader %s", get_text(status, "leader"));
    }
    if (cli->format == FORMAT_WIDE) {
        buffer_print(&details, ", log index %ju", get_uint(status, "index"));
    }
    if (summary != NULL) {
        buffer_append(&details, ";");
    }
    say(cli, "Cluster %s: %s%s", cluster, COLOURED(verdict, colour), bytes);
    print_rest_of_line(cli, strlen("Cluster : ") + text_width(cluster) + strlen(verdict) + text_width(bytes),
                       CLEAN(get_text(summary, "text")));
    if (get_text_or(summary, "advice", NULL) != NULL) {
        print_next_step(cli, get_text(summary, "advice"), get_text_or(summary, "command", NULL));
    }
}

static void print_local_node(struct cli *cli, const struct vipd_value *daemon)
{
    const char *fence = get_text(daemon, "fence");

    say(cli, "This node: %s, vipd %s, started %s", get_text(daemon, "node"), get_text(daemon, "version"),
        AGO(get_int(daemon, "started_ms")));
    if (cli->format == FORMAT_WIDE || !streq(fence, "kernel")) {
        say(cli, ", packet fence: %s", fence);
    }
    say(cli, "\n");
}

/* Prints the heartbeat interval and the time of a failover. Only wide output has the reason for them. */
static void print_timing(struct cli *cli, const struct vipd_value *status)
{
    const struct vipd_value *timing = vipd_get(status, "timing");
    uintmax_t failover_ms = get_uint(status, "failover_ms");
    bool has_both_kinds = get_bool(status, "has_stateless") && !get_bool(status, "all_stateless");
    const char *why = get_text_or(timing, "why", NULL);

    if (get_uint(timing, "interval_ms") == 0) {
        return;
    }
    say(cli, "Timing: %s, heartbeat every %ju ms",
        get_text_or(timing, "mode", get_text_or(timing, "profile", "custom")),
        MAX(get_uint(timing, "interval_ms"), get_uint(timing, "relaxed_interval_ms")));
    if (failover_ms != 0) {
        say(cli, ", %sfailover in about %ju ms", has_both_kinds ? "slowest " : "", failover_ms);
    }
    say(cli, "\n");
    if (why != NULL && cli->format == FORMAT_WIDE) {
        say(cli, "  ");
        text_wrap(cli->out, CLEAN(why), LINE_COLUMNS, 2);
    }
}

static void print_cluster_summary(struct cli *cli, const struct vipd_value *status,
                                  const struct vipd_value *daemon)
{
    static const char *const UNUSUAL_STATES[] = {"moving", "unheld", "disabled", "unknown"};
    const struct vipd_value *vips = vipd_get(status, "vips");

    print_headline(cli, status, daemon);
    print_local_node(cli, daemon);
    print_timing(cli, status);
    say(cli, "VIPs%s: %ju of %ju held", get_bool(daemon, "quorum") ? "" : ", as far as this node knows",
        get_uint(vips, "held"), get_uint(vips, "total"));
    FOR_ALL(state, UNUSUAL_STATES) {
        if (get_uint(vips, *state) > 0) {
            say(cli, ", %ju %s", get_uint(vips, *state), *state);
        }
    }
    if (get_uint(status, "outages") > 0) {
        say(cli, "; %s", COLOURED(FORMAT_TEMP("%ju not served", get_uint(status, "outages")), COLOUR_BAD));
    }
    say(cli, "\n");
}

/* Prints one line about the rolling maintenance, if one is in progress. */
static void print_maintenance_summary(struct cli *cli, const struct vipd_value *maintenance)
{
    const char *state = get_text_or(maintenance, "state", NULL);
    const char *node = get_text_or(maintenance, "node", NULL);
    const char *step = get_text(maintenance, "step");

    if (state == NULL) {
        return;
    }
    say(cli, "\nMaintenance %s, %ju of %ju nodes done",
        COLOURED(state, streq(state, "stopped") ? COLOUR_BAD : COLOUR_WARN), get_uint(maintenance, "done"),
        get_uint(maintenance, "n"));
    if (node != NULL) {
        say(cli, ": %s %s", node, streq(step, "running") ? "is running the maintenance command" : step);
    }
    say(cli, " (%s, %s)\n", get_text(maintenance, "who"), AGO(get_int(maintenance, "begun_ms")));
}

/* Prints what the failure of one node would cost, for example "! if b fails, no node can hold web, db". */
static void print_effect_of_node_failure(struct cli *cli, const struct vipd_value *status,
                                         const struct vipd_value *loss)
{
    const struct vipd_value *listed_vips = vipd_get(loss, "vips");
    const char *node = get_text(loss, "node");
    uint64_t n_unheld = get_uint(loss, "unheld");
    bool is_list_truncated = n_unheld > vipd_count(listed_vips);

    say(cli, "%s if %s fails, ", COLOURED("!", COLOUR_WARN), node);
    if (!vipd_bool(vipd_get(loss, "quorum"), true) && !get_bool(status, "all_stateless")) {
        say(cli, "the cluster loses its quorum and all %sVIPs go down\n",
            get_bool(status, "has_stateless") ? "exclusive " : "");
        return;
    }
    if (n_unheld == 0 && vipd_get(loss, "service") == NULL) {
        const struct vipd_value *unready = vipd_get(loss, "unready");

        say(cli, "%s takes VIP %s over, and port %ju/%s gets no answer\n", get_text(unready, "node"),
            get_text(unready, "vip"), get_uint(unready, "port"), get_text(unready, "protocol"));
        return;
    }
    if (n_unheld == 0) {
        const char *service = get_text(loss, "service");
        const char *standby = get_text_or(loss, "standby", NULL);

        if (standby != NULL) {
            say(cli, "%s may take over, and all backends of service %s fail their check there\n", standby,
                service);
            return;
        }
        say(cli, "service %s has no working backend\n", service);
        return;
    }
    const char *holder = get_bool(loss, "last_resort") ? "only an unhealthy node" : "no node";
    say(cli, "%s can hold %s%s\n", holder, JOIN(listed_vips), is_list_truncated ? ", ..." : "");
    if (is_list_truncated) {
        say(cli, "  (%ju VIPs: vipctl plan --fail %s)\n", n_unheld, node);
    }
}

/* Returns whether `problems` has a problem of a node that comes with a description of its effect. That
 * description already says which further node failures the cluster would not survive. */
static bool problems_mention_lost_redundancy(const struct vipd_value *problems)
{
    FOR_EACH(problem, problems) {
        bool is_about_node = has_text(problem, "check", "node") || has_text(problem, "check", "links") ||
                             has_text(problem, "check", "drain");
        if (is_about_node && vipd_get(problem, "effect") != NULL) {
            return true;
        }
    }
    return false;
}

static bool has_service_without_backend(const struct vipd_value *status)
{
    FOR_EACH(problem, vipd_get(status, "problems")) {
        if (has_text(problem, "cause", problem_cause_to_string(PROBLEM_BACKENDS_FAILING)) ||
            has_text(problem, "cause", problem_cause_to_string(PROBLEM_BACKENDS_DRAINED))) {
            return true;
        }
    }
    return false;
}

/* Returns the words that limit the verdict "OK". What is down already does not count in the redundancy. */
static const char *describe_scope_of_redundancy(const struct vipd_value *status)
{
    bool has_unheld_vip = get_uint(vipd_get(status, "vips"), "unheld") > 0;

    if (has_service_without_backend(status)) {
        return has_unheld_vip ? " for the VIPs and services that work" : " for the services that work";
    }
    return has_unheld_vip ? " for the VIPs that are held" : "";
}

/* Prints whether the cluster would survive the failure of any one node, and which failures it would not
 * survive. */
static void print_node_failure_tolerance(struct cli *cli, const struct vipd_value *status)
{
    const struct vipd_value *survives = vipd_get(status, "survives");
    const struct vipd_value *losses = vipd_get(status, "losses");
    uint32_t n_shown = 0;

    if (vipd_type(survives) != VIPD_BOOL) {
        say(cli, "Redundancy: unknown\n");
        return;
    }
    if (vipd_bool(survives, false)) {
        bool needs_gateway = vipd_get(vipd_get(status, "pair"), "gateway") != NULL;
        char verdict[192];

        TEXT_PRINT(verdict, "OK%s (any one node can fail%s%s)", describe_scope_of_redundancy(status),
                   needs_gateway ? ", if the gateway stays up" : "",
                   get_bool(status, "needs_promotion") ? "; a lost primary needs a promotion" : "");
        say(cli, "Redundancy: %s\n", COLOURED(verdict, COLOUR_GOOD));
    } else {
        say(cli, "Redundancy: %s\n", COLOURED("at risk (a node failure can take VIPs down)", COLOUR_BAD));
    }
    if (problems_mention_lost_redundancy(vipd_get(status, "problems"))) {
        return;
    }
    if (vipd_get(status, "pair") != NULL && !vipd_bool(vipd_get(vipd_first(losses), "quorum"), true)) {
        return; /* The arbiter's line or a problem already covers the loss of a pair's node. */
    }
    for (const struct vipd_value *loss = vipd_first(losses); loss != NULL && n_shown < LOSSES_SHOWN_MAX;
         loss = vipd_next(loss)) {
        print_effect_of_node_failure(cli, status, loss);
        n_shown++;
    }
    if (vipd_count(losses) > n_shown) {
        say(cli, "  other nodes whose failure would take VIPs down: %u\n", vipd_count(losses) - n_shown);
    }
}

/* Prints who decides which node of a pair takes over. Returns the number of lines. */
static unsigned print_arbiter(struct cli *cli, const struct vipd_value *status)
{
    const struct vipd_value *pair = vipd_get(status, "pair");
    const char *arbiter = get_text(pair, "arbiter");
    const char *gateway = get_text_or(pair, "gateway", NULL);

    if (pair == NULL) {
        return 0;
    }
    if (gateway != NULL) {
        say(cli, "Arbiter: the gateway %s\n", gateway);
        return 1;
    }
    if (arbiter[0] == '\0' && (get_bool(status, "survives") || get_bool(status, "all_stateless"))) {
        return 0; /* No VIP needs an arbiter. */
    }
    if (arbiter[0] == '\0') {
        say(cli, "Arbiter: none, so a failed node's %sVIPs wait for vipctl takeover\n",
            get_bool(status, "has_stateless") ? "exclusive " : "");
    } else {
        say(cli, "Arbiter: %s\n", CLEAN(arbiter));
    }
    return 1;
}

/* Prints a line such as "3 services: 5 of 6 backends up; down: shop 10.0.0.11:443". Returns the number of
 * lines. */
static unsigned print_service_summary(struct cli *cli, const struct vipd_value *services)
{
    const struct vipd_value *down = vipd_get(services, "down");
    uint64_t n_services = get_uint(services, "total");
    uint64_t n_draining = get_uint(services, "draining");
    uint64_t n_backends = get_uint(services, "backends");
    uint64_t n_up = get_uint(services, "up");
    uint64_t n_unknown = get_uint(services, "unknown");

    if (n_services == 0) {
        return 0;
    }
    say(cli, "%ju service%s: ", n_services, plural(n_services));
    if (n_unknown > 0 && n_up == 0) {
        say(cli, "the state of %ju of %ju backends is unknown", n_unknown, n_backends);
    } else if (n_unknown > 0) {
        say(cli, "%ju of %ju backends up, %ju unknown", n_up, n_backends, n_unknown);
    } else {
        say(cli, "%ju of %ju backends up", n_up, n_backends);
    }
    if (n_draining > 0) {
        say(cli, ", %ju draining", n_draining);
    }
    if (vipd_count(down) > 0) {
        say(cli, "; %s: %s", COLOURED("down", COLOUR_BAD), JOIN(down));
        uint64_t n_mentioned = n_up + n_draining + n_unknown + vipd_count(down);
        if (n_backends > n_mentioned) {
            say(cli, " and %ju more", n_backends - n_mentioned);
        }
    }
    say(cli, "\n");
    return 1;
}

/* Returns the number of rows printed. */
static unsigned print_recent_undo(struct cli *cli, const struct vipd_value *undone)
{
    if (undone == nullptr) {
        return 0;
    }
    say(cli, "%s at %s, because\n    ", COLOURED("A change was undone", COLOUR_WARN),
        TIME(get_int(undone, "at_ms")));
    text_wrap(cli->out, get_text(undone, "why"), 80, 4);
    return 3;
}

/* Prints a line such as "Slow disks: a sync takes 310 ms on a, 1200 ms on c". Returns the number of lines. */
static unsigned print_slow_disks(struct cli *cli, const struct vipd_value *disks)
{
    const char *separator = "";
    unsigned n_shown = 0;

    if (vipd_count(disks) == 0) {
        return 0;
    }
    say(cli, "%s: a sync takes", COLOURED("Slow disks", COLOUR_WARN));
    for (const struct vipd_value *disk = vipd_first(disks); disk != NULL && n_shown < SLOW_DISKS_SHOWN_MAX;
         disk = vipd_next(disk)) {
        say(cli, "%s %ju ms on %s", separator, get_uint(disk, "sync_ms"), get_text(disk, "node"));
        separator = ",";
        n_shown++;
    }
    if (vipd_count(disks) > n_shown) {
        say(cli, "; and %u more", vipd_count(disks) - n_shown);
    }
    say(cli, "\n");
    return 1;
}

/* Prints a line such as "Connections kept on former owners: 22 on a, 3 on c". Returns the number of lines. */
static unsigned print_kept_connections(struct cli *cli, const struct vipd_value *nodes)
{
    const char *separator = "Connections kept on former owners:";
    uint64_t n_elsewhere = 0;
    unsigned n_shown = 0;

    FOR_EACH(node, nodes) {
        uint64_t n_kept = get_uint(node, "kept_connections");
        if (n_kept == 0) {
            continue;
        }
        if (n_shown == KEEPERS_SHOWN_MAX) {
            n_elsewhere += n_kept;
            continue;
        }
        say(cli, "%s %ju on %s", separator, n_kept, get_text(node, "name"));
        separator = ",";
        n_shown++;
    }
    if (n_shown == 0) {
        return 0;
    }
    if (n_elsewhere > 0) {
        say(cli, ", %ju on other nodes", n_elsewhere);
    }
    say(cli, "\n");
    return 1;
}

/* Prints a line such as "Paused: db (12m left), web (45s left)". Returns the number of lines. */
static unsigned print_pauses(struct cli *cli, const struct vipd_value *status)
{
    uint64_t n_paused = get_uint(status, "paused");
    unsigned n_shown = 0;

    if (n_paused == 0) {
        return 0;
    }
    say(cli, "%s:", COLOURED("Paused", COLOUR_WARN));
    for (const struct vipd_value *row = vipd_first(vipd_get(status, "pauses"));
         row != NULL && n_shown < PAUSES_SHOWN_MAX; row = vipd_next(row)) {
        say(cli, "%s %s (%s left)", n_shown > 0 ? "," : "", get_text(row, "name"),
            TIME_LEFT(get_uint(row, "pause_left_ms")));
        n_shown++;
    }
    if (n_paused > n_shown) {
        say(cli, ", and %ju more", n_paused - n_shown);
    }
    say(cli, "\n");
    return 1;
}

static const char *format_unheld_vip_cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE],
                                          enum colour *ret)
{
    *ret = streq(key, "name") ? COLOUR_BAD : COLOUR_NONE;
    return NULL;
}

static bool have_same_cause(const struct vipd_value *rows)
{
    FOR_EACH(row, rows) {
        if (!has_text(row, "cause", get_text(vipd_first(rows), "cause"))) {
            return false;
        }
    }
    return true;
}

/* Prints a table of the VIPs that no node holds, with the reason for each. With a quorum, the problems above
 * give one reason, so the table is needed only if there are several. */
static void print_unheld_vips(struct cli *cli, const struct vipd_value *status, unsigned max_rows)
{
    const struct vipd_value *rows = vipd_get(status, "unheld");
    uint64_t n_unheld = get_uint(vipd_get(status, "vips"), "unheld");
    bool is_explained = cli->format != FORMAT_WIDE && get_bool(status, "quorum") &&
                        n_unheld == vipd_count(rows) && have_same_cause(rows);
    uint32_t n_shown = 0;

    if (vipd_count(rows) == 0 || is_explained) {
        return;
    }
    say(cli, "\n");
    struct table *table = table_open(cli, "UNHELD:name WHY:why", rows, format_unheld_vip_cell);
    for (const struct vipd_value *row = vipd_first(rows); row != NULL && n_shown < max_rows;
         row = vipd_next(row)) {
        table_row(table, row);
        n_shown++;
    }
    table_close(table);
    if (n_unheld > n_shown) {
        say(cli, "and %ju more: vipctl vip list --state unheld\n", n_unheld - n_shown);
    }
}

static void print_indented_paragraph(struct cli *cli, const char *text, unsigned indent)
{
    char clean[MESSAGE_SIZE];

    say(cli, "%*s", (int)indent, "");
    text_wrap(cli->out, text_clean(text, clean, sizeof clean), LINE_COLUMNS, indent);
}

unsigned status_print_problem(struct cli *cli, const struct vipd_value *row, const char *mark,
                              enum colour colour)
{
    const char *command = get_text_or(row, "command", NULL);
    const char *effect = get_text_or(row, "effect", NULL);
    const char *advice = get_text_or(row, "advice", NULL);
    unsigned indent = (unsigned)strlen(mark) + 1;
    unsigned n_lines = 1;
    char first_line[MESSAGE_SIZE + TEXT_SIZE];
    char clean[MESSAGE_SIZE];

    text_clean(get_text(row, "text"), clean, sizeof clean);
    bool command_fits =
        command != NULL && indent + text_width(clean) + strlen(": ") + text_width(command) <= LINE_COLUMNS;
    if (command_fits) {
        TEXT_PRINT(first_line, "%s: %.*s", clean, LINE_COLUMNS, command);
    } else {
        TEXT_COPY(first_line, clean);
    }
    say(cli, "%s ", COLOURED(mark, colour));
    text_wrap(cli->out, first_line, LINE_COLUMNS, indent);
    if (command != NULL && !command_fits) {
        /* The command is not wrapped, so that the user can copy it. */
        say(cli, "%*s%s\n", (int)indent, "", text_clean(command, clean, sizeof clean));
        n_lines++;
    }
    if (effect != NULL) {
        print_indented_paragraph(cli, effect, indent);
        n_lines++;
    }
    if (advice != NULL && (command == NULL || !streq(advice, command))) {
        print_indented_paragraph(cli, advice, indent);
        n_lines++;
    }
    return n_lines;
}

unsigned status_print_problems(struct cli *cli, const struct vipd_value *rows, bool wide, const char *mark,
                               const char *show_all_command)
{
    struct alike similar = {0};
    unsigned n_lines = 0;

    for (const struct vipd_value *row = vipd_first(rows); row != NULL && !get_bool(row, "ok");
         row = vipd_next(row)) {
        if (wide) {
            n_lines += status_print_problem(cli, row, mark, COLOUR_BAD);
            continue;
        }
        if (get_bool(row, "duplicate")) {
            continue;
        }
        if (alike_shown(&similar, get_text(row, "text"))) {
            n_lines += status_print_problem(cli, row, mark, COLOUR_BAD);
        }
        const struct vipd_value *next = vipd_next(row);
        unsigned n_omitted = alike_more(&similar, next == NULL ? NULL : get_text(next, "text"));
        if (n_omitted > 0) {
            say(cli, "%*sand %u more of this kind: %s\n", (int)strlen(mark) + 1, "", n_omitted,
                show_all_command);
            n_lines++;
        }
    }
    return n_lines;
}

static unsigned get_screen_height(void)
{
    struct winsize size = {0};

    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row == 0) {
        return DEFAULT_SCREEN_ROWS;
    }
    return size.ws_row;
}

/* Returns whether the reachability probes of the other nodes get no reply from the VIP. */
static bool is_vip_unreachable(const struct vipd_value *vip)
{
    const struct vipd_value *reached = vipd_get(vip, "reached");

    return vipd_type(reached) == VIPD_BOOL && !vipd_bool(reached, true);
}

static bool is_vip_healthy(const struct vipd_value *vip)
{
    return has_text(vip, "state", "held") && !is_vip_unreachable(vip) && vipd_get(vip, "failing") == NULL &&
           vipd_get(vip, "serving_why") == NULL && !get_bool(vip, "outage");
}

/* A state that began later than this after the VIP's last move has another reason than that move. */
constexpr int64_t MOVE_LENGTH_MAX_MS = 10000;

static const char *format_vip_status_cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE],
                                          enum colour *ret)
{
    if (streq(key, "owner")) {
        const char *from = get_text(row, "from");
        return text_format(buf, TEXT_SIZE, "%s%s%s", from, from[0] != '\0' ? " > " : "",
                           get_text_or(row, key, "-"));
    }
    if (streq(key, "state_since_ms")) {
        return text_ago(vipd_int(vipd_get(row, key), get_int(row, "since_ms")), buf);
    }
    if (streq(key, "state") && is_vip_unreachable(row)) {
        *ret = COLOUR_BAD;
        return "unreachable";
    }
    if (streq(key, "state") && vipd_get(row, "paused_until_ms") != NULL && has_text(row, key, "held") &&
        !get_bool(row, "outage")) {
        *ret = COLOUR_WARN;
        return "paused";
    }
    if (streq(key, "state") && vipd_get(row, "serving_why") != NULL) {
        *ret = COLOUR_BAD;
        return "not serving";
    }
    if (streq(key, "clients")) {
        return vipd_count(vipd_get(row, key)) > 0 ? phrase_for_clients(row, buf) : "";
    }
    if (!streq(key, "reason")) {
        return NULL;
    }
    if (vipd_get(row, "failing") != NULL) {
        *ret = COLOUR_BAD;
        return "check failing";
    }
    if (has_text(row, "cause", "served-without-quorum")) {
        *ret = COLOUR_WARN;
        return "without a quorum";
    }
    if (is_vip_healthy(row) && get_bool(row, "every_node")) {
        return get_text_or(row, "why", phrase_for_move_reason(row));
    }
    int64_t moved_ms = get_int(row, "since_ms");
    if (is_vip_healthy(row) && moved_ms != 0 &&
        get_int(row, "state_since_ms") > moved_ms + MOVE_LENGTH_MAX_MS) {
        return text_format(buf, TEXT_SIZE, "%s (%s)", phrase_for_move_reason(row), AGO(moved_ms));
    }
    return phrase_for_move_reason(row);
}

static bool has_unhealthy_vip(const struct vipd_value *vips)
{
    FOR_EACH(vip, vips) {
        if (!is_vip_healthy(vip)) {
            return true;
        }
    }
    return false;
}

/* Adds either the healthy or the unhealthy VIPs to the table, up to max_rows. Returns the number of rows
 * added. */
static unsigned add_vip_rows(struct table *table, const struct vipd_value *vips, bool healthy,
                             unsigned max_rows)
{
    unsigned n_added = 0;

    for (const struct vipd_value *vip = vipd_first(vips); vip != NULL && n_added < max_rows;
         vip = vipd_next(vip)) {
        if (is_vip_healthy(vip) == healthy) {
            table_row(table, vip);
            n_added++;
        }
    }
    return n_added;
}

/* Prints the table of VIPs, with the unhealthy VIPs first. The healthy VIPs are printed only if all VIPs fit.
 */
static void print_vip_table(struct cli *cli, const struct vipd_value *vips, uint64_t n_total,
                            unsigned max_rows)
{
    bool all_fit = n_total <= max_rows;

    if (vipd_count(vips) == 0 || (!all_fit && !has_unhealthy_vip(vips))) {
        return;
    }
    say(cli, "\n");
    struct table *table = table_open(cli,
                                     "VIP:name ADDRESS:address NODE:owner STATE:state >SINCE:state_since_ms "
                                     "REASON:reason ?CLIENTS_(LAST_MINUTE):clients",
                                     vips, format_vip_status_cell);
    unsigned n_shown = add_vip_rows(table, vips, false, max_rows);
    if (all_fit) {
        n_shown += add_vip_rows(table, vips, true, max_rows - n_shown);
    }
    table_close(table);
    if (n_total > n_shown) {
        say(cli, "and %ju more: vipctl vip list\n", n_total - n_shown);
    }
}

/* Prints the most recent moves of VIPs, newest first, for example "Last moves: web a > b, 3m ago: returned".
 */
static void print_last_moves(struct cli *cli, const struct vipd_value *events)
{
    const struct vipd_value *ring[MOVES_SHOWN_MAX] = {NULL};
    unsigned n_moves = 0;

    FOR_EACH(event, events) {
        if (has_text(event, "kind", "move")) {
            ring[n_moves % MOVES_SHOWN_MAX] = event;
            n_moves++;
        }
    }
    for (unsigned i = 0; i < n_moves && i < MOVES_SHOWN_MAX; i++) {
        const struct vipd_value *move = ring[(n_moves - 1 - i) % MOVES_SHOWN_MAX];
        say(cli, "%s%s %s > %s, %s: %s", i == 0 ? "\nLast moves: " : "\n            ",
            get_text(move, "subject"), get_text_or(move, "from", "none"), get_text_or(move, "to", "none"),
            AGO(get_int(move, "at_ms")), phrase_for_move_reason(move));
    }
    if (n_moves > 0) {
        say(cli, "\n");
    }
}

static bool is_node_leader_or_not_up(const struct vipd_value *node)
{
    return !has_text(node, "status", "up") || get_bool(node, "leader");
}

/* Summarises the nodes of a large cluster, for example as "64 nodes: 62 up, 150 to 160 VIPs on each". */
static void print_node_summary(struct cli *cli, const struct vipd_value *nodes)
{
    uint64_t min_vips = UINT64_MAX;
    uint64_t max_vips = 0;
    const char *node_without_vips = NULL;
    unsigned n_up = 0;

    FOR_EACH(node, nodes) {
        if (!has_text(node, "status", "up")) {
            continue;
        }
        n_up++;
        if (get_bool(node, "witness")) {
            continue;
        }
        uint64_t n_vips = get_uint(node, "vips");
        min_vips = MIN(n_vips, min_vips);
        max_vips = MAX(n_vips, max_vips);
        if (n_vips == 0) {
            node_without_vips = get_text(node, "name");
        }
    }
    say(cli, "%u nodes: %u up", vipd_count(nodes), n_up);
    if (min_vips == max_vips && n_up == 1) {
        say(cli, ", with %ju VIPs", min_vips);
    } else if (min_vips == max_vips) {
        say(cli, ", %ju VIPs on each", min_vips);
    } else if (min_vips < max_vips) {
        say(cli, ", %ju to %ju VIPs on each", min_vips, max_vips);
    }
    say(cli, ": vipctl node list\n");
    if (node_without_vips != NULL && max_vips > 1) {
        say(cli, "  %s has no VIP; to spread the VIPs, run vipctl rebalance\n", node_without_vips);
    }
}

/*
 * Returns the number of nodes that are the leader or are not up. Only those are listed for a large cluster.
 */
static unsigned count_leader_and_nodes_not_up(const struct vipd_value *nodes)
{
    unsigned count = 0;

    FOR_EACH(node, nodes) {
        if (is_node_leader_or_not_up(node)) {
            count++;
        }
    }
    return count;
}

/* Explains why nodes that nobody has drained appear as drained without a quorum. Returns the number of
 * lines. */
static unsigned print_note_on_stopped_nodes(struct cli *cli, const struct vipd_value *nodes)
{
    FOR_EACH(node, nodes) {
        if (has_text(node, "status", "draining") || has_text(node, "status", "drained")) {
            say(cli, "Without a quorum, \"%s\" can also mean that the node was stopped cleanly\n",
                get_text(node, "status"));
            return 1;
        }
    }
    return 0;
}

/* Returns how many rows of VIPs fit on the screen if the other output takes `n_used_rows` rows. */
static unsigned compute_max_vip_rows(unsigned n_used_rows)
{
    unsigned screen_rows = get_screen_height();

    return screen_rows > n_used_rows + VIP_ROWS_MIN ? screen_rows - n_used_rows : VIP_ROWS_MIN;
}

static void print_status_screen(struct cli *cli, const struct vipd_value *status,
                                const struct vipd_value *daemon, const struct vipd_value *vips,
                                const struct vipd_value *events)
{
    const struct vipd_value *nodes = vipd_get(status, "nodes");
    uint64_t n_vips = get_uint(vipd_get(status, "vips"), "total");
    bool wide = cli->format == FORMAT_WIDE;
    bool summarises_nodes = !wide && vipd_count(nodes) > NODES_SHOWN_MAX;
    unsigned n_notable_nodes = count_leader_and_nodes_not_up(nodes);
    unsigned n_used_rows = FIXED_ROWS;

    print_cluster_summary(cli, status, daemon);
    if (vipd_get(vipd_get(status, "summary"), "advice") != NULL) {
        n_used_rows += ADVICE_ROWS;
    }
    n_used_rows +=
        status_print_problems(cli, vipd_get(status, "problems"), wide, "!", "vipctl status -o wide");
    n_used_rows += print_pauses(cli, status);
    n_used_rows += print_service_summary(cli, vipd_get(status, "services"));
    n_used_rows += print_recent_undo(cli, vipd_get(status, "undone"));
    n_used_rows += print_slow_disks(cli, vipd_get(status, "slow_disks"));
    n_used_rows += print_kept_connections(cli, nodes);
    n_used_rows += print_arbiter(cli, status);
    if (!get_bool(daemon, "quorum")) {
        n_used_rows += print_note_on_stopped_nodes(cli, nodes);
    }
    print_node_failure_tolerance(cli, status);
    print_maintenance_summary(cli, vipd_get(status, "maintenance"));

    /* The nodes are printed last, but the VIPs must leave space for them. */
    if (summarises_nodes) {
        n_used_rows += MIN(n_notable_nodes, NODES_SHOWN_MAX) + NODE_SUMMARY_ROWS;
    } else {
        n_used_rows += vipd_count(nodes);
    }
    unsigned max_vip_rows = wide ? UINT32_MAX : compute_max_vip_rows(n_used_rows);
    print_unheld_vips(cli, status, max_vip_rows);
    print_vip_table(cli, vips, n_vips, max_vip_rows);
    if (!wide && n_vips > max_vip_rows) {
        print_last_moves(cli, events);
    }

    say(cli, "\n");
    if (!summarises_nodes) {
        show_nodes(cli, nodes, NULL, UINT32_MAX);
        return;
    }
    print_node_summary(cli, nodes);
    show_nodes(cli, nodes, is_node_leader_or_not_up, NODES_SHOWN_MAX);
    if (n_notable_nodes > NODES_SHOWN_MAX) {
        say(cli, "and %u more that are not up\n", n_notable_nodes - NODES_SHOWN_MAX);
    }
}

/*
 * These JSON keys describe the local daemon. Their values are taken from the local daemon's reply, even if
 * another node supplied the rest of the status.
 */
static const char *const LOCAL_DAEMON_KEYS[] = {"node", "version", "started_ms", "fence", "fence_why"};

static bool is_json_key_about_local_daemon(const char *key)
{
    FOR_ALL(local_key, LOCAL_DAEMON_KEYS) {
        if (streq(*local_key, key)) {
            return true;
        }
    }
    return false;
}

static void print_status_as_json(struct cli *cli, const struct vipd_value *status,
                                 const struct vipd_value *daemon, bool is_local_view)
{
    print_open(cli, NULL, '{');
    FOR_EACH(item, status) {
        if (!is_json_key_about_local_daemon(vipd_key(item))) {
            print_value(cli, vipd_key(item), item);
        }
    }
    FOR_ALL(key, LOCAL_DAEMON_KEYS) {
        if (vipd_get(daemon, *key) != NULL) {
            print_value(cli, *key, vipd_get(daemon, *key));
        }
    }
    print_bool(cli, "node_quorum", get_bool(daemon, "quorum"));
    print_bool(cli, "local", is_local_view);
    print_value(cli, "counters", vipd_get(daemon, "counters"));
    print_close(cli);
}

/*
 * Requests the list of VIPs, and also the recent events if the VIPs may not fit on the screen. Then prints
 * the status. Errors of these two requests are ignored, because the rest of the status is useful without
 * them.
 */
static void print_status_as_text(struct cli *cli, const struct vipd_value *status,
                                 const struct vipd_value *daemon)
{
    uint64_t n_vips = get_uint(vipd_get(status, "vips"), "total");
    struct vipd_args *vip_filter = args_texts("state", n_vips > VIPS_REQUESTED_MAX ? "moving" : NULL, NULL);
    AUTO_REPLY struct vipd_reply *vips = NULL;
    AUTO_REPLY struct vipd_reply *events = NULL;

    if (n_vips > VIP_ROWS_MIN) {
        (void)!vipd_list(cli->client, "history", NULL, &cli->options, EVENTS_REQUESTED, &events);
    }
    if (n_vips > 0) {
        (void)!vipd_list(cli->client, "vip.list", vip_filter, &cli->options, VIPS_REQUESTED_MAX, &vips);
    }
    print_status_screen(cli, status, daemon, result_of(vips), result_of(events));
    vipd_args_free(vip_filter);
}

int run_status(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *daemon = NULL;
    AUTO_REPLY struct vipd_reply *status = NULL;
    int err = cli_call(cli, "daemon", NULL, &daemon);

    if (err != 0) {
        return err;
    }
    err = cli_call(cli, "status", NULL, &status);
    /*
     * The status output already shows if there is no leader, so main() need not print its usual note about
     * that.
     */
    cli->local = false;
    if (err != 0) {
        return err;
    }
    if (is_json(cli)) {
        print_status_as_json(cli, vipd_reply_result(status), vipd_reply_result(daemon),
                             vipd_reply_local(status));
    } else {
        print_status_as_text(cli, vipd_reply_result(status), vipd_reply_result(daemon));
    }
    return 0;
}
