/* Keeps the leases of two epochs apart. See epoch.h. */

#include "ownership/lease/epoch.h"

#include "ownership/lease/lease_private.h"

/* A report of a higher epoch counts for this many heartbeat timeouts, so a false one does no lasting harm. */
#define OUTDATED_TIMEOUTS 8

bool epoch_is_table_behind(const struct core *core)
{
    return epoch_from_term(core->lead.term) > core->table->epoch.number;
}

bool epoch_is_outdated(const struct core *core)
{
    return core->last_now < core->epoch.outdated_until;
}

bool epoch_suspends_leases(const struct core *core)
{
    if (core->table->epoch.awaited != 0 && RULE(T1)) {
        return true;
    }
    bool is_alone = epoch_from_term(core->lead.term) == core->epoch.begun_alone;
    bool is_outdated = (epoch_is_table_behind(core) && !is_alone) || epoch_is_outdated(core);
    return is_outdated && RULE(T2_LEASE);
}

void epoch_record_reported(struct core *core, uint32_t epoch, time_ns now)
{
    if (epoch > core->table->epoch.number) {
        core->epoch.outdated_until = now + OUTDATED_TIMEOUTS * core_suspect(core);
    }
}

bool epoch_accept_datagram(struct core *core, uint32_t epoch, time_ns now)
{
    epoch_record_reported(core, epoch, now);
    return (epoch == core->table->epoch.number && !epoch_is_table_behind(core)) || !RULE(T2_DATAGRAM);
}

/* From `index` on, the log indexes that `node` has reported belong to another log. */
static void discard_reports_of_node(struct core *core, int node, uint64_t index)
{
    struct hearing *hearing = &core->hearing[node];

    hearing->applied = MIN(hearing->applied, index - 1);
    hearing->released = MIN(hearing->released, index - 1);
    hearing->partial.index = MIN(hearing->partial.index, index - 1);
    FOR_ALL(exception_index, hearing->exception_indexes) {
        *exception_index = MIN(*exception_index, index - 1);
    }
    hearing->last = (struct heartbeat){0};
    core->relayed[node] = (struct relayed){0};
    core->relayed_partial[node] = (struct relayed){0};
    for (int fenced = 0; fenced < core->nodes_end; fenced++) {
        if (core->runout[fenced][node].fence >= index) {
            core->runout[fenced][node] = (struct runout){0};
        }
    }
}

void epoch_table_changed(struct core *core)
{
    if (core->epoch.applied == core->table->epoch.number) {
        return;
    }
    core->epoch.applied = core->table->epoch.number;
    core->epoch.outdated_until = 0;
    for (int node = 0; node < core->nodes_end; node++) {
        if (node != core->slot) {
            core->lease.acked[node] = 0;
            core->voter.owed[node] = (struct ack){0};
            discard_reports_of_node(core, node, core->table->epoch.index);
        }
    }
}

void epoch_record_begun_alone(struct core *core, uint32_t epoch)
{
    core->epoch.begun_alone = epoch;
}
