/* Writes and reads the heartbeats' reports about stateless VIPs. See link_reports.h. */

#include "ownership/holder/link_reports.h"

#include <limits.h>
#include <string.h>

#include "ownership/holder/early_failover.h"
#include "ownership/holder/holder_private.h"
#include "ownership/holder/link_stages.h"
#include "table/stateless.h"
#include "table/track.h"

#define SURVEY_NS_PER_VIP 20000u /* With thousands of VIPs, the surveys are further apart. */
#define SLOT_SET_WORDS (SLOT_SET_BYTES / sizeof(uint64_t))

/* ---------------------------------------------------------------- Sets of slots */

static bool has_slot(const struct slot_set *set, unsigned slot)
{
    return slot / CHAR_BIT < set->n_bytes && (set->bytes[slot / CHAR_BIT] >> slot % CHAR_BIT & 1) != 0;
}

static uint64_t get_word(const struct slot_set *set, unsigned word)
{
    size_t first = word * sizeof(uint64_t);
    uint64_t bits = 0;

    for (size_t i = first; i < set->n_bytes && i < first + sizeof bits; i++) {
        bits |= (uint64_t)set->bytes[i] << (i - first) * CHAR_BIT;
    }
    return bits;
}

/* The words must be put in ascending order. */
static void put_word(struct slot_set *set, unsigned word, uint64_t bits)
{
    for (size_t i = word * sizeof bits; bits != 0; i++) {
        set->bytes[i] = (uint8_t)bits;
        set->n_bytes = (uint8_t)(i + 1);
        bits >>= CHAR_BIT;
    }
}

/* ---------------------------------------------------------------- This node's report */

static void find_unfit_vips(const struct core *core, uint64_t ret[BIT_WORDS])
{
    bool is_group_unfit[GROUPS_MAX] = {0};

    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        const struct vip *vip = &core->table->vips[slot];

        if (link_can_serve_vip(core, vip, bit_get(core->agent.present, slot))) {
            continue;
        }
        bit_put(ret, slot, true);
        if (vip->group != SLOT_NONE) {
            is_group_unfit[vip->group] = true;
        }
    }
    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        int group = core->table->vips[slot].group;

        if (group != SLOT_NONE && is_group_unfit[group]) {
            bit_put(ret, slot, true);
        }
    }
}

static bool does_table_have_own_state(const struct core *core)
{
    const struct table *table = core->table;

    FOR_BITS(check, table->required & (core->health.passing | core->health.failing)) {
        if (in_set(table->checks[check].failing, core->slot) != has_bit(core->health.failing, check)) {
            return false;
        }
    }
    const struct node *node = &table->nodes[core->slot];
    const struct report *report = &core->agent.report;
    return links_equal(node->links, node->n_links, report->links, report->n_links, false) &&
           tracked_links_equal(node->tracked, node->n_tracked, report->tracked, report->n_tracked);
}

static void survey_own_fitness(struct core *core, time_ns now)
{
    uint64_t unfit[BIT_WORDS] = {0};
    size_t size = core->words * sizeof unfit[0];
    bool is_unrecorded = !does_table_have_own_state(core);

    find_unfit_vips(core, unfit);
    if (is_unrecorded != core->link_reports.is_unrecorded ||
        memcmp(unfit, core->link_reports.unfit, size) != 0) {
        core->link.scan_at = now;
    }
    memcpy(core->link_reports.unfit, unfit, size);
    core->link_reports.is_unrecorded = is_unrecorded;
    core->link_reports.passing = core->health.passing;
    core->link_reports.failing = core->health.failing;
    core->link_reports.is_outdated = false;
    core->link_reports.survey_at = now + (time_ns)core->link.n_governed * SURVEY_NS_PER_VIP;
}

void link_reports_step(struct core *core, time_ns now, struct actions *actions)
{
    if (core->due.vips || core->link_reports.passing != core->health.passing ||
        core->link_reports.failing != core->health.failing) {
        core->link_reports.is_outdated = true;
    }
    if (!core->link_reports.is_outdated || core->link.n_governed == 0 || core->slot == SLOT_NONE) {
        return;
    }
    if (now < core->link_reports.survey_at) {
        core_deadline(actions, core->link_reports.survey_at);
        return;
    }
    survey_own_fitness(core, now);
}

