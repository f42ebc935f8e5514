/* Applies COMMAND_SERVING, by which the leader records whether held VIPs serve their clients. */

#include "table/apply/apply.h"
#include "table/vip/fallback.h"
#include "table/vip/refusal.h"
#include "table/vip/serving.h"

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

/* The VIPs of one outage event. */
struct outage
{
    int64_t from_ms;
    int64_t until_ms;
    const char *name;
    uint16_t n_vips;
};

/* The time before `held_ms` is in earlier events. */
static void add_vip_to_outage(struct outage *outage, const struct vip *vip)
{
    int64_t from_ms = MAX(vip->unserved_since_ms, vip->held_ms);

    if (from_ms > outage->until_ms || (uint64_t)outage->until_ms - (uint64_t)from_ms < SERVING_GRACE_MS) {
        return;
    }
    outage->from_ms = MIN(outage->from_ms, from_ms);
    outage->name = outage->n_vips == 0 ? vip->name : "";
    outage->n_vips++;
}

static void record_outage(const struct apply *apply, const struct outage *outage)
{
    struct table *table = apply->table;

    if (outage->n_vips == 0) {
        return;
    }
    apply_add_history_event(apply, HISTORY_OUTAGE, REASON_HEALTH, SLOT_NONE, SLOT_NONE, outage->name);
    struct history *entry = &table->history[(table->n_history - 1) % HISTORY_MAX];
    entry->at_ms = outage->until_ms;
    entry->took_ms = (uint32_t)MIN((uint64_t)outage->until_ms - (uint64_t)outage->from_ms, UINT32_MAX);
    entry->missed = outage->n_vips;
}

void apply_record_unserved_time_before_outage(const struct apply *apply)
{
    const struct command *command = apply->command;
    struct outage outage = {.from_ms = INT64_MAX, .until_ms = command->outage.from_ms};

    FOR_FIRST(slot, command->outage.vips, command->outage.n_vips) {
        const struct vip *vip = &apply->table->vips[*slot];

        if (vip_is_there(vip) && vip->unserved_since_ms != 0) {
            add_vip_to_outage(&outage, vip);
        }
    }
    record_outage(apply, &outage);
}

static void end_outage(const struct apply *apply, const struct serving_command *command)
{
    struct outage outage = {.from_ms = INT64_MAX,
                            .until_ms = command->since_ms != 0 ? command->since_ms : apply->command->at_ms};

    FOR_FIRST(item, command->vips, command->n_vips) {
        struct vip *vip = find_unmoved_vip(apply->table, item);

        if (vip != NULL && vip->unserved_since_ms != 0) {
            add_vip_to_outage(&outage, vip);
            vip->unserved_since_ms = 0;
            add_event(apply, HISTORY_NOT_SERVING_END, vip);
        }
    }
    record_outage(apply, &outage);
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

static void expire_unit_failures(const struct apply *apply, const struct serving_command *command)
{
    FOR_FIRST(item, command->vips, command->n_vips) {
        struct vip *vip = find_unmoved_vip(apply->table, item);

        if (vip != NULL && apply->table->settings.unit_failure_expiry_ms != 0) {
            vip->refused &= ~fallback_get_unit_failures(vip);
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
    case SERVING_UNIT_FAILURES_EXPIRE:
        expire_unit_failures(apply, command);
        break;
    case SERVING_UNHELD_SINCE:
        break;
    }
    apply_mark_table_changed(apply);
}
