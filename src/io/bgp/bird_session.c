/* Parses the lines of BIRD's replies. A line begins with a reply code, or with a space if the code is that of
 * the previous line. A space after the code marks the last line of a reply. `show protocols all` gives
 *
 *     1002-neighbor1  BGP        ---        start  10:18:05.899  Active        Socket: Connection refused
 *     1006-  BGP state:          Active
 *          Neighbor AS:      65001
 *
 * After the time comes the state of the BGP session, and then the last error, if there was one. */

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/bgp/bird.h"
#include "table/bgp.h"

#define REPLY_CODE_DIGITS 4
#define LEADING_COLUMNS 5 /* The columns Name, Proto, Table, State and Since precede the session's state. */
#define NAME_PREFIX "neighbor"
#define STATE_ESTABLISHED "Established"

/* These reply codes are listed in the file doc/reply_codes of BIRD's source. */
#define CODE_RECONFIGURED 3
#define CODE_RECONFIGURING 4
#define CODE_RECONFIGURATION_QUEUED 5
#define CODE_PROTOCOL_LIST 1002
#define CODE_PROTOCOL_DETAILS 1006
#define CODE_BFD_SESSIONS 1020
#define CODE_CONFIG_ERROR 8002

static const char *skip_whitespace(const char *text)
{
    return text + strspn(text, " \t");
}

/* Copies the word at the beginning of `text`, as much of it as fits. Returns the beginning of the next word.
 */
static const char *copy_word(const char *text, char *ret, size_t size)
{
    size_t len = strcspn(text, " \t\r\n");

    text_format(ret, size, "%.*s", (int)MIN(len, size - 1), text);
    return skip_whitespace(text + len);
}

/* Copies the rest of a line, as much of it as fits, with '?' for unprintable bytes. */
static void copy_message(const char *text, char *ret, size_t size)
{
    size_t len = MIN(strcspn(text, "\r\n"), size - 1);

    for (size_t i = 0; i < len; i++) {
        ret[i] = isprint((unsigned char)text[i]) ? text[i] : '?';
    }
    ret[len] = '\0';
}

/* Returns the text after `label` and any whitespace, or NULL if `text` does not begin with `label`. */
static const char *match_label(const char *text, const char *label)
{
    if (strncmp(text, label, strlen(label)) != 0) {
        return NULL;
    }
    return skip_whitespace(text + strlen(label));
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

/* Parses the line that begins the description of a session. */
static void parse_protocol_line(const char *text, struct bird_status *status)
{
    int index = parse_neighbor_index(text);
    const char *info = text;

    status->session_number = (unsigned)(index + 1);
    status->channel_family = 0;
    if (index < 0) {
        return;
    }
    for (int i = 0; i < LEADING_COLUMNS; i++) {
        info = skip_whitespace(info + strcspn(info, " \t"));
    }
    struct bird_session *session = &status->sessions[index];
    *session = (struct bird_session){.up = match_label(info, STATE_ESTABLISHED) != NULL};

    /* BIRD's error messages contain a colon, and the names of states do not. */
    if (session->up || strchr(info, ':') == NULL) {
        return;
    }
    /* If the column begins with a state, at least two spaces separate the state from the message. */
    const char *gap = strstr(info, "  ");
    copy_message(gap != NULL ? skip_whitespace(gap) : info, session->why, sizeof session->why);
    session->error = neighbor_parse_bird_error(session->why);
}

/* Parses a text such as "0 imported, 500 exported, 0 preferred". Returns 0 if it has no such count. */
static uint32_t parse_exported_count(const char *text)
{
    const char *digits = strstr(text, " exported");

    if (digits == NULL) {
        return 0;
    }
    while (digits > text && isdigit((unsigned char)digits[-1])) {
        digits--;
    }
    return (uint32_t)strtoul(digits, NULL, 10);
}

static void parse_channel_line(const char *text, struct bird_session *session, uint8_t family)
{
    const char *state = match_label(text, "State:");
    const char *routes = match_label(text, "Routes:");

    if (state != NULL && match_label(state, "UP") != NULL && session->up) {
        session->up_families |= family;
    } else if (routes != NULL) {
        session->n_exported += parse_exported_count(routes);
    }
}

static void parse_details_line(const char *text, struct bird_status *status)
{
    if (status->session_number == 0) {
        return;
    }
    struct bird_session *session = &status->sessions[status->session_number - 1];
    const char *router_as = match_label(text, "Neighbor AS:");
    const char *source = match_label(text, "Source address:");
    const char *channel = match_label(text, "Channel ");
    char word[ADDR_TEXT_MAX];

    if (router_as != NULL) {
        session->router_as = (uint32_t)strtoul(router_as, NULL, 10);
    } else if (source != NULL) {
        copy_word(source, word, sizeof word);
        (void)!addr_parse(word, &session->source); /* After an error the address stays unknown. */
    } else if (match_label(text, "Neighbor graceful restart active") != NULL) {
        session->is_router_restarting = true;
    } else if (channel != NULL) {
        copy_word(channel, word, sizeof word);
        status->channel_family = 0;
        if (streq(word, "ipv4") || streq(word, "ipv6")) {
            status->channel_family = streq(word, "ipv6") ? LINK_IPV6 : LINK_IPV4;
        }
    } else if (status->channel_family != 0) {
        parse_channel_line(text, session, status->channel_family);
    }
}

/* Parses a line such as "10.1.0.1  eth0  Up  10:18:05.899  0.300  0.900". */
static void parse_bfd_line(const char *text, struct bird_status *status)
{
    struct bird_bfd_peer peer;
    char address[ADDR_TEXT_MAX];

    text = copy_word(text, address, sizeof address);
    text = copy_word(text, peer.dev, sizeof peer.dev);
    if (addr_parse(address, &peer.addr) != 0) {
        return;
    }
    if (match_label(text, "Up") == NULL) {
        return;
    }
    if (status->n_bfd_peers < NEIGHBORS_MAX) {
        status->bfd_peers[status->n_bfd_peers] = peer;
        status->n_bfd_peers++;
    }
}

static void parse_line_by_reply_code(const char *text, struct bird_status *status)
{
    switch (status->code) {
    case CODE_RECONFIGURED:
    case CODE_RECONFIGURING:
    case CODE_RECONFIGURATION_QUEUED:
        status->has_accepted_config = true;
        break;
    case CODE_CONFIG_ERROR:
        copy_message(text, status->config_error, sizeof status->config_error);
        break;
    case CODE_PROTOCOL_LIST:
        parse_protocol_line(text, status);
        break;
    case CODE_PROTOCOL_DETAILS:
        parse_details_line(text, status);
        break;
    case CODE_BFD_SESSIONS:
        status->runs_bfd = true;
        parse_bfd_line(text, status);
        break;
    default:
        break;
    }
}

bool bird_parse_reply_line(const char *line, struct bird_status *status)
{
    if (line[0] == ' ') {
        parse_line_by_reply_code(skip_whitespace(line), status);
        return false;
    }
    if (strspn(line, "0123456789") != REPLY_CODE_DIGITS) {
        return false;
    }
    char separator = line[REPLY_CODE_DIGITS];
    if (separator != ' ' && separator != '-') {
        return false;
    }
    status->code = (unsigned)strtoul(line, NULL, 10);
    parse_line_by_reply_code(skip_whitespace(line + REPLY_CODE_DIGITS + 1), status);
    return separator == ' ';
}
