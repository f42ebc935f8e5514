/*
 * Tests history entries into which several events are packed. Each event must be readable on its own,
 * forwards and backwards, for as long as the table still stores the name of the event's subject.
 */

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
#include "api/notify/notices.h"
#include "table/apply/apply.h"
#include "table/history.h"
#include "table_digest.h"
#include "wire/snapshot.h"

#define EVENTS_MAX 400000

static struct table *table;
static uint32_t event_subjects[EVENTS_MAX]; /* the expected subject of each event, by event number */
static uint64_t n_events;
static uint32_t random_state = 1;

/* Returns the next number of an xorshift generator, which gives the same sequence in every run. */
static uint32_t next_random_number(void)
{
    random_state ^= random_state << 13;
    random_state ^= random_state >> 17;
    random_state ^= random_state << 5;
    return random_state;
}

static int setup_empty_table(void **state)
{
    (void)state;
    free(table);
    table = calloc(1, sizeof *table);
    assert_non_null(table);
    table->format = 2;
    n_events = 0;
    return 0;
}

static const char *format_vip_name(uint32_t subject, char ret[NAME_SIZE])
{
    snprintf(ret, NAME_SIZE, "vip-%u%.*s", subject, (int)(subject % 7), "-------");
    return ret;
}

/* Records the history of one command at log index `index` that has the same effect on `n` VIPs. */
static void record_history_events_of_one_command(uint64_t index, enum history_kind kind, uint32_t n)
{
    struct command command = {.at_ms = (int64_t)index};
    struct outcome outcome = {.code = OUTCOME_DONE};
    const struct apply apply = {.table = table, .index = index, .command = &command, .outcome = &outcome};
    char name[NAME_SIZE];

    for (uint32_t i = 0; i < n; i++) {
        uint32_t subject = (uint32_t)(index * 31 + i);

        event_subjects[n_events++] = subject;
        apply_add_history_event(&apply, kind, REASON_CRASH, (int)(subject % 5) - 1,
                                (int)(subject % NODES_MAX), format_vip_name(subject, name));
    }
}

static void assert_event_matches_number(const struct history_event *event, uint64_t number)
{
    char name[NAME_SIZE];

    assert_int_equal(event->number, number);
    assert_string_equal(event->subject, format_vip_name(event_subjects[number], name));
    assert_int_equal(event->from, (int)(event_subjects[number] % 5) - 1);
    assert_int_equal(event->to, (int)(event_subjects[number] % NODES_MAX));
    assert_true(history_entry_may_mention_name(table, event->entry, event->subject));
}

/* Checks every event that the history still has: forwards, backwards, and from 100 random positions. */
static void assert_all_events_readable(void)
{
    struct history_iterator walk;
    struct history_event event;
    uint64_t number = history_get_oldest_event_number(table);

    assert_int_equal(history_get_next_event_number(table), n_events);
    history_seek_event(&walk, table, 0);
    for (; history_read_next_event(&walk, &event); number++) {
        assert_event_matches_number(&event, number);
    }
    assert_int_equal(number, n_events);
    while (history_read_previous_event(&walk, &event)) {
        assert_event_matches_number(&event, --number);
    }
    assert_int_equal(number, history_get_oldest_event_number(table));
    for (int i = 0; i < 100 && number < n_events; i++) {
        uint64_t at = number + next_random_number() % (n_events - number);

        history_seek_event(&walk, table, at);
        assert_true(history_read_next_event(&walk, &event));
        assert_event_matches_number(&event, at);
        history_seek_event(&walk, table, at + 1);
        assert_true(history_read_previous_event(&walk, &event));
        assert_event_matches_number(&event, at);
    }
}

static void test_thousands_of_moves_do_not_evict_older_events(void **state)
{
    (void)state;
    record_history_events_of_one_command(1, HISTORY_VIP_ADD, 1);
    record_history_events_of_one_command(2, HISTORY_FENCE, 1);
    for (uint64_t i = 0; i < 64; i++) {
        record_history_events_of_one_command(3 + i, HISTORY_MOVE, 141);
    }
    assert_true(table->n_history <= 2 + 64 * HISTORY_UNPACKED_EVENTS_MAX);
    assert_int_equal(history_get_oldest_event_number(table), 0);
    assert_all_events_readable();

    struct api_metrics metrics = {.moves = {0}};
    for (int self = 0; self < NODES_MAX; self++) {
        api_count_history_events(&metrics, table, 2, self, false);
    }
    assert_int_equal(metrics.moves[REASON_CRASH], 64 * 141);
}

