#include "daemon/pair/presence.h"

#include <stdlib.h>

#include "daemon/vip/member_mac.h"
#include "daemon/vip/probe_source.h"
#include "table/arp_limit.h"
#include "table/interface_gateway.h"
#include "table/lookup.h"
#include "table/vip/stateless.h"

/* At most this many of the peer's addresses are probed by ARP or ND at a time. A few are enough, because a
 * host replies for all of its addresses or for none. */
#define PEER_ADDRESSES_MAX 16
#define TEST_PAUSE_MS 250 /* between the rounds of a takeover by hand, because switches limit ARP */
#define REPLY_TIMEOUT_MS 1000
#define ROUND_LATENESS_MS 50

/* What a round of the gateway arbiter probes besides the gateway. The rounds take turns. */
enum probe_target
{
    PROBE_FIRST_ADDRESS,
    PROBE_NEXT_ADDRESS,
    PROBE_NEXT_VIP,
};
#define PROBE_TARGETS_N (PROBE_NEXT_VIP + 1)

/* The addresses of the other node that can be probed. */
struct peer_addresses
{
    unsigned n;
    unsigned n_on_gateway_link; /* These come first. */
    struct addr list[PEER_ADDRESSES_MAX];
};

struct presence
{
    const struct context *context;
    struct presence_deps deps;
    uint64_t peer_id;          /* the node that was probed last */
    uint64_t solicited_ms;     /* when the last ARP or ND probes were sent */
    uint64_t all_solicited_ms; /* when they last went to the addresses on all links */
    uint64_t gateway_replied_ms;
    struct presence_reply peer_reply;
    int next_vip; /* the slot of the next VIP to probe */
    unsigned next_round;
    struct peer_addresses peer_addresses; /* of `peer_id` */
};

struct presence *presence_new(const struct context *context, const struct presence_deps *deps)
{
    struct presence *presence = daemon_alloc(sizeof *presence);

    presence->context = context;
    presence->deps = *deps;
    return presence;
}

void presence_free(struct presence *presence)
{
    free(presence);
}

static bool is_among(const struct addr *list, unsigned n, const struct addr *address)
{
    FOR_FIRST(known, list, n) {
        if (addr_equal(known, address)) {
            return true;
        }
    }
    return false;
}

/* A node's report repeats an interface under each of its alternative names. */
static bool is_alternative_name(const struct presence *presence, const struct link *link)
{
    const struct mirror_link *cached = netlink_link(presence->context->netlink, link->name);

    return cached != NULL && !streq(cached->name, link->name);
}

/* Solicits an address of the other node on each interface in its subnet. */
static void solicit_peer_address(struct presence *presence, const struct addr *address)
{
    const struct report *report = own_report_get(presence->deps.own_report);

    FOR_FIRST(link, report->links, report->n_links) {
        struct addr source;
        if (link_address_beside(link, address, &source) && !is_alternative_name(presence, link)) {
            conflict_solicit(presence->deps.conflict, link->name, address, &source);
        }
    }
}

/* Lists an address of the other node if it is in one of this node's subnets. An address that both nodes have,
 * such as that of a container bridge, says nothing about the other node. */
static void add_peer_address(const struct presence *presence, struct peer_addresses *addresses,
                             const struct addr *address)
{
    const struct report *report = own_report_get(presence->deps.own_report);

    if (addresses->n == PEER_ADDRESSES_MAX || is_among(addresses->list, addresses->n, address) ||
        netlink_has(presence->context->netlink, address)) {
        return;
    }
    FOR_FIRST(link, report->links, report->n_links) {
        struct addr source;
        if (link_address_beside(link, address, &source)) {
            addresses->list[addresses->n] = *address;
            addresses->n++;
            return;
        }
    }
}

static void add_addresses_on_link(const struct presence *presence, struct peer_addresses *addresses,
                                  const struct link *link)
{
    FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
        add_peer_address(presence, addresses, &prefix->addr);
    }
}

