/* Runs the rounds of probes of a VIP's owner. See link_probes.h. */

#include "ownership/holder/link_probes.h"

#include "ownership/actions.h"
#include "ownership/holder/probe_pace.h"
#include "ownership/holder/tenure.h"

const struct link_record *link_probes_get_record(const struct core *core, unsigned vip)
{
    return &core->probes.records[vip];
}

void link_probes_start_as_owner(struct core *core, unsigned vip, enum round_purpose purpose,
                                uint32_t interval_ms, time_ns now, struct actions *actions)
{
    struct action *action = core_act(actions, ACT_PROBE, 0);
    time_ns duration = core_probe_ms(&core->table->timing, &core->table->vips[vip]) * MS;

    action->probe.vip = (uint16_t)vip;
    action->probe.moved = core->table->vips[vip].moved;
    action->probe.interval_ms = interval_ms;
    action->probe.can_wait = purpose != ROUND_NOTICE && probe_pace_applies(core);
    core->probes.records[vip].purpose = purpose;
    core->probes.records[vip].probe_at = now + duration + TENURE_RESULT_TIMEOUT_NS;
}

void link_probes_stop(struct core *core, unsigned vip)
{
    core->probes.records[vip].purpose = ROUND_NONE;
}

void link_probes_schedule(struct core *core, unsigned vip, time_ns at)
{
    link_probes_stop(core, vip);
    core->probes.records[vip].probe_at = at;
}

void link_probes_record_silence(struct core *core, unsigned vip, time_ns now)
{
    link_probes_schedule(core, vip, 0);
    core->probes.records[vip].unanswered_at = now;
}

void link_probes_forget_silence(struct core *core, unsigned vip)
{
    core->probes.records[vip].unanswered_at = 0;
}

bool core_probing(const struct core *core, int vip)
{
    return vip >= 0 && core->probes.records[vip].purpose != ROUND_NONE &&
           tenure_is_current(core, (unsigned)vip);
}

bool link_probes_handle_result(struct core *core, const struct event *event)
{
    unsigned vip = event->probe.vip;

    if (!core_probing(core, (int)vip) || core->table->vips[vip].moved != event->probe.moved) {
        return false; /* A host has replied, or the result is about another round. */
    }
    link_probes_stop(core, vip);
    return true;
}
