/* Applies COMMAND_SERVING, by which the leader records whether held VIPs serve their clients. */

#include "table/apply/apply.h"
#include "table/refusal.h"

/* Returns the VIP that `item` names, or NULL if it has been moved or deleted since (rule L0). */
static struct vip *find_unmoved_vip(struct table *table, const struct move *item)
{
    if (item->vip >= VIPS_MAX) {
        return NULL;
    }
    struct vip *vip = &table->vips[item->vip];
    return vip_is_there(vip) && vip->moved == item->moved ? vip : NULL;
}

/* The owner is the event's `from`. A `to` would label the alert, which must end on whichever node. */
static void add_event(const struct apply *apply, enum history_kind kind, const struct vip *vip)
{
    apply_add_history_event(apply, kind, REASON_HEALTH, vip->owner, SLOT_NONE, vip->name);
}

static void begin_outage(const struct apply *apply, const struct serving_command *command)
{
    FOR_FIRST(item, command->vips, command->n_vips) {
        struct vip *vip = find_unmoved_vip(apply->table, item);

        if (vip != NULL && vip->unserved_since_ms == 0) {
            vip->unserved_since_ms = MAX(command->since_ms, 1);
            add_event(apply, HISTORY_NOT_SERVING, vip);
        }
    }
}

static void end_outage(const struct apply *apply, const struct serving_command *command)
{
    struct table *table = apply->table;
    int64_t from_ms = apply->command->at_ms;
    const char *name = "";
    uint16_t n_vips = 0;

    FOR_FIRST(item, command->vips, command->n_vips) {
        struct vip *vip = find_unmoved_vip(table, item);

        if (vip != NULL && vip->unserved_since_ms != 0) {
            from_ms = MIN(vip->unserved_since_ms, from_ms);
            vip->unserved_since_ms = 0;
            add_event(apply, HISTORY_NOT_SERVING_END, vip);
            name = vip->name;
            n_vips++;
        }
    }
    if (n_vips == 0) {
        return;
    }
    apply_add_history_event(apply, HISTORY_OUTAGE, REASON_HEALTH, SLOT_NONE, SLOT_NONE,
                            n_vips == 1 ? name : "");
    struct history *entry = &table->history[(table->n_history - 1) % HISTORY_MAX];
    entry->took_ms = (uint32_t)MIN((uint64_t)entry->at_ms - (uint64_t)from_ms, UINT32_MAX);
    entry->missed = n_vips;
}

static void end_trials(const struct apply *apply, const struct serving_command *command)
{
    FOR_FIRST(item, command->vips, command->n_vips) {
        struct vip *vip = find_unmoved_vip(apply->table, item);

        if (vip != NULL && vip->owner != SLOT_NONE && vip->obstacles.refusal.kind == REFUSAL_NONE) {
            vip->fallback_node = 0;
            vip_set_refusal_of_node(vip, vip->owner, REFUSAL_NONE, apply->table->format);
        }
    }
}

void apply_serving(const struct apply *apply)
{
    const struct serving_command *command = &apply->command->serving;

    switch (command->change) {
    case SERVING_OUTAGE_BEGINS:
        begin_outage(apply, command);
        break;
    case SERVING_TRIAL_PASSED:
        end_trials(apply, command);
        break;
    case SERVING_OUTAGE_ENDS:
        end_outage(apply, command);
        break;
    }
    apply_mark_table_changed(apply);
}
