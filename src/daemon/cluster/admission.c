#include "daemon/cluster/admission.h"

#include <errno.h>
#include <stdlib.h>

#include "daemon/cluster/branches.h"
#include "daemon/cluster/lost_alerts.h"
#include "daemon/cluster/yield.h"
#include "io/process/manager.h"
#include "ownership/holder/roll_call.h"
#include "ownership/lease/epoch.h"

#define EXCLUDED_BY_STORE_KEY "excluded-by"

struct admission
{
    const struct context *context;
    struct admission_deps deps;
    const struct admission_ops *ops;
    void *ud;
    struct branches *branches;
    uint64_t founding_digest;
    /* when the process started, or when it got its node id if that was later */
    uint64_t joined_ms;
    /* for each reason, the bit set of the voters that exclude this node for it */
    uint64_t excluders[EXCLUSIONS_N];
    uint64_t excluded_by; /* the member whose claim last stopped this node, or 0 */
    bool was_in_table;
    bool has_logged_address;
};

struct admission *admission_new(const struct context *context, const struct admission_deps *deps,
                                const struct admission_ops *ops, void *ud)
{
    struct admission *admission = daemon_alloc(sizeof *admission);

    admission->context = context;
    admission->deps = *deps;
    admission->ops = ops;
    admission->ud = ud;
    admission->branches = branches_new(context, &(struct branches_deps){.storage = deps->storage,
                                                                        .raft = deps->raft,
                                                                        .fsm = deps->fsm,
                                                                        .members = deps->members,
                                                                        .credentials = deps->credentials});
    admission->founding_digest = config_founding_digest(context->config);
    admission->joined_ms = daemon_now_ms();
    return admission;
}

void admission_free(struct admission *admission)
{
    branches_free(admission->branches);
    free(admission);
}

void admission_record_join_time(struct admission *admission)
{
    admission->joined_ms = daemon_now_ms();
}

/* ---------------------------------------------------------------- The input for admission_rules.c */

/* Returns the term of the log's end. A log that was discarded or cut for a higher epoch must not look like
 * one from a backup, so it counts as reaching the beginning of that epoch. */
static uint64_t get_reported_log_term(const struct admission *admission)
{
    const struct consensus *consensus = raft_node_consensus(admission->deps.raft);
    uint32_t epoch = consensus != NULL ? epoch_from_term(consensus_term(consensus)) : 0;

    return MAX(fsm_replica(admission->deps.fsm)->last_term, epoch_get_base_term(epoch));
}

static struct admission_self collect_own_admission_state(const struct admission *admission)
{
    const struct context *context = admission->context;
    const struct replica *replica = fsm_replica(admission->deps.fsm);
    bool has_leader = table_node_by_id(context->table, raft_node_leader(admission->deps.raft)) != SLOT_NONE;

    return (struct admission_self){
        .table = context->table,
        .name = context->name,
        .identity = context->identity,
        .cluster_id = storage_cluster_id(admission->deps.storage),
        .founding_digest = admission->founding_digest,
        .log = {.incarnation = context->incarnation,
                .term = get_reported_log_term(admission),
                .index = replica->last_index},
        .is_member = storage_is_member(admission->deps.storage),
        .has_founding_peers = context->config->n_peers > 0,
        .runs_raft = raft_node_consensus(admission->deps.raft) != NULL,
        .knows_all_members = context->caught_up && has_leader && !epoch_is_outdated(context->core),
        .may_lack_members = context->caught_up && roll_call_may_lack_members(context->core),
        .ms_since_join = daemon_now_ms() - admission->joined_ms,
    };
}

/*
 * Returns the end of a peer's Raft log, as reported in its last heartbeat. Returns zeros if that is unknown.
 */
static struct log_position get_peer_last_log_position(const struct context *context, uint64_t id)
{
    struct log_position position;

