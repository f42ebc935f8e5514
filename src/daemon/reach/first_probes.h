#ifndef VIPD_DAEMON_REACH_FIRST_PROBES_H
#define VIPD_DAEMON_REACH_FIRST_PROBES_H

/*
 * Paces the first probes of VIPs that have moved, if ARP is limited (docs/design/reachability.md,
 * "A switch that limits ARP"). Each such probe costs the prober an ARP request and the owner a reply, and a
 * switch that limits ARP would drop the owner's announcements in their favour.
 *
 * `rate` is the result of first_probes_get_rate(). With 0, no probe waits. Times are the prober's ticks.
 */

#include "base/base.h"
#include "table/table.h"

/* A zeroed struct lets the next probe go. */
struct first_probes
{
    uint64_t announced_us[NODES_MAX]; /* By this time, the node has announced each of its new VIPs once. */
    uint64_t next_probe_us;
};

/* Returns the frames per second that first probes may cost an owner, or 0 for any number. */
uint32_t first_probes_get_rate(const struct table *table);

/* Returns whether a VIP is not probed while its owner is taking it. That may take seconds, in which the
 * prober's kernel would repeat its requests for all these VIPs. */
bool first_probes_await_holder(const struct table *table);

/* Records that one VIP has moved to the node `owner`. */
void first_probes_record_move(struct first_probes *probes, uint32_t rate, int owner, uint32_t tick);

/* Returns whether the first probe of a VIP of `owner` has to wait for a later tick. */
bool first_probes_must_wait(const struct first_probes *probes, uint32_t rate, int owner, uint32_t tick);

/* Records a first probe. The VIP's `n_probers` share the rate, because the owner replies to each of them. */
void first_probes_record_probe(struct first_probes *probes, uint32_t rate, unsigned n_probers, uint32_t tick);

#endif
