/* The founding: how nodes that have nothing become a cluster, and why one whose disk was wiped does not found a second.
 *
 * Every founder has an id by its place in the sorted `peers`, and a random identity made with its data directory. A node
 * without a log writes the founding entry (the same bytes on every founder) only after it has met a majority of the
 * founders that have no log either, or one that has and that does not know another identity for it. Whoever
 * meets a node keeps its identity on record before anything else; so a wiped founder is recognised by any one of those
 * who met it, and a majority did (docs/design/membership.md). Where two were wiped they are a majority of three: so each
 * of the founders is asked once before, and a slow one has the time of an attempt to say what it knows. */

#include "daemon/cluster/bootstrap.h"

#include <stdlib.h>

#include "api/api.h"
#include "base/buffer.h"
#include "daemon/cluster/credential_file.h"
#include "table/arbiter.h"
#include "table/timing.h"

struct bootstrap
{
    const struct context *context;
    struct bootstrap_deps deps;
    uint64_t fresh; /* founders that were reached and have no log either: bit id - 1 */
    bool found_soon; /* they are a majority, but not every other founder was asked yet */
    bool found_proposed;
};

struct bootstrap *bootstrap_new(const struct context *context, const struct bootstrap_deps *deps)
{
    struct bootstrap *bootstrap = daemon_alloc(sizeof *bootstrap);

    bootstrap->context = context;
    bootstrap->deps = *deps;
    return bootstrap;
}

void bootstrap_free(struct bootstrap *bootstrap)
{
    free(bootstrap);
}

/* How many founders vote: the first seven by name. The others replicate. */
static int founding_voters(const struct config *config)
{
    return MIN(config->n_peers, VOTERS_MAX);
}

/* Writes the first log entry, and starts Raft from it. Returns 0 or a negative errno. */
static int start_first_log(struct bootstrap *bootstrap)
{
    struct consensus_server servers[NODES_MAX];
    AUTO_FREE void *data = NULL;
    size_t len = 0;

    for (int i = 0; i < bootstrap->context->config->n_peers; i++) {
        servers[i] = (struct consensus_server){.id = (uint64_t)i + 1, .address = bootstrap->context->config->peers[i].name, .role = i < VOTERS_MAX ? CONSENSUS_VOTER : CONSENSUS_STANDBY};
    }
    int rv = consensus_founding(servers, (unsigned)bootstrap->context->config->n_peers, &data, &len);
    if (rv != 0) {
        return rv;
    }
    rv = store_set_u64(storage_store(bootstrap->deps.storage), "node-id", bootstrap->context->self); /* the file's peers may change later, the id must not */
    if (rv != 0) {
        return rv;
    }
    rv = storage_flush(bootstrap->deps.storage);
    if (rv != 0) {
        return rv;
    }
    rv = store_found(storage_store(bootstrap->deps.storage), data, len);
    if (rv != 0) {
        return rv;
    }
    storage_set_member(bootstrap->deps.storage, 0);
    struct consensus_entry entry = {.index = 1, .term = 1, .type = CONSENSUS_CHANGE, .data = data, .len = len};
    return fsm_start(bootstrap->deps.fsm, &(struct consensus_state){.term = 1, .entries = &entry, .n_entries = 1});
}

static void write_founding(struct bootstrap *bootstrap)
{
    if (start_first_log(bootstrap) != 0) {
        context_fail(bootstrap->context, "founding");
        return;
    }
    log_write(LOG_FOUNDED, "cluster=%s node=%s", bootstrap->context->config->cluster, bootstrap->context->name);
    for (uint64_t id = 1; id <= (uint64_t)bootstrap->context->config->n_peers; id++) {
        if (peers_is_connected(members_peers(bootstrap->deps.members), id)) {
            raft_node_peer_connected(bootstrap->deps.raft, id);
        }
    }
}

