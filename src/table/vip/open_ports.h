#ifndef VIPD_TABLE_VIP_OPEN_PORTS_H
#define VIPD_TABLE_VIP_OPEN_PORTS_H

/* Parses the attribute `ports` of a VIP (docs/design/ports.md). The table stores it as a comma-separated
 * list, such as "80,53/udp,10000-20000/udp". The empty list means that all ports are open. */

#include "table/vip/port_range.h"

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

#endif
