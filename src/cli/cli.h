#ifndef VIPD_CLI_CLI_H
#define VIPD_CLI_CLI_H

/* vipctl: a table of commands (commands.c), one reader of arguments (arguments.c), and a function for each command
 * (run_*.c) that asks by the public client library and shows the answer (print.c, table.c, text.c). */

#include <sys/types.h>

#include "base/buffer.h"
#include "base/error_cause.h"
#include "base/file.h"
#include "base/heap.h"
#include "vipd/client.h"

#define FOR_EACH(item, container) for (const struct vipd_value *item = vipd_first(container); item != NULL; item = vipd_next(item))

static inline const struct vipd_value *result_of(const struct vipd_reply *reply)
{
    return reply == NULL ? NULL : vipd_reply_result(reply);
}

/* Of a reply, or NULL: it is freed with its block. */
#define AUTO_REPLY CLEANUP(reply_free)

static inline void reply_free(struct vipd_reply **reply)
{
    vipd_reply_free(*reply);
}

/* An item of a map; where it has none, or one of another type: otherwise, "", 0 and false. */
static inline const char *get_text_or(const struct vipd_value *map, const char *key, const char *otherwise)
{
    return vipd_text(vipd_get(map, key), otherwise);
}

static inline const char *get_text(const struct vipd_value *map, const char *key)
{
    return get_text_or(map, key, "");
}

static inline bool has_text(const struct vipd_value *map, const char *key, const char *text)
{
    return streq(get_text(map, key), text);
}

static inline uint64_t get_uint(const struct vipd_value *map, const char *key)
{
    return vipd_uint(vipd_get(map, key), 0);
}

static inline int64_t get_int(const struct vipd_value *map, const char *key)
{
    return vipd_int(vipd_get(map, key), 0);
}

static inline bool get_bool(const struct vipd_value *map, const char *key)
{
    return vipd_bool(vipd_get(map, key), false);
}

#define CLI_WORDS_MAX 20000 /* words of a command line behind the command: a shell's `vip add $(list)` */
#define CLI_OPTIONS_MAX 64  /* options given on one command line */
#define TEXT_SIZE 256       /* of what text.c makes */
#define CLI_DEPTH_MAX 24    /* arrays and maps within each other, of what is printed */

enum format
{
    FORMAT_TABLE = 0,
    FORMAT_WIDE, /* a table with every column */
    FORMAT_JSON,
    FORMAT_JSONL, /* lists: one row a line */
    FORMAT_YAML,
};

struct option_spec
{
    const char *name;  /* without dashes */
    char letter;       /* or 0 */
    const char *value; /* "NODE", as help shows it; NULL: a flag */
    const char *help;
};

struct cli;
typedef int command_run(struct cli *cli); /* does a command; its exit code */

struct command
{
    const char *words; /* "vip add" */
    const char *args;  /* "ADDRESS[/LEN]...", as help shows it */
    const char *group; /* heading in the list of commands */
    const char *summary;
    const char *text;     /* more for --help, or NULL */
    const char *examples; /* lines for --help */
    const struct option_spec *options; /* its own, up to one without a name; NULL: none */
    int args_min, args_max;
    bool changes; /* takes --wait, --dry-run, --force */
    command_run *run;
};

/* commands.c, and arguments.c the global options */
extern const struct command *commands;
extern size_t commands_n;
extern const struct option_spec global_options[];
void commands_prepare(void); /* commands.c: once, before any of them is looked at */

struct given
{
    const struct option_spec *option;
    const char *value; /* NULL of a flag */
};

/* An array or a map that is being printed. */
struct level
{
    char close;
    bool any;     /* it has an item */
    bool in_line; /* YAML: the first one stands behind "- " */
};

