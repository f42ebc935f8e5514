/* vipctl status: the leader's view of the cluster, with what this host's daemon says of itself. For a person on one screen: what is wrong first, then which
 * VIP is where. */

#include <sys/ioctl.h>
#include <unistd.h>

#include "cli/cli.h"

#define STATUS_VIPS_MAX 1000 /* with more of them those alone are asked for that move */
#define STATUS_VIPS_FEW 5    /* so many are always shown; with more the last moves may be, in their place */
#define STATUS_EVENTS 50     /* among which the last moves are looked for then */
#define ROWS_DEFAULT 24 /* of the screen, where standard output is none */
#define VIPS_MIN STATUS_VIPS_FEW      /* that are shown in any case */
#define NODES_ALL 8     /* with more of them those alone are shown that are not as they should be, and the leader */
#define MOVES_SHOWN 5
#define WIDTH 80
#define SENTENCE_SIZE 1024

static void show_head(struct cli *cli, const struct vipd_value *status, const struct vipd_value *own)
{
    const struct vipd_value *vips = vipd_get(status, "vips");
    const char *leader = get_text_or(status, "leader", NULL);
    bool quorum = get_bool(own, "quorum");

    say(cli, "cluster %s: %s, leader %s, index %ju\n", get_text(status, "cluster"),
           quorum ? COLOURED("quorum", COLOUR_GOOD)
                  : COLOURED("no quorum: this node holds nothing", COLOUR_BAD),
           leader != NULL ? leader : "unknown", get_uint(status, "index"));
    say(cli, "this node %s: vipd %s, started %s, fence %s\n", get_text(own, "node"),
           get_text(own, "version"), AGO(get_int(own, "started_ms")),
           get_text(own, "fence"));
    const struct vipd_value *timing = vipd_get(status, "timing");
    if (vipd_get(timing, "mode") != NULL && !streq(get_text(timing, "now"), get_text(timing, "fastest"))) {
        text_wrap(cli->out, CLEAN(PHRASE("timing auto, now %s: %s", get_text(timing, "now"), get_text(timing, "why"))), 80, 2);
    }
    uint64_t total = get_uint(vips, "total");
    uint64_t unknown = get_uint(vips, "unknown");
    say(cli, "%ju VIP%s%s: %ju held, %ju moving, %ju unheld, %ju disabled", total,
           plural(total), quorum ? "" : ", as far as this node knows", get_uint(vips, "held"), get_uint(vips, "moving"),
           get_uint(vips, "unheld"), get_uint(vips, "disabled"));
    if (unknown > 0) {
        say(cli, ", %ju unknown", unknown);
    }
    say(cli, "\n");
}

/* One line of what is under way. */
static void show_maintenance(struct cli *cli, const struct vipd_value *m)
{
    const char *state = get_text_or(m, "state", NULL), *node = get_text_or(m, "node", NULL);
    const char *step = get_text(m, "step");

    if (state == NULL) {
        return;
    }
    say(cli, "\nmaintenance %s, %ju of %ju nodes done",
           COLOURED(state, streq(state, "stopped") ? COLOUR_BAD : COLOUR_WARN),
           get_uint(m, "done"), get_uint(m, "n"));
    if (node != NULL) {
        say(cli, ": %s %s", node, streq(step, "running") ? "runs its command" : step);
    }
    say(cli, " (%s, %s)\n", get_text(m, "who"), AGO(get_int(m, "begun_ms")));
}

#define LOSSES_SHOWN 5

/* "5 VIPs could be held by nobody: web, db, ..." */
static void show_loss(struct cli *cli, const struct vipd_value *loss)
{
    uint64_t unheld = get_uint(loss, "unheld");
    const char *node = get_text(loss, "node");

    say(cli, "%s without %s: ", COLOURED("!", COLOUR_WARN), node);
    if (!vipd_bool(vipd_get(loss, "quorum"), true)) {
        say(cli, "no majority of the voters, so nothing would be held\n");
        return;
    }
    say(cli, "nobody could hold %s%s\n", JOIN(vipd_get(loss, "vips")),
           unheld > vipd_count(vipd_get(loss, "vips")) ? ", ..." : "");
    if (unheld > vipd_count(vipd_get(loss, "vips"))) {
        say(cli, "  (%ju VIPs: vipctl plan --fail %s)\n", unheld, node);
    }
}

