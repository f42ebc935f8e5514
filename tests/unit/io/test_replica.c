/* Tests io/raft/replica.h: when a node counts as caught up, and that a snapshot with the wrong index is
 * rejected. */

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "io/raft/replica.h"
#include "table/format.h"

static struct table *allocate_table(uint64_t applied)
{
    struct table *table = calloc(1, sizeof *table);

    assert_non_null(table);
    table_init(table);
    table->applied = applied;
    return table;
}

/*
 * By rule V2 of docs/reference/safety.md, a node has caught up when it has applied the Raft log that was on
 * its disk at startup, or what remains of that log after a truncation.
 */
static void test_node_is_caught_up_at_end_of_startup_log(void **state)
{
    const struct consensus_entry entries[] = {{.index = 8}, {.index = 9}};
    const struct consensus_state disk = {.entries = entries, .n_entries = 2};
    struct table *table = allocate_table(8);
    struct replica replica = {.target = UINT64_MAX};
    (void)state;

    table->cluster_id = 1;
    table->format = FORMAT_LAST;
    assert_false(replica_has_just_caught_up(&replica, table));
    replica_start(&replica, &disk, &(struct timing){0});
    assert_false(replica_has_just_caught_up(&replica, table));
    replica_record_disk_progress(&replica, 2,
                                 12); /* Entries written since the start do not raise the target. */
    assert_false(replica_has_just_caught_up(&replica, table));
    replica_record_disk_progress(&replica, 3, 8);
    table->format = FORMAT_FIRST_PEER - 1; /* The leader has yet to switch the stored format. */
    assert_false(replica_has_just_caught_up(&replica, table));
    table->format = FORMAT_FIRST_PEER;
    assert_true(replica_has_just_caught_up(&replica, table));
    table->cluster_id = 0; /* The cluster has not been bootstrapped. */
    assert_false(replica_has_just_caught_up(&replica, table));
    table->cluster_id = 1;
    replica.caught_up = true;
    assert_false(replica_has_just_caught_up(&replica, table));
    struct event event = replica_make_disk_event(&replica);
    assert_int_equal(event.type, EV_DISK);
    assert_int_equal(event.disk.last_term, 3);
    assert_int_equal(event.disk.target, 8);
    assert_true(event.disk.caught_up);
    free(table);
}

static void test_catch_up_target_without_entries_is_snapshot_index(void **state)
{
    const struct consensus_snapshot snapshot = {.index = 5};
    struct replica replica = {0};
    (void)state;

    replica_start(&replica, &(struct consensus_state){.snapshot = &snapshot}, &(struct timing){0});
    assert_int_equal(replica.target, 5);
    replica_start(&replica, &(struct consensus_state){0}, &(struct timing){0});
    assert_int_equal(replica.target, 0);
}

static void test_snapshot_with_wrong_index_is_rejected(void **state)
{
    struct table *table = allocate_table(7);
    struct table *read = allocate_table(0);
    void *data = NULL;
    size_t len = 0;
    (void)state;

    table->format = FORMAT_LAST;
    assert_int_equal(replica_encode_snapshot(table, &data, &len), 0);
    assert_int_equal(replica_restore_snapshot(6, data, len, read), -EBADMSG);
    table_init(read);
    assert_int_equal(replica_restore_snapshot(7, data, len, read), 0);
    assert_int_equal(read->applied, 7);
    free(data);
    free(read);
    free(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_node_is_caught_up_at_end_of_startup_log),
        cmocka_unit_test(test_catch_up_target_without_entries_is_snapshot_index),
        cmocka_unit_test(test_snapshot_with_wrong_index_is_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
