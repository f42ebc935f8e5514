/* Writes vipctl's standard output: plain text, and values as JSON or YAML.
 *
 * Names and messages may come from other users. So if the output is a terminal, it passes through a filter
 * that removes all control sequences except the kinds that vipctl itself uses. */

#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/json_string.h"
#include "base/utf8.h"
#include "base/yaml_scalar.h"
#include "cli/cli.h"

#define YAML_INDENT_WIDTH 2

void say(struct cli *cli, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vfprintf(cli->out, format, args);
    va_end(args);
}

/*
 * Returns the length of the terminal control sequence at `at` if it is of a kind that vipctl itself prints,
 * and otherwise 0. vipctl prints newline, tab, carriage return, and the escape sequences that set colours
 * and redraw lines.
 */
static size_t measure_allowed_control_sequence(const char *at)
{
    if (at[0] == '\n' || at[0] == '\t' || at[0] == '\r') {
        return 1;
    }
    if (at[0] != '\033' || at[1] != '[') {
        return 0;
    }

    size_t final_byte = 2 + strspn(at + 2, "0123456789;");
    if (at[final_byte] == '\0' || strchr("mAJKH", at[final_byte]) == NULL) {
        return 0;
    }
    return final_byte + 1;
}

void output_clean(char *text)
{
    char *to = text;

    for (const char *at = text; *at != '\0';) {
        size_t len = measure_allowed_control_sequence(at);
        bool is_safe = true;

        if (len == 0) {
            uint32_t code;

            len = utf8_decode_char(at, &code);
            is_safe = !utf8_is_control(code);
        }
        if (is_safe) {
            memmove(to, at, len);
            to += len;
        } else {
            *to++ = '?';
        }
        at += len;
    }
    *to = '\0';
}

/* Filters `text` with output_clean() and writes it to standard output. Returns `len`, or 0 on failure, as
 * fopencookie() requires of a write function. */
static ssize_t write_sanitized_to_stdout(void *cookie, const char *text, size_t len)
{
    char *sanitized = strndup(text, len);

    if (sanitized == NULL) {
        return 0;
    }
    output_clean(sanitized);
    int err = file_write(STDOUT_FILENO, sanitized, strlen(sanitized));
    free(sanitized);
    return err < 0 ? 0 : (ssize_t)len;
}

void output_open(struct cli *cli)
{
    if (!isatty(STDOUT_FILENO)) {
        return;
    }

    FILE *filtered = fopencookie(NULL, "w", (cookie_io_functions_t){.write = write_sanitized_to_stdout});
    if (filtered != NULL) {
        setvbuf(filtered, NULL, _IOLBF, BUFSIZ);
        cli->out = filtered;
    }
}

bool output_is_read(void)
{
    struct pollfd out = {.fd = STDOUT_FILENO};

    if (poll(&out, 1, 0) <= 0) {
        return true;
    }
    return (out.revents & POLLERR) == 0;
}

bool is_json(const struct cli *cli)
{
    switch (cli->format) {
    case FORMAT_JSON:
    case FORMAT_JSONL:
    case FORMAT_YAML:
        return true;
    case FORMAT_TABLE:
    case FORMAT_WIDE:
        break;
    }
    return false;
}

static void write_to_stream(void *stream, const char *bytes, size_t len)
{
    fwrite(bytes, 1, len, stream);
}

void json_text(FILE *to, const char *text)
{
    json_write_string(text, write_to_stream, to);
}

/* Writes a key or a string value. A JSON string is also valid YAML, and serves where YAML needs quotes. */
static void write_string_scalar(struct cli *cli, const char *text)
{
    if (cli->format == FORMAT_YAML && !yaml_needs_quotes(text, YAML_CONTEXT_BLOCK)) {
        fputs(text, cli->out);
    } else {
        json_text(cli->out, text);
    }
}

/* Returns true if the innermost open container is the top-level array. JSON output gives each element of that
 * array its own line. */
static bool is_in_top_level_array(const struct cli *cli)
{
    return cli->depth == 1 && cli->levels[cli->depth].close == ']';
}

/* Writes what precedes a JSON value: the separator from the previous item, and `key` unless it is NULL. */
static void begin_json_item(struct cli *cli, const char *key)
{
    const struct level *level = &cli->levels[cli->depth];

    if (is_in_top_level_array(cli)) {
        fputs(level->any ? ",\n" : "\n", cli->out);
    } else if (cli->depth > 0 && level->any) {
        fputs(", ", cli->out);
    }
    if (key != NULL) {
        write_string_scalar(cli, key);
        fputs(": ", cli->out);
    }
}

/* Writes what precedes a YAML value: a document separator or an indented new line, and then `key`, or the
 * dash of a list item if `key` is NULL. */
static void begin_yaml_item(struct cli *cli, const char *key)
{
    const struct level *level = &cli->levels[cli->depth];

    if (cli->depth == 0) {
        if (level->any) {
            fputs("---\n", cli->out);
        }
    } else if (level->any || !level->in_line) {
        say(cli, "\n%*s", YAML_INDENT_WIDTH * ((int)cli->depth - 1), "");
    }
    if (key != NULL) {
        write_string_scalar(cli, key);
        fputs(":", cli->out);
    } else if (cli->depth > 0) {
        fputs("- ", cli->out);
    }
}

