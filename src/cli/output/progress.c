/* How a rolling maintenance goes on, for a person who watches: on a terminal a block of lines that is drawn again and again, with the command's output
 * running by above it; elsewhere one line for each stage. */

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include "base/fnv.h"
#include "base/utf8.h"
#include "cli/commands/maintenance.h"
#include "cli/output/phrases.h"

#define LINE_SIZE 1024
#define WHOLE UINT_MAX /* columns: nothing is cut */
#define WIDTH_DEFAULT 80
#define COMMAND_SIZE 4096 /* of COMMAND with its quotes */
#define BAR 20
#define NODES_SHOWN 64
#define WAITS_REMEMBERED 16
#define EARLY_MAX 65536
#define QUIET_WAIT_MS 5000 /* Plain output does not explain a shorter wait for a node. */

struct progress
{
    bool quiet;    /* the answer is JSON: what is shown on the way goes to standard error */
    bool terminal; /* the block is drawn again and again */
    FILE *to;
    unsigned lines;        /* of the block, as it stands on the screen */
    char line[LINE_SIZE];  /* of output, not complete yet */
    size_t line_len;
    int shown[NODES_SHOWN]; /* plain: how many stages of each node were told */
    char told[128];         /* plain: the last node whose command was told to begin ... */
    char *early;            /* ... and output of a later one, which waits for that */
    size_t early_len;
    char wait[LINE_SIZE]; /* plain: the last line about open connections that was printed */
    uint64_t waits[WAITS_REMEMBERED]; /* plain: a ring with the hashes of the reasons why nodes were not healthy yet */
    unsigned n_waits;
    char reset_on[128];   /* the last node whose reset connections were reported */
    bool said_away;
    char state[16];
    unsigned turns;
};

const char *progress_command(const struct vipd_value *row, char *buf, size_t size)
{
    const struct vipd_value *words = vipd_get(row, "command");
    size_t used = 0;

    buf[0] = '\0';
    for (const struct vipd_value *word = vipd_first(words); word != NULL && used + 1 < size; word = vipd_next(word)) {
        const char *text = vipd_text(word, "");
        bool plain = text[0] != '\0' && text[strcspn(text, " \t\n\"'\\$;&|<>()*?")] == '\0';
        int n = snprintf(buf + used, size - used, plain ? "%s%s" : "%s'%s'", used > 0 ? " " : "", text);
        used += n > 0 ? (size_t)n : 0;
    }
    if (used == 0) {
        snprintf(buf, size, "(only administrators can see the command)");
    }
    return text_clean(buf, buf, size);
}

static unsigned width_of(void)
{
    struct winsize size = { 0 };

    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col >= 40 ? size.ws_col : WIDTH_DEFAULT;
}

static unsigned height_of(void)
{
    struct winsize size = { 0 };

    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row >= 10 ? size.ws_row : 24;
}

/* As much of the text as fits into `room` columns, where a character of UTF-8 takes one, with a sign where it was cut; at most size - 1
 * bytes. */
static void cut(char *to, size_t size, const char *text, unsigned room)
{
    unsigned columns = 0;
    size_t n = 0, step;

    for (; *text != '\0' && columns < room; text += step, columns++) {
        uint32_t code;

        step = utf8_decode_char(text, &code);
        bool control = utf8_is_control(code);
        if (n + step >= size) {
            break;
        }
        memcpy(to + n, control ? " " : text, control ? 1 : step);
        n += control ? 1 : step;
    }
    to[n] = '\0';
    if (*text != '\0' && room >= 6) {
        size_t at = n;
        for (int back = 0; back < 3 && at > 0; back++) {
            at--;
            while (at > 0 && ((unsigned char)to[at] & 0xc0) == 0x80) {
                at--;
            }
        }
        strcpy(to + at, "...");
    }
}

/* ----------------------------------------------------------------------------------------------------------- the block */

/* What a person calls it. */
static const char *name_of(const char *state)
{
    return streq(state, "running") ? "command" : state;
}

