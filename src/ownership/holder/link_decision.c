/* Takes each unattended stateless VIP through the stages of `enum link_stage`. See link_decision.h. */

#include "ownership/holder/link_decision.h"

#include <string.h>

#include "ownership/holder/continuation.h"
#include "ownership/holder/early_failover.h"
#include "ownership/holder/holder_private.h"
#include "ownership/holder/holder_watch.h"
#include "ownership/holder/link_candidates.h"
#include "ownership/holder/link_claims.h"
#include "ownership/holder/link_probes.h"
#include "ownership/holder/link_reports.h"
#include "ownership/holder/link_stages.h"
#include "ownership/holder/rival.h"
#include "ownership/holder/second_holders.h"
#include "table/stateless.h"

#define SCAN_INTERVAL_NS (50 * MS)
#define SCAN_NS_PER_VIP 20000u /* With thousands of VIPs, the scans are further apart. */

#define FREE_NS                                                                                              \
    (1500 * MS) /* A free VIP waits this long for another host to give up the rest of its group. */
#define DEADLINE_NS (1000 * MS)
#define HANDOVER_NS (3000 * MS) /* An owner waits this long for the leader to prefer the serving node. */
#define ATTENDED_NS (5000 * MS) /* A holder waits this long for a leased owner's announcement. */

/* What one scan has found out about each group. */
struct group_survey
{
    bool lacks_candidate[GROUPS_MAX];
    bool is_excluded[GROUPS_MAX];
    bool is_unprobed[GROUPS_MAX]; /* An unattended VIP of the group is not known to be free. */
    bool has_holder[GROUPS_MAX];  /* Another host has a VIP of the group. */
};

/* ---------------------------------------------------------------- Which VIPs take part */

static bool has_link_to_ask(const struct core *core, const struct vip *vip)
{
    /* The entry that made the VIP stateless may be one that the cluster has never committed. */
    if (core->has_stored_table && !kind_change_is_committed(core->table, vip) && RULE(S5)) {
        return false;
    }
    return stateless_applies_to_vip(core->table, vip) && vip_is_announced(vip);
}

static void find_governed_vips(struct core *core, uint64_t ret[BIT_WORDS])
{
    bool is_group_excluded[GROUPS_MAX] = {0};

    FOR_VIPS(slot, vip, core->table) {
        if (vip->group != SLOT_NONE && vip->settings.enabled && !has_link_to_ask(core, vip)) {
            is_group_excluded[vip->group] = true;
        }
    }
    memset(core->link.first_of_group, UINT8_MAX, sizeof core->link.first_of_group);
    FOR_VIPS(slot, vip, core->table) {
        if (!vip->settings.enabled || !(has_link_to_ask(core, vip) || !RULE(S1))) {
            continue;
        }
        if (vip->group != SLOT_NONE && is_group_excluded[vip->group] && RULE(S1)) {
            continue;
        }
        if (vip->group != SLOT_NONE && core->link.first_of_group[vip->group] == UINT16_MAX) {
            core->link.first_of_group[vip->group] = (uint16_t)slot;
        }
        bit_put(ret, (unsigned)slot, true);
    }
}

void link_decision_table_changed(struct core *core)
{
    uint64_t governed[BIT_WORDS] = {0};

    if (stateless_is_used(core->table)) {
        find_governed_vips(core, governed);
    }
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        if (!bit_get(governed, vip) ||
            !addr_equal(&link_get_watch(core, vip)->addr, &core->table->vips[vip].address.addr)) {
            link_enter_stage(core, vip, LINK_IDLE, 0);
            link_get_watch(core, vip)->found_on = 0;
        }
    }
    memcpy(core->link.governed, governed, core->words * sizeof governed[0]);
    core->link.n_governed = 0;
    core->link.nodes = 0;
    core->link.has_vip_without_owner = false;
    FOR_VIP_BITS(slot, core, governed[w]) {
        const struct vip *vip = &core->table->vips[slot];

        link_get_watch(core, slot)->addr = vip->address.addr;
        core->link.n_governed++;
        core->link.has_vip_without_owner |= vip->owner == SLOT_NONE;
        if (vip->owner != SLOT_NONE) {
            core->link.nodes |= 1ull << vip->owner;
        }
        if (vip->prev != SLOT_NONE && core->table->nodes[vip->prev].status != NODE_CLEARED) {
            core->link.nodes |= 1ull << vip->prev;
        }
    }
    early_failover_table_changed(core);
}