static void try_to_found(struct bootstrap *bootstrap)
{
    uint64_t voters = (uint64_t)founding_voters(bootstrap->context->config);
    bool were_asked = true;

    for (uint64_t id = 1; id <= voters; id++) {
        were_asked &= id == bootstrap->context->self || peers_was_asked(members_peers(bootstrap->deps.members), id);
    }
    bool are_enough = !storage_is_member(bootstrap->deps.storage) && !context_is_stopping(bootstrap->context) && (bootstrap->context->self <= voters) + (uint64_t)__builtin_popcountll(bootstrap->fresh) > voters / 2;
    bootstrap->found_soon = are_enough && !were_asked;
    if (are_enough && were_asked) {
        write_founding(bootstrap);
    }
}

void bootstrap_poll(struct bootstrap *bootstrap)
{
    if (bootstrap->found_soon) {
        try_to_found(bootstrap);
    }
}

void bootstrap_on_peer_connected(struct bootstrap *bootstrap, const struct hello *hello)
{
    if (storage_is_member(bootstrap->deps.storage) || hello->from > NODES_MAX) {
        return;
    }
    if (hello->founded) {
        write_founding(bootstrap); /* the identity was checked by both sides */
        return;
    }
    if (hello->from <= (uint64_t)founding_voters(bootstrap->context->config)) {
        bootstrap->fresh |= 1ull << (hello->from - 1);
    }
    try_to_found(bootstrap);
}

void bootstrap_on_raft_message(struct bootstrap *bootstrap, uint64_t id)
{
    if (!storage_is_member(bootstrap->deps.storage) && id <= NODES_MAX && (bootstrap->fresh >> (id - 1) & 1)) {
        write_founding(bootstrap);
    }
}

void bootstrap_begin(struct bootstrap *bootstrap)
{
    if (founding_voters(bootstrap->context->config) > 1) {
        log_write(LOG_FOUNDING, "cluster=%s peers=%d", bootstrap->context->config->cluster, bootstrap->context->config->n_peers);
    }
    try_to_found(bootstrap);
}

void bootstrap_propose_initial_table(struct bootstrap *bootstrap)
{
    if (bootstrap->context->table->cluster_id || bootstrap->found_proposed || !raft_node_is_leader(bootstrap->deps.raft) ||
        bootstrap->context->table->applied < consensus_barrier(raft_node_consensus(bootstrap->deps.raft))) {
        return;
    }
    struct found_node nodes[NODES_MAX] = {0};
    struct command command = {
        .type = COMMAND_FOUND,
        .format = FORMAT_LAST,
        .at_ms = daemon_wall_ms(),
        .found = {.cluster_id = daemon_random(), .timing = bootstrap->context->config->timing, .settings = table_settings_default(), .n_nodes = (uint8_t)bootstrap->context->config->n_peers, .nodes = nodes}};

    for (int i = 0; i < bootstrap->context->config->n_peers; i++) {
        nodes[i] = (struct found_node){.id = (uint64_t)i + 1, .at = bootstrap->context->config->peers[i].at, .role = i < VOTERS_MAX ? ROLE_VOTER : ROLE_STANDBY};
        TEXT_COPY(nodes[i].name, bootstrap->context->config->peers[i].name);
        if (peers_is_connected(members_peers(bootstrap->deps.members), nodes[i].id)) { /* the highest that all of them read: one that is older and comes later is told to be upgraded */
            command.format = MIN(peers_protocol(members_peers(bootstrap->deps.members), nodes[i].id), command.format);
        }
    }
    TEXT_COPY(command.found.cluster, bootstrap->context->config->cluster);
    command.found.settings.range = bootstrap->context->config->range;
    if (timing_is_auto(&command.found.settings)) {
        command.found.timing = *timing_get_step(timing_find_step_for_interval(command.found.settings.range.fastest_ms));
    }
    TEXT_COPY(command.found.settings.arbiter, ARBITER_UNSET_STORED);
    bootstrap->found_proposed = true;
    if (raft_node_propose_in_given_format(bootstrap->deps.raft, &command) == 0) {
        bootstrap->found_proposed = false; /* tried again in the next iteration of the loop */
    }
}

