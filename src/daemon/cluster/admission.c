/* Which nodes may speak with this one, and whether the others take this one for who it is.
 *
 * A stranger, a node of another cluster or with another data directory is refused and told why; this node itself is the stranger (its
 * disk was wiped, restored from a backup, or it was removed): it ends. */

#include "daemon/daemon.h"

/* ----------------------------------------------------------------
 * What other nodes say of this one that would end it for good: that it was removed, that its data directory is another or an older
 * one, that its version is too old. One of them may be mistaken, or broken into, so a member goes on until a majority of the other
 * voters have said the same. It takes no harm from that: whoever says so refuses it anyway.
 *
 * A node that has no table yet has nothing to lose, and must not found a second cluster: there one word is enough. So it is where the
 * cluster was recovered without this node (vipd --recover): the old voters could outvote the recovered ones. Where members have
 * credentials, each of these words is one of a member: the cluster's key alone ends nobody. */

static const char *const VERDICTS[VERDICTS_N] = {
    [VERDICT_REMOVED] = "it was removed",
    [VERDICT_WIPED] = "it had another data directory",
    [VERDICT_RESTORED] = "its data directory is older than it was",
    [VERDICT_OLD] = "its version does not read the cluster's format",
};

bool verdict_stands(struct daemon *d, enum verdict verdict, const struct hello *hello)
{
    const struct table *table = d->table;
    int judge = table_node_by_id(table, hello->from), self = table_node_by_id(table, d->self);
    uint64_t others = table->voters;

    if (!credentials_trust(d, hello)) {
        return false;
    }
    if (!table->cluster_id || (hello->cluster_id && hello->cluster_id != table->cluster_id) || self == SLOT_NONE) {
        return true;
    }
    others &= ~(1ull << self);
    if (judge == SLOT_NONE || !has_bit(others, judge)) {
        return false;
    }
    if (!has_bit(d->judges[verdict], judge)) {
        d->judges[verdict] |= 1ull << judge;
        log_write(LOG_JUDGED, "by=%s what=\"%s\"", hello->name, VERDICTS[verdict]);
    }
    return __builtin_popcountll(d->judges[verdict] & others) > __builtin_popcountll(others) / 2;
}

/* ---------------------------------------------------------------- who may speak with this node */

void admission_greet(void *ud, uint64_t to, struct hello *hello)
{
    struct daemon *d = ud;
    hello->pinned = to ? members_identity(d, to) : 0;
    hello->last_term = d->replica.last_term;
    hello->last_index = d->replica.last_index;
    hello->founded = d->founded;
    if (!to || !core_heard_log(d->core, to, &hello->seen_run, &hello->seen_term, &hello->seen_index)) {
        hello->seen_run = hello->seen_term = hello->seen_index = 0;
    }
}

/* What is on a node's disk only ever grows, by term and then by index, however its log is cut. */
static bool is_older(uint64_t term, uint64_t index, uint64_t than_term, uint64_t than_index)
{
    return term < than_term || (term == than_term && index < than_index);
}

/* Of the same data directory, but before something that an earlier run had written there: it may have voted, acknowledged and
 * promised since. */
static bool is_backup(const struct daemon *d, const struct hello *hello)
{
    uint64_t run, term, index, known = members_identity(d, hello->from);
    return (!known || known == hello->identity) &&
           core_heard_log(d->core, hello->from, &run, &term, &index) && run != hello->run &&
           is_older(hello->last_term, hello->last_index, term, index);
}

/* The same of this node, by what the other one has heard of it. */
static bool restored(struct daemon *d, const struct hello *hello)
{
    bool is = d->consensus && hello->seen_run && hello->seen_run != d->run &&
              is_older(d->replica.last_term, d->replica.last_index, hello->seen_term, hello->seen_index);

    if (is && verdict_stands(d, VERDICT_RESTORED, hello)) {
        log_write(LOG_FATAL,
                  "what=\"the data directory of node %s is older than it was\" advice=\"it was restored from a backup or a "
                  "snapshot of its disk: votes and promises that it made since are not in it, so it must not come back; put the "
                  "newer one back, or remove the node and add it anew\"",
                  d->name);
        daemon_stop(d, DAEMON_UNWANTED);
    }
    return is;
}

