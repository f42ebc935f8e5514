/* Decides whether a move has failed, and to which node the VIP then returns. See fallback.h. */

#include "table/vip/fallback.h"

#include "base/buffer.h"
#include "table/vip/blocked.h"
#include "table/vip/provider.h"
#include "table/vip/refusal.h"
#include "table/vip/serving.h"
#include "table/vip/units.h"

#define PROVEN_AFTER_MS 30000 /* Units that fail this long after a move have probably worked on the node. */

int fallback_get_trial_origin(const struct vip *vip)
{
    return vip->fallback_node - 1;
}

int fallback_find_node_to_return_to(const struct vip *vip)
{
    enum refusal_kind refusal = vip->obstacles.refusal.kind;

    if (refusal == REFUSAL_ATTACH && vip->fallback_node == 0) {
        return provider_get_node(vip);
    }
    if (refusal == REFUSAL_ATTACH || refusal == REFUSAL_UNIT) {
        return fallback_get_trial_origin(vip);
    }
    return SLOT_NONE;
}

static uint64_t get_unit_failures_unless_owner_fails(const struct vip *vip)
{
    if (vip->owner == SLOT_NONE || has_bit(vip->refused, vip->owner)) {
        return 0;
    }
    return vip_get_nodes_without_service(vip);
}

bool fallback_has_failed_elsewhere(const struct vip *vip)
{
    return provider_has_move_failed(vip) || get_unit_failures_unless_owner_fails(vip) != 0;
}

bool fallback_should_retry_on_owner(const struct table *table, const struct vip *vip)
{
    if (vip->owner == SLOT_NONE || vip->obstacles.refusal.kind != REFUSAL_UNIT) {
        return false;
    }
    const struct node *owner = &table->nodes[vip->owner];

    /* A drain leaves a VIP behind only if it works there. One that was failing already has nothing to lose.
     */
    if (owner->draining) {
        return !owner->removing && vip->refusal_ms > owner->drained_ms;
    }
    return vip->refusal_ms > vip->moved_ms &&
           (uint64_t)vip->refusal_ms - (uint64_t)vip->moved_ms > PROVEN_AFTER_MS;
}

uint64_t fallback_get_unit_failures(const struct vip *vip)
{
    if (vip->fallback_node != 0) {
        return 0;
    }
    return get_unit_failures_unless_owner_fails(vip);
}

static bool has_untried_node(const struct table *table, const struct vip *vip)
{
    FOR_NODES(node, table) {
        if (node != vip->owner && !has_bit(vip->refused, node) && table_may_own(table, node, vip)) {
            return true;
        }
    }
    return false;
}

const struct vip *fallback_find_stuck_vip(const struct table *table, int node)
{
    FOR_VIPS(slot, vip, table) {
        if (vip->owner == node && fallback_get_unit_failures(vip) != 0 && !has_untried_node(table, vip)) {
            return vip;
        }
    }
    return NULL;
}

uint64_t fallback_find_nodes_for_drain_to_retry(const struct table *table, const struct vip *vip)
{
    uint64_t failed = get_unit_failures_unless_owner_fails(vip);

    if (failed == 0 || table->settings.unit_failure_expiry_ms == 0 || has_untried_node(table, vip)) {
        return 0;
    }
    return failed & ~blocked_find_nodes(table, (int)(vip - table->vips));
}

bool fallback_does_repeated_drain_retry(const struct table *table, int node)
{
    if (table->format < REPEATED_DRAIN_FORMAT || !table->nodes[node].draining) {
        return false;
    }
    FOR_VIPS(slot, vip, table) {
        if (vip->owner == node && fallback_find_nodes_for_drain_to_retry(table, vip) != 0) {
            return true;
        }
    }
    return false;
}

void fallback_apply_drain(struct table *table, int node)
{
    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (vip_is_there(vip) && vip->owner == node) {
            vip->refused &= ~fallback_find_nodes_for_drain_to_retry(table, vip);
        }
    }
}

static void write_failed_units(const struct table *table, const struct vip *vip, struct buffer *out)
{
    buffer_append(out, units_get_list(table, vip));
    /* The table records a failed owner check as a failed unit, so either may be the reason. */
    FOR_BITS(check, table_get_owner_checks(table, vip)) {
        buffer_print(out, " or the check %s", table->checks[check].spec.name);
    }
    buffer_append(out, " fails on ");
}

const char *fallback_describe_unit_failures(const struct table *table, const struct vip *vip, char *ret,
                                            size_t size)
{
    struct buffer out = buffer_from_array(ret, size);
    const char *separator = "";

    buffer_print(&out, "VIP %s stays on %s, because ", vip->name, table->nodes[vip->owner].name);
    if (units_follow_vip(table, vip)) {
        write_failed_units(table, vip, &out);
    } else {
        buffer_append(&out, "its clients got no answer on ");
    }
    FOR_BITS(node, fallback_get_unit_failures(vip)) {
        buffer_print(&out, "%s%s", separator, table->nodes[node].name);
        separator = ", ";
    }
    return ret;
}

void fallback_apply_move(const struct table *table, struct vip *vip, int from)
{
    if (table->format < SERVING_FORMAT || from == SLOT_NONE || vip->owner == SLOT_NONE) {
        vip->fallback_node = 0;
        return;
    }
    /* After any other move, an earlier trial goes on at the new owner. */
    if (reason_is_planned(vip->reason) && units_follow_vip(table, vip) &&
        provider_can_fall_back_to(table, from, vip)) {
        vip->fallback_node = (uint8_t)(from + 1);
    }
}
