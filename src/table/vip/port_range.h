#ifndef VIPD_TABLE_VIP_PORT_RANGE_H
#define VIPD_TABLE_VIP_PORT_RANGE_H

/* A range of the ports of a service. */

#include <stdint.h>

struct port_range
{
    uint16_t first, last; /* Both ports belong to the range. */
};

/* `all` stands for the ports that no other service of the VIP has. No other range includes port 0. */
#define PORT_RANGE_ALL ((const struct port_range){0, UINT16_MAX})

/* A range with more ports than this is wide. Servers open the ports of such a range on demand. */
#define PORT_RANGE_NARROW_MAX 16

static inline bool port_range_is_all(const struct port_range *range)
{
    return range->first == 0 && range->last == UINT16_MAX;
}

static inline unsigned port_range_count_ports(const struct port_range *range)
{
    return range->last + 1u - range->first;
}

static inline bool port_range_is_wide(const struct port_range *range)
{
    return port_range_count_ports(range) > PORT_RANGE_NARROW_MAX;
}

#define PORT_RANGE_BITS 16

/* A block of ports has a common prefix, like a subnet. Returns the number of bits after the prefix, for the
 * largest block that begins at `port` and does not go beyond `last`. */
static inline unsigned port_block_count_free_bits(unsigned port, unsigned last)
{
    unsigned n_bits = 0;

    while (n_bits < PORT_RANGE_BITS && port % (2u << n_bits) == 0 && port + (2u << n_bits) - 1 <= last) {
        n_bits++;
    }
    return n_bits;
}

#endif