struct cli
{
    const struct command *command;
    const char **args; /* behind the command's words */
    int n_args;
    int n_done;                 /* of them: what was changed already, by a command that changes several things one after the other */
    struct given given[CLI_OPTIONS_MAX];
    int n_given;
    const char *socket;
    bool has_socket_option;     /* --socket was given; otherwise `socket` is from the environment */
    FILE *out;                  /* all that is printed, complaints aside, goes there */
    struct level levels[CLI_DEPTH_MAX];
    unsigned depth;
    enum format format;
    struct vipd_options options;
    bool help;
    bool version;
    bool watch;                 /* --watch of a command that does not do it by itself */
    uint64_t n_kept_shown;      /* the number of kept connections that a wait has printed last */
    bool quiet;                 /* complaints are not told ... */
    char *said;                 /* ... but kept here, when there is a place: TEXT_SIZE */
    struct vipd_client *client; /* once cli_call() or cli_list() was used */
    bool local;                 /* there was no leader to ask: what is shown is this node's own view */
};

/* arguments.c: 0, or an exit code after the complaint: a line that is not written in full is never read as another one. Without a command,
 * cli->command stays NULL. */
int arguments_read(struct cli *cli, int argc, char **argv);
/* The next word from *at on that is no option and no value of a global one; NULL at the end. */
const char *arguments_word(int argc, char **argv, int *at);
/* Whether several commands begin with that word, which is none itself. */
bool arguments_is_group(const char *word);
/* An option of the command (which may be NULL) or of all: by its name, or, where letter is not 0, by that; NULL. */
const struct option_spec *arguments_spec(const struct command *command, const char *name, size_t len, char letter);
/* Whether a global option means something to the command; NULL: to any. */
bool arguments_suits(const struct option_spec *option, const struct command *command);
/* secret.c. Passwords in the arguments are covered where `ps` reads them; argv then has copies. */
void secret_hide_arguments(int argc, char **argv);
#define SECRET_SIZE 4096
struct secret
{
    const char *what, *mark, *hint; /* "join token"; each has the mark; where they come from */
};
/* The word itself, a file that has it, or - and NULL: standard input. 0, or an exit code after the complaint. */
int secret_read_argument(struct cli *cli, const struct secret *secret, const char *word, char ret[SECRET_SIZE]);
/* Call this before printing a secret. If standard output is a regular file, it gets the mode 0600, or a warning that names `what`. */
void secret_protect_output(const char *what);
/* run_join.c. Puts the parts of an invitation together, and says so; the new argc. */
int arguments_merge_wrapped_invitation(int argc, char **argv);
/* options.c. Value of one of the command's own options, the last one given; NULL. A flag: "". */
const char *arguments_option(struct cli *cli, const char *name);
#define has_option(cli, name) (arguments_option(cli, name) != NULL)
/* A number in digits; false: it is none, or above max. */
bool arguments_number(const char *text, uint64_t max, uint64_t *ret);
/* "10s", "500ms", "2m", "1h", "30" (seconds); false: it is none, or above max_ms. */
bool arguments_duration(const char *text, uint64_t max_ms, uint64_t *ret_ms);
/* The next item of a list like "a, b", which *at goes behind; false: there is none. */
bool arguments_item(const char **at, char *word, size_t size);
/* A file that a user names, or - for standard input: as file_read(). */
ssize_t read_whole(const char *path, char *ret, size_t size);
/* host_files.c: a file that is new, whole and durable; nothing is overwritten. 0, or an exit code after the complaint. owner: NULL for this user. */
struct passwd;
int write_new_file(struct cli *cli, const char *path, const char *text, mode_t mode, const struct passwd *owner);
/* "never" (0), "auto" (1), "10m" and "after 10m"; at most a day. */
bool arguments_failback(const char *text, uint64_t *ret_ms);

