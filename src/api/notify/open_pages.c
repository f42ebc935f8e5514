/* Finds the VIPs for which a receiver has an open page. See open_pages.h. */

#include "api/notify/open_pages.h"

#include <string.h>

#include "table/lookup.h"

static bool is_open_page_for_vip(const struct alert *alert, const struct receiver *receiver, int slot)
{
    uint64_t number = alert->announced[slot];

    if (alert->severity != SEVERITY_CRITICAL || alert->subject_kind != ALERT_SUBJECT_VIP ||
        alert->ended_ms != 0) {
        return false;
    }
    /* The table does not say which of the earlier messages were given up. */
    return number != 0 && number < receiver_get_message_number(receiver) &&
           receiver->lost_ms < alert->since_ms;
}

bool open_pages_cover_vips(const struct table *table, int slot, const uint64_t vips[VIPS_MAX / 64])
{
    uint64_t uncovered[VIPS_MAX / 64];

    memcpy(uncovered, vips, sizeof uncovered);
    FOR_FIRST(alert, table->alerts.items, table->alerts.n) {
        if (!is_open_page_for_vip(alert, &table->receivers[slot], slot)) {
            continue;
        }
        int vip = table_vip_by_name(table, alert->subject);
        if (vip != SLOT_NONE) {
            bitset_assign(uncovered, vip, false);
        }
    }
    FOR_ALL(word, uncovered) {
        if (*word != 0) {
            return false;
        }
    }
    return true;
}
