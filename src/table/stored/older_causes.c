/* Infers the causes of events that older data formats have stored without one. See older_causes.h. */

#include "table/stored/older_causes.h"

#include "table/history.h"

#define SEARCHED_ENTRIES_MAX 4096

/* Which VIPs a fault moves away from its node. */
enum fault_scope
{
    MOVES_NO_VIP = 0,
    MOVES_ANY_VIP,
    MOVES_VIPS_OF_CHECK, /* The event's subject is the check. */
    MOVES_VIPS_WITH_SERVICE,
    MOVES_SUBJECT_VIP,
};

static const struct
{
    enum fault_scope scope;
    enum condition_kind condition;
} FAULTS[HISTORY_KINDS_N] = {
    [HISTORY_LINKS] = {MOVES_ANY_VIP, CONDITION_INTERFACE_DOWN},
    [HISTORY_FENCE_REFUSED] = {MOVES_ANY_VIP, CONDITION_NO_PACKET_FENCE},
    [HISTORY_CHECK_FAILS] = {MOVES_VIPS_OF_CHECK, CONDITION_CHECK_FAILS},
    [HISTORY_ROLE_LOST] = {MOVES_VIPS_OF_CHECK, CONDITION_ROLE_LOST},
    [HISTORY_SERVICES_REFUSED] = {MOVES_VIPS_WITH_SERVICE, CONDITION_CANNOT_FORWARD_SERVICES},
    [HISTORY_REFUSED] = {MOVES_SUBJECT_VIP, CONDITION_ADDRESS_REFUSED},
    [HISTORY_UNIT_FAILS] = {MOVES_SUBJECT_VIP, CONDITION_UNIT_FAILED},
    [HISTORY_UNREACHED] = {MOVES_SUBJECT_VIP, CONDITION_VIP_UNREACHABLE},
};

/* Returns whether the entry is a fault that moves the VIP named `vip`, which is in `slot` if it still exists.
 */
static bool does_fault_move_vip(const struct table *table, const struct history *entry, const char *vip,
                                int slot)
{
    switch (FAULTS[entry->kind].scope) {
    case MOVES_NO_VIP:
        return false;
    case MOVES_ANY_VIP:
        return true;
    case MOVES_VIPS_OF_CHECK: {
        uint64_t checks = slot == SLOT_NONE ? UINT64_MAX : table_checks_of(table, &table->vips[slot]);
        int check = table_check_by_name(table, entry->subject);
        return check != SLOT_NONE && has_bit(checks, check);
    }
    case MOVES_VIPS_WITH_SERVICE:
        return slot != SLOT_NONE && table_service_of_vip(table, slot) != NULL;
    case MOVES_SUBJECT_VIP:
        return streq(entry->subject, vip);
    }
    return false;
}

enum condition_kind older_causes_infer_move(const struct table *table, const struct history *move,
                                            const char **ret_check)
{
    int slot = table_vip_by_name(table, move->subject);

    FOR_ENTRIES_BEFORE(entry, table, table->n_history, SEARCHED_ENTRIES_MAX) {
        if (entry->index > move->index || entry->to != move->from ||
            !does_fault_move_vip(table, entry, move->subject, slot)) {
            continue;
        }
        /* In a HISTORY_LINKS entry, REASON_HEALTH marks the loss of a BGP session. */
        if (entry->kind == HISTORY_LINKS && entry->reason == REASON_HEALTH) {
            return CONDITION_NO_BGP_ROUTER;
        }
        *ret_check = entry->subject;
        return FAULTS[entry->kind].condition;
    }
    return CONDITION_NONE;
}

enum condition_kind older_causes_infer_refusal(const struct table *table, const struct history *entry)
{
    int slot = table_vip_by_name(table, entry->subject);
    bool is_attached = slot != SLOT_NONE && vip_is_attached(&table->vips[slot]);

    return is_attached ? CONDITION_ATTACH_FAILED : CONDITION_ADDRESS_REFUSED;
}
