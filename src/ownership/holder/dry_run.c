/*
 * Dry runs of attach programs. Before a planned move of a VIP that a provider routes, the leader asks the
 * target node to run the VIP's program without changing anything. The owner holds the VIP meanwhile, so a
 * move that would fail at the provider costs no outage.
 *
 * A dry run only delays the leader's decision to move a VIP, and gives no node a right to hold it. See
 * docs/design/provider-addresses.md.
 */

#include "ownership/holder/holder_private.h"
#include "table/vip/provider.h"

#define TRIES_MAX 3
#define RETRY_DELAY_NS (200 * MS)
/* A result that has not arrived this long after the program's timeout counts as a failure. */
#define RESULT_MARGIN_NS (2000 * MS)
#define ACTIONS_PER_STEP_MAX 8

/* Returns whether the table waits for this node's result of a dry run. */
static bool is_requested(const struct core *core, const struct vip *vip)
{
    return core->slot != SLOT_NONE && provider_get_dry_run_node(vip) == core->slot &&
           !vip->has_dry_run_passed && vip_is_there(vip) && vip_is_attached(vip);
}

void dry_run_table_changed(struct core *core)
{
    for (unsigned slot = 0; slot < (unsigned)core->table->vips_end; slot++) {
        const struct vip *vip = &core->table->vips[slot];
        bool is_active = bit_get(core->dry_run.active, slot);
        struct dry_run *run = &core->dry_run.runs[slot];

        if (!is_requested(core, vip) || (is_active && run->moved == vip->moved)) {
            continue;
        }
        *run = (struct dry_run){.moved = vip->moved, .step = DRY_RUN_REQUESTED};
        if (!is_active) {
            bit_put(core->dry_run.active, slot, true);
            core->dry_run.n_active++;
        }
    }
}

/* Starts the program or, if `timeout_ms` is 0, kills it. */
static void control_program(struct core *core, unsigned slot, uint32_t timeout_ms, struct actions *actions)
{
    struct action *action = core_act(actions, ACT_HOOK, 0);

    action->hook.vip = (uint16_t)slot;
    action->hook.point = HOOK_ATTACH;
    action->hook.cause = HOOK_DRY_RUN;
    action->hook.moved = core->dry_run.runs[slot].moved;
    action->hook.within_ms = timeout_ms;
}

static void record_failure(struct dry_run *run, time_ns now)
{
    run->is_running = false;
    run->due = now + RETRY_DELAY_NS;
    run->n_failures++;
    if (run->n_failures >= TRIES_MAX) {
        run->step = DRY_RUN_FAILED;
    }
}

static void end_dry_run(struct core *core, unsigned slot, struct actions *actions)
{
    /* A VIP's programs run one at a time, so a slow dry run would delay a failover to this node. The kill
     * applies to all of them, so it must not come after the real one was started. */
    if (core->dry_run.runs[slot].is_running && !attach_is_running(core, slot)) {
        control_program(core, slot, 0, actions);
    }
    bit_put(core->dry_run.active, slot, false);
    core->dry_run.n_active--;
}

static void advance_dry_run(struct core *core, unsigned slot, time_ns now, struct actions *actions)
{
    struct dry_run *run = &core->dry_run.runs[slot];

    if (run->is_running && now >= run->due) {
        record_failure(run, now);
    }
    if (run->step != DRY_RUN_REQUESTED || !core->caught_up) {
        return;
    }
    if (now >= run->due) {
        control_program(core, slot, ATTACH_TIME_MS, actions);
        run->is_running = true;
        run->due = now + ATTACH_TIME_MS * MS + RESULT_MARGIN_NS;
    }
    core_deadline(actions, run->due);
}

void dry_run_step(struct core *core, time_ns now, struct actions *actions)
{
    uint32_t n_actions_max = actions->n + ACTIONS_PER_STEP_MAX;

    if (core->dry_run.n_active == 0) {
        return;
    }
    FOR_VIP_BITS(slot, core, core->dry_run.active[w]) {
        if (actions->n >= n_actions_max) {
            actions->more = true;
            return;
        }
        if (is_requested(core, &core->table->vips[slot])) {
            advance_dry_run(core, slot, now, actions);
        } else {
            end_dry_run(core, slot, actions);
        }
    }
}

void dry_run_handle_result(struct core *core, const struct event *event)
{
    struct dry_run *run = &core->dry_run.runs[event->hook.vip];

    if (!bit_get(core->dry_run.active, event->hook.vip) || !run->is_running ||
        run->moved != event->hook.moved) {
        return;
    }
    if (event->hook.result.end != PROGRAM_SUCCEEDED) {
        record_failure(run, event->now);
        return;
    }
    run->is_running = false;
    run->step = DRY_RUN_PASSED;
}

void dry_run_add_results(const struct core *core, struct report *report)
{
    if (core->dry_run.n_active == 0) {
        return;
    }
    FOR_VIP_BITS(slot, core, core->dry_run.active[w]) {
        const struct dry_run *run = &core->dry_run.runs[slot];

        if (run->step == DRY_RUN_REQUESTED || report->n_conflicts == CONFLICTS_MAX) {
            continue;
        }
        /* The members are set one by one, because reports are compared with their padding. */
        struct conflict_item *item = &report->conflicts[report->n_conflicts];
        item->vip = (uint16_t)slot;
        item->moved = run->moved;
        item->dry_run = run->step;
        report->n_conflicts++;
    }
}