void bootstrap_on_leadership_lost(struct bootstrap *bootstrap)
{
    bootstrap->found_proposed = false;
}

/* ----------------------------------------------------------------
 * What a node without a table waits for. */

/* The table is empty, so the voters are those of Raft's configuration. */
static void describe_missing_quorum(const struct bootstrap *bootstrap, struct buffer *text)
{
    const struct consensus *consensus = raft_node_consensus(bootstrap->deps.raft);
    const struct peers *peers = members_peers(bootstrap->deps.members);
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];
    unsigned n_servers = 0, n_voters = 0, n_reached = 0;
    const char *missing = NULL;

    if (consensus != NULL && peers != NULL) {
        n_servers = MIN(consensus_servers(consensus, servers, countof(servers)), (unsigned)countof(servers));
    }
    FOR_FIRST(server, servers, n_servers) {
        if (server->role != CONSENSUS_VOTER) {
            continue;
        }
        n_voters++;
        if (server->id == bootstrap->context->self || peers_is_connected(peers, server->id)) {
            n_reached++;
        } else {
            missing = server->address;
        }
    }
    unsigned n_needed = n_voters / 2 + 1;
    if (n_voters == 0 || n_reached >= n_needed) {
        buffer_append(text, "this node has no quorum yet: it is waiting for a leader, and has no information about the VIPs until then");
        return;
    }
    buffer_print(text, "this node has no quorum: it reaches %u of %u voters, and needs %u (unreachable: %s%s). All VIPs may be down. Start the voters that are down, or repair the network. If they are permanently lost, see docs/repair/quorum.md",
                 n_reached, n_voters, n_needed, missing, n_voters - n_reached > 1 ? " and others" : "");
}

const char *bootstrap_describe_wait(const struct bootstrap *bootstrap, char *ret, size_t size)
{
    struct buffer text = buffer_from_array(ret, size);
    int voters = founding_voters(bootstrap->context->config);

    if (bootstrap->context->config->n_join > 0 && !storage_is_member(bootstrap->deps.storage)) {
        buffer_print(&text, "this node has not joined yet: it is contacting the members listed in its node configuration file. To add it, run on a member: vipctl node add %s %s --credential %s",
                     bootstrap->context->name, ENDPOINT_TEXT(&bootstrap->context->config->listen), CREDENTIAL_TEXT(credentials_get_own(bootstrap->deps.credentials)));
    } else if (bootstrap->context->config->n_join > 0) {
        buffer_print(&text, "this node has joined, and is waiting for the members to connect to it at %s; run vipctl node list on a member to check that address",
                     ENDPOINT_TEXT(&bootstrap->context->config->listen));
    } else if (storage_is_member(bootstrap->deps.storage)) {
        describe_missing_quorum(bootstrap, &text);
        if (bootstrap->context->metrics->sync_ms >= API_SLOW_SYNC_MS || storage_writing_since(bootstrap->deps.storage, raft_node_writing_since_ms(bootstrap->deps.raft)) != 0) {
            buffer_append(&text, "; it is waiting for its disk, which delays an election");
        }
    } else {
        const char *comma = "";
        buffer_print(&text, "the cluster has not been created yet: %d of its %d voters must be connected, and this node is waiting for", voters / 2 + 1, voters);
        for (int i = 0; i < voters; i++) {
            if ((uint64_t)i + 1 != bootstrap->context->self && !has_bit(bootstrap->fresh, i)) {
                buffer_print(&text, "%s %s", comma, bootstrap->context->config->peers[i].name);
                comma = ",";
            }
        }
    }
    size_t n_unlisted;
    const uint64_t *unlisted = members_unlisted(bootstrap->deps.members, &n_unlisted);
    FOR_FIRST(id, unlisted, n_unlisted) {
        if (members_get_refusal_reason(bootstrap->deps.members, *id)) { /* one is enough: most often it is the same with all */
            buffer_print(&text, "; %s is not connected: %s", context_node_name(bootstrap->context, *id), members_get_refusal_reason(bootstrap->deps.members, *id));
            break;
        }
    }
    return ret;
}
