/* What is placed as one: VIPs of their own, and groups. */

#include <string.h>

#include "placement/plan_private.h"
#include "table/vip/preference.h"
#include "table/vip/stateless.h"

/* ------------------------------------------------------------------ forming them */

static bool is_active(const struct vip *vip)
{
    return vip_is_there(vip) && vip->settings.enabled;
}

static bool is_unsettled(const struct plan *plan, int slot)
{
    return plan->input->unsettled != NULL && bitset_test(plan->input->unsettled, slot);
}

static void begin(struct plan *plan)
{
    struct plan_scratch *scratch = plan->scratch;

    memset(scratch->load, 0, sizeof scratch->load);
    for (int slot = 0; slot < plan->table->vips_end; slot++) {
        bool active = is_active(&plan->table->vips[slot]);

        scratch->aux[slot] = active ? PLAN_ACTIVE : 0u;
        if (active && is_unsettled(plan, slot)) {
            scratch->aux[slot] |= PLAN_FIXED;
        }
        scratch->target[slot] = UNDECIDED;
        scratch->next[slot] = END;
        scratch->barred[slot] = 0;
    }
}

/* Without a node that can own them all, or that may be given them now, the members go their own ways until there is
 * one: a part of a group that is held is better than none. */
static bool can_be_together(const struct plan *plan, int unit, uint64_t able)
{
    if ((able & plan->open) != 0) {
        return true;
    }
    FOR_UNIT(vip, plan, unit) {
        if (plan_in(able, plan->table->vips[vip].owner)) {
            return true;
        }
    }
    return false;
}

static void set_unit(struct plan *plan, int unit, uint32_t size, uint32_t flags)
{
    plan->scratch->aux[unit] |= PLAN_UNIT | size << PLAN_SIZE_SHIFT | flags;
}

static void split(struct plan *plan, int unit)
{
    for (int vip = unit, next; vip != END; vip = next) {
        next = plan->scratch->next[vip];
        plan->scratch->next[vip] = END;
        set_unit(plan, vip, 1, PLAN_KEPT);
    }
}

static void close_group(struct plan *plan, int group)
{
    struct plan_scratch *scratch = plan->scratch;
    int unit = plan->leader[group];
    uint64_t able = UINT64_MAX;
    uint32_t size = 0;

    if (unit == SLOT_NONE) {
        return;
    }
    FOR_UNIT(vip, plan, unit) {
        able &= scratch->able[vip];
        size++;
    }
    if (!can_be_together(plan, unit, able)) {
        split(plan, unit);
        plan->leader[group] = SLOT_NONE;
        return;
    }
    scratch->able[unit] = able;
    set_unit(plan, unit, size, size > 1 ? PLAN_SPECIAL : 0);
}

/* It is well where it is: its owner is able to own it. Nothing draws it elsewhere, and it has no rule about others. */
static bool is_plain(const struct plan *plan, int slot)
{
    const struct vip *vip = &plan->table->vips[slot];
    const struct vip_settings *own = &vip->settings;

    return (plan->scratch->aux[slot] & (PLAN_ACTIVE | PLAN_FIXED)) == PLAN_ACTIVE &&
           plan_in(plan->scratch->able[slot], vip->owner) && vip_fails_at(vip) == 0 && vip->group == SLOT_NONE &&
           own->n_apart == 0 && own->n_prefers == 0 && own->pinned == SLOT_NONE && plan_was_on(plan, slot) == SLOT_NONE &&
           plan_find_link_holders(plan, slot) == 0 && plan_find_stopped_nodes(plan, slot) == 0 &&
           plan_find_port_departure(plan, slot) == DEPARTURE_NONE;
}

/* Another VIP must be apart from it. */
static void put_in_question(struct plan *plan, int slot)
{
    uint64_t *word = &plan->in_question[slot / 64], bit = 1ull << slot % 64;

    if ((*word & bit) == 0) {
        *word |= bit;
        plan_put(plan, slot, UNDECIDED);
    }
}

static void mark_apart(struct plan *plan, int slot)
{
    const struct vip *vip = &plan->table->vips[slot];
    int unit = plan_leader(plan, slot);

    for (int i = 0; i < vip->settings.n_apart; i++) {
        if ((plan->scratch->aux[vip->settings.apart[i]] & PLAN_ACTIVE) != 0) {
            int other = plan_leader(plan, vip->settings.apart[i]);

            put_in_question(plan, other);
            if (other != unit) {
                plan->scratch->aux[unit] |= PLAN_SPECIAL;
                plan->scratch->aux[other] |= PLAN_SPECIAL;
            }
        }
    }
}