/* words.c: the command that these words are, by its own name or an exact synonym, or NULL; the second may be NULL. *ret_n: how many of them it takes. */
const struct command *words_find_command(const char *first, const char *second, int *ret_n);
/* What --output has to say for an option that is a synonym of it; NULL. */
const char *words_find_output_format(const char *option);
/* Whether it begins with a dash that a word processor or web page has put in the place of - or --. */
bool words_has_unicode_dash(const char *word);
/* Returns whether the word is the name of a program whose commands the manual translates, such as pcs. */
bool words_is_other_tool(const char *word);
#define WORDS_NAME_SIZE 32
/* Returns the name of the command, or group of commands, that is most similar to the words, in `ret`, or NULL. `second` may be NULL. */
const char *words_find_similar_command(const char *first, const char *second, char ret[WORDS_NAME_SIZE]);
/* Returns the name of the global option, or of one of `command`, that is most similar to `name`, or NULL. `command` may be NULL. */
const char *words_find_similar_option(const struct command *command, const char *name);

/* options.c: the options that were given, as words for another program, which live as long as vipctl; behind the `n` that there are. */
void options_pass_on(struct cli *cli, const char *words[], int n);
/* host.c: the path of this program, or "". */
char *get_own_executable_path(char ret[PATH_MAX]);
/* options.c: arguments of requests. A text under a key, unless it is NULL. */
void args_put_text(struct vipd_args *args, struct vipd_value *map, const char *key, const char *text);
/* Into the arguments themselves. */
void args_put(struct vipd_args *args, const char *key, struct vipd_value *value);
void args_put_texts(struct vipd_args *args, const char *key, const char *const *texts, int n); /* a list */
#define args_text(args, key, text) args_put_text(args, vipd_args_root(args), key, text)
#define args_int(args, key, n) args_put(args, key, vipd_new_int(args, (int64_t)(n)))
#define args_bool(args, key, yes) args_put(args, key, vipd_new_bool(args, yes))
#define args_named(cli) args_texts("name", (cli)->args[0], NULL)
/* Texts by their keys, up to NULL in the place of a key; those that are NULL are left out. */
struct vipd_args *args_texts(const char *key, ...) __attribute__((sentinel));
/* All that was given for an option, "a,b" and repeated ones alike; none and, of nodes, all are an empty one. */
struct vipd_value *option_list(struct cli *cli, struct vipd_args *args, const char *option);
/* Options that were given, with the keys that a document has for them: each is a list, to which it adds as often as it is given. */
void args_put_lists(struct cli *cli, struct vipd_args *args, struct vipd_value *map, const char *const options[][2], size_t n);
/* options.c: the attributes of VIPs that were given as options, into a map. */
void vip_options_put(struct cli *cli, struct vipd_args *args, struct vipd_value *map);
/* A refusal that begins with a key of the request, with the option that was given for it in its place. */
const char *option_place(struct cli *cli, const char *error, char *ret, size_t size);
/* Likewise the attributes that `next` tells. */
void attribute_options_put(struct cli *cli, struct vipd_args *args, struct vipd_value *map, bool (*next)(unsigned i, struct vipd_attribute *ret));

/* help.c */
void help_overview(FILE *to);
void help_command(FILE *to, const struct command *command);
bool help_group(FILE *to, const char *word); /* the commands that begin with a word; whether there are any */
/* The next line of a command's text, which moves behind it. Lines with two blanks beside each other are a table and stay
 * as they are; others are filled. */
struct help_line
{
    const char *text;
    size_t len; /* without its end */
    bool is_table;
};
struct help_line help_line(const char **text);

void manual(FILE *to); /* help.c: the manual page */

/* ask.c: asking the daemon. Each frees `args`, which may be NULL, and returns 0 with a reply whose code is VIPD_DONE, or an exit code after the complaint. */
int cli_call(struct cli *cli, const char *op, struct vipd_args *args, struct vipd_reply **ret);
int cli_list(struct cli *cli, const char *op, struct vipd_args *args, uint32_t limit, struct vipd_reply **ret);
/* As cli_call() without a complaint about an unreachable daemon: then *ret is NULL. */
int cli_try(struct cli *cli, const char *op, struct vipd_reply **ret);

