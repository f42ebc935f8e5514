/* Sends the requests of one ARP check, and evaluates the replies. See arp_check.h. */

#include "daemon/reach/arp_check.h"

#include "daemon/vip/member_mac.h"
#include "io/net/neighbours.h"
#include "ownership/standing/standing.h"

constexpr unsigned REQUESTS_PER_CHECK = 3;
/* One reply for the owner's address proves nothing, because the kernel may have asked for it too. */
constexpr unsigned OWNER_REPLIES_MIN = 2;
constexpr uint32_t REPLY_TIMEOUT_TICKS = 3;

bool arp_check_has_turn(struct arp_check *check, const struct reach_round *round,
                        const struct probed_vip *vip)
{
    if (!check->is_waiting) {
        arp_queue_submit(conflict_get_arp_queue(round->conflict), &check->ticket,
                         reach_get_own_node(round)->links[vip->link].name, ARP_CHECK);
    }
    check->is_waiting = check->ticket.is_queued;
    return !check->is_waiting;
}

/* The owner replies to all probers of the VIP, so more probers wait longer after a frame. */
static void delay_next_frame(struct arp_check *check, const struct reach_round *round)
{
    uint64_t probers = reach_select_probers(round->context->table, check->found.vip.slot);

    check->next_tick = round->tick + MAX((uint32_t)__builtin_popcountll(probers) + 1, REPLY_TIMEOUT_TICKS);
}

void arp_check_book_kernel_request(struct arp_check *check, const struct reach_round *round)
{
    delay_next_frame(check, round);
    arp_queue_count_frame(conflict_get_arp_queue(round->conflict),
                          reach_get_own_node(round)->links[check->found.vip.link].name);
}

static void send_request(struct arp_check *check, const struct reach_round *round, const struct addr *addr)
{
    const struct link *link = &reach_get_own_node(round)->links[check->found.vip.link];
    struct addr own = {};

    (void)link_address_beside(link, addr, &own); /* Without an own address the source stays unspecified. */
    delay_next_frame(check, round);
    conflict_solicit(round->conflict, link->name, addr, &own);
    log_write(LOG_PROBE, "to=%s protocol=%s event=sent", ADDR_TEXT(addr), addr->family == 6 ? "nd" : "arp");
}

/* Asks for the VIP. A repeated request is followed at once by one for the owner's own address. A limit on ARP
 * that passes the second frame has had room for the first too. */
static void send_requests(struct arp_check *check, const struct reach_round *round)
{
    struct arp_findings *found = &check->found;

    found->awaits_owner = found->n_requests > 0 && found->vip.owner_addr.family != 0;
    found->n_requests++;
    send_request(check, round, &found->vip.addr);
    if (found->awaits_owner) {
        send_request(check, round, &found->vip.owner_addr);
    }
}

/* Completes a struct neighbour that has an address and an interface. Runs on the requester's thread. */
static int look_up_neighbour(void *arg)
{
    const struct neighbour key = *(struct neighbour *)arg;

    return neighbour_find(key.ifindex, &key.addr, arg);
}

void arp_check_start(struct arp_check *check, const struct reach_round *round, const struct probed_vip *vip)
{
    const struct context *context = round->context;
    const struct link *link = &reach_get_own_node(round)->links[vip->link];
    struct neighbour entry = {.addr = vip->addr, .ifindex = netlink_index(context->netlink, link->name)};

    /* After an error the entry counts as missing. */
    (void)!requester_run_request(context->requester, look_up_neighbour, &entry, sizeof entry);
    check->found = (struct arp_findings){
        .vip = *vip,
        .tag = reach_make_tag(round, vip->slot),
        .has_static_entry = entry.is == NEIGHBOUR_FIXED &&
                            !member_mac_is_of_node(context->table, vip->owner, &vip->addr, entry.mac),
    };
    send_requests(check, round);
}

void arp_check_handle_message(struct arp_check *check, const struct table *table,
                              const struct arp_nd *message)
{
    struct arp_findings *found = &check->found;
    struct addr claimed;

    if (found->n_requests == 0 || !arp_nd_is_reply(message) || !arp_nd_claim(message, &claimed)) {
        return;
    }
    if (found->awaits_owner && addr_equal(&claimed, &found->vip.owner_addr)) {
        found->awaits_owner = false;
        found->n_owner_replies++;
    }
    if (addr_equal(&claimed, &found->vip.addr)) {
        found->is_answered = true;
        found->has_owner_mac |= member_mac_is_of_node(table, found->vip.owner, &claimed, message->mac);
    }
}

static enum resolution evaluate_replies(const struct arp_findings *found)
{
    if (found->is_answered) {
        /* Some clouds answer for all addresses with one MAC address. */
        return found->has_owner_mac || found->n_owner_replies > 0 ? RESOLUTION_ANSWERED : RESOLUTION_FOREIGN;
    }
    if (found->n_owner_replies == 0) {
        return RESOLUTION_LOST;
    }
    return found->n_owner_replies >= OWNER_REPLIES_MIN ? RESOLUTION_BLOCKED : RESOLUTION_UNKNOWN;
}

bool arp_check_continue(struct arp_check *check, const struct reach_round *round, enum resolution *ret)
{
    struct arp_findings *found = &check->found;
    enum resolution resolution = evaluate_replies(found);
    bool is_due = round->tick >= check->next_tick;

    if (reach_find_tagged_vip(round, found->tag) == SLOT_NONE ||
        standing_knows_that_owner_lacks_vip(round->context->core, found->vip.slot, daemon_now())) {
        *ret = RESOLUTION_UNKNOWN;
        return true;
    }
    if (resolution == RESOLUTION_ANSWERED || (is_due && found->n_requests == REQUESTS_PER_CHECK)) {
        *ret = resolution;
        return true;
    }
    if (is_due && arp_check_has_turn(check, round, &found->vip)) {
        send_requests(check, round);
    }
    return false;
}
