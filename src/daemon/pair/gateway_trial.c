#include "daemon/pair/gateway_trial.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/vip/member_mac.h"
#include "table/arbiter.h"
#include "table/link_gateway.h"

#define ROUND_MS 500 /* the time for the replies to one request for the gateway and one for the peer */
#define PAUSE_MS 10000
#define PAUSE_AFTER_FAILURE_MS 3000
#define QUICK_ROUNDS 6 /* The trial fails after this many failed rounds, which follow without a pause. */

struct round
{
    bool is_open;
    struct addr peer_address;
    bool has_gateway_reply;
    uint8_t gateway_mac[MAC_SIZE];
    bool has_peer_reply;    /* from the peer's own MAC address */
    bool has_foreign_reply; /* for the peer's address, but from `foreign_mac` */
    uint8_t foreign_mac[MAC_SIZE];
};

/* The trial of one gateway with one peer. */
struct attempt
{
    struct addr gateway;
    uint64_t peer_id;
    bool is_candidate; /* The gateway is not the arbiter yet. */

    bool has_peer_broadcast;
    unsigned n_rounds;
    unsigned n_failed_rounds; /* in a row */
    uint64_t due_ms;
    struct round round;
    struct api_arbiter_trial result;
};

struct gateway_trial
{
    const struct context *context;
    const struct own_report *own_report;
    struct presence *presence;
    struct attempt attempt;
    bool is_approved; /* applies to the gateway and the peer in `attempt` */
};

struct gateway_trial *gateway_trial_new(const struct context *context, const struct own_report *own_report,
                                        struct presence *presence)
{
    struct gateway_trial *trial = daemon_alloc(sizeof *trial);

    trial->context = context;
    trial->own_report = own_report;
    trial->presence = presence;
    return trial;
}

void gateway_trial_free(struct gateway_trial *trial)
{
    free(trial);
}

/* ---------------------------------------------------------------- One round */

/* Returns an address that the peer has on its link to the gateway, in a subnet of `own_link`, or NULL. */
static const struct addr *find_peer_address(const struct gateway_trial *trial, const struct node *peer,
                                            const struct link *own_link)
{
    FOR_FIRST(link, peer->links, peer->n_links) {
        if (!link_has_gateway(link, &trial->attempt.gateway)) {
            continue;
        }
        FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
            struct addr source;
            if (link_address_beside(own_link, &prefix->addr, &source) &&
                !netlink_has(trial->context->netlink, &prefix->addr)) {
                return &prefix->addr;
            }
        }
    }
    return NULL;
}

static void begin_round(struct gateway_trial *trial, const struct node *peer)
{
    const struct report *report = own_report_get(trial->own_report);
    struct attempt *attempt = &trial->attempt;

    attempt->round = (struct round){.is_open = true};
    attempt->due_ms = daemon_now_ms() + ROUND_MS;
    FOR_FIRST(link, report->links, report->n_links) {
        if (!link->up || !link_has_gateway(link, &attempt->gateway)) {
            continue;
        }
        const struct addr *address = find_peer_address(trial, peer, link);
        if (address != NULL) {
            attempt->round.peer_address = *address;
            presence_solicit_address(trial->presence, link, address);
            presence_solicit_address(trial->presence, link, &attempt->gateway);
            return;
        }
    }
}

static void record_reply(struct attempt *attempt, const struct addr *address, const uint8_t mac[MAC_SIZE],
                         bool is_from_peer)
{
    struct round *round = &attempt->round;

    if (addr_equal(address, &attempt->gateway) && !is_from_peer) {
        round->has_gateway_reply = true;
        memcpy(round->gateway_mac, mac, MAC_SIZE);
    }
    if (!addr_equal(address, &round->peer_address)) {
        return;
    }
    if (is_from_peer) {
        round->has_peer_reply = true;
    } else {
        round->has_foreign_reply = true;
        memcpy(round->foreign_mac, mac, MAC_SIZE);
    }
}

void gateway_trial_handle_message(struct gateway_trial *trial, const struct arp_nd *message)
{
    const struct table *table = trial->context->table;
    struct attempt *attempt = &trial->attempt;

    if (table->pair.number == 0 || attempt->peer_id == 0) {
        return;
    }
    int peer = table_node_by_id(table, attempt->peer_id);
    bool is_from_peer =
        peer != SLOT_NONE && member_mac_is_of_node(table, peer, &message->sender, message->mac);
    bool is_unicast = (message->to[0] & 1) == 0;

    switch (message->kind) {
    case ARP_ND_ARP_REPLY:
        record_reply(attempt, &message->sender, message->mac, is_from_peer);
        break;
    case ARP_ND_ADVERTISEMENT:
        if (message->solicited) {
            record_reply(attempt, &message->target, message->mac, is_from_peer);
        }
        break;
    case ARP_ND_ARP_REQUEST:
    case ARP_ND_SOLICITATION:
        attempt->has_peer_broadcast |= is_from_peer && !is_unicast;
        break;
    }
}

