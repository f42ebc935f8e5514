/* Groups the events of the history. See event_group.h. */

#include "api/events/event_group.h"

#include "table/history.h"

/* The leader moves the VIPs of a drained node with further commands, which follow within this time. */
constexpr int64_t DRAIN_STEP_MS = 2000;
constexpr uint64_t GROUP_ENTRIES_MAX = 1024;

static bool takes_node_out_of_service(enum history_kind kind)
{
    return kind == HISTORY_FENCE || kind == HISTORY_DRAIN || kind == HISTORY_LEAVE;
}

bool event_group_accepts_kind(enum history_kind kind)
{
    return kind == HISTORY_MOVE || takes_node_out_of_service(kind);
}

static bool have_same_cause(const struct history *a, const struct history *b)
{
    return a->reason == b->reason && a->cause.kind == b->cause.kind && a->cause.check == b->cause.check;
}

/* Returns whether the entry `earlier` announces the move of a VIP from the node `from`, or is such a move
 * too. */
static bool is_part_of_move(const struct history *earlier, const struct history *move, int from)
{
    if (takes_node_out_of_service(earlier->kind)) {
        return earlier->to == from && (move->reason == REASON_CRASH || move->reason == REASON_DRAIN);
    }
    return earlier->kind == HISTORY_MOVE && have_same_cause(earlier, move);
}

struct event_group event_group_find(const struct table *table, uint64_t number, int from)
{
    const struct history *move = history_get_entry(table, number);
    const struct history *first = move;

    if (move->kind != HISTORY_MOVE) {
        return (struct event_group){.first_entry = number, .from = move->to};
    }
    struct event_group group = {.first_entry = number, .from = from};
    FOR_ENTRIES_BEFORE(entry, table, number, GROUP_ENTRIES_MAX) {
        bool is_same_command = entry->index == first->index;
        bool is_step_of_drain = move->reason == REASON_DRAIN &&
                                first->at_ms <= entry->at_ms + DRAIN_STEP_MS &&
                                (entry->kind != HISTORY_MOVE || entry->from == from);

        if (first->kind != HISTORY_MOVE || !(is_same_command || is_step_of_drain)) {
            break;
        }
        if (is_part_of_move(entry, move, from)) {
            first = entry;
            group.first_entry = entry_number;
        } else if (!is_same_command) {
            break;
        }
    }
    return group;
}
