/* Fuzzes the parser for the status line of an HTTP health check (io/check/http_status.h). */

#include <string.h>

#include "fuzz.h"
#include "io/check/http_status.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *line = malloc(size + 1);

    FUZZ_CHECK(line != NULL);
    if (size > 0) {
        memcpy(line, data, size);
    }
    line[size] = '\0';
    unsigned status = http_parse_status_line(line);
    unsigned lenient_status = http_parse_status_line_leniently(line);
    FUZZ_CHECK(lenient_status == 0 || (lenient_status >= 100 && lenient_status <= 999));
    if (status != 0) {
        FUZZ_CHECK(status == lenient_status && strncmp(line, "HTTP/1.", 7) == 0);
    }
    free(line);
    return 0;
}