static bool do_all_slots_fit(const struct core *core)
{
    for (unsigned word = SLOT_SET_WORDS; word < MIN(core->words, BIT_WORDS); word++) {
        if (core->link.governed[word] != 0) {
            return false;
        }
    }
    return true;
}

void link_reports_fill_heartbeat(const struct core *core, struct heartbeat *beat, time_ns now)
{
    struct stateless_report *report = &beat->stateless;

    beat->link_holdings = core->link.holdings;
    if (core->link.n_active > 0) {
        beat->stand_in_vips = core->link.stand_in_vips;
        beat->stand_in = core->link.stand_in;
    }
    if (core->link.n_governed == 0 || !core->caught_up || core->agent.awaits_fence ||
        !do_all_slots_fit(core)) {
        return;
    }
    report->is_complete = true;
    report->is_unrecorded = core->link_reports.is_unrecorded;
    report->is_drained = core->table->nodes[core->slot].draining;
    report->is_covered = core->early.is_covered;
    report->covered_owners = core->early.covered_owners;
    report->answering_owners = core->early.answering_owners;
    bool is_open = agent_is_fence_open(core, now);
    for (unsigned word = 0; word < MIN(core->words, SLOT_SET_WORDS); word++) {
        uint64_t leased = is_open ? core->agent.present[word] : 0;

        put_word(&report->held, word, core->link.governed[word] & (leased | core->link.granted[word]));
        put_word(&report->unfit, word, core->link.governed[word] & core->link_reports.unfit[word]);
    }
}

/* ---------------------------------------------------------------- The other nodes' reports */

static const struct stateless_report *get_report(const struct core *core, int node)
{
    return &core->hearing[node].last.stateless;
}

static bool are_sets_equal(const struct slot_set *set, const struct slot_set *other)
{
    return set->n_bytes == other->n_bytes && memcmp(set->bytes, other->bytes, set->n_bytes) == 0;
}

void link_reports_note_heartbeat(struct core *core, int node, const struct heartbeat *beat, time_ns now)
{
    const struct stateless_report *last = get_report(core, node);

    if (!beat->stateless.is_complete) {
        return;
    }
    if (!link_reports_is_believed(core, node, now)) {
        core->link_reports.believed_since[node] = now;
    } else if (are_sets_equal(&last->held, &beat->stateless.held) &&
               are_sets_equal(&last->unfit, &beat->stateless.unfit)) {
        return;
    }
    core->link.scan_at = MIN(core->link.scan_at, now);
}

bool link_reports_is_believed(const struct core *core, int node, time_ns now)
{
    if (node == SLOT_NONE || node == core->slot || !get_report(core, node)->is_complete) {
        return false;
    }
    return now <= core->hearing[node].heard + core_suspect(core) &&
           !early_failover_has_node_failed(core, node);
}

bool link_reports_holds_vip(const struct core *core, int node, unsigned vip, time_ns now)
{
    return link_reports_is_believed(core, node, now) && has_slot(&get_report(core, node)->held, vip);
}

uint64_t link_reports_find_link_holders(const struct core *core, time_ns now)
{
    uint64_t holders = 0;

    FOR_MEMBERS_OF(node, member, core) {
        uint64_t holdings = node == core->slot ? core->link.holdings : core->hearing[node].last.link_holdings;

        if (holdings != 0 && !core_silent(core, node, now)) {
            holders |= UINT64_C(1) << node;
        }
    }
    return holders;
}

uint64_t link_reports_get_holdings(const struct core *core, int node, unsigned word, time_ns now)
{
    if (node == core->slot) {
        return core->link.granted[word];
    }
    const struct heartbeat *last = &core->hearing[node].last;
    if (last->link_holdings == 0 || core_silent(core, node, now)) {
        return 0;
    }
    if (!last->stateless.is_complete) {
        return last->link_holdings;
    }
    return last->link_holdings & get_word(&last->stateless.held, word);
}