    if (id == 0 ||
        !core_heard_log(context->core, id, &position.incarnation, &position.term, &position.index)) {
        return (struct log_position){0};
    }
    return position;
}

/*
 * A member whose public key is not known yet must connect from its recorded address. This keeps out an
 * attacker who has only the cluster's shared key. Returns true if the peer is such a member and connects
 * from another address; `ret_info` then has the recorded address.
 */
static bool is_from_wrong_address(const struct admission *admission, const struct hello *hello,
                                  const struct addr *from, struct peer_info *ret_info)
{
    if (credentials_has_key_of(admission->deps.credentials, hello->from)) {
        return false;
    }
    if (peers_info(members_peers(admission->deps.members), hello->from, ret_info) != 0) {
        return false;
    }
    return ret_info->at.port != 0 && !addr_equal(&ret_info->at.addr, from);
}

static struct admission_decision decide_admission_of_member(const struct admission *admission,
                                                            const struct hello *hello,
                                                            const struct addr *from,
                                                            const struct branch_comparison *comparison)
{
    const struct admission_self self = collect_own_admission_state(admission);
    struct admission_peer peer = {
        .name = context_node_name(admission->context, hello->from),
        .identity = members_get_data_directory_id(admission->deps.members, hello->from),
        .log = get_peer_last_log_position(admission->context, hello->from),
        .matches_credential = credentials_hello_key_matches(admission->deps.credentials, hello),
        .is_unknown = credentials_is_unknown_peer(admission->deps.credentials, hello->from),
        .has_winning_branch = !comparison->has_only_epochs && branch_is_defeat(comparison->meeting),
    };
    struct peer_info info;

    if (is_from_wrong_address(admission, hello, from, &info)) {
        peer.expected = &info.at.addr;
    }
    return admission_decide_for_member(&self, &peer, hello);
}

static struct admission_decision decide_admission_of_joining_node(const struct admission *admission,
                                                                  const struct hello *hello, uint64_t *ret_id)
{
    const struct admission_self self = collect_own_admission_state(admission);
    int slot = table_node_by_name(self.table, hello->name);
    uint64_t identity = 0;

    if (slot != SLOT_NONE) {
        identity = members_get_data_directory_id(admission->deps.members, self.table->nodes[slot].id);
    }
    return admission_decide_join(&self, identity, hello, ret_id);
}

/* -------------------------------------------- Stopping the daemon when the cluster has excluded this node */

uint64_t admission_load_excluding_member(struct admission *admission)
{
    int err =
        store_get_u64(storage_store(admission->deps.storage), EXCLUDED_BY_STORE_KEY, &admission->excluded_by);

    if (err < 0) {
        storage_fail_on_error(admission->deps.storage, err);
    }
    if (admission->excluded_by != 0) {
        log_write(LOG_EXCLUDED, "by_id=%ju", admission->excluded_by);
    }
    return admission->excluded_by;
}

static void save_excluding_member(struct admission *admission, uint64_t id)
{
    admission->excluded_by = id;
    storage_fail_on_error(admission->deps.storage,
                          store_set_u64(storage_store(admission->deps.storage), EXCLUDED_BY_STORE_KEY, id));
}

static const char *describe_exclusion_reason(enum exclusion exclusion)
{
    switch (exclusion) {
    case EXCLUSION_REMOVED:
        return "this node was removed";
    case EXCLUSION_WIPED:
        return "this node's data directory was emptied or replaced";
    case EXCLUSION_RESTORED:
        return "this node's data directory was restored from an older copy";
    case EXCLUSION_OUTDATED:
        return "this node's version cannot read the cluster's data format";
    case EXCLUSION_NONE:
    case EXCLUSIONS_N:
        break;
    }
    abort();
}

/*
 * Stops the daemon because this node was removed from the cluster. `by` is the name of the peer that
 * reported the removal, or "" if this node found it in its own table.
 */
