#ifndef VIPD_TABLE_FIRST_PROBE_H
#define VIPD_TABLE_FIRST_PROBE_H

/* Keeps a new VIP unheld if its first probe has found another host with the address, until a user asks for
 * it with --when-free. A later probe without a reply proves nothing, because that host may only be
 * restarting. The state is vip->first_probe. See docs/design/addresses.md. */

#include "table/command.h"
#include "table/table.h"

/* The first data format that has `first_probe` in VIPs and commands. */
#define FIRST_PROBE_FORMAT 6

/* Returns whether the VIP is not taken even if a probe gets no reply any more. */
static inline bool first_probe_blocks(const struct vip *vip)
{
    return vip->first_probe == FIRST_PROBE_MET_HOST;
}

/* Returns whether first_probe_blocks() is true for any VIP of the table. */
bool first_probe_blocks_any(const struct table *table);

/* Lets the VIP be taken after the next probe without a reply, if the command has --when-free. Returns whether
 * that has changed the VIP. */
bool first_probe_release(struct vip *vip, const struct command *command);

/* Records that the VIP is about to get the attributes in `set` from `settings`. What the first probe has
 * found does not apply to another interface, or to another virtual MAC address. */
void first_probe_record_change(struct vip *vip, const struct vip_settings *settings, uint32_t set);

/* Records that the VIP's owner has reported a conflict of this kind, or its end. */
void first_probe_record_conflict(struct vip *vip, enum conflict_kind kind);

/* Records a move away from node `from`. vip->owner and vip->reason are those of the move, and vip->conflict
 * is still that of the previous owner. Returns whether the conflict lasts. */
bool first_probe_record_move(struct vip *vip, int from);

#endif
