/* Updates vip->first_probe, which records whether the first probe for a new VIP's address has found another
 * host with that address. See first_probe.h. */

#include "table/vip/first_probe.h"

#include <string.h>

#include "table/attribute/attribute.h"
#include "table/vip/vmac.h"

bool first_probe_conflict_blocks_any_vip(const struct table *table)
{
    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (vip_is_there(vip) && first_probe_conflict_blocks_vip(vip)) {
            return true;
        }
    }
    return false;
}

bool first_probe_guards_new_vips(const struct table *table, const struct command *command)
{
    bool replaces_settings = command->type == COMMAND_APPLY && command->apply.has_settings;
    const struct settings *settings = replaces_settings ? &command->apply.settings : &table->settings;

    /* An entry of an older format must have the effect that it has on the release that wrote it. */
    return command->probe_rule == PROBE_RULE_GUARD && !settings->retired.when_free;
}

bool first_probe_release(struct vip *vip, const struct command *command)
{
    if (command->probe_rule != PROBE_RULE_WHEN_FREE || !first_probe_conflict_blocks_vip(vip)) {
        return false;
    }
    vip->first_probe = FIRST_PROBE_UNGUARDED;
    return true;
}

/* Returns whether the conflicting host has the virtual MAC address that the VIP would have. */
static bool conflicts_by_virtual_mac(const struct vip *vip)
{
    uint8_t mac[MAC_SIZE];

    if (vip->settings.vmac == 0) {
        return false;
    }
    vmac_compute_address(&vip->address.addr, vip->settings.vmac, mac);
    return memcmp(mac, vip->obstacles.conflict.mac, MAC_SIZE) == 0;
}

void first_probe_record_change(struct vip *vip, const struct vip_settings *settings, uint32_t set)
{
    uint32_t changed = set & vip_settings_find_differences(&vip->settings, settings);

    if (!first_probe_conflict_blocks_vip(vip)) {
        return;
    }
    if ((changed & VIP_SET_DEV) != 0 || ((changed & VIP_SET_VMAC) != 0 && conflicts_by_virtual_mac(vip))) {
        vip->first_probe = FIRST_PROBE_UNGUARDED;
    }
}

void first_probe_record_conflict(struct vip *vip, enum conflict_kind kind)
{
    if (vip->first_probe != FIRST_PROBE_UNGUARDED) {
        vip->first_probe = kind == CONFLICT_TAKEN ? FIRST_PROBE_MET_HOST : FIRST_PROBE_UNGUARDED;
    }
}

bool first_probe_record_move(struct vip *vip, int from)
{
    switch (vip->first_probe) {
    case FIRST_PROBE_UNGUARDED:
        return false;
    case FIRST_PROBE_PENDING:
        if (from != SLOT_NONE) {
            vip->first_probe = FIRST_PROBE_UNGUARDED; /* The first owner found no address conflict. */
        }
        return false;
    case FIRST_PROBE_MET_HOST:
        break;
    }
    if (vip->reason == REASON_DISABLED || vip->reason == REASON_DELETED) {
        vip->first_probe = FIRST_PROBE_PENDING; /* When enabled again, the VIP is probed like a new one. */
        return false;
    }
    vip->obstacles.conflict.kind = vip->owner == SLOT_NONE ? CONFLICT_NONE : CONFLICT_TAKEN;
    return true;
}
