/* Defends stateless VIPs against other hosts, or gives way to them. See link_claims.h. */

#include "ownership/holder/link_claims.h"

#include <string.h>

#include "ownership/holder/conflict_watch.h"
#include "ownership/holder/early_failover.h"
#include "ownership/holder/holder_private.h"
#include "ownership/holder/holder_watch.h"
#include "ownership/holder/hook_repeat.h"
#include "ownership/holder/link_probes.h"
#include "ownership/holder/link_reports.h"
#include "ownership/holder/link_stages.h"
#include "ownership/holder/second_holders.h"

#define ACTIONS_PER_STEP_MAX 192

/* A node that has lost a conflict removes its address within this time. One that still answers will not. */
#define YIELD_NS (150 * MS)
#define CHECK_NS (100 * MS) /* A holder finds out within this time whether the other host still answers. */
#define CONFLICT_NS (1000 * MS)
#define RECLAIM_NS (500 * MS) /* A leased owner announces again when the other node has yielded. */
#define RECLAIMS_MAX 2        /* It answers so many claims at once within that time. */
/* The loser holds the VIP for so many heartbeats, from which the winner learns that it must announce it. */
#define CONTACT_HEARTBEATS 3
/* A node that has probed needs this long to take a VIP that has become free. It probes less often for each
 * VIP if there are many. */
#define BID_NS (3000 * MS)
#define BID_NS_PER_VIP (250 * MS)

static const uint8_t UNKNOWN_MAC[MAC_SIZE];

static bool is_holding(const struct core *core, unsigned vip, time_ns now)
{
    return bit_get(core->agent.present, vip) && core_may_hold(core, (int)vip, now);
}

static bool is_leased_owner(const struct core *core, unsigned vip, time_ns now)
{
    return core->table->vips[vip].owner == core->slot && core->link.watches[vip].stage <= LINK_SILENT &&
           link_has_quorum_lease(core, now);
}

/* A member that is not heard counts as able to serve. */
static bool is_fitter(const struct core *core, int member, unsigned vip, time_ns now)
{
    if (!link_reports_is_believed(core, member, now)) {
        return link_yields_to_prober(core, &core->table->vips[vip], member);
    }
    return link_reports_get_fitness(core, member, vip) < link_reports_get_fitness(core, core->slot, vip);
}

int link_claims_find_stand_in(const struct core *core, unsigned vip, time_ns now)
{
    const struct link_watch *watch = &core->link.watches[vip];
    int holder = watch->presumed.node - 1;

    if (watch->stage < LINK_WATCHING || watch->stage >= LINK_FREE || !watch->is_confirmed) {
        return SLOT_NONE;
    }
    if (core->table->vips[vip].owner != core->slot || !link_has_quorum_lease(core, now)) {
        return SLOT_NONE;
    }
    return holder != core->slot && is_fitter(core, holder, vip, now) ? holder : SLOT_NONE;
}

/* ---------------------------------------------------------------- Giving way */

/* The host to which this node leaves a VIP. */
struct taker
{
    int member; /* or SLOT_NONE */
    const uint8_t *mac;
    time_ns probe_at; /* when this node begins to verify that the host has the VIP */
};

static void give_way(struct core *core, unsigned vip, const struct taker *taker, time_ns now,
                     struct actions *actions)
{
    struct link_watch *watch = link_get_watch(core, vip);

    if (watch->stage == LINK_HOLDING) {
        conflict_watch_log_host(core, LOG_LINK_YIELD, vip, taker->mac, actions);
    }
    link_enter_stage(core, vip, LINK_WATCHING, taker->probe_at);
    link_record_holder(core, vip, taker->member, now);
    if (taker->member == SLOT_NONE) {
        memcpy(watch->presumed.mac, taker->mac, MAC_SIZE);
    }
}

static bool has_vip(const struct core *core, unsigned vip, time_ns now)
{
    return core->link.watches[vip].stage == LINK_HOLDING || is_leased_owner(core, vip, now);
}

static void give_way_with_group(struct core *core, unsigned claimed, const struct taker *taker, time_ns now,
                                struct actions *actions)
{
    int group = core->table->vips[claimed].group;
    bool had_vip = has_vip(core, claimed, now);