static void add_took(const struct vipd_value *node, const char *key, const char *what, struct buffer *text)
{
    const struct vipd_value *took = vipd_get(node, key);

    if (took != NULL) {
        buffer_print(buffer_append_separator(text, ", "), "%s %s", what, TOOK(vipd_int(took, 0)));
    }
}

/* "drain 350ms, command 4.2s, healthy 3.0s", and since when what is under way is. */
static void stages_of(const struct vipd_value *row, const struct vipd_value *node, char *buf, size_t size)
{
    const char *state = get_text(node, "state");
    struct buffer text = buffer_from_array(buf, size);

    add_took(node, "drain_ms", "drain", &text);
    add_took(node, "command_ms", "command", &text);
    add_took(node, "return_ms", streq(state, "failed") ? "waited" : "healthy", &text);
    if (has_text(row, "node", get_text(node, "name")) && !streq(state, "failed")) {
        buffer_print(buffer_append_separator(&text, ", "), "%s for %s", streq(state, "returning") ? "waited" : name_of(state),
                     TOOK(wall_ms() - get_int(node, "since_ms")));
    }
    if (streq(state, "done") && get_bool(node, "was_drained")) {
        buffer_append(&text, "; stays drained, as before");
    }
}

static unsigned name_width(const struct vipd_value *row)
{
    unsigned width = 4;

    FOR_EACH (node, vipd_get(row, "nodes")) {
        size_t len = strlen(get_text(node, "name"));
        width = len > width ? (unsigned)(MIN(len, 24)) : width;
    }
    return width;
}

/* Returns the character that is printed before a node's name. While the node is being worked on, it is a spinner. */
static const char *choose_node_mark(const char *state, bool is_current, bool is_running, unsigned turn)
{
    static const char *const SPINNER[] = { "|", "/", "-", "\\" };

    if (streq(state, "done")) {
        return "*";
    }
    if (streq(state, "failed")) {
        return "!";
    }
    if (is_running && turn > 0) {
        return SPINNER[turn % countof(SPINNER)];
    }
    return is_current ? ">" : " ";
}

static void put_node(FILE *to, const struct vipd_value *row, const struct vipd_value *node, unsigned turn, unsigned width)
{
    const char *state = get_bool(node, "failed") ? "failed" : get_text(node, "state"), *name = get_text(node, "name");
    bool current = has_text(row, "node", name);
    bool moves = current && has_text(row, "state", "running");
    unsigned names = name_width(row);
    char stages[LINE_SIZE], shown[LINE_SIZE];

    const char *mark = choose_node_mark(state, current, moves, turn);
    stages_of(row, node, stages, sizeof stages);
    cut(shown, sizeof shown, stages, width > names + 20 ? width - names - 20 : 0);
    fprintf(to, "  %s %-*.24s  %s  %s\n", mark, (int)names, name, COLOURED(FORMAT_TEMP("%-10s", name_of(state)), text_state_colour(state)), shown);
}

static void count_nodes(const struct vipd_value *row, unsigned *ret_over, unsigned *ret_all)
{
    *ret_over = *ret_all = 0;
    FOR_EACH (node, vipd_get(row, "nodes")) {
        const char *state = get_text(node, "state");
        *ret_over += streq(state, "done") || streq(state, "skipped");
        ++*ret_all;
    }
}

static void put_head(FILE *to, const struct vipd_value *row, unsigned width)
{
    const char *state = get_text(row, "state");
    int64_t end_ms = vipd_int(vipd_get(row, "ended_ms"), wall_ms());
    char bar[BAR + 1], text[COMMAND_SIZE], shown[COMMAND_SIZE];
    unsigned over, all, done = 0;

    count_nodes(row, &over, &all);
    FOR_EACH (node, vipd_get(row, "nodes")) {
        done += has_text(node, "state", "done");
    }
    memset(bar, '.', BAR);
    memset(bar, '#', all > 0 ? BAR * done / all : 0);
    bar[BAR] = '\0';
    fprintf(to, "maintenance %s  [%s]  %u of %u nodes  %s\n", streq(state, "running") ? "is running" : state, bar, done, all,
            TOOK(end_ms - get_int(row, "begun_ms")));
    cut(shown, sizeof shown, progress_command(row, text, sizeof text), width - 3);
    fprintf(to, "  %s\n", shown);
}

