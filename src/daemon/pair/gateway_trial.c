/* Schedules the trials of the gateway, and collects their evidence. See gateway_trial.h. */

#include "daemon/pair/gateway_trial.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/pair/gateway_verdict.h"
#include "daemon/pair/peer_requests.h"
#include "daemon/timer.h"
#include "daemon/vip/member_mac.h"
#include "io/net/guest_port.h"
#include "table/arbiter.h"
#include "table/link_gateway.h"

#define VRRP_REMEMBERED_MS 60000

#define PEER_FIRST_TRIAL_MS 8000 /* The other node answers a full trial with a trial of its own. */
#define PEER_SILENCE_MS (GATEWAY_TRIAL_PAUSE_MS * 7 / 2) /* Three of its trials have not arrived. */

/* The trials of one gateway with one peer. */
struct attempt
{
    struct addr gateway;
    uint64_t peer_id;

    uint64_t due_ms;
    unsigned n_planned_rounds; /* of the running trial, or 0 */
    char dev[DEV_SIZE];        /* the interface that leads to the gateway, or "" */
    struct gateway_replies replies;
    struct gateway_verdict verdict;

    struct peer_requests peer;
    uint64_t advertised_ms; /* when a VRRP router last advertised the gateway, or 0 */
    struct api_arbiter_trial result;
};

struct guest_job
{
    struct job job;
    uint8_t gateway_mac[MAC_SIZE];
    uint8_t peer_mac[MAC_SIZE];
    int result; /* of guest_port_find() */
};

struct gateway_trial
{
    const struct context *context;
    struct presence *presence;
    struct timer round_timer;
    struct guest_job guest;
    struct attempt attempt;
    bool is_approved; /* applies to the gateway and the peer in `attempt` */
    bool is_rejected;
};

struct gateway_trial *gateway_trial_new(const struct context *context, struct presence *presence)
{
    struct gateway_trial *trial = daemon_alloc(sizeof *trial);

    trial->context = context;
    trial->presence = presence;
    timer_init(&trial->round_timer, context, trial);
    return trial;
}

void gateway_trial_free(struct gateway_trial *trial)
{
    free(trial);
}

static bool is_arbiter(const struct gateway_trial *trial)
{
    return trial->context->table->pair.gateway.family != 0;
}

/* ---------------------------------------------------------------- This node's trials */

static void abandon_trial(struct gateway_trial *trial)
{
    timer_stop(&trial->round_timer);
    trial->attempt.n_planned_rounds = 0;
}

static void conclude_trial(struct gateway_trial *trial)
{
    struct attempt *attempt = &trial->attempt;
    bool accepts_foreign_mac = is_arbiter(trial) && !arbiter_is_strict(trial->context->table);
    enum gateway_fault fault = gateway_find_fault(&attempt->replies, accepts_foreign_mac);

    attempt->due_ms = daemon_now_ms() +
                      gateway_verdict_add_trial(&attempt->verdict, &attempt->replies, fault, daemon_now_ms());
    attempt->n_planned_rounds = 0;
}

static void find_guest_port(void *data)
{
    struct guest_job *guest = data;

    guest->result = guest_port_find(guest->gateway_mac, guest->peer_mac);
}

static void on_guest_job_done(void *ud)
{
    struct gateway_trial *trial = ud;
    struct attempt *attempt = &trial->attempt;

    if (attempt->n_planned_rounds == 0) {
        return; /* The trial was abandoned. */
    }
    if (trial->guest.result < 0) {
        /* The trial concludes with what was known before. */
        (void)log_error(LOG_NETLINK, "reading the forwarding databases of bridges", trial->guest.result);
        attempt->replies.is_guest = attempt->verdict.fault == GATEWAY_FAULT_GUEST;
    } else {
        attempt->replies.is_guest = trial->guest.result > 0;
    }
    conclude_trial(trial);
}

/* Returns whether the interface is a bridge or lies on another interface. A host reaches no guest otherwise.
 */