/* This node is the stranger: the other one knows another identity for it. */
static bool wiped(struct daemon *d, const struct hello *hello)
{
    bool is = hello->pinned && hello->pinned != d->identity;

    if (is && verdict_stands(d, VERDICT_WIPED, hello)) {
        log_write(LOG_FATAL,
                  "what=\"node %s of this cluster had another data directory\" advice=\"this one was emptied, "
                  "restored or copied: a node's votes and promises live there, so it must not come back under the old "
                  "id; put the old directory back, or remove the node, add it anew, and start it with join: in its file in "
                  "place of peers:\"",
                  d->name);
        daemon_stop(d, DAEMON_UNWANTED);
    }
    return is;
}

/* Its id was given out, and is in the table no more. A founder that has never been started does not know of a cluster yet. */
static bool was_removed(const struct daemon *d, const struct hello *hello)
{
    if (hello->cluster_id && table_was(d->table, hello->cluster_id)) {
        return true; /* of the cluster that was recovered without it */
    }
    return d->table->cluster_id && (!hello->cluster_id || hello->cluster_id == d->table->cluster_id) && !table_may_have(d->table, hello->from);
}

#define PATIENCE_MS 30000 /* a node was made the leader just when this one joined: it is heard late, and not never */

bool admission_is_patient(const struct daemon *d)
{
    return (int64_t)daemon_now_ms() - d->joined_ms < PATIENCE_MS;
}

/* Writes the reason, and is -EACCES. */
#define REFUSE(...) (snprintf(reason, HELLO_REASON_SIZE, __VA_ARGS__), -EACCES)

static int judge_name(struct daemon *d, const struct hello *hello, uint64_t known, char reason[HELLO_REASON_SIZE])
{
    bool joining = !d->table->cluster_id && !d->config->n_peers; /* what it knows of the others comes with the log */

    if (was_removed(d, hello)) {
        return REFUSE("node %.40s was removed from the cluster", hello->name);
    }
    if (!joining && (!d->founded || member_of(d, hello->from))) {
        bool was_renamed = d->founded && known && known == hello->identity; /* while it was down: it learns its name from the log */
        return was_renamed || streq(members_name(d, hello->from), hello->name) ? 0 : REFUSE("node %.40s is not known by this name and id", hello->name);
    }
    /* Who is not known here, though members are: by a table that is up to date, or, before there is one, by who told this node its id. */
    if (joining ? credentials_is_strange(d, hello->from) && admission_is_patient(d) : credentials_would_know(d)) {
        return REFUSE(JOIN_NOT_YET);
    }
    /* A member that was added later than this node's table knows: after a start that is as old as the last snapshot, until a leader
     * says what of the log is committed, and the leader may be the very node. */
    if (peers_welcome(d->peers, hello->from)) {
        return -EACCES;
    }
    members_note_unlisted(d, hello->from);
    return 0;
}

/* Whether it may have the id of its name, *ret_id; the reason says so, too. */
static int judge_joining(const struct daemon *d, const struct hello *hello, char reason[HELLO_REASON_SIZE], uint64_t *ret_id)
{
    int slot = table_node_by_name(d->table, hello->name);

    if (!d->table->cluster_id) {
        return REFUSE("this node is no member of a cluster yet itself");
    }
    if (slot == SLOT_NONE) {
        return REFUSE("node %.40s was not added to the cluster: vipctl node add does it", hello->name);
    }
    uint64_t known = members_identity(d, d->table->nodes[slot].id);
    if (known && known != hello->identity) {
        return REFUSE("node %.40s had another data directory: vipctl node remove it, and add it anew", hello->name);
    }
    if (!node_may_have(&d->table->nodes[slot], hello->credential)) {
        return REFUSE("node %.30s was added with another credential: vipctl node remove it, and join again", hello->name);
    }
    text_copy(reason, HELLO_REASON_SIZE, JOIN_WELCOME);
    *ret_id = d->table->nodes[slot].id;
    return 0;
}