static void test_events_share_no_entry_unless_many_vips_move(void **state)
{
    (void)state;
    record_history_events_of_one_command(1, HISTORY_MOVE, HISTORY_UNPACKED_EVENTS_MAX);
    record_history_events_of_one_command(2, HISTORY_MOVE, HISTORY_UNPACKED_EVENTS_MAX);
    record_history_events_of_one_command(3, HISTORY_NODE_ADD, 3 * HISTORY_UNPACKED_EVENTS_MAX);
    assert_int_equal(table->n_history, 5 * HISTORY_UNPACKED_EVENTS_MAX);
    /* Nodes of older versions apply the same log, and never pack several events into one entry. */
    table->format = 1;
    record_history_events_of_one_command(4, HISTORY_MOVE, 3 * HISTORY_UNPACKED_EVENTS_MAX);
    assert_int_equal(table->n_history, 8 * HISTORY_UNPACKED_EVENTS_MAX);
    assert_all_events_readable();
    for (uint64_t entry = 0; entry < table->n_history; entry++) {
        /* "vip-" is a prefix of every VIP's name, but must not match, because it is not a complete name. */
        assert_false(history_entry_may_mention_name(table, entry, "vip-"));
    }
}

static void assert_snapshot_round_trip(void)
{
    struct table *decoded = calloc(1, sizeof *decoded);
    size_t len;

    assert_non_null(decoded);
    assert_int_equal(snapshot_encode(table, NULL, 0, &len), 0);
    uint8_t *bytes = malloc(len);
    assert_non_null(bytes);
    assert_int_equal(snapshot_encode(table, bytes, len, &len), 0);
    assert_int_equal(snapshot_decode(bytes, len, decoded), 0);
    assert_true(table_digest(decoded) == table_digest(table));
    free(bytes);
    free(decoded);
}

static void test_random_events_stay_readable_until_evicted(void **state)
{
    (void)state;
    random_state = 1;
    for (uint64_t index = 1; n_events < EVENTS_MAX - 5000; index++) {
        record_history_events_of_one_command(
            index, next_random_number() % 4 == 0 ? HISTORY_SETTINGS : HISTORY_MOVE,
            next_random_number() % 8 == 0 ? next_random_number() % 5000 : next_random_number() % 20);
        if (index % 40 == 0) {
            assert_all_events_readable();
        }
    }
    assert_all_events_readable();
    assert_true(table->n_history_names > HISTORY_NAMES_BYTES && history_get_oldest_event_number(table) > 0);

    /* A receiver of notifications that was unreachable for long resumes at the oldest complete event. */
    const struct receiver receiver = {.told = 0};
    struct history_iterator walk = {.table = table, .entry = notice_get_first_unsent_entry(table, &receiver)};
    struct history_event event;
    assert_true(history_read_next_event(&walk, &event));
    assert_event_matches_number(&event, history_get_oldest_event_number(table));
    assert_snapshot_round_trip();
}

static void test_inconsistent_history_is_rejected(void **state)
{
    struct table *corrupted = calloc(1, sizeof *corrupted);

    (void)state;
    assert_non_null(corrupted);
    record_history_events_of_one_command(1, HISTORY_MOVE, 100);
    assert_true(history_validate_and_renumber(table));
#define ASSERT_REJECTED_AFTER(change)                                                                        \
    do {                                                                                                     \
        memcpy(corrupted, table, sizeof *corrupted);                                                         \
        struct history *last = &corrupted->history[HISTORY_UNPACKED_EVENTS_MAX - 1];                         \
        change;                                                                                              \
        (void)last;                                                                                          \
        assert_false(history_validate_and_renumber(corrupted));                                              \
    } while (0)
    ASSERT_REJECTED_AFTER(last->n_names++);
    ASSERT_REJECTED_AFTER(last->n_names--);
    ASSERT_REJECTED_AFTER(last->names_len++);
    ASSERT_REJECTED_AFTER(last->names_at++);
    ASSERT_REJECTED_AFTER(last->names_at = UINT64_MAX);
    ASSERT_REJECTED_AFTER(corrupted->history_names[0] = 0);
    ASSERT_REJECTED_AFTER(corrupted->history_names[1] = NODES_MAX + 2);
    ASSERT_REJECTED_AFTER(corrupted->n_events = 50);
#undef ASSERT_REJECTED_AFTER
    free(corrupted);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_thousands_of_moves_do_not_evict_older_events, setup_empty_table),
        cmocka_unit_test_setup(test_events_share_no_entry_unless_many_vips_move, setup_empty_table),
        cmocka_unit_test_setup(test_random_events_stay_readable_until_evicted, setup_empty_table),
        cmocka_unit_test_setup(test_inconsistent_history_is_rejected, setup_empty_table),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    free(table);
    return failed;
}
