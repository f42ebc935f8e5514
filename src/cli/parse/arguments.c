/* The command line. The command's words come first among the words; the global options may stand anywhere, those of a
 * command behind its words. `--name=value`, `--name value`, `-o value`, `-ovalue`; `--` ends the options. */

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/near.h"
#include "cli/cli.h"
#include "cli/parse/ambiguity.h"

#define ARGUMENT_BYTES_MAX 65536 /* No string of a request can be longer. */

/* ---------------------------------------------------------------------------------------------- commands and options */

const struct command *commands;
size_t commands_n;

const struct option_spec global_options[] = {
    { "socket", 's', "PATH", "the daemon's socket (or VIPD_SOCKET; default " VIPD_SOCKET_DEFAULT ")" },
    { "output", 'o', "FORMAT", "table, wide, json, jsonl or yaml" },
    { "watch", 'w', NULL, "refresh the output every second, until Ctrl-C" },
    { "timeout", 0, "TIME", "time limit: 10s, 500ms, 2m (default 10s; with --wait 30s)" },
    { "wait", 0, NULL, "return when the change is in effect, not just committed" },
    { "dry-run", 0, NULL, "show what the change would do, without making it" },
    { "force", 0, NULL, "make the change even if it is unsafe" },
    { "help", 'h', NULL, "show the help for the command" },
    { "version", 0, NULL, "versions of vipctl and of the daemon" },
    { 0 },
};

static const struct option_spec *find_in(const struct option_spec *options, const char *name, size_t len, char letter)
{
    for (; options != NULL && options->name != NULL; options++) {
        if (letter != 0 && options->letter == letter) {
            return options;
        }
        if (letter == 0 && strlen(options->name) == len && strncmp(options->name, name, len) == 0) {
            return options;
        }
    }
    return NULL;
}

const struct option_spec *arguments_spec(const struct command *command, const char *name, size_t len, char letter)
{
    const struct option_spec *found = find_in(command == NULL ? NULL : command->options, name, len, letter);

    if (found != NULL) {
        return found;
    }
    return find_in(global_options, name, len, letter);
}

bool arguments_suits(const struct option_spec *option, const struct command *command)
{
    bool changes = streq(option->name, "wait") || streq(option->name, "dry-run") || streq(option->name, "force");

    return command == NULL || (command->changes ? !streq(option->name, "watch") : !changes);
}

/* --------------------------------------------------------------------------------------------------- which command */

static bool is_global_with_value(const char *word)
{
    for (const struct option_spec *option = global_options; option->name != NULL; option++) {
        bool is_long = strncmp(word, "--", 2) == 0 && streq(word + 2, option->name);
        bool is_short = option->letter != 0 && word[1] == option->letter && word[2] == '\0';
        if (option->value != NULL && (is_long || is_short)) {
            return true;
        }
    }
    return false;
}

const char *arguments_word(int argc, char **argv, int *at)
{
    while (*at < argc) {
        const char *word = argv[(*at)++];
        if (word[0] != '-' || word[1] == '\0') {
            return word;
        }
        if (streq(word, "--")) {
            return NULL;
        }
        if (is_global_with_value(word)) {
            (*at)++;
        }
    }
    return NULL;
}

bool arguments_is_group(const char *word)
{
    size_t n = strlen(word);

    FOR_FIRST(command, commands, commands_n) {
        if (strncmp(command->words, word, n) == 0 && command->words[n] == ' ') {
            return true;
        }
    }
    return false;
}

/* Rejects the command line, and refers to the help on `topic`, which is a command, a group of commands or NULL. */
static PRINTF(3, 4) int refuse(struct cli *cli, const char *topic, const char *format, ...)
{
    char why[TEXT_SIZE];
    char hint[TEXT_SIZE] = "vipctl --help lists the commands";
    va_list args;

    if (topic != NULL) {
        TEXT_PRINT(hint, "vipctl %s --help shows how to use it", topic);
    }
    va_start(args, format);
    vsnprintf(why, sizeof why, format, args);
    va_end(args);
    return complain(cli, ERROR_INVALID_ARGUMENT, hint, "%s", why);
}

