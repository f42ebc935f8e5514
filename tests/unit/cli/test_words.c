/*
 * Tests the parsing of command lines. Every example in vipctl's help must be accepted. If one mistake is put
 * into an example, vipctl must reject it and suggest the correct line.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/cli.h"

#define WORDS_MAX 32

struct line
{
    char text[512];
    char *argv[WORDS_MAX + 1];
    int argc;
};

/* Splits a command line into words as a shell would. It removes single quotes, and stops at a pipe, a
 * redirection or a trailing remark. */
static void split_shell_words(struct line *line, const char *text)
{
    char *to = line->text;
    bool quoted = false;

    *line = (struct line){.argc = 0};
    line->argv[line->argc++] = to;
    for (; *text != '\0' && (quoted || strchr("\n&|<>", *text) == NULL) && strncmp(text, "   ", 3) != 0;
         text++) {
        if (*text == '\'') {
            quoted = !quoted;
        } else if (*text == ' ' && !quoted) {
            *to++ = '\0';
            assert_true(line->argc < WORDS_MAX);
            line->argv[line->argc++] = to;
        } else {
            *to++ = *text;
        }
    }
    if (line->argv[line->argc - 1][0] == '\0') {
        line->argc--;
    }
    line->argv[line->argc] = NULL;
}

/* Parses a command line without running the command or contacting a daemon. Returns the exit code of the
 * parser. */
static int parse_command_line(const struct line *line, struct cli *ret)
{
    char *argv[WORDS_MAX + 1] = {NULL};
    char *own[WORDS_MAX + 1] = {NULL};

    /* The parser overwrites an argument that looks like a secret, and puts an allocated copy into argv. */
    for (int i = 0; i < line->argc; i++) {
        own[i] = strdup(line->argv[i]);
        argv[i] = own[i];
    }
    *ret = (struct cli){.quiet = true};
    int r = arguments_read(ret, line->argc, argv);
    assert_null(ret->client);
    free((void *)ret->args);
    for (int i = 0; i < line->argc; i++) {
        if (argv[i] != own[i]) {
            free(argv[i]);
        }
        free(own[i]);
    }
    return r;
}

static void join_line_words(const struct line *line, char *ret, size_t size)
{
    size_t n = 0;

    for (int i = 0; i < line->argc && n < size; i++) {
        n += (size_t)snprintf(ret + n, size - n, "%s%s", i > 0 ? " " : "", line->argv[i]);
    }
}

/*
 * Asserts that the line `typed` is rejected, and that `wanted` is one of the suggestions. `why` is printed
 * if the assertion fails.
 */
static void assert_rejected_with_suggestion(struct line *typed, const struct line *wanted, const char *why)
{
    struct cli cli;
    char text[512], whole[512];

    join_line_words(typed, text, sizeof text);
    join_line_words(wanted, whole, sizeof whole);
    if (parse_command_line(typed, &cli) != VIPD_USAGE) {
        fail_msg("%s: \"%s\" is read, as \"%s\"", why, text, cli.command != NULL ? cli.command->words : "");
    }
    char *shown = words_suggest_command_lines(typed->argc, typed->argv);
    char *plain = shown;
    /* The suggestions contain shell quotes, which are removed for the comparison. */
    for (char *at = shown; *at != '\0'; at++) {
        if (*at != '\'') {
            *plain++ = *at;
        }
    }
    *plain = '\0';
    size_t len = strlen(whole);
    const char *at = strstr(shown, whole);
    if (at == NULL || (at[len] != '\0' && at[len] != '\n')) {
        fail_msg("%s: \"%s\" is answered with\n%s\nand not with\n%s", why, text, shown, whole);
    }
    free(shown);
}

typedef void (*example_check)(const struct command *command, const struct line *line);
static void assert_example_is_accepted(const struct command *command, const struct line *line);

static void check_each_help_example(example_check work)
{
    unsigned n = 0;

    for (size_t i = 0; i < commands_n; i++) {
        for (const char *at = commands[i].examples; *at != '\0'; at += strspn(at, "\n")) {
            /* The arguments of `vipctl help` are themselves a command, so mistakes in its examples are not
             * tested. */
            bool is_tested = work == assert_example_is_accepted || commands[i].run != run_help;
            if (strncmp(at, "  vipctl ", 9) == 0 && is_tested) {
                struct line line;
                split_shell_words(&line, at + 2);
                work(&commands[i], &line);
                n++;
            }
            at += strcspn(at, "\n");
        }
    }
    assert_true(n > 80);
}

static void assert_example_is_accepted(const struct command *command, const struct line *line)
{
    struct cli cli;
    char text[512];

    join_line_words(line, text, sizeof text);
    if (parse_command_line(line, &cli) != 0 || cli.command == NULL ||
        strncmp(text + strlen("vipctl "), cli.command->words, strlen(cli.command->words)) != 0) {
        fail_msg("\"%s\" is not read as \"%s\"", text, command->words);
    }
}

