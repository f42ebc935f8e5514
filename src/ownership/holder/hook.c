/* What goes before and after a VIP's coming and going (docs/configure/hooks.md): which hook is asked for when, and for how long the VIP
 * waits for it. The caller runs the programs; what comes of them never decides where a VIP is.
 *
 * Happy path of a take: the move gives the VIP to this node, before-take is asked for at once, beside all else that the take
 * waits for; when it has ended the address is added, and when it is announced after-take is asked for. Failure mode:
 * a hook that does not end in time is waited for no longer (its `until`). before-release is a stage of release.c. */

#include "ownership/holder/holder_private.h"
#include "ownership/holder/release.h"

#define ROOM 480 /* actions of a step beyond which hooks wait for the next one */
#define BATCH 128

static time_ns least(time_ns a, time_ns b)
{
    return MIN(a, b);
}

/* The step's room for hooks is used up: more is to come. */
static bool full(unsigned n, struct actions *actions)
{
    if (n >= BATCH || actions->n >= ROOM) {
        actions->more = true;
        return true;
    }
    return false;
}

void hook_request(unsigned vip, enum hook_point point, enum hook_cause cause, uint64_t moved, time_ns within,
                  struct actions *actions)
{
    struct action *action = core_act(actions, ACT_HOOK, 0);
    action->hook.vip = (uint16_t)vip;
    action->hook.point = point;
    action->hook.cause = cause;
    action->hook.moved = moved;
    action->hook.within_ms = (uint32_t)(within / MS > 0 ? within / MS : 1);
}

/* ---------------------------------------------------------------- before */

bool hook_prepare_take(struct core *core, unsigned vip, unsigned *n, time_ns now, struct actions *actions)
{
    const struct vip *v = &core->table->vips[vip];
    const struct hook *hook = table_hook(core->table, v, HOOK_BEFORE_TAKE);
    struct waiting *w = &core->hook.taking[vip];
    if (!hook) {
        return true;
    }
    if (w->moved != v->moved) {
        if (bit_get(core->hook.taken, vip)) {
            return true; /* it is only put back */
        }
        *w = (struct waiting){.moved = v->moved, .until = now + hook->timeout_ms * MS};
        hook_request(vip, HOOK_BEFORE_TAKE, HOOK_MOVED, v->moved, hook->timeout_ms * MS, actions);
        ++*n;
    }
    if (now >= w->until) {
        return true;
    }
    core->hook.due = least(core->hook.due, w->until);
    return false;
}

void hook_ended(struct core *core, const struct event *event)
{
    unsigned vip = event->hook.vip;
    switch (event->hook.point) {
    case HOOK_BEFORE_TAKE:
        if (core->hook.taking[vip].moved == event->hook.moved) {
            core->hook.taking[vip].until = 0;
        }
        break;
    case HOOK_BEFORE_RELEASE:
        release_end_stage(core, vip, event->hook.moved, RELEASE_HOOK);
        break;
    case HOOK_AFTER_TAKE: /* The caller does not report the end of an after-take or after-release hook. */
    case HOOK_AFTER_RELEASE:
    case HOOK_ATTACH:
    case HOOK_VERIFY:
        attach_handle_result(core, event);
        dry_run_handle_result(core, event);
        break;
    }
    core->due.vips = true;
}

/* ---------------------------------------------------------------- after */

static void took(struct core *core, unsigned vip, unsigned *n, struct actions *actions)
{
    const struct vip *v = &core->table->vips[vip];
    bool again = core->hook.taken_by[vip] == v->moved || core->agent.adopted[vip] == v->moved;
    bit_put(core->hook.taken, vip, true);
    core->hook.taken_by[vip] = v->moved;
    const struct hook *hook = table_hook(core->table, v, HOOK_AFTER_TAKE);
    if (hook) {
        hook_request(vip, HOOK_AFTER_TAKE, again ? HOOK_AGAIN : HOOK_MOVED, v->moved, hook->timeout_ms * MS, actions);
        ++*n;
    }
}

static void gave(struct core *core, unsigned vip, unsigned *n, struct actions *actions)
{
    const struct vip *v = &core->table->vips[vip];
    const struct hook *hook = v->used ? table_hook(core->table, v, HOOK_AFTER_RELEASE) : NULL;
    bit_put(core->hook.taken, vip, false);
    core->hook.taking[vip].moved = 0; /* to be asked for again, should it come back */
    if (hook) {
        enum hook_cause cause = HOOK_LEASE;
        if (v->owner != core->slot) {
            cause = HOOK_MOVED;
        } else if (address_conflict_blocks_vip(core, vip)) {
            cause = HOOK_FOREIGN;
        }
        hook_request(vip, HOOK_AFTER_RELEASE, cause, v->moved, hook->timeout_ms * MS, actions);
        ++*n;
    }
}

void hook_step(struct core *core, time_ns now, struct actions *actions)
{
    unsigned n = 0;
    FOR_VIP_BITS(vip, core, core->hook.taken[w] ^ (core->agent.present[w] & ~core->agent.silent[w])) {
        if (full(n, actions)) {
            return;
        }
        if (bit_get(core->hook.taken, vip)) {
            if (!bit_get(core->agent.present, vip) && !core_may_hold(core, (int)vip, now)) {
                gave(core, vip, &n, actions);
            }
        } else if (core_may_hold(core, (int)vip, now)) {
            took(core, vip, &n, actions);
        }
    }
}

bool core_took(const struct core *core, int vip)
{
    return bit_get(core->hook.taken, (unsigned)vip);
}

const char *core_waits_for_hook(const struct core *core, int vip, time_ns now)
{
    const struct vip *v = &core->table->vips[vip];
    const struct waiting *w = &core->hook.taking[vip];
    const struct hook *hook = table_hook(core->table, v, HOOK_BEFORE_TAKE);
    return hook && core->slot != SLOT_NONE && v->owner == core->slot && w->moved == v->moved && now < w->until ? hook->program
                                                                                                              : NULL;
}
