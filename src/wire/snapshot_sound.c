/* Whether a table that was read from a snapshot hangs together. */

#include "table/object.h"
#include "table/vip/readiness.h"
#include "wire/snapshot_parts.h"

static bool in_set(uint64_t set, int slot)
{
    return slot == SLOT_NONE || has_bit(set, slot);
}

static bool prefers_known(uint64_t nodes, const struct prefer *prefers, unsigned n)
{
    FOR_FIRST(prefer, prefers, n) {
        if (!in_set(nodes, prefer->node)) {
            return false;
        }
    }
    return true;
}

static bool checks_known(const struct table *table, uint64_t checks)
{
    FOR_BITS(check, checks) {
        if (table->checks[check].spec.name[0] == '\0') {
            return false;
        }
    }
    return true;
}

/* A VIP that refers to what is not there, or that is not found under its own name and address: these are taken
 * twice. */
static bool vip_sound(const struct table *table, uint64_t nodes, int slot)
{
    const struct vip *vip = &table->vips[slot];

    if (!in_set(nodes, vip->owner) || !in_set(nodes, vip->prev) || !in_set(nodes, vip->settings.pinned) ||
        !in_set(nodes, vip->home - 1) || !in_set(nodes, vip->origin_node - 1) ||
        (vip->settings.nodes & ~nodes) != 0 || !prefers_known(nodes, vip->settings.prefers, vip->settings.n_prefers) ||
        (vip->group != SLOT_NONE && table->groups[vip->group].name[0] == '\0') || !checks_known(table, vip->settings.checks)) {
        return false;
    }
    for (int i = 0; i < vip->settings.n_apart; i++) {
        if (!table->vips[vip->settings.apart[i]].used) {
            return false;
        }
    }
    return vip->name[0] != '\0' && vip->address.addr.family != 0 && vip->moved <= table->applied &&
           table_vip_by_addr(table, &vip->address.addr) == slot &&
           (vip->deleted || table_vip_by_name(table, vip->name) == slot);
}

/* One that is under way is of nodes that are there, and the step whose turn it is has begun and is not over. */
static bool maintenance_sound(const struct table *table)
{
    const struct maintenance *m = &table->maintenance;

    if (m->words_size > 0 && m->words[m->words_size - 1] != '\0') {
        return false;
    }
    if (!maintenance_is_open(m)) {
        return true;
    }
    for (int i = 0; i < m->n_steps; i++) {
        const struct maintenance_step *step = &m->steps[i];
        bool over = step->state == STEP_DONE || step->state == STEP_SKIPPED;

        if ((!over && (!table->nodes[step->node].used || table->nodes[step->node].id != step->id)) ||
            (!over && step->state != STEP_WAITING) != (i == m->at)) {
            return false;
        }
    }
    return m->at < m->n_steps && m->words_size > 0;
}

/* What refers to a VIP that is not there would have the data path look at nothing. */
static bool services_sound(const struct table *table)
{
    for (int i = 0; i < table->services_end; i++) {
        const struct service *service = &table->services[i];

        if (service->name[0] == '\0') {
            continue;
        }
        FOR_FIRST(vip, service->vips, service->n_vips) {
            if (!table->vips[*vip].used || table->vips[*vip].deleted) {
                return false;
            }
        }
        if (service->n_vips == 0 || service->n_ports == 0 || service->n_backends == 0) {
            return false;
        }
    }
    return true;
}

/* What a message has begins where the last one ended, and is over by now. */
static bool receivers_sound(const struct table *table)
{
    for (int i = 0; i < RECEIVERS_MAX; i++) {
        const struct receiver *receiver = &table->receivers[i];

        if (receiver->name[0] != '\0' &&
            (receiver->told > table->n_history || receiver->end > table->n_history ||
             (receiver->end != 0 && receiver->end < receiver->told))) {
            return false;
        }
    }
    return true;
}

static bool are_names_unique(const struct table *table, enum object_kind kind)
{
    for (int slot = 0; slot < object_get_slots_end(table, kind); slot++) {
        if (object_exists(table, kind, slot) && object_find_slot(table, kind, object_get_name(table, kind, slot)) != slot) {
            return false;
        }
    }
    return true;
}

bool snapshot_references_are_valid(const struct table *table)
{
    uint64_t nodes = 0;

    FOR_EACH_NODE(slot, node, table) {
        nodes |= 1ull << slot;
        if (table_node_by_id(table, node->id) != slot ||
            table_node_by_name(table, node->name) != slot) {
            return false;
        }
    }
    FOR_PLAIN_KINDS(kind) {
        if (!are_names_unique(table, kind)) {
            return false;
        }
    }
    FOR_ALL(check, table->checks) {
        if ((check->passing & check->failing) != 0) {
            return false;
        }
    }
    for (int group = 0; group < GROUPS_MAX; group++) {
        if (!prefers_known(nodes, table->groups[group].prefers, table->groups[group].n_prefers) ||
            !checks_known(table, table->groups[group].checks)) {
            return false;
        }
    }
    FOR_USED_VIPS(slot, vip, table) {
        if (!vip_sound(table, nodes, slot)) {
            return false;
        }
    }
    return maintenance_sound(table) && services_sound(table) && receivers_sound(table) && readiness_is_valid(table) &&
           (table->voters & ~nodes) == 0 && __builtin_popcountll(table->voters) <= VOTERS_MAX;
}