/* ---------------------------------------------------------------- From stage to stage */

/* Returns whether the VIP's owner has failed, or is this node and keeps the VIP beyond its lease. */
static bool needs_no_probe(const struct core *core, unsigned vip, time_ns now)
{
    return early_failover_may_take_vip(core, vip) || continuation_keeps_vip(core, vip, now);
}

static bool has_stand_in(const struct core *core, unsigned vip, time_ns now)
{
    return link_claims_find_stand_in(core, vip, now) != SLOT_NONE;
}

static bool is_unattended(const struct core *core, unsigned vip, time_ns now)
{
    return needs_no_probe(core, vip, now) || has_stand_in(core, vip, now) || rival_has_vip(core, vip) ||
           link_is_vip_unattended(core, &core->table->vips[vip], now) ||
           link_reports_is_vip_neglected(core, vip, now);
}

/* Returns whether the VIP skips the stages before LINK_FREE. */
static bool is_free_at_once(const struct core *core, unsigned vip, time_ns now)
{
    return core->link.watches[vip].stage <= LINK_SILENT && needs_no_probe(core, vip, now);
}

static bool may_hold_vip(const struct core *core, unsigned vip)
{
    return link_is_up_for_vip(core, &core->table->vips[vip]) &&
           link_passes_excluding_checks(core, &core->table->vips[vip], bit_get(core->agent.present, vip));
}

/* Returns whether the rest of a group may be held without this VIP, as a router's LAN address while its WAN
 * has no carrier. A holder first lets go of all, which is the quickest way to a fitter node. */
static bool can_group_do_without(const struct core *core, unsigned vip)
{
    return !link_is_up_for_vip(core, &core->table->vips[vip]) && !bit_get(core->agent.present, vip) &&
           link_passes_excluding_checks(core, &core->table->vips[vip], false);
}

static void survey_groups(const struct core *core, time_ns now, struct group_survey *survey)
{
    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        const struct vip *vip = &core->table->vips[slot];
        enum link_stage stage = core->link.watches[slot].stage;

        if (vip->group == SLOT_NONE) {
            continue;
        }
        bool is_free = stage >= LINK_FREE || is_free_at_once(core, slot, now);
        survey->lacks_candidate[vip->group] |= !link_is_candidate(core, vip);
        if (can_group_do_without(core, slot)) {
            continue;
        }
        survey->is_excluded[vip->group] |= !may_hold_vip(core, slot);
        survey->is_unprobed[vip->group] |= !is_free && is_unattended(core, slot, now);
        survey->has_holder[vip->group] |= stage == LINK_WATCHING;
    }
}

static void take_vip(struct core *core, unsigned vip, time_ns now, struct actions *actions)
{
    link_enter_stage(core, vip, LINK_HOLDING, now + LINK_WATCH_INTERVAL_NS);
    link_record_holder(core, vip, core->slot, now);
    holder_watch_record_taken_vip(core, now);
    core_log(actions, LOG_LINK_TAKE, core->slot, (int)vip, 0);
}

/* Handles a VIP that the cluster attends to. Its holder keeps it until the owner has it. */
static void step_attended_vip(struct core *core, unsigned vip, time_ns now)
{
    struct link_watch *watch = link_get_watch(core, vip);

    if (watch->stage != LINK_HOLDING) {
        link_enter_stage(core, vip, LINK_IDLE, 0);
        return;
    }
    if (watch->attended_at == 0) {
        watch->attended_at = now;
    }
    bool has_it_by_lease = agent_is_fence_open(core, now) && right_allowed(core, vip, now);
    if (has_it_by_lease) { /* The previous owner may have announced the VIP after this node. */
        link_claims_schedule_announcement(core, vip, now);
    }
    if (has_it_by_lease || now >= watch->attended_at + ATTENDED_NS || !bit_get(core->agent.present, vip)) {
        link_enter_stage(core, vip, LINK_IDLE, 0);
    }
}

/* Advances a VIP that `holder` is believed to hold. This node takes it only if it is fitter, and needs no
 * probe for that. Returns whether the VIP may be taken now. */
