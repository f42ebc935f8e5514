/* Applies the rule to all stateless VIPs. See stateless_scan.h. */

#include "ownership/holder/stateless/stateless_scan.h"

#include "ownership/holder/conflict_watch.h"
#include "ownership/holder/holder_private.h"
#include "ownership/holder/rival.h"
#include "ownership/holder/second_holders.h"
#include "ownership/holder/stateless/stateless_attendance.h"
#include "ownership/holder/stateless/stateless_reports.h"
#include "ownership/holder/stateless/stateless_requests.h"
#include "ownership/holder/stateless/stateless_rule.h"
#include "ownership/holder/stateless/stateless_scope.h"
#include "ownership/holder/stateless/stateless_sightings.h"

#define GRACE_NS (500 * MS)      /* The leader gets this long to replace an owner whose lease has ended. */
#define SECOND_BID_NS (300 * MS) /* Outside an early failover, two bids must be unanswered. */
#define TURN_NS (250 * MS)       /* A node waits this long for each better candidate. */
#define TURNS_MAX 4u
#define ATTENDED_NS (5000 * MS) /* A holder waits this long for a leased owner to take the VIP. */

/* Two holders exchange their reports for this long before either acts. */
#define CONTACT_NS (60 * MS)
/* The loser waits this long for the winner's announcement, and the winner for the loser to let go. */
#define CONTEST_NS (1000 * MS)
/* A switch that limits ARP may drop a new holder's beacons for this long, because of its announcements. */
#define NEW_HOLDER_NS (3000 * MS)
/* An isolated node gets no echo replies, so it has only those frames. It would also serve nobody. */
#define ISOLATED_PATIENCE_NS (8000 * MS)
#define STRANGER_MISSES_MAX 2

/* The facts about a VIP, or about all VIPs of a group, with the times from which the rest of them follow. */
struct survey
{
    struct link_facts facts;
    bool is_started;
    bool is_early;
    int holder;
    time_ns silent_since; /* since when the VIP has been free to be taken, or NEVER */
    time_ns contested_at; /* when this node first knew of a second holder, or NEVER */
    time_ns claimed_at;
};

void link_scan_enter_stage(struct core *core, unsigned vip, enum link_stage stage, time_ns now)
{
    struct link_watch *watch = &core->link.watches[vip];

    if (stage == watch->stage) {
        return;
    }
    core->link.n_active += watch->stage == LINK_IDLE;
    core->link.n_active -= stage == LINK_IDLE;
    if (stage == LINK_HOLDING || watch->stage == LINK_HOLDING) {
        bit_put(core->link.granted, vip, stage == LINK_HOLDING);
        core->link.n_granted -= watch->stage == LINK_HOLDING;
        core->link.n_granted += stage == LINK_HOLDING;
        core->link.have_grants_changed = true;
        core->due.heartbeat = true;
    }
    if (stage == LINK_IDLE) {
        watch->stranger = (struct link_stranger){0};
    }
    core->due.vips = true;
    watch->stage = stage;
    watch->since = now;
    watch->asked_at = 0;
}

int link_scan_find_stand_in(const struct core *core, unsigned vip, time_ns now)
{
    const struct link_watch *watch = &core->link.watches[vip];

    if (watch->stage != LINK_WATCHING && watch->stage != LINK_SEEKING) {
        return SLOT_NONE;
    }
    if (core->table->vips[vip].owner != core->slot || !link_has_quorum_lease(core, now)) {
        return SLOT_NONE;
    }
    return watch->holder_fitness < link_reports_get_fitness(core, core->slot, vip) ? watch->holder
                                                                                   : SLOT_NONE;
}

/* ---------------------------------------------------------------- The facts */

static bool is_link_up(const struct core *core, unsigned vip)
{
    const struct link *link = core_link_for(core, (int)vip);

    return link != NULL && link->up;
}

static bool is_candidate(const struct core *core, unsigned slot)
{
    const struct vip *vip = &core->table->vips[slot];

    /* Another host answered when the VIP was added, and may only be pausing (table/vip/first_probe.h). */
    if (core->shutdown.has_begun || core->pair.yield_at != 0 || vip->first_probe == FIRST_PROBE_MET_HOST) {
        return false;
    }
    if (!last_resort_allows_node(core->table, vip, core->slot)) {
        return false;
    }
    /* The drain of the last node leaves the VIP there, but no node takes it any more. */
    return !core->table->nodes[core->slot].draining || last_resort_find_nodes(core->table, vip, 0) != 0 ||
           (bit_get(core->agent.present, slot) && vip->owner == core->slot);
}

