/* Tests vipctl's output and its parsing of times: control characters are removed, JSON and YAML are quoted
 * correctly, and lines are wrapped and condensed. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/cli.h"
#include "cli/commands/maintenance.h"

static void assert_sanitized_text(const char *text, const char *wanted)
{
    char buf[TEXT_SIZE];
    char *drawn = strdup(text);

    assert_string_equal(text_clean(text, buf, sizeof buf), wanted);
    assert_non_null(drawn);
    output_clean(drawn);
    assert_string_equal(drawn, wanted);
    free(drawn);
}

static void test_control_characters_are_replaced(void **state)
{
    char small[6];

    (void)state;
    assert_sanitized_text("bl\303\245b\303\246r \346\227\245\346\234\254 \360\237\230\200",
                          "bl\303\245b\303\246r \346\227\245\346\234\254 \360\237\230\200");
    assert_sanitized_text("a\033]0;title\007b", "a?]0;title?b");
    assert_sanitized_text("a\302\2332Jb", "a?2Jb"); /* U+009B is the one-character form of ESC [. */
    assert_sanitized_text("a\2332Jb", "a?2Jb");     /* The raw byte 0x9b also acts as ESC [. */
    /* U+202E and U+2066 change the text direction. */
    assert_sanitized_text("a\342\200\256b\342\201\246c", "a?b?c");
    assert_string_equal(text_clean("abc\303\245\303\245", small, sizeof small), "abc\303\245");
    char own[] = "\033[31mbad\033[0m\n";
    output_clean(own);
    assert_string_equal(own, "\033[31mbad\033[0m\n");
}

static char *capture_printed_text(void (*print)(FILE *to, const char *text), const char *text)
{
    char *out = NULL;
    size_t size;
    FILE *to = open_memstream(&out, &size);

    assert_non_null(to);
    print(to, text);
    assert_int_equal(fclose(to), 0);
    return out;
}

static void test_json_strings_are_escaped(void **state)
{
    char *out = capture_printed_text(json_text, "\302\233\342\200\256\"\n\345\244\251\377");

    (void)state;
    assert_string_equal(out, "\"\\u009b\\u202e\\\"\\n\345\244\251\\ufffd\"");
    free(out);
}

/* Parses the JSON string or literal at *at, and advances *at past it. */
static struct vipd_value *parse_json_scalar(struct vipd_args *args, const char **at)
{
    char first = **at;
    char text[64] = "";
    size_t len = 0;

    if (first == '"') {
        for (++*at; **at != '"'; ++*at) {
            if (**at == '\\') {
                ++*at;
            }
            text[len++] = **at;
        }
        ++*at;
        return vipd_new_text(args, text);
    }
    long number = strtol(*at, NULL, 10);
    *at += strcspn(*at, ",]}");
    if (first == 'n') {
        return vipd_new_text(args, NULL);
    }
    if (first == 't') {
        return vipd_new_bool(args, true);
    }
    return vipd_new_int(args, number);
}

/* Parses the JSON value at *at, and advances *at past it. The input may have spaces only after commas and
 * colons. */
static struct vipd_value *parse_json_value(struct vipd_args *args, const char **at)
{
    bool is_map = **at == '{';
    struct vipd_value *container;

    if (is_map) {
        container = vipd_new_map(args);
    } else if (**at == '[') {
        container = vipd_new_array(args);
    } else {
        return parse_json_scalar(args, at);
    }
    for (++*at; **at != '}' && **at != ']'; *at += strspn(*at, ", ")) {
        if (is_map) {
            char key[64] = "";
            int key_len = 0;
            assert_int_equal(sscanf(*at, "\"%63[^:\"]\": %n", key, &key_len), 1);
            *at += key_len;
            vipd_put(args, container, key, parse_json_value(args, at));
        } else {
            vipd_push(args, container, parse_json_value(args, at));
        }
    }
    ++*at;
    return container;
}

static char *print_json_in_format(enum format format, const char *json)
{
    struct cli cli = {.format = format};
    struct vipd_args *args = vipd_args_new();
    char *out = NULL;
    size_t size;

    cli.out = open_memstream(&out, &size);
    assert_non_null(cli.out);
    print_value(&cli, NULL, parse_json_value(args, &json));
    assert_int_equal(fclose(cli.out), 0);
    vipd_args_free(args);
    return out;
}

