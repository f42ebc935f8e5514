/*
 * This file applies the commands that record whether VIPs are reachable, and how long their outages lasted.
 *
 * The leader collects the results of the other nodes' probes. The results are shown to users. They also move
 * an unreachable VIP to another node, as long as there is one where it has not been found unreachable.
 */

#include "table/apply/apply.h"
#include "table/detail.h"

/* Returns whether a reachability report is outdated, because its VIP has since been moved or deleted. */
static bool is_reachability_report_stale(const struct table *table, const struct reached_item *item)
{
    if (item->vip >= VIPS_MAX) {
        return true;
    }
    const struct vip *vip = &table->vips[item->vip];
    return !vip_is_there(vip) || vip->owner == SLOT_NONE || vip->moved != item->moved;
}

void apply_reachability_report(const struct apply *apply)
{
    const struct command *command = apply->command;
    uint32_t n_applied = 0;

    FOR_FIRST(item, command->reached.items, command->reached.n_items) {
        if (is_reachability_report_stale(apply->table, item)) {
            continue;
        }
        struct vip *vip = &apply->table->vips[item->vip];
        bool was_unreachable = vip->silence != 0;
        bool is_unreachable = item->silence != 0;

        if (is_unreachable != was_unreachable) {
            enum history_kind kind = is_unreachable ? HISTORY_UNREACHED : HISTORY_REACHED;

            apply_add_history_event(apply, kind, vip->reason, SLOT_NONE, vip->owner, vip->name);
        }
        vip->silence = item->silence;
        if (vip->unreached != item->unreached) {
            vip->unreached = item->unreached;
            apply_mark_table_changed(apply);
        }
        n_applied++;
    }
    if (n_applied == 0) {
        refuse(apply, OUTCOME_STALE, "the VIP was moved or deleted in the meantime");
    }
}

/* Records a past period in which some VIPs had no holder, or were not served without a quorum. An outage is
 * recorded only after its end, because during it the cluster may have been unable to commit anything. */
void apply_outage(const struct apply *apply)
{
    const struct command *command = apply->command;
    int64_t took_ms = command->outage.until_ms - command->outage.from_ms;
    struct table *table = apply->table;
    const char *name = "";
    uint16_t n_vips = 0;

    if (!command->outage.was_held) {
        apply_record_unserved_time_before_outage(apply);
    }
    for (uint32_t i = 0; i < command->outage.n_vips; i++) {
        struct vip *vip = &table->vips[command->outage.vips[i]];

        if (vip_is_there(vip)) {
            vip->held_ms = command->outage.until_ms;
            n_vips++;
            name = n_vips == 1 ? vip->name : ""; /* The event names a VIP only if the outage had just one. */
        }
    }
    if (n_vips == 0) {
        refuse(apply, OUTCOME_STALE, "the VIPs were deleted in the meantime");
        return;
    }
    enum reason reason = command->outage.was_held ? REASON_HEALTH : REASON_CRASH;
    apply_add_history_event(apply, HISTORY_OUTAGE, reason, SLOT_NONE, SLOT_NONE, name);
    struct history *entry = &table->history[(table->n_history - 1) % HISTORY_MAX];
    entry->at_ms = command->outage.until_ms;
    took_ms = MAX(took_ms, 0);
    entry->took_ms = (uint32_t)MIN(took_ms, UINT32_MAX);
    entry->missed = n_vips;
    entry->no_majority = command->outage.no_majority;
    entry->includes_takeover =
        entry->no_majority && !command->outage.was_held && table->epoch.begun_ms != 0 &&
        table->epoch.begun_ms >= command->outage.from_ms && table->epoch.begun_ms <= command->outage.until_ms;
    entry->lacks_report = command->outage.lacks_report;
    apply_mark_table_changed(apply);
}