static const char *get_command_name(const struct cli *cli)
{
    return cli->command != NULL ? cli->command->words : NULL;
}

static int refuse_unknown_command(struct cli *cli, const char *first, const char *second)
{
    char name[WORDS_NAME_SIZE], suggestion[NEAR_HINT_SIZE];

    if (words_is_other_tool(first)) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "vipctl --help lists the commands, and docs/start/tasks.md has the equivalents",
                        "there is no command \"%s\"", first);
    }
    const char *similar = words_find_similar_command(first, second, name);
    if (!arguments_is_group(first)) {
        return refuse(cli, similar, "there is no command \"%.100s\"%s", first, near_hint(similar, '"', suggestion));
    }
    bool has_verb = similar != NULL && !streq(similar, first);
    return refuse(cli, similar, "there is no command \"%s %.100s\"%s", first, second, near_hint(has_verb ? similar : NULL, '"', suggestion));
}

static int refuse_unknown_option(struct cli *cli, const char *word)
{
    int len = (int)MIN(strcspn(word, "="), 100);
    const char *typed = FORMAT_TEMP("%.*s", len, word);
    const char *similar = words_find_similar_option(cli->command, typed + strspn(typed, "-"));
    const char *command = get_command_name(cli);
    char suggestion[NEAR_HINT_SIZE] = "";

    if (similar != NULL) {
        near_hint(FORMAT_TEMP("--%s", similar), '"', suggestion);
    }
    return refuse(cli, command, "vipctl%s%s has no option %s%s", command != NULL ? " " : "", command != NULL ? command : "", typed, suggestion);
}

/* --------------------------------------------------------------------------------------------------------- options */

static int set_format(struct cli *cli, const char *value)
{
    static const char *const names[] = {
        [FORMAT_TABLE] = "table", [FORMAT_WIDE] = "wide", [FORMAT_JSON] = "json", [FORMAT_JSONL] = "jsonl", [FORMAT_YAML] = "yaml",
    };
    static_assert(countof(names) == FORMAT_YAML + 1, "every output format has a name");

    for (size_t i = 0; i < countof(names); i++) {
        if (streq(value, names[i])) {
            cli->format = (enum format)i;
            return 0;
        }
    }
    return complain(cli, ERROR_INVALID_ARGUMENT, "table, wide, json, jsonl or yaml", "there is no output format \"%s\"", value);
}

static int set_timeout(struct cli *cli, const char *value)
{
    uint64_t ms;

    if (!arguments_duration(value, VIPD_TIMEOUT_MAX_MS, &ms) || ms == 0) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "for example 10s, 500ms or 2m; at most 30d", "\"%s\" is not a valid timeout", value);
    }
    cli->options.timeout_ms = (uint32_t)ms;
    return 0;
}

/* The socket selects the cluster, so a change needs one that is beyond doubt. For other commands the last one counts, as
 * the last --output and --timeout do: wrappers give defaults in this way. */
static int set_socket(struct cli *cli, const char *value)
{
    bool changes = cli->command != NULL && cli->command->changes;

    if (changes && cli->has_socket_option && !streq(cli->socket, value)) {
        return complain(cli, ERROR_CONFLICTING_OPTIONS, "omit one of them", "--socket takes one value, but is given twice");
    }
    cli->socket = value;
    cli->has_socket_option = true;
    return 0;
}

static int take_option(struct cli *cli, const struct option_spec *option, const char *value)
{
    if (streq(option->name, "socket")) {
        return set_socket(cli, value);
    } else if (streq(option->name, "output")) {
        return set_format(cli, value);
    } else if (streq(option->name, "timeout")) {
        return set_timeout(cli, value);
    } else if (streq(option->name, "wait")) {
        cli->options.wait = true;
    } else if (streq(option->name, "force")) {
        cli->options.force = true;
    } else if (streq(option->name, "dry-run")) {
        cli->options.dry_run = true;
    } else if (streq(option->name, "help")) {
        cli->help = true;
    } else if (streq(option->name, "watch")) {
        cli->watch = true;
    } else if (streq(option->name, "version")) {
        cli->version = true;
    } else if (cli->n_given == CLI_OPTIONS_MAX) {
        return complain(cli, ERROR_INVALID_ARGUMENT, NULL, "more than %d options", CLI_OPTIONS_MAX);
    } else {
        cli->given[cli->n_given++] = (struct given){ option, value };
    }
    return 0;
}

