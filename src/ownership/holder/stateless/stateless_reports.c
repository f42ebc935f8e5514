/* Writes and keeps the reports about stateless VIPs. See stateless_reports.h. */

#include "ownership/holder/stateless/stateless_reports.h"

#include <limits.h>
#include <string.h>

#include "ownership/holder/holder_private.h"
#include "ownership/holder/stateless/stateless_scope.h"
#include "ownership/holder/stateless/stateless_watch.h"
#include "table/vip/track.h"
#include "table/vip/vip_texts.h"

#define MISSED_HEARTBEATS 2
#define HEARTBEAT_JITTER_NS (2 * MS)
#define SURVEY_NS_PER_VIP 20000u /* With thousands of VIPs, the surveys are further apart. */
#define PAGE_WORDS ((unsigned)(SLOT_SET_BYTES / sizeof(uint64_t)))

/* ---------------------------------------------------------------- Sets of slots */

bool link_reports_has_slot(const struct slot_set *set, unsigned vip)
{
    unsigned byte = vip % SLOT_SET_SLOTS / CHAR_BIT;

    return byte < set->n_bytes && has_bit(set->bytes[byte], vip % CHAR_BIT);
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

/* ---------------------------------------------------------------- This node's fitness */

/* For a node that holds the VIP, a check without a result counts as passed. */
bool link_reports_passes_checks(const struct core *core, unsigned vip, uint64_t checks)
{
    return (checks & (bit_get(core->agent.present, vip) ? core->health.failing : ~core->health.passing)) == 0;
}

static bool is_tracked_link_up(const struct report *report, const char *name)
{
    FOR_FIRST(tracked, report->tracked, report->n_tracked) {
        if (streq(tracked->name, name)) {
            return tracked->up;
        }
    }
    return false;
}

static bool can_serve_vip(const struct core *core, unsigned slot)
{
    const struct vip *vip = &core->table->vips[slot];
    const struct link *link = core_link_for(core, (int)slot);
    const char *cursor = table_get_vip_string(core->table, vip, VIP_SET_TRACK);
    char name[DEV_SIZE];

    while (track_parse_next_interface(&cursor, name)) {
        if (!is_tracked_link_up(&core->agent.report, name)) {
            return false;
        }
    }
    return !core->is_isolated && link != NULL && link->up && !link->is_flapping &&
           link_reports_passes_checks(core, slot, table_checks_of(core->table, vip) & core->table->required);
}

static void find_unfit_vips(const struct core *core, uint64_t ret[BIT_WORDS])
{
    bool is_group_unfit[GROUPS_MAX] = {0};

    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        int group = core->table->vips[slot].group;

        bit_put(ret, slot, !can_serve_vip(core, slot));
        if (group != SLOT_NONE) {
            is_group_unfit[group] |= bit_get(ret, slot);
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

    find_unfit_vips(core, unfit);
    if (memcmp(unfit, core->link_reports.unfit[core->slot], size) != 0) {
        memcpy(core->link_reports.unfit[core->slot], unfit, size);
        core->link_reports.fitness_changed_at = now;
        link_watch_record_change(core, now);
        core->link.has_news = true;
    }
    core->link_reports.is_unrecorded = !does_table_have_own_state(core);
    core->link_reports.passing = core->health.passing;
    core->link_reports.failing = core->health.failing;
    core->link_reports.is_outdated = false;
    core->link_reports.survey_at = now + (time_ns)core->link.n_governed * SURVEY_NS_PER_VIP;
}

time_ns link_reports_get_patience(time_ns interval)
{
    return MISSED_HEARTBEATS * interval + HEARTBEAT_JITTER_NS;
}

static void update_heard_nodes(struct core *core, time_ns now, struct actions *actions)
{
    uint64_t heard = 0;

    FOR_MEMBERS_OF(node, member, core) {
        const struct hearing *hearing = &core->hearing[node];
        /* After a pause of this node, the heartbeats of a node that was heard may be waiting. */
        time_ns since = in_set(core->link_reports.heard, node) ? hearing->since : 0;
        time_ns overdue_at =
            MAX(hearing->heard, since) + link_reports_get_patience(pace_get_interval_of_node(core, node));

        if (node == core->slot || !hearing->last.stateless.is_complete || now >= overdue_at ||
            link_watch_has_lost_node(core, node)) {
            continue;
        }
        heard |= UINT64_C(1) << node;
        if (in_set(core->link.early_owners, node)) {
            core_deadline(actions, overdue_at);
        }
    }
    if (((heard ^ core->link_reports.heard) & core->table->voters) != 0) {
        link_watch_record_change(core, now);
    }
    core->link.has_news |= heard != core->link_reports.heard;
    core->link_reports.heard = heard;
}

void link_reports_step(struct core *core, time_ns now, struct actions *actions)
{
    update_heard_nodes(core, now, actions);
    if (core->due.vips || core->link_reports.passing != core->health.passing ||
        core->link_reports.failing != core->health.failing) {
        core->link_reports.is_outdated = true;
    }
    if (!core->link_reports.is_outdated) {
        return;
    }
    if (now < core->link_reports.survey_at) {
        core_deadline(actions, core->link_reports.survey_at);
        return;
    }
    survey_own_fitness(core, now);
}

/* ---------------------------------------------------------------- Writing reports */

void link_reports_fill(const struct core *core, unsigned page, time_ns now, struct stateless_report *ret)
{
    bool is_open = agent_is_fence_open(core, now);

    *ret = (struct stateless_report){.is_complete = true,
                                     .is_unrecorded = core->link_reports.is_unrecorded,
                                     .is_drained = core->table->nodes[core->slot].draining,
                                     .page = (uint8_t)page};
    for (unsigned word = page * PAGE_WORDS; word < MIN(core->words, (page + 1) * PAGE_WORDS); word++) {
        uint64_t held = core->link.granted[word] | (is_open ? core->agent.present[word] : 0);
        uint64_t unfit = core->link_reports.unfit[core->slot][word];

        put_word(&ret->held, word % PAGE_WORDS, core->link.governed[word] & held);
        put_word(&ret->unfit, word % PAGE_WORDS, core->link.governed[word] & unfit);
    }
}

void link_reports_fill_heartbeat(const struct core *core, struct heartbeat *beat, time_ns now)
{
    beat->link_holdings = core->link.holdings;
    if (core->link.n_active > 0) {
        beat->stand_in_vips = core->link.stand_in_vips;
        beat->stand_in = core->link.stand_in;
    }
    if (core->link.n_governed > 0 && core->caught_up && !core->agent.awaits_fence) {
        link_reports_fill(core, (unsigned)(beat->seq % core->link.n_pages), now, &beat->stateless);
        beat->stateless.lost_owners = core->watch.lost;
        beat->stateless.answering_owners = core->link_requests.answering;
    }
    beat->stateless.is_relaxed = pace_is_relaxed(core);
    beat->stateless.is_slow = pace_is_slow(core);
}

/* ---------------------------------------------------------------- The other nodes' reports */

void link_reports_record_heartbeat(struct core *core, int node, const struct heartbeat *beat)
{
    const struct stateless_report *report = &beat->stateless;
    unsigned first = report->page * PAGE_WORDS;

    for (unsigned word = first; word < MIN(core->words, first + PAGE_WORDS); word++) {
        uint64_t held = get_word(&report->held, word - first);
        uint64_t unfit = get_word(&report->unfit, word - first);

        if (held != core->link_reports.held[node][word] || unfit != core->link_reports.unfit[node][word]) {
            core->link_reports.held[node][word] = held;
            core->link_reports.unfit[node][word] = unfit;
            core->link.has_news = true;
            link_watch_record_change(core, core->last_now);
        }
    }
}

bool link_reports_is_heard(const struct core *core, int node)
{
    return in_set(core->link_reports.heard, node);
}

bool link_reports_is_heard_by(const struct core *core, int node)
{
    return !in_set(core->hearing[node].last.missing, core->slot);
}

bool link_reports_lists_vip(const struct core *core, int node, unsigned vip)
{
    return node != SLOT_NONE && node != core->slot && core->hearing[node].last.stateless.is_complete &&
           bit_get(core->link_reports.held[node], vip);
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
    return last->link_holdings & core->link_reports.held[node][word];
}

enum link_fitness link_reports_to_fitness(const struct core *core, int node, unsigned vip, bool is_drained,
                                          bool is_unfit)
{
    if (is_drained == core->table->nodes[node].draining) {
        return last_resort_get_fitness(core->table, &core->table->vips[vip], node, 0, !is_unfit);
    }
    /* The tables differ, and that node acts on its own one. */
    if (is_unfit) {
        return is_drained ? LINK_DRAINED_AND_FAILING : LINK_FAILING;
    }
    return is_drained ? LINK_DRAINED : LINK_FIT;
}

enum link_fitness link_reports_get_fitness(const struct core *core, int node, unsigned vip)
{
    bool is_heard = link_reports_is_heard(core, node);
    bool is_drained =
        is_heard ? core->hearing[node].last.stateless.is_drained : core->table->nodes[node].draining;
    bool is_unfit = (is_heard || node == core->slot) && bit_get(core->link_reports.unfit[node], vip);

    return link_reports_to_fitness(core, node, vip, is_drained, is_unfit);
}

struct link_rank link_reports_get_rank(const struct core *core, int node, unsigned vip, time_ns now)
{
    const struct heartbeat *last = &core->hearing[node].last;
    bool is_self = node == core->slot;

    return (struct link_rank){
        .fitness = link_reports_get_fitness(core, node, vip),
        .is_leased = is_self ? agent_is_fence_open(core, now) : last->lease_ms > 0,
        .applied = is_self ? agent_get_reported_index(core) : last->applied,
        .order = link_scope_get_order(core, vip, node),
    };
}
