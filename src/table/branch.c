/* Orders the branches of a cluster's history. See branch.h. */

#include "table/branch.h"

#include "base/base.h"
#include "base/rule.h"
#include "table/table.h"

struct branch branch_describe(const struct table *table, uint32_t epoch, bool serves)
{
    struct branch branch = {.epoch = epoch, .log_epoch = table->epoch.number};

    if (branch.log_epoch != epoch) {
        return branch; /* The table belongs to a branch that the node has left. */
    }
    branch.takeover_number = table->takeover.number;
    branch.takeover_node = table->takeover.node;
    branch.revised_ms = table->revised_ms;
    uint64_t takeover_index = MAX(table->epoch.index, table->takeover.index);
    branch.has_changes = takeover_index != 0 && table->revision > takeover_index;
    branch.serves = serves;
    return branch;
}

static bool are_different(const struct branch *own, const struct branch *other)
{
    if (own->epoch != other->epoch) {
        return true;
    }
    return own->takeover_number != 0 && own->takeover_number == other->takeover_number &&
           own->takeover_node != other->takeover_node;
}

/* Returns whether the serving nodes have only revived an old configuration, so that their victory would lose
 * a change without anybody's consent. */
static bool is_revived(const struct branch *serving, const struct branch *idle)
{
    return epoch_count_takeovers(idle->epoch) > epoch_count_takeovers(serving->epoch) && idle->has_changes &&
           idle->revised_ms > serving->revised_ms;
}

bool branch_wins(const struct branch *own, const struct branch *other)
{
    uint32_t own_takeovers = epoch_count_takeovers(own->epoch);
    uint32_t other_takeovers = epoch_count_takeovers(other->epoch);

    if (own->serves != other->serves && RULE(T4_SERVES)) {
        return own->serves ? !is_revived(own, other) : is_revived(other, own);
    }
    if (own_takeovers != other_takeovers) {
        return own_takeovers > other_takeovers;
    }
    if (own->has_changes != other->has_changes) {
        return own->has_changes;
    }
    if (!own->serves && !other->serves && own->revised_ms != other->revised_ms) {
        return own->revised_ms > other->revised_ms;
    }
    if (own->epoch != other->epoch) {
        return own->epoch > other->epoch; /* The epoch of a lower node id is higher. */
    }
    return own->takeover_node < other->takeover_node;
}

enum meeting branch_meet(const struct branch *own, const struct branch *other)
{
    if (!are_different(own, other)) {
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
    if (own->log_epoch != own->epoch && own->log_epoch >= other->epoch) {
        return MEETING_REFUSE;
    }
    return MEETING_YIELD;
}

bool branch_accepts_removal(const struct branch *own, const struct branch *other)
{
    return (other->serves || !branch_wins(own, other)) && RULE(T4_REMOVAL);
}

bool branch_discards_log(uint32_t log_epoch, uint32_t winning_epoch)
{
    return winning_epoch != log_epoch &&
           epoch_count_takeovers(winning_epoch) >= epoch_count_takeovers(log_epoch);
}
