/* vipd --recover: from a majority that is lost for good to a cluster of one node.
 *
 * Happy path: the data directory's lock shows that the daemon is stopped; the table is made from the snapshot and the
 * whole log, so nothing that was ever answered as done is missing, if this node had it; every other member is named by
 * the person, and none of them answers at its address; a snapshot with the new cluster's table takes the log's place, in
 * one transaction. Failure modes: each of these not so: nothing is changed, and it says why. What this node's log lacks
 * because the lost majority had not told it yet is lost; so the survivor with the highest term and index is the one to
 * recover. */

#include "daemon/tools/recover.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/context.h"
#include "io/net/sockaddr.h"
#include "io/raft/replica.h"
#include "io/store/store.h"
#include "wire/command.h"
#include "wire/snapshot.h"

#define ANSWER_MS 500 /* for the connection to a member that should be off */

struct recovery
{
    const struct config *config;
    struct store *store;
    const struct consensus_state *state;
    struct table *table;
    void *scratch;
    uint64_t self, last_index, last_term;
    uint64_t others; /* the other members, a set of slots */
};

/* ---------------------------------------------------------------- what the directory has */

static int make_table(struct recovery *r)
{
    const struct consensus_state *state = r->state;
    if (state->n_entries > 0) {
        r->last_index = state->entries[state->n_entries - 1].index;
        r->last_term = state->entries[state->n_entries - 1].term;
    } else if (state->snapshot) {
        r->last_index = state->snapshot->index;
        r->last_term = state->snapshot->term;
    }
    table_init(r->table);
    return replica_replay_state(state, r->scratch, r->table);
}

static int load(struct recovery *r)
{
    char text[STORE_TEXT_SIZE] = "";
    struct store_options options = {.path = r->config->data, .cluster = r->config->cluster, .node = r->config->node};
    int rv = store_open(&options, &r->store, text);
    if (rv == 0) {
        rv = store_load(r->store, &r->state, text);
    }
    if (rv != 0) {
        fprintf(stderr, "vipd: %s\n", text);
        return rv == -EBUSY ? 3 : 1;
    }
    r->table = malloc(sizeof *r->table);
    r->scratch = malloc(COMMAND_SCRATCH_BYTES);
    if (!r->table || !r->scratch || make_table(r)) {
        fprintf(stderr, "vipd: cannot read the replicated log in %s\n", r->config->data);
        return 1;
    }
    if (store_get_u64(r->store, "node-id", &r->self) || !r->table->cluster_id ||
        table_node_by_id(r->table, r->self) == SLOT_NONE) {
        fprintf(stderr, "vipd: nothing to recover: node %s is not a member of a cluster, according to the data in %s\n",
                r->config->node, r->config->data);
        return 1;
    }
    FOR_EACH_NODE(slot, node, r->table) {
        r->others |= (uint64_t)(node->id != r->self) << slot;
    }
    return 0;
}

/* ---------------------------------------------------------------- what a person has to know, and to say */

static int explain(const struct recovery *r)
{
    printf("node %s of cluster %s: log up to index %ju of term %ju\n\nThe other members:\n", r->config->node, r->table->cluster, r->last_index, r->last_term);
    if (!r->others) {
        printf("  none: no recovery is needed, so start vipd as usual\n");
        return 1;
    }
    FOR_BITS(other, r->others) {
        const struct node *node = &r->table->nodes[other];
        unsigned owned = 0;
        FOR_USED_VIPS(slot, vip, r->table) {
            owned += vip->owner == other;
        }
        printf("  %-20s %-8s at %s, owned %u VIP%s\n", node->name, node_role_text(node->role), ENDPOINT_TEXT(&node->at), owned, owned == 1 ? "" : "s");
    }
    printf("\n"
           "Recovery creates a new cluster that consists of this node alone. Changes that only the lost\n"
           "members had stored are lost. Before you continue:\n\n"
           "  - Recover only if a majority of the voters is permanently lost.\n"
           "  - Run this command on each surviving voter, and recover on the voter with the highest term\n"
           "    and index.\n"
           "  - EVERY member listed above must be off (powered off, or with vipd stopped), and must never\n"
           "    start vipd with its old data again. Otherwise two nodes could hold the same VIP (split brain).\n\n"
           "Then run:\n"
           "  vipd -c FILE --recover --yes ");
    for (uint64_t left = r->others; left;) {
        int other = bits_pop_lowest(&left);
        printf("%s%s", r->table->nodes[other].name, left ? "," : "\n");
    }
    return 3;
}

