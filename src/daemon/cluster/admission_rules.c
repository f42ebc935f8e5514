#include "daemon/cluster/admission_rules.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/base.h"
#include "table/format.h"
#include "table/lookup.h"

static void PRINTF(2, 3) set_reason(struct admission_decision *decision, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(decision->reason, sizeof decision->reason, format, args);
    va_end(args);
}

bool admission_is_own_version_too_old(const struct admission_self *self, const struct hello *hello)
{
    bool is_own_cluster =
        hello->cluster_id != 0 && (self->cluster_id == 0 || hello->cluster_id == self->cluster_id);
    bool is_readable = hello->format >= FORMAT_FIRST && hello->format <= FORMAT_LAST;

    return is_own_cluster && hello->format != 0 && !is_readable;
}

bool admission_is_own_directory_wiped(const struct admission_self *self, const struct hello *hello)
{
    return hello->pinned != 0 && hello->pinned != self->identity;
}

bool admission_was_sender_removed(const struct table *table, const struct hello *hello)
{
    if (hello->cluster_id != 0 && table_was(table, hello->cluster_id)) {
        return true;
    }
    /*
     * One of the cluster's initial nodes that has never run before does not know the cluster id yet, and
     * sends 0.
     */
    bool is_own_cluster = hello->cluster_id == 0 || hello->cluster_id == table->cluster_id;
    return table->cluster_id != 0 && is_own_cluster && !table_may_have(table, hello->from);
}

/*
 * Returns whether the hello's sender may have joined a winning branch while this node was off. All members
 * that this node knows may have left that branch, so this node could not learn of it from a member.
 */
static bool believes_stranger(const struct admission_self *self, const struct admission_peer *peer,
                              const struct hello *hello)
{
    /* A lower id is that of a member, or of a node that this branch has removed. */
    return self->may_lack_members && peer->has_winning_branch && hello->from >= self->table->next_id;
}

/*
 * Returns whether a node's Raft log now ends earlier than it did in a previous run of its daemon, as after a
 * restore from a backup. Such a node may have forgotten votes and lease promises. In normal operation the
 * end of a log only advances, compared by term and then by index, even when Raft truncates the log.
 */
static bool has_raft_log_regressed(const struct log_position *now, const struct log_position *earlier)
{
    if (earlier->incarnation == 0 || earlier->incarnation == now->incarnation) {
        return false;
    }
    return now->term < earlier->term || (now->term == earlier->term && now->index < earlier->index);
}

/*
 * Each of the following functions returns whether the hello passes its check. If it does not, the function
 * sets decision->reason.
 */

static bool check_data_formats_compatible(const struct admission_self *self, const struct hello *hello,
                                          struct admission_decision *decision)
{
    uint32_t format = self->table->cluster_id != 0 ? self->table->format : 0;

    if (format != 0 && (format < hello->protocol_min || format > hello->protocol_max)) {
        set_reason(decision, "the cluster uses format %u, vipd %.20s on node %.30s reads %u to %u", format,
                   hello->version, hello->name, hello->protocol_min, hello->protocol_max);
        return false;
    }
    if (admission_is_own_version_too_old(self, hello)) {
        decision->exclusion = EXCLUSION_OUTDATED;
        set_reason(decision, "the cluster uses format %u, vipd %.20s on node %.30s reads %u to %u",
                   hello->format, VIPD_VERSION, self->name, FORMAT_FIRST, FORMAT_LAST);
        return false;
    }
    return true;
}

static bool check_no_data_directory_wiped_or_restored(const struct admission_self *self,
                                                      const struct admission_peer *peer,
                                                      const struct hello *hello,
                                                      struct admission_decision *decision)
{
    const struct log_position own_as_seen = {hello->seen_run, hello->seen_term, hello->seen_index};
    const struct log_position peer_now = {hello->run, hello->last_term, hello->last_index};

    if (peer->matches_credential && admission_is_own_directory_wiped(self, hello)) {
        decision->exclusion = EXCLUSION_WIPED;
        set_reason(decision, "node %.40s has lost its data directory", self->name);
        return false;
    }
    bool is_self_restored =
        peer->matches_credential && self->runs_raft && has_raft_log_regressed(&self->log, &own_as_seen);
    bool is_same_directory = peer->identity == 0 || peer->identity == hello->identity;
    bool is_peer_restored = is_same_directory && has_raft_log_regressed(&peer_now, &peer->log);
    if (is_self_restored) {
        decision->exclusion = EXCLUSION_RESTORED;
    }
    if (is_self_restored || is_peer_restored) {
        set_reason(decision, "the data directory of node %.40s was restored from an older copy",
                   is_peer_restored ? hello->name : self->name);
        return false;
    }
    return true;
}

static bool check_bootstrap_configs_match(const struct admission_self *self, const struct hello *hello,
                                          struct admission_decision *decision)
{
    if ((!self->is_member || !hello->founded) && hello->founders != self->founding_digest) {
        set_reason(decision, "the node configuration files differ in 'cluster', 'peers' or 'timing'");
        return false;
    }
    return true;
}

