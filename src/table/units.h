#ifndef VIPD_TABLE_UNITS_H
#define VIPD_TABLE_UNITS_H

/*
 * The systemd units that follow a VIP (`vip set --unit`, docs/design/units.md). A VIP has them as a list like
 * "srv-data.mount,app.service", in the order of their start.
 */

#include "base/unit_message.h"
#include "table/apply.h"

/* A move waits this long for units to stop. That is longer than systemd's SIGTERM and SIGKILL take by
 * default. */
#define UNIT_STOP_MAX_MS 300000

/* Copies the next name of a list to `ret`, and advances *cursor past it. Returns false at the end of the
 * list, or if the name is empty or too long. */
bool units_parse_next_name(const char **cursor, char ret[UNIT_NAME_SIZE]);

/* Returns whether the list has the unit `name`. */
bool units_list_contains(const char *list, const char *name);

/* Returns whether a string is a comma-separated list of valid unit names without duplicates. */
bool units_list_is_valid(const char *list);

/* Returns the VIP's list of units, which is "" if it has none. It is valid until the table changes. */
const char *units_get_list(const struct table *table, const struct vip *vip);

/* Returns whether any unit follows the VIP. */
bool units_follow_vip(const struct table *table, const struct vip *vip);

/*
 * Validates that the VIP in `slot` may get the units of `list`: no other VIP has one of them, and the cluster
 * stays within UNITS_MAX. Returns false, with the command's outcome set, if it may not.
 */
bool units_validate_for_vip(const struct apply *apply, int slot, const char *list);

/* Validates the same for all VIPs as they are after the document that `apply` applies. */
bool units_validate_for_document(const struct apply *apply);

#endif
