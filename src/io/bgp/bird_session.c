/* Lines like "1002-neighbor1  BGP        ---        start  10:18:05.899  Active        Socket: Connection refused": behind the time the state of
 * the session, and the last error, if there was one. */

#include <ctype.h>

#include "io/bgp/bird.h"

#define CODE 5 /* "1002-"; a blank alone stands for the code of the line before */
#define COLUMNS 5 /* name, protocol, table, state, since */

static const char *behind_blanks(const char *at)
{
    return at + strspn(at, " \t");
}

int bird_read_session(const char *line, struct bird_session *ret)
{
    static const char PREFIX[] = "neighbor";
    const char *at = line[0] == ' ' ? line + 1 : strlen(line) > CODE ? line + CODE : "";

    if (strncmp(at, PREFIX, sizeof PREFIX - 1) != 0 || !isdigit((unsigned char)at[sizeof PREFIX - 1])) {
        return -1;
    }
    unsigned long number = strtoul(at + sizeof PREFIX - 1, NULL, 10);
    if (number < 1 || number > NEIGHBORS_MAX) {
        return -1;
    }
    for (int i = 0; i < COLUMNS; i++) {
        at = behind_blanks(at + strcspn(at, " \t"));
    }
    memset(ret, 0, sizeof *ret);
    ret->up = strncmp(at, "Established", 11) == 0;
    if (strchr(at, ':') != NULL && !ret->up) { /* an error has a colon, a state has none */
        const char *error = strstr(at, "  ") != NULL ? behind_blanks(strstr(at, "  ")) : at;
        size_t n = strcspn(error, "\r\n");
        n = n < sizeof ret->why ? n : sizeof ret->why - 1;
        for (size_t i = 0; i < n; i++) {
            ret->why[i] = isprint((unsigned char)error[i]) ? error[i] : '?';
        }
    }
    return (int)number - 1;
}
