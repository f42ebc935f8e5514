/* Whether VIPs are reached where they are held, as the leader heard it of other nodes: to tell, and so that a VIP goes on to another node while
 * there is one where it was not found to be unreachable. */

#include "table/apply.h"
#include "table/detail.h"

/* L0: where the very move put the VIP that the leader speaks of. */
static bool is_void(const struct table *table, const struct reached_item *item)
{
    const struct vip *vip = &table->vips[item->vip < VIPS_MAX ? item->vip : 0];

    return item->vip >= VIPS_MAX || !vip_is_there(vip) || vip->owner == SLOT_NONE || vip->moved != item->moved;
}

void apply_reached(const struct apply *apply)
{
    const struct command *command = apply->command;
    uint32_t done = 0;

    FOR_FIRST(item, command->reached.items, command->reached.n_items) {
        if (is_void(apply->table, item)) {
            continue;
        }
        struct vip *vip = &apply->table->vips[item->vip];
        if ((vip->silence != 0) != (item->silence != 0)) {
            apply_history(apply, item->silence != 0 ? HISTORY_UNREACHED : HISTORY_REACHED, vip->reason, SLOT_NONE, vip->owner, vip->name);
        }
        vip->silence = item->silence;
        if (vip->unreached != item->unreached) {
            vip->unreached = item->unreached;
            apply_changed(apply);
        }
        done++;
    }
    if (done == 0) {
        refuse(apply, OUTCOME_STALE, "the VIP was moved or deleted meanwhile");
    }
}

/* When VIPs had no holder. It may have been all, and then nobody could say so before it was over. */
void apply_outage(const struct apply *apply)
{
    const struct command *command = apply->command;
    int64_t took_ms = command->outage.until_ms - command->outage.from_ms;
    struct table *table = apply->table;
    const char *name = "";
    uint16_t n = 0;

    for (uint32_t i = 0; i < command->outage.n_vips; i++) {
        struct vip *vip = &table->vips[command->outage.vips[i]];

        if (vip_is_there(vip)) {
            vip->held_ms = command->outage.until_ms;
            name = n++ == 0 ? vip->name : "";
        }
    }
    if (n == 0) {
        refuse(apply, OUTCOME_STALE, "the VIPs were deleted meanwhile");
        return;
    }
    apply_history(apply, HISTORY_OUTAGE, REASON_CRASH, SLOT_NONE, SLOT_NONE, name);
    struct history *entry = &table->history[(table->n_history - 1) % HISTORY_MAX];
    entry->at_ms = command->outage.until_ms;
    entry->took_ms = took_ms < 0 ? 0 : (uint32_t)MIN(took_ms, UINT32_MAX);
    entry->missed = n;
    entry->no_majority = command->outage.no_majority;
    apply_changed(apply);
}
