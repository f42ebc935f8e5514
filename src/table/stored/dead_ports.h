#ifndef VIPD_TABLE_STORED_DEAD_PORTS_H
#define VIPD_TABLE_STORED_DEAD_PORTS_H

/* In format 10, a node reports the dead ports of VIPs, and refuses a VIP whose clients get no answer. These
 * reports decide what an entry of that format does to the table. Nothing else may depend on them. */

#include <stdint.h>

struct table;

#define DEAD_PORTS_MAX 128

struct dead_port
{
    uint64_t moved;
    uint16_t vip;
    uint16_t number;
    bool is_udp;
};

struct dead_ports
{
    uint16_t n;
    struct dead_port items[DEAD_PORTS_MAX];
};

bool dead_ports_equal(const struct dead_ports *a, const struct dead_ports *b);

/* Drops the reports and the refusals, when the table switches to READINESS_FORMAT. */
void dead_ports_drop(struct table *table);

#endif
