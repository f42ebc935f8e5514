/*
 * Tests the parsing of command lines. Every example in vipctl's help must be accepted. If one mistake is put
 * into an example, vipctl must reject it and name the correct word.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/cli.h"

#define WORDS_MAX 32

static char message[TEXT_SIZE]; /* the last error of the parser */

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
    *ret = (struct cli){.quiet = true, .said = message};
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

/* Makes a typing error at each letter of the command's name and of its long options, and expects a
 * suggestion. It may be another name that is as similar. */
static void assert_typos_get_suggestions(const struct command *command, const struct line *line)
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
            /* A typing error can produce another valid line. --force is never suggested. */
            if (parse_command_line(&typed, &cli) != 0 && !streq(word, "--force") &&
                strstr(message, "did you mean") == NULL && strstr(message, "unexpected argument") == NULL) {
                fail_msg("%s is answered with: %s", misspelled, message);
            }
        }
    }
}

static void test_typo_is_rejected_with_a_suggestion(void **state)
{
    (void)state;
    check_each_help_example(assert_typos_get_suggestions);
}

static void assert_unknown_option_is_rejected(const struct command *command, const struct line *line)
{
    struct line typed;
    struct cli cli;

    edit_line_word(line, count_command_name_words(line) + 1, true, (char *)"--quux", &typed);
    assert_int_equal(parse_command_line(&typed, &cli), VIPD_USAGE);
}

static void test_unknown_option_is_rejected(void **state)
{
    (void)state;
    check_each_help_example(assert_unknown_option_is_rejected);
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

static void test_the_most_similar_name_is_suggested(void **state)
{
    static const char *const lines[][2] = {
        {"vipctl stauts", "there is no command \"stauts\"; did you mean \"status\"?"},
        {"vipctl failover web", "there is no command \"failover\"; did you mean \"vip move\"?"},
        {"vipctl vip lst", "there is no command \"vip lst\"; did you mean \"vip list\"?"},
        {"vipctl vpi list", "there is no command \"vpi\"; did you mean \"vip list\"?"},
        {"vipctl vip xyzzy", "there is no command \"vip xyzzy\""},
        {"vipctl xyzzy", "there is no command \"xyzzy\""},
        {"vipctl ip addr", "there is no command \"ip\""},
        {"vipctl vip set web --prefr=a", "vipctl vip set has no option --prefr; did you mean \"--prefer\"?"},
        {"vipctl node remove c --source", "vipctl node remove has no option --source"},
    };

    (void)state;
    for (size_t i = 0; i < countof(lines); i++) {
        struct line typed;
        struct cli cli;

        split_shell_words(&typed, lines[i][0]);
        assert_int_equal(parse_command_line(&typed, &cli), VIPD_USAGE);
        assert_string_equal(message, lines[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_help_example_is_accepted),
        cmocka_unit_test(test_typo_is_rejected_with_a_suggestion),
        cmocka_unit_test(test_unknown_option_is_rejected),
        cmocka_unit_test(test_only_exact_synonyms_are_accepted),
        cmocka_unit_test(test_the_most_similar_name_is_suggested),
    };

    commands_prepare();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