/* The lines that fit on the screen, around the node whose turn it is; how many there are. */
static unsigned put_block(FILE *to, const struct vipd_value *row, unsigned turn, unsigned room, unsigned width)
{
    const struct vipd_value *nodes = vipd_get(row, "nodes");
    const char *current = get_text(row, "node");
    unsigned over, all, at = 0, lines = 2, first, i = 0;
    char shown[LINE_SIZE];

    count_nodes(row, &over, &all);
    for (const struct vipd_value *node = vipd_first(nodes); node != NULL; node = vipd_next(node), i++) {
        at = has_text(node, "name", current) ? i : at;
    }
    at = current[0] != '\0' ? at : over;
    first = all <= room || at < room / 2 ? 0 : MIN(at - room / 2, all - room);
    put_head(to, row, width);
    i = 0;
    for (const struct vipd_value *node = vipd_first(nodes); node != NULL; node = vipd_next(node), i++) {
        if (i >= first && i < first + room) {
            put_node(to, row, node, turn, width);
            lines++;
        }
    }
    if (all > room) {
        fprintf(to, "    (%u of %u nodes shown)\n", room, all);
        lines++;
    }
    uint64_t n_kept = get_uint(row, "kept_connections");
    if (n_kept > 0) {
        fprintf(to, "    waiting for %ju open connection%s\n", (uintmax_t)n_kept, plural(n_kept));
        lines++;
    }
    const char *waits = get_text_or(row, "waits", NULL);
    if (waits != NULL) {
        cut(shown, sizeof shown, FORMAT_TEMP("waiting for %s: %s", current, waits), width - 5);
        fprintf(to, "    %s\n", shown);
        lines++;
    }
    return lines;
}

void progress_print(struct cli *cli, const struct vipd_value *row)
{
    (void)put_block(cli->out, row, 0, NODES_SHOWN, WHOLE);
}

static void erase(struct progress *p)
{
    if (p->lines > 0) {
        fprintf(p->to, "\033[%uA\r\033[J", p->lines);
        p->lines = 0;
    }
}

/* ------------------------------------------------------------------------------------------------------- plain lines */

static void note(struct progress *p, const char *node, const char *what)
{
    fprintf(p->to, "%s  %s: %s\n", CLOCK_TEXT(wall_ms(), "%T"), node, what);
}

/* Output that came before it was told that its command begins. */
static void put_early(struct progress *p)
{
    if (p->early_len > 0) {
        fwrite(p->early, 1, p->early_len, p->to);
    }
    free(p->early);
    p->early = NULL;
    p->early_len = 0;
}

/* "node | text"; false: it is printed at once. */
static bool keep_early(struct progress *p, const char *line)
{
    size_t len = strlen(line), told = strlen(p->told);
    bool of_told = told > 0 && strncmp(line, p->told, told) == 0 && strncmp(line + told, " | ", 3) == 0;
    char *more = NULL;

    if (!of_told && p->early_len + len <= EARLY_MAX) {
        more = realloc(p->early, p->early_len + len + 1);
    }
    if (more == NULL) {
        put_early(p);
        return false;
    }
    p->early = more;
    memcpy(p->early + p->early_len, line, len);
    p->early[p->early_len + len] = '\n';
    p->early_len += len + 1;
    return true;
}

static void say_took(struct progress *p, const struct vipd_value *node, const char *key, const char *what)
{
    note(p, get_text(node, "name"), FORMAT_TEMP("%s (%s)", what, TOOK(get_int(node, key))));
}

/* The stages of one node in a rolling maintenance. Those up to STAGE_DONE are passed in this order. */
enum node_stage
{
    STAGE_WAITING = 0,
    STAGE_DRAINING,
    STAGE_DRAINED,
    STAGE_RUNNING,
    STAGE_RETURNING,
    STAGE_DONE,
    STAGE_FAILED,
    STAGE_SKIPPED,
};

