#ifndef VIPD_TESTS_API_REPORTS_H
#define VIPD_TESTS_API_REPORTS_H

/*
 * Checks what the API reports after a story (api_story.h). One case is one `struct report_case`.
 *
 * A reply is compared as text, in which each JSON object is a line of the form "key=value key=value". A
 * phrase must occur within one line. It may contain `*` for any characters, and a leading `!` means that it
 * must not occur. A failure prints the whole text. To see all texts, set SHOW_REPORTS=1.
 */

#include <fnmatch.h>

#include "api/notify/notices.h"
#include "api_story.h"

#define REPORT_PHRASES_MAX 8
#define REPORT_REPLIES_MAX 5
#define REPORT_TEXT_SIZE 16384

struct expected_reply
{
    const char *request; /* an operation with at most one argument, such as "explain node c" */
    const char *phrases[REPORT_PHRASES_MAX];
};

struct report_case
{
    const char *name;
    const char *story;
    const char *causes;                       /* of all problems in status and doctor, in their order */
    const char *problems[REPORT_PHRASES_MAX]; /* phrases in status, doctor and the notification */
    const char *notification;                 /* "SEVERITY: TITLE", or NULL if no warning is due */
    struct expected_reply replies[REPORT_REPLIES_MAX];
};

static inline bool report_is_container(const struct value *value)
{
    return value_is(value, VALUE_MAP) ||
           (value_is(value, VALUE_ARRAY) && value_is(value_first(value), VALUE_MAP));
}

/* Appends a line for the object `value`, and then the lines of the objects in it. */
static inline void report_write_value(const struct value *value, struct buffer *text)
{
    if (value_is(value, VALUE_MAP)) {
        FOR_ITEMS(member, value) {
            if (report_is_container(member)) {
                continue;
            }
            buffer_print(text, "%s=", member->key);
            if (value_is(member, VALUE_STRING)) {
                buffer_append(text, member->string);
            } else {
                value_json(member, text);
            }
            buffer_append(text, " ");
        }
        buffer_append(text, "\n");
    }
    FOR_ITEMS(item, value) {
        if (report_is_container(item)) {
            report_write_value(item, text);
        }
    }
}

static inline bool report_has_phrase(const char *text, const char *phrase)
{
    const char *pattern = FORMAT_TEMP("*%s*", phrase);

    while (*text != '\0') {
        size_t length = strcspn(text, "\n");

        if (fnmatch(pattern, FORMAT_TEMP("%.*s", (int)length, text), 0) == 0) {
            return true;
        }
        text += length + (text[length] == '\n');
    }
    return false;
}

static inline void report_assert_phrases(const char *reader, const struct buffer *text,
                                         const char *const *phrases)
{
    assert_int_equal(text->lost, 0);
    if (getenv("SHOW_REPORTS") != NULL) {
        printf("--- %s\n%s", reader, text->bytes);
    }
    for (int i = 0; i < REPORT_PHRASES_MAX && phrases[i] != NULL; i++) {
        bool is_wanted = phrases[i][0] != '!';
        const char *phrase = is_wanted ? phrases[i] : phrases[i] + 1;

        if (report_has_phrase(text->bytes, phrase) != is_wanted) {
            fputs(text->bytes, stderr);
            fail_msg("%s %s \"%s\"", reader, is_wanted ? "lacks" : "has", phrase);
        }
    }
}

static inline void report_assert_value(const char *reader, const struct value *value,
                                       const char *const *phrases)
{
    char bytes[REPORT_TEXT_SIZE];
    struct buffer text = buffer_from_array(bytes, sizeof bytes);

    report_write_value(value, &text);
    report_assert_phrases(reader, &text, phrases);
}

/* Returns the view of node a. Without a quorum it has no leader to ask, and answers from its own table. */
static inline struct api_view report_make_view(const struct story *story)
{
    struct api_view view = cluster_view(story->cluster);

    view.local = !core_has_quorum(view.core, view.now);
    return view;
}

static inline const struct value *report_ask(struct story *story, const char *words)
{
    struct value_arena *arena = &story->bench->arena;
    struct api_view view = report_make_view(story);
    struct control_request request = {.args = NULL};
    struct control_reply reply;
    struct value *args = value_map(arena);
    char *rest = FORMAT_TEMP("%s", words);

    TEXT_PRINT(request.op, "%s", strsep(&rest, " "));
    if (rest != NULL) {
        const char *key = strsep(&rest, " ");
        value_put_string(arena, args, key, rest);
    }
    request.args = args;
    api_read(&view, &request, arena, &reply);
    if (reply.code != CONTROL_DONE) {
        fail_msg("%s: %s", words, reply.error);
    }
    return reply.result;
}

