/* Records the obstacles that the owners of VIPs report (table/vip/obstacle.h). They are shown to users, and excuse an owner that does not
 * hold its VIP. The set of nodes that have refused a VIP outlasts its moves, so that it goes on to a node that has not. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/vip/first_probe.h"
#include "table/vip/provider.h"
#include "table/vip/refusal.h"
#include "table/vip/serving.h"
#include "table/vip/units.h"

static const enum history_kind CONFLICT_EVENTS[] = {
    [CONFLICT_NONE] = HISTORY_CONFLICT_END,
    [CONFLICT_TAKEN] = HISTORY_TAKEN,
    [CONFLICT_DEFENDED] = HISTORY_DEFENDED,
    [CONFLICT_YIELDED] = HISTORY_YIELDED,
};
static_assert(countof(CONFLICT_EVENTS) == CONFLICT_KINDS_N, "each kind of conflict has an event");

static void add_event(const struct apply *apply, const struct vip *vip, enum history_kind kind, const struct obstacles *reported)
{
    struct table *table = apply->table;

    apply_add_history_event(apply, kind, vip->reason, SLOT_NONE, vip->owner, vip->name);
    memcpy(table->history[(table->n_history - 1) % HISTORY_MAX].mac, reported->conflict.mac, MAC_SIZE);
}

/* In a format that stores only one obstacle, another one may merely hide the obstacle that is missing from a report. */
static bool proves_end(const struct apply *apply, const struct obstacles *reported)
{
    return apply->table->format >= OBSTACLES_FORMAT || !obstacles_exist(reported);
}

static void record_conflict(const struct apply *apply, struct vip *vip, const struct obstacles *reported)
{
    enum conflict_kind kind = reported->conflict.kind;

    if (!reported->conflict.is_rival) { /* The VIP is not new, so it needs no --when-free once the rival is gone. */
        first_probe_record_conflict(vip, kind);
    }
    if (kind == vip->obstacles.conflict.kind) {
        vip->obstacles.conflict.is_rival = reported->conflict.is_rival;
        vip->obstacles.conflict.is_persistent = reported->conflict.is_persistent;
        return;
    }
    if (kind != CONFLICT_NONE || proves_end(apply, reported)) {
        add_event(apply, vip, CONFLICT_EVENTS[kind], reported);
    }
    vip->obstacles.conflict = kind != CONFLICT_NONE ? reported->conflict : (struct conflict){0};
    vip->conflict_ms = kind != CONFLICT_NONE ? apply->command->at_ms : 0;
}

/* A VIP that every node refuses is offered to the others again after a while. Its group would move too, which is right only if the
 * group's one application is what fails. */
static bool may_try_other_nodes_again(const struct table *table, const struct vip *refused, enum refusal_kind kind)
{
    if (refused->group == SLOT_NONE) {
        return true;
    }
    if (kind != REFUSAL_UNIT || table->format < SERVING_FORMAT) {
        return false;
    }
    FOR_VIPS(slot, vip, table) {
        if (vip != refused && vip->group == refused->group && units_follow_vip(table, vip)) {
            return false;
        }
    }
    return true;
}

static void record_refusal(const struct apply *apply, struct vip *vip, const struct obstacles *reported)
{
    const struct refusal *refusal = &reported->refusal;

    if (refusals_equal(refusal, &vip->obstacles.refusal)) {
        return;
    }
    if (refusal->is_long && may_try_other_nodes_again(apply->table, vip, refusal->kind)) {
        vip->refused = 0;
    }
    vip_set_refusal_of_node(vip, vip->owner, refusal->kind, apply->table->format);
    apply_mark_table_changed(apply);

    if (refusal->kind == REFUSAL_NONE && proves_end(apply, reported) && !REFUSAL_TYPES[vip->obstacles.refusal.kind].has_no_events) {
        add_event(apply, vip, REFUSAL_TYPES[vip->obstacles.refusal.kind].end_event, reported);
        apply_set_history_cause(apply, (struct stored_cause){.kind = refusal_get_condition(vip, vip->obstacles.refusal.kind)});
    } else if (refusal->kind != REFUSAL_NONE && !refusal->is_long && !REFUSAL_TYPES[refusal->kind].has_no_events) {
        add_event(apply, vip, REFUSAL_TYPES[refusal->kind].begin_event, reported);
        apply_set_history_cause(apply, (struct stored_cause){.kind = refusal_get_condition(vip, refusal->kind)});
    }
    vip->obstacles.refusal = *refusal;
    vip->refusal_ms = refusal->kind != REFUSAL_NONE ? apply->command->at_ms : 0;
}

void apply_forget_refusal(struct vip *vip, uint64_t nodes)
{
    bool refuses = vip->owner != SLOT_NONE && vip->obstacles.refusal.kind != REFUSAL_NONE;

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
        if (!obstacles_are_news(table, node, item)) {
            continue;
        }
        struct vip *vip = &table->vips[item->vip];
        struct obstacles before = vip->obstacles;
        struct obstacles reported = obstacles_fit_to_format(&item->obstacles, table->format);

        record_conflict(apply, vip, &reported);
        record_refusal(apply, vip, &reported);
        provider_apply_report(apply, vip, &before, reported.provider);
        done++;
    }
    if (done == 0) {
        refuse(apply, OUTCOME_STALE, "the VIP was moved or deleted in the meantime");
    }
}
