/* This file gives the rule for roles its input from the table, and stores its decision. See role_bar.h. */

#include "table/role_bar.h"

#include <string.h>

#include "table/role.h"
#include "table/service/service_pool.h"
#include "table/stored/older_roles.h"

bool role_bar_uses_program_rules(const struct check_spec *spec, uint32_t format)
{
    return spec->kind == CHECK_EXEC && format >= ROLE_ANSWERS_FORMAT;
}

/* ------------------------------------------------------------------ nodes */

static uint64_t find_admitted_nodes(const struct table *table)
{
    uint64_t admitted = 0;

    FOR_EACH_NODE(slot, node, table) {
        admitted |= (uint64_t)(node->status == NODE_ADMITTED) << slot;
    }
    return admitted;
}

/* Returns the members that can run a check. */
static uint64_t find_servers(const struct table *table)
{
    uint64_t servers = 0;

    FOR_EACH_NODE(slot, node, table) {
        servers |= (uint64_t)!node->witness << slot;
    }
    return servers;
}

/* Adds a pool, and merges it with those that share a node with it. */
static void add_pool(struct role_input *input, uint64_t nodes)
{
    unsigned n_kept = 0;

    if (nodes == 0) {
        return;
    }
    for (unsigned i = 0; i < input->n_pools; i++) {
        if ((input->pools[i] & nodes) != 0) {
            nodes |= input->pools[i];
        } else {
            input->pools[n_kept++] = input->pools[i];
        }
    }
    input->pools[n_kept] = nodes;
    input->n_pools = n_kept + 1;
}

/* VIPs on separate nodes can share a check, so each of their sets of nodes has its own primary. */
static struct role_decision decide_nodes(const struct table *table, int slot, uint64_t chosen)
{
    const struct check *check = &table->checks[slot];
    struct role_input input = {.passing = check->passing,
                               .failing = check->failing,
                               .replicas = check->replicas,
                               .unknown = check->unknown,
                               .chosen = chosen,
                               .is_program = role_bar_uses_program_rules(&check->spec, table->format)};
    uint64_t servers = find_servers(table);
    uint64_t pooled = 0;

    FOR_VIPS(at, vip, table) {
        if (has_bit(table_checks_of(table, vip) & table->required, slot)) {
            uint64_t allowed = vip->settings.nodes != 0 ? vip->settings.nodes & servers : servers;

            add_pool(&input, allowed);
            pooled |= allowed;
            input.owners |= vip->owner != SLOT_NONE ? UINT64_C(1) << vip->owner : 0;
        }
    }
    /* A primary that the VIPs no longer allow does not run the check, and must still get a successor. */
    input.pools[0] |= check->bar.primary & ~pooled;
    input.absent = ~(pooled & find_admitted_nodes(table));
    return role_decide(&check->bar, &input);
}

/* Returns whether the rule would change nothing. That is the usual case, and saves a scan of all VIPs. */
static bool is_settled(const struct table *table, const struct check *check)
{
    const struct role_state *bar = &check->bar;

    return role_find_holders(table, check) == bar->primary && (bar->retired | bar->contenders) == 0 &&
           (check->replicas & (bar->barred | ~bar->known_replicas)) == 0;
}

/* A new node must inherit nothing from the removed one whose slot it gets. */
static void forget_removed_nodes(struct table *table, struct check *check)
{
    uint64_t members = 0;

    FOR_NODES(slot, table) {
        members |= UINT64_C(1) << slot;
    }
    check->bar.barred &= members;
    if (table->format < ROLE_ANSWERS_FORMAT) {
        return;
    }
    check->bar.primary &= members;
    check->bar.retired &= members;
    check->bar.known_replicas &= members;
    check->passing &= members;
    check->failing &= members;
    check->replicas &= members;
    check->unknown &= members;
}

void role_bar_update_checks(struct table *table)
{
    if (table->format < ROLE_BAR_FORMAT) {
        return;
    }
    FOR_BITS(slot, table->roles) {
        struct check *check = &table->checks[slot];

        forget_removed_nodes(table, check);
        if (table->format < ROLE_ANSWERS_FORMAT) {
            older_roles_update_contenders(table, slot, find_admitted_nodes(table));
            continue;
        }
        check->seen_passing = 0;
        if (!is_settled(table, check)) {
            check->bar = decide_nodes(table, slot, 0).state;
        }
    }
}

struct role_evidence role_bar_observe_nodes(const struct table *table, int slot)
{
    const struct role_state *bar = &table->checks[slot].bar;

