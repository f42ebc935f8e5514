/* Fuzzes the parser for the response of an HTTP health check (io/check/http.h). Its result must not depend on
 * how the bytes arrive. */

#include "fuzz.h"
#include "io/check/http.h"

static struct check_result parse_in_pieces(const uint8_t *data, size_t size, size_t piece_size)
{
    static const struct http_query QUERY = {.expect = "ready"};
    struct http_response response = {.query = &QUERY};

    for (size_t offset = 0; offset < size; offset += piece_size) {
        if (http_parse_response(&response, (const char *)data + offset, MIN(piece_size, size - offset))) {
            return response.result;
        }
    }
    http_end_response(&response, NULL);
    return response.result;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct check_result whole = parse_in_pieces(data, size, size);
    const struct check_result bytewise = parse_in_pieces(data, size, 1);

    FUZZ_CHECK(whole.detail[0] != '\0');
    FUZZ_CHECK(whole.outcome == bytewise.outcome && streq(whole.detail, bytewise.detail));
    return 0;
}
