#ifndef VIPD_TABLE_VIP_UNITS_H
#define VIPD_TABLE_VIP_UNITS_H

/*
 * A VIP can have systemd units, which run on whichever node holds the VIP (`vip set --unit`,
 * docs/design/units.md). They are stored as a list like "srv-data.mount,app.service", in the order in which
 * they start.
 */

#include "base/unit_message.h"
#include "table/apply/apply.h"

/* A VIP's move waits up to this long for its systemd units to stop. By default, systemd needs less time to
 * stop a unit with SIGTERM and then SIGKILL. */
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

/* Returns whether the VIP has any systemd unit. */
bool units_follow_vip(const struct table *table, const struct vip *vip);

/*
 * Validates that the VIP in `slot` may get the units of `list`: no other VIP has one of them, and the cluster
 * stays within UNITS_MAX. Returns false, with the command's outcome set, if it may not.
 */
bool units_validate_for_vip(const struct apply *apply, int slot, const char *list);

/*
 * Validates that, after a cluster document is applied, no systemd unit belongs to two VIPs and the cluster
 * has at most UNITS_MAX units. Returns false, with the command's outcome set, if the document violates that.
 */
bool units_validate_for_document(const struct apply *apply);

#endif