    give_way(core, claimed, taker, now, actions);
    if (group == SLOT_NONE || !had_vip) {
        return;
    }
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        if (core->table->vips[vip].group == group && has_vip(core, vip, now)) {
            give_way(core, vip, taker, now, actions);
        }
    }
}

/* Returns whether this node leaves the VIP to a member whose frame shows that it can serve. */
static bool gives_way_to_bid(const struct core *core, unsigned vip, int member, time_ns now)
{
    bool is_owner = is_leased_owner(core, vip, now);

    if (member == SLOT_NONE || (!is_owner && core->link.watches[vip].stage <= LINK_WATCHING)) {
        return false;
    }
    if (is_owner && core->table->nodes[member].status == NODE_ADMITTED && !core->link_reports.is_unrecorded) {
        return false; /* The leader gives the VIP to that node if it should have it. */
    }
    return is_fitter(core, member, vip, now);
}

/* The bidder probes only a few VIPs, but is as fit for all others that have the same checks. */
static void give_way_to_bid(struct core *core, const struct link_frame *frame, struct actions *actions)
{
    unsigned probed = frame->vip;
    const struct table *table = core->table;
    const struct taker taker = {.member = frame->member,
                                .mac = frame->mac,
                                .probe_at = frame->now + BID_NS + core->link.n_governed * BID_NS_PER_VIP};

    give_way_with_group(core, probed, &taker, frame->now, actions);
    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        const struct vip *vip = &table->vips[slot];
        bool is_alike = vip->group == SLOT_NONE &&
                        vip->settings.nodes == table->vips[probed].settings.nodes &&
                        table_checks_of(table, vip) == table_checks_of(table, &table->vips[probed]) &&
                        core_link_for(core, (int)slot) == core_link_for(core, (int)probed);

        if (is_alike && gives_way_to_bid(core, slot, frame->member, frame->now)) {
            give_way(core, slot, &taker, frame->now, actions);
        }
    }
}

/* ---------------------------------------------------------------- Defending */

void link_claims_schedule_announcement(struct core *core, unsigned vip, time_ns at)
{
    core->link.has_announcements = true;
    link_get_watch(core, vip)->announce_at = at;
}

/* The other node yields the whole group, so the clients need an announcement for each of its VIPs. */
static void schedule_group_announcements(struct core *core, unsigned claimed, time_ns at)
{
    int group = core->table->vips[claimed].group;

    link_claims_schedule_announcement(core, claimed, at);
    if (group == SLOT_NONE) {
        return;
    }
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        if (core->table->vips[vip].group == group && link_get_watch(core, vip)->announce_at == 0) {
            link_claims_schedule_announcement(core, vip, at);
        }
    }
}

static void announce_if_due(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    struct link_watch *watch = link_get_watch(core, vip);

    if (watch->announce_at == 0) {
        return;
    }
    if (now < watch->announce_at || actions->n >= ACTIONS_PER_STEP_MAX) {
        core->link.has_announcements = true;
        return;
    }
    watch->announce_at = 0;
    watch->n_reclaims = 0;
    if (is_holding(core, vip, now)) {
        /* Only a new burst keeps to the limit. */
        bool is_limited = core->table->settings.announce_rate != 0;

        core_act(actions, is_limited ? ACT_ANNOUNCE : ACT_DEFEND, 0)->vip = (uint16_t)vip;
    }
}

/* Returns whether this node would keep the VIP against a member that claims it. */
static bool goes_first(const struct core *core, unsigned vip, int member, time_ns now)
{
    if (link_reports_holds_vip(core, member, vip, now)) {
        return !link_reports_does_node_win(core, member, vip, now);
    }
    if (link_reports_get_fitness(core, core->slot, vip) != LINK_FIT) {
        return false; /* That node takes a VIP that is held only if it is fitter. */
    }
    return core->link.watches[vip].attended_at == 0 &&
           link_goes_before(core->table, link_get_ranking_vip(core, vip), core->slot, member);
}

/* Returns whether the member is known to be less fit. It then gives way to the very probe that it answers. */
static bool yields_to_probe(const struct core *core, unsigned vip, int member, time_ns now)
{
    return link_reports_is_believed(core, member, now) &&
           link_reports_get_fitness(core, core->slot, vip) < link_reports_get_fitness(core, member, vip);
}

/* Gives the other host time to yield, and then probes whether it has. The VIP is announced only afterwards,
 * so that a holder that must yield after all has not drawn the clients to itself. */
