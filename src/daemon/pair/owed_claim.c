/* The table says which takeover this node has made. The record in the store adds what the table lacks: the
 * arbiter and the other node of that time, and whether the arbiter has answered. It is a MessagePack map. */

#include "daemon/pair/owed_claim.h"

#include <errno.h>
#include <stdlib.h>

#include "daemon/pair/program.h"
#include "wire/value.h"

#define STORE_KEY "owed-claim"
#define RECORD_SIZE_MAX 1024
#define ARENA_BYTES (1 << 16)
/* This is shorter than the time after which a starting node queries the arbiter. */
#define RETRY_MS 1000

struct owed_claim
{
    const struct context *context;
    struct storage *storage;

    /* These two fields are the stored record. */
    struct pair_peer peer;
    bool is_owed;

    bool has_record;     /* The record has been loaded, or written by this process. */
    struct child *child; /* the running arbiter program, or NULL */
    uint64_t started_ms;
    char failure[CHILD_WHY_SIZE]; /* why the last attempt failed, or "" */
};

struct owed_claim *owed_claim_new(const struct context *context, struct storage *storage)
{
    struct owed_claim *claim = daemon_alloc(sizeof *claim);

    claim->context = context;
    claim->storage = storage;
    return claim;
}

void owed_claim_free(struct owed_claim *claim)
{
    free(claim);
}

void owed_claim_close(struct owed_claim *claim)
{
    child_abandon(claim->child);
    claim->child = NULL;
}

/* ---------------------------------------------------------------- The record in the data directory */

static int save_record(const struct owed_claim *claim)
{
    AUTO_ARENA(arena, ARENA_BYTES);
    AUTO_FREE void *bytes = NULL;
    size_t len = 0;
    const struct pair_peer *peer = &claim->peer;
    struct value *map =
        value_row(&arena, "number %ju, arbiter %s, peer_id %ju, peer %s, owed %d", peer->terms.number,
                  peer->terms.arbiter, peer->id, peer->name, claim->is_owed);

    if (value_failed(&arena)) {
        return -ENOMEM;
    }
    int err = value_encode(map, 0, RECORD_SIZE_MAX, &bytes, &len);
    if (err < 0) {
        return err;
    }
    return store_set(storage_store(claim->storage), STORE_KEY, bytes, len);
}

static int load_record(struct owed_claim *claim)
{
    AUTO_ARENA(arena, ARENA_BYTES);
    const struct value *map = NULL;
    uint8_t bytes[RECORD_SIZE_MAX];
    size_t len = 0;

    int err = store_get(storage_store(claim->storage), STORE_KEY, bytes, sizeof bytes, &len);
    if (err != 0) {
        return err == STORE_ABSENT ? 0 : err;
    }
    err = value_decode(&arena, bytes, len, &map);
    if (err < 0) {
        return err;
    }
    claim->peer.terms.number = value_get_uint(map, "number", 0);
    TEXT_COPY(claim->peer.terms.arbiter, value_get_string(map, "arbiter", ""));
    claim->peer.id = value_get_uint(map, "peer_id", 0);
    TEXT_COPY(claim->peer.name, value_get_string(map, "peer", ""));
    claim->is_owed = value_get_bool(map, "owed", false);
    return 0;
}

static void set_owed(struct owed_claim *claim, bool is_owed)
{
    owed_claim_close(claim);
    claim->is_owed = is_owed;
    claim->failure[0] = '\0';
    storage_fail_on_error(claim->storage, save_record(claim));
}

void owed_claim_record_takeover(struct owed_claim *claim, const struct pair_peer *peer, bool is_claimed)
{
    claim->has_record = true;
    claim->peer = *peer;
    set_owed(claim, !is_claimed && pair_get_arbiter_kind(&peer->terms) == ARBITER_PROGRAM);
}

/* ---------------------------------------------------------------- Running the arbiter program */

/* Returns whether the claim is owed for a takeover that has really happened. */
static bool is_pending(const struct owed_claim *claim)
{
    const struct takeover *takeover = &claim->context->table->takeover;

    return claim->is_owed && takeover->node == claim->context->self &&
           takeover->number == claim->peer.terms.number;
}

static bool is_obsolete(const struct owed_claim *claim)
{
    const struct table *table = claim->context->table;
    const struct node *peer = context_find_node(claim->context, claim->peer.id);

    /* A removed node may still start, so the claim is given up only together with the arbiter. */
    if (peer == NULL) {
        return !streq(table->settings.arbiter, claim->peer.terms.arbiter);
    }
    /* Newer terms or a later admission show that the other node is back, and has the takeover in its log. */
    bool was_admitted_again = peer->status == NODE_ADMITTED && peer->gen > table->takeover.index;
    return was_admitted_again || table->pair.number > table->takeover.number;
}

static void record_failure(struct owed_claim *claim, const char *why)
{
    if (claim->failure[0] == '\0') {
        log_write(LOG_CLAIM_OWED, "arbiter=%s number=%ju why=\"%s\"", claim->peer.terms.arbiter,
                  claim->peer.terms.number, why);
    }
    TEXT_COPY(claim->failure, why);
}

static void on_program_ended(void *ud, const struct child_result *result)
{
    struct owed_claim *claim = ud;
    enum api_arbiter_state answer = arbiter_program_get_answer(result);

    claim->child = NULL;
    if (answer == API_ARBITER_FAILED) {
        record_failure(claim, result->why);
        return;
    }
    log_write(LOG_ARBITER, "arbiter=%s number=%ju answer=%s took_ms=%ju", claim->peer.terms.arbiter,
              claim->peer.terms.number, answer == API_ARBITER_AGREED ? "yes" : "no",
              daemon_now_ms() - claim->started_ms);
    set_owed(claim, false);
}

static void start_program(struct owed_claim *claim)
{
    static const struct child_ops OPS = {.ended = on_program_ended};

    claim->started_ms = daemon_now_ms();
    const char *failure = arbiter_program_start(
        &claim->child, claim->context, storage_cluster_id(claim->storage), &claim->peer, &OPS, claim);
    if (failure != NULL) {
        record_failure(claim, failure);
    }
}

void owed_claim_poll(struct owed_claim *claim)
{
    const struct context *context = claim->context;

    if (!context->caught_up || context->table->takeover.node != context->self ||
        context_is_stopping(context)) {
        return;
    }
    if (!claim->has_record) {
        claim->has_record = true;
        storage_fail_on_error(claim->storage, load_record(claim));
    }
    if (!is_pending(claim)) {
        return;
    }
    if (is_obsolete(claim)) {
        set_owed(claim, false);
    } else if (claim->child == NULL && daemon_now_ms() >= claim->started_ms + RETRY_MS) {
        start_program(claim);
    }
}

struct api_owed_claim owed_claim_get_state(const struct owed_claim *claim)
{
    if (!is_pending(claim)) {
        return (struct api_owed_claim){0};
    }
    return (struct api_owed_claim){
        .arbiter = claim->peer.terms.arbiter, .peer = claim->peer.name, .failure = claim->failure};
}
