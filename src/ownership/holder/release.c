/*
 * Takes each VIP that leaves this node through the stages of `enum release_stage`, and reports what has been
 * released (docs/design/release.md).
 *
 * A wait costs time, and never safety. Unless this node is fenced, the next owner takes a VIP only after this
 * node has reported its release (rule N2 in docs/reference/safety.md), and no release is reported while the
 * address is in the kernel (N3). A node without a lease waits for nothing.
 */

#include "ownership/holder/release.h"

#include "ownership/holder/holder_private.h"
#include "ownership/lease/released.h"
#include "table/vip/units.h"
#include "table/vip/vip_texts.h"

/*
 * These limit the waits for the flows of services and for the resets. The leader does not know of these
 * waits, and fences a node that does not release within a lease (L1). The address is not renewed meanwhile,
 * but has two seconds left (daemon/vip/kernel.c).
 */
#define FLOWS_MAX (1500 * MS)
#define RESETS_MAX (250 * MS)

/* ---------------------------------------------------------------- The state of one VIP */

static bool has_left(const struct core *core, const struct vip *vip)
{
    return core->slot != SLOT_NONE && vip->used && vip->prev == core->slot && vip->owner != core->slot;
}

/* Returns whether the address that the kernel has for this slot belongs to a VIP that has left this node. */
static bool is_leaving_address(const struct core *core, unsigned slot)
{
    const struct vip *vip = &core->table->vips[slot];

    return has_left(core, vip) && addr_equal(&vip->address.addr, &core->agent.where[slot]) &&
           !bit_get(core->link.granted, slot);
}

/* Returns whether the release may go through its stages. Otherwise the address is removed at once. */
static bool may_take_time(const struct core *core, unsigned slot, time_ns now)
{
    return is_leaving_address(core, slot) && core->table->vips[slot].reason != REASON_CRASH &&
           core_is_leased(core, now) && now < core->agent.gate;
}

/* Returns whether a VIP that has moved away still answers on this node, and may go on doing so. */
static bool still_answers(const struct core *core, unsigned slot, time_ns now)
{
    /* The bits come first, because a drain asks this again and again for all VIPs that have gone. */
    return bit_get(core->agent.present, slot) && !bit_get(core->agent.late, slot) &&
           may_take_time(core, slot, now) && core_took(core, (int)slot);
}

static enum release_stage get_stage(const struct core *core, unsigned slot, time_ns now)
{
    const struct release *release = &core->release.of[slot];

    if (release->moved != core->table->vips[slot].moved) {
        return RELEASE_NEXT_OWNER;
    }
    return now < release->until ? release->stage : release->stage + 1;
}

static void begin_stage(struct core *core, unsigned slot, enum release_stage stage, time_ns until)
{
    core->release.of[slot] =
        (struct release){.moved = core->table->vips[slot].moved, .stage = stage, .until = until};
}

void release_end_stage(struct core *core, unsigned slot, uint64_t moved, enum release_stage stage)
{
    struct release *release = &core->release.of[slot];

    if (release->moved == moved && release->stage == stage) {
        release->until = 0;
    }
}

void core_forwards(struct core *core, bool forwards)
{
    core->release.forwards = forwards;
}

/* Returns whether flows of services must be copied to the next owner, or be ended if there is none. */
static bool has_flows(const struct core *core, unsigned slot)
{
    return table_service_of_vip(core->table, (int)slot) != NULL ||
           (core->release.forwards && core->table->vips[slot].owner == SLOT_NONE);
}

static bool has_flows_or_hook(const struct core *core, unsigned slot)
{
    return table_hook(core->table, &core->table->vips[slot], HOOK_BEFORE_RELEASE) != NULL ||
           has_flows(core, slot);
}

time_ns release_get_longest_preparation(const struct table *table, const struct vip *vip)
{
    const struct hook *hook = table_hook(table, vip, HOOK_BEFORE_RELEASE);
    time_ns longest = units_follow_vip(table, vip) ? UNIT_STOP_MAX_MS * MS : 0;

    if (hook != NULL) {
        longest += 2 * (hook->timeout_ms * MS); /* The flows of services are copied before the hook runs. */
    }
    return longest;
}

static bool waits_for_next_owner(const struct core *core, unsigned slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];

    return still_answers(core, slot, now) && vip->owner != SLOT_NONE && early_or_planned_move_was_last(vip) &&
           get_stage(core, slot, now) == RELEASE_NEXT_OWNER;
}

static bool waits_for_flows_or_hook(const struct core *core, unsigned slot, time_ns now)
{
    if (!still_answers(core, slot, now)) {
        return false;
    }
    enum release_stage stage = get_stage(core, slot, now);
    return stage == RELEASE_HOOK || (stage < RELEASE_HOOK && has_flows_or_hook(core, slot));
}