static bool can_lead_to_guests(const struct context *context, const char *dev)
{
    const struct mirror_link *link = netlink_link(context->netlink, dev);

    if (link == NULL) {
        return false;
    }
    FOR_MIRROR_LINKS(port, netlink_mirror(context->netlink)) {
        if (port->bridge == link->ifindex) {
            return true;
        }
    }
    return link->parent != 0;
}

static void end_rounds(struct gateway_trial *trial)
{
    const struct gateway_replies *replies = &trial->attempt.replies;
    struct guest_job *guest = &trial->guest;

    if (replies->n_gateway_replies == 0 || !can_lead_to_guests(trial->context, trial->attempt.dev)) {
        conclude_trial(trial);
        return;
    }
    guest->job = (struct job){.work = find_guest_port, .data = guest, .done = on_guest_job_done, .ud = trial};
    memcpy(guest->gateway_mac, replies->gateway_mac, MAC_SIZE);
    memcpy(guest->peer_mac, replies->has_peer_reply ? replies->peer_mac : replies->foreign_mac, MAC_SIZE);
    worker_queue(trial->context->workers[WORKER_KERNEL], &guest->job);
}

static void send_next_round(void *ud)
{
    struct gateway_trial *trial = ud;
    struct attempt *attempt = &trial->attempt;

    if (presence_is_probing(trial->presence) || context_is_stopping(trial->context)) {
        abandon_trial(trial);
        return;
    }
    if (attempt->replies.n_rounds == attempt->n_planned_rounds) {
        end_rounds(trial);
        return;
    }
    presence_send_trial_round(trial->presence, attempt->peer_id, &attempt->gateway,
                              attempt->replies.n_rounds);
    attempt->replies.n_rounds++;
    timer_start(&trial->round_timer, send_next_round, PAIR_PROBE_ROUND_MS);
}

/* The nodes take turns, because a node's own rounds and its replies to the other node's rounds would together
 * reach the rate limit of a switch that inspects ARP. */
static void begin_trial_if_due(struct gateway_trial *trial)
{
    struct attempt *attempt = &trial->attempt;
    uint64_t now_ms = daemon_now_ms();

    if (now_ms < attempt->due_ms || peer_requests_are_arriving(&attempt->peer, now_ms)) {
        return;
    }
    if (attempt->n_planned_rounds != 0 || job_is_pending(&trial->guest.job)) {
        return;
    }
    attempt->n_planned_rounds = gateway_verdict_plan_rounds(&attempt->verdict, now_ms);
    attempt->replies = (struct gateway_replies){0};
    send_next_round(trial);
}

/* ---------------------------------------------------------------- Received frames */

/* Returns whether the node has the address on its link to the gateway. */
static bool has_address_at_gateway(const struct node *node, const struct addr *gateway,
                                   const struct addr *address)
{
    FOR_FIRST(link, node->links, node->n_links) {
        FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
            if (addr_equal(&prefix->addr, address) && link_has_gateway(link, gateway)) {
                return true;
            }
        }
    }
    return false;
}

static void record_gateway_reply(struct gateway_replies *replies, const uint8_t mac[MAC_SIZE])
{
    if (replies->n_gateway_replies == 0) {
        memcpy(replies->gateway_mac, mac, MAC_SIZE);
    }
    replies->has_other_gateway_mac |= memcmp(replies->gateway_mac, mac, MAC_SIZE) != 0;
    replies->n_gateway_replies++;
}

static void record_reply_for_peer(struct gateway_replies *replies, const uint8_t mac[MAC_SIZE],
                                  bool has_peer_mac)
{
    if (has_peer_mac) {
        replies->has_peer_reply = true;
        memcpy(replies->peer_mac, mac, MAC_SIZE);
    } else {
        replies->has_foreign_reply = true;
        memcpy(replies->foreign_mac, mac, MAC_SIZE);
    }
}

