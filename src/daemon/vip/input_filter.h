#ifndef VIPD_DAEMON_VIP_INPUT_FILTER_H
#define VIPD_DAEMON_VIP_INPUT_FILTER_H

/* Keeps this host's own servers from being reached at the VIPs that exist only to be translated
 * (docs/design/ports.md#the-input-filter). A host without such a VIP never touches nftables for this. */

#include "daemon/context.h"
#include "daemon/fence/map.h"

struct input_filter;

/* Looks up the previous process's socket. Call it before any inherited descriptor is closed. */
void input_filter_inherit(void);

/* The packet fence keeps the ports of a new address closed until the filter has it. */
struct input_filter *input_filter_new(const struct context *context, struct fence_map *map);

/* Follows the table, and repeats a write that has failed. Call it after a change, and every second. */
void input_filter_update(struct input_filter *filter);

/* Removes the filter, unless addresses remain. A job of WORKER_KERNEL does that, and must end before
 * input_filter_free(). */
void input_filter_close(struct input_filter *filter, bool has_addresses_left);

void input_filter_free(struct input_filter *filter);

#endif
