/* Sends the new owner's MAC address to the clients of a VIP that has moved away. See referrals.h. */

#include "daemon/vip/referrals.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/vip/member_mac.h"
#include "table/zone.h"

/* A moved VIP is examined this often. Once its new owner holds it, the announcement gets as long to arrive.
 */
constexpr uint64_t EXAMINATION_MS = 50;

static const uint8_t NO_MAC[MAC_SIZE];

/* This is the state of a VIP that this node has held. */
struct vip_referral
{
    uint64_t move_index;
    bool is_pending; /* The VIP has moved, and the clients on this node's switch may not know that. */
    bool is_held;    /* The last examination has found the VIP on its new owner. */
    /* The clients last got this MAC address, by another host's announcement or by a referral. */
    uint8_t known_mac[MAC_SIZE];
    uint32_t client_cursor;
    struct arp_ticket ticket;
};

struct referrals
{
    const struct context *context;
    const struct conflict_detector *conflict;
    struct arp_queue *queue;
    uint64_t table_changed;
    uint64_t held_vips[VIPS_MAX / 64];
    struct vip_referral vips[VIPS_MAX];
};

struct referrals *referrals_new(const struct context *context, const struct conflict_detector *conflict)
{
    struct referrals *referrals = daemon_alloc(sizeof *referrals);

    referrals->context = context;
    referrals->conflict = conflict;
    referrals->queue = conflict_get_arp_queue(conflict);
    return referrals;
}

void referrals_free(struct referrals *referrals)
{
    free(referrals);
}

static void settle_vip(struct referrals *referrals, int slot, const uint8_t known_mac[MAC_SIZE])
{
    struct vip_referral *referral = &referrals->vips[slot];

    arp_queue_cancel(referrals->queue, &referral->ticket);
    referral->is_pending = false;
    memcpy(referral->known_mac, known_mac, MAC_SIZE);
}

void referrals_record_arrival(struct referrals *referrals, int slot)
{
    settle_vip(referrals, slot, NO_MAC);
    bitset_assign(referrals->held_vips, slot, true);
    referrals->vips[slot].move_index = referrals->context->table->vips[slot].moved;
}

void referrals_handle_message(struct referrals *referrals, const struct arp_nd *message, const char *dev)
{
    bool is_flooded = (message->to[0] & 1) != 0;
    struct addr claimed;

    if (!is_flooded || !arp_nd_claim(message, &claimed) || !addr_equal(&claimed, &message->target)) {
        return;
    }
    if (addr_needs_zone(&claimed)) {
        claimed = addr_with_zone(&claimed, zone_of_interface(dev));
    }
    int slot = table_vip_by_addr(referrals->context->table, &claimed);
    if (slot != SLOT_NONE && bitset_test(referrals->held_vips, slot)) {
        settle_vip(referrals, slot, message->mac);
    }
}

/* Returns like arp_queue_send(). */
static int send_referral(struct referrals *referrals, const char *dev, const struct addr *vip,
                         const uint8_t owner_mac[MAC_SIZE], const struct vip_client *client)
{
    struct device_address device;
    uint8_t frame[ARP_ND_FRAME_MAX];

    int err = arp_queue_query_device(referrals->queue, dev, &device);
    if (err < 0 || !device.ethernet) {
        return err;
    }
    size_t size = arp_nd_build_question(frame, owner_mac, vip, &client->addr);
    memcpy(frame, client->mac, MAC_SIZE);
    /* With the owner's address as the source, the switch would learn it on this port, or shut the port down.
     */
    memcpy(frame + MAC_SIZE, device.mac, MAC_SIZE);
    return arp_queue_send(referrals->queue, ARP_SOCKET_REFERRALS, dev, &device, frame, size);
}

/* Returns the MAC address to which the VIP's clients are to be referred, or NULL if they are not. */
static const uint8_t *find_owner_mac(const struct referrals *referrals, int slot)
{
    const struct context *context = referrals->context;
    const struct vip *vip = &context->table->vips[slot];

    if (!vip_is_there(vip) || !vip_is_announced(vip) || vip->settings.vmac != 0) {
        return nullptr;
    }
    if (vip->owner == SLOT_NONE || context_owns_vip(context, vip)) {
        return nullptr;
    }
    const struct link *link = table_link_for(context->table, vip->owner, vip);
    if (link == nullptr || memcmp(link->mac, NO_MAC, MAC_SIZE) == 0 ||
        memcmp(link->mac, referrals->vips[slot].known_mac, MAC_SIZE) == 0) {
        return nullptr;
    }
    return link->mac;
}

