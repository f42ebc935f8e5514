#ifndef VIPD_TABLE_VIP_FIRST_PROBE_H
#define VIPD_TABLE_VIP_FIRST_PROBE_H

/* Before a new VIP is held, its owner probes whether another host has the address. If that first probe finds
 * one, no node takes the VIP until a user allows it with --when-free. A later probe without a reply proves
 * nothing, because the other host may only be restarting. The state is vip->first_probe. See
 * docs/design/addresses.md. */

#include "table/command.h"
#include "table/format.h"
#include "table/table.h"

/* Returns whether no node may take the VIP, because its first probe found another host with the address. This
 * stays true even if that host stops replying. */
static inline bool first_probe_conflict_blocks_vip(const struct vip *vip)
{
    return vip->first_probe == FIRST_PROBE_MET_HOST;
}

/* Returns whether first_probe_conflict_blocks_vip() is true for any VIP of the table. */
bool first_probe_conflict_blocks_any_vip(const struct table *table);

/* Returns whether an address conflict is to block the VIPs that the command adds. It does not with
 * --when-free, or in an older format with the retired setting `when-free` as it is after the command. */
bool first_probe_guards_new_vips(const struct table *table, const struct command *command);

/* If the command has --when-free, allows a VIP whose first probe found an address conflict to be taken as
 * soon as a probe gets no reply. Returns whether the VIP has changed. */
bool first_probe_release(struct vip *vip, const struct command *command);

/* Must be called before the VIP gets the attributes in `set` from `settings`. Forgets the address conflict
 * that the VIP's first probe found, if the VIP gets another interface, or if the conflict was about a virtual
 * MAC address that now changes. */
void first_probe_record_change(struct vip *vip, const struct vip_settings *settings, uint32_t set);

/* Records that the VIP's owner has reported a conflict of this kind, or its end. */
void first_probe_record_conflict(struct vip *vip, enum conflict_kind kind);

/* Updates vip->first_probe after the VIP has moved away from node `from`. vip->owner and vip->reason must
 * already have their new values, while its conflict is still the previous owner's. Returns whether the
 * record of the address conflict must be kept. */
bool first_probe_record_move(struct vip *vip, int from);

#endif
