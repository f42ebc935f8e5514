#ifndef VIPD_API_NOTIFY_OPEN_PAGES_H
#define VIPD_API_NOTIFY_OPEN_PAGES_H

/* Finds out from the table's alerts which outages a receiver has been paged for. */

#include "table/table.h"

/* Returns whether a leader has delivered a page for each VIP of the set to the receiver in `slot`, and has
 * seen none of these outages end. */
bool open_pages_cover_vips(const struct table *table, int slot, const uint64_t vips[VIPS_MAX / 64]);

#endif