static void stop_after_removal(struct admission *admission, const char *by)
{
    const struct context *context = admission->context;

    if (by[0] != '\0') {
        log_write(LOG_GONE, "cluster=%s node=%s by=%s", context->config->cluster, context->name, by);
    } else {
        log_write(LOG_GONE, "cluster=%s node=%s", context->config->cluster, context->name);
    }
    admission->ops->removed(admission->ud);
    manager_note_removal();
    context_stop(context, DAEMON_UNWANTED);
}

static void stop_after_exclusion(struct admission *admission, enum exclusion exclusion,
                                 const struct hello *hello)
{
    const struct context *context = admission->context;

    switch (exclusion) {
    case EXCLUSION_REMOVED:
        stop_after_removal(admission, hello->name);
        break;
    case EXCLUSION_WIPED:
        log_write(LOG_FATAL,
                  "what=\"the data directory of node %s was emptied or replaced\" advice=\"the node's votes "
                  "and promises were stored there, so it must not return under its old id. Put the original "
                  "directory back. Otherwise remove the node, add it again, and start it with 'join:' "
                  "instead of 'peers:' in its node configuration file\"",
                  context->name);
        context_stop(context, DAEMON_UNWANTED);
        break;
    case EXCLUSION_RESTORED:
        log_write(LOG_FATAL,
                  "what=\"the data directory of node %s was restored from an older copy\" advice=\"a backup "
                  "or disk snapshot lacks the node's later votes and promises, so the node must not return "
                  "with it. Put the newer directory back, or remove the node and add it again (vipctl join "
                  "--replace). If all other nodes are down, start vipd here again: it then serves the VIPs "
                  "that are stateless in its copy. Do not do that if one has become exclusive since\"",
                  context->name);
        context_stop(context, DAEMON_UNWANTED);
        break;
    case EXCLUSION_OUTDATED:
        storage_stop_for_format(admission->deps.storage, hello->format);
        break;
    case EXCLUSION_NONE:
    case EXCLUSIONS_N:
        abort();
    }
}

/*
 * Records a peer's claim that this node is excluded from the cluster, and stops the daemon if enough peers
 * make that claim. Only claims from members count, so the cluster's shared key alone is not enough to stop a
 * node.
 */
static void count_exclusion_claim_and_maybe_stop(struct admission *admission, enum exclusion exclusion,
                                                 const struct hello *hello)
{
    const struct context *context = admission->context;
    uint64_t *excluders = &admission->excluders[exclusion];
    uint64_t excluders_before = *excluders;

    if (!credentials_is_sender_trusted(admission->deps.credentials, hello)) {
        return;
    }
    bool must_stop = admission_count_exclusion_claim(context->table, context->self, hello, excluders);
    if (*excluders != excluders_before) {
        log_write(LOG_JUDGED, "by=%s what=\"%s\"", hello->name, describe_exclusion_reason(exclusion));
    }
    if (!must_stop) {
        return;
    }
    if (exclusion == EXCLUSION_REMOVED || exclusion == EXCLUSION_RESTORED) {
        save_excluding_member(admission, hello->from);
    }
    stop_after_exclusion(admission, exclusion, hello);
}

/* Handles a member's claim that this node is not a member. */
static void handle_claim_of_removal(struct admission *admission, const struct hello *reply,
                                    const struct branch_comparison *comparison)
{
    if (comparison->meeting == MEETING_SAME_BRANCH) {
        count_exclusion_claim_and_maybe_stop(admission, EXCLUSION_REMOVED, reply);
        return;
    }
    if (!branch_accepts_removal(&comparison->own, &comparison->other)) {
        if (comparison->has_only_epochs) { /* That member cannot say whether it serves. */
            count_exclusion_claim_and_maybe_stop(admission, EXCLUSION_REMOVED, reply);
        }
        return;
    }
    if (!credentials_is_sender_trusted(admission->deps.credentials, reply)) {
        return;
    }
    if (comparison->own.has_changes) {
        yield_save_superseded(admission->context, admission->deps.storage,
                              fsm_get_stored_table(admission->deps.fsm));
    } else if (admission->context->core != NULL && core_has_quorum(admission->context->core, daemon_now())) {
        lost_alerts_keep(admission->deps.storage, admission->context->table);
    }
    save_excluding_member(admission, reply->from);
    stop_after_removal(admission, reply->name);
}

