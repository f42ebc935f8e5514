/* Conflicts with foreign hosts, and kernels that refuse an address, as the VIPs' owners report them: to show, and to excuse an
 * owner that does not hold. Which kernels refused a VIP outlasts its moves: it goes on to another one while there is one. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/first_probe.h"
#include "table/provider.h"

static enum history_kind kind_of(enum conflict_kind was, enum conflict_kind kind)
{
    switch (kind) {
    case CONFLICT_TAKEN:
        return HISTORY_TAKEN;
    case CONFLICT_DEFENDED:
        return HISTORY_DEFENDED;
    case CONFLICT_YIELDED:
        return HISTORY_YIELDED;
    case CONFLICT_REFUSED:
    case CONFLICT_REFUSED_LONG:
        return HISTORY_REFUSED;
    case CONFLICT_NONE:
    case CONFLICT_ATTACHING:
    case CONFLICT_RETURNED:
    case CONFLICT_UNCONFIRMED:
    case CONFLICT_REPAIRED:
        break;
    }
    return conflict_is_refusal(was) ? HISTORY_ACCEPTED : HISTORY_CONFLICT_END;
}

static enum history_kind choose_history_kind(const struct conflict *was, const struct conflict_item *item)
{
    if (conflict_is_unit_failure(item->kind, item->error)) {
        return HISTORY_UNIT_FAILS;
    }
    if (conflict_is_unit_failure(was->kind, was->error) && item->kind == CONFLICT_NONE) {
        return HISTORY_UNIT_RUNS;
    }
    return kind_of(was->kind, item->kind);
}

/* L0: the owner, by the very move by which it owned the VIP when it saw the other host. */
static bool is_void(const struct apply *apply, const struct conflict_item *item)
{
    if (item->vip >= VIPS_MAX) {
        return true;
    }
    const struct vip *vip = &apply->table->vips[item->vip];
    if (provider_is_kind_of_held_vip(item->kind) && (apply->table->format < PROVIDER_FORMAT || !vip_is_attached(vip))) {
        return true;
    }
    return !vip->used || vip->owner != apply->command->conflict.node ||
           vip->moved != item->moved || vip->conflict.kind == item->kind;
}

/* A VIP that no kernel takes is offered to the others again after a long while, but only if it is alone: what is held of its group
 * stays where it is. */
static void note_refusal(const struct apply *apply, struct vip *vip, const struct conflict_item *item)
{
    uint64_t owner = 1ull << vip->owner;

    vip->refused_by_unit &= ~owner;
    if (conflict_is_unit_failure(item->kind, item->error)) {
        vip->refused_by_unit |= owner;
    }
    if (item->kind == CONFLICT_REFUSED_LONG && vip->group == SLOT_NONE) {
        vip->refused = owner;
    } else if (conflict_is_refusal(item->kind)) {
        vip->refused |= owner;
    } else {
        vip->refused &= ~owner;
    }
    apply_mark_table_changed(apply);
}

void apply_forget_refusal(struct vip *vip, uint64_t nodes)
{
    bool refuses = vip->owner != SLOT_NONE && conflict_is_refusal(vip->conflict.kind);

    vip->refused &= ~nodes | (refuses ? 1ull << vip->owner : 0);
    vip->unreached &= ~nodes | (vip->silence != 0 ? 1ull << vip->owner : 0);
}

void apply_forget_refusals(const struct apply *apply, int node)
{
    FOR_FIRST(vip, apply->table->vips, apply->table->vips_end) {
        apply_forget_refusal(vip, 1ull << node);
    }
}

void apply_conflict(const struct apply *apply)
{
    const struct command *command = apply->command;
    struct table *table = apply->table;
    int node = command->conflict.node;
    uint32_t done = 0;

    if (!check_node_id(apply, node, command->conflict.id)) {
        return;
    }
    FOR_FIRST(item, command->conflict.items, command->conflict.n_items) {
        if (item->dry_run != DRY_RUN_NONE) {
            if (provider_is_dry_run_step_valid(table, node, item)) {
                provider_apply_dry_run_step(apply, node, item);
                done++;
            }
            continue;
        }
        if (is_void(apply, item)) {
            continue;
        }
        struct vip *vip = &table->vips[item->vip];
        if (conflict_is_refusal(vip->conflict.kind) || conflict_is_refusal(item->kind)) {
            note_refusal(apply, vip, item);
        }
        bool taking = item->kind == CONFLICT_ATTACHING || (vip->conflict.kind == CONFLICT_ATTACHING && item->kind == CONFLICT_NONE);
        bool is_recorded = provider_apply_report(apply, vip, item->kind);
        if (item->kind != CONFLICT_REFUSED_LONG && !taking && !is_recorded) { /* the beginning of it was told; a provider that does its part is no event */
            apply_add_history_event(apply, choose_history_kind(&vip->conflict, item), vip->reason, SLOT_NONE, node, vip->name);
            memcpy(table->history[(table->n_history - 1) % HISTORY_MAX].mac, item->mac, MAC_SIZE);
        }
        first_probe_record_conflict(vip, item->kind);
        memset(&vip->conflict, 0, sizeof vip->conflict);
        vip->conflict.kind = item->kind;
        if (item->kind != CONFLICT_NONE) {
            memcpy(vip->conflict.mac, item->mac, MAC_SIZE);
            vip->conflict.error = item->error;
            vip->conflict.at_ms = command->at_ms;
        }
        done++;
    }
    if (done == 0) {
        refuse(apply, OUTCOME_STALE, "the VIP was moved or deleted in the meantime");
    }
}
