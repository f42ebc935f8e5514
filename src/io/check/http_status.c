/* Parses the status line of an HTTP/1 response: the version, one space and three digits (RFC 9112, section
 * 4). */

#include "io/check/http_status.h"

#include <string.h>
#include <strings.h>

#define PROTOCOL_PREFIX "HTTP/"
#define VERSION_PREFIX "HTTP/1."
#define STATUS_DIGITS 3
#define STATUS_MIN 100

static bool is_ascii_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Returns the status code with which `digits` begins, or 0 if it does not begin with one. */
static unsigned parse_status_code(const char *digits)
{
    unsigned status = 0;

    for (int i = 0; i < STATUS_DIGITS; i++) {
        if (!is_ascii_digit(digits[i])) {
            return 0;
        }
        status = status * 10 + (unsigned)(digits[i] - '0');
    }
    if (is_ascii_digit(digits[STATUS_DIGITS])) {
        return 0;
    }
    return status >= STATUS_MIN ? status : 0;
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
    unsigned status = parse_status_code(digits);
    if (status == 0) {
        return 0;
    }
    /* Some servers omit the space after the status code. */
    if (digits[STATUS_DIGITS] != '\0' && digits[STATUS_DIGITS] != ' ') {
        return 0;
    }
    return status;
}

unsigned http_parse_status_line_leniently(const char *line)
{
    const char *protocol = line + strspn(line, " \t");

    if (strncasecmp(protocol, PROTOCOL_PREFIX, strlen(PROTOCOL_PREFIX)) != 0) {
        return 0;
    }
    const char *version = protocol + strlen(PROTOCOL_PREFIX);
    if (!is_ascii_digit(version[0])) {
        return 0;
    }
    const char *blanks = version + strspn(version, "0123456789.");
    return parse_status_code(blanks + strspn(blanks, " \t"));
}
