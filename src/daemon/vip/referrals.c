/* Sends the new owner's MAC address to the clients of a VIP that has moved away. See referrals.h. */

#include "daemon/vip/referrals.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/announcement_mark.h"
#include "daemon/timer.h"
#include "daemon/vip/member_mac.h"
#include "io/net/device.h"
#include "table/zone.h"

#define TURN_MS 50
/* One turn examines at most so many VIPs, and takes at most so many steps through their clients. */
#define STEPS_PER_TURN 256

static const uint8_t NO_MAC[MAC_SIZE];

enum referral_stage
{
    STAGE_NEVER_HELD,
    STAGE_SETTLED, /* The clients on this node's switch know where the VIP is. */
    STAGE_MOVED,   /* The VIP has moved, and its new owner is not known to hold it yet. */
    STAGE_HELD,    /* That owner holds it, and its announcement gets one more turn to arrive. */
    STAGE_DUE,
};

struct vip_referral
{
    uint64_t move_index;
    uint8_t stage;
    /* The clients last got this MAC address, by another host's announcement or by a referral. */
    uint8_t known_mac[MAC_SIZE];
};

/* The position in the clients of the one VIP whose referrals are being sent. */
struct client_cursor
{
    int slot; /* SLOT_NONE between two VIPs */
    uint32_t next_batch;
    bool is_last_batch;
    int n_left;
    struct announce_user clients[ANNOUNCE_USERS_MAX];
};

struct referrals
{
    const struct context *context;
    const struct conflict_detector *conflict;
    struct timer timer;
    int fd; /* The packet socket is opened for the first referral, which most nodes never send. */
    uint64_t table_changed;
    int last_examined;
    struct client_cursor cursor;
    struct vip_referral vips[VIPS_MAX];
};

struct referrals *referrals_new(const struct context *context, const struct conflict_detector *conflict)
{
    struct referrals *referrals = daemon_alloc(sizeof *referrals);

    referrals->context = context;
    referrals->conflict = conflict;
    referrals->fd = -1;
    referrals->cursor.slot = SLOT_NONE;
    timer_init(&referrals->timer, context, referrals);
    return referrals;
}

void referrals_free(struct referrals *referrals)
{
    fd_close(&referrals->fd);
    free(referrals);
}

static void set_stage(struct referrals *referrals, int slot, enum referral_stage stage)
{
    referrals->vips[slot].stage = (uint8_t)stage;
    if (referrals->cursor.slot == slot) {
        referrals->cursor = (struct client_cursor){.slot = SLOT_NONE};
    }
}

static void settle_vip(struct referrals *referrals, int slot, const uint8_t known_mac[MAC_SIZE])
{
    set_stage(referrals, slot, STAGE_SETTLED);
    memcpy(referrals->vips[slot].known_mac, known_mac, MAC_SIZE);
}

void referrals_record_arrival(struct referrals *referrals, int slot)
{
    settle_vip(referrals, slot, NO_MAC);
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
    if (slot != SLOT_NONE && referrals->vips[slot].stage != STAGE_NEVER_HELD) {
        settle_vip(referrals, slot, message->mac);
    }
}

/* ---------------------------------------------------------------- Sending */

static int open_socket(struct referrals *referrals)
{
    if (referrals->fd >= 0) {
        return 0;
    }
    AUTO_CLOSE int fd = socket_open(AF_PACKET, SOCK_RAW, 0);
    if (fd < 0) {
        return fd;
    }
    int err = socket_set(fd, SOL_SOCKET, SO_MARK, REFERRAL_MARK);
    if (err < 0) {
        return err;
    }
    referrals->fd = fd_take_ownership(&fd);
    return 0;
}

