#ifndef VIPD_TABLE_ARBITER_H
#define VIPD_TABLE_ARBITER_H

/* Interprets the setting `arbiter`, and chooses the gateway of a pair (docs/design/pairs.md). */

#include "table/format.h"
#include "table/table.h"

/* The stored form of `unset`, which acts as `none`. It is no valid file name, so it names no program. */
#define ARBITER_UNSET_STORED "/auto"

/* Returns whether nobody has chosen a value for the setting. */
bool arbiter_is_unset(const struct settings *settings);

/* Returns whether an administrator has chosen the gateway or a program. */
bool arbiter_is_named(const struct settings *settings);

/* Returns whether the cluster consists of two nodes that can hold VIPs, and `settings` do not say whether
 * they have an arbiter. */
bool arbiter_awaits_choice(const struct table *table, const struct settings *settings);

/* Returns whether the VIP fails over in a pair only if that has an arbiter. */
bool arbiter_is_needed_by_vip(const struct table *table, const struct vip *vip);

/* Returns whether the cluster is a pair that awaits the choice of an arbiter, and has a VIP that needs one.
 */
bool arbiter_is_missing(const struct table *table);

/* Returns a gateway that the two voters have in a common subnet, or an address of family 0. One on an
 * interface with a default route is preferred. */
struct addr arbiter_choose_gateway(const struct table *table);

#endif
