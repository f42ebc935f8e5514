/* Records the node to which a cloud provider sends a VIP's traffic. See provider.h. */

#include "table/provider.h"

#include "table/apply/apply.h"
#include "table/lookup.h"

bool provider_is_unconfirmed(enum conflict_kind kind)
{
    return kind == CONFLICT_RETURNED || kind == CONFLICT_UNCONFIRMED;
}

bool provider_is_kind_of_held_vip(enum conflict_kind kind)
{
    return provider_is_unconfirmed(kind) || kind == CONFLICT_REPAIRED;
}

int provider_get_node(const struct vip *vip)
{
    return vip_is_attached(vip) ? vip->provider_node - 1 : SLOT_NONE;
}

bool provider_can_fall_back_to(const struct table *table, int node, const struct vip *vip)
{
    if (node == SLOT_NONE) {
        return false;
    }
    const struct node *host = &table->nodes[node];
    if (!host->used || host->status != NODE_ADMITTED || host->witness || host->leaving) {
        return false;
    }
    if (vip->settings.nodes != 0 && !has_bit(vip->settings.nodes, node)) {
        return false;
    }
    if (has_bit(vip_fails_at(vip), node)) {
        return false;
    }
    const struct link *link = table_link_for(table, node, vip);
    return link != NULL && link->up && table_passing(table, vip, 1ull << node) != 0;
}

bool provider_has_move_failed(const struct vip *vip)
{
    uint64_t failed_nodes = vip->refused & ~vip_get_unit_failures(vip);

    return vip->owner != SLOT_NONE && vip->owner == provider_get_node(vip) && failed_nodes != 0 &&
           !has_bit(vip->refused, vip->owner);
}

static void set_dry_run_node(struct vip *vip, int node)
{
    vip->dry_run_node = (uint8_t)(node + 1);
    vip->has_dry_run_passed = false;
}

void provider_apply_move(const struct table *table, struct vip *vip, int from, enum conflict_kind from_kind)
{
    set_dry_run_node(vip, SLOT_NONE);
    if (table->format < PROVIDER_FORMAT || !vip_is_attached(vip) || vip->owner == SLOT_NONE) {
        vip->provider_node = 0;
        return;
    }
    /* vip->provider_node is not set yet if the VIP was attached in an older data format, or got its attach
     * program while it was held. */
    if (from != SLOT_NONE && from_kind == CONFLICT_NONE) {
        vip->provider_node = (uint8_t)(from + 1);
    }
    /* This status stays until the new owner reports a result, so the table learns of the attach program's
     * success even if the program finishes at once. */
    vip->conflict.kind = vip->owner == provider_get_node(vip) ? CONFLICT_RETURNED : CONFLICT_ATTACHING;
    vip->conflict.at_ms = vip->moved_ms;
}

static void add_vip_history_event(const struct apply *apply, const struct vip *vip, enum history_kind kind)
{
    apply_add_history_event(apply, kind, vip->reason, SLOT_NONE, vip->owner, vip->name);
}

/* Records that the VIP's attach program has succeeded on its owner, for the first time since the VIP's last
 * move. */
static void record_attach_success_on_owner(const struct apply *apply, struct vip *vip)
{
    vip->provider_node = (uint8_t)(vip->owner + 1);
    vip->refused &= ~(1ull << vip->owner);
    apply_mark_table_changed(apply);

    if (vip->conflict.kind == CONFLICT_UNCONFIRMED) {
        /* The attach program had failed on this owner too, so the fault was the cloud provider's and not that
         * of the other nodes. */
        vip->refused = 0;
        add_vip_history_event(apply, vip, HISTORY_ACCEPTED);
    } else if (vip->settings.pinned != SLOT_NONE && has_bit(vip->refused, vip->settings.pinned)) {
        vip->settings.pinned = SLOT_NONE; /* The manual move has failed, so its pin is removed. */
    }
}

bool provider_apply_report(const struct apply *apply, struct vip *vip, enum conflict_kind kind)
{
    enum conflict_kind before = vip->conflict.kind;

    if (apply->table->format < PROVIDER_FORMAT) {
        return false;
    }
    bool was_waiting =
        before == CONFLICT_ATTACHING || conflict_is_refusal(before) || provider_is_unconfirmed(before);
    if (vip_is_attached(vip) && was_waiting && (kind == CONFLICT_NONE || kind == CONFLICT_REPAIRED)) {
        record_attach_success_on_owner(apply, vip);
    }
    if (kind == CONFLICT_REPAIRED) {
        add_vip_history_event(apply, vip, HISTORY_REPAIRED);
    } else if (kind == CONFLICT_UNCONFIRMED) {
        add_vip_history_event(apply, vip, HISTORY_REFUSED);
    }
    return provider_is_kind_of_held_vip(kind) ||
           (kind == CONFLICT_NONE && provider_is_kind_of_held_vip(before));
}

int provider_get_dry_run_node(const struct vip *vip)
{
    return vip->dry_run_node - 1;
}

bool provider_is_dry_run_step_valid(const struct table *table, int node, const struct conflict_item *item)
{
    if (table->format < PROVIDER_FORMAT || item->vip >= VIPS_MAX) {
        return false;
    }
    const struct vip *vip = &table->vips[item->vip];
    if (!vip_is_there(vip) || vip->moved != item->moved || vip->owner == SLOT_NONE || vip->owner == node) {
        return false;
    }
    bool is_requested = provider_get_dry_run_node(vip) == node;
    switch (item->dry_run) {
    case DRY_RUN_NONE:
        break;
    case DRY_RUN_REQUESTED:
        return !is_requested && vip_is_attached(vip);
    case DRY_RUN_CANCELLED:
        return is_requested;
    case DRY_RUN_PASSED:
    case DRY_RUN_FAILED:
        return is_requested && !vip->has_dry_run_passed && vip_is_attached(vip);
    }
    return false;
}

/* Leaves the VIP as if it had moved to `node`, been refused there, and returned to its owner. */
static void apply_failed_dry_run(const struct apply *apply, struct vip *vip, int node)
{
    set_dry_run_node(vip, SLOT_NONE);
    vip->refused |= 1ull << node;
    vip->refused_by_unit &= ~(1ull << node);
    apply_add_history_event(apply, HISTORY_REFUSED, vip->reason, SLOT_NONE, node, vip->name);

    if (vip->conflict.kind == CONFLICT_NONE || vip->conflict.kind == CONFLICT_REPAIRED) {
        vip->provider_node = (uint8_t)(vip->owner + 1);
        vip->conflict = (struct conflict){.kind = CONFLICT_RETURNED, .at_ms = apply->command->at_ms};
    }
}

void provider_apply_dry_run_step(const struct apply *apply, int node, const struct conflict_item *item)
{
    struct vip *vip = &apply->table->vips[item->vip];

    switch (item->dry_run) {
    case DRY_RUN_NONE:
        break;
    case DRY_RUN_REQUESTED:
        set_dry_run_node(vip, node);
        break;
    case DRY_RUN_CANCELLED:
        set_dry_run_node(vip, SLOT_NONE);
        break;
    case DRY_RUN_PASSED:
        vip->has_dry_run_passed = true;
        break;
    case DRY_RUN_FAILED:
        apply_failed_dry_run(apply, vip, node);
        break;
    }
    apply_mark_table_changed(apply);
}
