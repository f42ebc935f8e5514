/*
 * This file applies the commands that record whether VIPs are reachable.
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
