/* Says what the pause of a VIP means. See pause.h. */

#include "table/vip/pause.h"

#include "table/role.h"

int64_t pause_get_until_ms(const struct table *table, const struct vip *vip)
{
    return vip_is_paused(vip) ? table->pause_clock.origin_ms + (int64_t)vip->pause_end_ms : 0;
}

static bool has_other_primary(const struct table *table, const struct check *check, const struct vip *vip)
{
    uint64_t primaries = role_find_holders(table, check) & ~check->bar.barred & ~check->bar.contenders;

    if (vip->settings.nodes != 0) {
        primaries &= vip->settings.nodes;
    }
    return (primaries & ~(UINT64_C(1) << vip->owner)) != 0;
}

uint64_t pause_get_ignored_checks(const struct table *table, const struct vip *vip)
{
    if (!vip_is_paused(vip) || vip->owner == SLOT_NONE) {
        return 0;
    }
    uint64_t checks = table_checks_of(table, vip);
    FOR_BITS(slot, checks & table->roles) {
        if (has_other_primary(table, &table->checks[slot], vip)) {
            checks &= ~(UINT64_C(1) << slot);
        }
    }
    return checks;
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