static void test_every_help_example_is_accepted(void **state)
{
    (void)state;
    check_each_help_example(assert_example_is_accepted);
}

static int count_command_name_words(const struct line *line)
{
    int n = 0;

    assert_non_null(words_find_command(line->argv[1], line->argc > 2 ? line->argv[2] : NULL, &n));
    return n;
}

/* Copies a command line to *ret. `text` replaces the word at index `at`, or is inserted before that word if
 * `insert` is true. */
static void edit_line_word(const struct line *line, int at, bool insert, char *text, struct line *ret)
{
    *ret = (struct line){.argc = insert ? line->argc + 1 : line->argc};
    memcpy(ret->text, line->text, sizeof ret->text);
    for (int i = 0; i < ret->argc; i++) {
        int from = insert && i > at ? i - 1 : i;
        ret->argv[i] = i == at ? text : ret->text + (line->argv[from] - line->text);
    }
}

/* Makes a typing error at each letter of the command's name and of its long options, and expects the original
 * line as a suggestion. */
static void assert_typos_suggest_example(const struct command *command, const struct line *line)
{
    int own = count_command_name_words(line);

    (void)command;
    for (int i = 1; i < line->argc && strcmp(line->argv[i], "--") != 0; i++) {
        const char *word = line->argv[i];
        size_t dashes = strspn(word, "-");
        size_t len = strcspn(word, "=");
        if ((i > own && dashes != 2) || len < dashes + 3) {
            continue;
        }
        for (size_t at = dashes; at < len; at++) {
            char misspelled[128];
            struct line typed;
            struct cli cli;
            if (at % 3 == 0) {
                TEXT_PRINT(misspelled, "%.*sx%s", (int)at, word, word + at + 1); /* The letter is replaced. */
            } else if (at % 3 == 1) {
                TEXT_PRINT(misspelled, "%.*s%s", (int)at, word, word + at + 1); /* The letter is omitted. */
            } else {
                TEXT_PRINT(misspelled, "%.*sx%s", (int)at, word, word + at); /* A letter is inserted. */
            }
            edit_line_word(line, i, false, misspelled, &typed);
            if (parse_command_line(&typed, &cli) != 0) { /* A typing error can produce another valid line. */
                assert_rejected_with_suggestion(&typed, line, "a slip");
            }
        }
    }
}

static void test_typo_is_rejected_with_correct_suggestion(void **state)
{
    (void)state;
    check_each_help_example(assert_typos_suggest_example);
}

/* Returns whether the command deletes or interrupts something. The list is separate from that of words.c, so
 * that a command which is missing there fails the test. */
static bool is_destructive_command(const struct command *command)
{
    static const char *const names[] = {
        "vip del",    "vip disable", "service del", "service drain",   "check del",
        "notify del", "node remove", "node demote", "drain",           "takeover",
        "reset",      "apply",       "rollback",    "maintenance run", "maintenance abort",
    };

    FOR_ALL(name, names) {
        if (streq(*name, command->words)) {
            return true;
        }
    }
    return false;
}

static void assert_rejected_with_help(struct line *typed, const struct command *command, const char *why)
{
    struct line help;
    char text[64];

    TEXT_PRINT(text, "vipctl %s --help", command->words);
    split_shell_words(&help, text);
    assert_rejected_with_suggestion(typed, &help, why);
}

/* Asserts that an example with an added unknown option is rejected, and that the example itself is suggested.
 * For a command that changes something, --help is suggested instead, because the option may have been meant
 * to restrict the change. */
static void assert_unknown_option_suggests_example(const struct command *command, const struct line *line)
{
    struct line typed;
    int n_name_words = 0;

    (void)command; /* The example may be of a command other than `command`. */
    const struct command *shown =
        words_find_command(line->argv[1], line->argc > 2 ? line->argv[2] : NULL, &n_name_words);
    edit_line_word(line, n_name_words + 1, true, (char *)"--quux", &typed);
    if (shown->changes || is_destructive_command(shown)) {
        assert_rejected_with_help(&typed, shown, "an unknown option");
        return;
    }
    assert_rejected_with_suggestion(&typed, line, "an unknown option");
}

static void test_unknown_option_is_rejected(void **state)
{
    (void)state;
    check_each_help_example(assert_unknown_option_suggests_example);
}

static void assert_extra_argument_suggests_example(const struct command *command, const struct line *line)
{
    struct line typed;
    int at = 1;

    if (command->args_max >= 16) {
        return; /* The command accepts a list, so an extra argument is valid. */
    }
    while (at < line->argc && (line->argv[at][0] != '-' || line->argv[at][1] == '\0')) {
        at++;
    }
    edit_line_word(line, at, true, (char *)"quux", &typed);
    struct cli cli;
    if (parse_command_line(&typed, &cli) == 0) {
        return; /* The command accepts an optional argument. */
    }
    if (is_destructive_command(command)) {
        assert_rejected_with_help(&typed, command, "a word more");
        return;
    }
    assert_rejected_with_suggestion(&typed, line, "a word more");
}

