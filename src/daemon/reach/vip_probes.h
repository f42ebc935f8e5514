#ifndef VIPD_DAEMON_REACH_VIP_PROBES_H
#define VIPD_DAEMON_REACH_VIP_PROBES_H

/* Probes the VIPs of other nodes, and decides what their silence means (docs/design/reachability.md). */

#include "daemon/reach/interface_check.h"

struct vip_probes;

struct vip_probes *vip_probes_new(struct reach_round *round, struct interface_check *links);
void vip_probes_free(struct vip_probes *probes);

/* Advances the checks by one tick. */
void vip_probes_poll(struct vip_probes *probes, bool has_quorum);

/* Sends the VIP an echo request of that class, if this node is one of its probers. */
void vip_probes_take_turn(struct vip_probes *probes, int slot, enum probe_class class);

/* Discards what is known about a VIP that has moved. */
void vip_probes_forget_vip(struct vip_probes *probes, int slot);

/* Passes a message of ARP or neighbour discovery to the check that may be waiting for it. */
void vip_probes_handle_message(struct vip_probes *probes, const struct arp_nd *message);

/* Implements prober_knows_that_pings_pass(). */
bool vip_probes_know_that_pings_pass(const struct vip_probes *probes, int vip);

/* Returns whether the checks have shown signs of a switch that limits ARP in the last hour. */
bool vip_probes_suspect_arp_limit(const struct vip_probes *probes);

#endif
