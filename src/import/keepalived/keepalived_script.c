/*
 * Converts the command of a vrrp_script to a vipd health check.
 *
 * Common one-line commands become built-in kinds of check. These need no script on the nodes and no
 * privileges, whereas a command such as `killall -0` needs privileges. Any other command becomes an `exec`
 * check with a generated script.
 */

#include <stdio.h>
#include <string.h>

#include "base/hidden_path.h"
#include "import/keepalived/keepalived_config.h"

#define SHELL_SPECIAL_CHARS "$`|&;<>()*?'\"\\\n" /* characters that make a command need a shell */
#define OPTION_LETTERS_SIZE 32
#define OPERANDS_MAX 3
#define PORT_TEXT_SIZE 6
#define SYSTEMCTL_WORDS 3 /* the program, its command and one unit */

/* These options of systemctl do not affect its exit status. */
#define SYSTEMCTL_OUTPUT_OPTIONS "-q --quiet -l --full --no-pager"

/* These parts of a command do not affect whether it succeeds. */
static const char *const IGNORED_FRAGMENTS[] = {"&>/dev/null", "&> /dev/null", "2>/dev/null", "2> /dev/null",
                                                ">/dev/null",  "> /dev/null",  "2>&1",        "|| exit 1"};

/* The ways in which a command's operands become the target of a check. */
enum operand_form
{
    OPERAND_VERBATIM,      /* The first operand is the target. */
    OPERAND_PROCESS,       /* The operand's last path component is the name of a process. */
    OPERAND_HOST_AND_PORT, /* The two operands are a host and a TCP port. */
};

/*
 * A pattern for a well-known command and its options. A command that matches can be replaced by a built-in
 * check, because its exit status means the same as that check's result.
 */
struct command_pattern
{
    const char *program;
    const char *required_options; /* letters of the options that the command must have */
    const char *allowed_options;  /* letters of the options without a value that the command may have */
    const char *value_options;    /* letters of the options with a value that the command may have */
    int n_operands;
    enum operand_form form;
    enum check_kind kind;
};

/* clang-format off */
static const struct command_pattern COMMAND_PATTERNS[] = {
    {"killall", "0",  "q",    "",    1, OPERAND_PROCESS,       CHECK_PROCESS},
    {"pidof",   "",   "qsx",  "",    1, OPERAND_PROCESS,       CHECK_PROCESS},
    {"pgrep",   "x",  "",     "",    1, OPERAND_PROCESS,       CHECK_PROCESS},
    {"pkill",   "0x", "",     "",    1, OPERAND_PROCESS,       CHECK_PROCESS},
    {"test",    "",   "efr",  "",    1, OPERAND_VERBATIM,      CHECK_FILE},
    {"[",       "",   "efr",  "",    2, OPERAND_VERBATIM,      CHECK_FILE},
    {"ping",    "",   "nq",   "cWw", 1, OPERAND_VERBATIM,      CHECK_PING},
    {"nc",      "z",  "nv",   "w",   2, OPERAND_HOST_AND_PORT, CHECK_TCP},
    {"curl",    "f",  "sS",   "mo",  1, OPERAND_VERBATIM,      CHECK_HTTP},
};
/* clang-format on */

struct script_arguments
{
    char option_letters[OPTION_LETTERS_SIZE]; /* letters of all options, NUL-terminated */
    size_t n_option_letters;
    const char *operands[OPERANDS_MAX];
    int n_operands;
};

/* Splits the arguments of a command into option letters and operands, and skips the values of
 * `value_options`. Returns false if the command has more options or operands than any known pattern. */
static bool split_command_arguments(struct import *import, const char *command, const char *value_options,
                                    struct script_arguments *ret)
{
    const char *word = command + strcspn(command, BLANKS);
    bool is_option_value = false;

    *ret = (struct script_arguments){.operands = {"", "", ""}};
    word += strspn(word, BLANKS);
    while (*word != '\0') {
        size_t len = strcspn(word, BLANKS);

        if (is_option_value) {
            is_option_value = false;
        } else if (word[0] == '-') {
            if (ret->n_option_letters + len > sizeof ret->option_letters) {
                return false;
            }
            memcpy(ret->option_letters + ret->n_option_letters, word + 1, len - 1);
            ret->n_option_letters += len - 1;
            is_option_value = len > 1 && strchr(value_options, word[len - 1]) != NULL;
        } else {
            if (ret->n_operands == OPERANDS_MAX) {
                return false;
            }
            ret->operands[ret->n_operands++] = IMPORT_COPY(import, word, len);
        }
        word += len;
        word += strspn(word, BLANKS);
    }
    return true;
}