static void handle_request_of_peer(struct gateway_trial *trial, const struct addr *target)
{
    struct attempt *attempt = &trial->attempt;
    enum peer_request_target kind = PEER_REQUEST_OTHER;
    uint64_t now_ms = daemon_now_ms();

    if (netlink_has(trial->context->netlink, target)) {
        kind = PEER_REQUEST_THIS_NODE;
    } else if (addr_equal(target, &attempt->gateway)) {
        kind = PEER_REQUEST_GATEWAY;
    }
    unsigned n_rounds = peer_requests_record(&attempt->peer, kind, now_ms);

    /* After its start, the other node makes a full trial, and has no result until it has seen one of this
     * node. */
    if (n_rounds > GATEWAY_SHORT_TRIAL_ROUNDS) {
        attempt->due_ms = MIN(attempt->due_ms, now_ms + GATEWAY_TRIAL_SHORT_PAUSE_MS);
    }
    if (n_rounds > 0 && trial->context->self > attempt->peer_id) {
        abandon_trial(trial); /* Both nodes may have begun at once. */
    }
}

void gateway_trial_handle_message(struct gateway_trial *trial, const struct arp_nd *message, const char *dev)
{
    const struct table *table = trial->context->table;
    struct attempt *attempt = &trial->attempt;
    struct addr claimed = {0};

    if (table->pair.number == 0 || !streq(dev, attempt->dev)) {
        return;
    }
    int peer = table_node_by_id(table, attempt->peer_id);
    if (peer == SLOT_NONE) {
        return;
    }
    bool has_peer_mac = member_mac_is_of_node(table, peer, &message->sender, message->mac);
    bool has_peer_address = arp_nd_claim(message, &claimed) &&
                            has_address_at_gateway(&table->nodes[peer], &attempt->gateway, &claimed);
    bool is_request = message->kind == ARP_ND_ARP_REQUEST || message->kind == ARP_ND_SOLICITATION;
    bool is_unicast = (message->to[0] & 1) == 0;

    if (is_request) {
        if (!is_unicast && (has_peer_mac || has_peer_address)) {
            handle_request_of_peer(trial, &message->target);
        }
    } else if (has_peer_address) {
        record_reply_for_peer(&attempt->replies, message->mac, has_peer_mac);
    } else if (!has_peer_mac && presence_is_reply_of_gateway(trial->presence, &attempt->gateway, message)) {
        record_gateway_reply(&attempt->replies, message->mac);
    }
}

void gateway_trial_handle_vrrp_advertisement(struct gateway_trial *trial, const char *dev)
{
    if (streq(dev, trial->attempt.dev)) {
        trial->attempt.advertised_ms = daemon_now_ms();
    }
}

/* ---------------------------------------------------------------- The result */

/* Returns what this node lacks of the other node's requests. Clouds and some switches reply with a host's
 * true MAC address, also when that host has failed, and do not pass the request on. */
static enum gateway_fault find_missing_requests(const struct gateway_trial *trial)
{
    const struct peer_requests *peer = &trial->attempt.peer;

    /* In an earlier format, the other node may run a release whose trial is a single round. */
    if (trial->context->table->format < ARBITER_STRICT_FORMAT) {
        return peer->has_any || is_arbiter(trial) ? GATEWAY_FAULT_NONE : GATEWAY_FAULT_NO_REQUESTS;
    }
    if (peer->has_trial && daemon_now_ms() < peer->awaited_ms + PEER_SILENCE_MS) {
        return GATEWAY_FAULT_NONE;
    }
    return peer->has_any ? GATEWAY_FAULT_ROUNDS_SUPPRESSED : GATEWAY_FAULT_NO_REQUESTS;
}

static void log_first_failure(const struct gateway_trial *trial, enum api_trial_state previous)
{
    const struct api_arbiter_trial *result = &trial->attempt.result;

    if (result->state == API_TRIAL_FAILED && previous != API_TRIAL_FAILED && is_arbiter(trial)) {
        log_write(LOG_ARBITER_UNUSABLE, "arbiter=%s why=\"%s\"", PAIR_GATEWAY_ARBITER, result->failure);
    }
}

