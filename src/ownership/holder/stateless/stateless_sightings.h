#ifndef VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_SIGHTINGS_H
#define VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_SIGHTINGS_H

/* Records what frames on a stateless VIP's link show about its holder, and finds that holder. In all
 * functions, `vip` is the slot of a VIP. */

#include "ownership/holder/link_watcher.h"

/* A frame is evidence for this long. A holder's next beacon is due before that. */
#define LINK_SIGHTING_NS (1300 * MS)

/* Handles EV_BEACON. */
void link_sightings_record_beacon(struct core *core, const struct event *event);

/* Records a claim for a VIP that the rule governs. */
void link_sightings_record_claim(struct core *core, const struct link_frame *frame);

/* Returns the best other member that holds the VIP by its heartbeats or frames, or SLOT_NONE. */
int link_sightings_find_holder(const struct core *core, unsigned vip, time_ns now,
                               struct link_rank *ret_rank);

#endif
