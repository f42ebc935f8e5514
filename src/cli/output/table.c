/* Tables by libsmartcols. Where a terminal is too narrow, the last column, the only one with sentences, is filled there; where too
 * little is left for it, what it says stands below each row, with the columns before it that do not fit either. */

#include <ctype.h>
#include <libsmartcols/libsmartcols.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"

#define COLUMNS_MAX 24
#define ROOM_MIN 24 /* for the last column, in characters */

struct column
{
    char key[24], otherwise[16];
    size_t width; /* of the longest cell */
};

struct table
{
    struct cli *cli;
    struct libscols_table *table;
    cell_text *text;
    size_t n;
    struct column columns[COLUMNS_MAX];
};

void must(bool ok)
{
    if (!ok) {
        fputs("vipctl: out of memory\n", stderr);
        exit(VIPD_FAILED);
    }
}

/* --------------------------------------------------------------------------------------------------------- colours */

bool colours(void)
{
    const char *no = getenv("NO_COLOR"); /* no-color.org */

    return isatty(STDOUT_FILENO) && (no == NULL || no[0] == '\0');
}

static const char *const escapes[] = { "", "\033[32m", "\033[33m", "\033[31m", "\033[2m" };
static_assert(countof(escapes) == COLOUR_FAINT + 1, "every colour has an escape sequence");

const char *coloured(const char *text, enum colour colour, char *buf, size_t size)
{
    bool on = colour != COLOUR_NONE && colours();

    return text_format(buf, size, "%s%s%s", on ? escapes[colour] : "", text, on ? "\033[0m" : "");
}

/* ------------------------------------------------------------------------------------------------------------- cells */

/* An item of a row as people read it. */
static const char *text_of(const struct vipd_value *item, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    size_t len = strlen(key);

    switch (vipd_type(item)) {
    case VIPD_TEXT:
        *ret = streq(key, "state") || streq(key, "status") ? text_state_colour(vipd_text(item, "")) : *ret;
        return vipd_text(item, "");
    case VIPD_BOOL:
        return vipd_bool(item, false) ? "yes" : "no";
    case VIPD_INT:
    case VIPD_UINT:
        if (len >= 8 && streq(key + len - 8, "since_ms")) {
            return text_ago(vipd_int(item, 0), buf);
        }
        if (len > 3 && streq(key + len - 3, "_ms")) {
            return text_duration(vipd_uint(item, 0), buf);
        }
        return text_format(buf, TEXT_SIZE, "%jd", vipd_int(item, 0));
    case VIPD_ARRAY:
    case VIPD_MAP:
        return text_join(item, ",", buf); /* one word: as options take it, and awk */
    case VIPD_NIL:
        break;
    }
    return NULL;
}

static bool any_has(const struct vipd_value *rows, const char *key)
{
    FOR_EACH (row, rows) {
        if (vipd_type(vipd_get(row, key)) != VIPD_NIL) {
            return true;
        }
    }
    return false;
}

/* "HEADING:key:otherwise"; how many signs there are before. */
static size_t read_column(char *text, struct column *ret)
{
    size_t signs = strspn(text, ">+?"), len = strcspn(text + signs, ":");

    *ret = (struct column){ .width = len };
    (void)sscanf(text + signs + len, ":%23[^:]:%15s", ret->key, ret->otherwise);
    text[signs + len] = '\0';
    for (char *at = strchr(text, '_'); at != NULL; at = strchr(at, '_')) {
        *at = ' ';
    }
    return signs;
}

static const char *read_cell(const struct column *column, const struct vipd_value *row, cell_text *text, char buf[TEXT_SIZE], enum colour *ret)
{
    *ret = COLOUR_NONE;
    const char *cell = NULL;
    if (text != NULL) {
        cell = text(row, column->key, buf, ret);
    }
    if (cell == NULL) {
        cell = text_of(vipd_get(row, column->key), column->key, buf, ret);
    }
    return cell != NULL ? cell : column->otherwise;
}

void fields_show(struct cli *cli, const char *fields, const struct vipd_value *row, cell_text *text)
{
    char *copy = strdup(fields), *save = NULL, buf[TEXT_SIZE], shown[2 * TEXT_SIZE];

    must(copy != NULL);
    for (char *name = strtok_r(copy, " ", &save); name != NULL; name = strtok_r(NULL, " ", &save)) {
        struct column column;
        enum colour colour;
        (void)read_column(name, &column);
        const char *cell = read_cell(&column, row, text, buf, &colour);
        if (cell[0] != '\0') {
            say(cli, "%-11s %s\n", name, coloured(cell, colour, shown, sizeof shown));
        }
    }
    free(copy);
}

struct table *table_open(struct cli *cli, const char *columns, const struct vipd_value *rows, cell_text *text)
{
    struct table *table = calloc(1, sizeof *table);
    char *copy = strdup(columns), *save = NULL;

    must(table != NULL && copy != NULL);
    (void)setlocale(LC_CTYPE, "C.UTF-8"); /* whatever the terminal's: for the width of letters */
    table->cli = cli;
    table->text = text;
    table->table = scols_new_table();
    must(table->table != NULL);
    scols_table_enable_colors(table->table, colours());
    scols_table_set_stream(table->table, cli->out);
    for (char *name = strtok_r(copy, " ", &save); name != NULL; name = strtok_r(NULL, " ", &save)) {
        struct column *column = &table->columns[table->n];
        size_t signs = read_column(name, column);
        if ((memchr(name, '+', signs) == NULL || cli->format == FORMAT_WIDE) && (memchr(name, '?', signs) == NULL || any_has(rows, column->key))) {
            must(scols_table_new_column(table->table, name + signs, 0, name[0] == '>' ? SCOLS_FL_RIGHT : 0) != NULL);
            table->n++;
            must(table->n < COLUMNS_MAX);
        }
    }
    free(copy);
    return table;
}

