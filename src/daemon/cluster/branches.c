/* Compares the branches of two nodes when they connect. See branches.h. */

#include "daemon/cluster/branches.h"

#include <stdlib.h>

#include "base/buffer.h"
#include "daemon/timer.h"
#include "ownership/pair/pair.h"

struct branches
{
    const struct context *context;
    struct branches_deps deps;
    /* A hello may have come from another branch. Until the node has applied its log, the full description of
     * its branch needs a second table, which would slow down every ordinary start. */
    bool needs_whole_log;
    uint64_t term; /* Raft's term at the last change of the role, or 0 */
    struct timer hello_timer;
};

struct branches *branches_new(const struct context *context, const struct branches_deps *deps)
{
    struct branches *branches = daemon_alloc(sizeof *branches);

    branches->context = context;
    branches->deps = *deps;
    timer_init(&branches->hello_timer, context, branches);
    return branches;
}

void branches_free(struct branches *branches)
{
    free(branches);
}

static uint64_t get_term(const struct branches *branches)
{
    const struct consensus *consensus = raft_node_consensus(branches->deps.raft);

    return consensus != NULL ? consensus_term(consensus) : 0;
}

static bool describes_branch(const struct branches *branches)
{
    return get_term(branches) != 0 && branch_is_stored(storage_format(branches->deps.storage));
}

static struct branch describe_own_branch(const struct branches *branches)
{
    const struct context *context = branches->context;
    const struct table *table =
        branches->needs_whole_log ? fsm_get_stored_table(branches->deps.fsm) : context->table;
    struct branch branch =
        pair_describe_branch(context->core, table, epoch_from_term(get_term(branches)), daemon_now());

    branch.is_dated = branch_is_stored_with_times(storage_format(branches->deps.storage));
    return branch;
}

void branches_fill_hello(const struct branches *branches, struct hello *hello)
{
    hello->has_branch = describes_branch(branches);
    if (hello->has_branch) {
        hello->branch = describe_own_branch(branches);
    }
}

static struct branch describe_epoch(uint64_t term)
{
    return (struct branch){.epoch = epoch_from_term(term), .log_epoch = epoch_from_term(term)};
}

struct branch_comparison branches_compare(struct branches *branches, const struct hello *hello)
{
    struct branch_comparison comparison = {.meeting = MEETING_SAME_BRANCH};
    uint64_t term = get_term(branches);

    if (term == 0 || hello->last_term == 0 ||
        hello->cluster_id != storage_cluster_id(branches->deps.storage)) {
        return comparison;
    }
    comparison.is_believed = credentials_is_sender_trusted(branches->deps.credentials, hello);
    comparison.has_only_epochs = !hello->has_branch || !describes_branch(branches);
    if (comparison.has_only_epochs) {
        comparison.own = describe_epoch(term);
        comparison.other = describe_epoch(hello->last_term);
    } else {
        comparison.other = hello->branch;
        if (comparison.other.epoch != epoch_from_term(term) || comparison.other.takeover_number != 0) {
            branches->needs_whole_log = true;
        }
        comparison.own = describe_own_branch(branches);
    }
    comparison.meeting = branch_meet(&comparison.own, &comparison.other);
    return comparison;
}

void branches_report(const struct branches *branches, const struct branch_comparison *comparison,
                     const struct hello *hello)
{
    const struct branch *other = &comparison->other;
    struct event event = {
        .type = EV_EPOCH,
        .epoch = {.number = other->epoch,
                  .node = hello->from,
                  .takeover_number = other->takeover_number,
                  .serves = other->serves},
    };

    if (!comparison->is_believed) {
        return;
    }
    switch (comparison->meeting) {
    case MEETING_SAME_BRANCH:
        return;
    case MEETING_FOLLOW:
        event.epoch.news = EPOCH_HIGHER_WINS;
        break;
    case MEETING_LEAD:
    case MEETING_REFUSE:
        if (!branch_wins(&comparison->own, other)) {
            return;
        }
        event.epoch.news = EPOCH_RIVAL_REFUSED;
        break;
    case MEETING_YIELD:
        /* A member that was connected has accepted this node as the winner, and may have deleted its own log
         * since it sent this hello. */
        if (peers_was_recently_connected(members_peers(branches->deps.members), hello->from)) {
            return;
        }
        event.epoch.news =
            branch_may_win_later(&comparison->own, other) ? EPOCH_LOSES_FOR_NOW : EPOCH_MUST_YIELD;
        break;
    }
    context_post_event(branches->context, &event);
}

bool branches_admit(const struct branches *branches, const struct branch_comparison *comparison,
                    const struct hello *hello, char reason[HELLO_REASON_SIZE])
{
    branches_report(branches, comparison, hello);
    switch (comparison->meeting) {
    case MEETING_SAME_BRANCH:
    case MEETING_LEAD:
    case MEETING_FOLLOW:
        return true;
    case MEETING_REFUSE:
    case MEETING_YIELD:
        break;
    }
    text_format(reason, HELLO_REASON_SIZE, "nodes %.30s and %.30s are on different sides of a takeover",
                branches->context->name, hello->name);
    return false;
}

void branches_report_removed_sender(struct branches *branches, const struct hello *hello)
{
    const struct branch_comparison comparison = branches_compare(branches, hello);

    if (comparison.meeting != MEETING_SAME_BRANCH && branch_wins(&comparison.own, &comparison.other)) {
        POST_EVENT(branches->context, EV_EPOCH, .epoch.news = EPOCH_RIVAL_REFUSED);
    }
}

/* The members have accepted this node in its previous epoch. One of them may serve in a branch that wins
 * against the new epoch, and must not hear of that epoch before it has compared the branches. */
static void require_new_hellos(void *ud)
{
    const struct branches *branches = ud;
    struct peers *peers = members_peers(branches->deps.members);
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];

    if (peers == NULL) {
        return;
    }
    unsigned n_servers =
        consensus_servers(raft_node_consensus(branches->deps.raft), servers, countof(servers));
    FOR_FIRST(server, servers, MIN(n_servers, countof(servers))) {
        if (server->id != raft_node_leader(branches->deps.raft)) {
            peers_require_new_hello(peers, server->id, "reconnecting after a takeover");
        }
    }
}

void branches_on_role_changed(struct branches *branches)
{
    uint64_t previous = branches->term;

    branches->term = get_term(branches);
    uint32_t epoch = epoch_from_term(branches->term);
    if (previous == 0 || epoch_from_term(previous) == epoch ||
        epoch_is_of_node(epoch, branches->context->self)) {
        return;
    }
    /* Raft is calling, and must not be told of lost connections before it has returned. */
    timer_start(&branches->hello_timer, require_new_hellos, 0);
}
