/* vipctl apply, diff, export, rollback, revisions. */

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/file_text.h"
#include "base/heap.h"
#include "cli/cli.h"
#include "cli/commands/saved_state.h"
#include "import/import.h"

/* --------------------------------------------------------------------------------------------------------- documents */

#define DOCUMENT_MAX (8u << 20) /* bytes; the daemon says the same with the place */
#define FED_MS 2000            /* for the program before a pipe to write */
#define WHEN_FREE_MS 60000      /* for which --when-free waits, unless another --timeout is given */
#define UNDO_WAIT_MS 60000      /* likewise for --undo */
#define PIECE_BYTES (32u << 10) /* of a text of a request */

/* ------------------------------------------------------------------------------------------------------- the request */

/* The whole of a file, or of standard input; an exit code after the complaint. */
static int read_file(struct cli *cli, const char *path, char **ret)
{
    AUTO_FREE char *content = malloc(DOCUMENT_MAX + 1);
    ssize_t got = -ENOMEM;
    if (content != NULL) {
        got = read_whole(path, content, DOCUMENT_MAX + 1);
    }
    if (got < 0) {
        return complain(cli, got == -ENOENT ? ERROR_NOT_FOUND : ERROR_FILE_ERROR, "-f names the document; -f - reads standard input", "cannot read %s: %s", path, file_error((int)-got));
    }
    CLEANUP(file_text_clear) struct file_text text = {0};
    int err = file_text_decode(content, (size_t)got, &text);
    if ((size_t)got > DOCUMENT_MAX || text.size > DOCUMENT_MAX) {
        return complain(cli, ERROR_INVALID_DOCUMENT, "docs/reference/limits.md states the limits", "%s is larger than %u bytes", path, DOCUMENT_MAX);
    }
    if (err != 0) {
        return complain(cli, ERROR_INVALID_DOCUMENT, NULL, "cannot read %s: %s", path, file_error(-err));
    }
    *ret = strndup(text.bytes, text.size);
    if (*ret == NULL) {
        return complain(cli, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    }
    return 0;
}

/* `vipctl apply < cluster.yaml`, `vipctl export | vipctl diff`: standard input has something to read. A pipe that a program merely
 * inherited says nothing, or ends at once. */
static bool is_fed(void)
{
    struct pollfd in = { .fd = STDIN_FILENO, .events = POLLIN };
    struct stat stat;
    int waiting = 0;

    if (fstat(STDIN_FILENO, &stat) < 0) {
        return false;
    }
    if (S_ISREG(stat.st_mode)) {
        return stat.st_size > lseek(STDIN_FILENO, 0, SEEK_CUR);
    }
    if (!S_ISFIFO(stat.st_mode)) {
        return false;
    }
    if (poll(&in, 1, FED_MS) <= 0) {
        return false;
    }
    return ioctl(STDIN_FILENO, FIONREAD, &waiting) == 0 && waiting > 0;
}

struct document_file
{
    const char *name; /* for messages */
    char *text;
};

/* Reads the document that the command line names. Returns 0, and then the caller frees the text, or an exit code. */
static int read_document(struct cli *cli, struct document_file *ret)
{
    const char *path = arguments_option(cli, "file");
    char *text = NULL;

    if (path != NULL && cli->n_args > 0) {
        return complain(cli, ERROR_CONFLICTING_OPTIONS, NULL, "there are two documents, %s and %s", path, cli->args[0]);
    }
    if (cli->n_args > 0) {
        path = cli->args[0];
    } else if (path == NULL && is_fed()) {
        path = "-";
    }
    if (path == NULL) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "for example: -f cluster.yaml; -f - reads standard input", "%s needs a document: -f FILE",
                        cli->command->words);
    }
    int err = read_file(cli, path, &text);
    if (err != 0) {
        return err;
    }
    if (import_recognizes_config(text)) {
        free(text);
        return complain(cli, ERROR_INVALID_DOCUMENT, "convert the file with vipctl import", "%s is another program's configuration", path);
    }
    *ret = (struct document_file){ .name = streq(path, "-") ? "stdin" : path, .text = text };
    return 0;
}

