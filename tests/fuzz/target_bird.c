/* Fuzzes the parser for BIRD's replies about its BGP sessions (io/bgp/bird.h). */

#include <string.h>

#include "fuzz.h"
#include "io/bgp/bird.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = malloc(size + 1);
    struct bird_status status = {.code = 0};

    FUZZ_CHECK(text != NULL);
    if (size > 0) {
        memcpy(text, data, size);
    }
    text[size] = '\0';
    for (char *rest = text; rest != NULL;) {
        bird_parse_reply_line(strsep(&rest, "\n"), &status);
    }
    FUZZ_CHECK(status.session_number <= NEIGHBORS_MAX && status.n_bfd_peers <= NEIGHBORS_MAX);
    FUZZ_CHECK(strlen(status.config_error) < sizeof status.config_error);
    FOR_ALL(session, status.sessions) {
        FUZZ_CHECK(strlen(session->why) < sizeof session->why && !(session->up && session->why[0] != '\0'));
    }
    free(text);
    return 0;
}
