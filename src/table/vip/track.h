#ifndef VIPD_TABLE_VIP_TRACK_H
#define VIPD_TABLE_VIP_TRACK_H

/* Tracked interfaces are interfaces that a VIP needs in addition to its own (`vip set --track`). A node on
 * which one of them is down or missing cannot hold the VIP, as if a required health check failed there. */

#include "table/table.h"

/* Copies the next name of a list like "eth0,eth1" to `ret`, and advances *cursor past it. Returns false at
 * the end of the list, or if the name is empty or too long. */
bool track_parse_next_interface(const char **cursor, char ret[DEV_SIZE]);

/* Returns whether a string is a comma-separated list of interface names, without duplicates or spaces. */
bool track_is_valid_interface_list(const char *track);

/* Returns whether two lists of tracked interfaces have the same names and link states, in the same order. */
bool tracked_links_equal(const struct tracked_link *a, unsigned n_a, const struct tracked_link *b,
                         unsigned n_b);

/* Lists the interfaces that any VIP tracks, sorted and without duplicates. Returns their number, or
 * TRACKED_MAX + 1 if they do not all fit into `ret`. */
unsigned track_collect_interface_names(const struct table *table, char ret[TRACKED_MAX][DEV_SIZE]);

/* Returns whether one of the VIP's tracked interfaces is down or missing on a node, and stores its name in
 * `ret`. An interface that the node has not reported counts as down, unless `ignore_unreported` is set. */
bool track_find_down_interface(const struct table *table, const struct vip *vip, int node,
                               bool ignore_unreported, char ret[DEV_SIZE]);

/* Returns the name of one of the VIP's tracked interfaces that a node's report has as down or missing, or
 * NULL. */
const char *track_find_down_in_report(const struct table *table, const struct vip *vip,
                                      const struct tracked_link *tracked, unsigned n_tracked);

/* Returns whether all nodes that may hold the VIP have reported the same tracked interface as down or
 * missing, and stores that interface's name in `ret`. */
bool track_find_interface_down_everywhere(const struct table *table, const struct vip *vip,
                                          char ret[DEV_SIZE]);

/* Returns the subset of the bitmap `nodes` on which all of the VIP's tracked interfaces are up. An interface
 * that has not been reported yet counts as down, except on the VIP's current owner. */
uint64_t track_filter_nodes_with_interfaces_up(const struct table *table, const struct vip *vip,
                                               uint64_t nodes);

#endif