static bool is_unreported(const struct core *core, unsigned slot)
{
    const struct vip *vip = &core->table->vips[slot];

    return has_left(core, vip) && released_get_index(core, core->slot, slot) < vip->moved;
}

/* Units delay the report even if the address is gone, because the next owner would start them again. */
static bool waits_for_units(const struct core *core, unsigned slot)
{
    return is_unreported(core, slot) && units_may_be_running(core, slot);
}

/* Returns whether the VIP waits for a program of the user, which may take longer than a lease. */
static bool is_being_prepared(const struct core *core, unsigned slot, time_ns now)
{
    if (waits_for_units(core, slot)) {
        return true;
    }
    return waits_for_flows_or_hook(core, slot, now) &&
           table_hook(core->table, &core->table->vips[slot], HOOK_BEFORE_RELEASE) != NULL;
}

/* Returns whether the VIP's release could not be reported yet, so that a removal would leave it down. */
static bool is_held_back(const struct core *core, unsigned slot)
{
    return bit_get(core->release.delayed, slot) || core->table->vips[slot].moved >= core->release.overflow;
}

bool release_keeps_vip(const struct core *core, unsigned slot, time_ns now)
{
    if (!still_answers(core, slot, now) || get_stage(core, slot, now) >= RELEASE_RESETS) {
        return false;
    }
    if (waits_for_next_owner(core, slot, now) || is_being_prepared(core, slot, now)) {
        return true;
    }
    return is_held_back(core, slot) && (core->release.is_preparing || core->release.awaits_next_owner);
}

bool core_still_has(const struct core *core, int vip, time_ns now)
{
    const struct release *release = &core->release.of[vip];

    /* The end of the resets is not enough, because the core may request the removal only in a later step. */
    if (release->moved == core->table->vips[vip].moved && release->stage == RELEASE_REMOVAL) {
        return false;
    }
    return still_answers(core, (unsigned)vip, now);
}

bool core_prepares_release(const struct core *core)
{
    return core->release.is_preparing;
}

bool core_may_run_units(const struct core *core, int vip, time_ns now)
{
    const unsigned slot = (unsigned)vip;

    /* The packet fence does not count: it also closes for a moment when another host announces a VIP (N6). */
    if (!core_took(core, vip) || !core_is_leased(core, now)) {
        return false;
    }
    if (right_allowed(core, slot, now)) {
        return true;
    }
    return release_keeps_vip(core, slot, now) && get_stage(core, slot, now) < RELEASE_UNITS;
}

/* ---------------------------------------------------------------- Which releases are delayed */

/* Returns the log index of the first move for which a report could not list all VIPs of `set`, or NEVER. */
static uint64_t find_overflow(const struct core *core, const uint64_t set[BIT_WORDS])
{
    uint64_t earliest[RELEASE_EXCEPTIONS_MAX + 2]; /* in ascending order; the last item is scratch space */
    unsigned n = 0;

    FOR_VIP_BITS(slot, core, set[w]) {
        uint64_t moved = core->table->vips[slot].moved;
        unsigned i = n;
        for (; i > 0 && earliest[i - 1] > moved; i--) {
            earliest[i] = earliest[i - 1];
        }
        earliest[i] = moved;
        n = MIN(n + 1, RELEASE_EXCEPTIONS_MAX + 1);
    }
    return n > RELEASE_EXCEPTIONS_MAX ? earliest[RELEASE_EXCEPTIONS_MAX] : NEVER;
}

static bool next_owner_has_yet_to_apply_move(const struct core *core, const struct vip *vip, time_ns now)
{
    if (core->hearing[vip->owner].applied >= vip->moved ||
        core->table->nodes[vip->owner].status != NODE_ADMITTED) {
        return false;
    }
    /*
     * The wait ends if the next owner's heartbeats stop or its disk fails. Only a voter can detect that,
     * because other nodes do not receive heartbeats regularly.
     */
    return !core->voted || (!core_silent(core, vip->owner, now) && !disk_dead(core, vip->owner, now));
}

/* Returns whether a fault has moved a VIP away from this node, at the log index `index` or later. */
static bool has_unplanned_move_since(const struct core *core, uint64_t index)
{
    FOR_USED_VIPS(slot, vip, core->table) {
        if (has_left(core, vip) && vip->owner != SLOT_NONE && vip->moved >= index &&
            !early_or_planned_move_was_last(vip)) {
            return true;
        }
    }
    return false;
}