static void update_result(struct gateway_trial *trial)
{
    struct attempt *attempt = &trial->attempt;
    enum api_trial_state previous = attempt->result.state;
    enum gateway_fault fault = attempt->verdict.fault;
    uint64_t now_ms = daemon_now_ms();

    if (!attempt->verdict.is_known) {
        return;
    }
    if (attempt->advertised_ms != 0 && now_ms < attempt->advertised_ms + VRRP_REMEMBERED_MS) {
        fault = MIN(fault, GATEWAY_FAULT_VRRP);
    }
    /* An arbiter is not given up just because the other node is late with its trial. */
    uint32_t patience_ms = is_arbiter(trial) ? PEER_SILENCE_MS : PEER_FIRST_TRIAL_MS;
    enum gateway_fault missing = find_missing_requests(trial);
    if (missing == GATEWAY_FAULT_NONE && !attempt->peer.has_trial) {
        attempt->peer.awaited_ms = now_ms; /* The wait begins with the switch of the format. */
    }
    if (now_ms >= attempt->peer.awaited_ms + patience_ms) {
        fault = MIN(fault, missing);
    } else if (missing != GATEWAY_FAULT_NONE && fault == GATEWAY_FAULT_NONE) {
        attempt->result.state = API_TRIAL_PENDING;
        return;
    }
    gateway_fault_fill_result(fault, attempt->verdict.mac, &attempt->result);
    log_first_failure(trial, previous);
}

const struct api_arbiter_trial *gateway_trial_get_result(const struct gateway_trial *trial)
{
    return &trial->attempt.result;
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

    if (addr_equal(&attempt->gateway, gateway) && attempt->peer_id == peer_id) {
        return;
    }
    abandon_trial(trial);
    *attempt = (struct attempt){.gateway = *gateway, .peer_id = peer_id, .peer.awaited_ms = daemon_now_ms()};
    TEXT_COPY(attempt->result.subject, ADDR_TEXT(gateway));
    trial->is_approved = false;
}

static void suspend_trials(struct gateway_trial *trial)
{
    struct attempt *attempt = &trial->attempt;

    abandon_trial(trial);
    attempt->verdict.n_unconfirmed = 0;
    /* The other node makes no trials either. But only a trial, and no pause, may end a failure. */
    if (attempt->result.state != API_TRIAL_FAILED) {
        attempt->peer.awaited_ms = daemon_now_ms();
    }
}

void gateway_trial_poll(struct gateway_trial *trial)
{
    const struct context *context = trial->context;
    const struct node *peer = find_other_voter(context);
    const struct addr gateway = arbiter_find_gateway_to_try(context->table);

    if (peer == NULL || gateway.family == 0) {
        suspend_trials(trial);
        return;
    }
    restart_if_subject_has_changed(trial, &gateway, peer->id);
    const struct link *link = presence_find_gateway_link(trial->presence, &gateway);
    TEXT_COPY(trial->attempt.dev, link != NULL ? link->name : "");

    /* Without a quorum, the peer's silence is no fault of the gateway. */
    if (context_is_stopping(context) || !core_has_quorum(context->core, daemon_now())) {
        suspend_trials(trial);
        return;
    }
    /* A takeover needs all the frames that a switch allows. */
    if (!presence_is_probing(trial->presence)) {
        begin_trial_if_due(trial);
    }
    update_result(trial);
}

void gateway_trial_record_choice(struct gateway_trial *trial, enum api_gateway_choice choice)
{
    const struct table *table = trial->context->table;

    if (choice == API_GATEWAY_REJECTED && !trial->is_rejected) {
        log_write(LOG_GATEWAY_WITHDRAWN, "gateway=%s", ADDR_TEXT(&table->pair.gateway));
    }
    trial->is_rejected = choice == API_GATEWAY_REJECTED;
    if (table->pair.number == 0 || !trial->context->caught_up) {
        return; /* The choice stands for the next terms. */
    }
    bool is_kept = is_arbiter(trial) && arbiter_is_auto(&table->settings) && !trial->is_rejected;
    trial->is_approved = is_kept || choice == API_GATEWAY_APPROVED;
}

struct addr gateway_trial_get_rejected(const struct gateway_trial *trial)
{
    return trial->is_rejected ? trial->attempt.gateway : (struct addr){0};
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
