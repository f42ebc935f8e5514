/* Parses the status line of an HTTP/1 response: the version, one space and three digits (RFC 9112, section
 * 4). */

#include "io/check/http_status.h"

#include <stdbool.h>
#include <string.h>

#define VERSION_PREFIX "HTTP/1."
#define STATUS_DIGITS 3
#define STATUS_MIN 100

static bool is_ascii_digit(char c)
{
    return c >= '0' && c <= '9';
}

unsigned http_parse_status_line(const char *line)
{
    if (strncmp(line, VERSION_PREFIX, strlen(VERSION_PREFIX)) != 0) {
        return 0;
    }
    const char *minor_version = line + strlen(VERSION_PREFIX);
    if (!is_ascii_digit(minor_version[0])) {
        return 0;
    }
    if (minor_version[1] != ' ') {
        return 0;
    }
    const char *digits = minor_version + 2;
    unsigned status = 0;
    for (int i = 0; i < STATUS_DIGITS; i++) {
        if (!is_ascii_digit(digits[i])) {
            return 0;
        }
        status = status * 10 + (unsigned)(digits[i] - '0');
    }
    /* Some servers omit the space after the status code. */
    if (digits[STATUS_DIGITS] != '\0' && digits[STATUS_DIGITS] != ' ') {
        return 0;
    }
    return status >= STATUS_MIN ? status : 0;
}