/* Returns whether the VIP's last move is complete, as far as this node can be sure. */
static bool is_held_by_new_owner(const struct referrals *referrals, int slot)
{
    const struct context *context = referrals->context;
    const struct vip *vip = &context->table->vips[slot];

    return vip->moved == referrals->vips[slot].move_index && !context_host_has_vip(context, vip) &&
           core_vip_state(context->core, slot, daemon_now(), (char[192]){0}) == VIP_HELD;
}

/* A member would take the referral for a sign of the owner, and resolves a silent VIP again by itself. */
static bool find_next_client(struct referrals *referrals, uint16_t slot, struct vip_client *ret)
{
    while (conflict_find_next_client(referrals->conflict, slot, &referrals->vips[slot].client_cursor, ret)) {
        if (memcmp(ret->mac, NO_MAC, MAC_SIZE) != 0 &&
            !member_mac_is_of_any_node(referrals->context->table, ret->mac)) {
            return true;
        }
    }
    return false;
}

static void schedule_turn(struct referrals *referrals, int slot, uint64_t delay_ms)
{
    const struct link *link = core_link_for(referrals->context->core, slot);

    if (link == nullptr || !link->up) {
        referrals->vips[slot].is_pending = false;
        return;
    }
    arp_queue_schedule(referrals->queue, &referrals->vips[slot].ticket, link->name, ARP_REPEAT,
                       uv_now(referrals->context->loop) + delay_ms);
}

/* Without a lease, this node's table may be outdated. */
static bool may_refer(const struct context *context)
{
    return context->caught_up && !context_is_stopping(context) && core_is_leased(context->core, daemon_now());
}

/* Examines the VIP, and refers one client if that is due. */
static void take_turn(void *ud, uint16_t slot)
{
    struct referrals *referrals = ud;
    const struct context *context = referrals->context;
    struct vip_referral *referral = &referrals->vips[slot];
    struct vip_client client;

    if (!may_refer(context)) {
        referrals->table_changed = 0; /* referrals_poll() resumes the turns. */
        return;
    }
    const uint8_t *owner_mac = find_owner_mac(referrals, slot);
    const struct link *link = owner_mac != nullptr ? core_link_for(context->core, slot) : nullptr;
    if (link == nullptr || !link->up) {
        referral->is_pending = false;
        return;
    }
    bool was_held = referral->is_held;
    referral->is_held = is_held_by_new_owner(referrals, slot);
    if (!was_held || !referral->is_held) {
        referral->client_cursor = 0;
        schedule_turn(referrals, slot, EXAMINATION_MS);
        return;
    }
    if (!find_next_client(referrals, slot, &client)) {
        settle_vip(referrals, slot, owner_mac);
        return;
    }
    /* Until the last client is referred, the clients know different owners. */
    memcpy(referral->known_mac, NO_MAC, MAC_SIZE);
    int err = send_referral(referrals, link->name, context_vip_addr(context, slot), owner_mac, &client);
    /* A client whose referral is lost finds the VIP when its neighbour entry expires. */
    (void)log_error(LOG_NETLINK, "referring a client to the new owner of a VIP", MIN(err, 0));
    schedule_turn(referrals, slot, 0);
}

void referrals_poll(struct referrals *referrals)
{
    const struct table *table = referrals->context->table;

    if (referrals->table_changed == table->changed || !may_refer(referrals->context)) {
        return;
    }
    referrals->table_changed = table->changed;
    for (int slot = 0; slot < table->vips_end; slot++) {
        struct vip_referral *referral = &referrals->vips[slot];

        if (!bitset_test(referrals->held_vips, slot)) {
            continue;
        }
        if (!vip_is_there(&table->vips[slot])) {
            settle_vip(referrals, slot, NO_MAC);
            bitset_assign(referrals->held_vips, slot, false);
        } else if (referral->move_index != table->vips[slot].moved) {
            referral->move_index = table->vips[slot].moved;
            referral->is_pending = true;
            referral->is_held = false;
        }
        if (referral->is_pending && !referral->ticket.is_queued) {
            referral->ticket =
                (struct arp_ticket){.take_turn = take_turn, .ud = referrals, .key = (uint16_t)slot};
            schedule_turn(referrals, slot, EXAMINATION_MS);
        }
    }
}
