/* Runs the take hooks again after a second holder. See hook_repeat.h. */

#include "ownership/holder/hook_repeat.h"

#include "ownership/holder/holder_private.h"

#define ACTIONS_PER_STEP_MAX 64
/* The other node removes the address and starts its hooks within this time. */
#define RELEASE_NS (500 * MS)

void hook_repeat_record_vip(struct core *core, unsigned vip, time_ns now)
{
    bit_put(core->hook_repeat.vips, vip, true);
    core->hook_repeat.recorded_at = now;
    core->hook_repeat.scan_at = now + RELEASE_NS;
}

/* The other node may be unheard, so only the time limits of its hooks show when they have ended. */
static time_ns find_end_of_other_hooks(const struct core *core, const struct vip *vip)
{
    static const enum hook_point POINTS[] = {HOOK_BEFORE_TAKE, HOOK_AFTER_TAKE, HOOK_AFTER_RELEASE};
    time_ns end = core->hook_repeat.recorded_at + RELEASE_NS;

    FOR_ALL(point, POINTS) {
        const struct hook *hook = table_hook(core->table, vip, *point);

        if (hook != NULL) {
            end += hook->timeout_ms * MS;
        }
    }
    return end;
}

static void request_hook(const struct core *core, unsigned slot, enum hook_point point,
                         struct actions *actions)
{
    const struct vip *vip = &core->table->vips[slot];
    const struct hook *hook = table_hook(core->table, vip, point);

    if (hook != NULL) {
        hook_request(slot, point, HOOK_AGAIN, vip->moved, hook->timeout_ms * MS, actions);
    }
}

/* Returns when the next VIP is due, or 0 if none is left. */
static time_ns request_due_hooks(struct core *core, time_ns now, struct actions *actions)
{
    time_ns next = NEVER;

    FOR_VIP_BITS(slot, core, core->hook_repeat.vips[w]) {
        time_ns due = find_end_of_other_hooks(core, &core->table->vips[slot]);

        if (now < due) {
            next = MIN(next, due);
            continue;
        }
        if (actions->n >= ACTIONS_PER_STEP_MAX) {
            return now + MS;
        }
        bit_put(core->hook_repeat.vips, slot, false);
        bool is_held = bit_get(core->agent.present, slot) && core_may_hold(core, (int)slot, now);
        if (is_held && core_took(core, (int)slot)) {
            request_hook(core, slot, HOOK_BEFORE_TAKE, actions);
            request_hook(core, slot, HOOK_AFTER_TAKE, actions);
        }
    }
    return next == NEVER ? 0 : next;
}

void hook_repeat_step(struct core *core, time_ns now, struct actions *actions)
{
    if (core->hook_repeat.scan_at != 0 && now >= core->hook_repeat.scan_at) {
        core->hook_repeat.scan_at = request_due_hooks(core, now, actions);
    }
    if (core->hook_repeat.scan_at != 0) {
        core_deadline(actions, core->hook_repeat.scan_at);
    }
}