static void update_waits_for_next_owners(struct core *core, time_ns now)
{
    uint64_t waiting[BIT_WORDS] = {0};
    uint64_t unapplied[BIT_WORDS] = {0};

    FOR_VIP_BITS(slot, core, core->agent.present[w]) {
        const struct vip *vip = &core->table->vips[slot];
        if (!waits_for_next_owner(core, slot, now)) {
            continue;
        }
        if (core->release.of[slot].moved != vip->moved) {
            begin_stage(core, slot, RELEASE_NEXT_OWNER, now + HANDOVER_MAX);
        }
        bit_put(waiting, slot, true);
        bit_put(unapplied, slot, next_owner_has_yet_to_apply_move(core, vip, now));
    }
    uint64_t overflow = find_overflow(core, unapplied);
    bool delays_failover = overflow != NEVER && has_unplanned_move_since(core, overflow);

    core->release.awaits_next_owner = false;
    FOR_VIP_BITS(slot, core, waiting[w]) {
        uint64_t moved = core->table->vips[slot].moved;
        if (delays_failover || (!bit_get(unapplied, slot) && moved < overflow)) {
            release_end_stage(core, slot, moved, RELEASE_NEXT_OWNER);
            continue;
        }
        core->release.awaits_next_owner = true;
        core->release.due = now + core_interval(core); /* The next owner may fall silent without an event. */
    }
}

/* A group's VIPs leave together, because the hook or the units of one of them may need all addresses. */
static void delay_rest_of_groups(struct core *core)
{
    uint64_t first_move[GROUPS_MAX] = {0};
    bool has_group = false;

    FOR_VIP_BITS(slot, core, core->release.delayed[w]) {
        const struct vip *vip = &core->table->vips[slot];
        if (vip->group != SLOT_NONE && (first_move[vip->group] == 0 || vip->moved < first_move[vip->group])) {
            first_move[vip->group] = vip->moved;
            has_group = true;
        }
    }
    if (!has_group) {
        return;
    }
    FOR_USED_VIPS(slot, vip, core->table) {
        uint64_t first = vip->group != SLOT_NONE ? first_move[vip->group] : 0;
        if (first != 0 && vip->moved >= first && is_unreported(core, (unsigned)slot)) {
            bit_put(core->release.delayed, (unsigned)slot, true);
        }
    }
}

void release_update_delays(struct core *core, time_ns now)
{
    core->release.due = NEVER;
    core->release.overflow = NEVER;
    core->release.is_preparing = false;
    memset(core->release.delayed, 0, core->words * sizeof core->release.delayed[0]);
    update_waits_for_next_owners(core, now);
    if (!core->caught_up || core->moved <= core->agent.released) {
        return;
    }
    FOR_USED_VIPS(i, vip, core->table) {
        const unsigned slot = (unsigned)i;
        if (!has_left(core, vip)) {
            continue;
        }
        bool is_prepared = is_being_prepared(core, slot, now);
        core->release.is_preparing |= is_prepared;
        if (is_prepared || waits_for_next_owner(core, slot, now) ||
            waits_for_flows_or_hook(core, slot, now)) {
            bit_put(core->release.delayed, slot, true);
        }
    }
    delay_rest_of_groups(core);
    core->release.overflow = find_overflow(core, core->release.delayed);
}

/* ---------------------------------------------------------------- From stage to stage */

/* Requests the copying of flows and the hook, which are one action. Returns how long both may take. */
static time_ns request_flows_and_hook(const struct core *core, unsigned slot, struct actions *actions)
{
    const struct vip *vip = &core->table->vips[slot];
    const struct hook *hook = table_hook(core->table, vip, HOOK_BEFORE_RELEASE);
    const bool copies_flows = has_flows(core, slot);
    time_ns timeout = MIN(core_lease(core) / 2, FLOWS_MAX);
    time_ns time_for_flows = 0;

    if (hook != NULL && copies_flows) {
        timeout = MAX(timeout, hook->timeout_ms * MS);
        time_for_flows = timeout / 2;
    } else if (hook != NULL) {
        timeout = hook->timeout_ms * MS;
    }
    hook_request(slot, HOOK_BEFORE_RELEASE, HOOK_MOVED, vip->moved, timeout, actions);
    return time_for_flows + timeout;
}

/* Requests the reset of the VIP's connections. Returns how long it may take. */
static time_ns request_resets(const struct core *core, unsigned slot, struct actions *actions)
{
    struct action *action = core_act(actions, ACT_RESET, 0);

    action->reset.vip = (uint16_t)slot;
    action->reset.moved = core->table->vips[slot].moved;
    return MIN(core_lease(core) / 8, RESETS_MAX);
}

