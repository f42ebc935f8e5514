/* Helpers for the parts of the prober. See round.h. */

#include "daemon/reach/round.h"

#include <string.h>

static const char *const RESULT_NAMES[] = {
    [REACH_UNKNOWN] = "unknown",
    [REACH_ANSWERED] = "replies",
    [REACH_ANSWERED_FAR] = "replies",
    [REACH_SILENT] = "stopped-replying",
    [REACH_NO_NEIGHBOUR] = "no-arp-or-nd-reply",
    [REACH_FILTERED] = "probes-may-be-filtered",
    [REACH_OTHER_MAC] = "mac-address-of-another-host",
    [REACH_NOT_PASSED] = "not-forwarded-by-network",
    [REACH_CLOSED] = "only-owner-address-replies",
    [REACH_NO_ROUTE] = "no-return-route",
    [REACH_ALONE] = "no-host-replies-on-link",
    [REACH_NO_ARP] = "arp-replies-disabled",
    [REACH_DROPPED] = "dropped-by-rp-filter",
    [REACH_NO_GATEWAY] = "no-route-beyond-subnet",
    [REACH_GATEWAY_SILENT] = "gateway-does-not-reply",
    [REACH_MUTE] = "replies-dropped-by-firewall",
};
static_assert(countof(RESULT_NAMES) == REACH_LAST + 1);

int reach_find_tagged_vip(const struct reach_round *round, uint64_t tag)
{
    int slot = (int)(tag % VIPS_MAX);
    const struct vip *vip = &round->context->table->vips[slot];

    return vip_is_there(vip) && vip->owner != SLOT_NONE && reach_make_tag(round, slot) == tag ? slot
                                                                                              : SLOT_NONE;
}

bool reach_has_arp(const struct reach_round *round, const struct link *link)
{
    static const uint8_t NO_MAC[MAC_SIZE];
    const struct mirror_link *device = netlink_link(round->context->netlink, link->name);

    return device != nullptr && !device->no_arp && memcmp(link->mac, NO_MAC, MAC_SIZE) != 0;
}

void reach_add_result(struct reach_round *round, int vip, enum reach result)
{
    const struct vip *entry = &round->context->table->vips[vip];

    if (log_is_enabled(LOG_PROBE_VERDICT)) {
        log_write(LOG_PROBE_VERDICT, "vip=%s verdict=%s", entry->name, RESULT_NAMES[result]);
    }
    if (round->n_results == REACH_RESULTS_MAX) {
        return; /* The VIP's next probe gives another result. */
    }
    round->results[round->n_results++] =
        (struct asked_vip){.moved = entry->moved, .item = {.vip = (uint16_t)vip, .reach = (uint8_t)result}};
}