static struct peer_addresses list_peer_addresses(const struct presence *presence, uint64_t peer,
                                                 const struct addr *gateway)
{
    const struct node *node = context_find_node(presence->context, peer);
    int n_links = node != NULL ? node->n_links : 0;
    struct peer_addresses addresses = {0};
    struct endpoint listen;

    for (int i = 0; i < n_links; i++) {
        if (link_has_gateway(&node->links[i], gateway)) {
            add_addresses_on_link(presence, &addresses, &node->links[i]);
        }
    }
    addresses.n_on_gateway_link = addresses.n;
    if (members_get_endpoint(presence->deps.members, peer, &listen)) {
        add_peer_address(presence, &addresses, &listen.addr);
    }
    for (int i = 0; i < n_links; i++) {
        add_addresses_on_link(presence, &addresses, &node->links[i]);
    }
    return addresses;
}

/* Returns how many addresses the rounds of the gateway arbiter probe. The other node can extend its lease
 * only on the gateway's link, so its replies on other links are no reason to wait (rule P5). */
static unsigned count_arbiter_addresses(const struct peer_addresses *addresses)
{
    return addresses->n_on_gateway_link > 0 ? addresses->n_on_gateway_link : addresses->n;
}

/* Sends one ARP request or neighbour solicitation for `target`. */
static void solicit_address(struct presence *presence, const struct link *link, const struct addr *target)
{
    const struct addr source = probe_source_choose(presence->context, link, target);

    conflict_solicit(presence->deps.conflict, link->name, target, &source);
}

/* Solicits the next VIP of the node. Returns whether it has any that can be probed. */
static bool solicit_next_vip_of_peer(struct presence *presence, uint64_t peer)
{
    const struct table *table = presence->context->table;
    int owner = table_node_by_id(table, peer);

    for (int i = 0; i < table->vips_end && owner != SLOT_NONE; i++) {
        int slot = presence->next_vip % table->vips_end;
        const struct vip *vip = &table->vips[slot];
        presence->next_vip = slot + 1;
        if (!vip->used || vip->owner != owner || vip->settings.no_probe) {
            continue;
        }
        const struct link *link = core_link_for(presence->context->core, slot);
        if (link != NULL && !vip->settings.bgp && !vip_is_attached(vip)) {
            solicit_address(presence, link, &vip->address.addr);
            return true;
        }
    }
    return false;
}

static bool leads_to_gateway(const struct presence *presence, const struct link *link,
                             const struct addr *gateway)
{
    return link->up && link_has_gateway(link, gateway) && !is_alternative_name(presence, link);
}

static void solicit_gateway(struct presence *presence, const struct addr *gateway)
{
    const struct report *report = own_report_get(presence->deps.own_report);
    const struct table *table = presence->context->table;

    /* The next round cannot wait in the ARP queue. */
    if (arp_limit_applies(table->settings.announce_rate, arp_limit_count_vips(table))) {
        arp_queue_reserve(conflict_get_arp_queue(presence->deps.conflict),
                          PAIR_PROBE_ROUND_MS + ROUND_LATENESS_MS);
    }
    FOR_FIRST(link, report->links, report->n_links) {
        if (leads_to_gateway(presence, link, gateway)) {
            solicit_address(presence, link, gateway);
        }
    }
}

static void begin_probe(struct presence *presence, uint64_t peer)
{
    presence->peer_id = peer;
    presence->solicited_ms = daemon_now_ms();
    presence->peer_addresses = list_peer_addresses(presence, peer, &presence->context->table->pair.gateway);
}

bool presence_is_test_round_due(const struct presence *presence)
{
    return daemon_now_ms() >= presence->all_solicited_ms + TEST_PAUSE_MS;
}