static void await_yield(struct core *core, unsigned vip, time_ns now)
{
    struct link_watch *watch = link_get_watch(core, vip);

    watch->defended_at = now;
    watch->needs_check = true;
    watch->due = now + YIELD_NS;
    schedule_group_announcements(core, vip, now + YIELD_NS + CHECK_NS);
}

/* If the budget has no room for this frame, the announcement that the caller has scheduled must do. */
static void answer_claim(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    if (link_probes_charge_defence(core, now)) {
        core_act(actions, ACT_DEFEND, 0)->vip = (uint16_t)vip;
    }
}

/* A better node whose kernel has only replied to a probe does not know of this holder, and would leave this
 * holder's clients with outdated caches. A claim that only that node receives makes it announce the VIP. */
static void challenge_sender(const struct link_frame *frame, struct actions *actions)
{
    struct action *action = core_act(actions, ACT_CHALLENGE, 0);

    action->challenge.vip = (uint16_t)frame->vip;
    memcpy(action->challenge.mac, frame->mac, MAC_SIZE);
}

/* Returns whether this node keeps a VIP that it holds by the link's decision. ARP does not show whether the
 * sender has a lease, or another table. So this node defends the VIP once against a worse node, and yields if
 * that has no effect. It yields to a stranger that answers a further probe. */
static bool defend_vip(struct core *core, const struct link_frame *frame, bool is_answer,
                       struct actions *actions)
{
    unsigned vip = frame->vip;
    int member = frame->member;
    time_ns now = frame->now;
    const struct link_watch *watch = link_get_watch(core, vip);
    bool is_in_contact =
        link_reports_holds_vip(core, member, vip, now) && link_reports_is_heard_by(core, member);
    bool is_first = member == SLOT_NONE ? !is_answer : goes_first(core, vip, member, now);

    if (!bit_get(core->agent.present, vip) || is_in_contact) {
        return is_in_contact && is_first;
    }
    if (watch->defended_at != 0 && now < watch->defended_at + CONFLICT_NS) {
        return is_first && (now < watch->defended_at + YIELD_NS || yields_to_probe(core, vip, member, now));
    }
    if (!is_first && !is_answer) {
        return false;
    }
    await_yield(core, vip, now);
    if (member != SLOT_NONE && is_first) {
        answer_claim(core, vip, now, actions);
        second_holders_record_claim(core, member, now);
    } else if (member != SLOT_NONE && link_probes_charge_defence(core, now)) {
        challenge_sender(frame, actions);
    }
    return true;
}

/* A member that holds a stateless VIP by the link's decision is no sign of a split brain. The leased owner
 * only makes it yield, and then corrects the clients' caches. */
static void reclaim_vip(struct core *core, unsigned vip, int member, time_ns now, struct actions *actions)
{
    struct link_watch *watch = link_get_watch(core, vip);

    if (watch->n_reclaims >= RECLAIMS_MAX || !is_holding(core, vip, now)) {
        return;
    }
    if (watch->announce_at == 0) {
        schedule_group_announcements(core, vip, now + RECLAIM_NS);
    }
    watch->n_reclaims++;
    hook_repeat_record_vips(core, vip / 64, UINT64_C(1) << vip % 64, now);
    answer_claim(core, vip, now, actions);
    if (core->table->nodes[member].status != NODE_ADMITTED) {
        second_holders_record_claim(core, member, now);
    }
}

/* ---------------------------------------------------------------- Claims on the link */

/* Ends the rounds of probes that the claim answers. Returns whether there were any. */
static bool end_answered_rounds(struct core *core, unsigned vip, int member, time_ns now)
{
    struct probe_round round;
    bool is_answer = false;

    link_probes_record_claim(core, vip, now);
    early_failover_record_claim(core, vip, now);
    while (link_probes_take_answered_round(core, vip, &round)) {
        early_failover_handle_answer(core, &round, member, now);
        holder_watch_handle_answer(core, &round, vip, member, now);
        is_answer = true;
    }
    return is_answer;
}

static void handle_probe(struct core *core, const struct link_frame *frame, struct actions *actions)
{
    if (!frame->cannot_serve && !core_probing(core, (int)frame->vip) &&
        gives_way_to_bid(core, frame->vip, frame->member, frame->now)) {
        give_way_to_bid(core, frame, actions);
    }
}

