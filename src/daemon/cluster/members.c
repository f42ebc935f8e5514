/* The other nodes: which there are, and where.
 *
 * Happy path: every node of the table has a connection; before the founding, every one of the configuration. What the table says is kept on
 * disk, because after a start a node has to call somebody before it has a table. */

#include "daemon/cluster/members.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/cluster/admission_rules.h"
#include "io/net/neighbours.h"
#include "io/process/host.h"
#include "table/vip/stateless.h"

/* A member's address, as this node's disk has it. */
struct kept_member
{
    uint64_t id;
    struct endpoint at;
};

/* Makes the kernel resolve the MAC addresses of silent members again. */
struct resolve_job
{
    struct job job;
    struct addr silent[NODES_MAX];
    unsigned n_silent;
    struct addr lost[NODES_MAX]; /* These members have been silent for LOST_MS. */
    unsigned n_lost;
};

struct members
{
    const struct context *context;
    struct members_deps deps;
    uint64_t host;
    uint64_t founders; /* config_founding_digest() of the node's file */
    struct peers *peers;
    uint64_t peers_changed;
    uint64_t peer_ids[NODES_MAX]; /* the members that `peers` was given, by slot of the table */
    struct kept_member kept_members[NODES_MAX]; /* as they are on disk */
    size_t n_unlisted;
    uint64_t unlisted[NODES_MAX]; /* members that the table does not have yet: known from the disk, or because they said so */
    struct resolve_job resolve;
    uint64_t asked_ms; /* when that job was last queued */
};

/* ----------------------------------------------------------------
 * What is on record of the members, and what this node tells them of itself. */

uint64_t members_get_data_directory_id(const struct members *members, uint64_t id)
{
    const struct node *node = context_find_node(members->context, id);
    uint64_t pinned = 0;

    if (node && node->identity) {
        return node->identity;
    }
    if (store_pinned(storage_store(members->deps.storage), id, &pinned) != 0) {
        return 0;
    }
    return pinned;
}

int members_pin_identity(struct members *members, uint64_t id, uint64_t identity)
{
    int err = store_pin(storage_store(members->deps.storage), id, identity);

    if (err < 0) {
        return err;
    }
    if (raft_node_consensus(members->deps.raft)) {
        return 0;
    }
    /* A founder decides on the founding by whom it has met, and has no lease that the wait could cost. */
    return storage_flush(members->deps.storage);
}

void members_make_hello(const struct members *members, struct hello *ret)
{
    *ret = (struct hello){.cluster_id = members->context->table->cluster_id ? members->context->table->cluster_id : storage_cluster_id(members->deps.storage),
                          .identity = members->context->identity,
                          .run = members->context->incarnation,
                          .host = members->host,
                          .founded = storage_is_member(members->deps.storage),
                          .founders = members->founders,
                          .last_index = fsm_replica(members->deps.fsm)->last_index,
                          .version = VIPD_VERSION,
                          .format = storage_format(members->deps.storage)};
}

bool members_is_refusal_temporary(const char *reason)
{
    return strstr(reason, JOIN_WELCOME) || strstr(reason, JOIN_NOT_YET);
}

const char *members_get_refusal_reason(const struct members *members, uint64_t id)
{
    const char *reason = peers_refusal(members->peers, id);
    return reason[0] && !members_is_refusal_temporary(reason) ? reason : NULL;
}

/* ---------------------------------------------------------------- connections */

static void keep_connected(struct members *members, uint64_t id, const struct endpoint *at)
{
    if (id == members->context->self) {
        return;
    }
    int rv = peers_set(members->peers, id, at);
    if (rv) {
        log_write(LOG_REFUSED, "who=%s reason=\"%s\"", context_node_name(members->context, id), strerror(-rv));
    }
}

/* ---------------------------------------------------------------- where they were */

/* Members as the data directory keeps them: after a start the table stands where a leader says, and a node that nobody
 * calls any more (it was removed) has to call somebody to hear so. */
void members_note_unlisted(struct members *members, uint64_t id)
{
    size_t at = 0;

    while (at < members->n_unlisted && members->unlisted[at] != id) {
        at++;
    }
    if (at == members->n_unlisted && at < NODES_MAX) {
        members->unlisted[members->n_unlisted++] = id;
    }
}

const uint64_t *members_unlisted(const struct members *members, size_t *ret_n)
{
    *ret_n = members->n_unlisted;
    return members->unlisted;
}

bool members_get_endpoint(const struct members *members, uint64_t id, struct endpoint *ret)
{
    const struct node *node = context_find_node(members->context, id);
    struct kept_member kept[NODES_MAX];
    size_t len = 0;

    if (node != NULL) {
        *ret = node->at;
        return true;
    }
    if (store_get(storage_store(members->deps.storage), "members", kept, sizeof kept, &len) != 0) {
        return false;
    }
    FOR_FIRST(member, kept, len / sizeof *kept) {
        if (member->id == id) {
            *ret = member->at;
            return true;
        }
    }
    return false;
}

