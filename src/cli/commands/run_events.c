/* vipctl events: what happened, a sentence a line, and with --follow what happens.
 *
 * Following asks again and again from the place behind the last event; the daemon answers when there is one. A daemon that is
 * away is waited for, and the events of that time are told when it is back: other nodes brought them about, and this one
 * learned of them. What the cluster itself has forgotten by then is told as a number. */

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/output/phrases.h"

#define NEWEST 20     /* events, when nothing else is said */
#define PAGE_MAX 1000 /* that following begins with */
#define ALONE_TOLD 4  /* answers without a majority until it is told; without news one takes two seconds */
#define SENTENCE_SIZE 640
#define AWAY_MS 200   /* from one look for a daemon that is away to the next */

/* ------------------------------------------------------------------------------------------------------------ lines */

/* What the lines before say already. */
struct lines
{
    char day[16];
};

static enum colour colour_of(const struct vipd_value *row)
{
    const char *severity = get_text_or(row, "severity", "info");

    if (get_bool(row, "over")) {
        return COLOUR_GOOD;
    }
    if (streq(severity, "critical")) {
        return COLOUR_BAD;
    }
    return streq(severity, "warning") ? COLOUR_WARN : COLOUR_NONE;
}

static void show_line(struct cli *cli, struct lines *lines, const struct vipd_value *row, const char *text)
{
    int64_t at_ms = get_int(row, "at_ms");
    const char *who = get_text_or(row, "who", NULL);
    char time[TEXT_SIZE];

    text_time(at_ms, time);
    if (strncmp(lines->day, time, 10) != 0) {
        TEXT_PRINT(lines->day, "%.10s", time);
        say(cli, "%s\n", COLOURED(lines->day, COLOUR_FAINT));
    }
    say(cli, "%.8s.%03d  %s", strlen(time) > 11 ? time + 11 : "-", (int)(at_ms % 1000),
           COLOURED(CLEAN(text), colour_of(row)));
    if (vipd_get(row, "took_ms") != NULL && vipd_get(row, "until") == NULL) {
        say(cli, " (%s)", TOOK(get_int(row, "took_ms")));
    }
    if (who != NULL) {
        say(cli, ", by %s", CLEAN(who));
    }
    if (vipd_get(row, "sudo_user") != NULL) {
        say(cli, " (%s)", CLEAN(get_text(row, "sudo_user")));
    }
    say(cli, "\n");
}

static void show_event(struct cli *cli, struct lines *lines, const struct vipd_value *row)
{
    show_line(cli, lines, row, get_text(row, "text"));
}

static void show_events(struct cli *cli, struct lines *lines, const struct vipd_value *rows)
{
    FOR_EACH (row, rows) {
        if (is_json(cli)) {
            print_value(cli, NULL, row);
        } else {
            show_event(cli, lines, row);
        }
    }
}

/* ------------------------------------------------------------------------------------------------ one line for a cause */

static bool is_in_group(const struct vipd_value *row, const char *group)
{
    return row != NULL && group != NULL && has_text(row, "part_of", group);
}

/* Returns the row after those that the daemon has put into one group with `row`. *ret_move is the first move among them, or NULL. */
static const struct vipd_value *end_of(const struct vipd_value *row, const struct vipd_value **ret_move)
{
    const char *group = get_text_or(row, "part_of", NULL);
    const struct vipd_value *next = vipd_next(row);

    *ret_move = is_in_group(next, group) ? next : NULL;
    if (has_text(row, "kind", "move")) {
        *ret_move = row;
    }
    while (is_in_group(next, group)) {
        next = vipd_next(next);
    }
    return next;
}

/* "node b failed; 25 VIPs moved to 11 nodes" */
static void show_cause(struct cli *cli, struct lines *lines, const struct vipd_value *row, const struct vipd_value *move, const struct vipd_value *end)
{
    const char *text = get_text(row, "text"), *to = NULL;
    unsigned n = 0, nowhere = 0, nodes = 0;
    struct buffer line = buffer_from_array((char[SENTENCE_SIZE]){ 0 }, SENTENCE_SIZE);

    for (const struct vipd_value *at = move; at != end; at = vipd_next(at)) {
        const char *name = get_text_or(at, "to", NULL);
        bool seen = name == NULL;
        for (const struct vipd_value *before = move; before != at && !seen; before = vipd_next(before)) {
            seen = has_text(before, "to", name);
        }
        nodes += !seen;
        to = seen ? to : name;
        nowhere += name == NULL;
        n++;
    }
    if (row == move && n == 1) {
        show_event(cli, lines, row);
        return;
    }
    if (row != move) {
        buffer_append(&line, text);
    }
    if (n == 1) {
        buffer_print(buffer_append_separator(&line, "; "), "VIP %s %s", get_text(move, "subject"), nowhere > 0 ? "has no owner" : "moved");
    } else if (n > nowhere) {
        buffer_print(buffer_append_separator(&line, "; "), "%u VIP%s moved", n - nowhere, plural(n - nowhere));
    }
    if (nodes == 1) {
        buffer_print(&line, " to %s", to);
    } else if (nodes > 1) {
        buffer_print(&line, " to %u nodes", nodes);
    }
    if (n > 1 && nowhere > 0) {
        buffer_print(buffer_append_separator(&line, "; "), "%u %s%s no owner", nowhere, nodes == 0 ? "VIPs " : "", nowhere == 1 ? "has" : "have");
    }
    if (row == move) {
        buffer_print(&line, ": %.200s", get_text(row, "why"));
    }
    show_line(cli, lines, row, line.bytes);
}

