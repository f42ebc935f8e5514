/* Orders the branches of a cluster's history. See branch.h. */

#include "table/branch.h"

#include "base/base.h"
#include "base/rule.h"
#include "table/table.h"

bool branch_is_stored(uint32_t format)
{
    return format >= BRANCH_FORMAT;
}

bool branch_is_stored_with_times(uint32_t format)
{
    return format >= DATED_BRANCH_FORMAT;
}

struct branch branch_describe(const struct table *table, uint32_t epoch, bool serves)
{
    struct branch branch = {.epoch = epoch, .log_epoch = table->epoch.number};

    if (branch.log_epoch != epoch) {
        return branch; /* The table belongs to a branch that the node has left. */
    }
    branch.takeover_number = table->takeover.number;
    branch.takeover_node = table->takeover.node;
    branch.revised_ms = table->revised_ms;
    branch.taken_over_ms = table->epoch.begun_ms;
    uint64_t takeover_index = MAX(table->epoch.index, table->takeover.index);
    branch.has_changes = takeover_index != 0 && table->revision > takeover_index;
    branch.serves = serves;
    return branch;
}

/* Returns whether the two nodes of a pair have each taken over from the other. */
static bool is_split_pair(const struct branch *own, const struct branch *other)
{
    return own->takeover_number != 0 && own->takeover_number == other->takeover_number &&
           own->takeover_node != other->takeover_node;
}

static bool are_dated(const struct branch *own, const struct branch *other)
{
    return own->is_dated && other->is_dated;
}

/* A higher epoch has more takeovers by hand, or as many and an author with a lower id. */
static bool outranks(const struct branch *own, const struct branch *other)
{
    if (own->epoch != other->epoch) {
        return own->epoch > other->epoch;
    }
    return own->takeover_node < other->takeover_node;
}

/* ---------------------------------------------------------------- The order of format 8 */

/* Returns whether the serving nodes have only revived an old configuration, so that their victory would lose
 * a change without anybody's consent. */
static bool is_revived(const struct branch *serving, const struct branch *idle)
{
    return epoch_count_takeovers(idle->epoch) > epoch_count_takeovers(serving->epoch) && idle->has_changes &&
           idle->revised_ms > serving->revised_ms;
}

static bool wins_in_format_8(const struct branch *own, const struct branch *other)
{
    uint32_t own_takeovers = epoch_count_takeovers(own->epoch);
    uint32_t other_takeovers = epoch_count_takeovers(other->epoch);

    if (own->serves != other->serves) {
        return own->serves ? !is_revived(own, other) : is_revived(other, own);
    }
    if (own_takeovers != other_takeovers) {
        return own_takeovers > other_takeovers;
    }
    if (own->has_changes != other->has_changes) {
        return own->has_changes;
    }
    if (!own->serves && own->revised_ms != other->revised_ms) {
        return own->revised_ms > other->revised_ms;
    }
    return outranks(own, other);
}

/* ---------------------------------------------------------------- The order */

/* Returns when an administrator last decided on the branch's configuration. A takeover is such a decision,
 * because it gives up all earlier changes that the node lacks. It counts only while the branch serves, so
 * that a takeover without changes never interrupts another branch's VIPs. */
static int64_t get_decision_ms(const struct branch *branch)
{
    if (!branch->serves && RULE(T4_SERVES)) {
        return branch->revised_ms;
    }
    return MAX(branch->revised_ms, branch->taken_over_ms);
}

/* Each rule compares a value that depends on one branch alone, so the order has no cycles. */
bool branch_wins(const struct branch *own, const struct branch *other)
{
    if (!are_dated(own, other)) {
        return wins_in_format_8(own, other);
    }
    /* Such a pair loses nothing either way, and has no third node that could form a cycle. Its heartbeats may
     * have let the higher epoch win already. */
    bool is_unchanged_pair = is_split_pair(own, other) && own->revised_ms == other->revised_ms;
    if (!is_unchanged_pair && get_decision_ms(own) != get_decision_ms(other)) {
        return get_decision_ms(own) > get_decision_ms(other);
    }
    if (own->revised_ms != other->revised_ms) {
        return own->revised_ms > other->revised_ms;
    }
    if (own->serves != other->serves && RULE(T4_SERVES)) {
        return own->serves;
    }
    return outranks(own, other);
}

/* ---------------------------------------------------------------- What follows from the order */

bool branch_is_receiving_log(const struct branch *branch)
{
    return branch->log_epoch != branch->epoch;
}

bool branch_may_win_later(const struct branch *own, const struct branch *other)
{
    struct branch serving = *own;

    if (!are_dated(own, other) || own->epoch <= other->epoch || other->serves) {
        return false;
    }
    serving.serves = true;
    return branch_is_receiving_log(own) || branch_wins(&serving, other);
}

enum meeting branch_meet(const struct branch *own, const struct branch *other)
{
    if (own->epoch == other->epoch && !is_split_pair(own, other)) {
        return MEETING_SAME_BRANCH;
    }
    if (branch_wins(own, other)) {
        return own->epoch > other->epoch ? MEETING_LEAD : MEETING_REFUSE;
    }
    if (own->epoch < other->epoch) {
        return MEETING_FOLLOW;
    }
    /* This node may have only a part of its log. Its term keeps it from acting on that part (T3), so it must
     * not lower the term to an epoch that this part has reached. */
    if (branch_is_receiving_log(own) && own->log_epoch >= other->epoch) {
        return MEETING_REFUSE;
    }
    return MEETING_YIELD;
}

bool branch_accepts_removal(const struct branch *own, const struct branch *other)
{
    if (branch_may_win_later(own, other)) {
        return false;
    }
    return (other->serves || !branch_wins(own, other)) && RULE(T4_REMOVAL);
}

bool branch_discards_log(uint32_t log_epoch, uint32_t winning_epoch)
{
    return winning_epoch != log_epoch &&
           epoch_count_takeovers(winning_epoch) >= epoch_count_takeovers(log_epoch);
}
