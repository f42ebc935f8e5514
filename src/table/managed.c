/* The rules for objects that belong to a program. See managed.h. */

#include "table/managed.h"

#include "table/vip/vip_texts.h"

/* Sets the target of *reference, and returns whether that is a managed object. */
static bool try_target(const struct table *table, struct managed_reference *reference, const char *attribute,
                       enum object_kind kind, int slot)
{
    reference->attribute = attribute;
    reference->kind = kind;
    reference->slot = slot;
    return object_is_managed(table, kind, slot);
}

static bool find_managed_check(const struct table *table, uint64_t checks,
                               struct managed_reference *reference)
{
    FOR_BITS(check, checks) {
        if (try_target(table, reference, "require", OBJECT_CHECK, check)) {
            return true;
        }
    }
    return false;
}

static bool find_managed_vip(const struct table *table, const uint16_t *vips, unsigned n_vips,
                             const char *attribute, struct managed_reference *reference)
{
    FOR_FIRST(vip, vips, n_vips) {
        if (try_target(table, reference, attribute, OBJECT_VIP, *vip)) {
            return true;
        }
    }
    return false;
}

/* Looks at all references of the object that *reference names as the user. */
static bool find_managed_target(const struct table *table, struct managed_reference *reference)
{
    int slot = reference->user_slot;

    switch (reference->user_kind) {
    case OBJECT_VIP: {
        const struct vip_settings *settings = &table->vips[slot].settings;

        return find_managed_check(table, settings->checks, reference) ||
               find_managed_vip(table, settings->apart, settings->n_apart, "apart-from", reference);
    }
    case OBJECT_GROUP:
        return find_managed_check(table, table->groups[slot].checks, reference);
    case OBJECT_SERVICE:
        return find_managed_vip(table, table->services[slot].vips, table->services[slot].n_vips, "vips",
                                reference);
    case OBJECT_NOTIFICATION: /* Its filters are only names, which need not exist. */
    case OBJECT_CHECK:
    case OBJECT_NODE:
        break;
    }
    return false;
}

bool managed_find_reference(const struct table *table, struct managed_reference *ret)
{
    for (enum object_kind kind = 0; kind < OBJECT_KINDS_N; kind++) {
        for (int slot = 0; slot < object_get_slots_end(table, kind); slot++) {
            struct managed_reference reference = {.user_kind = kind, .user_slot = slot};

            if (object_is_configuration(table, kind, slot) && find_managed_target(table, &reference)) {
                *ret = reference;
                return true;
            }
        }
    }
    return false;
}

bool managed_has_vips(const struct table *table)
{
    if (table->managed_index == 0) {
        return false;
    }
    FOR_VIPS(slot, vip, table) {
        if (object_is_managed(table, OBJECT_VIP, slot)) {
            return true;
        }
    }
    return false;
}

bool managed_is_vip_bound(const struct table *table, const struct vip *vip)
{
    uint64_t nodes = vip->settings.nodes;

    if (nodes == 0 || (nodes & (nodes - 1)) != 0 || vip->deleted) {
        return false;
    }
    return table_get_vip_string(table, vip, VIP_SET_MANAGED_BY)[0] != '\0';
}

bool managed_is_vip_exempt_from_drain(const struct table *table, const struct vip *vip, int node)
{
    return managed_is_vip_bound(table, vip) && has_bit(vip->settings.nodes, node) &&
           !table->nodes[node].removing;
}

bool managed_is_vip_only_translated(const struct table *table, const struct vip *vip)
{
    return streq(table_get_vip_string(table, vip, VIP_SET_MANAGED_BY), "kubernetes") &&
           table_get_vip_string(table, vip, VIP_SET_PORTS)[0] != '\0';
}