static void test_extra_argument_is_rejected(void **state)
{
    (void)state;
    check_each_help_example(assert_extra_argument_suggests_example);
}

/* Each case has a typed line and the command that it must resolve to, or NULL if the line must be rejected.
 */
static void test_only_exact_synonyms_are_accepted(void **state)
{
    static const char *const lines[][2] = {
        {"vipctl vip ls", "vip list"},
        {"vipctl vip rm web", "vip del"},
        {"vipctl get vips --json", "vip list"},
        {"vipctl describe vip web", "vip show"},
        {"vipctl node drain a --wait", "drain"},
        {"vipctl --json node ls", "node list"},
        {"vipctl node uncordon a", NULL},
        {"vipctl uncordon a", "undrain"},
        {"vipctl apply cluster.yaml", "apply"},
        {"vipctl VIP LIST", NULL},
        {"vipctl vip l", NULL},
        {"vipctl vips", NULL},
        {"vipctl ls", NULL},
    };

    (void)state;
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        struct line line;
        struct cli cli;
        split_shell_words(&line, lines[i][0]);
        int r = parse_command_line(&line, &cli);
        if (lines[i][1] == NULL) {
            assert_int_equal(r, VIPD_USAGE);
        } else {
            assert_int_equal(r, 0);
            assert_string_equal(cli.command->words, lines[i][1]);
            assert_int_equal(cli.format, strstr(lines[i][0], "--json") != NULL ? FORMAT_JSON : FORMAT_TABLE);
        }
    }
}

/* Questions and command lines of other tools are rejected, and the complete equivalent vipctl line is
 * suggested. */
static void test_commands_of_other_tools_get_suggestions(void **state)
{
    static const char *const lines[][2] = {
        {"vipctl web down", "vipctl vip disable web"},
        {"vipctl kubectl delete pod web", "vipctl vip del web"},
        {"vipctl apply -f part.yaml --validate", "vipctl apply -f part.yaml --dry-run"},
        {"vipctl pcs resource move web b", "vipctl vip move web --to b"},
        {"vipctl why is web on b", "vipctl explain vip web"},
        {"vipctl ip addr add 10.0.0.61/24 dev eth0", "vipctl vip add 10.0.0.61/24 --dev eth0"},
        {"vipctl vip add 10.0.0.61/24 \xe2\x80\x94name www", "vipctl vip add 10.0.0.61/24 --name www"},
        {"vipctl explain web", "vipctl explain vip web"},
        {"vipctl drain", "vipctl drain NODE"},
        {"vipctl xyzzy", "vipctl --help"},
        {"vipctl explain vpi web", "vipctl explain vip web"},
        {"vipctl explain vip 'a b' c", "vipctl explain vip a b"},
        {"vipctl vip set web --no-bgp", "vipctl vip set web --bgp no"},
        {"vipctl vip add 10.0.0.61 --no-failback", "vipctl vip add 10.0.0.61 --failback never"},
        {"vipctl vip set web --failbck", "vipctl vip set web --failback never"},
        {"vipctl vip move web --tto", "vipctl vip move web --to NODE"},
        {"vipctl maintenance run ls -l", "vipctl maintenance run -- COMMAND"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        struct line typed, wanted;
        split_shell_words(&typed, lines[i][0]);
        split_shell_words(&wanted, lines[i][1]);
        assert_rejected_with_suggestion(&typed, &wanted, "another line");
    }
}

/* Adds --no-X for each option X of the command, and asserts that the first suggestion is a valid command
 * line. */
static void assert_negated_options_get_valid_suggestions(const struct command *command,
                                                         const struct line *line)
{
    const struct option_spec *option = command->options;

    for (; option != NULL && option->name != NULL; option++) {
        char name[64], text[512];
        struct line typed, again;
        struct cli cli;
        snprintf(name, sizeof name, "--no-%s", option->name);
        edit_line_word(line, count_command_name_words(line) + 1, true, name, &typed);
        /* Some negations, such as --no-probe, are real options. */
        if (parse_command_line(&typed, &cli) == 0) {
            continue;
        }
        char *shown = words_suggest_command_lines(typed.argc, typed.argv);
        split_shell_words(&again, shown);
        join_line_words(&typed, text, sizeof text);
        if (parse_command_line(&again, &cli) != 0) {
            fail_msg("\"%s\" is answered with\n%s", text, shown);
        }
        free(shown);
    }
}

static void test_suggestion_for_negated_option_is_valid(void **state)
{
    (void)state;
    check_each_help_example(assert_negated_options_get_valid_suggestions);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_help_example_is_accepted),
        cmocka_unit_test(test_typo_is_rejected_with_correct_suggestion),
        cmocka_unit_test(test_unknown_option_is_rejected),
        cmocka_unit_test(test_extra_argument_is_rejected),
        cmocka_unit_test(test_only_exact_synonyms_are_accepted),
        cmocka_unit_test(test_commands_of_other_tools_get_suggestions),
        cmocka_unit_test(test_suggestion_for_negated_option_is_valid),
    };

    commands_prepare();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