void admission_turn_away(void *ud, const struct hello *hello, struct hello *answer)
{
    struct daemon *d = ud;
    char reason[HELLO_REASON_SIZE];

    if (hello->from == HELLO_JOINING) {
        answer->to = 0;
        if (judge_joining(d, hello, reason, &answer->to) == 0) {
            credentials_introduce(d, answer);
        }
    } else if (streq(members_name(d, hello->from), hello->name)) {
        answer->pinned = members_identity(d, hello->from);
    }
    answer->gone = was_removed(d, hello);
    answer->format = own_format(d);
}

/* It has been removed. by: who says so, "" = its own table. */
static void gone(struct daemon *d, const char *by)
{
    log_write(LOG_GONE, "cluster=%s node=%s%s%s", d->config->cluster, d->name, by[0] ? " by=" : "", by);
    requests_gone(d);
    daemon_stop(d, DAEMON_UNWANTED);
}

void admission_turned_away(void *ud, const struct hello *answer, bool dialled)
{
    struct daemon *d = ud;
    if (format_outgrown(d, answer)) {
        return;
    }
    if (!d->cluster_id && !d->stopping && wiped(d, answer)) {
        return; /* before it founds another cluster, with others that have lost theirs */
    }
    if (answer->gone && !d->stopping && verdict_stands(d, VERDICT_REMOVED, answer)) {
        gone(d, answer->name);
    }
}

int admission_judge(void *ud, const struct hello *hello, const struct addr *from, char reason[HELLO_REASON_SIZE])
{
    struct daemon *d = ud;
    bool proved = credentials_prove(d, hello);
    struct endpoint at;

    if (!format_fits(d, hello, reason)) {
        return -EACCES;
    }
    if (hello->from == HELLO_JOINING) {
        (void)judge_joining(d, hello, reason, &(uint64_t){0});
        return -EAGAIN;
    }
    if (proved && wiped(d, hello)) {
        return REFUSE("node %.40s has lost its data directory", d->name);
    }
    if ((proved && restored(d, hello)) || is_backup(d, hello)) {
        return REFUSE("the data directory of node %.40s is older than it was: a backup", is_backup(d, hello) ? hello->name : d->name);
    }
    if ((!d->founded || !hello->founded) && hello->founders != d->founders) {
        return REFUSE("the configurations differ in cluster, peers or timing");
    }
    uint64_t known = members_identity(d, hello->from);
    if (judge_name(d, hello, known, reason)) {
        return -EACCES;
    }
    if (known && known != hello->identity) {
        return REFUSE("another data directory is on record for node %.40s", hello->name);
    }
    if (!proved) {
        return REFUSE("node %.30s does not have the credential on record: vipctl node remove it, and add it anew", hello->name);
    }
    if (!credentials_at_home(d, hello, from, &at)) {
        return REFUSE("node %.30s is new, and heard from its address %s alone", hello->name, ADDR_TEXT(&at.addr));
    }
    if (!known && storage_pin(d, hello->from, hello->identity)) {
        text_copy(reason, HELLO_REASON_SIZE, "the data directory failed");
        return -EIO;
    }
    return 0;
}

void admission_refused(void *ud, const char *who, const char *reason, uint32_t times)
{
    if (!members_refusal_passes(reason)) {
        log_write(LOG_REFUSED, "who=\"%s\" reason=\"%s\" times=%u", who, reason, times);
    }
}

void admission_table_changed(struct daemon *d)
{
    if (!d->peers || !d->table->cluster_id) {
        return;
    }
    const struct node *self = member_of(d, d->self);
    bool is_elsewhere = self && d->replica.caught_up && !endpoint_equal(&self->at, &d->config->listen);

    if (!self && d->was_member && !d->stopping) {
        gone(d, "");
    }
    if (is_elsewhere && !d->told_address) {
        log_write(LOG_ELSEWHERE, "node=%s listens=%s cluster=%s", d->name, ENDPOINT_TEXT(&d->config->listen), ENDPOINT_TEXT(&self->at));
    }
    d->was_member |= self != NULL;
    d->told_address = is_elsewhere;
}