/* How far it is, in stages that are told; a failure is told once, and what comes after it anew. */
static int stage_of(const char *state)
{
    static const char *const stages[] = { "waiting", "draining", "drained", "running", "returning", "done", "failed" };
    static_assert(countof(stages) == STAGE_SKIPPED, "every stage before STAGE_SKIPPED has a name");

    for (int i = 0; i < STAGE_SKIPPED; i++) {
        if (streq(stages[i], state)) {
            return i;
        }
    }
    return STAGE_SKIPPED;
}

/* Returns the last stage that a failed node had reached. */
static int get_stage_before_failure(const struct vipd_value *node)
{
    if (vipd_get(node, "return_ms") != NULL) {
        return STAGE_RETURNING;
    }
    return vipd_get(node, "command_ms") != NULL ? STAGE_RUNNING : STAGE_DRAINING;
}

/* Prints the line that says that a node has reached a stage. */
static void print_stage_reached(struct progress *p, const struct vipd_value *node, enum node_stage stage)
{
    const char *name = get_text(node, "name");

    switch (stage) {
    case STAGE_DRAINING:
        note(p, name, "draining");
        break;
    case STAGE_DRAINED:
        say_took(p, node, "drain_ms", "drained");
        break;
    case STAGE_RUNNING:
        note(p, name, "command started");
        TEXT_COPY(p->told, name);
        put_early(p);
        break;
    case STAGE_RETURNING:
        say_took(p, node, "command_ms", "command finished; waiting until the node is healthy");
        break;
    case STAGE_DONE:
        say_took(p, node, "return_ms", get_bool(node, "was_drained") ? "healthy; it stays drained, as before" : "healthy, and in service again");
        break;
    case STAGE_WAITING:
    case STAGE_FAILED:
    case STAGE_SKIPPED:
        break;
    }
}

static void tell_node(struct progress *p, const struct vipd_value *row, const struct vipd_value *node, int *shown)
{
    const char *state = get_text(node, "state"), *name = get_text(node, "name");
    const char *why = get_text(row, "why");
    int now = stage_of(state), upto = now;

    if (now == STAGE_FAILED) {
        upto = get_stage_before_failure(node);
    } else if (now == STAGE_SKIPPED) { /* no further than it was told, or than it is known */
        upto = get_bool(node, "left_drained") && *shown < STAGE_RUNNING ? STAGE_RUNNING : *shown;
    }
    if (*shown >= STAGE_FAILED || (now < *shown && now < STAGE_DONE)) {
        *shown = MAX(now - 1, STAGE_WAITING);
    }
    for (int stage = *shown + 1; stage <= upto && stage <= STAGE_DONE; stage++) {
        print_stage_reached(p, node, (enum node_stage)stage);
    }
    if (now == STAGE_FAILED && *shown < STAGE_FAILED) {
        note(p, name, FORMAT_TEMP("FAILED: %.200s", why));
    } else if (now == STAGE_SKIPPED && *shown < STAGE_SKIPPED && *shown > STAGE_WAITING) {
        note(p, name, "skipped");
    }
    *shown = now;
}

/* Prints why the current node is not healthy yet, once the wait is unusually long. Each reason is printed once. */
static void print_wait(struct progress *p, const struct vipd_value *row, const struct vipd_value *node)
{
    const char *why = get_text_or(row, "waits", NULL);
    char wait[LINE_SIZE];

    if (why == NULL || !has_text(node, "state", "returning") || wall_ms() - get_int(node, "since_ms") < QUIET_WAIT_MS) {
        return;
    }
    TEXT_PRINT(wait, "waiting up to %s for %s: %s", TOOK(get_int(row, "return_ms")), get_text(node, "name"), why);
    uint64_t hash = fnv64_update(FNV64_OFFSET_BASIS, wait, strlen(wait));
    FOR_ALL(printed, p->waits) {
        if (*printed == hash) {
            return;
        }
    }
    p->waits[p->n_waits % WAITS_REMEMBERED] = hash;
    p->n_waits++;
    note(p, "maintenance", wait);
}