/* Returns the arguments of "diff" or "apply". */
static struct vipd_args *document_args(struct cli *cli, const struct document_file *file)
{
    struct vipd_args *args = vipd_args_new();
    struct vipd_value *pieces = vipd_new_array(args);
    size_t len = strlen(file->text);

    for (size_t at = 0; at < len; at += PIECE_BYTES) {
        char piece[PIECE_BYTES + 1];
        TEXT_COPY(piece, file->text + at);
        vipd_push(args, pieces, vipd_new_text(args, piece));
    }
    args_put(args, "text", pieces);
    args_text(args, "name", file->name);
    if (has_option(cli, "prune")) {
        args_bool(args, "prune", true);
    }
    if (has_option(cli, "undo")) {
        args_bool(args, "undo", true);
    }
    if (has_option(cli, "when-free")) {
        args_bool(args, "when_free", true);
    }
    return args;
}

static int not_a_revision(struct cli *cli, const char *text)
{
    return complain(cli, ERROR_INVALID_ARGUMENT, "see vipctl revisions; vipctl diff -f shows the current revision",
                    "\"%s\" is not a revision", text);
}

/* --------------------------------------------------------------------------------------------------------- changes */

static void show_attributes(struct cli *cli, const struct vipd_value *row, bool added)
{
    FOR_EACH (item, vipd_get(row, "attributes")) {
        const char *key = get_text(item, "key");
        const char *from = get_text_or(item, "from", "-"), *to = get_text_or(item, "to", "-");

        if (added) {
            say(cli, "      %s: %s\n", key, to);
        } else {
            say(cli, "      %s: %s -> %s\n", key, from, to);
        }
    }
}

static void show_change(struct cli *cli, const struct vipd_value *row)
{
    const char *change = get_text(row, "change"), *address = get_text_or(row, "address", NULL);
    const char *what = get_text(row, "what"), *name = get_text(row, "name");
    bool added = streq(change, "add"), deleted = streq(change, "delete");

    if (added) {
        say(cli, "%s %s", COLOURED("+", COLOUR_GOOD), what);
    } else if (deleted) {
        say(cli, "%s %s", COLOURED("-", COLOUR_BAD), what);
    } else {
        say(cli, "%s %s", COLOURED("~", COLOUR_WARN), what);
    }
    say(cli, "%s%s", !streq(what, name) ? " " : "", !streq(what, name) ? name : "");
    say(cli, address != NULL ? " (%s)\n" : "\n", address);
    show_attributes(cli, row, added);
}

static void show_changes(struct cli *cli, const struct vipd_value *result)
{
    const struct vipd_value *rows = vipd_get(result, "changes");
    uint64_t add = get_uint(result, "add"), change = get_uint(result, "change");
    uint64_t gone = get_uint(result, "delete");
    uint64_t vips = 0;

    FOR_EACH (row, rows) {
        show_change(cli, row);
        vips += has_text(row, "what", "vip");
    }
    if (add + change + gone > vips) {
        uint64_t more = add + change + gone - vips;
        say(cli, "and %ju more VIP%s\n", more, plural(more));
    }
    say(cli, "VIPs: %ju to add, %ju to change, %ju to delete\n", add, change, gone);
}

int run_diff(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    struct document_file file = { 0 };
    int r = read_document(cli, &file);

    if (r != 0) {
        return r;
    }
    AUTO_FREE char *text = file.text;
    r = cli_call(cli, "diff", document_args(cli, &file), &reply);
    if (r != 0) {
        return r;
    }
    const struct vipd_value *result = vipd_reply_result(reply);
    if (is_json(cli)) {
        print_map(cli, result, NULL);
    } else if (!get_bool(result, "differs")) {
        say(cli, "nothing would change: the cluster already matches (revision %ju)\n",
               get_uint(result, "revision"));
        tell_warnings(cli, result);
    } else {
        show_changes(cli, result);
        if (vipd_count(vipd_get(result, "moves")) > 0) {
            say(cli, "these VIPs would be moved:\n");
            show_planned_moves(cli, vipd_get(result, "moves"));
        }
        show_effects(cli, result);
        say(cli, "the cluster is at revision %ju\n", get_uint(result, "revision"));
    }
    struct cli aloud = *cli;
    aloud.format = FORMAT_TABLE; /* the changes are the JSON answer */
    if (vipd_get(result, "unsafe") != NULL) {
        return complain(&aloud, ERROR_UNSAFE, get_text_or(result, "hint", NULL), "%s", get_text(result, "unsafe"));
    }
    return 0;
}