static bool has_vip_as_owner(const struct core *core, unsigned vip, time_ns now)
{
    if (core->table->vips[vip].owner != core->slot || !bit_get(core->agent.present, vip)) {
        return false;
    }
    /* Only the eBPF fence has gone on passing the VIP if a pause of this daemon has outlasted the lease. */
    return core_may_hold(core, (int)vip, now) ||
           (core->request.has_exact_fence && core_outlasts_hang(core, (int)vip));
}

static void record_holder(struct link_watch *watch, int holder, time_ns now)
{
    if (watch->holder != holder) {
        watch->holder = holder;
        watch->holder_since = now;
    }
}

/* Returns the member that is known to hold the VIP, and remembers it for the time when it falls silent. */
static int update_holder(struct core *core, unsigned vip, time_ns now, struct link_rank *ret_rank)
{
    struct link_watch *watch = &core->link.watches[vip];
    int owner = (int)core->table->vips[vip].owner;
    int holder = link_sightings_find_holder(core, vip, now, ret_rank);

    if (watch->stranger.n_unanswered >= STRANGER_MISSES_MAX && now >= watch->targeted_at + CONTACT_NS) {
        watch->stranger = (struct link_stranger){0};
    }
    if (watch->stage == LINK_HOLDING) {
        return holder;
    }
    if (holder != SLOT_NONE) {
        record_holder(watch, holder, now);
        watch->holder_fitness = ret_rank->fitness;
        link_requests_record_answer(core, holder, now + LINK_SIGHTING_NS);
    } else if (watch->stage == LINK_IDLE) {
        record_holder(watch, link_reports_lists_vip(core, owner, vip) ? owner : SLOT_NONE, now);
        watch->holder_fitness = LINK_DRAINED_AND_FAILING;
    } else if (watch->holder == core->slot || link_reports_is_heard(core, watch->holder)) {
        record_holder(watch, SLOT_NONE, now);
    }
    return holder;
}

static bool is_holder_known_by_frames(const struct core *core, const struct link_watch *watch)
{
    return watch->holder != SLOT_NONE && watch->sighting.at > core->hearing[watch->holder].heard;
}

/* Returns since when the VIP has been free to be taken, or NEVER. A known holder is a less fit one. */
static time_ns find_silence(struct core *core, unsigned vip, bool has_holder)
{
    const struct link_watch *watch = &core->link.watches[vip];

    if (watch->stage != LINK_SEEKING) {
        return NEVER;
    }
    if (has_holder) {
        return watch->since;
    }
    time_ns silence = link_requests_get_silence(core, vip);
    if (watch->is_adopted) {
        return watch->asked_at != 0 ? watch->asked_at
                                    : NEVER; /* This host would answer the echo requests itself. */
    }
    if (!is_holder_known_by_frames(core, watch)) {
        return silence;
    }
    if (core->is_isolated) {
        return MAX(silence, watch->sighting.at + ISOLATED_PATIENCE_NS);
    }
    return MAX(silence, watch->holder_since + NEW_HOLDER_NS);
}

/* Adds a VIP whose interface is up to the survey. */
static void survey_vip(struct core *core, unsigned vip, time_ns now, struct survey *survey)
{
    const struct link_watch *watch = &core->link.watches[vip];
    struct link_facts *facts = &survey->facts;
    struct link_rank rank;
    int holder = update_holder(core, vip, now, &rank);
    bool is_holding = watch->stage == LINK_HOLDING || has_vip_as_owner(core, vip, now);
    bool has_lost_stand_in = holder == SLOT_NONE && link_scan_find_stand_in(core, vip, now) != SLOT_NONE;
    bool is_attended = !has_lost_stand_in && link_attendance_covers_vip(core, vip, now);

    if (holder != SLOT_NONE && (!facts->has_holder || link_rule_is_better(&rank, &facts->holder))) {
        facts->has_holder = true;
        facts->holder = rank;
        survey->holder = holder;
    }
    facts->has_stranger |= is_holding ? watch->stranger.is_confirmed : watch->stranger.is_present;
    facts->is_holding |= is_holding;
    facts->is_attended &= is_attended;
    facts->is_leased_owner &= is_attended && core->table->vips[vip].owner == core->slot;
    survey->is_early &= !is_holder_known_by_frames(core, watch) &&
                        link_attendance_may_fail_over_early(core, vip, watch->holder);
    survey->claimed_at = MAX(survey->claimed_at, watch->claimed_at);
    if (watch->contested_at != 0) {
        survey->contested_at = MIN(survey->contested_at, watch->contested_at);
    }
    survey->silent_since = MAX(survey->silent_since, find_silence(core, vip, holder != SLOT_NONE));
}

