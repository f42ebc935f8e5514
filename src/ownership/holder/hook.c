/* What goes before and after a VIP's coming and going (docs/hooks.md): which hook is asked for when, and for how long the VIP
 * waits for it. The caller runs the programs and resets the connections; what comes of them never decides where a VIP is.
 *
 * Happy path of a take: the move gives the VIP to this node, before-take is asked for at once, beside all else that the take
 * waits for; when it has ended the address is added, and when it is announced after-take is asked for. Of a planned move
 * away: before-release is asked for while the address still answers, then the VIP's units are stopped, then the connections are reset, then it is removed and
 * after-release asked for. Failure modes: a hook that does not end in time is waited for no longer (its `until`); the
 * lease ends, the node is fenced, or the move follows from a fence: nothing is waited for. The new owner needs `released`, which
 * is told when the kernel has nothing left (N3), so that waiting costs time and never safety. */

#include "ownership/core_private.h"
#include "table/units.h"

#define ROOM 480 /* actions of a step beyond which hooks wait for the next one */
#define BATCH 128

/* How long a planned release may wait for the flows of services, and then for its connections. A leader fences who does not release
 * within a lease (L1), and some of that is needed for the removal itself; and an address that is not renewed lives for at
 * least two seconds more (daemon/vip/kernel.c). A user's hook and units get longer: meanwhile the address is renewed, and the
 * heartbeats tell the leader why the node waits. Before HANDOVER_FORMAT a leader does not know that, and the hook has this limit, too. */
#define RELEASE_MAX (1500 * MS)
#define RESET_MAX (250 * MS)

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

static void ask(unsigned vip, enum hook_point point, enum hook_cause cause, uint64_t moved, time_ns within,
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
        ask(vip, HOOK_BEFORE_TAKE, HOOK_MOVED, v->moved, hook->timeout_ms * MS, actions);
        ++*n;
    }
    if (now >= w->until) {
        return true;
    }
    core->hook.due = least(core->hook.due, w->until);
    return false;
}

/* Whether the last move takes the VIP from this node because somebody planned it, and this node still may take its time. */
static bool planned(const struct core *core, const struct vip *v, time_ns now)
{
    return v->used && v->prev == core->slot && v->owner != core->slot && v->reason != REASON_CRASH &&
           core->table->nodes[core->slot].status == NODE_ADMITTED && now < core->agent.gate && now < core->agent.lease_end;
}

void core_forwards(struct core *core, bool forwards)
{
    core->hook.forwards = forwards;
}

/* Its services' flows have to be with the next owner first, or be ended where there is none: the caller waits for that as for a hook. */
static bool is_served(const struct core *core, unsigned vip)
{
    return table_service_of_vip(core->table, (int)vip) != NULL || (core->hook.forwards && core->table->vips[vip].owner == SLOT_NONE);
}

bool core_still_has(const struct core *core, int vip, time_ns now)
{
    const struct vip *v = &core->table->vips[vip];
    const struct waiting *w = &core->hook.leaving[vip];
    if (hook_keeps_vip(core, (unsigned)vip, now)) {
        return true;
    }
    return core->slot != SLOT_NONE && bit_get(core->agent.present, (unsigned)vip) && bit_get(core->hook.taken, (unsigned)vip) &&
           addr_equal(&v->address.addr, &core->agent.where[vip]) && planned(core, v, now) &&
           (w->moved != v->moved || !w->reset || now < w->until);
}

/* Returns the VIP's before-release hook if the release may wait for its whole timeout, and otherwise NULL. */
static const struct hook *get_awaited_release_hook(const struct table *table, const struct vip *vip)
{
    return table->format >= HANDOVER_FORMAT ? table_hook(table, vip, HOOK_BEFORE_RELEASE) : NULL;
}

time_ns hook_get_longest_preparation(const struct table *table, const struct vip *vip)
{
    const struct hook *hook = get_awaited_release_hook(table, vip);
    time_ns longest = units_follow_vip(table, vip) ? UNIT_STOP_MAX_MS * MS : 0;

    if (hook != NULL) {
        longest += 2 * (hook->timeout_ms * MS); /* The flows of services are copied before the hook runs. */
    }
    return longest;
}

/* Returns whether a VIP that leaves this node has a before-release hook or units that are not finished. */
static bool needs_preparation(const struct core *core, unsigned vip, time_ns now)
{
    const struct vip *v = &core->table->vips[vip];
    const struct waiting *w = &core->hook.leaving[vip];
    bool has_begun = w->moved == v->moved;

    if (has_begun && w->reset) {
        return false;
    }
    if (units_may_be_running(core, vip)) {
        return true;
    }
    return get_awaited_release_hook(core->table, v) != NULL && (!has_begun || now < w->until);
}

bool hook_keeps_vip(const struct core *core, unsigned vip, time_ns now)
{
    const struct vip *v = &core->table->vips[vip];
    const struct waiting *w = &core->hook.leaving[vip];

    if (core->slot == SLOT_NONE || !planned(core, v, now) || !addr_equal(&v->address.addr, &core->agent.where[vip])) {
        return false;
    }
    if (!bit_get(core->agent.present, vip) || bit_get(core->agent.late, vip) || !bit_get(core->hook.taken, vip)) {
        return false;
    }
    if (w->moved == v->moved && w->reset) {
        return false;
    }
    /* `released` is one index for all VIPs, so nobody could take a VIP that left with the awaited one, or later. */
    return v->moved >= core->hook.prepares || needs_preparation(core, vip, now);
}

