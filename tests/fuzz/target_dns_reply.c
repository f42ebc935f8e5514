/* Fuzzes the parser for the reply of a DNS health check (io/check/dns.h). */

#include "fuzz.h"
#include "io/check/dns.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dns_query query;
    struct check_result result;

    dns_build_query("a.test", 6, 0x1234, &query);
    if (dns_parse_reply(&query, data, size, &result)) {
        FUZZ_CHECK(result.detail[0] != '\0' && data[0] == 0x12 && data[1] == 0x34);
        FUZZ_CHECK(result.outcome == CHECK_DENIED || (result.outcome == CHECK_PASSED && size >= query.len));
    }
    return 0;
}
