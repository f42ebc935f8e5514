/* The founding: how nodes that have nothing become a cluster, and why one whose disk was wiped does not found a second.
 *
 * Every founder has an id by its place in the sorted `peers`, and a random identity made with its data directory. A node
 * without a log writes the founding entry (the same bytes on every founder) only after it has met a majority of the
 * founders that have no log either, or one that has and that does not know another identity for it. Whoever
 * meets a node keeps its identity on record before anything else; so a wiped founder is recognised by any one of those
 * who met it, and a majority did (docs/design/membership.md). Where two were wiped they are a majority of three: so each
 * of the founders is asked once before, and a slow one has the time of an attempt to say what it knows. */

#include "daemon/cluster/credential_file.h"
#include "daemon/daemon.h"

/* How many founders vote: the first seven by name. The others replicate. */
static int founding_voters(const struct config *config)
{
    return MIN(config->n_peers, VOTERS_MAX);
}
static void write_founding(struct daemon *d)
{
    struct consensus_server servers[NODES_MAX];
    AUTO_FREE void *data = NULL;
    size_t len = 0;

    for (int i = 0; i < d->config->n_peers; i++) {
        servers[i] = (struct consensus_server){.id = (uint64_t)i + 1, .address = d->config->peers[i].name, .role = i < VOTERS_MAX ? CONSENSUS_VOTER : CONSENSUS_STANDBY};
    }
    int rv = consensus_founding(servers, (unsigned)d->config->n_peers, &data, &len);
    rv = rv ? rv : store_set_u64(d->store, "node-id", d->self); /* the file's peers may change later, the id must not */
    rv = rv ? rv : store_thread_flush(d->writer);
    rv = rv ? rv : store_found(d->store, data, len);
    d->founded = !rv;
    struct consensus_entry entry = {.index = 1, .term = 1, .type = CONSENSUS_CHANGE, .data = data, .len = len};
    if (rv || fsm_start(d, &(struct consensus_state){.term = 1, .entries = &entry, .n_entries = 1})) {
        daemon_fatal(d, "founding");
        return;
    }
    log_write(LOG_FOUNDED, "cluster=%s node=%s", d->config->cluster, d->name);
    for (uint64_t id = 1; id <= (uint64_t)d->config->n_peers; id++) {
        raft_check(d, peers_is_connected(d->peers, id) ? consensus_connected(d->consensus, id, daemon_now_ms()) : 0, "raft");
    }
}

static void try_to_found(struct daemon *d)
{
    uint64_t voters = (uint64_t)founding_voters(d->config);
    bool were_asked = true;

    for (uint64_t id = 1; id <= voters; id++) {
        were_asked &= id == d->self || peers_was_asked(d->peers, id);
    }
    bool are_enough = !d->founded && !d->stopping && (d->self <= voters) + (uint64_t)__builtin_popcountll(d->fresh) > voters / 2;
    d->found_soon = are_enough && !were_asked;
    if (are_enough && were_asked) {
        write_founding(d);
    }
}

void founding_poll(struct daemon *d)
{
    if (d->found_soon) {
        try_to_found(d);
    }
}

void founding_met(struct daemon *d, const struct hello *hello)
{
    if (d->founded || hello->from > NODES_MAX) {
        return;
    }
    if (hello->founded) {
        write_founding(d); /* the identity was checked by both sides */
        return;
    }
    if (hello->from <= (uint64_t)founding_voters(d->config)) {
        d->fresh |= 1ull << (hello->from - 1);
    }
    try_to_found(d);
}

void founding_heard(struct daemon *d, uint64_t id)
{
    if (!d->founded && id <= NODES_MAX && (d->fresh >> (id - 1) & 1)) {
        write_founding(d);
    }
}

void founding_begin(struct daemon *d)
{
    if (founding_voters(d->config) > 1) {
        log_write(LOG_FOUNDING, "cluster=%s peers=%d", d->config->cluster, d->config->n_peers);
    }
    try_to_found(d);
}

void founding_propose(struct daemon *d)
{
    if (!d->consensus || d->table->cluster_id || d->found_proposed || !consensus_is_leader(d->consensus) || d->table->applied < consensus_barrier(d->consensus)) {
        return;
    }
    struct found_node nodes[NODES_MAX] = {0};
    struct command command = {
        .type = COMMAND_FOUND,
        .format = FORMAT_LAST,
        .at_ms = daemon_wall_ms(),
        .found = {.cluster_id = daemon_random(), .timing = d->config->timing, .settings = table_settings_default(), .n_nodes = (uint8_t)d->config->n_peers, .nodes = nodes}};
    size_t len;
    uint64_t index;

    for (int i = 0; i < d->config->n_peers; i++) {
        nodes[i] = (struct found_node){.id = (uint64_t)i + 1, .at = d->config->peers[i].at, .role = i < VOTERS_MAX ? ROLE_VOTER : ROLE_STANDBY};
        TEXT_COPY(nodes[i].name, d->config->peers[i].name);
        if (peers_is_connected(d->peers, nodes[i].id)) { /* the highest that all of them read: one that is older and comes later is told to be upgraded */
            command.format = MIN(peers_protocol(d->peers, nodes[i].id), command.format);
        }
    }
    TEXT_COPY(command.found.cluster, d->config->cluster);
    command.found.settings.range = d->config->range;
    d->found_proposed = true;
    if (command_encode(&command, d->command_bytes, COMMAND_BYTES_MAX, &len) || consensus_submit(d->consensus, d->command_bytes, len, daemon_now_ms(), &index)) {
        d->found_proposed = false; /* tried again by the next turn of the pump */
    }
}

/* ----------------------------------------------------------------
 * What a node without a table waits for. */

const char *founding_waits(const struct daemon *d, char *ret, size_t size)
{
    struct buffer text = buffer_of(ret, size);
    int voters = founding_voters(d->config);

    if (d->config->n_join > 0 && !d->founded) {
        buffer_print(&text, "this node has not joined yet: it asks the members that its file names; on one of them, vipctl node add %s %s --credential %s makes it one",
                     d->name, ENDPOINT_TEXT(&d->config->listen), CREDENTIAL_TEXT(d->credential));
    } else if (d->config->n_join > 0) {
        buffer_print(&text, "this node has joined, and waits for the members to call it at %s: vipctl node list, on one of them, tells whether they have that address",
                     ENDPOINT_TEXT(&d->config->listen));
    } else if (d->founded) {
        buffer_put(&text, "this node reaches no majority of the voters yet, and knows nothing of the VIPs until it does: others may hold them");
        if (d->metrics.sync_ms >= API_SLOW_SYNC_MS || storage_writing_since(d) != 0) {
            buffer_put(&text, "; it is waiting for its disk, which delays an election");
        }
    } else {
        const char *comma = "";
        buffer_print(&text, "the cluster is not founded yet: %d of its %d voters must have met, and this node waits for", voters / 2 + 1, voters);
        for (int i = 0; i < voters; i++) {
            if ((uint64_t)i + 1 != d->self && !has_bit(d->fresh, i)) {
                buffer_print(&text, "%s %s", comma, d->config->peers[i].name);
                comma = ",";
            }
        }
    }
    FOR_FIRST(id, d->unlisted, d->n_unlisted) {
        if (members_refusal(d, *id)) { /* one is enough: most often it is the same with all */
            buffer_print(&text, "; %s is not connected: %s", members_name(d, *id), members_refusal(d, *id));
            break;
        }
    }
    return ret;
}