bool admission_handle_newer_format(struct admission *admission, const struct hello *hello)
{
    const struct admission_self self = collect_own_admission_state(admission);

    if (!admission_is_own_version_too_old(&self, hello)) {
        return false;
    }
    count_exclusion_claim_and_maybe_stop(admission, EXCLUSION_OUTDATED, hello);
    return true;
}

void admission_handle_refusal(struct admission *admission, const struct hello *reply)
{
    const struct admission_self self = collect_own_admission_state(admission);

    if (admission_handle_newer_format(admission, reply) || context_is_stopping(admission->context)) {
        return;
    }
    if (self.cluster_id == 0 && admission_is_own_directory_wiped(&self, reply)) {
        /*
         * This node's data directory was wiped. The daemon must stop before it can bootstrap a second
         * cluster together with other wiped nodes.
         */
        count_exclusion_claim_and_maybe_stop(admission, EXCLUSION_WIPED, reply);
        return;
    }
    const struct branch_comparison comparison = branches_compare(admission->branches, reply);
    if (reply->gone) {
        handle_claim_of_removal(admission, reply, &comparison);
    } else {
        branches_report(admission->branches, &comparison, reply);
    }
}

void admission_on_role_changed(struct admission *admission)
{
    branches_on_role_changed(admission->branches);
}

void admission_on_table_changed(struct admission *admission)
{
    const struct context *context = admission->context;

    if (!members_peers(admission->deps.members) || context->table->cluster_id == 0) {
        return;
    }
    const struct node *self = context_find_node(context, context->self);
    if (self) {
        admission->was_in_table = true;
    } else if (admission->was_in_table && !context_is_stopping(context)) {
        stop_after_removal(admission, "");
    }

    if (admission->excluded_by != 0 && !table_may_have(context->table, admission->excluded_by)) {
        save_excluding_member(admission, 0);
    }

    bool has_other_address =
        self && context->caught_up && !endpoint_equal(&self->at, &context->config->listen);
    if (has_other_address && !admission->has_logged_address) {
        log_write(LOG_ELSEWHERE, "node=%s listens=%s cluster=%s", context->name,
                  ENDPOINT_TEXT(&context->config->listen), ENDPOINT_TEXT(&self->at));
    }
    admission->has_logged_address = has_other_address;
}

/* ------------------------------------------------------ Admitting or refusing a peer by its hello message */

void admission_fill_outgoing_hello(const struct admission *admission, uint64_t to, struct hello *hello)
{
    const struct replica *replica = fsm_replica(admission->deps.fsm);
    const struct log_position seen = get_peer_last_log_position(admission->context, to);

    hello->pinned = to != 0 ? members_get_data_directory_id(admission->deps.members, to) : 0;
    hello->last_term = get_reported_log_term(admission);
    hello->last_index = replica->last_index;
    hello->founded = storage_is_member(admission->deps.storage);
    hello->seen_run = seen.incarnation;
    hello->seen_term = seen.term;
    hello->seen_index = seen.index;
    branches_fill_hello(admission->branches, hello);

    /* A node that was away may not know the leader, and has no table until it accepts that leader. */
    const struct node *recipient = context_find_node(admission->context, to);
    if (recipient != NULL && recipient->status != NODE_ADMITTED) {
        credentials_add_voter_keys_to_reply(admission->deps.credentials, hello);
    }
}

/* Returns whether the sender has joined only a losing branch, so that this node's table will never list it.
 */
