#ifndef VIPD_OWNERSHIP_LEADER_OUTAGE_PRIVATE_H
#define VIPD_OWNERSHIP_LEADER_OUTAGE_PRIVATE_H

/* The files that keep the leader's records of outages share this header. See docs/design/serving.md. */

#include "ownership/leader/leader_private.h"

/* An outage shorter than this is not recorded in the history. */
#define RECORDED_OUTAGE_MIN_MS 1000
/* VIPs that are held again within this time of each other are recorded as one outage. */
#define OUTAGE_GROUPING_MS 1000
/* The event for a lost holder includes a fault before and after that loss, unless the fault lasts longer. */
#define ADJACENT_FAULT_MAX_MS 60000

static inline int64_t convert_to_unix_ms(const struct core *core, time_ns time, time_ns now)
{
    return core->wall_ms - (int64_t)((now - MIN(time, now)) / MS);
}

static inline void begin_outage_by(struct vip_outage *outage, int64_t start_ms)
{
    outage->start_ms = outage->start_ms == 0 ? start_ms : MIN(outage->start_ms, start_ms);
}

static inline bool is_enabled_vip(const struct vip *v)
{
    return vip_is_there(v) && v->settings.enabled;
}

static inline bool has_link_holder(const struct core *core, int slot)
{
    return core_get_link_holder(core, &core->table->vips[slot].address.addr) != SLOT_NONE ||
           core_is_served_by_absent_owner(core, slot);
}

/* ---------------------------------------------------------------- outage_inference.c */

/* Starts to track outages when this node becomes the leader, or regains its majority. */
void outage_start_tracking(struct core *core, time_ns now);
int outage_find_last_holder(const struct core *core, const struct vip *vip);
void outage_correct_presumption(struct core *core, int slot, time_ns now);

/* ---------------------------------------------------------------- outage_reports.c */

/* Corrects the records by the stored reports, unless further ones are awaited or an event is under way. */
void outage_apply_reports(struct core *core, time_ns now);
void outage_discard_reports(struct core *core);

/* ---------------------------------------------------------------- outage_events.c */

/* Notes that the history is to get the outage of the VIP's record, until `until_ms`. */
void outage_events_queue(struct core *core, int slot, int64_t until_ms);
/* Does the same with an outage that is later than the VIP's queued ones. */
void outage_events_append(struct core *core, int slot, struct ended_outage ended);
/* Moves the queued outages that fit together into the next event. */
void outage_events_collect(struct core *core, time_ns now);
/* Makes room for the next event, if the table has the last one. */
void outage_events_forget_committed(struct core *core);
/* Proposes the next event if it is due. Returns whether it did. */
bool outage_events_propose(struct core *core, struct actions *actions);

#endif
