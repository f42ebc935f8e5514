#ifndef VIPD_TABLE_VIP_OPEN_PORTS_H
#define VIPD_TABLE_VIP_OPEN_PORTS_H

/* Parses the attribute `ports` of a VIP (docs/design/ports.md). The table stores it as a comma-separated
 * list, such as "80,53/udp,10000-20000/udp". The empty list means that all ports are open.
 *
 * The attribute `ignore-ports` is such a list too, or "all" or "none". It is empty for IGNORED_PORTS_DEFAULT.
 */

#include "table/vip/port_range.h"

/* `ufw limit` would lock out a node that probes SSH. */
constexpr char IGNORED_PORTS_DEFAULT[] = "22/tcp";

struct open_ports
{
    struct port_range range;
    uint8_t protocol; /* IPPROTO_TCP, IPPROTO_UDP or IPPROTO_SCTP */
};

/* Parses the next item of a list, and advances *cursor past it and its comma. Returns false at the end of the
 * list or on a syntax error. */
bool open_ports_parse_next(const char **cursor, struct open_ports *ret);

/* Returns the number of items in a list, or -1 if it has a syntax error. */
int open_ports_count(const char *list);

/* Returns whether an item of the list has the port. */
bool open_ports_contain(const char *list, uint8_t protocol, uint16_t port);

/* These two take the stored value of `ignore-ports`. */
bool ignored_ports_are_valid(const char *value);
bool ignored_ports_contain(const char *value, uint8_t protocol, uint16_t port);

#endif
