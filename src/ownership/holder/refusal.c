/*
 * Tracks the reasons why a VIP does not work on this node, its owner. The leader then moves the VIP to a node
 * that has not refused it. While the VIP stays, an address that the kernel rejects is retried.
 */

#include "table/vip/refusal.h"

#include <assert.h>

#include "ownership/holder/holder_private.h"
#include "table/vip/units.h"

#define LONG_REFUSAL_NS (600000 * MS) /* After this time, the other nodes are tried again. */

static const struct backoff KERNEL_RETRY = {.first_ms = 200, .max_delay_ms = 10000};

static struct refusal_watch *get_watch(struct core *core, unsigned vip)
{
    return &core->agent.tenures[vip].refusal;
}

void refusal_reset(struct core *core, unsigned vip, const struct obstacles *known, time_ns now)
{
    struct refusal_watch *watch = get_watch(core, vip);

    *watch = (struct refusal_watch){.since = now};
    /* Nothing would end a REFUSAL_CLIENTS. The node does not adopt it, and so reports its end. */
    if (known->refusal.kind == REFUSAL_NONE || known->refusal.kind == REFUSAL_CLIENTS) {
        return;
    }
    watch->reported = known->refusal;
    watch->kinds = (uint16_t)(1u << known->refusal.kind);
}

void refusal_begin(struct core *core, unsigned vip, struct refusal refusal, time_ns now)
{
    struct refusal_watch *watch = get_watch(core, vip);

    assert(refusal.kind != REFUSAL_NONE);
    if (!tenure_is_current(core, vip)) {
        return;
    }
    if (watch->kinds == 0) {
        watch->since = now;
    }
    if (!has_bit(watch->kinds, refusal.kind)) {
        watch->kinds |= (uint16_t)(1u << refusal.kind);
        tenure_mark_changed(core, vip);
    }
    if (__builtin_ctz(watch->kinds) == refusal.kind) {
        refusal.is_long = watch->reported.is_long;
        watch->reported = refusal;
    }
}

void refusal_end(struct core *core, unsigned vip, enum refusal_kind kind)
{
    struct refusal_watch *watch = get_watch(core, vip);

    if (!has_bit(watch->kinds, kind)) {
        return;
    }
    watch->kinds ^= (uint16_t)(1u << kind);
    if (watch->kinds == 0) {
        watch->reported = (struct refusal){0};
    } else if (watch->reported.kind == kind) {
        watch->reported = (struct refusal){.kind = (enum refusal_kind)__builtin_ctz(watch->kinds)};
    }
    tenure_mark_changed(core, vip);
}

void refusal_give_up_after(struct core *core, unsigned vip, time_ns duration, time_ns now)
{
    struct refusal_watch *watch = get_watch(core, vip);

    if (watch->kinds != 0 && !watch->reported.is_long && now >= watch->since + duration) {
        watch->reported.is_long = true;
        tenure_mark_changed(core, vip);
    }
}

bool refusal_withholds_address(const struct core *core, unsigned vip)
{
    return REFUSAL_TYPES[core->agent.tenures[vip].refusal.reported.kind].withholds_address;
}

void refusal_handle_table_change(struct core *core, unsigned vip)
{
    if (get_watch(core, vip)->kinds != 0 && !units_follow_vip(core->table, &core->table->vips[vip])) {
        refusal_end(core, vip, REFUSAL_UNIT);
    }
}

void refusal_handle_address_added(struct core *core, unsigned vip)
{
    struct refusal_watch *watch = get_watch(core, vip);

    FOR_BITS(kind, watch->kinds) {
        if (REFUSAL_TYPES[kind].withholds_address) {
            refusal_end(core, vip, (enum refusal_kind)kind);
        }
    }
    watch->n_kernel_failures = 0;
    watch->retry_at = 0;
}

void refusal_handle_kernel_error(struct core *core, unsigned vip, const struct event *event,
                                 struct actions *actions)
{
    struct refusal_watch *watch = get_watch(core, vip);
    struct refusal refusal = {.kind = REFUSAL_KERNEL, .kernel_errno = event->kernel.error};

    if (!has_bit(watch->kinds, REFUSAL_KERNEL)) {
        core_log(actions, LOG_VIP_REFUSED, core->slot, (int)vip, event->kernel.error);
    }
    refusal_begin(core, vip, refusal, event->now);
    watch->n_kernel_failures++;
    watch->retry_at = event->now + backoff_delay_ms(KERNEL_RETRY, watch->n_kernel_failures) * MS;
    core->agent.results = true; /* Even a repeated error needs a step, which schedules the retry. */
}

bool refusal_prepare_add(struct core *core, unsigned vip, time_ns now)
{
    struct refusal_watch *watch = get_watch(core, vip);

    if (!refusal_withholds_address(core, vip)) {
        return true;
    }
    if (now < watch->retry_at) {
        return false;
    }
    watch->retry_at = now + KERNEL_RETRY.first_ms * MS; /* The kernel's reply replaces this time. */
    return true;
}

bool refusal_step(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    struct refusal_watch *watch = get_watch(core, vip);

    if (watch->kinds == 0) {
        return false;
    }
    refusal_give_up_after(core, vip, LONG_REFUSAL_NS, now);
    if (watch->retry_at != 0 && now >= watch->retry_at) {
        core->due.vips = true;
    }
    tenure_set_deadline(watch->retry_at, now, actions);
    return true;
}
