/* Decides whether a VIP's connections may stay on a former owner. See keeping.h. */

#include "table/keeping.h"

#include <string.h>

#include "table/stateless.h"
#include "table/track.h"

bool keeping_suits_vip(const struct table *table, const struct vip *vip)
{
    if (!stateless_applies_to_vip(table, vip) || !vip->settings.enabled ||
        table->settings.drain_timeout_ms == 0) {
        return false;
    }
    /* The keeper's local route would catch the replies of a service's backend, and has no zone. */
    return vip_is_announced(vip) && addr_zone(&vip->address.addr) == 0 &&
           table_service_of_vip(table, (int)(vip - table->vips)) == NULL;
}

/* A result that is not known yet, as after a restart, is no failure. */
static bool fails_required_check(const struct table *table, int node, const struct vip *vip)
{
    FOR_BITS(check, table_checks_of(table, vip) & table->required) {
        if (has_bit(table->checks[check].failing, node)) {
            return true;
        }
    }
    return false;
}

const char *keeping_find_obstacle(const struct table *table, int node, const struct vip *vip)
{
    char dev[DEV_SIZE];

    if (!keeping_suits_vip(table, vip)) {
        return "the VIP's settings have changed";
    }
    if (vip->reason == REASON_HEALTH && vip->prev == node) {
        return "the VIP has moved because of a fault";
    }
    if (fails_required_check(table, node, vip)) {
        return "a required check fails";
    }
    if (track_find_down_interface(table, vip, node, true, dev)) {
        return "a tracked interface is down";
    }
    return NULL;
}

const struct link *keeping_find_link(const struct table *table, int node, const struct vip *vip)
{
    static const uint8_t NO_MAC[MAC_SIZE];
    const struct link *link = table_link_for(table, node, vip);

    if (link == NULL || !link->up || memcmp(link->mac, NO_MAC, MAC_SIZE) == 0) {
        return NULL;
    }
    return link;
}
