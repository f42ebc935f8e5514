/* Finds the VIPs that may fail over early, and their successors. See succession.h. */

#include "ownership/holder/succession.h"

#include "ownership/holder/holder_private.h"
#include "ownership/holder/link_reports.h"
#include "ownership/holder/link_stages.h"
#include "table/keeping.h"
#include "table/timing.h"

/* ---------------------------------------------------------------- The VIPs */

/* A cluster that has chosen to tolerate longer pauses waits for the lease. */
static bool does_timing_allow_early_failover(const struct table *table)
{
    return timing_get_shortest_timeout_ms(table) < table->timing.suspect_ms;
}

/* An early failover may be needless, so the owner must be able to keep the connections. */
static void add_vips_of_owner(const struct core *core, int owner, uint64_t vips[BIT_WORDS])
{
    const struct table *table = core->table;
    struct keeping_survey survey;

    keeping_survey_groups(table, owner, &survey);
    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        const struct vip *vip = &table->vips[slot];

        if (vip->owner == owner && keeping_find_limit(table, &survey, vip) == KEEPING_POSSIBLE) {
            bit_put(vips, slot, true);
        }
    }
}

static bool has_choice_of_successors(const struct table *table)
{
    int n_holders = 0;

    FOR_EACH_NODE(slot, node, table) {
        n_holders += !node->witness;
    }
    return n_holders > 2;
}

/* Only the planner knows the effect of `apart-from` and of the weights of checks. */
static void remove_vips_that_need_planner(const struct table *table, uint64_t vips[BIT_WORDS])
{
    FOR_VIPS(slot, vip, table) {
        if (vip->settings.n_apart > 0 || (table_checks_of(table, vip) & ~table->required) != 0) {
            bit_put(vips, (unsigned)slot, false);
        }
        FOR_FIRST(other, vip->settings.apart, vip->settings.n_apart) {
            bit_put(vips, *other, false);
        }
    }
}

static void remove_incomplete_groups(const struct core *core, uint64_t vips[BIT_WORDS])
{
    bool is_incomplete[GROUPS_MAX] = {0};

    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        const struct vip *vip = &core->table->vips[slot];

        if (vip->group != SLOT_NONE &&
            (!bit_get(vips, slot) || vip->owner != link_get_ranking_vip(core, slot)->owner)) {
            is_incomplete[vip->group] = true;
        }
    }
    FOR_VIP_BITS(slot, core, vips[w]) {
        int group = core->table->vips[slot].group;

        if (group != SLOT_NONE && is_incomplete[group]) {
            bit_put(vips, slot, false);
        }
    }
}

void succession_find_early_vips(const struct core *core, uint64_t ret[BIT_WORDS])
{
    if (core->link.n_governed == 0 || !does_timing_allow_early_failover(core->table)) {
        return;
    }
    FOR_BITS(owner, core->link.nodes) {
        add_vips_of_owner(core, owner, ret);
    }
    if (has_choice_of_successors(core->table)) {
        remove_vips_that_need_planner(core->table, ret);
    }
    remove_incomplete_groups(core, ret);
}

/* ---------------------------------------------------------------- The successors */

static uint64_t find_able_nodes(const struct core *core, uint64_t usable, unsigned slot)
{
    const struct vip *vip = &core->table->vips[slot];
    uint64_t allowed = vip->settings.nodes != 0 ? vip->settings.nodes : UINT64_MAX;
    uint64_t able = 0;

    FOR_BITS(node, usable & allowed & ~vip->refused & ~vip->unreached) {
        if (node != vip->owner && link_reports_get_fitness(core, node, slot) <= LINK_DRAINED) {
            able |= UINT64_C(1) << node;
        }
    }
    return able;
}

/* Returns those of the nodes that are not drained, or all of them if there is none. */
static uint64_t find_fittest_nodes(const struct core *core, uint64_t nodes, unsigned slot)
{
    uint64_t fit = 0;

    FOR_BITS(node, nodes) {
        if (link_reports_get_fitness(core, node, slot) == LINK_FIT) {
            fit |= UINT64_C(1) << node;
        }
    }
    return fit != 0 ? fit : nodes;
}

void succession_survey_nodes(const struct core *core, time_ns now, struct succession_survey *ret)
{
    ret->usable = 0;
    FOR_MEMBERS_OF(slot, node, core) {
        bool is_staying = node->status == NODE_ADMITTED && !node->leaving && !node->removing;

        if (is_staying && !node->witness && !core_silent(core, slot, now)) {
            ret->usable |= UINT64_C(1) << slot;
        }
    }
    FOR_ALL(nodes, ret->of_group) {
        *nodes = ret->usable;
    }
    FOR_VIP_BITS(slot, core, core->early.vips[w]) {
        int group = core->table->vips[slot].group;

        if (group != SLOT_NONE) {
            ret->of_group[group] &= find_able_nodes(core, ret->usable, slot);
        }
    }
}

static bool has_preferences(const struct table *table, const struct vip *vip)
{
    return vip->settings.n_prefers > 0 ||
           (vip->group != SLOT_NONE && table->groups[vip->group].n_prefers > 0);
}

int succession_choose_node(const struct core *core, const struct succession_survey *survey, unsigned vip)
{
    int group = core->table->vips[vip].group;
    uint64_t nodes =
        group != SLOT_NONE ? survey->of_group[group] : find_able_nodes(core, survey->usable, vip);
    int best = SLOT_NONE;

    nodes = find_fittest_nodes(core, nodes, vip);
    /* Only voters receive heartbeats, so any other successor has to wait for the leader. */
    if ((nodes & core->table->voters) != 0 &&
        !has_preferences(core->table, link_get_ranking_vip(core, vip))) {
        nodes &= core->table->voters;
    }
    FOR_BITS(node, nodes) {
        if (best == SLOT_NONE || link_goes_before(core->table, link_get_ranking_vip(core, vip), node, best)) {
            best = node;
        }
    }
    return best;
}