void plan_units(struct plan *plan)
{
    struct plan_scratch *scratch = plan->scratch;
    int last[GROUPS_MAX];

    begin(plan);
    plan_able(plan);
    for (int group = 0; group < GROUPS_MAX; group++) {
        plan->leader[group] = last[group] = SLOT_NONE;
    }
    for (int slot = 0; slot < plan->table->vips_end; slot++) {
        int group = plan->table->vips[slot].group;

        if (is_plain(plan, slot)) {
            set_unit(plan, slot, 1, 0);
            plan_put(plan, slot, plan->table->vips[slot].owner);
            continue;
        }
        plan->in_question[slot / 64] |= 1ull << slot % 64;
        if ((scratch->aux[slot] & PLAN_ACTIVE) == 0) {
            continue;
        }
        if (group == SLOT_NONE) {
            set_unit(plan, slot, 1, 0);
        } else if (last[group] == SLOT_NONE) {
            plan->leader[group] = last[group] = slot;
        } else {
            scratch->next[last[group]] = (uint16_t)slot;
            last[group] = slot;
        }
    }
    for (int group = 0; group < GROUPS_MAX; group++) {
        close_group(plan, group);
    }
    FOR_PLANNED(slot, plan) {
        if ((scratch->aux[slot] & PLAN_ACTIVE) != 0 && plan->table->vips[slot].settings.n_apart > 0) {
            mark_apart(plan, slot);
        }
    }
}

/* ------------------------------------------------------------------ asking about them */

int plan_leader(const struct plan *plan, int vip)
{
    int group = plan->table->vips[vip].group;

    return group == SLOT_NONE || plan->leader[group] == SLOT_NONE ? vip : plan->leader[group];
}

int32_t plan_weight(const struct plan *plan, int unit, int node)
{
    const struct table *table = plan->table;
    int group = table->vips[unit].group;
    int32_t weight = 0;

    FOR_UNIT(vip, plan, unit) {
        int32_t own = preference_get_weight(table, &table->vips[vip], node);

        weight = MAX(own, weight);
        if (group != SLOT_NONE && table->groups[group].n_prefers > 0) {
            break; /* All of its VIPs have the group's preferences. */
        }
    }
    return weight - plan_lowered(plan, unit, node);
}

/* A group that is scattered gathers on one of the nodes that have a part of it: where the fewest ports fail, else where it is preferred, else where most of it
 * is. */
static int group_home(const struct plan *plan, int unit)
{
    uint32_t there[NODES_MAX] = {0};
    int32_t best_weight = 0;
    int best = SLOT_NONE;
    uint64_t owners = 0;

    FOR_UNIT(vip, plan, unit) {
        if (plan_in(plan->scratch->able[unit], plan->table->vips[vip].owner)) {
            there[plan->table->vips[vip].owner]++;
            owners |= 1ull << plan->table->vips[vip].owner;
        }
    }
    FOR_BITS(node, plan_select_readiest(plan, unit, owners)) {
        int32_t weight = plan_weight(plan, unit, node);

        if (best == SLOT_NONE || weight > best_weight || (weight == best_weight && there[node] > there[best])) {
            best = node;
            best_weight = weight;
        }
    }
    return best;
}

uint64_t plan_find_link_holders(const struct plan *plan, int vip)
{
    uint64_t holders = 0;

    if (plan->input->link_holdings == NULL || !plan->table->vips[vip].settings.stateless) {
        return 0;
    }
    FOR_BITS(node, plan->input->usable & plan->input->link_holdings->nodes) {
        const uint64_t *words = plan->input->link_holdings->of[node];

        if (stateless_is_in_holdings(words[stateless_get_holdings_word((unsigned)vip)], (unsigned)vip)) {
            holders |= 1ull << node;
        }
    }
    return holders;
}

int plan_was_on(const struct plan *plan, int vip)
{
    int was = plan->input->homes != NULL ? plan->input->homes[vip] : SLOT_NONE;

    return was != SLOT_NONE ? was : plan->table->vips[vip].home - 1;
}

