/* Fuzzes the parser for BIRD's replies about its BGP sessions (io/bgp/bird.h), and the one for include
 * statements. */

#include <string.h>

#include "fuzz.h"
#include "io/bgp/bird.h"
#include "io/bgp/bird_include.h"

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
        char *line = strsep(&rest, "\n");
        char pattern[PATH_MAX];
        const char *after = NULL;

        if (bird_include_parse_line(line, pattern, &after)) {
            FUZZ_CHECK(after[-1] == ';' && strchr(pattern, '"') == NULL);
        }
        FUZZ_CHECK(strlen(bird_include_skip_path_prefix(line)) <= strlen(line));
        bird_parse_reply_line(line, &status);
    }
    FUZZ_CHECK(status.session_number <= NEIGHBORS_MAX && status.n_bfd_peers <= NEIGHBORS_MAX);
    FUZZ_CHECK(strlen(status.config_error) < sizeof status.config_error);
    FOR_ALL(session, status.sessions) {
        FUZZ_CHECK(strlen(session->why) < sizeof session->why && !(session->up && session->why[0] != '\0'));
    }
    free(text);
    return 0;
}
