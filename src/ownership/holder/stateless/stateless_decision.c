/* Runs the rule for stateless VIPs when it has work, and answers questions about it. See
 * stateless_decision.h. */

#include "ownership/holder/stateless/stateless_decision.h"

#include "ownership/holder/holder_private.h"
#include "ownership/holder/second_holders.h"
#include "ownership/holder/stateless/stateless_attendance.h"
#include "ownership/holder/stateless/stateless_reports.h"
#include "ownership/holder/stateless/stateless_requests.h"
#include "ownership/holder/stateless/stateless_scan.h"
#include "ownership/holder/stateless/stateless_scope.h"
#include "ownership/holder/stateless/stateless_sightings.h"
#include "ownership/holder/stateless/stateless_watch.h"
#include "table/timing.h"

#define SCAN_INTERVAL_NS (50 * MS)
/* With thousands of VIPs, the scans are further apart, and even news waits a little. */
#define SCAN_NS_PER_VIP 20000u
#define NEWS_NS_PER_VIP 2000u

#define DEADLINE_NS (1000 * MS)
/* The next process needs this long after its start to do without a leader, and to ask the link. */
constexpr time_ns ADOPTION_NS = 2000 * MS;
#define HANDOVER_NS (3000 * MS) /* An owner waits this long for the leader to prefer the serving node. */

void link_decision_table_changed(struct core *core)
{
    uint64_t before[BIT_WORDS];

    memcpy(before, core->link.governed, core->words * sizeof before[0]);
    link_scope_update(core);
    FOR_VIP_BITS(vip, core, before[w] | core->link.governed[w]) {
        struct link_watch *watch = &core->link.watches[vip];
        const struct addr *addr = &core->table->vips[vip].address.addr;

        if (bit_get(before, vip) != bit_get(core->link.governed, vip) || !addr_equal(&watch->addr, addr)) {
            link_scan_enter_stage(core, vip, LINK_IDLE, 0);
            *watch = (struct link_watch){.addr = *addr, .holder = SLOT_NONE};
        }
    }
    core->link.has_news = true;
    if (core->link.n_governed > 0) {
        link_watch_record_change(core, core->last_now);
    }
}

void link_decision_adopt_vip(struct core *core, unsigned vip)
{
    core->link.watches[vip].is_adopted = bit_get(core->link.governed, vip);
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
            link_scan_enter_stage(core, vip, LINK_SEEKING, now);
        }
    }
}

static bool has_work(const struct core *core, time_ns now)
{
    return core->link.n_active > 0 || now < core->link.busy_until || !link_attendance_covers_all(core, now) ||
           link_reports_find_link_holders(core, now) != 0;
}

static void scan_if_due(struct core *core, time_ns now, struct actions *actions)
{
    time_ns continuation = link_attendance_get_continuation(core);
    time_ns n_vips = core->link.n_governed;
    time_ns due = core->link.scanned_at + MAX(SCAN_INTERVAL_NS, n_vips * SCAN_NS_PER_VIP);

    if (core->link.has_news) {
        due = core->link.scanned_at + n_vips * NEWS_NS_PER_VIP;
    }
    /* The owner must continue its VIPs before the agent removes their addresses. */
    if (in_set(core->link.nodes, core->slot) && continuation > core->link.scanned_at) {
        due = MIN(due, continuation);
        core_deadline(actions, continuation > now ? continuation : NEVER);
    }
    if (!has_work(core, now)) {
        return;
    }
    if (now >= due) {
        core->link.has_news = false;
        core->link.scanned_at = now;
        link_scan_vips(core, now, actions);
        due = now + (core->link.has_news ? MS : SCAN_INTERVAL_NS);
    }
    core_deadline(actions, due);
}

/* Returns how far a node's deadline is ahead. That of an announced restart lasts until the next process has
 * its own. */
static time_ns get_deadline_length(const struct core *core, int node)
{
    return restart_is_announced(core, node) ? timing_get_restart_ms(core->table) * MS + ADOPTION_NS
                                            : DEADLINE_NS;
}

