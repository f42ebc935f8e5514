/* These helpers record the effects that many commands share: a new revision of the table, an event in the
 * history, a new owner of a VIP. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/branch.h"
#include "table/vip/fallback.h"
#include "table/vip/first_probe.h"
#include "table/format.h"
#include "table/vip/port_moves.h"
#include "table/vip/provider.h"
#include "table/vip/readiness.h"

#include "table/history.h"

void apply_mark_table_changed(const struct apply *apply)
{
    apply->table->changed = apply->index;
}

static void advance_time_of_last_change(const struct apply *apply)
{
    if (apply->table->revised_ms < INT64_MAX) {
        apply->table->revised_ms = MAX(apply->table->revised_ms + 1, apply->command->at_ms);
    }
}

void apply_mark_new_revision(const struct apply *apply)
{
    apply->table->changed = apply->index;
    apply->table->revision = apply->index;
    if (apply->table->format >= BRANCH_FORMAT) {
        advance_time_of_last_change(apply);
    }
}

void apply_date_requested_change(const struct apply *apply)
{
    const struct table *table = apply->table;
    bool is_requested_change = apply->command->request != 0 && table->changed == apply->index;

    if (table->format >= DATED_BRANCH_FORMAT && is_requested_change && table->revision != apply->index) {
        advance_time_of_last_change(apply);
    }
}

void apply_add_to_scope(const struct apply *apply, struct change_scope *scope, enum object_kind kind,
                        int slot)
{
    scope->has_configuration |= object_is_configuration(apply->table, kind, slot);
    scope->has_managed_objects |= object_is_managed(apply->table, kind, slot);
}

void apply_mark_scope_changed(const struct apply *apply, const struct change_scope *scope)
{
    apply_mark_table_changed(apply);
    if (scope->has_configuration) {
        apply_mark_new_revision(apply);
    }
    if (scope->has_managed_objects) {
        apply->table->managed_index = apply->index;
    }
}

/* Returns the position of the newest entry in the history's ring. */
static uint64_t get_newest_history_position(const struct table *table)
{
    return (table->n_history - 1) % HISTORY_MAX;
}

/*
 * Tries to append an event in compact form to the newest history entry (table/history.h). Returns false if
 * the event needs its own entry. `set` and `enabled` apply only to HISTORY_VIP_SET.
 */
static bool try_pack_history_event(const struct apply *apply, enum history_kind kind, enum reason reason,
                                   int from, int to, const char *subject, uint32_t set, bool enabled)
{
    struct history event = {.index = apply->index,
                            .kind = kind,
                            .reason = reason,
                            .from = (int8_t)from,
                            .to = (int8_t)to,
                            .set = set,
                            .enabled = enabled};

    return history_try_pack_event(apply->table, &event, subject);
}

/* Adds an entry for a single event. */
static void add_history_entry(const struct apply *apply, enum history_kind kind, enum reason reason, int from,
                              int to, const char *subject)
{
    apply->table->n_history++;
    uint64_t position = get_newest_history_position(apply->table);
    struct history *entry = &apply->table->history[position];

    if (history_has_was(entry)) {
        memset(apply->table->history_was[position], 0, NAME_SIZE);
    }
    *entry = (struct history){
        .index = apply->index,
        .at_ms = apply->command->at_ms,
        .kind = kind,
        .reason = reason,
        .from = (int8_t)from,
        .to = (int8_t)to,
        .number = apply->table->n_events,
        .names_at = apply->table->n_history_names,
    };
    apply->table->n_events++;
    TEXT_COPY(entry->subject, subject);
    TEXT_COPY(entry->who, apply->command->who);
    TEXT_COPY(entry->sudo_user, apply->command->sudo_user);
}

void apply_add_history_event(const struct apply *apply, enum history_kind kind, enum reason reason, int from,
                             int to, const char *subject)
{
    /* For HISTORY_VIP_SET, apply_record_vip_attribute_change() has already tried to pack the event. */
    if (kind != HISTORY_VIP_SET) {
        if (try_pack_history_event(apply, kind, reason, from, to, subject, 0, false)) {
            return;
        }
    }
    add_history_entry(apply, kind, reason, from, to, subject);
}

void apply_set_history_cause(const struct apply *apply, struct stored_cause cause)
{
    struct table *table = apply->table;

    if (table->format < STORED_CAUSE_FORMAT) {
        return;
    }
    table->history[get_newest_history_position(table)].cause = cause;
    if (cause.check != 0) {
        apply_set_history_detail(apply, table->checks[cause.check - 1].spec.name);
    }
}

void apply_record_move(const struct apply *apply, struct vip *vip, const struct move *move)
{
    struct history event = {.index = apply->index,
                            .kind = HISTORY_MOVE,
                            .reason = move->reason,
                            .from = vip->owner,
                            .to = move->to};

    if (apply->table->format >= STORED_CAUSE_FORMAT) {
        event.cause = move->cause;
    }
    if (!history_try_pack_event(apply->table, &event, vip->name)) {
        add_history_entry(apply, HISTORY_MOVE, move->reason, vip->owner, move->to, vip->name);
        apply_set_history_cause(apply, event.cause);
    }
    apply_set_vip_owner(apply, vip, move->to, move->reason);
    vip->cause = event.cause;
}