/* As vipd_call(): 0, or -errno, also when no daemon is there; without a complaint. */
int cli_ask(struct cli *cli, const char *op, struct vipd_args *args, struct vipd_reply **ret);
/* The events behind a position, as vipd_events(): 0, or -errno, also when no daemon is there; cli_failed() complains of it, or
 * of a reply, which it frees. */
int cli_events(struct cli *cli, const struct vipd_args *args, struct vipd_position *position, uint32_t newest,
               struct vipd_reply **ret);
int cli_failed(struct cli *cli, int error, struct vipd_reply *reply);
/* ask.c: one request, whose args (which may be NULL) are freed, and its reply: as JSON, or shown by `show`. */
int cli_show(struct cli *cli, const char *op, struct vipd_args *args, void (*show)(struct cli *cli, const struct vipd_value *result));
/* Likewise a change: "subject: done", or "done" alone without a subject; the sentence below with --dry-run. */
int cli_change(struct cli *cli, const char *op, struct vipd_args *args, const char *subject, const char *done);
/* Prints the warnings that follow a successful change of one kind of object. */
typedef void change_warner(struct cli *cli, const struct vipd_reply *changed);
/* What the first word names, a "service", gets what is in `set`, which the request has as `key`, and --name as its new name. `warn` may be nullptr. */
int cli_define(struct cli *cli, const char *op, const char *kind, struct vipd_args *args, const char *key, struct vipd_value *set, const char *done,
               change_warner *warn);
/* Deletes each that is named; `show` is the operation that knows them. In JSON several are one object; where a later one is refused, the
 * refusal is. */
int cli_delete(struct cli *cli, const char *op, const char *kind, const char *show);
void cli_changed(struct cli *cli, struct vipd_reply *reply, const char *subject, const char *done);
/* Whether `op` ("vip.show") knows the name: 0, or an exit code; and, before several are changed one by one, all that are given. */
int cli_know(struct cli *cli, const char *op, const char *name);
int cli_know_all(struct cli *cli, const char *op);
/* One of several requests was answered; with it so many of the arguments are done. A refusal of a later one then tells so. */
void cli_done(struct cli *cli, const struct vipd_reply *reply, int n_args);
/* What several requests of one command did, as one object. */
void print_changes(struct cli *cli, struct vipd_reply *const *replies, int n);
#define CLI_DRY_RUN "nothing stands against it; nothing was changed (--dry-run)\n"
/* Prints the keys `dry_run` and `would_change` of a JSON answer, if --dry-run was given. */
void print_dry_run_keys(struct cli *cli, bool would_change);
/* Returns whether the result of a dry run says that something would change. A result that does not say counts as yes. */
bool result_would_change(const struct vipd_value *result);

/* Rows of VIPs that would be moved; the answer to a change that is only judged. */
void show_planned_moves(struct cli *cli, const struct vipd_value *rows);
void tell_warnings(struct cli *cli, const struct vipd_value *result);
void show_effects(struct cli *cli, const struct vipd_value *result); /* these, and what becomes of connections to services */
void show_dry_run(struct cli *cli, const struct vipd_value *result);
/* run_service.c: returns the arguments of a "wait" request for the change at log index `index`. `backend` may be NULL. */
struct vipd_args *service_build_wait_args(const char *service, const char *backend, const char *until, uint64_t index);
/* service_warnings.c: warns of an ambiguous list of ports, of a range without --sticky, and of the backends that are known to fail their check. */
void service_warn_after_change(struct cli *cli, const struct vipd_reply *changed);
/* With --wait, warns of the unusable backends of the services that `changes`, the rows of an applied document, add or change. */
void service_warn_after_document(struct cli *cli, const struct vipd_value *changes);

/* complain.c: to standard error as "vipctl: sentence" and the hint; with -o json also an object on standard output.
 * Returns the exit code of `cause`. */
int complain(struct cli *cli, enum error_cause cause, const char *hint, const char *format, ...)
    PRINTF(4, 5);

/* The same of a reply that is not VIPD_DONE; the object says whether the change is "unknown" or "committed", where it was not refused. */
int complain_of(struct cli *cli, const struct vipd_reply *reply);