static bool pattern_allows_option(const struct command_pattern *pattern, char letter)
{
    /* A digit can be a value that is attached to its option, as in `ping -c1`. */
    if (letter >= '1' && letter <= '9') {
        return true;
    }
    return strchr(pattern->required_options, letter) != NULL ||
           strchr(pattern->allowed_options, letter) != NULL || strchr(pattern->value_options, letter) != NULL;
}

static bool arguments_match_pattern(const struct script_arguments *arguments,
                                    const struct command_pattern *pattern)
{
    if (arguments->n_operands != pattern->n_operands) {
        return false;
    }
    for (const char *letter = pattern->required_options; *letter != '\0'; letter++) {
        if (strchr(arguments->option_letters, *letter) == NULL) {
            return false;
        }
    }
    for (const char *letter = arguments->option_letters; *letter != '\0'; letter++) {
        if (!pattern_allows_option(pattern, *letter)) {
            return false;
        }
    }
    return true;
}

static const char *build_check_target(struct import *import, enum operand_form form,
                                      const char *const *operands)
{
    switch (form) {
    case OPERAND_PROCESS:
        return IMPORT_PRINT(import, "%.*s", TARGET_PROCESS_MAX, path_skip_directory(operands[0]));
    case OPERAND_HOST_AND_PORT:
        return IMPORT_PRINT(import, "%s:%s", operands[0], operands[1]);
    case OPERAND_VERBATIM:
        break;
    }
    return operands[0];
}

/* Sets the kind and the target of a check. Returns false, and changes nothing, if the target is invalid. */
static bool set_check_target_if_valid(struct draft_check *check, enum check_kind kind, const char *text)
{
    struct target target;

    if (strlen(text) > CHECK_TARGET_MAX_LEN) {
        return false;
    }
    if (target_parse(kind, text, &target) != NULL) {
        return false;
    }
    check->kind = kind;
    check->target = text;
    return true;
}

/* Returns a copy of a command in which blanks replace the first occurrence of each of IGNORED_FRAGMENTS. */
static const char *remove_ignored_fragments(struct import *import, const char *command)
{
    char *copy = IMPORT_COPY(import, command, strlen(command));

    FOR_ALL(fragment, IGNORED_FRAGMENTS) {
        char *found = strstr(copy, *fragment);

        if (found != NULL) {
            memset(found, ' ', strlen(*fragment));
        }
    }
    return copy;
}

/* Converts a command that matches one of COMMAND_PATTERNS to a built-in check. Returns whether it matched. */
static bool convert_known_command(struct import *import, const char *command, struct draft_check *check)
{
    const char *program = path_skip_directory(IMPORT_COPY(import, command, strcspn(command, BLANKS)));
    const char *simplified = remove_ignored_fragments(import, command);

    if (strpbrk(simplified, SHELL_SPECIAL_CHARS) != NULL) {
        return false;
    }
    FOR_ALL(pattern, COMMAND_PATTERNS) {
        struct script_arguments arguments;

        if (!streq(program, pattern->program)) {
            continue;
        }
        if (!split_command_arguments(import, simplified, pattern->value_options, &arguments)) {
            continue;
        }
        if (!arguments_match_pattern(&arguments, pattern)) {
            continue;
        }
        const char *target = build_check_target(import, pattern->form, arguments.operands);
        if (set_check_target_if_valid(check, pattern->kind, target)) {
            return true;
        }
    }
    return false;
}

/*
 * Converts `systemctl is-active UNIT` or `systemctl status UNIT` to a check of that unit. Both succeed while
 * the unit is active. Returns whether the command matched.
 */
static bool convert_systemctl_command(struct import *import, const char *command, struct draft_check *check)
{
    const char *simplified = remove_ignored_fragments(import, command);
    const char *words[SYSTEMCTL_WORDS];
    size_t n_words = 0;

    if (strpbrk(simplified, SHELL_SPECIAL_CHARS) != NULL) {
        return false;
    }
    const char *cursor = simplified + strspn(simplified, BLANKS);
    while (*cursor != '\0') {
        size_t len = strcspn(cursor, BLANKS);
        const char *word = IMPORT_COPY(import, cursor, len);

        cursor += len + strspn(cursor + len, BLANKS);
        if (word_list_contains(SYSTEMCTL_OUTPUT_OPTIONS, word)) {
            continue;
        }
        if (word[0] == '-' || n_words == SYSTEMCTL_WORDS) {
            return false;
        }
        words[n_words++] = word;
    }
    if (n_words != SYSTEMCTL_WORDS || !streq(path_skip_directory(words[0]), "systemctl")) {
        return false;
    }
    if (!word_list_contains("is-active status", words[1])) {
        return false;
    }
    char *unit = arena_alloc(&import->arena, CHECK_TARGET_SIZE);
    return set_check_target_if_valid(check, CHECK_UNIT, target_meant(CHECK_UNIT, words[2], unit));
}