/* Whether a problem says already what may not fail as well. */
static bool is_told(const struct vipd_value *problems)
{
    const struct vipd_value *row = vipd_first(problems);

    while (row != NULL && strncmp(get_text(row, "effect"), "until ", 6) != 0) {
        row = vipd_next(row);
    }
    return row != NULL;
}

static void show_survives(struct cli *cli, const struct vipd_value *status)
{
    const struct vipd_value *survives = vipd_get(status, "survives"), *losses = vipd_get(status, "losses");
    uint32_t n = 0;

    if (vipd_type(survives) != VIPD_BOOL) {
        say(cli, "loss of a node: it is not known now whether all VIPs would be held\n");
        return;
    }
    bool yes = vipd_bool(survives, false), all = get_uint(vipd_get(status, "vips"), "unheld") == 0;
    say(cli, "loss of any one node: %s\n",
           yes ? COLOURED(all ? "survived, every VIP would be held" : "survived, no other VIP would be lost", COLOUR_GOOD)
               : COLOURED("not survived", COLOUR_BAD));
    if (is_told(vipd_get(status, "problems"))) {
        return;
    }
    for (const struct vipd_value *loss = vipd_first(losses); loss != NULL && n < LOSSES_SHOWN; loss = vipd_next(loss)) {
        show_loss(cli, loss);
        n++;
    }
    if (vipd_count(losses) > n) {
        say(cli, "  and without each of %u more nodes\n", vipd_count(losses) - n);
    }
}

/* "3 services: 5 of 6 backends up; down: shop 10.0.0.11:443"; how many lines. */
static unsigned show_services(struct cli *cli, const struct vipd_value *services)
{
    const struct vipd_value *down = vipd_get(services, "down");
    uint64_t total = get_uint(services, "total"), draining = get_uint(services, "draining");

    if (total == 0) {
        return 0;
    }
    say(cli, "%ju service%s: %ju of %ju backends up", total, plural(total), get_uint(services, "up"),
           get_uint(services, "backends"));
    if (draining > 0) {
        say(cli, ", %ju draining", draining);
    }
    if (vipd_count(down) > 0) {
        say(cli, "; %s: %s", COLOURED("down", COLOUR_BAD), JOIN(down));
    }
    say(cli, "\n");
    return 1;
}

#define SLOW_DISKS_SHOWN 3

/* Prints "slow disks: a sync takes 310 ms on a, 1200 ms on c". Returns the number of lines. */
static unsigned show_slow_disks(struct cli *cli, const struct vipd_value *disks)
{
    const char *separator = "";
    unsigned n = 0;

    if (vipd_count(disks) == 0) {
        return 0;
    }
    say(cli, "%s: a sync takes", COLOURED("slow disks", COLOUR_WARN));
    for (const struct vipd_value *disk = vipd_first(disks); disk != NULL && n < SLOW_DISKS_SHOWN; disk = vipd_next(disk)) {
        say(cli, "%s %ju ms on %s", separator, get_uint(disk, "sync_ms"), get_text(disk, "node"));
        separator = ",";
        n++;
    }
    if (vipd_count(disks) > n) {
        say(cli, "; and %u more", vipd_count(disks) - n);
    }
    say(cli, "\n");
    return 1;
}

static const char *unheld_cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    *ret = streq(key, "name") ? COLOUR_BAD : COLOUR_NONE;
    return NULL;
}