/* Returns 0 or a negative errno. */
static int send_referral(struct referrals *referrals, const char *dev, const struct addr *vip,
                         const uint8_t owner_mac[MAC_SIZE], const struct announce_user *client)
{
    struct device_address device;
    uint8_t frame[ARP_ND_FRAME_MAX];

    int err = open_socket(referrals);
    if (err < 0) {
        return err;
    }
    err = device_query_address(referrals->fd, dev, &device);
    if (err < 0 || !device.ethernet) {
        return err;
    }
    size_t size = arp_nd_build_question(frame, owner_mac, vip, &client->addr);
    memcpy(frame, client->mac, MAC_SIZE);
    /* With the owner's address as the source, the switch would learn it on this port, or shut the port down.
     */
    memcpy(frame + MAC_SIZE, device.mac, MAC_SIZE);
    return device_send_frame(referrals->fd, &device, frame, size);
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

/* Takes one step through the clients of the cursor's VIP. Returns false if it has to wait for the budget. */
static bool refer_next_client(struct referrals *referrals)
{
    const struct context *context = referrals->context;
    struct client_cursor *cursor = &referrals->cursor;
    const uint8_t *owner_mac = find_owner_mac(referrals, cursor->slot);
    const struct link *link = core_link_for(context->core, cursor->slot);

    if (owner_mac == nullptr || link == nullptr || !link->up) {
        set_stage(referrals, cursor->slot, STAGE_SETTLED);
        return true;
    }
    if (!is_held_by_new_owner(referrals, cursor->slot)) {
        set_stage(referrals, cursor->slot, STAGE_MOVED);
        return true;
    }
    if (cursor->n_left == 0 && cursor->is_last_batch) {
        settle_vip(referrals, cursor->slot, owner_mac);
        return true;
    }
    if (cursor->n_left == 0) {
        cursor->n_left = conflict_list_clients(referrals->conflict, (uint16_t)cursor->slot,
                                               &cursor->next_batch, cursor->clients);
        cursor->is_last_batch = cursor->next_batch == 0;
        return true;
    }
    const struct announce_user *client = &cursor->clients[cursor->n_left - 1];
    /* A member would take the referral for a sign of the owner, and resolves a silent VIP again by itself. */
    if (memcmp(client->mac, NO_MAC, MAC_SIZE) == 0 ||
        member_mac_is_of_any_node(context->table, client->mac)) {
        cursor->n_left--;
        return true;
    }
    uint64_t now_ms = uv_now(context->loop);
    if (!arp_budget_ask_turn(context->arp_budget, ARP_REPEAT, now_ms)) {
        return false;
    }
    cursor->n_left--;
    /* Until the last client is referred, the clients know different owners. */
    memcpy(referrals->vips[cursor->slot].known_mac, NO_MAC, MAC_SIZE);
    arp_budget_book(context->arp_budget, ARP_REPEAT, now_ms, 0);
    (void)arp_budget_charge(context->arp_budget, now_ms);
    int err =
        send_referral(referrals, link->name, context_vip_addr(context, cursor->slot), owner_mac, client);
    /* A client whose referral is lost finds the VIP when its neighbour entry expires. */
    (void)log_error(LOG_NETLINK, "referring a client to the new owner of a VIP", err);
    return true;
}

/* ---------------------------------------------------------------- Scheduling */

/* Takes a VIP whose referrals are pending to its next stage, if it is ready for that. */
static void advance_vip(struct referrals *referrals, int slot)
{
    if (find_owner_mac(referrals, slot) == nullptr) {
        set_stage(referrals, slot, STAGE_SETTLED);
    } else if (!is_held_by_new_owner(referrals, slot)) {
        set_stage(referrals, slot, STAGE_MOVED);
    } else if (referrals->vips[slot].stage == STAGE_MOVED) {
        set_stage(referrals, slot, STAGE_HELD);
    } else {
        referrals->vips[slot].stage = STAGE_DUE;
    }
}

/* Examines the pending VIPs in turn. Returns whether there were any. */
static bool advance_pending_vips(struct referrals *referrals)
{
    int end = referrals->context->table->vips_end;
    int n_pending = 0;

    for (int i = 0; i < end && n_pending < STEPS_PER_TURN; i++) {
        int slot = (referrals->last_examined + 1) % end;

        referrals->last_examined = slot;
        if (referrals->vips[slot].stage >= STAGE_MOVED) {
            advance_vip(referrals, slot);
            n_pending++;
        }
    }
    return n_pending > 0;
}

static void send_due_referrals(struct referrals *referrals)
{
    int end = referrals->context->table->vips_end;
    int slot = 0;

    for (int i = 0; i < STEPS_PER_TURN; i++) {
        while (referrals->cursor.slot == SLOT_NONE && slot < end) {
            if (referrals->vips[slot].stage == STAGE_DUE) {
                referrals->cursor.slot = slot;
            }
            slot++;
        }
        if (referrals->cursor.slot == SLOT_NONE || !refer_next_client(referrals)) {
            return;
        }
    }
}

/* Without a lease, this node's table may be outdated. */
static bool may_refer(const struct context *context)
{
    return context->caught_up && !context_is_stopping(context) && core_is_leased(context->core, daemon_now());
}

static void run_turn(void *ud)
{
    struct referrals *referrals = ud;

    if (!may_refer(referrals->context)) {
        referrals->table_changed = 0; /* referrals_poll() resumes the turns. */
        return;
    }
    if (advance_pending_vips(referrals)) {
        send_due_referrals(referrals);
        timer_start(&referrals->timer, run_turn, TURN_MS);
    }
}

void referrals_poll(struct referrals *referrals)
{
    const struct table *table = referrals->context->table;
    bool has_pending_vips = false;

    if (referrals->table_changed == table->changed || !may_refer(referrals->context)) {
        return;
    }
    referrals->table_changed = table->changed;
    for (int slot = 0; slot < table->vips_end; slot++) {
        struct vip_referral *referral = &referrals->vips[slot];

        if (referral->stage == STAGE_NEVER_HELD) {
            continue;
        }
        if (!vip_is_there(&table->vips[slot])) {
            set_stage(referrals, slot, STAGE_NEVER_HELD);
        } else if (referral->move_index != table->vips[slot].moved) {
            referral->move_index = table->vips[slot].moved;
            set_stage(referrals, slot, STAGE_MOVED);
        }
        has_pending_vips |= referral->stage >= STAGE_MOVED;
    }
    if (has_pending_vips) {
        timer_start_unless_due_sooner(&referrals->timer, run_turn, TURN_MS);
    }
}