static bool step_vip_of_believed_holder(struct core *core, unsigned vip, int holder, time_ns now)
{
    const struct link_watch *watch = link_get_watch(core, vip);

    if (link_reports_get_fitness(core, holder, vip) <= link_reports_get_fitness(core, core->slot, vip)) {
        link_enter_stage(core, vip, LINK_WATCHING, now);
        link_record_holder(core, vip, holder, now);
        return false;
    }
    if (watch->stage == LINK_FREE) {
        return true;
    }
    if (watch->stage <= LINK_WATCHING) {
        link_wait_for_turn(core, vip, now);
    } else if (now >= watch->due) {
        link_enter_stage(core, vip, LINK_FREE, now);
        core->link.scan_at = now;
    }
    return false;
}

static void step_free_vip(struct core *core, unsigned vip, const struct group_survey *survey, time_ns now,
                          struct actions *actions)
{
    int group = core->table->vips[vip].group;

    if (group == SLOT_NONE || !survey->is_unprobed[group]) {
        take_vip(core, vip, now, actions);
    } else if (survey->has_holder[group] && now >= link_get_watch(core, vip)->due + FREE_NS) {
        link_enter_stage(core, vip, LINK_WATCHING, now);
    }
}

static void step_unattended_vip(struct core *core, unsigned vip, const struct group_survey *survey,
                                time_ns now, struct actions *actions)
{
    struct link_watch *watch = link_get_watch(core, vip);
    bool is_seeking = watch->stage > LINK_SILENT && watch->stage < LINK_HOLDING;
    int holder = is_seeking ? link_reports_find_holder(core, vip, now) : SLOT_NONE;

    if (holder != SLOT_NONE && !step_vip_of_believed_holder(core, vip, holder, now)) {
        return;
    }
    switch (watch->stage) {
    case LINK_IDLE:
        link_enter_stage(core, vip, LINK_SILENT, now + LINK_SILENCE_NS);
        break;
    case LINK_SILENT:
        if (now >= watch->due && core_may_hold(core, (int)vip, now) && bit_get(core->agent.present, vip)) {
            take_vip(core, vip, now, actions); /* This node has been continuing its lease alone. */
        } else if (now >= watch->due) {
            link_wait_for_turn(core, vip, now);
        }
        break;
    case LINK_UNFIT:
        link_wait_for_turn(core, vip, now);
        break;
    case LINK_WAITING:
        if (now >= watch->due) {
            link_enter_stage(core, vip, LINK_PROBING, now);
        }
        break;
    case LINK_WATCHING: /* holder_watch.c ends these two stages. */
    case LINK_PROBING:
        break;
    case LINK_FREE:
        step_free_vip(core, vip, survey, now, actions);
        break;
    case LINK_HOLDING:
        watch->attended_at = 0;
        break;
    }
}

static void step_vip(struct core *core, unsigned slot, const struct group_survey *survey, time_ns now,
                     struct actions *actions)
{
    const struct vip *vip = &core->table->vips[slot];
    const struct link_watch *watch = link_get_watch(core, slot);
    bool has_group = vip->group != SLOT_NONE;

    link_claims_step_vip(core, slot, now, actions);
    if (has_group ? survey->lacks_candidate[vip->group] : !link_is_candidate(core, vip)) {
        link_enter_stage(core, slot, LINK_IDLE, 0);
        return;
    }
    if (is_free_at_once(core, slot, now)) {
        link_enter_stage(core, slot, LINK_FREE, now);
    }
    if (watch->stage >= LINK_FREE && rival_has_vip(core, slot)) {
        rival_forget(core, slot, actions);
    }
    bool lacks_holder = is_unattended(core, slot, now);
    bool is_due = watch->stage > LINK_SILENT || (watch->stage == LINK_SILENT && now >= watch->due);
    bool is_excluded = (has_group && survey->is_excluded[vip->group]) || !may_hold_vip(core, slot);
    if (is_due && is_excluded && !has_stand_in(core, slot, now)) {
        link_enter_stage(core, slot, lacks_holder ? LINK_UNFIT : LINK_IDLE, 0);
    } else if (lacks_holder) {
        step_unattended_vip(core, slot, survey, now, actions);
    } else {
        step_attended_vip(core, slot, now);
    }
}