/* Prints for how many connections the drain of the current node waits, whenever that number changes. */
static void print_kept_connections(struct progress *p, const struct vipd_value *row, const struct vipd_value *node)
{
    int64_t n_kept = get_int(row, "kept_connections");
    char wait[LINE_SIZE];

    if (n_kept == 0 || !has_text(node, "state", "draining")) {
        return;
    }
    TEXT_PRINT(wait, "waiting for %jd open connection%s", (intmax_t)n_kept, plural((uint64_t)n_kept));
    if (!streq(wait, p->wait)) {
        note(p, get_text(node, "name"), wait);
        TEXT_COPY(p->wait, wait);
    }
}

/* Prints once for each node how many connections its drain has reset. */
static void print_reset_connections(struct progress *p, const struct vipd_value *row)
{
    uint64_t n_reset = get_uint(row, "reset_connections");
    char text[LINE_SIZE];

    if (n_reset == 0 || get_uint(row, "kept_connections") > 0 || has_text(row, "node", p->reset_on)) {
        return;
    }
    TEXT_COPY(p->reset_on, get_text(row, "node"));
    TEXT_PRINT(text, RESET_CONNECTIONS_FORMAT, (uintmax_t)n_reset, plural(n_reset));
    note(p, p->reset_on, text);
}

static void tell(struct progress *p, const struct vipd_value *row)
{
    const char *state = get_text(row, "state");
    int i = 0;

    for (const struct vipd_value *node = vipd_first(vipd_get(row, "nodes")); node != NULL && i < NODES_SHOWN; node = vipd_next(node)) {
        tell_node(p, row, node, &p->shown[i++]);
        print_wait(p, row, node);
        print_kept_connections(p, row, node);
    }
    if (!streq(state, p->state) && (streq(state, "paused") || streq(p->state, "paused"))) {
        note(p, "maintenance", streq(state, "paused") ? "paused" : "resumed");
    }
    TEXT_COPY(p->state, state);
}

/* ----------------------------------------------------------------------------------------------------------- the face */

struct progress *progress_open(struct cli *cli)
{
    struct progress *p = calloc(1, sizeof *p);

    must(p != NULL);
    p->quiet = is_json(cli);
    p->terminal = !p->quiet && isatty(STDOUT_FILENO);
    p->to = p->quiet ? stderr : cli->out;
    TEXT_PRINT(p->state, "running");
    return p;
}

void progress_output(struct progress *p, const char *bytes, size_t len)
{
    char clean[LINE_SIZE];

    FOR_FIRST(byte, bytes, len) {
        if (*byte != '\n' && p->line_len + 1 < sizeof p->line) {
            p->line[p->line_len++] = *byte;
            continue;
        }
        p->line[p->line_len] = '\0';
        p->line_len = 0;
        erase(p);
        cut(clean, sizeof clean, p->line, p->terminal ? width_of() - 1 : LINE_SIZE);
        if (p->terminal || !keep_early(p, clean)) {
            fprintf(p->to, "%s\n", clean);
        }
    }
    fflush(p->to);
}

void progress_show(struct progress *p, const struct vipd_value *row)
{
    p->turns++;
    if (row == NULL) {
        if (!p->said_away && !p->terminal) {
            note(p, "maintenance", "the local daemon is not responding; retrying");
            p->said_away = true;
        }
    } else if (p->terminal) {
        erase(p);
        print_reset_connections(p, row);
        p->lines = put_block(p->to, row, p->turns, height_of() - 6, width_of());
    } else {
        p->said_away = false;
        tell(p, row);
        print_reset_connections(p, row);
    }
    fflush(p->to);
}

void progress_close(struct progress *p)
{
    put_early(p);
    fflush(p->to);
    free(p);
}

/* ------------------------------------------------------------------------ what came of it, and what can be done next */

static void put_tail(struct cli *cli, const struct vipd_value *row)
{
    const char *tail = get_text_or(row, "tail", NULL);
    char line[LINE_SIZE];

    if (tail == NULL) {
        return;
    }
    say(cli, "last lines of its output:\n");
    while (*tail != '\0') {
        size_t n = strcspn(tail, "\n");
        TEXT_PRINT(line, "%.*s", (int)MIN(n, LINE_SIZE - 1), tail);
        char shown[LINE_SIZE];
        cut(shown, sizeof shown, line, WHOLE);
        say(cli, "  %s\n", COLOURED(shown, COLOUR_FAINT));
        tail += n + (tail[n] == '\n');
    }
}

