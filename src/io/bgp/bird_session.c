/* Parses the lines of BIRD's reply to `show protocols`, such as
 *
 *     1002-neighbor1  BGP        ---        start  10:18:05.899  Active        Socket: Connection refused
 *
 * After the time comes the state of the BGP session, and then the last error, if there was one. */

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "io/bgp/bird.h"

#define REPLY_CODE_BYTES 5 /* A reply code such as "1002-" has four digits and a separator. */
#define LEADING_COLUMNS 5  /* The columns Name, Proto, Table, State and Since precede the session's state. */
#define NAME_PREFIX "neighbor"
#define STATE_ESTABLISHED "Established"

static const char *skip_whitespace(const char *text)
{
    return text + strspn(text, " \t");
}

/* Returns the text after the line's reply code. A line that repeats the previous code begins with
 * one space. */
static const char *skip_reply_code(const char *line)
{
    if (line[0] == ' ') {
        return line + 1;
    }
    if (strlen(line) <= REPLY_CODE_BYTES) {
        return "";
    }
    return line + REPLY_CODE_BYTES;
}

/* Parses a protocol name such as "neighbor1". Returns the neighbor's index, counted from 0, or -1. */
static int parse_neighbor_index(const char *name)
{
    if (strncmp(name, NAME_PREFIX, strlen(NAME_PREFIX)) != 0) {
        return -1;
    }
    const char *digits = name + strlen(NAME_PREFIX);
    if (!isdigit((unsigned char)digits[0])) {
        return -1;
    }
    unsigned long number = strtoul(digits, NULL, 10);
    if (number < 1) {
        return -1;
    }
    if (number > NEIGHBORS_MAX) {
        return -1;
    }
    return (int)number - 1;
}

/* Copies the error message from the Info column into the zeroed session->why, with '?' for unprintable bytes.
 * If the column begins with a state, at least two spaces separate the state from the message. */
static void copy_session_error(const char *info, struct bird_session *session)
{
    const char *gap = strstr(info, "  ");
    const char *error = info;

    if (gap != NULL) {
        error = skip_whitespace(gap);
    }
    size_t error_len = strcspn(error, "\r\n");
    size_t len = MIN(error_len, sizeof session->why - 1);
    for (size_t i = 0; i < len; i++) {
        session->why[i] = isprint((unsigned char)error[i]) ? error[i] : '?';
    }
}

int bird_parse_session_line(const char *line, struct bird_session *ret)
{
    const char *column = skip_reply_code(line);
    int index = parse_neighbor_index(column);

    if (index < 0) {
        return -1;
    }
    for (int i = 0; i < LEADING_COLUMNS; i++) {
        column = skip_whitespace(column + strcspn(column, " \t"));
    }
    memset(ret, 0, sizeof *ret);
    ret->up = strncmp(column, STATE_ESTABLISHED, strlen(STATE_ESTABLISHED)) == 0;

    /* BIRD's error messages contain a colon, and the names of states do not. */
    if (!ret->up && strchr(column, ':') != NULL) {
        copy_session_error(column, ret);
    }
    return index;
}
