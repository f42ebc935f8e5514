/* All that vipctl prints on standard output: texts, and values as JSON or YAML. A terminal gets no control sequences but vipctl's own, whoever chose
 * the names and texts. */

#include <poll.h>
#include <unistd.h>

#include "base/utf8.h"
#include "base/yaml_scalar.h"
#include "cli/cli.h"

/* ------------------------------------------------------------------------------------------------------------- texts */

void say(struct cli *cli, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vfprintf(cli->out, format, args);
    va_end(args);
}

/* Length of a control sequence of vipctl's own: colours, and the lines that are drawn again; 0: it is another one. */
static size_t own_sequence(const char *at)
{
    size_t n = at[1] == '[' ? 2 + strspn(at + 2, "0123456789;") : 0;

    return n > 0 && at[n] != '\0' && strchr("mAJKH", at[n]) != NULL ? n + 1 : 0;
}

void output_clean(char *text)
{
    char *to = text;

    for (const char *at = text; *at != '\0';) {
        size_t own = *at == '\033' ? own_sequence(at) : *at == '\n' || *at == '\t' || *at == '\r' ? 1 : 0, n;
        uint32_t code = 0;

        n = own == 0 ? utf8_take(at, &code) : own;
        if (own == 0 && utf8_is_control(code)) {
            *to++ = '?';
        } else {
            memmove(to, at, n);
            to += n;
        }
        at += n;
    }
    *to = '\0';
}

static ssize_t on_write(void *cookie, const char *text, size_t len)
{
    char *clean = strndup(text, len);

    if (clean == NULL) {
        return 0;
    }
    output_clean(clean);
    int failed = file_write(STDOUT_FILENO, clean, strlen(clean));
    free(clean);
    return failed ? 0 : (ssize_t)len;
}

void output_open(struct cli *cli)
{
    FILE *to = isatty(STDOUT_FILENO) ? fopencookie(NULL, "w", (cookie_io_functions_t){ .write = on_write }) : NULL;

    if (to != NULL) {
        setvbuf(to, NULL, _IOLBF, BUFSIZ);
        cli->out = to;
    }
}

bool output_is_read(void)
{
    struct pollfd out = { .fd = STDOUT_FILENO };

    return poll(&out, 1, 0) <= 0 || (out.revents & POLLERR) == 0;
}

/* ------------------------------------------------------------------------------------------------------------ values */

bool is_json(const struct cli *cli)
{
    return cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL || cli->format == FORMAT_YAML;
}

void json_text(FILE *to, const char *text)
{
    fputc('"', to);
    while (*text != '\0') {
        uint32_t code;
        size_t n = utf8_take(text, &code);
        if (code == UTF8_INVALID) {
            fputs("\\ufffd", to);
        } else if (code == '"' || code == '\\') {
            fprintf(to, "\\%c", *text);
        } else if (utf8_is_control(code)) {
            fprintf(to, "\\u%04x", (unsigned)code); /* the same text, which no terminal obeys */
        } else {
            fwrite(text, 1, n, to);
        }
        text += n;
    }
    fputc('"', to);
}

/* In YAML without quotes, where no reader can take it for something else. */
static void put_text(struct cli *cli, const char *text)
{
    bool plain = cli->format == FORMAT_YAML && !yaml_needs_quotes(text, YAML_CONTEXT_BLOCK);

    plain ? (void)fputs(text, cli->out) : json_text(cli->out, text);
}

/* What stands before a value: its key, or the sign between it and the one before it. */
static void begin(struct cli *cli, const char *key)
{
    struct level *level = &cli->levels[cli->depth];
    bool yaml = cli->format == FORMAT_YAML, is_row = cli->depth == 1 && level->close == ']';

    if (cli->depth == 0) {
        fputs(yaml && level->any ? "---\n" : "", cli->out);
    } else if (!yaml) {
        say(cli, "%s%s", level->any ? "," : "", is_row ? "\n" : level->any ? " " : "");
    } else if (level->any || !level->in_line) {
        say(cli, "\n%*s", 2 * (int)cli->depth - 2, "");
    }
    level->any = true;
    if (key != NULL) {
        put_text(cli, key);
        fputs(yaml ? ":" : ": ", cli->out);
    } else if (yaml && cli->depth > 0) {
        fputs("- ", cli->out);
    }
}

