/*
 * Reads the command of a script as keepalived does, and writes it as a line for a shell.
 *
 * keepalived 2 splits the statement into words, with quotes and escapes. It then splits the word after the
 * keyword in the same way, and executes the result without a shell. Version 1 passed that word to a shell,
 * and many files still rely on that. So a command with an operator of the shell is kept for a shell, and in
 * any other command each argument is quoted. Where the two versions differ, the import adds a warning.
 */

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "import/keepalived/keepalived.h"

#define LITERAL_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=/.,:@%[]^"
#define SHELL_ONLY_COMMANDS "if for while until case exit ! [[ { ( . source cd command type"
#define OCTAL_DIGITS_MAX 3
#define ASCII_MAX 127

struct split_command
{
    const char **words;
    size_t n_words;
    bool has_operator; /* A shell would find a pipe, a list, a redirection or a substituted command. */
    bool has_quoted_substitution; /* A shell would substitute a command inside double quotes. */
    bool has_expansion;           /* A shell would treat another character of an argument specially. */
    bool has_open_quote;          /* A quote is not closed. */
};

/* Decodes the escape sequence after a '\', and advances *cursor past it. Returns the character. */
static char decode_escape(const char **cursor)
{
    static const char LETTERS[] = "abEfnrtv";
    static const char CONTROLS[] = "\a\b\033\f\n\r\t\v";
    const char *text = *cursor;
    const char *letter = strchr(LETTERS, *text);
    size_t n_octal_digits = MIN(strspn(text, "01234567"), OCTAL_DIGITS_MAX);
    unsigned long code = 0;

    if (text[0] == 'x' && isxdigit((unsigned char)text[1])) {
        char *end;

        code = strtoul(text + 1, &end, 16);
        *cursor = end;
    } else if (n_octal_digits > 0) {
        for (size_t i = 0; i < n_octal_digits; i++) {
            code = code * 8 + (unsigned long)(text[i] - '0');
        }
        *cursor += n_octal_digits;
    } else {
        (*cursor)++;
        if (letter != NULL) {
            return CONTROLS[letter - LETTERS];
        }
        return *text;
    }
    /* The generated programs must remain valid text. */
    if (code == 0 || code > ASCII_MAX) {
        return '?';
    }
    return (char)code;
}

/* Records what a shell would make of the character at `c`, which is not in single quotes. */
static void record_shell_meaning_of_character(const char *c, bool is_quoted, bool begins_word,
                                              struct split_command *command)
{
    bool substitutes = *c == '`' || string_has_prefix(c, "$(");

    if (substitutes && is_quoted) {
        command->has_quoted_substitution = true;
    } else if (substitutes) {
        command->has_operator = true;
    } else if (*c == '$') {
        command->has_expansion = true;
    }
    if (is_quoted) {
        return;
    }
    bool separates_commands = *c == ';' && c[1] != '\0' && strchr(BLANKS, c[1]) != NULL;
    bool is_own_word = strchr("&;", *c) != NULL && begins_word;

    if (strchr("|<>", *c) != NULL || string_has_prefix(c, "&&") || separates_commands || is_own_word) {
        command->has_operator = true;
    } else if (strchr("&;*()", *c) != NULL || (*c == '~' && begins_word)) {
        command->has_expansion = true;
    }
}

/* Copies one word to `out` without its quotes and escapes, and advances *cursor past it. Returns the position
 * after the copy's NUL. */
static char *copy_word(const char **cursor, char *out, struct split_command *command)
{
    const char *in = *cursor;
    char quote = '\0';

    while (*in != '\0' && (quote != '\0' || strchr(BLANKS, *in) == NULL)) {
        const char *c = in++;

        if (*c == '\\' && *in != '\0') {
            *out++ = decode_escape(&in);
        } else if (*c == quote) {
            quote = '\0';
        } else if (quote == '\0' && (*c == '"' || *c == '\'')) {
            quote = *c;
        } else {
            if (quote != '\'') {
                record_shell_meaning_of_character(c, quote != '\0', c == *cursor, command);
            }
            *out++ = *c;
        }
    }
    if (quote != '\0') {
        command->has_open_quote = true;
    }
    *cursor = in;
    *out = '\0';
    return out + 1;
}