/* Asks a question and returns whether the user answers yes. With --yes, with JSON output or without a terminal, it returns true at once. */
bool confirm(struct cli *cli, const char *question);

/* text.c: of lines beside each other that differ in one word, the first few are shown. Begins as {0}. */
struct alike
{
    const char *last;
    unsigned n, more;
};
bool alike_shown(struct alike *alike, const char *text);
unsigned alike_more(const struct alike *alike, const char *next); /* how many were left out, where `next` (NULL: the end) is of another kind; else 0 */

/* print.c: a text as it is; a value as JSON or YAML, in a line of its own or, between print_open() and print_close(), as an item with that key (NULL: of an
 * array). */
void say(struct cli *cli, const char *format, ...) PRINTF(2, 3);
void print_open(struct cli *cli, const char *key, char kind); /* '{' or '[' */
void print_close(struct cli *cli);
void print_value(struct cli *cli, const char *key, const struct vipd_value *value);
void print_text(struct cli *cli, const char *key, const char *text); /* NULL: null */
void print_uint(struct cli *cli, const char *key, uint64_t n);
void print_number(struct cli *cli, const char *key, const char *number);
void print_bool(struct cli *cli, const char *key, bool yes);
void print_items(struct cli *cli, const struct vipd_value *container, const char *but); /* all but one of that key, which may be NULL */
/* A value of its own: a map; what a change answered, with its index; rows, with jsonl each in its line. */
void print_map(struct cli *cli, const struct vipd_value *map, const char *but);
void print_answer(struct cli *cli, const struct vipd_reply *reply);
/* Works like print_answer(), for a command that has waited without the client library. */
void print_answer_after_wait(struct cli *cli, const struct vipd_reply *reply, bool has_settled);
void print_rows(struct cli *cli, const struct vipd_value *rows);
bool is_json(const struct cli *cli); /* or YAML */
void json_text(FILE *to, const char *text);
void output_open(struct cli *cli);        /* standard output, clean on a terminal */
bool output_is_read(void);     /* false: it is a pipe whose reader has gone */
void output_clean(char *text); /* takes out control characters and sequences that are not vipctl's own */

/* table.c: rows for people. Columns are "HEADING:key:otherwise", with blanks between them: the heading, with _ for a blank; the item of a row that stands
 * there; what does where a row has none (or nothing). Before it, > stands for numbers, + for a column of -o wide alone, ? for one that is left out
 * where no row has the item. */
enum colour
{
    COLOUR_NONE = 0,
    COLOUR_GOOD,
    COLOUR_WARN,
    COLOUR_BAD,
    COLOUR_FAINT,
};
/* A cell that is more than its item; NULL: the item, and *ret may be its colour. */
typedef const char *cell_text(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret);
struct table;
struct table *table_open(struct cli *cli, const char *columns, const struct vipd_value *rows, cell_text *text); /* text: may be NULL. All of these end vipctl for lack of memory. */
void table_row(struct table *table, const struct vipd_value *row);
void table_close(struct table *table); /* prints */
void table_show(struct cli *cli, const char *columns, const struct vipd_value *rows, cell_text *text); /* the same with all rows */
/* One row, an item in each line behind its heading; empty ones are left out. */
void fields_show(struct cli *cli, const char *fields, const struct vipd_value *row, cell_text *text);
/* ask.c: rows as the format wants them; `none` is said when there are none. */
void show_rows(struct cli *cli, const struct vipd_value *rows, const char *none, const char *columns, cell_text *text);
/* The same with those of a request, whose args (may be NULL) are freed. */
int cli_rows(struct cli *cli, const char *op, struct vipd_args *args, const char *none, const char *columns, cell_text *text);
bool colours(void);
void must(bool has_memory); /* ends vipctl without */
/* `text` in colour when standard output is a terminal; buf is the result's memory. */
const char *coloured(const char *text, enum colour colour, char *buf, size_t size);

