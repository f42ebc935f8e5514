/* Says what the pause of a VIP means. See pause.h. */

#include "table/vip/pause.h"

#include "table/role.h"

int64_t pause_get_until_ms(const struct table *table, const struct vip *vip)
{
    return vip_is_paused(vip) ? table->pause_clock.origin_ms + (int64_t)vip->pause_end_ms : 0;
}

/* Returns the nodes that the VIP allows, except for `node`. */
static uint64_t get_other_nodes(const struct table *table, const struct vip *vip, int node)
{
    uint64_t nodes = 0;

    FOR_NODES(other, table) {
        if (other != node && !table->nodes[other].witness) {
            nodes |= UINT64_C(1) << other;
        }
    }
    return vip->settings.nodes != 0 ? nodes & vip->settings.nodes : nodes;
}

static uint64_t find_primaries(const struct table *table, const struct check *check)
{
    return role_find_holders(table, check) & ~check->bar.barred & ~check->bar.contenders;
}

/* The server of a node that is not admitted may have been promoted unseen. */
static bool may_role_have_left(const struct table *table, const struct check *check, const struct vip *vip)
{
    uint64_t others = get_other_nodes(table, vip, vip->owner);

    return has_bit(check->replicas, vip->owner) || (find_primaries(table, check) & others) != 0 ||
           role_keep_admitted_nodes(table, others) != others;
}

uint64_t pause_get_ignored_checks(const struct table *table, const struct vip *vip)
{
    if (!vip_is_paused(vip) || vip->owner == SLOT_NONE) {
        return 0;
    }
    uint64_t checks = table_checks_of(table, vip);
    FOR_BITS(slot, checks & table->roles) {
        if (may_role_have_left(table, &table->checks[slot], vip)) {
            checks &= ~(UINT64_C(1) << slot);
        }
    }
    return checks;
}

bool pause_excuses_release(const struct table *table, const struct vip *vip)
{
    if (!vip_is_paused(vip) || vip->owner != SLOT_NONE || vip->prev == SLOT_NONE) {
        return false;
    }
    uint64_t checks = table_checks_of(table, vip);
    uint64_t others = get_other_nodes(table, vip, vip->prev);
    FOR_BITS(slot, checks & table->roles) {
        if ((find_primaries(table, &table->checks[slot]) & others) != 0) {
            return false;
        }
    }
    return (checks & table->roles) != 0 && table_may_own_despite(table, vip->prev, vip, checks);
}

bool pause_covers_check(const struct table *table, int check)
{
    bool is_covered = false;

    FOR_VIPS(slot, vip, table) {
        if (!vip->settings.enabled || !has_bit(table_checks_of(table, vip), check)) {
            continue;
        }
        if (!vip_is_paused(vip)) {
            return false;
        }
        is_covered = true;
    }
    return is_covered;
}

bool pause_covers_service(const struct table *table, int service)
{
    bool is_covered = false;

    FOR_FIRST(slot, table->services[service].vips, table->services[service].n_vips) {
        const struct vip *vip = &table->vips[*slot];

        if (vip->settings.enabled && !vip_is_paused(vip)) {
            return false;
        }
        is_covered |= vip->settings.enabled;
    }
    return is_covered;
}

bool pause_excuses_fault(enum condition_kind fault)
{
    static const enum condition_kind FAULTS_OF_SERVERS[] = {
        CONDITION_CHECK_FAILS,      CONDITION_PORT_DEAD,     CONDITION_UNIT_FAILED,
        CONDITION_UNITS_STARTING,   CONDITION_BACKENDS_FAIL, CONDITION_BACKENDS_SILENT,
        CONDITION_BACKENDS_DRAINED,
    };

    FOR_ALL(kind, FAULTS_OF_SERVERS) {
        if (*kind == fault) {
            return true;
        }
    }
    return false;
}