static void tell_stopped(struct cli *cli, const struct vipd_value *row)
{
    const char *node = get_text_or(row, "node", NULL), *why = get_text(row, "why");
    const struct vipd_value *at = vipd_first(vipd_get(row, "nodes"));

    while (node != NULL && at != NULL && !has_text(at, "name", node)) {
        at = vipd_next(at);
    }
    if (node != NULL) {
        say(cli, "%s\n", COLOURED(FORMAT_TEMP("stopped at %s: %s", node, why), COLOUR_BAD));
    } else {
        say(cli, "%s\n", COLOURED(FORMAT_TEMP("stopped: %s", why), COLOUR_BAD));
        say(cli, "fix the problem and run vipctl maintenance resume, or run vipctl maintenance abort\n");
        return;
    }
    bool returned = vipd_get(at, "return_ms") != NULL, ran = vipd_get(at, "command_ms") != NULL;
    if (ran && !returned) {
        put_tail(cli, row);
    }
    say(cli, "%s stays drained; no other node is touched. After you fix the problem:\n", node);
    const char *retry = ran ? "runs the command there again, then continues" : "drains the node again, then continues";
    say(cli, "  vipctl maintenance resume            %s\n", returned ? "waits for the node again, then continues" : retry);
    if (ran) {
        say(cli, "  vipctl maintenance resume %-11s%s\n", returned ? "--retry" : "--done",
               returned ? "runs the command there again" : "treats the command as done");
    }
    if (ran) {
        say(cli, "  vipctl maintenance abort             cancels the maintenance; then vipctl undrain %s\n", node);
    } else {
        say(cli, "  vipctl maintenance abort             cancels the maintenance and undrains %s, so VIPs may move back\n", node);
    }
}

static void tell_paused(struct cli *cli, const struct vipd_value *row)
{
    const char *node = get_text_or(row, "node", NULL), *step = get_text(row, "step");
    bool lost = get_bool(row, "lost"), running = streq(step, "running");

    if (lost && running) {
        say(cli, "paused: the vipctl that ran the command on %s is gone\n"
                 "it is not known whether the command finished; %s stays drained. Check that node, then:\n"
                 "  vipctl maintenance resume --retry    runs the command there again, then continues\n"
                 "  vipctl maintenance resume --done     treats the command as done, then continues\n"
                 "  vipctl maintenance abort             cancels the maintenance; then vipctl undrain %s\n",
               node, node, node);
        return;
    }
    if (lost) {
        say(cli, "paused: the vipctl that ran the commands is gone; no command was running.\n");
    } else if (running) {
        say(cli, "paused: the command on %s keeps running\nif it succeeds, %s returns to service\n", node, node);
    } else if (node != NULL) {
        say(cli, "paused: %s is %s.\n", node, step);
    } else {
        say(cli, "paused between two nodes.\n");
    }
    say(cli, "to continue: vipctl maintenance resume; to cancel: vipctl maintenance abort\n");
}

static void tell_aborted(struct cli *cli, const struct vipd_value *row)
{
    say(cli, "aborted\n");
    FOR_EACH (node, vipd_get(row, "nodes")) {
        if (get_bool(node, "left_drained")) {
            const char *name = get_text(node, "name");
            say(cli, "%s stays drained, because its command was started; to undo that: vipctl undrain %s\n", name, name);
        }
    }
}

void progress_verdict(struct cli *cli, const struct vipd_value *row)
{
    const char *state = get_text_or(row, "state", "none");
    unsigned over, all;

    count_nodes(row, &over, &all);
    if (streq(state, "done")) {
        say(cli, "done: %u %s in %s\n", all, all == 1 ? "node" : "nodes",
               TOOK(get_int(row, "ended_ms") - get_int(row, "begun_ms")));
    } else if (streq(state, "stopped")) {
        tell_stopped(cli, row);
    } else if (streq(state, "paused")) {
        tell_paused(cli, row);
    } else if (streq(state, "aborted")) {
        tell_aborted(cli, row);
    }
}