static void test_values_are_printed_as_yaml_and_json(void **state)
{
    static const char *const cases[][2] = {
        {"{}", "{}\n"},
        {"[]", "[]\n"},
        {"{\"a\": 1, \"b\": null, \"c\": [], \"d\": {\"e\": true}}", "a: 1\nb: null\nc: []\nd:\n  e: true\n"},
        {"[{\"name\": \"web\", \"nodes\": [\"a\", \"b\"]}, {\"name\": \"db\"}]",
         "- name: web\n  nodes:\n    - a\n    - b\n- name: db\n"},
        {"[\"no\", \"010\", \"1.10\", \"On\", \"y\", \"null\", \"~\", \"\", \"a: b\", \"- a\", \"x \", \"a "
         "#b\", \"10.0.0.1\", \"=\"]",
         "- \"no\"\n- \"010\"\n- \"1.10\"\n- \"On\"\n- \"y\"\n- \"null\"\n- \"~\"\n- \"\"\n- \"a: b\"\n- \"- "
         "a\"\n- \"x \"\n- \"a #b\"\n"
         "- \"10.0.0.1\"\n- \"=\"\n"},
        {"{\"a b\": \"c\\\\\"}", "a b: \"c\\\\\"\n"},
        {"[[1, 2], [{\"a\": 1}]]", "- - 1\n  - 2\n- - a: 1\n"},
    };

    (void)state;
    for (size_t i = 0; i < countof(cases); i++) {
        char *out = print_json_in_format(FORMAT_YAML, cases[i][0]);
        char *json = print_json_in_format(FORMAT_JSON, cases[i][0]);
        char *to = json;
        assert_string_equal(out, cases[i][1]);
        /* The JSON output has one line for each row. The lines are joined, so that the output can be compared
         * with the input. */
        for (const char *at = json; *at != '\0'; at++) {
            if (*at != '\n' || (at > json && at[-1] == ',')) {
                *to++ = *at == '\n' ? ' ' : *at;
            }
        }
        *to = '\0';
        assert_string_equal(json, cases[i][0]);
        free(json);
        free(out);
    }
}

static void wrap_at_20_columns(FILE *to, const char *text)
{
    text_wrap(to, text, 20, 0);
}

/* Lines are wrapped by terminal columns instead of bytes, and never in the middle of a character. */
static void test_lines_wrap_by_terminal_columns(void **state)
{
    char *out = capture_printed_text(
        wrap_at_20_columns,
        "\303\251\303\251\303\251\303\251\303\251\303\251\303\251\303\251\303\251\303\251 ab");

    (void)state;
    assert_string_equal(
        out, "\303\251\303\251\303\251\303\251\303\251\303\251\303\251\303\251\303\251\303\251 ab\n");
    free(out);
    out = capture_printed_text(wrap_at_20_columns,
                               "\346\227\245\346\227\245\346\227\245\346\227\245\346\227\245\346\227\245\346"
                               "\227\245\346\227\245\346\227\245\346\227\245\346\227\245");
    assert_int_equal(strcspn(out, "\n"), 30); /* Ten characters of two columns and three bytes fit. */
    free(out);
    assert_int_equal(text_width("a\303\251\346\227\245"), 4);
}

static void test_relative_day_names_are_parsed(void **state)
{
    int64_t now;
    int64_t today;
    int64_t yesterday;
    const int64_t hours = INT64_C(3600000);

    (void)state;
    assert_true(text_since("now", &now));
    assert_true(text_since("today", &today));
    assert_true(text_since("yesterday", &yesterday));
    /* The bounds allow for a day of 25 hours, and for midnight passing during the test. */
    assert_true(today <= now + 1000 && now - today <= 26 * hours);
    assert_true(yesterday <= today && now - yesterday <= 50 * hours);
    assert_false(text_since("tomorrow", &now));
}

