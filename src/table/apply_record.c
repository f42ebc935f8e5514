/* What every applied command may leave behind: a revision, an entry of the history, a new owner. */

#include "table/apply.h"

#include "table/history.h"

void apply_changed(const struct apply *apply)
{
    apply->table->changed = apply->index;
}

void apply_revised(const struct apply *apply)
{
    apply->table->changed = apply->table->revision = apply->index;
}

/* Whether the event goes with the last ones. set, enabled: of HISTORY_VIP_SET. */
static bool joins(const struct apply *apply, enum history_kind kind, enum reason reason, int from, int to, const char *subject,
                  uint32_t set, bool enabled)
{
    struct history event = {.index = apply->index, .kind = kind, .reason = reason, .from = (int8_t)from, .to = (int8_t)to,
                            .set = set, .enabled = enabled};

    return history_join(apply->table, &event, subject);
}

void apply_history(const struct apply *apply, enum history_kind kind, enum reason reason, int from, int to,
                   const char *subject)
{
    if (kind != HISTORY_VIP_SET && joins(apply, kind, reason, from, to, subject, 0, false)) {
        return;
    }
    uint64_t at = apply->table->n_history++ % HISTORY_MAX;
    struct history *entry = &apply->table->history[at];

    if (history_has_was(entry->kind)) {
        memset(apply->table->history_was[at], 0, NAME_SIZE);
    }
    *entry = (struct history){.index = apply->index, .at_ms = apply->command->at_ms, .kind = kind, .reason = reason, .from = (int8_t)from, .to = (int8_t)to,
                              .number = apply->table->n_events++, .names_at = apply->table->n_history_names};
    TEXT_COPY(entry->subject, subject);
    TEXT_COPY(entry->who, apply->command->who);
}

void apply_note(const struct apply *apply, enum history_kind kind, const char *subject)
{
    apply_history(apply, kind, REASON_NEW, SLOT_NONE, SLOT_NONE, subject);
}

void apply_node_changed(const struct apply *apply, enum history_kind kind, enum reason reason, int slot)
{
    apply_history(apply, kind, reason, SLOT_NONE, slot, apply->table->nodes[slot].name);
    apply_changed(apply);
}

void apply_history_set(const struct apply *apply, enum reason reason, const struct vip *vip, const char *was,
                       uint32_t set)
{
    bool renamed = !streq(was, vip->name), enabled = (set & VIP_SET_ENABLED) != 0 && vip->settings.enabled;

    if (!renamed && joins(apply, HISTORY_VIP_SET, reason, SLOT_NONE, SLOT_NONE, vip->name, set, enabled)) {
        return;
    }
    apply_history(apply, HISTORY_VIP_SET, reason, SLOT_NONE, SLOT_NONE, vip->name);
    uint64_t at = (apply->table->n_history - 1) % HISTORY_MAX;
    struct history *entry = &apply->table->history[at];

    entry->set = set;
    entry->enabled = enabled;
    if (renamed) {
        TEXT_COPY(apply->table->history_was[at], was);
    }
}

void apply_history_of(const struct apply *apply, const char *text)
{
    TEXT_COPY(apply->table->history_was[(apply->table->n_history - 1) % HISTORY_MAX], text);
}

/* Both times are wall clocks of leaders, perhaps of different ones: a time below zero is no time. */
void apply_history_took(const struct apply *apply, enum history_kind kind, int node, const char *subject, int64_t since_ms)
{
    int64_t took = since_ms > 0 && apply->command->at_ms > since_ms ? apply->command->at_ms - since_ms : 0;

    apply_history(apply, kind, REASON_NEW, SLOT_NONE, node, subject);
    apply->table->history[(apply->table->n_history - 1) % HISTORY_MAX].took_ms =
        (uint32_t)MIN(took, UINT32_MAX);
}

void apply_new_owner(const struct apply *apply, struct vip *vip, int to, enum reason reason)
{
    int8_t from = vip->owner;

    /* A cleared owner holds nothing, so nobody need wait for it. */
    vip->prev = from == SLOT_NONE || apply->table->nodes[from].status == NODE_CLEARED ? SLOT_NONE : (int8_t)from;
    vip->owner = (int8_t)to;
    vip->moved = apply->index;
    vip->moved_ms = apply->command->at_ms;
    vip->reason = reason;
    vip->fresh = from == SLOT_NONE && to != SLOT_NONE;
    memset(&vip->conflict, 0, sizeof vip->conflict);
    vip->silence = 0;
    apply_changed(apply);
}

void apply_drained(const struct apply *apply, struct node *node)
{
    bool told = node->draining && apply->table->format >= 3;

    node->drained_ms = told ? apply->command->at_ms : 0;
    memset(node->drained_by, 0, sizeof node->drained_by);
    if (told) {
        memcpy(node->drained_by, apply->command->who, strnlen(apply->command->who, sizeof node->drained_by - 1));
    }
}