static bool has_work(const struct core *core, time_ns now)
{
    if (core->link.n_active > 0 || core->link.has_announcements || !core->caught_up ||
        core->early.missing != 0 || continuation_is_due(core, now) || link_reports_need_scan(core, now)) {
        return true;
    }
    if (core->link.has_vip_without_owner && !link_has_quorum_lease(core, now)) {
        return true;
    }
    FOR_BITS(node, core->link.nodes) {
        if (!link_is_node_leased(core, node, now)) {
            return true;
        }
    }
    return false;
}

/* The other nodes may not hear a stand-in, so the owner's heartbeats name it. */
static void summarise_stand_ins(struct core *core, time_ns now)
{
    uint64_t vips = 0;

    core->link.stand_in = 0;
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        int member = link_claims_find_stand_in(core, vip, now);

        if (member != SLOT_NONE) {
            vips |= stateless_get_holdings_bit(vip);
            core->link.stand_in = (uint8_t)(member + 1);
        }
    }
    core->due.heartbeat |= vips != core->link.stand_in_vips;
    core->link.stand_in_vips = vips;
}

static void scan_vips(struct core *core, time_ns now, struct actions *actions)
{
    struct group_survey survey = {0};

    core->link.scan_at = now + MAX(SCAN_INTERVAL_NS, (time_ns)core->link.n_governed * SCAN_NS_PER_VIP);
    core->link.has_announcements = false;
    survey_groups(core, now, &survey);
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        step_vip(core, vip, &survey, now, actions);
    }
    summarise_stand_ins(core, now);
    holder_watch_start_rounds(core, now, actions);
}

static void step_probes(struct core *core, time_ns now, struct actions *actions)
{
    struct probe_round round;

    link_probes_step(core, now, actions);
    while (link_probes_take_silent_round(core, now, &round)) {
        if (round.purpose == ROUND_EARLY) {
            early_failover_handle_silence(core, &round, now);
        } else {
            holder_watch_handle_silence(core, &round, now);
        }
    }
}

/* While this daemon was paused, the kernel closed the packet fence, and another node may have taken its VIPs.
 */
static void give_up_after_missed_deadline(struct core *core, time_ns now)
{
    if (core->link.deadline == 0 || now < core->link.deadline) {
        return;
    }
    FOR_VIP_BITS(vip, core, core->link.granted[w]) {
        if (!core_outlasts_hang(core, (int)vip)) {
            link_enter_stage(core, vip, LINK_WAITING, now);
        }
    }
}

static void renew_deadline(struct core *core, time_ns now, struct actions *actions)
{
    bool is_due = core->link.n_granted > 0 && now + DEADLINE_NS >= core->link.deadline + SCAN_INTERVAL_NS;

    if (!is_due && !core->link.have_grants_changed) {
        return;
    }
    if (core->link.have_grants_changed) {
        core->link.holdings = 0;
        for (unsigned word = 0; word < core->words; word++) {
            core->link.holdings |= core->link.granted[word];
        }
    }
    core->link.deadline = core->link.n_granted > 0 ? now + DEADLINE_NS : 0;
    struct action *action = core_act(actions, ACT_LINK_DEADLINE, 0);
    action->link.deadline = core->link.deadline;
    action->link.have_vips_changed = core->link.have_grants_changed;
    core->link.have_grants_changed = false;
}

static void track_quorum_lease(struct core *core, time_ns now)
{
    if (!link_has_quorum_lease(core, now)) {
        core->link.leased_since = 0;
    } else if (core->link.leased_since == 0) {
        core->link.leased_since = now;
    }
}

void link_decision_step(struct core *core, time_ns now, struct actions *actions)
{
    bool knows_table = core->caught_up || core->has_stored_table;

    track_quorum_lease(core, now);
    link_reports_step(core, now, actions);
    if (core->caught_up && !core->agent.awaits_fence) {
        early_failover_step(core, now, actions);
    }
    continuation_step(core);
    step_probes(core, now, actions);
    if (core->link.n_governed > 0 && knows_table && !core->agent.awaits_fence && has_work(core, now)) {
        give_up_after_missed_deadline(core, now);
        if (now >= core->link.scan_at) {
            scan_vips(core, now, actions);
        }
        core_deadline(actions, core->link.scan_at);
    }
    renew_deadline(core, now, actions);
    second_holders_step(core, now, actions);
}

/* ---------------------------------------------------------------- What the rest of the core asks */

