/* Applies COMMAND_SERVING, by which the leader records whether held VIPs serve their clients. */

#include "table/apply/apply.h"
#include "table/apply/apply_outage.h"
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

/* The leader has normally recorded the outage from its log of service. This command adds what that log lacks,
 * such as the fault of a VIP that had never been served, or that was disabled. */
static void end_outage(const struct apply *apply, const struct serving_command *command)
{
    struct past_outage outage = {.until_ms =
                                     command->since_ms != 0 ? command->since_ms : apply->command->at_ms};

    FOR_FIRST(item, command->vips, command->n_vips) {
        struct vip *vip = find_unmoved_vip(apply->table, item);

        if (vip == NULL || vip->unserved_since_ms == 0) {
            continue;
        }
        uint16_t n_before = outage.n_vips;
        past_outage_add_faulty_vip(&outage, apply->table, item->vip);
        if (outage.n_vips != n_before && apply->table->format >= OUTAGE_MEMBERS_FORMAT) {
            vip->held_ms = outage.until_ms;
        }
        vip->unserved_since_ms = 0;
        add_event(apply, HISTORY_NOT_SERVING_END, vip);
    }
    (void)apply_record_outage(apply, &outage, REASON_HEALTH);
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
