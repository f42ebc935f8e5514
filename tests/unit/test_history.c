/* Events that share an entry of the history: read one by one, in both directions, as long as their names are there. */

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "api/cluster/metrics.h"
#include "api/events/notices.h"
#include "table/apply.h"
#include "table/history.h"
#include "table_digest.h"
#include "wire/snapshot.h"

#define EVENTS 400000

static struct table *table;
static uint32_t told[EVENTS]; /* what the events were about, by their numbers */
static uint64_t n_told;
static uint32_t drawn = 1;

/* Whatever is drawn is drawn again in the next run: xorshift. */
static uint32_t draw(void)
{
    drawn ^= drawn << 13;
    drawn ^= drawn >> 17;
    drawn ^= drawn << 5;
    return drawn;
}

static int start(void **state)
{
    (void)state;
    free(table);
    table = calloc(1, sizeof *table);
    assert_non_null(table);
    table->format = 2;
    n_told = 0;
    return 0;
}

static const char *name_of(uint32_t subject, char ret[NAME_SIZE])
{
    snprintf(ret, NAME_SIZE, "vip-%u%.*s", subject, (int)(subject % 7), "-------");
    return ret;
}

/* One command that does the same to n VIPs. */
static void happens(uint64_t index, enum history_kind kind, uint32_t n)
{
    struct command command = {.at_ms = (int64_t)index};
    struct outcome outcome = {.code = OUTCOME_DONE};
    const struct apply apply = {.table = table, .index = index, .command = &command, .outcome = &outcome};
    char name[NAME_SIZE];

    for (uint32_t i = 0; i < n; i++) {
        uint32_t subject = (uint32_t)(index * 31 + i);

        told[n_told++] = subject;
        apply_history(&apply, kind, REASON_CRASH, (int)(subject % 5) - 1, (int)(subject % NODES_MAX), name_of(subject, name));
    }
}

static void is_told(const struct history_event *event, uint64_t number)
{
    char name[NAME_SIZE];

    assert_int_equal(event->number, number);
    assert_string_equal(event->subject, name_of(told[number], name));
    assert_int_equal(event->from, (int)(told[number] % 5) - 1);
    assert_int_equal(event->to, (int)(told[number] % NODES_MAX));
    assert_true(history_may_name(table, event->entry, event->subject));
}

static void all_is_told(void)
{
    struct history_walk walk;
    struct history_event event;
    uint64_t number = history_oldest(table);

    assert_int_equal(history_end(table), n_told);
    history_go(&walk, table, 0);
    for (; history_next(&walk, &event); number++) {
        is_told(&event, number);
    }
    assert_int_equal(number, n_told);
    while (history_previous(&walk, &event)) {
        is_told(&event, --number);
    }
    assert_int_equal(number, history_oldest(table));
    for (int i = 0; i < 100 && number < n_told; i++) {
        uint64_t at = number + draw() % (n_told - number);

        history_go(&walk, table, at);
        assert_true(history_next(&walk, &event));
        is_told(&event, at);
        history_go(&walk, table, at + 1);
        assert_true(history_previous(&walk, &event));
        is_told(&event, at);
    }
}

static void a_node_with_thousands_leaves_what_was_before(void **state)
{
    (void)state;
    happens(1, HISTORY_VIP_ADD, 1);
    happens(2, HISTORY_FENCE, 1);
    for (uint64_t i = 0; i < 64; i++) {
        happens(3 + i, HISTORY_MOVE, 141);
    }
    assert_true(table->n_history <= 2 + 64 * HISTORY_EACH);
    assert_int_equal(history_oldest(table), 0);
    all_is_told();

    struct api_metrics metrics = {.moves = {0}};
    for (int self = 0; self < NODES_MAX; self++) {
        api_metrics_history(&metrics, table, 2, self, false);
    }
    assert_int_equal(metrics.moves[REASON_CRASH], 64 * 141);
}

static void few_have_an_entry_each(void **state)
{
    (void)state;
    happens(1, HISTORY_MOVE, HISTORY_EACH);
    happens(2, HISTORY_MOVE, HISTORY_EACH);
    happens(3, HISTORY_NODE_ADD, 3 * HISTORY_EACH);
    assert_int_equal(table->n_history, 5 * HISTORY_EACH);
    table->format = 1; /* as others that apply the same do */
    happens(4, HISTORY_MOVE, 3 * HISTORY_EACH);
    assert_int_equal(table->n_history, 8 * HISTORY_EACH);
    all_is_told();
    for (uint64_t entry = 0; entry < table->n_history; entry++) {
        assert_false(history_may_name(table, entry, "vip-")); /* which is in all of them, as a part of names */
    }
}

static void comes_back(void)
{
    struct table *again = calloc(1, sizeof *again);
    size_t len;

    assert_non_null(again);
    assert_int_equal(snapshot_encode(table, NULL, 0, &len), 0);
    uint8_t *bytes = malloc(len);
    assert_non_null(bytes);
    assert_int_equal(snapshot_encode(table, bytes, len, &len), 0);
    assert_int_equal(snapshot_decode(bytes, len, again), 0);
    assert_true(table_digest(again) == table_digest(table));
    free(bytes);
    free(again);
}

static void whatever_comes_is_told_as_long_as_it_is_kept(void **state)
{
    (void)state;
    drawn = 1;
    for (uint64_t index = 1; n_told < EVENTS - 5000; index++) {
        happens(index, draw() % 4 == 0 ? HISTORY_SETTINGS : HISTORY_MOVE, draw() % 8 == 0 ? draw() % 5000 : draw() % 20);
        if (index % 40 == 0) {
            all_is_told();
        }
    }
    all_is_told();
    assert_true(table->n_history_names > HISTORY_NAMES_BYTES && history_oldest(table) > 0);

    const struct receiver receiver = {.told = 0}; /* of notifications, which could not be reached for long */
    struct history_walk walk = {.table = table, .entry = notice_first(table, &receiver)};
    struct history_event event;
    assert_true(history_next(&walk, &event));
    is_told(&event, history_oldest(table));
    comes_back();
}

static void what_does_not_hang_together_is_refused(void **state)
{
    struct table *other = calloc(1, sizeof *other);

    (void)state;
    assert_non_null(other);
    happens(1, HISTORY_MOVE, 100);
    assert_true(history_judge(table));
#define REFUSED(change)                              \
    do {                                             \
        memcpy(other, table, sizeof *other);         \
        struct history *last = &other->history[HISTORY_EACH - 1]; \
        change;                                      \
        (void)last;                                  \
        assert_false(history_judge(other));          \
    } while (0)
    REFUSED(last->n_names++);
    REFUSED(last->n_names--);
    REFUSED(last->names_len++);
    REFUSED(last->names_at++);
    REFUSED(last->names_at = UINT64_MAX);
    REFUSED(other->history_names[0] = 0);
    REFUSED(other->history_names[1] = NODES_MAX + 2);
    REFUSED(other->n_events = 50);
#undef REFUSED
    free(other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_node_with_thousands_leaves_what_was_before, start),
        cmocka_unit_test_setup(few_have_an_entry_each, start),
        cmocka_unit_test_setup(whatever_comes_is_told_as_long_as_it_is_kept, start),
        cmocka_unit_test_setup(what_does_not_hang_together_is_refused, start),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    free(table);
    return failed;
}