void presence_solicit_peer_and_gateway(struct presence *presence, uint64_t peer)
{
    begin_probe(presence, peer);
    presence->all_solicited_ms = presence->solicited_ms;
    FOR_FIRST(address, presence->peer_addresses.list, presence->peer_addresses.n) {
        solicit_peer_address(presence, address);
    }
    solicit_next_vip_of_peer(presence, peer);
    /* If the other node cannot be solicited, its silence would prove nothing. */
    if (presence->peer_addresses.n > 0) {
        solicit_gateway(presence, &presence->context->table->pair.gateway);
    }
}

static bool are_replies_awaited(uint64_t solicited_ms)
{
    return solicited_ms != 0 && daemon_now_ms() < solicited_ms + REPLY_TIMEOUT_MS;
}

static bool is_waiting_for_solicited_replies(const struct presence *presence)
{
    return are_replies_awaited(presence->solicited_ms);
}

bool presence_is_probing(const struct presence *presence)
{
    return presence->solicited_ms != 0 &&
           daemon_now_ms() < presence->solicited_ms + 2ull * PAIR_PROBE_ROUND_MS;
}

static void solicit_address_of_round(struct presence *presence, const struct peer_addresses *addresses,
                                     unsigned round)
{
    unsigned n_addresses = count_arbiter_addresses(addresses);
    unsigned index = 0;

    if (round % PROBE_TARGETS_N == PROBE_NEXT_ADDRESS && n_addresses > 1) {
        index = 1 + round / PROBE_TARGETS_N % (n_addresses - 1);
    }
    solicit_peer_address(presence, &addresses->list[index]);
}

static void solicit_next_target(struct presence *presence)
{
    unsigned round = presence->next_round;

    presence->next_round++;
    if (round % PROBE_TARGETS_N == PROBE_NEXT_VIP && solicit_next_vip_of_peer(presence, presence->peer_id)) {
        return;
    }
    solicit_address_of_round(presence, &presence->peer_addresses, round);
}

void presence_send_arbiter_round(struct presence *presence, uint64_t peer)
{
    bool was_peer_seen =
        is_waiting_for_solicited_replies(presence) && presence->peer_reply.at_ms >= presence->solicited_ms;

    begin_probe(presence, peer);
    if (presence->peer_addresses.n == 0) {
        return; /* The other node's silence would prove nothing. */
    }
    /* Two nodes that both probe the gateway see each other's requests, and need no further frames. */
    if (!was_peer_seen) {
        solicit_next_target(presence);
    }
    solicit_gateway(presence, &presence->context->table->pair.gateway);
}

void presence_send_trial_round(struct presence *presence, uint64_t peer, unsigned number)
{
    const struct addr *gateway = &presence->context->table->pair.gateway;
    const struct peer_addresses addresses = list_peer_addresses(presence, peer, gateway);

    if (addresses.n > 0) {
        solicit_address_of_round(presence, &addresses, number);
    }
    solicit_gateway(presence, gateway);
}

static void report_peer_reply(struct presence *presence, const struct addr *address)
{
    presence->peer_reply = (struct presence_reply){.at_ms = daemon_now_ms(), .address = *address};
    POST_EVENT(presence->context, EV_PRESENCE, .presence.is_gateway = false);
}

/* Returns whether the other node's replies count on every link, and not only on the gateway's. */
static bool do_all_links_count(const struct presence *presence)
{
    return are_replies_awaited(presence->all_solicited_ms) || presence->peer_addresses.n_on_gateway_link == 0;
}

void presence_handle_neighbour(struct presence *presence, const struct addr *address)
{
    const struct peer_addresses *addresses = &presence->peer_addresses;

    if (!is_waiting_for_solicited_replies(presence)) {
        return;
    }
    unsigned n_addresses = do_all_links_count(presence) ? addresses->n : addresses->n_on_gateway_link;
    if (is_among(addresses->list, n_addresses, address)) {
        report_peer_reply(presence, address);
    }
}

