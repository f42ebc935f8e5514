/* A leader infers the outages of the time before it has led.
 *
 * Nothing can be committed without a majority, so the first leader after such a time records it. That leader
 * was a member before, or its log would be too old for it to be elected. So it knows since when it has had no
 * majority. If it was restarted meanwhile, it takes that time from a timestamp on its disk. */

#include "ownership/leader/outage_private.h"

/* Returns whether the table shows that the VIP had a holder before this node became the leader. */
static bool vip_had_holder(const struct vip *v)
{
    if (!is_enabled_vip(v)) {
        return false;
    }
    if (v->owner == SLOT_NONE) {
        return v->reason == REASON_CRASH || v->reason == REASON_HEALTH;
    }
    return !v->fresh || !obstacles_exist(&v->obstacles);
}

/* Returns whether the VIP has outlasted the loss of the majority. Nothing is known of the time before the
 * daemon's start. */
static bool was_served_without_majority(const struct core *core, int slot)
{
    if (in_set(core->outage.unaffected, core->table->vips[slot].owner)) {
        return true;
    }
    if (core->outage.lost != 0) {
        return has_link_holder(core, slot);
    }
    return bit_get(core->outage.served_by_link, (unsigned)slot);
}

/* A VIP that has an owner is assumed to have been held until this node lost its majority, or until that
 * owner's last heartbeat if it has been restarted since. */
static void note_outage_without_majority(struct core *core, int slot, int64_t alone_ms, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];
    struct vip_outage *outage = &core->outage_record.vips[slot];

    outage->lacked_quorum = true;
    if (outage->unheld_ms != 0) {
        return;
    }
    outage->unheld_ms = vip->owner == SLOT_NONE && vip->moved_ms < alone_ms ? vip->moved_ms : alone_ms;
    outage->began_without_quorum = outage->start_ms == 0 && outage->unheld_ms == alone_ms;
    bool was_down = alone_ms < convert_to_unix_ms(core, core->started, now);
    outage->is_presumed = outage->start_ms == 0 && (was_down || vip->owner != core->slot);
    begin_outage_by(outage, outage->unheld_ms);
    if (vip->owner == SLOT_NONE) {
        return;
    }
    int64_t earliest_ms = alone_ms - (int64_t)(core_promise(core) / MS);
    if (vip->owner == core->slot) {
        int64_t unplugged_ms = convert_to_unix_ms(core, core->outage.link_lost, now);

        if (core->outage.link_lost != 0 && unplugged_ms >= earliest_ms) {
            begin_outage_by(outage, unplugged_ms);
        }
        return;
    }
    time_ns heard = core->outage.last_heard[vip->owner];
    if (heard != 0) {
        begin_outage_by(outage, MAX(convert_to_unix_ms(core, heard, now), earliest_ms));
    }
}

/* Returns the VIP's owner, or the node from which it has just failed over. The table forgets that node when
 * its lease has expired, so it is then taken to be one whose state has changed since. */
int outage_find_last_holder(const struct core *core, const struct vip *vip)
{
    if (vip->reason != REASON_CRASH || core->wall_ms - vip->moved_ms >= OUTAGE_GROUPING_MS) {
        return vip->owner;
    }
    if (vip->prev != SLOT_NONE) {
        return vip->prev;
    }
    FOR_EACH_NODE(slot, node, core->table) {
        if (node->status == NODE_CLEARED && node->since_ms > core->wall_ms - OUTAGE_GROUPING_MS) {
            return slot;
        }
    }
    return SLOT_NONE;
}

/* A stateless VIP does not wait for a takeover. */
static void note_interruption_in_pair(struct core *core, int slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];
    int holder = outage_find_last_holder(core, vip);

    if (holder == SLOT_NONE || holder == core->slot || vip->settings.stateless) {
        return;
    }
    time_ns since = outage_find_interruption(core, holder, now);
    if (since != 0) {
        note_outage_without_majority(core, slot, MAX(convert_to_unix_ms(core, since, now), vip->held_ms),
                                     now);
    }
}

void outage_give_up_records(struct core *core)
{
    if (core->outage_record.term != 0) {
        slots_forget_all_vips(core);
    }
    core->outage_record.term = 0;
    outage_discard_reports(core);
}

/* Begins a new leader's record with the outage that an earlier leader has stored. */
static void inherit_record(struct core *core, int slot)
{
    const struct vip *vip = &core->table->vips[slot];
    struct vip_outage *outage = &core->outage_record.vips[slot];

    *outage = (struct vip_outage){.start_ms = vip->unserved_since_ms,
                                  .unheld_ms = MIN(vip->unheld_since_ms, core->wall_ms),
                                  .down_ms = core->wall_ms};
    if (outage->unheld_ms != 0) {
        begin_outage_by(outage, outage->unheld_ms);
    }
    bit_put(core->outage_record.had, (unsigned)slot, outage->unheld_ms != 0 || vip_had_holder(vip));
}

void outage_start_tracking(struct core *core, time_ns now)
{
    int64_t alone_ms = core->outage.alone_ms;
    bool is_new_leader = core->outage_record.term == 0;
    bool lacked_majority = alone_ms != 0 && core->wall_ms - alone_ms >= RECORDED_OUTAGE_MIN_MS;

    if (lacked_majority || is_new_leader) {
        core->outage_record.alone_ms = lacked_majority ? alone_ms : 0;
    }
    core->outage_record.term = core->lead.term;
    core->outage_record.tracked_since = now;
    outage_forget_lost_majority(core);
    for (int i = 0; i < core->table->vips_end; i++) {
        if (is_new_leader) {
            inherit_record(core, i);
        }
        core->outage_record.vips[i].began_without_quorum = false; /* That was an earlier loss. */
        if (!bit_get(core->outage_record.had, (unsigned)i)) {
            continue;
        }
        note_interruption_in_pair(core, i, now);
        if (!lacked_majority) {
            continue;
        }
        if (!was_served_without_majority(core, i)) {
            note_outage_without_majority(core, i, alone_ms, now);
        }
    }
    if (is_new_leader) {
        core->outage_record.n_back = 0;
    }
}

/* In a pair, an owner may have served for some or all of the time in which this node was down or
 * cut off. Only a current heartbeat shows that. */
void outage_correct_presumption(struct core *core, int slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];
    struct vip_outage *outage = &core->outage_record.vips[slot];

    if (!outage->is_presumed || vip->owner == SLOT_NONE || vip->moved_ms > outage->unheld_ms ||
        core_silent(core, vip->owner, now)) {
        return;
    }
    const struct hearing *owner = &core->hearing[vip->owner];
    const struct lease_history *history = &owner->last.lease_history;
    int64_t heard_ms = convert_to_unix_ms(core, owner->heard, now);
    if (history->leased_s == 0 || heard_ms - (history->leased_s + 1) * INT64_C(1000) > outage->unheld_ms) {
        return;
    }
    int64_t lapsed_ms = heard_ms - history->lapsed_s * INT64_C(1000);
    if (history->lapsed_s != 0 && lapsed_ms >= outage->unheld_ms - OUTAGE_GROUPING_MS) {
        *outage = (struct vip_outage){.start_ms = lapsed_ms,
                                      .unheld_ms = lapsed_ms,
                                      .lacked_quorum = true,
                                      .began_without_quorum = true};
    } else {
        *outage = (struct vip_outage){0};
    }
}