static void keep_members(struct members *members)
{
    struct kept_member kept[NODES_MAX];
    size_t n = 0;

    /* Until the log is applied, the table may be a snapshot that lacks members which the disk has. */
    if (members->n_unlisted > 0 && !members->context->caught_up) {
        return;
    }
    memset(kept, 0, sizeof kept);
    FOR_OTHERS(slot, node, members->context) {
        kept[n].id = node->id;
        kept[n++].at = node->at;
    }
    if (n && memcmp(kept, members->kept_members, sizeof kept) != 0) {
        memcpy(members->kept_members, kept, sizeof kept);
        storage_fail_on_error(members->deps.storage, store_set(storage_store(members->deps.storage), "members", kept, n * sizeof kept[0]));
    }
}

/* The table knows better, where it is not older than the node. */
static void forget_unlisted(struct members *members)
{
    size_t kept = 0;

    FOR_FIRST(id, members->unlisted, members->n_unlisted) {
        if (!table_may_have(members->context->table, *id)) {
            peers_unset(members->peers, *id);
        } else if (!context_find_node(members->context, *id)) {
            members->unlisted[kept++] = *id;
        }
    }
    members->n_unlisted = kept;
}

uint64_t members_busy_connections(const struct members *members)
{
    uint64_t leader = raft_node_leader(members->deps.raft);
    int self = context_own_slot(members->context), lead = table_node_by_id(members->context->table, leader);
    bool votes = self != SLOT_NONE && (members->context->table->voters >> self & 1);
    if (leader == members->context->self) {
        return UINT64_MAX;
    }
    return (votes ? members->context->table->voters : 0) | (lead == SLOT_NONE ? 0 : 1ull << lead);
}

uint64_t members_unconnected_voters(const struct members *members)
{
    uint64_t voters = 0;

    if (!members->peers || context_is_closed(members->context)) {
        return 0;
    }
    FOR_BITS(slot, members->context->table->voters) {
        uint64_t id = members->context->table->nodes[slot].id;
        if (id != members->context->self && !peers_is_connected(members->peers, id)) {
            voters |= 1ull << slot;
        }
    }
    return voters;
}

void members_update_idle_connections(struct members *members)
{
    /* Without a leader, `vipctl status` must know which members are absent. */
    uint64_t close = raft_node_leader(members->deps.raft) != 0 ? members_busy_connections(members) : UINT64_MAX;

    FOR_OTHERS(slot, node, members->context) {
        if (members->peers && !context_is_closed(members->context)) {
            peers_set_quiet(members->peers, node->id, !has_bit(close, slot));
        }
    }
}

/* Whether the command says nothing of the members. */
static bool is_of_vips(const struct command *command)
{
    return command->type == COMMAND_VIP_SET || command->type == COMMAND_VIP_ADD || command->type == COMMAND_VIP_DELETE ||
           command->type == COMMAND_VIP_PURGE || command->type == COMMAND_MOVE;
}

void members_skip_command(struct members *members, const struct command *command, uint64_t changed_before)
{
    if (members->peers_changed == changed_before && is_of_vips(command)) {
        members->peers_changed = members->context->table->changed;
    }
}

void members_table_changed(struct members *members)
{
    if (!members->peers || members->peers_changed == members->context->table->changed || !members->context->table->cluster_id) {
        return;
    }
    members->peers_changed = members->context->table->changed;
    for (int i = 0; i < NODES_MAX; i++) {
        uint64_t id = members->context->table->nodes[i].used ? members->context->table->nodes[i].id : 0;
        if (members->peer_ids[i] && members->peer_ids[i] != id) {
            peers_unset(members->peers, members->peer_ids[i]);
        }
        members->peer_ids[i] = id;
        if (id) {
            keep_connected(members, id, &members->context->table->nodes[i].at);
        }
    }
    members_update_idle_connections(members);
    credentials_on_table_changed(members->deps.credentials, members->peers);
    forget_unlisted(members);
    keep_members(members);
    struct hello hello;
    members_make_hello(members, &hello);
    if (peers_set_hello(members->peers, &hello)) {
        context_fail(members->context, "hello");
    }
}

/* ---------------------------------------------------------------- begin */

int members_listen(struct members *members, uint64_t self, const struct config_keys *keys, const struct peers_ops *ops, void *ud)
{
    const struct peers_config config = {.cluster = members->context->config->cluster,
                                        .name = members->context->name,
                                        .keys = keys->key,
                                        .n_keys = keys->n,
                                        .credential = credentials_get_own(members->deps.credentials),
                                        .self = self,
                                        .listen = members->context->config->listen};
    struct hello hello;

    members_make_hello(members, &hello);
    return peers_init(&members->peers, members->context->loop, &config, &hello, ops, ud);
}

struct peers *members_peers(const struct members *members)
{
    return members->peers;
}

uint64_t members_get_heard_at_ms(const struct members *members, uint64_t id)
{
    time_ns now = daemon_now(); /* It is read first, so that a stall here cannot make the datagram seem newer. */
    time_ns age = peers_get_hint_age_ns(members->peers, id);

    return now > age ? (now - age) / MS : 0;
}