/* Timestamps in the formats that other programs print are accepted, and ambiguous input is rejected. */
static void test_common_timestamp_formats_are_parsed(void **state)
{
    static const char *const same[] = {"2026-01-31T12:30:05Z",
                                       "2026-01-31T12:30:05z",
                                       "2026-01-31 12:30:05 UTC",
                                       "2026-01-31 13:30:05 +0100",
                                       "2026-01-31T13:30:05.123+01:00",
                                       "2026-01-31T07:00:05-0530",
                                       "2026-01-31T14:30:05+02",
                                       "20260131T123005Z",
                                       "@1769862605"};
    static const char *const wrong[] = {"1769862605",
                                        "20260131",
                                        "2026-02-30",
                                        "2026-02-29T10:00:00Z",
                                        "31.01.2026",
                                        "25:00",
                                        "12:30 ago",
                                        "2026-01-31T12:30+1",
                                        "2026-01-31T12:30+01:",
                                        "2026-01-31T12:30+01:000",
                                        ""};
    static const char *const again[] = {"3m ago", "-3m", "3 minutes ago"};
    int64_t now, then;

    (void)state;
    for (size_t i = 0; i < sizeof same / sizeof same[0]; i++) {
        assert_true(text_since(same[i], &then));
        assert_int_equal(then, INT64_C(1769862605000));
    }
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_false(text_since(wrong[i], &then));
    }
    assert_true(text_since("now", &now));
    for (size_t i = 0; i < sizeof again / sizeof again[0]; i++) {
        assert_true(text_since(again[i], &then));
        assert_in_range(then - now + 180000, 0, 60000);
    }
    assert_true(text_since("23:59:59", &then)); /* A time of day that is still to come means yesterday. */
    assert_true(then <= now + 60000 && now - then <= INT64_C(26) * 3600000);
}

/* Only three of 63 similar messages are printed, and a different message resets the count. */
static void test_similar_messages_are_condensed(void **state)
{
    struct alike alike = {0};
    char text[64], next[64];
    unsigned shown = 0;
    unsigned more = 0;

    (void)state;
    for (int i = 1; i <= 63; i++) {
        snprintf(text, sizeof text, "node n%d is down", i);
        snprintf(next, sizeof next, "node n%d is %s", i + 1, i < 63 ? "down" : "on fire");
        if (alike_shown(&alike, strdupa(text))) {
            shown++;
        }
        more += alike_more(&alike, next);
    }
    assert_int_equal(shown, 3);
    assert_int_equal(more, 60);
    assert_true(alike_shown(&alike, "node n64 is on fire"));
    assert_int_equal(alike_more(&alike, NULL), 0);
}

/* Other programs may read the output of `maintenance status`, so a long command must not be truncated. */
static void test_long_maintenance_command_is_not_truncated(void **state)
{
    char word[600];
    char *out = NULL;
    size_t size;
    struct vipd_args *args = vipd_args_new();
    struct vipd_value *row = vipd_args_root(args);
    struct vipd_value *words = vipd_new_array(args);
    struct vipd_value *nodes = vipd_new_array(args);
    struct cli cli = {.format = FORMAT_TABLE};

    (void)state;
    memset(word, 'x', sizeof word - 1);
    word[sizeof word - 1] = '\0';
    memcpy(word + sizeof word - 5, "last", 4);
    vipd_push(args, words, vipd_new_text(args, "ssh"));
    vipd_push(args, words, vipd_new_text(args, word));
    vipd_put(args, row, "state", vipd_new_text(args, "running"));
    vipd_put(args, row, "command", words);
    vipd_put(args, row, "nodes", nodes);
    cli.out = open_memstream(&out, &size);
    progress_print(&cli, row);
    (void)fclose(cli.out);
    assert_non_null(strstr(out, word));
    free(out);
    vipd_args_free(args);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_relative_day_names_are_parsed),
        cmocka_unit_test(test_common_timestamp_formats_are_parsed),
        cmocka_unit_test(test_similar_messages_are_condensed),
        cmocka_unit_test(test_control_characters_are_replaced),
        cmocka_unit_test(test_long_maintenance_command_is_not_truncated),
        cmocka_unit_test(test_json_strings_are_escaped),
        cmocka_unit_test(test_values_are_printed_as_yaml_and_json),
        cmocka_unit_test(test_lines_wrap_by_terminal_columns),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