bool release_advance(struct core *core, unsigned slot, unsigned *n_actions, time_ns now,
                     struct actions *actions)
{
    if (!may_take_time(core, slot, now)) {
        return true;
    }
    if (waits_for_next_owner(core, slot, now)) {
        return false;
    }
    if (get_stage(core, slot, now) < RELEASE_HOOK) {
        time_ns duration = 0;
        if (waits_for_flows_or_hook(core, slot, now)) {
            duration = request_flows_and_hook(core, slot, actions);
            ++*n_actions;
        }
        begin_stage(core, slot, RELEASE_HOOK, now + duration);
    }
    if (get_stage(core, slot, now) == RELEASE_UNITS) {
        if (is_held_back(core, slot) && still_answers(core, slot, now)) {
            return false;
        }
        time_ns duration = 0;
        if (!core->table->vips[slot].settings.no_reset) {
            duration = request_resets(core, slot, actions);
            ++*n_actions;
        }
        begin_stage(core, slot, RELEASE_RESETS, now + duration);
    }
    if (get_stage(core, slot, now) == RELEASE_REMOVAL) {
        begin_stage(core, slot, RELEASE_REMOVAL, NEVER);
        return true;
    }
    core->release.due = MIN(core->release.due, core->release.of[slot].until);
    return false;
}

/* ---------------------------------------------------------------- The report (N3) */

/* The log indexes up to which this node has released what the table denies it. */
struct progress
{
    uint64_t of_all;
    uint64_t of_undelayed;
};

static void limit_progress(const struct core *core, unsigned slot, struct progress *progress)
{
    uint64_t last_owned = core->table->vips[slot].moved - 1;

    progress->of_all = MIN(progress->of_all, last_owned);
    if (!bit_get(core->release.delayed, slot)) {
        progress->of_undelayed = MIN(progress->of_undelayed, last_owned);
    }
}

static struct progress compute_progress(const struct core *core)
{
    struct progress progress = {.of_all = core->table->applied, .of_undelayed = core->table->applied};

    /* A VIP that the link has decided is not held under the lease, and must not delay the report of others.
     */
    FOR_VIP_BITS(slot, core, core->agent.present[w] & ~core->link.granted[w]) {
        if (!RULE(N3_KERNEL) || !right_denied(core, slot)) {
            continue;
        }
        if (!lease_is_admitted(core) || !is_leaving_address(core, slot)) {
            return (struct progress){0}; /* The table does not say since when this address is forbidden. */
        }
        limit_progress(core, slot, &progress);
        if (progress.of_undelayed <= core->agent.released) {
            return (struct progress){0};
        }
    }
    if (core->moved > core->agent.released && table_has_vip_strings(core->table)) {
        FOR_USED_VIPS(slot, vip, core->table) {
            if (waits_for_units(core, (unsigned)slot)) {
                limit_progress(core, (unsigned)slot, &progress);
            }
        }
    }
    return progress;
}

/*
 * Reports the releases up to `index`, with the delayed VIPs as exceptions. A new report costs a heartbeat, so
 * it is made only if it releases a VIP, or shows the leader a long wait (see overview_moving()).
 */
static void report_with_exceptions(struct core *core, uint64_t index)
{
    const uint64_t reported_index = core->hearing[core->slot].partial.index;
    struct release_set report = {.index = index};
    bool has_news = false;

    FOR_USED_VIPS(slot, vip, core->table) {
        if (vip->moved > index) {
            continue;
        }
        if (!bit_get(core->release.delayed, (unsigned)slot)) {
            has_news |= is_unreported(core, (unsigned)slot);
            continue;
        }
        if (!released_add_exception(&report, (unsigned)slot)) {
            return;
        }
        has_news |= core->release.is_preparing && vip->moved > reported_index;
    }
    if (has_news && report.n_exceptions > 0) {
        released_record(core, core->slot, &report);
    }
}

void release_update_report(struct core *core)
{
    /* What an earlier process has left in the kernel is known only when this node has caught up. */
    if (!core->caught_up || core->table->applied <= core->agent.released) {
        return;
    }
    if (core->agent.awaits_fence && RULE(N7_REPORT)) {
        return; /* The previous process's load balancer may still forward for a VIP whose address is gone. */
    }
    struct progress progress = compute_progress(core);
    core->agent.released = MAX(core->agent.released, progress.of_all);
    if (core->slot == SLOT_NONE) {
        return;
    }
    released_record(core, core->slot, &(struct release_set){.index = core->agent.released});

    uint64_t index = MIN(progress.of_undelayed, core->release.overflow - 1);
    if (index > core->agent.released) {
        report_with_exceptions(core, index);
    }
}
