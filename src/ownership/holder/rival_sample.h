#ifndef VIPD_OWNERSHIP_HOLDER_RIVAL_SAMPLE_H
#define VIPD_OWNERSHIP_HOLDER_RIVAL_SAMPLE_H

/* A returning node probes one stateless VIP on each link, and the result stands for the others. A switch that
 * limits ARP then has room for the probes of the exclusive VIPs. `vip` is always the slot of a VIP. */

#include "ownership/holder/link_watcher.h"

/* Returns whether the owner may start a probe for the VIP, and makes a stateless one its link's sample. */
bool rival_sample_admit_probe(struct core *core, unsigned vip);

/* Returns whether the VIP is a sample whose probe is running. */
bool rival_sample_is_probed(const struct core *core, unsigned vip);

/* Applies a member's claim for a probed sample to the VIPs for which that stands. */
void rival_sample_share_claim(struct core *core, const struct link_frame *frame, struct actions *actions);

/* Does the same with a probe that has got no reply. */
void rival_sample_share_silence(struct core *core, unsigned vip, time_ns now, struct actions *actions);

#endif