/* A group does without a VIP whose interface is down, as a router's LAN address does without its WAN. */
static void add_to_survey(struct core *core, unsigned vip, time_ns now, struct survey *survey)
{
    uint64_t excluding_checks = last_resort_get_excluding_checks(core->table, &core->table->vips[vip]);

    if (!survey->is_started) {
        *survey =
            (struct survey){.facts = {.is_candidate = true, .is_attended = true, .is_leased_owner = true},
                            .is_started = true,
                            .is_early = true,
                            .contested_at = NEVER};
        survey->facts.self = link_reports_get_rank(core, core->slot, vip, now);
    }
    survey->facts.is_candidate &= is_candidate(core, vip);
    survey->facts.is_excluded |= !link_reports_passes_checks(core, vip, excluding_checks);
    if (is_link_up(core, vip)) {
        survey_vip(core, vip, now, survey);
    }
}

/* Counts the better candidates. Without a quorum, one that is not heard may still be on the link. */
static unsigned count_turns(const struct core *core, unsigned vip, time_ns now)
{
    const struct link_rank own = {.fitness = link_reports_get_fitness(core, core->slot, vip),
                                  .order = link_scope_get_order(core, vip, core->slot)};
    bool has_quorum = link_has_quorum_lease(core, now);
    unsigned n_turns = 0;

    FOR_MEMBERS_OF(node, member, core) {
        bool has_failed =
            node == core->link.watches[vip].holder ||
            (has_quorum && member->status != NODE_ADMITTED && !link_reports_is_heard(core, node));

        if (has_failed || member->leaving ||
            !last_resort_allows_node(core->table, &core->table->vips[vip], node)) {
            continue;
        }
        const struct link_rank rank = {.fitness = link_reports_get_fitness(core, node, vip),
                                       .order = link_scope_get_order(core, vip, node)};
        n_turns += link_rule_is_better(&rank, &own);
    }
    return MIN(n_turns, TURNS_MAX);
}

static bool is_own_turn(const struct core *core, unsigned vip, const struct survey *survey, time_ns now)
{
    if (survey->silent_since == NEVER) {
        return false;
    }
    time_ns wait = survey->is_early ? 0 : SECOND_BID_NS;
    unsigned n_turns = core->link.watches[vip].is_adopted ? 0 : count_turns(core, vip, now);

    return now >= survey->silent_since + wait + n_turns * TURN_NS;
}

static bool may_let_go(const struct survey *survey, time_ns now)
{
    if (survey->contested_at == NEVER || now < survey->contested_at + CONTACT_NS) {
        return false;
    }
    return survey->claimed_at + CONTEST_NS > survey->contested_at || now >= survey->contested_at + CONTEST_NS;
}

static struct link_facts complete_facts(const struct core *core, unsigned vip, const struct survey *survey,
                                        time_ns now)
{
    const struct link_watch *watch = &core->link.watches[vip];
    struct link_facts facts = survey->facts;

    facts.stage = watch->stage;
    if (!is_link_up(core, vip)) {
        return (struct link_facts){.is_candidate = facts.is_candidate,
                                   .is_excluded = true,
                                   .is_attended = link_attendance_covers_vip(core, vip, now),
                                   .is_grace_over = true};
    }
    facts.is_grace_over = survey->is_early || watch->is_adopted ||
                          (watch->stage == LINK_GRACE && now >= watch->since + GRACE_NS) ||
                          (facts.is_holding && now >= link_attendance_get_continuation(core));
    facts.is_own_turn = is_own_turn(core, vip, survey, now);
    facts.may_let_go = may_let_go(survey, now);
    facts.is_relieved = watch->stage == LINK_HOLDING && facts.is_attended &&
                        ((agent_is_fence_open(core, now) && right_allowed(core, vip, now)) ||
                         !bit_get(core->agent.present, vip) || now >= watch->since + ATTENDED_NS);
    return facts;
}

/* ---------------------------------------------------------------- The consequences */

/* The winner of two holders announces the VIP at once, and again when the other one has let go. */
static void step_contest(struct core *core, unsigned vip, const struct link_facts *facts, time_ns now)
{
    struct link_watch *watch = &core->link.watches[vip];

    core->link.busy_until = MAX(core->link.busy_until, now + CONTEST_NS);
    if (watch->contested_at == 0) {
        watch->contested_at = now;
    }
    if (now < watch->contested_at + CONTACT_NS) {
        second_holders_record_suspicion(core, now);
        return;
    }
    if (facts->has_holder || facts->has_stranger || watch->stranger.is_present) {
        if (watch->defended_at == 0 && !link_rule_loses(facts)) {
            watch->defended_at = now;
            second_holders_announce_vip(core, vip);
        }
        return;
    }
    /* Switches limit ARP, so the second announcement waits unless the other holder has had the last word. */
    if (watch->claimed_at < watch->defended_at && now < watch->defended_at + CONTEST_NS) {
        return;
    }
    watch->contested_at = 0;
    watch->defended_at = 0;
    second_holders_record_end(core, vip, now);
}