/* Sends what changes the cluster as a whole, and shows what it did; frees args. *ret_committed: the cluster has taken it, also where that is
 * not real in time. */
static int change(struct cli *cli, const char *op, struct vipd_args *args, bool *ret_committed)
{
    struct vipd_reply *reply = NULL;
    int r = cli_ask(cli, op, args, &reply);
    *ret_committed = r == 0 && (vipd_reply_code(reply) == VIPD_DONE || vipd_reply_index(reply) != 0);
    if (r != 0 || vipd_reply_code(reply) != VIPD_DONE) {
        return cli_failed(cli, r, reply);
    }
    const struct vipd_value *result = vipd_reply_result(reply);
    uint64_t revision = get_uint(result, "revision");
    if (is_json(cli)) {
        print_answer(cli, reply);
    } else if (!vipd_bool(vipd_get(result, "changed"), true) && !cli->options.dry_run) {
        say(cli, "nothing to change: the cluster already matches (revision %ju)\n", revision);
        tell_warnings(cli, result);
    } else {
        show_changes(cli, result);
        if (cli->options.dry_run) {
            if (vipd_count(vipd_get(result, "moves")) > 0) {
                say(cli, "these VIPs would be moved:\n");
                show_planned_moves(cli, vipd_get(result, "moves"));
            }
            show_effects(cli, result);
            say(cli, "nothing was changed (--dry-run); the cluster is at revision %ju\n", revision);
        } else {
            say(cli, "%s: revision %ju\n", cli->options.wait ? "applied and in effect" : "done", revision);
            tell_warnings(cli, result);
            service_warn_after_document(cli, vipd_get(result, "changes"));
        }
    }
    vipd_reply_free(reply);
    return 0;
}

int run_apply(struct cli *cli)
{
    const char *if_rev = arguments_option(cli, "if-rev");
    struct document_file file = { 0 };
    uint64_t revision = 0;
    bool committed;

    if (if_rev != NULL && !arguments_number(if_rev, INT64_MAX, &revision)) {
        return not_a_revision(cli, if_rev);
    }
    int r = read_document(cli, &file);
    if (r != 0) {
        return r;
    }
    AUTO_FREE char *text = file.text;
    if (has_option(cli, "when-free") && cli->options.timeout_ms == 0) {
        cli->options.timeout_ms = WHEN_FREE_MS;
    }
    if (has_option(cli, "undo")) {
        cli->options.wait = true;
        cli->options.timeout_ms = cli->options.timeout_ms != 0 ? cli->options.timeout_ms : UNDO_WAIT_MS;
    }
    struct vipd_args *args = document_args(cli, &file);
    if (if_rev != NULL) {
        args_int(args, "if_rev", revision);
    }
    r = change(cli, "apply", args, &committed);
    bool may_be_undone = r != 0 && has_option(cli, "undo");
    if (committed && !may_be_undone && has_option(cli, "state") && !cli->options.dry_run) {
        int done = saved_state_restore(cli, text);
        if (r == 0 && done == 0 && cli->options.wait) {
            done = saved_state_wait(cli);
        }
        if (r == 0 && done != 0) {
            r = done == VIPD_TIMEOUT ? VIPD_TIMEOUT : VIPD_FAILED; /* a refusal would say that nothing was changed */
        }
    }
    return r;
}

