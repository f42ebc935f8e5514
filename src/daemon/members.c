/* The other nodes: which there are, and where.
 *
 * Happy path: every node of the table has a connection; before the founding, every one of the configuration. What the table says is kept on
 * disk, because after a start a node has to call somebody before it has a table. */

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "daemon/daemon.h"
#include "io/net/neighbours.h"

/* ----------------------------------------------------------------
 * What is on record of the members, and what this node tells them of itself. */

const char *members_name(const struct daemon *d, uint64_t id)
{
    int slot = table_node_by_id(d->table, id);
    if (slot != SLOT_NONE) {
        return d->table->nodes[slot].name;
    }
    return id >= 1 && id <= (uint64_t)d->config->n_peers ? d->config->peers[id - 1].name : "?";
}

/* The identity on record for a node, 0 = none. */
uint64_t members_identity(const struct daemon *d, uint64_t id)
{
    int slot = table_node_by_id(d->table, id);
    if (slot != SLOT_NONE && d->table->nodes[slot].identity) {
        return d->table->nodes[slot].identity;
    }
    return storage_pinned(d, id);
}

void members_hello(const struct daemon *d, struct hello *hello)
{
    memset(hello, 0, sizeof *hello);
    hello->cluster_id = d->table->cluster_id ? d->table->cluster_id : d->cluster_id;
    hello->identity = d->identity;
    hello->run = d->run;
    hello->host = d->host;
    hello->founded = d->founded;
    hello->founders = d->founders;
    hello->last_index = d->replica.last_index;
    snprintf(hello->version, sizeof hello->version, "%s", VIPD_VERSION);
    hello->format = d->table->cluster_id ? d->table->format : d->format;
}

bool members_refusal_passes(const char *reason)
{
    return strstr(reason, JOIN_WELCOME) || strstr(reason, JOIN_NOT_YET);
}

const char *members_refusal(const struct daemon *d, uint64_t id)
{
    const char *reason = peers_refusal(d->peers, id);
    return reason[0] && !members_refusal_passes(reason) ? reason : NULL;
}

/* ---------------------------------------------------------------- which there are */

/* ---------------------------------------------------------------- connections */

static void keep_connected(struct daemon *d, uint64_t id, const struct endpoint *at)
{
    if (id == d->self) {
        return;
    }
    int rv = peers_set(d->peers, id, at);
    if (rv) {
        log_write(LOG_REFUSED, "who=%s reason=\"%s\"", members_name(d, id), strerror(-rv));
    }
}

/* ---------------------------------------------------------------- where they were */

/* Members as the data directory keeps them: after a start the table stands where a leader says, and a node that nobody
 * calls any more (it was removed) has to call somebody to hear so. */
static void keep_members(struct daemon *d)
{
    struct kept_member kept[NODES_MAX];
    size_t n = 0;
    memset(kept, 0, sizeof kept);
    for (int i = 0; i < NODES_MAX; i++) {
        const struct node *node = &d->table->nodes[i];
        if (node->used && node->id != d->self) {
            kept[n].id = node->id;
            kept[n++].at = node->at;
        }
    }
    if (n && (n != d->n_kept_members || memcmp(kept, d->kept_members, sizeof kept) != 0)) {
        memcpy(d->kept_members, kept, sizeof kept);
        d->n_kept_members = n;
        if (store_set(d->store, "members", kept, n * sizeof kept[0])) {
            daemon_fatal(d, store_error(d->store));
        }
    }
}

/* Whether there were any. */
static bool recall_members(struct daemon *d)
{
    struct kept_member kept[NODES_MAX];
    size_t len = 0;
    if (store_get(d->store, "members", kept, sizeof kept, &len) || len % sizeof kept[0]) {
        return false;
    }
    for (size_t i = 0; i < len / sizeof kept[0]; i++) {
        keep_connected(d, kept[i].id, &kept[i].at);
        d->recalled[d->n_recalled++] = kept[i].id;
    }
    return len > 0;
}

/* The table knows better, where it is not older than the node. */
static void forget_recalled(struct daemon *d)
{
    size_t kept = 0;
    for (size_t i = 0; i < d->n_recalled; i++) {
        if (!table_may_have(d->table, d->recalled[i])) {
            peers_unset(d->peers, d->recalled[i]);
        } else if (table_node_by_id(d->table, d->recalled[i]) == SLOT_NONE) {
            d->recalled[kept++] = d->recalled[i];
        }
    }
    d->n_recalled = kept;
}