/* A value in one piece: a text, or, without one, what the format says. */
static void put(struct cli *cli, const char *key, const char *text, const char *format, ...) PRINTF(4, 5);
static void put(struct cli *cli, const char *key, const char *text, const char *format, ...)
{
    va_list args;

    begin(cli, key);
    fputs(cli->format == FORMAT_YAML && key != NULL ? " " : "", cli->out);
    va_start(args, format);
    text != NULL ? put_text(cli, text) : (void)vfprintf(cli->out, format, args);
    va_end(args);
    fputs(cli->depth == 0 ? "\n" : "", cli->out);
}

void print_text(struct cli *cli, const char *key, const char *text)
{
    put(cli, key, text, "null");
}

void print_uint(struct cli *cli, const char *key, uint64_t n)
{
    put(cli, key, NULL, "%ju", n);
}

void print_number(struct cli *cli, const char *key, const char *number)
{
    put(cli, key, NULL, "%s", number);
}

void print_bool(struct cli *cli, const char *key, bool yes)
{
    put(cli, key, NULL, yes ? "true" : "false");
}

void print_open(struct cli *cli, const char *key, char kind)
{
    begin(cli, key);
    fputs(cli->format == FORMAT_YAML ? "" : kind == '{' ? "{" : "[", cli->out);
    cli->levels[++cli->depth] = (struct level){ .close = kind == '{' ? '}' : ']', .in_line = key == NULL };
}

void print_close(struct cli *cli)
{
    const struct level *level = &cli->levels[cli->depth];

    if (cli->format != FORMAT_YAML) {
        say(cli, "%s%c", level->any && cli->depth == 1 && level->close == ']' ? "\n" : "", level->close);
    } else if (!level->any) {
        say(cli, "%s%s", level->in_line ? "" : " ", level->close == '}' ? "{}" : "[]");
    }
    fputs(--cli->depth == 0 ? "\n" : "", cli->out);
}

void print_items(struct cli *cli, const struct vipd_value *container, const char *but)
{
    FOR_EACH (item, container) {
        if (but == NULL || !streq(vipd_key(item), but)) {
            print_value(cli, vipd_key(item), item);
        }
    }
}

void print_value(struct cli *cli, const char *key, const struct vipd_value *value)
{
    enum vipd_type type = vipd_type(value);

    if (type == VIPD_ARRAY || type == VIPD_MAP) {
        print_open(cli, key, type == VIPD_MAP ? '{' : '[');
        print_items(cli, value, NULL);
        print_close(cli);
    } else if (type == VIPD_BOOL) {
        print_bool(cli, key, vipd_bool(value, false));
    } else if (type == VIPD_INT) {
        put(cli, key, NULL, "%jd", vipd_int(value, 0));
    } else if (type == VIPD_UINT) {
        print_uint(cli, key, vipd_uint(value, 0));
    } else {
        print_text(cli, key, vipd_text(value, NULL));
    }
}

void print_rows(struct cli *cli, const struct vipd_value *rows)
{
    if (cli->format != FORMAT_JSONL) {
        print_value(cli, NULL, rows);
        return;
    }
    FOR_EACH (row, rows) {
        print_value(cli, NULL, row);
    }
}

void print_map(struct cli *cli, const struct vipd_value *map, const char *but)
{
    print_open(cli, NULL, '{');
    print_items(cli, map, but);
    print_close(cli);
}

void print_answer(struct cli *cli, const struct vipd_reply *reply)
{
    print_open(cli, NULL, '{');
    print_items(cli, vipd_reply_result(reply), "wait");
    if (vipd_reply_index(reply) > 0) {
        print_uint(cli, "index", vipd_reply_index(reply));
    }
    print_close(cli);
}
