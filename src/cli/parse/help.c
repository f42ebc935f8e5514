/* --help, `vipctl help`, and vipctl(1), a manual page made of the table of commands when vipctl is built: man(7). */

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "import/import.h"

#define WIDTH 80
#define SUMMARY_AT 32 /* column of the summaries in lists of commands */
#define OPTION_AT 29

static void usage_of(FILE *to, const struct command *command)
{
    fprintf(to, "%s%s%s", command->words, command->args[0] != '\0' ? " " : "", command->args);
}

static void line_of(FILE *to, const struct command *command)
{
    int width = (int)(strlen(command->words) + strlen(command->args) + (command->args[0] != '\0'));

    fputs("  ", to);
    usage_of(to, command);
    if (width + 3 > SUMMARY_AT) {
        fputc('\n', to);
        width = -2;
    }
    fprintf(to, "%*s", SUMMARY_AT - 2 - width, "");
    text_wrap(to, command->summary, WIDTH, SUMMARY_AT);
}

static const char *get_option_help(const struct option_spec *option, const struct command *command)
{
    bool follows_maintenance = command != NULL && (command->run == run_maintenance_run || command->run == run_maintenance_resume);

    if (follows_maintenance && streq(option->name, "timeout")) {
        return "stop waiting after this time, while the maintenance continues (default: no limit)";
    }
    return option->help;
}

static void options_of(FILE *to, const struct option_spec *options, const struct command *command)
{
    for (; options != NULL && options->name != NULL; options++) {
        char left[64];
        if (!arguments_suits(options, command)) {
            continue;
        }
        TEXT_PRINT(left, "%c%c%s--%s%s%s", options->letter != 0 ? '-' : ' ',
                 options->letter != 0 ? options->letter : ' ', options->letter != 0 ? ", " : "  ", options->name,
                 options->value != NULL ? " " : "", options->value != NULL ? options->value : "");
        if (strlen(left) > OPTION_AT - 3) {
            fprintf(to, "  %s\n%*s", left, OPTION_AT, "");
        } else {
            fprintf(to, "  %-*s ", OPTION_AT - 3, left);
        }
        text_wrap(to, CLEAN(get_option_help(options, command)), WIDTH, OPTION_AT);
    }
}

void help_overview(FILE *to)
{
    static const char *const first[] = { "status", "explain", "doctor", "events", "drain" };
    const char *group = "";

    fputs("vipctl queries and changes a vipd cluster through the daemon of any node.\n", to);
    fputs("usage: vipctl COMMAND [OPTION]...\n\nGetting started\n", to);
    for (size_t i = 0; i < countof(first); i++) {
        int own;
        line_of(to, words_find_command(first[i], NULL, &own));
    }
    FOR_FIRST(command, commands, commands_n) {
        if (!streq(command->group, group)) {
            group = command->group;
            fprintf(to, "\n%s\n", group);
        }
        line_of(to, command);
    }
    fputs("\nOptions of every command\n", to);
    options_of(to, global_options, NULL);
    fputs("\n"
          "Exit codes: 0 done, 1 failed, 2 usage, 3 refused as unsafe, 4 no quorum,\n"
          "5 timed out, 6 not found, 7 conflict. See also \"vipctl COMMAND --help\".\n",
          to);
}

struct help_line help_line(const char **text)
{
    struct help_line line = { .text = *text, .len = strcspn(*text, "\n") };
    const char *gap = strstr(line.text, "  ");

    line.is_table = gap != NULL && gap < line.text + line.len;
    *text += line.len + (line.text[line.len] == '\n');
    return line;
}

static void paragraphs(FILE *to, const char *text)
{
    char filled[2048];
    size_t n = 0;

    while (*text != '\0') {
        struct help_line line = help_line(&text);
        if (n > 0 && line.is_table) {
            text_wrap(to, filled, WIDTH, 0);
            n = 0;
        }
        if (line.is_table) {
            fprintf(to, "%.*s\n", (int)line.len, line.text);
        } else {
            n += (size_t)snprintf(filled + n, sizeof filled - n, "%s%.*s", n > 0 ? " " : "", (int)line.len, line.text);
        }
    }
    if (n > 0) {
        text_wrap(to, filled, WIDTH, 0);
    }
}

void help_command(FILE *to, const struct command *command)
{
    fputs("usage: vipctl ", to);
    usage_of(to, command);
    fprintf(to, "%s\n\n%s.\n", strstr(command->args, "[OPTION]") == NULL ? " [OPTION]..." : "", command->summary);
    if (command->text != NULL) {
        fputc('\n', to);
        paragraphs(to, command->text);
    }
    fputs("\nOptions\n", to);
    options_of(to, command->options, NULL);
    options_of(to, global_options, command);
    fprintf(to, "\nExamples\n%s", command->examples);
}

bool help_group(FILE *to, const char *word)
{
    size_t n = strlen(word);
    bool any = false;

    FOR_FIRST(command, commands, commands_n) {
        if (strncmp(command->words, word, n) == 0 && (command->words[n] == ' ' || command->words[n] == '\0')) {
            if (!any) {
                fprintf(to, "usage: vipctl %s COMMAND [OPTION]...\n\n", word);
            }
            line_of(to, command);
            any = true;
        }
    }
    if (any) {
        fprintf(to, "\n\"vipctl %s COMMAND --help\" describes each command.\n", word);
    }
    return any;
}