int watch_command(struct cli *cli); /* watch.c: runs it each second, until Ctrl-C */

/* text.c */
uint64_t now_ms(void); /* of a clock that goes on while the host is suspended */
int64_t wall_ms(void); /* Unix time */
const char *text_ago(int64_t ms, char buf[TEXT_SIZE]);      /* Unix ms: "3m ago" */
const char *text_time(int64_t ms, char buf[TEXT_SIZE]);     /* Unix ms: local date and time */
const char *text_time_left(uint64_t ms, char buf[TEXT_SIZE]); /* rounded up: "45s", "12m", "3h 20m" */
const char *text_duration(uint64_t ms, char buf[TEXT_SIZE]); /* as options take it: 2s, 500ms */
const char *text_took(int64_t ms, char buf[32]);             /* "350ms", "12.3s", "4m 05s", "2h 10m" */
/* Without control characters, and without those that change the direction of the text around them. `buf` may be the text. */
const char *text_clean(const char *text, char *buf, size_t size);
size_t text_width(const char *text); /* in columns of a terminal */
/* Prints it in lines of `width` columns, broken at blanks, those behind the first one begun with `indent` blanks: it stands there
 * already. */
void text_wrap(FILE *to, const char *text, unsigned width, unsigned indent);
const char *text_join(const struct vipd_value *list, const char *between, char buf[TEXT_SIZE]); /* "a,b", of a map "a=1,b=2" */
const char *text_backend(const struct vipd_value *row, char buf[TEXT_SIZE]); /* its address and port */
/* The same, and coloured(), in memory of the block that they stand in. */
#define AGO(ms) text_ago(ms, (char[TEXT_SIZE]){ 0 })
#define TIME(ms) text_time(ms, (char[TEXT_SIZE]){ 0 })
#define TIME_LEFT(ms) text_time_left(ms, (char[TEXT_SIZE]){ 0 })
#define DURATION(ms) text_duration(ms, (char[TEXT_SIZE]){ 0 })
#define TOOK(ms) text_took(ms, (char[32]){ 0 })
#define JOIN(list) text_join(list, ", ", (char[TEXT_SIZE]){ 0 })
#define BACKEND(row) text_backend(row, (char[TEXT_SIZE]){ 0 })
#define CLEAN(text) text_clean(text, (char[1024]){ 0 }, 1024)
#define COLOURED(text, colour) coloured(text, colour, (char[1200]){ 0 }, 1200)
enum colour text_state_colour(const char *state);
bool text_since(const char *text, int64_t *ret_ms); /* "10m", "now", "today", "@UNIX", "2026-01-31[ 12:30[:00]][Z]" to Unix ms */

/* status.c, also for doctor: a problem, or another finding, behind a mark: its sentence, what follows, and the command. Returns how many lines. */
unsigned status_print_problem(struct cli *cli, const struct vipd_value *row, const char *mark, enum colour of);
/* All of them, up to the first row that is ok; of those that are alike the first few, and `all` shows the others. */
unsigned status_print_problems(struct cli *cli, const struct vipd_value *rows, bool wide, const char *mark, const char *all);

