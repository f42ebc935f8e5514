
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"
#include "cli/cli.h"

/* What helps against an error of the system that the sentence ends with; NULL. */
static const char *remedy_of(const char *text)
{
    static const struct
    {
        int error;
        const char *hint;
    } of[] = {
        { EACCES, "run the command with sudo, or name a file that you have access to" },
        { EPERM, "run the command with sudo, or name a file that you have access to" },
        { ENOSPC, "free some space on that disk (df -h), and run the command again" },
        { EROFS, "name a file on a writable file system" },
        { EISDIR, "name a file, not a directory" },
        { EMFILE, "allow more open files (ulimit -n)" },
    };
    size_t len = strlen(text);

    for (size_t i = 0; i < countof(of); i++) {
        const char *error = strerror(of[i].error);
        if (len > strlen(error) && streq(text + len - strlen(error), error)) {
            return of[i].hint;
        }
    }
    return NULL;
}

#define DONE_NAMED 3

/* What the command has changed before it failed. */
static void say_done(struct cli *cli)
{
    fputs("        before the error, the command succeeded for", stderr);
    for (int i = 0; i < cli->n_done && i < DONE_NAMED; i++) {
        fprintf(stderr, "%s %s", i > 0 ? "," : "", CLEAN(cli->args[i]));
    }
    if (cli->n_done > DONE_NAMED) {
        fprintf(stderr, " and %d more", cli->n_done - DONE_NAMED);
    }
    fputc('\n', stderr);
}

/* outcome: what became of a change that was not refused; else NULL. */
static int tell(struct cli *cli, enum vipd_code code, const char *cause, const char *hint, const char *outcome, const char *text)
{
    char shown[1024];

    /* The exit codes of refusals promise that nothing was changed, so they do not apply after a partial change. */
    if (cli->n_done > 0 && code != VIPD_TIMEOUT) {
        code = VIPD_FAILED;
        cause = error_cause_get_word(ERROR_PARTLY_DONE);
    }
    hint = hint != NULL ? hint : remedy_of(text);
    text = utf8_escape_misleading(text, shown, sizeof shown);
    if (cli->said != NULL) {
        snprintf(cli->said, TEXT_SIZE, "%s", text);
    }
    if (cli->quiet) {
        return (int)code;
    }
    fflush(cli->out); /* what was shown before comes before */
    fprintf(stderr, "vipctl: %s\n", text);
    for (const char *line = hint, *end; line != NULL; line = *end != '\0' ? end + 1 : NULL) { /* each line is whole, to be copied */
        end = line + strcspn(line, "\n");
        AUTO_FREE char *one = strndup(line, (size_t)(end - line));
        if (one != NULL) {
            text_clean(one, one, strlen(one) + 1);
        }
        fprintf(stderr, "        %s\n", one != NULL ? one : "");
    }
    if (cli->n_done > 0) {
        say_done(cli);
    }
    if (is_json(cli)) {
        print_open(cli, NULL, '{');
        print_text(cli, "error", text);
        print_text(cli, "cause", cause);
        if (hint != NULL) {
            print_text(cli, "hint", hint);
        }
        if (outcome != NULL) {
            print_text(cli, "outcome", outcome);
        }
        if (cli->n_done > 0) {
            print_open(cli, "done", '[');
            FOR_FIRST(arg, cli->args, cli->n_done) {
                print_text(cli, NULL, *arg);
            }
            print_close(cli);
        }
        print_uint(cli, "code", (uint64_t)code);
        print_close(cli);
    }
    return (int)code;
}

int complain(struct cli *cli, enum error_cause cause, const char *hint, const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    return tell(cli, (enum vipd_code)error_cause_get_exit_code(cause), error_cause_get_word(cause), hint, NULL, text);
}

/* Whether it is about a place in a file, FILE:LINE:COLUMN: and not about how the command was typed. */
static bool has_place(const char *error)
{
    unsigned line, column;
    int end = 0;

    for (const char *at = strchr(error, ':'); at != NULL; at = strchr(at + 1, ':')) {
        if (sscanf(at, ":%9u:%9u: %n", &line, &column, &end) == 2 && end > 0) { /* NOLINT(cert-err34-c): the width bounds them */
            return true;
        }
    }
    return false;
}

int complain_of(struct cli *cli, const struct vipd_reply *reply)
{
    enum vipd_code code = vipd_reply_code(reply);
    const char *error = vipd_reply_error(reply);
    const char *outcome = NULL;
    const char *hint = vipd_reply_hint(reply);
    char help[TEXT_SIZE], placed[1024];

    if (vipd_reply_unknown(reply)) {
        outcome = "unknown";
    } else if (code == VIPD_TIMEOUT && vipd_reply_index(reply) > 0) {
        outcome = "committed";
    }
    /* An error with another cause is in a file if its message has a position. */
    bool is_about_file = streq(vipd_reply_cause(reply), error_cause_get_word(ERROR_INVALID_DOCUMENT)) || (error != NULL && has_place(error));
    if (error != NULL && !is_about_file) {
        error = option_place(cli, error, placed, sizeof placed);
    }
    if (hint == NULL && code == VIPD_USAGE && cli->command != NULL && !is_about_file) {
        TEXT_PRINT(help, "vipctl %s --help lists the options, with examples", cli->command->words);
        hint = help;
    } else if (hint == NULL && code == VIPD_CONFLICT && cli->command != NULL && streq(cli->command->words, "vip add")) {
        hint = "vipctl vip list shows the existing VIPs; to change or rename (--name) a VIP, use vipctl vip set";
    }
    return tell(cli, code, vipd_reply_cause(reply), hint, outcome, error != NULL ? error : "refused");
}