void table_row(struct table *table, const struct vipd_value *row)
{
    struct libscols_line *line = scols_table_new_line(table->table, NULL);

    must(line != NULL);
    for (size_t i = 0; i < table->n; i++) {
        struct column *column = &table->columns[i];
        struct libscols_cell *cell = scols_line_get_cell(line, i);
        enum colour colour;
        char buf[TEXT_SIZE];
        const char *text = read_cell(column, row, table->text, buf, &colour);

        column->width = text_width(text) > column->width ? text_width(text) : column->width;
        must(cell != NULL);
        must(scols_cell_set_data(cell, text) == 0);
        if (colour != COLOUR_NONE && colours()) {
            must(scols_cell_set_color(cell, escapes[colour]) == 0);
        }
    }
}

void table_show(struct cli *cli, const char *columns, const struct vipd_value *rows, cell_text *text)
{
    struct table *table = table_open(cli, columns, rows, text);

    FOR_EACH (row, rows) {
        table_row(table, row);
    }
    table_close(table);
}

/* --------------------------------------------------------------------------------------------------- narrow terminals */

static const char *cell_of(const struct table *table, size_t row, size_t column)
{
    const char *text = scols_cell_get_data(scols_line_get_cell(scols_table_get_line(table->table, row), column));

    return text != NULL ? text : "";
}

/* Breaks the sentences of the last column between words. */
static void fill(struct table *table, size_t room)
{
    struct libscols_column *last = scols_table_get_column(table->table, table->n - 1);

    scols_column_set_flags(last, scols_column_get_flags(last) | SCOLS_FL_WRAP);
    must(scols_column_set_safechars(last, "\n") == 0);
    must(scols_column_set_wrapfunc(last, scols_wrapnl_chunksize, scols_wrapnl_nextchunk, NULL) == 0);
    for (size_t row = 0; row < scols_table_get_nlines(table->table); row++) {
        char *text = NULL;
        size_t size = 0;
        FILE *to = open_memstream(&text, &size);
        must(to != NULL);
        text_wrap(to, cell_of(table, row, table->n - 1), (unsigned)room, 0);
        must(fclose(to) == 0 && size > 0);
        text[size - 1] = '\0'; /* the end of its last line */
        must(scols_line_refer_data(scols_table_get_line(table->table, row), table->n - 1, text) == 0);
    }
    scols_print_table(table->table);
}

/* What the cells from column `from` on say, empty ones aside: "  name: text, name: text". */
static void say_rest(const struct table *table, size_t row, size_t from, size_t terminal)
{
    char *text = NULL;
    size_t size = 0, indent = 4;
    FILE *to = open_memstream(&text, &size);

    must(to != NULL);
    for (size_t i = from; i < table->n; i++) {
        const char *name = scols_cell_get_data(scols_column_get_header(scols_table_get_column(table->table, i)));
        if (cell_of(table, row, i)[0] != '\0') {
            fputs(ftell(to) > 0 ? ", " : "", to);
            for (const char *at = name; *at != '\0'; at++) {
                fputc(tolower((unsigned char)*at), to);
            }
            fprintf(to, "%s%s", name[0] != '\0' ? ": " : "", cell_of(table, row, i));
            indent = from + 1 == table->n ? strlen(name) + 4 : indent; /* one alone stands in a column of its own */
        }
    }
    must(fclose(to) == 0);
    if (size > 0) {
        fputs("  ", table->cli->out);
        text_wrap(table->cli->out, text, (unsigned)terminal, (unsigned)indent);
    }
    free(text);
}

/* The table with the columns before `from`, and below each row what the others say: "  why: ...". */
static void print_below(struct table *table, size_t from, size_t terminal)
{
    char *text = NULL, *save = NULL;
    size_t row = 0;

    for (size_t i = from; i < table->n; i++) {
        struct libscols_column *hidden = scols_table_get_column(table->table, i);
        scols_column_set_flags(hidden, scols_column_get_flags(hidden) | SCOLS_FL_HIDDEN);
    }
    must(scols_print_table_to_string(table->table, &text) == 0);
    for (char *line = strtok_r(text, "\n", &save); line != NULL; line = strtok_r(NULL, "\n", &save), row++) {
        size_t len = strlen(line);
        while (len > 0 && line[len - 1] == ' ') {
            len--;
        }
        say(table->cli, "%.*s\n", (int)len, line);
        if (row > 0) { /* the heading is the first line */
            say_rest(table, row - 1, from, terminal);
        }
    }
    free(text);
}

void table_close(struct table *table)
{
    size_t terminal = isatty(STDOUT_FILENO) ? scols_table_get_termwidth(table->table) : 0, others = 0;
    size_t last = table->n - 1;

    FOR_FIRST(column, table->columns, last) {
        others += column->width + 1;
    }
    if (terminal == 0 || last == 0 || others + table->columns[last].width <= terminal) {
        scols_print_table(table->table);
    } else if (others + ROOM_MIN <= terminal) {
        fill(table, terminal - others);
    } else {
        while (last > 1 && others > terminal + 1) { /* one blank more than there are */
            others -= table->columns[--last].width + 1;
        }
        print_below(table, last, terminal);
    }
    scols_unref_table(table->table);
    free(table);
}