static void begin_output_item(struct cli *cli, const char *key)
{
    if (cli->format == FORMAT_YAML) {
        begin_yaml_item(cli, key);
    } else {
        begin_json_item(cli, key);
    }
    cli->levels[cli->depth].any = true;
}

static void begin_scalar_item(struct cli *cli, const char *key)
{
    begin_output_item(cli, key);
    if (cli->format == FORMAT_YAML && key != NULL) {
        fputs(" ", cli->out);
    }
}

static void end_line_at_top_level(struct cli *cli)
{
    if (cli->depth == 0) {
        fputs("\n", cli->out);
    }
}

/* Prints a number, a boolean or null, formatted as by printf(), as the item `key`. */
PRINTF(3, 4) static void print_unquoted_scalar(struct cli *cli, const char *key, const char *format, ...)
{
    va_list args;

    begin_scalar_item(cli, key);
    va_start(args, format);
    vfprintf(cli->out, format, args);
    va_end(args);
    end_line_at_top_level(cli);
}

void print_text(struct cli *cli, const char *key, const char *text)
{
    if (text == NULL) {
        print_unquoted_scalar(cli, key, "null");
        return;
    }
    begin_scalar_item(cli, key);
    write_string_scalar(cli, text);
    end_line_at_top_level(cli);
}

void print_uint(struct cli *cli, const char *key, uint64_t n)
{
    print_unquoted_scalar(cli, key, "%ju", n);
}

void print_number(struct cli *cli, const char *key, const char *number)
{
    print_unquoted_scalar(cli, key, "%s", number);
}

void print_bool(struct cli *cli, const char *key, bool yes)
{
    print_unquoted_scalar(cli, key, "%s", yes ? "true" : "false");
}

void print_open(struct cli *cli, const char *key, char kind)
{
    bool is_map = kind == '{';

    begin_output_item(cli, key);
    if (cli->format != FORMAT_YAML) {
        fputs(is_map ? "{" : "[", cli->out);
    }
    cli->depth++;
    cli->levels[cli->depth] = (struct level){.close = is_map ? '}' : ']', .in_line = key == NULL};
}

void print_close(struct cli *cli)
{
    const struct level *level = &cli->levels[cli->depth];

    if (cli->format != FORMAT_YAML) {
        if (level->any && is_in_top_level_array(cli)) {
            fputs("\n", cli->out);
        }
        fputc(level->close, cli->out);
    } else if (!level->any) {
        /* YAML's block style has no notation for an empty list or map, so [] or {} is printed. */
        say(cli, "%s%s", level->in_line ? "" : " ", level->close == '}' ? "{}" : "[]");
    }
    cli->depth--;
    end_line_at_top_level(cli);
}

void print_items(struct cli *cli, const struct vipd_value *container, const char *skipped_key)
{
    FOR_EACH(item, container) {
        if (skipped_key == NULL || !streq(vipd_key(item), skipped_key)) {
            print_value(cli, vipd_key(item), item);
        }
    }
}

void print_value(struct cli *cli, const char *key, const struct vipd_value *value)
{
    enum vipd_type type = vipd_type(value);

    switch (type) {
    case VIPD_ARRAY:
    case VIPD_MAP:
        print_open(cli, key, type == VIPD_MAP ? '{' : '[');
        print_items(cli, value, NULL);
        print_close(cli);
        break;
    case VIPD_BOOL:
        print_bool(cli, key, vipd_bool(value, false));
        break;
    case VIPD_INT:
        print_unquoted_scalar(cli, key, "%jd", vipd_int(value, 0));
        break;
    case VIPD_UINT:
        print_uint(cli, key, vipd_uint(value, 0));
        break;
    case VIPD_TEXT:
    case VIPD_NIL:
        print_text(cli, key, vipd_text(value, NULL));
        break;
    }
}

void print_rows(struct cli *cli, const struct vipd_value *rows)
{
    if (cli->format != FORMAT_JSONL) {
        print_value(cli, NULL, rows);
        return;
    }
    FOR_EACH(row, rows) {
        print_value(cli, NULL, row);
    }
}

void print_map(struct cli *cli, const struct vipd_value *map, const char *skipped_key)
{
    print_open(cli, NULL, '{');
    print_items(cli, map, skipped_key);
    print_close(cli);
}

void print_answer(struct cli *cli, const struct vipd_reply *reply)
{
    print_answer_after_wait(cli, reply, false);
}

void print_answer_after_wait(struct cli *cli, const struct vipd_reply *reply, bool has_settled)
{
    print_open(cli, NULL, '{');
    print_items(cli, vipd_reply_result(reply), "wait");
    if (has_settled) {
        print_bool(cli, "settled", true);
    }
    if (vipd_reply_index(reply) > 0) {
        print_uint(cli, "index", vipd_reply_index(reply));
    }
    print_close(cli);
}