uint64_t members_close(const struct daemon *d)
{
    uint64_t leader = d->consensus ? consensus_leader(d->consensus) : 0;
    int self = own_slot(d), lead = table_node_by_id(d->table, leader);
    bool votes = self != SLOT_NONE && (d->table->voters >> self & 1);
    return leader == d->self ? UINT64_MAX : (votes ? d->table->voters : 0) | (lead == SLOT_NONE ? 0 : 1ull << lead);
}

void members_quiet(struct daemon *d)
{
    uint64_t close = members_close(d);
    for (int i = 0; i < NODES_MAX && d->peers && !d->closed; i++) {
        if (d->table->nodes[i].used) {
            peers_set_quiet(d->peers, d->table->nodes[i].id, !(close >> i & 1));
        }
    }
}

void members_table_changed(struct daemon *d)
{
    if (!d->peers || d->peers_changed == d->table->changed || !d->table->cluster_id) {
        return;
    }
    d->peers_changed = d->table->changed;
    for (int i = 0; i < NODES_MAX; i++) {
        uint64_t id = d->table->nodes[i].used ? d->table->nodes[i].id : 0;
        if (d->peer_ids[i] && d->peer_ids[i] != id) {
            peers_unset(d->peers, d->peer_ids[i]);
        }
        d->peer_ids[i] = id;
        if (id) {
            keep_connected(d, id, &d->table->nodes[i].at);
        }
    }
    members_quiet(d);
    credentials_table_changed(d);
    forget_recalled(d);
    keep_members(d);
    struct hello hello;
    members_hello(d, &hello);
    if (peers_set_hello(d->peers, &hello)) {
        daemon_fatal(d, "hello");
    }
}

/* ---------------------------------------------------------------- begin */

struct peers_config members_config(const struct daemon *d, uint64_t self)
{
    return (struct peers_config){.cluster = d->config->cluster,
                                 .name = d->config->node,
                                 .keys = d->keys.key,
                                 .n_keys = d->keys.n,
                                 .credential = d->credential,
                                 .self = self,
                                 .listen = d->config->listen};
}

bool members_cut_off(const struct daemon *d)
{
    uint64_t now = daemon_now_ms(), voters = d->table->voters;
    bool others = false, heard = false;
    for (int slot = 0; slot < NODES_MAX; slot++) {
        uint64_t id = d->table->nodes[slot].id;
        if ((voters >> slot & 1) && id != d->self) {
            others = true;
            heard = heard || now - peers_silent_ms(d->peers, id) > d->cut_ms + d->table->timing.interval_ms;
        }
    }
    return d->cut_ms && others && !heard;
}

void members_begin(struct daemon *d)
{
    d->peers_changed = UINT64_MAX;
    if (d->table->cluster_id) {
        members_table_changed(d);
        return;
    }
    bool recalled = recall_members(d);
    for (int i = 0; !recalled && i < d->config->n_peers; i++) {
        keep_connected(d, (uint64_t)i + 1, &d->config->peers[i].at);
        d->recalled[d->n_recalled++] = (uint64_t)i + 1;
    }
}

/* ----------------------------------------------------------------
 * Members that are silent may only not be found: the kernel has lost their hardware addresses with the link, and asks for them once a second,
 * longer than a lease. So it is made to ask at once, by a worker, beside the heartbeats: first with each, and the longer a member is
 * silent the more seldom, until after eight seconds it is no more often than the kernel does by itself. After a minute it is left to the kernel. */

#define SILENT_INTERVALS 2u
#define SELDOM 8 /* of the time that a member has been silent */
#define GIVEN_UP_MS 60000

static void ask(void *ud)
{
    const struct daemon *d = ud;
    (void)!neighbours_ask_again(d->silent, d->n_silent); /* the kernel goes on asking by itself */
}

void neighbours_sent_to(struct daemon *d, uint64_t id, bool rests)
{
    uint64_t now = daemon_now_ms(), least = SILENT_INTERVALS * (rests ? REST_INTERVALS : 1u) * d->table->timing.interval_ms;
    uint64_t silent = peers_silent_ms(d->peers, id);
    if (silent < least || silent > GIVEN_UP_MS || now - d->asked_ms < silent / SELDOM || !worker_is_free(d->finder)) {
        return;
    }
    d->asked_ms = now;
    d->n_silent = 0;
    for (int slot = 0; slot < NODES_MAX; slot++) {
        const struct node *node = &d->table->nodes[slot];
        uint64_t for_ms = peers_silent_ms(d->peers, node->id);
        if (node->used && node->id != d->self && for_ms >= least && for_ms <= GIVEN_UP_MS) {
            d->silent[d->n_silent++] = node->at.addr;
        }
    }
    worker_run(d->finder, ask, NULL, d);
}
