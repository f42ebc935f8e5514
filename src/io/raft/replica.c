/* Connects the replicated table to Raft's callbacks. See replica.h. */

#include "io/raft/replica.h"

#include <errno.h>
#include <stdlib.h>

#include "base/rule.h"
#include "table/branch.h"
#include "table/timing.h"
#include "table/upgrade.h"
#include "wire/command.h"
#include "wire/snapshot.h"

#define EPOCH_COMMAND_SIZE_MAX 512

void replica_start(struct replica *replica, const struct consensus_state *state, const struct timing *timing)
{
    uint64_t snapshot = state->snapshot ? state->snapshot->index : 0;

    replica->target = state->n_entries > 0 ? state->entries[state->n_entries - 1].index : snapshot;
    replica->timing = *timing;
}

void replica_record_disk_progress(struct replica *replica, uint64_t last_term, uint64_t last_index)
{
    if (last_index < replica->target && RULE(V2_LOWER)) {
        replica->target = last_index; /* The log was truncated (rule V2). */
    }
    replica->last_term = last_term;
    replica->last_index = last_index;
}

bool replica_has_just_caught_up(const struct replica *replica, const struct table *table)
{
    return !replica->caught_up && table->applied >= replica->target && table->cluster_id != 0 &&
           !format_needs_switch(table->format);
}

struct event replica_make_disk_event(const struct replica *replica)
{
    struct event event = {.type = EV_DISK};

    event.disk.last_term = replica->last_term;
    event.disk.last_index = replica->last_index;
    event.disk.target = replica->target;
    event.disk.caught_up = replica->caught_up;
    return event;
}

/*
 * The heartbeat interval and election timeout in the replicated table override those in this node's
 * configuration file. Raft's timeouts may differ between nodes for a while, which at worst causes a needless
 * election.
 */
int replica_apply_cluster_timing(struct replica *replica, const struct table *table,
                                 struct consensus *consensus)
{
    struct timing timing = timing_get_effective(table);

    timing.election_ms = timing_get_raft_election_ms(table);
    if (table->cluster_id == 0 || consensus == NULL || timing_equal(&timing, &replica->timing)) {
        return 0;
    }
    replica->timing = timing;
    if (consensus_set_times(consensus, timing.election_ms, timing.interval_ms) != 0) {
        return -EINVAL;
    }
    return 1;
}

struct event replica_make_role_event(bool leader, uint64_t term, uint64_t leader_id)
{
    struct event event = {.type = EV_ROLE};

    event.role.role = leader ? RAFT_ROLE_LEADER : RAFT_ROLE_FOLLOWER;
    event.role.term = term;
    event.role.leader = leader_id;
    return event;
}

void replica_apply_configuration(struct table *table, uint64_t index, const struct consensus_server *servers,
                                 unsigned n)
{
    struct server list[CONSENSUS_SERVERS_MAX];

    for (unsigned i = 0; i < n; i++) {
        list[i] = (struct server){.id = servers[i].id, .voter = servers[i].role == CONSENSUS_VOTER};
    }
    table_configure(table, index, list, n);
}

unsigned replica_build_configuration(const struct consensus *consensus, uint64_t id, const char *name,
                                     enum configure_role role,
                                     struct consensus_server servers[CONSENSUS_SERVERS_MAX])
{
    unsigned n = consensus_servers(consensus, servers, CONSENSUS_SERVERS_MAX);
    unsigned at = 0;

    while (at < n && servers[at].id != id) {
        at++;
    }
    switch (role) {
    case CONFIGURE_NONE:
        if (at < n) {
            n--;
            servers[at] = servers[n];
        }
        break;
    case CONFIGURE_STANDBY:
    case CONFIGURE_VOTER:
        if (at == n && n < CONSENSUS_SERVERS_MAX) {
            servers[n] = (struct consensus_server){.id = id, .address = name};
            n++;
        }
        if (at < n) {
            servers[at].role = role == CONFIGURE_VOTER ? CONSENSUS_VOTER : CONSENSUS_STANDBY;
        }
        break;
    }
    return n;
}