/* Checks the rows of status or doctor that report a problem. */
static inline void report_assert_problems(const char *reader, const struct value *rows,
                                          const struct report_case *row)
{
    char bytes[REPORT_TEXT_SIZE];
    char cause_bytes[512];
    struct buffer text = buffer_from_array(bytes, sizeof bytes);
    struct buffer causes = buffer_from_array(cause_bytes, sizeof cause_bytes);

    FOR_ITEMS(finding, rows) {
        assert_string_not_equal(value_get_string(finding, "cause", ""), "");
        if (!value_get_bool(finding, "ok", false)) {
            buffer_append(buffer_append_separator(&causes, " "), value_get_string(finding, "cause", ""));
            report_write_value(finding, &text);
        }
    }
    report_assert_phrases(reader, &text, row->problems);
    assert_string_equal(causes.bytes, row->causes);
}

/* Checks the message that a receiver with the default severity gets about the whole story, once a VIP without
 * a holder has become an outage. */
static inline void report_assert_notification(struct story *story, const struct report_case *row)
{
    const struct receiver *receiver = &story->cluster->table->receivers[0];
    char summary[NOTICE_TITLE_SIZE + 16];
    char bytes[REPORT_TEXT_SIZE];
    struct buffer text = buffer_from_array(bytes, sizeof bytes);

    story_tell(story, "wait 6s");
    struct api_view view = report_make_view(story);
    if (!view.local && !story_begin_message(story)) {
        assert_null(row->notification);
        return;
    }
    uint64_t doubted[VIPS_MAX / 64];
    bool is_critical = notice_find_vips_in_doubt(&view, &(struct answered_owners){0}, doubted);
    const struct quorum_message lost = {.since_ms = view.wall_ms,
                                        .severity = is_critical ? SEVERITY_CRITICAL : SEVERITY_WARNING,
                                        .doubted_vips = doubted};
    struct notice *notice = view.local ? notice_compose_quorum_message(&view, receiver, &lost)
                                       : notice_compose_message(&view, receiver);
    assert_non_null(notice);
    TEXT_PRINT(summary, "%s: %s", severity_text(notice->severity), notice->title);
    buffer_print(&text, "%s\n%s", summary, notice->text.bytes);
    free(notice);
    report_assert_phrases("the notification", &text, row->problems);
    assert_string_equal(summary, row->notification != NULL ? row->notification : "(none)");
}

/* The state of a test: its row, and the cluster that the row's story changes. */
struct report_test
{
    const struct report_case *row;
    struct story story;
};

static inline int report_set_up(void **state)
{
    struct report_test *test = calloc(1, sizeof *test);

    assert_non_null(test);
    test->row = *state;
    story_open(&test->story);
    *state = test;
    return 0;
}

static inline int report_tear_down(void **state)
{
    struct report_test *test = *state;

    story_close(&test->story);
    free(test);
    return 0;
}

static inline void report_run_case(void **state)
{
    struct report_test *test = *state;
    const struct report_case *row = test->row;
    struct story *story = &test->story;

    story_tell(story, row->story);
    report_assert_problems("status", value_get(report_ask(story, "status"), "problems"), row);

    const struct value *doctor = report_ask(story, "doctor");
    report_assert_problems("doctor", value_get(doctor, "rows"), row);
    assert_int_equal(value_get_bool(doctor, "healthy", false), row->causes[0] == '\0');

    FOR_ALL(reply, row->replies) {
        if (reply->request != NULL) {
            report_assert_value(reply->request, report_ask(story, reply->request), reply->phrases);
        }
    }
    report_assert_notification(story, row);
}

/* Runs each row as a test of its name, and returns the program's exit code. The program's optional argument
 * selects rows by their names, with `*` for any characters. */
static inline int report_run_cases(const struct report_case *rows, size_t n_rows, int argc, char **argv)
{
    struct CMUnitTest *tests = calloc(n_rows, sizeof *tests);

    assert_non_null(tests);
    for (size_t i = 0; i < n_rows; i++) {
        tests[i] = (struct CMUnitTest){rows[i].name, report_run_case, report_set_up, report_tear_down,
                                       (void *)&rows[i]};
    }
    if (argc > 1) {
        cmocka_set_test_filter(argv[1]);
    }
    int n_failed = _cmocka_run_group_tests("reports", tests, n_rows, NULL, NULL);
    free(tests);
    return n_failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

#endif
