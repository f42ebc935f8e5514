/* Tests io/check/http: the search for an expected text in the body of a response. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "io/check/http.h"

#define OK "HTTP/1.1 200 OK\r\n"
#define CHUNKED OK "transfer-encoding: Chunked\r\n\r\n"

static const struct http_query QUERY = {.expect = "ready"};

static const struct response_case
{
    const char *text;
    enum check_outcome outcome;
    bool needs_close;
} CASES[] = {
    {OK "\r\nreadready", CHECK_PASSED, false},
    {OK "\r\nReady", CHECK_DENIED, true},
    {OK "State: ready\r\nContent-Length: 0\r\n\r\n", CHECK_DENIED, false},
    {OK "Content-Length: 5\r\n\r\nready", CHECK_PASSED, false},
    {OK "Content-Length: 4\r\n\r\nready", CHECK_DENIED, false},
    {OK "Content-Length: 5\r\n\r\nread", CHECK_FAILED, true},
    {CHUNKED "A;x=y\r\nit is: rea\r\n2\r\ndy", CHECK_PASSED, false},
    {CHUNKED "2;ready\r\nno\r\n0\r\n", CHECK_DENIED, false},
    {CHUNKED "2\r\nno\r\n", CHECK_FAILED, true},
    {CHUNKED "ready\r\n", CHECK_FAILED, false},
    {"HTTP/1.1 100 Continue\r\nContent-Length: 0\r\n\r\n" OK "\r\nready", CHECK_PASSED, false},
    {"HTTP/1.1 204 No Content\r\n", CHECK_DENIED, false},
    {"HTTP/1.1 503 Down\r\n\r\nready", CHECK_DENIED, false},
};

static void test_outcome_is_the_same_wherever_a_response_is_split(void **state)
{
    FOR_ALL(row, CASES) {
        size_t len = strlen(row->text);

        for (size_t split = 0; split < len; split++) {
            struct http_response response = {.query = &QUERY};
            bool is_known = http_parse_response(&response, row->text, split) ||
                            http_parse_response(&response, row->text + split, len - split);

            assert_int_equal(is_known, !row->needs_close);
            http_end_response(&response, NULL);
            assert_int_equal(response.result.outcome, row->outcome);
        }
    }
}

static void test_text_is_found_only_up_to_the_limit(void **state)
{
    static const char PADDING[HTTP_RESPONSE_BYTES_MAX];

    for (size_t excess = 0; excess < 2; excess++) {
        struct http_response response = {.query = &QUERY};

        assert_false(http_parse_response(&response, OK "\r\n", strlen(OK "\r\n")));
        assert_false(
            http_parse_response(&response, PADDING, sizeof PADDING - strlen(OK "\r\nready") + excess));
        assert_true(http_parse_response(&response, "ready", strlen("ready")));
        assert_int_equal(response.result.outcome, excess == 0 ? CHECK_PASSED : CHECK_FAILED);
    }
}

static enum check_outcome evaluate_status_line(const char *line, bool is_lenient)
{
    static const struct http_query NO_TEXT = {.expect = ""};
    struct http_response response = {.query = &NO_TEXT, .is_lenient = is_lenient};

    assert_true(http_parse_response(&response, line, strlen(line)));
    return response.result.outcome;
}

static void test_only_a_lenient_parser_accepts_sloppy_status_lines(void **state)
{
    static const struct sloppy_case
    {
        const char *line;
        enum check_outcome outcome;
    } SLOPPY_CASES[] = {
        {"HTTP/1.1  200 OK\r\n", CHECK_PASSED},  {"HTTP/2 200\r\n", CHECK_PASSED},
        {"http/1.1 200 OK\r\n", CHECK_PASSED},   {"HTTP/1.1 200OK\r\n", CHECK_PASSED},
        {"http/1.1 503 Down\r\n", CHECK_DENIED}, {"HTTP/1.1 2000\r\n", CHECK_FAILED},
        {"HTTP/ 200\r\n", CHECK_FAILED},         {"HTTP/1.1200\r\n", CHECK_FAILED},
        {"RTSP/1.0 200 OK\r\n", CHECK_FAILED},
    };

    FOR_ALL(row, SLOPPY_CASES) {
        assert_int_equal(evaluate_status_line(row->line, true), row->outcome);
        assert_int_equal(evaluate_status_line(row->line, false), CHECK_FAILED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_outcome_is_the_same_wherever_a_response_is_split),
        cmocka_unit_test(test_text_is_found_only_up_to_the_limit),
        cmocka_unit_test(test_only_a_lenient_parser_accepts_sloppy_status_lines),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
