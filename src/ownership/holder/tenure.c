/* Drives the state machines that track the obstacles of this node's VIPs, and reports them. See tenure.h. */

#include <string.h>

#include "ownership/holder/holder_private.h"

/* Discards what this node knew about the VIP. An owner continues with the obstacles that the table has. */
static void start_tenure(struct core *core, unsigned vip, time_ns now)
{
    const struct vip *row = &core->table->vips[vip];
    struct obstacles known = {0};

    core->agent.tenures[vip].moved = row->moved;
    core->agent.tenures[vip].since = now;
    if (tenure_is_current(core, vip)) {
        known = row->obstacles;
    }
    address_conflict_reset(core, vip, &known, now);
    refusal_reset(core, vip, &known, now);
    attach_reset(core, vip, &known);
    core->due.vips = true;
    core->agent.obstacles_differ = true;
    tenure_set_watched(core, vip, obstacles_exist(&known) || attach_is_running(core, vip));
}

static bool needs_report(const struct core *core, unsigned vip)
{
    struct obstacles own = tenure_get_obstacles(core, vip);

    return tenure_is_current(core, vip) &&
           obstacles_differ_from_table(core->table, &core->table->vips[vip], &own);
}

void tenure_handle_table_change(struct core *core, time_ns now)
{
    FOR_USED_VIPS(slot, row, core->table) {
        unsigned vip = (unsigned)slot;

        if (core->agent.tenures[vip].moved != row->moved) {
            start_tenure(core, vip, now);
        }
        if (tenure_is_current(core, vip)) {
            address_conflict_handle_table_change(core, vip);
            refusal_handle_table_change(core, vip);
            attach_handle_table_change(core, vip, now);
        }
        /* An obstacle may have ended while its report was on the way into the table. */
        if (core->caught_up && obstacles_exist(&row->obstacles) && needs_report(core, vip)) {
            tenure_mark_changed(core, vip);
        }
    }
}

void tenure_resume_all(struct core *core, time_ns now)
{
    FOR_USED_VIPS(slot, row, core->table) {
        unsigned vip = (unsigned)slot;

        start_tenure(core, vip, now); /* In the log, an obstacle comes after the move that it is about. */
        if (tenure_is_current(core, vip)) {
            address_conflict_waive_probe(core, vip); /* The previous daemon has probed. */
            attach_handle_table_change(core, vip, now);
        }
    }
}

void tenure_handle_kernel_result(struct core *core, unsigned vip, const struct event *event,
                                 struct actions *actions)
{
    if (!tenure_is_current(core, vip) || event->kernel.late) {
        return;
    }
    if (event->kernel.present) {
        attach_handle_address_added(core, vip, event->now);
        refusal_handle_address_added(core, vip);
    } else if (event->kernel.failed && event->kernel.error != 0) {
        attach_handle_kernel_error(core, vip);
        refusal_handle_kernel_error(core, vip, event, actions);
    }
}

bool tenure_prepare_add(struct core *core, unsigned vip, unsigned *n_actions, time_ns now,
                        struct actions *actions)
{
    if (!attach_prepare_add(core, vip, n_actions, now, actions)) {
        return false;
    }
    if (!address_conflict_prepare_add(core, vip, n_actions, now, actions)) {
        return false;
    }
    return refusal_prepare_add(core, vip, now);
}

bool tenure_is_excused(const struct core *core, unsigned vip)
{
    struct obstacles own = tenure_get_obstacles(core, vip);

    return obstacles_prevent_service(&own) && tenure_is_current(core, vip) &&
           obstacles_prevent_service(&core->table->vips[vip].obstacles);
}

static void step_vip(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    if (!tenure_is_current(core, vip)) {
        attach_stop_program(core, vip, actions);
        start_tenure(core, vip, now);
        return;
    }
    bool is_busy = refusal_step(core, vip, now, actions);
    is_busy |= attach_step(core, vip, now, actions);
    is_busy |= address_conflict_step(core, vip, now, actions);

    bool differs = needs_report(core, vip);
    core->agent.obstacles_differ |= differs;
    tenure_set_watched(core, vip, is_busy || differs);
}

void tenure_step(struct core *core, time_ns now, struct actions *actions)
{
    if (core->agent.n_watched == 0) {
        return;
    }
    if (now < core->agent.watch_at) {
        core_deadline(actions, core->agent.watch_at);
        return;
    }
    core->agent.watch_at = look_again(core->table, now);
    core->agent.obstacles_differ = false;
    FOR_VIP_BITS(vip, core, core->agent.watched[w]) {
        step_vip(core, vip, now, actions);
    }
}

bool tenure_report_obstacles(struct core *core, struct report *report)
{
    report->n_conflicts = 0;
    memset(report->conflicts, 0, sizeof report->conflicts);
    if (!core->agent.obstacles_differ) {
        return false;
    }
    FOR_VIP_BITS(vip, core, core->agent.watched[w]) {
        if (!needs_report(core, vip)) {
            continue;
        }
        if (report->n_conflicts == CONFLICTS_MAX) {
            return true;
        }
        const struct tenure *tenure = &core->agent.tenures[vip];
        struct conflict_item *item = &report->conflicts[report->n_conflicts];

        /* Reports are compared with memcmp(), so the padding between these members must stay zero. */
        item->vip = (uint16_t)vip;
        item->moved = tenure->moved;
        item->obstacles.conflict = tenure->conflict.found;
        item->obstacles.refusal = tenure->refusal.reported;
        item->obstacles.provider = tenure->attach.state;
        report->n_conflicts++;
    }
    return report->n_conflicts > 0;
}
