#include "daemon/pair/arbiter.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/pair/peer.h"
#include "daemon/pair/program.h"
#include "io/raft/replica.h"

#define PROGRAM_SLOW_MS 1000 /* A program that has run for this long is reported as not answering. */
#define PEER_REPLY_RECENT_MS 2000

struct arbiter
{
    const struct context *context;
    struct arbiter_deps deps;

    struct child *child;    /* the running arbiter program, or NULL */
    struct pair_peer asked; /* the peer and takeover terms of the program's last run */
    uint64_t asked_ms;

    /* The last result of the arbiter program, and the pair's takeover terms for which the program was run. */
    enum api_arbiter_state result;
    struct pair_terms result_terms;
    uint64_t result_ms;
    char detail[CHILD_WHY_SIZE];
};

struct arbiter *arbiter_new(const struct context *context, const struct arbiter_deps *deps)
{
    struct arbiter *arbiter = daemon_alloc(sizeof *arbiter);

    arbiter->context = context;
    arbiter->deps = *deps;
    return arbiter;
}

void arbiter_free(struct arbiter *arbiter)
{
    free(arbiter);
}

void arbiter_close(struct arbiter *arbiter)
{
    child_abandon(arbiter->child);
    arbiter->child = NULL;
}

static void post_takeover_result(const struct arbiter *arbiter, uint64_t number, bool has_taken_over)
{
    context_post_result(arbiter->context,
                        &(struct event){.type = EV_ARBITER, .arbiter = {number, has_taken_over}});
}

/* Returns whether the takeover terms `number` are still in force, and then records an owed claim. */
static bool prepare_takeover(struct arbiter *arbiter, uint64_t number, struct pair_peer *peer)
{
    const struct context *context = arbiter->context;

    if (context_is_stopping(context) || !pair_peer_find(context, arbiter->deps.raft, peer)) {
        return false;
    }
    if (peer->terms.number != number) {
        return false;
    }
    bool is_claimed = arbiter->result == API_ARBITER_AGREED && arbiter->result_terms.number == number;
    owed_claim_record_takeover(arbiter->deps.owed_claim, peer, is_claimed);
    return true;
}

static void report_takeover(const struct arbiter *arbiter, const struct pair_peer *peer,
                            const char *decided_by)
{
    log_write(LOG_TAKEOVER, "from=%s number=%ju by=\"%s\"", peer->name, peer->terms.number, decided_by);
    post_takeover_result(arbiter, peer->terms.number, true);
}

bool arbiter_take_over(struct arbiter *arbiter, uint64_t number, const char *decided_by)
{
    struct pair_peer peer;

    if (!prepare_takeover(arbiter, number, &peer)) {
        return false;
    }
    int result = replica_take_over(raft_node_consensus(arbiter->deps.raft), arbiter->context->table, number,
                                   daemon_now_ms());
    raft_node_fail_on_error(arbiter->deps.raft, result, "takeover");
    if (result != 0) {
        return false;
    }
    report_takeover(arbiter, &peer, decided_by);
    return true;
}

bool arbiter_take_over_by_hand(struct arbiter *arbiter, uint64_t number, const char *decided_by,
                               const struct table *stored, bool is_forced)
{
    struct pair_peer peer;

    if (!prepare_takeover(arbiter, number, &peer)) {
        return false;
    }
    int slot = table_node_by_id(stored, peer.id);
    if (slot == SLOT_NONE ||
        raft_node_begin_epoch(arbiter->deps.raft, stored, 1ull << slot, 0, is_forced) == 0) {
        return false;
    }
    report_takeover(arbiter, &peer, decided_by);
    return true;
}

void arbiter_owe_claim(struct arbiter *arbiter, const struct table *stored, uint64_t off)
{
    uint64_t absent_voters = stored->voters & off;

    if (stored->pair.number == 0 || absent_voters == 0) {
        return;
    }
    const struct node *node = &stored->nodes[__builtin_ctzll(absent_voters)];
    struct pair_peer peer = {.id = node->id, .terms = stored->pair};
    TEXT_COPY(peer.name, node->name);
    owed_claim_record_takeover(arbiter->deps.owed_claim, &peer, false);
}

static void store_and_log_arbiter_result(struct arbiter *arbiter, enum api_arbiter_state result,
                                         const char *detail)
{
    const struct pair_terms *terms = &arbiter->asked.terms;
    bool is_new = result != arbiter->result || terms->number != arbiter->result_terms.number;

    arbiter->result = result;
    arbiter->result_terms = *terms;
    arbiter->result_ms = daemon_now_ms();
    TEXT_COPY(arbiter->detail, detail);
    if (!is_new) {
        return;
    }
    if (result == API_ARBITER_FAILED) {
        log_write(LOG_ARBITER_FAILED, "arbiter=%s number=%ju why=\"%s\"", terms->arbiter, terms->number,
                  detail);
    } else {
        log_write(LOG_ARBITER, "arbiter=%s number=%ju answer=%s took_ms=%ju", terms->arbiter, terms->number,
                  result == API_ARBITER_AGREED ? "yes" : "no", daemon_now_ms() - arbiter->asked_ms);
    }
}

