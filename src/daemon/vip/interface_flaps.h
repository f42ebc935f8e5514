#ifndef VIPD_DAEMON_VIP_INTERFACE_FLAPS_H
#define VIPD_DAEMON_VIP_INTERFACE_FLAPS_H

/* Finds this node's flapping interfaces, which go down again and again (docs/design/placement.md). The node
 * must count their drops itself, because it cannot report a drop of the interface that leads to the leader.
 * The functions do no I/O. */

#include "base/backoff.h"
#include "table/link.h"

/* The consecutive drops of one interface. */
struct link_drops
{
    char dev[DEV_SIZE];
    uint16_t count;
    uint64_t last_ms;
};

/* A zeroed struct has no drops. */
struct interface_flaps
{
    unsigned n_links;
    struct link_drops links[LINK_NAMES_MAX];
};

/* Records that the interface has gone down. */
void interface_flaps_count_drop(struct interface_flaps *flaps, struct backoff rule, const char *dev,
                                uint64_t now_ms);

/* Returns for how many more milliseconds the interface counts as flapping, or 0 if it does not. */
uint64_t interface_flaps_get_hold_down_ms(const struct interface_flaps *flaps, struct backoff rule,
                                          const char *dev, uint64_t now_ms);

#endif
