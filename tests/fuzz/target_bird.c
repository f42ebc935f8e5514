/* Fuzzes the parser for BIRD's replies about its BGP sessions (io/bgp/bird.h). */

#include <string.h>

#include "fuzz.h"
#include "io/bgp/bird.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *line = malloc(size + 1);
    struct bird_session session = {.up = false};

    FUZZ_CHECK(line != NULL);
    if (size > 0) {
        memcpy(line, data, size);
    }
    line[size] = '\0';
    int neighbor = bird_parse_session_line(line, &session);
    FUZZ_CHECK(neighbor >= -1 && neighbor < NEIGHBORS_MAX);
    FUZZ_CHECK(strlen(session.why) < sizeof session.why && !(session.up && session.why[0] != '\0'));
    free(line);
    return 0;
}