/* Whether `yes` is every other member, no one else, and no one twice. */
static bool names_all(const struct recovery *r, const char *yes)
{
    uint64_t missing = r->others;
    char copy[NODES_MAX * NAME_SIZE], *save = NULL;

    TEXT_COPY(copy, yes);
    for (char *name = strtok_r(copy, ",", &save); name; name = strtok_r(NULL, ",", &save)) {
        int slot = table_node_by_name(r->table, name);
        if (slot == SLOT_NONE || !has_bit(r->others, slot)) {
            fprintf(stderr, "vipd: %s is not another member of the cluster\n", name);
            return false;
        }
        missing &= ~(1ull << slot);
    }
    if (missing) {
        fprintf(stderr, "vipd: --yes does not list %s: every other member must be off, and must be listed\n", r->table->nodes[__builtin_ctzll(missing)].name);
    }
    return !missing;
}

/* The person may be wrong. */
static bool all_are_silent(const struct recovery *r)
{
    bool silent = true;

    FOR_BITS(other, r->others) {
        const struct node *node = &r->table->nodes[other];
        AUTO_CLOSE int fd = socket_to(NULL, &node->at, SOCK_STREAM);
        if (socket_await(fd, ANSWER_MS) == 0) {
            fprintf(stderr, "vipd: node %s is still running: it answers at %s; stop it first\n", node->name, ENDPOINT_TEXT(&node->at));
            silent = false;
        }
    }
    return silent;
}

/* ---------------------------------------------------------------- the new cluster */

static int write_all(struct recovery *r)
{
    const struct consensus_server alone = {.id = r->self, .address = r->config->node, .role = CONSENSUS_VOTER};
    struct consensus_snapshot snapshot = {.index = r->table->applied, .term = r->state->term + 1, .configuration_index = r->table->applied};
    struct consensus_job job = {.number = 1, .set_vote = true, .term = snapshot.term, .truncate_from = 1, .snapshot = &snapshot}, *jobs[] = {&job};
    AUTO_FREE void *configuration = NULL, *data = NULL;
    int rv = consensus_founding(&alone, 1, &configuration, &snapshot.configuration_len);
    if (rv != 0) {
        return rv;
    }
    rv = replica_encode_snapshot(r->table, &data, &snapshot.len);
    if (rv != 0) {
        return rv;
    }
    snapshot.configuration = configuration;
    snapshot.data = data;
    rv = store_write(r->store, jobs, 1);
    if (rv != 0) {
        return rv;
    }
    rv = store_set(r->store, "members", "", 0);
    if (rv != 0) {
        return rv;
    }
    return store_set_u64(r->store, "cluster-id", r->table->cluster_id);
}

static int recover(struct recovery *r)
{
    table_recover(r->table, r->last_index + 1, r->self, daemon_random(), daemon_wall_ms());
    r->table->epoch = (struct epoch){.number = epoch_from_term(r->state->term), .index = r->table->applied};
    int rv = write_all(r);
    if (rv) {
        fprintf(stderr, "vipd: %s: %s\n", r->config->data, rv == -ENOMEM ? "out of memory" : store_error(r->store));
        return 1;
    }
    printf("recovered: node %s is now a cluster of its own. Start vipd here, and keep it stopped on the other hosts.\n"
           "To add a host again, run vipctl invite here, then run the printed command there with --replace.\n",
           r->config->node);
    return 0;
}

/* Returns the exit status. */
static int recover_if_confirmed(struct recovery *r, const char *yes)
{
    if (!yes) {
        return explain(r);
    }
    if (!names_all(r, yes)) {
        return 2;
    }
    if (!all_are_silent(r)) {
        return 3;
    }
    return recover(r);
}

int recover_run(const struct config *config, const char *yes)
{
    struct recovery r = {.config = config};
    int status = load(&r);
    if (status == 0) {
        status = recover_if_confirmed(&r, yes);
    }
    store_close(r.store);
    free(r.table);
    free(r.scratch);
    return status;
}
