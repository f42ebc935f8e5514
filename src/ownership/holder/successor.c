/* Finds the stateless VIPs that no other node could take over from this one. See successor.h. */

#include "ownership/holder/successor.h"

#include "ownership/holder/holder_private.h"
#include "ownership/holder/stateless/stateless_attendance.h"
#include "ownership/holder/stateless/stateless_reports.h"
#include "table/vip/last_resort.h"
#include "table/vip/stateless.h"
#include "table/vip/vip_texts.h"

#define SCAN_INTERVAL_NS (100 * MS)
#define SCAN_NS_PER_VIP 200000u /* With thousands of VIPs, the scans are further apart. */
#define FRAME_VALID_NS (3000 * MS)

bool successor_exists(const struct table *table, const struct vip *vip, uint64_t running)
{
    /* A manager may give the address to a host that this node knows nothing of. */
    if (table_get_vip_string(table, vip, VIP_SET_MANAGED_BY)[0] != '\0') {
        return true;
    }
    FOR_BITS(node, running) {
        if (last_resort_allows_node(table, vip, node) && !table->nodes[node].draining) {
            return true;
        }
    }
    return running != 0 && (running & last_resort_find_nodes(table, vip, 0)) != 0;
}

void successor_record_frame(struct core *core, int member, time_ns now)
{
    if (member != SLOT_NONE && core->link.n_governed > 0) {
        core->successor.seen_until[member] = now + FRAME_VALID_NS;
    }
}

bool successor_has_seen_any_member(const struct core *core, time_ns now)
{
    FOR_ALL(seen_until, core->successor.seen_until) {
        if (now < *seen_until) {
            return true;
        }
    }
    return false;
}

/* A frame from about the time of the node's last heartbeat says nothing that the heartbeat does not. */
static bool is_seen_only_on_link(const struct core *core, int slot, time_ns now)
{
    time_ns seen_until = core->successor.seen_until[slot];
    time_ns heard = core->hearing[slot].heard;

    return now < seen_until && (heard == 0 || seen_until > heard + core_suspect(core) + FRAME_VALID_NS);
}

static bool is_node_running(const struct core *core, int slot, time_ns now)
{
    if (is_seen_only_on_link(core, slot, now)) {
        return true;
    }
    if (core->has_stored_table) {
        return false;
    }
    /* A node that does not vote receives no heartbeats, so it relies on the leader. */
    if (!core->voted) {
        return core->table->nodes[slot].status == NODE_ADMITTED && link_has_quorum_lease(core, now);
    }
    return core->hearing[slot].heard != 0 && !core_silent(core, slot, now);
}

static uint64_t find_other_running_nodes(const struct core *core, time_ns now)
{
    uint64_t running = 0;

    FOR_MEMBERS_OF(slot, member, core) {
        if (slot != core->slot && is_node_running(core, slot, now)) {
            running |= 1ull << slot;
        }
    }
    return running;
}

/* Clients are better served by this node's kernel alone than by a node whose server has failed. */
static uint64_t remove_failing_nodes(const struct core *core, unsigned vip, uint64_t nodes)
{
    if (link_reports_get_fitness(core, core->slot, vip) >= LINK_FAILING) {
        return nodes;
    }
    FOR_BITS(node, nodes) {
        if (link_reports_get_fitness(core, node, vip) >= LINK_FAILING) {
            nodes &= ~(UINT64_C(1) << node);
        }
    }
    return nodes;
}

static bool lacks_successor(const struct core *core, unsigned vip, uint64_t running, time_ns now)
{
    bool is_held = bit_get(core->link.governed, vip) && bit_get(core->agent.present, vip) &&
                   !bit_get(core->agent.late, vip);

    if (!is_held || core->shutdown.has_begun || core->agent.awaits_fence) {
        return false;
    }
    return !successor_exists(core->table, &core->table->vips[vip],
                             remove_failing_nodes(core, vip, running)) &&
           core_may_hold(core, (int)vip, now);
}

void successor_step(struct core *core, time_ns now, struct actions *actions)
{
    bool has_changed = false;

    if (now < core->successor.scan_at && core->successor.n_present == core->agent.n_present) {
        return;
    }
    if (now < core->successor.scan_at && actions->more) {
        return; /* More addresses are about to be added or removed. */
    }
    core->successor.scan_at = now + MAX(SCAN_INTERVAL_NS, (time_ns)core->link.n_governed * SCAN_NS_PER_VIP);
    core->successor.n_present = core->agent.n_present;
    uint64_t running = find_other_running_nodes(core, now);
    FOR_VIP_BITS(vip, core, (core->link.governed[w] & core->agent.present[w]) | core->successor.lacking[w]) {
        bool lacks = lacks_successor(core, vip, running, now);

        has_changed |= lacks != bit_get(core->successor.lacking, vip);
        bit_put(core->successor.lacking, vip, lacks);
    }
    if (has_changed) {
        core_act(actions, ACT_SUCCESSORS, 0);
    }
}

bool core_outlasts_hang(const struct core *core, int vip)
{
    /* The daemon also asks between a change of the table and the core's next step. */
    return vip >= 0 && bit_get(core->successor.lacking, (unsigned)vip) &&
           addr_equal(&core->agent.where[vip], &core->table->vips[vip].address.addr) &&
           stateless_applies_to_vip(core->table, &core->table->vips[vip]);
}
