/* Records the node to which a cloud provider sends a VIP's traffic. See provider.h. */

#include "table/vip/provider.h"

#include <stdio.h>

#include "table/apply/apply.h"
#include "table/lookup.h"
#include "table/vip/refusal.h"

bool provider_is_unconfirmed(enum provider_state state)
{
    return state == PROVIDER_RETURNED || state == PROVIDER_UNCONFIRMED;
}

int provider_get_node(const struct vip *vip)
{
    return vip_is_attached(vip) ? vip->provider_node - 1 : SLOT_NONE;
}

bool provider_can_fall_back_to(const struct table *table, int node, const struct vip *vip)
{
    return provider_can_retry_on(table, node, vip) && !has_bit(vip->refused, node);
}

bool provider_can_retry_on(const struct table *table, int node, const struct vip *vip)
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
    if (has_bit(vip->unreached, node)) {
        return false;
    }
    const struct link *link = table_link_for(table, node, vip);
    return link != NULL && link->up && table_passing(table, vip, 1ull << node) != 0;
}

uint64_t provider_get_failed_nodes(const struct vip *vip)
{
    return vip_get_refusing_nodes(vip, REFUSAL_ATTACH) | vip_get_refusing_nodes(vip, REFUSAL_KERNEL);
}

const char *provider_describe_result(struct program_result result, char buf[PROVIDER_RESULT_SIZE])
{
    switch (result.end) {
    case PROGRAM_TIMED_OUT:
        return "timed out after 20 s";
    case PROGRAM_NOT_EXECUTABLE:
        return "it cannot be executed";
    case PROGRAM_KILLED:
        return "it was killed";
    case PROGRAM_SUCCEEDED:
    case PROGRAM_REPAIRED:
    case PROGRAM_EXITED:
        break;
    }
    snprintf(buf, PROVIDER_RESULT_SIZE, "exit code %d", result.exit_code);
    return buf;
}

bool provider_has_move_failed(const struct vip *vip)
{
    uint64_t failed_nodes = provider_get_failed_nodes(vip);

    return vip->owner != SLOT_NONE && vip->owner == provider_get_node(vip) && failed_nodes != 0 &&
           !has_bit(vip->refused, vip->owner);
}

static void set_dry_run_node(struct vip *vip, int node)
{
    vip->dry_run_node = (uint8_t)(node + 1);
    vip->has_dry_run_passed = false;
}

void provider_apply_move(const struct table *table, struct vip *vip, int from, bool had_obstacle)
{
    set_dry_run_node(vip, SLOT_NONE);
    if (table->format < PROVIDER_FORMAT || !vip_is_attached(vip) || vip->owner == SLOT_NONE) {
        vip->provider_node = 0;
        return;
    }
    /* vip->provider_node is not set yet if the VIP was attached in an older data format, or got its attach
     * program while it was held. */
    if (from != SLOT_NONE && !had_obstacle) {
        vip->provider_node = (uint8_t)(from + 1);
    }
    /* This status stays until the new owner reports a result, so the table learns of the attach program's
     * success even if the program finishes at once. */
    vip_clear_obstacles(vip);
    vip->obstacles.provider = vip->owner == provider_get_node(vip) ? PROVIDER_RETURNED : PROVIDER_ATTACHING;
    vip->provider_ms = vip->moved_ms;
}

static void add_vip_history_event(const struct apply *apply, const struct vip *vip, enum history_kind kind)
{
    apply_add_history_event(apply, kind, vip->reason, SLOT_NONE, vip->owner, vip->name);
}

/* Records that the VIP's attach program has succeeded on its owner, for the first time since the VIP's last
 * move. */
static void record_attach_success_on_owner(const struct apply *apply, struct vip *vip,
                                           enum provider_state before)
{
    uint64_t owner = 1ull << vip->owner;

    vip->provider_node = (uint8_t)(vip->owner + 1);
    if (vip->obstacles.refusal.kind == REFUSAL_NONE) {
        vip->refused &= ~owner;
    }
    apply_mark_table_changed(apply);

    if (before == PROVIDER_UNCONFIRMED) {
        /* The attach program had failed on this owner too, so the fault was the cloud provider's and not that
         * of the other nodes. */
        vip->refused &= owner;
        add_vip_history_event(apply, vip, HISTORY_ACCEPTED);
        apply_set_history_cause(apply, (struct stored_cause){.kind = CONDITION_ATTACH_FAILED});
    } else if (vip->settings.pinned != SLOT_NONE && has_bit(vip->refused, vip->settings.pinned)) {
        vip->settings.pinned = SLOT_NONE; /* The manual move has failed, so its pin is removed. */
    }
}

/* Returns whether the obstacles leave it open that the provider sends the VIP to its owner. */
static bool is_attach_pending(const struct obstacles *obstacles, uint32_t format)
{
    if (obstacles->provider == PROVIDER_ATTACHING || provider_is_unconfirmed(obstacles->provider)) {
        return true;
    }
    if (format < OBSTACLES_FORMAT) {
        return obstacles->refusal.kind != REFUSAL_NONE;
    }
    return REFUSAL_TYPES[obstacles->refusal.kind].withholds_address;
}

void provider_apply_report(const struct apply *apply, struct vip *vip, const struct obstacles *before,
                           enum provider_state state)
{
    uint32_t format = apply->table->format;

    if (state != before->provider) {
        vip->obstacles.provider = state;
        vip->provider_ms = state != PROVIDER_IDLE ? apply->command->at_ms : 0;
    }
    if (format < PROVIDER_FORMAT || !vip_is_attached(vip)) {
        return;
    }
    if (is_attach_pending(before, format) && !is_attach_pending(&vip->obstacles, format) &&
        vip->obstacles.conflict.kind == CONFLICT_NONE) {
        record_attach_success_on_owner(apply, vip, before->provider);
    }
    if (state == before->provider) {
        return;
    }
    if (state == PROVIDER_REPAIRED) {
        add_vip_history_event(apply, vip, HISTORY_REPAIRED);
    } else if (state == PROVIDER_UNCONFIRMED) {
        add_vip_history_event(apply, vip, HISTORY_REFUSED);
        apply_set_history_cause(apply, (struct stored_cause){.kind = CONDITION_ATTACH_FAILED});
    }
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
    vip_set_refusal_of_node(vip, node, REFUSAL_ATTACH, apply->table->format);
    apply_add_history_event(apply, HISTORY_REFUSED, vip->reason, SLOT_NONE, node, vip->name);
    apply_set_history_cause(apply, (struct stored_cause){.kind = CONDITION_ATTACH_FAILED});

    if (!obstacles_exist(&vip->obstacles) || vip->obstacles.provider == PROVIDER_REPAIRED) {
        vip->provider_node = (uint8_t)(vip->owner + 1);
        vip->obstacles.provider = PROVIDER_RETURNED;
        vip->provider_ms = apply->command->at_ms;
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
