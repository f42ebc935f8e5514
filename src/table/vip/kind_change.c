/* Records the changes of the VIPs' kinds in the table. See kind_change.h. */

#include "table/vip/kind_change.h"

#include <string.h>

#include "table/apply/apply.h"
#include "table/format.h"

static bool is_unobserved(const struct kind_changes *kinds, const struct kind_change *change)
{
    return change->index > kinds->observed || change->is_known_to_removed_node;
}

bool kind_change_is_pending(const struct table *table, const struct vip *vip)
{
    return vip_is_there(vip) && !vip->settings.stateless && is_unobserved(&table->kinds, &vip->kind_change);
}

bool kind_change_is_committed(const struct table *table, const struct vip *vip)
{
    return vip->kind_change.index <= table->kinds.committed;
}

static void record_grant(const struct apply *apply, struct kind_change *change)
{
    change->index = apply->index;
    change->is_forced = false;
    apply->table->kinds.last_grant = apply->index;
}

static void record_revocation(const struct apply *apply, struct kind_change *change)
{
    struct kind_changes *kinds = &apply->table->kinds;

    if (kinds->observed >= kinds->last_revocation) {
        kinds->open_since_ms = MAX(apply->command->at_ms, 0);
    }
    kinds->last_revocation = apply->index;
    change->index = apply->index;
    change->is_forced = apply->command->is_forced;
}

/* With --force, the administrator vouches for the nodes that cannot confirm that the VIP is exclusive. */
static void apply_force(const struct apply *apply, struct vip *vip)
{
    struct kind_change *change = &vip->kind_change;

    if (!apply->command->is_forced || !kind_change_is_pending(apply->table, vip)) {
        return;
    }
    if (change->is_known_to_removed_node || !change->is_forced) {
        change->is_known_to_removed_node = false;
        change->is_forced = true;
        apply_mark_table_changed(apply);
    }
}

static void forget_deleted_address(struct kind_changes *kinds, struct deleted_address *deleted)
{
    struct deleted_address *last = &kinds->deleted[--kinds->n_deleted];

    memmove(deleted, deleted + 1, (size_t)(last - deleted) * sizeof *deleted);
    memset(last, 0, sizeof *last);
}

void kind_change_record_addition(const struct apply *apply, struct vip *vip)
{
    struct kind_changes *kinds = &apply->table->kinds;

    if (apply->table->format < KIND_CHANGES_FORMAT) {
        return;
    }
    FOR_FIRST(deleted, kinds->deleted, kinds->n_deleted) {
        if (addr_equal(&deleted->address.addr, &vip->address.addr)) {
            vip->kind_change = deleted->change;
            forget_deleted_address(kinds, deleted);
            break;
        }
    }
    if (vip->settings.stateless) {
        record_grant(apply, &vip->kind_change);
    }
    apply_force(apply, vip);
}

void kind_change_record_attribute(const struct apply *apply, struct vip *vip, bool was_stateless)
{
    if (apply->table->format < KIND_CHANGES_FORMAT) {
        return;
    }
    if (vip->settings.stateless && !was_stateless) {
        record_grant(apply, &vip->kind_change);
    } else if (!vip->settings.stateless && was_stateless) {
        record_revocation(apply, &vip->kind_change);
    }
    apply_force(apply, vip);
}

void kind_change_record_deletion(const struct apply *apply, const struct vip *vip)
{
    struct kind_changes *kinds = &apply->table->kinds;
    struct kind_change change = vip->kind_change;

    if (apply->table->format < KIND_CHANGES_FORMAT) {
        return;
    }
    if (vip->settings.stateless) {
        record_revocation(apply, &change);
    }
    if (!is_unobserved(kinds, &change)) {
        return;
    }
    if (kinds->n_deleted == DELETED_ADDRESSES_MAX) {
        forget_deleted_address(kinds, &kinds->deleted[0]);
    }
    struct deleted_address *deleted = &kinds->deleted[kinds->n_deleted++];
    deleted->address = vip->address;
    deleted->change = change;
}

/* --force has already vouched for the absent members of a change that had it. */
static void mark_unobserved_revocation(const struct kind_changes *kinds, struct kind_change *change)
{
    if (change->index > kinds->observed && !change->is_forced) {
        change->is_known_to_removed_node = true;
    }
}

void kind_change_record_unaware_removal(struct table *table, const char *name)
{
    struct kind_changes *kinds = &table->kinds;

    text_copy_padded(kinds->removed_node, sizeof kinds->removed_node, name, strlen(name));
    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (!vip_is_there(vip)) {
            continue;
        }
        if (vip->settings.stateless) {
            vip->kind_change.is_known_to_removed_node = true;
        } else {
            mark_unobserved_revocation(kinds, &vip->kind_change);
        }
    }
    FOR_FIRST(deleted, kinds->deleted, kinds->n_deleted) {
        mark_unobserved_revocation(kinds, &deleted->change);
    }
}

static void forget_observed_deletions(struct kind_changes *kinds)
{
    uint16_t n_kept = 0;

    FOR_FIRST(deleted, kinds->deleted, kinds->n_deleted) {
        if (is_unobserved(kinds, &deleted->change)) {
            kinds->deleted[n_kept++] = *deleted;
        }
    }
    memset(&kinds->deleted[n_kept], 0, (size_t)(kinds->n_deleted - n_kept) * sizeof kinds->deleted[0]);
    kinds->n_deleted = n_kept;
}

void kind_change_apply_confirmation(const struct apply *apply)
{
    const struct kinds_command *command = &apply->command->kinds;
    struct kind_changes *kinds = &apply->table->kinds;

    if (command->committed > kinds->last_grant || command->observed > kinds->last_revocation) {
        refuse(apply, OUTCOME_INVALID, "the confirmation names a change that the table does not have");
        return;
    }
    kinds->committed = MAX(kinds->committed, command->committed);
    kinds->observed = MAX(kinds->observed, command->observed);
    forget_observed_deletions(kinds);
    apply_mark_table_changed(apply);
}
