/* Decides which stateless VIPs their owner leaves to another node. See ceding.h. */

#include "ownership/holder/ceding.h"

#include "ownership/holder/holder_private.h"
#include "ownership/holder/rival.h"
#include "ownership/holder/link_candidates.h"
#include "table/stateless.h"

#define SCAN_INTERVAL_NS (100 * MS)
/* A bid outlasts two lost probes. A node probes less often for each VIP if there are many. */
#define BID_NS (3000 * MS)
#define BID_NS_PER_VIP (300 * MS)

static bool is_own_governed_vip(const struct core *core, unsigned vip)
{
    return bit_get(core->link.governed, vip) && core->slot != SLOT_NONE &&
           core->table->vips[vip].owner == core->slot;
}

static void scan_vips(struct core *core, time_ns now)
{
    bool has_group_bid[GROUPS_MAX] = {0};
    bool is_group_unfit[GROUPS_MAX] = {0};

    core->ceding.has_bids = false;
    core->ceding.summary = 0;
    core->ceding.scan_at = now + SCAN_INTERVAL_NS;
    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        const struct vip *vip = &core->table->vips[slot];
        bool has_bid = now < core->ceding.bid_until[slot];

        core->ceding.has_bids |= has_bid;
        if (vip->group != SLOT_NONE) {
            has_group_bid[vip->group] |= has_bid;
            is_group_unfit[vip->group] |= !link_can_serve_vip(core, vip, true);
        }
    }
    FOR_VIP_BITS(slot, core, core->link.governed[w] | core->ceding.ceded[w]) {
        const struct vip *vip = &core->table->vips[slot];
        bool is_ceded = is_own_governed_vip(core, slot);

        if (is_ceded && vip->group != SLOT_NONE) {
            is_ceded = has_group_bid[vip->group] && is_group_unfit[vip->group];
        } else if (is_ceded) {
            is_ceded = now < core->ceding.bid_until[slot] && !link_can_serve_vip(core, vip, true);
        }
        core->due.vips |= is_ceded != bit_get(core->ceding.ceded, slot);
        bit_put(core->ceding.ceded, slot, is_ceded);
        if (is_ceded) {
            core->ceding.summary |= stateless_get_holdings_bit(slot);
        }
    }
}

bool ceding_record_bid(struct core *core, unsigned vip, int member, time_ns now)
{
    if (member == SLOT_NONE || !is_own_governed_vip(core, vip)) {
        return false;
    }
    if (core->table->nodes[member].status == NODE_ADMITTED && !disk_delays_commits(core, now)) {
        return false; /* The leader gives the VIP to that node if it should have it. */
    }
    core->ceding.bidder = (uint8_t)(member + 1);
    core->ceding.bid_until[vip] = now + BID_NS + (time_ns)core->link.n_governed * BID_NS_PER_VIP;
    if (!core->ceding.has_bids || now >= core->ceding.scan_at) {
        scan_vips(core, now);
    }
    return ceding_blocks_vip(core, vip);
}

void ceding_step(struct core *core, time_ns now, struct actions *actions)
{
    if (!core->ceding.has_bids) {
        return;
    }
    if (now >= core->ceding.scan_at) {
        scan_vips(core, now);
    }
    core_deadline(actions, core->ceding.scan_at);
}

bool ceding_blocks_vip(const struct core *core, unsigned vip)
{
    return bit_get(core->ceding.ceded, vip) && is_own_governed_vip(core, vip);
}

int core_get_holder_of_ceded_vip(const struct core *core, const struct addr *addr, time_ns now)
{
    int vip = core->link.n_governed > 0 ? table_vip_by_addr(core->table, addr) : SLOT_NONE;

    if (vip == SLOT_NONE || !bit_get(core->link.governed, (unsigned)vip)) {
        return SLOT_NONE;
    }
    int owner = (int)core->table->vips[vip].owner;
    if (owner == core->slot) {
        return ceding_blocks_vip(core, (unsigned)vip) ? core->ceding.bidder - 1 : SLOT_NONE;
    }
    if (owner == SLOT_NONE || core_silent(core, owner, now)) {
        return SLOT_NONE;
    }
    const struct heartbeat *last = &core->hearing[owner].last;
    if (!stateless_is_in_holdings(last->ceded_vips, (unsigned)vip) || last->ceded_to > NODES_MAX) {
        return SLOT_NONE;
    }
    return last->ceded_to - 1;
}

bool core_heeds_probes(const struct core *core, int vip)
{
    if (vip < 0) {
        return false;
    }
    if (bit_get(core->link.governed, (unsigned)vip) &&
        (bit_get(core->agent.present, (unsigned)vip) || core_watches_link(core, vip))) {
        return true;
    }
    return core_probing(core, vip) || is_own_governed_vip(core, (unsigned)vip) ||
           rival_is_vip_being_taken(core, (unsigned)vip);
}