int plan_home(const struct plan *plan, int unit)
{
    int owner = plan->table->vips[unit].owner;

    if (plan_size(plan, unit) > 1) {
        return group_home(plan, unit);
    }
    return plan_in(plan->scratch->able[unit], owner) ? owner : SLOT_NONE;
}

/* Where members disagree, the one that was moved last was pinned last. */
int plan_pin(const struct plan *plan, int unit)
{
    int pinned = SLOT_NONE;

    FOR_UNIT(vip, plan, unit) {
        if (plan->table->vips[vip].settings.pinned != SLOT_NONE &&
            (pinned == SLOT_NONE || plan->table->vips[vip].moved > plan->table->vips[pinned].moved)) {
            pinned = vip;
        }
    }
    return pinned == SLOT_NONE ? SLOT_NONE : plan->table->vips[pinned].settings.pinned;
}

/* A group's own word counts for all of it. Else the most cautious of its VIPs', then the cluster's. */
uint32_t plan_failback_ms(const struct plan *plan, int unit, enum plan_failback *ret_of)
{
    const struct table *table = plan->table;
    int group = table->vips[unit].group;
    uint32_t most = 0;

    if (group != SLOT_NONE && table->groups[group].failback != 0) {
        *ret_of = PLAN_FAILBACK_GROUP;
        return table->groups[group].failback - 1;
    }
    for (int vip = unit; vip != END && most != OWN_FAILBACK_NEVER; vip = plan->scratch->next[vip]) {
        uint32_t own = table->vips[vip].settings.failback;

        most = own == OWN_FAILBACK_NEVER || own > most ? own : most;
    }
    *ret_of = most != 0 ? PLAN_FAILBACK_VIP : PLAN_FAILBACK_CLUSTER;
    return most != 0 ? most - 1 : table->settings.failback_ms;
}

bool plan_may_even(const struct plan *plan, int unit)
{
    enum plan_failback of;

    return plan->input->rebalance && (plan_failback_ms(plan, unit, &of) != 0 || of == PLAN_FAILBACK_CLUSTER);
}

/* ------------------------------------------------------------------ apart-from */

/* The rule holds both ways, whichever of the two VIPs it was given to: what the unit says itself is looked up here,
 * what others say of it is in `barred`. */
uint64_t plan_forbidden(const struct plan *plan, int unit)
{
    uint64_t nodes = plan->scratch->barred[unit];

    FOR_UNIT(vip, plan, unit) {
        const struct vip *at = &plan->table->vips[vip];

        for (int i = 0; i < at->settings.n_apart; i++) {
            int other = at->settings.apart[i];

            if ((plan->scratch->aux[other] & PLAN_ACTIVE) != 0 && plan->scratch->target[other] >= 0 &&
                plan_leader(plan, other) != unit) {
                nodes |= 1ull << plan->scratch->target[other];
            }
        }
    }
    return nodes;
}

void plan_bar(struct plan *plan, int vip)
{
    const struct vip *at = &plan->table->vips[vip];
    int unit = plan_leader(plan, vip);

    if (plan->scratch->target[vip] < 0) {
        return;
    }
    for (int i = 0; i < at->settings.n_apart; i++) {
        int other = plan_leader(plan, at->settings.apart[i]);

        if ((plan->scratch->aux[at->settings.apart[i]] & PLAN_ACTIVE) != 0 && other != unit) {
            plan->scratch->barred[other] |= 1ull << plan->scratch->target[vip];
        }
    }
}

void plan_bar_all(struct plan *plan)
{
    FOR_PLANNED(slot, plan) {
        plan->scratch->barred[slot] = 0;
    }
    FOR_PLANNED(slot, plan) {
        if ((plan->scratch->aux[slot] & PLAN_ACTIVE) != 0) {
            plan_bar(plan, slot);
        }
    }
}

/* ------------------------------------------------------------------ placing */

void plan_put(struct plan *plan, int unit, int node)
{
    struct plan_scratch *scratch = plan->scratch;

    FOR_UNIT(vip, plan, unit) {
        if ((scratch->aux[vip] & PLAN_FIXED) != 0) {
            continue;
        }
        if (scratch->target[vip] >= 0) {
            scratch->load[scratch->target[vip]]--;
        }
        scratch->target[vip] = (int8_t)node;
        if (node >= 0) {
            scratch->load[node]++;
        }
        plan_bar(plan, vip);
    }
}