static void show_unheld(struct cli *cli, const struct vipd_value *status, unsigned max)
{
    uint64_t all = get_uint(vipd_get(status, "vips"), "unheld");
    uint32_t named = vipd_count(vipd_get(status, "unheld"));

    if (named == 0) {
        return;
    }
    say(cli, "\n");
    struct table *table = table_open(cli, "UNHELD:name WHY:why", vipd_get(status, "unheld"), unheld_cell);
    const struct vipd_value *row = vipd_first(vipd_get(status, "unheld"));
    for (uint32_t n = 0; row != NULL && n < max; row = vipd_next(row), n++) {
        table_row(table, row);
    }
    table_close(table);
    named = MIN(named, max);
    if (all > named) {
        say(cli, "and %ju more: vipctl vip list --state unheld\n", all - named);
    }
}

unsigned status_problem(struct cli *cli, const struct vipd_value *row, const char *mark, enum colour of)
{
    const char *text = get_text(row, "text"), *command = get_text_or(row, "command", NULL);
    const char *effect = get_text_or(row, "effect", NULL), *advice = get_text_or(row, "advice", NULL);
    unsigned indent = (unsigned)strlen(mark) + 1, lines = 1;
    char line[SENTENCE_SIZE + TEXT_SIZE], clean[SENTENCE_SIZE];

    text_clean(text, clean, sizeof clean);
    bool fits = command != NULL && indent + text_width(clean) + 2 + text_width(command) <= WIDTH;
    TEXT_PRINT(line, "%s%s%.*s", clean, fits ? ": " : "", WIDTH, fits ? command : "");
    say(cli, "%s ", COLOURED(mark, of));
    text_wrap(cli->out, line, WIDTH, indent);
    if (effect != NULL) {
        say(cli, "%*s", (int)indent, "");
        text_wrap(cli->out, text_clean(effect, clean, sizeof clean), WIDTH, indent);
        lines++;
    }
    if (command != NULL && !fits) { /* whole, so that it can be copied */
        say(cli, "%*s%s\n", (int)indent, "", text_clean(command, clean, sizeof clean));
        lines++;
    }
    if (advice != NULL && (command == NULL || !streq(advice, command))) {
        say(cli, "%*s", (int)indent, "");
        text_wrap(cli->out, text_clean(advice, clean, sizeof clean), WIDTH, indent);
        lines++;
    }
    return lines;
}

unsigned status_problems(struct cli *cli, const struct vipd_value *rows, bool wide, const char *mark, const char *all)
{
    struct alike alike = { 0 };
    unsigned shown = 0;

    for (const struct vipd_value *row = vipd_first(rows); row != NULL && !get_bool(row, "ok"); row = vipd_next(row)) {
        const struct vipd_value *next = vipd_next(row);
        if (wide || alike_shown(&alike, get_text(row, "text"))) {
            shown += status_problem(cli, row, mark, COLOUR_BAD);
        }
        unsigned more = wide ? 0 : alike_more(&alike, next == NULL ? NULL : get_text(next, "text"));
        if (more > 0) {
            say(cli, "%*sand %u more like that: %s\n", (int)strlen(mark) + 1, "", more, all);
            shown++;
        }
    }
    return shown;
}

/* -------------------------------------------------------------------------------------------------------------- VIPs */

static unsigned screen_rows(void)
{
    struct winsize size = { 0 };

    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 0 ? size.ws_row : ROWS_DEFAULT;
}

/* Others that ask the VIP as a client does have no answer. */
static bool is_silent(const struct vipd_value *row)
{
    const struct vipd_value *reached = vipd_get(row, "reached");

    return vipd_type(reached) == VIPD_BOOL && !vipd_bool(reached, true);
}

static bool is_well(const struct vipd_value *row)
{
    return has_text(row, "state", "held") && !is_silent(row) && vipd_get(row, "failing") == NULL;
}

static const char *cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    const char *from = get_text(row, "from");
    bool fails = vipd_get(row, "failing") != NULL;

    if (streq(key, "owner")) {
        return text_format(buf, TEXT_SIZE, "%s%s%s", from, from[0] != '\0' ? " > " : "", get_text_or(row, key, "-"));
    }
    if (streq(key, "state_since_ms")) {
        return text_ago(vipd_int(vipd_get(row, key), get_int(row, "since_ms")), buf);
    }
    *ret = (streq(key, "state") && is_silent(row)) || (streq(key, "reason") && fails) ? COLOUR_BAD : COLOUR_NONE;
    if (!streq(key, "reason")) {
        return *ret == COLOUR_BAD ? "not reached" : NULL;
    }
    return fails ? "its check fails" : get_text_or(row, has_text(row, "state", "held") && !is_silent(row) ? "why" : key, get_text(row, key));
}

