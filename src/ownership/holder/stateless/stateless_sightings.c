/* Keeps the evidence that the link gives about stateless VIPs. See stateless_sightings.h. */

#include "ownership/holder/stateless/stateless_sightings.h"

#include <string.h>

#include "ownership/holder/conflict_watch.h"
#include "ownership/holder/holder_private.h"
#include "ownership/holder/stateless/stateless_reports.h"
#include "ownership/holder/stateless/stateless_requests.h"
#include "ownership/holder/stateless/stateless_rule.h"
#include "ownership/holder/stateless/stateless_scope.h"
#include "ownership/holder/successor.h"

/* A later heartbeat of the same node supersedes a frame. */
static bool is_sighting_valid(const struct core *core, const struct link_sighting *sighting, time_ns now)
{
    const struct hearing *hearing = &core->hearing[sighting->node];

    if (sighting->at == 0 || now >= sighting->at + LINK_SIGHTING_NS) {
        return false;
    }
    return sighting->at > hearing->heard || !hearing->last.stateless.is_complete;
}

/* A VIP's record has room for the best of its holders. */
static void record_sighting(struct core *core, unsigned vip, const struct link_sighting *seen)
{
    struct link_sighting *known = &core->link.watches[vip].sighting;

    if (known->node == seen->node || !is_sighting_valid(core, known, seen->at) ||
        link_rule_is_better(&seen->rank, &known->rank)) {
        *known = *seen;
    }
}

static void request_scans(struct core *core, time_ns now)
{
    core->link.has_news = true;
    core->link.busy_until = now + LINK_SIGHTING_NS;
}

static void record_beacon_for_vip(struct core *core, unsigned vip, int node, const struct beacon *beacon,
                                  time_ns now)
{
    struct link_watch *watch = &core->link.watches[vip];
    const struct stateless_report *report = &beacon->report;

    if (!link_reports_has_slot(&report->held, vip)) {
        if (watch->sighting.node == node) {
            watch->sighting.at = 0;
        }
        if (watch->holder == node) {
            watch->holder = SLOT_NONE;
        }
        return;
    }
    bool is_unfit = link_reports_has_slot(&report->unfit, vip);
    const struct link_rank rank = {
        .fitness = link_reports_to_fitness(core, node, vip, report->is_drained, is_unfit),
        .is_leased = beacon->is_leased,
        .applied = beacon->applied,
        .order = link_scope_get_order(core, vip, node),
    };
    record_sighting(core, vip, &(struct link_sighting){.node = node, .rank = rank, .at = now});
}

/* A beacon is evidence only for the VIPs of its own link, because the sender's other links may be broken. */
void link_sightings_record_beacon(struct core *core, const struct event *event)
{
    const struct beacon *beacon = event->beacon.content;
    int node = conflict_watch_find_member(core, event->beacon.mac);
    int target = table_vip_by_addr(core->table, &event->beacon.target);
    const struct link *link = target != SLOT_NONE ? core_link_for(core, target) : NULL;

    if (node == SLOT_NONE || node == core->slot || link == NULL) {
        return;
    }
    successor_record_frame(core, node, event->now);
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        if (vip / SLOT_SET_SLOTS == beacon->report.page && core_link_for(core, (int)vip) == link) {
            record_beacon_for_vip(core, vip, node, beacon, event->now);
        }
    }
    if (beacon->is_bid) {
        link_requests_record_bid(core, link);
    }
    request_scans(core, event->now);
}

/* A claim has no rank, so the sender counts as this node's equal until its report arrives. */
static void record_claim_of_member(struct core *core, const struct link_frame *frame)
{
    struct link_sighting *known = &core->link.watches[frame->vip].sighting;
    struct link_sighting seen = {.node = frame->member, .at = frame->now};

    if (link_reports_is_heard(core, frame->member)) {
        return;
    }
    if (known->node == frame->member && is_sighting_valid(core, known, frame->now)) {
        return;
    }
    seen.rank = link_reports_get_rank(core, core->slot, frame->vip, frame->now);
    seen.rank.fitness = link_reports_get_fitness(core, frame->member, frame->vip);
    seen.rank.order = link_scope_get_order(core, frame->vip, frame->member);
    record_sighting(core, frame->vip, &seen);
}

/* A single stray packet must not displace a holder, so a stranger must also answer a beacon. */
static void record_claim_of_stranger(struct link_watch *watch, const struct link_frame *frame)
{
    struct link_stranger *stranger = &watch->stranger;

    stranger->is_confirmed |= stranger->is_present && stranger->n_unanswered > 0;
    stranger->is_present = true;
    stranger->n_unanswered = 0;
    memcpy(stranger->mac, frame->mac, MAC_SIZE);
}

void link_sightings_record_claim(struct core *core, const struct link_frame *frame)
{
    struct link_watch *watch = &core->link.watches[frame->vip];

    switch (frame->sender) {
    case SENDER_MEMBER:
        /* A kernel replies behind a firewall, and a virtual switch replies for a host that is off. */
        if (frame->member == core->slot || frame->is_reply) {
            return;
        }
        record_claim_of_member(core, frame);
        /* The sender has drawn the clients to itself, even if it lets go before it reports the VIP. */
        if (watch->contested_at == 0 && bit_get(core->agent.present, frame->vip)) {
            watch->contested_at = frame->now;
        }
        break;
    case SENDER_STRANGER:
        /* A VIP has `probe: no` if a proxy answers for it. */
        if (watch->stage <= LINK_GRACE || core->table->vips[frame->vip].settings.no_probe) {
            return;
        }
        record_claim_of_stranger(watch, frame);
        break;
    case SENDER_VIRTUAL_MAC:
    case SENDER_PROXY:
        return;
    }
    watch->claimed_at = frame->now;
    request_scans(core, frame->now);
}

/* To a leased owner, only a holder by the link's decision matters. Any other one is releasing the VIP. */
static bool does_heard_node_hold_vip(const struct core *core, int node, unsigned vip, time_ns now)
{
    if (!link_reports_lists_vip(core, node, vip)) {
        return false;
    }
    return core->table->vips[vip].owner != core->slot || !core_is_leased(core, now) ||
           stateless_is_in_holdings(core->hearing[node].last.link_holdings, vip);
}

int link_sightings_find_holder(const struct core *core, unsigned vip, time_ns now, struct link_rank *ret_rank)
{
    const struct link_sighting *sighting = &core->link.watches[vip].sighting;
    int best = SLOT_NONE;

    if (is_sighting_valid(core, sighting, now)) {
        best = sighting->node;
        *ret_rank = sighting->rank;
    }
    FOR_BITS(node, core->link_reports.heard) {
        if (!does_heard_node_hold_vip(core, node, vip, now)) {
            continue;
        }
        const struct link_rank rank = link_reports_get_rank(core, node, vip, now);
        if (best == SLOT_NONE || link_rule_is_better(&rank, ret_rank)) {
            best = node;
            *ret_rank = rank;
        }
    }
    return best;
}