static bool check_membership(const struct admission_self *self, const struct admission_peer *peer,
                             const struct hello *hello, struct admission_decision *decision)
{
    bool awaits_first_table = self->table->cluster_id == 0 && !self->has_founding_peers;
    bool is_in_table = table_node_by_id(self->table, hello->from) != SLOT_NONE;

    if (admission_was_sender_removed(self->table, hello)) {
        set_reason(decision, "node %.40s was removed from the cluster", hello->name);
        return false;
    }
    if (!awaits_first_table && (!self->is_member || is_in_table)) {
        /*
         * A different name is accepted from a known data directory, because a node that was renamed while it
         * was down learns its new name only from the Raft log.
         */
        bool has_known_directory =
            self->is_member && peer->identity != 0 && peer->identity == hello->identity;
        if (!has_known_directory && !streq(peer->name, hello->name)) {
            set_reason(decision, "the cluster has no node %.40s with this id", hello->name);
            return false;
        }
        return true;
    }
    bool is_believed_stranger = believes_stranger(self, peer, hello);
    bool would_know_member = self->knows_all_members && !is_believed_stranger;
    if (awaits_first_table) {
        would_know_member = peer->is_unknown && self->ms_since_join < ADMISSION_VOTERS_ONLY_MS;
    }
    if (would_know_member) {
        set_reason(decision, JOIN_NOT_YET);
        return false;
    }
    /*
     * The peer is accepted although the table does not list it. After a start, the table is only as new as
     * the last snapshot, until a leader reports which entries are committed. That leader may be this peer,
     * if it was added after the snapshot.
     */
    decision->is_unlisted_member = true;
    decision->is_believed_stranger = is_believed_stranger;
    return true;
}

static bool check_proof_of_identity(const struct admission_peer *peer, const struct hello *hello,
                                    struct admission_decision *decision)
{
    if (peer->identity != 0 && peer->identity != hello->identity) {
        set_reason(decision, "the data directory of node %.40s was emptied or replaced", hello->name);
        return false;
    }
    if (!peer->matches_credential) {
        set_reason(decision, "node %.30s has the wrong credential: run vipctl node remove, then add it again",
                   hello->name);
        return false;
    }
    if (peer->expected) {
        set_reason(decision, "new node %.30s must connect from its address %s", hello->name,
                   ADDR_TEXT(peer->expected));
        return false;
    }
    return true;
}

struct admission_decision admission_decide_for_member(const struct admission_self *self,
                                                      const struct admission_peer *peer,
                                                      const struct hello *hello)
{
    struct admission_decision decision = {.exclusion = EXCLUSION_NONE};

    if (!check_data_formats_compatible(self, hello, &decision)) {
        return decision;
    }
    if (!check_no_data_directory_wiped_or_restored(self, peer, hello, &decision)) {
        return decision;
    }
    if (!check_bootstrap_configs_match(self, hello, &decision)) {
        return decision;
    }
    if (!check_membership(self, peer, hello, &decision)) {
        return decision;
    }
    decision.is_admitted = check_proof_of_identity(peer, hello, &decision);
    return decision;
}

/*
 * Returns the node id that the cluster has assigned to a joining node, or 0 if the node may not join. Sets
 * decision->reason in both cases.
 */
static uint64_t find_id_for_joining_node(const struct table *table, uint64_t identity,
                                         const struct hello *hello, struct admission_decision *decision)
{
    int slot = table_node_by_name(table, hello->name);

    if (table->cluster_id == 0) {
        set_reason(decision, "the contacted node is not yet a member of a cluster");
        return 0;
    }
    if (slot == SLOT_NONE) {
        set_reason(decision, "node %.40s was not added to the cluster: run vipctl node add", hello->name);
        return 0;
    }
    if (identity != 0 && identity != hello->identity) {
        set_reason(decision,
                   "node %.40s has a different data directory: run vipctl node remove, then add it again",
                   hello->name);
        return 0;
    }
    if (!node_may_have(&table->nodes[slot], hello->credential)) {
        set_reason(
            decision,
            "node %.30s was added with a different credential: run vipctl node remove, then join again",
            hello->name);
        return 0;
    }
    set_reason(decision, JOIN_WELCOME);
    return table->nodes[slot].id;
}

struct admission_decision admission_decide_join(const struct admission_self *self, uint64_t identity,
                                                const struct hello *hello, uint64_t *ret_id)
{
    struct admission_decision decision = {.exclusion = EXCLUSION_NONE};

    *ret_id = find_id_for_joining_node(self->table, identity, hello, &decision);
    /* If the two nodes support no common data format, this replaces the reason. */
    (void)check_data_formats_compatible(self, hello, &decision);
    return decision;
}

bool admission_count_exclusion_claim(const struct table *table, uint64_t self, const struct hello *hello,
                                     uint64_t *excluders)
{
    int own_slot = table_node_by_id(table, self);
    int sender_slot = table_node_by_id(table, hello->from);
    bool is_from_other_cluster = hello->cluster_id != 0 && hello->cluster_id != table->cluster_id;

    if (table->cluster_id == 0 || is_from_other_cluster || own_slot == SLOT_NONE) {
        return true;
    }
    uint64_t other_voters = table->voters & ~(UINT64_C(1) << own_slot);
    if (sender_slot == SLOT_NONE || sender_slot == own_slot) {
        return false;
    }
    if (other_voters == 0) {
        return true;
    }
    if (!has_bit(other_voters, sender_slot)) {
        return false;
    }
    *excluders |= UINT64_C(1) << sender_slot;
    return __builtin_popcountll(*excluders & other_voters) > __builtin_popcountll(other_voters) / 2;
}
