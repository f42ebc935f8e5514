#ifndef VIPD_OWNERSHIP_HOLDER_CONFLICT_WATCH_H
#define VIPD_OWNERSHIP_HOLDER_CONFLICT_WATCH_H

/* The state of a VIP's address conflict, which address_conflict.c and rival.c share. In all
 * functions, `vip` is the slot of a VIP. */

#include "ownership/holder/link_watcher.h"

#define PROBE_REPEAT_NS (5000 * MS) /* between two probes of an address that another host has */

#define DEFEND_INTERVAL_NS (10000 * MS) /* RFC 5227, 1.1 */

struct conflict_watch *conflict_watch_get(struct core *core, unsigned vip);

/* Returns the interval between the frames of a probe that looks only for ARP or ND replies. */
uint32_t conflict_watch_get_interval_ms(const struct timing *timing);

/* Returns whether no node has held the VIP, and this node has yet to find its address free. */
bool conflict_watch_needs_first_probe(const struct core *core, unsigned vip);

/* Returns whether the owner's probes look for a host outside the cluster, even if this node is returning. */
bool conflict_watch_expects_stranger(const struct core *core, unsigned vip);

/* Returns the slot of the member that has an interface with this MAC address, or SLOT_NONE. */
int conflict_watch_find_member(const struct core *core, const uint8_t mac[MAC_SIZE]);

/* Notes that the other host has claimed the address. The conflict becomes persistent when its claims have
 * outlasted a whole interval between two defences, which a single burst of announcements does not. */
void conflict_watch_record_claim_time(struct core *core, unsigned vip, time_ns now);

/* Ends the persistence once the other host has been silent for so long that a defence has followed its last
 * claim. */
void conflict_watch_expire_persistence(struct core *core, unsigned vip, time_ns now, struct actions *actions);

/* Logs the message `id` about the VIP and the host with this MAC address. */
void conflict_watch_log_host(const struct core *core, enum log_id id, unsigned vip,
                             const uint8_t mac[MAC_SIZE], struct actions *actions);

/* Changes the kind of the VIP's conflict, and has it reported. */
void conflict_watch_set_kind(struct core *core, unsigned vip, enum conflict_kind kind);

/* Begins a conflict with the frame's sender, and logs the message `id`. */
void conflict_watch_begin(struct core *core, const struct link_frame *frame, enum conflict_kind kind,
                          enum log_id id, struct actions *actions);

/* Ends the VIP's conflict, if it has one. */
void conflict_watch_end(struct core *core, unsigned vip, struct actions *actions);

/* Ends the running probe, and any conflict, because the address is free. */
void conflict_watch_record_silence(struct core *core, unsigned vip, time_ns now, struct actions *actions);

#endif
