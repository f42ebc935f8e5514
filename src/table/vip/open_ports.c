/* Parses the open ports of a VIP; see open_ports.h. */

#include "table/vip/open_ports.h"

#include <netinet/in.h>
#include <string.h>
#include <strings.h>

#include "base/base.h"
#include "table/limits.h"

static const struct
{
    const char *suffix;
    uint8_t protocol;
} PROTOCOLS[] = {{"", IPPROTO_TCP}, {"/tcp", IPPROTO_TCP}, {"/udp", IPPROTO_UDP}, {"/sctp", IPPROTO_SCTP}};

/* Parses a port from 1 to 65535 without leading zeros, and advances *cursor past it. */
static bool parse_port(const char **cursor, uint16_t *ret)
{
    const char *digit = *cursor;
    unsigned port = 0;

    if (*digit < '1' || *digit > '9') {
        return false;
    }
    for (; *digit >= '0' && *digit <= '9'; digit++) {
        port = port * 10 + (unsigned)(*digit - '0');
        if (port > UINT16_MAX) {
            return false;
        }
    }
    *cursor = digit;
    *ret = (uint16_t)port;
    return true;
}

static bool parse_range(const char **cursor, struct port_range *ret)
{
    if (!parse_port(cursor, &ret->first)) {
        return false;
    }
    ret->last = ret->first;
    if (**cursor != '-') {
        return true;
    }
    (*cursor)++;
    return parse_port(cursor, &ret->last) && ret->first <= ret->last;
}

static bool parse_protocol(const char *suffix, size_t len, uint8_t *ret)
{
    for (size_t i = 0; i < countof(PROTOCOLS); i++) {
        if (strlen(PROTOCOLS[i].suffix) == len && strncasecmp(suffix, PROTOCOLS[i].suffix, len) == 0) {
            *ret = PROTOCOLS[i].protocol;
            return true;
        }
    }
    return false;
}

bool open_ports_parse_next(const char **cursor, struct open_ports *ret)
{
    const char *text = *cursor;
    struct open_ports item;

    if (!parse_range(&text, &item.range)) {
        return false;
    }
    size_t len = strcspn(text, ",");
    if (!parse_protocol(text, len, &item.protocol)) {
        return false;
    }
    text += len;
    if (*text == ',') {
        text++;
        if (*text == '\0') {
            return false;
        }
    }
    *cursor = text;
    *ret = item;
    return true;
}

int open_ports_count(const char *list)
{
    struct open_ports item;
    int n = 0;

    while (*list != '\0') {
        if (!open_ports_parse_next(&list, &item)) {
            return -1;
        }
        n++;
    }
    return n;
}

bool open_ports_contain(const char *list, uint8_t protocol, uint16_t port)
{
    struct open_ports item;

    while (open_ports_parse_next(&list, &item)) {
        if (item.protocol == protocol && item.range.first <= port && port <= item.range.last) {
            return true;
        }
    }
    return false;
}

bool ignored_ports_are_valid(const char *value)
{
    if (streq(value, "all") || streq(value, "none")) {
        return true;
    }
    int n_ranges = open_ports_count(value);
    return n_ranges >= 0 && n_ranges <= IGNORED_PORTS_MAX;
}

bool ignored_ports_contain(const char *value, uint8_t protocol, uint16_t port)
{
    if (streq(value, "all")) {
        return true;
    }
    return open_ports_contain(value[0] == '\0' ? IGNORED_PORTS_DEFAULT : value, protocol, port);
}
