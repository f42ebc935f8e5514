/* Tests the query of a DNS health check, and which datagrams count as its reply. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "io/check/dns.h"

#define QUESTION "\1a\4test\0\0\1\0\1"
#define COUNTS "\0\1\0\0\0\0\0\0"
#define BYTES(text) (const uint8_t *)(text), sizeof(text) - 1
#define IGNORED (-1)

static void test_queries(void **state)
{
    static const char *const NAMES[] = {"a.test", "a.test."};
    struct dns_query query;

    FOR_ALL(name, NAMES) {
        dns_build_query(*name, strlen(*name), 0x1234, &query);
        assert_int_equal(query.len, 24);
        assert_memory_equal(query.bytes, "\x12\x34\1\0" COUNTS QUESTION, 24);
    }
    dns_build_query(".", 1, 0x1234, &query);
    assert_int_equal(query.len, 17);
    assert_memory_equal(query.bytes + 12, "\0\0\1\0\1", 5);
}

static void test_replies(void **state)
{
    static const struct
    {
        const uint8_t *bytes;
        size_t len;
        int outcome;
    } ROWS[] = {
        {BYTES("\x12\x34\x81\x80" COUNTS QUESTION), CHECK_PASSED},
        {BYTES("\x12\x34\x81\x83" COUNTS "\1A\4TEST\0\0\1\0\1"), CHECK_PASSED},
        {BYTES("\x12\x34\x81\x82" COUNTS QUESTION), CHECK_DENIED},
        {BYTES("\x12\x34\x81\x0f" COUNTS), CHECK_DENIED},
        {BYTES("\x12\x34\x01\x00" COUNTS QUESTION), IGNORED}, /* An echo server returns the query. */
        {BYTES("\x12\x35\x81\x80" COUNTS QUESTION), IGNORED},
        {BYTES("\x12\x34\x81\x80" COUNTS "\1b\4test\0\0\1\0\1"), IGNORED},
        {BYTES("\x12\x34\x81\x80" COUNTS), IGNORED},
        {BYTES("\x12\x34\x81"), IGNORED},
    };
    struct dns_query query;
    struct check_result result;

    dns_build_query("a.test", 6, 0x1234, &query);
    FOR_ALL(row, ROWS) {
        bool is_reply = dns_parse_reply(&query, row->bytes, row->len, &result);
        assert_int_equal(is_reply ? (int)result.outcome : IGNORED, row->outcome);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_queries), cmocka_unit_test(test_replies)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
