#ifndef VIPD_TABLE_ARBITER_H
#define VIPD_TABLE_ARBITER_H

/* Interprets the setting `arbiter`, and chooses the gateway of a pair (docs/design/pairs.md). */

#include "table/format.h"
#include "table/table.h"

#define ARBITER_AUTO_WORD "auto"
/* The stored form of `auto` is no valid file name, because earlier formats allow a program named "auto". */
#define ARBITER_AUTO_STORED "/auto"

bool arbiter_is_auto(const struct settings *settings);

/* Returns whether an administrator has chosen the gateway or a program. */
bool arbiter_is_named(const struct settings *settings);

/* Returns whether the setting is `auto`, and uses the gateway only while that passes every trial. A pair that
 * had `auto` before ARBITER_STRICT_FORMAT also uses an unsuitable gateway, until it has had another setting.
 */
bool arbiter_is_strict(const struct table *table);

/* Lets a pair keep its gateway in the data format `format`, to which the table is about to switch. */
void arbiter_switch_format(struct table *table, uint32_t format);

/* Returns a gateway that the two voters have in a common subnet, or an address of family 0. One on an
 * interface with a default route is preferred. */
struct addr arbiter_choose_gateway(const struct table *table);

/* Returns whether the cluster is a pair with `arbiter: auto` whose takeover terms name no arbiter. */
bool arbiter_awaits_gateway(const struct table *table);

/* Returns the gateway that is the pair's arbiter, or that will be if it passes the trial of both nodes. The
 * result has the family 0 if there is none. */
struct addr arbiter_find_gateway_to_try(const struct table *table);

#endif