static bool has_two_voters(const struct consensus_entry *configuration)
{
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];
    unsigned n_servers = 0;
    unsigned n_voters = 0;

    if (consensus_servers_in(configuration->data, configuration->len, servers, CONSENSUS_SERVERS_MAX,
                             &n_servers) != 0) {
        return false;
    }
    FOR_FIRST(server, servers, MIN(n_servers, CONSENSUS_SERVERS_MAX)) {
        if (server->role == CONSENSUS_VOTER) {
            n_voters++;
        }
    }
    return n_voters == 2;
}

static void update_takeover_terms_from_entry(struct pair_terms *terms, const struct consensus_entry *entry)
{
    struct pair_command command;

    switch (entry->type) {
    case CONSENSUS_COMMAND:
        if (command_decode_pair(entry->data, entry->len, &command)) {
            pair_update_takeover_terms(terms, entry->index, &command);
        }
        break;
    case CONSENSUS_CHANGE:
        if (!has_two_voters(entry)) {
            *terms = (struct pair_terms){0};
        }
        break;
    case CONSENSUS_BARRIER:
        break;
    }
}

struct pair_terms replica_find_latest_takeover_terms(const struct consensus *consensus,
                                                     const struct table *table)
{
    struct pair_terms terms = table->pair;
    struct consensus_entry entry;

    if (consensus_get_other_voter(consensus) == 0) {
        return (struct pair_terms){0};
    }
    for (uint64_t index = table->applied + 1; index <= consensus_last_index(consensus); index++) {
        if (!consensus_get_entry(consensus, index, &entry)) {
            return (struct pair_terms){0}; /* A snapshot is about to replace the table. */
        }
        update_takeover_terms_from_entry(&terms, &entry);
    }
    return terms;
}

int replica_take_over(struct consensus *consensus, const struct table *table, uint64_t number,
                      uint64_t now_ms)
{
    if (number == 0 || (replica_find_latest_takeover_terms(consensus, table).number != number && RULE(P3))) {
        return CONSENSUS_BEHIND;
    }
    return consensus_take_over(consensus, now_ms);
}

int replica_begin_epoch(struct consensus *consensus, const struct table *table, uint32_t epoch, uint64_t off,
                        int64_t wall_ms, uint64_t now_ms)
{
    const struct command command = {
        .type = COMMAND_PAIR,
        .format = table->format,
        .at_ms = wall_ms,
        .pair = {.action = PAIR_BEGIN_EPOCH, .epoch = epoch, .off = off},
    };
    uint8_t bytes[EPOCH_COMMAND_SIZE_MAX];
    size_t len = 0;

    int err = command_encode(&command, bytes, sizeof bytes, &len);
    if (err != 0) {
        return err;
    }
    return consensus_begin_epoch(consensus, epoch, bytes, len, now_ms);
}

/* Finds the takeover with which the log has passed `winning_epoch`. */
static struct replica_cut find_takeover_by_hand(const struct consensus *consensus, uint64_t self,
                                                uint32_t winning_epoch)
{
    struct consensus_entry entry;
    uint32_t first_epoch = 0;

    for (uint64_t index = consensus_last_index(consensus); consensus_get_entry(consensus, index, &entry);
         index--) {
        if (epoch_from_term(entry.term) > winning_epoch) {
            first_epoch = epoch_from_term(entry.term);
            continue;
        }
        /* The entries before another node's takeover are that node's log, and not an earlier state of this
         * one. */
        if (!epoch_is_of_node(first_epoch, self)) {
            break;
        }
        return (struct replica_cut){.from = index + 1,
                                    .lowered_term = MAX(entry.term, epoch_get_base_term(winning_epoch))};
    }
    return (struct replica_cut){.from = REPLICA_CUT_IMPOSSIBLE};
}

/* Returns whether the node `self`, which is now in `epoch`, may have voted or released VIPs in `other_epoch`.
 * It must not return there without its log. A node's own takeover outnumbers all epochs in which it has been.
 */
static bool may_have_been_in_epoch(uint64_t self, uint32_t epoch, uint32_t other_epoch)
{
    if (epoch_is_of_node(other_epoch, self)) {
        return true;
    }
    return other_epoch < epoch && (!epoch_is_of_node(epoch, self) ||
                                   epoch_count_takeovers(other_epoch) < epoch_count_takeovers(epoch));
}

