/* The leader ends the trial of a move when the VIP's units have run on the new owner, and lets the failures
 * on other nodes expire. See docs/design/serving.md. */

#include "ownership/leader/leader_private.h"
#include "table/vip/fallback.h"
#include "table/vip/refusal.h"
#include "table/vip/serving.h"
#include "table/vip/units.h"

/* The leader scans all VIPs at this interval, which grows by SCAN_INTERVAL_PER_VIP_NS for each VIP. */
#define SCAN_INTERVAL_NS (250 * MS)
#define SCAN_INTERVAL_PER_VIP_NS 20000u
/* A scan may wait this long for a heartbeat, so that it needs no wake-up of its own. */
#define SCAN_SLACK_NS (60 * MS)

/* A VIP is also on trial on a node where it has failed before, so that this failure can be forgotten. */
static bool is_on_trial(const struct vip *vip)
{
    if (vip->owner == SLOT_NONE) {
        return false;
    }
    return fallback_get_trial_origin(vip) != SLOT_NONE ||
           has_bit(vip_get_nodes_without_service(vip), vip->owner);
}

/* Notes since when the units of each VIP have been running, and where they have failed. Returns whether any
 * VIP has units or failures. */
static bool update_trials(struct core *core, time_ns now)
{
    bool has_any = false;

    FOR_VIPS(slot, vip, core->table) {
        struct trial *trial = &core->unit_trials.vips[slot];

        if (vip->refused == 0 && !is_on_trial(vip) && !units_follow_vip(core->table, vip)) {
            continue;
        }
        has_any = true;
        unit_failures_update(core, slot, now);
        if (!state_held(core, slot, now) || core_units_are_starting(core, slot) ||
            vip->obstacles.refusal.kind != REFUSAL_NONE) {
            trial->running_since = 0;
        } else if (trial->running_since == 0 || trial->moved != vip->moved) {
            *trial = (struct trial){.moved = vip->moved, .running_since = now};
        }
    }
    return has_any;
}

static bool has_trial_passed(const struct core *core, int slot, time_ns now)
{
    time_ns since = core->unit_trials.vips[slot].running_since;

    return is_on_trial(&core->table->vips[slot]) && since != 0 && now >= since + UNIT_TRIAL_MS * MS;
}

/* Proposes one command for all VIPs for which the change is due. Returns false if there are none. */
static bool propose_change(struct core *core, enum serving_change change,
                           bool (*is_due)(const struct core *core, int slot, time_ns now), time_ns now,
                           struct actions *actions)
{
    struct serving_command serving = {.change = change, .vips = core->lead.moves};

    FOR_VIPS(slot, vip, core->table) {
        if (is_due(core, slot, now)) {
            core->lead.moves[serving.n_vips] =
                (struct move){.vip = (uint16_t)slot, .to = vip->owner, .moved = vip->moved};
            serving.n_vips++;
        }
    }
    if (serving.n_vips == 0) {
        return false;
    }
    leader_command(core, COMMAND_SERVING)->serving = serving;
    leader_propose(core, actions);
    return true;
}

bool unit_trials_step(struct core *core, time_ns now, struct actions *actions)
{
    if (core->unit_trials.idle_index == core->table->applied) {
        return false;
    }
    if (now < core->unit_trials.scan_at) {
        core_deadline_with_slack(actions, core->unit_trials.scan_at, SCAN_SLACK_NS);
        return false;
    }
    core->unit_trials.scan_at =
        now + SCAN_INTERVAL_NS + (time_ns)core->table->vips_end * SCAN_INTERVAL_PER_VIP_NS;
    if (!update_trials(core, now)) {
        core->unit_trials.idle_index = core->table->applied;
        return false;
    }
    core_deadline_with_slack(actions, core->unit_trials.scan_at, SCAN_SLACK_NS);
    return propose_change(core, SERVING_TRIAL_PASSED, has_trial_passed, now, actions) ||
           propose_change(core, SERVING_UNIT_FAILURES_EXPIRE, unit_failures_have_expired, now, actions);
}
