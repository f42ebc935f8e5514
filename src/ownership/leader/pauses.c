/* Runs the clock by which the pauses of VIPs end. See pauses.h. */

#include "ownership/leader/pauses.h"

#include "ownership/leader/leader_private.h"

/* A restart of all nodes prolongs a pause by its own length, and by up to this time. */
constexpr uint64_t PAUSE_CLOCK_STEP_MS = 5000;

void pauses_follow_clock(struct core *core, time_ns now)
{
    if (core->pauses.seen_at == 0 || core->pauses.clock_ms != core->table->pause_clock.now_ms) {
        core->pauses.clock_ms = core->table->pause_clock.now_ms;
        core->pauses.seen_at = now;
    }
}

uint64_t pauses_read_clock_ms(const struct core *core, time_ns now)
{
    uint64_t stored_ms = core->table->pause_clock.now_ms;

    if (stored_ms != core->pauses.clock_ms || core->pauses.seen_at == 0 || now < core->pauses.seen_at) {
        return stored_ms;
    }
    return stored_ms + (now - core->pauses.seen_at) / MS;
}

/* Returns the end of the next pause, or 0 if no VIP is paused. */
static uint64_t find_next_end_ms(const struct table *table)
{
    uint64_t end_ms = 0;

    FOR_VIPS(slot, vip, table) {
        if (vip_is_paused(vip) && (end_ms == 0 || vip->pause_end_ms < end_ms)) {
            end_ms = vip->pause_end_ms;
        }
    }
    return end_ms;
}

bool pauses_propose_clock(struct core *core, time_ns now, struct actions *actions)
{
    const struct table *table = core->table;

    if (core->pauses.scanned != table->changed) {
        core->pauses.scanned = table->changed;
        core->pauses.next_end_ms = find_next_end_ms(table);
    }
    if (core->pauses.next_end_ms == 0) {
        return false;
    }
    uint64_t clock_ms = pauses_read_clock_ms(core, now);
    uint64_t due_ms = MIN(core->pauses.next_end_ms, table->pause_clock.now_ms + PAUSE_CLOCK_STEP_MS);
    if (clock_ms < due_ms) {
        core_deadline(actions, now + (due_ms - clock_ms) * MS);
        return false;
    }
    leader_command(core, COMMAND_PAUSE)->pause.clock_ms = clock_ms;
    leader_propose(core, actions);
    return true;
}
