/* Extracts the reason for a rejection from the eBPF verifier's log, as libbpf prints it. */

#include "io/fence/ebpf/verifier_log.h"

#include <stdio.h>
#include <string.h>

#define LIBBPF_PREFIX "libbpf: "
#define LOG_BEGIN "-- BEGIN PROG LOAD LOG --\n"
#define LINE_SHOWN_MAX 1024

/* Returns whether a line belongs to the statistics that the verifier prints after its first error, or is
 * libbpf's end marker. */
static bool is_log_trailer_line(const char *line)
{
    static const char *const TRAILERS[] = {"processed ", "verification time ", "stack depth ",
                                           "-- END PROG LOAD LOG --"};

    for (size_t i = 0; i < sizeof TRAILERS / sizeof TRAILERS[0]; i++) {
        if (strncmp(line, TRAILERS[i], strlen(TRAILERS[i])) == 0) {
            return true;
        }
    }
    return false;
}

static int clamp_line_length(size_t length)
{
    return length < LINE_SHOWN_MAX ? (int)length : LINE_SHOWN_MAX;
}

bool verifier_log_find_reason(const char *warning, char *ret, size_t size)
{
    if (strncmp(warning, LIBBPF_PREFIX, strlen(LIBBPF_PREFIX)) == 0) {
        warning += strlen(LIBBPF_PREFIX);
    }
    const char *begin = strstr(warning, LOG_BEGIN);
    if (begin == NULL) {
        return false;
    }

    const char *reason = NULL;
    const char *line = begin + strlen(LOG_BEGIN);
    while (*line != '\0') {
        size_t length = strcspn(line, "\n");
        if (length > 0 && !is_log_trailer_line(line)) {
            reason = line;
        }
        line += length;
        line += strspn(line, "\n");
    }
    if (reason == NULL) {
        return false;
    }
    (void)snprintf(ret, size, "%.*s%.*s", clamp_line_length((size_t)(begin - warning)), warning,
                   clamp_line_length(strcspn(reason, "\n")), reason);
    return true;
}