/* run_*.c */
int run_status(struct cli *cli);
int run_vip_add(struct cli *cli);
int run_vip_set(struct cli *cli);
int run_vip_del(struct cli *cli);
int run_vip_list(struct cli *cli);
int run_vip_show(struct cli *cli);
int run_vip_move(struct cli *cli);
int run_vip_enable(struct cli *cli);
int run_vip_disable(struct cli *cli);
int run_vip_pause(struct cli *cli);
int run_vip_resume(struct cli *cli);
int run_group_list(struct cli *cli);
int run_group_show(struct cli *cli);
int run_group_set(struct cli *cli);
int run_hook_list(struct cli *cli);
int run_service_add(struct cli *cli);
int run_service_set(struct cli *cli);
int run_service_del(struct cli *cli);
int run_service_list(struct cli *cli);
int run_service_show(struct cli *cli);
int run_service_drain(struct cli *cli);
int run_service_undrain(struct cli *cli);
int run_explain_service(struct cli *cli);
int run_notify_add(struct cli *cli);
int run_notify_set(struct cli *cli);
int run_notify_del(struct cli *cli);
int run_notify_test(struct cli *cli);
int run_notify_list(struct cli *cli);
int run_notify_show(struct cli *cli);
int run_check_add(struct cli *cli);
int run_check_set(struct cli *cli);
int run_check_del(struct cli *cli);
int run_check_unbar(struct cli *cli);
int run_check_list(struct cli *cli);
int run_check_show(struct cli *cli);
int run_node_list(struct cli *cli);
int run_node_show(struct cli *cli);
int run_node_add(struct cli *cli);
int run_node_set(struct cli *cli);
int run_node_remove(struct cli *cli);
int run_node_promote(struct cli *cli);
int run_node_demote(struct cli *cli);
int run_drain(struct cli *cli);
int run_undrain(struct cli *cli);
int run_explain(struct cli *cli);
int run_plan(struct cli *cli);
int run_history(struct cli *cli);
int run_events(struct cli *cli);
int run_vip_announce(struct cli *cli);
int run_leader(struct cli *cli);
int run_leader_transfer(struct cli *cli);
int run_doctor(struct cli *cli);
int run_metrics(struct cli *cli);
int run_web(struct cli *cli);
int run_settings(struct cli *cli);
int run_bgp(struct cli *cli);
int run_bgp_router(struct cli *cli);
int run_settings_set(struct cli *cli);
int run_rebalance(struct cli *cli);
int run_apply(struct cli *cli);
int run_diff(struct cli *cli);
int run_validate(struct cli *cli);
int run_export(struct cli *cli);
int run_rollback(struct cli *cli);
int run_revisions(struct cli *cli);
int run_maintenance_run(struct cli *cli);
int run_maintenance_status(struct cli *cli);
int run_maintenance_pause(struct cli *cli);
int run_maintenance_resume(struct cli *cli);
int run_maintenance_abort(struct cli *cli);
int run_init(struct cli *cli);
int run_invite(struct cli *cli);
int run_join(struct cli *cli);
int run_reset(struct cli *cli);
int run_takeover(struct cli *cli);
int run_keygen(struct cli *cli);
int run_import(struct cli *cli);
int run_key_list(struct cli *cli);
int run_key_rotate(struct cli *cli);
int run_version(struct cli *cli);
int run_complete(struct cli *cli);
int run_help(struct cli *cli);
#if VIPD_PRETEND_FORMAT
int run_mark(struct cli *cli);
#endif

/* run_setup.c: a key as its file has it, with a newline and a NUL; false, and errno: no random numbers. */
#define KEY_TEXT_SIZE 66
bool random_key(char ret[KEY_TEXT_SIZE]);
const char *setting_name(unsigned i); /* of settings set, from 0 on; NULL: there are no more */
/* run_node.c, also used by status */
/* `only`: NULL for all; at most `max` rows. */
void show_nodes(struct cli *cli, const struct vipd_value *rows, bool (*only)(const struct vipd_value *row), unsigned max);
/* run_history.c, also used by vip show, for `one` VIP */
void show_history(struct cli *cli, const struct vipd_value *rows, bool of_one);
/* ... by events: --limit, when it is given; --vip, --node and --since as arguments of the request. 0, or an exit code. */
int history_limit(struct cli *cli, uint32_t *ret);
int history_args(struct cli *cli, struct vipd_args **ret);
/* The newest `limit` events of these arguments, as cli_list(). Where there are none, what --vip and --node name has to
 * exist. */
int history_rows(struct cli *cli, struct vipd_args *args, uint32_t limit, struct vipd_reply **ret);
/* Reports on standard error that the limit was reached, if the user gave --since and no --limit. */
void history_warn_of_default_limit(struct cli *cli);

#endif