    if ((bar->contenders | bar->barred) == 0) {
        return (struct role_evidence){};
    }
    if (table->format < ROLE_ANSWERS_FORMAT) {
        return older_roles_observe_nodes(table, slot, find_admitted_nodes(table));
    }
    return decide_nodes(table, slot, 0).evidence;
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

uint64_t role_bar_find_checks_to_lift(const struct table *table, const struct vip *vip, int node)
{
    uint64_t checks = 0;

    FOR_BITS(slot, get_checks_of_vip_and_group(table, vip) & table->roles) {
        const struct role_state *bar = &table->checks[slot].bar;

        checks |= (uint64_t)has_bit(bar->barred | bar->contenders, node) << slot;
    }
    return checks;
}

bool role_bar_lift(struct table *table, const struct vip *vip, int node)
{
    const uint64_t bit = UINT64_C(1) << node;
    const uint64_t checks = role_bar_find_checks_to_lift(table, vip, node);

    FOR_BITS(slot, checks) {
        struct check *check = &table->checks[slot];

        check->bar.barred &= ~bit;
        check->bar.contenders &= ~bit;
        if (table->format >= ROLE_ANSWERS_FORMAT) {
            check->bar = decide_nodes(table, slot, role_find_holders(table, check) & bit).state;
        }
    }
    return checks != 0;
}

/* ------------------------------------------------------------------ backends */

struct role_state role_bar_get_state_of_backends(const struct service *service)
{
    struct role_state state = {};

    for (int i = 0; i < service->n_backends; i++) {
        const struct backend *backend = &service->backends[i];

        state.primary |= (uint64_t)backend->owns_role << i;
        state.retired |= (uint64_t)backend->is_retired << i;
        state.barred |= (uint64_t)backend->is_barred << i;
        state.known_replicas |= (uint64_t)backend->is_known_replica << i;
    }
    return state;
}

bool role_bar_set_state_of_backends(struct service *service, const struct role_state *state)
{
    const struct role_state before = role_bar_get_state_of_backends(service);

    for (int i = 0; i < service->n_backends; i++) {
        struct backend *backend = &service->backends[i];

        backend->owns_role = has_bit(state->primary, i);
        backend->is_retired = has_bit(state->retired, i);
        backend->is_barred = has_bit(state->barred, i);
        backend->is_known_replica = has_bit(state->known_replicas, i);
    }
    const struct role_state after = role_bar_get_state_of_backends(service);
    return memcmp(&before, &after, sizeof before) != 0;
}

uint32_t role_bar_get_barred_backends(const struct service *service)
{
    return (uint32_t)role_bar_get_state_of_backends(service).barred;
}

/* Each address family has its own primary. A backup has no role. */
static struct role_input make_input_of_backends(const struct service *service,
                                                const struct service_health *health, uint32_t format)
{
    uint32_t ordinary = ~service_get_backup_backends(service);

    return (struct role_input){
        .pools = {service_get_backends_of_family(service, 4) & ordinary,
                  service_get_backends_of_family(service, 6) & ordinary},
        .n_pools = 2,
        .passing = health->passing,
        .failing = health->failing,
        .replicas = health->replicas,
        .unknown = health->unknown,
        .is_program = role_bar_uses_program_rules(&service->check, format),
    };
}

struct role_decision role_bar_decide_backends(const struct service *service,
                                              const struct service_health *health, uint32_t format)
{
    const struct role_state state = role_bar_get_state_of_backends(service);
    const struct role_input input = make_input_of_backends(service, health, format);
    struct role_decision decision = role_decide(&state, &input);

    if (format < ROLE_ANSWERS_FORMAT) {
        decision.state.retired = 0;
        decision.state.known_replicas = 0;
    }
    return decision;
}

uint32_t role_bar_find_excluded_backends(const struct service *service, const struct service_health *health)
{
    if (!service->check.role) {
        return 0;
    }
    const struct role_state stored = role_bar_get_state_of_backends(service);
    const struct role_input input = make_input_of_backends(service, health, FORMAT_LAST);
    const struct role_state state = role_decide(&stored, &input).state;
    uint64_t excluded = state.barred;

    FOR_FIRST(pool, input.pools, input.n_pools) {
        if ((*pool & state.primary & ~input.failing) != 0) {
            excluded |= *pool & ~state.primary;
        }
    }
    return (uint32_t)excluded;
}

uint32_t role_bar_find_busy_backends(const struct service *service, const struct service_health *health)
{
    if (!service->check.role || health->unknown == 0) {
        return 0;
    }
    const struct role_state state = role_bar_decide_backends(service, health, FORMAT_LAST).state;
    return (uint32_t)(state.primary & ~state.retired) & health->unknown;
}

void role_bar_lift_from_backend(struct service *service, int index, uint32_t format)
{
    struct backend *backend = &service->backends[index];

    backend->is_barred = false;
    /* A failing backend must not displace a working primary. A drained one has no recorded result. */
    if (format >= ROLE_ANSWERS_FORMAT && (backend->has_failed || backend->draining)) {
        return;
    }
    const struct role_state stored = role_bar_get_state_of_backends(service);
    struct role_input input = make_input_of_backends(service, &(struct service_health){}, format);

    input.chosen = UINT64_C(1) << index;
    const struct role_state state = role_decide(&stored, &input).state;
    (void)role_bar_set_state_of_backends(service, &state); /* The caller records the change. */
}
