/* The other nodes: which there are, and where.
 *
 * Happy path: every node of the table has a connection; before the founding, every one of the configuration. What the table says is kept on
 * disk, because after a start a node has to call somebody before it has a table. */

#include "daemon/daemon.h"
#include "io/net/neighbours.h"

/* ----------------------------------------------------------------
 * What is on record of the members, and what this node tells them of itself. */

const char *members_name(const struct daemon *d, uint64_t id)
{
    const struct node *node = member_of(d, id);
    return node ? node->name : id >= 1 && id <= (uint64_t)d->config->n_peers ? d->config->peers[id - 1].name : "?";
}

uint64_t members_identity(const struct daemon *d, uint64_t id)
{
    const struct node *node = member_of(d, id);
    uint64_t pinned = 0;

    return node && node->identity ? node->identity : store_pinned(d->store, id, &pinned) ? 0 : pinned;
}

void members_hello(const struct daemon *d, struct hello *ret)
{
    *ret = (struct hello){.cluster_id = d->table->cluster_id ? d->table->cluster_id : d->cluster_id,
                          .identity = d->identity,
                          .run = d->run,
                          .host = d->host,
                          .founded = d->founded,
                          .founders = d->founders,
                          .last_index = d->replica.last_index,
                          .version = VIPD_VERSION,
                          .format = own_format(d)};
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

/* ---------------------------------------------------------------- connections */

static void keep_connected(struct daemon *d, uint64_t id, const struct endpoint *at)
{
    int rv = id == d->self ? 0 : peers_set(d->peers, id, at);

    if (rv) {
        log_write(LOG_REFUSED, "who=%s reason=\"%s\"", members_name(d, id), strerror(-rv));
    }
}

/* ---------------------------------------------------------------- where they were */

/* Members as the data directory keeps them: after a start the table stands where a leader says, and a node that nobody
 * calls any more (it was removed) has to call somebody to hear so. */
void members_note_unlisted(struct daemon *d, uint64_t id)
{
    size_t at = 0;

    while (at < d->n_unlisted && d->unlisted[at] != id) {
        at++;
    }
    if (at == d->n_unlisted && at < NODES_MAX) {
        d->unlisted[d->n_unlisted++] = id;
    }
}

static void keep_members(struct daemon *d)
{
    struct kept_member kept[NODES_MAX];
    size_t n = 0;

    memset(kept, 0, sizeof kept);
    FOR_OTHERS(slot, node, d) {
        kept[n].id = node->id;
        kept[n++].at = node->at;
    }
    if (n && memcmp(kept, d->kept_members, sizeof kept) != 0) {
        memcpy(d->kept_members, kept, sizeof kept);
        storage_check(d, store_set(d->store, "members", kept, n * sizeof kept[0]));
    }
}

/* The table knows better, where it is not older than the node. */
static void forget_unlisted(struct daemon *d)
{
    size_t kept = 0;

    FOR_FIRST(id, d->unlisted, d->n_unlisted) {
        if (!table_may_have(d->table, *id)) {
            peers_unset(d->peers, *id);
        } else if (!member_of(d, *id)) {
            d->unlisted[kept++] = *id;
        }
    }
    d->n_unlisted = kept;
}

uint64_t members_close(const struct daemon *d)
{
    uint64_t leader = leader_by_raft(d);
    int self = own_slot(d), lead = table_node_by_id(d->table, leader);
    bool votes = self != SLOT_NONE && (d->table->voters >> self & 1);
    return leader == d->self ? UINT64_MAX : (votes ? d->table->voters : 0) | (lead == SLOT_NONE ? 0 : 1ull << lead);
}

uint64_t members_unconnected_voters(const struct daemon *d)
{
    uint64_t voters = 0;

    if (!d->peers || d->closed) {
        return 0;
    }
    FOR_BITS(slot, d->table->voters) {
        uint64_t id = d->table->nodes[slot].id;
        if (id != d->self && !peers_is_connected(d->peers, id)) {
            voters |= 1ull << slot;
        }
    }
    return voters;
}

void members_quiet(struct daemon *d)
{
    uint64_t close = members_close(d);

    FOR_OTHERS(slot, node, d) {
        if (d->peers && !d->closed) {
            peers_set_quiet(d->peers, node->id, !has_bit(close, slot));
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
    forget_unlisted(d);
    keep_members(d);
    struct hello hello;
    members_hello(d, &hello);
    if (peers_set_hello(d->peers, &hello)) {
        daemon_fatal(d, "hello");
    }
}

/* ---------------------------------------------------------------- begin */

int members_listen(struct daemon *d, uint64_t self, const struct peers_ops *ops)
{
    const struct peers_config config = {.cluster = d->config->cluster,
                                        .name = d->name,
                                        .keys = d->keys.key,
                                        .n_keys = d->keys.n,
                                        .credential = d->credential,
                                        .self = self,
                                        .listen = d->config->listen};
    struct hello hello;

    members_hello(d, &hello);
    return peers_init(&d->peers, &d->loop, &config, &hello, ops, d);
}

bool members_cut_off(const struct daemon *d)
{
    bool others = false, heard = false;

    FOR_OTHERS(slot, node, d) {
        others |= has_bit(d->table->voters, slot);
        heard |= has_bit(d->table->voters, slot) && daemon_now_ms() - peers_silent_ms(d->peers, node->id) > d->cut_ms + d->table->timing.interval_ms;
    }
    return d->cut_ms && others && !heard;
}

void members_begin(struct daemon *d)
{
    struct kept_member kept[NODES_MAX];
    size_t len = 0;

    d->peers_changed = UINT64_MAX;
    if (d->table->cluster_id) {
        members_table_changed(d);
        return;
    }
    size_t n = store_get(d->store, "members", kept, sizeof kept, &len) || len % sizeof *kept ? 0 : len / sizeof *kept;
    for (size_t i = 0; i < (n ? n : (size_t)d->config->n_peers); i++) { /* those on its disk, or else those of its file */
        keep_connected(d, n ? kept[i].id : i + 1, n ? &kept[i].at : &d->config->peers[i].at);
        members_note_unlisted(d, n ? kept[i].id : i + 1);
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
    if (silent < least || silent > GIVEN_UP_MS || now - d->asked_ms < silent / SELDOM || worker_has(d->workers[WORKER_KERNEL], ask)) {
        return;
    }
    d->asked_ms = now;
    d->n_silent = 0;
    FOR_OTHERS(slot, node, d) {
        uint64_t for_ms = peers_silent_ms(d->peers, node->id);
        if (for_ms >= least && for_ms <= GIVEN_UP_MS) {
            d->silent[d->n_silent++] = node->at.addr;
        }
    }
    worker_run(d->workers[WORKER_KERNEL], ask, NULL, d);
}