/* An option whose value may be yes says so when it stands alone: `--bgp`, `--bgp no`. */
static bool means_yes(const struct option_spec *option, const char *next)
{
    return strncmp(option->value, "yes|", 4) == 0 && (next == NULL || next[0] == '-');
}

/* Returns the value that is attached to an option, as in --name=value, -ovalue and -o=value, or NULL if there is none. */
static const char *find_attached_value(const char *after_name, bool is_long)
{
    if (after_name[0] == '=') {
        return after_name + 1;
    }
    if (!is_long && after_name[0] != '\0') {
        return after_name;
    }
    return NULL;
}

/* Returns whether a word is one of the command's options, and so is not meant as the value of the option before it. */
static bool is_option_of_command(const struct command *command, const char *word)
{
    if (strncmp(word, "--", 2) == 0) {
        return arguments_spec(command, word + 2, strcspn(word + 2, "="), 0) != NULL || words_find_output_format(word) != NULL;
    }
    return word[0] == '-' && strlen(word) == 2 && arguments_spec(command, word + 1, 1, word[1]) != NULL;
}

/* Reads the option at argv[*at] and, when it is a word of its own, its value. */
static int read_option(struct cli *cli, int argc, char **argv, int *at)
{
    const char *word = argv[(*at)++];
    bool is_long = word[1] == '-';
    const char *name = word + 1 + is_long;
    size_t len = is_long ? strcspn(name, "=") : 1;
    const struct option_spec *option = arguments_spec(cli->command, name, len, is_long ? 0 : name[0]);
    const char *value = find_attached_value(name + len, is_long);

    if (option == NULL && words_find_output_format(word) != NULL) {
        return set_format(cli, words_find_output_format(word));
    }
    if (option == NULL) {
        return refuse_unknown_option(cli, word);
    }
    if (option->value == NULL && value != NULL) {
        return refuse(cli, get_command_name(cli), is_long ? "--%s takes no value" : "-%.1s takes no value", name);
    }
    if (option->value != NULL && value == NULL && means_yes(option, *at < argc ? argv[*at] : NULL)) {
        value = "yes";
    }
    if (option->value != NULL && value == NULL) {
        if (*at < argc && (streq(argv[*at], "--help") || streq(argv[*at], "-h"))) {
            return 0; /* The user asks which value the option takes. The command is not run. */
        }
        if (*at == argc || is_option_of_command(cli->command, argv[*at])) {
            return complain(cli, ERROR_INVALID_ARGUMENT, NULL, "--%s needs a value: --%s %s", option->name, option->name,
                            option->value);
        }
        value = argv[(*at)++];
    }
    return take_option(cli, option, value);
}

/* Whether a first argument is one of the words that a command has there: "vip VIP | node NODE". */
static bool is_choice(const char *args, const char *word)
{
    size_t n = strlen(word);

    for (const char *at = args;; at += strlen(" | ")) {
        if (strncmp(at, word, n) == 0 && at[n] == ' ') {
            return true;
        }
        at = strstr(at, " | ");
        if (at == NULL) {
            return false;
        }
    }
}

/* An option such as --stateless may stand alone, and so may have taken the missing argument as its value. */
static int refuse_missing_argument(struct cli *cli)
{
    const struct command *command = cli->command;

    FOR_FIRST(given, cli->given, cli->n_given) {
        const struct option_spec *option = given->option;

        if (option->value != NULL && streq(option->value, "yes|no") && strpbrk(given->value, ".:") != NULL) {
            return refuse(cli, get_command_name(cli), "--%s takes yes or no, not \"%s\": write --%s yes before the address", option->name,
                          given->value, option->name);
        }
    }
    return refuse(cli, get_command_name(cli), "vipctl %s needs %s", command->words, command->args);
}