struct replica_cut replica_find_cut(const struct consensus *consensus, const struct table *table,
                                    uint64_t self, uint32_t winning_epoch)
{
    struct replica_cut cut = {.from = REPLICA_CUT_IMPOSSIBLE};

    if (branch_discards_log(table->epoch.number, winning_epoch)) {
        uint32_t epoch = epoch_from_term(consensus_term(consensus));
        if (may_have_been_in_epoch(self, epoch, winning_epoch)) {
            return cut;
        }
        cut.from = REPLICA_CUT_ALL;
        if (epoch > winning_epoch) {
            cut.lowered_term = epoch_get_base_term(winning_epoch);
        }
        return cut;
    }
    if (table->epoch.number != winning_epoch) {
        cut = find_takeover_by_hand(consensus, self, winning_epoch);
    } else if (table->takeover.node == self && table->takeover.index > table->epoch.index) {
        cut.from = table->takeover.index; /* An arbiter has let this node take over. */
    }
    if (cut.from <= consensus_snapshot_index(consensus)) {
        return (struct replica_cut){.from = REPLICA_CUT_IMPOSSIBLE};
    }
    return cut;
}

static int replay_configuration(struct table *table, const struct consensus_entry *entry)
{
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];
    unsigned n = 0;

    int err = consensus_servers_in(entry->data, entry->len, servers, CONSENSUS_SERVERS_MAX, &n);
    if (err != 0) {
        return err;
    }
    replica_apply_configuration(table, entry->index, servers, n);
    return 0;
}

static int replay_command(struct table *table, const struct consensus_entry *entry, void *scratch)
{
    struct command command;
    struct outcome outcome;

    int err = command_decode(entry->data, entry->len, scratch, COMMAND_SCRATCH_BYTES, &command);
    if (err != 0) {
        return err;
    }
    table_apply(table, entry->index, &command, &outcome);
    return 0;
}

static int replay_entry(struct table *table, const struct consensus_entry *entry, void *scratch)
{
    switch (entry->type) {
    case CONSENSUS_BARRIER:
        table_skip(table, entry->index);
        return 0;
    case CONSENSUS_CHANGE:
        return replay_configuration(table, entry);
    case CONSENSUS_COMMAND:
        return replay_command(table, entry, scratch);
    }
    return -EBADMSG;
}

int replica_replay_state(const struct consensus_state *state, void *scratch, struct table *ret)
{
    int err = 0;

    if (state->snapshot != NULL) {
        err = snapshot_decode(state->snapshot->data, state->snapshot->len, ret);
    }
    for (size_t i = 0; err == 0 && i < state->n_entries; i++) {
        if (state->entries[i].index > ret->applied) {
            err = replay_entry(ret, &state->entries[i], scratch);
        }
    }
    return err;
}

/* Unlike an assignment, a copy through a snapshot touches only the memory that the table uses. */
static int copy_table(const struct table *table, struct table *ret)
{
    void *data = NULL;
    size_t len = 0;

    if (table->cluster_id == 0) {
        ret->applied = table->applied;
        return 0;
    }
    int err = replica_encode_snapshot(table, &data, &len);
    if (err != 0) {
        return err;
    }
    err = snapshot_decode(data, len, ret);
    free(data);
    return err;
}

int replica_replay_log(const struct consensus *consensus, const struct table *table, void *scratch,
                       struct table *ret)
{
    struct consensus_entry entry;

    int err = copy_table(table, ret);
    for (uint64_t index = table->applied + 1; err == 0 && consensus_get_entry(consensus, index, &entry);
         index++) {
        err = replay_entry(ret, &entry, scratch);
    }
    return err;
}

int replica_restore_snapshot(uint64_t index, const void *data, size_t len, struct table *ret)
{
    int err = snapshot_decode(data, len, ret);

    if (err != 0) {
        return err;
    }
    return ret->applied == index ? 0 : -EBADMSG;
}

int replica_encode_snapshot(const struct table *table, void **ret_data, size_t *ret_len)
{
    size_t len;

    int err = snapshot_encode(table, NULL, 0, &len);
    if (err != 0) {
        return err;
    }
    void *data = malloc(len);
    if (data == NULL) {
        return -ENOMEM;
    }
    err = snapshot_encode(table, data, len, &len);
    if (err != 0) {
        free(data);
        return err;
    }
    *ret_data = data;
    *ret_len = len;
    return 0;
}
