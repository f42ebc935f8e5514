/* Tests which events of the history are folded into one (api/events/event_group.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "api/events/event_group.h"

constexpr int EVENTS_MAX = 4;

#define NODE(kind_, index_, second, node)                                                                    \
    {                                                                                                        \
        .kind = (kind_), .index = (index_), .at_ms = (second)*1000, .from = SLOT_NONE, .to = (node)          \
    }
#define MOVE(reason_, index_, second, node)                                                                  \
    {                                                                                                        \
        .kind = HISTORY_MOVE, .reason = (reason_), .index = (index_), .at_ms = (second)*1000, .from = (node) \
    }

/* In `groups`, the events of one group have the same letter. */
static const struct
{
    const char *groups;
    struct history events[EVENTS_MAX];
} CASES[] = {
    /* A failure and a drain have their moves, also those of further commands. */
    {"aaa", {NODE(HISTORY_FENCE, 1, 0, 1), MOVE(REASON_CRASH, 1, 0, 1), MOVE(REASON_CRASH, 1, 0, 1)}},
    {"aaa", {NODE(HISTORY_DRAIN, 1, 0, 1), MOVE(REASON_DRAIN, 2, 1, 1), MOVE(REASON_DRAIN, 3, 2, 1)}},
    {"aab", {NODE(HISTORY_DRAIN, 1, 0, 1), MOVE(REASON_DRAIN, 2, 0, 1), MOVE(REASON_DRAIN, 3, 20, 1)}},
    {"ab", {NODE(HISTORY_DRAIN, 1, 0, 2), MOVE(REASON_DRAIN, 2, 0, 1)}},
    {"ab", {NODE(HISTORY_DRAIN, 1, 0, 1), MOVE(REASON_MANUAL, 2, 0, 1)}},
    {"aabb",
     {NODE(HISTORY_DRAIN, 1, 0, 1), MOVE(REASON_DRAIN, 2, 0, 1), NODE(HISTORY_DRAIN, 3, 0, 1),
      MOVE(REASON_DRAIN, 4, 0, 1)}},
    /* Other moves need the same command, node and cause. */
    {"ab", {MOVE(REASON_HEALTH, 1, 0, 1), MOVE(REASON_HEALTH, 2, 0, 1)}},
    {"abc", {MOVE(REASON_MANUAL, 1, 0, 1), MOVE(REASON_MANUAL, 2, 0, 2), MOVE(REASON_MANUAL, 3, 0, 1)}},
    {"aba", {MOVE(REASON_HEALTH, 1, 0, 1), MOVE(REASON_PREFER, 1, 0, 1), MOVE(REASON_HEALTH, 1, 0, 1)}},
    {"aba", {MOVE(REASON_HEALTH, 1, 0, 1), MOVE(REASON_HEALTH, 1, 0, 2), MOVE(REASON_HEALTH, 1, 0, 1)}},
    {"ab",
     {MOVE(REASON_HEALTH, 1, 0, 1),
      {.kind = HISTORY_MOVE, .reason = REASON_HEALTH, .index = 1, .from = 1, .cause.check = 2}}},
};

static void test_which_events_are_one(void **state)
{
    struct table *table = calloc(1, sizeof *table);

    assert_non_null(table);
    FOR_ALL(row, CASES) {
        struct event_group groups[EVENTS_MAX];

        memcpy(table->history, row->events, sizeof row->events);
        table->n_history = strlen(row->groups);
        for (size_t i = 0; i < table->n_history; i++) {
            groups[i] = event_group_find(table, i, row->events[i].from);
            for (size_t j = 0; j < i; j++) {
                if (event_group_equal(groups[i], groups[j]) != (row->groups[i] == row->groups[j])) {
                    fail_msg("case %td has the events %zu and %zu wrong", row - CASES, j, i);
                }
            }
        }
    }
    free(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_which_events_are_one)};

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