bool core_watches_link(const struct core *core, int vip)
{
    if (vip < 0) {
        return false;
    }
    return core_asks_link(core, vip) ||
           (core->link.n_active > 0 && core->link.watches[vip].stage > LINK_SILENT);
}

bool core_holds_by_link(const struct core *core, int vip)
{
    /* The daemon also asks between a change of the table and the core's next step. */
    return vip >= 0 && bit_get(core->link.granted, (unsigned)vip) &&
           addr_equal(&core->link.watches[vip].addr, &core->table->vips[vip].address.addr) &&
           (stateless_applies_to_vip(core->table, &core->table->vips[vip]) || !RULE(S1));
}

bool core_holds_any_by_link(const struct core *core)
{
    return core->link.n_granted > 0;
}

int core_get_link_holder(const struct core *core, const struct addr *addr)
{
    int vip = core->link.n_active > 0 ? table_vip_by_addr(core->table, addr) : SLOT_NONE;

    if (vip == SLOT_NONE) {
        return SLOT_NONE;
    }
    const struct link_watch *watch = &core->link.watches[vip];
    if (watch->stage == LINK_HOLDING) {
        return bit_get(core->agent.present, (unsigned)vip) ? core->slot : SLOT_NONE;
    }
    return watch->stage == LINK_WATCHING && watch->holder != core->slot + 1 ? watch->holder - 1 : SLOT_NONE;
}

int core_get_stand_in(const struct core *core, const struct addr *addr, time_ns now)
{
    int vip = core->link.n_governed > 0 ? table_vip_by_addr(core->table, addr) : SLOT_NONE;

    if (vip == SLOT_NONE || !bit_get(core->link.governed, (unsigned)vip)) {
        return SLOT_NONE;
    }
    int owner = (int)core->table->vips[vip].owner;
    if (owner == core->slot) {
        return link_claims_find_stand_in(core, (unsigned)vip, now);
    }
    if (owner == SLOT_NONE || core_silent(core, owner, now) ||
        link_reports_holds_vip(core, owner, (unsigned)vip, now)) {
        return SLOT_NONE;
    }
    const struct heartbeat *last = &core->hearing[owner].last;
    if (!stateless_is_in_holdings(last->stand_in_vips, (unsigned)vip) || last->stand_in > NODES_MAX) {
        return SLOT_NONE;
    }
    return last->stand_in - 1;
}

uint64_t core_get_link_holder_ms(const struct core *core, const struct addr *addr, time_ns now)
{
    int vip = table_vip_by_addr(core->table, addr);

    if (vip == SLOT_NONE || core->link.watches[vip].holder == 0) {
        return 0;
    }
    return (now - MIN(now, core->link.watches[vip].holder_since)) / MS;
}

bool link_decision_holds_vip(const struct core *core, unsigned vip, time_ns now)
{
    return now < core->link.deadline && core_holds_by_link(core, (int)vip);
}

bool link_decision_blocks_vip(const struct core *core, unsigned vip, time_ns now)
{
    if (core->link.n_active == 0) {
        return false;
    }
    enum link_stage stage = core->link.watches[vip].stage;
    return has_stand_in(core, vip, now) ||
           (stage > LINK_SILENT && stage < LINK_HOLDING && core->link.leased_since == 0);
}

bool link_decision_delays_vip(const struct core *core, unsigned vip, time_ns now)
{
    time_ns leased_since = core->link.leased_since;

    if (!bit_get(core->link.governed, vip) || leased_since == 0) {
        return false;
    }
    if (core->table->vips[vip].settings.pinned == core->slot) {
        return false; /* The leader leaves a pinned VIP where it is. */
    }
    if (now < leased_since + 2 * core_interval(core)) {
        return true; /* The other nodes' heartbeats may be yet to arrive. */
    }
    return now < MAX(leased_since, core->agent.tenures[vip].since) + HANDOVER_NS &&
           link_reports_is_held_elsewhere(core, vip, now);
}

uint32_t link_decision_count_addresses(const struct core *core)
{
    uint32_t n_addresses = 0;

    for (unsigned word = 0; word < core->words && core->link.n_granted > 0; word++) {
        n_addresses += (uint32_t)__builtin_popcountll(core->link.granted[word] & core->agent.present[word]);
    }
    return n_addresses;
}