/* --------------------------------------------------------------------------------------------------- the manual page */

/* Text that troff prints as it is; a line's first dot is no request. */
static void man_put_some(FILE *to, const char *text, size_t len)
{
    for (size_t i = 0; i < len && text[i] != '\0'; i++) {
        bool begins = i == 0 || text[i - 1] == '\n';
        if (begins && (text[i] == '.' || text[i] == '\'')) {
            fputs("\\&", to);
        }
        if (text[i] == '\\') {
            fputs("\\e", to);
        } else if (text[i] == '-') {
            fputs("\\-", to);
        } else {
            fputc(text[i], to);
        }
    }
}

static void man_put(FILE *to, const char *text)
{
    man_put_some(to, text, strlen(text));
}

static void man_options(FILE *to, const struct option_spec *option)
{
    for (; option != NULL && option->name != NULL; option++) {
        fputs(".TP\n.B ", to);
        if (option->letter != 0) {
            fprintf(to, "\\-%c, ", option->letter);
        }
        fputs("\\-\\-", to);
        man_put(to, option->name);
        if (option->value != NULL) {
            fputc(' ', to);
            man_put(to, option->value);
        }
        fputc('\n', to);
        man_put(to, option->help);
        fputc('\n', to);
    }
}

static void man_text(FILE *to, const char *text)
{
    while (*text != '\0') {
        struct help_line line = help_line(&text);
        man_put_some(to, line.text, line.len);
        fputs(line.is_table ? "\n.br\n" : "\n", to);
    }
}

static void man_command(FILE *to, const struct command *command)
{
    fputs(".SS vipctl ", to);
    man_put(to, command->words);
    fputc(' ', to);
    man_put(to, command->args);
    fputc('\n', to);
    man_put(to, command->summary);
    fputs(".\n", to);
    if (command->text != NULL) {
        fputs(".PP\n", to);
        man_text(to, command->text);
    }
    fputs(".PP\n", to);
    man_options(to, command->options);
    fputs(".PP\n.EX\n", to);
    man_put(to, command->examples);
    fputs(".EE\n", to);
}

static void keywords_of_keepalived(FILE *to)
{
    const char *names, *instead;

    fputs(".SH KEYWORDS OF KEEPALIVED\nThis section lists the vipd equivalent of each keyword. vipctl import reports the equivalents of the keywords in a given file.\n", to);
    for (size_t i = 0; import_get_keyword_row(i, &names, &instead); i++) {
        fputs(".TP\n.B ", to);
        man_put(to, names);
        fputc('\n', to);
        man_put(to, instead);
        fputc('\n', to);
    }
}

void manual(FILE *to)
{
    const char *group = "";

    fputs(".TH VIPCTL 1 \"\" \"vipd " VIPD_VERSION "\"\n"
                                                   ".ad l\n"
                                                   ".nh\n"
                                                   ".SH NAME\n"
                                                   "vipctl \\- query and change a vipd cluster\n"
                                                   ".SH SYNOPSIS\n"
                                                   ".B vipctl\n"
                                                   ".I COMMAND\n"
                                                   "[\\fIOPTION\\fR]...\n"
                                                   ".SH DESCRIPTION\n"
                                                   "vipctl sends requests to the cluster through the control socket of the local daemon. You can run it on any node.\n"
                                                   ".SH OPTIONS OF EVERY COMMAND\n",
          to);
    man_options(to, global_options);
    FOR_FIRST(command, commands, commands_n) {
        if (!streq(command->group, group)) {
            group = command->group;
            fputs(".SH ", to);
            for (const char *at = group; *at != '\0'; at++) {
                fputc(toupper((unsigned char)*at), to);
            }
            fputc('\n', to);
        }
        man_command(to, command);
    }
    keywords_of_keepalived(to);
    fputs(".SH EXIT STATUS\n"
          "0 done, 1 failed, 2 usage, 3 refused as unsafe, 4 no quorum, 5 timed out, 6 not found, 7 conflict\n"
          ".SH ENVIRONMENT\n"
          ".TP\n"
          ".B VIPD_SOCKET\n"
          "the daemon's socket, unless \\-\\-socket is given\n"
          ".TP\n"
          ".B NO_COLOR\n"
          "disables colours on a terminal\n",
          to);
}

/* ------------------------------------------------------------------------------------------------------- vipctl help */

int run_help(struct cli *cli)
{
    char words[128];
    int n;

    if (has_option(cli, "man")) {
        manual(cli->out);
        return 0;
    }
    if (cli->n_args == 0) {
        help_overview(cli->out);
        return 0;
    }
    TEXT_PRINT(words, "%s%s%s", cli->args[0], cli->n_args > 1 ? " " : "",
             cli->n_args > 1 ? cli->args[1] : "");
    const struct command *found = words_find_command(cli->args[0], cli->n_args > 1 ? cli->args[1] : NULL, &n);
    if (found != NULL && n == cli->n_args) {
        help_command(cli->out, found);
        return 0;
    }
    if (cli->n_args == 1 && help_group(cli->out, cli->args[0])) {
        return 0;
    }
    return complain(cli, ERROR_UNKNOWN_COMMAND, "vipctl help lists the commands", "there is no command \"%s\"", words);
}