bool members_is_cut_off(const struct members *members, uint64_t link_down_ms)
{
    bool others = false, heard = false;

    FOR_OTHERS(slot, node, members->context) {
        others |= has_bit(members->context->table->voters, slot);
        heard |= has_bit(members->context->table->voters, slot) && members_get_heard_at_ms(members, node->id) > link_down_ms + members->context->table->timing.interval_ms;
    }
    return link_down_ms && others && !heard;
}

void members_begin(struct members *members)
{
    struct kept_member kept[NODES_MAX];
    size_t len = 0;

    members->peers_changed = UINT64_MAX;
    int err = store_get(storage_store(members->deps.storage), "members", kept, sizeof kept, &len);
    size_t n_kept = err == 0 && len % sizeof *kept == 0 ? len / sizeof *kept : 0;
    FOR_FIRST(member, kept, n_kept) { /* A snapshot lacks the members that have joined since. */
        if (table_may_have(members->context->table, member->id) && !context_find_node(members->context, member->id)) {
            keep_connected(members, member->id, &member->at);
            members_note_unlisted(members, member->id);
        }
    }
    members_table_changed(members);
    if (n_kept > 0 || members->context->table->cluster_id) {
        return;
    }
    for (int i = 0; i < members->context->config->n_peers; i++) {
        keep_connected(members, (uint64_t)i + 1, &members->context->config->peers[i].at);
        members_note_unlisted(members, (uint64_t)i + 1);
    }
}

/* ----------------------------------------------------------------
 * Members that are silent may only not be found: the kernel has lost their hardware addresses with the link, and asks for them once a second,
 * longer than a lease. So it is made to ask at once, by a worker, beside the heartbeats: first with each, and the longer a member is
 * silent the more seldom, until after eight seconds it is no more often than the kernel does by itself. After a minute it is left to the kernel. */

#define SILENT_INTERVALS 2u
#define SELDOM 8 /* of the time that a member has been silent */
#define GIVEN_UP_MS 60000
#define STATELESS_SPACING_MS 200
/* Until then, the kernel keeps a hardware address that it knows. A switch that limits ARP may drop the new request, and
 * would turn a short stall of the member into a partition. */
#define LOST_MS 5000

static void ask(void *data)
{
    const struct resolve_job *job = data;
    (void)!neighbours_retry_unresolved(job->silent, job->n_silent); /* the kernel goes on asking by itself */
    (void)!neighbours_ask_again(job->lost, job->n_lost);
}

void members_heartbeat_sent(struct members *members, uint64_t id, bool rests)
{
    uint64_t now = daemon_now_ms(), least = SILENT_INTERVALS * (rests ? REST_INTERVALS : 1u) * core_get_interval_ms(members->context->core);
    uint64_t silent = peers_silent_ms(members->peers, id);
    if (silent < least || silent > GIVEN_UP_MS || now - members->asked_ms < silent / SELDOM || job_is_pending(&members->resolve.job)) {
        return;
    }
    /* The gateway arbiter probes the other node itself. Further requests could exceed a switch's limit for ARP, and displace its probes. */
    if (pair_get_arbiter_kind(&members->context->table->pair) == ARBITER_GATEWAY && core_is_leased(members->context->core, daemon_now())) {
        return;
    }
    /* The probes and announcements of an early failover need the frames that a switch passes in that first second. */
    if (now - members->asked_ms < STATELESS_SPACING_MS && stateless_is_used(members->context->table)) {
        return;
    }
    members->asked_ms = now;
    members->resolve.n_silent = 0;
    members->resolve.n_lost = 0;
    FOR_OTHERS(slot, node, members->context) {
        uint64_t for_ms = peers_silent_ms(members->peers, node->id);
        if (for_ms < least || for_ms > GIVEN_UP_MS) {
            continue;
        }
        if (for_ms < LOST_MS) {
            members->resolve.silent[members->resolve.n_silent++] = node->at.addr;
        } else {
            members->resolve.lost[members->resolve.n_lost++] = node->at.addr;
        }
    }
    worker_queue(members->context->workers[WORKER_KERNEL], &members->resolve.job);
}

/* ---------------------------------------------------------------- start and stop */

struct members *members_new(const struct context *context, const struct members_deps *deps)
{
    struct members *members = daemon_alloc(sizeof *members);

    members->context = context;
    members->deps = *deps;
    members->host = host_id();
    members->founders = config_founding_digest(context->config);
    members->resolve.job = (struct job){.work = ask, .data = &members->resolve};
    return members;
}

void members_free(struct members *members)
{
    free(members);
}

void members_close(struct members *members, void (*closed)(void *ud), void *ud)
{
    struct peers *peers = members->peers;

    worker_cancel(members->context->workers[WORKER_KERNEL], &members->resolve.job);
    members->peers = NULL;
    peers_close(peers, closed, ud);
}