/* Returns why the round has failed, in words that follow the gateway's address, or NULL. */
static const char *find_failure(const struct attempt *attempt)
{
    const struct round *round = &attempt->round;

    if (!round->has_gateway_reply) {
        return "it does not reply to ARP or neighbour discovery";
    }
    if (round->has_foreign_reply && memcmp(round->foreign_mac, round->gateway_mac, MAC_SIZE) == 0) {
        return "it replies in place of the other node (proxy ARP)";
    }
    if (!round->has_peer_reply && !round->has_foreign_reply) {
        return "the other node does not reply on the gateway's link";
    }
    /* An administrator may know better than the following tests: some bonds use several MAC addresses. */
    if (!attempt->is_candidate) {
        return NULL;
    }
    if (!round->has_peer_reply) {
        return "the other node's replies do not come from its own MAC address";
    }
    /* Clouds and some switches reply with a host's true MAC address, but pass none of its requests. */
    if (!attempt->has_peer_broadcast) {
        return "the network does not pass the other node's ARP or neighbour discovery requests";
    }
    return NULL;
}

/* Updates the result, and returns the time until the next round. */
static uint32_t end_round(struct attempt *attempt)
{
    const char *failure = find_failure(attempt);

    attempt->round.is_open = false;
    attempt->n_rounds++;
    if (failure == NULL) {
        attempt->n_failed_rounds = 0;
        attempt->result.state = API_TRIAL_PASSED;
        /* The other node may have begun later, and has to see a request of this one. */
        return attempt->is_candidate && attempt->n_rounds < QUICK_ROUNDS ? 0 : PAUSE_MS;
    }
    attempt->n_failed_rounds++;
    if (attempt->n_failed_rounds < QUICK_ROUNDS) {
        return 0;
    }
    if (attempt->result.state != API_TRIAL_FAILED && !attempt->is_candidate) {
        log_write(LOG_ARBITER_UNUSABLE, "arbiter=%s why=\"%s\"", PAIR_GATEWAY_ARBITER, failure);
    }
    attempt->result.state = API_TRIAL_FAILED;
    TEXT_COPY(attempt->result.failure, failure);
    return PAUSE_AFTER_FAILURE_MS;
}

/* ---------------------------------------------------------------- Following the table */

/* Returns the other voter if this node is one of two voters, and otherwise NULL. */
static const struct node *find_other_voter(const struct context *context)
{
    uint64_t voters = context->table->voters;

    if (__builtin_popcountll(voters) != 2) {
        return NULL;
    }
    int self = context_own_slot(context);
    if (self == SLOT_NONE || !has_bit(voters, self)) {
        return NULL;
    }
    return &context->table->nodes[__builtin_ctzll(voters & ~(1ull << self))];
}

static void restart_if_subject_has_changed(struct gateway_trial *trial, const struct addr *gateway,
                                           uint64_t peer_id)
{
    struct attempt *attempt = &trial->attempt;
    bool is_candidate = arbiter_awaits_gateway(trial->context->table);
    bool is_same = addr_equal(&attempt->gateway, gateway) && attempt->peer_id == peer_id;

    /* A candidate's trial is the stricter one, so it still counts when the gateway has become the arbiter. */
    bool stays_valid = attempt->is_candidate && attempt->result.state == API_TRIAL_PASSED;
    if (is_same && (attempt->is_candidate == is_candidate || stays_valid)) {
        attempt->is_candidate = is_candidate;
        return;
    }
    *attempt = (struct attempt){.gateway = *gateway, .peer_id = peer_id, .is_candidate = is_candidate};
    TEXT_COPY(attempt->result.subject, ADDR_TEXT(gateway));
    trial->is_approved = false;
}

void gateway_trial_poll(struct gateway_trial *trial)
{
    const struct context *context = trial->context;
    const struct node *peer = find_other_voter(context);
    const struct addr gateway = arbiter_find_gateway_to_try(context->table);
    struct attempt *attempt = &trial->attempt;

    /* Without a quorum, the peer's silence is no fault of the gateway, and a takeover needs all the frames
     * that a switch allows. */
    if (peer == NULL || gateway.family == 0 || context_is_stopping(context) ||
        !core_has_quorum(context->core, daemon_now())) {
        attempt->round.is_open = false;
        attempt->n_rounds = 0;
        attempt->n_failed_rounds = 0;
        attempt->due_ms = MIN(attempt->due_ms, daemon_now_ms() + PAUSE_AFTER_FAILURE_MS);
        return;
    }
    restart_if_subject_has_changed(trial, &gateway, peer->id);
    if (!attempt->is_candidate) {
        trial->is_approved = arbiter_is_auto(&context->table->settings);
    }
    if (attempt->round.is_open && daemon_now_ms() >= attempt->due_ms) {
        attempt->due_ms = daemon_now_ms() + end_round(attempt);
    }
    if (!attempt->round.is_open && daemon_now_ms() >= attempt->due_ms) {
        begin_round(trial, peer);
    }
}

const struct api_arbiter_trial *gateway_trial_get_result(const struct gateway_trial *trial)
{
    return &trial->attempt.result;
}

void gateway_trial_approve(struct gateway_trial *trial)
{
    trial->is_approved = true;
}

struct addr gateway_trial_get_approved(const struct gateway_trial *trial)
{
    const struct context *context = trial->context;

    if (!trial->is_approved || context_find_node(context, trial->attempt.peer_id) == NULL) {
        return (struct addr){0};
    }
    /* Any other voter has not taken part in the trial. */
    FOR_OTHERS(slot, node, context) {
        if (has_bit(context->table->voters, slot) && node->id != trial->attempt.peer_id) {
            return (struct addr){0};
        }
    }
    return trial->attempt.gateway;
}