static void renew_deadline(struct core *core, time_ns now, struct actions *actions)
{
    time_ns deadline = now + get_deadline_length(core, core->slot);
    bool is_due = core->link.n_granted > 0 && deadline >= core->link.deadline + SCAN_INTERVAL_NS;

    if (!is_due && !core->link.have_grants_changed) {
        return;
    }
    if (core->link.have_grants_changed) {
        core->link.holdings = 0;
        for (unsigned word = 0; word < core->words; word++) {
            core->link.holdings |= core->link.granted[word];
        }
    }
    core->link.deadline = core->link.n_granted > 0 ? deadline : 0;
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

/* Adopted addresses are decided first, so that this process's packet fence has their deadline when it is
 * attached. */
static bool may_scan(const struct core *core, time_ns now)
{
    if (core->has_stored_table && now < core->agent.adopt_by) {
        return core->agent.has_report;
    }
    return (core->caught_up || core->has_stored_table) && !core->agent.awaits_fence;
}

void link_decision_step(struct core *core, time_ns now, struct actions *actions)
{
    track_quorum_lease(core, now);
    give_up_after_missed_deadline(core, now);
    if (core->link.n_governed > 0 && core->slot != SLOT_NONE) {
        link_reports_step(core, now, actions);
        link_requests_step(core, now, actions); /* The scan needs the result of a round that ends now. */
        if (may_scan(core, now)) {
            scan_if_due(core, now, actions);
        }
    }
    if (core->link.n_active > 0) {
        link_watch_record_change(core, now);
    }
    link_watch_step(core, now, actions);
    link_requests_step(core, now, actions);
    renew_deadline(core, now, actions);
    second_holders_step(core, now, actions);
}

/* ---------------------------------------------------------------- What the rest of the core asks */

bool core_watches_link(const struct core *core, int vip)
{
    return vip >= 0 && core->link.n_active > 0 && core->link.watches[vip].stage > LINK_GRACE;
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
    if (watch->stage < LINK_WATCHING || watch->holder == SLOT_NONE || watch->holder == core->slot ||
        watch->stranger.is_present || link_requests_is_holder_silent(core, (unsigned)vip)) {
        return SLOT_NONE;
    }
    /* An owner whose heartbeats are only late still serves under its lease. */
    bool is_leased_owner = watch->holder == core->table->vips[vip].owner && core->voted &&
                           link_attendance_is_node_leased(core, watch->holder, core->last_now);
    return is_leased_owner ? SLOT_NONE : watch->holder;
}

int core_get_stand_in(const struct core *core, const struct addr *addr, time_ns now)
{
    int vip = core->link.n_governed > 0 ? table_vip_by_addr(core->table, addr) : SLOT_NONE;

    if (vip == SLOT_NONE || !bit_get(core->link.governed, (unsigned)vip)) {
        return SLOT_NONE;
    }
    int owner = (int)core->table->vips[vip].owner;
    if (owner == core->slot) {
        return link_scan_find_stand_in(core, (unsigned)vip, now);
    }
    if (owner == SLOT_NONE || core_silent(core, owner, now) ||
        link_reports_lists_vip(core, owner, (unsigned)vip)) {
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

    if (vip == SLOT_NONE || core->link.watches[vip].holder_since == 0) {
        return 0;
    }
    return (now - MIN(now, core->link.watches[vip].holder_since)) / MS;
}

bool link_decision_holds_vip(const struct core *core, unsigned vip, time_ns now)
{
    return now < core->link.deadline && core_holds_by_link(core, (int)vip);
}

bool link_decision_trusts_syn(const struct core *core, unsigned vip, time_ns now)
{
    const struct link_watch *watch = &core->link.watches[vip];

    if (watch->holder == SLOT_NONE || watch->holder == core->slot) {
        return false;
    }
    const struct hearing *hearing = &core->hearing[watch->holder];
    /* A holder that is known only by its frames may have run until its next beacon was due. */
    if (watch->sighting.at > hearing->heard) {
        return now < watch->sighting.at + LINK_SIGHTING_NS + DEADLINE_NS;
    }
    if (stateless_is_in_holdings(hearing->last.link_holdings, vip)) {
        return now < hearing->heard + get_deadline_length(core, watch->holder);
    }
    return core_get_peer_lease_ms(core, watch->holder, now) > 0;
}

bool link_decision_may_find_last_holder(const struct core *core, unsigned vip, time_ns now)
{
    constexpr time_ns LAST_HOLDER_NS = 300000 * MS; /* the lifetime of a last holder's address */

    return link_reports_get_fitness(core, core->slot, vip) >= LINK_FAILING &&
           now < core->link.watches[vip].since + LAST_HOLDER_NS;
}

bool link_decision_blocks_vip(const struct core *core, unsigned vip, time_ns now)
{
    if (core->link.n_active == 0) {
        return false;
    }
    enum link_stage stage = core->link.watches[vip].stage;
    return link_scan_find_stand_in(core, vip, now) != SLOT_NONE ||
           (stage > LINK_GRACE && stage < LINK_HOLDING && core->link.leased_since == 0);
}

static bool is_held_elsewhere(const struct core *core, unsigned vip, time_ns now)
{
    FOR_MEMBERS_OF(node, member, core) {
        if (node != core->slot && link_reports_is_heard_by(core, node) &&
            stateless_is_in_holdings(link_reports_get_holdings(core, node, vip / 64, now), vip)) {
            return true;
        }
    }
    return false;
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
    if (now < leased_since + 2 * pace_get_longest_interval(core)) {
        return true; /* The other nodes' heartbeats may be yet to arrive. */
    }
    return now < MAX(leased_since, core->agent.tenures[vip].since) + HANDOVER_NS &&
           is_held_elsewhere(core, vip, now);
}

bool link_decision_excuses_vip(const struct core *core, unsigned vip, time_ns now)
{
    return link_scan_find_stand_in(core, vip, now) != SLOT_NONE ||
           (link_decision_delays_vip(core, vip, now) && is_held_elsewhere(core, vip, now));
}

bool core_probes_as_last_resort(const struct core *core, int vip)
{
    return vip >= 0 && core->slot != SLOT_NONE && bit_get(core->link.governed, (unsigned)vip) &&
           bit_get(core->link_reports.unfit[core->slot], (unsigned)vip);
}

uint32_t core_get_early_failover_ms(const struct core *core, int node)
{
    if (!in_set(core->link.covered_owners, node)) {
        return 0;
    }
    return (
        uint32_t)((link_reports_get_patience(pace_get_brisk_interval(core)) + link_requests_get_round(core)) /
                  MS);
}

uint32_t link_decision_count_addresses(const struct core *core)
{
    uint32_t n_addresses = 0;

    for (unsigned word = 0; word < core->words && core->link.n_granted > 0; word++) {
        n_addresses += (uint32_t)__builtin_popcountll(core->link.granted[word] & core->agent.present[word]);
    }
    return n_addresses;
}