/* Converts a command such as "bash -c '</dev/tcp/127.0.0.1/443'" to a TCP check. Returns whether it matched.
 */
static bool convert_dev_tcp_command(struct import *import, const char *command, struct draft_check *check)
{
    const char *redirection = strstr(command, "</dev/tcp/");
    char host[ADDR_TEXT_MAX];
    char port[PORT_TEXT_SIZE];
    int len = 0;

    if (redirection == NULL) {
        return false;
    }
    /* The redirection must be in the first command of the line, and only a closing quote may follow it. */
    if (command + strcspn(command, "&|;\n") <= redirection) {
        return false;
    }
    if (sscanf(redirection, "</dev/tcp/%45[0-9a-f.:]/%5[0-9]%n", host, port, &len) != 2) {
        return false;
    }
    const char *rest = redirection + len;
    if (*rest != '\0' && !streq(rest, "'")) {
        return false;
    }
    if (strchr(host, ':') != NULL) {
        return set_check_target_if_valid(check, CHECK_TCP, IMPORT_PRINT(import, "[%s]:%s", host, port));
    }
    return set_check_target_if_valid(check, CHECK_TCP, IMPORT_PRINT(import, "%s:%s", host, port));
}

/* Replaces "pkill -0 ARGUMENTS" by pgrep, which finds the same processes without privileges. Returns any
 * other command unchanged. */
static const char *replace_pkill_by_pgrep(struct import *import, const char *command)
{
    static const char SIGNAL_ZERO[] = " -0 ";
    size_t program_len = strcspn(command, BLANKS);

    if (!streq(path_skip_directory(IMPORT_COPY(import, command, program_len)), "pkill") ||
        !string_has_prefix(command + program_len, SIGNAL_ZERO)) {
        return command;
    }
    return IMPORT_PRINT(import, "pgrep %s", command + program_len + strlen(SIGNAL_ZERO));
}

/* Returns whether `exec` can run a command: it is one program with its arguments, and has no operator. */
static bool is_single_program(struct import *import, const char *command)
{
    bool is_quoted = false;

    for (const char *c = command; *c != '\0'; c++) {
        if (*c == '\'') {
            is_quoted = !is_quoted;
        } else if (!is_quoted && string_has_prefix(c, "\\'")) {
            c++;
        } else if (!is_quoted && strchr("`|&;<>()\"\n", *c) != NULL) {
            return false;
        }
    }
    return !command_is_shell_builtin(import, command);
}

static bool may_list_processes(const char *command)
{
    static const char *const FRAGMENTS[] = {"ps ", "pgrep", "pkill", "pidof", "killall", "/proc/"};

    FOR_ALL(fragment, FRAGMENTS) {
        if (strstr(command, *fragment) != NULL) {
            return true;
        }
    }
    return false;
}

const char *script_format_last_command(struct import *import, const char *command)
{
    if (string_has_prefix(command, SCRIPT_CASE_BY_NODE)) {
        return command;
    }
    if (is_single_program(import, command)) {
        return IMPORT_PRINT(import, "exec %s", command);
    }
    if (!may_list_processes(command)) {
        return command;
    }
    return IMPORT_PRINT(import,
                        "export COMMAND=%s\n"
                        "exec \"${BASH:-/bin/sh}\" -c 'eval \"$COMMAND\"' # This hides the check's own name "
                        "from the command.",
                        shell_quote_word(&import->arena, command));
}

void script_warn_of_hidden_path(struct import *import, const char *command, struct place at,
                                const char *keyword)
{
    const char *directory = hidden_path_find(command);

    if (directory != NULL) {
        import_add_note(import, IMPORT_WARNING, at, keyword, HIDDEN_PATH_WARNING, directory);
    }
}

static void convert_to_exec_check(struct import *import, const char *command, const char *user,
                                  struct place at, struct draft_check *check)
{
    if (user == NULL) {
        command = replace_pkill_by_pgrep(import, command);
        script_warn_of_hidden_path(import, command, at, "script");
    }
    if (user == NULL && strstr(command, "kill") != NULL && strstr(command, " -0 ") != NULL) {
        import_add_note(
            import, IMPORT_WARNING, at, "script",
            "the user vipd may not send signal 0 to other users' processes, so this check would always "
            "fail. Use pgrep instead, or add `user root` to the vrrp_script, and import again");
    }
    const char *prologue = "";

