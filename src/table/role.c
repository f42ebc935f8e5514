/* This file evaluates the results of role checks, which are health checks that exactly one node should pass,
 * such as a database's primary. See role.h. */

#include "table/role.h"

uint64_t role_keep_admitted_nodes(const struct table *table, uint64_t nodes)
{
    uint64_t admitted = 0;

    FOR_BITS(node, nodes) {
        if (table->nodes[node].status == NODE_ADMITTED && !table->nodes[node].witness) {
            admitted |= 1ull << node;
        }
    }
    return admitted;
}

uint64_t role_find_holders(const struct table *table, const struct check *check)
{
    return role_keep_admitted_nodes(table, check->passing);
}

bool role_is_duplicated(const struct check_spec *spec, uint64_t passing, uint64_t contenders)
{
    uint64_t switching = spec->kind == CHECK_EXEC ? contenders : 0;

    return __builtin_popcountll(passing & ~switching) > 1;
}

uint64_t role_select_dead_replicas(const struct role_state *state, uint64_t down)
{
    /* Without a known replica, the program may be one that cannot tell a replica from a stopped server. */
    return state->known_replicas != 0 ? down & ~state->primary & ~state->barred : 0;
}

uint64_t role_find_dead_replicas(const struct check *check)
{
    return role_select_dead_replicas(&check->bar, check->failing & ~check->replicas & ~check->unknown);
}

uint64_t role_find_busy_nodes(const struct check *check)
{
    /* An owner that has not passed since the check was added is not recorded as the primary. */
    uint64_t primary = check->bar.primary != 0 ? check->bar.primary : ~check->bar.barred;

    return check->unknown & primary & ~check->bar.retired;
}

bool role_find_alarm(const struct table *table, const struct check *check, enum alarm *ret)
{
    if (!check->spec.role || role_keep_admitted_nodes(table, check->passing | check->failing) == 0) {
        return false;
    }
    uint64_t holders = role_find_holders(table, check);
    if ((holders & ~check->bar.barred) == 0) {
        *ret = ALARM_NONE_PASSES;
    } else {
        *ret =
            role_is_duplicated(&check->spec, holders, check->bar.contenders) ? ALARM_SEVERAL_PASS : ALARM_OFF;
    }
    return true;
}

const struct check *role_find_check_held_by(const struct table *table, int node)
{
    FOR_BITS(slot, table->roles) {
        if (has_bit(role_find_holders(table, &table->checks[slot]), node)) {
            return &table->checks[slot];
        }
    }
    return NULL;
}

bool role_can_move_vip(const struct table *table, const struct vip *vip, uint64_t nodes)
{
    uint64_t roles = table_checks_of(table, vip) & table->roles & table->required;

    if (roles == 0) {
        return false;
    }
    FOR_BITS(node, nodes) {
        if (table_may_own_despite(table, node, vip, roles)) {
            return true;
        }
    }
    return false;
}

int role_get_maintenance_round(const struct table *table, int node, enum turn_rank rank)
{
    if (role_find_check_held_by(table, node) != NULL) {
        return TURN_OF_ROLE;
    }
    return rank;
}

void role_switch_to_safe_defaults(struct table *table)
{
    FOR_BITS(slot, table->roles) {
        table->checks[slot].spec.release = true;
    }
    FOR_FIRST(service, table->services, table->services_end) {
        service->refuse |= service->check.role;
    }
}