static struct split_command split_with_escapes(struct import *import, const char *text)
{
    struct split_command command = {0};
    char *out = arena_alloc(&import->arena, strlen(text) + 1);

    for (text += strspn(text, BLANKS); *text != '\0'; text += strspn(text, BLANKS)) {
        APPEND(import, command.words, command.n_words, out);
        out = copy_word(&text, out, &command);
    }
    return command;
}

const char *statement_unescape_value(struct import *import, const struct ka_statement *statement)
{
    struct split_command split = split_with_escapes(import, statement->raw);

    return split.n_words > 1 && !split.has_open_quote ? split.words[1] : "";
}

static const char *join_quoted_words(struct import *import, const struct split_command *command)
{
    struct text line = {.arena = &import->arena};

    FOR_FIRST(word, command->words, command->n_words) {
        bool is_literal = (*word)[0] != '\0' && (*word)[strspn(*word, LITERAL_CHARS)] == '\0';

        text_append_format(&line, "%s%s", line.len > 0 ? " " : "",
                           is_literal ? *word : shell_quote_word(&import->arena, *word));
    }
    return text_get_string(&line);
}

/* Returns whether a command has the form "sh -c SCRIPT", in which the script is meant for that shell. */
static bool is_shell_dash_c_command(const struct split_command *command)
{
    for (size_t i = 1; i < command->n_words; i++) {
        if (streq(command->words[i], "-c") &&
            word_list_contains("sh bash dash", path_skip_directory(command->words[i - 1]))) {
            return true;
        }
    }
    return false;
}

/* Returns the command of a statement, before it is split into arguments. */
static const char *extract_command(struct import *import, const struct ka_statement *statement)
{
    struct split_command outer = split_with_escapes(import, statement->raw);
    const char *argument = statement->raw + strcspn(statement->raw, BLANKS "\"");

    argument += strspn(argument, BLANKS);
    if (outer.has_open_quote) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement,
                       "a closing quote is missing: keepalived 2 does not run this script, but vipd does");
    }
    if (outer.n_words < 2) {
        return statement_get_word(statement, 1);
    }
    bool is_quoted = argument[0] == '"' || argument[0] == '\'';
    if (is_quoted || outer.n_words == 2 || string_has_prefix(statement->words[0], "notify")) {
        return outer.words[1];
    }
    NOTE_STATEMENT(
        import, IMPORT_WARNING, statement,
        "the command is not in quotes: keepalived runs %.60s without its arguments, but vipd passes them",
        outer.words[1]);
    return argument;
}

bool command_is_shell_builtin(struct import *import, const char *command)
{
    const char *first_word = IMPORT_COPY(import, command, strcspn(command, BLANKS));

    return word_list_contains(SHELL_ONLY_COMMANDS, first_word) || strchr(first_word, '=') != NULL;
}

const char *statement_parse_command(struct import *import, const struct ka_statement *statement)
{
    const char *text = extract_command(import, statement);
    struct split_command command = split_with_escapes(import, text);

    text += strspn(text, BLANKS);
    /* Every version passes a command such as "</dev/tcp/127.0.0.1/80" to a shell. */
    if (text[0] == '<') {
        return text;
    }
    if (!command.has_operator && is_shell_dash_c_command(&command)) {
        return join_quoted_words(import, &command);
    }
    if (command.has_operator || command.has_quoted_substitution || command_is_shell_builtin(import, text)) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement,
                       "this command is written for a shell, so the import interprets it as a shell does, "
                       "like keepalived 1. keepalived "
                       "2 uses no shell, and passes words such as | and && as arguments");
        return text;
    }
    if (command.has_expansion) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement,
                       "characters such as $, * and ; are passed to the program unchanged, as in keepalived "
                       "2. In keepalived 1, a shell interpreted them");
    }
    return command.n_words > 0 ? join_quoted_words(import, &command) : "true";
}

const char *statement_parse_command_user(struct import *import, const struct ka_statement *statement)
{
    struct split_command outer = split_with_escapes(import, statement->raw);

    return outer.n_words > 2 ? outer.words[2] : NULL;
}