    if (user != NULL) {
        prologue =
            user_program_format_prologue(import, &(struct user_program){.name = check->name, .user = user});
    }
    const char *script = IMPORT_PRINT(import, "#!/bin/sh\n# %s:%d\n%s%s\n", at.file, at.line, prologue,
                                      script_format_last_command(import, command));
    check->kind = CHECK_EXEC;
    check->target = draft_add_program(import, "checks.d", check->name, script);
    import_add_note(import, user == NULL ? IMPORT_WARNING : IMPORT_NOTE, at, "script",
                    "this script becomes the program %s, which runs from each node's checks-dir%s. --nodes "
                    "DIR writes the program",
                    check->target,
                    user == NULL ? " as the user vipd, not as root (if it needs root, add `script_user root` "
                                   "to global_defs, and import again)"
                                 : "");
    if (!import->has_scripts_note) {
        import->has_scripts_note = true;
        import_add_note(
            import, IMPORT_NOTE, at, "script",
            "copy the check programs to every node before you apply the document, because a check fails on a "
            "node that lacks its program. If a script stops keepalived, change it to fail instead (exit 1)");
    }
}

void script_add_generated_check_program(struct import *import, const char *code, struct place at,
                                        struct draft_check *check)
{
    const char *script = IMPORT_PRINT(import, "#!/bin/sh\n# %s:%d\n%s\n", at.file, at.line,
                                      script_format_last_command(import, code));

    script_warn_of_hidden_path(import, code, at, check->name);
    check->kind = CHECK_EXEC;
    check->target = draft_add_program(import, "checks.d", check->name, script);
    import_add_note(import, IMPORT_NOTE, at, check->name,
                    "the program %s tests this once a second. --nodes DIR writes the program; copy it to "
                    "each node's checks-dir before you apply the document",
                    check->target);
}

const char *script_format_process_test(struct import *import, const char *name)
{
    return IMPORT_PRINT(import, "grep -qsxF -e %s /proc/[0-9]*/comm", shell_quote_word(&import->arena, name));
}

const char *script_remove_need_for_root(struct import *import, const char *command)
{
    struct draft_check check = {0};

    if (convert_known_command(import, command, &check) && check.kind == CHECK_PROCESS) {
        return script_format_process_test(import, check.target);
    }
    return replace_pkill_by_pgrep(import, command);
}

bool script_tests_keepalived(struct import *import, const char *command)
{
    const char *simplified = remove_ignored_fragments(import, command);
    const char *program = path_skip_directory(IMPORT_COPY(import, command, strcspn(command, BLANKS)));

    if (streq(command, script_format_process_test(import, "keepalived"))) {
        return true;
    }
    if (strpbrk(simplified, SHELL_SPECIAL_CHARS) != NULL ||
        !word_list_contains("killall pidof pgrep pkill ps systemctl service", program)) {
        return false;
    }
    return word_list_contains(simplified, "keepalived") ||
           word_list_contains(simplified, "keepalived.service") ||
           word_list_contains(simplified, "/usr/sbin/keepalived");
}

/* Returns the value of a command's option, as in "-c 3" or "-c3", or NULL if the command lacks the option. */
static const char *find_option_value(struct import *import, const char *command, char letter)
{
    for (const char *word = command; *word != '\0'; word = string_skip_past(word, ' ')) {
        const char *option = memchr(word, letter, strcspn(word, " "));

        if (word[0] == '-' && option != NULL) {
            const char *value = option + 1 + strspn(option + 1, BLANKS);

            return IMPORT_COPY(import, value, strcspn(value, BLANKS));
        }
    }
    return NULL;
}

/* Warns about the options of a command, such as `ping -c 3`, that have no equivalent in the built-in check
 * that replaces the command. */
static void report_options_lost_in_builtin_check(struct import *import, const char *command, struct place at,
                                                 const struct draft_check *check)
{
    const char *count = find_option_value(import, command, 'c');

    if (check->kind == CHECK_PING && count != NULL && !streq(count, "1")) {
        import_add_note(import, IMPORT_WARNING, at, "script",
                        "ping succeeds if any of its %.10s echo requests is answered, but the check sends "
                        "only one per run. If the network drops occasional packets, raise `fall`",
                        count);
    }
    for (const char *letter = "mwW"; *letter != '\0'; letter++) {
        if (check->kind != CHECK_PROCESS && find_option_value(import, command, *letter) != NULL) {
            import_add_note(import, IMPORT_NOTE, at, "script",
                            "the check's `timeout` replaces the command's option -%c", *letter);
        }
    }
}

void script_convert_to_check(struct import *import, const char *command, const char *user, struct place at,
                             struct draft_check *check)
{
    if (convert_known_command(import, command, check)) {
        report_options_lost_in_builtin_check(import, command, at, check);
        script_warn_of_hidden_path(import, check->target, at, "script");
        return;
    }
    if (convert_dev_tcp_command(import, command, check) ||
        convert_systemctl_command(import, command, check)) {
        return;
    }
    convert_to_exec_check(import, command, user, at, check);
}
