/* This file has the rule of format 10 for stale primaries. See older_roles.h. */

#include "table/stored/older_roles.h"

#include "table/role.h"

/* Returns the nodes that could take a VIP of the check from an owner that is in `owners`. */
static uint64_t find_possible_successors(const struct table *table, int slot, uint64_t owners)
{
    const struct role_state *bar = &table->checks[slot].bar;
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

void older_roles_update_contenders(struct table *table, int slot, uint64_t admitted)
{
    struct check *check = &table->checks[slot];
    uint64_t passing = role_find_holders(table, check);
    uint64_t newcomers = passing & ~check->seen_passing;
    uint64_t contenders = (check->bar.contenders | newcomers) & passing & ~check->bar.barred;

    /* An owner without a result counts too, because it keeps its VIP after a restart of its daemon. */
    if (contenders != 0) {
        contenders &= find_possible_successors(table, slot, admitted & ~check->failing);
    }
    check->bar.contenders = contenders;
    check->seen_passing = passing;
}

struct role_evidence older_roles_observe_nodes(const struct table *table, int slot, uint64_t admitted)
{
    const struct check *check = &table->checks[slot];
    uint64_t successors = find_possible_successors(table, slot, role_find_holders(table, check));

    return (struct role_evidence){.overlapping = check->bar.contenders & successors,
                                  .demoted = check->bar.barred & check->failing & admitted & successors};
}