/* All of them, those that are not as they should be first; or, where there is no room for all, these alone. */
static void show_vips(struct cli *cli, const struct vipd_value *rows, uint64_t total, unsigned room)
{
    int kinds = total <= room ? 2 : 1;
    uint64_t n = 0, odd = 0;

    FOR_EACH (row, rows) {
        odd += !is_well(row);
    }
    if (vipd_count(rows) == 0 || (kinds == 1 && odd == 0)) {
        return;
    }
    say(cli, "\n");
    struct table *table = table_open(cli, "VIP:name ADDRESS:address NODE:owner STATE:state >SINCE:state_since_ms REASON:reason", rows, cell);
    for (int well = 0; well < kinds; well++) {
        for (const struct vipd_value *row = vipd_first(rows); row != NULL && n < room; row = vipd_next(row)) {
            if (is_well(row) == (well == 1)) {
                table_row(table, row);
                n++;
            }
        }
    }
    table_close(table);
    if (total > n) {
        say(cli, "and %ju more: vipctl vip list\n", total - n);
    }
}

/* "last moves: web a > b 3m ago (crash), ..." */
static void show_moves(struct cli *cli, const struct vipd_value *events)
{
    const struct vipd_value *last[MOVES_SHOWN] = { NULL };
    unsigned n = 0;

    FOR_EACH (row, events) {
        if (has_text(row, "kind", "move")) {
            last[n++ % MOVES_SHOWN] = row;
        }
    }
    for (unsigned i = 0; i < n && i < MOVES_SHOWN; i++) {
        const struct vipd_value *row = last[(n - 1 - i) % MOVES_SHOWN];
        say(cli, "%s%s %s > %s, %s: %s", i == 0 ? "\nlast moves: " : "\n            ", get_text(row, "subject"),
               get_text_or(row, "from", "nobody"), get_text_or(row, "to", "nobody"),
               AGO(get_int(row, "at_ms")), get_text(row, "reason"));
    }
    fputs(n > 0 ? "\n" : "", cli->out);
}

/* ------------------------------------------------------------------------------------------------------------- nodes */

static bool deviates(const struct vipd_value *row)
{
    return !has_text(row, "status", "up") || get_bool(row, "leader");
}

/* "64 nodes: 62 up; 150 to 160 VIPs on each" */
static void sum_nodes(struct cli *cli, const struct vipd_value *rows)
{
    uint64_t least = UINT64_MAX, most = 0;
    const char *empty = NULL;
    unsigned up = 0;

    FOR_EACH (row, rows) {
        uint64_t vips = get_uint(row, "vips");
        if (has_text(row, "status", "up") && !get_bool(row, "witness")) {
            least = MIN(vips, least);
            empty = vips == 0 ? get_text(row, "name") : empty;
            most = MAX(vips, most);
        }
        up += has_text(row, "status", "up");
    }
    say(cli, "%u nodes: %u up", vipd_count(rows), up);
    if (least <= most) {
        say(cli, up == 1 ? ", with %ju VIPs" : least == most ? ", %ju VIPs on each" : ", %ju to %ju VIPs on each", least, most);
    }
    say(cli, ": vipctl node list\n");
    if (empty != NULL && most > 1) {
        say(cli, "  %s has none: vipctl rebalance\n", empty);
    }
}

