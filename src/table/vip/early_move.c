/* Decides which VIPs can move early. See early_move.h. */

#include "table/vip/early_move.h"

#include "table/vip/keeping.h"

/* A move that breaks connections could do more harm than the restart of a server. */
bool early_move_suits_vip(const struct table *table, const struct vip *vip)
{
    if (!keeping_suits_vip(table, vip)) {
        return false;
    }
    return vip->owner == SLOT_NONE || !keeping_vip_takes_routes(table, vip->owner, vip);
}

uint64_t early_move_get_checks(const struct table *table, const struct vip *vip)
{
    if (table->format < EARLY_MOVE_FORMAT || !early_move_suits_vip(table, vip)) {
        return 0;
    }
    return table_checks_of(table, vip);
}

bool early_move_has_cause(enum condition_kind cause)
{
    return cause == CONDITION_CLIENTS_REFUSED || cause == CONDITION_PORT_DEAD ||
           cause == CONDITION_CLIENTS_UNANSWERED;
}

bool early_move_was_last(const struct vip *vip)
{
    return vip->reason == REASON_HEALTH && early_move_has_cause(vip->cause.kind);
}

bool early_move_has_left(const struct vip *vip, int node)
{
    return early_move_was_last(vip) && vip->prev == node;
}

bool early_or_planned_move_was_last(const struct vip *vip)
{
    return reason_is_planned(vip->reason) || early_move_was_last(vip);
}