void apply_add_simple_history_event(const struct apply *apply, enum history_kind kind, const char *subject)
{
    apply_add_history_event(apply, kind, REASON_NEW, SLOT_NONE, SLOT_NONE, subject);
}

void apply_record_node_change(const struct apply *apply, enum history_kind kind, enum reason reason, int slot)
{
    apply_add_history_event(apply, kind, reason, SLOT_NONE, slot, apply->table->nodes[slot].name);
    apply_mark_table_changed(apply);
}

void apply_record_vip_attribute_change(const struct apply *apply, enum reason reason, const struct vip *vip,
                                       const char *old_name, uint32_t set)
{
    bool renamed = !streq(old_name, vip->name);
    bool enabled = (set & VIP_SET_ENABLED) != 0 && vip->settings.enabled;

    if (!renamed) {
        if (try_pack_history_event(apply, HISTORY_VIP_SET, reason, SLOT_NONE, SLOT_NONE, vip->name, set,
                                   enabled)) {
            return;
        }
    }
    apply_add_history_event(apply, HISTORY_VIP_SET, reason, SLOT_NONE, SLOT_NONE, vip->name);
    uint64_t position = get_newest_history_position(apply->table);
    struct history *entry = &apply->table->history[position];

    entry->set = set;
    entry->enabled = enabled;
    if (renamed) {
        TEXT_COPY(apply->table->history_was[position], old_name);
    }
}

void apply_set_history_detail(const struct apply *apply, const char *text)
{
    uint64_t position = get_newest_history_position(apply->table);

    TEXT_COPY(apply->table->history_was[position], text);
}

void apply_add_timed_history_event(const struct apply *apply, enum history_kind kind, int node,
                                   const char *subject, int64_t since_ms)
{
    int64_t took_ms = 0;

    /*
     * `since_ms` and the command's time may come from the clocks of different leaders, so the duration may
     * be negative. It then counts as 0.
     */
    if (since_ms > 0 && apply->command->at_ms > since_ms) {
        took_ms = apply->command->at_ms - since_ms;
    }
    apply_add_history_event(apply, kind, REASON_NEW, SLOT_NONE, node, subject);
    struct history *entry = &apply->table->history[get_newest_history_position(apply->table)];
    entry->took_ms = (uint32_t)MIN(took_ms, UINT32_MAX);
}

void apply_set_vip_owner(const struct apply *apply, struct vip *vip, int to, enum reason reason)
{
    int8_t from = vip->owner;

    /*
     * The lease of a node in the state NODE_CLEARED has certainly ended, so the new owner need not wait for
     * that node to release the VIP.
     */
    if (from == SLOT_NONE || apply->table->nodes[from].status == NODE_CLEARED) {
        vip->prev = SLOT_NONE;
    } else {
        vip->prev = from;
    }
    vip->owner = (int8_t)to;
    vip->moved = apply->index;
    vip->moved_ms = apply->command->at_ms;
    vip->reason = reason;
    vip->cause = (struct stored_cause){0};
    /* If the previous owner's probe found another host with the VIP's address, that owner never held the VIP.
     * So the next owner must probe for an address conflict too. */
    bool met_host =
        vip->obstacles.conflict.kind == CONFLICT_TAKEN && apply->table->format >= FIRST_PROBE_FORMAT;
    vip->fresh = (from == SLOT_NONE || met_host) && to != SLOT_NONE;
    bool had_obstacle = obstacles_exist(&vip->obstacles);
    if (first_probe_record_move(vip, from)) {
        vip_clear_obstacles_except_conflict(vip);
    } else {
        vip_clear_obstacles(vip);
    }
    provider_apply_move(apply->table, vip, from, had_obstacle);
    fallback_apply_move(apply->table, vip, from);
    port_moves_apply_move(apply->table, vip, from);
    readiness_apply_move(apply->table, (int)(vip - apply->table->vips));
    vip->silence = 0;
    apply_mark_table_changed(apply);
}

void apply_record_drain_time_and_user(const struct apply *apply, struct node *node)
{
    bool should_record = node->draining && apply->table->format >= HISTORY_DETAILS_FORMAT;

    node->is_drain_forced &= node->draining;
    node->drained_ms = should_record ? apply->command->at_ms : 0;
    memset(node->drained_by, 0, sizeof node->drained_by);
    memset(node->drained_by_sudo_user, 0, sizeof node->drained_by_sudo_user);
    if (should_record) {
        memcpy(node->drained_by, apply->command->who,
               strnlen(apply->command->who, sizeof node->drained_by - 1));
        TEXT_COPY(node->drained_by_sudo_user, apply->command->sudo_user);
    }
}

void apply_record_forced_drain(const struct apply *apply, int node)
{
    if (port_moves_forces_drain(apply->table, node, apply->command)) {
        apply->table->nodes[node].is_drain_forced = true;
        apply_mark_table_changed(apply);
    }
}