/* The last `max` of these lines; 0: all. Returns whether older lines were left out. */
static bool show_causes(struct cli *cli, struct lines *lines, const struct vipd_value *rows, uint32_t max)
{
    const struct vipd_value *move;
    uint32_t n = 0;

    for (const struct vipd_value *row = vipd_first(rows); row != NULL; row = end_of(row, &move)) {
        n++;
    }
    bool is_cut = max != 0 && n > max;
    for (const struct vipd_value *row = vipd_first(rows), *end; row != NULL; row = end) {
        end = end_of(row, &move);
        bool is_too_old = max != 0 && n > max;
        n--;
        if (is_too_old) {
            continue;
        }
        if (move != NULL) {
            show_cause(cli, lines, row, move, end);
        } else {
            show_event(cli, lines, row);
        }
    }
    return is_cut;
}

static void show_missed(struct cli *cli, uint64_t missed)
{
    if (missed > 0 && is_json(cli)) {
        print_open(cli, NULL, '{');
        print_text(cli, "kind", "missed");
        print_uint(cli, "count", missed);
        print_close(cli);
    } else if (missed > 0) {
        say(cli, "%s\n", COLOURED(FORMAT_TEMP("%ju events are missing here: they were overwritten before they could be read", missed), COLOUR_WARN));
    }
}

/* -------------------------------------------------------------------------------------------------------- following */

struct following
{
    struct cli *cli;
    struct vipd_position position;
    struct lines lines;
    bool away;   /* the daemon; and it was said */
    bool alone;  /* no majority supports its node; likewise */
    int n_alone; /* answers in a row that say so: a node that starts has none for a moment */
};

/* The daemon is away, which is told once; or, with false, it is back. */
static void note_away(struct following *f, bool away)
{
    if (away != f->away) {
        fflush(f->cli->out);
        fputs(away ? "vipctl: lost the connection to the daemon; waiting for it\n" : "vipctl: reconnected to the daemon\n", stderr);
    }
    f->away = away;
}

static void note_alone(struct following *f, bool alone)
{
    f->n_alone = alone ? f->n_alone + 1 : 0;
    alone = alone && (f->alone || f->n_alone >= ALONE_TOLD);
    if (alone != f->alone) {
        fflush(f->cli->out);
        fputs(alone ? "vipctl: this node has no quorum, so events on other nodes are not shown\n"
                    : "vipctl: this node has a quorum again\n",
              stderr);
    }
    f->alone = alone;
}

static bool is_away(int r)
{
    return r == -ENOENT || r == -ECONNREFUSED || r == -ECONNRESET || r == -EPIPE || r == -EAGAIN;
}

/* One answer. 0: go on. */
static int follow_once(struct following *f, const struct vipd_args *args, uint32_t newest)
{
    struct vipd_reply *reply;
    bool begun = f->position.begun;
    int r = cli_events(f->cli, args, &f->position, newest, &reply);

    if (r == 0 && vipd_reply_code(reply) == VIPD_DONE) {
        const struct vipd_value *result = vipd_reply_result(reply);
        note_away(f, false);
        show_missed(f->cli, get_uint(result, "missed"));
        show_events(f->cli, &f->lines, vipd_get(result, "rows"));
        fflush(f->cli->out);
        note_alone(f, !vipd_bool(vipd_get(result, "quorum"), true));
        vipd_reply_free(reply);
        return 0;
    }
    bool away = begun && (r < 0 ? is_away(r) : vipd_reply_code(reply) == VIPD_TIMEOUT);
    if (away) {
        note_away(f, true);
        if (r == 0) {
            vipd_reply_free(reply);
        }
        (void)poll(NULL, 0, AWAY_MS);
        return 0;
    }
    return cli_failed(f->cli, r, r == 0 ? reply : NULL);
}

static int follow(struct cli *cli, const struct vipd_args *args, uint32_t newest)
{
    struct following f = { .cli = cli };
    int r = 0;

    while (r == 0 && !ferror(cli->out)) {
        r = follow_once(&f, args, newest);
        if (!output_is_read()) {
            (void)raise(SIGPIPE); /* `events --follow | head -1`: as the next event would */
        }
    }
    return r != 0 ? r : VIPD_FAILED;
}

int run_events(struct cli *cli)
{
    struct vipd_args *args = NULL;
    AUTO_REPLY struct vipd_reply *reply = NULL;
    uint32_t newest = NEWEST;
    int r = history_limit(cli, &newest);

    if (r != 0) {
        return r;
    }
    r = history_args(cli, &args);
    if (r != 0) {
        return r;
    }
    if (has_option(cli, "follow") || cli->watch) {
        newest = has_option(cli, "since") && !has_option(cli, "limit") ? PAGE_MAX : newest;
        if (newest <= PAGE_MAX) {
            r = follow(cli, args, newest);
        } else {
            r = complain(cli, ERROR_INVALID_ARGUMENT, "vipctl events without --follow shows more", "--follow can start with at most %d past events", PAGE_MAX);
        }
        vipd_args_free(args);
        return r;
    }
    uint32_t limit = !is_json(cli) && !has_option(cli, "limit") ? PAGE_MAX : newest;
    r = history_rows(cli, args, limit, &reply);
    if (r != 0) {
        return r;
    }
    bool is_cut = vipd_count(vipd_reply_result(reply)) == limit;
    if (is_json(cli)) {
        print_rows(cli, vipd_reply_result(reply));
    } else if (vipd_count(vipd_reply_result(reply)) == 0) {
        say(cli, "no matching events\n");
    } else {
        is_cut |= show_causes(cli, &(struct lines){ .day = "" }, vipd_reply_result(reply), newest);
    }
    if (is_cut) {
        history_warn_of_default_limit(cli);
    }
    return 0;
}
