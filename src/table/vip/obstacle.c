/* Compares and ranks the obstacles between a VIP and its owner. See obstacle.h. */

#include "table/vip/obstacle.h"

#include "table/branch.h"
#include "table/command.h"
#include "table/vip/provider.h"
#include "table/vip/refusal.h"

bool obstacles_withhold_address(const struct obstacles *obstacles)
{
    return conflict_withholds_address(obstacles->conflict.kind) ||
           REFUSAL_TYPES[obstacles->refusal.kind].withholds_address ||
           obstacles->provider == PROVIDER_ATTACHING;
}

bool obstacles_prevent_service(const struct obstacles *obstacles)
{
    return obstacles_withhold_address(obstacles) || obstacles->refusal.kind != REFUSAL_NONE;
}

static void keep_most_important(struct obstacles *obstacles)
{
    if (conflict_withholds_address(obstacles->conflict.kind)) {
        *obstacles = (struct obstacles){.conflict = obstacles->conflict};
        return;
    }
    if (REFUSAL_TYPES[obstacles->refusal.kind].withholds_address) {
        obstacles->provider = PROVIDER_IDLE;
    }
    if (obstacles->provider != PROVIDER_IDLE) {
        obstacles->refusal = (struct refusal){0};
    }
    if (obstacles->provider != PROVIDER_IDLE || obstacles->refusal.kind != REFUSAL_NONE) {
        obstacles->conflict.kind = CONFLICT_NONE;
    }
}

struct obstacles obstacles_fit_to_format(const struct obstacles *obstacles, uint32_t format)
{
    struct obstacles fitted = *obstacles;

    if (fitted.refusal.kind == REFUSAL_NONE) {
        fitted.refusal = (struct refusal){0};
    }
    if (fitted.conflict.kind != CONFLICT_TAKEN || format < BRANCH_FORMAT) {
        fitted.conflict.is_rival = false;
    }
    if (fitted.conflict.kind != CONFLICT_DEFENDED || format < PERSISTENT_CONFLICT_FORMAT) {
        fitted.conflict.is_persistent = false;
    }
    if (format < OBSTACLES_FORMAT) {
        keep_most_important(&fitted);
    }
    return fitted;
}

bool obstacles_differ_from_table(const struct table *table, const struct vip *vip,
                                 const struct obstacles *reported)
{
    const struct obstacles *known = &vip->obstacles;
    struct obstacles fitted = obstacles_fit_to_format(reported, table->format);

    if (table->format < OBSTACLES_FORMAT && fitted.refusal.kind != REFUSAL_NONE &&
        known->refusal.kind != REFUSAL_NONE) {
        fitted.refusal.kind = known->refusal.kind; /* In these formats, a refusal's kind is a detail. */
    }
    return fitted.conflict.kind != known->conflict.kind ||
           fitted.conflict.is_rival != known->conflict.is_rival ||
           fitted.conflict.is_persistent != known->conflict.is_persistent ||
           !refusals_equal(&fitted.refusal, &known->refusal) || fitted.provider != known->provider;
}

bool obstacles_are_news(const struct table *table, int node, const struct conflict_item *item)
{
    if (item->vip >= VIPS_MAX) {
        return false;
    }
    const struct vip *vip = &table->vips[item->vip];
    if (!vip->used || vip->owner != node || vip->moved != item->moved) {
        return false;
    }
    bool needs_program =
        provider_is_unconfirmed(item->obstacles.provider) || item->obstacles.provider == PROVIDER_REPAIRED;
    if (needs_program && (table->format < PROVIDER_FORMAT || !vip_is_attached(vip))) {
        return false;
    }
    return obstacles_differ_from_table(table, vip, &item->obstacles);
}

int64_t vip_get_obstacle_time_ms(const struct vip *vip)
{
    struct obstacles first = vip->obstacles;

    keep_most_important(&first);
    if (first.refusal.kind != REFUSAL_NONE) {
        return vip->refusal_ms;
    }
    return first.provider != PROVIDER_IDLE ? vip->provider_ms : vip->conflict_ms;
}

void vip_clear_obstacles_except_conflict(struct vip *vip)
{
    vip->obstacles.refusal = (struct refusal){0};
    vip->refusal_ms = 0;
    vip->obstacles.provider = PROVIDER_IDLE;
    vip->provider_ms = 0;
}

void vip_clear_obstacles(struct vip *vip)
{
    vip_clear_obstacles_except_conflict(vip);
    vip->obstacles.conflict = (struct conflict){0};
    vip->conflict_ms = 0;
}