static bool is_only_in_losing_branch(struct admission *admission, const struct hello *hello)
{
    const struct admission_self self = collect_own_admission_state(admission);
    const struct branch_comparison comparison = branches_compare(admission->branches, hello);

    if (comparison.meeting == MEETING_SAME_BRANCH || !branch_wins(&comparison.own, &comparison.other)) {
        return false;
    }
    if (branch_is_receiving_log(&comparison.other)) {
        return false; /* The sender may have just started, and its next hello may win. */
    }
    if (!self.knows_all_members || self.table->epoch.number != comparison.own.epoch) {
        return false;
    }
    /* Both branches may have given the same id to a new node. */
    uint64_t identity = members_get_data_directory_id(admission->deps.members, hello->from);
    return table_node_by_id(self.table, hello->from) == SLOT_NONE ||
           (identity != 0 && identity != hello->identity);
}

int admission_check_hello(struct admission *admission, const struct hello *hello, const struct addr *from,
                          char reason[HELLO_REASON_SIZE])
{
    struct members *members = admission->deps.members;
    struct branch_comparison comparison = branches_compare(admission->branches, hello);
    struct admission_decision decision;
    uint64_t joining_id;

    if (hello->from == HELLO_JOINING) {
        decision = decide_admission_of_joining_node(admission, hello, &joining_id);
    } else {
        decision = decide_admission_of_member(admission, hello, from, &comparison);
    }
    if (decision.exclusion != EXCLUSION_NONE) {
        count_exclusion_claim_and_maybe_stop(admission, decision.exclusion, hello);
    }
    if (decision.is_unlisted_member) {
        if (peers_welcome(members_peers(members), hello->from) != 0) {
            return -EACCES;
        }
        members_note_unlisted(members, hello->from);
    }
    if (!decision.is_admitted) {
        text_copy(reason, HELLO_REASON_SIZE, decision.reason);
        return -EACCES;
    }
    comparison.is_believed |= decision.is_believed_stranger;
    if (!branches_admit(admission->branches, &comparison, hello, reason)) {
        return -EACCES;
    }
    if (hello->from == admission->excluded_by) {
        save_excluding_member(admission, 0);
    }
    if (admission->context->table->cluster_id == 0) {
        storage_fail_on_error(admission->deps.storage,
                              credentials_learn_voter_keys(admission->deps.credentials, hello));
    }
    if (members_get_data_directory_id(members, hello->from) != 0) {
        return 0;
    }
    if (members_pin_identity(members, hello->from, hello->identity) != 0) {
        text_copy(reason, HELLO_REASON_SIZE, "cannot write to the data directory");
        return -EIO;
    }
    return 0;
}

void admission_fill_refusal_reply(struct admission *admission, const struct hello *hello, struct hello *reply)
{
    const struct context *context = admission->context;

    if (hello->from == HELLO_JOINING) {
        /* Only the node id is needed here, because the reply already has the reason for the refusal. */
        (void)decide_admission_of_joining_node(admission, hello, &reply->to);
        if (reply->to != 0) {
            credentials_add_voter_keys_to_reply(admission->deps.credentials, reply);
        }
    } else if (streq(context_node_name(context, hello->from), hello->name)) {
        reply->pinned = members_get_data_directory_id(admission->deps.members, hello->from);
    }
    reply->gone =
        admission_was_sender_removed(context->table, hello) || is_only_in_losing_branch(admission, hello);
    if (reply->gone) {
        branches_report_removed_sender(admission->branches, hello);
    }
    branches_fill_hello(admission->branches, reply); /* The comparison may have completed the description. */
    reply->format = storage_format(admission->deps.storage);
}

void admission_log_refusal(const char *who, const char *reason, uint32_t times)
{
    if (!members_is_refusal_temporary(reason)) {
        log_write(LOG_REFUSED, "who=\"%s\" reason=\"%s\" times=%u", who, reason, times);
    }
}
