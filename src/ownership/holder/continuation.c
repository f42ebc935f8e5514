/* Decides which stateless VIPs an owner keeps at the end of its lease. See continuation.h. */

#include "ownership/holder/continuation.h"

#include "ownership/holder/holder_private.h"
#include "ownership/holder/link_reports.h"
#include "table/timing.h"

/* The leader may fence this node shortly before its lease ends, and the VIPs must be kept by then. */
#define LEAD_NS (125 * MS)
/* A shorter lease does not wait for probes, so the VIPs move when it ends. */
#define UNRENEWED_MIN_NS (TIMING_PATIENT_TIMEOUT_MS * MS - LEAD_NS)

void continuation_step(struct core *core)
{
    if (core->continuation.supported != core->lease.supported) {
        core->continuation.supported = core->lease.supported;
        core->continuation.was_covered = core->early.is_covered;
    }
}

bool continuation_is_due(const struct core *core, time_ns now)
{
    return core->continuation.was_covered && now >= core->lease.supported + UNRENEWED_MIN_NS &&
           now + LEAD_NS >= core->lease.end && agent_is_fence_open(core, now);
}

bool continuation_suits_vip(const struct core *core, unsigned slot)
{
    /* The answer for a virtual MAC address does not show which node has sent it. */
    return bit_get(core->early.vips, slot) && core->table->vips[slot].settings.vmac == 0;
}

bool continuation_keeps_vip(const struct core *core, unsigned slot, time_ns now)
{
    if (core->table->vips[slot].owner != core->slot || !bit_get(core->agent.present, slot)) {
        return false;
    }
    /* Only the eBPF fence has gone on passing the VIP if a pause of this daemon has outlasted the lease. */
    if (!core_is_leased(core, now) && core->request.has_exact_fence && core_outlasts_hang(core, (int)slot)) {
        return true;
    }
    return continuation_is_due(core, now) && continuation_suits_vip(core, slot) &&
           link_reports_get_fitness(core, core->slot, slot) == LINK_FIT;
}
