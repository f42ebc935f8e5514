/* Decides whether probes wait in the ARP queue. See probe_pace.h. */

#include "ownership/holder/probe_pace.h"

#include "table/arp_limit.h"

void core_enable_probe_pace(struct core *core)
{
    core->probes.is_paced = true;
}

bool probe_pace_applies(const struct core *core)
{
    const struct table *table = core->table;

    return core->probes.is_paced && table->n_vips > 1 &&
           arp_limit_applies(table->settings.announce_rate, arp_limit_count_vips(table));
}