/* The gateway's own requests and announcements must not extend the lease, because they also reach a host that
 * cannot send. */
bool presence_is_reply_of_gateway(const struct presence *presence, const struct addr *gateway,
                                  const struct arp_nd *message)
{
    bool is_unicast = (message->to[0] & 1) == 0;

    switch (message->kind) {
    case ARP_ND_ARP_REPLY:
        return addr_equal(&message->sender, gateway) &&
               (is_unicast || netlink_has(presence->context->netlink, &message->target));
    case ARP_ND_ADVERTISEMENT:
        return addr_equal(&message->target, gateway) && message->solicited;
    case ARP_ND_ARP_REQUEST:
    case ARP_ND_SOLICITATION:
        break;
    }
    return false;
}

/* Returns whether the other node has sent the message. It is recognised by its MAC address, because its
 * source address need not be among those that are probed. */
static bool is_from_peer(const struct presence *presence, const struct arp_nd *message)
{
    const struct table *table = presence->context->table;
    int peer = table_node_by_id(table, presence->peer_id);

    return peer != SLOT_NONE && member_mac_is_of_node(table, peer, &message->sender, message->mac);
}

bool presence_is_gateway_link(const struct presence *presence, const char *dev)
{
    const struct report *report = own_report_get(presence->deps.own_report);
    const struct link *link = link_named(report->links, report->n_links, dev);

    return link != NULL && link_has_gateway(link, &presence->context->table->pair.gateway);
}

static void handle_message_of_peer(struct presence *presence, const struct arp_nd *message, const char *dev)
{
    struct addr claimed;

    if (!do_all_links_count(presence) && !presence_is_gateway_link(presence, dev)) {
        return;
    }
    report_peer_reply(presence,
                      arp_nd_claim(message, &claimed) ? &claimed : &presence->peer_addresses.list[0]);
}

void presence_handle_message(struct presence *presence, const struct arp_nd *message, const char *dev)
{
    const struct addr *gateway = &presence->context->table->pair.gateway;

    if (gateway->family == 0 || presence->peer_addresses.n == 0 ||
        !is_waiting_for_solicited_replies(presence)) {
        return;
    }
    if (is_from_peer(presence, message)) {
        handle_message_of_peer(presence, message, dev);
    } else if (presence_is_reply_of_gateway(presence, gateway, message)) {
        presence->gateway_replied_ms = daemon_now_ms();
        POST_EVENT(presence->context, EV_PRESENCE, .presence.is_gateway = true);
    }
}

/* Without a quorum, any node may serve a stateless VIP. Its replies say nothing about the probed node. */
static bool may_be_from_link_holder(const struct presence *presence, const struct table *table, int vip,
                                    const uint8_t mac[MAC_SIZE])
{
    int peer = table_node_by_id(table, presence->peer_id);

    if (!stateless_applies_to_vip(table, &table->vips[vip]) || !member_mac_is_of_cluster(table, vip, mac)) {
        return false;
    }
    return peer == SLOT_NONE || !member_mac_is_of_interface(&table->nodes[peer], mac);
}

void presence_handle_vip_claim(struct presence *presence, const struct table *table, int vip,
                               const uint8_t mac[MAC_SIZE])
{
    /* With `probe: no`, the user has said that other hosts may reply for the address. */
    if (is_waiting_for_solicited_replies(presence) && !table->vips[vip].settings.no_probe &&
        !may_be_from_link_holder(presence, table, vip, mac)) {
        report_peer_reply(presence, &table->vips[vip].address.addr);
    }
}

struct presence_reply presence_get_last_peer_reply(const struct presence *presence)
{
    return presence->peer_reply;
}

bool presence_has_gateway_replied(const struct presence *presence)
{
    return presence->gateway_replied_ms != 0 &&
           presence->gateway_replied_ms + REPLY_TIMEOUT_MS > presence->solicited_ms;
}
