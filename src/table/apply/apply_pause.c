/* Applies COMMAND_PAUSE, which begins and ends the pauses of VIPs (table/vip/pause.h). */

#include "base/duration.h"
#include "table/apply/apply.h"

/* The expected ends of pauses stay the same while the leaders' wall clocks differ by less than this. */
constexpr int64_t ORIGIN_TOLERANCE_MS = 1000;

static void advance_clock(struct pause_clock *clock, const struct command *command)
{
    int64_t wall_ms = MIN(MAX(command->at_ms, 0), (int64_t)PAUSE_CLOCK_MAX_MS);

    clock->now_ms = MAX(clock->now_ms, command->pause.clock_ms);
    int64_t origin_ms = wall_ms - (int64_t)clock->now_ms;
    if (origin_ms > clock->origin_ms + ORIGIN_TOLERANCE_MS ||
        origin_ms < clock->origin_ms - ORIGIN_TOLERANCE_MS) {
        clock->origin_ms = origin_ms;
    }
}

static void begin_pause(const struct apply *apply, struct vip *vip, uint32_t length_ms)
{
    char length[DURATION_TEXT_SIZE];

    vip->pause_end_ms = apply->table->pause_clock.now_ms + length_ms;
    apply_add_history_event(apply, HISTORY_VIP_PAUSE, REASON_MANUAL, SLOT_NONE, SLOT_NONE, vip->name);
    apply_set_history_detail(apply, duration_format(length_ms, DURATION_DAYS, length));
    apply_mark_table_changed(apply);
}

static void end_pause(const struct apply *apply, struct vip *vip)
{
    if (!vip_is_paused(vip)) {
        return;
    }
    vip->pause_end_ms = 0;
    if (!vip->deleted) {
        apply_add_history_event(apply, HISTORY_VIP_RESUME, REASON_MANUAL, SLOT_NONE, SLOT_NONE, vip->name);
    }
    apply_mark_table_changed(apply);
}

void apply_pause(const struct apply *apply)
{
    const struct pause_command *command = &apply->command->pause;
    struct table *table = apply->table;

    FOR_FIRST(slot, command->vips, command->n_vips) {
        if (!vip_is_there(&table->vips[*slot])) {
            refuse(apply, OUTCOME_STALE, "a VIP was deleted in the meantime");
            return;
        }
    }
    advance_clock(&table->pause_clock, apply->command);
    FOR_FIRST(slot, command->vips, command->n_vips) {
        if (command->length_ms != 0) {
            begin_pause(apply, &table->vips[*slot], command->length_ms);
        } else {
            end_pause(apply, &table->vips[*slot]);
        }
    }
    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (vip->pause_end_ms <= table->pause_clock.now_ms) {
            end_pause(apply, vip);
        }
    }
}