static void handle_arbiter_result(struct arbiter *arbiter, enum api_arbiter_state result, const char *detail)
{
    uint64_t number = arbiter->asked.terms.number;

    store_and_log_arbiter_result(arbiter, result, detail);
    if (result == API_ARBITER_AGREED && arbiter_take_over(arbiter, number, arbiter->asked.terms.arbiter)) {
        return;
    }
    post_takeover_result(arbiter, number, false);
}

static void on_program_ended(void *ud, const struct child_result *result)
{
    struct arbiter *arbiter = ud;
    enum api_arbiter_state answer = arbiter_program_get_answer(result);

    arbiter->child = NULL;
    handle_arbiter_result(arbiter, answer, answer == API_ARBITER_FAILED ? result->why : result->output);
}

static void start_arbiter_program(struct arbiter *arbiter)
{
    static const struct child_ops OPS = {.ended = on_program_ended};

    arbiter->asked_ms = daemon_now_ms();
    const char *failure =
        arbiter_program_start(&arbiter->child, arbiter->context, storage_cluster_id(arbiter->deps.storage),
                              &arbiter->asked, &OPS, arbiter);
    if (failure != NULL) {
        handle_arbiter_result(arbiter, API_ARBITER_FAILED, failure);
    }
}

void arbiter_request_takeover(struct arbiter *arbiter)
{
    struct pair_peer peer;

    if (arbiter->child != NULL || !pair_peer_find(arbiter->context, arbiter->deps.raft, &peer) ||
        pair_get_arbiter_kind(&peer.terms) != ARBITER_PROGRAM) {
        post_takeover_result(arbiter, 0, false);
        return;
    }
    arbiter->asked = peer;
    start_arbiter_program(arbiter);
}

static void fill_arbiter_program_state(const struct arbiter *arbiter, struct api_pair *state)
{
    uint64_t now_ms = daemon_now_ms();

    if (streq(arbiter->result_terms.arbiter, state->terms.arbiter)) {
        /* The arbiter program's yes or no applies only to the takeover terms for which it was run. A failure
         * of the program is also reported under later terms. */
        bool is_current = arbiter->result_terms.number == state->terms.number;
        if (is_current || arbiter->result == API_ARBITER_FAILED) {
            state->state = arbiter->result;
            state->age_ms = now_ms - arbiter->result_ms;
            TEXT_COPY(state->detail, arbiter->detail);
        }
    }
    if (state->state == API_ARBITER_IDLE && arbiter->child != NULL &&
        now_ms >= arbiter->asked_ms + PROGRAM_SLOW_MS) {
        state->state = API_ARBITER_FAILED;
        TEXT_COPY(state->detail, "the arbiter program is still running");
    }
}

static void fill_gateway_arbiter_state(const struct arbiter *arbiter, struct api_pair *state)
{
    struct presence_reply reply = presence_get_last_peer_reply(arbiter->deps.presence);

    if (reply.at_ms != 0 && daemon_now_ms() < reply.at_ms + PEER_REPLY_RECENT_MS) {
        state->state = API_ARBITER_REFUSED;
        TEXT_COPY(state->detail, ADDR_TEXT(&reply.address));
    } else if (presence_has_gateway_replied(arbiter->deps.presence)) {
        state->state = API_ARBITER_AGREED;
    }
}

static struct api_arbiter_trial get_trial(const struct arbiter *arbiter)
{
    if (pair_get_arbiter_kind(&arbiter->context->table->pair) == ARBITER_PROGRAM) {
        return *program_trial_get_result(arbiter->deps.program_trial);
    }
    return *gateway_trial_get_result(arbiter->deps.gateway_trial);
}

struct api_pair arbiter_get_state(const struct arbiter *arbiter)
{
    struct api_pair state = {.owed_claim = owed_claim_get_state(arbiter->deps.owed_claim),
                             .trial = get_trial(arbiter)};
    struct pair_peer peer;

    if (!pair_peer_find(arbiter->context, arbiter->deps.raft, &peer)) {
        return state;
    }
    TEXT_COPY(state.peer, peer.name);
    state.peer_id = peer.id;
    state.terms = peer.terms;
    switch (pair_get_arbiter_kind(&peer.terms)) {
    case ARBITER_NONE:
        break;
    case ARBITER_GATEWAY:
        fill_gateway_arbiter_state(arbiter, &state);
        break;
    case ARBITER_PROGRAM:
        fill_arbiter_program_state(arbiter, &state);
        break;
    }
    return state;
}