static void give_way_to_sender(struct core *core, const struct link_frame *frame, struct actions *actions)
{
    struct taker taker = {frame->member, frame->mac, frame->now + LINK_WATCH_INTERVAL_NS};

    if (frame->sender == SENDER_VIRTUAL_MAC) { /* Only its probes have shown which member this is. */
        taker.member = link_claims_find_stand_in(core, frame->vip, frame->now);
    }
    give_way_with_group(core, frame->vip, &taker, frame->now, actions);
}

static void handle_claim_of_attended_vip(struct core *core, const struct link_frame *frame,
                                         struct actions *actions)
{
    if (gives_way_to_bid(core, frame->vip, frame->member, frame->now)) {
        give_way_to_sender(core, frame, actions);
    } else if (frame->sender == SENDER_MEMBER) {
        reclaim_vip(core, frame->vip, frame->member, frame->now, actions);
    }
}

/* Returns whether the frame shows that its sender serves the VIP. A VIP has `probe: no` if a proxy answers.
 */
static bool is_frame_of_holder(const struct core *core, const struct link_frame *frame)
{
    if (frame->kind == FRAME_ROUTER || frame->sender == SENDER_PROXY) {
        return false;
    }
    return frame->sender != SENDER_STRANGER || !core->table->vips[frame->vip].settings.no_probe;
}

static void handle_claim(struct core *core, const struct link_frame *frame, struct actions *actions)
{
    unsigned vip = frame->vip;
    const struct link_watch *watch = link_get_watch(core, vip);

    if (watch->stage > LINK_SILENT && (!is_frame_of_holder(core, frame) || !RULE(S3))) {
        return;
    }
    bool is_answer = end_answered_rounds(core, vip, frame->member, frame->now);
    if (watch->stage <= LINK_SILENT) {
        handle_claim_of_attended_vip(core, frame, actions);
        return;
    }
    if (watch->stage == LINK_HOLDING && defend_vip(core, frame, is_answer, actions)) {
        return;
    }
    /* The heartbeats of a believed holder decide whether this node goes on to take the VIP from it. */
    if (watch->stage == LINK_UNFIT ||
        (watch->stage != LINK_HOLDING && link_reports_holds_vip(core, frame->member, vip, frame->now))) {
        return;
    }
    give_way_to_sender(core, frame, actions);
}

bool link_claims_settles_frame(const struct core *core, const struct link_frame *frame)
{
    if (!bit_get(core->link.governed, frame->vip)) {
        return false;
    }
    return core->link.watches[frame->vip].stage > LINK_SILENT ||
           (frame->kind != FRAME_PROBE && frame->sender == SENDER_MEMBER);
}

void link_claims_handle_frame(struct core *core, const struct link_frame *frame, struct actions *actions)
{
    if (!bit_get(core->link.governed, frame->vip)) {
        return;
    }
    if (frame->kind == FRAME_PROBE) {
        handle_probe(core, frame, actions);
    } else {
        handle_claim(core, frame, actions);
    }
}

/* ---------------------------------------------------------------- Claims in heartbeats */

static bool must_give_way(const struct core *core, unsigned vip, int holder, time_ns now)
{
    const struct link_watch *watch = &core->link.watches[vip];

    if (watch->stage != LINK_HOLDING) {
        return is_fitter(core, holder, vip, now) && link_reports_is_held_elsewhere(core, vip, now);
    }
    time_ns contact_at = MAX(watch->holder_since, core->link_reports.believed_since[holder]);
    return link_reports_does_node_win(core, holder, vip, now) && link_reports_is_heard_by(core, holder) &&
           core->hearing[holder].heard >= contact_at + CONTACT_HEARTBEATS * core_interval(core) && RULE(S3);
}

void link_claims_step_vip(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    int holder = has_vip(core, vip, now) ? link_reports_find_holder(core, vip, now) : SLOT_NONE;

    if (holder != SLOT_NONE && must_give_way(core, vip, holder, now)) {
        const struct link *link = table_link_for(core->table, holder, &core->table->vips[vip]);
        const struct taker taker = {holder, link != NULL ? link->mac : UNKNOWN_MAC, now};

        give_way_with_group(core, vip, &taker, now, actions);
    }
    announce_if_due(core, vip, now, actions);
}