/* Finds the revision that the last apply made, and the one that it replaced. Returns 0 or an exit code. */
static int find_last_apply(struct cli *cli, uint64_t *ret_made, uint64_t *ret_replaced)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    const struct vipd_options user_options = cli->options;

    cli->options = (struct vipd_options){ .timeout_ms = user_options.timeout_ms };
    int err = cli_call(cli, "revisions", NULL, &reply);
    cli->options = user_options;
    if (err != 0) {
        return err;
    }
    const struct vipd_value *last = vipd_get(vipd_reply_result(reply), "last_apply");
    *ret_made = get_uint(last, "revision");
    *ret_replaced = get_uint(last, "previous");
    if (*ret_made == 0) {
        return complain(cli, ERROR_REVISION_NOT_KEPT, "name one of the revisions that vipctl revisions lists", "the cluster has no record of an apply");
    }
    if (get_bool(last, "undone")) {
        return complain(cli, ERROR_REVISION_CHANGED, "to go to another revision, name one that vipctl revisions lists", "the last apply has already been rolled back");
    }
    if (!get_bool(last, "is_current")) {
        return complain(cli, ERROR_REVISION_CHANGED, FORMAT_TEMP("vipctl rollback %ju undoes the later changes too; add --dry-run to see them", *ret_replaced),
                        "the configuration has been changed since the last apply");
    }
    return 0;
}

int run_rollback(struct cli *cli)
{
    const char *if_rev = arguments_option(cli, "if-rev");
    uint64_t revision = 0, present = 0;
    bool committed;

    if (cli->n_args == 0) {
        int err = find_last_apply(cli, &present, &revision);
        if (err != 0) {
            return err;
        }
    } else if (!arguments_number(cli->args[0], INT64_MAX, &revision)) {
        return not_a_revision(cli, cli->args[0]);
    }
    if (if_rev != NULL && !arguments_number(if_rev, INT64_MAX, &present)) {
        return not_a_revision(cli, if_rev);
    }
    struct vipd_args *args = vipd_args_new();
    args_int(args, "revision", revision);
    if (if_rev != NULL || cli->n_args == 0) {
        args_int(args, "if_rev", present);
    }
    return change(cli, "rollback", args, &committed);
}

/* ---------------------------------------------------------------------------------------------------------- export */

static void print_export(struct cli *cli, const struct vipd_value *result)
{
    say(cli, "# cluster %s, revision %ju\n", get_text(result, "cluster"), get_uint(result, "revision"));
    FOR_EACH (piece, vipd_get(result, "text")) {
        fputs(vipd_text(piece, ""), cli->out);
    }
}

/* Requests the document, with its secrets if an option asks for them. Returns 0 or an exit code. */
static int request_export(struct cli *cli, struct vipd_reply **ret)
{
    struct vipd_reply *reply = NULL;

    if (!has_option(cli, "secrets") && !has_option(cli, "state")) {
        return cli_call(cli, "export", NULL, ret);
    }
    struct vipd_args *args = vipd_args_new();
    args_bool(args, "secrets", true);
    int err = cli_ask(cli, "export", args, &reply);
    if (err == 0 && vipd_reply_code(reply) == VIPD_DONE) {
        *ret = reply;
        return 0;
    }
    if (err != 0 || has_option(cli, "secrets") || !streq(vipd_reply_cause(reply), error_cause_get_word(ERROR_NOT_ALLOWED))) {
        return cli_failed(cli, err, reply);
    }
    vipd_reply_free(reply);
    fputs("vipctl: warning: this backup has no secrets, such as the URLs of webhooks, because only administrators may read them\n", stderr);
    return cli_call(cli, "export", NULL, ret);
}

int run_export(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = request_export(cli, &reply);

    if (r != 0) {
        return r;
    }
    const struct vipd_value *result = vipd_reply_result(reply);
    bool state = has_option(cli, "state");
    if (get_bool(result, "secrets")) {
        secret_protect_output("the URLs of webhooks, which are passwords");
    }
    if (!is_json(cli) || cli->format == FORMAT_YAML) { /* the document is YAML */
        print_export(cli, result);
        if (state) {
            r = saved_state_print(cli);
        }
    } else {
        print_open(cli, NULL, '{');
        print_items(cli, result, NULL);
        if (state) {
            print_open(cli, "state", '[');
            r = saved_state_print(cli);
            print_close(cli);
        }
        print_close(cli);
    }
    return r;
}

static const char *cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    if (!streq(key, "until_ms")) {
        return NULL;
    }
    if (get_bool(row, "current")) {
        return "now";
    }
    return text_time(get_int(row, key), buf);
}

int run_revisions(struct cli *cli)
{
    return cli_rows(cli, "revisions", NULL, "no revisions yet", ">REVISION:revision UNTIL:until_ms", cell);
}