static void log_yield(const struct core *core, unsigned vip, const struct survey *survey,
                      struct actions *actions)
{
    const struct link *link = survey->facts.has_holder
                                  ? table_link_for(core->table, survey->holder, &core->table->vips[vip])
                                  : NULL;

    conflict_watch_log_host(core, LOG_LINK_YIELD, vip,
                            link != NULL ? link->mac : core->link.watches[vip].stranger.mac, actions);
}

static void take_vip(struct core *core, unsigned vip, const struct link_facts *facts, time_ns now,
                     struct actions *actions)
{
    struct link_watch *watch = &core->link.watches[vip];

    record_holder(watch, core->slot, now);
    if (facts->has_holder && !bit_get(core->agent.present, vip)) {
        watch->defended_at = now; /* The VIP is announced when it has its address. */
    }
    if (rival_has_vip(core, vip)) {
        rival_forget(core, vip, actions);
    }
    core_log(actions, LOG_LINK_TAKE, core->slot, (int)vip, 0);
}

static void request_frames(struct core *core, unsigned vip, bool is_holding, time_ns now)
{
    const struct link_watch *watch = &core->link.watches[vip];
    const struct link_stranger *stranger = &watch->stranger;
    bool is_contest_open = watch->contested_at != 0 && watch->defended_at == 0;
    struct link_rank rank;

    if (is_holding) {
        link_requests_want_answer(core, vip, now);
    }
    if (stranger->is_present) {
        link_requests_want_bid(core, vip, !stranger->is_confirmed || stranger->n_unanswered > 0, now);
    } else if (is_contest_open || watch->is_adopted || watch->stage == LINK_HOLDING) {
        link_requests_want_bid(core, vip, is_contest_open || watch->is_adopted, now);
    } else if (watch->stage == LINK_SEEKING &&
               link_sightings_find_holder(core, vip, now, &rank) == SLOT_NONE) {
        link_requests_want_holder(core, vip, now);
    }
}

static void step_vip(struct core *core, unsigned vip, const struct survey *survey, time_ns now,
                     struct actions *actions)
{
    struct link_watch *watch = &core->link.watches[vip];
    const struct link_facts facts = complete_facts(core, vip, survey, now);
    enum link_stage stage = link_rule_decide(&facts);

    if (stage == LINK_HOLDING && watch->stage != LINK_HOLDING) {
        take_vip(core, vip, &facts, now, actions);
    } else if (stage != LINK_HOLDING && watch->stage == LINK_HOLDING && link_rule_loses(&facts)) {
        log_yield(core, vip, survey, actions);
        core->link.has_news = true; /* The next scan records the other holder. */
    }
    link_scan_enter_stage(core, vip, stage, now);
    if (watch->is_adopted && (stage != LINK_SEEKING || now >= core->agent.adopt_by)) {
        watch->is_adopted = false;
        core->due.vips = true;
    }
    if (stage == LINK_HOLDING && !facts.is_attended) {
        watch->since = now;
    }
    bool is_holding = stage == LINK_HOLDING || (stage <= LINK_GRACE && has_vip_as_owner(core, vip, now));
    if (!is_holding) {
        watch->contested_at = 0;
        watch->defended_at = 0;
    } else if (watch->contested_at != 0 || facts.has_holder || facts.has_stranger ||
               watch->stranger.is_present) {
        step_contest(core, vip, &facts, now);
    }
    if (is_link_up(core, vip)) {
        request_frames(core, vip, is_holding, now);
    }
}

void link_scan_vips(struct core *core, time_ns now, struct actions *actions)
{
    struct survey groups[GROUPS_MAX] = {0};
    uint64_t stand_in_vips = 0;

    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        int group = core->table->vips[vip].group;

        if (group != SLOT_NONE) {
            add_to_survey(core, vip, now, &groups[group]);
        }
    }
    core->link.stand_in = 0;
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        int group = core->table->vips[vip].group;
        struct survey single = {0};

        if (group == SLOT_NONE) {
            add_to_survey(core, vip, now, &single);
        }
        step_vip(core, vip, group == SLOT_NONE ? &single : &groups[group], now, actions);
        /* The other nodes may not hear a stand-in, so the owner's heartbeats name it. */
        int stand_in = link_scan_find_stand_in(core, vip, now);
        if (stand_in != SLOT_NONE) {
            stand_in_vips |= stateless_get_holdings_bit(vip);
            core->link.stand_in = (uint8_t)(stand_in + 1);
        }
    }
    core->due.heartbeat |= stand_in_vips != core->link.stand_in_vips;
    core->link.stand_in_vips = stand_in_vips;
    link_requests_finish_scan(core, now, actions);
}
