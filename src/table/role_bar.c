/* This file decides which nodes and backends may be stale primaries. See role_bar.h. */

#include "table/role_bar.h"

#include "table/role.h"
#include "table/service/service_pool.h"

static const unsigned FAMILIES[] = {4, 6};

/* ------------------------------------------------------------------ nodes */

/* Returns the nodes that could take a VIP of the check from an owner that is in `owners`. */
static uint64_t find_possible_successors(const struct table *table, int slot, uint64_t owners)
{
    const struct role_bar *bar = &table->checks[slot].bar;
    uint64_t successors = 0;

    owners &= ~(bar->contenders | bar->barred);
    FOR_VIPS(at, vip, table) {
        if (vip->owner == SLOT_NONE || !has_bit(owners, vip->owner) ||
            !has_bit(table_checks_of(table, vip) & table->required, slot)) {
            continue;
        }
        uint64_t allowed = vip->settings.nodes != 0 ? vip->settings.nodes : UINT64_MAX;
        successors |= allowed & ~(UINT64_C(1) << vip->owner);
    }
    return successors;
}

void role_bar_update_contenders(struct table *table)
{
    uint64_t members = 0;
    uint64_t admitted = 0;

    if (table->roles == 0 || table->format < ROLE_BAR_FORMAT) {
        return;
    }
    FOR_EACH_NODE(slot, node, table) {
        members |= UINT64_C(1) << slot;
        admitted |= (uint64_t)(node->status == NODE_ADMITTED) << slot;
    }
    FOR_BITS(slot, table->roles) {
        struct check *check = &table->checks[slot];
        uint64_t passing = role_find_holders(table, check);
        uint64_t newcomers = passing & ~check->bar.seen_passing;
        uint64_t contenders = (check->bar.contenders | newcomers) & passing & ~check->bar.barred;

        /* An owner without a result counts too, because it keeps its VIP after a restart of its daemon. */
        if (contenders != 0) {
            contenders &= find_possible_successors(table, slot, admitted & ~check->failing);
        }
        check->bar.contenders = contenders;
        check->bar.seen_passing = passing;
        check->bar.barred &= members;
    }
}

struct role_evidence role_bar_observe_nodes(const struct table *table, int slot)
{
    const struct check *check = &table->checks[slot];
    uint64_t demoted = 0;

    if ((check->bar.contenders | check->bar.barred) == 0) {
        return (struct role_evidence){0};
    }
    FOR_BITS(node, check->bar.barred & check->failing) {
        demoted |= (uint64_t)(table->nodes[node].status == NODE_ADMITTED) << node;
    }
    uint64_t successors = find_possible_successors(table, slot, role_find_holders(table, check));
    return (struct role_evidence){.overlapping = check->bar.contenders & successors,
                                  .demoted = demoted & successors};
}

uint64_t role_bar_find_checks(const struct table *table, const struct vip *vip, int node)
{
    uint64_t checks = 0;

    FOR_BITS(slot, table_checks_of(table, vip) & table->roles & table->required) {
        const struct check *check = &table->checks[slot];
        uint64_t excluded = check->bar.barred | (node != vip->owner ? check->bar.contenders : 0);

        if (has_bit(excluded & ~check->failing, node)) {
            checks |= UINT64_C(1) << slot;
        }
    }
    return checks;
}

static uint64_t get_checks_of_vip_and_group(const struct table *table, const struct vip *moved)
{
    uint64_t checks = table_checks_of(table, moved);

    if (moved->group == SLOT_NONE) {
        return checks;
    }
    FOR_VIPS(slot, vip, table) {
        if (vip->group == moved->group) {
            checks |= table_checks_of(table, vip);
        }
    }
    return checks;
}

bool role_bar_lift(struct table *table, const struct vip *vip, int node)
{
    bool has_changed = false;

    FOR_BITS(slot, get_checks_of_vip_and_group(table, vip) & table->roles) {
        struct role_bar *bar = &table->checks[slot].bar;

        has_changed |= has_bit(bar->barred | bar->contenders, node);
        bar->barred &= ~(UINT64_C(1) << node);
        bar->contenders &= ~(UINT64_C(1) << node);
    }
    return has_changed;
}

/* ------------------------------------------------------------------ backends */

uint32_t role_bar_get_barred_backends(const struct service *service)
{
    uint32_t barred = 0;

    for (int i = 0; i < service->n_backends; i++) {
        barred |= (uint32_t)service->backends[i].is_barred << i;
    }
    return barred;
}

uint32_t role_bar_get_owning_backends(const struct service *service)
{
    uint32_t owners = 0;

    for (int i = 0; i < service->n_backends; i++) {
        owners |= (uint32_t)service->backends[i].owns_role << i;
    }
    return owners;
}

/* Returns the backends of one address family that can have the role. */
static uint32_t get_pool(const struct service *service, unsigned family)
{
    return service_get_backends_of_family(service, family) & ~service_get_backup_backends(service);
}

uint32_t role_bar_find_excluded_backends(const struct service *service, const struct service_health *health)
{
    if (!service->check.role) {
        return 0;
    }
    uint32_t excluded = role_bar_get_barred_backends(service);
    uint32_t owners = role_bar_get_owning_backends(service) & ~health->failing;

    FOR_ALL(family, FAMILIES) {
        uint32_t pool = get_pool(service, *family);

        if ((pool & owners) != 0) {
            excluded |= pool & ~owners;
        }
    }
    return excluded;
}

uint32_t role_bar_choose_owning_backends(const struct service *service, const struct service_health *health)
{
    uint32_t owners = role_bar_get_owning_backends(service);
    uint32_t eligible = health->passing & ~role_bar_find_excluded_backends(service, health);

    FOR_ALL(family, FAMILIES) {
        uint32_t pool = get_pool(service, *family);

        if ((pool & eligible) != 0) {
            owners = (owners & ~pool) | UINT32_C(1) << __builtin_ctz(pool & eligible);
        }
    }
    return owners;
}

struct role_evidence role_bar_observe_backends(const struct service *service,
                                               const struct service_health *health)
{
    uint32_t owners = role_bar_get_owning_backends(service);
    uint32_t barred = role_bar_get_barred_backends(service);
    struct role_evidence evidence = {0};

    FOR_ALL(family, FAMILIES) {
        uint32_t pool = get_pool(service, *family);

        if ((pool & owners & health->passing) != 0) {
            evidence.overlapping |= pool & health->passing & ~owners & ~barred;
            evidence.demoted |= pool & health->failing & barred;
        }
    }
    return evidence;
}

void role_bar_lift_from_backend(struct service *service, int index)
{
    FOR_BITS(i, get_pool(service, service->backends[index].at.addr.family)) {
        service->backends[i].owns_role = i == index;
    }
    service->backends[index].is_barred = false;
}