static int check_words(struct cli *cli)
{
    const struct command *command = cli->command;

    if (cli->watch && command->changes && !cli->help) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "--wait returns when a change is in effect", "--watch works only with commands that display information");
    }
    if (cli->help) {
        return 0;
    }
    if (cli->n_args > CLI_WORDS_MAX) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "split the list", "vipctl accepts at most %d arguments", CLI_WORDS_MAX);
    }
    if (cli->n_args > command->args_max) {
        return refuse(cli, get_command_name(cli), "unexpected argument \"%s\" for vipctl %s", cli->args[command->args_max], command->words);
    }
    if (cli->n_args < command->args_min) {
        return refuse_missing_argument(cli);
    }
    if (strstr(command->args, " | ") != NULL && !is_choice(command->args, cli->args[0])) {
        return refuse(cli, get_command_name(cli), "vipctl %s needs %s, not \"%s\"", command->words, command->args, cli->args[0]);
    }
    return ambiguity_check_options(cli);
}

/* Returns the name of the output format that the argument at index i selects, or "" if it selects none. */
static const char *get_format_argument(int argc, char **argv, int i)
{
    const char *word = argv[i];

    if (words_find_output_format(word) != NULL) {
        return words_find_output_format(word);
    }
    if (strncmp(word, "--output=", strlen("--output=")) == 0) {
        return word + strlen("--output=");
    }
    if (strncmp(word, "-o", 2) == 0 && word[2] != '\0') {
        return word + 2;
    }
    if ((streq(word, "-o") || streq(word, "--output")) && i + 1 < argc) {
        return argv[i + 1];
    }
    return "";
}

/* The wanted format, before anything is judged, so that every complaint comes in it. */
static void find_format(struct cli *cli, int argc, char **argv)
{
    for (int i = 1; i < argc && !streq(argv[i], "--"); i++) {
        const char *value = get_format_argument(argc, argv, i);
        if (streq(value, "json") || streq(value, "jsonl") || streq(value, "yaml")) {
            cli->format = value[0] == 'y' ? FORMAT_YAML : FORMAT_JSON;
        }
    }
}

/* What stands behind the command's `skip` words. */
static int read_all(struct cli *cli, int argc, char **argv, int skip)
{
    bool ended = false;

    for (int at = 1; at < argc;) {
        if (!ended && streq(argv[at], "--")) {
            ended = true;
            at++;
        } else if (!ended && argv[at][0] == '-' && argv[at][1] != '\0') {
            int r = read_option(cli, argc, argv, &at);
            if (r != 0) {
                return r;
            }
        } else if (!ended && words_has_unicode_dash(argv[at])) {
            return refuse(cli, get_command_name(cli), "%s begins with a character that only looks like a hyphen (-)", argv[at]);
        } else if (skip > 0) {
            skip--;
            at++;
        } else {
            cli->args[cli->n_args++] = argv[at++];
        }
    }
    return 0;
}

int arguments_read(struct cli *cli, int argc, char **argv)
{
    int at = 1, own = 0;

    argc = arguments_merge_wrapped_invitation(argc, argv);
    secret_hide_arguments(argc, argv);
    find_format(cli, argc, argv);
    for (int i = 1; i < argc; i++) {
        if (strlen(argv[i]) > ARGUMENT_BYTES_MAX) {
            return complain(cli, ERROR_INVALID_ARGUMENT, NULL, "the argument \"%.20s...\" is longer than %d bytes", argv[i], ARGUMENT_BYTES_MAX);
        }
    }
    const char *first = arguments_word(argc, argv, &at);
    const char *second = NULL;
    cli->command = NULL;
    if (first != NULL) {
        second = arguments_word(argc, argv, &at);
        cli->command = words_find_command(first, second, &own);
    }
    if (cli->command == NULL && first != NULL && (second != NULL || !arguments_is_group(first))) {
        return refuse_unknown_command(cli, first, second);
    }
    cli->args = calloc((size_t)argc + 1, sizeof cli->args[0]);
    if (cli->args == NULL) {
        return complain(cli, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    }
    int err = read_all(cli, argc, argv, own);
    if (err != 0) {
        return err;
    }
    if (cli->command != NULL) {
        return check_words(cli);
    }
    if (first != NULL && !cli->help) {
        return refuse(cli, first, "vipctl %s needs a subcommand", first);
    }
    return 0;
}
