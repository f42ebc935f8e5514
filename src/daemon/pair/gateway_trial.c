/* Tests that the gateway and the other node of a pair reply. See gateway_trial.h. */

#include "daemon/pair/gateway_trial.h"

#include <stdlib.h>

#include "daemon/timer.h"
#include "table/interface_gateway.h"

#define TRIAL_ROUNDS 3
#define PAUSE_MS 10000
#define SHORT_PAUSE_MS 2000 /* after a failure */

/* The trials of one gateway with one peer. */
struct series
{
    struct addr gateway;
    uint64_t peer_id;
    uint64_t due_ms;
    bool has_last_trial_failed;
    struct api_arbiter_trial result;
};

/* The state of one trial. All fields are zero between two trials. */
struct rounds
{
    unsigned n_sent;
    bool has_gateway_replied;
    bool has_peer_replied;
};

struct gateway_trial
{
    const struct context *context;
    struct presence *presence;
    struct timer round_timer;
    struct series series;
    struct rounds rounds;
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

static void stop_rounds(struct gateway_trial *trial)
{
    timer_stop(&trial->round_timer);
    trial->rounds = (struct rounds){0};
}

/* Lost frames can feign a failure, so only the second failure in a row changes the result. */
static void record_failure(struct series *series, const char *why)
{
    series->due_ms = daemon_now_ms() + SHORT_PAUSE_MS;
    if (!series->has_last_trial_failed) {
        series->has_last_trial_failed = true;
        return;
    }
    if (series->result.state != API_TRIAL_FAILED) {
        log_write(LOG_ARBITER_UNUSABLE, "arbiter=%s why=\"%s\"", PAIR_GATEWAY_ARBITER, why);
    }
    series->result.state = API_TRIAL_FAILED;
    TEXT_COPY(series->result.failure, why);
}

static void record_result(struct series *series, const struct rounds *rounds)
{
    if (!rounds->has_gateway_replied) {
        record_failure(series, "it does not reply to ARP or neighbour discovery");
        return;
    }
    if (!rounds->has_peer_replied) {
        record_failure(series, "the other node does not reply on the gateway's link");
        return;
    }
    series->due_ms = daemon_now_ms() + PAUSE_MS;
    series->has_last_trial_failed = false;
    series->result.state = API_TRIAL_PASSED;
}

static void send_next_round(void *ud)
{
    struct gateway_trial *trial = ud;

    /* A takeover needs all the frames that a switch allows. */
    if (presence_is_probing(trial->presence)) {
        stop_rounds(trial);
        return;
    }
    if (trial->rounds.n_sent == TRIAL_ROUNDS) {
        record_result(&trial->series, &trial->rounds);
        stop_rounds(trial);
        return;
    }
    presence_send_trial_round(trial->presence, trial->series.peer_id, trial->rounds.n_sent);
    trial->rounds.n_sent++;
    timer_start(&trial->round_timer, send_next_round, PAIR_PROBE_ROUND_MS);
}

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

void gateway_trial_handle_message(struct gateway_trial *trial, const struct arp_nd *message, const char *dev)
{
    const struct addr *gateway = &trial->series.gateway;
    bool is_reply = message->kind == ARP_ND_ARP_REPLY || message->kind == ARP_ND_ADVERTISEMENT;
    struct addr claimed;

    if (trial->rounds.n_sent == 0 || !is_reply || !presence_is_gateway_link(trial->presence, dev)) {
        return;
    }
    const struct node *peer = context_find_node(trial->context, trial->series.peer_id);
    if (presence_is_reply_of_gateway(trial->presence, gateway, message)) {
        trial->rounds.has_gateway_replied = true;
    } else if (peer != NULL && arp_nd_claim(message, &claimed) &&
               has_address_at_gateway(peer, gateway, &claimed)) {
        trial->rounds.has_peer_replied = true;
    }
}

const struct api_arbiter_trial *gateway_trial_get_result(const struct gateway_trial *trial)
{
    return &trial->series.result;
}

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

void gateway_trial_poll(struct gateway_trial *trial)
{
    const struct context *context = trial->context;
    const struct addr *gateway = &context->table->pair.gateway;
    const struct node *peer = find_other_voter(context);
    struct series *series = &trial->series;

    /* Without a quorum, the peer's silence is no fault of the gateway. */
    if (peer == NULL || gateway->family == 0 || context_is_stopping(context) ||
        !core_has_quorum(context->core, daemon_now())) {
        stop_rounds(trial);
        series->has_last_trial_failed = false;
        return;
    }
    if (!addr_equal(&series->gateway, gateway) || series->peer_id != peer->id) {
        stop_rounds(trial);
        *series = (struct series){.gateway = *gateway, .peer_id = peer->id};
        TEXT_COPY(series->result.subject, ADDR_TEXT(gateway));
    }
    if (trial->rounds.n_sent == 0 && daemon_now_ms() >= series->due_ms) {
        send_next_round(trial);
    }
}
