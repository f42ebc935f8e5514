/* Explains why a VIP has moved, from the reason and the condition that the move has stored. */

#include "api/events/move_cause.h"

#include "table/stored/older_causes.h"
#include "table/condition.h"
#include "table/history.h"

/* REASON_HEALTH has no row, because such a move has a condition. */
static const struct
{
    const char *code;
    const char *message;
} REASONS[] = {
    /** The VIP had no owner, usually because it was just added or enabled. */
    [REASON_NEW] = {"placed", "no previous owner"},
    /** The VIP failed over because its node failed. */
    [REASON_CRASH] = {"node-failed", "{node} failed"},
    /** The VIP moved because its node was drained or shut down. */
    [REASON_DRAIN] = {"drained", "{node} was drained or shut down"},
    /** An administrator moved the VIP. */
    [REASON_MANUAL] = {"manual", "moved manually"},
    /** The VIP moved to spread the VIPs evenly. */
    [REASON_REBALANCE] = {"rebalance", "to spread the VIPs evenly"},
    /** The VIP was disabled. */
    [REASON_DISABLED] = {"disabled", "disabled"},
    /** The VIP was deleted. */
    [REASON_DELETED] = {"deleted", "deleted"},
    /** The VIP moved to a node that it prefers. */
    [REASON_PREFER] = {"preferred", "a placement rule applies (prefer, nodes, group or apart-from)"},
    /** The VIP returned to its previous node. */
    [REASON_RETURN] = {"returned", "it returned to its previous node"},
};
static_assert(countof(REASONS) == REASONS_N, "each reason has a row");

/* Returns the name that the move's check had at the time. */
static const char *find_check_name(const struct table *table, const struct history *move)
{
    if (move->cause.check == 0) {
        return "";
    }
    const struct check *check = &table->checks[move->cause.check - 1];
    if (check->spec.name[0] != '\0' && check->changed < move->index) {
        return check->spec.name;
    }
    FOR_ENTRIES_BEFORE(entry, table, table->n_history, HISTORY_MAX) {
        if (entry->index == move->index && entry->cause.check == move->cause.check) {
            return table_history_was(table, entry_number % HISTORY_MAX);
        }
    }
    return "(name unknown)";
}

static struct move_explanation make_explanation(const struct table *table, const struct history *move,
                                                const char *code, const char *template, const char *detail)
{
    struct move_explanation explanation = {.code = code};
    struct buffer out = buffer_from_array(explanation.message, sizeof explanation.message);
    const char *node = table_name_at(table, move->from, move->index);

    if (node == NULL) {
        node = move->from == SLOT_NONE ? "its node" : "a removed node";
    }
    const struct placeholder placeholders[] = {{"{node}", node}, {"{detail}", detail}, {NULL, NULL}};
    condition_expand_template(template, placeholders, &out);
    return explanation;
}

struct move_explanation api_explain_move(const struct table *table, const struct history *move)
{
    if (move->reason != REASON_HEALTH) {
        return make_explanation(table, move, REASONS[move->reason].code, REASONS[move->reason].message, "");
    }
    enum condition_kind kind = move->cause.kind;
    const char *detail = find_check_name(table, move);

    if (kind == CONDITION_NONE) {
        kind = older_causes_infer_move(table, move, &detail);
    }
    if (condition_get_message(kind, VIEW_MOVE) == NULL) {
        kind = CONDITION_UNHEALTHY;
    }
    return make_explanation(table, move, condition_get_code(kind, VIEW_MOVE),
                            condition_get_message(kind, VIEW_MOVE), detail);
}

struct move_explanation api_explain_last_move(const struct table *table, const struct vip *vip)
{
    struct history move = {.kind = HISTORY_MOVE,
                           .index = vip->moved,
                           .reason = vip->reason,
                           .cause = vip->cause,
                           .from = vip->prev};

    TEXT_COPY(move.subject, vip->name);
    return api_explain_move(table, &move);
}