static void status_show(struct cli *cli, const struct vipd_value *status, const struct vipd_value *own, const struct vipd_value *vips,
                        const struct vipd_value *events)
{
    const struct vipd_value *nodes = vipd_get(status, "nodes");
    uint64_t total = get_uint(vipd_get(status, "vips"), "total");
    bool wide = cli->format == FORMAT_WIDE, many = !wide && vipd_count(nodes) > NODES_ALL;
    unsigned rows = screen_rows(), odd = 0;

    for (const struct vipd_value *row = vipd_first(nodes); row != NULL && many; row = vipd_next(row)) {
        odd += deviates(row);
    }
    show_head(cli, status, own);
    unsigned problems = status_problems(cli, vipd_get(status, "problems"), wide, "!", "vipctl status -o wide");
    unsigned services = show_services(cli, vipd_get(status, "services"));
    unsigned disks = show_slow_disks(cli, vipd_get(status, "slow_disks"));
    show_survives(cli, status);
    unsigned listed = many ? MIN(odd, NODES_ALL) + 3 : vipd_count(nodes);
    unsigned used = 10 + services + disks + problems + listed, room = rows > used + VIPS_MIN ? rows - used : VIPS_MIN;
    show_maintenance(cli, vipd_get(status, "maintenance"));
    show_unheld(cli, status, wide ? UINT32_MAX : room);
    show_vips(cli, vips, total, wide ? UINT32_MAX : room);
    if (!wide && total > room) {
        show_moves(cli, events);
    }
    say(cli, "\n");
    if (many) {
        sum_nodes(cli, nodes);
    }
    show_nodes(cli, nodes, many ? deviates : NULL, many ? NODES_ALL : UINT32_MAX);
    if (odd > NODES_ALL) {
        say(cli, "and %u more that are not up\n", odd - NODES_ALL);
    }
}

/* ------------------------------------------------------------------------------------------------------- the answers */

/* What the daemon of this host knows best, whoever answered `status`. */
static const char *const own_keys[] = { "node", "version", "started_ms", "fence", "fence_why" };

static void status_json(struct cli *cli, const struct vipd_value *status, const struct vipd_value *own, bool local)
{
    print_open(cli, NULL, '{');
    FOR_EACH (item, status) {
        bool is_own = false;
        FOR_ALL(own_key, own_keys) {
            is_own |= streq(*own_key, vipd_key(item));
        }
        if (!is_own) {
            print_value(cli, vipd_key(item), item);
        }
    }
    for (size_t i = 0; i < LENGTH(own_keys); i++) {
        if (vipd_get(own, own_keys[i]) != NULL) {
            print_value(cli, own_keys[i], vipd_get(own, own_keys[i]));
        }
    }
    print_bool(cli, "node_quorum", get_bool(own, "quorum"));
    print_bool(cli, "local", local);
    print_value(cli, "counters", vipd_get(own, "counters"));
    print_close(cli);
}

/* With the VIPs, all of them or those that move, and with the latest events, where the VIPs are too many to be shown. Without these the rest is
 * shown. */
static void show(struct cli *cli, const struct vipd_value *status, const struct vipd_value *own)
{
    uint64_t total = get_uint(vipd_get(status, "vips"), "total");
    struct vipd_args *args = args_texts("state", total > STATUS_VIPS_MAX ? "moving" : NULL, NULL);
    AUTO_REPLY struct vipd_reply *vips = NULL, *events = NULL;

    if (total > STATUS_VIPS_FEW) {
        (void)!vipd_list(cli->client, "history", NULL, &cli->options, STATUS_EVENTS, &events);
    }
    if (total > 0) {
        (void)!vipd_list(cli->client, "vip.list", args, &cli->options, STATUS_VIPS_MAX, &vips);
    }
    status_show(cli, status, own, result_of(vips), result_of(events));
    vipd_args_free(args);
}

int run_status(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *own = NULL, *status = NULL;
    int r = cli_call(cli, "daemon", NULL, &own);

    if (r != 0) {
        return r;
    }
    r = cli_call(cli, "status", NULL, &status);
    if (r == 0) {
        const struct vipd_value *result = vipd_reply_result(status);
        is_json(cli) ? status_json(cli, result, vipd_reply_result(own), vipd_reply_local(status)) : show(cli, result, vipd_reply_result(own));
    }
    cli->local = false; /* the status says it itself */
    return r;
}