static bool holds_vip_by_link(const struct core *core, int node, unsigned vip, time_ns now)
{
    return stateless_is_in_holdings(link_reports_get_holdings(core, node, vip / 64, now), vip);
}

bool link_reports_is_held_elsewhere(const struct core *core, unsigned vip, time_ns now)
{
    FOR_MEMBERS_OF(node, member, core) {
        if (node != core->slot && holds_vip_by_link(core, node, vip, now) &&
            link_reports_is_heard_by(core, node)) {
            return true;
        }
    }
    return false;
}

enum link_fitness link_reports_get_fitness(const struct core *core, int node, unsigned vip)
{
    const struct table *table = core->table;

    if (node == core->slot) {
        return link_get_fitness(table, &table->vips[vip], node, !bit_get(core->link_reports.unfit, vip));
    }
    const struct stateless_report *report = get_report(core, node);
    bool can_serve = !has_slot(&report->unfit, vip);
    if (!report->is_complete || report->is_drained == table->nodes[node].draining) {
        return link_get_fitness(table, &table->vips[vip], node, can_serve);
    }
    /* The tables differ, and that node acts on its own one. */
    if (can_serve) {
        return report->is_drained ? LINK_DRAINED : LINK_FIT;
    }
    return report->is_drained ? LINK_DRAINED_AND_FAILING : LINK_FAILING;
}

int link_reports_find_holder(const struct core *core, unsigned vip, time_ns now)
{
    int best = SLOT_NONE;

    FOR_MEMBERS_OF(node, member, core) {
        if (!link_reports_holds_vip(core, node, vip, now)) {
            continue;
        }
        if (best == SLOT_NONE ||
            link_reports_get_fitness(core, node, vip) < link_reports_get_fitness(core, best, vip)) {
            best = node;
        }
    }
    return best;
}

bool link_reports_does_node_win(const struct core *core, int node, unsigned vip, time_ns now)
{
    enum link_fitness own_fitness = link_reports_get_fitness(core, core->slot, vip);
    enum link_fitness fitness = link_reports_get_fitness(core, node, vip);
    uint64_t applied = core->hearing[node].last.applied;

    if (fitness != own_fitness) {
        return fitness < own_fitness;
    }
    if (!holds_vip_by_link(core, node, vip, now)) {
        return true; /* That node has the VIP under its lease. */
    }
    if (applied != agent_get_reported_index(core)) {
        return applied > agent_get_reported_index(core);
    }
    return link_goes_before(core->table, link_get_ranking_vip(core, vip), node, core->slot);
}

bool link_reports_is_heard_by(const struct core *core, int node)
{
    return !in_set(core->hearing[node].last.missing, core->slot);
}

/* The leader moves VIPs by what the table says about the nodes, and only to nodes with a lease. */
static bool is_leader_powerless(const struct core *core, int owner, time_ns now)
{
    return core->link_reports.is_unrecorded || get_report(core, owner)->is_unrecorded ||
           !link_has_quorum_lease(core, now);
}

bool link_reports_is_vip_neglected(const struct core *core, unsigned vip, time_ns now)
{
    int owner = (int)core->table->vips[vip].owner;

    if (!link_reports_is_believed(core, owner, now) || !is_leader_powerless(core, owner, now)) {
        return false;
    }
    const struct stateless_report *report = get_report(core, owner);
    if (has_slot(&report->held, vip)) {
        return link_reports_get_fitness(core, core->slot, vip) < link_reports_get_fitness(core, owner, vip);
    }
    /* An owner with a newer table may have let go because the VIP has been disabled. */
    return has_slot(&report->unfit, vip) || core->hearing[owner].last.applied <= core->table->applied;
}

bool link_reports_need_scan(const struct core *core, time_ns now)
{
    FOR_MEMBERS_OF(node, member, core) {
        if (!link_reports_is_believed(core, node, now)) {
            continue;
        }
        if (core->hearing[node].last.link_holdings != 0 ||
            (in_set(core->link.nodes, node) && is_leader_powerless(core, node, now))) {
            return true;
        }
    }
    return false;
}