bool core_prepares_release(const struct core *core)
{
    return core->hook.prepares != NEVER || core->units.delay_release;
}

bool core_may_run_units(const struct core *core, int slot, time_ns now)
{
    const unsigned vip = (unsigned)slot;
    const struct waiting *w = &core->hook.leaving[vip];

    /* The gate does not count here: it also closes for a moment when another host announces a VIP (N6). */
    if (!bit_get(core->hook.taken, vip) || !core_is_leased(core, now)) {
        return false;
    }
    if (right_allowed(core, vip, now) || handover_waits_for_next_owner(core, vip, now)) {
        return true;
    }
    bool has_hook_ended = w->moved == core->table->vips[vip].moved && now >= w->until;
    return !has_hook_ended && hook_keeps_vip(core, vip, now);
}

static bool runs_before_release(const struct core *core, unsigned vip, time_ns now)
{
    const struct vip *v = &core->table->vips[vip];
    const struct waiting *w = &core->hook.leaving[vip];
    if (w->moved == v->moved) {
        return !w->reset && now < w->until;
    }
    return table_hook(core->table, v, HOOK_BEFORE_RELEASE) != NULL || is_served(core, vip);
}

void hook_look(struct core *core, time_ns now)
{
    core->hook.due = core->hook.holds = NEVER;
    core->hook.prepares = NEVER;
    FOR_VIP_BITS(vip, core, core->agent.present[w] & core->hook.taken[w] & ~core->agent.late[w]) {
        const struct vip *v = &core->table->vips[vip];
        if (!planned(core, v, now) || handover_waits_for_next_owner(core, vip, now)) {
            continue;
        }
        if (runs_before_release(core, vip, now)) {
            core->hook.holds = least(core->hook.holds, v->moved);
        }
        if (needs_preparation(core, vip, now)) {
            core->hook.prepares = least(core->hook.prepares, v->moved);
        }
    }
    core->hook.holds = least(core->hook.holds, core->hook.prepares);
}

bool hook_prepare_drop(struct core *core, unsigned vip, unsigned *n, time_ns now, struct actions *actions)
{
    const struct vip *v = &core->table->vips[vip];
    struct waiting *w = &core->hook.leaving[vip];
    if (core->slot == SLOT_NONE || !addr_equal(&v->address.addr, &core->agent.where[vip]) || !planned(core, v, now)) {
        return true;
    }
    if (w->moved != v->moved) {
        const struct hook *hook = table_hook(core->table, v, HOOK_BEFORE_RELEASE);
        *w = (struct waiting){.moved = v->moved, .until = now};
        bool served = is_served(core, vip);
        if ((hook || served) && bit_get(core->hook.taken, vip) && !bit_get(core->agent.late, vip)) { /* one that is being put back does not answer */
            time_ns within = least(least(served ? RELEASE_MAX : hook->timeout_ms * MS, core_lease(core) / 2), RELEASE_MAX);
            w->until = now + within;
            if (get_awaited_release_hook(core->table, v) != NULL) {
                within = MAX(within, hook->timeout_ms * MS);
                w->until = now + within + (served ? within / 2 : 0); /* The flows may take half as long before it. */
            }
            ask(vip, HOOK_BEFORE_RELEASE, HOOK_MOVED, v->moved, within, actions);
            ++*n;
        }
    }
    if (now >= w->until && !w->reset) {
        if (v->moved >= core->hook.holds) {
            return false; /* nobody could take it yet: `released` waits for all that left with it, or before */
        }
        w->reset = true;
        if (!v->settings.no_reset) {
            w->until = now + least(core_lease(core) / 8, RESET_MAX);
            struct action *action = core_act(actions, ACT_RESET, 0);
            action->reset.vip = (uint16_t)vip;
            action->reset.moved = v->moved;
            ++*n;
        }
    }
    if (now >= w->until) {
        return true;
    }
    core->hook.due = least(core->hook.due, w->until);
    return false;
}

static void over(struct waiting *w, uint64_t moved, bool reset, time_ns now)
{
    if (w->moved == moved && w->reset == reset) {
        w->until = least(w->until, now);
    }
}

void hook_ended(struct core *core, const struct event *event)
{
    unsigned vip = event->hook.vip;
    switch (event->hook.point) {
    case HOOK_BEFORE_TAKE:
        over(&core->hook.taking[vip], event->hook.moved, false, event->now);
        break;
    case HOOK_BEFORE_RELEASE:
        over(&core->hook.leaving[vip], event->hook.moved, false, event->now);
        break;
    case HOOK_AFTER_TAKE: /* The caller does not report the end of an after-take or after-release hook. */
    case HOOK_AFTER_RELEASE:
    case HOOK_ATTACH:
    case HOOK_VERIFY:
        contest_attached(core, event);
        dry_run_handle_result(core, event);
        break;
    }
    core->agent.dirty = true;
}

void hook_reset_done(struct core *core, const struct event *event)
{
    over(&core->hook.leaving[event->reset.vip], event->reset.moved, true, event->now);
    core->agent.dirty = true;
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
        ask(vip, HOOK_AFTER_TAKE, again ? HOOK_AGAIN : HOOK_MOVED, v->moved, hook->timeout_ms * MS, actions);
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
        } else if (contest_blocks(core, vip)) {
            cause = HOOK_FOREIGN;
        }
        ask(vip, HOOK_AFTER_RELEASE, cause, v->moved, hook->timeout_ms * MS, actions);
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
